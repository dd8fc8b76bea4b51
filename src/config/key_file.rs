//! Where the cluster's key comes from: a file or the environment; never the command line, which everyone on the machine
//! can read.

use std::ffi::OsString;
use std::fs::{Metadata, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;

use super::addresses::is_loopback;
use super::{ServerSettings, usage};
use crate::domain::Key;
use crate::domain::input::trim;
use crate::domain::key::SECRET_BYTES;
use crate::error::StartError;
use crate::system::text::read_text;

/// The variable that may hold the key itself, for containers.
pub(crate) const KEY_VARIABLE: &str = "ROUNDTABLE_KEY";
/// More than a key file can hold, in bytes. A device or a log that is named by mistake is not read to its end.
const FILE_BYTES_MAX: u64 = 1024;

/// The key in `file`, or in the environment; `None` when neither is given.
pub fn given_key(file: Option<&Path>) -> Result<Option<Key>, StartError> {
    if let Some(path) = file {
        return read(path).map(Some);
    }
    match in_environment() {
        None => Ok(None),
        Some(text) => match trim(text.to_str().unwrap_or_default()).parse() {
            Ok(key) => Ok(Some(key)),
            Err(fault) => usage(format!("{KEY_VARIABLE} is not a valid key: {fault}")),
        },
    }
}

/// The text of [`KEY_VARIABLE`]. An empty one counts as missing.
pub(super) fn in_environment() -> Option<OsString> {
    std::env::var_os(KEY_VARIABLE).filter(|key| !key.is_empty())
}

fn read(path: &Path) -> Result<Key, StartError> {
    if path.to_string_lossy().contains(crate::domain::key::PREFIX) && !path.exists() {
        // The error must not quote it: errors end up in logs.
        return usage(format!(
            "the name of the key file is a key, not a path; put the key into {KEY_VARIABLE}"
        ));
    }
    let refuse = |reason: &dyn std::fmt::Display| {
        StartError::Usage(format!("the key file {}: {reason}", path.display()))
    };
    let text = read_text(path, FILE_BYTES_MAX).map_err(|error| refuse(&error))?;
    text.parse().map_err(|fault| refuse(&fault))
}

/// Why the key in `file` is not secret, if others on this machine may read it.
///
/// This is a warning and no refusal: in a container there is nobody else, and secrets are mounted there with modes such as 0444.
pub(crate) fn exposure(file: &Path) -> Option<String> {
    let mode = std::fs::metadata(file).as_ref().map_or(0, Metadata::mode) & 0o777;
    (mode & 0o007 != 0).then(|| {
        format!(
            "every user of this machine can read the key file {} (mode {mode:03o}) and act as a server; restrict it \
             with: chmod o= {}",
            file.display(),
            file.display()
        )
    })
}

impl ServerSettings {
    /// Where other machines can reach the cluster it needs a key, or the word `insecure`. Returns what the log is to warn of.
    pub(super) fn check_key(&self) -> Result<Option<String>, StartError> {
        let listen = self.listen_at.to_string();
        let irc = self.listen_irc.map(|address| address.to_string());
        let addresses = std::iter::once(("--listen", listen.as_str()))
            .chain(irc.iter().map(|address| ("--listen-irc", address.as_str())))
            .chain(self.advertise.iter().map(|address| ("--advertise", address.as_str())))
            .chain(self.peers.iter().map(|address| ("--peers", address.as_str())));
        if self.insecure && self.key.is_some() {
            return Ok(Some(
                "--insecure: clients on other machines may connect without TLS, and then everyone on the way can read their \
                 messages and passwords"
                    .into(),
            ));
        }
        let mut reachable = addresses.filter(|(_, address)| !is_loopback(address));
        let Some((flag, address)) = reachable.next() else { return Ok(None) };
        if self.key.is_some() {
            let warning = "anyone who reaches this server can read its public rooms as a guest; --guests no prevents that";
            return Ok(self.chat.rules().takes_guests.then(|| warning.into()));
        }
        if self.insecure {
            return Ok(Some(format!(
                "--insecure: {flag} {address} is not on loopback, and without a key anyone there can act as a server, read every \
                 room and remove members; create a key with: roundtable key create cluster.key"
            )));
        }
        usage(format!(
            "{flag} {address} is not on loopback, and without a key anyone there could act as a server; create one with: \
             roundtable key create cluster.key\n\
             then start all servers with: --key-file cluster.key (or with --insecure, if no other machine can reach them)"
        ))
    }
}

/// Writes a new random key to `file`, which only its owner may read, and which must not exist.
pub fn create_key(file: &Path) -> Result<(), StartError> {
    let text = random_key()?.reveal() + "\n";
    let created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file);
    let written = created.and_then(|mut created| {
        created.write_all(text.as_bytes()).and_then(|()| created.sync_all())
    });
    written.map_err(|source| StartError::Data {
        path: file.into(),
        problem: "cannot write the key to a new file".into(),
        source: Some(source),
    })
}

/// A new key, from the system's random bytes.
pub(crate) fn random_key() -> Result<Key, StartError> {
    let mut secret = [0; SECRET_BYTES];
    getrandom::fill(&mut secret)?;
    Ok(Key::new(secret))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_new_key_is_read_back_is_private_and_is_never_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cluster.key");
        create_key(&path).unwrap();
        let key = given_key(Some(&path)).unwrap().unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().mode() & 0o777, 0o600);
        assert_eq!(exposure(&path), None);
        let refusal = create_key(&path).unwrap_err().to_string();
        assert!(refusal.contains("File exists"), "{refusal}");
        assert_eq!(given_key(Some(&path)).unwrap(), Some(key.clone()));
        assert_ne!(random_key().unwrap(), key);
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o444)).unwrap();
        assert!(exposure(&path).unwrap().contains("(mode 444)"));
    }

    #[test]
    fn what_is_no_key_file_is_refused_without_its_contents() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cluster.key");
        let missing = given_key(Some(&path)).unwrap_err().to_string();
        assert!(missing.contains("cluster.key"), "{missing}");
        let long = "roundtable-key-1-".repeat(1_000);
        for contents in ["", "hunter2", "\u{1b}[31m", &long] {
            std::fs::write(&path, contents).unwrap();
            let refusal = given_key(Some(&path)).unwrap_err().to_string();
            assert!(refusal.contains("cluster.key") && !refusal.contains("hunter2"), "{refusal}");
        }
        assert!(given_key(Some(Path::new("/dev/zero"))).is_err());
    }
}
