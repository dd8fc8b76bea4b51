//! Whole clusters with faults that a seed determines: see [`roundtable_lab::sim`].
//!
//! The normal tests run few seeds, and `make test-long` more. `make soak` runs seeds until every fault has happened, and `make sim` runs thousands.

use std::collections::BTreeMap;
use std::time::Duration;

use roundtable::server::Design;
use roundtable::server::election::ElectionKind;
use roundtable::server::settings::Retain;
use roundtable_lab::sim::coverage::Coverage;
use roundtable_lab::sim::plan::{Class, Fault, FaultKind, Plan};
use roundtable_lab::sim::trace::Detail;
use roundtable_lab::sim::year::Year;
use roundtable_lab::sim::{Faults, Options, Report, SECOND, run_plan, run_seed};

/// Runs seeds on all cores, and panics with those that violate a guarantee.
fn run_seeds(seeds: std::ops::Range<u64>, options: &Options) -> Vec<Report> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    let reports: Vec<Report> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..cores)
            .map(|core| {
                let mine = seeds.clone().filter(move |seed| seed % cores == core);
                scope.spawn(|| mine.map(|seed| run_seed(seed, options)).collect::<Vec<_>>())
            })
            .collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("no panic")).collect()
    });
    for report in &reports {
        if let Some(violation) = &report.violation {
            let (seed, design) = (report.seed, options.design);
            let election = match design {
                Design::Ring => format!(" --election {}", options.election),
                Design::Sequencer | Design::Raft => String::new(),
            };
            let nodes = options.nodes.map_or_else(String::new, |nodes| format!(" --nodes {nodes}"));
            panic!(
                "seed {seed} breaks {violation:?}; see it: roundtable-lab sim --design {design}{election}{nodes} \
                 --seed {seed} --seeds 1"
            );
        }
    }
    reports
}

/// Runs a few seeds, or as many as the variable `SEEDS` says. Checks that servers have crashed.
fn run_some(options: &Options) {
    let seeds = std::env::var("SEEDS").map_or(4, |seeds| seeds.parse().expect("a number of seeds"));
    let reports = run_seeds(0..seeds, options);
    let crashes: u64 = reports.iter().filter_map(|report| report.counters.get("crash")).sum();
    assert!(crashes > 2, "only {crashes} crashes");
}

#[test]
fn the_ring_keeps_its_promises() {
    run_some(&Options::default());
}

#[test]
fn the_ring_keeps_its_promises_with_the_bully_too() {
    run_some(&Options { nodes: Some(5), election: ElectionKind::Bully, ..Options::default() });
}

#[test]
fn the_sequencer_keeps_its_promises() {
    run_some(&sequencer());
}

#[test]
fn raft_keeps_its_promises() {
    run_some(&raft());
}

#[test]
fn members_make_rename_leave_and_resume_rooms() {
    let mut missing =
        vec!["room made", "room renamed", "room followed", "membership ended", "room resumed"];
    for seed in (3..100).step_by(4) {
        let reports = run_seeds(seed..seed + 1, &Options { nodes: Some(3), ..raft() });
        missing.retain(|what| !reports[0].counters.contains_key(what));
        if missing.is_empty() {
            return;
        }
    }
    panic!("never happened: {missing:?}");
}

#[test]
fn every_design_makes_progress_while_one_link_stays_cut() {
    for design in Design::ALL {
        let options =
            Options { design, nodes: Some(3), faults: Faults::NONE, ..Options::default() };
        let kind =
            FaultKind::Cut { shape: "lasting cut", pairs: vec![(0, 2), (2, 0)], flaps: None };
        let faults = vec![Fault { pause: 0, lasts: 60 * SECOND, kind }];
        let plan =
            Plan { class: Class::Partitions, lasts: SECOND, faults, ..Plan::draw(1, &options) };
        let report = run_plan(1, plan, &options);
        assert_eq!(report.violation, None, "{design}");
        assert_eq!(report.counters.get("progress with a lasting cut"), Some(&1), "{design}");
    }
}

