//! The student's n1 among servers that the grader plays. This stages what chance would rarely bring.
//!
//! n1 may time out and raise its term at any moment. So the scripts leave wide gaps between their
//! terms, and never expect a term to last.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

use super::message::{AppendEntries, Body, Entry, Message, Post};
use super::persistence::file_sizes;
use super::steps::{confirms, send, start, status};
use super::{Actor, Run};
use crate::checks::history::{Point, end_of};
use crate::harness::{Outcome, require};

/// A server may open a connection for each message. Then only the latest are kept.
const ACCEPTED_MAX: usize = 32;
/// Shorter than an election timeout, so that a lost answer comes again in the same term.
const REPEAT_INTERVAL: Duration = Duration::from_millis(400);

pub(super) struct Puppets<'a> {
    run: &'a Run,
    /// The proxy records what n1 sends, so nobody reads from their connections.
    listeners: Vec<TcpListener>,
    accepted: RefCell<VecDeque<TcpStream>>,
}

/// An entry with a message of alice. Its time needs more than 32 bits, as a real one does.
pub(super) fn entry(term: u64, seq: u64, text: &str) -> Entry {
    let time = 1_700_000_000_123 + seq.cast_signed();
    Entry { term, post: Some(Post { client: "alice".into(), seq, text: text.into(), time }) }
}

pub(super) fn request_vote(term: u64, (last_log_index, last_log_term): Point) -> Body {
    Body::RequestVote { term, last_log_index, last_log_term }
}

pub(super) fn append_entries(
    term: u64,
    previous: Point,
    entries: &[Entry],
    leader_commit: usize,
) -> Body {
    let ((prev_log_index, prev_log_term), entries) = (previous, entries.to_vec());
    Body::AppendEntries(AppendEntries {
        term,
        prev_log_index,
        prev_log_term,
        entries,
        leader_commit,
    })
}

