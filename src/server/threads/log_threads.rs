//! The threads of the log: `log-writer`, `log-reader` and `store`.

use std::sync::Arc;

use super::Shell;
use crate::storage::LogEvent;

const REMEDY: &str =
    "if that happens again after a restart, check the disk, or start with an empty data folder";

impl Shell {
    /// The body of `log-writer`.
    pub(super) fn write_log(self: &Arc<Self>) {
        let written = self.log.run_writer(|event| {
            match &event {
                LogEvent::Full(reason) => {
                    log::error!(
                        "cannot write the log, so new messages are refused for now: {reason}"
                    );
                }
                LogEvent::Writable => log::info!("the log can be written again"),
                _ => {}
            }
            self.step(|node, step| {
                step.trace_log(&event);
                node.on_log_event(event);
            });
        });
        if let Err(error) = written {
            // Never retried: a failed sync may have lost data, and a second one could report it as safe.
            self.fail(format!("cannot write the log, so the node stops: {error}; {REMEDY}"));
        }
    }

    /// The body of `store`. SQL takes an unknown time, and neither an ACK nor a snapshot must wait for it.
    pub(super) fn run_store(self: &Arc<Self>) {
        if let Some(store) = &self.log.store {
            store.run(self.threads.stopped(), || self.step(|_, _| ()));
        }
    }

    /// The body of `log-reader`.
    pub(super) fn read_log(self: &Arc<Self>) {
        let stop = self.threads.stopped().clone();
        let read = self.log.run_reader(&stop, |event| {
            self.step(|node, _| node.on_log_event(event));
            self.start_dials();
        });
        if let Err(error) = read {
            self.fail(format!("cannot read the log, so the node stops: {error}; {REMEDY}"));
        }
    }
}
