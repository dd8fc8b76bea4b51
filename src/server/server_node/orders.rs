//! Takes an operator's requests for the threads that work outside the log: an [`Order`], or the question for a plan.

use super::ServerNode;
#[cfg(feature = "replicated-log")]
use crate::domain::content::operation::Task;
use crate::domain::content::operation::{Order, Ordered};
use crate::domain::content::plan::{Intent, PlanAnswer};
use crate::error::RequestError;
use crate::server::core::planning::PlanJob;
use crate::server::core::{Handled, Request};

impl ServerNode {
    pub(super) fn answer_order(&mut self, request: Request, order: Order) -> Handled {
        self.must_be_operator(request)?;
        #[cfg(feature = "replicated-log")]
        if let Task::TakeOver { from } = order.task
            && !self.core.jobs.knows(&order)
        {
            self.core.must_displace_nothing(request, Intent::TakeOver { from })?;
        }
        let progress = self.core.jobs.submit(order, &self.core.settings.stores);
        request.reply(&self.core, &Ordered::new(progress));
        Ok(())
    }

    pub(super) fn answer_plan(&mut self, request: Request, intent: Intent) -> Handled {
        self.must_be_operator(request)?;
        let plan = self.core.await_plan(request, PlanJob::Whole(intent))?;
        request.reply(&self.core, &PlanAnswer { plan });
        Ok(())
    }

    fn must_be_operator(&self, request: Request) -> Handled {
        let core = &self.core;
        let conn = core.conns.get(&request.conn);
        let is_local = conn.is_some_and(|conn| conn.addr.ip().to_canonical().is_loopback());
        if !(request.is_trusted(core) && (core.config.key.is_some() || is_local)) {
            return Err(RequestError::KeyNeeded.into());
        }
        Ok(())
    }
}
