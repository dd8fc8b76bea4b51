//! How the window shows edits, reactions, threads and typing, and the answers to its requests.

use std::collections::{BTreeMap, VecDeque};

use serde::de::DeserializeOwned;

use super::shown::Numbered;
use super::{Errand, NAMES_MAX, UNREAD_MAX, Window};
use crate::cli::render::{formatted, plain, told};
use crate::client::Delivery;
use crate::domain::content::{
    Cause, Create, ErrorContent, FilePath, Follow, HistoryPage, Notify, Position, SharedFile,
    ThreadRequest, Update,
};
use crate::domain::{ChatText, Index, Message, TeamType};
use crate::input::quantity::size_text;

/// The notices that the window shows.
pub(in crate::cli) const NOTICES: [TeamType; 4] =
    [TeamType::Update, TeamType::Typing, TeamType::Rooms, TeamType::People];

/// For this many [ticks](Window::tick) after a line about a user, no line says that the user is typing: a minute.
const QUIET_TICKS: u64 = 120;
/// The ticks between two TYPING of the user.
const TYPING_TICKS: u64 = 7;
/// The ticks between two changes of the read markers. Each change is an entry in the log.
const MARKER_TICKS: u64 = 4;

/// The state of a window whose client receives [`NOTICES`].
#[derive(Debug, Default)]
pub(super) struct Team {
    ticks: u64,
    /// The tick of the last line about each user in the open room.
    heard: BTreeMap<String, u64>,
    /// The tick from which the user's typing is told again.
    types_from: u64,
    /// The lines about edits and reactions that wait until their room is opened.
    pub(super) changes: BTreeMap<String, VecDeque<String>>,
}

/// What a command waits for.
#[derive(Debug, Default)]
pub(in crate::cli) struct Awaited {
    /// The id of the user's last message, until it is acknowledged or refused.
    pub(in crate::cli) sent: Option<String>,
    /// The id of the last message that was acknowledged or refused.
    settled: Option<String>,
    /// Whether a command waits for the answer to its CREATE.
    pub(in crate::cli) is_creating: bool,
    /// That answer: the room, or the reason of a refusal.
    pub(in crate::cli) created: Option<Result<String, String>>,
    /// The answer to the last UPLOAD or DOWNLOAD.
    pub(in crate::cli) path: Option<Result<FilePath, String>>,
}

impl Window {
    /// Call if the client receives [`NOTICES`], and the design has them.
    pub(in crate::cli) fn begin_team(&mut self) {
        self.team = Some(Team::default());
        self.refresh();
    }

    pub(in crate::cli) fn has_team(&self) -> bool {
        self.team.is_some()
    }

    /// Call when notices may have been missed.
    pub(super) fn refresh(&mut self) {
        (self.people.listing.is_stale, self.account.listing.is_stale) = (true, true);
    }

    pub(super) fn ask(&mut self, request: Message) {
        self.errands.push(Errand::Ask(request.into()));
    }

    /// What the client has to do now.
    pub(in crate::cli) fn take_errands(&mut self) -> Vec<Errand> {
        if self.team.is_some() {
            let due = [self.people.requests(), self.account.requests()];
            due.into_iter().flatten().for_each(|request| self.ask(request));
        }
        std::mem::take(&mut self.errands)
    }

    /// Call twice a second.
    pub(in crate::cli) fn tick(&mut self) {
        let Some(team) = &mut self.team else { return };
        team.ticks += 1;
        let now = team.ticks;
        team.heard.retain(|_, then| now - *then < QUIET_TICKS);
        if now.is_multiple_of(MARKER_TICKS) {
            self.send_markers();
        }
    }

    /// Call when the user has sent the message `id`.
    pub(in crate::cli) fn sent(&mut self, id: String) {
        // The printer thread may have been faster.
        self.awaited.sent = Some(id).filter(|id| self.awaited.settled.as_ref() != Some(id));
    }

    /// Call when the message `id` is acknowledged or refused.
    pub(super) fn settled(&mut self, id: &str) {
        self.awaited.sent.take_if(|sent| sent == id);
        self.awaited.settled = Some(id.into());
    }

    /// Tells the servers what was shown.
    pub(in crate::cli) fn send_markers(&mut self) {
        self.account.take_markers().into_iter().for_each(|request| self.ask(request));
    }

    /// Call when the user has changed `line`.
    pub(in crate::cli) fn typed(&mut self, line: &str) {
        let is_text = line.starts_with(|first| first != '/') && self.people.is_answered;
        let (Some(team), Some(room)) = (&mut self.team, self.rooms.last()) else { return };
        if is_text && team.ticks >= team.types_from {
            team.types_from = team.ticks + TYPING_TICKS;
            let typing = Message::team(TeamType::Typing, "").in_room(room);
            self.ask(typing);
        }
    }

