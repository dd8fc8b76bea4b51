//! What a person gets through each way into the chat.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Chat, Message, Number, Poll, Promise, Role, Room, partners};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Way {
    History,
    Live,
    Api,
    Search,
    Files,
    Pins,
    Saved,
    Timers,
    /// The members of the named group, and the meeting service.
    Team,
    Inbox,
    /// What an invitation in the inbox quotes of its room.
    Invitation,
    Presence,
    /// The list of all rooms.
    Directory,
    /// The members of a room.
    Roster,
    /// The list of the person's own rooms.
    Sidebar,
    People,
    Export,
    /// The own address, and what the next collected mail would have.
    Mail,
    /// How the own account logs in.
    Login,
    /// The language of the own account.
    Language,
    /// The quiet hours of the own account.
    QuietWeek,
    /// The rooms in the own sections of the sidebar.
    Sections,
    Emoji,
    /// What the page draws in place of a link to a message.
    Quotation,
    /// What a message quotes.
    Reference,
    /// A click on the button of a message passes the check of rights.
    Click,
    /// The events of rooms that a bot lists.
    Events,
    /// The events of a bot that lists none, as in Socket Mode.
    Memberships,
    /// Slack's Web API.
    Slack,
}

/// A way, and a message such as `m7`, a room or a person that is shown there.
pub(crate) type Item = (Way, String);

/// Everything that one person may get, each with what is shown of it. `Null` leaves that open.
pub(crate) type Sight = BTreeMap<Item, (Promise, Value)>;

/// The content of the file of a message.
pub(crate) fn file_of(number: Number) -> String {
    format!("file m{number}")
}

pub(crate) fn picture_of(subject: impl std::fmt::Display) -> String {
    format!("GIF89a of {subject}")
}

pub(super) fn must_if(is_promised: bool) -> Promise {
    if is_promised { Promise::Must } else { Promise::May }
}

impl Room {
    pub(crate) fn roster(&self) -> Value {
        let members: Vec<_> = self.members.keys().collect();
        let moderators: Vec<_> =
            members.iter().filter(|name| self.members[**name].moderates).collect();
        json!({"members": members, "moderators": moderators})
    }
}

impl Chat {
    pub(crate) fn sight(&self, who: &str) -> Sight {
        let mut sight = Sight::new();
        let Some(person) = self.people.get(who) else { return sight };
        for (number, message) in &self.messages {
            for (way, promise, shown) in self.ways_to(who, *number, message) {
                let promise = promise.min(must_if(self.stores(person.home, &message.place)));
                sight.insert((way, format!("m{number}")), (promise, shown));
            }
        }
        for (id, room) in self.rooms.iter().filter(|it| self.reads(who, it.0)) {
            let promise = must_if(self.stores(person.home, id));
            let outline = json!({"title": room.title, "private": room.is_private, "archived": room.is_archived});
            sight.insert((Way::Directory, id.clone()), (promise, outline));
            sight.insert(
                (Way::Roster, id.clone()),
                (promise.min(must_if(!room.members.is_empty())), room.roster()),
            );

            if room.members.contains_key(who) {
                sight.insert((Way::Sidebar, id.clone()), (Promise::Must, Value::Null));
            }
        }
        for place in self.places().into_iter().filter(|it| self.reads(who, it)) {
            sight.insert((Way::Inbox, place.clone()), (Promise::May, Value::Null));
        }
        for (name, other) in self.people.iter().filter(|it| self.knows(who, it.0)) {
            let (role, status) = (other.role.to_string(), other.status);
            let text = status.map(|(version, _)| format!("v{version}"));
            let account = json!({"role": role, "disabled": other.is_disabled, "status": text});
            // A restricted guest is promised only the names.
            let account = if person.role == Role::Restricted { Value::Null } else { account };
            sight.insert((Way::People, name.clone()), (Promise::Must, account));
            sight.insert(
                (Way::Presence, format!("the status of {name}")),
                (must_if(status.is_some()), json!([text, status.map(|(_, ends)| ends)])),
            );
        }
        if !person.is_disabled {
            sight.extend(self.sight_of_readers(who));
            sight.extend(self.sight_of_timers_and_team(who));
            sight.extend(self.sight_of_settings(who));
            sight.insert(
                (Way::Login, "needs_factor".into()),
                (Promise::Must, person.needs_factor.into()),
            );
            sight.extend(
                self.emoji
                    .iter()
                    .map(|it| ((Way::Emoji, it.clone()), (Promise::Must, picture_of(it).into()))),
            );
        }
        for name in self.former.iter().filter(|_| self.role(who).is_some()) {
            sight.insert((Way::People, name.clone()), (Promise::May, Value::Null));
        }
        // Being online is a hint that expires, so it may outlast an account.
        let gone = self.erased.iter().filter(|_| self.role(who) >= Some(Role::Member));
        for name in self.people.keys().filter(|it| self.knows(who, it)).chain(gone) {
            sight.insert((Way::Presence, format!("{name} as online")), (Promise::May, Value::Null));
        }
        sight
    }

