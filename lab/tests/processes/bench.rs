//! `roundtable-lab bench`, called as in a terminal, with small numbers. `make bench` does the real measurements.

#![cfg(target_os = "linux")]

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Command, Output, Stdio};

use crate::support::cluster::Cluster;
use crate::support::interrupt::{interrupt, three_servers_of};
use crate::support::program;
use serde_json::Value;

fn bench(args: &[&str]) -> Output {
    program().arg("bench").args(args).output().unwrap()
}

/// The rows that `args` print as JSON. Checks that no guarantee was violated.
fn rows(args: &[&str]) -> Vec<Value> {
    let output = bench(&[args, &["--for", "1s", "--format", "json"]].concat());
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{args:?}: {complaint}");
    let rows: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
    for row in &rows {
        for broken in ["lost", "twice", "unanswered"] {
            assert_eq!(row[broken], 0, "{broken} in {row}");
        }
    }
    rows
}

/// Checks that the figures named `keys` exist and are greater than zero.
fn assert_measured(row: &Value, keys: &[&str]) {
    for key in keys {
        let figure = row.pointer(&format!("/{key}")).and_then(Value::as_f64);
        assert!(figure.is_some_and(|figure| figure > 0.0), "{key} in {row}");
    }
}

const TIMES: [&str; 5] =
    ["times/p50_us", "times/p90_us", "times/p99_us", "times/p999_us", "times/max_us"];

#[test]
fn fan_out_counts_what_everybody_is_shown() {
    let all =
        rows(&["fan-out", "--rooms", "2", "--members", "5", "--senders", "2", "--window", "4"]);
    assert_eq!(all.len(), 1);
    assert_measured(&all[0], &TIMES);
    assert_measured(
        &all[0],
        &[
            "count",
            "per_second",
            "bytes_per_second",
            "share",
            "bare/per_second",
            "resident_kib",
            "load_cores",
        ],
    );
    assert_eq!(all[0]["workload"], "fan-out");
    assert_eq!((&all[0]["design"], &all[0]["servers"]), (&"ring".into(), &1.into()));
}

#[test]
fn latency_keeps_its_rate_in_every_design() {
    for design in ["ring", "sequencer", "raft"] {
        let args =
            ["latency", "--design", design, "--nodes", "3", "--members", "4", "--rate", "50"];
        let all = rows(&args);
        assert_measured(&all[0], &TIMES);
        // 50 messages were due in this second, for 4 members, even if the machine was late.
        assert_eq!(all[0]["count"], 200, "{}", all[0]);
        assert_eq!((&all[0]["design"], &all[0]["servers"]), (&design.into(), &3.into()));
    }
}

#[test]
fn writes_are_a_row_for_each_number_of_clients() {
    let all = rows(&["writes", "--design", "raft", "--writes", "1x1,4x8"]);
    let shapes: Vec<&str> = all.iter().filter_map(|row| row["shape"].as_str()).collect();
    assert_eq!(shapes, ["1 × window 1", "4 × window 8"]);
    for row in &all {
        assert_measured(row, &TIMES);
        assert_measured(row, &["per_second", "syncs_per_second", "share", "bare/per_second"]);
    }
}

#[test]
fn idle_connections_say_what_each_costs() {
    let all = rows(&["idle", "--connections", "120"]);
    assert_eq!(all[0]["count"], 120);
    assert_measured(
        &all[0],
        &["seconds", "per_second", "resident_kib_per_connection", "bare/per_second"],
    );
}

#[test]
fn the_servers_run_the_program_that_the_environment_names() {
    let folder = tempfile::tempdir().unwrap();
    let server = folder.path().join("server");
    let idle = ["bench", "idle", "--connections", "10", "--for", "1s"];
    let run = || program().args(idle).env("LAB_SERVER", &server).output().unwrap();
    let missing = run();
    assert!(String::from_utf8_lossy(&missing.stderr).contains("cannot start"), "{missing:?}");
    std::os::unix::fs::symlink(program().get_program(), &server).unwrap();
    let present = run();
    assert!(present.status.success(), "{present:?}");
}

#[test]
fn failover_reads_what_was_acknowledged() {
    for design in ["ring", "raft"] {
        let all = rows(&["failover", "--design", design, "--rounds", "1"]);
        assert_measured(&all[0], &["times/p50_us", "times/max_us"]);
        let note = all[0]["notes"][0].as_str().unwrap();
        assert!(note.contains("acknowledged writes"), "{note}");
        assert!(!note.contains(" 0 acknowledged"), "{note}");
    }
}

