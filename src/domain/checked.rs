//! Ids, addresses and numbers from outside. They are checked during deserialisation, so the rest of the code never sees an invalid one.
//!
//! ```text
//!   network, disk ── serde ──▶ NodeId, Address, … or an error │ code that can neither overflow nor be misled
//! ```
//!
//! Ids of sessions and messages are plain strings in the code, since the hot path borrows them. They are checked when they arrive on a
//! connection.

use std::fmt;
use std::net::{Ipv6Addr, SocketAddr};
use std::ops::Deref;
use std::str::FromStr;
use std::sync::Arc;

use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::ids::renewed_id;

/// The greatest number that another server or the disk may send. JSON readers of other languages are exact up to here. A server can count
/// on from here without an overflow: 2^64 is 2,000 times as far.
pub const NUMBER_MAX: u64 = 1 << 53;

/// Every message is shorter than this, in bytes. So its length prefix starts with a zero byte, and the log can read its line.
pub(crate) const MESSAGE_BYTES_LIMIT: usize = 16 << 20;

/// The longest address, in bytes: a host name has 253 at most.
const ADDRESS_BYTES_MAX: usize = 255;
/// The longest id of a node or name of a cluster, in bytes.
const ID_BYTES_MAX: usize = 64;
/// The longest session id, in bytes.
const SESSION_BYTES_MAX: usize = 64;
/// The longest message id, in bytes. A server remembers 1,024 ids per session: 128 KiB.
const MESSAGE_ID_BYTES_MAX: usize = 128;

/// Says why `text` cannot be the id of a node or the name of a cluster; `None` when it can.
pub(crate) fn id_fault(text: &str) -> Option<String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if text.is_empty() {
        Some("is empty".into())
    } else if text.len() > ID_BYTES_MAX {
        Some(format!("is {} bytes long, the limit is {ID_BYTES_MAX}", text.len()))
    } else if !text.bytes().all(is_allowed) {
        Some("has characters other than A-Z a-z 0-9 . _ -".into())
    } else if !text.as_bytes()[0].is_ascii_alphanumeric() {
        Some("does not begin with a letter or a digit".into())
    } else {
        None
    }
}

/// Says why `text` cannot be a message id; `None` when it can.
pub(crate) fn message_id_fault(text: &str) -> Option<String> {
    printable_fault(text, MESSAGE_ID_BYTES_MAX)
}

fn printable_fault(text: &str, bytes_max: usize) -> Option<String> {
    if text.is_empty() {
        Some("is empty".into())
    } else if text.len() > bytes_max {
        Some(format!("is {} bytes long, the limit is {bytes_max}", text.len()))
    } else if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
        Some("has characters other than printable ASCII without spaces".into())
    } else {
        None
    }
}

/// Says why `text` is not `host:port`; `None` when it is.
fn address_fault(text: &str) -> Option<String> {
    let is_host = |host: &str| {
        let ipv6 = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        ipv6.map_or(!host.is_empty() && host.bytes().all(is_name), |ip| {
            ip.parse::<Ipv6Addr>().is_ok()
        })
    };
    let is_port =
        |port: &str| port.bytes().all(|c| c.is_ascii_digit()) && port.parse::<u16>().is_ok();
    if text.len() > ADDRESS_BYTES_MAX {
        return Some(format!("is {} bytes long, the limit is {ADDRESS_BYTES_MAX}", text.len()));
    }
    let parts = text.rsplit_once(':').filter(|(host, port)| is_host(host) && is_port(port));
    parts.is_none().then(|| "is not HOST:PORT, such as 127.0.0.1:7001 or [::1]:7001".into())
}

/// Why a text is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Fault(String);

impl Fault {
    /// Returns `fault` as an error that names `what` and the beginning of `text`.
    pub(crate) fn check(what: &str, text: &str, fault: Option<String>) -> Result<(), Self> {
        fault.map_or(Ok(()), |fault| {
            let start: String = text.chars().take(ID_BYTES_MAX).collect();
            Err(Self(format!("{what} {start:?} {fault}")))
        })
    }
}

