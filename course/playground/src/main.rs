//! Writes the playground's page, or runs its commands natively.

mod challenges;
mod lecture;
#[path = "../../projects/src/replay/page.rs"]
mod page;
mod sources;
mod threads;

use std::error::Error;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use std::{env, fs};

use playground::Playground;
use serde_json::{Value, json};
use threads::Recorder;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const USAGE: &str = "\
usage: playground run PROGRAM SEED                   obeys the lines of its input, and prints each step as JSON
       playground page MODULE FILE [--without-code]  writes the page around a module of WebAssembly";

/// A machine that stalls for seconds makes the recorded servers suspect each other.
const RECORDING_ATTEMPTS: usize = 3;

/// A program's name, and the functions in the files of its core.
macro_rules! program {
    ($name:literal, $folder:literal: $($file:literal),+) => {
        json!({
            "name": $name,
            "sources": sources::of(&[$(($file, include_str!(concat!("../../../", $folder, "/", $file)))),+]),
        })
    };
}

fn programs() -> [Value; 5] {
    [
        program!("causal", "textbook/src/server": "causal_multicast_handler.rs"),
        program!("election", "textbook/src/server": "election_module.rs"),
        program!("total-order", "course/programs/total-order/src": "node.rs", "election.rs", "ordering.rs"),
        program!("raft", "course/programs/raft/src/consensus": "mod.rs", "election.rs", "replication.rs", "reads.rs", "snapshots.rs"),
        program!("gossip", "course/programs/gossip/src": "plumtree.rs"),
    ]
}

fn main() -> ExitCode {
    let args: Vec<_> = env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    let result = match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["run", program, seed] => run(program, seed),
        ["page", module, file] => write_page(module, file, true),
        ["page", module, file, "--without-code"] => write_page(module, file, false),
        // The recorder starts its servers in this way.
        ["serve", id, port] => {
            port.parse().map_err(Into::into).and_then(|port| threads::serve(id, port))
        }
        _ => Err(USAGE.into()),
    };
    let Err(error) = result else { return ExitCode::SUCCESS };
    eprintln!("{error}");
    ExitCode::FAILURE
}

fn run(program: &str, seed: &str) -> Result<()> {
    let mut playground = Playground::default();
    let mut recorder = (program == "threads").then(Recorder::start).transpose()?;
    for line in [Ok(format!("start {program} {seed}"))].into_iter().chain(io::stdin().lines()) {
        let line = line?;
        let line = line.trim_start_matches('\u{feff}');
        let report = match &mut recorder {
            Some(recorder) => recorder.run(line)?,
            None => playground.run(line)?,
        };
        for step in report["steps"].as_array().into_iter().flatten() {
            writeln!(io::stdout(), "{step}")?;
        }
    }
    Ok(())
}

/// Plays a story on real threads. Returns the report on the start, and on each line that is not empty.
fn record(story: &str) -> Result<Value> {
    let attempt = || {
        let mut recorder = Recorder::start()?;
        let lines = story.lines().filter(|line| !line.trim().is_empty());
        [""].into_iter().chain(lines).map(|line| recorder.run(line)).collect::<Result<_>>()
    };
    let reports = (1..RECORDING_ATTEMPTS).fold(attempt(), |last, _| last.or_else(|_| attempt()));
    reports.map_err(|error| format!("Cannot record the story of the threads: {error}").into())
}

fn write_page(module: &str, file: &str, has_code: bool) -> Result<()> {
    let module = fs::read(module).map_err(|error| format!("{module}: {error}"))?;
    let mut programs = programs();
    for program in programs.iter_mut().filter(|_| !has_code) {
        program["sources"] = json!({});
    }
    let mut stories = lecture::stories();
    for story in stories.iter_mut().filter(|story| story["program"] == "threads") {
        story["recording"] = record(story["text"].as_str().unwrap_or_default())?;
    }
    let module = data_encoding::BASE64.encode(&module);
    let challenges = challenges::all(has_code)?;
    let data = json!({ "module": module, "programs": programs, "stories": stories, "challenges": challenges });
    let script = lecture::SCRIPTS.concat();
    let html = page::html(&data.to_string(), lecture::STYLE, lecture::MARKUP, &script);
    let folder = Path::new(file).parent().map_or(Ok(()), fs::create_dir_all);
    folder.and_then(|()| fs::write(file, html)).map_err(|error| format!("{file}: {error}"))?;
    println!("Open {file} in a browser.");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whatever_a_user_does_each_step_names_a_function_that_exists() {
        let commands = [
            "say A hi",
            "kill A",
            "restart A",
            "restart B",
            "timeout A",
            "cut A B",
            "mend A B",
            "hold A B",
            "lose A B",
            "deliver A B A",
            "step",
            "read A",
            "wait 300",
        ];
        for program in programs() {
            let (mut rng, mut playground) = (fastrand::Rng::with_seed(1), Playground::default());
            playground.run(&format!("start {} 1", program["name"].as_str().unwrap())).unwrap();
            let mut seen = std::collections::BTreeSet::new();
            for _ in 0..500 {
                let [a, b] = [(); 2].map(|()| format!("n{}", rng.u8(1..=5)));
                let line = rng.choice(commands).unwrap().replace('A', &a).replace('B', &b);
                let Ok(report) = playground.run(&line) else { continue };
                let steps = report["steps"].as_array().unwrap().iter();
                seen.extend(steps.filter_map(|step| step["source"].as_str().map(String::from)));
            }
            seen.remove("");
            assert!(
                seen.len() >= 3 && seen.iter().all(|source| program["sources"][source].is_string()),
                "{seen:?}"
            );
        }
    }
}
