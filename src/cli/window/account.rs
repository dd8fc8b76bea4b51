//! The rooms of the user's account, which the servers keep: their counts, what was read, and the inbox.
//!
//! The client joins the rooms of the list in the background, without their history. It loads that when a room is opened.

use std::collections::{BTreeMap, BTreeSet};

use super::listing::{Listing, Progress};
use super::{Errand, UNREAD_MAX, Window};
use crate::cli::render::{columns, counted, plain};
use crate::client::Delivery;
use crate::domain::ids::{partner, partners};
use crate::domain::shown_names::key_of;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::bots::BotCommands;
use crate::protocol::content::{
    Follow, InboxItem, InboxPage, InboxRequest, ListedRoom, Notify, ReadPosition, ReadThread,
    Reason, RoomList, RoomsRequest,
};
use crate::protocol::{Message, Request};

/// The most rooms that are joined in the background. Mentions in the others are shown, too.
const BACKGROUND_MAX: usize = 50;
/// How many messages of a new group are loaded: its first ones are faster than the join.
const GROUP_HISTORY: u32 = 20;

/// What the client knows of the account.
#[derive(Debug, Default)]
pub(super) struct Account {
    /// The slash commands of bots, as of the last line that began with a slash.
    pub(super) bot_commands: BotCommands,
    pub(super) listing: Listing<ListedRoom>,
    /// `None` for a guest, and before the first list.
    rooms: Option<BTreeMap<RoomId, ListedRoom>>,
    /// The rooms that are joined and were not opened yet.
    pub(super) background: BTreeSet<String>,
    /// The rooms that the user has joined, and that are still to be put on the list.
    pub(super) joined: BTreeSet<String>,
    /// The markers that are still to be sent, by room and thread.
    markers: BTreeMap<(String, Option<Index>), ReadPosition>,
    /// The times of unread invitations, by room.
    invitations: BTreeMap<String, u64>,
    /// The newest item of the inbox that was looked at. `None` before the first page.
    inbox_seen: Option<Index>,
    /// Whether the user waits to see the inbox.
    shows_inbox: bool,
    /// Where `/mentions more` goes on.
    inbox_next: Option<Index>,
    /// By root: the unread replies that were shown, until all of them are.
    shown_replies: BTreeMap<Index, BTreeSet<Index>>,
    /// The rooms whose earlier mentions were requested.
    checked: BTreeSet<String>,
    /// The rooms whose markers stay until those mentions are shown, by the `before` of the request.
    held: BTreeMap<Index, String>,
}

impl Account {
    pub(super) fn room(&self, room: &str) -> Option<&ListedRoom> {
        self.rooms.as_ref()?.get(room)
    }

    pub(super) fn is_muted(&self, room: &str) -> bool {
        self.room(room).is_some_and(|room| room.notify == Notify::Nothing)
    }

    /// Notes that `room`, or one `thread` of it, was shown up to `shown`.
    pub(super) fn mark(&mut self, room: &str, thread: Option<Index>, shown: ReadPosition) {
        if self.markers.len() < UNREAD_MAX {
            let marker = self.markers.entry((room.into(), thread)).or_default();
            marker.until = marker.until.max(shown.until);
            marker.up_to = marker.up_to.max(shown.up_to);
        }
    }

    /// Notes that the reply at `index` to `root` is shown. Returns whether the thread's marker may pass it: no unread reply was skipped.
    pub(super) fn completes(
        &mut self,
        room: &str,
        root: Index,
        index: Index,
        is_own: bool,
    ) -> bool {
        let mut threads = self.room(room).into_iter().flat_map(|room| &room.threads);
        let Some(thread) = threads.find(|thread| thread.index == root).copied() else {
            return true;
        };
        let shown = self.shown_replies.entry(root).or_default();
        shown.retain(|reply| *reply > thread.read_index);
        shown.extend((!is_own && index > thread.read_index).then_some(index));
        shown.len() as u64 >= thread.unread
    }

    /// Lists the new group `room_id` of the `invited` users, before the servers do.
    pub(super) fn add_group(&mut self, room_id: &str, invited: Vec<UserId>) {
        let (room_id, listed) = (room_id.to_string(), ListedRoom::default());
        let group =
            ListedRoom { room_id: room_id.into(), invited, group: true, followed: true, ..listed };
        if let Some(rooms) = &mut self.rooms {
            rooms.entry(group.room_id.clone()).or_insert(group);
        }
    }

