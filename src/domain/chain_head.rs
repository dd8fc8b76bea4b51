//! The head of the log's hash chain, as operators see it.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A hash of all entries of a log up to an index. Written as `INDEX:HASH`.
///
/// ```
/// use roundtable::domain::ChainHead;
///
/// let text = "97:00112233445566778899aabbccddeeff";
/// let head: ChainHead = text.parse().unwrap();
/// assert_eq!((head.index, head.to_string().as_str()), (97, text));
/// assert!("97:0011".parse::<ChainHead>().is_err());
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ChainHead {
    /// The index of the last entry that the hash covers.
    pub index: u64,
    /// The hash.
    pub hash: [u8; 16],
}

impl fmt::Display for ChainHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.index, hex::encode(self.hash))
    }
}

impl FromStr for ChainHead {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let head = text.split_once(':').and_then(|(index, hash)| {
            Some(Self { index: index.parse().ok()?, hash: hex::FromHex::from_hex(hash).ok()? })
        });
        head.ok_or("a head is an index, a colon and 32 hex digits")
    }
}

impl TryFrom<String> for ChainHead {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<ChainHead> for String {
    fn from(head: ChainHead) -> Self {
        head.to_string()
    }
}
