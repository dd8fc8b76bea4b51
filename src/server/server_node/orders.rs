//! Takes an operator's [`Order`] for the threads that work outside the log, and answers with its progress.

use super::ServerNode;
use crate::domain::content::operation::{Order, Ordered};
use crate::error::RequestError;
use crate::server::core::{Handled, Request};

impl ServerNode {
    pub(super) fn answer_order(&mut self, request: Request, order: Order) -> Handled {
        let core = &self.core;
        let conn = core.conns.get(&request.conn);
        let is_local = conn.is_some_and(|it| it.addr.ip().to_canonical().is_loopback());
        if !(request.is_trusted(core) && (core.config.key.is_some() || is_local)) {
            return Err(RequestError::KeyNeeded.into());
        }
        let progress = self.core.jobs.submit(order, &self.core.settings.stores);
        request.reply(&self.core, &Ordered::new(progress));
        Ok(())
    }
}
