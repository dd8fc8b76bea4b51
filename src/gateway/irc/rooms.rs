//! Commands about channels.

use std::collections::BTreeSet;

use super::Line;
use super::registration::word;
use super::session::{Halt, Session, content_of};
use crate::domain::UserId;
use crate::domain::ids::{Name, conversation};
use crate::protocol::content::{
    ClusterStatus, Entrant, JoinRoom, Joined, Kick, Leave, Mode, ModeChange, RoomStatus, Rule,
    StatusRequest, Topic, TopicChange, matches_mask,
};
use crate::protocol::{Code, Draft, Event, FromEvent, Message, Refusal, Request, TextKind};

impl Session<'_> {
    /// The room of `channel`, or the answer that there cannot be one.
    pub(super) fn room(&mut self, channel: &str) -> Option<Name> {
        let name = channel.strip_prefix('#').map(str::parse::<Name>);
        if let Some(Ok(name)) = name {
            return Some(name);
        }
        let fault = name.and_then(Result::err).map(|fault| format!("The name {fault}"));
        let fault = fault.unwrap_or_else(|| "The name of a channel begins with #".into());
        self.reply("403", format_args!("{} :{fault}", word(channel)));
        None
    }

    /// The state of a room. `None` if it does not exist, or the client may not know it.
    pub(super) fn status_of(&mut self, room_id: &Name) -> Result<Option<RoomStatus>, Halt> {
        let request = Request::Status(StatusRequest::default()).in_room(&**room_id);
        Ok(content_of(self.ask(request)?).and_then(|mut status: ClusterStatus| status.rooms.pop()))
    }

    /// Passes the state of the room `room_id` to `tell`, once for each part of its members. With an empty name, passes each
    /// room that the client may know.
    pub(super) fn each_status(
        &mut self,
        room_id: &str,
        mut tell: impl FnMut(&mut Self, &RoomStatus) -> Result<(), Halt>,
    ) -> Result<(), Halt> {
        let mut after = None;
        loop {
            let answer = self.ask(Request::Status(StatusRequest { after }).in_room(room_id))?;
            let Some(status) = content_of::<ClusterStatus>(answer) else { return Ok(()) };
            status.rooms.iter().try_for_each(|room| tell(self, room))?;
            after = self.next_part(status.next);
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// Adds the answer to a request of somebody who is no moderator or no member.
    pub(super) fn refused_in(&mut self, error: &Refusal, room_id: &Name) -> Result<(), Halt> {
        if error.code == Code::NotAMember && self.status_of(room_id)?.is_none() {
            self.reply("403", format_args!("#{room_id} :No such channel"));
        } else {
            self.refused(error, "482", &format!("#{room_id}"));
        }
        Ok(())
    }

    pub(super) fn join(&mut self, line: &Line) -> Result<(), Halt> {
        let mut keys = line.param(1).split(',').filter(|key| !key.is_empty());
        let mut rooms = BTreeSet::new();
        let entrant = self.entrant()?;
        for channel in line.param(0).split(',') {
            let Some(room_id) = self.room(channel) else { continue };
            let key = keys.next().map(str::to_string);
            let join =
                JoinRoom { history: Some(0), key: key.map(Into::into), ..JoinRoom::default() };
            if rooms.insert(room_id.clone()) && self.enter(&room_id, join, &entrant)? {
                self.follow(&room_id, false)?;
            }
        }
        Ok(())
    }

    /// What the client's own JOIN says about its user.
    pub(super) fn entrant(&mut self) -> Result<Entrant, Halt> {
        let is_told = self.capabilities.has("extended-join");
        let user = if is_told { self.named_user(&self.nick.clone())? } else { None };
        let entrant =
            user.map(|it| Entrant { logged_in: it.logged_in, real_name: it.profile.real_name });
        Ok(entrant.unwrap_or_default())
    }

    /// Joins one room, and adds the answer. False if that was refused.
    pub(super) fn enter(
        &mut self,
        room_id: &Name,
        join: JoinRoom,
        entrant: &Entrant,
    ) -> Result<bool, Halt> {
        self.client.hold();
        self.names.quotes.forget(|room| room == &**room_id);
        let channel = &*format!("#{room_id}");
        let answer = match self.ask(Request::JoinRoom(join).in_room(&**room_id))? {
            Ok((answer, _)) => answer,
            Err(error) => {
                self.refused(&error, "473", channel);
                return Ok(false);
            }
        };
        let joined = Joined::from_event(answer.content).unwrap_or_default();
        let notice = Message::new(&self.nick, Event::JoinRoom(Some(entrant.clone())));
        self.add_notices(&[notice.in_room(&**room_id)]);
        if let Some(topic) = &joined.topic {
            self.add_topic(channel, topic);
        }
        self.add_names(room_id)?;
        if self.capabilities.has("draft/read-marker") {
            self.add_read_marker(channel, joined.read_until);
        }
        self.reply("366", format_args!("{channel} :End of /NAMES list"));
        self.add_missed(channel, answer.position.as_ref())?;
        Ok(true)
    }

    pub(super) fn part(&mut self, line: &Line) -> Result<(), Halt> {
        for channel in line.param(0).split(',') {
            let Some(room_id) = self.room(channel) else { continue };
            let leave = Leave { reason: line.param(1).into(), quits: false };
            let notice =
                Message::new(&self.nick, Event::LeaveRoom(Some(leave.clone()))).in_room(&*room_id);
            match self.ask(Request::LeaveRoom(leave).in_room(&*room_id))? {
                Ok(_) => {
                    self.add_notices(&[notice]);
                    self.follow(&room_id, true)?;
                }
                Err(error) => self.refused(&error, "403", channel),
            }
        }
        Ok(())
    }

    pub(super) fn topic(&mut self, line: &Line) -> Result<(), Halt> {
        let channel = line.param(0);
        let Some(room_id) = self.room(channel) else { return Ok(()) };
        if let Some(text) = line.params.get(1) {
            let change = TopicChange { text: (*text).into() };
            match self.ask(Request::Topic(change).in_room(&*room_id))? {
                Ok((_, notices)) => self.add_notices(&notices),
                Err(error) => self.refused_in(&error, &room_id)?,
            }
            return Ok(());
        }
        match self.status_of(&room_id)? {
            None => self.reply("403", format_args!("{channel} :No such channel")),
            Some(RoomStatus { topic: Some(topic), .. }) => self.add_topic(channel, &topic),
            Some(_) => self.reply("331", format_args!("{channel} :No topic is set")),
        }
        Ok(())
    }

    fn add_topic(&mut self, channel: &str, topic: &Topic) {
        self.reply("332", format_args!("{channel} :{}", topic.text));
        self.reply("333", format_args!("{channel} {} {}", topic.by, topic.at_ms / 1000));
    }

    pub(super) fn names(&mut self, line: &Line) -> Result<(), Halt> {
        let channels = if line.param(0).is_empty() { "*" } else { line.param(0) };
        let rooms = line.param(0).split(',').filter_map(|channel| channel.strip_prefix('#'));
        // Each room once: a short line could name a large room many times.
        let rooms: BTreeSet<Name> = rooms.filter_map(|room| room.parse().ok()).collect();
        for room_id in &rooms {
            self.add_names(room_id)?;
        }
        self.reply("366", format_args!("{} :End of /NAMES list", word(channels)));
        Ok(())
    }

    fn add_names(&mut self, room_id: &Name) -> Result<(), Halt> {
        let gets_both = self.capabilities.has("multi-prefix");
        let has_hosts = self.capabilities.has("userhost-in-names");
        self.each_status(room_id, |session, status| {
            let symbol = if status.rules.contains(&Rule::Secret) { '@' } else { '=' };
            let names = status.members.iter().map(|member| {
                let shown = if has_hosts { &session.names.source(member) } else { member.as_str() };
                [prefix_of(status, member, gets_both), shown].concat()
            });
            let names: Vec<String> = names.collect();
            session.reply_list("353", &format!("{symbol} #{room_id} :"), &names, " ");
            Ok(())
        })
    }

    pub(super) fn list(&mut self, line: &Line) -> Result<(), Halt> {
        let wanted = line.param(0).to_ascii_lowercase();
        // Conditions are connected by "and", but names by "or".
        let (conditions, names): (Vec<&str>, Vec<&str>) = wanted
            .split(',')
            .filter(|text| !text.is_empty())
            .partition(|text| text.starts_with(['<', '>']));
        self.each_status("", |session, room| {
            let members = room.members.len() as u64 + room.more_members;
            let name = format!("#{}", room.room_id);
            let is_met = |text: &&str| match text.split_at(1) {
                ("<", most) => most.parse().is_ok_and(|most: u64| members < most),
                (_, least) => least.parse().is_ok_and(|least: u64| members > least),
            };
            let is_named = |text: &&str| match text.strip_prefix('!') {
                Some(mask) => !matches_mask(mask, &name),
                None => matches_mask(text, &name),
            };
            if conditions.iter().all(is_met) && (names.is_empty() || names.iter().any(is_named)) {
                let topic = room.topic.as_ref().map_or("", |topic| &topic.text);
                session.reply("322", format_args!("{name} {members} :{topic}"));
            }
            Ok(())
        })?;
        self.reply("323", ":End of /LIST");
        Ok(())
    }

    /// INVITE. Unless both users have accounts, it is a private message with the channel. A private room admits the user from then on.
    pub(super) fn invite(&mut self, line: &Line) -> Result<(), Halt> {
        if line.params.is_empty() {
            self.reply("337", ":End of /INVITE list");
            return Ok(());
        }
        let (nick, channel) = (word(line.param(0)), word(line.param(1)));
        let Some(room_id) = self.room(channel) else { return Ok(()) };
        let Some(user) = self.user(nick)? else {
            if self.invite_account(nick, &room_id)? {
                return Ok(());
            }
            return Err(self.refuse("401", format_args!("{nick} :No such nick")));
        };
        let status = self.status_of(&room_id)?.unwrap_or_default();
        let own = self.nick.to_ascii_lowercase();
        if !status.members.contains(&UserId::from(&own)) && status.more_members == 0 {
            return Err(self.refuse("442", format_args!("{channel} :You are not in this channel")));
        }
        let is_moderator = status.moderators.contains(&UserId::from(&own));
        if status.rules.contains(&Rule::InviteOnly) && !is_moderator {
            return Err(self.refuse("482", format_args!("{channel} :Only moderators may invite")));
        }
        if status.members.contains(&user.name) {
            return Err(self.refuse("443", format!("{nick} {channel} :is in this channel already")));
        }
        if let Some(name) =
            user.name.parse().ok().filter(|_| is_moderator && !status.rules.is_empty())
        {
            let change = ModeChange::Rule(Rule::Invited(name));
            if let Err(error) = self.ask(Request::Mode(Mode { change }).in_room(&*room_id))? {
                self.refused(&error, "482", channel);
                return Ok(());
            }
        }
        if user.logged_in && self.invite_account(nick, &room_id)? {
            return Ok(());
        }
        let invitation = Draft::new(TextKind::Invite, &format!("#{room_id}")).post();
        match self.ask(Request::Chat(invitation).in_room(conversation(&own, &user.name)))? {
            Ok(_) => self.reply("341", format_args!("{nick} #{room_id}")),
            Err(error) => self.refused(&error, "401", nick),
        }
        Ok(())
    }

    pub(super) fn kick(&mut self, line: &Line) -> Result<(), Halt> {
        let channel = line.param(0).split(',').next().unwrap_or_default();
        let Some(room_id) = self.room(channel) else { return Ok(()) };
        for user in line.param(1).split(',') {
            let Ok(name) = user.parse::<Name>() else {
                self.reply("401", format_args!("{} :No such nick", word(user)));
                continue;
            };
            let kick = Kick { user: name, reason: line.param(2).into() };
            match self.ask(Request::Kick(kick).in_room(&*room_id))? {
                Ok((_, notices)) => self.add_notices(&notices),
                Err(error) if error.code == Code::UnknownUser => {
                    self.reply("441", format_args!("{user} {channel} :{}", error.reason));
                }
                Err(error) => self.refused_in(&error, &room_id)?,
            }
        }
        Ok(())
    }
}

/// The sign of a moderator, or of a user with a voice. A client that knows `multi-prefix` gets both.
pub(super) fn prefix_of(status: &RoomStatus, member: &str, gets_both: bool) -> &'static str {
    let has_voice = |rule: &Rule| matches!(rule, Rule::Voice(name) if **name == *member);
    let is_moderator = status.moderators.iter().any(|name| name == member);
    match (is_moderator, status.rules.iter().any(has_voice)) {
        (true, true) if gets_both => "@+",
        (true, _) => "@",
        (false, true) => "+",
        (false, false) => "",
    }
}
