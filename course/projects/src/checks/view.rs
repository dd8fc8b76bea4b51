//! A server's role, term and log, as far as its messages tell them.

use super::history::{History, Point, end_of};
use super::state::{Cell, State};
use crate::message::{Body, Entry};

/// The page shows this many entries from the end of a log.
const ENTRIES_SHOWN: usize = 64;

#[derive(Default)]
pub(crate) struct View {
    role: &'static str,
    pub(crate) term: u64,
    pub(crate) commit: usize,
    /// The term of each entry.
    terms: Vec<u64>,
    /// A restart can lose anything. So only what the server has said since its start is shown:
    /// a term, and this many entries.
    said_term: Option<u64>,
    said_entries: Option<usize>,
}

impl View {
    pub(crate) fn restart(&mut self) {
        (self.role, self.commit) = ("follower", 0);
        (self.said_term, self.said_entries) = (None, None);
    }

    pub(crate) fn sent(&mut self, id: &str, body: &Body, history: &History) {
        let term = if let Body::Status { term, .. } = body { Some(*term) } else { body.term() };
        self.said_term =
            if matches!(body, Body::Status { .. }) { term } else { term.max(self.said_term) };
        let Some(term) = term.filter(|term| *term >= self.term) else { return };
        if term > self.term {
            (self.term, self.role) = (term, "follower");
        }
        match body {
            Body::RequestVote { last_log_index, last_log_term, .. } if self.role != "leader" => {
                self.role = "candidate";
                self.holds((*last_log_index, *last_log_term), history);
                self.terms.truncate(*last_log_index);
            }
            Body::AppendEntries(request) => {
                (self.role, self.commit) = ("leader", self.commit.max(request.leader_commit));
                self.holds(end_of(request), history);
            }
            Body::InstallSnapshot { snapshot, .. } => {
                (self.role, self.commit) = ("leader", self.commit.max(snapshot.last_index));
                self.holds((snapshot.last_index, snapshot.last_term), history);
            }
            Body::Status { leader: Some(leader), .. } if leader == id => self.role = "leader",
            Body::Appended { success: true, .. } => self.role = "follower",
            _ => {}
        }
    }

    /// The server has this entry, and so all before it.
    pub(crate) fn holds(&mut self, (index, term): Point, history: &History) {
        self.said_entries = self.said_entries.max(Some(index));
        if index > 0
            && self.terms.get(index - 1) != Some(&term)
            && let Some(terms) = history.terms((index, term))
        {
            self.terms = terms;
        }
    }

    pub(crate) fn log<'a>(&self, history: &'a History) -> impl Iterator<Item = &'a Entry> {
        (1..).zip(&self.terms).filter_map(|(index, term)| history.entry((index, *term)))
    }

    pub(crate) fn state(&self, history: &History) -> State {
        let log = self.log(history).take(self.said_entries.unwrap_or(0));
        let State { log, skipped, .. } = state(self.role, self.term, self.commit, log.collect());
        let (term, log) = (self.said_term, self.said_entries.and(log));
        State { role: self.role, term, commit: Some(self.commit), log, skipped, ..State::default() }
    }
}

pub(crate) fn state(role: &'static str, term: u64, commit: usize, log: Vec<&Entry>) -> State {
    let cell = |entry: &&Entry| Cell {
        term: entry.term,
        text: entry.post.as_ref().map_or("no-op".into(), |post| format!("{:.20}", post.text)),
    };
    let skipped = log.len().saturating_sub(ENTRIES_SHOWN);
    let log = Some(log[skipped..].iter().map(cell).collect());
    State { role, term: Some(term), commit: Some(commit), log, skipped, ..State::default() }
}
