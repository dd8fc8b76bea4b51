//! CERTIFICATE: an operator starts or stops the orders. This also says which names need a certificate.

use crate::domain::{ClusterId, Key};
use crate::protocol::checks::check_id;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::certificate::{AcmeStatus, CertificateRequest, Plan, name_at};
use crate::protocol::content::plan::Intent;
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::certificates::CertificateEntry;
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::replicated_log::commands::{Handler, PLAIN};
use crate::server::replicated_log::pipeline::Answer;
use crate::server::replicated_log::{LogEngine, Step};

pub(crate) const HANDLER: Handler = Handler { answer, ..PLAIN };

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: CertificateRequest,
) -> Handled {
    let (msg, session) = (request.msg, &core.author_of(request)?);
    check_id(msg)?;

    let fault = match &asked {
        _ if cfg!(not(feature = "acme")) => Some("this server was built without the feature acme"),
        _ if core.config.key.is_none() => Some("this cluster has no key"),
        CertificateRequest::Start(plan) => plan.fault(),
        CertificateRequest::Done => Some("this content is an answer; send a request"),
        _ => None,
    };
    if let Some(fault) = fault {
        return Err(Refusal::invalid(fault));
    }
    let cluster = cluster_of(engine, core).filter(|_| core.is_ready());
    let cluster = cluster.ok_or_else(|| not_ready("the server is starting"))?;
    if let CertificateRequest::TakeOver { from } = asked {
        core.must_displace_nothing(request, Intent::TakeOver { from: Some(from) })?;
    }
    let request = Incoming { session, ..request };
    let entry = request.entry(&CertificateEntry::Asked { cluster, request: asked });
    engine.submit_change(core, request, session, entry)
}

fn answer(_: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let id = &answer.entry.message_id;
    if !answer.refuse(core, id, step) {
        core.answer(answer.conn, id, Event::Certificate(CertificateRequest::Done), step);
    }
}

/// With `--recover` the server has the id of the former cluster for a moment.
pub(crate) fn cluster_of(engine: &LogEngine, core: &Core) -> Option<ClusterId> {
    engine.log.cluster_id().filter(|id| Some(*id) != core.config.recover)
}

/// Tells keys of a cluster apart, and reveals nothing of them.
pub(crate) fn mark_of(key: &Key) -> String {
    key.seal("acme mark v1", &[])
}

/// The chat's name, and those of the live servers.
pub(crate) fn wanted(plan: &Plan, core: &Core) -> Vec<String> {
    let mut names: Vec<_> =
        core.live_addresses().iter().filter_map(|it| name_at(&it.address)).collect();
    names.push(plan.domain.clone());
    names.sort_by_key(|it| (*it != plan.domain, it.clone()));
    names.dedup();
    names
}

/// Adds the certificates to `status`.
pub(crate) fn describe(engine: &LogEngine, core: &Core, status: &mut ClusterStatus) {
    let state = &engine.storage.certificates;
    let Some(((plan, owner), key)) = state.plan().zip(core.config.key.as_ref()) else { return };
    let (mark, now_ms) = (mark_of(key), status.clock_ms.unwrap_or_default());
    let own = name_at(&core.config.address);
    let ends = own.iter().chain([&plan.domain]).filter_map(|it| state.held(it, &mark));
    status.certificate_expires_ms =
        ends.map(|it| it.until_ms).min().or(status.certificate_expires_ms);
    status.operation.acme = Some(AcmeStatus {
        domain: plan.domain.clone(),
        directory: plan.directory.clone(),
        left_to: Some(owner).filter(|it| Some(*it) != cluster_of(engine, core)),
        names: wanted(plan, core).into_iter().map(|it| state.status(it, &mark, now_ms)).collect(),
    });
}
