//! A server that was down catches up from the others' disks while they continue. The normal tests use few messages, `make soak` a million.

use std::fs;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::{Duration, Instant};

use crate::support::cluster::{Cluster, Server};
use crate::support::wire::RawClient;
use crate::support::{DEADLINE, wait_within};
use crossbeam_channel::{Receiver, TryRecvError, bounded};
use roundtable::protocol::content::StorageStatus;

const FLAGS: [&str; 4] = ["--design", "sequencer", "--server-timeout-ms", "800"];

/// The most unacknowledged messages of a writer.
const WINDOW_MAX: usize = 256;

/// A client in a room of its own writes `count` messages, as fast as they are acknowledged.
fn write_many(address: SocketAddr, name: &str, count: usize) {
    // The session is the same in each call, so the message ids must differ.
    static CALLS: AtomicU32 = AtomicU32::new(0);
    let call = CALLS.fetch_add(1, Ordering::Relaxed);
    let mut writer = RawClient::join(address, name);
    writer.join_room(name, 0);
    // A server refuses a message that has waited for 5 s, so only a long run on an idle machine uses the whole window.
    let window = (count / 32).clamp(1, WINDOW_MAX);
    let (mut sent, mut acked) = (0, 0);
    while acked < count {
        while sent < count && sent < acked + window {
            writer.chat(name, &format!("{name}-{call}-{sent}"), "a short message");
            sent += 1;
        }
        let msg = writer.expect("an ACK");
        assert_ne!(msg.type_name(), "ERROR", "{}", msg.serialize());
        acked += usize::from(msg.type_name() == "ACK");
    }
}

/// A client writes one message after the other until `stop` is closed. Returns the wait for each ACK.
fn write_on(
    address: SocketAddr,
    name: &'static str,
    stop: Receiver<()>,
) -> JoinHandle<Vec<Duration>> {
    spawn(move || {
        let mut writer = RawClient::join(address, name);
        writer.join_room(name, 0);
        let mut waits = Vec::new();
        while stop.try_recv() == Err(TryRecvError::Empty) {
            let since = Instant::now();
            writer.chat_acked(name, &format!("{name}-{}", waits.len()), "meanwhile");
            waits.push(since.elapsed());
        }
        waits
    })
}

/// The median, the 99th percentile and the maximum.
fn quantiles(mut waits: Vec<Duration>) -> String {
    waits.sort();
    let at = |part: usize| waits.get(waits.len() * part / 100).copied().unwrap_or_default();
    let longest = waits.last().copied().unwrap_or_default();
    format!("{} ACKs, p50 {:?}, p99 {:?}, longest {longest:?}", waits.len(), at(50), at(99))
}

fn storage(server: &Server) -> Option<StorageStatus> {
    server.status()?.storage
}

/// The memory of the server, in MiB.
fn memory_mib(server: &Server) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", server.pid())).unwrap();
    let kib = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    kib.and_then(|text| text.trim().strip_suffix(" kB")?.parse::<u64>().ok()).unwrap_or(0) / 1024
}

