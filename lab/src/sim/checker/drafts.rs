//! Edits, reactions, replies and deletions. Compares the [screens](Screen) at the end with each other, and with the requests:
//!
//! * **former text**: no request is answered with a text whose replacement was acknowledged before the request was sent;
//! * **changed twice**: the log has no change more often than it was requested;
//! * **screens**: the final readers and the users who stayed see the same drafts, texts, edit marks, reactions and threads;
//! * **change lost**: these are the result of the acknowledged requests, in the order of sending. A request without an answer may have
//!   been applied at any later time, or never;
//! * **thread**: a reply is in the thread of the draft that it answers, and a root counts its replies that are not deleted.
//!
//! Only drafts after the last discarded index are compared. A reply whose root is discarded is an ordinary message.

use std::collections::{BTreeMap, BTreeSet};

use super::super::drafts::{Answer, Change, Draft, Drafts, Fate, Screen, Shown};
use super::{Checked, Violation};
use roundtable::domain::Index;

/// The drafts that a screen shows, by index.
type Room = BTreeMap<Index, Shown>;

/// Checks the screens of the final `readers` and of the `users`, each with the name of its owner.
/// The servers have `discarded` the drafts up to an index, perhaps while the readers read.
pub(in crate::sim) fn check(
    drafts: &Drafts,
    readers: &[(&str, &Screen)],
    users: &[(&str, &Screen)],
    discarded: Index,
) -> Checked {
    for (id, draft) in drafts {
        check_served(draft).map_err(named("former text", id))?;
        check_once(draft).map_err(named("changed twice", id))?;
    }
    let Some((reader, first)) = readers.first() else { return Ok(()) };
    let starts =
        readers.iter().chain(users).map(|(_, screen)| screen.starts).fold(discarded, Index::max);
    let room = part_of(first, 0, starts);
    let whole = readers.iter().map(|(name, screen)| (name, screen, 0));
    let parts = users.iter().filter_map(|(name, screen)| Some((name, screen, screen.first?)));
    for (name, screen, from) in whole.chain(parts) {
        compare((name, part_of(screen, from, starts)), (reader, part_of(first, from, starts)))?;
    }
    for (id, draft) in drafts {
        let shown = draft.index.and_then(|index| room.get(&index));
        let is_discarded = starts > 0 && draft.index.is_none_or(|index| index <= starts);
        check_result(draft, shown, is_discarded).map_err(named("change lost", id))?;
        if let Some((index, shown)) = draft.index.zip(shown) {
            check_thread(draft, (index, shown), &room, starts).map_err(named("thread", id))?;
        }
    }
    Ok(())
}

fn named<'a>(invariant: &'static str, id: &'a str) -> impl Fn(String) -> Violation + 'a {
    move |what| Violation::new(invariant, format!("the draft {id} {what}"), &[id])
}

/// The drafts of `screen` from the index `from` on, if those up to `starts` are discarded.
fn part_of(screen: &Screen, from: Index, starts: Index) -> Room {
    let mut room = screen.shown.clone().split_off(&from.max(starts + 1));
    room.values_mut().for_each(|it| _ = it.details.thread.take_if(|root| *root <= starts));
    room
}

fn check_served(draft: &Draft) -> Result<(), String> {
    for (version, asked) in &draft.served {
        let is_earlier = |answer: &Answer| matches!(answer, Answer::Acked(at) if at < asked);
        if draft.edits().skip(*version).any(is_earlier) {
            return Err(format!(
                "was sent in version {version} after a later one was acknowledged"
            ));
        }
    }
    Ok(())
}

fn check_once(draft: &Draft) -> Result<(), String> {
    for change in draft.applied.values() {
        let requests = draft.requested.iter().filter(|(it, _)| it == change).count();
        let at: Vec<_> =
            draft.applied.iter().filter(|(_, it)| *it == change).map(|it| it.0).collect();
        if at.len() > requests {
            return Err(format!("has {change:?} at {at:?}, for {requests} requests"));
        }
    }
    Ok(())
}

fn compare((name, own): (&str, Room), (reader, room): (&str, Room)) -> Checked {
    let mut all = own.iter().chain(&room);
    let Some((index, any)) = all.find(|(index, _)| own.get(index) != room.get(index)) else {
        return Ok(());
    };
    let (own, other) = (own.get(index), room.get(index));
    let detail = format!("at index {index} {name} sees {own:?}, and {reader} {other:?}");
    Err(Violation::new("screens", detail, &[&any.id]))
}

/// Compares a draft as it is `shown` at the end with its requests.
fn check_result(draft: &Draft, shown: Option<&Shown>, is_discarded: bool) -> Result<(), String> {
    let Some(shown) = shown else {
        let must_exist = draft.fate == Fate::Acked && !is_discarded;
        return if must_exist { Err("was acknowledged, and is lost".into()) } else { Ok(()) };
    };
    if draft.fate == Fate::Deleted {
        return Err("was deleted, and is still shown".into());
    }
    if let Some(refused) = draft.requested.iter().find(|it| matches!(it.1, Answer::Refused(_))) {
        return Err(format!("exists, but has {refused:?}"));
    }
    let Shown { version, details, .. } = shown;
    if draft.edits().skip(*version).any(|answer| *answer != Answer::Open) {
        return Err(format!("has version {version}, but a later one was acknowledged"));
    }
    if details.edited_ms.is_some() != (*version > 0) {
        return Err(format!("has version {version}, and was edited at {:?}", details.edited_ms));
    }
    check_reactions(draft, shown)
}

fn check_reactions(draft: &Draft, shown: &Shown) -> Result<(), String> {
    // For each user and emoji: whether the last acknowledged request adds it, and the same for those without an answer.
    let mut possible: BTreeMap<(&str, &str), (bool, BTreeSet<bool>)> = BTreeMap::new();
    for (change, answer) in &draft.requested {
        let (Change::React { by, emoji } | Change::Unreact { by, emoji }) = change else {
            continue;
        };
        let (acked, open) = possible.entry((by, emoji)).or_default();
        let adds = matches!(change, Change::React { .. });
        if *answer == Answer::Open {
            open.insert(adds);
        } else {
            *acked = adds;
        }
    }
    let reactions = shown.details.reactions.iter();
    let given: Vec<(&str, &str)> =
        reactions.flat_map(|it| it.by.iter().map(|by| (by.as_str(), it.emoji.as_str()))).collect();
    for key in given.iter().chain(possible.keys()) {
        let (acked, open) = possible.get(key).cloned().unwrap_or_default();
        let times = given.iter().filter(|it| *it == key).count();
        if times > 1 || (times == 1) != acked && !open.contains(&!acked) {
            return Err(format!("has the reaction {key:?} {times} times"));
        }
    }
    Ok(())
}

fn check_thread(
    draft: &Draft,
    (index, shown): (Index, &Shown),
    room: &Room,
    starts: Index,
) -> Result<(), String> {
    let (thread, root) = (shown.details.thread, draft.answers.map(|(_, root)| root));
    // A reply to a draft that is gone may be an ordinary message. The replies of a discarded root may be roots themselves.
    let is_orphan = draft.answers.is_some_and(|(parent, root)| {
        root <= starts
            || thread.is_none() && !(room.contains_key(&parent) && room.contains_key(&root))
    });
    if thread != root && !is_orphan {
        return Err(format!("is in the thread {thread:?}, not in {root:?}"));
    }
    let replies = room.values().filter(|it| it.details.thread == Some(index)).count();
    if replies != shown.details.replies {
        return Err(format!("has {replies} replies, and counts {}", shown.details.replies));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