impl Puppets<'_> {
    pub(super) fn start<'a>(run: &'a Run, cluster: &[&str]) -> Outcome<Puppets<'a>> {
        run.trace.note(format!("the grader plays {}", cluster[1..].join(" ")));
        let listeners = cluster[1..].iter().map(|id| run.listen(id)).collect::<Outcome<_>>()?;
        start(run, &["n1"], cluster).map(|()| Puppets {
            run,
            listeners,
            accepted: RefCell::default(),
        })
    }

    /// All that n1 has sent to a puppet.
    pub(super) fn received(&self, id: &str) -> Vec<Body> {
        let mut accepted = self.accepted.borrow_mut();
        for socket in self.listeners.iter().flat_map(|it| it.incoming().map_while(Result::ok)) {
            accepted.push_front(socket);
            accepted.truncate(ACCEPTED_MAX);
        }
        self.run.trace.sent(|arrow, _| {
            (arrow.from == "n1" && arrow.to == id).then(|| arrow.message.body.clone())
        })
    }

    pub(super) fn tell(&self, id: &str, body: Body) -> Outcome {
        let connection = self.run.connection(id, "n1")?;
        connection.send(&Message { from: id.into(), body });
        Ok(())
    }

    /// Repeats a request until an answer arrives. If its term is new, the answer must have that term:
    /// a later one would only refuse a repeat, after n1 has ignored the request and timed out.
    pub(super) fn ask<T>(
        &self,
        id: &str,
        request: Body,
        pick: impl Fn(Body) -> Option<T>,
    ) -> Outcome<T> {
        let terms = self.run.trace.sent(|it, _| Some((it.from == "n1", it.message.body.term()?)));
        let is_new = terms.iter().all(|(_, term)| Some(*term) < request.term());
        let reached = terms.iter().filter_map(|(is_own, term)| is_own.then_some(*term)).max();
        // An answer from before that term belongs to an earlier request.
        let fits = |body: &Body| {
            if is_new {
                body.term() == request.term()
            } else {
                body.term() >= reached.max(request.term())
            }
        };
        let (earlier, mut due) = (self.received(id).len(), Instant::now());
        self.run.eventually(|| {
            if Instant::now() >= due {
                self.tell(id, request.clone())?;
                due = Instant::now() + REPEAT_INTERVAL;
            }
            let answers = self.received(id).into_iter().skip(earlier);
            let answer = answers.filter(fits).find_map(&pick);
            answer.ok_or(format!(
                "n1 does not answer {id}, or not with the right term. Every request gets an answer."
            ))
        })
    }

    /// Repeats a request of n2 until n1 sends `answer`, and kills n1 at that moment.
    pub(super) fn kill_at(&self, request: Body, answer: Body) -> Outcome {
        let (request, mut due) = (Message { from: "n2".into(), body: request }, Instant::now());
        let connection = self.run.connection("n2", "n1")?;
        self.run.kill_at(
            "n1",
            move |message| message.body == answer,
            || {
                self.received("n2");
                if Instant::now() >= due {
                    connection.send(&request);
                    due = Instant::now() + REPEAT_INTERVAL;
                }
            },
        )
    }

    /// Sends a request of n2 once, cuts the write that it causes at `bytes`, and kills n1.
    ///
    /// An answer does not count, because a program may notice the cut, and no rule covers that.
    pub(super) fn kill_in_write(&self, request: Body, bytes: u64) -> Outcome {
        let (connection, folder) = (self.run.connection("n2", "n1")?, self.run.folder.join("n1"));
        let provoke = || connection.send(&Message { from: "n2".into(), body: request });
        self.run.kill_in_write("n1", bytes, provoke, || file_sizes(&folder).contains(&bytes));
        Ok(())
    }

    /// Asks for a vote. `last` is an index and a term. Returns the answer's term, and the vote.
    pub(super) fn vote(&self, id: &str, term: u64, last: (usize, u64)) -> Outcome<(u64, bool)> {
        self.ask(id, request_vote(term, last), |body| match body {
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
        let request = append_entries(term, previous, entries, leader_commit);
        let (answered, success, index) = self.ask(id, request, |body| match body {
            Body::Appended { term, success, index } => Some((term, success, index)),
            _ => None,
        })?;
        if !success && answered <= term && index >= previous.0.max(1) {
            let complaint = "The index of a refusal must be lower than prev_log_index, or the leader never gets on.";
            self.run.require("2.4", false, complaint)?;
        }
        Ok(success.then_some(index))
    }

    pub(super) fn acknowledge(&self, id: &str, term: u64, index: usize) -> Outcome {
        self.tell(id, Body::Appended { term, success: true, index })
    }

    /// Plays a follower that has `length` of n1's entries, until it is sent the entry `wanted`.
    /// That request gets no answer.
    pub(super) fn follow(&self, id: &str, term: u64, mut length: usize, wanted: usize) -> Outcome {
        let mut answered = 0;
        self.run.eventually(|| {
            for body in self.received(id).into_iter().skip(answered) {
                answered += 1;
                match body {
                    Body::AppendEntries(it) if it.term == term => {
                        let (success, end) = (it.prev_log_index <= length, end_of(&it).0);
                        if success && end >= wanted {
                            return Ok(());
                        }
                        let index = if success { end } else { length };
                        length = length.max(index);
                        self.tell(id, Body::Appended { term, success, index })?;
                    }
                    _ => {}
                }
            }
            Err(format!(
                "{id} has {length} entries, and n1 does not send it those up to index {wanted}."
            ))
        })
    }

    /// Lets alice write to a first leader, and waits until it has sent these followers her entry 2.
    pub(super) fn propose(&self, followers: &[&str], term: u64) -> Outcome<Actor> {
        let alice = send(self.run, "alice", "n1", Body::Post { seq: 1, text: "Hi".into() })?;
        followers.iter().try_for_each(|id| self.follow(id, term, 0, 2)).map(|()| alice)
    }

    /// Lets n1 lead these followers, which acknowledge its no-op and alice's first message.
    pub(super) fn lead(&self, followers: &[&str]) -> Outcome<u64> {
        let term = self.elect(followers)?;
        let alice = self.propose(followers, term)?;
        followers.iter().try_for_each(|id| self.acknowledge(id, term, 2))?;
        confirms(self.run, &alice, "").map(|()| term)
    }

    /// The highest index that n1 has sent to a follower.
    pub(super) fn last_sent(&self, id: &str) -> usize {
        let ends = self.received(id).into_iter().filter_map(|body| match body {
            Body::AppendEntries(request) => Some(end_of(&request).0),
            _ => None,
        });
        ends.max().unwrap_or(0)
    }

    /// The term of each REQUEST_VOTE to n2.
    pub(super) fn campaigns(&self) -> Vec<u64> {
        let requests = self.received("n2").into_iter();
        requests
            .filter(|it| matches!(it, Body::RequestVote { .. }))
            .filter_map(|it| it.term())
            .collect()
    }

    /// Waits until n1 has campaigned, and returns the latest term in which it has.
    pub(super) fn campaign(&self) -> Outcome<u64> {
        self.run.wait("n1 hears of no leader, and does not campaign.", || self.campaigns().pop())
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