/// n1 is down while `writers` clients write `count` messages each. It returns while other clients continue to write.
fn away_for(writers: usize, count: usize, flags: &[&str], limit: Duration) -> Cluster {
    let mut cluster = Cluster::start(3, &[&FLAGS[..], flags].concat());
    cluster.servers[0].kill();
    let since = Instant::now();
    let talkers: Vec<JoinHandle<()>> = (0..writers)
        .map(|number| {
            let address = cluster.address(1 + number % 2);
            spawn(move || write_many(address, &format!("w{number}"), count))
        })
        .collect();
    for talker in talkers {
        talker.join().unwrap();
    }
    let written = since.elapsed();
    println!("{} messages written in {written:.1?}, n1 is away", writers * count);
    let (stop, stopped) = bounded(0);
    let before = write_on(cluster.address(1), "before", stopped);
    sleep(Duration::from_secs(2));
    drop(stop);
    println!("without n1: {}", quantiles(before.join().unwrap()));

    let (stop, stopped) = bounded(0);
    let meanwhile = write_on(cluster.address(1), "meanwhile", stopped);
    let since = Instant::now();
    cluster.servers[0].start();
    let all = (writers * count) as u64;
    let level = wait_within(limit, || {
        let (n1, n3) = (storage(&cluster.servers[0])?, storage(&cluster.servers[2])?);
        (n1.applied >= all && n1.applied + 100 >= n3.applied).then_some(n1.applied)
    });
    let took = since.elapsed();
    drop(stop);
    let waits = quantiles(meanwhile.join().unwrap());
    let level = level.unwrap_or_else(|| panic!("not level after {took:?}"));
    println!("n1 is level at {level} after {took:.1?}; meanwhile: {waits}");
    let memory: Vec<u64> = cluster.servers.iter().map(memory_mib).collect();
    println!("memory of n1, n2, n3: {memory:?} MiB");
    let equal = wait_within(DEADLINE, || {
        let all: Option<Vec<_>> = cluster.servers.iter().map(storage).collect();
        let all = all?;
        all.iter().all(|one| *one == all[0]).then_some(())
    });
    assert!(equal.is_some(), "all servers applied the same");
    let mut reader = RawClient::join(cluster.address(0), "reader");
    let joined = reader.join_room("w0", 10);
    assert_eq!(joined.history, 10);
    reader.chats(10);
    let log = cluster.servers.iter().map(Server::log).collect::<String>();
    assert!(!log.contains(" ERROR "), "{log}");
    cluster
}

#[test]
fn a_server_that_was_away_is_caught_up_with_a_snapshot_and_what_follows_it() {
    let cluster = away_for(5, 1000, &["--compact-after", "1000"], Duration::from_secs(60));
    let log = cluster.servers[0].log();
    assert!(log.contains("goes on from a snapshot of"), "{log}");
}

/// The length of the server's log on disk, in bytes.
fn log_bytes(server: &Server) -> u64 {
    let files = fs::read_dir(server.data.join("log")).unwrap();
    files.map(|file| file.unwrap().metadata().unwrap().len()).sum()
}

#[test]
fn old_messages_go_and_a_server_that_was_away_for_longer_starts_anew() {
    let flags = ["--segment-bytes", "65536", "--retain", "128KiB", "--compact-after", "300"];
    let mut cluster = Cluster::start(3, &[&FLAGS[..], &flags].concat());
    cluster.servers[0].kill();
    // More than one and a half megabytes.
    write_many(cluster.address(1), "w0", 6000);
    // Two snapshots of up to a thousand messages, and the entries since the older one.
    let few = wait_within(DEADLINE, || {
        // The leader looks once a second for messages to drop. Entries have to follow for the next snapshot.
        write_many(cluster.address(1), "w0", 400);
        sleep(Duration::from_secs(1));
        let bytes = [1, 2].map(|index| log_bytes(&cluster.servers[index]));
        bytes.iter().all(|bytes| (50_000..1_300_000).contains(bytes)).then_some(())
    });
    assert!(few.is_some(), "{} bytes are kept", log_bytes(&cluster.servers[1]));
    cluster.restart(0);
    cluster.servers[1].kill();
    cluster.servers[1].start();
    let equal = wait_within(DEADLINE, || {
        let all: Option<Vec<_>> = cluster.servers.iter().map(storage).collect();
        let all = all?;
        (all[0].applied > 4000 && all.iter().all(|one| *one == all[0])).then_some(())
    });
    assert!(equal.is_some(), "all servers applied the same");
    let mut starts = Vec::new();
    for index in 0..3 {
        let mut reader = RawClient::join(cluster.address(index), &format!("reader{index}"));
        let joined = reader.join_room("w0", u32::MAX);
        starts.push(joined.starts.expect("it is told that there was more"));
        let texts = reader.chats(joined.history as usize);
        assert!((500..1200).contains(&texts.len()), "{}", texts.len());
    }
    assert!(starts[0].after > 2000 && starts.iter().all(|it| *it == starts[0]), "{starts:?}");
}

#[test]
#[ignore = "minutes: make soak"]
fn soak_a_million_messages_behind() {
    let messages = std::env::var("MESSAGES").ok().and_then(|text| text.parse().ok());
    away_for(8, messages.unwrap_or(1_000_000) / 8, &[], Duration::from_secs(300));
}