    /// Notes a line about `user` in the open room. Returns whether the last one was long ago.
    pub(super) fn hear(&mut self, user: &str) -> bool {
        let team = self.team.as_mut().filter(|team| team.heard.len() < NAMES_MAX);
        team.is_some_and(|team| team.heard.insert(user.into(), team.ticks).is_none())
    }

    /// The lines to print for `notice`.
    pub(in crate::cli) fn lines_of_notice(&mut self, notice: &Message) -> String {
        let sender = &notice.sender_id;
        match notice.team_type() {
            Some(TeamType::Update) => return self.on_update(notice).unwrap_or_default(),
            Some(TeamType::Typing)
                if self.room() == Some(&notice.room_id) && *sender != self.username =>
            {
                self.people.meet(sender);
                if self.hear(sender) {
                    return self.remark(&format!("{} is typing…", self.people.called(sender)));
                }
            }
            Some(TeamType::Rooms) => self.account.listing.is_stale = true,
            Some(TeamType::People) => self.people.listing.is_stale = true,
            _ => {}
        }
        String::new()
    }

    /// Stores the details of a message. Returns the line about their change, if it is shown now.
    fn on_update(&mut self, msg: &Message) -> Option<String> {
        let (index, update) = (msg.seq?, msg.content.parse::<Update>().ok()?);
        self.shown.update(index, &update);
        let cause = update.cause.as_ref()?;
        let mut unread = self.unread.get_mut(&msg.room_id).into_iter().flatten();
        let waiting = unread.find(|delivery| delivery.index() == Some(index));
        let is_waiting = waiting.is_some();
        if let (Some(waiting), Some(text)) = (waiting, &update.text) {
            waiting.text.clone_from(text);
        }
        if is_waiting && self.shown.find(|it| it.index == index).is_none() {
            // It is shown with its details when its room is opened.
            return None;
        }
        let number = self.number(&self.delivery(msg, false), update.text.as_deref())?;
        let line = match cause {
            Cause::Edit => {
                let (does, says) = told(update.text.as_deref()?);
                let head = format!("* {} edited #{number}:", self.people.called(&msg.sender_id));
                let text = formatted(does.as_deref().unwrap_or(says), self.style, "");
                format!("{} {text}\n", self.style.paint("2", &head))
            }
            Cause::React { by, emoji } | Cause::Unreact { by, emoji } => {
                self.people.meet(by);
                let (by, message) = (self.people.called(by), self.quote(index)?);
                self.remark(&match cause {
                    Cause::React { .. } => format!("{by} reacted {emoji} to {message}"),
                    _ => format!("{by} took back {emoji} from {message}"),
                })
            }
        };
        if self.room() == Some(&msg.room_id) || self.others_in(&msg.room_id).is_some() {
            return Some(line);
        }
        let changes = self.team.as_mut()?.changes.entry(msg.room_id.clone()).or_default();
        changes.push_back(line);
        changes.drain(..changes.len().saturating_sub(UNREAD_MAX));
        None
    }

    /// The number of a message, which it gets now if it has none. `content` is that of its CHAT, if it is known.
    pub(super) fn number(&mut self, delivery: &Delivery, content: Option<&str>) -> Option<u64> {
        let index = delivery.index().filter(|_| self.team.is_some())?;
        let [room, message_id, sender] =
            [&delivery.room, &delivery.message_id, &delivery.sender].map(String::clone);
        let message = Numbered { index, room, message_id, sender, ..Numbered::default() };
        Some(self.shown.note(message, content, &self.username))
    }

    /// `#3 alice: lunch?`, if the message at `index` has a number.
    fn quote(&self, index: Index) -> Option<String> {
        let message = self.shown.find(|it| it.index == index)?;
        let name = self.people.called(&message.sender);
        Some(format!("#{} {name}{}", message.number, message.quoted()))
    }

    /// The files of the message at `index`.
    pub(in crate::cli) fn files_of(&self, index: Index) -> Vec<SharedFile> {
        self.shown.details(index).map(|it| it.files.clone()).unwrap_or_default()
    }

    /// The lines below the message with this `number`: what it answers, and its details.
    pub(super) fn lines_below(&self, delivery: &Delivery, number: u64) -> String {
        let Some(details) = delivery.index().and_then(|index| self.shown.details(index)) else {
            return String::new();
        };
        let answers = details.thread.map(|root| {
            let answered = ChatText::parse(&delivery.text).reply_to().unwrap_or(root);
            let unknown = || format!("an earlier message; /thread #{number} shows it");
            format!("↳ to {}", self.quote(answered).unwrap_or_else(unknown))
        });
        let file = |it: &SharedFile| {
            let (name, size) = (plain(&it.upload.name), size_text(it.upload.size));
            format!("{name}, {size}; /download #{number} saves it")
        };
        let files: Vec<String> = details.files.iter().map(file).collect();
        let lines =
            answers.iter().chain(&files).chain([&details.summary]).filter(|line| !line.is_empty());
        lines
            .map(|line| self.style.paint("2", &format!("      {line}")) + "\n")
            .collect::<Vec<_>>()
            .concat()
    }

