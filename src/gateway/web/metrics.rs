//! The status in the text format of Prometheus, without names of users and rooms.

use std::fmt::{Display, Write};

use crate::domain::NodeId;
use crate::protocol::content::sites::{LinkState, LinkStatus, SitesStatus, Standing};
use crate::protocol::content::{ClusterStatus, Limit, Liveness};

#[cfg(test)]
mod reference;

/// Each limit in a status: its name, what it counts, its maximum, and the events that are counted as refusals.
const LIMITS: [(&str, [&str; 3]); 11] = [
    ("accounts", ["Accounts of the chat.", "The setting --accounts-max.", "Always 0."]),
    (
        "buffer_bytes",
        [
            "Unread and partly received data of all clients.",
            "The setting --buffer-bytes-max.",
            "Clients that were disconnected because the buffers were full.",
        ],
    ),
    (
        "bytes_per_day",
        [
            "How much of the daily allowance the busiest writer has used.",
            "The daily allowance of a writer: at most --bytes-per-day.",
            "Writes that were refused because the daily allowance was used up.",
        ],
    ),
    (
        "clients",
        [
            "Connected clients.",
            "The most clients; see --connections-max.",
            "Clients that were refused because there were too many.",
        ],
    ),
    (
        "connections",
        [
            "Open connections, including those of servers and operators.",
            "The most open connections.",
            "Connections that were refused or closed because there were too many.",
        ],
    ),
    (
        "failing_pushes",
        [
            "Devices whose push notifications fail.",
            "Devices that have subscribed to push notifications.",
            "Attempts to push that have failed.",
        ],
    ),
    (
        "history_memory_bytes",
        [
            "Memory that stored messages use.",
            "The setting --history-memory-max.",
            "Writes that were refused because the memory for messages was full.",
        ],
    ),
    (
        "log_bytes",
        [
            "The program's log output that waits to be written.",
            "The most log output that may wait.",
            "Lines of log output that were dropped.",
        ],
    ),
    (
        "rooms",
        [
            "Rooms of the cluster.",
            "The setting --rooms-max.",
            "New rooms that were refused because of a limit.",
        ],
    ),
    (
        "servers",
        [
            "Servers that this server knows.",
            "The most servers that it keeps track of.",
            "Servers that were ignored because there were too many.",
        ],
    ),
    (
        "threads",
        [
            "Threads of this server.",
            "The most threads that the system allows.",
            "Threads that could not be started.",
        ],
    ),
];

/// All numbers that a status has.
pub(super) fn text(status: &ClusterStatus) -> String {
    let mut page = Page(String::new());
    let (node, version) = (status.node.as_str(), env!("CARGO_PKG_VERSION"));
    page.head("info", "gauge", "Always 1. The labels identify this server.");
    page.line("info", &[("node", node), ("design", &status.design), ("version", version)], 1);
    let ready = u8::from(status.not_ready.is_none());
    page.gauge("ready", "Whether this server accepts clients.", ready);
    let leads = u8::from(status.leader.as_ref() == Some(&status.node));
    page.gauge("leader", "Whether this server leads the cluster.", leads);
    page.gauge("term", "Number of the last election that ended.", status.term);
    if let Some(changes) = status.leader_changes {
        page.counter("leader_changes_total", "Changes of the leader.", changes);
    }
    page.head(
        "known_servers",
        "gauge",
        "Servers of the cluster, by state: alive, suspect or dead.",
    );
    for (name, state) in
        [("alive", Liveness::Alive), ("suspect", Liveness::Suspect), ("dead", Liveness::Dead)]
    {
        let count = status.servers.iter().filter(|server| server.state == state).count();
        page.line("known_servers", &[("state", name)], count);
    }
    page.head(
        "finding",
        "gauge",
        "1 for each finding of roundtable explain in this server's status.",
    );
    for (name, needs_action) in &status.operation.findings {
        page.line("finding", &[("name", name), ("needs_action", &needs_action.to_string())], 1);
    }
    page.add_log(status);
    page.add_clock(status);
    page.add_operation(status);
    status.operation.sites.iter().for_each(|sites| page.add_sites(sites));
    if let Some(lateness) = status.heartbeat_lateness {
        let help = "The longest delay of a heartbeat in the last minute.";
        page.gauge("heartbeat_lateness_seconds", help, seconds(lateness.last_minute_ms));
    }
    if let Some(step) = status.longest_step {
        let help = "The longest step of the server in the last minute.";
        page.gauge("longest_step_seconds", help, seconds(step.last_minute_ms));
    }
    if let Some(expires_ms) = status.certificate_expires_ms {
        let help = "When the certificate that browsers see expires, since 1970.";
        page.gauge("certificate_expiry_timestamp_seconds", help, expires_ms / 1000);
    }
    if let Some(logins) = status.logins {
        page.gauge("logins_waiting", "Passwords that wait for their check.", logins.waiting);
        page.counter(
            "logins_refused_total",
            "Logins that were refused without a check of the password.",
            logins.refused,
        );
        page.counter("logins_wrong_total", "Wrong passwords.", logins.wrong);
    }
    if status.order.is_some() {
        page.gauge("missing_files", "Shared files that this server lacks.", status.missing_files);
    }
    for (name, limit) in &status.listed_limits() {
        page.add_limit(name, limit);
    }
    page.0
}

fn seconds(ms: u64) -> f64 {
    ms as f64 / 1000.0
}

struct Page(String);

impl Page {
    /// A metric with one value that goes up and down.
    fn gauge(&mut self, name: &str, help: &str, value: impl Display) {
        self.head(name, "gauge", help);
        self.line(name, &[], value);
    }

