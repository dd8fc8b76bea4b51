//! Users who also write [drafts](crate::sim::drafts), answer and edit them, react to them, and delete them.
//!
//! The real session joins the room, and sends CHAT and DELETE. EDIT, REACT and THREAD are sent beside it, as the protocol describes them.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::AHEAD_MAX;
use crate::sim::Options;
use crate::sim::agenda::Host;
use crate::sim::checker::{self, Violation};
use crate::sim::drafts::{
    Answer, Change, Draft, Drafts, Fate, ROOM, Unanswered, named_by, read_page, text_of,
};
use crate::sim::links::Packet;
use crate::sim::person::Person;
use crate::sim::plan::{chance, stream};
use crate::sim::world::{World, instant};
use roundtable::client::ClientEvent as Told;
use roundtable::client::session::Question;
use roundtable::domain::Index;
use roundtable::protocol::content::JoinRoom;
use roundtable::protocol::{Entry, Envelope, Refusal};
use roundtable::server::Design;
use roundtable::server::settings::Retain;
use roundtable::storage::history::BlockSource;

/// The counter of the runs in which a deletion has replaced a block in a store.
const OLD_DELETED: &str = "old message deleted";
/// Few, so that the requests of users collide.
const EMOJI: [&str; 2] = ["👍", "🎉"];
/// Half of the acts concern one of this many newest drafts.
const RECENT: usize = 3;

/// The drafts of all users, and how often they use them.
#[derive(Debug)]
pub(in crate::sim::world) struct Drafting {
    rng: fastrand::Rng,
    /// How many of a thousand acts also do something with a draft.
    parts: u32,
    drafts: Drafts,
}

impl Drafting {
    /// Half of the runs with a replicated log have drafts. A year has none, because its bounds count the checker's messages.
    pub(in crate::sim::world) fn new(seed: u64, options: &Options) -> Self {
        let mut rng = stream(seed, "drafts", 0);
        let has_any = options.design != Design::Ring && options.year.is_none() && rng.bool();
        Self { parts: if has_any { rng.u32(200..700) } else { 0 }, rng, drafts: Drafts::new() }
    }
}

impl World {
    /// The user of `host` may do something with a draft.
    pub(super) fn use_drafts(&mut self, host: Host) {
        let Person { session, changes, .. } = &self.people[host - self.machines.len()];
        let Drafting { rng, parts, .. } = &mut self.drafting;
        if !chance(rng, *parts) || session.outstanding().len() + changes.len() >= AHEAD_MAX {
            return;
        }
        if !session.has_room(ROOM) {
            let history = rng.u32(0..30);
            self.session(host, |session| session.enter_room(ROOM, Some(history)));
            return;
        }
        // Sometimes the second change of a draft is sent before the first one is answered.
        let (kind, times, emoji) = (rng.u32(0..12), 1 + rng.u32(0..4) / 3, EMOJI[rng.usize(..2)]);
        match (kind, self.some_draft(host, kind < 4)) {
            (0..2, Some(draft)) => (0..times).for_each(|_| self.edit(host, &draft)),
            (2..4, Some((_, id))) => self.delete(host, id),
            (4..7, Some(draft)) => (0..times).for_each(|_| self.react(host, &draft, emoji)),
            (7, Some((index, _))) => self.read_thread(host, index),
            (8..10, Some((index, _))) => self.write_draft(host, Some(index)),
            _ => self.write_draft(host, None),
        }
    }

    /// The index and the id of a draft that the user of `host` sees. With `is_own` it is an acknowledged one of this session.
    fn some_draft(&mut self, host: Host, is_own: bool) -> Option<(Index, String)> {
        let Person { session, screen, .. } = &self.people[host - self.machines.len()];
        let Drafting { rng, drafts, .. } = &mut self.drafting;
        let may_change = |id: &str| {
            id.rsplit_once('-').is_some_and(|(of, _)| of == session.id())
                && drafts[id].fate == Fate::Acked
        };
        let seen = screen.shown.iter().rev().filter(|(_, it)| !is_own || may_change(&it.id));
        let seen: Vec<_> = seen.take(if rng.bool() { RECENT } else { usize::MAX }).collect();
        rng.choice(seen).map(|(index, shown)| (*index, shown.id.clone()))
    }

    fn write_draft(&mut self, host: Host, parent: Option<Index>) {
        let now = instant(self.agenda.now());
        let Person { session, screen, .. } = self.person(host);
        let id = session.next_message_id();
        let answers = parent.map(|it| (it, screen.shown[&it].details.thread.unwrap_or(it)));
        let tags = parent.map_or_default(|it| format!("\u{1}TAGS +draft/reply={it}\u{1}"));
        let text = tags + &text_of(&id, 0);
        self.drafting.drafts.insert(id, Draft { answers, ..Draft::default() });
        self.session(host, |session| session.say(&text, ROOM, now).1);
    }

