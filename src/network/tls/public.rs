//! A certificate that browsers accept, in files that another program renews.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::server::NoClientAuth;

use super::accepting;
use super::x509::Fields;

mod loading;

use loading::read;

/// The certificate for browsers, and other clients that do not know the cluster's authority.
#[derive(Debug)]
pub(crate) struct PublicCertificate {
    chain: PathBuf,
    private_key: PathBuf,
    loaded: Mutex<Loaded>,
}

#[derive(Debug)]
struct Loaded {
    /// The contents of both files when they were read last, valid or not.
    texts: [Vec<u8>; 2],
    config: Arc<ServerConfig>,
    expires: Duration,
}

impl PublicCertificate {
    /// Reads the files `chain` and `private_key` (PEM or DER).
    pub(crate) fn open(chain: &Path, private_key: &Path) -> io::Result<Self> {
        let texts = [read(chain)?, read(private_key)?];
        let (config, expires) = parse([chain, private_key], &texts)?;
        let loaded = Loaded { texts, config, expires }.into();
        Ok(Self { chain: chain.into(), private_key: private_key.into(), loaded })
    }

    /// Reads the files again. True if they have changed, and new connections get the new certificate. After an error the old one stays;
    /// the same error is not reported twice.
    pub(crate) fn reload(&self) -> io::Result<bool> {
        let texts = [read(&self.chain)?, read(&self.private_key)?];
        if self.loaded.lock().texts == texts {
            return Ok(false);
        }
        let parsed = parse([&self.chain, &self.private_key], &texts);
        let mut loaded = self.loaded.lock();
        loaded.texts = texts;
        (loaded.config, loaded.expires) = parsed?;
        Ok(true)
    }

    /// When it expires, since 1970.
    pub(crate) fn expires(&self) -> Duration {
        self.loaded.lock().expires
    }

    pub(super) fn config(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.loaded.lock().config)
    }
}

/// The configuration with the certificate in the `texts` of the files at `paths`, and when it expires.
fn parse(paths: [&Path; 2], texts: &[Vec<u8>; 2]) -> io::Result<(Arc<ServerConfig>, Duration)> {
    let certificate = loading::parse(paths, texts)?;
    let damaged = |error| io::Error::other(format!("{}: {error}", paths[0].display()));
    let expires = Duration::from_millis(Fields::of(&certificate.0[0]).map_err(damaged)?.valid.end);
    Ok((accepting(Arc::new(NoClientAuth), &certificate)?.into(), expires))
}
