//! The view of the terminal client: it shows the messages of one room at a time.
//!
//! Messages in other rooms are kept until their room is opened. A message that mentions the user is shown at once, in any room.

mod account;
mod listing;
mod messages;
mod people;
mod quotations;
mod requests;
mod rooms;
mod shown;
mod typing;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jiff::civil::Date;

use super::render::{Style, counted, day, event_line, is_mention, local, message_line, plain};
use super::typed_line::command_in;
use crate::client::{Change, ClientEvent, Delivery, Question};
use crate::domain::ids::partners;
use crate::domain::visible::visible;
use crate::protocol::{Message, Request};
use account::Account;
use people::Directory;
use quotations::Paused;
use requests::Awaited;
pub(super) use requests::{NOTICES, refusal};
pub(super) use shown::Numbered;
use shown::Shown;
use typing::Pace;

/// How many of the user's own messages can be selected by number.
const OWN_MAX: usize = 100;
/// The most unread messages that are kept for a room. `/history` shows older ones.
const UNREAD_MAX: usize = 200;
/// The most names that are kept for completion.
const NAMES_MAX: usize = 1000;

/// Something that the client does for the window.
#[derive(Debug)]
pub(super) enum Errand {
    Ask(Box<Message<Request>>),
    Question(Question),
    /// Joins a room, with this many messages of its history.
    Join(String, u32),
    Leave(String),
}

/// The open room, and the unread messages of the others.
#[derive(Debug)]
pub(super) struct Window {
    pub(super) username: String,
    /// Empty until a server has reported it.
    pub(super) design: String,
    style: Style,
    /// The rooms that the user has joined. The last one is open.
    rooms: Vec<String>,
    /// Whether none of them is open, because the user has lost a room and not chosen another.
    pub(super) is_outside: bool,
    /// The unread messages by room, oldest first.
    unread: BTreeMap<String, VecDeque<Delivery>>,
    /// The user's last messages, oldest first, as room and id.
    own: VecDeque<(String, String)>,
    people: Directory,
    /// The topics of the rooms; empty for one that was removed.
    topics: BTreeMap<String, String>,
    /// The rooms that the cluster has listed.
    listed: BTreeSet<String>,
    /// The date of the last message that was shown.
    day: Date,
    /// `None` if the client or the design lacks the [`NOTICES`].
    pace: Option<Pace>,
    /// The lines about edits and reactions that wait until their room is opened.
    changes: BTreeMap<String, VecDeque<String>>,
    shown: Shown,
    paused: Paused,
    account: Account,
    pub(super) awaited: Awaited,
    errands: Vec<Errand>,
}

impl Window {
    pub(super) fn new(username: &str, style: Style, today: Date) -> Self {
        Self {
            username: username.into(),
            design: String::new(),
            style,
            rooms: Vec::new(),
            is_outside: false,
            unread: BTreeMap::new(),
            own: VecDeque::new(),
            people: Directory::default(),
            topics: BTreeMap::new(),
            listed: BTreeSet::new(),
            day: today,
            pace: None,
            changes: BTreeMap::new(),
            shown: Shown::default(),
            paused: Paused::default(),
            account: Account::default(),
            awaited: Awaited::default(),
            errands: Vec::new(),
        }
    }

    /// The open room, to which the user's messages are sent.
    pub(super) fn room(&self) -> Option<&str> {
        self.rooms.last().filter(|_| !self.is_outside).map(String::as_str)
    }

    /// The name of a room as the user knows it: a conversation is called `@` and the other users.
    pub(super) fn title(&self, room: &str) -> String {
        let others = self.others_in(room).map(|others| format!("@{}", others.join(",")));
        // A room must not look like a conversation.
        let title = self
            .account
            .room(room)
            .map(|it| &*it.title)
            .filter(|it| !it.is_empty() && !it.starts_with('@'));
        visible(others.as_deref().or(title).unwrap_or(room)).into()
    }

    /// A dim line with `text`.
    fn remark(&self, text: &str) -> String {
        self.style.paint("2", &format!("* {}", plain(text))) + "\n"
    }

    /// The topic of the open room.
    pub(super) fn topic(&self) -> Option<&str> {
        self.topics.get(self.room()?).map(String::as_str)
    }

