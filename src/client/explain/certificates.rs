//! Findings about certificates: orders that fail, and what a browser would refuse now or soon.

use std::collections::{BTreeMap, BTreeSet};

use super::{Condition, NamedFinding, Weight, names};
use crate::domain::input::address::TypedAddress;
use crate::domain::sight::Sight;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::certificate::{NameStatus, public_name};

/// A certificate that the operator renews is named this long before it expires, as in `deploy/alerts.yml`.
const NOTICE_MS: u64 = 7 * 86_400_000;

/// A server, a name, and what it shows for that name.
pub(crate) type Seen<'a> = (&'a ClusterStatus, String, Result<Sight, String>);

/// Whether the server has a public certificate, or is to get one.
pub(crate) fn is_public(status: &ClusterStatus) -> bool {
    status.certificate_expires_ms.is_some() || status.operation.acme.is_some()
}

/// The chat's name, unless a proxy answers for it.
fn chat_name(status: &ClusterStatus) -> Option<String> {
    let operation = &status.operation;
    let url = operation.chat_url.as_ref().filter(|it| it.starts_with("https:"));
    let url = url.filter(|it| !operation.has_proxy && it.matches('/').count() == 3);
    url.and_then(|it| host_of(it)).or_else(|| Some(operation.acme.as_ref()?.domain.clone()))
}

fn host_of(address: &str) -> Option<String> {
    Some(TypedAddress::parse(address).ok()?.host.trim_matches(['[', ']', '.']).to_lowercase())
}

/// The names under which browsers reach the server: the chat's, and its own when a page moves there.
pub(crate) fn names_of(status: &ClusterStatus) -> BTreeSet<String> {
    let chat = chat_name(status);
    let own = status.servers.iter().find(|it| it.id == status.node);
    let own = own.filter(|_| chat.is_none() || status.servers.len() > 1);
    own.and_then(|it| host_of(&it.address)).into_iter().chain(chat).collect()
}

