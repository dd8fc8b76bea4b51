//! Stage 7: snapshots bound the log, and bring a follower that lags up to date.

use std::ops::RangeInclusive;

use super::message::{Body, Entry, Message};
use super::persistence::bytes_in;
use super::puppets::{Puppets, append_entries, entry, request_vote};
use super::steps::{THREE, Writer, kept, leader, restart, restart_at_rest, send, start, without};
use super::{Run, Stage, fields, timers};
use crate::checks::history::{Point, snapshot_of};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 7,
    name: "snapshots",
    scenarios: &[
        (
            "7.1, 7.2 and 7.8",
            "the chat forgets old messages, and still knows their repeats",
            forgets,
        ),
        ("7.3", "the data folder stays small", bounded),
        ("7.3 to 7.5", "a server restarts from its snapshot and the entries after it", restarts),
        ("7.2, 7.5 and 7.6", "a leader sends its snapshot to a follower that lags", sends),
        (
            "7.7",
            "a follower installs a snapshot, and keeps only entries that continue it",
            installs,
        ),
        ("7.7", "a snapshot serves as a heartbeat", heartbeats),
        (
            "7.1 to 7.8",
            "a cluster catches up and restarts, and a repeat keeps its position",
            cluster,
        ),
        ("7.4", "a kill in the middle of a snapshot loses nothing", half_a_snapshot),
    ],
};

const KEEP: usize = 4;
/// Ten times the size of a snapshot with the longest texts, and a third of all that `bounded` writes.
const FOLDER_BYTES_MAX: usize = 170_000;

fn keeping(run: &Run) -> &Run {
    run.trace.observer.lock().keep = Some(KEEP);
    run
}

/// alice's messages with these numbers. Each text is `m` and its number.
fn posts(term: u64, numbers: RangeInclusive<u64>) -> Vec<Entry> {
    numbers.map(|seq| entry(term, seq, &format!("m{seq}"))).collect()
}

/// bob's only message.
fn bobs(term: u64) -> Entry {
    let mut entry = entry(term, 1, "Hi");
    entry.post.iter_mut().for_each(|post| post.client = "bob".into());
    entry
}

/// A log of term 100: bob's message, and then alice's.
fn log(length: u64) -> Vec<Entry> {
    [vec![bobs(100)], posts(100, 1..=length - 1)].concat()
}

/// Waits until a server's chat ends at `position`, and has alice's messages up to `seq` there.
fn ends(run: &Run, server: &str, (position, seq): (usize, u64), reason: &str) -> Outcome {
    let expected: Vec<_> = (seq + 1 - KEEP as u64..=seq).map(|seq| format!("m{seq}")).collect();
    let compare = || {
        let (forgotten, chat) = kept(run, server)?;
        let texts: Vec<_> = chat.into_iter().map(|post| post.text).collect();
        let complaint = format!(
            "{server} shows {texts:?} after position {forgotten}, not {expected:?} after {}. {reason}",
            position - KEEP
        );
        require(forgotten + texts.len() >= position, &complaint)?;
        Ok(require((forgotten, &texts) == (position - KEEP, &expected), complaint))
    };
    // Reading takes several requests. So only a chat that no longer grows can be compared.
    run.eventually(compare)?.or_else(|_| compare()?)
}

fn forgets(run: &Run) -> Outcome {
    let (puppets, log) = (Puppets::start(keeping(run), &THREE)?, log(8));
    puppets.append("n2", 100, (0, 0), &log[..6], 6)?;
    ends(
        run.cite("7.1"),
        "n1",
        (6, 5),
        "`after` counts the forgotten messages too. A lower one gets FORGOTTEN.",
    )?;
    let entries = [vec![bobs(200), entry(200, 1, "m1")], posts(200, 6..=6)].concat();
    puppets.append("n2", 200, (6, 100), &entries, 9)?;
    ends(run.cite("7.2"), "n1", (7, 6), "The table of clients recognises forgotten messages.")?;

    run.cite("7.8");
    let complaint = "n1 must accept a request that begins inside its snapshot.";
    require(puppets.append("n2", 300, (1, 100), &log[1..2], 2)? == Some(2), complaint)?;
    let entries = [&log[2..6], &entries, &posts(400, 7..=7)].concat();
    require(puppets.append("n2", 400, (2, 100), &entries, 10)? == Some(10), complaint)?;
    ends(run, "n1", (8, 7), "Skip the entries that the snapshot covers, and append the rest.")
}