    pub(super) fn prompt(&self) -> String {
        match self.room() {
            Some(room) => format!("[{}] {}> ", self.title(room), self.username),
            None => format!("{}> ", self.username),
        }
    }

    /// The prompt, and the room that it names.
    pub(super) fn prompt_and_room(&self) -> (String, Option<String>) {
        (self.prompt(), self.room().map(String::from))
    }

    /// Opens `room`. Returns whether the client must still join it, and its unread messages.
    pub(super) fn open(&mut self, room: &str) -> (bool, String) {
        let is_new = !self.rooms.iter().any(|name| name == room);
        self.rooms.retain(|name| name != room);
        self.rooms.push(room.into());
        self.is_outside = false;
        self.shown.change_room();
        let unread = self.unread.remove(room).unwrap_or_default();
        let mut text = String::new();
        if !unread.is_empty() {
            let count = counted(unread.len() as u64, "new message");
            text = self.style.paint("2", &format!("* {}: {count}", self.title(room))) + "\n";
        }
        text.extend(unread.iter().map(|delivery| self.read(delivery)));
        text.extend(self.changes.remove(room).into_iter().flatten());
        self.account.opened(room);
        (is_new, self.printable(&text))
    }

    pub(super) fn forget(&mut self, room: &str) {
        self.rooms.retain(|name| name != room);
        self.unread.remove(room);
        self.topics.remove(room);
        self.account.background.remove(room);
        self.account.joined.remove(room);
        self.changes.remove(room);
    }

    /// The lines for `event`, which must pass [`printable`](Self::printable). Empty if there is nothing to print now.
    pub(super) fn lines_of(&mut self, event: &ClientEvent) -> String {
        match event {
            ClientEvent::Delivered(delivery) => return self.deliver(delivery),
            ClientEvent::Notice(notice) => return self.lines_of_notice(notice).unwrap_or_default(),
            ClientEvent::Answer(answer) => {
                let lines = self.lines_of_answer((**answer).clone());
                return lines.unwrap_or_else(|error| self.remark(&refusal(error)));
            }
            ClientEvent::Acked { message_id } | ClientEvent::Refused { message_id, .. } => {
                self.settled(message_id);
            }
            ClientEvent::Moved { .. } | ClientEvent::Reconnected { .. } => self.refresh(),
            ClientEvent::Joined { room, .. } if self.account.background.contains(room) => {
                return String::new();
            }
            ClientEvent::Joined { room, members, .. } => {
                self.account.joined.extend(self.rooms.contains(room).then(|| room.clone()));
                if self.has_account() {
                    return self.joined_line(room, *members);
                }
            }
            ClientEvent::Deleted { message_id, room, name } => {
                self.shown.remove(room, name, message_id);
                self.own.retain(|(_, id)| id != message_id);
                if let Some(unread) = self.unread.get_mut(room) {
                    unread.retain(|delivery| delivery.message_id != *message_id);
                }
            }
            ClientEvent::MemberJoined { room, name } | ClientEvent::MemberLeft { room, name } => {
                self.meet(name);
                if self.room() != Some(room) {
                    return String::new();
                }
            }
            ClientEvent::Topic { room, topic } => {
                self.topics.insert(room.clone(), topic.text.clone());
                if self.account.background.contains(room) {
                    return String::new();
                }
            }
            ClientEvent::Changed { room, change: Change::Topic(topic), .. } => {
                self.topics.insert(room.clone(), topic.text.clone());
            }
            ClientEvent::Changed { room, change: Change::Kick(kick), .. }
                if *kick.user == *self.username =>
            {
                self.forget(room);
            }
            ClientEvent::Changed { name, change: Change::Rename(rename), .. }
                if *name == self.username =>
            {
                self.username = rename.name.to_string();
                // Private messages stay with the old name.
                self.rooms.retain(|room| partners(room).is_none());
            }
            ClientEvent::Members { names, .. } => names.iter().for_each(|name| self.meet(name)),
            ClientEvent::Rooms(rooms) => {
                self.listed =
                    rooms.iter().map(|room| room.room_id.to_string()).take(NAMES_MAX).collect();
            }
            _ => {}
        }
        self.notice(event)
    }

