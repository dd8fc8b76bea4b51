//! The threads that talk to the identity provider, which may take long: `provider` keeps its keys fresh, and `sign-on` starts a `verifier`
//! for each login. The engine limits their number.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use super::Shell;
use crate::domain::provider::Verdict;
use crate::server::core::Core;
use crate::server::replicated_log::services::sign_on::{Job, SignOns};
use crate::server::step::Step;
use oidc::Provider;

pub(crate) mod oidc;

/// How often `provider` looks whether something is due.
const TICK: Duration = Duration::from_secs(5);

/// Starts the threads, if the server has a provider. They end when the engine drops its queue of jobs.
pub(super) fn start(shell: &Arc<Shell>) -> std::io::Result<()> {
    let (settings, outbound) = shell
        .with_engine(|_, core| (core.settings.provider.clone(), core.settings.outbound.clone()));
    let Some(settings) = settings else { return Ok(()) };
    let provider = Arc::new(Provider::new(settings, &outbound));
    let (sender, jobs) = crossbeam_channel::unbounded();
    shell.with_sign_ons(|sign_ons, _, _| sign_ons.jobs = Some(sender));
    let (own, watched) = (shell.clone(), Arc::downgrade(&provider));
    shell.threads.spawn("provider", move || {
        while let Some(provider) = watched.upgrade() {
            provider.keep_up();
            drop(provider);
            watched.upgrade().inspect(|it| own.note_problem(it));
            if !own.threads.wait(TICK) {
                break;
            }
        }
    })?;
    let own = shell.clone();
    shell.threads.spawn("sign-on", move || {
        while let Some(job) = own.threads.next(&jobs) {
            own.start_verifier(provider.clone(), job);
        }
    })
}

impl Shell {
    fn with_sign_ons(&self, body: impl FnOnce(&mut SignOns, &mut Core, &Step)) {
        self.step_engine(|engine, core, step| body(&mut engine.services.sign_on, core, step));
    }

    fn start_verifier(self: &Arc<Self>, provider: Arc<Provider>, (number, asked): Job) {
        let failed = || Verdict::Failed("this server cannot check the login now".into());
        let shell = self.clone();
        let started = self.threads.spawn_spare("verifier", move || {
            // A stranger's bytes must not stop the server through a fault in a library.
            let verdict = catch_unwind(AssertUnwindSafe(|| provider.judge(&asked)));
            let verdict = verdict.unwrap_or_else(|_| failed());
            shell.note_problem(&provider);
            shell.with_sign_ons(|it, core, step| it.judged(core, number, verdict, step));
        });
        if started.is_err() {
            self.with_sign_ons(|it, core, step| it.judged(core, number, failed(), step));
        }
    }

    /// Puts the problem of `provider` into the status, and logs a change.
    fn note_problem(&self, provider: &Provider) {
        let (problem, mut former) = (provider.problem(), None);
        self.with_sign_ons(|it, _, _| former = std::mem::replace(&mut it.problem, problem.clone()));
        match &problem {
            _ if problem == former => {}
            Some(problem) => log::warn!("single sign-on does not work: {problem}"),
            None => log::info!("single sign-on works again"),
        }
    }
}
