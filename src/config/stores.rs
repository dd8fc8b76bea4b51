//! The settings for files in an object store, and for backups.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;

use super::outbound::OutboundSettings;
use super::usage;
use crate::config::options::number;
use crate::domain::input::address::web_url;
use crate::domain::input::quantity::size;
use crate::domain::input::{keyword, trim};
use crate::error::StartError;
use crate::server::settings::parse_age;
use crate::storage::objects::{BackupPlan, Objects, Stores};

const HEADING: &str = "Object store and backups";

/// A folder, or a part of a bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Folder(PathBuf),
    /// The prefix is empty, or ends with a slash.
    Bucket {
        name: String,
        prefix: String,
    },
}

impl Place {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        if text.contains("://") {
            return Self::bucket(text);
        }
        std::path::absolute(text).map(Self::Folder).map_err(|error| error.to_string())
    }

    fn bucket(text: &str) -> Result<Self, String> {
        let is_plain = |part: &str| {
            !part.trim_matches('.').is_empty()
                && part.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.".contains(&c))
        };
        let path = trim(text).strip_prefix("s3://").unwrap_or_default().trim_end_matches('/');
        if path.len() > 512 || !path.split('/').all(is_plain) {
            return Err(
                "give s3://BUCKET or s3://BUCKET/PREFIX, with at most 512 letters, digits and -_./"
                    .into(),
            );
        }
        let (name, prefix) = path
            .split_once('/')
            .map_or((path, String::new()), |(name, rest)| (name, format!("{rest}/")));
        Ok(Self::Bucket { name: name.into(), prefix })
    }
}

impl std::fmt::Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Folder(path) => path.components().as_path().display().fmt(f),
            Self::Bucket { name, prefix } => {
                format!("s3://{name}/{prefix}").trim_end_matches('/').fmt(f)
            }
        }
    }
}

// How to reach the object store, and where the files are in it. A doc comment would become the description of each command.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct BucketSettings {
    /// Keep shared files in this bucket, such as `s3://chat/team` [default: on the disk of every server]
    #[arg(long, value_name = "BUCKET", value_parser = Place::bucket, help_heading = HEADING)]
    files_at: Option<Place>,
    /// Address of the object store, such as `https://s3.example.org`
    #[arg(long, value_name = "URL", value_parser = web_url, help_heading = HEADING)]
    s3_endpoint: Option<String>,
    /// Region of the object store [default: us-east-1]
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    s3_region: Option<String>,
    /// Where a request names the bucket: in the path, or in the host [default: path]
    #[arg(long, value_name = "STYLE", value_parser = ["path", "host"], ignore_case = true, help_heading = HEADING)]
    s3_addressing: Option<String>,
    /// File with the access key, the secret key and any session token for the object store, on a line each
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    s3_credentials: Option<PathBuf>,
    /// In place of that file.
    #[arg(skip)]
    pub(super) credentials_of_chat: Option<crate::domain::SecretText>,
    #[command(flatten)]
    pub(crate) outbound: OutboundSettings,
}

#[derive(Args, Clone, Debug)]
pub(crate) struct StoreSettings {
    #[command(flatten)]
    pub(crate) bucket: BucketSettings,
    /// With --files-at: size of the files that stay on this disk, or all
    #[arg(long, value_name = "BYTES", default_value = "1GiB", value_parser = cache, help_heading = HEADING)]
    file_cache: u64,
    /// Back up to this folder or bucket, or with none not at all [default: the folder in --local-backups]
    #[arg(long, value_name = "PLACE", value_parser = Place::parse, help_heading = HEADING)]
    pub(crate) backup_to: Option<Place>,
    /// Time between two backups
    #[arg(long, value_name = "AGE", default_value = "1d", value_parser = parse_age, help_heading = HEADING)]
    backup_every: Duration,
    /// Number of backups to keep
    #[arg(long, value_name = "COUNT", default_value = "7", value_parser = number::<usize>(1), help_heading = HEADING)]
    backup_keep: usize,
}

fn cache(text: &str) -> Result<u64, String> {
    if keyword(text) == "all" { Ok(u64::MAX) } else { size(text) }
}

impl StoreSettings {
    pub(crate) fn with_bucket(self, bucket: BucketSettings) -> Self {
        Self { bucket, ..self }
    }

    /// Reads the credentials. Sends nothing: a server must start while the store is down.
    pub(crate) fn open(&self) -> Result<Stores, StartError> {
        let to = self.backup_to.as_ref().map(|place| self.bucket.open(place)).transpose()?;
        let files = self.bucket.files()?;
        Ok(Stores {
            cache_bytes: Some(self.file_cache).filter(|it| files.is_some() && *it < u64::MAX),
            files,
            backups: to.map(|to| BackupPlan {
                to,
                every: self.backup_every,
                keep: self.backup_keep,
            }),
        })
    }
}

impl BucketSettings {
    pub(crate) fn has_endpoint(&self) -> bool {
        self.s3_endpoint.is_some()
    }

    pub(crate) fn without_files(self) -> Self {
        Self { files_at: None, ..self }
    }

    /// Takes the store of `other`, and keeps `--files-at`.
    pub(crate) fn reach_store_like(&mut self, other: Self) {
        *self = Self { files_at: self.files_at.take(), ..other };
    }
}

impl BucketSettings {
    /// The store of `--files-at`.
    pub(crate) fn files(&self) -> Result<Option<Arc<dyn Objects>>, StartError> {
        self.files_at.as_ref().map(|place| self.open(place)).transpose()
    }

    pub(crate) fn open(&self, place: &Place) -> Result<Arc<dyn Objects>, StartError> {
        match place {
            Place::Folder(path) => {
                Ok(Arc::new(crate::storage::objects::folder::Folder(path.clone())))
            }
            Place::Bucket { name, prefix } => {
                use crate::storage::objects::bucket::Keys;
                let of_chat = self.credentials_of_chat.as_ref().map(|it| Keys::Text(&it.0));
                let keys = of_chat.or(self.s3_credentials.as_deref().map(Keys::File));
                let (Some(endpoint), Some(credentials)) = (&self.s3_endpoint, keys) else {
                    return usage(format!("s3://{name} needs --s3-endpoint and --s3-credentials"));
                };
                let store = crate::storage::objects::bucket::Store {
                    endpoint,
                    region: self.s3_region.as_deref().map_or("us-east-1", trim),
                    has_virtual_hosts: self
                        .s3_addressing
                        .as_deref()
                        .is_some_and(|style| style.eq_ignore_ascii_case("host")),
                    credentials,
                    outbound: self.outbound.read()?,
                };
                let bucket = crate::storage::objects::bucket::Bucket::new(&store, name, prefix);
                Ok(Arc::new(bucket.map_err(StartError::Usage)?))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Place;

    #[test]
    fn a_bucket_has_a_name_and_a_plain_prefix() {
        for (text, prefix) in
            [("s3://chat", ""), (" s3://chat/", ""), ("s3://chat/a/b.c/", "a/b.c/")]
        {
            assert_eq!(
                Place::parse(text),
                Ok(Place::Bucket { name: "chat".into(), prefix: prefix.into() })
            );
        }
        for wrong in
            ["", "s3://", "s3:///a", "s3://chat/../a", "s3://key:secret@chat", "https://chat"]
        {
            assert!(Place::parse(wrong).is_err(), "{wrong}");
        }
    }
}
