//! A poll is a message with a tag, and its votes are reactions. `web/chat/messages/polls.js` defines its text.

use serde::{Deserialize, Serialize};

/// How many options each person may choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Poll {
    One,
    Several,
}