    /// A metric with one value that only goes up.
    fn counter(&mut self, name: &str, help: &str, value: impl Display) {
        self.head(name, "counter", help);
        self.line(name, &[], value);
    }

    fn head(&mut self, name: &str, kind: &str, help: &str) {
        let _ =
            write!(self.0, "# HELP roundtable_{name} {help}\n# TYPE roundtable_{name} {kind}\n");
    }

    /// A value. Labels are ids and words of this program, which need no escapes.
    fn line(&mut self, name: &str, labels: &[(&str, &str)], value: impl Display) {
        let labels: Vec<String> =
            labels.iter().map(|(key, value)| format!("{key}=\"{value}\"")).collect();
        let labels =
            if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        let _ = writeln!(self.0, "roundtable_{name}{labels} {value}");
    }

    fn add_clock(&mut self, status: &ClusterStatus) {
        if let Some(clock_ms) = status.clock_ms {
            self.gauge(
                "clock_timestamp_seconds",
                "This server's time, since 1970.",
                clock_ms / 1000,
            );
        }
        if let Some(jump) = &status.operation.clock_jump {
            let help = "The last unconfirmed jump of a leader's clock; negative if it went back.";
            self.head("clock_jump_seconds", "gauge", help);
            let size = (i128::from(jump.time_ms) - i128::from(jump.former_ms)) / 1000;
            // The name comes from the log, where it need not be a valid id.
            let server = jump.server.parse::<NodeId>().map_or_default(|id| id.to_string());
            self.line("clock_jump_seconds", &[("server", &server)], size);
        }
    }

    /// The state of the log on disk, and the indexes of the replicated log if the design has one.
    fn add_log(&mut self, status: &ClusterStatus) {
        let writable = u8::from(status.disk_fault.is_none());
        self.gauge("log_writable", "Whether the log can be written.", writable);
        self.counter("log_syncs_total", "Syncs of the log to disk.", status.syncs);
        if let Some(storage) = &status.storage {
            let help = "Index of the last log entry that was applied.";
            self.gauge("log_applied_index", help, storage.applied);
            let help = "Applied log entries whose content could not be decoded.";
            self.counter("log_unreadable_entries_total", help, status.operation.unreadable_entries);
        }
        if let Some(order) = &status.order {
            let help = "Index of the last log entry that is known to be committed.";
            self.gauge("log_committed_index", help, order.committed);
            self.gauge("log_last_index", "Index of the last log entry.", order.last);
        }
    }

    /// This site and its links.
    fn add_sites(&mut self, sites: &SitesStatus) {
        self.gauge(
            "site_linked",
            "Whether this site accepts changes.",
            u8::from(sites.standing == Standing::Linked),
        );
        let mut add = |name, help, value: fn(&LinkStatus) -> f64| {
            self.head(name, "gauge", help);
            sites
                .links
                .iter()
                .for_each(|link| self.line(name, &[("site", &link.site)], value(link)));
        };
        add("site_unreachable", "Whether another site cannot be reached.", |it| {
            f64::from(it.state == LinkState::Down)
        });
        add("site_lag_seconds", "The longest wait for another site.", |it| {
            it.lag_ms as f64 / 1000.0
        });
        add("site_outbox", "Entries that wait for another site.", |it| it.outbox as f64);
    }

    /// The disk, mail, the bucket and the backups.
    fn add_operation(&mut self, status: &ClusterStatus) {
        if let Some(disk) = status.operation.disk {
            self.gauge("disk_free_bytes", "Free space for the data folder.", disk.free_mib << 20);
            self.gauge(
                "disk_size_bytes",
                "Size of the disk of the data folder.",
                disk.size_mib << 20,
            );
        }
        if let Some(fails) = status.operation.mail_fails {
            self.gauge("mail_failing", "Whether mails wait after a failure.", u8::from(fails));
        }
        if let Some(bucket) = &status.operation.bucket {
            self.gauge(
                "bucket_usable",
                "Whether the bucket for files works.",
                u8::from(bucket.fault.is_none()),
            );
            self.gauge(
                "unmoved_files",
                "Shared files that have yet to move to the bucket.",
                bucket.unmoved,
            );
        }
        if let Some(backup) = &status.operation.backup {
            let age_ms = backup.age_ms(status.clock_ms.unwrap_or(0));
            self.gauge("backup_age_seconds", "Time without a new complete backup.", age_ms / 1000);
            self.gauge(
                "backup_interval_seconds",
                "The setting --backup-every.",
                backup.every_ms / 1000,
            );
            self.gauge(
                "backup_failing",
                "Whether the backups have a fault.",
                u8::from(backup.fault.is_some()),
            );
        }
    }

    /// The use of a limit, the limit, and how often it was reached. The unit comes last in a name.
    fn add_limit(&mut self, name: &str, limit: &Limit) {
        let (stem, unit) = match name {
            "bytes_per_day" => ("written_per_day", "_bytes"),
            // The program's log output that waits to be written, not the log of messages.
            "log_bytes" => ("log_output", "_bytes"),
            _ => name.strip_suffix("_bytes").map_or((name, ""), |stem| (stem, "_bytes")),
        };
        let helps = LIMITS.iter().find(|(known, _)| *known == name).map(|(_, helps)| *helps);
        debug_assert!(helps.is_some(), "LIMITS lacks {name}");
        let [used, most, refused] = helps.unwrap_or([name; 3]);
        self.gauge(&format!("{stem}{unit}"), used, limit.now);
        self.gauge(&format!("{stem}_limit{unit}"), most, limit.most);
        self.counter(&format!("{stem}_refused_total"), refused, limit.refused);
    }
}