    /// Call when `room` is opened, which reads an invitation to it.
    pub(super) fn opened(&mut self, room: &str) {
        if let Some(until) = self.invitations.remove(room) {
            self.mark(room, None, ReadPosition { until, up_to: None });
        }
    }

    /// The requests that move the markers.
    pub(super) fn take_markers(&mut self) -> Vec<Message<Request>> {
        let is_due = |(room, _): &(String, Option<Index>), _: &mut ReadPosition| {
            self.rooms.is_some() && self.held.values().all(|held| held != room)
        };
        let markers: Vec<_> = self.markers.extract_if(.., is_due).collect();
        let request = |((room, thread), read): ((String, Option<Index>), ReadPosition)| match thread
        {
            Some(index) => {
                Request::ReadThread(ReadThread { index, up_to: read.up_to.unwrap_or(0) })
                    .in_room(room)
            }
            None => Request::Read(read).in_room(room),
        };
        markers.into_iter().map(request).collect()
    }

    /// The other requests that are due.
    pub(super) fn requests(&mut self) -> Vec<Message<Request>> {
        let joined = self.rooms.is_some().then(|| std::mem::take(&mut self.joined));
        let new = joined.iter().flatten().filter(|it| !self.room(it).is_some_and(|it| it.followed));
        let mut requests: Vec<Message<Request>> =
            new.map(|room| follow(room, Follow::default())).collect();
        requests
            .extend(self.listing.begins().then(|| Request::Rooms(RoomsRequest::default()).into()));
        requests
    }
}

fn follow(room: &str, follow: Follow) -> Message<Request> {
    Request::Follow(follow).in_room(room)
}

fn replies(room: &ListedRoom) -> u64 {
    room.threads.iter().fold(0, |sum, thread| thread.unread.saturating_add(sum))
}

impl Window {
    /// Whether the servers have listed the user's rooms.
    pub(in crate::cli) fn has_account(&self) -> bool {
        self.account.rooms.is_some()
    }

    /// The only one of the user's rooms that is shown as `title`.
    pub(in crate::cli) fn own_room(&self, title: &str) -> Option<String> {
        let own = self
            .account
            .rooms
            .iter()
            .flat_map(BTreeMap::keys)
            .map(RoomId::as_str)
            .chain(self.rooms.iter().map(String::as_str));
        let mut fitting = own.filter(|it| key_of(&self.title(it)) == key_of(title));
        fitting.next().filter(|first| fitting.all(|it| it == *first)).map(String::from)
    }

    /// Opens the room to start in, if that is still due. An account that is no member of it starts in a default room.
    pub(in crate::cli) fn open_first_room(&mut self) {
        let Some(usual) = self.awaited.first_room.take() else { return };
        let mut own = self.account.rooms.iter().flat_map(BTreeMap::values).filter(|it| it.followed);
        let chosen =
            own.clone().find(|it| it.room_id == usual).or_else(|| own.find(|it| it.default));
        self.open(&chosen.map_or(usual, |it| it.room_id.to_string()));
    }

    /// Handles a page of the list, or its refusal.
    pub(super) fn on_rooms(&mut self, page: Option<RoomList>) -> String {
        let Some(page) = page else {
            self.account.listing.refused();
            self.open_first_room();
            return String::new();
        };
        let rooms = match self.account.listing.add(page.rooms, page.next) {
            Progress::Complete(rooms) => rooms,
            Progress::After(after) => {
                let asked = RoomsRequest { after: Some(after), ..RoomsRequest::default() };
                self.ask(Request::Rooms(asked));
                return String::new();
            }
        };
        let by_name = rooms.iter().map(|room| (room.room_id.clone(), room.clone())).collect();
        let former = self.account.rooms.replace(by_name);
        self.open_first_room();
        self.follow_list(&rooms, former.as_ref());
        self.ask(Request::Inbox(InboxRequest::default()));
        if self.account.listing.shows() {
            return self.rooms_table(&rooms);
        }
        if former.is_none() { self.rooms_line(&rooms) } else { String::new() }
    }

    /// Joins the rooms that were put on the list since the `former` one, and leaves those that were taken off.
    fn follow_list(&mut self, rooms: &[ListedRoom], former: Option<&BTreeMap<RoomId, ListedRoom>>) {
        let was_followed =
            |room: &str| former.and_then(|it| it.get(room)).is_some_and(|it| it.followed);
        for ListedRoom { room_id, group, .. } in rooms.iter().filter(|room| room.followed) {
            if !was_followed(room_id)
                && partners(room_id).is_none()
                && !self.rooms.iter().any(|joined| joined == room_id)
                && self.account.background.len() < BACKGROUND_MAX
            {
                self.account.background.insert(room_id.into());
                let history = if *group && former.is_some() { GROUP_HISTORY } else { 0 };
                self.errands.push(Errand::Join(room_id.into(), history));
            }
        }
        for room in former.iter().flat_map(|it| it.keys()).filter(|room| was_followed(room)) {
            let is_followed = self.account.room(room).is_some_and(|it| it.followed);
            if !is_followed && self.room() != Some(room) {
                self.forget(room);
                self.errands.push(Errand::Leave(room.into()));
            }
        }
    }

