//! What users did to their *drafts*, and what they were told: the input of [`checker::drafts`](super::checker).
//!
//! Drafts are the messages that users edit, react to, answer and delete. They have a room of their own, because the other checks identify
//! a message by its text. The text of a draft names its id and its *version*, which is the number of its edits.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::agenda::Micros;
use roundtable::domain::Index;
use roundtable::protocol::content::{HistoryPage, Joined, Position};
use roundtable::protocol::{Envelope, Message};

/// The room of the drafts.
pub(super) const ROOM: &str = "drafts";

/// The text of a version of the draft `id`.
pub(super) fn text_of(id: &str, version: usize) -> String {
    format!("draft {id} {version}")
}

/// The id and the version that `text` names. The text may have tags.
pub(super) fn named_by(text: &str) -> Option<(&str, usize)> {
    let (id, version) = text.rsplit('\u{1}').next()?.strip_prefix("draft ")?.split_once(' ')?;
    Some((id, version.parse().ok()?))
}

/// A change of a draft, as the `cause` of an UPDATE names it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Change {
    Edit,
    React { by: String, emoji: String },
    Unreact { by: String, emoji: String },
}

/// The answer to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// There is none yet, the session ended before it, or it does not tell whether the change was made.
    Open,
    /// It was acknowledged at this time.
    Acked(Micros),
    /// It was refused for this reason.
    Refused(String),
}

/// An EDIT or a REACT without an answer.
#[derive(Debug)]
pub(super) struct Unanswered {
    pub(super) request: Envelope,
    /// The id of its draft, and its number among the requests of that one.
    pub(super) of: (String, usize),
}

/// What the writer of a draft knows about it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Fate {
    #[default]
    Sent,
    Acked,
    /// Its deletion was requested.
    Doomed,
    Deleted,
}

/// Everything that any user knows about a draft.
#[derive(Clone, Debug, Default)]
pub(super) struct Draft {
    pub(super) fate: Fate,
    /// Its index, once a user has received it.
    pub(super) index: Option<Index>,
    /// For a reply: the indexes of the draft that it answers, and of the root of that one's thread.
    pub(super) answers: Option<(Index, Index)>,
    /// The requested changes, in the order of their first sending.
    pub(super) requested: Vec<(Change, Answer)>,
    /// The changes that servers have reported, by their index in the log.
    pub(super) applied: BTreeMap<Index, Change>,
    /// For each version that a server has sent: the time of the latest request that it answered.
    pub(super) served: BTreeMap<usize, Micros>,
}

impl Draft {
    /// The answers to its edits. The first edit makes version 1.
    pub(super) fn edits(&self) -> impl Iterator<Item = &Answer> {
        self.requested.iter().filter(|(it, _)| *it == Change::Edit).map(|(_, answer)| answer)
    }
}

/// The drafts of all users, by message id.
pub(super) type Drafts = BTreeMap<String, Draft>;

/// The users who have reacted with one emoji.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Reaction {
    pub(super) emoji: String,
    pub(super) by: Vec<String>,
}

/// What an UPDATE says about a message. It is read independently of the servers' own type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(super) struct Details {
    pub(super) edited_ms: Option<u64>,
    pub(super) reactions: Vec<Reaction>,
    pub(super) thread: Option<Index>,
    pub(super) replies: usize,
    pub(super) repliers: Vec<String>,
    pub(super) last_reply_ms: Option<u64>,
}

#[derive(Deserialize)]
struct Update {
    text: Option<String>,
    cause: Option<Change>,
    #[serde(flatten)]
    details: Details,
}

/// A draft as a user sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Shown {
    pub(super) id: String,
    pub(super) version: usize,
    pub(super) details: Details,
}

