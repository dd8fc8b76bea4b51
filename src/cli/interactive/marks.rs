//! The commands for pins, marks, the status and quiet times.

use jiff::ZonedDateTime;

use super::{TerminalClient, now};
use crate::cli::command::Since;
use crate::cli::window::Numbered;
use crate::protocol::Request;
use crate::protocol::content::InboxRequest;
use crate::protocol::content::home::{CardChange, Mark, Marking, Pin};
use crate::protocol::content::quiet::QuietHours;

impl TerminalClient {
    /// `/pin`, `/save`, `/follow`, their opposites, and `/unread`.
    pub(super) fn mark(&self, word: &str, argument: &str) -> Result<(), String> {
        let (Numbered { index, room, .. }, "") = self.chosen(argument, false)? else {
            return Err(format!("use /{word} #3"));
        };
        let remove = word.starts_with("un") && word != "unread";
        let marked = |mark| Request::Mark(Mark { mark, index, remove });
        let request = match word {
            "pin" | "unpin" => Request::Pin(Pin { index, remove }),
            "save" | "unsave" => marked(Marking::Saved),
            "follow" | "unfollow" => marked(Marking::Followed),
            _ => marked(Marking::Unread),
        };
        // A read marker that came later would end the mark "unread".
        self.window.lock().send_markers();
        self.run_errands();
        self.request(request.in_room(room))
    }

    pub(super) fn favour(&self, remove: bool) -> Result<(), String> {
        let mark = Mark { mark: Marking::Favourite, index: 0, remove };
        self.request(Request::Mark(mark).in_room(self.here()?))
    }

    pub(super) fn show_marked(&self, are_pins: bool) -> Result<(), String> {
        let room = if are_pins { self.here()? } else { String::new() };
        self.request(Request::Marked(InboxRequest::default()).in_room(room))
    }

    /// `/doing` and `/quiet`.
    pub(super) fn change_card(&self, word: &str, argument: &str) -> Result<(), String> {
        let change = match word {
            "doing" => CardChange { status: Some(argument.into()), ..CardChange::default() },
            _ => quiet_time(argument, &now(&self.client))
                .ok_or("use /quiet 2h, /quiet 22:00-07:00 Europe/Berlin, or /quiet off")?,
        };
        self.request(Request::Profile(change.into()))
    }
}

/// The change that the argument of `/quiet` asks for `now`.
pub(crate) fn quiet_time(argument: &str, now: &ZonedDateTime) -> Option<CardChange> {
    let (time, zone) = argument
        .split_once(' ')
        .unwrap_or((argument, now.time_zone().iana_name().unwrap_or_default()));
    let minute = |text| match Since::parse(text)? {
        Since::Clock(hour, minute) => u16::try_from(i16::from(hour) * 60 + i16::from(minute)).ok(),
        Since::Ago(_) => None,
    };
    let (quiet_until, quiet_hours) = match (time.split_once('-'), Since::parse(argument)) {
        (Some((from, to)), _) => (
            None,
            Some(QuietHours { from: minute(from)?, to: minute(to)?, zone: zone.trim().into() }),
        ),
        (_, Some(Since::Ago(ms))) => (Some(Since::Ago(0).at(now).saturating_add(ms)), None),
        _ if argument == "off" => (Some(0), Some(QuietHours::default())),
        _ => return None,
    };
    Some(CardChange { quiet_until, quiet_hours, ..CardChange::default() })
}