#[test]
#[ignore = "slow: make soak"]
fn soak_growth_tells_what_a_unit_costs() {
    let folder = tempfile::tempdir().unwrap();
    let into = folder.path().to_str().unwrap();
    let axes = "rooms,servers,history";
    let args = ["growth", "--quick", "--only", axes, "--into", into, "--format", "json"];
    let output = bench(&args);
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{complaint}");
    let all: Value = serde_json::from_slice(&output.stdout).unwrap();
    let names: Vec<&Value> =
        all["axes"].as_array().unwrap().iter().map(|axis| &axis["axis"]).collect();
    assert_eq!(names, ["rooms", "servers", "history"]);
    let last = |axis: usize| all["axes"][axis]["rows"].as_array().unwrap().last().unwrap();
    assert_eq!(last(0)["rooms"], 100.0);
    assert_measured(last(0), &["messages_per_second", "cpu_us_per_delivery"]);
    assert_eq!(last(1)["servers"], 3.0);
    let between = ["frames_per_message_and_other_server", "bytes_per_message_and_other_server"];
    assert_measured(last(1), &between);
    assert_eq!(last(2)["history"], 10_000.0);
    assert_measured(last(2), &["ready_ms", "resident_mib", "join_ms", "cpu_us_per_new_message"]);
    let tables = std::fs::read_to_string(folder.path().join("growth.txt")).unwrap();
    assert!(tables.contains("DELIVERY  GROWTH") && tables.contains(" ×"), "{tables}");
    let picture = std::fs::read_to_string(folder.path().join("growth.svg")).unwrap();
    assert!(picture.starts_with("<svg") && picture.contains("\nservers\n"));
}

#[test]
fn history_checks_and_measures_each_size_and_a_wiped_server() {
    let output = bench(&["history", "--messages", "1000,2000", "--samples", "2"]);
    let said = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
    let rows = [
        ("memory after the start", 2),
        ("search: phrase", 2),
        ("search: later part of a word", 2),
        ("further message", 1),
        ("longest acknowledgement", 1),
    ];
    for (row, count) in rows {
        assert_eq!(said.matches(row).count(), count, "{row} in\n{said}");
    }
}

#[test]
fn history_compares_the_search_with_that_of_another_program() {
    let other = crate::support::PROGRAM;
    let output = bench(&["history", "--messages", "1000", "--samples", "2", "--against", other]);
    let said = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
    let rows = ["RATIO", "disk: index", "search: phrase"].map(|row| said.matches(row).count());
    assert_eq!(rows, [1, 1, 2], "{said}");
}

#[test]
fn servers_that_run_are_measured_where_they_are() {
    let cluster = Cluster::start(3, &["--design", "sequencer"]);
    let pids: Vec<String> = cluster.servers.iter().map(|server| server.pid().to_string()).collect();
    let (connect, pids) = (cluster.connect_list(0), pids.join(","));
    let args = ["--connect", &connect, "--pids", &pids, "--members", "3", "--writes", "2x2"];
    let all = rows(&[&args[..], &["--connections", "20", "--rate", "100"]].concat());
    let workloads: Vec<&str> = all.iter().filter_map(|row| row["workload"].as_str()).collect();
    assert_eq!(workloads, ["fan-out", "latency", "writes", "idle"]);
    for row in &all {
        assert_eq!((&row["design"], &row["servers"]), (&"sequencer".into(), &3.into()));
        assert_measured(row, &["resident_kib", "times/p50_us"]);
    }
}

#[test]
fn without_a_terminal_there_are_lines_and_tables() {
    let output = bench(&["writes", "--nodes", "1", "--writes", "1x1", "--for", "1s"]);
    let (said, done) =
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap());
    assert!(output.status.success(), "{done}");
    for wanted in
        ["WORKLOAD", "P99.9", "OF BARE", "1 × window 1", "bare fdatasync, 1 file", "LOAD CPU"]
    {
        assert!(said.contains(wanted), "{wanted} in\n{said}");
    }
    assert!(done.contains("writes    1 × window 1: clients send\n"), "{done}");
    assert!(!said.contains('\u{1b}') && !done.contains('\u{1b}'), "no colours without a terminal");
}

