//! Grades the projects. `course/book/projects.md` is the manual.
//!
//! The grader links none of the student's code. It starts processes, plays their clients and peers,
//! and stands between them as a proxy. So it grades any program that speaks a project's protocol.

#![expect(clippy::disallowed_methods, reason = "it watches processes in real time")]

mod checks;
mod harness;
mod node;
mod raft;
mod replay;

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::{env, thread};

use harness::{Outcome, Protocol, Stage};
// The files that the playground shares find Raft's messages through `crate::`.
use raft::simulation::traffic::Traffic;
use raft::{message, simulation};
use replay::Failure;
use serde_json::{Value, json};

const USAGE: &str = "\
usage: project-grader PROJECT [STAGE] [--json] [--only WORDS] [--seeds COUNT] [--seed FIRST]
                      [--program PROGRAM [ARGUMENT ...]]

PROJECT is node or raft. Without STAGE, the stages run in order until one fails. For raft, that
ends with the stage clients; the STAGE all goes on with simulation, reads and snapshots.
With --only, STAGE plays just the scenarios whose property has these words.
With --seed or --seeds, those last three stages run just in the simulator.
The STAGE watch of raft grades nothing: it writes a page on which your Raft plays the stories.
Without --program, the grader builds and runs the package PROJECT of a handout.";
const ALL: &str = "all";

/// The exit code is 0 for a pass, 1 for a failure, and 2 if there is no verdict.
fn main() -> ExitCode {
    let args: Vec<_> = env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    let result = Options::parse(&args).and_then(|options| match options.project {
        "node" => grade(node::STAGES, &options, with_processes),
        "raft" if options.stage == Some("watch") => {
            raft::watch::write(&options.program()?, &runs())
        }
        "raft" => grade(raft::STAGES, &options, raft_stage),
        _ => Err(USAGE.into()),
    });
    match result {
        Ok(passed) => ExitCode::from(u8::from(!passed)),
        Err(error) => {
            eprintln!("project-grader: {error}");
            ExitCode::from(2)
        }
    }
}

struct Options<'a> {
    project: &'a str,
    stage: Option<&'a str>,
    as_json: bool,
    only: &'a str,
    seeds: RangeInclusive<u64>,
    /// Whether the command line names the seeds.
    has_seeds: bool,
    program: Option<&'a [String]>,
}

/// What a stage has found.
#[derive(Default)]
struct Findings {
    failure: Option<Failure>,
    traffic: Option<Traffic>,
}

impl Options<'_> {
    fn parse(args: &[String]) -> Outcome<Options<'_>> {
        let mut parts = args.splitn(2, |arg| arg == "--program");
        let (own, program) = (parts.next().unwrap_or_default(), parts.next());
        let (mut words, mut as_json, mut first, mut count) = (Vec::new(), false, None, None);
        let (mut own, mut only) = (own.iter().map(String::as_str), "");
        while let Some(word) = own.next() {
            let mut number = || {
                let number = own.next().and_then(|it| it.parse::<u32>().ok()).filter(|it| *it > 0);
                number.map(u64::from).ok_or(format!("{word} needs a number from 1 to {}", u32::MAX))
            };
            match word {
                "--json" => as_json = true,
                "--only" => only = own.next().ok_or(USAGE)?,
                "--seed" => first = Some(number()?),
                "--seeds" => count = Some(number()?),
                _ => words.push(word),
            }
        }
        if !(1..=2).contains(&words.len()) || program.is_some_and(<[String]>::is_empty) {
            return Err(USAGE.into());
        }
        let stage = words.get(1).copied();
        let (has_seeds, usual) =
            (first.or(count).is_some(), stage.and_then(simulation::seed_count));
        if has_seeds && usual.is_none() {
            return Err("only the stages simulation, reads and snapshots have seeds".into());
        }
        let is_whole = |stage| [ALL, simulation::STAGE.name].contains(&stage);
        if !only.is_empty() && (has_seeds || stage.is_none_or(is_whole)) {
            return Err("--only needs a STAGE that has scenarios, and no seeds".into());
        }
        let count = count.or(usual.filter(|_| first.is_none())).unwrap_or(1);
        let first = first.unwrap_or(1);
        Ok(Options {
            project: words[0],
            stage,
            as_json,
            only,
            seeds: first..=first + count - 1,
            has_seeds,
            program,
        })
    }

    fn program(&self) -> Outcome<Vec<String>> {
        self.program.map_or_else(|| Ok(vec![build(self.project)?]), |program| Ok(program.to_vec()))
    }

    fn print_verdict(&self, stage: &str, property: &str, has_passed: bool) {
        if !self.as_json {
            println!("{:<6}{stage:<13}{property}", if has_passed { "ok" } else { "FAIL" });
        }
    }

    /// Prints the end of the report, and returns whether it is a pass.
    fn conclude(&self, stages_passed: &[&str], findings: Findings) -> bool {
        let Findings { failure, traffic } = findings;
        let passed = failure.is_none();
        if self.as_json {
            let mut report =
                json!({"passed": passed, "stages_passed": stages_passed, "failure": failure});
            if let Some(traffic) = traffic {
                report["traffic"] = json!(traffic);
            }
            println!("{report:#}");
        } else {
            traffic.inspect(|traffic| println!("\n{traffic}"));
            failure.inspect(|failure| println!("\n{failure}"));
        }
        passed
    }
}

/// The folder that keeps the failed runs.
fn runs() -> PathBuf {
    env::var_os("CARGO_TARGET_DIR").map_or("target".into(), PathBuf::from).join("runs")
}

