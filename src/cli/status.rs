//! `roundtable status`: the state of the cluster, as text or JSON.

use std::fmt::Write as _;

use super::Outcome;
use super::args::{Check, Format, StatusArgs};
use super::connect::{NO_ROOM, Servers, warn_if_older};
use super::output::{json_line, say, show};
use super::render::{columns, counted, local};
use crate::client::explain::upgrade;
use crate::client::{Operator, QueryError, fetch_status_of_room};
use crate::domain::visible::visible;
use crate::domain::{NodeId, UserId};
use crate::error::StartError;
use crate::network::tls::ClientTls;
use crate::protocol::Request;
use crate::protocol::content::StatusRequest;
use crate::protocol::content::operation::Operation;
use crate::protocol::content::sites::{LinkStatus, SitesStatus};
use crate::protocol::content::{
    ClusterStatus, Lateness, Limit, Limits, Liveness, LoginStatus, OrderStatus, Release,
    RoomStatus, Statistics,
};
use crate::protocol::{Code, Refusal};

/// The most pages of rooms that are fetched. If there are more, the status says where they begin.
const PAGES_MAX: usize = 1000;

/// Prints the first answer of the servers, or the result of a check.
pub fn run(args: &StatusArgs) -> Result<Outcome, StartError> {
    let mut servers = Servers::locate(&args.connect)?;
    if let Some(wanted) = args.check {
        if args.connect.connect.is_empty() && super::connect::installed(&args.connect).is_some() {
            // A probe on a server's machine asks about that server.
            servers.addresses.truncate(1);
        }
        // No room has this name, so the answer is short. A health check runs every few seconds and needs no list of rooms.
        let check = |address: &str, tls: Option<&ClientTls>| {
            as_wanted(&fetch_status_of_room(address, NO_ROOM, tls)?, wanted)
        };
        say!("{}", servers.ask(check)?);
        return Ok(Outcome::Done);
    }
    let status = servers.ask(|address, tls| with_all_rooms(address, &args.after, tls))?;
    warn_if_older(&status);
    match args.format {
        Format::Text => show!("{}", status_table(&status)),
        Format::Json => show!("{}", json_line(&status)),
    }
    Ok(Outcome::Done)
}

/// The status of the server at `address` with all rooms after the name `after`. One answer has only a page of them.
fn with_all_rooms(
    address: &str,
    after: &str,
    tls: Option<&ClientTls>,
) -> Result<ClusterStatus, QueryError> {
    let mut operator = Operator::default();
    let mut page_after = |after: String| -> Result<ClusterStatus, QueryError> {
        operator.ask(address, Request::Status(StatusRequest { after: Some(after) }).into(), tls)
    };
    let mut status = page_after(after.into())?;
    for _ in 1..PAGES_MAX {
        let Some(after) = status.next.take() else { break };
        let page = page_after(after)?;
        status.rooms.extend(page.rooms);
        status.next = page.next;
    }
    Ok(status)
}

/// A line for a server that is `wanted` (alive or ready), or the reason why it is not.
fn as_wanted(status: &ClusterStatus, wanted: Check) -> Result<String, QueryError> {
    let node = visible(status.node.as_str());
    match (wanted, &status.not_ready) {
        (Check::Alive, _) => Ok(format!("{node} answers")),
        (Check::Ready, None) => Ok(format!("{node} accepts clients")),
        (Check::Ready, Some(why)) => Err(QueryError::Refused(Refusal::new(
            Code::NotReady,
            format!("{node} accepts no clients: {why}"),
        ))),
    }
}

