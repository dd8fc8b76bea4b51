//! Judges a run by what its users saw. It knows nothing about servers, so it also judges runs of real processes: their tests record what
//! the clients saw as a [`History`].
//!
//! A *view* is what one session sees of one room from entering to leaving, including reconnects. The checks:
//!
//! * **invented**: every delivered message was written by that user in that room;
//! * **twice**: within a view no message is shown twice, or sent twice by the servers. An exception is a view that accepted a gap: a
//!   message that was delivered, lost without an acknowledgement, and written again may arrive again;
//! * **causal**: within a view, a message comes after everything that its writer had received or written before, and never without it. That
//!   includes the order of each session;
//! * **own words**: a message is delivered to its writer before it is acknowledged;
//! * **lost**: at the end every new reader receives each acknowledged message;
//! * **unseen**: the same for each message that any member has received (while servers fail one at a time);
//! * **equal**: at the end all new readers receive the same set of messages;
//! * **missing**: at the end each view contains all messages since its start, or the whole history if it asked for that;
//! * **order** (designs with one order): all views of a room are parts of one sequence, without a hole;
//! * **stale**, **late**, **part** (if reads are linearizable): a read returns everything that was known when it was sent; a message comes
//!   after everything that was known when it was written; a read does not return fewer messages than requested without need;
//! * **refused**, **gap**, **ended**: no member of a room is refused there, asked to accept a gap, or disconnected for good;
//! * **answered**: a client that stays to the end gets an answer to each message ([`check_answered`]).
//!
//! A design may discard the beginning of a room's history. Then a client that asks for it learns the last discarded index, and all checks
//! apply from there on.
//!
//! Together, *twice*, *causal*, *own words* and *missing* imply three session guarantees, since a view spans reconnects: resuming without
//! gap or repeat, reading one's own writes, and monotonic reads.
//!
//! Reading order: [`texts`] (messages as numbers), [`view`], [`causal`], [`total`], [`linear`]; the rest is here. [`drafts`] has
//! the checks of edits, reactions and threads.

mod causal;
pub(super) mod drafts;
mod linear;
mod texts;
mod total;
mod view;

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Act, History, SessionHistory};
use roundtable::server::Design;
use texts::{Text, Texts};
use view::{View, views_of};

/// The order in which a design delivers the messages of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Causal order; concurrent messages may come in any order (`ring`).
    Causal,
    /// Total order (`sequencer`, `raft`).
    Total,
}

/// The order that `design` guarantees.
pub fn order_of(design: Design) -> Order {
    match design {
        Design::Ring => Order::Causal,
        Design::Sequencer | Design::Raft => Order::Total,
    }
}

/// The guarantees that are checked in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promise {
    /// The order of delivery.
    pub order: Order,
    /// Whether a message that was delivered is never lost, even without an acknowledgement. Then no client ever has to accept a gap.
    pub shown_survives: bool,
    /// Whether the network was never partitioned.
    pub whole: bool,
    /// Whether a JOIN_ROOM returns everything that was known to any client when it was sent.
    pub linearizable: bool,
}

/// A violated guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// Its name: one of those in the [module's documentation](self), or one of the simulator's.
    pub invariant: &'static str,
    /// What happened, in a sentence.
    pub detail: String,
    /// Texts by which the relevant lines of the trace can be found.
    pub about: Vec<String>,
}

impl Violation {
    /// A violation, with the texts to look for in the trace.
    pub fn new(invariant: &'static str, detail: String, about: &[&str]) -> Self {
        Self { invariant, detail, about: about.iter().map(ToString::to_string).collect() }
    }
}

type Checked = Result<(), Violation>;

/// The final contents of a room.
#[derive(Debug)]
struct Final<'a> {
    /// The reader that received the most messages.
    reader: &'a str,
    set: BTreeSet<Text>,
    /// The last discarded index.
    starts: u64,
}

/// The final contents of each room.
type Finals<'a> = BTreeMap<&'a str, Final<'a>>;

/// Checks everything that `promise` includes.
pub fn check(history: &History, promise: Promise) -> Checked {
    let texts = Texts::of(history);
    let mut views = Vec::new();
    for session in &history.sessions {
        views.extend(views_of(session, &texts, promise)?);
    }
    let first_reader = views.len();
    for session in &history.readers {
        views.extend(views_of(session, &texts, promise)?);
    }
    causal::check(&views, history, &texts, promise)?;
    let readers = &views[first_reader..];
    let finals = final_sets(readers, &texts)?;
    check_nothing_lost(history, &finals, &texts, promise)?;
    for view in views.iter().filter(|view| view.open) {
        check_complete(view, &finals, &texts)?;
    }
    if promise.order == Order::Total {
        total::check(&views, readers, &texts)?;
    }
    if promise.linearizable {
        linear::check(history, readers, &texts)?;
    }
    Ok(())
}