/// `ms` in a unit that suits it.
pub(crate) fn span(ms: u64) -> String {
    match ms.div_ceil(1000) {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ 120..7200 => format!("{} min", seconds / 60),
        seconds @ 7200..172_800 => format!("{} hours", seconds / 3600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

/// The orders that have failed, according to the server that knows most.
pub(super) fn findings(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let newest = said.iter().max_by_key(|it| it.storage.as_ref().map(|it| it.applied));
    let known = newest.and_then(|it| it.operation.acme.as_ref().zip(it.clock_ms));
    let Some((acme, now_ms)) = known.filter(|it| it.0.left_to.is_none()) else { return Vec::new() };
    acme.names.iter().filter_map(|it| failed_order(it, now_ms)).collect()
}

pub(crate) fn failed_order(status: &NameStatus, now_ms: u64) -> Option<NamedFinding> {
    let NameStatus { name, until_ms, next_ms, fault } = status;
    let left_ms = until_ms.and_then(|it| it.checked_sub(now_ms));
    let next = span(next_ms.unwrap_or_default().saturating_sub(now_ms));
    let Some(fault) = fault else {
        return (left_ms.is_none() && next_ms.is_some()).then(|| {
            Condition::CertificateOrderFailing.trouble(
                format!(
                    "{name} has no valid certificate, and the limit of five in a week is reached."
                ),
                format!("The next attempt is in {next}. Check the clocks of the servers."),
            )
        });
    };
    let old = left_ms.map(|it| format!(" The old one stays, and expires in {}.", span(it)));
    let check = advice_for(name, fault);
    Some(Condition::CertificateOrderFailing.trouble(
        format!("{name} got no new certificate: {fault}.{}", old.unwrap_or_default()),
        format!(
            "{check} The next attempt is in {next}. For an earlier one, up to five in an hour: roundtable certificates retry"
        ),
    ))
}

/// What an operator can do about the `fault` of an order for `name`. A refusal ends with its type from RFC 8555, in brackets.
fn advice_for(name: &str, fault: &str) -> String {
    let kind =
        fault.strip_suffix(')').and_then(|text| text.rsplit_once('(')).map_or("", |(_, kind)| kind);
    match kind {
        "rateLimited" => "Wait: the certificate authority limits its orders, or is too busy.".into(),
        "externalAccountRequired" | "invalidContact" | "userActionRequired" => {
            "This certificate authority wants an account that the chat cannot give. Choose another --acme-directory.".into()
        }
        "rejectedIdentifier" | "unsupportedIdentifier" => format!("This certificate authority does not issue for {name}. Choose another name or --acme-directory."),
        "caa" => format!("Let the CAA records of {name} and of its parent domains allow this certificate authority."),
        _ if ["connection", "dns", "tls", "incorrectResponse"].contains(&kind)
            || ["resolve", "challenge", "acme-tls", "ALPN"].iter().any(|word| fault.contains(word) && !fault.contains("offers no")) => {
            format!("Check that every DNS record of {name} (A and AAAA) leads to a running server of this chat, and that port 443 is open there.")
        }
        _ if fault.contains("does not answer") || fault.contains("authority answers 4") => {
            "Check that the servers reach the certificate authority: --acme-directory, --acme-ca and --http-proxy.".into()
        }
        _ => "No setting of the chat is known to cause this. If it lasts, look at the certificate authority's status page.".into(),
    }
}

/// What is wrong with the `seen` certificates at `now_ms`. Servers with the same fault share a finding.
pub(crate) fn judge(seen: &[Seen], now_ms: u64) -> Vec<NamedFinding> {
    let mut faults: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (status, name, sight) in seen {
        for NamedFinding { weight, what, remedy, condition } in
            faults_of(status, name, sight.as_ref(), now_ms)
        {
            faults.entry((name, weight, what, remedy, condition)).or_default().insert(&status.node);
        }
    }
    let finding = |((name, weight, what, remedy, condition), nodes)| {
        let what = format!("The certificate for {name} on {} {what}.", names(nodes));
        NamedFinding { weight, what, remedy, condition }
    };
    faults.into_iter().map(finding).collect()
}

fn faults_of(
    status: &ClusterStatus,
    name: &str,
    sight: Result<&Sight, &String>,
    now_ms: u64,
) -> Vec<NamedFinding> {
    let sight = match sight {
        Ok(sight) => sight,
        Err(error) => {
            return vec![
                Condition::CertificateUnchecked
                    .note(format!("was not checked: {error}"), "Try again."),
            ];
        }
    };
    let (Sight { issuer, valid, .. }, acme) = (sight, status.operation.acme.as_ref());
    let remedy = match acme {
        None => {
            "Give each server a valid one in --tls-cert, or let the chat order its own: roundtable certificates start --domain NAME --accept-terms"
        }
        Some(_) if public_name(name).is_none() => {
            "Only a name in the DNS gets one. Put such a name into that server's --advertise, so that an open page can move there."
        }
        Some(_) => "See what has come of the orders: roundtable certificates list",
    };
    if sight.is_of_cluster || !sight.has_name {
        let what = match &sight.names[..] {
            _ if sight.is_of_cluster => "is not public, so browsers warn".into(),
            [] => "lacks that name, so browsers warn".into(),
            others => format!("is only valid for {}, so browsers warn", others.join(", ")),
        };
        // People do not type the bare address of a server with a public certificate.
        let is_typed = public_name(name).is_some() || !is_public(status);
        let weight = if is_typed { Weight::Trouble } else { Weight::Note };
        return vec![NamedFinding {
            condition: Condition::CertificateLacksName,
            weight,
            what,
            remedy: Some(remedy.into()),
        }];
    }
    let notice_ms = acme.map_or(NOTICE_MS, |_| valid.end.saturating_sub(valid.start) / 6);
    let time = match valid.end.checked_sub(now_ms) {
        None => Some(format!("expired {} ago", span(now_ms - valid.end))),
        _ if valid.start > now_ms => {
            Some(format!("is not valid for another {}", span(valid.start - now_ms)))
        }
        Some(left_ms) => (left_ms < notice_ms).then(|| format!("expires in {}", span(left_ms))),
    };
    let distrust = (!sight.is_trusted).then(|| Condition::CertificateUntrusted.trouble(
        format!("is from {issuer}, which this machine does not trust"),
        "The chain must have all its issuers. If people have installed that certificate authority, install it here too, or name it in SSL_CERT_FILE.",
    ));
    time.map(|what| Condition::CertificateExpires.trouble(what, remedy))
        .into_iter()
        .chain(distrust)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_the_issuer_and_the_time_are_judged() {
        let day = 86_400_000;
        let status = ClusterStatus { node: "n1".into(), ..ClusterStatus::default() };
        let good = || Sight {
            has_name: true,
            names: vec!["b.test".into()],
            issuer: "Office".into(),
            is_trusted: true,
            is_of_cluster: false,
            valid: 10 * day..100 * day,
        };
        for (sight, today, expected) in [
            (good(), 92, ""),
            (good(), 94, "expires in 6 days."),
            (good(), 101, "expired 24 hours ago."),
            (good(), 7, "is not valid for another 3 days."),
            (
                Sight { has_name: false, ..good() },
                50,
                "is only valid for b.test, so browsers warn.",
            ),
            (Sight { is_of_cluster: true, ..good() }, 50, "is not public, so browsers warn."),
            (
                Sight { is_trusted: false, ..good() },
                50,
                "is from Office, which this machine does not trust.",
            ),
        ] {
            let findings = judge(&[(&status, "a.test".into(), Ok(sight))], today * day);
            let text: String = findings.into_iter().map(|it| it.what).collect();
            assert_eq!(text.trim_start_matches("The certificate for a.test on n1 "), expected);
        }
    }

    #[test]
    fn only_a_failed_validation_gets_the_advice_about_dns() {
        for (fault, advice) in [
            ("says: 192.0.2.1: Timeout during connect (connection)", "DNS record"),
            (
                "says: Incorrect validation certificate for tls-alpn-01 challenge (unauthorized)",
                "DNS record",
            ),
            ("says: Could not resolve hostname (malformed)", "DNS record"),
            ("says: Service busy; retry later. (rateLimited)", "Wait"),
            ("says: No key (externalAccountRequired)", "wants an account"),
            ("says: Forbidden by policy (rejectedIdentifier)", "does not issue"),
            ("says: CAA record prevents issuance (caa)", "CAA"),
            ("says: Error finalizing order (serverInternal)", "status page"),
            ("says: Order's status is pending (orderNotReady)", "status page"),
            ("answers 503 Service Unavailable", "status page"),
            ("does not answer (Connection refused)", "--acme-directory"),
        ] {
            assert!(
                advice_for("a.test", &format!("the certificate authority {fault}"))
                    .contains(advice),
                "{fault}"
            );
        }
    }

    #[test]
    fn the_name_of_a_proxy_is_not_asked_of_a_server() {
        for (url, has_proxy, count) in [
            ("https://a.test:8443/", false, 1),
            ("https://a.test/", true, 0),
            ("https://a.test/chat/", false, 0),
        ] {
            let mut status = ClusterStatus::default();
            (status.operation.chat_url, status.operation.has_proxy) = (Some(url.into()), has_proxy);
            assert_eq!(names_of(&status).len(), count, "{url}");
        }
    }
}