/// The status as lines and tables.
pub(crate) fn status_table(status: &ClusterStatus) -> String {
    let late = |times: Lateness, what| {
        let Lateness { last_minute_ms, since_start_ms } = times;
        format!(
            "at most {last_minute_ms} ms{what} in the last minute, {since_start_ms} ms since the start"
        )
    };
    let logins = |LoginStatus { waiting, refused, wrong }: &LoginStatus| {
        format!("{waiting} waiting, {refused} refused, {wrong} wrong")
    };
    let expires = |ms| format!("the certificate expires on {}", local(ms).date());
    let storage = status.storage.as_ref();
    let lines = [
        ("node", Some(status.node.to_string())),
        ("state", Some(status.state.clone())),
        ("leader", Some(status.leader.as_ref().map_or("-", NodeId::as_str).into())),
        ("term", Some(status.term.to_string())),
        ("design", Some(status.design.clone())),
        ("cluster", Some(status.cluster.to_string())),
        ("version", version(&status.operation)),
        ("upgrade", status.operation.upgrade.as_deref().map(upgrade::describe)),
        ("ring", Some(ring(&status.ring))),
        ("applied", storage.map(|storage| storage.applied.to_string())),
        ("head", storage.and_then(|storage| storage.head).map(String::from)),
        ("beats", status.heartbeat_lateness.map(|times| late(times, " late"))),
        ("steps", status.longest_step.map(|times| late(times, ""))),
        ("leaders", status.leader_changes.map(|n| counted(n, "change") + " since the start")),
        ("logins", status.logins.as_ref().map(logins)),
        (
            "files",
            (status.missing_files > 0).then(|| format!("{} missing here", status.missing_files)),
        ),
        ("tls", status.certificate_expires_ms.map(expires)),
        ("time", status.time.as_ref().map(ToString::to_string)),
    ];
    let order = status.order.as_ref().map(order_lines).into_iter().flatten();
    let limits = Some(&status.listed_limits()).filter(|it| !it.is_empty()).map(limits);
    let mut text = String::new();
    for (name, value) in lines.into_iter().chain(order).chain([("limits", limits)]) {
        if let Some(value) = value {
            let _ = writeln!(text, "{name:<8} {}", visible(&value));
        }
    }
    let rooms = match status.hidden_rooms {
        Some(rooms) => format!("{}; add --key-file FILE to see them\n", counted(rooms, "room")),
        None => rooms_table(&status.rooms) + &more_rooms(status.next.as_deref()),
    };
    let sites = status.operation.sites.as_ref().map_or_default(|it| sites_table(it) + "\n");
    format!("{text}\n{}\n{sites}{rooms}", servers_table(status))
}

/// The server's version, and whether an earlier one can still open its data.
fn version(operation: &Operation) -> Option<String> {
    let own = operation.version.as_ref()?;
    Some(match &operation.data_version {
        None => own.clone(),
        Some(data) if Release::of(data) < Release::of(own) => {
            format!("{own}; the servers can still go back to {data}")
        }
        Some(_) => format!("{own}; the servers cannot go back to an earlier version"),
    })
}

/// This site, and its links to the others.
pub(super) fn sites_table(sites: &SitesStatus) -> String {
    let mut rows = vec![["SITE", "LINK", "LAG", "TO COPY", "OUTBOX"].map(String::from)];
    for LinkStatus { site, state, lag_ms, behind, outbox, through, .. } in &sites.links {
        let state =
            through.as_ref().map_or(state.to_string(), |it| format!("{state} through {it}"));
        let lag = format!("{:.1} s", *lag_ms as f64 / 1000.0);
        rows.push([site.clone(), state, lag, behind.to_string(), outbox.to_string()]);
    }
    let SitesStatus { name, first, standing, .. } = sites;
    let text =
        format!("{name}: {}; the first site is {first}\n{}", standing.meaning(), columns(&rows));
    crate::domain::visible::visible_lines(&text)
}

/// `clients 3 of 12000, connections 5 of 12512 (7 refused)`: the limits with any use or refusal.
fn limits(limits: &Limits) -> String {
    let told = limits.iter().filter(|(_, limit)| limit.now > 0 || limit.refused > 0);
    let texts: Vec<String> = told
        .map(|(name, Limit { now, most, refused })| {
            let refused =
                if *refused > 0 { format!(" ({refused} refused)") } else { String::new() };
            format!("{} {now} of {most}{refused}", name.replace('_', " "))
        })
        .collect();
    if texts.is_empty() { "-".into() } else { texts.join(", ") }
}

/// A line that says that more rooms follow after the name `next`, if there are any.
fn more_rooms(next: Option<&str>) -> String {
    next.map_or_else(String::new, |next| format!("more rooms follow after {}\n", visible(next)))
}

