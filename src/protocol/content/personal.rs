//! What a person arranges for the own account: the sections of the sidebar, and a status that ends.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::quiet::{QuietHours, QuietWeek};
use crate::domain::RoomId;
/// The longest status, in bytes.
pub(crate) const STATUS_BYTES_MAX: usize = 200;
/// The longest time for which a status with an end lasts.
pub(crate) const STATUS_DAYS_MAX: u64 = 366;
pub(crate) const STATUS_MS_MAX: u64 = STATUS_DAYS_MAX * 86_400_000;
/// The most sections of an account.
pub(crate) const SECTIONS_MAX: usize = 50;
/// The most rooms and conversations in all its sections together.
pub(crate) const SECTION_ROOMS_MAX: usize = 1000;
pub(crate) const SECTION_NAME_BYTES_MAX: usize = 100;
pub(crate) const SECTION_ID_BYTES_MAX: usize = 32;

/// A status that ends. Both times are log times, in milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TimedStatus {
    pub(crate) text: String,
    pub(crate) set_ms: u64,
    pub(crate) until_ms: u64,
}

/// A heading in the sidebar of one account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Section {
    /// Chosen by the client that has added the section.
    pub(crate) id: String,
    pub(crate) name: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) collapsed: bool,
    /// The ids of rooms and conversations. Each is in at most one section.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) rooms: BTreeSet<RoomId>,
}

/// A change of the section `id`. It names only what changes, so two devices do not overwrite each other's changes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct SectionChange {
    pub(crate) id: String,
    #[serde(flatten)]
    pub(crate) action: SectionAction,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum SectionAction {
    /// Appends the section, unless it exists.
    Add {
        name: String,
    },
    Rename {
        name: String,
    },
    Collapse {
        collapsed: bool,
    },
    /// Moves the section in front of the section `before`, or to the end if there is no such section.
    Move {
        #[serde(default)]
        #[cfg_attr(test, ts(as = "Option<_>", optional))]
        before: String,
    },
    /// Its rooms return to their usual headings.
    Remove,
    /// Moves a room or a conversation into the section. An empty `id` only takes the room out of its present section.
    Put {
        room_id: RoomId,
    },
}

/// Whether `id` can name a section.
pub(crate) fn is_section_id(id: &str) -> bool {
    (1..=SECTION_ID_BYTES_MAX).contains(&id.len())
        && id.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// The status and the sections of an account, in an archive and in an import.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Personal {
    /// A status without an end.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) status: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) timed_status: Option<TimedStatus>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) sections: Vec<Section>,
    /// Both kinds of quiet hours are imported under the rules of version 0.9.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quiet_hours: Option<QuietHours>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quiet_week: Option<Box<QuietWeek>>,
}

impl Personal {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether requests of a client could have led to this value.
    pub(crate) fn is_valid(&self) -> bool {
        let is_line = |text: &str, bytes_max| {
            text.len() <= bytes_max
                && !text.contains(char::is_control)
                && crate::domain::visible::visible(text) == text
        };
        let ids: BTreeSet<&String> = self.sections.iter().map(|section| &section.id).collect();
        let rooms = || self.sections.iter().flat_map(|section| &section.rooms);
        let is_section = |Section { id, name, .. }: &Section| {
            is_section_id(id) && !name.is_empty() && is_line(name, SECTION_NAME_BYTES_MAX)
        };
        is_line(&self.status, STATUS_BYTES_MAX)
            && self.timed_status.as_ref().is_none_or(|status| {
                is_line(&status.text, STATUS_BYTES_MAX)
                    && status.until_ms.saturating_sub(status.set_ms) <= STATUS_MS_MAX
            })
            && self.quiet_hours.as_ref().is_none_or(QuietHours::is_valid)
            && self.quiet_week.as_deref().is_none_or(QuietWeek::is_valid)
            && self.sections.len() == ids.len().min(SECTIONS_MAX)
            && self.sections.iter().all(is_section)
            && rooms().count() == rooms().collect::<BTreeSet<_>>().len().min(SECTION_ROOMS_MAX)
    }
}
