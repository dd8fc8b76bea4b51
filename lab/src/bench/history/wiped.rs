//! One of three servers loses its disk, and fetches the history while clients write at the other two.
//!
//! It *has everything* when its search index is complete: for that it has read every block from its own disk.

#![expect(clippy::disallowed_methods, reason = "it measures")]

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::asker::Asker;
use super::corpus::Corpus;
use super::report::Report;
use super::{fill, reads, start, start_again};
use crate::bench::format::grouped;
use crate::bench::gauge::peak_kib;
use crate::bench::watch::{Halt, Watch};
use crate::local_cluster::ServerProcess;

const SERVERS: usize = 3;
const CATCH_UP_GOAL: Duration = Duration::from_secs(60);
const ACK_GOAL: Duration = Duration::from_millis(100);
/// The pause between two messages at the other servers.
const WRITE_EVERY: Duration = Duration::from_millis(5);

/// Measures with `size` messages.
pub(super) fn measure(corpus: &Corpus, size: u32, watch: &mut Watch) -> Result<Report, Halt> {
    watch.about("three servers");
    let mut cluster = start(None, SERVERS, watch)?;
    let addresses: Vec<SocketAddr> = cluster.servers().iter().map(ServerProcess::address).collect();
    fill::fill(addresses[cluster.agreed_leader().unwrap_or(0)], corpus, 0..size, watch)?;
    let wiped = (cluster.agreed_leader().unwrap_or(0) + 1) % SERVERS;
    cluster.server(wiped).stop();
    std::fs::remove_dir_all(cluster.server(wiped).data())?;
    watch.begin("two complete their indexes")?;
    let others = [1, 2].map(|step| addresses[(wiped + step) % SERVERS]);
    for address in others {
        Asker::connect(address)?.say_and_find(watch)?;
    }
    watch.begin("the wiped one catches up")?;
    let mut report =
        Report::new(format!("One of three is wiped, {} messages", grouped(size.into())));
    let (writers, is_done) =
        ([Asker::connect(others[0])?, Asker::connect(others[1])?], AtomicBool::new(false));
    let (asker, longest) = std::thread::scope(|scope| {
        let writing = scope.spawn(|| write(writers, &is_done));
        let begin = Instant::now();
        let asker = start_again(&mut cluster, wiped).and_then(|mut asker| {
            report.time("it serves clients after", begin.elapsed(), Some(CATCH_UP_GOAL));
            asker.say_and_find(watch)?;
            report.time("it has and finds everything after", begin.elapsed(), Some(CATCH_UP_GOAL));
            Ok(asker)
        });
        is_done.store(true, Ordering::Relaxed);
        (asker, writing.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    let mut asker = asker?;
    report.time("longest acknowledgement at the others", longest?, Some(ACK_GOAL));
    report.memory("its memory at most", cluster.server(wiped).pid().and_then(peak_kib));
    let peaks = cluster.servers().iter().filter_map(|it| it.pid().and_then(peak_kib));
    report.memory("memory at most, of any server", peaks.max());
    reads::pages(&mut asker, (corpus, size, 100), &mut report, watch)?;
    Ok(report)
}

/// The `writers` take turns until it `is_done`. Returns the longest time of an acknowledgement.
fn write(mut writers: [Asker; 2], is_done: &AtomicBool) -> Result<Duration, Halt> {
    let mut longest = Duration::ZERO;
    while !is_done.load(Ordering::Relaxed) {
        for writer in &mut writers {
            longest = longest.max(writer.say("meanwhile")?);
            std::thread::sleep(WRITE_EVERY);
        }
    }
    Ok(longest)
}
