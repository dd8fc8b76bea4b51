//! The thread `settings`: gives new [settings](crate::server::replicated_log::settings) to the parts that work outside the node's lock.
//! It starts a `trial` for each change that has to reach a place or the provider first, which may take long.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::Shell;
use crate::domain::Index;
use crate::protocol::content::settings::{Values, is_of_provider, is_of_stores};
use crate::server::replicated_log::settings::{InUse, Trial, Tried, follow, may_be_outdated};
use crate::server::settings::Outside;

const TICK: Duration = Duration::from_millis(100);

#[derive(Clone)]
struct Switcher {
    shell: Arc<Shell>,
    outside: Arc<dyn Outside>,
    /// The end of the log at the start. A change up to there may have given up a place that the snapshot or a flag still names.
    recovered: Index,
}

/// Starts the thread, if the server has flags.
pub(super) fn start(shell: &Arc<Shell>) -> io::Result<()> {
    let found = shell.step_engine(|engine, core, step| {
        follow(engine, core, step);
        Some((core.settings.outside.clone()?, engine.log.last()))
    });
    let Some((outside, recovered)) = found else { return Ok(()) };
    let switcher = Switcher { shell: shell.clone(), outside, recovered };
    switcher.round()?;
    shell.threads.spawn("settings", move || {
        while switcher.shell.threads.wait(TICK) {
            if let Err(error) = switcher.round() {
                switcher.shell.fail(format!("cannot start a thread: {error}"));
            }
        }
        switcher.shell.kept().inspect(|it| it.retire());
    })
}

/// What could be `made` of `values`, and the note of it. A part whose values do not fit each other is turned off.
fn noted<T: Default>(made: Result<T, String>, values: Values) -> (T, InUse) {
    let fault = made.as_ref().err().cloned();
    fault.iter().for_each(|it| log::error!("the chat's settings do not fit this machine's: {it}"));
    (made.unwrap_or_default(), InUse { values: Some(values), fault })
}

/// When each backup of `chat` in `stores` began.
fn ranked_backups(
    stores: &crate::storage::objects::Stores,
    chat: Option<crate::domain::ClusterId>,
) -> Result<Vec<(u64, Option<crate::protocol::content::ancestry::copies::CopyRank>)>, String> {
    use crate::storage::objects::generations::{Backups, Generation};
    let Some((plan, chat)) = stores.backups.as_ref().zip(chat) else { return Ok(Vec::new()) };
    let backups = Backups::new(plan.to.clone(), None);
    let listed = backups.of_cluster(chat).map_err(|error| format!("{}: {error}", plan.to))?;
    let rank_of = |generation: &Generation| backups.manifest(generation).ok()?.rank;
    Ok(listed.iter().map(|generation| (generation.ms(), rank_of(generation))).collect())
}

impl Switcher {
    fn round(&self) -> io::Result<()> {
        let (provider, stores, url, trial) = self.shell.with_engine(|engine, core| {
            let stores = engine.services.settings.new_for_stores();
            let stores = stores.filter(|_| !may_be_outdated(engine, self.recovered));
            let settings = &mut engine.services.settings;
            let trial = settings.trials.iter_mut().find(|it| !it.has_begun).map(|it| {
                it.has_begun = true;
                it.clone()
            });
            (settings.new_for_provider(), stores, core.settings.chat_url.clone(), trial)
        });
        url.inspect(|it| self.shell.web.certify(it));
        if let Some(values) = provider {
            let (provider, in_use) = noted(self.outside.provider(&values), values);
            self.shell.with_engine(|engine, core| {
                core.settings.provider = provider;
                (engine.services.sign_on.jobs, engine.services.sign_on.problem) = (None, None);
            });
            super::sign_on::start(&self.shell)?;
            self.shell.with_engine(|engine, _| engine.services.settings.provider = in_use);
        }
        if let Some(values) = stores {
            let (stores, in_use) = noted(self.outside.stores(&values), values);
            super::files::switch(&self.shell, stores)?;
            self.shell.with_engine(|engine, _| engine.services.settings.stores = in_use);
        }
        let Some(trial) = trial else { return Ok(()) };
        let own = self.clone();
        self.shell.threads.spawn("trial", move || {
            let outcome = own.try_out(&trial);
            own.shell.with_engine(|engine, _| {
                let is_same =
                    |it: &&mut Trial| it.attempt == trial.attempt && it.values == trial.values;
                if let Some(known) = engine.services.settings.trials.iter_mut().find(is_same) {
                    known.outcome = Some(outcome);
                }
            });
        })
    }

    /// Reaches only what would change. So an operator can turn off or tune a service that is down.
    fn try_out(&self, Trial { values, changes, backups_of, .. }: &Trial) -> Result<Tried, String> {
        if changes.iter().any(|it| is_of_provider(it))
            && let Some(settings) = self.outside.provider(values)?
            && changes.iter().any(|it| it.ends_with("-issuer"))
        {
            {
                let outbound = self.shell.with_engine(|_, core| core.settings.outbound.clone());
                let provider = super::sign_on::oidc::Provider::new(settings, &outbound);
                provider.keep_up();
                provider.problem().map_or(Ok(()), Err)?;
            }
        }
        if backups_of.is_some() || changes.iter().any(|it| is_of_stores(it)) {
            let stores = self.outside.stores(values)?;
            if let Some(kept) = self.shell.kept() {
                let doubts = kept.try_out(&self.shell, &stores, changes)?;
                return Ok(Tried { doubts, backups: ranked_backups(&stores, *backups_of)? });
            }
        }
        Ok(Tried::default())
    }
}
