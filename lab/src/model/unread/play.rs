//! Plays a history of the stage `unread`, and compares each reader's counts, inbox and next mail with the order of the messages.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{MANY, PEOPLE, Seat, Step, VENUES, Venue};
use crate::model::chat::{Number, Role, Site, partners};
use crate::model::clients::{ANSWER_LIMIT, Clients, Ticket};
use crate::model::driver::{Checked, Driver, Finding, Ms};
use crate::model::play::{Ending, Run};
use crate::model::screen::read_chat;
use crate::model::session::{each, frame, text};
use crate::model::story::{Action, Cut, Event, Story};
use crate::sim::time::{Affected, TimeStep};

/// Longer than the clocks of two sites differ, and than a link takes to count as down.
const SETTLING: Ms = 15_000;
/// The servers keep the time of the previous message if their clocks go back by at most this many minutes.
const TOLERATED_MINUTES: u8 = 4;
/// The most messages of a collected mail.
const MAILED_MAX: usize = 50;

/// A message in a reader's history.
struct Shown {
    number: Number,
    chat: Value,
}

struct Player {
    clients: Clients,
    sites: usize,
    /// The messages that are acknowledged and not deleted, with their venues.
    written: BTreeMap<Number, &'static str>,
    /// The messages that wait for their answers.
    pending: Vec<(Number, &'static str, Ticket)>,
    /// The number of the last message.
    last: Number,
    /// The messages that mention the readers of their venue.
    mentioning: BTreeSet<Number>,
    /// The root of each venue's thread.
    roots: BTreeMap<&'static str, Number>,
    replies: BTreeSet<Number>,
    /// Each reader, with each message that the reader has read.
    read: BTreeSet<(&'static str, Number)>,
    is_cut: bool,
    /// Whether timestamps may have decreased. A time no longer names a part of the history then.
    has_turned_back: bool,
}

/// Whom a message mentions.
#[derive(Clone, Copy, PartialEq)]
enum Mention {
    InEveryThird,
    Readers,
    Channel,
}

fn numbers(chats: &Value) -> BTreeSet<Number> {
    each(chats).filter_map(read_chat).map(|(number, _)| number).collect()
}

pub(in crate::model) fn play(story: &Story, driver: Box<dyn Driver>) -> Run {
    let mut player = Player {
        clients: Clients::new(driver),
        sites: story.stage.sites(),
        written: BTreeMap::new(),
        pending: Vec::new(),
        last: 0,
        mentioning: BTreeSet::new(),
        roots: BTreeMap::new(),
        replies: BTreeSet::new(),
        read: BTreeSet::new(),
        is_cut: false,
        has_turned_back: false,
    };
    let mut lines = Vec::new();
    let mut play_all = || -> Checked {
        player.found()?;
        for action in &story.actions {
            let Action::Reading(step) = action else { continue };
            lines.push((action.clone(), Ending::Allowed));
            if player.take_step(*step)? {
                player.judge()?;
            } else {
                lines.pop();
            }
        }
        player.take_step(Step::Rejoin).and_then(|_| player.judge())
    };
    let finding = play_all().err();
    Run { tried: lines.iter().map(|(action, _)| action.clone()).collect(), lines, finding }
}

impl Player {
    fn found(&mut self) -> Checked {
        self.clients.await_recovery()?;
        (1..self.sites).try_for_each(|site| self.clients.link(site))?;
        self.clients.pause(SETTLING)?;
        for (name, site) in PEOPLE {
            self.clients.add_account(name, Role::Member, site % self.sites)?;
        }
        self.clients.pause(SETTLING)?;
        for venue in VENUES.iter().filter(|venue| partners(venue.id).is_none()) {
            let (founder, room) = (venue.writers[0], json!(venue.id));
            self.ask(founder, "ROOM", "", json!({"title": room, "private": venue.is_private}))?;
            for member in venue.readers.iter().chain(&venue.writers[1..]) {
                self.ask(founder, "INVITE", venue.id, json!({"user": member}))?;
            }
        }
        self.clients.pause(SETTLING)
    }

    /// A request that must succeed. Returns the content of its answer.
    fn ask(&mut self, who: &str, kind: &str, place: &str, content: Value) -> Checked<Value> {
        if !place.is_empty() {
            self.clients.screen(who).open(place);
        }
        let mut answer = self.clients.insist(who, &frame(kind, place, content))?;
        match answer.error().filter(|_| !answer.is_repeat) {
            Some(error) => Err(Finding::new("refused", format!("{kind} of {who} gets {error}"))),
            None => Ok(answer.frame["content"].take()),
        }
    }

    fn history(&mut self, who: &str, place: &str) -> Checked<Vec<Shown>> {
        let (mut history, mut question) = (Vec::new(), json!({"since": 0}));
        loop {
            let page = self.ask(who, "HISTORY", place, question.clone())?;
            let shown =
                |chat: &Value| Some(Shown { number: read_chat(chat)?.0, chat: chat.clone() });
            history.extend(each(&page["messages"]).filter_map(shown));
            if !page["next"].is_u64() {
                return Ok(history);
            }
            question["after"] = page["next"].clone();
        }
    }

    /// Returns false if `step` makes no sense now.
    fn take_step(&mut self, step: Step) -> Checked<bool> {
        match step {
            Step::Burst(seat, count) => {
                (0..count).for_each(|_| self.post(seat, Mention::InEveryThird, ""));
            }
            Step::Announce(seat) if partners(seat.venue().id).is_some() => return Ok(false),
            Step::Announce(seat) => self.post(seat, Mention::Channel, ""),
            Step::ReadThread(seat, later) => return self.read_thread(seat, later),
            Step::ReadUpTo(seat, later) => return self.read_part(seat, later, false),
            Step::Rejoin if self.is_cut => self.set_cut(&Event::Heal)?,
            Step::Rejoin => return Ok(false),
            _ if self.is_cut => return Ok(false),
            Step::Flood(seat) => (0..MANY).for_each(|_| self.post(seat, Mention::Readers, "")),
            Step::Discuss(seat, count) => return self.discuss(seat, count),
            Step::ReadByTime(..) if self.has_turned_back => return Ok(false),
            Step::ReadByTime(seat, later) => return self.read_part(seat, later, true),
            Step::Withdraw(seat, later) => return self.revise(seat, later, true),
            Step::Applaud(seat, later) => return self.revise(seat, later, false),
            Step::SetBack { minutes, all } => self.set_back(minutes, all)?,
            Step::Disturb(site, mishap, number) => {
                self.clients.await_recovery()?;
                self.clients.driver.perform(&Event::Strike(site % self.sites, mishap, number))?;
            }
            Step::Isolate(site) => self.set_cut(&Event::Cut(site, Cut::FromAll))?,
            Step::MoveReader(seat, site) => return self.move_reader(seat.reader(), site),
        }
        Ok(true)
    }

    fn post(&mut self, seat: Seat, mention: Mention, tags: &str) {
        let (venue, writer) = (seat.venue(), seat.writer());
        self.last += 1;
        let named = match mention {
            Mention::InEveryThird if !self.last.is_multiple_of(3) => &[],
            Mention::InEveryThird | Mention::Readers => venue.readers,
            Mention::Channel => &["channel"],
        };
        self.mentioning.extend(named.first().map(|_| self.last));
        let words: String = named.iter().flat_map(|name| [" @", name]).collect();
        let chat = frame("CHAT", venue.id, format!("{tags}note m{} v0{words}", self.last).into());
        self.clients.screen(writer).open(venue.id);
        self.pending.push((self.last, venue.id, self.clients.send(writer, chat)));
    }

    /// The index of the root of the thread in `place`, if `history` has it.
    fn root_in(&self, place: &str, history: &[Shown]) -> Option<Value> {
        let root = history.iter().find(|shown| self.roots.get(place) == Some(&shown.number))?;
        Some(root.chat["seq"].clone())
    }

    fn discuss(&mut self, seat: Seat, count: usize) -> Checked<bool> {
        let place = seat.venue().id;
        if !self.roots.contains_key(place) {
            self.post(seat, Mention::Readers, "");
            self.roots.insert(place, self.last);
            self.judge()?;
        }
        let history = self.history(seat.writer(), place)?;
        let Some(root) = self.root_in(place, &history) else { return Ok(false) };
        for _ in 0..count {
            self.post(seat, Mention::InEveryThird, &format!("\u{1}TAGS +draft/reply={root}\u{1}"));
            self.replies.insert(self.last);
        }
        Ok(true)
    }

    fn read_thread(&mut self, seat: Seat, later: usize) -> Checked<bool> {
        let (reader, place) = (seat.reader(), seat.venue().id);
        let mut history = self.history(reader, place)?;
        let root = self.root_in(place, &history);
        history.retain(|shown| self.replies.contains(&shown.number));
        history.truncate(history.len().saturating_sub(later));
        let Some((root, last)) = root.zip(history.last()) else { return Ok(false) };
        self.ask(reader, "READ_THREAD", place, json!({"index": root, "up_to": last.chat["seq"]}))?;
        self.read.extend(history.iter().map(|shown| (reader, shown.number)));
        Ok(true)
    }

    fn read_part(&mut self, seat: Seat, later: usize, by_time: bool) -> Checked<bool> {
        let (reader, place) = (seat.reader(), seat.venue().id);
        let mut history = self.history(reader, place)?;
        history.retain(|shown| !self.replies.contains(&shown.number));
        let Some(mut end) = history.len().checked_sub(later).filter(|end| *end > 0) else {
            return Ok(false);
        };
        let named = &history[end - 1].chat;
        let mut marker = json!({"until": named["timestamp"]});
        if by_time {
            let same = |shown: &&Shown| shown.chat["timestamp"] == named["timestamp"];
            end += history[end..].iter().take_while(same).count();
        } else {
            marker["up_to"] = named["seq"].clone();
        }
        let is_marked = self.listing(reader, place)?["marked"] == true;
        self.read.extend(history[..end].iter().map(|shown| (reader, shown.number)));
        let next = history.iter().find(|shown| !self.read.contains(&(reader, shown.number)));
        self.ask(reader, "READ", place, marker)?;
        // After a move to a site that lacked the room, the room is marked as unread. A READ ends that mark, so a client sets it anew.
        if let Some(next) = next.filter(|_| is_marked) {
            self.ask(reader, "MARK", place, json!({"mark": "unread", "index": next.chat["seq"]}))?;
        }
        Ok(true)
    }

    fn revise(&mut self, seat: Seat, later: usize, deletes: bool) -> Checked<bool> {
        let (writer, place) = (seat.writer(), seat.venue().id);
        let history = self.history(writer, place)?;
        let Some(Shown { number, chat }) = history.iter().nth_back(later) else { return Ok(false) };
        if !deletes {
            self.ask(writer, "REACT", place, json!({"index": chat["seq"], "emoji": "🎉"}))?;
        } else if chat["sender_id"] == writer && self.roots.get(place) != Some(number) {
            let deletion = json!({"index": chat["seq"], "target": chat["message_id"]});
            self.ask(writer, "DELETE", place, deletion)?;
            self.written.remove(number);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn set_back(&mut self, minutes: u8, all: bool) -> Checked {
        self.clients.await_recovery()?;
        let affected = if all { Affected::All } else { Affected::Leader };
        self.clients.driver.change_time(TimeStep::Jump(affected, -i64::from(minutes)));
        self.has_turned_back |= minutes > TOLERATED_MINUTES;
        for (name, _) in PEOPLE {
            self.clients.screen(name).has_time_turned_back = self.has_turned_back;
        }
        self.clients.pause(SETTLING)
    }

    fn set_cut(&mut self, event: &Event) -> Checked {
        self.is_cut = *event != Event::Heal;
        self.clients.driver.perform(event)
    }

    fn move_reader(&mut self, reader: &str, to: Site) -> Checked<bool> {
        if self.clients.sessions[reader].site() == to {
            return Ok(false);
        }
        let subject = format!("person:{reader}");
        self.clients.await_recovery()?;
        let order = json!({"kind": "move", "subject": subject, "to": format!("s{to}")});
        self.clients.order(to, "SITE", order)?;
        (0..self.sites).try_for_each(|site| self.clients.await_home(site, &subject, to))?;
        self.clients.log_in(reader, to);
        self.clients.screen(reader).has_time_turned_back = self.has_turned_back;
        Ok(true)
    }

    fn listing(&mut self, reader: &str, place: &str) -> Checked<Value> {
        let list = self.ask(reader, "ROOMS", "", json!({}))?;
        Ok(each(&list["rooms"]).find(|room| room["room_id"] == place).cloned().unwrap_or_default())
    }

    /// Waits until each reader has all messages, and gets the right counts. During a cut, messages may be on their way.
    fn judge(&mut self) -> Checked {
        if self.is_cut {
            return self.clients.pause(1000);
        }
        for (number, place, ticket) in std::mem::take(&mut self.pending) {
            let is_posted = self.clients.answer(&ticket)?.error().is_none();
            self.written.extend(is_posted.then_some((number, place)));
        }
        let (end, mut pause) = (self.clients.driver.now() + ANSWER_LIMIT, 100);
        for reader in ["ann", "bob"] {
            while let Some(finding) = self.compare(reader)? {
                if self.clients.driver.now() > end {
                    return Err(finding);
                }
                self.clients.pause(pause)?;
                pause *= 2;
            }
        }
        Ok(())
    }

    /// Where the servers differ from the model for `reader`.
    fn compare(&mut self, reader: &'static str) -> Checked<Option<Finding>> {
        let (mut mentions, mut mailed) = (BTreeSet::new(), BTreeSet::new());
        let items = self.unread_items(reader)?;
        let of_kind = |reason| items.iter().filter(move |item| text(&item["reason"]) == reason);
        for venue in VENUES.iter().filter(|venue| venue.readers.contains(&reader)) {
            let invitations =
                of_kind("invitation").filter(|item| item["room_id"] == venue.id).count();
            let unread = match self.compare_venue(reader, venue, invitations)? {
                Ok(unread) => unread,
                Err(finding) => return Ok(Some(finding)),
            };
            mentions.extend(unread.iter().filter(|number| self.mentioning.contains(number)));
            mailed.extend(unread.iter().filter(|_| partners(venue.id).is_some()));
        }
        mailed.extend(&mentions);
        let inbox = numbers(&of_kind("mention").map(|item| item["message"].clone()).collect());
        let mail = numbers(&self.ask(reader, "MAIL", "", json!({"kind": "preview"}))?["messages"]);
        let differs = |kind: &str, got: &BTreeSet<Number>, wanted: &BTreeSet<Number>| {
            Finding::new(kind, format!("{reader} gets {got:?} as unread, and not {wanted:?}"))
        };
        Ok(if inbox != mentions {
            Some(differs("the inbox is wrong", &inbox, &mentions))
        } else if !mail.is_subset(&mailed) || mail.len() < mailed.len().min(MAILED_MAX) {
            Some(differs("the mail is wrong", &mail, &mailed))
        } else {
            None
        })
    }

    /// The unread messages of `reader` in `venue`, if the servers count just these. Unread `invitations` count as mentions.
    fn compare_venue(
        &mut self,
        reader: &'static str,
        venue: &Venue,
        invitations: usize,
    ) -> Checked<Checked<Vec<Number>>> {
        let history = self.history(reader, venue.id)?;
        let stored: BTreeSet<Number> = history.iter().map(|shown| shown.number).collect();
        let written = self.written.iter().filter(|(_, place)| **place == venue.id);
        if !written.map(|(number, _)| number).eq(&stored) {
            let detail = format!("{reader} gets {stored:?} in {}", venue.id);
            return Ok(Err(Finding::new("the history is wrong", detail)));
        }
        let is_unread = |shown: &&Shown| !self.read.contains(&(reader, shown.number));
        let unread: Vec<Number> =
            history.iter().filter(is_unread).map(|shown| shown.number).collect();
        let (replies, in_room): (Vec<Number>, Vec<Number>) =
            unread.iter().partition(|number| self.replies.contains(number));
        let mentions = unread.iter().filter(|number| self.mentioning.contains(number)).count();
        let listing = self.listing(reader, venue.id)?;
        let after = listing["read_index"].as_u64().unwrap_or(u64::MAX);
        let later = history.iter().filter(|shown| {
            shown.chat["seq"].as_u64() > Some(after) && !self.replies.contains(&shown.number)
        });
        let counts = [&listing["unread"], &listing["threads"][0]["unread"], &listing["mentions"]];
        let wanted =
            [in_room.len(), replies.len(), mentions + invitations].map(|count| count as u64);
        if counts.map(|count| count.as_u64().unwrap_or(0)) == wanted
            && later.map(|shown| &shown.number).eq(&in_room)
        {
            return Ok(Ok(unread));
        }
        let detail = format!("{reader} has not read {unread:?}, but gets {listing}");
        Ok(Err(Finding::new("the count is wrong", detail)))
    }

    fn unread_items(&mut self, reader: &str) -> Checked<Vec<Value>> {
        let (mut unread, mut question) = (Vec::new(), json!({}));
        loop {
            let page = self.ask(reader, "INBOX", "", question.clone())?;
            unread.extend(each(&page["items"]).filter(|item| item["is_read"] != true).cloned());
            if !page["next"].is_u64() {
                return Ok(unread);
            }
            question["before"] = page["next"].clone();
        }
    }
}
