//! Which arguments the command line accepts and refuses, and their defaults.

use super::*;
use crate::config::ServerSettings;
use crate::protocol::content::AccountContent;
use clap::{CommandFactory, Parser};

fn cli(words: &str) -> Result<Command, clap::Error> {
    Command::try_parse_from(words.split_whitespace())
}

#[test]
fn the_definition_is_sound() {
    Command::command().debug_assert();
}

#[test]
fn a_client_has_defaults() {
    let Command::Client(args) = cli("roundtable client").unwrap() else {
        panic!("a client was asked for")
    };
    assert!(args.connect.addresses().unwrap().is_empty());
    assert_eq!((args.room.as_str(), args.history), ("lobby", None));
    assert_eq!((args.wait_ms, args.linger()), (30_000, None));
    assert!(args.name.starts_with(|c: char| c.is_ascii_lowercase()), "{}", args.name);
}

#[test]
fn bad_names_and_addresses_are_wrong_usage() {
    for bad in ["", " ", "al\nice"] {
        for flag in ["--name", "--room"] {
            let error = Command::try_parse_from(["roundtable", "client", flag, bad]).unwrap_err();
            assert!(error.to_string().contains("begins with a letter, such as "), "{error}");
            assert_eq!(explain_usage(&error), Outcome::WrongUsage);
        }
    }
    let words = "roundtable client --name Alice --connect 7001";
    let Command::Client(args) = cli(words).unwrap() else { panic!("a client was asked for") };
    assert_eq!(args.name.as_str(), "alice");
    let Err(StartError::Usage(text)) = args.connect.addresses() else { panic!("{words}") };
    assert!(text.contains("is not HOST:PORT"), "{text}");
}

#[test]
fn a_server_takes_its_settings_from_flags() {
    let words = "roundtable server --id n1 --peers a:1,b:2 --no-discovery --repair";
    let Command::Server(settings) = cli(words).unwrap() else { panic!("a server was asked for") };
    let ServerSettings { id, peers, no_discovery, repair, .. } = *settings;
    assert_eq!((id.as_str(), no_discovery, repair), ("n1", true, true));
    assert_eq!(peers, ["a:1", "b:2"]);
}

#[test]
fn unknown_words_are_wrong_usage() {
    for words in [
        "roundtable",
        "roundtable sing",
        "roundtable client --nmae x",
        "roundtable server --discovery-port 7 --no-discovery",
        "roundtable status --check well",
        "roundtable status --check ready --format json",
    ] {
        let error = cli(words).unwrap_err();
        assert_eq!(explain_usage(&error), Outcome::WrongUsage, "{words}");
    }
    let help = cli("roundtable --help").unwrap_err();
    assert_eq!(explain_usage(&help), Outcome::Done);
}

#[test]
fn options_are_read_as_people_type_them() {
    let words = "roundtable client --name @Alice --room #Lobby --format JSON --wait-ms 5s --expect 1,000 \
                 --connect https://127.0.0.1:7002/,localhost, --frame-bytes-max 2MiB";
    let Command::Client(args) = cli(words).unwrap() else { panic!("{words}") };
    assert_eq!((args.name.as_str(), args.room.as_str()), ("alice", "lobby"));
    assert_eq!((args.format, args.wait_ms), (args::Format::Json, 5000));
    assert_eq!((args.expect, args.frame_bytes_max), (Some(1000), 2 << 20));
    assert_eq!(args.connect.addresses().unwrap(), ["127.0.0.1:7002", "localhost:7001"]);
    assert!(args.connect.tls().unwrap().is_none());

    let request = |words| user::typed(words).unwrap().request;
    assert_eq!(request("role @Bob Admin"), request("role bob admin"));
    for (words, minutes) in [("token bot --for 6mo", 180 * 24 * 60), ("token bot --for 6m", 6)] {
        let AccountContent::Token { token, .. } = request(words) else { panic!("{words}") };
        assert_eq!(token.lasts_ms, Some(minutes * 60_000));
    }
}

