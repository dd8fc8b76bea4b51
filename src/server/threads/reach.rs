//! The thread `reach`: connects to a machine that is about to join, which so learns that its address is right. A thread of its own, because
//! a name server or a firewall may keep it waiting.

use std::io::{self, Read as _};
use std::time::Duration;

use super::Shell;
use crate::network::health_check::connect;
use crate::protocol::content::operation::{Order, Progress, Task};

/// How often it looks for an order.
pub(super) const INTERVAL: Duration = Duration::from_millis(250);

impl Shell {
    /// A tick of `reach`.
    pub(super) fn reach_machine(&self) {
        let next = self.node.lock().core.jobs.next_order(|task| matches!(task, Task::Reach { .. }));
        let Some(order @ Order { task: Task::Reach { address, greeting }, .. }) = &next else {
            return;
        };
        let progress = match hears(address, *greeting) {
            Ok(true) => Progress::Done(String::new()),
            Ok(false) => Progress::Failed("another program or machine answers there".into()),
            Err(error) => Progress::Failed(error.to_string()),
        };
        self.node.lock().core.jobs.finish(order, progress);
    }
}

fn hears(address: &str, greeting: u32) -> io::Result<bool> {
    let mut heard = [0; 4];
    Ok(connect(address)?.read_exact(&mut heard).is_ok() && heard == greeting.to_be_bytes())
}
