//! Errors, grouped by who must act on them.
//!
//! A [`Refusal`](crate::protocol::Refusal) is the fault of the other side: it becomes an ERROR message. A [`StartError`] is for the
//! operator: it ends the program with a sentence. Neither causes a panic.

use std::io;
use std::path::PathBuf;

/// Why a server or a client cannot run. Each variant requires a different action of the operator.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A setting is invalid. The program exits with 2.
    #[error("{0}")]
    Usage(String),
    /// The server cannot listen on the address: another program uses it, or it does not belong to this machine.
    #[error(
        "cannot listen on {address}: {source}; choose another --listen, or stop the program that uses it"
    )]
    Listen {
        /// The requested address.
        address: String,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The data folder or a file in it cannot be used.
    #[error("{}: {problem}{}", path.display(), source.as_ref().map_or_default(|e| format!(": {e}")))]
    Data {
        /// The path of the file or folder.
        path: PathBuf,
        /// The failed operation, such as `cannot write`.
        problem: String,
        /// The error of the operating system, if there was one.
        source: Option<io::Error>,
    },
    /// A complete line of the log is damaged.
    #[error(
        "{} line {line} is damaged: {reason}; restore this folder from a copy, or start with --repair to set the \
         damaged part aside and fetch it from the other servers, which --peers must then name; without other servers, it is lost",
        path.display()
    )]
    DamagedLog {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: u64,
        /// What is wrong with the line.
        reason: String,
    },
    /// The log has a record that this version does not understand, because a later version wrote it. Nothing was changed.
    #[error(
        "{} line {line} is from {needed}, but this is {}: {reason}; nothing was changed. Start {needed} on this \
         folder; if none has run here, restore it from a copy",
        path.display(),
        env!("CARGO_PKG_VERSION"),
        needed = needs.as_deref().unwrap_or("a later version")
    )]
    LaterVersion {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: u64,
        /// What this version does not understand.
        reason: String,
        /// The version that can read it, if the line names one.
        needs: Option<String>,
    },
    /// The user name needs a password. The caller can ask the user for it.
    #[error("{0}: --password-file FILE, or ROUNDTABLE_PASSWORD")]
    PasswordNeeded(String),
    /// The given password is an invitation. The caller can ask the user for a new password.
    #[error("{0}: start the client once at a terminal")]
    NewPasswordNeeded(String),
    /// Other servers report that the data folder is an old copy. It may be used again with a new disk id.
    #[error("{0}")]
    OldCopy(String),
    /// The log differs from that of the cluster. It may be set aside, and copied from the other servers.
    #[error("{0}")]
    Diverged(String),
    /// Any other error, as a sentence.
    #[error("{0}")]
    Other(String),
}

impl From<getrandom::Error> for StartError {
    fn from(error: getrandom::Error) -> Self {
        Self::Other(format!("the system provides no random bytes: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_log_names_file_line_and_remedy() {
        let error = StartError::DamagedLog {
            path: "d/log/1.jsonl".into(),
            line: 7,
            reason: "checksum differs".into(),
        };
        let text = error.to_string();
        assert!(text.starts_with("d/log/1.jsonl line 7 is damaged"), "{text}");
        assert!(text.contains("--repair"), "{text}");
    }
}
