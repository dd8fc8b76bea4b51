//! Stage 3: what a server keeps across a kill.

use std::path::Path;
use std::time::{Duration, Instant};
use std::{slice, thread};

use super::message::Body;
use super::puppets::{Puppets, append_entries, entry, request_vote};
use super::steps::{
    THREE, UNSORTED, Writer, agree, leader, restart, restart_at_rest, shows, start, status, texts,
    without,
};
use super::{Run, Stage, fields};
use crate::checks::history::Point;
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 3,
    name: "persistence",
    scenarios: &[
        ("3.1", "the term and the vote survive a restart", vote),
        ("3.1 to 3.3", "the log survives a restart, without its replaced entries", log),
        ("3.1", "each text survives two restarts unchanged", whole_texts),
        ("3.1 to 3.3", "confirmed messages survive the death of all servers", blackout),
        (
            "3.1 and 3.2",
            "one server that has a confirmed message is enough to keep it",
            one_witness,
        ),
        ("3.2", "a vote is on disk before it is sent", votes_first),
        ("3.2", "entries are on disk before they are acknowledged", entries_first),
        ("3.2", "a leader's own entries survive a restart", leaders_log),
        ("3.3", "a kill in the middle of a write loses nothing older", interrupted_write),
        ("3.3", "half a record neither stops a restart nor spoils later ones", half_a_record),
    ],
};

fn vote(run: &Run) -> Outcome {
    let puppets = Puppets::start(run.cite("3.1"), &THREE)?;
    require(puppets.vote("n2", 100, (0, 0))?.1, "n1 refuses the first candidate of a new term.")?;
    restart_at_rest(run)?;
    require(status(run, "n1")?.0 >= 100, "n1 has forgotten its term.")?;
    require(
        !puppets.vote("n3", 100, (0, 0))?.1,
        "n1 has forgotten its vote, and votes twice in one term.",
    )?;

    puppets.append("n2", 200, (0, 0), &[], 0)?;
    restart_at_rest(run)?;
    require(
        status(run, "n1")?.0 >= 200,
        "n1 has forgotten a term that it learned from a heartbeat.",
    )?;
    let term =
        run.wait("n1 does not campaign.", || puppets.campaign().ok().filter(|term| *term > 200))?;
    restart_at_rest(run)?;
    require(!puppets.vote("n3", term, (0, 0))?.1, "n1 has forgotten its vote for itself.")?;

    // Here no new term causes the save. If n1 campaigns in between, it refuses both candidates.
    let term = term.saturating_add(100);
    puppets.append("n2", term, (0, 0), &[], 0)?;
    puppets.vote("n2", term, (0, 0))?;
    restart_at_rest(run)?;
    require(!puppets.vote("n3", term, (0, 0))?.1, "n1 has forgotten a vote in a term that it knew.")
}

fn log(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.append(
        "n2",
        100,
        (0, 0),
        &[entry(100, 1, "a"), entry(100, 2, "lost"), entry(100, 3, "lost")],
        0,
    )?;
    restart_at_rest(run.cite("3.1"))?;
    let uncommitted = "An entry on disk is not yet a committed one.";
    shows(run.cite("3.3"), "n1", &[], uncommitted)?;
    let complaint = "n1 has forgotten entries that it had acknowledged.";
    run.cite("3.1");
    require(puppets.append("n2", 200, (3, 100), &[], 0)?.is_some(), complaint)?;
    shows(run.cite("3.3"), "n1", &[], uncommitted)?;

    puppets.append("n3", 300, (1, 100), &[entry(300, 4, "b")], 0)?;
    restart_at_rest(run.cite("3.1"))?;
    let returned = "A replaced entry has come back. The removal must reach the disk too.";
    require(puppets.append("n3", 400, (3, 100), &[], 0)?.is_none(), returned)?;
    require(puppets.append("n3", 500, (2, 300), &[], 2)?.is_some(), complaint)?;
    shows(
        run.cite("3.3"),
        "n1",
        &["a", "b"],
        "A restarted server applies its committed entries again.",
    )?;

    puppets.append("n2", 600, (2, 300), &[entry(600, 5, "lost")], 2)?;
    puppets.append("n3", 700, (2, 300), &[entry(700, 6, "c")], 2)?;
    restart_at_rest(run.cite("3.1"))?;
    require(puppets.append("n3", 800, (3, 700), &[], 2)?.is_some(), returned)?;

    // Here no new term causes the save. If n1 campaigns in between, it refuses the entry.
    let is_acknowledged = puppets.append("n3", 800, (3, 700), &[entry(800, 7, "d")], 2)?.is_some();
    restart_at_rest(run)?;
    require(!is_acknowledged || puppets.append("n3", 900, (4, 800), &[], 2)?.is_some(), complaint)
}

