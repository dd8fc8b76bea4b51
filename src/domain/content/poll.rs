//! A poll is a message with a tag, and its votes are reactions. `web/chat/messages/polls.js` defines its text.

use serde::{Deserialize, Serialize};

use crate::domain::ChatText;

/// How many options each person may choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Poll {
    One,
    Several,
}

impl Poll {
    pub(crate) fn tag(self) -> &'static str {
        match self {
            Self::One => "+roundtable/poll",
            Self::Several => "+roundtable/multi-poll",
        }
    }

    pub(crate) fn of(text: &ChatText) -> Option<Self> {
        let has_tag = |poll: &Self| text.tags.split(';').any(|tag| tag == poll.tag());
        [Self::Several, Self::One].into_iter().find(has_tag)
    }
}
