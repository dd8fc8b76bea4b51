//! What the leader's background jobs have in common. A [`Worker`] is a state machine without I/O or a clock:
//!
//! ```text
//!   answers, the state, the time ──▶ Worker ──▶ requests to an outside service
//!                                       └─────▶ entries for the log
//! ```
//!
//! A [`Job`] runs one worker for one term. It ends when this server stops leading or the worker's settings change. Answers that arrive
//! later are dropped, so all that the next leader needs must be in the log.

use std::collections::VecDeque;
use std::mem::take;
use std::time::{Duration, Instant};

use crate::domain::timestamp::not_before;
use crate::domain::{Index, ServerState, Term};
use crate::protocol::Message;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::{Miss, Read};
use crate::server::core::Core;
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::services::Services;
use crate::server::step::Step;

/// The longest time between two steps of a job.
pub(crate) const TICK: Duration = Duration::from_millis(250);
/// The same while the job waits for its entries.
const POLL: Duration = Duration::from_millis(10);

/// See the module.
pub(crate) trait Worker: Sized {
    type Settings: Clone + PartialEq;
    type Request;
    type Answer;

    /// `None` if the job is turned off.
    fn settings(engine: &LogEngine, core: &Core) -> Option<Self::Settings>;

    fn new(settings: Self::Settings) -> Self;

    /// Does a bounded amount of work, because the node is locked. The state then includes all entries of former leaders and of this
    /// worker. After a [`Miss`], the block is loaded and the call is repeated.
    fn advance(&mut self, leader: &mut Leader<Self>) -> Read<()>;

    /// Handles the answer to a `request`. `None`: its thread could not start, or has panicked.
    fn answered(
        &mut self,
        request: Self::Request,
        answer: Option<Self::Answer>,
        leader: &mut Leader<Self>,
    );
}

/// A worker's access to the node during one step.
pub(crate) struct Leader<'a, W: Worker> {
    pub(crate) state: &'a ReplicatedStorage,
    pub(crate) services: &'a mut Services,
    pub(crate) core: &'a Core,
    pub(crate) now: Instant,
    /// The timestamp that an entry gets now.
    pub(crate) now_ms: u64,
    /// Secret random bytes, which differ in each step.
    pub(crate) random: [u8; 16],
    /// The block of the history that could not be loaded after the last step.
    unreadable: Option<Miss>,
    job: &'a mut Output<W>,
}

/// What a worker has asked for.
struct Output<W: Worker> {
    requests: Vec<W::Request>,
    entries: VecDeque<Message>,
    pause: Duration,
}

impl<W: Worker> Leader<'_, W> {
    pub(crate) fn send(&mut self, request: W::Request) {
        self.job.requests.push(request);
    }

    /// Appends `entry` as soon as the log has space. The worker advances again once the entry is applied.
    pub(crate) fn commit(&mut self, entry: Message) {
        self.job.entries.push_back(entry);
    }

    /// Asks for the next step after `pause`, and not only after a [`TICK`].
    pub(crate) fn wake_after(&mut self, pause: Duration) {
        self.job.pause = self.job.pause.min(pause);
    }

    /// Turns the miss of a block that cannot be loaded into `None`, so that the worker can go on with other work.
    pub(crate) fn unless_unreadable<T>(&self, read: Read<T>) -> Read<Option<T>> {
        read.map(Some)
            .or_else(|miss| if Some(miss) == self.unreadable { Ok(None) } else { Err(miss) })
    }
}

/// See the module.
pub(crate) struct Job<W: Worker> {
    pub(crate) worker: W,
    pub(crate) settings: W::Settings,
    /// The requests that were answered since the last step.
    pub(crate) answers: Vec<(W::Request, Option<W::Answer>)>,
    pub(crate) unreadable: Option<Miss>,
    term: Term,
    /// The worker waits until this index is applied.
    awaited: Index,
    output: Output<W>,
}

fn mandate<W: Worker>(engine: &LogEngine, core: &Core) -> Option<(Term, W::Settings)> {
    let term = engine.log.term().filter(|_| engine.log.state() == ServerState::Leader)?;
    Some((term.clone(), W::settings(engine, core)?))
}

impl<W: Worker> Job<W> {
    /// `None` unless this server leads and the job is turned on.
    pub(crate) fn begin(engine: &LogEngine, core: &Core) -> Option<Self> {
        let (term, settings) = mandate::<W>(engine, core)?;
        let output = Output { requests: Vec::new(), entries: VecDeque::new(), pause: TICK };
        let (worker, awaited) = (W::new(settings.clone()), engine.log.last());
        Some(Self {
            worker,
            settings,
            answers: Vec::new(),
            unreadable: None,
            term,
            awaited,
            output,
        })
    }

    /// Returns the pause before the next step, or `None` if the job has ended.
    pub(crate) fn step(
        &mut self,
        engine: &mut LogEngine,
        core: &Core,
        random: [u8; 16],
        step: &Step,
    ) -> Read<Option<Duration>> {
        let is_current = mandate::<W>(engine, core)
            .is_some_and(|(term, settings)| term == self.term && settings == self.settings);
        if !is_current {
            return Ok(None);
        }
        let (step, state) = (&engine.clocks.corrected(step), &engine.storage);
        let (now, now_ms) = (step.now, not_before(state.log_time_ms(), step.wall_ms));
        let (services, unreadable, job) = (&mut engine.services, self.unreadable, &mut self.output);
        let leader = &mut Leader { state, services, core, now, now_ms, random, unreadable, job };
        for (request, answer) in take(&mut self.answers) {
            self.worker.answered(request, answer, leader);
        }
        if leader.job.entries.is_empty() && state.applied() >= self.awaited {
            self.worker.advance(leader)?;
        }
        while let Some(entry) = self.output.entries.front()
            && let Some(index) = engine.appender().append_own(entry.clone(), step)
        {
            self.awaited = index;
            self.output.entries.pop_front();
        }
        let pause = std::mem::replace(&mut self.output.pause, TICK);
        Ok(Some(if engine.storage.applied() < self.awaited { POLL } else { pause }))
    }

    pub(crate) fn take_requests(&mut self) -> Vec<W::Request> {
        take(&mut self.output.requests)
    }
}
