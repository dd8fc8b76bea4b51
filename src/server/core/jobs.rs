//! The jobs that run outside the node's lock and outside the log: what operators have ordered, and what the workers report.
//!
//! ```text
//!   operator ── Order ──▶ submit          next_order ──▶ a worker's thread
//!            ◀─ Progress ─┘                   finish ◀──┘
//! ```

use super::planning::PlanQueue;
use crate::domain::ClusterId;
use crate::protocol::content::operation::{
    BackupStatus, BucketStatus, DiskStatus, Operation, Order, Ownership, Progress, Skip, Task,
};
use crate::storage::objects::Stores;

/// The most orders that a server remembers.
const ORDERS_MAX: usize = 32;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Jobs {
    /// The running and the finished orders, the oldest first.
    orders: Vec<(Order, Progress)>,
    pub(crate) reports: Reports,
    /// `None` in a node without threads, which makes no plans.
    pub(crate) plans: Option<PlanQueue>,
}

/// What the workers for files and backups last found. [`Operation`] explains the fields.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reports {
    pub(crate) disk: Option<DiskStatus>,
    pub(crate) disk_use: std::collections::BTreeMap<String, u64>,
    pub(crate) discarded: Vec<String>,
    pub(crate) bucket: Option<BucketStatus>,
    pub(crate) bucket_owner: Option<Ownership>,
    pub(crate) backup: Option<BackupStatus>,
    pub(crate) other_chats: Vec<ClusterId>,
    pub(crate) trials: Vec<ClusterId>,
    pub(crate) chats_with_other_key: Vec<ClusterId>,
    pub(crate) replaced_by: Option<ClusterId>,
}

impl Jobs {
    /// Queues a new `order`, unless its task needs a place that `stores` lacks. Returns the progress, also of a repeated order.
    pub(crate) fn submit(&mut self, order: Order, stores: &Stores) -> Progress {
        if let Some((_, progress)) = self.orders.iter().find(|(known, _)| *known == order) {
            return progress.clone();
        }
        let has_place = match order.task {
            Task::BackUp { .. } => stores.backups.is_some(),
            Task::TryWriting | Task::TakeOver { .. } => {
                stores.backups.is_some() || stores.files.is_some()
            }
            Task::Reach { .. } | Task::FreeReserve => true,
        };
        if !has_place {
            return Progress::Skipped(Skip::no_place());
        }
        if self.orders.len() >= ORDERS_MAX {
            let ended = self.orders.iter().position(|(_, progress)| *progress != Progress::Working);
            let Some(ended) = ended else {
                return Progress::Failed(format!("{ORDERS_MAX} orders are waiting already"));
            };
            self.orders.remove(ended);
        }
        self.orders.push((order, Progress::Working));
        Progress::Working
    }

    /// Whether `order` was submitted before.
    pub(crate) fn knows(&self, order: &Order) -> bool {
        self.orders.iter().any(|(known, _)| known == order)
    }

    /// The oldest unfinished order whose task `is_wanted`.
    pub(crate) fn next_order(&self, is_wanted: impl Fn(&Task) -> bool) -> Option<Order> {
        let mut orders = self.orders.iter();
        orders
            .find(|(order, progress)| *progress == Progress::Working && is_wanted(&order.task))
            .map(|(order, _)| order.clone())
    }

    /// Records the `outcome` of `order`.
    pub(crate) fn finish(&mut self, order: &Order, outcome: Progress) {
        if let Some((_, progress)) = self.orders.iter_mut().find(|(known, _)| known == order) {
            *progress = outcome;
        }
    }

    /// The part of STATUS that the workers have reported.
    pub(crate) fn status(&self) -> Operation {
        let reports = self.reports.clone();
        Operation {
            disk: reports.disk,
            disk_use: reports.disk_use,
            discarded: reports.discarded,
            bucket: reports.bucket,
            backup: reports.backup,
            bucket_owner: reports.bucket_owner,
            other_chats: reports.other_chats,
            trials: reports.trials,
            chats_with_other_key: reports.chats_with_other_key,
            replaced_by: reports.replaced_by,
            ..Operation::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reach(id: u32) -> Order {
        Order { id, task: Task::Reach { address: "127.0.0.1:1".into(), greeting: 0 } }
    }

    #[test]
    fn a_repeated_order_runs_once_and_returns_its_outcome() {
        let (mut jobs, stores) = (Jobs::default(), Stores::default());
        for id in [1, 2, 1] {
            assert_eq!(jobs.submit(reach(id), &stores), Progress::Working);
        }
        assert_eq!(jobs.next_order(|_| false), None);
        assert_eq!(jobs.next_order(|_| true), Some(reach(1)));
        jobs.finish(&reach(1), Progress::Done("reached".into()));
        assert_eq!(jobs.submit(reach(1), &stores), Progress::Done("reached".into()));
        assert_eq!(jobs.next_order(|_| true), Some(reach(2)));
    }

    #[test]
    fn an_order_without_a_place_is_skipped() {
        let mut jobs = Jobs::default();
        let backup = Task::BackUp { accepts_loss: false };
        for task in [backup, Task::TryWriting, Task::TakeOver { from: None }] {
            let progress = jobs.submit(Order { id: 1, task }, &Stores::default());
            assert_eq!(progress, Progress::Skipped(Skip::no_place()));
        }
        assert_eq!(jobs.next_order(|_| true), None);
    }

    #[test]
    fn a_full_list_forgets_only_finished_orders() {
        let (mut jobs, stores) = (Jobs::default(), Stores::default());
        for id in 0..ORDERS_MAX as u32 {
            assert_eq!(jobs.submit(reach(id), &stores), Progress::Working);
        }
        assert!(matches!(jobs.submit(reach(100), &stores), Progress::Failed(_)));
        jobs.finish(&reach(5), Progress::Done(String::new()));
        assert_eq!(jobs.submit(reach(100), &stores), Progress::Working);
        assert_eq!(jobs.next_order(|_| true), Some(reach(0)));
    }
}
