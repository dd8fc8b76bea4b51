//! `roundtable-lab bench history`: whether servers of the design `raft` stay small and fast with millions of messages.
//!
//! ```text
//!   one server, at each size   fill ─ the index is complete ─ stop ═ disk ═ start ═ read ═ search ═ find new messages
//!   three, at the first size   fill ─ the indexes are complete ─ wipe a follower ═ it catches up, while clients write at the others
//! ```
//!
//! With `--against`, it only compares the index and the searches with those of another build.
//!
//! Each message follows from its number, so every answer is checked. Times are those of a client on loopback. Not covered: a cold disk. The
//! system still has the files in its cache after a restart.
//!
//! Reading order: [`corpus`] (the messages), [`fill`], [`asker`] (a client), [`reads`], [`wiped`], [`against`], [`report`].

#![expect(clippy::disallowed_methods, reason = "it measures")]

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io};

use crossbeam_channel::Receiver;

use super::Progress;
use super::format::{bytes, grouped};
use super::gauge::{cpu_of, peak_kib, resident_kib};
use super::target::NO_ROOM;
use super::watch::{Halt, Watch};
use crate::local_cluster::{ClusterSettings, LocalCluster};
use roundtable::client::fetch_status_of_room;
use roundtable::error::StartError;

mod against;
mod asker;
mod corpus;
mod fill;
mod reads;
mod report;
mod wiped;

use asker::Asker;
use corpus::Corpus;
use report::Report;

/// The goal for a start, and for finding a new message.
const SECOND: Duration = Duration::from_secs(1);
/// The goal for the disk of a further message, in bytes.
const DISK_GOAL: f64 = 300.0;
/// How long a start may take.
const READY_LIMIT: Duration = Duration::from_secs(600);
/// How often a starting server is asked whether it is ready.
const ASK_EVERY: Duration = Duration::from_millis(2);
/// The parts of a data folder.
const PARTS: [&str; 3] = ["store", "index", "log and snapshots"];

/// The size of each of the [`PARTS`], in bytes.
type Disk = [f64; 3];

/// Measures at each of the ascending `sizes`, with this many `samples` of each request, and passes each table to `print` at once. Returns
/// false if `stop` was disconnected; then no process is left running. With an `other` program, it only compares the search of both.
pub(crate) fn run(
    sizes: &[u32],
    samples: usize,
    other: Option<&Path>,
    stop: &Receiver<()>,
    tell: &mut dyn FnMut(&Progress),
    print: &mut dyn FnMut(String),
) -> Result<bool, StartError> {
    let watch = &mut Watch::new("history", stop, tell);
    let done = match other {
        None => measure(sizes, samples, watch, print),
        Some(other) => sizes.iter().try_for_each(|&size| {
            against::measure(other, (&Corpus::new(), size, samples), watch).map(&mut *print)
        }),
    };
    match done {
        Ok(()) => Ok(true),
        Err(Halt::Stopped) => Ok(false),
        Err(Halt::Failed(error)) => Err(error),
    }
}

fn measure(
    sizes: &[u32],
    samples: usize,
    watch: &mut Watch,
    print: &mut dyn FnMut(String),
) -> Result<(), Halt> {
    let (corpus, mut cluster) = (Corpus::new(), start(None, 1, watch)?);
    let mut earlier: Option<(u32, Disk)> = None;
    for &size in sizes {
        let messages = format!("{} messages", grouped(size.into()));
        watch.about(&messages);
        let mut report = Report::new(format!("One server, {messages}"));
        grow(&mut cluster, &corpus, earlier.map_or(0, |it| it.0)..size, &mut report, watch)?;
        cluster.server(0).stop();
        let disk = disk_of(&cluster.server(0).data())?;
        report_disk((size, disk), earlier, &mut report);
        restart_and_read(&mut cluster, (&corpus, size, samples), &mut report, watch)?;
        print(report.text());
        if earlier.replace((size, disk)).is_none() {
            print(wiped::measure(&corpus, size, watch)?.text());
        }
    }
    Ok(())
}

/// Starts this many servers of `program`, or else of the present one.
fn start(program: Option<&Path>, servers: usize, watch: &mut Watch) -> Result<LocalCluster, Halt> {
    watch.begin("servers start")?;
    // One client asks as much as many users.
    let flags = ["--log", "warn", "--request-share", "100"].map(String::from).into();
    let settings = ClusterSettings { servers, design: "raft".into(), flags, has_key: false };
    watch.unless_stopped(LocalCluster::start_program(program, &settings, watch.stop(), |place| {
        place.peers()
    }))
}

