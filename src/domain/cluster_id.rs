//! The id of a cluster.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The random id that a cluster gets when it is founded, since two clusters may have the same name. Written as hexadecimal digits.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct ClusterId(#[serde(with = "hex")] [u8; 8]);

impl ClusterId {
    /// Draws a new one.
    pub fn draw(rng: &mut fastrand::Rng) -> Self {
        Self(rng.u64(..).to_be_bytes())
    }
}

impl FromStr for ClusterId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut id = Self::default();
        hex::decode_to_slice(text, &mut id.0)
            .map_err(|_| "a cluster id has 16 hexadecimal digits")?;
        Ok(id)
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_hexadecimal_digits_make_one() {
        for text in ["00000000000000c1", "ffffffffffffffff"] {
            let id: ClusterId = serde_json::from_str(&format!("{text:?}")).unwrap();
            assert_eq!(id.to_string(), text);
            assert_eq!(text.parse(), Ok(id));
        }
        for text in ["", "+1", "-1", "g", "a b", "10000000000000000"] {
            assert!(serde_json::from_str::<ClusterId>(&format!("{text:?}")).is_err(), "{text:?}");
            assert!(text.parse::<ClusterId>().is_err(), "{text:?}");
        }
    }
}
