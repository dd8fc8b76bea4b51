//! `docs/reference/metrics.md` is generated from the metrics of a server that uses every feature. `make references` writes it anew.

use std::fmt::Write as _;

use serde_json::json;

use super::{LIMITS, text};
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::operation::{ClockJump, DiskStatus};
use crate::protocol::content::sites::{LinkStatus, SitesStatus};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/metrics.md");
/// The rest of the page is generated.
const MARK: &str = "<!-- generated -->\n";

fn full_status() -> ClusterStatus {
    let lateness = json!({"last_minute_ms": 0, "since_start_ms": 0});
    let mut status: ClusterStatus = serde_json::from_value(json!({
        "node": "n1", "state": "LEADER", "leader": "n1", "term": 1, "design": "raft", "cluster": "c",
        "ring": [], "rooms": [], "servers": [], "syncs": 0, "leader_changes": 0, "heartbeat_lateness": lateness,
        "order": {"committed": 0, "last": 0, "starts_after": 0, "voters": []},
        "logins": {"waiting": 0, "refused": 0, "wrong": 0},
    }))
    .unwrap();
    status.limits.extend(LIMITS.map(|(name, ..)| (name.into(), <_>::default())));
    (status.storage, status.longest_step) = (Some(<_>::default()), status.heartbeat_lateness);
    (status.clock_ms, status.certificate_expires_ms) = (Some(0), Some(0));
    let operation = &mut status.operation;
    operation.findings.insert("finding".into(), true);
    (operation.bucket, operation.backup) = (Some(<_>::default()), Some(<_>::default()));
    (operation.mail_fails, operation.clock_jump) = (Some(false), Some(ClockJump::default()));
    operation.disk = Some(DiskStatus { free_mib: 0, size_mib: 0 });
    operation.sites = Some(SitesStatus { links: vec![LinkStatus::default()], ..<_>::default() });
    status
}

fn table() -> String {
    let mut table = String::from("\n| metric | labels | type | meaning |\n|---|---|---|---|\n");
    for metric in text(&full_status()).split("# HELP ").skip(1) {
        let [help, kind, sample] = metric.lines().collect::<Vec<_>>()[..3].try_into().unwrap();
        let ((name, help), kind) =
            (help.split_once(' ').unwrap(), kind.rsplit(' ').next().unwrap());
        let labels = sample.split(['{', ',']).filter_map(|label| label.split_once('='));
        let labels = labels.map(|(key, _)| format!("`{key}`")).collect::<Vec<_>>().join(", ");
        writeln!(table, "| `{name}` | {labels} | {kind} | {help} |").unwrap();
    }
    table
}

#[test]
fn the_generated_page_has_every_metric() {
    let table = table();
    let source: String = include_str!("../metrics.rs").split_whitespace().collect();
    for call in [".gauge(\"", ".counter(\"", ".head(\"", ";add(\""] {
        for name in source.split(call).skip(1).filter_map(|rest| rest.split('"').next()) {
            assert!(table.contains(&format!("`roundtable_{name}`")), "full_status lacks {name}");
        }
    }
    let read = || std::fs::read_to_string(PAGE).unwrap();
    let wanted = [read().split_once(MARK).unwrap().0, MARK, &table].concat();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(PAGE, &wanted).unwrap();
    }
    assert!(read() == wanted, "{PAGE} is out of date; run make references");
}