/// The state of the replicated log: its indices, and the servers that vote.
fn order_lines(order: &OrderStatus) -> [(&'static str, Option<String>); 5] {
    let mut indices = format!("committed up to {}, log up to {}", order.committed, order.last);
    if order.starts_after > 0 {
        let _ = write!(indices, ", stored from {}", order.starts_after + 1);
    }
    let some = |ids: &[NodeId]| (!ids.is_empty()).then(|| names(ids));
    [
        ("order", Some(indices)),
        ("voters", some(&order.voters).or(Some("-".into()))),
        ("learners", some(&order.learners)),
        ("wiped", some(&order.wiped)),
        ("waits", order.waits_for.clone()),
    ]
}

/// `n1, n2`.
pub(super) fn names(ids: &[NodeId]) -> String {
    ids.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
}

/// The servers as a table, with a column HEALTHY if health checks run.
fn servers_table(status: &ClusterStatus) -> String {
    let checks_health = status.servers.iter().any(|server| server.healthy.is_some());
    let mut rows = vec![["SERVER", "ADDRESS", "STATE", "HEARD", "HEALTHY"].map(String::from)];
    for server in &status.servers {
        let liveness = match server.state {
            Liveness::Alive => "alive",
            Liveness::Suspect => "suspect",
            Liveness::Dead => "dead",
        };
        let heard = match server.last_heartbeat_ms {
            Some(_) if server.id == status.node => "-".into(),
            Some(ms) => format!("{ms} ms ago"),
            None => "never".into(),
        };
        let healthy = match server.healthy {
            Some(true) => "yes",
            Some(false) => "no",
            None => "-",
        };
        let (id, address) = (server.id.to_string(), server.address.to_string());
        rows.push([id, address, liveness.into(), heard, healthy.into()]);
    }
    let shown = if checks_health { 5 } else { 4 };
    columns(&rows.iter().map(|row| &row[..shown]).collect::<Vec<_>>())
}

/// The rooms as a table.
pub(crate) fn rooms_table(rooms: &[RoomStatus]) -> String {
    let titles = ["ROOM", "HOST", "REPLICAS", "MESSAGES", "MEMBERS", "TOPIC"].map(String::from);
    let mut lines = vec![titles];
    for room in rooms {
        let replicas: Vec<&str> = room.replicas.iter().map(NodeId::as_str).collect();
        lines.push([
            room.room_id.to_string(),
            room.host.as_ref().map_or("-", NodeId::as_str).into(),
            replicas.join(" "),
            room.messages.to_string(),
            members(&room.members, room.more_members),
            room.topic.as_ref().map_or("", |topic| &topic.text).into(),
        ]);
    }
    let shown = if rooms.iter().any(|room| room.topic.is_some()) { 6 } else { 5 };
    columns(&lines.iter().map(|line| &line[..shown]).collect::<Vec<_>>())
}

/// The statistics as a table.
pub(crate) fn statistics_table(statistics: &Statistics) -> String {
    let Statistics { messages, bytes, deleted, sessions, accounts, rooms, next } = statistics;
    let titles = ["ROOM", "MESSAGES", "BYTES", "SENDERS", "MEMBERS"].map(String::from);
    let mut rows = vec![titles];
    rows.extend(rooms.iter().map(|room| {
        let numbers = [room.messages, room.bytes, room.senders, room.members];
        let [messages, bytes, senders, members] = numbers.map(|number| number.to_string());
        [room.room_id.to_string(), messages, bytes, senders, members]
    }));
    let head = format!(
        "{} of {}, {deleted} deleted, {}, {}\n",
        counted(*messages, "message"),
        counted(*bytes, "byte"),
        counted(*sessions, "session"),
        counted(*accounts, "account")
    );
    head + &columns(&rows) + &more_rooms(next.as_deref())
}

/// `n1 -> n2 -> n3 -> n1`.
fn ring(ids: &[NodeId]) -> String {
    let closed = ids.iter().chain(ids.first().filter(|_| ids.len() > 1));
    let names: Vec<&str> = closed.map(NodeId::as_str).collect();
    names.join(" -> ")
}

/// The most names in a row.
const MEMBERS_SHOWN: usize = 8;

/// The number of members and the first of `names`. There are `more` members besides `names`.
fn members(names: &[UserId], more: u64) -> String {
    let shown = names.iter().take(MEMBERS_SHOWN).cloned().collect::<Vec<_>>().join(", ");
    let count = names.len() as u64 + more;
    match more + names.len().saturating_sub(MEMBERS_SHOWN) as u64 {
        0 => format!("{count} {shown}").trim_end().into(),
        more => format!("{count} {shown} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::{RoomStatistics, ServerStatus, TimeState};

    #[test]
    fn a_status_is_a_head_and_two_aligned_tables() {
        let server = |id: &str, state, heard| ServerStatus {
            id: id.into(),
            address: format!("127.0.0.1:700{}", &id[1..]).into(),
            state,
            last_heartbeat_ms: heard,
            healthy: None,
        };
        let status = ClusterStatus {
            node: "n1".into(),
            state: "FOLLOWER".into(),
            leader: Some("n3".into()),
            term: 2,
            design: "ring".into(),
            cluster: "roundtable".into(),
            servers: vec![
                server("n1", Liveness::Alive, Some(0)),
                server("n2", Liveness::Dead, None),
                server("n3", Liveness::Suspect, Some(1400)),
            ],
            ring: vec!["n1".into(), "n3".into()],
            rooms: vec![RoomStatus {
                room_id: "lobby\u{7}".into(),
                host: Some("n1".into()),
                replicas: vec!["n1".into(), "n3".into()],
                members: vec!["alice".into(), "bob".into()],
                messages: 12,
                ..RoomStatus::default()
            }],
            ..ClusterStatus::default()
        };
        let expected = r"node     n1
state    FOLLOWER
leader   n3
term     2
design   ring
cluster  roundtable
ring     n1 -> n3 -> n1

SERVER  ADDRESS         STATE    HEARD
n1      127.0.0.1:7001  alive    -
n2      127.0.0.1:7002  dead     never
n3      127.0.0.1:7003  suspect  1400 ms ago

ROOM         HOST  REPLICAS  MESSAGES  MEMBERS
lobby\u{7}  n1    n1 n3     12        2 alice, bob
";
        // The header is padded to the width of the escaped name, so ignore the spaces.
        let squeezed = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(squeezed(&status_table(&status)), squeezed(expected));
        let text = status_table(&status);
        let rows: Vec<&str> = text.lines().skip(8).take(4).collect();
        assert_eq!(rows, expected.lines().skip(8).take(4).collect::<Vec<_>>());
    }

    #[test]
    fn late_heartbeats_and_changes_of_the_leader_are_a_line_each() {
        let status: ClusterStatus = serde_json::from_str(
            r#"{"node":"n1","state":"LEADER","leader":"n1","term":2,"design":"ring","cluster":"c","servers":[],"ring":[],
            "rooms":[],"heartbeat_lateness":{"last_minute_ms":3,"since_start_ms":41},"leader_changes":1}"#,
        )
        .unwrap();
        let text = status_table(&status);
        let wanted = "beats    at most 3 ms late in the last minute, 41 ms since the start\n\
                      leaders  1 change since the start\n";
        assert!(text.contains(wanted), "{text}");
    }

    #[test]
    fn limits_are_a_line_that_leaves_out_what_nobody_uses() {
        let limit = |now, refused| Limit { now, most: 10, refused };
        let all = [("clients", limit(3, 0)), ("log_bytes", limit(0, 7)), ("servers", limit(0, 0))];
        let all = all.map(|(name, limit)| (name.to_string(), limit)).into();
        assert_eq!(limits(&all), "clients 3 of 10, log bytes 0 of 10 (7 refused)");
    }

    #[test]
    fn statistics_are_a_line_and_a_table() {
        let room = RoomStatistics {
            room_id: "lobby".into(),
            messages: 3,
            bytes: 12,
            senders: 2,
            members: 1,
            ..RoomStatistics::default()
        };
        let statistics = Statistics {
            messages: 3,
            bytes: 12,
            deleted: 1,
            sessions: 2,
            accounts: 0,
            rooms: vec![room],
            next: None,
        };
        let expected = "3 messages of 12 bytes, 1 deleted, 2 sessions, 0 accounts\n\
                        ROOM   MESSAGES  BYTES  SENDERS  MEMBERS\n\
                        lobby  3         12     2        1\n";
        assert_eq!(statistics_table(&statistics), expected);
    }

    #[test]
    fn time_and_health_are_shown_where_they_are_known() {
        let server = |id: &str, healthy| ServerStatus {
            id: id.into(),
            address: "h:1".into(),
            state: Liveness::Alive,
            last_heartbeat_ms: Some(7),
            healthy,
        };
        let mut status = ClusterStatus {
            node: "n1".into(),
            state: "LEADER".into(),
            leader: Some("n1".into()),
            term: 1,
            design: "raft".into(),
            cluster: "roundtable".into(),
            servers: vec![server("n1", Some(true)), server("n2", Some(false)), server("n3", None)],
            ring: vec!["n1".into()],
            time: Some(TimeState::Synchronised {
                server: "t:123".into(),
                offset_ms: 1.2044,
                delay_ms: 0.31,
                age_ms: 12_400,
            }),
            ..ClusterStatus::default()
        };
        let text = status_table(&status);
        assert!(
            text.contains("\ntime     t:123, offset +1.204 ms, delay 0.310 ms, heard 12 s ago\n"),
            "{text}"
        );
        for row in [
            "SERVER  ADDRESS  STATE  HEARD     HEALTHY",
            "n1      h:1      alive  -         yes",
            "n2      h:1      alive  7 ms ago  no",
            "n3      h:1      alive  7 ms ago  -",
        ] {
            assert!(text.lines().any(|line| line == row), "{row} in\n{text}");
        }
        let reason = "t:123 does not answer".to_string();
        status.time = Some(TimeState::Unsynchronised { reason });
        let line = "time     not synchronised, using the system clock: t:123 does not answer\n";
        assert!(status_table(&status).contains(line), "{}", status_table(&status));
    }

    #[test]
    fn an_order_tells_who_votes_who_learns_and_who_lost_its_disk() {
        let mut order = OrderStatus {
            committed: 7,
            last: 9,
            starts_after: 3,
            voters: vec!["n1".into(), "n2".into(), "n3".into()],
            ..OrderStatus::default()
        };
        let text = |order: &OrderStatus| {
            status_table(&ClusterStatus { order: Some(order.clone()), ..ClusterStatus::default() })
        };
        let head = "order    committed up to 7, log up to 9, stored from 4\nvoters   n1, n2, n3\n";
        assert!(text(&order).contains(&format!("{head}\n")), "{}", text(&order));
        (order.learners, order.wiped) = (vec!["n4".into(), "n5".into()], vec!["n3".into()]);
        order.waits_for = Some("no majority".into());
        let more = "learners n4, n5\nwiped    n3\nwaits    no majority\n";
        assert!(text(&order).contains(&format!("{head}{more}\n")), "{}", text(&order));
    }

    #[test]
    fn the_version_says_whether_an_earlier_release_opens_the_data() {
        let line = |data: &str| {
            let (own, data_version) = (Some("0.7.0".into()), Some(data.into()));
            version(&Operation { version: own, data_version, ..Operation::default() }).unwrap()
        };
        assert_eq!(line("0.6"), "0.7.0; the servers can still go back to 0.6");
        assert_eq!(line("0.7"), "0.7.0; the servers cannot go back to an earlier version");
    }

    #[test]
    fn a_ring_of_one_is_just_its_server() {
        assert_eq!(ring(&["n1".into()]), "n1");
        assert_eq!(ring(&[]), "");
    }

    #[test]
    fn long_lists_of_members_are_cut() {
        let names: Vec<UserId> = (0..20).map(|n| format!("u{n}").into()).collect();
        assert_eq!(members(&names, 0), "20 u0, u1, u2, u3, u4, u5, u6, u7 and 12 more");
        assert_eq!(members(&names, 5), "25 u0, u1, u2, u3, u4, u5, u6, u7 and 17 more");
        assert_eq!(members(&[], 0), "0");
    }
}