/// Implements the conversions of a checked text type. A literal in the source must be valid; any other text is checked. Deserialised text,
/// such as a log, may be older than the grammar: `$renewed` converts it.
macro_rules! checked_text {
    ($name:ident, $what:literal, $fault:path, $renewed:expr) => {
        impl std::str::FromStr for $name {
            type Err = $crate::domain::checked::Fault;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                $crate::domain::checked::Fault::check($what, text, $fault(text))?;
                Ok(Self(text.into()))
            }
        }

        /// Only for literals in the source: text from outside is never `&'static str`.
        #[cfg(not(any(test, fuzzing)))]
        impl From<&'static str> for $name {
            fn from(literal: &'static str) -> Self {
                literal.parse().expect("a literal is well-formed")
            }
        }

        /// Tests build their texts at run time.
        #[cfg(any(test, fuzzing))]
        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                text.parse().expect("a test's text is well-formed")
            }
        }

        #[cfg(any(test, fuzzing))]
        impl From<String> for $name {
            fn from(text: String) -> Self {
                text.parse().expect("a test's text is well-formed")
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $crate::domain::checked::parsed(deserializer, $renewed)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(&self.0)
            }
        }

        impl std::fmt::Debug for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl $name {
            /// The text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }
    };
}
pub(super) use checked_text;

/// Converts a text of an earlier version to a valid one; `None` if that version would not have accepted it.
pub(super) type Renewed = fn(&str) -> Option<String>;

/// Parses a text, or else its [`Renewed`] form, without copying it.
pub(super) fn parsed<'de, T, D>(deserializer: D, renewed: Renewed) -> Result<T, D::Error>
where
    T: FromStr<Err = Fault>,
    D: Deserializer<'de>,
{
    struct Text<T>(Renewed, std::marker::PhantomData<T>);
    impl<T: FromStr<Err = Fault>> Visitor<'_> for Text<T> {
        type Value = T;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a text")
        }
        fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
            let renewed = |fault| (self.0)(text).ok_or(fault)?.parse();
            text.parse().or_else(renewed).map_err(E::custom)
        }
    }
    deserializer.deserialize_str(Text(renewed, std::marker::PhantomData))
}

/// The name of a cluster without `--cluster`.
pub(crate) const DEFAULT_CLUSTER: &str = "roundtable";

/// The name of a cluster (`--cluster`).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct ClusterName(Arc<str>);
checked_text!(ClusterName, "the cluster name", id_fault, renewed_id);

#[cfg(test)]
impl Default for ClusterName {
    fn default() -> Self {
        "test".into()
    }
}

/// A network address to connect to: `host:port`, where the host is a name or an IP address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct Address(Arc<str>);
checked_text!(Address, "the address", address_fault, |_| None);

