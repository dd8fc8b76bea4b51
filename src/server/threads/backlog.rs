//! The thread `backlog`: continues work that did not fit into a step, such as sending history or applying log entries.
//!
//! A step sends only a limited portion of the history (see `replay`), and after a start it applies only a portion of
//! the log. This thread continues with further steps at once. Between two of them other threads can take the lock, and
//! the bytes of the last one are written.

use std::sync::Arc;

use super::Shell;

impl Shell {
    /// The body of `backlog`. If there is still more to do, the step wakes it again.
    pub(super) fn send_backlog(self: &Arc<Self>) {
        while self.threads.next(&self.backlog.1).is_some() {
            self.step(|_, _| ());
        }
    }
}
