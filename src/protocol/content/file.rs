//! Contents about files. A file's number is the index of its UPLOAD.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::domain::{Index, NodeId};

/// UPLOAD from a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Upload {
    /// The name of the file: any text, and never a path on a server.
    pub name: String,
    /// Its size in bytes.
    pub size: u64,
    /// For a picture: its width in pixels, as the sender says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<u32>,
    /// Its height.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// The number of a smaller picture that stands for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preview: Option<Index>,
}

/// A file of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct SharedFile {
    /// Its number.
    pub file: Index,
    /// What its sender has said of it.
    #[serde(flatten)]
    pub upload: Upload,
    /// Its media type, if it is a picture that may be shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub media: Option<String>,
}

/// What a list of files can be limited to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum FileKind {
    Image,
    Pdf,
    Zip,
    Other,
}

impl SharedFile {
    /// The end of its name, in lower case.
    pub(crate) fn ending(&self) -> String {
        self.upload.name.rsplit_once('.').map_or("binary", |(_, ending)| ending).to_lowercase()
    }

    /// Its media type, as far as its bytes or its name tell. The headers of a download never depend on the name.
    pub(crate) fn media_type(&self) -> &str {
        /// [`media_of`] recognises these by their bytes, so a name alone does not make a file one of them.
        const RECOGNISED: [&str; 4] = ["image/png", "image/jpeg", "image/gif", "image/webp"];
        let named = mime_guess::from_ext(&self.ending()).first_raw();
        let named = named.filter(|name| !RECOGNISED.contains(name));
        self.media.as_deref().or(named).unwrap_or("application/octet-stream")
    }

    pub(crate) fn kind(&self) -> FileKind {
        match &*self.ending() {
            _ if self.media_type().starts_with("image/") => FileKind::Image,
            "pdf" => FileKind::Pdf,
            "zip" => FileKind::Zip,
            _ => FileKind::Other,
        }
    }
}

/// DOWNLOAD and CANCEL_UPLOAD.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct FileNumber {
    /// The number of the file.
    pub file: Index,
}

/// The answer to UPLOAD and DOWNLOAD.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct FilePath {
    /// The number of the file.
    pub file: Index,
    /// The path of its URL. Anybody who knows it can use it, with the rights of the session.
    pub path: String,
}

/// FILE_SYNCED.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileSynced {
    /// The number of the file.
    pub file: Index,
    /// The hash of its bytes.
    pub hash: FileHash,
    /// Its media type, if it is a picture that may be shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub media: Option<String>,
    /// The server that has synced it.
    pub node: NodeId,
    /// Whether the object store has confirmed it, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) in_bucket: bool,
}

/// The `BLAKE2b` hash of a file: 64 hexadecimal digits on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FileHash(#[serde(with = "hex")] pub(crate) [u8; 32]);

impl fmt::Display for FileHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl FromStr for FileHash {
    type Err = hex::FromHexError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        hex::FromHex::from_hex(text).map(Self)
    }
}

/// The media type of a file that begins with `bytes`, if it is a picture that cannot contain a script.
pub(crate) fn media_of(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1a, b'\n', ..] => Some("image/png"),
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_count_before_a_name() {
        for (name, media, expected) in [
            ("Report.PDF", None, "application/pdf pdf"),
            ("a.csv", None, "text/csv csv"),
            ("a.b.txt", None, "text/plain txt"),
            ("photo.png", Some("image/jpeg"), "image/jpeg png"),
            ("no-picture.png", None, "application/octet-stream png"),
            ("Makefile", None, "application/octet-stream binary"),
            ("a.unheard", None, "application/octet-stream unheard"),
        ] {
            let upload = Upload { name: name.into(), ..Upload::default() };
            let file = SharedFile { file: 1, upload, media: media.map(String::from) };
            assert_eq!(format!("{} {}", file.media_type(), file.ending()), expected);
        }
    }
}