fn bounded(run: &Run) -> Outcome {
    let (puppets, text) = (Puppets::start(keeping(run), &THREE)?, "x".repeat(4000));
    let mut last = (0, 0);
    for term in (100..=3200).step_by(100) {
        let entries: Vec<_> = (1..=4).map(|n| entry(term, term + n, &text)).collect();
        let end = puppets.append("n2", term, last, &entries, last.0 + 4)?;
        run.require("7.5", end.is_some(), "n1 refuses entries that continue its log or snapshot.")?;
        last = (last.0 + 4, term);
    }
    run.cite("7.3").eventually(|| {
        let bytes = bytes_in(&run.folder.join("n1"));
        let complaint = format!(
            "n1's folder has {bytes} bytes. Remove from the disk what a snapshot replaces."
        );
        require(bytes <= FOLDER_BYTES_MAX, complaint)
    })
}

fn restarts(run: &Run) -> Outcome {
    let puppets = Puppets::start(keeping(run), &THREE)?;
    puppets.append("n2", 150, (0, 0), &log(8), 8)?;
    ends(run.cite("7.1"), "n1", (8, 7), "")?;
    restart_at_rest(run)?;
    ends(run.cite("7.4"), "n1", (8, 7), "A restart begins with the chat of the snapshot.")?;
    fields::shows_its_entries(run)?;

    run.cite("7.5");
    let complaint = "n1 votes for a log that is behind its own, which ends with its snapshot.";
    require(!puppets.vote("n3", 200, (7, 100))?.1, complaint)?;
    let complaint = "n1 refuses a log that ends with 8@100, as its snapshot does. `last_term` is the term of that entry.";
    require(puppets.vote("n3", 300, (8, 100))?.1, complaint)?;
    let term =
        run.wait("n1 does not campaign.", || puppets.campaigns().pop().filter(|term| *term > 300))?;
    let names_it = puppets.received("n2").contains(&request_vote(term, (8, 100)));
    require(names_it, "n1's REQUEST_VOTE does not name the end of its snapshot, which is 8@100.")?;
    let entries = [vec![bobs(400), entry(400, 2, "m2")], posts(400, 8..=11)].concat();
    let is_accepted = puppets.append("n2", 400, (8, 100), &entries, 12)?.is_some();
    require(is_accepted, "n1 refuses entries that continue its snapshot.")?;
    ends(run.cite("7.4"), "n1", (10, 9), "The table of clients survives a restart.")?;

    restart_at_rest(run)?;
    let is_kept = puppets.append("n2", 500, (14, 400), &[], 14)?.is_some();
    run.require("7.3", is_kept, "n1 has lost the entries after its snapshot.")?;
    ends(run.cite("7.4"), "n1", (12, 11), "Apply exactly the entries after the snapshot.")
}

/// A commit makes n1 take a snapshot, whose write is cut. The second one would replace the first.
fn half_a_snapshot(run: &Run) -> Outcome {
    /// Less than any snapshot, and enough for an empty log.
    const CUT_BYTES: u64 = 100;
    let (puppets, log) = (Puppets::start(keeping(run), &THREE)?, log(12));
    let explain = |error| {
        format!(
            "{error} A kill has cut the write of a snapshot. Keep the old state until the new one is whole."
        )
    };
    for (term, from, to) in [(100, 0, 6), (1000, 6, 12)] {
        let previous = (from, if from == 0 { 0 } else { 100 });
        puppets.append("n2", term, previous, &log[from..to], from)?;
        run.idle(300)?;
        puppets.kill_in_write(append_entries(term, (to, 100), &[], to), CUT_BYTES)?;
        start(run, &["n1"], &THREE).map_err(explain)?;
        let end = puppets.append("n2", term + 100, (to, 100), &[], to).map_err(explain)?;
        require(end.is_some(), explain("n1 has lost entries that it had acknowledged.".into()))?;
        ends(run, "n1", (to, to as u64 - 1), "").map_err(explain)?;
    }
    Ok(())
}

fn sends(run: &Run) -> Outcome {
    let puppets = Puppets::start(keeping(run), &THREE)?;
    puppets.append("n3", 150, (0, 0), &log(8), 8)?;
    let term = puppets.elect(&["n2"])?;
    let snapshots = || {
        let sent = puppets.received("n2").into_iter();
        sent.filter(|body| matches!(body, Body::InstallSnapshot { .. })).count()
    };
    run.cite("7.6").until("n2 has an empty log, and n1 does not send it the snapshot.", || {
        let refusal = Body::Appended { term, success: false, index: 0 };
        snapshots() > 0 || puppets.tell("n2", refusal).is_err()
    })?;
    let sent = snapshots();
    run.until("n1 does not repeat a snapshot that has no answer.", || snapshots() > sent)?;
    let earlier = puppets.received("n2").len();
    puppets.acknowledge("n2", term, 8)?;
    run.until("n2 has the snapshot, and n1 does not send it the entries after 8@100.", || {
        puppets.received("n2").iter().skip(earlier).any(|body| {
            matches!(body, Body::AppendEntries(request) if request.prev_log_index == 8 && !request.entries.is_empty())
        })
    })?;

    run.cite("7.2").trace.note("bob has missed his confirmation");
    let bob = send(run, "bob", "n1", Body::Post { seq: 1, text: "Hi".into() })?;
    let complaint = "bob's repeat must get the position 1, from the table of clients.";
    let answer = run.wait(complaint, || {
        puppets.acknowledge("n2", term, puppets.last_sent("n2")).ok()?;
        bob.take(|_| true)
    })?;
    require(answer.body == Body::Posted { seq: 1, position: 1 }, complaint)
}

