//! Orders and renews the cluster's certificates through ACME.
//!
//! The leader's [`Orderer`] chooses the next name and runs one [attempt](order) at a time. It also asks for [renewal] information.
//! The [`client`] signs and sends its requests.
//! On each server, the thread `acme-tls` passes the replicated certificates and challenges to TLS.

use std::sync::Arc;

use super::leader::{Leader, TICK, Worker};
use super::{Shell, carrier};
use crate::domain::Key;
use crate::domain::outbound::Outbound;
use crate::network::http_client::Failure;
use crate::network::tls::ordered::Shown;
use crate::protocol::content::certificate::Plan;
use crate::server::chat_state::certificates::Certificates;
use crate::server::chat_state::store::Read;
use crate::server::core::Core;
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::services::certificates::{cluster_of, mark_of, wanted};
use order::Attempt;
pub(crate) use order::{Request, Resource};

mod client;
mod order;
mod renewal;

/// Starts both threads, if the server has a key.
pub(super) fn start(shell: &Arc<Shell>) -> std::io::Result<()> {
    let key = shell.with_engine(|_, core| core.config.key.clone());
    let Some((key, tls)) = key.zip(shell.cm.accepted_tls().cloned()) else { return Ok(()) };
    let (mut known, mark) = (Certificates::default(), mark_of(&key));
    shell.spawn_ticker("acme-tls", TICK, move |shell| {
        let changed = shell.with_engine(|engine, _| {
            Some(&engine.storage.certificates).filter(|state| **state != known).cloned()
        });
        let Some(changed) = changed else { return };
        known = changed;
        let names = known.names().map(|(name, challenge)| {
            let issued = known.held(name, &mark).map(|held| (&*held.chain, &*held.salt));
            Shown { name, issued, challenge }
        });
        tls.ordered().show(&key, names);
    })?;
    carrier::start::<Orderer, client::AcmeClient>(shell, "acme")
}

#[derive(Clone, PartialEq)]
pub(crate) struct AcmeSettings {
    plan: Plan,
    key: Key,
    outbound: Outbound,
}

/// See the module.
pub(crate) struct Orderer {
    settings: AcmeSettings,
    attempt: Option<Attempt>,
    inquiries: renewal::Inquiries,
}

impl Worker for Orderer {
    type Settings = AcmeSettings;
    type Request = Request;
    type Answer = Result<Resource, Failure>;

    fn settings(engine: &LogEngine, core: &Core) -> Option<AcmeSettings> {
        let (plan, owner) = engine.storage.certificates.plan()?;
        let key = core.config.key.clone().filter(|_| cluster_of(engine, core) == Some(owner))?;
        Some(AcmeSettings { plan: plan.clone(), key, outbound: core.settings.outbound.clone() })
    }

    fn new(settings: AcmeSettings) -> Self {
        Self { settings, attempt: None, inquiries: renewal::Inquiries::default() }
    }

    fn advance(&mut self, leader: &mut Leader<Self>) -> Read<()> {
        if let Some(attempt) = &mut self.attempt {
            attempt.send_when_due(leader);
            return Ok(());
        }
        let (mark, now_ms) = (mark_of(&self.settings.key), leader.now_ms);
        let due_ms = |name: &String| leader.state.certificates.due_ms(name, &mark, now_ms);
        let names = wanted(&self.settings.plan, leader.core);
        let next =
            names.iter().min_by_key(|name| due_ms(name)).filter(|name| due_ms(name) <= now_ms);
        match next {
            Some(name) => {
                let warning = self.inquiries.warning(name);
                self.attempt = Some(Attempt::begin(warning, name.clone(), &self.settings, leader));
            }
            None => self.inquiries.send_next(names, &mark, leader),
        }
        Ok(())
    }

    fn answered(
        &mut self,
        request: Request,
        answer: Option<Self::Answer>,
        leader: &mut Leader<Self>,
    ) {
        let answer =
            answer.unwrap_or_else(|| Err(Failure::temporary("the request has had no result")));
        if let Request::RenewalInfo { name, held } = request {
            return self.inquiries.answered(name, held.salt, answer, leader);
        }
        self.attempt =
            self.attempt.take().and_then(|attempt| attempt.answered(request, answer, leader));
    }
}
