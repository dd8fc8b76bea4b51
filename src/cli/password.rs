//! Reads passwords from a file, the environment, standard input or a prompt. They never come from the command line,
//! which every user of the machine can read.

use std::io::IsTerminal;
use std::path::Path;

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use super::lines::{Line, read_line};
use super::output::show;
use crate::domain::SecretText;
use crate::domain::input::BOM;
use crate::domain::secret::{needs_exact_form, password_fault};
use crate::error::StartError;
use crate::system::text::{as_utf8, decode, read_bytes};

/// The environment variable for the password.
pub(super) const VARIABLE: &str = "ROUNDTABLE_PASSWORD";
/// The largest password file, and the longest line of standard input, in bytes.
const BYTES_MAX: usize = 1024 * 1024;

/// The password from the first line of `file`, or from the environment. `None` when neither is given.
pub(super) fn given(file: Option<&Path>) -> Result<Option<SecretText>, StartError> {
    let Some(path) = file else {
        let set = std::env::var(VARIABLE).ok().filter(|password| !password.is_empty());
        return Ok(set.map(SecretText::new));
    };
    first_line(path).map(|line| Some(SecretText::new(line)))
}

/// The first line as it stands, even with a byte order mark: an existing password may have been set with it. The servers ignore it otherwise.
fn first_line(path: &Path) -> Result<String, StartError> {
    let refuse = |reason: &dyn std::fmt::Display| {
        StartError::Usage(format!("the password file {}: {reason}", path.display()))
    };
    let bytes = read_bytes(path, BYTES_MAX as u64).map_err(|error| refuse(&error))?;
    let text = decode(&bytes).map_err(|error| refuse(&error))?;
    let mark = if bytes.starts_with(BOM.to_string().as_bytes()) { &BOM.to_string() } else { "" };
    match text.lines().next().filter(|line| !line.is_empty()) {
        Some(line) => Ok(format!("{mark}{line}")),
        None => Err(refuse(&"its first line is empty; write the password there")),
    }
}

/// Asks for the password at the terminal, without showing what is typed.
pub(super) fn asked(name: &str) -> Result<SecretText, StartError> {
    typed(&format!("password of {name}: ")).map(SecretText::new)
}

/// A new password for `name`: from the first line of `file` or of standard input, or typed twice at the terminal.
pub(super) fn chosen(name: &str, file: Option<&Path>) -> Result<String, StartError> {
    let password = if let Some(path) = file {
        first_line(path)?
    } else if std::io::stdin().is_terminal() {
        let first = typed(&format!("new password of {name}: "))?;
        if typed("the same again: ")? != first {
            return Err(StartError::Other("the two passwords differ; nothing was changed".into()));
        }
        first
    } else {
        piped()?
    };
    if needs_exact_form(&password) {
        super::warn(
            "the password is long enough only with the spaces or marks in it, so it must be typed exactly as given",
        );
    }
    match password_fault(&password) {
        Some(fault) if password.is_empty() && file.is_none() && !std::io::stdin().is_terminal() => {
            Err(StartError::Usage(format!(
                "{fault}; without a terminal, give it on the standard input"
            )))
        }
        Some(fault) => Err(StartError::Usage(fault)),
        None => Ok(password),
    }
}

/// The first line of standard input.
fn piped() -> Result<String, StartError> {
    let refuse = |why: &str| StartError::Usage(format!("the password on standard input {why}"));
    match as_utf8(std::io::stdin()).and_then(|mut input| read_line(&mut input, BYTES_MAX)) {
        Ok(Line::Text(line)) => Ok(line),
        Ok(Line::End) => Ok(String::new()),
        Ok(Line::TooLong) => Err(refuse("is too long")),
        Ok(Line::NotText) => Err(refuse("is not text in UTF-8")),
        Err(error) => Err(StartError::Other(format!("cannot read standard input: {error}"))),
    }
}

/// Reads a line at the terminal without showing it.
fn typed(prompt: &str) -> Result<String, StartError> {
    let failed = |error| StartError::Other(format!("cannot use the terminal: {error}"));
    let stdin = std::io::stdin();
    let shown = tcgetattr(&stdin).map_err(|error| failed(error.into()))?;
    let mut hidden = shown.clone();
    hidden.local_modes.remove(LocalModes::ECHO);
    // After ctrl-c, the shell shows again what is typed.
    tcsetattr(&stdin, OptionalActions::Now, &hidden).map_err(|error| failed(error.into()))?;
    show!("{prompt}");
    let mut line = String::new();
    let read = stdin.read_line(&mut line);
    let _ = tcsetattr(&stdin, OptionalActions::Now, &shown);
    show!("\n");
    match read.map_err(failed)? {
        0 => Err(StartError::Other("no password was given".into())),
        _ => Ok(line.trim_end_matches(['\r', '\n']).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_line_of_the_file_is_the_password() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("password");
        std::fs::write(&path, "open sesame\r\nmore\n").unwrap();
        assert_eq!(given(Some(&path)).unwrap(), Some(SecretText::new("open sesame")));
        std::fs::write(&path, "\n").unwrap();
        let error = given(Some(&path)).unwrap_err().to_string();
        assert!(error.ends_with("its first line is empty; write the password there"), "{error}");
        let missing = given(Some(&folder.path().join("none"))).unwrap_err().to_string();
        assert!(missing.contains("none"), "{missing}");
    }
}