    /// A room has more members than the `present` ones. Its title may not be known yet, so the line begins with its name.
    fn joined_line(&self, room: &str, present: u32) -> String {
        let title = self.title(room);
        let is_enough = title == room || self.others_in(room).is_some();
        let shown = if is_enough { title } else { format!("{room} ({title})") };
        self.remark(&format!("you joined {shown}, {present} here now"))
    }

    fn notice(&self, event: &ClientEvent) -> String {
        let mut event = event.clone();
        if let ClientEvent::MemberJoined { room, .. }
        | ClientEvent::MemberLeft { room, .. }
        | ClientEvent::Members { room, .. }
        | ClientEvent::Changed { room, .. }
        | ClientEvent::Topic { room, .. }
        | ClientEvent::Deleted { room, .. }
        | ClientEvent::History { room, .. }
        | ClientEvent::Since { room, .. } = &mut event
            && partners(room).is_none()
        {
            *room = self.title(room);
        }
        event_line(&event).map_or_default(|text| self.style.paint("2", &text) + "\n")
    }

    fn deliver(&mut self, delivery: &Delivery) -> String {
        let Delivery { room, sender, message_id, own, history, .. } = delivery;
        self.meet(sender);
        // `/delete` means the last line under the user's name, also one from another device.
        if *sender == self.username {
            self.note_own(room, message_id);
        }
        if *own && !history {
            // The user typed this message in the open room, so it is on the screen already.
            self.number(delivery, Some(&delivery.text));
            return String::new();
        }
        if self.room() == Some(room) {
            self.hear(sender);
            return self.read(delivery);
        }
        if delivery.index().and_then(|at| self.shown.details(at)).is_some_and(|it| it.is_imported) {
            return String::new();
        }
        let unread = self.unread.entry(room.clone()).or_default();
        unread.push_back(delivery.clone());
        if unread.len() > UNREAD_MAX {
            unread.pop_front();
        }
        let is_first = unread.len() == 1;
        if delivery.text.is_reminder() && *sender == self.username {
            return self.line("* reminder: ", delivery);
        }
        let (title, way) = (self.title(room), self.way_to(room));
        let is_muted = self.account.is_muted(room);
        if self.others_in(room).is_some() && !own && !is_muted {
            let hint = if is_first { format!(" ({way} answers)") } else { String::new() };
            let place =
                if partners(room).is_some() { "private".into() } else { format!("in {title}") };
            return self.line(&format!("* {place}{hint}: "), delivery);
        }
        if !history && self.is_mentioned(delivery) {
            return self.line(&format!("* in {title}: "), delivery);
        }
        if is_first && !is_muted {
            return self.remark(&format!("new messages in {title}: {way} shows them"));
        }
        String::new()
    }

    /// Whether `delivery` calls for the user. In a muted room only `@name` does.
    fn is_mentioned(&self, delivery: &Delivery) -> bool {
        let text = delivery.text.text();
        let named = self.people.mentions_of(&self.username, text);
        if self.account.is_muted(&delivery.room) {
            return named.iter().any(|name| *name == self.username);
        }
        is_mention(text, &self.username) || !named.is_empty()
    }

    /// The [`line`](Self::line) of a message in the open room, which the user reads.
    fn read(&mut self, delivery: &Delivery) -> String {
        self.ask_for_skipped(delivery);
        self.mark_read(delivery);
        self.line("", delivery)
    }

    /// A message as a line that begins with `start`, after a line with the date if that has changed. Its details follow.
    fn line(&mut self, start: &str, delivery: &Delivery) -> String {
        let date = delivery.timestamp.map(|ms| local(ms).date());
        let mut text = String::new();
        if let Some(date) = date.filter(|date| *date != self.day) {
            self.day = date;
            text = self.style.paint("2", &day(date)) + "\n";
        }
        let number = self.number(delivery, Some(&delivery.text));
        let name = self.people.called(&delivery.sender);
        let line = message_line(delivery, number, &name, self.is_mentioned(delivery), self.style);
        let below = number.map_or_default(|number| self.lines_below(delivery, number));
        let quotation = self.ask_for_quotation(delivery, number);
        format!("{text}{start}{line}\n{below}{quotation}")
    }