/// Runs the chosen stages until one fails. `play` runs one stage.
fn grade<M: Protocol>(
    stages: &[Stage<M>],
    options: &Options,
    play: impl Fn(&Stage<M>, &[String], &Options) -> Outcome<Findings>,
) -> Outcome<bool> {
    // Raft's core is the stages 1 to 4. The others count only on request.
    let counts = |stage: &Stage<M>| match options.stage {
        Some(name) => name == stage.name || name == ALL,
        None => stage.number > 0 && simulation::seed_count(stage.name).is_none(),
    };
    if !stages.iter().any(counts) {
        let names: Vec<_> = stages.iter().map(|stage| stage.name).collect();
        return Err(format!("STAGE must be one of: {}, {ALL}", names.join(", ")));
    }
    let has_processes = |stage: &Stage<M>| counts(stage) && !stage.scenarios.is_empty();
    let needs_frames =
        stages.iter().any(has_processes) && options.only.is_empty() && !options.has_seeds;
    let (program, mut stages_passed, mut traffic) = (options.program()?, Vec::new(), None);
    for stage in stages.iter().filter(|stage| counts(stage) || stage.number == 0 && needs_frames) {
        let findings = play(stage, &program, options)?;
        traffic = traffic.or(findings.traffic);
        if findings.failure.is_some() {
            return Ok(options.conclude(&stages_passed, Findings { traffic, ..findings }));
        }
        let is_part = !options.only.is_empty() || options.has_seeds && has_processes(stage);
        stages_passed.extend((counts(stage) && !is_part).then_some(stage.name));
    }
    Ok(options.conclude(&stages_passed, Findings { failure: None, traffic }))
}

fn with_processes<M: Protocol>(
    stage: &Stage<M>,
    program: &[String],
    options: &Options,
) -> Outcome<Findings> {
    let mut scenarios = stage.scenarios.to_vec();
    scenarios.retain(|(_, property, _)| property.contains(options.only));
    if scenarios.is_empty() && !options.only.is_empty() {
        return Err(format!("no property of {} has the words {:?}", stage.name, options.only));
    }
    let verdicts = stage.grade(&scenarios, program, &runs());
    let verdicts = verdicts.map_err(|error| format!("cannot prepare a run: {error}"))?;
    for ((_, property, _), verdict) in scenarios.iter().zip(&verdicts) {
        options.print_verdict(stage.name, property, verdict.is_none());
    }
    Ok(Findings {
        failure: verdicts.into_iter().flatten().min_by_key(Failure::rank),
        traffic: None,
    })
}

/// The simulator computes while the processes wait. Its failure comes first, because it names the
/// very step of a mistake.
fn raft_stage(stage: &raft::Stage, program: &[String], options: &Options) -> Outcome<Findings> {
    let Some(count) = simulation::seed_count(stage.name).filter(|_| options.only.is_empty()) else {
        return with_processes(stage, program, options);
    };
    let seeds = if options.has_seeds { options.seeds.clone() } else { 1..=count };
    let property = format!("{} (seeds {} to {})", simulation::PROPERTY, seeds.start(), seeds.end());
    let (simulated, staged) = thread::scope(|scope| {
        let simulator = scope.spawn(|| simulation::grade(stage, program, seeds, &runs()));
        let staged = if options.has_seeds {
            Ok(Findings::default())
        } else {
            with_processes(stage, program, options)
        };
        (simulator.join().expect("the simulator does not panic"), staged)
    });
    let simulated = simulated.map_err(|error| format!("cannot prepare a run: {error}"))?;
    options.print_verdict(stage.name, &property, simulated.failure.is_none());
    let failure = match (simulated.failure, staged?.failure) {
        (Some(symptom), Some(cause)) if symptom.is_standstill() => Some(cause),
        (simulated, staged) => simulated.or(staged),
    };
    Ok(Findings { failure, traffic: simulated.traffic })
}

/// Builds the student's package, and returns the path of its program.
fn build(package: &str) -> Outcome<String> {
    let output = Command::new(env::var_os("CARGO").unwrap_or("cargo".into()))
        .args(["build", "--quiet", "--message-format", "json-render-diagnostics"])
        .args(["--package", package, "--bin", package])
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("cannot run cargo: {error}"))?;
    let lines = String::from_utf8_lossy(&output.stdout);
    let mut events = lines.lines().flat_map(serde_json::from_str::<Value>);
    let program = events.find_map(|event| Some(event["executable"].as_str()?.to_string()));
    program.ok_or_else(|| format!("cannot build the package {package}\n\n{USAGE}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_a_range_and_belong_to_the_simulation() {
        let seeds = |line: &str| {
            let args: Vec<_> = line.split(' ').map(String::from).collect();
            Options::parse(&args).ok().map(|options| options.seeds)
        };
        assert_eq!(seeds("raft simulation"), Some(1..=200));
        assert_eq!(seeds("raft simulation --seed 7"), Some(7..=7));
        assert_eq!(seeds("raft --seeds 3 simulation --seed 7"), Some(7..=9));
        for line in ["raft --seed 7", "raft simulation --seeds 0", "raft simulation --seed"] {
            assert_eq!(seeds(line), None);
        }
    }

    #[test]
    fn everything_after_the_program_belongs_to_it() {
        let args = ["node", "election", "--program", "python3", "--json"].map(String::from);
        let options = Options::parse(&args).unwrap();
        assert_eq!((options.stage, options.as_json), (Some("election"), false));
        assert_eq!(options.program.unwrap(), ["python3", "--json"]);
        assert!(Options::parse(&args[..3]).is_err() && Options::parse(&[]).is_err());
    }
}
