//! What a client does to messages besides saying them: reactions and typing in TAGMSG, and EDIT. And the display names of accounts.

use super::Line;
use super::client::Updates;
use super::registration::word;
use super::reply::Reply;
use super::session::{Halt, Session, content_of};
use crate::domain::content::{
    Edit, HistoryPage, HistoryRequest, People, PeopleRequest, Person, React, UserStatus, emoji_of,
};
use crate::domain::{ChatText, Index, Message, MessageType, TeamType, TextKind};

/// The notices that the gateway asks for.
pub(super) const NOTICES: [TeamType; 4] =
    [TeamType::Update, TeamType::Typing, TeamType::Rooms, TeamType::People];

/// Among how many of the last messages EDIT looks for the user's own.
const SEARCHED_MAX: u32 = 100;
/// The most names in one PEOPLE.
const ASKED_MAX: usize = 200;
/// The most users of whose new display names a client is told.
const NAMED_MAX: usize = 1000;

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
            self.tell(Message::team(TeamType::Typing, "").in_room(room_id));
        }
        let Some(react) = reaction_of(line) else { return Ok(false) };
        let request = Message::team(TeamType::React, "").in_room(room_id).with_content(&react);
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
        let index = if name == "*" { self.last_own(&room_id)? } else { name.parse().ok() };
        let Some(index) = index else {
            return Err(self.fail("EDIT", "UNKNOWN_MSGID", &about, "There is no such message"));
        };
        // People leave out the colon before the text.
        let edit = Edit { index, text: line.params[2..].join(" ") };
        let answer =
            self.ask(Message::team(TeamType::Edit, "").in_room(room_id).with_content(&edit))?;
        answer.map(drop).map_err(|error| self.fail("EDIT", &error.code, &about, &error.reason))
    }

    fn last_own(&mut self, room_id: &str) -> Result<Option<Index>, Halt> {
        let mut asked = HistoryRequest { last: Some(SEARCHED_MAX), ..HistoryRequest::default() };
        let mut last = None;
        loop {
            let answer = self.request(MessageType::History, room_id, &asked)?;
            let page: HistoryPage = content_of(answer).unwrap_or_default();
            let own = page.messages.iter().rfind(|msg| {
                let said = ChatText::parse(msg.content.text());
                msg.sender_id.eq_ignore_ascii_case(&self.nick)
                    && said.kind != TextKind::Topic
                    && !said.text.is_empty()
            });
            last = own.and_then(|msg| msg.seq).or(last);
            if page.next.is_none() {
                return Ok(last);
            }
            (asked.after, asked.last) = (page.next, None);
        }
    }

    /// The accounts among `names`.
    fn people(&mut self, names: &[String]) -> Result<Vec<Person>, Halt> {
        let mut people = Vec::new();
        for names in names.chunks(ASKED_MAX) {
            let asked = PeopleRequest { names: Some(names.into()), after: None };
            let answer = self.ask(Message::team(TeamType::People, "").with_content(&asked))?;
            people.extend(content_of::<People>(answer).unwrap_or_default().people);
        }
        Ok(people)
    }

    /// `users`, with their display names as their real names.
    pub(super) fn named(&mut self, mut users: Vec<UserStatus>) -> Result<Vec<UserStatus>, Halt> {
        let accounts = users.iter().filter(|user| user.logged_in && self.has_log());
        let accounts: Vec<String> = accounts.map(|user| user.name.clone()).collect();
        for Person { name, display_name, .. } in self.people(&accounts)? {
            for user in users.iter_mut().filter(|it| it.name == name && !display_name.is_empty()) {
                user.profile.real_name.clone_from(&display_name);
            }
            if self.capabilities.has("setname") && self.display_names.len() < NAMED_MAX {
                self.display_names.insert(name, display_name);
            }
        }
        Ok(users)
    }

    /// Tells the client which of the display names that it knows have changed.
    pub(super) fn tell_display_names(&mut self) -> Result<(), Halt> {
        let known: Vec<String> = self.display_names.keys().cloned().collect();
        for Person { name, display_name, .. } in self.people(&known)? {
            if self.display_names.get(&name) != Some(&display_name) {
                let shown = if display_name.is_empty() { &name } else { &display_name };
                self.others
                    .push(Reply::new(format!(":{} SETNAME :{shown}", self.names.source(&name))));
                self.display_names.insert(name, display_name);
            }
        }
        Ok(())
    }
}

/// The reaction in the tags of `line`, if it is an emoji and names a message.
fn reaction_of(line: &Line) -> Option<React> {
    let tag = |name| line.tag(&format!("+draft/{name}")).or_else(|| line.tag(&format!("+{name}")));
    let emoji = emoji_of(tag("react").or_else(|| tag("unreact"))?)?.into();
    Some(React { index: tag("reply")?.parse().ok()?, emoji, remove: tag("react").is_none() })
}
