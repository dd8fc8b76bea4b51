//! Settings from flags and the file: which wins, and what is refused.

use std::time::Duration;

use super::*;
use crate::cli::args::{Command, definition};
use crate::domain::NodeId;
use crate::server::Design;
use crate::server::election::ElectionKind;
use crate::server::settings::Retain;

mod as_typed;

/// The settings that `words` say on the command line.
fn said(words: &str) -> Result<ServerSettings, StartError> {
    said_as(&words.split_whitespace().collect::<Vec<_>>())
}

/// The same for words that may have spaces.
fn said_as(words: &[&str]) -> Result<ServerSettings, StartError> {
    let words = ["roundtable", "server"].iter().chain(words);
    match crate::cli::parse(words.map(Into::into), definition(), Command::read) {
        Ok(Command::Server(settings)) => settings.resolve(),
        Ok(other) => panic!("{other:?}"),
        Err(error) => usage(error.to_string()),
    }
}

fn refusal(words: &str) -> String {
    match said(words) {
        Err(StartError::Usage(text)) => text,
        other => panic!("{words}: {other:?}"),
    }
}

fn file(text: impl AsRef<[u8]>) -> (tempfile::TempDir, PathBuf) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("settings.json");
    fs::write(&path, text).unwrap();
    (dir, path)
}

#[test]
fn an_id_is_enough() {
    let config = said("--id n1").unwrap();
    assert_eq!(config.id, NodeId::from("n1"));
    assert_eq!(config.advertised(config.listen_at.port()).as_str(), "127.0.0.1:7001");
    assert_eq!(config.data(), Path::new("data").join("n1"));
    assert_eq!((config.cluster.as_str(), config.design), ("roundtable", Design::Ring));
    assert_eq!((config.election, config.bootstrap_expect), (None, None));
    assert_eq!((config.discovery_port, config.no_discovery), (5007, false));
    assert!(config.peers.is_empty() && config.rooms.is_empty() && config.tuning.log.is_none());
}

#[test]
fn a_key_in_place_of_its_file_is_not_shown() {
    let refused = refusal("--id n1 --key-file roundtable-key-1-5ec2e7");
    assert!(refused.contains("ROUNDTABLE_KEY") && !refused.contains("5ec2e7"), "{refused}");
}

#[test]
fn flags_win_over_the_file_and_the_file_over_defaults() {
    let (_dir, path) = file(
        r#"{"id": "n2", "listen": "127.0.0.1:9002", "peers": ["a:1", "b:2"], "no_discovery": true, "insecure": true,
            "frame_bytes_max": 65536, "log": "debug", "election": "bully"}"#,
    );
    let config = said(&format!("--listen 127.0.0.1:9009 --config {}", path.display()));
    let config = config.unwrap();
    assert_eq!(config.id, NodeId::from("n2"));
    assert_eq!((config.listen_at.port(), config.election), (9009, Some(ElectionKind::Bully)));
    assert_eq!(config.peers, ["a:1", "b:2"]);
    let Tuning { frame_bytes_max, log, segment_bytes, .. } = config.tuning;
    assert_eq!((frame_bytes_max, log), (65536, Some(log::LevelFilter::Debug)));
    assert_eq!((config.no_discovery, segment_bytes), (true, 64 * 1024 * 1024));
}

