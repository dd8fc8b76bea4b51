//! Compares the search of this program with that of another build. Each has a server with the same messages, and each query goes to both in turn.

use std::path::Path;
use std::time::Duration;

use super::asker::Asker;
use super::reads::{Stored, time_searches};
use super::report::percentile;
use super::{fill, size_of, start, start_again};
use crate::bench::format::{aligned, bytes, duration, grouped};
use crate::bench::watch::{Halt, Watch};
use crate::local_cluster::LocalCluster;

/// Measures, and returns the table.
pub(super) fn measure(other: &Path, stored: Stored, watch: &mut Watch) -> Result<String, Halt> {
    let (mut own, own_bytes) = filled(None, stored, watch)?;
    let (mut other, other_bytes) = filled(Some(other), stored, watch)?;
    let title = format!("One server, {} messages", grouped(stored.1.into()));
    let mut rows = vec![vec![title, "THIS".into(), "OTHER".into(), "RATIO".into()]];
    let mut add = |what: String, [own, other]: [f64; 2], shown: fn(f64) -> String| {
        rows.push(vec![what, shown(own), shown(other), format!("{:.2}", own / other)]);
    };
    add("disk: index".into(), [own_bytes, other_bytes], bytes);
    let mut askers = [start_again(&mut own, 0)?, start_again(&mut other, 0)?];
    let (kinds, _) = time_searches(askers.each_mut(), stored, watch)?;
    for (kind, times) in kinds {
        for percent in [50, 95] {
            let micros = |times: Vec<Duration>| percentile(times, percent).as_secs_f64() * 1e6;
            add(format!("search: {kind}, {percent} %"), times.clone().map(micros), duration);
        }
    }
    Ok(aligned(&rows, 1))
}

/// A stopped server of `program` with a complete index, and the size of that in bytes.
fn filled(
    program: Option<&Path>,
    (corpus, size, _): Stored,
    watch: &mut Watch,
) -> Result<(LocalCluster, f64), Halt> {
    let mut cluster = start(program, 1, watch)?;
    let server = cluster.server(0);
    fill::fill(server.address(), corpus, 0..size, watch)?;
    watch.begin("the server completes its index")?;
    Asker::connect(server.address())?.say_and_find(watch)?;
    server.stop();
    let bytes = size_of(&server.data().join("search"))?;
    Ok((cluster, bytes as f64))
}
