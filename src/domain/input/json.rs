//! JSON that other programs have written: the bodies of requests, and exports.
//!
//! A [`Value`] takes some 700 bytes for an object of 7. So a limit on bytes is not enough, and the values are counted before any is built.

use std::borrow::Cow;

use serde::de::Error as _;
use serde_json::{Error, Value};

/// The most values in the body of a request. They take at most 13 MiB. A table of 100 by 20 formatted cells has 16,000.
pub(crate) const BODY_VALUES_MAX: usize = 20_000;
/// `serde_json` has the same limit. `json5` has none, and would exhaust the stack.
const DEPTH_MAX: usize = 127;

/// Parses `json`, unless it has more than `values_max` values.
pub(crate) fn parse(json: &[u8], values_max: usize) -> Result<Value, Error> {
    check(count(json, usize::MAX), values_max)?;
    serde_json::from_str(&repaired(json)?)
}

/// Like [`parse`], for JSON5 without comments. A quotation mark in a comment would hide values from the limits.
pub(crate) fn parse_json5(json: &[u8], values_max: usize) -> Result<Value, Error> {
    for (byte, depth) in outside_of_strings(json) {
        if byte == b'/' {
            return Err(Error::custom("it has a comment, or a / outside of a string"));
        } else if depth > DEPTH_MAX {
            return Err(Error::custom(format!("it has more than {DEPTH_MAX} levels")));
        }
    }
    check(count(json, usize::MAX), values_max)?;
    json5::from_str(&repaired(json)?).map_err(Error::custom)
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
    outside_of_strings(json)
        .filter(|(byte, depth)| matches!(byte, b'[' | b'{' | b',') && *depth <= depth_max)
        .count()
}

/// Each byte of `json` that is no part of a string, with the number of arrays and objects that are open after it.
fn outside_of_strings(json: &[u8]) -> impl Iterator<Item = (u8, usize)> {
    let (mut depth, mut quote, mut is_escaped) = (0_usize, None, false);
    json.iter().filter_map(move |&byte| {
        let was_outside = quote.is_none();
        match byte {
            _ if is_escaped => is_escaped = false,
            _ if quote == Some(byte) => quote = None,
            _ if quote.is_some() => is_escaped = byte == b'\\',
            b'"' | b'\'' => quote = Some(byte),
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        (was_outside && quote.is_none()).then_some((byte, depth))
    })
}

/// `json` with U+FFFD for half a surrogate pair, which a preview has if it was cut in the middle of an emoji.
pub(crate) fn repaired(json: &[u8]) -> Result<Cow<'_, str>, Error> {
    let text = str::from_utf8(json).ok().filter(|text| !text.contains('\0'));
    let mut json = Cow::from(text.ok_or_else(|| Error::custom("it is not text in UTF-8"))?);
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
    Ok(json)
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

    #[test]
    fn no_quotation_mark_hides_json5_from_the_limits() {
        let nested = |levels: usize| format!("{}0{}", "{a:".repeat(levels), "}".repeat(levels));
        assert!(parse_json5(nested(DEPTH_MAX).as_bytes(), 200).is_ok());
        for (json, cause) in [
            (format!("['\"', {}]", nested(DEPTH_MAX)), "more than 127 levels"),
            (format!("['\"', \"'\", '\\'', {}]", "0,".repeat(200)), "more than 200 values"),
            (format!("/* ' */ {}", nested(100_000)), "a comment"),
        ] {
            let refusal = parse_json5(json.as_bytes(), 200).unwrap_err().to_string();
            assert!(refusal.contains(cause), "{refusal}");
        }
    }
}
