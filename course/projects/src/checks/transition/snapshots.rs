//! The rules for snapshots.
//!
//! The referee checks each saved snapshot, and puts the committed entries back in its place. So
//! all other rules see a whole log. `refine` then names the rule of stage 7 that lies behind their breach.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::chat;
use super::{PREVIOUS, Role, Server, Transition, UP_TO_DATE, is_replication};
use crate::checks::Event;
use crate::checks::lines::Saved;
use crate::checks::safety::reads::LATEST;
use crate::checks::safety::snapshots::{CLIENTS, KEEP, TAKE};
use crate::checks::safety::{LOG_MATCHING, SAVE_FIRST, Safety, Verdict};
use crate::checks::{Breach, Rule};
use crate::message::{Body, Message, Snapshot};

pub(crate) const LOAD: Rule = Rule(7, 4, "a restart begins at the snapshot");
const LAST_ENTRY: Rule = Rule(7, 5, "the snapshot stands for its last entry");
const SEND: Rule = Rule(7, 6, "a leader sends its snapshot");
const INSTALL: Rule = Rule(7, 7, "installing a snapshot");
const OVERLAP: Rule = Rule(7, 8, "a request may begin inside the snapshot");

fn is_install(event: &Event) -> bool {
    matches!(event, Event::Message(message, _) if matches!(message.body, Body::InstallSnapshot { .. }))
}

/// The new value of [`Server::origin`]. A snapshot of the server's own shows that its chat is right.
pub(crate) fn origin(before: &Server, event: &Event, after: &Server) -> Option<Rule> {
    match event {
        Event::Restart if before.saved.compacted() > 0 => Some(LOAD),
        _ if after.saved.compacted() == before.saved.compacted() => before.origin,
        _ => is_install(event).then_some(INSTALL),
    }
}

/// A wrong chat is blamed on the snapshot from which it comes.
fn blame_origin(breach: Breach<Message>, origin: Option<Rule>) -> Breach<Message> {
    let of_chat = [KEEP, CLIENTS, LATEST, chat::APPLY, chat::READ, chat::REPEAT, chat::POSITION];
    let Some(rule) = origin.filter(|_| breach.rule.is_some_and(|rule| of_chat.contains(&rule)))
    else {
        return breach;
    };
    let source = if rule == LOAD { "loaded at its restart" } else { "installed" };
    let text = format!("{} Its chat goes back to a snapshot that it has {source}.", breach.text);
    Breach { rule: Some(rule), text, ..breach }
}

/// Checks the snapshot that a server has just saved, and returns the same server with its whole log.
pub(crate) fn expand(
    mut after: Server,
    before: &Server,
    event: &Event,
    safety: &Safety,
) -> Result<Server, Breach<Message>> {
    if Rc::ptr_eq(&after.saved, &before.saved) {
        return Ok(after);
    }
    let (mut save, commit) = (Saved::clone(&after.saved), after.commit);
    let (id, index, earlier) = (before.id, save.compacted(), before.saved.compacted());
    let rule = if is_install(event) { INSTALL } else { TAKE };
    rule.require(index >= earlier, || {
        format!("{id} saves a snapshot up to index {index}, and had one up to {earlier}. Each `save` is the whole state.")
    })?;
    save.snapshot.take_if(|_| index == 0);
    if let Some(snapshot) = &save.snapshot
        && save.snapshot != before.saved.snapshot
    {
        rule.require(index <= commit, || {
            format!("{id} saves a snapshot up to index {index}, and has the commit index {commit}.")
        })?;
        safety.commits(id, save.term, commit)?;
        safety.check_snapshot(id, snapshot).map_err(|breach| match rule {
            INSTALL => Breach { rule: Some(rule), ..breach },
            _ if index == earlier => Breach {
                rule: Some(rule),
                text: format!(
                    "{} The snapshot has changed since it was saved. Copy the chat into it.",
                    breach.text
                ),
                ..breach
            },
            _ => blame_origin(breach, before.origin),
        })?;
    }
    save.log.splice(..0, safety.history.prefix(index).unwrap_or_default());
    (after.saved, after.restored) = (Rc::new(save), index);
    Ok(after)
}

