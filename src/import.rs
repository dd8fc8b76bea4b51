//! `roundtable import`: brings the history of a team from Slack, Mattermost or Roundtable into a running cluster.
//!
//! ```text
//!   export ─▶ slack, mattermost ─▶ records ─▶ plan: names ─▶ spool: by time ─▶ posts: within limits ─▶ link ─▶ any server
//! ```
//!
//! Promise: a second run, or one after an interruption, adds nothing twice. The importer keeps nothing between runs: the
//! [servers](crate::server::chat_state::imports) know what they have.

mod access;
mod archive;
mod emoji;
mod json;
mod link;
pub(crate) mod mattermost;
mod names;
mod plan;
mod posts;
pub(crate) mod records;
mod references;
mod report;
pub(crate) mod roundtable;
pub(crate) mod slack;
mod spool;
#[cfg(any(test, fuzzing))]
pub(crate) mod test_readers;

use std::collections::BTreeSet;

use access::Access;
pub(crate) use link::Link;
use plan::Planner;
use posts::{Revisions, Sender};
use records::{Export, ImportError};
use report::Report;

use crate::domain::ids::Name;
use crate::protocol::content::import::{Fact, ImportItem};

/// The most people and rooms of a request. For each of them, a server checks the rights of all its clients.
const DIRECTORY_ITEMS: usize = 16;

/// The ids in these formats are names, which another chat gives to other people and rooms.
const OTHER_CHAT: &str = "this export has names of an earlier import, but none of its messages, so these may be other people and rooms. \
    If it comes from another chat, add --source NAME. If it comes from the same chat, add --same-chat";

/// What the operator has chosen.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub(crate) struct Options {
    /// Tells the exports of different teams apart, whose ids may be equal.
    pub(crate) source: String,
    /// People who have an account already: the name or id in the export, and that account.
    pub(crate) same: Vec<(String, Name)>,
    /// Whether nothing is changed.
    pub(crate) is_dry: bool,
    /// Whether new messages may reach people whom the export keeps out: see [`access`].
    pub(crate) allows_more_readers: bool,
    /// Whether messages stay that the other chat has deleted since an earlier import.
    pub(crate) keeps_deleted: bool,
    /// Whether the ids of the export are sure to mean the same people as in earlier imports of this `source`.
    pub(crate) is_same_chat: bool,
    /// The time, in milliseconds since 1970. Earlier timers fire at once.
    pub(crate) now_ms: u64,
}

/// What an import is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Reading,
    /// In posts, with the number of files so far.
    Sending(u64),
}

/// Is told how much of a stage is done, and its total.
pub(crate) type Progress<'a> = &'a mut dyn FnMut(Stage, u64, u64);

/// The result of an import.
#[derive(Debug)]
pub(crate) struct Imported {
    pub(crate) report: Report,
    /// The accounts that wait for an invitation, each with its e-mail address, which may be empty.
    pub(crate) waiting: Vec<(Name, String)>,
}

/// Imports `export` through `link`. Before it changes anything, `may_delete` must accept the number of messages that it would delete.
pub(crate) fn run(
    export: &mut dyn Export,
    link: &mut Link,
    options: &Options,
    progress: Progress,
    may_delete: &dyn Fn(usize) -> Result<(), ImportError>,
) -> Result<Imported, ImportError> {
    let mut survey = link.survey()?;
    let access = Access::of(&survey);
    let mut planner = Planner::new(&mut survey, options, progress)?;
    export.read(&mut planner)?;
    let (mut plan, spool) = planner.finish()?;
    let sorted = &spool.sort().map_err(spool_fault)?;
    let mut revisions = Revisions::find(&mut plan, sorted, link)?;
    let has_earlier_posts = plan.unmet.values().any(|count| *count > 0);
    let known = plan.report.known;
    if known.people + known.rooms > 0
        && has_earlier_posts
        && !(revisions.is_continuation || options.is_same_chat)
    {
        return Err(ImportError(OTHER_CHAT.into()));
    }
    if options.keeps_deleted {
        revisions.keep_deleted(&mut plan);
    } else if !options.is_dry && revisions.count_deleted() > 0 {
        may_delete(revisions.count_deleted())?;
    }
    posts::compare(&mut plan, sorted, export, link)?;
    plan.report.rights = access.differences(&plan);
    plan.items.iter().for_each(|item| plan.report.note_extra(item, options.now_ms));
    let timers = plan.items.extract_if(.., |item| matches!(item, ImportItem::Timer(..))).collect();
    plan.report.is_dry = options.is_dry;
    let file_bytes_max = survey.file_bytes_max;
    // First, because the directory may disable a sender or archive a room, and then no edit is taken.
    let real = (!options.is_dry).then_some(&mut *link);
    Sender { plan: &mut plan, sorted, export, link: real, file_bytes_max }.revise(revisions)?;
    if !options.is_dry {
        for few in std::mem::take(&mut plan.items).chunks(DIRECTORY_ITEMS) {
            few.iter().try_for_each(|item| link.push(item.clone()))?;
            link.flush()?;
        }
        let later = Access::of(&link.survey()?);
        plan.report.rights = access.ended_in(&later, &plan);
        if !options.allows_more_readers {
            later.check(&plan, sorted)?;
        }
    }
    (0..sorted.repeated).for_each(|_| plan.report.left_out.add("copies of other messages", ""));
    let real = (!options.is_dry).then_some(&mut *link);
    let mut sender = Sender { plan: &mut plan, sorted, export, link: real, file_bytes_max };
    let sent = emoji::send_all(&mut sender)
        .and_then(|()| sender.send_all(options.now_ms, progress))
        .and_then(|()| sender.send_timers(timers));
    sent.map_err(|error| {
        ImportError(format!("{error}; the same command goes on where this one has stopped"))
    })?;
    let facts: BTreeSet<Fact> = link.survey()?.facts.into_iter().collect();
    let invited = plan.people.into_values().filter_map(|person| person.name.zip(person.email));
    // A dry run has not made the new accounts.
    let has = |name: &Name, can_be_invited| {
        facts.contains(&Fact::Account(name.to_string(), can_be_invited))
    };
    let waits = |(name, _): &(Name, _)| has(name, true) || options.is_dry && !has(name, false);
    let mut waiting: Vec<_> = invited.filter(waits).collect();
    waiting.sort();
    Ok(Imported { report: plan.report, waiting })
}

fn spool_fault(error: std::io::Error) -> ImportError {
    let folder = std::env::temp_dir();
    ImportError(format!(
        "cannot use a temporary file in {}: {error}; TMPDIR names another folder",
        folder.display()
    ))
}