/// Checks that each client that stayed to the end has an answer to each message. Only for runs that end after the cluster has recovered.
pub fn check_answered(history: &History) -> Checked {
    for session in history.sessions.iter().filter(|session| session.stays()) {
        let mut open = BTreeSet::new();
        for (_, act) in &session.acts {
            match act {
                Act::Wrote { text, .. } => drop(open.insert(text)),
                Act::Acked { text } | Act::Refused { text, .. } => drop(open.remove(text)),
                _ => {}
            }
        }
        if let Some(text) = open.first() {
            let detail = format!("{text} of {} was never answered", session.session);
            return Err(Violation::new("answered", detail, &[text]));
        }
    }
    Ok(())
}

/// The final contents of each room, which must be the same for all readers from the start of the stored history on.
fn final_sets<'a>(readers: &'a [View<'a>], texts: &Texts) -> Result<Finals<'a>, Violation> {
    let mut sets = Finals::new();
    for view in readers {
        let set: BTreeSet<Text> = view.shown.iter().copied().collect();
        let this = Final { reader: view.name(), set, starts: view.starts };
        let Some(other) = sets.get(view.room) else {
            sets.insert(view.room, this);
            continue;
        };
        let starts = this.starts.max(other.starts);
        let mut differ = this.set.symmetric_difference(&other.set);
        if let Some(text) = differ.find(|text| !texts[**text].is_forgotten(starts)) {
            let has = if this.set.contains(text) { "has" } else { "lacks" };
            let (room, reader, text) = (view.room, view.name(), texts[*text].text);
            let detail = format!("{reader} {has} {text} of {room}, unlike {}", other.reader);
            return Err(Violation::new("equal", detail, &[text]));
        }
        if this.starts < other.starts {
            sets.insert(view.room, this);
        }
    }
    Ok(sets)
}

/// Whether `session` learned, after it had written `text`, that the room's history starts later. Then the message may have been committed
/// and discarded while the session was disconnected.
fn may_be_forgotten(session: &SessionHistory, text: &str) -> bool {
    let wrote =
        |(_, act): &(_, Act)| matches!(act, Act::Wrote { text: wrote, .. } if wrote == text);
    let told = |(_, act): &(_, Act)| matches!(act, Act::Starts { .. });
    session.acts.iter().skip_while(|act| !wrote(act)).any(told)
}

fn check_nothing_lost(
    history: &History,
    finals: &Finals,
    texts: &Texts,
    promise: Promise,
) -> Checked {
    if history.readers.is_empty() {
        return Ok(());
    }
    let kept = |text: &str| {
        texts.number(text).is_some_and(|number| {
            let room = finals.get(texts[number].room);
            room.is_some_and(|room| {
                room.set.contains(&number) || texts[number].is_forgotten(room.starts)
            })
        })
    };
    let has_place =
        |text: &str| texts.number(text).is_some_and(|number| texts[number].place.is_some());
    let acts = || {
        let sessions = history.sessions.iter();
        sessions.flat_map(|session| session.acts.iter().map(move |(_, act)| (session, act)))
    };
    for (session, act) in acts() {
        if let Act::Acked { text } = act
            && !kept(text)
            && (has_place(text) || !may_be_forgotten(session, text))
        {
            let detail = format!("{text} was acknowledged to {} and is lost", session.session);
            return Err(Violation::new("lost", detail, &[text]));
        }
    }
    for (session, act) in acts().filter(|_| promise.shown_survives) {
        if let Act::Shown { text, .. } = act
            && !kept(text)
        {
            let detail = format!("{text} was delivered to {} and is lost", session.session);
            return Err(Violation::new("unseen", detail, &[text]));
        }
    }
    Ok(())
}

/// Checks that a view that was open to the end has all its messages.
fn check_complete(view: &View, finals: &Finals, texts: &Texts) -> Checked {
    for number in finals.get(view.room).iter().flat_map(|room| &room.set) {
        let message = &texts[*number];
        if view.must_have(message) && view.place_of(*number).is_none() {
            let (name, text) = (view.name(), message.text);
            let detail = format!("{name} is in {} but never received {text}", view.room);
            return Err(Violation::new("missing", detail, &[text, name]));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