    fn delete(&mut self, host: Host, id: String) {
        self.drafting.drafts.entry(id.clone()).and_modify(|draft| draft.fate = Fate::Doomed);
        self.session(host, |session| session.put_question(Question::Delete(ROOM.into(), id)));
    }

    fn edit(&mut self, host: Host, (index, id): &(Index, String)) {
        let text = text_of(id, self.drafting.drafts[id].edits().count() + 1);
        self.request_change(host, id, Change::Edit, &json!({"index": index, "text": text}));
    }

    /// Mostly takes back the user's last request for this reaction, and otherwise repeats it.
    fn react(&mut self, host: Host, (index, id): &(Index, String), emoji: &str) {
        let by = self.person(host).user.clone();
        let add = Change::React { by: by.clone(), emoji: emoji.into() };
        let take_back = Change::Unreact { by, emoji: emoji.into() };
        let requests = self.drafting.drafts[id].requested.iter().map(|(change, _)| change);
        let was_added = requests.rev().find(|it| [&add, &take_back].contains(it)) == Some(&add);
        let remove = was_added != chance(&mut self.drafting.rng, 100);
        let content = json!({"index": index, "emoji": emoji, "remove": remove});
        self.request_change(host, id, if remove { take_back } else { add }, &content);
    }

    fn request_change(&mut self, host: Host, id: &str, change: Change, content: &Value) {
        let type_name = if change == Change::Edit { "EDIT" } else { "REACT" };
        let Some(draft) = self.drafting.drafts.get_mut(id) else { return };
        let of = (id.to_string(), draft.requested.len());
        draft.requested.push((change, Answer::Open));
        let person = self.person(host);
        let request = Envelope::typed(type_name, &person.user).with_id(format!("{id}-c{}", of.1));
        let request = request.in_room(ROOM).with_content(content);
        person.changes.push(Unanswered { request: request.clone(), of });
        self.send_in_room(host, &request);
    }

    /// The id of the request is its time.
    fn read_thread(&mut self, host: Host, index: Index) {
        let request = Envelope::typed("THREAD", &self.person(host).user).in_room(ROOM);
        let request = request.with_id(self.agenda.now().to_string());
        self.send_in_room(host, &request.with_content(&json!({"index": index})));
    }

    /// Sends `request` if the connection of `host` has joined the room.
    fn send_in_room(&mut self, host: Host, request: &Envelope) {
        let person = self.person(host);
        let is_in = person.session.is_online() && person.screen.due.is_some();
        let Some(conn) = person.conn().filter(|_| is_in) else { return };
        for _ in 0..=u8::from(self.repeats(host)) {
            self.push(conn, 0, Packet::Frame(request.to_frame()));
        }
    }

    /// Notes that the session of `host` sends `msg`, and lets its CLIENT_JOIN accept UPDATE.
    pub(super) fn sends_for_drafts(&mut self, host: Host, msg: Envelope) -> Envelope {
        let now = self.agenda.now();
        match msg.type_name() {
            "CLIENT_JOIN" if self.drafting.parts > 0 => {
                let mut content: Value = msg.content.parse().unwrap_or_default();
                content["accepts"] = json!(["UPDATE"]);
                return msg.with_content(&content);
            }
            "JOIN_ROOM" if msg.room_id == ROOM => {
                let resumes = msg.content.parse().is_ok_and(|it: JoinRoom| it.after.is_some());
                self.person(host).screen.joins(resumes, now);
            }
            _ => {}
        }
        msg
    }

    /// Notes what `msg` tells the user of `host` about drafts. Once the room is joined again, repeats the unanswered changes.
    pub(super) fn receives_for_drafts(&mut self, host: Host, msg: &Envelope) {
        self.note_answer(host, msg);
        if msg.room_id != ROOM {
            return;
        }
        let Person { screen, changes, user, .. } = &mut self.people[host - self.machines.len()];
        let (drafts, was_in) = (&mut self.drafting.drafts, screen.due.is_some());
        let noted = match (msg.type_name(), msg.message_id.parse()) {
            ("THREAD", Ok(asked)) => read_page(msg, asked, drafts),
            _ => screen.receive(msg, drafts),
        };
        if let Err(why) = noted {
            let detail = format!("{user} received {}: {why}", msg.serialize());
            self.violate("invented", detail, &[&msg.message_id]);
        } else if !was_in && screen.due.is_some() {
            for request in changes.iter().map(|it| it.request.clone()).collect::<Vec<_>>() {
                self.count("change resent");
                self.send_in_room(host, &request);
            }
        }
    }