    /// `* your rooms: dev (3 new, 1 mention), plans`. Empty if the open room is the only one.
    fn rooms_line(&self, rooms: &[ListedRoom]) -> String {
        let others = rooms.iter().filter(|room| self.room() != Some(&room.room_id));
        let told = others.filter(|room| room.unread > 0 || room.room_id.partners().is_none());
        let told = told.map(|room| {
            let new = room.unread.saturating_add(replies(room));
            let new = (new > 0 && room.notify != Notify::Nothing).then(|| format!("{new} new"));
            let mentions = (room.mentions > 0).then(|| counted(room.mentions, "mention"));
            let counts = new.into_iter().chain(mentions).collect::<Vec<_>>().join(", ");
            let title = self.title(&room.room_id);
            if counts.is_empty() { title } else { format!("{title} ({counts})") }
        });
        let told = told.collect::<Vec<_>>().join(", ");
        if told.is_empty() { told } else { self.remark(&format!("your other rooms: {told}")) }
    }

    fn rooms_table(&self, rooms: &[ListedRoom]) -> String {
        let rows = rooms.iter().map(|room| {
            let [unread, mentions, replies] =
                [room.unread, room.mentions, replies(room)].map(|count| count.to_string());
            let notes = [
                (room.private && !room.group, "private "),
                (room.notify == Notify::Nothing, "muted"),
            ];
            let notes = notes.iter().filter(|(applies, _)| *applies).map(|(_, note)| *note);
            [self.title(&room.room_id), unread, mentions, replies, notes.collect()]
        });
        let titles = ["YOURS", "UNREAD", "MENTIONS", "REPLIES", ""].map(String::from);
        columns(&[titles].into_iter().chain(rows).collect::<Vec<_>>())
    }

    /// Call for each message that is read in the open room. The history on the screen may begin after unread mentions, which the marker
    /// would pass. So the first message asks for them.
    pub(super) fn ask_for_skipped(&mut self, delivery: &Delivery) {
        let has_mentions = self.account.room(&delivery.room).is_some_and(|room| room.mentions > 0);
        if let Some(index) = delivery.index().filter(|_| has_mentions)
            && self.account.checked.insert(delivery.room.clone())
        {
            self.ask_for_mentions(delivery.room.clone(), index);
        }
    }

    fn ask_for_mentions(&mut self, room: String, before: Index) {
        self.account.held.insert(before, room);
        self.ask(Request::Inbox(InboxRequest { before: Some(before), unread_mentions: true }));
    }

    /// Shows the unread mentions of `room` that are not on the screen.
    fn on_skipped(&mut self, room: String, page: InboxPage) -> String {
        let mut text = String::new();
        for item in page.items.iter().rev().filter(|item| item.room_id == room) {
            if item.message.is_some()
                && self.shown.find(|shown| shown.index == item.index).is_none()
            {
                text += &self.inbox_line(item, true);
            }
        }
        if let Some(next) = page.next {
            self.ask_for_mentions(room, next);
        }
        text
    }

    /// Handles a page of the inbox. Unless the user has asked for it, shows only what is new and not on the screen.
    pub(super) fn on_inbox(
        &mut self,
        asked: InboxRequest,
        page: Result<InboxPage, String>,
    ) -> String {
        let held = asked.before.filter(|_| asked.unread_mentions);
        if let Some(room) = held.and_then(|before| self.account.held.remove(&before)) {
            return self.on_skipped(room, page.unwrap_or_default());
        }
        let is_wanted = asked.before.is_some() || std::mem::take(&mut self.account.shows_inbox);
        let page = match page {
            Ok(page) => page,
            Err(reason) if is_wanted => return self.remark(&reason),
            Err(_) => return String::new(),
        };
        let seen = self.account.inbox_seen;
        self.account.inbox_seen = seen.max(Some(page.items.first().map_or(0, |item| item.index)));
        let mut text = String::new();
        for item in page.items.iter().rev() {
            let is_shown = self.shown.find(|it| it.index == item.index).is_some();
            // At the start, the counts stand for the earlier mentions.
            let is_new = seen.map_or(item.reason == Reason::Invitation, |seen| item.index > seen);
            if is_wanted || is_new && !item.is_read && !is_shown {
                text += &self.inbox_line(item, is_wanted);
            }
        }
        if is_wanted {
            self.account.inbox_next = page.next;
            text += &self.remark(match (page.items.len(), page.next) {
                (_, Some(_)) => "/mentions more shows older ones",
                (0, None) => "you have no mentions, replies or invitations",
                (_, None) => "there are no older ones",
            });
        }
        text
    }

