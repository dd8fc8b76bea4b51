//! `roundtable certificates`: starts, lists, retries, renews and stops the cluster's orders through ACME.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock: waiting has a deadline")]

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use super::args::{ConnectArgs, Format};
use super::connect::{Servers, named_cluster};
use super::consequences::Consent;
use super::output::{json_line, note, say, show};
use super::page_link::page_of;
use super::render::local;
use super::settings::Chat;
use super::{Outcome, warn};
use crate::client::explain::certificates::{failed_order, span};
use crate::client::status_query::ask;
use crate::client::{QueryError, fetch_status};
use crate::config::options::choice;
use crate::domain::ClusterId;
use crate::domain::SecretText;
use crate::domain::input::address::TypedAddress;
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::network::tls::inspection::inspect;
use crate::protocol::Request;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::certificate::{
    CertificateRequest, NameStatus, PEM_BYTES_MAX, Plan, public_name,
};
use crate::system::text::read_text;

const HEADING: &str = "Public certificates";
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
/// No public certificate authority issues for these domains.
const RESERVED: &str = "test example invalid localhost local internal lan home corp arpa example.org example.com example.net";
/// How long a command waits for the orders.
const PATIENCE: Duration = Duration::from_secs(180);
const LOOK: Duration = Duration::from_millis(200);

// A doc comment would become the description of each command.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct DomainArgs {
    /// The chat's name in the DNS. The servers get and renew certificates for it and for their own names, on port 443
    #[arg(long, value_name = "NAME", value_parser = domain, help_heading = HEADING)]
    domain: Option<String>,
    /// Accept the terms of the certificate authority
    #[arg(long, requires = "domain", help_heading = HEADING)]
    accept_terms: bool,
    /// ACME directory of the certificate authority [default: that of Let's Encrypt]
    #[arg(long, value_name = "URL", help_heading = HEADING)]
    acme_directory: Option<String>,
    /// Certificates (PEM) of the authorities to trust for that directory [default: those that the system trusts]
    #[arg(long, value_name = "FILE", requires = "acme_directory", help_heading = HEADING)]
    acme_ca: Option<PathBuf>,
}

/// Parses `--domain`, which may be copied from a browser.
pub(crate) fn domain(text: &str) -> Result<String, &'static str> {
    let typed =
        TypedAddress::parse(text).ok().filter(|it| matches!(it.port, None | Some(80 | 443)));
    typed
        .and_then(|it| public_name(&it.host))
        .ok_or("give one name such as chat.example.org, without a port")
}

impl DomainArgs {
    /// Checks the flags. `None` without `--domain`.
    pub(super) fn plan(&self) -> Result<Option<Plan>, StartError> {
        let refuse = |problem: &str| Err(StartError::Usage(problem.into()));
        let other = self.acme_directory.as_deref().map(str::trim);
        let Some(domain) = self.domain.clone() else {
            return other.map_or(Ok(None), |_| refuse("--acme-directory needs --domain"));
        };
        if cfg!(not(feature = "acme")) {
            return refuse("this program was built without the feature acme");
        }
        if !self.accept_terms {
            let terms = other.unwrap_or("Let's Encrypt (https://letsencrypt.org/repository/)");
            return refuse(&format!(
                "--domain orders certificates from {terms}; read its terms, and add --accept-terms"
            ));
        }
        let is_within = |end| format!(".{domain}").ends_with(&format!(".{end}"));
        if other.is_none() && RESERVED.split(' ').any(is_within) {
            return refuse(&format!(
                "{domain} is no public name; on a private network use --chat-url in place of --domain, or name your own --acme-directory"
            ));
        }
        let plan =
            Plan { domain, directory: other.unwrap_or(LETS_ENCRYPT).into(), roots: self.roots()? };
        plan.fault().map_or(Ok(Some(plan)), refuse)
    }

    fn roots(&self) -> Result<Option<String>, StartError> {
        let Some(path) = &self.acme_ca else { return Ok(None) };
        let problem = match read_text(path, PEM_BYTES_MAX as u64) {
            Err(error) => error.to_string(),
            Ok(text) if text.contains("PRIVATE KEY") => "it has a private key".into(),
            Ok(text) if CertificateDer::from_pem_slice(text.as_bytes()).is_ok() => {
                return Ok(Some(text));
            }
            Ok(_) => "it has no certificate in PEM".into(),
        };
        Err(StartError::Usage(format!("--acme-ca {}: {problem}", path.display())))
    }
}