fn whole_texts(run: &Run) -> Outcome {
    let (puppets, long) = (Puppets::start(run, &THREE)?, "long ".repeat(800));
    let written = [" a, b; c|d:e = \"é\" \\n 🦀 ", &long];
    puppets.append(
        "n2",
        100,
        (0, 0),
        &[entry(100, 1, written[0]), entry(100, 2, written[1])],
        0,
    )?;
    for term in [200, 300] {
        restart_at_rest(run.cite("3.1"))?;
        let is_kept = puppets.append("n2", term, (2, 100), &[], 2)?.is_some();
        require(is_kept, "n1 has forgotten entries that it had acknowledged.")?;
        let shown =
            run.cite("3.3").wait("n1 does not apply its committed entries again.", || {
                texts(run, "n1").ok().filter(|shown| shown.len() >= written.len())
            })?;
        let complaint = "After the restart, n1 shows other texts than it has acknowledged. Look at how you write and load them.";
        run.require("3.1", shown == written, complaint)?;
        fields::shows_its_entries(run)?;
    }
    Ok(())
}

/// Gives n1 a log of 1 MB. A program that rewrites its whole state then needs time for each save.
fn long_log(puppets: &Puppets) -> Outcome<Point> {
    let (mut last, text) = ((0, 0), "x".repeat(4000));
    for term in (100..=800).step_by(100) {
        let entries: Vec<_> = (1..=32).map(|n| entry(term, term + n, &text)).collect();
        let end = puppets.append("n2", term, last, &entries, 0)?;
        last = (end.ok_or("n1 refuses entries that continue its log.")?, term);
    }
    Ok(last)
}

/// The terms of the attempts to kill n1 between an answer and its save. One may come too late.
fn attempts() -> impl Iterator<Item = u64> {
    (1..=6).map(|attempt| attempt * 1000)
}

const TOO_LATE: &str = "It was killed as its answer arrived. Save first, and send afterwards.";

fn votes_first(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let last = long_log(&puppets)?;
    for term in attempts() {
        // This opens n1's connection to n2, so that the answer leaves without delay.
        puppets.vote("n2", term - 100, last)?;
        puppets.kill_at(request_vote(term, last), Body::Vote { term, granted: true })?;
        start(run, &["n1"], &THREE)?;
        let complaint = format!("n1 has lost the term in which it had voted. {TOO_LATE}");
        require(status(run, "n1")?.0 >= term, complaint)?;
        require(!puppets.vote("n3", term, last)?.1, format!("n1 votes again. {TOO_LATE}"))?;
    }
    Ok(())
}

fn entries_first(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let mut last = long_log(&puppets)?;
    for term in attempts() {
        let request = append_entries(term, last, &[entry(term, term, "a")], 0);
        last = (last.0 + 1, term);
        puppets.kill_at(request, Body::Appended { term, success: true, index: last.0 })?;
        start(run, &["n1"], &THREE)?;
        let complaint = format!("n1 has lost an entry that it had acknowledged. {TOO_LATE}");
        require(puppets.append("n2", term + 100, last, &[], 0)?.is_some(), complaint)?;
    }
    Ok(())
}

fn blackout(run: &Run) -> Outcome {
    start(run, &UNSORTED, &UNSORTED)?;
    let mut alice = Writer::new("alice");
    for round in 1..=3 {
        for count in 1..=3 {
            alice.post(run, &UNSORTED, &format!("\"é\" {round}.{count}"))?;
        }
        restart(run, &UNSORTED, &UNSORTED)?;
        agree(run, &UNSORTED, slice::from_ref(&alice))?;
    }
    Ok(())
}

fn one_witness(run: &Run) -> Outcome {
    start(run, &THREE, &THREE)?;
    let (first, mut alice) = (leader(run, &THREE)?, Writer::new("alice"));
    let followers = without(&THREE, first);
    run.kill(followers[0]);
    alice.post(run, &[first, followers[1]], "on two")?;
    run.kill(followers[1]);
    run.kill(first);
    start(run, &followers, &THREE)?;
    alice.post(run, &followers, "later")?;
    start(run, &[first], &THREE)?;
    agree(run, &THREE, &[alice]).map(drop)
}