    /// Notes that the user has read `delivery`.
    pub(super) fn mark_read(&mut self, delivery: &Delivery) {
        let (Some(index), Some(ms)) = (delivery.index(), delivery.timestamp) else { return };
        let thread = self.shown.details(index).and_then(|details| details.thread);
        self.account.mark(&delivery.room, thread, if thread.is_some() { index } else { ms });
    }

    /// A message of an answer or a notice, as if it were delivered.
    pub(super) fn delivery(&self, chat: &Message, history: bool) -> Delivery {
        Delivery {
            message_id: chat.message_id.clone(),
            room: chat.room_id.clone(),
            sender: chat.sender_id.clone(),
            text: chat.content.text().into(),
            timestamp: chat.timestamp,
            position: chat.seq.map(Position::Sequence),
            history,
            own: chat.sender_id == self.username,
        }
    }

    /// The lines to print for the `answer` to `request`.
    pub(in crate::cli) fn lines_of_answer(
        &mut self,
        request: &Message,
        answer: Result<&Message, &ErrorContent>,
    ) -> String {
        let is_too_old =
            answer.is_err_and(|it| ["CHANGE_REFUSED", "UNKNOWN_TYPE"].contains(&&*it.code));
        let answer = answer.map_err(|error| match error.code.as_str() {
            "UNKNOWN_TYPE" => "refused: this server needs a newer version for that".to_string(),
            code => format!("refused: {} ({code})", error.reason),
        });
        // Markers are sent without a command, and the next ones replace them.
        let Some(kind) = request.team_type().filter(|kind| *kind != TeamType::ReadThread) else {
            return String::new();
        };
        let room = &request.room_id;
        match (kind, answer) {
            (TeamType::People, answer) => self.on_people(content(request), answer.map(content)),
            (TeamType::Rooms, answer) => self.on_rooms(answer.map(content).ok()),
            (TeamType::Inbox, answer) => self.on_inbox(content(request), answer.map(content)),
            (TeamType::Create, answer) if self.awaited.is_creating => {
                if let Some(ack) = answer.as_ref().ok().filter(|_| room.is_empty()) {
                    let members = content::<Create>(request).members.into_iter().map(String::from);
                    self.account.add_group(&ack.room_id, members.collect());
                }
                self.awaited.created = Some(answer.map(|ack| ack.room_id.clone()));
                String::new()
            }
            (TeamType::Upload | TeamType::Download, answer) => {
                self.awaited.path = Some(answer.map(content));
                String::new()
            }
            // Joining and leaving have worked, although older servers keep no list.
            (TeamType::Follow, _) if is_too_old && content::<Follow>(request).notify.is_none() => {
                String::new()
            }
            (_, Err(reason)) => self.remark(&reason),
            (TeamType::Thread, Ok(page)) => self.on_thread(room, content(request), content(page)),
            (TeamType::Follow, Ok(_)) => match content::<Follow>(request).notify {
                Some(Notify::Nothing) => self.remark(&format!("{} is muted", self.title(room))),
                Some(_) => self.remark(&format!("{} is not muted", self.title(room))),
                None => String::new(),
            },
            (TeamType::Invite | TeamType::Person | TeamType::Create, Ok(_)) => self.remark("done"),
            _ => String::new(),
        }
    }

    fn on_thread(&mut self, room: &str, asked: ThreadRequest, page: HistoryPage) -> String {
        let mut text =
            if asked.after.is_none() { self.remark("the thread:") } else { String::new() };
        for chat in &page.messages {
            let delivery = self.delivery(chat, true);
            self.mark_read(&delivery);
            text += &self.line("", &delivery);
        }
        if page.next.is_none() {
            return text + &self.remark("end of the thread");
        }
        let asked = ThreadRequest { after: page.next, ..asked };
        self.ask(Message::team(TeamType::Thread, "").in_room(room).with_content(&asked));
        text
    }

    /// The message with this `number`. Without one, the last message in the open room: the user's `own`, or else that of another user.
    pub(in crate::cli) fn chosen(
        &self,
        number: Option<u64>,
        own: bool,
    ) -> Result<Numbered, String> {
        let is_here = |it: &Numbered| self.room() == Some(&it.room);
        let found = match number {
            Some(number) => self.shown.find(|it| it.number == number),
            None => self.shown.find(|it| is_here(it) && own == (it.sender == self.username)),
        };
        match (found, number) {
            (Some(found), _) if own && found.sender != self.username => {
                Err(format!("#{} is a message of {}", found.number, plain(&found.sender)))
            }
            (Some(found), _) => Ok(found.clone()),
            (None, Some(number)) => Err(format!("no message has the number #{number}")),
            (None, None) => {
                Err("there is no such message here; /history shows earlier ones".into())
            }
        }
    }
}

/// The content of `msg`; the default if it is invalid.
fn content<T: DeserializeOwned + Default>(msg: &Message) -> T {
    msg.content.parse().unwrap_or_default()
}
