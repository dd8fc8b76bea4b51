//! The trace of a running server: its clock, its file, and the pages that watch it.

use std::time::{Instant, SystemTime, UNIX_EPOCH};

use crate::network::Network;
use crate::server::ServerNode;
use crate::server::settings::NodeConfig;
use crate::system::threads::Threads;
use crate::trace::event::{FORMAT, Run};
use crate::trace::live::Outputs;
use crate::trace::live::{Present, Watch};
use crate::trace::network::Traced;
use crate::trace::{TraceFile, Tracer};

/// Traces one server. Timestamps start from the system clock and continue monotonically, so they never jump.
#[derive(Debug)]
pub(super) struct Tracing {
    tracer: Tracer,
    outputs: Outputs,
    run: Run,
    started: Instant,
    started_us: u64,
}

impl Tracing {
    /// Prepares the trace of the server that `config` describes. With a `file`, starts the thread that writes it.
    #[expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the trace")]
    pub(super) fn start(
        config: &NodeConfig,
        file: Option<TraceFile>,
        threads: &Threads,
    ) -> std::io::Result<Self> {
        let file = file.map(|file| {
            let (sink, writer) = file.split();
            threads.spawn("trace-writer", move || writer.run()).map(|()| sink)
        });
        let outputs = Outputs::new(file.transpose()?);
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let started_us = u64::try_from(wall.as_micros()).unwrap_or(u64::MAX);
        let run = Run {
            format: FORMAT,
            life: config.incarnation.to_string(),
            cluster: config.cluster.to_string(),
            design: config.design.to_string(),
            election: votes_apart(config),
            version: env!("CARGO_PKG_VERSION").into(),
            continues: false,
        };
        let (id, life) = (&config.server_id, &config.incarnation);
        let tracer = Tracer::new(id, life, run.clone(), started_us, Box::new(outputs.clone()));
        Ok(Self { tracer, outputs, run, started: Instant::now(), started_us })
    }

    /// This trace, while there is anybody to record for. It can change only during a step, or end.
    pub(super) fn active(&self) -> Option<&Self> {
        self.outputs.is_on().then_some(self)
    }

    /// Records the events of a step.
    pub(super) fn tracer(&self) -> &Tracer {
        &self.tracer
    }

    /// Begins a step at `now`, and returns its traced network.
    pub(super) fn begin<'a>(&'a self, cm: &'a dyn Network, now: Instant) -> Traced<'a> {
        self.tracer.begin(self.time_us(now));
        self.tracer.around(cm)
    }

    /// Ends the trace of a step that began at `now`.
    pub(super) fn end(&self, node: &ServerNode, now: Instant) {
        self.tracer.end(&node.standing());
        self.outputs.renew_view(now, || node.view(now));
    }

    /// Lets one more page watch, perhaps of a stranger. Call it within a step of `node` at `now`. `None` when there are enough pages.
    pub(super) fn watch(
        &self,
        node: &ServerNode,
        now: Instant,
        is_stranger: bool,
    ) -> Option<Watch> {
        let present = Present {
            node: node.server_id.clone(),
            run: self.run.clone(),
            time_us: self.time_us(now),
            standing: node.standing(),
            parties: node.parties(),
        };
        self.outputs.watch(&self.tracer, present, is_stranger)
    }

    /// Writes the last line, after the server has stopped.
    #[expect(clippy::disallowed_methods, reason = "the shell reads the clock for the trace")]
    pub(super) fn stop(&self) {
        self.tracer.stopped(self.time_us(Instant::now()));
        self.outputs.close();
    }

    fn time_us(&self, now: Instant) -> u64 {
        let since = now.saturating_duration_since(self.started).as_micros();
        self.started_us.saturating_add(u64::try_from(since).unwrap_or(u64::MAX))
    }
}

/// The election algorithm, unless the design implies it.
fn votes_apart(config: &NodeConfig) -> String {
    if config.design.elects_by_itself() { String::new() } else { config.election.to_string() }
}
