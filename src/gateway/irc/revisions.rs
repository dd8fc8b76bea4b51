//! What a client does to messages besides saying them: reactions and typing in TAGMSG, and EDIT.

use super::Line;
use super::client::Updates;
use super::further_lines::index_of;
use super::registration::word;
use super::session::{Halt, Session, content_of};
use crate::domain::Index;
use crate::domain::emoji::as_reaction;
use crate::protocol::content::controls::Revision;
use crate::protocol::content::{HistoryPage, HistoryRequest, React, Typing};
use crate::protocol::{OptIn, Request, TextKind};

/// The notices that the gateway asks for.
pub(super) const NOTICES: [OptIn; 5] =
    [OptIn::Site, OptIn::Update, OptIn::Typing, OptIn::Rooms, OptIn::People];

/// Among how many of the last messages EDIT looks for the user's own.
const SEARCHED_MAX: u32 = 100;

impl Session<'_> {
    /// Whether the design has a replicated log.
    pub(super) fn has_log(&self) -> bool {
        self.offered.has("draft/chathistory")
    }

    /// Passes on the typing and the reaction in a TAGMSG. False unless the servers took a reaction: then its tags are stored as a CHAT.
    pub(super) fn pass_tags(&mut self, line: &Line, room_id: &str) -> Result<bool, Halt> {
        if line.command != "TAGMSG" || !self.has_log() {
            return Ok(false);
        }
        if line.tag("+typing") == Some("active") {
            self.tell(Request::Typing(Typing { thread: None }).in_room(room_id));
        }
        let Some(react) = reaction_of(line) else { return Ok(false) };
        let request = Request::React(react).in_room(room_id);
        self.client.expect_updates(Updates::OwnReactions);
        let Ok((_, notices)) = self.ask(request)? else { return Ok(false) };
        if self.capabilities.has("echo-message") {
            self.add_notices(&notices);
        }
        Ok(true)
    }

    /// EDIT: replaces the text of a message, or for `*` of the user's last one. The server tells everyone, also this client.
    pub(super) fn edit(&mut self, line: &Line) -> Result<(), Halt> {
        let (target, name) = (word(line.param(0)), word(line.param(1)));
        let about = format!("{target} {name}");
        let room_id = self.room_or_fail("EDIT", target)?;
        let index = if name == "*" { self.last_own(&room_id)? } else { index_of(name) };
        let Some(index) = index else {
            return Err(self.fail("EDIT", "UNKNOWN_MSGID", &about, "There is no such message"));
        };
        // People leave out the colon before the text.
        let edit = Revision { index, text: line.params[2..].join(" "), ..Revision::default() };
        let answer = self.ask(Request::Edit(edit).in_room(room_id))?;
        answer
            .map(drop)
            .map_err(|error| self.fail("EDIT", error.code.as_str(), &about, &error.reason))
    }

    fn last_own(&mut self, room_id: &str) -> Result<Option<Index>, Halt> {
        let mut asked = HistoryRequest { last: Some(SEARCHED_MAX), ..HistoryRequest::default() };
        let mut last = None;
        loop {
            let answer = self.ask(Request::History(asked.clone()).in_room(room_id))?;
            let page: HistoryPage = content_of(answer).unwrap_or_default();
            let own = page.messages.iter().rfind(|msg| {
                let said = msg.post();
                msg.sender_id.eq_ignore_ascii_case(&self.nick)
                    && said.kind() != TextKind::Topic
                    && !said.text().is_empty()
            });
            last = own.and_then(|msg| msg.seq).or(last);
            if page.next.is_none() {
                return Ok(last);
            }
            (asked.after, asked.last) = (page.next, None);
        }
    }
}

/// The reaction in the tags of `line`, if it is an emoji and names a message.
fn reaction_of(line: &Line) -> Option<React> {
    let tag = |name| line.tag(&format!("+draft/{name}")).or_else(|| line.tag(&format!("+{name}")));
    let emoji = as_reaction(tag("react").or_else(|| tag("unreact"))?)?;
    Some(React { index: index_of(tag("reply")?)?, emoji, remove: tag("react").is_none() })
}