impl Transition<'_> {
    pub(crate) fn check_install(&self, leader: &str, term: u64, snapshot: &Snapshot) -> Verdict {
        let Some((place, &Body::Appended { success, index, .. })) = self.answer(leader) else {
            return self.require(INSTALL, false, "does not answer INSTALL_SNAPSHOT with APPENDED.");
        };
        let (old, last) = (&self.before.saved, snapshot.last_index);
        let is_stale = term < old.term;
        let (is_right, text) = if is_stale {
            (!success, "accepts the snapshot of an old term.")
        } else {
            (success && index == last, "must answer a snapshot with success and its `last_index`.")
        };
        self.require(INSTALL, is_right, text).map_err(|breach| breach.by(place))?;
        let (new, commit) = (&self.after.saved, self.after.commit);
        if is_stale || last <= self.before.commit {
            let is_unchanged = new.log == old.log && commit == self.before.commit;
            return self.require(
                INSTALL,
                is_unchanged,
                "must not change its log for this snapshot.",
            );
        }
        self.require(
            INSTALL,
            commit == last,
            &format!("has the commit index {commit}, not {last}."),
        )?;
        if old.term_at(last) == Some(snapshot.last_term) {
            let text = "has the snapshot's last entry, and must keep exactly the entries after it.";
            return self.require(INSTALL, new.log == old.log, text);
        }
        let text = "acknowledges the snapshot. Its log does not continue that, so it must save the snapshot and an empty log.";
        self.require(INSTALL, new.compacted() == last && new.log.len() == last, text)
            .map_err(|breach| breach.by(place))
    }

    pub(crate) fn check_compaction(&self) -> Verdict {
        let (Some(keep), Server { saved, commit, role, .. }) = (self.keep, self.after) else {
            return Ok(());
        };
        let applied = commit.saturating_sub(saved.compacted());
        let text = format!(
            "has saved no snapshot of its last {applied} applied entries, and `keep` is {keep}."
        );
        self.require(TAKE, applied < keep, &text)?;
        if *role == Role::Leader && matches!(self.event, Event::Tick(101..)) {
            let served: BTreeSet<_> = self
                .sent
                .iter()
                .filter(|(_, body)| is_replication(body))
                .map(|(to, _)| to)
                .collect();
            let text =
                "does not send each follower APPEND_ENTRIES or INSTALL_SNAPSHOT every 100 ms.";
            self.require(SEND, served.len() + 1 >= self.size, text)?;
        }
        Ok(())
    }

    /// If the snapshot bears on a breach of an earlier stage's rule, the mistake is in the newer code.
    pub(crate) fn refine(&self, breach: Breach<Message>) -> Breach<Message> {
        let (old, new) = (&self.before.saved, &self.after.saved);
        let Some(rule) = breach.rule.filter(|_| new.compacted() > 0) else { return breach };
        let previous = |body: Option<&Body>| match body {
            Some(Body::AppendEntries(request)) => Some(request.prev_log_index),
            _ => None,
        };
        let sent = previous(breach.culprit.map(|place| &self.sent[place].1));
        let (received, is_about_log) =
            (previous(self.request()), [LOG_MATCHING, PREVIOUS, SAVE_FIRST].contains(&rule));
        let cause = if is_install(self.event) && rule.0 < 6 {
            INSTALL
        } else if rule == UP_TO_DATE && new.log.len() == new.compacted() {
            LAST_ENTRY
        } else if !is_about_log {
            return blame_origin(breach, self.after.origin);
        } else if received.is_some_and(|index| index < old.compacted()) {
            OVERLAP
        } else if rule != PREVIOUS && new.compacted() > old.compacted() {
            TAKE
        } else if sent.is_some_and(|index| index < new.compacted()) {
            SEND
        } else if sent == Some(new.compacted())
            || rule == PREVIOUS && received == Some(old.compacted())
        {
            LAST_ENTRY
        } else {
            rule
        };
        Breach { rule: Some(cause), ..breach }
    }
}
