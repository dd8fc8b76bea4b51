//! The two ways in which an operation fails.

use std::{fmt, io};

/// A result with this crate's [`Error`].
pub type Result<T> = std::result::Result<T, Error>;

/// The variants differ in what the caller should do next.
#[derive(Debug)]
pub enum Error {
    /// The network failed. Another attempt, or another server, may succeed.
    Io(io::Error),
    /// The input breaks a rule, and would break it again. The text is for the sender.
    Invalid(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Io(error) => error.fmt(f),
            Error::Invalid(reason) => reason.fmt(f),
        }
    }
}

impl std::error::Error for Error {}

// The operator `?` calls these two conversions.

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Error::Io(error)
    }
}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Error::Invalid(format!("malformed message: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bad_json_is_the_senders_fault_and_not_the_networks() {
        let error = Error::from(serde_json::from_str::<u32>("x").unwrap_err());
        assert!(matches!(error, Error::Invalid(reason) if reason.starts_with("malformed")));
    }
}
