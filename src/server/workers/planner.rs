//! The thread `planner`: starts a thread `plan` for each request that waits for its consequences, because [`plans`] asks other clusters.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::Shell;
use crate::client::servers::Servers;
use crate::error::StartError;
use crate::network::listener::dialable;
use crate::network::tls::ClientTls;
use crate::protocol::content::plan::Plan;
use crate::server::core::planning::{PlanJob, PlanQueue};
use crate::server::plans;

const TICK: Duration = Duration::from_millis(100);

/// Starts the thread of the server that listens at `address`.
pub(super) fn start(shell: &Arc<Shell>, address: SocketAddr) -> io::Result<()> {
    shell.with_engine(|_, core| core.jobs.plans = Some(PlanQueue::default()));
    let shared = shell.clone();
    shell.threads.spawn("planner", move || {
        while shared.threads.wait(TICK) {
            let Some((conn, job)) = shared.with_engine(|_, core| core.begin_plan()) else {
                continue;
            };
            let shell = shared.clone();
            let spawned = shared.threads.spawn("plan", move || {
                let plan = compute(&shell, address, &job)
                    .inspect_err(|error| log::warn!("cannot check an operator's command: {error}"));
                shell.step_engine(|_, core, step| core.finish_plan(conn, &job, plan.ok(), step));
            });
            if spawned.is_err() {
                shared
                    .step_engine(|_, core, step| core.close(conn, "no thread for its plan", step));
            }
        }
    })
}

fn compute(shell: &Shell, address: SocketAddr, job: &PlanJob) -> Result<Plan, StartError> {
    let key = shell.with_engine(|_, core| core.config.key.clone());
    let tls = key.as_ref().map(ClientTls::with_key).transpose();
    let tls = tls.map_err(|error| StartError::Other(error.to_string()))?;
    let own = Servers { addresses: vec![dialable(address).to_string()], tls };
    match job {
        PlanJob::Whole(intent) => plans::make(intent, &own),
        PlanJob::Veto(intent) => Ok(Plan { veto: plans::veto(intent, &own)?, ..Plan::default() }),
    }
}