    fn meet(&mut self, name: &str) {
        if name != self.username {
            self.people.meet(name);
        }
    }

    fn note_own(&mut self, room: &str, message_id: &str) {
        if self.own.iter().all(|(_, id)| id != message_id) {
            self.own.push_back((room.into(), message_id.into()));
        }
        if self.own.len() > OWN_MAX {
            self.own.pop_front();
        }
    }

    /// The id of the user's own message in `room` that is the `count`th last one.
    pub(super) fn own_message(&self, room: &str, count: usize) -> Option<String> {
        let mut here = self.own.iter().rev().filter(|(of, _)| of == room);
        here.nth(count.checked_sub(1)?).map(|(_, id)| id.clone())
    }

    /// Completes the last word of `typed`. Returns its start and the candidates: commands at the beginning of a line,
    /// rooms after a command that takes one, and names elsewhere.
    pub(super) fn complete(&self, typed: &str) -> (usize, Vec<String>) {
        let start = typed.trim_end_matches(|c: char| !c.is_whitespace()).len();
        let begun = typed[start..].to_lowercase();
        let people = self.people.names().into_iter().filter(|name| **name != self.username);
        let command = command_in(typed);
        let command = command.as_deref();
        let is_text = matches!(command, None | Some("me" | "reply" | "also" | "edit" | "later"));
        if let Some(mentions) = self.people.complete_mention(typed).filter(|_| is_text) {
            return mentions;
        }
        let all: Vec<String> = match (command, start) {
            (Some(_), 0) => self.command_words(),
            _ if begun.starts_with('@') => people.map(|name| format!("@{name} ")).collect(),
            (Some("join" | "leave" | "who"), _) => {
                let rooms = self.rooms.iter().chain(&self.listed).chain(&self.account.background);
                rooms.collect::<BTreeSet<_>>().into_iter().cloned().collect()
            }
            (None, 0) => people.map(|name| format!("{name}: ")).collect(),
            _ => people.map(|name| format!("{name} ")).collect(),
        };
        (start, all.into_iter().filter(|word| word.to_lowercase().starts_with(&begun)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::{ListedRoom, Rename, RoomList};

    const MINUTE_MS: u64 = 60_000;
    const NOON_MS: u64 = 20_000 * 24 * 60 * MINUTE_MS + 12 * 60 * MINUTE_MS;

    fn said(room: &str, sender: &str, text: &str) -> ClientEvent {
        ClientEvent::Delivered(Delivery {
            message_id: format!("{room}-{text}"),
            room: room.into(),
            sender: sender.into(),
            text: text.into(),
            timestamp: Some(NOON_MS),
            position: None,
            history: false,
            own: sender == "alice",
        })
    }

    fn window() -> Window {
        let mut window = Window::new("alice", Style::Plain, local(NOON_MS).date());
        window.open("dev");
        window.open("lobby");
        window
    }

    #[test]
    fn other_rooms_wait_until_they_are_opened() {
        let mut window = window();
        assert!(window.lines_of(&said("lobby", "bob", "hi")).ends_with(" bob: hi\n"));
        assert_eq!(window.lines_of(&said("lobby", "alice", "typed here")), "");
        let news = window.lines_of(&said("dev", "bob", "one"));
        assert_eq!(news, "* new messages in dev: /join dev shows them\n");
        assert_eq!(window.lines_of(&said("dev", "bob", "two")), "", "told once");
        let (is_new, text) = window.open("dev");
        assert!(!is_new && text.starts_with("* dev: 2 new messages\n"), "{text}");
        assert!(text.contains("one\n") && text.ends_with("two\n"), "{text}");
        assert_eq!(window.open("lobby"), (false, String::new()));
        assert_eq!(window.open("new"), (true, String::new()));
    }

    #[test]
    fn a_new_room_that_is_listed_before_it_is_opened_is_not_joined_in_the_background() {
        let mut window = window();
        let listed =
            |id: &str| ListedRoom { room_id: id.into(), followed: true, ..ListedRoom::default() };
        window.awaited.is_creating = true;
        window.on_rooms(Some(RoomList { rooms: vec![listed("new"), listed("other")], next: None }));
        assert!(window.take_errands().is_empty());
        window.take_background("new");
        window.awaited.is_creating = false;
        let joined = window.take_errands().into_iter().filter_map(|errand| match errand {
            Errand::Join(room, _) => Some(room),
            _ => None,
        });
        assert_eq!(joined.collect::<Vec<_>>(), ["other"]);
    }

    #[test]
    fn delete_means_the_last_line_under_the_own_name() {
        let mut window = window();
        window.lines_of(&said("lobby", "alice", "typed"));
        let ClientEvent::Delivered(other) = said("lobby", "alice", "phone") else { panic!() };
        window.lines_of(&ClientEvent::Delivered(Delivery { own: false, ..other }));
        assert_eq!(window.own_message("lobby", 1).unwrap(), "lobby-phone");
    }

    #[test]
    fn who_is_named_is_told_at_once() {
        let mut window = window();
        window.lines_of(&said("dev", "bob", "one"));
        let text = window.lines_of(&said("dev", "bob", "Alice, look"));
        assert!(text.starts_with("* in dev: ") && text.contains("Alice, look"), "{text}");
        assert!(text.contains('\u{7}'), "the bell rings: {text:?}");
    }

    #[test]
    fn a_private_message_is_shown_at_once_and_a_conversation_has_the_name_of_the_other_user() {
        let mut window = window();
        let text = window.lines_of(&said("alice+bob", "bob", "lunch?"));
        assert!(text.starts_with("* private (/msg bob answers): "), "{text}");
        assert!(text.ends_with(" bob: lunch?\n"), "{text}");
        assert!(!window.lines_of(&said("alice+bob", "bob", "hm?")).contains("answers"), "once");
        window.open("alice+bob");
        assert_eq!(window.prompt(), "[@bob] alice> ");
        assert!(window.lines_of(&said("alice+bob", "bob", "well")).ends_with("bob: well\n"));
    }

    #[test]
    fn with_a_new_name_the_conversations_of_the_old_one_are_closed() {
        let mut window = window();
        window.open("alice+bob");
        let rename = Change::Rename(Rename { name: "ally".parse().unwrap() });
        let renamed =
            ClientEvent::Changed { room: String::new(), name: "alice".into(), change: rename };
        window.lines_of(&renamed);
        assert_eq!(window.prompt_and_room(), ("[lobby] ally> ".into(), Some("lobby".into())));
    }

    #[test]
    fn unread_messages_are_bounded_and_a_deleted_one_is_not_shown() {
        let mut window = window();
        for number in 0..UNREAD_MAX + 10 {
            window.lines_of(&said("dev", "bob", &format!("no {number}")));
        }
        let (room, name) = ("dev".to_string(), "bob".to_string());
        window.lines_of(&ClientEvent::Deleted { message_id: "dev-no 50".into(), room, name });
        let (_, text) = window.open("dev");
        assert!(text.starts_with("* dev: 199 new messages\n"), "{text}");
        assert!(text.contains("no 51\n") && !text.contains("no 50\n") && !text.contains("no 9\n"));
    }

    #[test]
    fn a_day_stands_before_its_first_message() {
        let mut window = window();
        let (mut old, past_ms) = (said("lobby", "bob", "lunch?"), NOON_MS - 48 * 60 * MINUTE_MS);
        if let ClientEvent::Delivered(delivery) = &mut old {
            delivery.timestamp = Some(past_ms);
        }
        let text = window.lines_of(&old);
        assert!(text.starts_with(&day(local(past_ms).date())), "{text}");
        assert_eq!(window.lines_of(&old).lines().count(), 1, "once");
        assert_eq!(window.lines_of(&said("lobby", "bob", "now")).lines().count(), 2, "today again");
    }

    #[test]
    fn tab_completes_commands_rooms_and_names() {
        let mut window = window();
        window.lines_of(&said("lobby", "bob", "hi"));
        let complete = |typed| window.complete(typed);
        assert_eq!(complete("/jo"), (0, vec!["/join ".to_string()]));
        assert_eq!(complete("/join d"), (6, vec!["dev".to_string()]));
        assert_eq!(complete("Bo"), (0, vec!["bob: ".to_string()]));
        assert_eq!(complete("hello b"), (6, vec!["bob ".to_string()]));
        assert_eq!(complete("hello é"), (6, vec![]));
    }
}
