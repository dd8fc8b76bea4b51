//! Logs that the simulator wrote under each version of the rules replay to the states that release 0.9.0 computed from them.
//!
//! No cluster runs under these rules, so nothing else exercises them at length. `tests/releases/logs/README.md` says how the logs were made.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use serde_json::Value;

use crate::protocol::Message;
use crate::server::chat_state::ReplicatedStorage;

fn unpack(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases/logs").join(name);
    let mut text = String::new();
    flate2::read::GzDecoder::new(File::open(path).unwrap()).read_to_string(&mut text).unwrap();
    text
}

/// The lines of a snapshot. Servers may differ in the trial of an upgrade, so that is left out.
fn lines_of(snapshot: &str) -> Vec<Value> {
    let mut lines: Vec<Value> =
        snapshot.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    lines[0].as_object_mut().unwrap().remove("trial");
    lines
}

/// Replays all logs that end under the rules of `version`.
fn replay(version: &str, has_sites: bool) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases/logs");
    let names =
        folder.read_dir().unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let logs = names.filter(|name| name.starts_with(version) && name.ends_with(".log.gz"));
    let mut seen = [false; 2];
    for name in logs {
        let mut state = ReplicatedStorage::new();
        for line in unpack(&name).lines() {
            state.apply_entry(&Message::read(line.as_bytes()).unwrap().into());
        }
        assert_eq!(state.now.rules.oldest_reader(), version, "{name}");
        seen[usize::from(!state.sites.is_empty())] = true;
        let replayed = lines_of(&String::from_utf8(state.to_snapshot()).unwrap());
        let recorded = lines_of(&unpack(&name.replace(".log.", ".state.")));
        for (number, (replayed, recorded)) in replayed.iter().zip(&recorded).enumerate() {
            assert_eq!(replayed, recorded, "{name}, line {} of the state", number + 1);
        }
        assert_eq!(replayed.len(), recorded.len(), "{name}");
    }
    assert_eq!(seen, [true, has_sites], "the logs of {version} without and with sites");
}

#[test]
fn logs_from_before_sites_replay_to_their_recorded_states() {
    ["0.2", "0.3"].into_iter().for_each(|version| replay(version, false));
}

#[test]
fn logs_of_0_4_to_0_6_replay_to_their_recorded_states() {
    ["0.4", "0.5", "0.6"].into_iter().for_each(|version| replay(version, true));
}

#[test]
fn logs_of_0_7_to_0_9_replay_to_their_recorded_states() {
    ["0.7", "0.8", "0.9"].into_iter().for_each(|version| replay(version, true));
}
