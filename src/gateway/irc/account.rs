//! The rooms of an account in IRC: its list, its invitations, its groups, and CREATE.
//!
//! ```text
//!   ROOMS notice ──▶ PING :ROOMS ──▶ PONG :ROOMS ──▶ ROOMS, INBOX ──▶ JOIN of a new group · INVITE
//! ```

use std::collections::BTreeSet;

use super::Line;
use super::registration::{name_of, word};
use super::session::{Halt, Session, content_of};
use crate::domain::ids::Name;
use crate::domain::{Index, RoomId};
use crate::protocol::content::{
    Create, Follow, InboxPage, InboxRequest, Invite, JoinRoom, ListedRoom, Reason, RoomList,
    RoomsRequest,
};
use crate::protocol::{Code, Request};

/// The most groups that a client is joined to without asking, the most recent ones first.
const GROUPS_MAX: usize = 30;
/// How many messages of a new group are sent: its first ones are faster than the join.
const GROUP_HISTORY: u32 = 20;

/// What a client that has logged in to an account was told.
#[derive(Debug, Default)]
pub(super) struct Account {
    /// Whether its rooms or its inbox may have changed since.
    pub(super) is_stale: bool,
    /// An IRC client of the user was told of the invitations up to this time, in milliseconds since 1970.
    told_until: u64,
    /// The newest item of the inbox that was looked at.
    inbox_seen: Index,
    /// The groups that were listed. `None` before the first list.
    groups: Option<BTreeSet<RoomId>>,
}

impl Account {
    /// The account of a client that has just logged in, and whose user has missed what came after `missed_since`.
    pub(super) fn new(missed_since: Option<u64>) -> Self {
        Self { is_stale: true, told_until: missed_since.unwrap_or_default(), ..Self::default() }
    }
}

impl Session<'_> {
    /// Puts a room on the list of the client's account, or takes it off. A refusal changes nothing in IRC.
    pub(super) fn follow(&mut self, room_id: &str, remove: bool) -> Result<(), Halt> {
        if self.account.is_some() {
            drop(self.ask(Request::Follow(Follow { notify: None, remove }).in_room(room_id))?);
        }
        Ok(())
    }

    /// Tells the client of new groups and invitations, if there may be any.
    pub(super) fn catch_up(&mut self) -> Result<(), Halt> {
        let is_due = self.is_registered() && self.account.as_ref().is_some_and(|it| it.is_stale);
        let Some(mut account) = self.account.take_if(|_| is_due) else { return Ok(()) };
        account.is_stale = false;
        let done =
            self.join_groups(&mut account).and_then(|()| self.tell_invitations(&mut account));
        self.account = Some(account);
        self.finish(None);
        done
    }

    /// The messages of a group reach its members unasked, like private ones. So the client is joined to it, once.
    fn join_groups(&mut self, account: &mut Account) -> Result<(), Halt> {
        let (mut groups, mut after) = (Vec::new(), None);
        loop {
            let request =
                Request::Rooms(RoomsRequest { after, only_groups: true, without_members: false });
            let Some(page) = content_of::<RoomList>(self.ask(request)?) else { return Ok(()) };
            groups.extend(page.rooms);
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        groups.sort_by_key(|group| std::cmp::Reverse(group.last_ms));
        // Missed messages are sent anyway, or the client asks for them.
        let has_history = self.missed.is_some() || self.capabilities.has("draft/chathistory");
        let history = if account.groups.is_some() && !has_history { GROUP_HISTORY } else { 0 };
        let known = account.groups.get_or_insert_default();
        groups.retain(|group| known.insert(group.room_id.clone()));
        for ListedRoom { room_id, invited, .. } in groups.iter().take(GROUPS_MAX) {
            let Ok(room_id) = room_id.parse() else { continue };
            let entrant = self.entrant()?;
            let join = JoinRoom { history: Some(history), ..JoinRoom::default() };
            if self.enter(&room_id, join, &entrant)? {
                let members = invited.join(", ");
                self.add(format!(":{} NOTICE #{room_id} :A group of {members}", self.names.server));
            }
        }
        Ok(())
    }

    fn tell_invitations(&mut self, account: &mut Account) -> Result<(), Halt> {
        let answer = self.ask(Request::Inbox(InboxRequest::default()))?;
        for item in content_of::<InboxPage>(answer).unwrap_or_default().items.iter().rev() {
            let is_new = item.index > account.inbox_seen && item.ms > account.told_until;
            let is_group = account.groups.as_ref().is_some_and(|it| it.contains(&item.room_id));
            if item.reason == Reason::Invitation && is_new && !item.is_read && !is_group {
                let names = self.names;
                let by = if item.by.is_empty() { &names.server } else { &names.source(&item.by) };
                self.add(format!(":{by} INVITE {} :#{}", self.nick, item.room_id));
            }
            account.inbox_seen = item.index.max(account.inbox_seen);
        }
        Ok(())
    }

    /// Invites the account `nick`, which need not be connected. False if that needs two accounts or newer servers.
    pub(super) fn invite_account(&mut self, nick: &str, room_id: &Name) -> Result<bool, Halt> {
        let Some(user) = nick.parse().ok().filter(|_| self.account.is_some()) else {
            return Ok(false);
        };
        let request = Request::Invite(Invite { user, remove: false }).in_room(&**room_id);
        match self.ask(request)? {
            Ok(_) => self.reply("341", format_args!("{nick} #{room_id}")),
            Err(error) if error.code == Code::NotAllowed => {
                self.refused(&error, "482", &format!("#{room_id}"));
            }
            Err(_) => return Ok(false),
        }
        Ok(true)
    }

    /// CREATE: makes a private room with the users that follow its name, or a group if there are only users. The client joins it.
    pub(super) fn create(&mut self, line: &Line) -> Result<(), Halt> {
        let mut names = line.params.iter().flat_map(|it| it.split([',', ' '])).peekable();
        let channel = names.next_if(|name| name.starts_with('#'));
        let room_id = channel.map(|channel| self.room(channel).ok_or(Halt::Refused)).transpose()?;
        let members = names.filter(|name| !name.is_empty()).map(name_of).collect::<Result<_, _>>();
        let members = members.map_err(|(number, text)| self.refuse(number, text))?;
        let request = Request::Create(Create { members }).in_room(room_id.as_deref().unwrap_or(""));
        let (ack, _) = self.ask(request)?.map_err(|error| {
            self.fail("CREATE", error.code.as_str(), word(line.param(0)), &error.reason)
        })?;
        if let Some(groups) = self.account.as_mut().and_then(|it| it.groups.as_mut()) {
            groups.extend(room_id.is_none().then(|| ack.room_id.clone()));
        }
        self.join(&Line::parse(&format!("JOIN #{}", ack.room_id)))
    }
}
