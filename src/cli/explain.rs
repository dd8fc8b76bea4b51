//! `roundtable explain`, and `/why` in the client: asks all servers in parallel and explains their answers.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::IsTerminal;

use super::Outcome;
use super::args::{ExplainArgs, Format};
use super::connect::Servers;
use super::output::{json_line, show};
use super::render::{Style, counted};
use crate::client::explain::{
    Finding, NamedFinding, Weight, address, certificates, clocks, diagnose, recovered,
};
pub(super) use crate::client::servers::ask_everyone;
use crate::client::{ChatClient, fetch_status};
use crate::domain::ClusterName;
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::network::tls::ClientTls;
use crate::network::tls::inspection::inspect;
use crate::protocol::content::ClusterStatus;

mod chat_address;

/// Asks the servers, and prints what they say. With `checks` it also fails when an operator should act.
pub(super) fn report(args: &ExplainArgs, checks: bool) -> Result<Outcome, StartError> {
    let Servers { addresses, tls } = Servers::find(&args.connect)?;
    let now_ms = || jiff::Timestamp::now().as_millisecond().unsigned_abs();
    let (began_ms, mut answers) = (now_ms(), ask_everyone(addresses.clone(), tls.as_ref()));
    let asked_ms = began_ms..=now_ms();
    answers.extend(crate::client::servers::unmet_with_other_key(&answers, tls.as_ref()));
    let has_other_key = answers.iter().any(crate::client::explain::ServerAnswer::has_other_key);
    let said = answers.iter().filter_map(|it| Some((&*it.address, it.status.as_ref().ok()?)));
    let mut findings = diagnose(&answers);
    let said: Vec<_> = said.collect();
    if said.is_empty()
        && !has_other_key
        && let Some(remedy) = super::setup::remedy_for_stopped(&addresses)
    {
        findings[0].remedy = Some(remedy);
    }
    if findings[0].is_not_founded()
        && said.len() == 1
        && !has_other_key
        && super::setup::has_lost_only_folder(&addresses)
    {
        findings[0].what = "Nobody can write: this machine's server has an empty data folder, and knows no other server.".into();
        findings[0].remedy = Some(crate::client::explain::RECOVER_FROM_BACKUPS.into());
    }
    findings.extend(clocks::beside_own(said.iter().map(|(_, status)| *status), asked_ms));
    findings.extend(look_as_browser(&said));
    // Changing the address needs a majority.
    if !findings[0].lacks_majority() {
        let former = said.iter().find_map(|(_, status)| try_former_address(status, tls.as_ref()));
        findings.extend(former.or_else(|| chat_address::try_it(&said, tls.as_ref())));
    }
    // The other remedies would keep the old chat alive.
    let is_one_chat = said.iter().all(|(_, status)| status.cluster_id == said[0].1.cluster_id);
    let own = said.first().filter(|_| is_one_chat);
    if let Some(finding) = own.and_then(|(_, own)| find_chat_to_keep(own, tls.as_ref())) {
        findings = vec![finding];
    }
    findings[1..].sort_by_key(|finding| std::cmp::Reverse(finding.weight));
    let must_act = findings.iter().any(NamedFinding::needs_action);
    let unnamed: Vec<_> = findings.iter().cloned().map(NamedFinding::unnamed).collect();
    let text = match args.format {
        Format::Text => text_of(&unnamed, Style::of_output())
            .split_inclusive('\n')
            .map(super::compose::adapted)
            .collect(),
        Format::Json => json_line(&findings),
    };
    show!("{text}");
    let answered = answers.iter().any(|answer| answer.status.is_ok());
    Ok(if answered && !(checks && must_act) { Outcome::Done } else { Outcome::Failed })
}

/// Asks the members that `own` has not met since its start, in case one of them has recovered the chat.
pub(super) fn find_successor(own: &ClusterStatus, tls: Option<&ClientTls>) -> Option<NamedFinding> {
    recovered::stopped(own).or_else(|| {
        ask_unmet(own, tls).iter().find_map(|other| recovered::of_relatives(own, other))
    })
}

/// Like [`find_successor`], but also finds a member that has the chat from which `own` has taken over.
fn find_chat_to_keep(own: &ClusterStatus, tls: Option<&ClientTls>) -> Option<NamedFinding> {
    let compare = |other: &ClusterStatus| {
        recovered::of_relatives(own, other).or_else(|| recovered::of_relatives(other, own))
    };
    recovered::stopped(own).or_else(|| ask_unmet(own, tls).iter().find_map(compare))
}

/// The statuses of the members that `own` has not met since its start.
fn ask_unmet(own: &ClusterStatus, tls: Option<&ClientTls>) -> Vec<ClusterStatus> {
    let addresses = own.operation.unmet_members.iter().map(ToString::to_string).collect();
    ask_everyone(addresses, tls).into_iter().filter_map(|answer| answer.status.ok()).collect()
}

/// Asks at the chat's address, if a restore has brought that from a server of the original chat.
pub(super) fn try_former_address(
    status: &ClusterStatus,
    tls: Option<&ClientTls>,
) -> Option<NamedFinding> {
    let (original, (host, port)) = (status.operation.original.as_ref()?, address::of_chat(status)?);
    let former = original.addresses.get(&format!("{host}:{port}"))?;
    let is_own = status.servers.iter().any(|server| *server.address == **former)
        || fetch_status(former, "", tls).is_ok_and(|found| found.cluster_id == status.cluster_id);
    (!is_own).then(|| address::unserved(former, status))
}