/// The check of linearizable reads is meaningful only if a replaced leader also receives reads. Random faults seldom cause that, so
/// here each server is paused in turn, for longer than an election.
#[test]
fn reads_from_a_replaced_leader_are_not_stale() {
    let options = Options { nodes: Some(3), faults: Faults::NONE, ..raft() };
    let was_asked = (0..10).any(|seed| {
        let pause = |host| Fault { pause: 0, lasts: 3 * SECOND, kind: FaultKind::Sleep(host) };
        let (class, faults) = (Class::OneAtATime, (0..3).map(pause).collect());
        let mut plan = Plan { class, lasts: 20 * SECOND, faults, ..Plan::draw(seed, &options) };
        plan.habits.reads = 300;
        let report = run_plan(seed, plan, &options);
        assert_eq!(report.violation, None, "seed {seed}");
        report.counters.contains_key("deposed leader asked")
    });
    assert!(was_asked, "no replaced leader received a read");
}

/// Two weeks of a year, with `--retain 2d`.
fn two_weeks() -> Options {
    let retain = Retain::Age(Duration::from_secs(2 * 24 * 60 * 60));
    Options { year: Some(Year { days: 14, retain, ..Year::default() }), ..raft() }
}

#[test]
#[ignore = "takes long: make soak"]
fn soak_two_weeks_stay_within_what_is_retained() {
    let report = run_seed(1, &two_weeks());
    assert_eq!(report.violation, None, "{}", report.months);
    for what in ["stop", "wrong clock", "full disk", "voter removed", "forgot", "snapshot"] {
        assert!(report.counters.contains_key(what), "no {what}: {:?}", report.counters);
    }
}

#[test]
fn servers_that_keep_too_much_or_too_little_are_found() {
    for (retain, invariant) in [(Retain::Everything, "bounded"), (Retain::Bytes(1), "retained")] {
        let plan = Plan { retain, ..Plan::draw(1, &two_weeks()) };
        let violation = run_plan(1, plan, &two_weeks()).violation;
        assert_eq!(violation.map(|violation| violation.invariant), Some(invariant), "{retain}");
    }
}

/// Runs enough seeds for every fault to happen, and checks that it did.
fn run_every_fault(options: &Options) -> Coverage {
    let mut coverage = Coverage::default();
    for report in &run_seeds(0..100, options) {
        coverage.add(report);
    }
    assert_eq!(coverage.complaint(), None);
    coverage
}

#[test]
#[ignore = "takes minutes: make soak"]
fn soak_the_ring_survives_every_fault() {
    run_every_fault(&Options::default());
}

#[test]
#[ignore = "takes minutes: make soak"]
fn soak_the_sequencer_survives_every_fault() {
    run_every_fault(&sequencer());
}

#[test]
#[ignore = "takes minutes: make soak"]
fn soak_raft_survives_every_fault() {
    let coverage = run_every_fault(&raft());
    for what in ["history read", "room read again", "room read elsewhere"] {
        assert!(coverage.counters.contains_key(what), "never happened: {what}");
    }
    for what in ["voter removed", "leader removed", "voter added"] {
        assert!(coverage.counters.contains_key(what), "no {what}: {:?}", coverage.counters);
    }
}

fn sequencer() -> Options {
    // Of two voters neither may lose its disk: five bear every fault.
    Options { design: Design::Sequencer, nodes: Some(5), ..Options::default() }
}

fn raft() -> Options {
    Options { design: Design::Raft, nodes: Some(5), ..Options::default() }
}

#[test]
#[ignore = "takes minutes: make soak"]
fn soak_a_seed_is_one_run_byte_for_byte() {
    let options = Options { detail: Detail::Full, ..Options::default() };
    let mut coverage = Coverage::default();
    // Runs seeds until one of them has every fault.
    for seed in 0..100 {
        let one = run_seed(seed, &options);
        let before = coverage.missing().len();
        coverage.add(&one);
        if coverage.missing().len() == before {
            continue;
        }
        let other = run_seed(seed, &options);
        assert!(one.trace.len() > 1000);
        assert!(one.trace == other.trace, "seed {seed} ran twice in two ways");
        if coverage.missing().is_empty() {
            break;
        }
    }
    assert_eq!(coverage.missing(), [""; 0]);
}