    fn inbox_line(&mut self, item: &InboxItem, is_history: bool) -> String {
        let InboxItem { room_id: room, by, .. } = item;
        let title = self.title(room);
        if let Some(chat) = &item.message {
            let unread = if is_history && !item.is_read { " (unread)" } else { "" };
            return self.line(
                &format!("* in {title}{unread}: "),
                &Delivery::of(chat, &self.username, is_history),
            );
        }
        if !item.is_read {
            self.account.invitations.insert(room.into(), item.ms);
        }
        let by = if by.is_empty() { "an operator".into() } else { self.people.called(by) };
        format!("* {by} invited you to {title}: {} opens it\n", self.way_to(room))
    }

    /// The other members of `room`, if it is a conversation or a group.
    pub(super) fn others_in<'a>(&'a self, room: &'a str) -> Option<Vec<&'a str>> {
        let group = self.account.room(room).filter(|room| room.group);
        let members = group.map(|group| group.invited.iter().map(UserId::as_str));
        let others = members.map(|members| members.filter(|it| *it != self.username).collect());
        others.or_else(|| partner(room, &self.username).map(|other| vec![other]))
    }

    /// The command that opens `room`, safe to print.
    pub(super) fn way_to(&self, room: &str) -> String {
        plain(&match self.others_in(room).as_deref() {
            Some([other]) if partners(room).is_some() => format!("/msg {other}"),
            Some(others @ [_, _, ..]) => format!("/group {}", others.join(" ")),
            _ => format!("/join {}", self.title(room)),
        })
    }

    /// If `room` was joined in the background: how many of its messages to load, instead of those that have arrived since.
    pub(in crate::cli) fn take_background(&mut self, room: &str) -> Option<u32> {
        self.account.background.take(room)?;
        self.errands.retain(|errand| !matches!(errand, Errand::Join(queued, _) if queued == room));
        let arrived = self.unread.remove(room).map_or(0, |unread| unread.len() as u64);
        let listed = self.account.room(room).map_or(0, |it| it.unread.saturating_add(replies(it)));
        Some(listed.saturating_add(arrived).min(UNREAD_MAX as u64) as u32)
    }

    /// `/rooms`: shows the account's rooms, once they are listed again.
    pub(in crate::cli) fn show_rooms(&mut self) {
        self.send_markers();
        (self.account.listing.is_stale, self.account.listing.is_wanted) = (true, true);
    }

    /// `/mentions`: shows the newest page of the inbox, or an older one.
    pub(in crate::cli) fn show_inbox(&mut self, is_older: bool) -> Result<(), String> {
        let before = self.account.inbox_next.take().filter(|_| is_older);
        if is_older && before.is_none() {
            return Err("there are no older ones; /mentions shows the newest".into());
        }
        self.account.shows_inbox = !is_older;
        self.ask(Request::Inbox(InboxRequest { before, ..InboxRequest::default() }));
        Ok(())
    }

    /// `/mute` and `/unmute`.
    pub(in crate::cli) fn mute(&mut self, room: &str, mutes: bool) {
        let usual = if self.others_in(room).is_some() { Notify::All } else { Notify::Mentions };
        let notify = Some(if mutes { Notify::Nothing } else { usual });
        self.ask(follow(room, Follow { notify, remove: false }));
    }

    /// `/leave`: takes `room` off the account's list. Conversations and groups stay on it, and their messages still arrive.
    pub(in crate::cli) fn leave(&mut self, room: &str) {
        self.send_markers();
        self.forget(room);
        if self.account.room(room).is_some_and(|room| room.group) {
            self.account.background.insert(room.into());
            return;
        }
        if let Some(rooms) = self.account.rooms.as_mut().filter(|_| partners(room).is_none()) {
            rooms.remove(room);
            self.ask(follow(room, Follow { notify: None, remove: true }));
        }
        self.errands.push(Errand::Leave(room.into()));
    }
}
