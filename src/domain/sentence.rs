//! A sentence in a form that the chat page can translate: a key, and the values of its placeholders.
//!
//! The key is the English sentence. `scripts/texts.py` finds the keys in the calls of [`text!`] and [`sentence!`].

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A [`Sentence`], written like `format!("a room has at most {count} pins", count = PINS_MAX)`.
///
/// The sentence is whole, and its values are names or numbers, never English words. Call a number `count` if a noun depends on it.
/// A placeholder is `{name}`, or `{name:?}` for quotation marks.
macro_rules! text {
    ($sentence:literal $(, $name:ident $(= $value:expr)?)* $(,)?) => {{
        $($(let $name = &$value;)?)*
        // After `concat!`, `format!` captures no variables. So the compiler checks that the placeholders equal the values.
        let english = format!(concat!($sentence) $(, $name = $name)*);
        let values = vec![$((stringify!($name), serde_json::json!($name))),*];
        $crate::domain::sentence::Sentence::new($sentence, english, values)
    }};
}

/// Marks a sentence without values for translation, where it must stay a `&'static str`. Such a sentence is its own key.
macro_rules! sentence {
    ($sentence:literal) => {
        $sentence
    };
}

pub(crate) use sentence;
pub(crate) use text;

/// The field `text` of an ERROR, for example. It displays as the English sentence.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Sentence {
    /// The English sentence, with `{{name}}` for each value.
    pub(crate) key: String,
    #[cfg_attr(test, ts(type = "Record<string, string | number>"))]
    pub(crate) values: BTreeMap<String, Value>,
    #[serde(skip)]
    english: String,
}

impl Sentence {
    /// For [`text!`].
    pub(crate) fn new(sentence: &str, english: String, values: Vec<(&str, Value)>) -> Self {
        let key = values.iter().fold(sentence.to_string(), |key, (name, _)| {
            let placeholder = ["{{", name, "}}"].concat();
            key.replace(&format!("{{{name}}}"), &placeholder)
                .replace(&format!("{{{name}:?}}"), &format!("\"{placeholder}\""))
        });
        let values = values.into_iter().map(|(name, value)| (name.into(), value)).collect();
        Self { key, values, english }
    }

    /// The text of a sentence without values.
    pub(crate) fn fixed(sentence: &'static str) -> Self {
        Self::new(sentence, sentence.into(), Vec::new())
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.english)
    }
}

#[cfg(test)]
impl Sentence {
    /// Panics unless the key's placeholders are the names of the values.
    pub(crate) fn assert_complete(&self) {
        let rest = self.values.keys().fold(self.key.clone(), |rest, name| {
            let placeholder = ["{{", name, "}}"].concat();
            assert!(rest.contains(&placeholder), "{self:?}");
            rest.replace(&placeholder, "")
        });
        assert!(!rest.contains(['{', '}']), "{self:?}");
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn a_text_has_its_key_its_values_and_its_english() {
        let name = "{count}";
        let text = text!("{name:?} has {count} pins, {name} says", name, count = 1 + 2);
        assert_eq!(text.to_string(), "\"{count}\" has 3 pins, {count} says");
        let key = "\"{{name}}\" has {{count}} pins, {{name}} says";
        assert_eq!(json!(text), json!({"key": key, "values": {"name": "{count}", "count": 3}}));
    }
}
