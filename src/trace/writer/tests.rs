//! Traces on full disks, with a size limit, and over several runs.

use std::sync::atomic::Ordering;

use super::*;
use crate::system::threads::Threads;
use crate::trace::event::{FORMAT, Kind, Run, TraceEvent};
use crate::trace::tracer::Sink;

fn entry(time_us: u64) -> Entry {
    Entry { node: "n1".into(), time_us, what: What::Timer(format!("t{time_us}")) }
}

fn start() -> Entry {
    Entry { node: "n1".into(), time_us: 0, what: What::Start(Run::default()) }
}

fn events(path: &Path) -> Vec<TraceEvent> {
    let text = std::fs::read_to_string(path).unwrap();
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// An empty folder, and the path of a trace in it.
fn place() -> (tempfile::TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("n1.jsonl");
    (folder, path)
}

#[test]
fn a_full_channel_loses_events_and_the_trace_says_how_many() {
    let (_folder, path) = place();
    let (sink, writer) = TraceFile::open(&path, None).unwrap().split();
    sink.put(vec![start()]);
    for time in 1..=STEPS_MAX as u64 + 40 {
        sink.put(vec![entry(time)]);
    }
    sink.close();
    writer.run();
    let events = events(&path);
    let lost: u64 = events.iter().map(|event| event.lost).sum();
    assert_eq!(lost, 41, "one place was the start's");
    assert_eq!(events.len(), STEPS_MAX + 1);
    assert_eq!((events[0].kind, events[STEPS_MAX].kind), (Kind::Start, Kind::Lost));
    assert!(events.iter().enumerate().all(|(i, event)| event.n == i as u64 + 1));
}

#[test]
fn more_than_memory_allows_is_lost_too() {
    let (sink, _take) = queue(STEPS_MAX, BYTES_MAX);
    let frame = vec![b'x'; BYTES_MAX / 2].into();
    let what = What::Sent { to: vec![], name: None, frame };
    let big = Entry { node: "n1".into(), time_us: 1, what };
    sink.put(vec![big.clone()]);
    assert_eq!(sink.shared.lost.load(Ordering::Relaxed), 0);
    sink.put(vec![big]);
    assert_eq!(sink.shared.lost.load(Ordering::Relaxed), 1);
    assert!(sink.shared.waiting.load(Ordering::Relaxed) <= BYTES_MAX);
}

#[test]
fn a_full_disk_loses_events_and_numbers_go_on_without_a_gap() {
    let (_folder, path) = place();
    let (_sink, mut writer) = TraceFile::open(&path, None).unwrap().split();
    let full = || open(Path::new("/dev/full")).unwrap();
    // The disk is full at the start, and again later.
    let disk = std::mem::replace(&mut writer.file, full());
    writer.write(&[start(), entry(1)]);
    writer.file = disk;
    writer.write(&[entry(2)]);
    let disk = std::mem::replace(&mut writer.file, full());
    writer.write(&[entry(3)]);
    writer.write(&[entry(4), entry(5)]);
    writer.file = disk;
    writer.write(&[entry(6)]);
    let events = events(&path);
    let told: Vec<_> = events.iter().map(|event| (event.kind, event.n, event.lost)).collect();
    let run = [(Kind::Start, 1, 0), (Kind::Lost, 2, 1), (Kind::Timer, 3, 0)];
    let again = [(Kind::Start, 3, 0), (Kind::Lost, 4, 3), (Kind::Timer, 5, 0)];
    assert_eq!(told, [run, again].concat());
}

#[test]
fn a_new_life_begins_on_a_line_of_its_own() {
    let (_folder, path) = place();
    std::fs::write(&path, "{\"time_us\":1,\"no").unwrap();
    let (sink, writer) = TraceFile::open(&path, None).unwrap().split();
    sink.put(vec![start()]);
    sink.close();
    writer.run();
    assert_eq!(std::fs::read_to_string(&path).unwrap().lines().count(), 2);
    assert_eq!(events(&path)[0].kind, Kind::Start);
}

#[test]
fn a_bounded_trace_is_two_files_without_a_gap() {
    let (_folder, path) = place();
    let standing = || What::Stands(super::super::Standing::default(), "stands".into());
    let live = |life: &str, times: std::ops::Range<u64>| {
        let (sink, writer) = TraceFile::open(&path, Some(20_000)).unwrap().split();
        let threads = Threads::new("test");
        threads.spawn("trace-writer", move || writer.run()).unwrap();
        let run = Run { format: FORMAT, life: life.into(), ..Run::default() };
        let begins = |what| Entry { node: "n1".into(), time_us: times.start, what };
        sink.put([What::Start(run), standing()].map(begins).into());
        for time in times {
            sink.put(vec![entry(time)]);
            // One step at a time, so that the writer notices when a file is full.
            while sink.shared.waiting.load(Ordering::Relaxed) > 0 {
                std::thread::yield_now();
            }
        }
        sink.close();
        assert!(threads.join(Duration::from_secs(30)) && threads.panics().is_empty());
    };
    live("n1.1-aa", 1..40);
    live("n1.2-bb", 100..1000);
    let sizes = [&path, &old_file(&path)].map(|path| std::fs::metadata(path).unwrap().len());
    assert!(sizes.iter().sum::<u64>() < 22_000, "{sizes:?}");
    let [older, newer] = [&old_file(&path), &path].map(|path| events(path));
    let run = newer[0].run.as_ref().unwrap();
    assert_eq!((&*run.life, run.continues), ("n1.2-bb", true));
    assert_eq!(newer[1].say, "stands", "where it stands follows at once");
    assert_eq!(newer.last().unwrap().say, "t999");
    let numbers: Vec<u64> = older.iter().chain(&newer).map(|event| event.n).collect();
    assert!(numbers.is_sorted_by(|one, next| next - one <= 1), "{numbers:?}");
}

#[test]
fn a_file_that_cannot_be_written_is_refused_at_once() {
    let error =
        TraceFile::open(Path::new("/no/such/folder/n1.jsonl"), None).unwrap_err().to_string();
    assert!(error.contains("/no/such/folder/n1.jsonl: cannot write the trace"), "{error}");
}