#[test]
fn an_address_with_https_is_never_reached_without_tls() {
    let Command::Top(args) = cli("roundtable top --connect https://chat.example").unwrap() else {
        panic!("top was asked for")
    };
    assert_eq!(args.addresses().unwrap(), ["chat.example:443"]);
    // It is an error on a system without certificate authorities.
    assert!(!matches!(args.tls(), Ok(None)));
}

/// At 100 columns the texts below the options would be wrapped in the middle of their lines.
#[test]
fn no_line_of_the_examples_is_too_long() {
    // Those of `import` are wider.
    let command = Command::command().mut_subcommand("import", |it| it.after_help(None));
    let texts = command.get_subcommands().chain([&command]).filter_map(|it| it.get_after_help());
    for text in texts.map(ToString::to_string) {
        text.lines().for_each(|line| assert!(line.chars().count() < 100, "{line}"));
    }
}

fn help_of(words: &str) -> String {
    args::definition().try_get_matches_from(words.split(' ')).unwrap_err().to_string()
}

#[test]
fn the_main_help_lists_each_command_once() {
    let (mut program, help) = (args::definition(), help_of("roundtable help"));
    program.build();
    for command in program.get_subcommands().filter(|command| !command.is_hide_set()) {
        assert_eq!(help.matches(&format!("\n  {} ", command.get_name())).count(), 1, "{command}");
    }
    assert!(help.contains("Examples:\n  roundtable init"), "{help}");
}

#[test]
fn a_flag_is_shown_only_where_it_is_used_and_accepted_everywhere() {
    assert!(help_of("roundtable help user add").contains("--mail"));
    assert!(!help_of("roundtable user list --help").contains("--mail"));
    for words in ["roundtable user --format json add bob", "roundtable user add bob --format json"]
    {
        let parsed = parse(words.split(' ').map(Into::into), args::definition(), Command::read);
        assert!(matches!(parsed, Ok(Command::User(user)) if user.format == args::Format::Json));
    }
}

#[test]
fn a_slip_names_the_command_that_was_meant() {
    for (typed, meant) in [
        ("backup now", Some("backups now")),
        ("backup now --connect a:1", Some("backups now")),
        ("backup try /backups", Some("backups try /backups")),
        ("backup data/n1", None),
        ("invite bob", Some("user add bob --invite")),
        ("invite --connect a:1 Bob Smith", Some("user add 'Bob Smith' --invite")),
        ("invite bob@example.org", Some("user add NAME --mail bob@example.org")),
        ("invite server", Some("invite --server")),
        ("invite --connect a:1", None),
        ("invite --server --valid-for 1h", None),
        ("backup now --help", None),
    ] {
        let words: Vec<_> = format!("roundtable {typed}").split(' ').map(Into::into).collect();
        assert_eq!(slips::meant_by(&words), meant.map(|meant| format!("roundtable {meant}")));
    }
}

/// The commands that print no list: they change something, check something, or run until they are stopped.
const WITHOUT_LIST: &str = "init, join, run, recover, server, top, invite, factor, import, confirm-time, backup, restore, verify, export, \
    version, completions, manpages, key create, key seal, backups now, backups try, backups take-over, room move, room delete, \
    site link, site address, site remove, site keep, site resume, upgrade finish";

#[test]
fn every_command_that_lists_something_has_a_format_for_programs() {
    fn walk(command: &clap::Command, path: &str, lacking: &mut Vec<String>) {
        let flag = command.get_arguments().find(|flag| flag.get_long() == Some("format"));
        let has_json = flag.is_some_and(|flag| {
            flag.get_possible_values().iter().any(|value| value.get_name() == "json")
        });
        if !has_json && !command.is_subcommand_required_set() {
            lacking.push(path.trim().into());
        }
        for below in command.get_subcommands().filter(|below| below.get_name() != "help") {
            walk(below, &format!("{path} {}", below.get_name()), lacking);
        }
    }
    let (mut program, mut lacking) = (args::definition(), Vec::new());
    program.build();
    walk(&program, "", &mut lacking);
    lacking.retain(|path| !WITHOUT_LIST.split(", ").any(|listed| listed == path));
    assert_eq!(lacking, [""; 0], "give each --format json, or add it to WITHOUT_LIST");
}