/// The options of `roundtable certificates`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct CertificatesArgs {
    #[command(subcommand)]
    pub(super) what: Option<Action>,
    /// Output format of the list: text or json
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true, global = true)]
    format: Format,
    #[command(flatten)]
    pub(super) connect: ConnectArgs,
}

#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum Action {
    /// Show when each certificate expires and is renewed, or why its order has failed
    List,
    /// Let a running chat order its certificates, or change its name or certificate authority
    Start(DomainArgs),
    /// Repeat the failed orders now, and wait for them
    Retry,
    /// Replace all certificates now, for example after a revocation, and wait for the new ones
    Renew,
    /// Stop ordering and using these certificates
    Stop(Consent),
}

pub(super) fn run(args: &CertificatesArgs) -> Result<Outcome, StartError> {
    let request = match &args.what {
        None | Some(Action::List) => None,
        Some(Action::Retry) => Some(CertificateRequest::Retry),
        Some(Action::Renew) => Some(CertificateRequest::Renew),
        Some(Action::Stop(_)) => Some(CertificateRequest::Stop),
        Some(Action::Start(flags)) => {
            let missing = || StartError::Usage("name the chat: --domain NAME".into());
            Some(CertificateRequest::Start(flags.plan()?.ok_or_else(missing)?))
        }
    };
    let (servers, mut status) = find(&args.connect)?;
    match (&request, &status.operation.acme) {
        (Some(CertificateRequest::Stop), Some(_)) => {
            send(&servers, &CertificateRequest::Stop)?;
            say!(
                "The chat orders no more. Browsers get the certificate in --tls-cert, or else one of the cluster's own authority."
            );
            return Ok(Outcome::Done);
        }
        (Some(request @ CertificateRequest::Start(_)), _) | (Some(request), Some(_)) => {
            send(&servers, request)?;
            status = await_orders(&servers)?;
        }
        _ => {}
    }
    if request.is_none() && args.format == Format::Json {
        return Ok(print_json(&status));
    }
    let failed = tell(&status);
    // Only a name with a certificate, so that a mistyped name locks nobody out.
    let has_certificate = status.operation.acme.iter().any(|acme| !failed.contains(&&*acme.domain));
    match (new_chat_url(&status).filter(|_| has_certificate), request) {
        (Some(url), Some(CertificateRequest::Start(_))) => {
            let wanted = [("chat-url".into(), Some(SecretText(url)))].into();
            Chat::find(servers, None)?.change(wanted, Consent::default(), Format::Text)?;
        }
        (Some(url), _) => {
            say!("To let people use that name: roundtable settings set chat-url {}", visible(&url));
        }
        (None, _) => {}
    }
    Ok(if failed.is_empty() { Outcome::Done } else { Outcome::Failed })
}

/// Prints a line for each name. Like the text, it fails if an order has not succeeded.
fn print_json(status: &ClusterStatus) -> Outcome {
    let Some(acme) = &status.operation.acme else { return Outcome::Done };
    acme.names.iter().for_each(|name| show!("{}", json_line(name)));
    let has_failed = |name: &NameStatus| name.fault.is_some() || name.until_ms <= status.clock_ms;
    if acme.left_to.is_none() && acme.names.iter().any(has_failed) {
        Outcome::Failed
    } else {
        Outcome::Done
    }
}

/// The chat's address under its domain, unless it has one there.
fn new_chat_url(status: &ClusterStatus) -> Option<String> {
    let domain = &status.operation.acme.as_ref()?.domain;
    let present = status.operation.chat_url.as_ref().and_then(|it| TypedAddress::parse(it).ok());
    let (_, port) = status.servers.first()?.address.rsplit_once(':')?;
    let is_new = present.is_none_or(|it| !it.host.eq_ignore_ascii_case(domain));
    is_new.then(|| page_of(&format!("{domain}:{port}"), true))
}

fn find(connect: &ConnectArgs) -> Result<(Servers, ClusterStatus), StartError> {
    let servers = Servers::find(connect)?;
    let status = servers.ask(|address, tls| fetch_status(address, "", tls))?;
    if named_cluster(connect).is_some_and(|name| name != status.cluster) {
        return Err(StartError::Other(format!(
            "{} is in the cluster {}",
            status.node, status.cluster
        )));
    }
    Ok((servers, status))
}