fn leaders_log(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let term = puppets.lead(&["n2"])?;
    restart(run, &["n1"], &THREE)?;
    require(
        puppets.append("n2", term.saturating_add(100), (2, term), &[], 0)?.is_some(),
        "n1 has forgotten an entry that it confirmed. A leader counts itself, so it must save too.",
    )
}

/// Watches n1's files while its log grows, and kills it at a moment when most of their bytes are gone.
fn interrupted_write(run: &Run) -> Outcome {
    let (puppets, folder) = (Puppets::start(run, &THREE)?, run.folder.join("n1"));
    let (mut last, text) = ((0, 0), "x".repeat(4000));
    for term in (100..=2000).step_by(100) {
        let count = if last.0 < 96 { 32 } else { 1 };
        let entries: Vec<_> = (1..=count).map(|n| entry(term, term + n, &text)).collect();
        let before = bytes_in(&folder);
        puppets.tell("n3", append_entries(term, last, &entries, 0))?;
        let (start, mut has_shrunk) = (Instant::now(), false);
        while !has_shrunk && start.elapsed() < Duration::from_millis(150) {
            thread::sleep(Duration::from_micros(200));
            has_shrunk = bytes_in(&folder) < before / 3;
        }
        let explain =
            |error| format!("{error} Do not rewrite a file in place: a kill can interrupt that.");
        if has_shrunk {
            restart(run, &["n1"], &THREE).map_err(explain)?;
        }
        let answer = puppets.append("n2", term + 50, last, &entries, 0);
        let kept =
            answer.and_then(|it| it.ok_or("n1 has lost entries that it had acknowledged.".into()));
        last = (if has_shrunk { kept.map_err(explain) } else { kept }?, term);
    }
    Ok(())
}

/// Cuts the write of a long entry, wherever n1 puts it. The entry is full of characters of four bytes,
/// and each round cuts at another offset, so that half a character remains too.
fn half_a_record(run: &Run) -> Outcome {
    let (puppets, long) = (Puppets::start(run, &THREE)?, "🦀".repeat(1000));
    let (mut last, mut expected) = ((1, 100), vec!["a"]);
    puppets.append("n2", 100, (0, 0), &[entry(100, 1, "a")], 0)?;
    let explain = |error| {
        format!(
            "{error} A kill has cut a write. At the start, remove half a record from the end of \
             the file, before you append to it. Rewrite no file in place."
        )
    };
    for round in 1..=3 {
        let (term, seq) = (round * 1000, round * 2);
        let cut = [entry(term, seq, &long)];
        let largest = file_sizes(&run.folder.join("n1")).into_iter().max().unwrap_or(0);
        puppets.kill_in_write(append_entries(term, last, &cut, 0), largest + 1500 + round)?;
        // The second restart shows whether the next records were glued to the half one.
        let entries = [cut[0].clone(), entry(term + 100, seq + 1, "b")];
        for (term, entries) in [(term + 100, &entries[..]), (term + 200, &[])] {
            run.kill("n1");
            start(run, &["n1"], &THREE).map_err(explain)?;
            let end = puppets.append("n2", term, last, entries, 0).map_err(explain)?;
            let lost = || explain("n1 has lost entries that it had acknowledged.".into());
            last = (end.ok_or_else(lost)?, round * 1000 + 100);
            // Even a late save ends in this time. Other scenarios are about that mistake.
            run.idle(300)?;
        }
        expected.extend([&long, "b"]);
    }
    puppets.append("n2", 4000, last, &[], last.0)?;
    let complaint = explain("n1 does not show the entries as they were sent.".into());
    run.eventually(|| require(texts(run, "n1")? == expected, &complaint))
}

pub(super) fn bytes_in(folder: &Path) -> usize {
    file_sizes(folder).into_iter().sum::<u64>() as usize
}

pub(super) fn file_sizes(folder: &Path) -> Vec<u64> {
    let files = folder.read_dir().into_iter().flatten().flatten();
    let sizes = files.filter_map(|file| {
        let metadata = file.metadata().ok()?;
        Some(if metadata.is_dir() { file_sizes(&file.path()) } else { vec![metadata.len()] })
    });
    sizes.flatten().collect()
}
