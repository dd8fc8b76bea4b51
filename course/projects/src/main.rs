//! Grades the projects. `docs/learn/projects.md` is the manual.
//!
//! The grader links none of the student's code. It starts processes, plays their clients and peers,
//! and stands between them as a proxy. So it grades any program that speaks a project's protocol.

#![expect(clippy::disallowed_methods, reason = "it watches processes in real time")]

mod harness;
mod node;
mod raft;

use std::env;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};

use harness::{Outcome, Protocol, Stage};
use serde_json::{Value, json};

const USAGE: &str = "\
usage: project-grader PROJECT [STAGE] [--json] [--program PROGRAM [ARGUMENT ...]]

PROJECT is node or raft. Without STAGE, the stages run in order until one fails.
Without --program, the grader builds and runs the package PROJECT of a handout.";

/// The exit code is 0 for a pass, 1 for a failure, and 2 if there is no verdict.
fn main() -> ExitCode {
    let args: Vec<_> = env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    let result = Options::parse(&args).and_then(|options| match options.project {
        "node" => grade(node::STAGES, &options),
        "raft" => grade(raft::STAGES, &options),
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
    program: Option<&'a [String]>,
}

impl Options<'_> {
    fn parse(args: &[String]) -> Outcome<Options<'_>> {
        let mut parts = args.splitn(2, |arg| arg == "--program");
        let (own, program) = (parts.next().unwrap_or_default(), parts.next());
        let words: Vec<_> = own.iter().map(String::as_str).filter(|arg| *arg != "--json").collect();
        if !(1..=2).contains(&words.len()) || program.is_some_and(<[String]>::is_empty) {
            return Err(USAGE.into());
        }
        let as_json = words.len() < own.len();
        Ok(Options { project: words[0], stage: words.get(1).copied(), as_json, program })
    }
}

fn grade<M: Protocol>(stages: &[Stage<M>], options: &Options) -> Outcome<bool> {
    let names: Vec<_> = stages.iter().map(|stage| stage.name).collect();
    if options.stage.is_some_and(|name| !names.contains(&name)) {
        return Err(format!("STAGE must be one of: {}", names.join(", ")));
    }
    let program = match options.program {
        Some(program) => program.to_vec(),
        None => vec![build(options.project)?],
    };
    let target = env::var_os("CARGO_TARGET_DIR").map_or("target".into(), PathBuf::from);
    let (mut stages_passed, mut failure) = (Vec::new(), None);
    for stage in stages.iter().filter(|stage| options.stage.is_none_or(|name| name == stage.name)) {
        let verdicts = stage.grade(&program, &target.join("runs"));
        let verdicts = verdicts.map_err(|error| format!("cannot prepare a run: {error}"))?;
        if !options.as_json {
            for ((property, _), verdict) in stage.scenarios.iter().zip(&verdicts) {
                let mark = if verdict.is_some() { "FAIL" } else { "ok" };
                println!("{mark:<6}{:<13}{property}", stage.name);
            }
        }
        failure = verdicts.into_iter().flatten().next();
        if failure.is_some() {
            break;
        }
        stages_passed.push(stage.name);
    }
    let passed = failure.is_none();
    if options.as_json {
        let report = json!({"passed": passed, "stages_passed": stages_passed, "failure": failure});
        println!("{report:#}");
    } else if let Some(failure) = failure {
        println!("\n{failure}");
    }
    Ok(passed)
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
    fn everything_after_the_program_belongs_to_it() {
        let args = ["node", "election", "--program", "python3", "--json"].map(String::from);
        let options = Options::parse(&args).unwrap();
        assert_eq!((options.stage, options.as_json), (Some("election"), false));
        assert_eq!(options.program.unwrap(), ["python3", "--json"]);
        assert!(Options::parse(&args[..3]).is_err() && Options::parse(&[]).is_err());
    }
}