    /// Notes the answer to a change, if `msg` is a final one.
    fn note_answer(&mut self, host: Host, msg: &Envelope) {
        let now = self.agenda.now();
        let changes = &mut self.person(host).changes;
        let Some(at) = changes.iter().position(|it| it.request.message_id == msg.message_id) else {
            return;
        };
        let answer = match (msg.type_name(), msg.content.parse::<Refusal>()) {
            ("ACK", _) => Answer::Acked(now),
            // A server of a new cluster may never have reached a member. An earlier copy of the request may have been applied.
            (_, Ok(error)) if error.reason.starts_with("this needs version") => Answer::Open,
            (_, Ok(error)) if !error.retryable => Answer::Refused(error.reason),
            _ => return,
        };
        let (id, number) = changes.remove(at).of;
        let Some(draft) = self.drafting.drafts.get_mut(&id) else { return };
        let (change, known) = &mut draft.requested[number];
        *known = answer;
        let what = match (change, known) {
            (_, Answer::Refused(_) | Answer::Open) => "change refused",
            (Change::Edit, _) => "edit",
            (Change::React { .. }, _) => "reaction",
            (Change::Unreact { .. }, _) => "reaction removed",
        };
        self.count(what);
    }

    /// Notes what `event` says about drafts. Returns whether the other checks must not see it.
    pub(super) fn told_of_drafts(&mut self, host: Host, event: &Told) -> bool {
        match event {
            Told::Delivered(shown) => return shown.room == ROOM,
            Told::HistoryStarts { room, .. } => return room == ROOM,
            Told::Joined { room, .. } => return room == ROOM && self.person(host).reads_only,
            Told::Acked { message_id } => {
                let draft = self.drafting.drafts.get_mut(message_id);
                let Some(draft) = draft.filter(|it| it.fate == Fate::Sent) else { return false };
                draft.fate = Fate::Acked;
                if draft.answers.is_some() {
                    self.count("reply");
                }
            }
            Told::Deleted { message_id, .. } => self.note_deletion(message_id),
            _ => {}
        }
        false
    }

    fn note_deletion(&mut self, id: &str) {
        let Some(draft) = self.drafting.drafts.get_mut(id) else { return };
        if std::mem::replace(&mut draft.fate, Fate::Deleted) != Fate::Doomed {
            return;
        }
        if draft.answers.is_some() {
            self.count("reply deleted");
        }
        if !self.counters.contains_key(OLD_DELETED) && self.is_in_a_block(id) {
            self.count(OLD_DELETED);
        }
    }

    /// Whether the store of the first server has the draft `id`.
    fn is_in_a_block(&self, id: &str) -> bool {
        let (blocks, text) = (self.blocks_of(0).unwrap_or_default(), format!("draft {id} "));
        let mut all = blocks.ids().into_iter().filter_map(|id| blocks.get(id));
        all.any(|block| String::from_utf8_lossy(&block.unpack()).contains(&text))
    }

    /// The final `reader` reads all drafts, if there are any.
    pub(in crate::sim::world) fn read_drafts(&mut self, reader: Host) {
        if !self.drafting.drafts.is_empty() {
            self.session(reader, |session| session.enter_room(ROOM, Some(u32::MAX)));
        }
    }

    /// Judges the screens of all users and final readers.
    pub(in crate::sim::world) fn check_screens(&self) -> Result<(), Violation> {
        let screens = self.people.iter().map(|person| (person.user.as_str(), &person.screen));
        let screens: Vec<_> = screens.collect();
        let (users, readers) = screens.split_at(self.plan.clients);
        let engines = self.machines.iter().filter_map(|it| it.running.as_ref()?.node.log_engine());
        let discarded = engines.map(|engine| engine.storage.forgotten_in(ROOM)).max();
        checker::drafts::check(&self.drafting.drafts, readers, users, discarded.unwrap_or(0))
    }

    /// Checks that the `messages` of a server have no deleted draft, and all other acknowledged ones that it must keep.
    pub(in crate::sim::world) fn check_drafts(&self, messages: &[Entry]) -> Result<(), String> {
        let kept = messages.iter().filter_map(|msg| named_by(msg.content.text()));
        let kept: BTreeSet<&str> = kept.map(|(id, _)| id).collect();
        for (id, draft) in &self.drafting.drafts {
            match (draft.fate, kept.contains(id.as_str())) {
                (Fate::Deleted, true) => return Err(format!("it has the deleted draft {id}")),
                (Fate::Acked, false) if self.plan.retain == Retain::Everything => {
                    return Err(format!("it lacks the draft {id}"));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