#[test]
fn what_is_retained_is_everything_a_size_or_an_age() {
    let retain = |words: &str| said(words).unwrap().chat.rules().retain;
    assert_eq!(retain("--id n1"), Retain::Everything);
    assert_eq!(retain("--id n1 --design sequencer --retain 1GiB"), Retain::Bytes(1 << 30));
    assert_eq!(
        retain("--id n1 --design sequencer --retain 8KiB --segment-bytes 4096"),
        Retain::Bytes(8192)
    );
    for design in ["ring", "sequencer", "raft"] {
        let words = format!("--id n1 --design {design} --retain everything");
        assert_eq!(retain(&words), Retain::Everything);
    }
    let (_dir, path) = file(r#"{"design": "sequencer", "retain": "2d", "segment_bytes": 8192}"#);
    let config = said(&format!("--id n1 --config {}", path.display())).unwrap();
    let two_days = Duration::from_secs(2 * 86_400);
    assert_eq!(config.chat.rules().retain, Retain::Age(two_days));
    assert_eq!(config.tuning.segment_bytes, 8192);
}

#[test]
fn a_port_said_by_a_flag_outweighs_no_discovery_in_the_file() {
    let (_dir, path) = file(r#"{"no_discovery": true}"#);
    let config = said(&format!("--id n1 --discovery-port 6000 --config {}", path.display()));
    let config = config.unwrap();
    assert_eq!((config.discovery_port, config.no_discovery), (6000, false));
}

#[test]
fn a_name_that_is_no_setting_is_refused_with_the_file_and_the_name() {
    for (text, named) in [
        (r#"{"lissten": "127.0.0.1:1"}"#, "--lissten"),
        (r#"{"repair": true}"#, "`repair`"),
        (r#"{"segment_bytes": "many"}"#, "--segment-bytes"),
        ("{", "EOF"),
    ] {
        let (_dir, path) = file(text);
        let refusal = refusal(&format!("--id n1 --config {}", path.display()));
        assert!(refusal.contains(named) && refusal.contains("settings.json"), "{refusal}");
    }
    assert!(refusal("--id n1 --config /nowhere/x.json").contains("/nowhere/x.json"));
}

#[test]
fn what_cannot_be_is_refused_with_the_flag_and_a_remedy() {
    for (words, said) in [
        ("", "--id <ID>"),
        ("--config /dev/null", "EOF"),
        ("--id a/b", "characters other than"),
        ("--id ..", "begin with a letter"),
        ("--id n1 --listen nonsense", "such as 127.0.0.1:7001"),
        ("--id n1 --listen 127.0.0.1:70000", "such as 127.0.0.1:7001"),
        ("--id n1 --peers 7002", "--peers \"7002\" is not HOST:PORT"),
        ("--id n1 --peers a:0", "port 0"),
        ("--id n1 --advertise 0.0.0.0:7001", "that others can connect to"),
        ("--id n1 --advertise [::]:7001", "that others can connect to"),
        ("--id n1 --election dice", "[possible values: hs, bully]"),
        ("--id n1 --design raft --election bully", "remove --election"),
        ("--id n1 --design star", "\"star\" does not exist; this version has: ring"),
        ("--id n1 --heartbeat-interval-ms 1000 --server-timeout-ms 2000", "less than 3000"),
        ("--id n1 --frame-bytes-max 10", "10 is not in 4096..="),
        ("--id n1 --client-queue-bytes 5000", "--frame-bytes-max"),
        ("--id n1 --segment-bytes 100", "100 is not in 4096..="),
        ("--id n1 --bytes-per-day 9007199254740993", "is not in 1..=9007199254740992"),
        ("--id n1 --retain much", "\"much\": is neither a size such as 1GiB"),
        ("--id n1 --retain 0d", "\"0d\": keeps nothing"),
        ("--id n1 --retain 1d", "the design ring keeps all messages"),
        ("--id n1 --guests no", "the design ring has no accounts"),
        ("--id n1 --bootstrap-expect 0", "0 is not in 1..="),
        ("--id n1 --log loud", "[possible values: error, warn"),
        ("--id n1 --ntp t:123,u:0", "--ntp u:0: nobody can connect to port 0"),
        ("--id n1 --health-check-timeout-ms 2000", "is less than 2000, --health-check-timeout-ms"),
        ("--id n1 --health-check-timeout-ms 0", "0 is not in 10..="),
        ("--id n1 --rooms #", "a name has 1 to 32 of"),
        ("--id n1 --web-host [::", "is not a name such as"),
        ("--id n1 --guests maybe", "is neither yes nor no"),
    ] {
        let refusal = refusal(words);
        assert!(refusal.contains(said), "{words}: {refusal}");
    }
}

#[test]
fn the_own_address_and_empty_items_among_the_peers_are_ignored() {
    let words = "--id n1 --insecure --listen 127.0.0.1:9001 --advertise h1:1 --peers 127.0.0.1:9001,h1:1,,h2:2";
    let config = said(words).unwrap();
    assert_eq!(config.peers, ["h2:2"]);
}

#[test]
fn a_given_advertise_is_told_as_it_is_and_a_wildcard_never() {
    let config = said("--id n1 --insecure --listen 0.0.0.0:9001 --advertise chat.example:80");
    assert_eq!(config.unwrap().advertised(9001).as_str(), "chat.example:80");
    // Without a route outward the refusal names the remedy; with one its address is told.
    match said("--id n1 --insecure --listen 0.0.0.0:9001") {
        Ok(config) => assert!(!config.advertise_ip.is_unspecified()),
        Err(refusal) => assert!(refusal.to_string().contains("--advertise"), "{refusal}"),
    }
}

#[test]
fn time_servers_come_from_repeated_flags_lists_and_the_file() {
    let config = said("--id n1 --ntp a:123 --ntp b:123,,c:124").unwrap();
    assert_eq!(config.ntp, ["a:123", "b:123", "c:124"]);
    let (_dir, path) = file(r#"{"ntp": ["a:1", "b:2"]}"#);
    let config = said(&format!("--id n1 --config {}", path.display())).unwrap();
    assert_eq!(config.ntp, ["a:1", "b:2"]);
    assert!(said("--id n1").unwrap().ntp.is_empty());
}

#[test]
fn servers_that_others_reach_need_a_key() {
    let folder = tempfile::tempdir().unwrap();
    let key = folder.path().join("cluster.key");
    key_file::create_key(&key).unwrap();
    for words in [
        "--listen 0.0.0.0:9001 --advertise 127.0.0.1:9001",
        "--listen [::]:9001 --advertise localhost:9001",
        "--advertise chat.example:80",
        "--listen-irc 0.0.0.0:6697",
        "--peers 127.0.0.1:9002,10.0.0.2:7001",
        "--peers localhost.example:1",
    ] {
        let refusal = refusal(&format!("--id n1 {words}"));
        assert_eq!(refusal.lines().count(), 2, "{refusal}");
        for remedy in ["roundtable key create cluster.key", "--key-file cluster.key"] {
            assert!(refusal.contains(remedy), "{words}: {refusal}");
        }
        let insecure = said(&format!("--id n1 --insecure {words}")).unwrap();
        assert_eq!((insecure.key, insecure.warnings.len()), (None, 1), "{words}");
        let keyed = said(&format!("--id n1 --key-file {} {words}", key.display()));
        let keyed = keyed.unwrap();
        assert!(keyed.key.is_some() && keyed.warnings.concat().contains("--guests no"), "{words}");
        let closed = said(&format!(
            "--id n1 --design raft --guests no --key-file {} {words}",
            key.display()
        ));
        assert!(closed.unwrap().warnings.is_empty(), "{words}");
    }
    for words in [
        "",
        "--listen [::1]:9001 --listen-irc localhost:0",
        "--peers localhost:1,127.0.0.9:1,[::1]:1",
    ] {
        let config = said(&format!("--id n1 {words}")).unwrap();
        assert!(config.key.is_none() && config.warnings.is_empty(), "{words}");
    }
    let (_dir, path) = file(format!(r#"{{"key_file": {:?}}}"#, key.display().to_string()));
    let config = said(&format!("--id n1 --config {}", path.display())).unwrap();
    assert!(config.key.is_some());
}
