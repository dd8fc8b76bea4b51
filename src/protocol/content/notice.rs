//! What a reminder says that a server has written, as a key and its values. The page, pushes and mails word it in the reader's language.
//!
//! The reminder's text is English. Under the rules of version 0.9, its [timer](super::timer::Timer) also has a [`Notice`], which becomes
//! a tag of its CHAT. Only servers write that tag, and an edit removes it. `tests/notices.json` has an example of each notice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::reach::Missed;
use crate::domain::RoomId;
use crate::protocol::Refusal;

/// A `room` is written like `#plans` or `@bob`. `ends_repeat` says that the message has repeated until now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "key", rename_all = "snake_case")]
pub(crate) enum Notice {
    /// A scheduled message was refused. `reason` and `values` are those of the refusal's [text](crate::domain::sentence).
    NotSent {
        room: RoomId,
        reason: String,
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        #[cfg_attr(test, ts(type = "Record<string, string | number>"))]
        values: BTreeMap<String, Value>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        ends_repeat: bool,
    },
    /// The room of a scheduled message was not imported.
    NotImported {
        room: RoomId,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        ends_repeat: bool,
    },
    /// The recipient of a scheduled message was removed.
    RecipientRemoved {
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        ends_repeat: bool,
    },
    /// A scheduled message was sent, but its mentions have missed somebody.
    MissedMentions { room: RoomId, missed: Vec<Missed> },
}

impl Notice {
    /// The notice of a message to `room` that has met this `refusal`.
    pub(crate) fn not_sent(room: RoomId, refusal: Refusal, ends_repeat: bool) -> Self {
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
    use crate::protocol::Draft;

    /// `web/tests/notices.test.js` shows that the page understands the same cases, with and without their tags.
    #[test]
    fn each_notice_has_the_text_and_the_tag_of_the_shared_cases() {
        let cases: Vec<Value> =
            serde_json::from_str(include_str!("../../../tests/notices.json")).unwrap();
        let plain = Draft::words("a").reminding(None).post();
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
            let post = Draft::words("a").reminding(Some(&notice)).post();
            let [_, (name, value)] = post.client_tags().collect::<Vec<_>>()[..] else {
                panic!("{post:?}")
            };
            assert_eq!(format!("{name}={value}"), case["tag"]);
            assert_eq!(post.notice(), Some(&notice));
            assert_eq!(post.without_notice(), plain);
        }
        let long = Notice::NotImported { room: "x".repeat(3500).into(), ends_repeat: false };
        assert_eq!(Draft::words("a").reminding(Some(&long)).post(), plain);
    }
}