pub(super) fn send(servers: &Servers, request: &CertificateRequest) -> Result<(), QueryError> {
    let msg = Request::Certificate(request.clone()).with_id("certificate");
    servers.ask(|address, tls| ask::<CertificateRequest>(address, &msg, tls)).map(drop)
}

/// Lets the chat of `servers` order in place of the chat `from`. Returns whether that was its owner.
pub(super) fn take_over(servers: &Servers, from: ClusterId) -> Result<bool, QueryError> {
    let acme = servers.ask(|address, tls| fetch_status(address, "", tls))?.operation.acme;
    let Some(acme) = acme.filter(|it| it.left_to == Some(from)) else { return Ok(false) };
    send(servers, &CertificateRequest::TakeOver { from })?;
    say!("this chat now orders the certificates of {}", visible(&acme.domain));
    Ok(true)
}

/// Waits until each name has had its due attempt, and the server shows what it has got.
pub(super) fn await_orders(servers: &Servers) -> Result<ClusterStatus, QueryError> {
    let (began, mut has_told, mut done) = (Instant::now(), false, BTreeSet::new());
    loop {
        let (status, is_done) = servers.ask(|address, tls| {
            let status = fetch_status(address, "", tls)?;
            let is_done = status.operation.acme.as_ref().is_none_or(|acme| {
                for it in
                    acme.names.iter().filter(|it| acme.left_to.is_some() || it.next_ms.is_some())
                {
                    if !done.contains(&it.name) && is_shown(address, it) {
                        done.insert(it.name.clone());
                    }
                }
                acme.names.iter().all(|it| done.contains(&it.name))
            });
            Ok((status, is_done))
        })?;
        if is_done || began.elapsed() > PATIENCE {
            return Ok(status);
        }
        if !std::mem::replace(&mut has_told, true) {
            note!("Waiting for the certificates …");
        }
        std::thread::sleep(LOOK);
    }
}

/// Whether the server at `address` shows browsers the certificate that the chat holds for `name`, if it holds one.
pub(super) fn is_shown(address: &str, name: &NameStatus) -> bool {
    name.until_ms
        .is_none_or(|ms| inspect(address, &name.name).is_ok_and(|sight| sight.valid.end == ms))
}

/// Prints the state of each name. Returns those whose order has not succeeded.
pub(super) fn tell(status: &ClusterStatus) -> Vec<&str> {
    let Some(acme) = &status.operation.acme else {
        say!(
            "This chat orders no certificates. To begin: roundtable certificates start --domain NAME"
        );
        return Vec::new();
    };
    let (now_ms, mut failed) = (status.clock_ms.unwrap_or_default(), Vec::new());
    say!("Certificates from {}:", visible(&acme.directory));
    for it in &acme.names {
        let until = it.until_ms.filter(|ms| *ms > now_ms).map(local);
        let valid =
            until.as_ref().map(|it| it.strftime("is valid until %Y-%m-%d %H:%M").to_string());
        let line = format!("  {} {}", visible(&it.name), valid.as_deref().unwrap_or("has none"));
        if acme.left_to.is_some() {
            say!("{line}");
            continue;
        }
        match it.next_ms {
            Some(ms) => say!("{line}; the next order is in {}", span(ms.saturating_sub(now_ms))),
            None => say!("{line}; an order is due or running"),
        }
        if let Some(finding) = failed_order(it, now_ms) {
            warn(&format!("{}\n{}", finding.what, finding.remedy.unwrap_or_default()));
        }
        failed.extend((it.fault.is_some() || until.is_none()).then_some(&*it.name));
    }
    if let Some(id) = acme.left_to {
        say!(
            "This chat was restored, so it orders nothing. If the old one is gone for good: roundtable backups take-over {id}"
        );
    }
    failed
}

#[cfg(all(test, feature = "acme"))]
mod tests {
    use super::*;

    #[test]
    fn lets_encrypt_needs_its_terms_accepted_and_a_public_name() {
        let plan = |name, accept_terms| {
            let domain = domain(name).ok();
            DomainArgs { domain, accept_terms, acme_directory: None, acme_ca: None }.plan()
        };
        assert_eq!(plan(" https://Chat.latest./", true).unwrap().unwrap().domain, "chat.latest");
        assert!(plan("chat.latest", false).unwrap_err().to_string().contains("--accept-terms"));
        for name in ["chat.test", "example.org", "chat.example.org", "chat.home.arpa"] {
            assert!(plan(name, true).unwrap_err().to_string().contains("no public name"));
        }
    }
}
