//! JSON that other programs have written: the bodies of requests, and exports.
//!
//! A [`Value`] takes some 700 bytes for an object of 7. So a limit on bytes is not enough, and the values are counted before any is built.

use std::borrow::Cow;

use serde::de::Error as _;
use serde_json::{Error, Value};

/// The most values in the body of a request. They take at most 13 MiB. A table of 100 by 20 formatted cells has 16,000.
pub(crate) const BODY_VALUES_MAX: usize = 20_000;

/// Parses `json`, unless it has more than `values_max` values.
pub(crate) fn parse(json: &[u8], values_max: usize) -> Result<Value, Error> {
    check(count(json, usize::MAX), values_max)?;
    serde_json::from_str(&repaired(json))
}

/// Refuses a `count` above `values_max`.
pub(crate) fn check(count: usize, values_max: usize) -> Result<(), Error> {
    if count > values_max {
        return Err(Error::custom(format!("it has more than {values_max} values")));
    }
    Ok(())
}

/// The number of values in the arrays and objects of `json`, down to `depth_max` levels. An empty array or object counts as having one.
pub(crate) fn count(json: &[u8], depth_max: usize) -> usize {
    let (mut count, mut depth, mut is_string, mut is_escaped) = (0, 0_usize, false, false);
    for byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => is_string = !is_string,
            _ if is_string => is_escaped = *byte == b'\\',
            b'[' | b'{' | b',' => {
                depth += usize::from(*byte != b',');
                count += usize::from(depth <= depth_max);
            }
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    count
}

/// `json` with U+FFFD for what is no character. A preview that was cut in the middle of an emoji has half a surrogate pair.
pub(crate) fn repaired(json: &[u8]) -> Cow<'_, str> {
    let mut json = str::from_utf8(json).map_or_else(|_| String::from_utf8_lossy(json), Cow::from);
    let unit = |json: &str, at: usize| {
        u16::from_str_radix(json.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok()
    };
    let mut at = 0;
    while let Some(found) = json.get(at..).and_then(|rest| rest.find('\\')) {
        at += found;
        match (unit(&json, at), unit(&json, at + 6)) {
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => at += 6,
            (Some(0xd800..0xe000), _) => json.to_mut().replace_range(at..at + 6, "\\ufffd"),
            _ => {}
        }
        at += 2;
    }
    json
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_counted_outside_of_strings() {
        let json = br#"{"a": "[{,\",\\", "b": [1, {"c": 2}]}"#;
        assert_eq!([1, 2, 3].map(|depth| count(json, depth)), [2, 4, 5]);
        assert_eq!(parse(json, 5).unwrap()["b"][1]["c"], 2);
        assert_eq!(parse(json, 4).unwrap_err().to_string(), "it has more than 4 values");
    }
}