#[test]
fn without_faults_nothing_is_sent_twice_and_nobody_moves() {
    let options = Options { faults: Faults::NONE, ..Options::default() };
    for mut report in run_seeds(0..4, &options) {
        // Old messages are read from disk at any time.
        report.counters.remove("read from the disk");
        assert_eq!(report.counters, BTreeMap::new(), "seed {}", report.seed);
    }
}

/// Seeds that once violated a guarantee, each with its cause at that time.
#[test]
#[ignore = "takes minutes: make soak"]
fn soak_seeds_that_once_broke_a_promise_hold() {
    let table: &[(u64, &str)] = &[
        (12, "a silent end of a client held its name"),
        (16, "a connection that was given up replaced a later one"),
        (17, "a server that had been silent was never dialled again"),
        (38, "an acknowledgement overtook the message on a new connection"),
        (488, "a copy that had fallen behind was not compared again before a join"),
        (492, "the same, and the joining client wrote without its past"),
        (8_200_374, "a user who was sent away for an old room counted against the new one"),
        (8_201_870, "the ring counted as recovered while an election still ran"),
    ];
    for (seed, _) in table {
        run_seeds(*seed..seed + 1, &Options::default());
    }
    let of_five: &[(u64, &str)] = &[
        (476, "a copy was given up under a waiting client, who was told NOT_READY, not BEHIND"),
        (1262, "a run ended before its readers had read everything"),
        (1_233_125, "the simulator's narrow lines stayed narrow after the faults"),
    ];
    for (seed, _) in of_five {
        run_seeds(*seed..seed + 1, &Options { nodes: Some(5), ..Options::default() });
    }
    let of_raft: &[(u64, usize, Option<Vec<usize>>, &str)] = &[
        (1276, 5, None, "an operator believed a leader of long ago, and let nobody in again"),
        (1276, 5, Some(vec![0, 1, 3]), "the same"),
        (640, 5, None, "an edit was refused, since its server did not know a member's version yet"),
        (16, 1, Some(vec![0, 2]), "a client returned, and its earlier connection took its place"),
        (1_233_833, 5, Some(vec![0]), "a server kept a connection that its new snapshot had ended"),
        (129_300_230, 3, None, "a session that a clock had expired was asked for a password"),
    ];
    for (seed, nodes, keep, _) in of_raft {
        let (design, nodes, keep) = (Design::Raft, Some(*nodes), keep.clone());
        run_seeds(*seed..seed + 1, &Options { design, nodes, keep, ..Options::default() });
    }
    // A leader skipped entries by a snapshot, and dropped their repeats for good.
    run_seeds(1028..1029, &sequencer());
    // A leader kept a late change of a session that had moved, and so never ended that session.
    run_seeds(900_114..900_115, &Options { keep: Some(vec![0]), ..sequencer() });
    // A server that had restarted refused a guest its own name, because a lost session had once had that name.
    let keep = Some(vec![0, 1, 2, 3, 4, 5, 8]);
    run_seeds(911_391..911_392, &Options { nodes: None, keep, ..sequencer() });
    // The operator did not name the address of a wiped and removed server that had no peers.
    let (design, keep) = (Design::Raft, Some(vec![0]));
    run_seeds(71_155..71_156, &Options { design, nodes: None, keep, ..Options::default() });
    // The cache counted small blocks as larger ones, and could not hold a page of history.
    let keep = Some(vec![0, 1]);
    run_seeds(80_976..80_977, &Options { design, nodes: None, keep, ..Options::default() });
    // The simulator skipped half an hour while the log stood still, so the correction of a clock looked like a further jump.
    run_seeds(
        911_526..911_527,
        &Options { design: Design::Raft, nodes: None, ..Options::default() },
    );
}
