//! How browsers come to trust a machine that is set up: by ordered certificates, by the operator's files, or by the cluster's own authority.

use super::machine::HTTPS_PORT;
use super::{InitArgs, Installation, MachineArgs, not_yet, own_server, patiently};
use crate::cli::certificates::{await_orders, is_shown, send, tell};
use crate::cli::connect::Servers;
use crate::cli::explain::look_as_browser;
use crate::cli::output::say;
use crate::cli::page_link::page_of;
use crate::cli::{compose, warn};
use crate::client::{QueryError, fetch_status};
use crate::domain::Key;
use crate::domain::input::address::TypedAddress;
use crate::error::StartError;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::certificate::{CertificateRequest, Plan, name_at};
use crate::protocol::content::settings::Values;
use crate::server::chat_state::ReplicatedStorage;

/// `args` with what a `domain` implies: the machine's address, and the chat's.
pub(super) fn with_domain(
    args: &InitArgs,
    domain: &str,
    install: &mut Installation,
    key: &Key,
) -> Result<InitArgs, StartError> {
    let mut args = InitArgs { machine: args.machine.under(Some(domain), install), ..args.clone() };
    if !install.is_new() {
        follow_domain(install, key, &args.machine, domain)?;
    }
    args.given
        .imply("chat-url", page_of(&format!("{domain}:{}", args.machine.port(install)), true));
    Ok(args)
}

/// Gives a new machine the name and the port that it needs to answer at the domain of the restored `state`, if that has one.
pub(super) fn follow_restored_domain(
    install: &mut Installation,
    machine: &MachineArgs,
    state: &ReplicatedStorage,
    of_machine: &Values,
) -> Result<(), StartError> {
    let Some((plan, _)) = state.certificates.plan().filter(|_| install.is_new()) else {
        return Ok(());
    };
    let chosen = state.settings.choices().get("chat-url").and_then(|choice| choice.text.as_ref());
    let url =
        chosen.or(of_machine.get("chat-url")).and_then(|url| TypedAddress::parse(&url.0).ok());
    let (id, port) = (install.id()?, url.and_then(|url| url.port).unwrap_or(HTTPS_PORT));
    machine.at_port(&plan.domain, port, install).describe(install)?;
    install.set("id", id.as_str());
    install.check()
}

/// Gives a running server that is alone its address in `domain`, as after a typing error. Others would lose a server that moves.
fn follow_domain(
    install: &mut Installation,
    key: &Key,
    machine: &MachineArgs,
    domain: &str,
) -> Result<(), StartError> {
    let status = own_server(install, key)?.ask(|address, tls| fetch_status(address, "", tls)).ok();
    let is_alone = |it: &ClusterStatus| {
        it.operation.sites.is_none()
            && it.order.iter().all(|it| it.voters.len() + it.learners.len() == 1)
    };
    let Some(status) = status.filter(is_alone) else { return Ok(()) };
    let former = status.operation.acme.map(|it| it.domain);
    if former.as_deref() != Some(domain) {
        // The new address goes into the chat's settings.
        install.unset("chat-url");
    }
    machine.moved(install, former.as_deref(), domain)?.correct(install)
}

/// The end of `init`. Without a `plan` it waits for no order, because a start must work while the certificate authority is down.
/// A machine that `has_moved` waits for the certificate of its new name.
pub(super) fn establish(
    install: &Installation,
    own: &Servers,
    plan: Option<Plan>,
    has_moved: bool,
) -> Result<(), StartError> {
    if let Some(plan) = plan {
        return order(install, own, Some(plan.domain.clone()), &CertificateRequest::Start(plan));
    }
    let status = await_held(own)?;
    if has_moved && status.operation.acme.as_ref().is_some_and(|acme| acme.left_to.is_none()) {
        return order(install, own, None, &CertificateRequest::Retry);
    }
    if status.operation.acme.is_some() {
        say!("");
        tell(&status);
    } else if install.get("tls-cert").is_some() {
        warn_as_browser(own, &status);
        let advice =
            "Each machine that joins needs its certificate, too: add --tls-cert and --tls-key.";
        say!("\n{}", compose::adapted(advice));
    } else {
        say!(
            "\nBrowsers warn until they have the chat's certificate authority. Its page and fingerprint:\n"
        );
        if let Err(error) = crate::cli::authority::run(own) {
            warn(&error.to_string());
        }
        if install.get("authority-for").is_some() {
            return Ok(());
        }
        let setting = if compose::is_used() {
            "ROUNDTABLE_AUTHORITY_FOR=10.0.7.0/24 in .env"
        } else {
            "init --authority-for 10.0.7.0/24"
        };
        say!(
            "\nWhen a machine joins or gets a new address, the certificate authority changes, and people must install it again."
        );
        say!(
            "To avoid that, name the network or domain of all machines in advance, such as: {setting}"
        );
    }
    Ok(())
}

