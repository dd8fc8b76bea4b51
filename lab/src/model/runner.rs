//! Plays each history on fresh servers, and shrinks one that fails.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

use crossbeam_channel::{Receiver, TryRecvError};

use super::driver::{CANNOT_RUN, Checked, Driver, Finding};
use super::known::Known;
use super::play::{Ending, Run, play};
use super::story::{Stage, Story};
use super::{clocks, retention, stranger, unread};
use crate::sim::Simulation;
use crate::testkit::process::{PORT_IS_TAKEN, STARTS_MAX};
use crate::torture::team::{Bucket, Store, Team};

pub(super) struct Runner {
    /// Started for the first history that needs it.
    pub(super) bucket: Option<Bucket>,
    /// The flags of a store that takes its place, if any.
    pub(super) own_store: Vec<String>,
    /// Further flags of real servers.
    pub(super) flags: Vec<String>,
    /// The program of the previous release, which then founds the chats of real servers.
    pub(super) previous: Option<PathBuf>,
    pub(super) stop: Receiver<()>,
}

impl Runner {
    fn driver(&mut self, story: &Story) -> Checked<Box<dyn Driver>> {
        if story.stage != Stage::Torture {
            return Ok(Box::new(Simulation::new(story.stage, story.seed)));
        }
        let store = if self.own_store.is_empty() {
            let bucket = self.bucket.take().map_or_else(|| Bucket::start(&self.stop), Ok)?;
            self.bucket.insert(bucket).behind_relay()?
        } else {
            Store::with_flags(self.own_store.clone())
        };
        Ok(Box::new(Team::start(
            store,
            self.flags.clone(),
            self.previous.clone(),
            self.stop.clone(),
        )?))
    }

    /// An error means that the history could not be played. If another program has taken a port, it begins again with new ones.
    pub(super) fn run(&mut self, story: &Story, avoided: &[&Known]) -> Checked<Run> {
        let mut attempts = (0..STARTS_MAX).map(|_| self.run_once(story, avoided));
        let result = attempts.find(|it| !it.as_ref().is_err_and(|it| it.detail == PORT_IS_TAKEN));
        result.unwrap_or_else(|| {
            Err(Finding::new(CANNOT_RUN, "other programs keep taking the ports"))
        })
    }

    fn run_once(&mut self, story: &Story, avoided: &[&Known]) -> Checked<Run> {
        let driver = self.driver(story)?;
        let play = || match story.stage {
            Stage::Stranger => stranger::play(story, driver),
            Stage::Clocks => clocks::play(story, driver),
            Stage::Retention => retention::play(story, driver),
            Stage::Unread | Stage::UnreadSites => unread::play(story, driver),
            _ => play(story, driver, avoided),
        };
        let mut run = catch_unwind(AssertUnwindSafe(play)).unwrap_or_else(|_| Run {
            lines: story.actions.iter().map(|it| (it.clone(), Ending::Unanswered)).collect(),
            tried: story.actions.clone(),
            finding: Some(Finding::new("panic", "its message is on standard error")),
        });
        if self.stop.try_recv() != Err(TryRecvError::Empty) {
            return Err(Finding::new(CANNOT_RUN, "stopped"));
        }
        run.finding.take_if(|it| it.kind.starts_with(CANNOT_RUN)).map_or(Ok(run), Err)
    }

    /// Leaves out halves, quarters and at last single actions of `story`, while its `run` fails in the same way. It plays at most `budget` histories.
    pub(super) fn shrink(
        &mut self,
        story: &mut Story,
        run: &mut Run,
        avoided: &[&Known],
        mut budget: usize,
    ) -> Checked {
        let kind = |run: &Run| run.finding.as_ref().map(|it| it.kind.clone());
        story.actions.clone_from(&run.tried);
        let mut part = story.actions.len().div_ceil(2);
        while part > 0 {
            let before = story.actions.len();
            for begin in (0..before).step_by(part).rev().take(budget) {
                if begin >= story.actions.len() {
                    continue;
                }
                budget -= 1;
                let mut shorter = story.clone();
                shorter.actions.drain(begin..(begin + part).min(story.actions.len()));
                let other = self.run(&shorter, avoided)?;
                if kind(&other) == kind(run) {
                    story.actions.clone_from(&other.tried);
                    *run = other;
                }
            }
            // The loss of one action may have made another one needless.
            if part > 1 || story.actions.len() == before {
                part /= 2;
            }
        }
        Ok(())
    }
}