/// The room as one session sees it, made of the CHAT, UPDATE and DELETE that it has received.
#[derive(Clone, Debug, Default)]
pub(super) struct Screen {
    pub(super) shown: BTreeMap<Index, Shown>,
    /// The screen must show all drafts from this index on.
    pub(super) first: Option<Index>,
    /// The last discarded index that a server has reported.
    pub(super) starts: Index,
    /// How many messages of the history are still to come; `None` until the room is joined.
    pub(super) due: Option<u32>,
    /// When the session sent its last JOIN_ROOM.
    joins_at: Micros,
    /// The details of a draft that is not shown, for a CHAT that follows.
    early: Option<(Index, Details)>,
}

impl Screen {
    /// The session sends JOIN_ROOM. Unless it `resumes`, it begins with an empty screen.
    pub(super) fn joins(&mut self, resumes: bool, now: Micros) {
        let kept = if resumes { std::mem::take(self) } else { Self::default() };
        *self = Self { due: None, joins_at: now, early: None, ..kept };
    }

    /// Shows `msg`, and notes in `drafts` what it reveals. The error says why no correct server sends it.
    pub(super) fn receive(&mut self, msg: &Envelope, drafts: &mut Drafts) -> Result<(), String> {
        if msg.type_name() == "ACK" {
            if let Ok(joined) = msg.content.parse::<Joined>() {
                self.due = Some(joined.history);
                self.starts = self.starts.max(joined.starts.map_or(0, |starts| starts.after));
            }
            return Ok(());
        }
        let index = msg.seq.unwrap_or_default();
        if msg.type_name() == "UPDATE" {
            return self.update(index, msg, drafts);
        }
        if msg.type_name() == "CHAT" {
            let version = serve(msg, msg.content.text(), self.joins_at, drafts)?;
            let details = self.early.take().filter(|(of, _)| *of == index).unwrap_or_default().1;
            self.shown.insert(index, Shown { id: msg.message_id.clone(), version, details });
            self.first.get_or_insert(index);
        } else if msg.type_name() == "DELETE" {
            self.shown.retain(|_, shown| shown.id != msg.message_id);
        } else {
            return Ok(());
        }
        self.due = self.due.map(|due| due.saturating_sub(1));
        Ok(())
    }

    fn update(&mut self, index: Index, msg: &Envelope, drafts: &mut Drafts) -> Result<(), String> {
        let Update { text, cause, details } = msg.content.parse().map_err(|it| it.to_string())?;
        let version = text.map(|text| serve(msg, &text, self.joins_at, drafts)).transpose()?;
        if let (Some(cause), Some(Position::Sequence(at))) = (cause, &msg.position) {
            let draft = drafts.get_mut(&msg.message_id).ok_or("nobody wrote it")?;
            draft.applied.insert(*at, cause);
        }
        match self.shown.get_mut(&index) {
            Some(shown) => {
                (shown.version, shown.details) = (version.unwrap_or(shown.version), details);
            }
            None => self.early = Some((index, details)),
        }
        Ok(())
    }
}

/// Notes the texts in `answer`, a page that was requested at the time `asked`.
pub(super) fn read_page(
    answer: &Envelope,
    asked: Micros,
    drafts: &mut Drafts,
) -> Result<(), String> {
    let page: HistoryPage = answer.content.parse().map_err(|error| error.to_string())?;
    page.messages.iter().try_for_each(|msg| serve(msg, msg.content.text(), asked, drafts).map(drop))
}

/// Notes that `text` was sent as that of `msg`, for a request of the time `asked`. Returns its version.
fn serve<C>(
    msg: &Message<C>,
    text: &str,
    asked: Micros,
    drafts: &mut Drafts,
) -> Result<usize, String> {
    let named = named_by(text).filter(|(id, _)| *id == msg.message_id);
    let known = named.and_then(|(id, version)| Some((drafts.get_mut(id)?, version)));
    let known = known.filter(|(draft, version)| *version <= draft.edits().count());
    let (draft, version) = known.ok_or_else(|| format!("nobody wrote {text:?} there"))?;
    if draft.index.is_some_and(|index| Some(index) != msg.seq) {
        return Err(format!("{text:?} has another index, too"));
    }
    draft.index = msg.seq;
    let latest = draft.served.entry(version).or_default();
    *latest = asked.max(*latest);
    Ok(version)
}