/// The fingerprint of the certificate authority that `servers` offer to browsers, if they answer and offer one.
pub(super) fn fingerprint(servers: &Servers) -> Option<String> {
    // A busy server can miss the timeout. A stopped one refuses each attempt at once.
    (0..3).find_map(|_| servers.ask(crate::cli::authority::fingerprint_at).ok()).flatten()
}

/// Says so if the certificate authority no longer has its `former` fingerprint.
pub(super) fn report_change(former: Option<String>, own: &Servers) {
    if former.is_some_and(|former| fingerprint(own).is_some_and(|present| present != former)) {
        say!(
            "\nThe certificate authority has a NEW fingerprint. Browsers with the former one warn at a new address."
        );
        say!("Send people the new page and fingerprint, from: roundtable invite --authority");
    }
}

/// The end of `join`. `other` is the status of a server that was there before.
pub(super) fn extend(
    install: &Installation,
    own: &Servers,
    other: &ClusterStatus,
) -> Result<(), StartError> {
    if other.operation.acme.is_some() {
        // The chat's name may have led here before this machine ran.
        return order(install, own, None, &CertificateRequest::Retry);
    }
    if install.get("tls-cert").is_some() {
        warn_as_browser(own, &own.ask(|address, tls| fetch_status(address, "", tls))?);
    } else if other.certificate_expires_ms.is_some() {
        warn(&format!(
            "{} has a public certificate, and this machine has none, so browsers warn here. Put --tls-cert and --tls-key into {} and restart it, or let the chat order its own: roundtable certificates start --domain NAME --accept-terms",
            other.node,
            install.edited_file().display()
        ));
    }
    Ok(())
}

/// Waits until the server shows the valid certificates that the chat holds. It loads them a moment after it takes clients.
pub(super) fn await_held(own: &Servers) -> Result<ClusterStatus, QueryError> {
    patiently(|| {
        let status = own.ask(|address, tls| fetch_status(address, "", tls))?;
        let names = status.operation.acme.iter().flat_map(|acme| &acme.names);
        let mut valid = names.filter(|name| name.until_ms > status.clock_ms);
        match valid.find(|name| !is_shown(&own.addresses[0], name)) {
            Some(late) => Err(not_yet(format!(
                "the server runs, but does not show its certificate for {}; see roundtable explain",
                late.name
            ))),
            None => Ok(status),
        }
    })
}

/// Sends `request`, and fails unless `domain` and this machine's name then have their certificates.
fn order(
    install: &Installation,
    own: &Servers,
    domain: Option<String>,
    request: &CertificateRequest,
) -> Result<(), StartError> {
    patiently(|| send(own, request))?;
    let (status, address) = (await_orders(own)?, install.get("advertise").unwrap_or_default());
    let name = name_at(&address);
    if name.is_none() {
        warn(&format!(
            "{address} is no name in the DNS and gets no certificate, so an open page cannot move to this machine"
        ));
    }
    say!("");
    let mut failed = tell(&status);
    failed.retain(|it| [domain.as_deref(), name.as_deref()].contains(&Some(*it)));
    if failed.is_empty() {
        return Ok(());
    }
    Err(StartError::Other(format!(
        "the server runs, but has got no certificate for {}; fix the cause above, and then run: roundtable certificates retry",
        failed.join(" and ")
    )))
}

fn warn_as_browser(own: &Servers, status: &ClusterStatus) {
    for finding in look_as_browser(&[(&own.addresses[0], status)]) {
        warn(&format!("{} {}", finding.what, finding.remedy.unwrap_or_default()));
    }
}
