//! The thread of a [`Job`]. It steps the job under the node's lock, and starts a short-lived thread for each request.
//! So a job notices a slow service, new settings and the end of its term while a request is under way.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use crossbeam_channel::{Sender, select, unbounded};

use super::Shell;
use super::leader::{Job, TICK, Worker};

/// Speaks the protocol of an outside service for the worker `W`.
pub(super) trait Client<W: Worker>: Send + Sync + 'static {
    fn new(settings: &W::Settings) -> Self;

    /// Blocks until the answer or a timeout.
    fn send(&self, request: &W::Request) -> W::Answer;
}

/// Returns a request to its job when it is dropped, also if its thread could not start.
struct Envelope<W: Worker> {
    request: Option<W::Request>,
    answer: Option<W::Answer>,
    to: Sender<(W::Request, Option<W::Answer>)>,
}

impl<W: Worker> Drop for Envelope<W> {
    fn drop(&mut self) {
        let _ = self.request.take().map(|request| self.to.send((request, self.answer.take())));
    }
}

/// Starts the thread `name`, which runs a job of `W` whenever this server leads.
pub(super) fn start<W, C>(shell: &Arc<Shell>, name: &'static str) -> std::io::Result<()>
where
    W: Worker<Request: Send, Answer: Send> + 'static,
    C: Client<W>,
{
    let own = shell.clone();
    shell.threads.spawn(name, move || {
        while own.threads.wait(TICK) {
            own.with_engine(|engine, core| Job::begin(engine, core))
                .and_then(|job| run::<W, C>(&own, job, name));
        }
    })
}

/// Returns when the job ends or the server stops.
fn run<W, C>(shell: &Shell, mut job: Job<W>, name: &str) -> Option<()>
where
    W: Worker<Request: Send, Answer: Send> + 'static,
    C: Client<W>,
{
    let (client, (to, answers)) = (Arc::new(C::new(&job.settings)), unbounded());
    let cache = shell.with_engine(|engine, _| engine.storage.messages.cache().clone());
    loop {
        let mut random = [0; 16];
        getrandom::fill(&mut random)
            .inspect_err(|error| log::error!("{name} stops: {error}"))
            .ok()?;
        let stepped = cache.patiently(|| {
            shell.step_engine(|engine, core, step| job.step(engine, core, random, step))
        });
        job.unreadable = stepped.err();
        let pause = stepped.unwrap_or(Some(TICK))?;
        for request in job.take_requests() {
            let client = client.clone();
            let mut envelope =
                Envelope::<W> { request: Some(request), answer: None, to: to.clone() };
            let _ = shell.threads.spawn_spare(&format!("{name}-request"), move || {
                // An answer that makes a library panic must not stop one leader after the other.
                let send = || envelope.request.as_ref().map(|request| client.send(request));
                envelope.answer = catch_unwind(AssertUnwindSafe(send)).ok().flatten();
                drop(envelope);
            });
        }
        select! {
            recv(shell.threads.stopped()) -> _ => return None,
            recv(answers) -> first => job.answers.extend(first.into_iter().chain(answers.try_iter())),
            default(pause) => {}
        }
    }
}
