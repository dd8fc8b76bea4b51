//! `roundtable top`: a table of all servers, renewed every second.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use crossbeam_channel::RecvTimeoutError;

use super::args::ConnectArgs;
use super::connect::Servers;
use super::explain::ask_everyone;
use super::output::show;
use super::render::columns;
use super::{Outcome, interrupted};
use crate::client::explain::{ServerAnswer, diagnose};
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::protocol::content::ClusterStatus;

/// The time between two tables.
const INTERVAL: Duration = Duration::from_secs(1);

/// Prints tables until ctrl-c.
#[expect(clippy::disallowed_methods, reason = "a rate needs the time between two answers")]
pub(super) fn run(args: &ConnectArgs) -> Result<Outcome, StartError> {
    let Servers { addresses, tls } = Servers::find(args)?;
    let interrupted = interrupted()?;
    let clear = if std::io::stdout().is_terminal() { "\x1b[H\x1b[2J" } else { "" };
    let (mut before, mut since) = (Vec::new(), Instant::now());
    loop {
        let answers = ask_everyone(addresses.clone(), tls.as_ref());
        let seconds = std::mem::replace(&mut since, Instant::now()).elapsed().as_secs_f64();
        show!("{clear}{}\n", table(&answers, &before, seconds));
        before = answers;
        if interrupted.recv_timeout(INTERVAL) != Err(RecvTimeoutError::Timeout) {
            return Ok(Outcome::Done);
        }
    }
}

/// Whether people can write, and a line for each server. `before` are the answers `seconds` ago.
fn table(answers: &[ServerAnswer], before: &[ServerAnswer], seconds: f64) -> String {
    let titles = ["SERVER", "STATE", "CLIENTS", "ENTRIES/S", "LACKS", "SYNCS/S", "LATE"];
    let mut rows = vec![titles.map(String::from)];
    let applied = |status: &ClusterStatus| status.storage.as_ref().map(|storage| storage.applied);
    let most = answers.iter().flat_map(|answer| &answer.status).filter_map(applied).max();
    for ServerAnswer { address, status } in answers {
        let Ok(status) = status else {
            rows.push([address, "no answer", "-", "-", "-", "-", "-"].map(String::from));
            continue;
        };
        let last = before.iter().find(|answer| answer.address == *address);
        let last = last.and_then(|answer| answer.status.as_ref().ok());
        let rate = |count: &dyn Fn(&ClusterStatus) -> Option<u64>| {
            Some(count(status)?.saturating_sub(count(last?)?) as f64 / seconds)
        };
        let numbers = [
            status.limits.get("clients").map(|clients| clients.now.to_string()),
            rate(&applied).map(|rate| format!("{rate:.0}")),
            applied(status).zip(most).map(|(applied, most)| (most - applied).to_string()),
            rate(&|status| Some(status.syncs)).map(|rate| format!("{rate:.0}")),
            status.heartbeat_lateness.map(|late| format!("{} ms", late.last_minute_ms)),
        ];
        let [clients, entries, lag, syncs, late] =
            numbers.map(|number| number.unwrap_or_else(|| "-".into()));
        let state = status.not_ready.clone().unwrap_or_else(|| status.state.to_lowercase());
        rows.push([status.node.to_string(), state, clients, entries, lag, syncs, late]);
    }
    let verdict = diagnose(answers).swap_remove(0).what;
    format!("{}\n\n{}", visible(&verdict), columns(&rows))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::{Limit, StorageStatus};

    #[test]
    fn a_table_has_rates_and_what_a_server_lacks() {
        let server = |node: &str, applied, syncs| {
            let storage = Some(StorageStatus { applied, ..StorageStatus::default() });
            let limits = [("clients".to_string(), Limit { now: 2, most: 9, refused: 0 })].into();
            let state = "FOLLOWER".into();
            let status = ClusterStatus {
                node: node.into(),
                state,
                storage,
                syncs,
                limits,
                ..ClusterStatus::default()
            };
            ServerAnswer { address: format!("{node}:1"), status: Ok(status) }
        };
        let dead = ServerAnswer { address: "n3:1".into(), status: Err("refused".into()) };
        let before = [server("n1", 100, 10), server("n2", 100, 5)];
        let answers = [server("n1", 300, 20), server("n2", 290, 5), dead];
        let text = table(&answers, &before, 2.0);
        let rows: Vec<Vec<&str>> =
            text.lines().skip(3).map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(rows[0], ["n1", "follower", "2", "100", "0", "5", "-"]);
        assert_eq!(rows[1], ["n2", "follower", "2", "95", "10", "0", "-"]);
        assert_eq!(rows[2], ["n3:1", "no", "answer", "-", "-", "-", "-", "-"]);
    }
}