fn installs(run: &Run) -> Outcome {
    let (puppets, first) = (Puppets::start(keeping(run), &THREE)?, log(10));
    let second = [&first[..7], &posts(400, 7..=8)].concat();
    let install = |term, entries: &[Entry]| {
        let request = Body::InstallSnapshot { term, snapshot: snapshot_of(entries, KEEP) };
        puppets.ask("n2", request, |body| match body {
            Body::Appended { success, index, .. } => Some(success.then_some(index)),
            _ => None,
        })
    };
    let has =
        |term, last: Point| Ok::<_, String>(puppets.append("n3", term, last, &[], 0)?.is_some());
    let success = "n1 must answer a snapshot with success and its `last_index`.";

    puppets.append("n3", 100, (0, 0), &first, 0)?;
    run.cite("7.7");
    require(install(200, &first[..5])? == Some(5), success)?;
    ends(run, "n1", (5, 4), "A snapshot replaces the chat.")?;
    fields::shows_its_entries(run)?;
    require(
        has(300, (10, 100))?,
        "n1 has dropped acknowledged entries that continue the snapshot.",
    )?;

    // The observer learns these entries as they pass between the grader's servers.
    let request =
        Message { from: "n2".into(), body: append_entries(400, (7, 100), &second[7..], 0) };
    run.trace.arrow("n2", "n3", &request);
    require(install(500, &second)? == Some(9), success)?;
    require(
        !has(600, (10, 100))?,
        "n1 keeps an entry although its log conflicts with the snapshot.",
    )?;
    require(install(700, &first[..6])? == Some(6), success)?;
    ends(run, "n1", (9, 8), "A snapshot up to a committed index changes nothing.")?;
    require(install(650, &first[..4])?.is_none(), "n1 accepts the snapshot of an old term.")?;

    let entries = [vec![bobs(750)], posts(750, 9..=9)].concat();
    require(
        puppets.append("n2", 750, (9, 400), &entries, 11)?.is_some(),
        "n1 refuses entries that continue the snapshot.",
    )?;
    ends(run, "n1", (10, 9), "A snapshot also replaces the table of clients.")?;

    // n1 may have no snapshot of its own up to here, so only its commit index tells that this one is late.
    let third = [second, entries, posts(800, 10..=10)].concat();
    require(install(800, &third[..10])? == Some(10), success)?;
    ends(
        run,
        "n1",
        (10, 9),
        "Compare a snapshot with the commit index, not with your own snapshot.",
    )?;

    // Here no new term causes the save. If n1 campaigns in between, it refuses the snapshot.
    let request =
        Message { from: "n2".into(), body: append_entries(800, (11, 750), &third[11..], 0) };
    run.trace.arrow("n2", "n3", &request);
    let last = install(800, &third)?.map_or((11, 750), |index| (index, 800));
    restart_at_rest(run)?;
    require(has(900, last)?, "n1 has lost the snapshot that it had acknowledged.")
}

fn heartbeats(run: &Run) -> Outcome {
    let complaint =
        "n1 campaigns although it hears its leader. INSTALL_SNAPSHOT restarts the timer.";
    timers::delays(keeping(run), complaint, 0, |puppets, term| {
        let request = Body::InstallSnapshot { term, snapshot: snapshot_of(&log(4), KEEP) };
        puppets
            .ask("n2", request, |body| matches!(body, Body::Appended { .. }).then_some(()))
            .is_ok()
    })
}

fn cluster(run: &Run) -> Outcome {
    start(keeping(run), &THREE, &THREE)?;
    let (mut alice, mut bob) = (Writer::new("alice"), Writer::new("bob"));
    bob.post(run, &THREE, "Hi")?;
    let lagging = without(&THREE, leader(run, &THREE)?)[0];
    run.kill(lagging);
    for seq in 1..=10 {
        alice.post(run, &without(&THREE, lagging), &format!("m{seq}"))?;
    }
    start(run, &[lagging], &THREE)?;
    ends(run, lagging, (11, 10), "It has missed entries that the leader has discarded.")?;

    restart(run, &THREE, &THREE)?;
    run.trace.note("bob has missed his confirmation");
    bob.confirmed.pop();
    let position = bob.post(run, &THREE, "Hi")?;
    require(position == 1, format!("bob's repeat has position {position}, and its original 1."))?;
    alice.post(run, &THREE, "m11")?;
    THREE.iter().try_for_each(|id| ends(run, id, (12, 11), ""))
}
