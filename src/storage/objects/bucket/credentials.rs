//! The file of `--s3-credentials`. It is read for each request, because a session token lasts only for hours.

use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use rusty_s3::Credentials;

use crate::domain::input::secret_file::StoreKeys;

const BYTES_MAX: u64 = 16 * 1024;

/// Where the credentials are.
#[derive(Clone, Copy)]
pub(crate) enum Keys<'a> {
    File(&'a Path),
    /// The text of such a file, in the chat's settings.
    Text(&'a str),
}

/// See the module.
#[derive(Debug)]
pub(super) struct CredentialsFile {
    path: Option<PathBuf>,
    /// They count while the file is missing or invalid. A leaf in the order of locks.
    last: Mutex<Credentials>,
}

impl CredentialsFile {
    pub(super) fn open(keys: Keys) -> Result<Self, String> {
        let (path, first) = match keys {
            Keys::File(path) => (
                Some(path.into()),
                read(path).map_err(|it| format!("--s3-credentials {}: {it}", path.display())),
            ),
            Keys::Text(text) => (None, parse(text).map_err(|it| format!("s3-credentials: {it}"))),
        };
        Ok(Self { path, last: first?.into() })
    }

    pub(super) fn current(&self) -> Credentials {
        // A pipe can be read only once.
        if let Some(path) = self.path.as_ref().filter(|it| it.is_file())
            && let Ok(new) = read(path)
        {
            *self.last.lock() = new;
        }
        self.last.lock().clone()
    }
}

fn read(path: &Path) -> Result<Credentials, String> {
    parse(&crate::system::text::read_text(path, BYTES_MAX).map_err(|it| it.to_string())?)
}

fn parse(text: &str) -> Result<Credentials, String> {
    let StoreKeys { access, secret, token } = StoreKeys::parse(text)?;
    Ok(match token {
        Some(token) => Credentials::new_with_token(access, secret, token),
        None => Credentials::new(access, secret),
    })
}
