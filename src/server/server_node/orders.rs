//! Takes an operator's requests for the threads that work outside the log: an [`Order`], or the question for a plan.

use super::ServerNode;
use crate::protocol::content::operation::{Order, Ordered, Progress, Task};
use crate::protocol::content::plan::{Intent, PlanAnswer};
use crate::protocol::{Event, Refusal};
use crate::server::core::planning::PlanJob;
use crate::server::core::{Handled, Incoming};

impl ServerNode {
    pub(super) fn answer_order(&mut self, request: Incoming, order: Order) -> Handled {
        self.must_be_operator(request)?;
        let progress = match order.task {
            // The operator repeats an order until it has ended.
            _ if self.must_await_stores(&order) => Progress::Working,
            Task::TakeOver { from } => self.take_over(request, order, from)?,
            _ => self.core.jobs.submit(order, &self.core.settings.stores),
        };
        request.reply(&self.core, Event::Ordered(Ordered::new(progress)));
        Ok(())
    }

    /// Whether `order` is new, and needs the stores that the thread `settings` is about to open.
    fn must_await_stores(&self, order: &Order) -> bool {
        let settings = self.log_engine().map(|engine| &engine.services.settings);
        !matches!(order.task, Task::Reach { .. })
            && !self.core.jobs.knows(order)
            && self.is_ready()
            && self.core.settings.outside.is_some()
            && settings.is_some_and(|settings| settings.new_for_stores().is_some())
    }

    /// The chat takes the place of a relative at once. A worker then takes over the bucket and the backups.
    fn take_over(
        &mut self,
        request: Incoming,
        order: Order,
        from: Option<crate::domain::ClusterId>,
    ) -> Handled<Progress> {
        let core = &mut self.core;
        if !core.jobs.knows(&order) {
            core.must_displace_nothing(request, Intent::TakeOver { from })?;
        }
        let progress = core.jobs.submit(order, &core.settings.stores);
        let Some(from) = from else { return Ok(progress) };
        let is_relative = core.is_related_to(from);
        if is_relative || matches!(progress, Progress::Done(_)) {
            core.take_over_from(from, request.step);
        }
        Ok(match progress {
            Progress::Skipped(_) if is_relative => {
                Progress::Done(format!("this chat has taken the place of {from}"))
            }
            other => other,
        })
    }

    pub(super) fn answer_plan(&mut self, request: Incoming, intent: Intent) -> Handled {
        self.must_be_operator(request)?;
        let plan = self.core.await_plan(request, PlanJob::Whole(intent))?;
        request.reply(&self.core, Event::Plan(PlanAnswer { plan }));
        Ok(())
    }

    fn must_be_operator(&self, request: Incoming) -> Handled {
        if !request.is_of_operator(&self.core) {
            return Err(Refusal::key_needed());
        }
        Ok(())
    }
}