#[test]
fn what_cannot_be_measured_is_said() {
    let nobody = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let table = [
        (&["--design", "paxos"][..], 2, "ring, sequencer, raft"),
        (&["dance"], 2, "fan-out"),
        (&["growth", "--only", "hair"], 2, "members"),
        (&["growth", "--into", "no/such/folder"], 1, "cannot write no/such/folder/growth.txt"),
        (&["history", "--messages", "2000,1000"], 2, "must ascend"),
        (&["--for", "soon"], 2, "is not a duration"),
        (&["failover", "--connect", &nobody], 2, "are not killed"),
        (&["failover", "--nodes", "1"], 2, "raise --nodes"),
        (&["latency", "--connect", &nobody], 1, "no server answers at 127.0.0.1:"),
    ];
    for (args, code, wanted) in table {
        let output = bench(args);
        let complaint = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(code), "{args:?}: {complaint}");
        assert!(complaint.contains(wanted), "{args:?}: {complaint}");
        assert_eq!(output.stdout, b"", "{args:?}");
    }
}

#[test]
fn too_many_connections_for_the_limit_are_refused_with_what_to_do() {
    // The limit applies to the servers, too, which need some files of their own.
    let limited = "ulimit -n 200; exec \"$0\" bench idle --connections 150";
    let mut command = Command::new("bash");
    command.args(["-c", limited, crate::support::PROGRAM]);
    let output = crate::support::clean(command).output().unwrap();
    let complaint = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{complaint}");
    let wanted =
        "idle: this needs 214 open files, but the limit is 200; raise it (as root: ulimit -Hn 214)";
    assert!(complaint.contains(wanted), "{complaint}");
}

#[test]
fn ctrl_c_leaves_nothing_behind() {
    // During the load, and during the wait for a leader.
    for moment in ["clients send", "servers start"] {
        let folder = tempfile::tempdir().unwrap();
        let mut child = program()
            .args(["bench", "latency", "--nodes", "3", "--for", "5m"])
            .env("TMPDIR", folder.path())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stderr.take().unwrap()).lines();
        let mut lines = lines.map_while(Result::ok);
        assert!(lines.any(|line| line.contains(moment)), "it does not start");
        let servers = three_servers_of(&child);
        interrupt(&mut child, &servers);
        let last = lines.last().unwrap();
        assert_eq!(last, "roundtable: stopped; all servers have ended");
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0, "files are left");
    }
}

#[test]
fn a_peer_that_is_missing_is_skipped_and_named() {
    let mut command = program();
    command.args(["bench", "peers", "room-100", "--pairs", "1", "--for", "300ms"]).env("PATH", "");
    let output = command.output().unwrap();
    let table = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let row: Vec<_> = table.lines().nth(2).unwrap().split_whitespace().collect();
    assert!(matches!(row[..], ["room-100", "raft", rate] if rate.ends_with("/s")), "{table}");
    assert!(table.contains("Redis is not installed, and was skipped"), "{table}");
}

#[test]
fn a_team_logs_in_over_tls_and_gets_every_message() {
    let output = bench(&["team", "--people", "50", "--every", "5s", "--for", "1s"]);
    let table = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let row: Vec<_> = table.lines().nth(2).unwrap().split_whitespace().collect();
    assert_eq!(row[..3], ["50", "10", "10"], "{table}");
}

#[test]
fn a_crowd_moves_from_a_killed_leader_and_gets_every_message_once() {
    let output = bench(&["team", "--crowd", "50", "--crowd-every", "5s", "--for", "1s"]);
    let table = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let row: Vec<_> = table.lines().nth(2).unwrap().split_whitespace().collect();
    assert!(matches!(row[..4], ["50", moved, "0", "0"] if moved != "0"), "{table}");
}

#[test]
fn those_who_look_and_those_who_do_not_get_every_message_once() {
    let output = bench(&[
        "team",
        "--looking",
        "50",
        "--every",
        "5s",
        "--for",
        "1s",
        "--events",
        "steady,rolling,hangs",
    ]);
    let table = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let rows =
        table.lines().skip(2).take(3).map(|it| it.split_whitespace().take(4).collect::<String>());
    assert!(rows.eq(["50,steady00", "50,rolling00", "50,hangs00"]), "{table}");
}

#[test]
fn several_processes_carry_one_crowd_through_a_failover() {
    let crowd = ["team", "--crowd", "50", "--crowd-every", "5s", "--for", "1s"];
    let output = bench(&[&crowd[..], &["--processes", "3"]].concat());
    let table = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let row: Vec<_> = table.lines().nth(2).unwrap().split_whitespace().collect();
    assert!(matches!(row[..4], ["50", moved, "0", "0"] if moved != "0"), "{table}");
}