/// Stores the messages with these `numbers`, and waits for the index.
fn grow(
    cluster: &mut LocalCluster,
    corpus: &Corpus,
    numbers: std::ops::Range<u32>,
    report: &mut Report,
    watch: &mut Watch,
) -> Result<(), Halt> {
    let (server, count, begin) = (cluster.server(0), numbers.len() as f64, Instant::now());
    let cpu = || server.pid().and_then(cpu_of);
    let cpu_before = cpu();
    fill::fill(server.address(), corpus, numbers, watch)?;
    report.note("messages stored per second", grouped(count / begin.elapsed().as_secs_f64()));
    report.memory("memory at most, while filling", server.pid().and_then(peak_kib));
    watch.begin("the server completes its index")?;
    let indexed = Asker::connect(server.address())?.say_and_find(watch)?;
    report.time("the index is complete after", indexed, None);
    report.memory("memory at most, also while indexing", server.pid().and_then(peak_kib));
    let each = cpu().zip(cpu_before).map(|(now, before)| (now - before) / count);
    report.time(
        "CPU to store and index a message",
        Duration::from_secs_f64(each.unwrap_or(0.0)),
        None,
    );
    Ok(())
}

/// Starts the stopped server, which has `size` messages, and measures its answers.
fn restart_and_read(
    cluster: &mut LocalCluster,
    (corpus, size, samples): (&Corpus, u32, usize),
    report: &mut Report,
    watch: &mut Watch,
) -> Result<(), Halt> {
    watch.begin("the server restarts")?;
    let begin = Instant::now();
    let mut asker = start_again(cluster, 0)?;
    report.time("from the start to the first request served", begin.elapsed(), Some(SECOND));
    let pid = cluster.server(0).pid();
    report.memory("memory after the start", pid.and_then(resident_kib));
    reads::pages(&mut asker, (corpus, size, samples), report, watch)?;
    reads::searches(&mut asker, (corpus, size, samples), report, watch)?;
    let delays = (0..samples.div_ceil(10)).map(|_| asker.say_and_find(watch));
    let longest = delays.collect::<Result<Vec<_>, _>>()?.into_iter().max().unwrap_or_default();
    report.time("a new message is found, at the latest", longest, Some(SECOND));
    report.memory("memory after reads and searches", pid.and_then(resident_kib));
    Ok(())
}

/// Starts the server with the index `place`. Returns a client that has joined a room there.
fn start_again(cluster: &mut LocalCluster, place: usize) -> Result<Asker, Halt> {
    let (address, begin) = (cluster.server(place).address(), Instant::now());
    cluster.server(place).start()?;
    let is_ready = || {
        fetch_status_of_room(&address.to_string(), NO_ROOM, None)
            .is_ok_and(|it| it.not_ready.is_none())
    };
    while !is_ready() {
        if let Some(ended) = cluster.ended() {
            return Err(Halt::failed(ended));
        } else if begin.elapsed() > READY_LIMIT {
            return Err(Halt::failed(format!("the server is not ready after {READY_LIMIT:?}")));
        } else if !cluster.pause(ASK_EVERY) {
            return Err(Halt::Stopped);
        }
    }
    Asker::connect(address)
}

fn disk_of(data: &Path) -> io::Result<Disk> {
    let (store, index) = (size_of(&data.join("history"))?, size_of(&data.join("search"))?);
    Ok([store, index, size_of(data)? - store - index].map(|bytes| bytes as f64))
}

/// The size of the files at or under `path`, in bytes; 0 if there is none.
fn size_of(path: &Path) -> io::Result<u64> {
    match fs::metadata(path) {
        Ok(found) if found.is_dir() => fs::read_dir(path)?.map(|it| size_of(&it?.path())).sum(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
        found => Ok(found?.len()),
    }
}

/// Reports the `disk` at `size` messages, and its growth since an `earlier` size.
fn report_disk((size, disk): (u32, Disk), earlier: Option<(u32, Disk)>, report: &mut Report) {
    for (part, used) in PARTS.iter().zip(disk) {
        report.note(&format!("disk: {part}"), bytes(used));
    }
    let Some((fewer, before)) = earlier else { return };
    let each: Disk = std::array::from_fn(|at| (disk[at] - before[at]) / f64::from(size - fewer));
    let all: f64 = each.iter().sum();
    let goal = (format!("{DISK_GOAL} B"), all <= DISK_GOAL);
    report.row("disk of a further message", format!("{all:.0} B"), Some(goal));
    for (part, each) in PARTS.iter().zip(each) {
        report.note(&format!("  {part}"), format!("{each:.0} B"));
    }
}
