//! The file of `--s3-credentials`. It is read for each request, because a session token lasts only for hours.

use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use rusty_s3::Credentials;

const BYTES_MAX: u64 = 16 * 1024;

/// See the module.
#[derive(Debug)]
pub(super) struct CredentialsFile {
    path: PathBuf,
    /// They count while the file is missing or invalid. A leaf in the order of locks.
    last: Mutex<Credentials>,
}

impl CredentialsFile {
    pub(super) fn open(path: &Path) -> Result<Self, String> {
        let first =
            read(path).map_err(|it| format!("--s3-credentials {}: {it}", path.display()))?;
        Ok(Self { path: path.into(), last: first.into() })
    }

    pub(super) fn current(&self) -> Credentials {
        // A pipe can be read only once.
        if self.path.is_file()
            && let Ok(new) = read(&self.path)
        {
            *self.last.lock() = new;
        }
        self.last.lock().clone()
    }
}

fn read(path: &Path) -> Result<Credentials, String> {
    let text = crate::input::text::read_text(path, BYTES_MAX).map_err(|it| it.to_string())?;
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        [key, secret] => Ok(Credentials::new(key, secret)),
        [key, secret, token] if text.trim().lines().count() >= 3 => {
            Ok(Credentials::new_with_token(key, secret, token))
        }
        _ => Err("it must have two lines, the access key and the secret key, and may have a third with a session token".into()),
    }
}
