//! JSON that other programs have written: the bodies of requests, and exports.
//!
//! A [`Value`] takes some 700 bytes for an object of 7. So a limit on bytes is not enough, and the values are counted too.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;
use std::iter::from_fn;
use std::marker::PhantomData;

use serde::de::{self, DeserializeSeed, Error as _, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Error, Value};

/// The most values in the body of a request. They take at most 13 MiB. A table of 100 by 20 formatted cells has 16,000.
pub(crate) const BODY_VALUES_MAX: usize = 20_000;
/// `serde_json` has the same limit. `json5` has none, and would exhaust the stack.
const DEPTH_MAX: usize = 127;

/// Parses `json`, unless it has more than `values_max` values.
pub(crate) fn parse(json: &[u8], values_max: usize) -> Result<Value, Error> {
    let json = repaired(json)?;
    let mut parser = serde_json::Deserializer::from_str(&json);
    let value = Bounded { count: &Cell::new(0), values_max, depth: 0 }.deserialize(&mut parser)?;
    parser.end().map(|()| value)
}

/// Parses the body of a request as JSON5, with only the escapes of JSON and `\'`. JSON5 itself would read `C:\Data` as `C:Data`.
pub(crate) fn parse_json5(json: &[u8]) -> Result<Value, Error> {
    struct Payload(Value);
    impl<'de> Deserialize<'de> for Payload {
        fn deserialize<D: Deserializer<'de>>(parser: D) -> Result<Self, D::Error> {
            Bounded { count: &Cell::new(0), values_max: BODY_VALUES_MAX, depth: 0 }
                .deserialize(parser)
                .map(Self)
        }
    }

    let json = repaired(json)?;
    let mut chars = json.chars();
    while chars.any(|char| char == '\\') {
        if let Some(escaped) = chars.next().filter(|char| !"\"'\\/bfnrtu".contains(*char)) {
            let cause =
                format!("it has a single backslash before {escaped:?}; write \\\\ for a backslash");
            return Err(Error::custom(cause));
        }
    }
    json5::from_str(&json).map(|Payload(value)| value).map_err(Error::custom)
}

/// Builds a [`Value`] within the limits. `Value::deserialize` has none, and parses a string as more JSON if its key has a reserved name.
#[derive(Clone, Copy)]
struct Bounded<'a> {
    /// The values in arrays and objects so far.
    count: &'a Cell<usize>,
    values_max: usize,
    /// The arrays and objects around this value.
    depth: usize,
}

impl Bounded<'_> {
    fn inner<E: de::Error>(self) -> Result<Self, E> {
        if self.depth == DEPTH_MAX {
            return Err(E::custom(format!("it has more than {DEPTH_MAX} levels")));
        }
        Ok(Self { depth: self.depth + 1, ..self })
    }
}

impl<'de> DeserializeSeed<'de> for Bounded<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Value, D::Error> {
        check(self.count.replace(self.count.get() + 1), self.values_max)
            .map_err(D::Error::custom)?;
        parser.deserialize_any(self)
    }
}

macro_rules! scalars {
    ($($method:ident: $scalar:ty),+) => {$(
        fn $method<E>(self, scalar: $scalar) -> Result<Value, E> {
            Ok(scalar.into())
        }
    )+};
}

impl<'de> Visitor<'de> for Bounded<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value of JSON")
    }

    scalars!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64, visit_str: &str);

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Value, A::Error> {
        let inner = self.inner()?;
        from_fn(|| array.next_element_seed(inner).transpose()).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Value, A::Error> {
        let inner = self.inner()?;
        from_fn(|| object.next_entry_seed(PhantomData::<String>, inner).transpose()).collect()
    }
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
    let (mut depth, mut is_in_string, mut is_escaped) = (0_usize, false, false);
    let begins_value = |byte: &&u8| {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => is_in_string = !is_in_string,
            _ if is_in_string => is_escaped = **byte == b'\\',
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        !is_in_string && matches!(byte, b'[' | b'{' | b',') && depth <= depth_max
    };
    json.iter().filter(begins_value).count()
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
        assert!(parse(json, 4).unwrap_err().to_string().starts_with("it has more than 4 values"));
    }

    #[test]
    fn both_parsers_read_json_as_serde_json_does() {
        let json = r#"{"a": [null, true, -1, 18446744073709551615, 0.5, "\u00e4\n\\D"], "b": {}, "c": []}"#;
        let expected: Value = serde_json::from_str(json).unwrap();
        assert_eq!(parse(json.as_bytes(), 20).unwrap(), expected);
        assert_eq!(parse_json5(json.as_bytes()).unwrap(), expected);
        assert!(parse(b"{} {}", 20).is_err() && parse_json5(b"{} {}").is_err());
    }

    #[test]
    fn a_string_stays_a_string_under_any_key() {
        let json = br#"{"$serde_json::private::RawValue": "[1, 2, 3]"}"#;
        for value in [parse(json, 1), parse_json5(json)] {
            assert_eq!(value.unwrap()["$serde_json::private::RawValue"], "[1, 2, 3]");
        }
    }

    #[test]
    fn json5_is_refused_beyond_the_limits_or_with_a_lost_backslash() {
        let nested = |levels: usize| format!("{}0{}", "{a:".repeat(levels), "}".repeat(levels));
        assert!(parse_json5(nested(DEPTH_MAX).as_bytes()).is_ok());
        for (json, cause) in [
            (format!("['\"', {}]", nested(DEPTH_MAX)), "more than 127 levels"),
            (
                format!("['\"', \"'\", '\\'', {}]", "0,".repeat(BODY_VALUES_MAX)),
                "more than 20000 values",
            ),
            (format!("/* ' */ {}", nested(100_000)), "more than 127 levels"),
            (r"{text: 'C:\Data'}".into(), r"backslash before 'D'; write \\ for"),
        ] {
            let refusal = parse_json5(json.as_bytes()).unwrap_err().to_string();
            assert!(refusal.contains(cause), "{refusal}");
        }
    }
}