/// Connects to `servers` at their addresses as a browser would, if one of them has a public certificate.
pub(super) fn look_as_browser(servers: &[(&str, &ClusterStatus)]) -> Vec<NamedFinding> {
    if !servers.iter().any(|it| certificates::is_public(it.1)) {
        return Vec::new();
    }
    let mut seen = Vec::new();
    for (address, status) in servers {
        for name in certificates::names_of(status) {
            let sight = inspect(address, &name).map_err(|it| it.to_string());
            seen.push((*status, name, sight));
        }
    }
    certificates::judge(&seen, jiff::Timestamp::now().as_millisecond().unsigned_abs())
}

/// The status and the address of each server that answers, by id. They must be of one chat, and of the cluster `name` if that is given.
pub(super) fn servers_of_chat(
    servers: &Servers,
    name: Option<ClusterName>,
) -> Result<Vec<(ClusterStatus, String)>, StartError> {
    let mut found = BTreeMap::new();
    for answer in ask_everyone(servers.addresses.clone(), servers.tls.as_ref()) {
        match answer.status {
            Ok(it) if name.as_ref().is_some_and(|name| *name != it.cluster) => {
                return Err(StartError::Other(format!(
                    "{} is in the cluster {}",
                    it.node, it.cluster
                )));
            }
            Ok(it) => _ = found.insert((it.cluster_id, it.node.clone()), (it, answer.address)),
            Err(error) => super::warn(&format!("{} is left out: {error}", answer.address)),
        }
    }
    // Another chat, such as a rehearsal, may run at the address of a member that is down.
    let named = found.iter().filter(|(_, (_, address))| servers.addresses.contains(address));
    let named: Vec<_> = named.map(|((chat, _), _)| *chat).collect();
    found.retain(|(chat, _), (_, address)| {
        let is_meant = chat.is_none() || named.contains(chat);
        if !is_meant {
            super::warn(&format!("{address} is left out: it belongs to another chat"));
        }
        is_meant
    });
    let mut ids = found.keys().filter_map(|it| it.0);
    if ids.next().is_some_and(|first| ids.any(|id| id != first)) {
        let problem = "these servers belong to different chats; see: roundtable explain";
        return Err(StartError::Other(problem.into()));
    }
    Ok(found.into_values().collect())
}

/// The output of `/why`: the state of the client, then the state of the cluster.
pub(crate) fn why(client: &ChatClient, style: Style) -> String {
    let waiting = client.unacknowledged().len() as u64;
    let waiting = match waiting {
        0 => "all your messages are acknowledged".into(),
        _ => format!("{} not acknowledged yet", counted(waiting, "message")),
    };
    let connected = client.server_connection().map(|conn| conn.peer());
    let mut text = match connected {
        Some(server) => format!("You are connected to {server}, {waiting}.\n"),
        None => {
            format!("You are not connected, {waiting}. The client tries its servers in turn.\n")
        }
    };
    let findings = diagnose(&ask_everyone(client.known_servers(), client.tls()));
    let findings: Vec<_> = findings.into_iter().map(NamedFinding::unnamed).collect();
    text.push_str(&text_of(&findings, style));
    text
}

/// The findings as text: one line each, with its remedy below.
pub(crate) fn text_of(findings: &[Finding], style: Style) -> String {
    let mut text = String::new();
    for (place, finding) in findings.iter().enumerate() {
        let (mark, colour) = match finding.weight {
            Weight::Fine => ("✓", "32"),
            Weight::Note => ("·", "33"),
            Weight::Trouble => ("!", "31"),
        };
        if place == 1 {
            text.push('\n');
        }
        let what = visible(&finding.what);
        let what = if place == 0 { style.paint("1", &what) } else { what.into() };
        let _ = writeln!(text, "{} {what}", style.paint(colour, mark));
        if let Some(remedy) = &finding.remedy {
            let _ = writeln!(text, "  {}", style.paint("2", &format!("→ {}", visible(remedy))));
        }
    }
    text
}

impl Style {
    /// Coloured at a terminal, unless `NO_COLOR` is set.
    pub fn of_output() -> Self {
        let refused = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        if std::io::stdout().is_terminal() && !refused { Self::Coloured } else { Self::Plain }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_verdict_stands_alone_and_remedies_under_what_they_mend() {
        let finding = |weight, what: &str, remedy: Option<&str>| Finding {
            weight,
            what: what.into(),
            remedy: remedy.map(Into::into),
        };
        let findings = [
            finding(Weight::Fine, "You can write.", None),
            finding(Weight::Trouble, "n2 is dead.", Some("Start n2.")),
            finding(Weight::Note, "n3 lags\u{7}.", Some("Wait.")),
        ];
        let expected =
            "✓ You can write.\n\n! n2 is dead.\n  → Start n2.\n· n3 lags\\u{7}.\n  → Wait.\n";
        assert_eq!(text_of(&findings, Style::Plain), expected);
        assert!(text_of(&findings, Style::Coloured).contains("\u{1b}[31m!"));
    }

    #[test]
    fn servers_that_the_first_one_names_are_asked_too() {
        use crate::client::test_server::{FakeCluster, FakeServer};
        let server = FakeServer::start(&FakeCluster::new());
        let answers = ask_everyone(vec![server.address.clone(), "127.0.0.1:1".into()], None);
        assert_eq!(answers.len(), 2);
        assert!(answers[0].status.is_err(), "nobody listens on port 1");
        assert!(answers[1].status.is_ok());
    }
}
