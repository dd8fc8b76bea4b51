//! Lets an operator's request wait while a thread computes its consequences. The operator gets heartbeats meanwhile, as for any request
//! that waits.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Core, Handled, Incoming};
use crate::network::ConnId;
use crate::protocol::content::plan::{Intent, Plan};
use crate::protocol::{Cause, Refusal, Wait};
use crate::server::step::Step;

/// How long a request waits for its plan.
const PLAN_WAIT_MAX: Duration = Duration::from_secs(120);

/// What the thread is to compute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PlanJob {
    Whole(Intent),
    /// Only [`Plan::veto`].
    Veto(Intent),
}

#[derive(Debug)]
enum Stage {
    Queued,
    Running,
    /// `None` if the plan could not be made.
    Done(Option<Box<Plan>>),
}

/// The job for which each connection waits.
#[derive(Debug, Default)]
pub(crate) struct PlanQueue(BTreeMap<ConnId, (PlanJob, Stage)>);

impl Core {
    /// The result of `job`, for which `request` waits. `None` if this server cannot make the plan.
    pub(crate) fn await_plan(&mut self, request: Incoming, job: PlanJob) -> Handled<Option<Plan>> {
        let Some(PlanQueue(queue)) = &mut self.jobs.plans else { return Ok(None) };
        let stage = match queue.remove(&request.conn).filter(|(known, _)| *known == job) {
            Some((_, Stage::Done(plan))) => return Ok(plan.map(|plan| *plan)),
            Some((_, stage)) => stage,
            None => Stage::Queued,
        };
        queue.insert(request.conn, (job, stage));
        let reason = "the consequences are not known yet";
        Err(Refusal::not_ready(reason).after(Wait::Answer(PLAN_WAIT_MAX)))
    }

    /// Refuses `request` if its `intent` would displace a cluster that is found to run. Call it last, because each call checks again.
    pub(crate) fn must_displace_nothing(&mut self, request: Incoming, intent: Intent) -> Handled {
        let plan = self.await_plan(request, PlanJob::Veto(intent))?;
        let Some(reason) = plan.and_then(|plan| plan.veto) else { return Ok(()) };
        let error = Refusal::no_change(reason);
        Err(error.because(Cause::StillRuns))
    }

    /// Takes a queued job, and forgets the jobs of closed connections.
    pub(crate) fn begin_plan(&mut self) -> Option<(ConnId, PlanJob)> {
        let PlanQueue(queue) = self.jobs.plans.as_mut()?;
        queue.retain(|conn, _| self.conns.contains_key(conn));
        let (conn, (job, stage)) =
            queue.iter_mut().find(|(_, (_, stage))| matches!(stage, Stage::Queued))?;
        *stage = Stage::Running;
        Some((*conn, job.clone()))
    }

    /// Stores the result of `job`, and resumes its request.
    pub(crate) fn finish_plan(
        &mut self,
        id: ConnId,
        job: &PlanJob,
        plan: Option<Plan>,
        step: &Step,
    ) {
        if let Some(PlanQueue(queue)) = &mut self.jobs.plans
            && let Some((_, stage)) = queue.get_mut(&id).filter(|(known, _)| known == job)
            && let Some(conn) = self.conns.get_mut(&id)
        {
            *stage = Stage::Done(plan.map(Box::new));
            // The time for the plan does not count towards the request's other time limits.
            (conn.waiting, conn.opened_at) = (None, step.now);
            step.cm.resume(id);
        }
    }
}
