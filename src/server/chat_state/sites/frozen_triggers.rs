//! The SITE entries among the [frozen triggers](crate::server::chat_state::upgrade) of the rules of versions 0.6 to 0.8. This list never changes.

use std::sync::Arc;

use super::directory::Record;
use super::rows::{Body, Row};
use super::standing::{Standing, Turn};
use super::{Change, SiteEntry, Sites};
use crate::domain::{Kind, Message};
use crate::server::chat_state;

impl Row {
    fn has_panel(&self) -> bool {
        matches!(&self.body, Body::Said { marks, .. } | Body::Changed { marks, .. } if marks.extras.panel.is_some())
    }

    fn has_link_preview(&self) -> bool {
        matches!(&self.body, Body::Said { marks, .. } if marks.extras.link_preview.is_some())
    }
}

impl SiteEntry {
    /// Whether version 0.5 would apply this entry in another way.
    pub(crate) fn needs_rules_0_6(&self, sites: &Sites) -> bool {
        match &self.change {
            Change::Turn(Turn::CaughtUp) => !sites.unreachable.is_empty(),
            Change::Parcel(parcel) => !parcel.retentions.is_empty(),
            change => matches!(change, Change::Turn(Turn::Rejoin { .. })),
        }
    }

    /// Whether the first site resumes after a restore, a [member's leaving may cross a room's closing](super::leaving), or an account
    /// arrives that has a language, sections or a status with an end. The preview of a link needs these rules, too.
    pub(crate) fn needs_rules_0_8(&self, sites: &Sites) -> bool {
        match &self.change {
            Change::Turn(Turn::Resume(_)) => {
                sites.standing == Standing::Restored
                    && *sites.directory.first() == sites.directory.own
            }
            Change::Request(request) => {
                request.extras.link_preview.is_some()
                    || chat_state::Change::of(&request.entry).makes_private()
            }
            Change::Row(_, row) => row.has_link_preview(),
            Change::Adopt(_, stray) => stray.row.has_link_preview(),
            Change::Record(_, record) => record.value.has_fields_0_8(),
            Change::Parcel(parcel) => {
                parcel.has_link_preview()
                    || parcel.logins.as_ref().is_some_and(|account| account.needs_rules_0_8())
            }
            _ => false,
        }
    }

    /// The new message that this entry brings from the home of its room.
    pub(crate) fn said(&self) -> Option<&Message> {
        let Change::Row(_, row) = &self.change else { return None };
        let Body::Said { msg, is_imported: false, .. } = &row.body else { return None };
        Some(msg)
    }

    /// Whether this entry brings a quotation or buttons, deletes or edits a text, changes a home, or drops a room.
    pub(crate) fn needs_rules_0_7(&self, sites: &Sites) -> bool {
        let in_row = |row: &Row| {
            row.has_panel()
                || matches!(&row.body, Body::Said { marks, .. } if marks.extras.quote.is_some())
        };
        match &self.change {
            Change::Row(_, row) => in_row(row),
            Change::Adopt(_, stray) => in_row(&stray.row),
            Change::Request(request) => {
                request.extras.quote.is_some()
                    || request.extras.panel.is_some()
                    || matches!(request.entry.kind(), Kind::Delete | Kind::Edit)
            }
            Change::Parcel(_) | Change::Turn(Turn::Move(..) | Turn::Remove(_)) => true,
            Change::Rewind { base, tail, .. } => base.is_some() || !tail.is_empty(),
            Change::Record(subject, record) => {
                let is_moved = |known: &Arc<Record>| {
                    (&known.home, &known.tenure) != (&record.home, &record.tenure)
                };
                sites.directory.records.get(subject).is_some_and(is_moved)
                    || record.value.has_fields_0_7()
            }
            // Another site has left erased accounts behind while this one ran version 0.6.
            Change::Turn(_) => sites
                .directory
                .records
                .values()
                .any(|record| sites.directory.is_left_behind(record)),
            Change::Outcome(..)
            | Change::Release(..)
            | Change::Claim(..)
            | Change::File { .. }
            | Change::Reach(..)
            | Change::Withdraw(..) => false,
        }
    }
}
