//! The student's n1 among servers that the grader plays. This stages what chance would rarely bring.
//!
//! n1 may time out and raise its term at any moment. So the scripts leave wide gaps between their
//! terms, and never expect a term to last.

use std::net::TcpListener;

use super::Run;
use super::message::{AppendEntries, Body, Entry, Message, Post};
use super::steps::{start, status};
use crate::harness::{Outcome, require};

pub(super) struct Puppets<'a> {
    run: &'a Run,
    /// They never accept: the system does that, and the proxy records what n1 sends.
    _listeners: Vec<TcpListener>,
}

/// An entry with a message of alice.
pub(super) fn entry(term: u64, seq: u64, text: &str) -> Entry {
    Entry { term, post: Some(Post { client: "alice".into(), seq, text: text.into(), time: 0 }) }
}

impl Puppets<'_> {
    pub(super) fn start<'a>(run: &'a Run, cluster: &[&str]) -> Outcome<Puppets<'a>> {
        run.trace.note(format!("the grader plays {}", cluster[1..].join(" ")));
        let listeners = cluster[1..].iter().map(|id| run.listen(id)).collect::<Outcome<_>>()?;
        start(run, &["n1"], cluster).map(|()| Puppets { run, _listeners: listeners })
    }

    /// All that n1 has sent to a puppet.
    pub(super) fn received(&self, id: &str) -> Vec<Body> {
        let arrows = self.run.trace.arrows().into_iter();
        arrows.filter(|arrow| arrow.to == id).map(|arrow| arrow.message.body).collect()
    }

    pub(super) fn tell(&self, id: &str, body: Body) -> Outcome {
        let connection = self.run.connection(id, "n1")?;
        connection.send(&Message { from: id.into(), body });
        Ok(())
    }

    /// Repeats a request until an answer of its term, or a later one, arrives.
    fn ask<T>(&self, id: &str, request: Body, pick: impl Fn(Body) -> Option<T>) -> Outcome<T> {
        let (earlier, mut polls) = (self.received(id).len(), 0);
        self.run.eventually(|| {
            if polls % 20 == 0 {
                self.tell(id, request.clone())?;
            }
            polls += 1;
            let answers = self.received(id).into_iter().skip(earlier);
            let answer = answers.filter(|body| body.term() >= request.term()).find_map(&pick);
            answer.ok_or(format!(
                "n1 does not answer {id}, or not with a term as high as that of the request."
            ))
        })
    }

    /// Asks for a vote. `last` is an index and a term. Returns the answer's term, and the vote.
    pub(super) fn vote(&self, id: &str, term: u64, last: (usize, u64)) -> Outcome<(u64, bool)> {
        let request = Body::RequestVote { term, last_log_index: last.0, last_log_term: last.1 };
        self.ask(id, request, |body| match body {
            Body::Vote { term, granted } => Some((term, granted)),
            _ => None,
        })
    }

    /// Lets `id` lead `term`. Returns the answer's index if it is a success.
    pub(super) fn append(
        &self,
        id: &str,
        term: u64,
        previous: (usize, u64),
        entries: &[Entry],
        leader_commit: usize,
    ) -> Outcome<Option<usize>> {
        let ((prev_log_index, prev_log_term), entries) = (previous, entries.to_vec());
        let request = AppendEntries { term, prev_log_index, prev_log_term, entries, leader_commit };
        self.ask(id, Body::AppendEntries(request), |body| match body {
            Body::Appended { success, index, .. } => Some(success.then_some(index)),
            _ => None,
        })
    }

    /// Waits until n1 has campaigned, and returns the latest term in which it has.
    pub(super) fn campaign(&self) -> Outcome<u64> {
        self.run.wait("n1 hears of no leader, and does not campaign.", || {
            self.received("n2")
                .iter()
                .rfind(|body| matches!(body, Body::RequestVote { .. }))?
                .term()
        })
    }

    /// Votes for n1 until it leads, and returns its term.
    pub(super) fn elect(&self, voters: &[&str]) -> Outcome<u64> {
        self.run.eventually(|| {
            let vote = Body::Vote { term: self.campaign()?, granted: true };
            voters.iter().try_for_each(|id| self.tell(id, vote.clone()))?;
            let (term, leader) = status(self.run, "n1")?;
            require(
                leader.as_deref() == Some("n1"),
                "n1 has a majority with its own vote, and does not lead.",
            )
            .map(|()| term)
        })
    }
}
