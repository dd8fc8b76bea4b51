//! What a reminder says that a server has written, as a key and its values. The page, pushes and mails word it in the reader's language.
//!
//! The reminder's text is English. Under the rules of version 0.9, its [timer](super::timer::Timer) also has a [`Notice`], which becomes
//! a tag of its CHAT. Only servers write that tag, and an edit removes it. `tests/notices.json` has an example of each notice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::reach::Missed;
use crate::domain::{ChatText, RefusedRequest};

/// Begins the tag.
const TAG: &str = "+roundtable/notice=";
/// With a longer tag, IRC clients would get none of the message's tags. The reminder then has only its text.
const TAG_BYTES_MAX: usize = 3500;

/// A `room` is written like `#plans` or `@bob`. `ends_repeat` says that the message has repeated until now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "key", rename_all = "snake_case")]
pub(crate) enum Notice {
    /// A scheduled message was refused. `reason` and `values` are those of the refusal's [text](crate::domain::refusal_text).
    NotSent {
        room: String,
        reason: String,
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        values: BTreeMap<String, Value>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        ends_repeat: bool,
    },
    /// The room of a scheduled message was not imported.
    NotImported {
        room: String,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        ends_repeat: bool,
    },
    /// The recipient of a scheduled message was removed.
    RecipientRemoved {
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        ends_repeat: bool,
    },
    /// A scheduled message was sent, but its mentions have missed somebody.
    MissedMentions { room: String, missed: Vec<Missed> },
}

impl Notice {
    /// The notice of a message to `room` that has met this `refusal`.
    pub(crate) fn not_sent(room: String, refusal: RefusedRequest, ends_repeat: bool) -> Self {
        let english = (refusal.to_string(), BTreeMap::new());
        let (reason, values) = refusal.text.map_or(english, |text| (text.key, text.values));
        Self::NotSent { room, reason, values, ends_repeat }
    }

    /// Whether the notice is about the last attempt of a repeating message.
    pub(crate) fn ends_repeat(&self) -> bool {
        match self {
            Self::NotSent { ends_repeat, .. }
            | Self::NotImported { ends_repeat, .. }
            | Self::RecipientRemoved { ends_repeat } => *ends_repeat,
            Self::MissedMentions { .. } => false,
        }
    }

    /// Its tag: JSON without spaces and semicolons, in which each backslash is doubled, as IRC requires.
    pub(crate) fn to_tag(&self) -> Option<String> {
        let json = serde_json::to_string(self).ok()?;
        let value = json.replace(' ', "\\u0020").replace(';', "\\u003b").replace('\\', "\\\\");
        (value.len() <= TAG_BYTES_MAX).then(|| format!("{TAG}{value}"))
    }

    /// The notice in the tags of `text`.
    pub(crate) fn of(text: &ChatText) -> Option<Self> {
        serde_json::from_str(&text.tag_after(TAG)?.replace("\\\\", "\\")).ok()
    }
}

/// The `content` of a CHAT without the tag of a notice.
pub(crate) fn without_notice(content: String) -> String {
    if ChatText::parse(&content).tag_after(TAG).is_none() {
        return content;
    }
    ChatText::with_json_tag(&content, TAG, None::<&Notice>)
}

/// The English text of [`Notice::MissedMentions`].
pub(crate) fn missed_in_english(room: &str, missed: &[Missed]) -> String {
    let lines: Vec<_> = missed.iter().map(|missed| format!("- {missed}")).collect();
    format!("Your scheduled message was sent to {room}, but:\n{}", lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::super::timer::Timer;
    use super::*;

    /// `web/tests/notices.test.js` shows that the page understands the same cases, with and without their tags.
    #[test]
    fn each_notice_has_the_text_and_the_tag_of_the_shared_cases() {
        let cases: Vec<Value> =
            serde_json::from_str(include_str!("../../../tests/notices.json")).unwrap();
        for case in cases {
            let notice: Notice = serde_json::from_value(case["notice"].clone()).unwrap();
            let repeat = notice.ends_repeat().then(Box::default);
            let mut timer = Timer { text: "Hello".into(), repeat, ..Timer::default() };
            match &notice {
                Notice::NotSent { room, reason, .. } => _ = timer.give_back(room, reason),
                Notice::NotImported { .. } => timer.give_back_unimported("plans".into()),
                Notice::RecipientRemoved { .. } => timer.give_back_for_removed(),
                Notice::MissedMentions { room, missed } => {
                    timer.text = missed_in_english(room, missed);
                }
            }
            assert_eq!(timer.text, case["text"]);
            assert!(timer.notice.is_none_or(|own| *own == notice));
            let tags = &notice.to_tag().unwrap();
            assert_eq!(*tags, case["tag"]);
            let text = ChatText { tags, text: "a", ..ChatText::default() };
            assert_eq!(text.client_tags().count(), 1);
            assert_eq!(without_notice(text.to_string()), "a");
        }
        assert_eq!(
            Notice::NotImported { room: "x".repeat(TAG_BYTES_MAX), ends_repeat: false }.to_tag(),
            None
        );
    }
}