    /// What `who` gets for a quotation of the message `number` in `source`. An outsider gets one word, and nothing else.
    fn quoted(&self, who: &str, number: Number, source: &str) -> (Way, Promise, Value) {
        let only = |state: &str| json!({"quoted": [{"state": state}]});
        let shown = match self.messages.get(&number) {
            _ if !self.reads(who, source) => only("hidden"),
            Some(old) => json!({"in": source, "by": old.by, "text": old.text(number)}),
            None => only("gone"),
        };
        // An admin sees the private room of others only during a visit. An import does not bring a place without messages.
        let is_certain = self.reads(who, source) == self.is_told(who, source)
            && self.messages.values().any(|message| message.place == source);
        (Way::Reference, must_if(is_certain), shown)
    }

    /// The ways by which `who` gets a message.
    fn ways_to(&self, who: &str, number: Number, message: &Message) -> Vec<(Way, Promise, Value)> {
        let (person, place) = (&self.people[who], &message.place);
        let text = json!({"in": place, "by": message.by, "text": message.text(number)});
        let mut ways = Vec::new();
        // An operator exports an account, so this needs no right.
        if message.by == who || partners(place).is_some_and(|both| both.contains(&who)) {
            ways.push((Way::Export, Promise::Must, text.clone()));
        }
        if !self.reads(who, place) {
            return ways;
        }
        let mut whole = text.clone();
        let voters = message.poll.iter().flat_map(|poll| poll.votes.keys());
        whole["reactions"] = json!(voters.chain(&message.reactions).collect::<BTreeSet<_>>());
        if let Some(poll) = message.poll.as_ref().filter(|poll| **poll != Poll::default()) {
            let votes =
                [0, 1].map(|option| poll.votes.values().filter(|vote| **vote == option).count());
            whole["poll"] = json!({"votes": votes, "closed": poll.is_closed});
        }
        whole["replies"] =
            self.messages.values().filter(|it| it.root == Some(number)).count().into();
        if message.has_button() {
            whole["button"] = text["text"].clone();
            if !self.is_archived(place) {
                ways.push((Way::Click, must_if(self.is_told(who, place)), Value::Null));
            }
        }
        if message.preview == Some(true) {
            whole["preview"] = json!(format!("title m{number}"));
        }
        ways.push((Way::History, Promise::Must, whole));
        let content =
            message.preview.map_or(message.file.map(file_of), |_| message.file.map(picture_of));
        ways.extend(content.map(|content| (Way::Files, Promise::Must, content.into())));
        ways.push((Way::Slack, must_if(message.root.is_none()), Value::Null));
        ways.extend(message.quotes.iter().map(|(old, source)| self.quoted(who, *old, source)));
        // A reply may be told to those who follow its thread.
        let told = person.inbox.get(&number).copied().or(message.root.map(|_| Promise::May));
        let is_member = self.rooms.get(place).is_none_or(|room| room.members.contains_key(who));
        let promises = [
            (Way::Live, Some(Promise::Must)),
            (Way::Invitation, Some(Promise::May)),
            (Way::Api, Some(Promise::Must)),
            (Way::Events, Some(Promise::Must)),
            // What was written before an invitation is no event.
            (Way::Memberships, is_member.then_some(must_if(partners(place).is_some()))),
            (Way::Mail, self.mails(who, number, message)),
            // It leaves out what only the role `admin` opens.
            (Way::Search, self.is_told(who, place).then_some(Promise::Must)),
            (Way::Quotation, Some(Promise::Must)),
            (Way::Pins, message.is_pinned.then_some(Promise::Must)),
            (Way::Saved, person.saved.get(&number).copied()),
            (Way::Inbox, told.filter(|_| self.is_told(who, place))),
        ];
        ways.extend(promises.into_iter().filter_map(|(way, it)| Some((way, it?, text.clone()))));
        ways
    }
}