/// Lets it be compared like a text.
impl Deref for ClusterName {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl From<SocketAddr> for Address {
    fn from(mut address: SocketAddr) -> Self {
        if let SocketAddr::V6(address) = &mut address {
            // The scope id is the number of a local interface; it means nothing on other machines.
            address.set_scope_id(0);
        }
        Self(address.to_string().into())
    }
}

/// Lets it be dialled, compared and looked up like a text.
impl Deref for Address {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

/// Deserialises a session id.
pub(crate) fn session<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let text = String::deserialize(deserializer)?;
    Fault::check("the session", &text, printable_fault(&text, SESSION_BYTES_MAX))
        .map_err(D::Error::custom)?;
    Ok(text)
}

/// Parses JSON from outside, and refuses numbers above [`NUMBER_MAX`].
pub(crate) fn from_json<'a, T: Deserialize<'a>>(json: &'a [u8]) -> serde_json::Result<T> {
    check_numbers(json).map_err(Error::custom)?;
    match str::from_utf8(json) {
        // UTF-8 is checked once, instead of once per string.
        Ok(json) => serde_json::from_str(json),
        // Fails with an error that names the position.
        Err(_) => serde_json::from_slice(json),
    }
}

/// Refuses `json` if it has a number above [`NUMBER_MAX`]. Strings and decimal places may hold any digits.
///
/// One check of all input instead of one per field, so that no field can be forgotten. It is cheap: a number above the limit has at least
/// [`DIGITS`] digits, so looking at every 16th byte is enough.
pub(crate) fn check_numbers(json: &[u8]) -> Result<(), Fault> {
    let may_be_in_long_number = |(at, window): (usize, &[u8; DIGITS])| {
        window[DIGITS - 1].is_ascii_digit() && {
            let (before, after) = json.split_at(at * DIGITS + DIGITS - 1);
            let is_digit = |byte: &&u8| byte.is_ascii_digit();
            let digits = before.iter().rev().take(DIGITS).take_while(is_digit).count()
                + after.iter().take(DIGITS).take_while(is_digit).count();
            digits >= DIGITS
        }
    };
    if json.as_chunks::<DIGITS>().0.iter().enumerate().any(may_be_in_long_number) {
        check_each_number(json)
    } else {
        Ok(())
    }
}

/// The number of digits of [`NUMBER_MAX`].
const DIGITS: usize = 16;

/// The exact form of [`check_numbers`]: looks at each byte outside of strings.
fn check_each_number(json: &[u8]) -> Result<(), Fault> {
    let mut rest = json;
    while let Some((first, after)) = rest.split_first() {
        let digits = after.iter().take_while(|byte| byte.is_ascii_digit()).count();
        rest = match first {
            b'"' => behind_text(after),
            b'.' => &after[digits..],
            b'0'..=b'9' => {
                let (number, behind) = rest.split_at(digits + 1);
                let number = str::from_utf8(number).unwrap_or_default();
                if number.parse::<u64>().ok().is_none_or(|number| number > NUMBER_MAX) {
                    let start: String = number.chars().take(ID_BYTES_MAX).collect();
                    return Err(Fault(format!(
                        "the number {start} is more than {NUMBER_MAX}, the maximum"
                    )));
                }
                behind
            }
            _ => after,
        };
    }
    Ok(())
}

/// Returns what follows the string that `inside` starts in.
fn behind_text(mut inside: &[u8]) -> &[u8] {
    while let Some(at) = inside.iter().position(|byte| b"\"\\".contains(byte)) {
        let after = &inside[at + 1..];
        if inside[at] == b'"' {
            return after;
        }
        inside = after.get(1..).unwrap_or_default();
    }
    &[]
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ids_and_addresses_have_one_grammar() {
        for good in ["n1", "rack-2.n_1", "0", &"a".repeat(64)] {
            assert_eq!(id_fault(good), None, "{good}");
        }
        for bad in ["", "-n", ".n", "a b", "a\0", "ä", "a/b", "a\u{200b}", &"a".repeat(65)] {
            assert!(id_fault(bad).is_some(), "{bad:?}");
        }
        for good in ["127.0.0.1:7001", "host_1.example:1", "[::1]:65535", "n1:0"] {
            assert!(good.parse::<Address>().is_ok(), "{good}");
        }
        let long = format!("{}:1", "a".repeat(254));
        for bad in
            ["", ":1", "a", "a:", "a:65536", "a:+1", "a\0:1", "::1:1", "[a]:1", "a b:1", &long]
        {
            assert!(bad.parse::<Address>().is_err(), "{bad:?}");
        }
        for bad in ["", "a b", "a\n", "é", &"a".repeat(129)] {
            assert!(message_id_fault(bad).is_some(), "{bad:?}");
        }
    }

    #[test]
    fn a_number_is_found_wherever_it_stands() {
        let max = NUMBER_MAX.to_string();
        for too_much in ["9007199254740993", "18446744073709551616", "99999999999999999999999"] {
            for before in 0..40 {
                let json = format!("{{\"{}\\\"\":-{too_much}}}", "x".repeat(before));
                assert!(check_numbers(json.as_bytes()).is_err(), "{json}");
                assert_eq!(check_numbers(json.replace(too_much, &max).as_bytes()), Ok(()));
                let text =
                    format!("{{\"{}\":\"\\\"{too_much}\",\"b\":0.{too_much}}}", "x".repeat(before));
                assert_eq!(check_numbers(text.as_bytes()), Ok(()), "{text}");
            }
        }
    }

    proptest! {
        #[test]
        fn the_quick_look_finds_what_the_slow_one_does(
            json in proptest::collection::vec(proptest::sample::select(&b"1234567890\",\\.a"[..]), 0..200),
        ) {
            prop_assert_eq!(check_numbers(&json), check_each_number(&json));
        }
    }
}
