//! TIMER: reminders, and messages that are sent later.

use serde::{Deserialize, Serialize};

use super::is_zero;
use super::link_preview::LinkPreview;
use super::notice::Notice;
use super::quotation::Reference;
use super::repeat::Repeat;
use crate::domain::RoomId;
use crate::domain::sentence::{Sentence, text};

const TEXT_BYTES_MAX: usize = 16_000;
/// From 2001 to 2099. So a time in seconds or microseconds is refused.
const TIMES: std::ops::Range<u64> = 1_000_000_000_000..4_102_444_800_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Timer {
    /// Its owner chooses it.
    pub(crate) id: String,
    pub(crate) what: Purpose,
    /// In milliseconds since 1970. The client knows the time zone, and has applied its rules for that day.
    pub(crate) at: u64,
    pub(crate) text: String,
    /// Empty for a reminder.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub(crate) room_id: RoomId,
    /// When it was set, which tells it from an earlier timer with its id.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) set_ms: u64,
    /// What its message will quote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quote: Option<Reference>,
    /// The card of its message. It has no picture, because an upload waits only for a day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) link_preview: Option<Box<LinkPreview>>,
    /// What `text` says, if a server has written it under the rules of version 0.9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) notice: Option<Box<Notice>>,
    /// The times after `at`. Needs the rules of version 0.9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) repeat: Option<Box<Repeat>>,
    /// When `at` of a repeating timer was chosen. 0 from its firing until the leader has chosen the next time.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) planned_ms: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Purpose {
    #[default]
    Reminder,
    Message,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum TimerRequest {
    /// A message goes to the room of the request.
    Set(Timer),
    Change {
        id: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, ts(type = "Partial<Repeat>"))]
        repeat: Option<Box<Repeat>>,
    },
    Cancel {
        id: String,
    },
    List,
    /// Asks for the next times of a rule.
    Times {
        repeat: Box<Repeat>,
    },
}

/// The answer to [`TimerRequest::Times`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct NextTimes {
    pub(crate) times: Vec<u64>,
}

/// The answer to [`TimerRequest::List`], the earliest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct TimerList {
    pub(crate) timers: Vec<Timer>,
}

impl TimerRequest {
    /// The request for a message to `room_id`, or without one for a reminder.
    pub(crate) fn set(id: String, at: u64, text: String, room_id: &str) -> Self {
        let what = if room_id.is_empty() { Purpose::Reminder } else { Purpose::Message };
        Self::Set(Timer { id, what, at, text, ..Timer::default() })
    }

    /// The rule that the request names, unless that ends a repetition.
    pub(crate) fn repeat(&self) -> Option<&Repeat> {
        let given = match self {
            Self::Set(timer) => &timer.repeat,
            Self::Change { repeat, .. } => repeat,
            Self::Times { repeat } => return Some(repeat),
            Self::Cancel { .. } | Self::List => return None,
        };
        given.as_deref().filter(|rule| **rule != Repeat::default())
    }

    /// What is wrong with it, if anything.
    pub(crate) fn fault(&self) -> Option<Sentence> {
        let (id, at, text) = match self {
            Self::Set(it) => (&it.id, Some(it.at), Some(&it.text)),
            Self::Change { id, at, text, .. } => (id, *at, text.as_ref()),
            Self::Cancel { id } => (id, None, None),
            Self::List | Self::Times { .. } => return None,
        };
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_".contains(it);
        if !(1..=64).contains(&id.len()) || !id.chars().all(is_plain) {
            Some(text!("the id of a timer has 1 to 64 letters, digits, - and _"))
        } else if at.is_some_and(|it| !TIMES.contains(&it)) {
            Some(text!("the time must lie between 2001 and 2099, in milliseconds since 1970"))
        } else {
            text.filter(|it| {
                it.trim().is_empty() || it.len() > TEXT_BYTES_MAX || it.contains('\u{1}')
            })
            .map(|_| {
                text!(
                    "the text must have 1 to {count} bytes, and can neither have files nor go to a thread",
                    count = TEXT_BYTES_MAX
                )
            })
        }
    }
}

impl Timer {
    /// The size of its texts.
    pub(crate) fn bytes(&self) -> usize {
        self.text.len() + self.link_preview.as_deref().map_or(0, LinkPreview::bytes)
    }

    /// Whether the timer repeats, and waits for its next time to be chosen.
    pub(crate) fn is_spent(&self) -> bool {
        self.repeat.is_some() && self.planned_ms == 0
    }

    /// For a repeating timer, the latest time that a clock must have shown. If that clock was ahead, the timer would stay silent.
    pub(crate) fn relies_on_ms(&self) -> Option<u64> {
        self.repeat.as_ref().map(|_| if self.is_spent() { self.at } else { self.planned_ms })
    }

    /// Makes a message that cannot go to `place` a single reminder, so that its text is not lost. Returns whether it has repeated.
    pub(crate) fn give_back(&mut self, place: &str, reason: &str) -> bool {
        let ends_repeat = self.repeat.take().is_some();
        let end = if ends_repeat { " The message will not be repeated." } else { "" };
        self.text = format!("Not sent to {place}: {reason}.{end}\n\n{}", self.text);
        (self.what, self.room_id, self.planned_ms) = Default::default();
        ends_repeat
    }

    /// The same for a message to `room`, which an import has left out.
    pub(crate) fn give_back_unimported(&mut self, room: RoomId) {
        let ends_repeat = self.give_back(&room, "it was not imported");
        self.notice = Some(Notice::NotImported { room, ends_repeat }.into());
    }

    /// The same for a message to an account that was removed.
    pub(crate) fn give_back_for_removed(&mut self) {
        let ends_repeat = self.give_back("a former colleague", "the account was removed");
        self.notice = Some(Notice::RecipientRemoved { ends_repeat }.into());
    }
}
