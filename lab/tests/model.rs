//! `roundtable-lab model`, called as in a terminal. `make model` plays more seeds.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::path::Path;
use std::process::Command;

/// The exit code, and all that it prints.
fn model_in(folder: &Path, flags: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_roundtable-lab"));
    let done =
        command.arg("model").args(flags.split_whitespace()).current_dir(folder).output().unwrap();
    (done.status.code().unwrap(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

#[track_caller]
fn expect(flags: &str, code: i32, words: &str) {
    let (ended, said) = model_in(tempfile::tempdir().unwrap().path(), flags);
    assert!(ended == code && said.contains(words), "{flags} ends with {ended}:\n{said}");
}

/// Random histories find `fault`. The `flags` begin at a seed that is known to show it, which only saves time.
#[track_caller]
fn finds(fault: &str, flags: &str, words: &str) {
    let folder = tempfile::tempdir().unwrap();
    let (code, said) = model_in(
        folder.path(),
        &format!("--plant {fault} --seeds-only --seeds 200 --shrink 0 {flags}"),
    );
    assert!(code == 1 && said.contains(&format!("✗ {words}")), "{fault}: {said}");
    let story = said.split(' ').skip_while(|it| *it != "--story").nth(1).unwrap();
    let (code, said) = model_in(folder.path(), &format!("--story {story}"));
    assert_eq!(code, 0, "it also fails without {fault}: {said}");
}

/// A saved story of sites shows `fault`. A race depends on the timing, which any change of the servers shifts, so more seeds are tried.
#[track_caller]
fn story_shows(name: &str, fault: &str, words: &str) {
    let path = format!("{}/tests/sites/{name}.json", env!("CARGO_MANIFEST_DIR"));
    let mut story: serde_json::Value =
        serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    let (folder, first) = (tempfile::tempdir().unwrap(), story["seed"].as_u64().unwrap());
    let is_found = (first..first + 20).any(|seed| {
        story["seed"] = seed.into();
        std::fs::write(folder.path().join("story.json"), story.to_string()).unwrap();
        let (code, said) =
            model_in(folder.path(), &format!("--plant {fault} --shrink 0 --story story.json"));
        code == 1 && said.contains(words)
    });
    assert!(is_found, "{name} does not show {fault}");
    let (code, said) = model_in(folder.path(), "--shrink 0 --story story.json");
    assert_eq!(code, 0, "{name} also fails without {fault}: {said}");
}

#[test]
fn a_failure_is_a_short_story_that_its_command_repeats() {
    let folder = tempfile::tempdir().unwrap();
    let (code, said) = model_in(folder.path(), "--on raft --plant OpenHistory");
    let (story, flags) = said.split_once("Repeat it: roundtable-lab model").expect(&said);
    assert!(code == 1 && story.contains(" 2. ") && !story.contains(" 6. "), "{said}");
    assert_eq!(model_in(folder.path(), flags), (1, said.clone()));
    assert_eq!(model_in(folder.path(), &flags.replace("--plant=OpenHistory", "")).0, 0);
}

#[test]
fn an_action_that_is_never_allowed_fails_the_run() {
    expect(
        "--on raft --seeds 0",
        1,
        "Never allowed, so not tested: AddAccount, AddPreview, Archive",
    );
}

#[test]
fn a_slip_gets_a_clear_error() {
    expect("--story absent.json", 1, "absent.json: No such file");
    expect("--plant Nothing", 2, "no planted fault \"Nothing\"");
    expect("--on raft --upgrade-from absent", 2, "--upgrade-from needs --on torture");
    expect("--on torture --upgrade-from absent", 1, "absent: No such file");
    expect("--allow nothing", 2, "possible values");
}

#[test]
fn the_model_is_small_and_shares_nothing_with_the_server() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/model/chat");
    let files = folder
        .read_dir()
        .unwrap()
        .map(|it| it.unwrap().path())
        .chain([folder.with_extension("rs")]);
    let code: String = files.map(|it| std::fs::read_to_string(it).unwrap()).collect();
    assert!(!code.contains("roundtable::") && !code.contains("crate::"));
    assert!(code.lines().count() < 1400);
}

mod simulated {
    use super::{expect, finds, story_shows};

    #[test]
    #[ignore = "make model-test"]
    fn the_servers_agree_with_the_model() {
        let stories = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/sites");
        let flags = format!("--on sequencer,sites --seeds 8 --shrink 40 --stories {stories}");
        expect(&flags, 0, "sites: 8 of 8");
    }

    #[test]
    #[ignore = "make model-test"]
    fn the_saved_stories_of_rights_and_clocks_pass() {
        let tests = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
        for story in
            ["rights", "clocks"].iter().flat_map(|name| tests.join(name).read_dir().unwrap())
        {
            expect(&format!("--story {}", story.unwrap().path().display()), 0, "agree");
        }
    }

    #[test]
    #[ignore = "make model-test"]
    fn a_missing_check_of_rights_is_found() {
        finds("OpenLive", "--on raft --seed 12", "live shows too much");
        finds("OpenHistory", "--on raft", "history shows too much");
        finds("OpenPins", "--on raft", "pins shows too much");
        finds("OpenInbox", "--on raft --seed 9", "inbox shows too much");
        finds("OpenPresence", "--on raft", "presence shows too much");
        finds("OpenLists", "--on raft", "directory shows too much");
        finds("OpenExport", "--on raft", "export shows too much");
        finds("OpenQuotation", "--on raft --seed 2", "quotation shows too much");
        story_shows(
            "quoted_message_returns_to_its_home",
            "OpenReference",
            "quotation shows too much",
        );
        finds("OpenEvents", "--on raft --seed 2", "events shows too much");
    }

    #[test]
    #[ignore = "make model-test"]
    fn unread_messages_are_counted_by_their_order() {
        expect("--on unread,unread-sites --seeds-only --seeds 6,3", 0, "unread-sites: 3 of 3");
        finds("MarkerIsTime", "--on unread", "the count is wrong");
    }

    #[test]
    #[ignore = "make model-test"]
    fn a_stolen_session_ends_with_the_password() {
        expect("--on stranger --seeds 8", 0, "stranger: 8 of 8");
        finds("SessionIsProof", "--on stranger --seed 14", "the stranger logs in");
        finds("SessionIsProof", "--on stranger --seed 10", "the stranger gets a link");
    }

    #[test]
    #[ignore = "make model-test"]
    fn a_wrong_clock_deletes_and_posts_nothing_early() {
        expect("--on clocks --seeds 12", 0, "clocks: 12 of 12");
    }

    #[test]
    #[ignore = "make model-test"]
    fn a_room_that_is_kept_longer_loses_no_message() {
        expect("--on retention --seeds 4", 0, "retention: 4 of 4");
        finds("MirrorRetains", "--on retention", "deleted early");
        finds("ImportIsOld", "--on retention", "deleted early");
    }

    #[test]
    #[ignore = "make model-test"]
    fn the_planted_faults_of_sites_are_found() {
        finds("EarlyAck", "--on sites --focus Post,Reconnect --seed 4", "early acknowledgement");
        finds("BornRead", "--on sites --focus Post,MarkRead --seed 3", "born read");

        finds(
            "LostLastMessage",
            "--on sites --focus Post,Wait --seed 4",
            "history shows too little",
        );
        for (fault, story, words) in [
            ("UnknownSender", "newcomer_writes_during_a_cut", "✗ unknown sender"),
            ("SamePast", "both_branches_change_a_room", "✗ a site still waits"),
            ("DroppedRemoval", "sites_late_removals_dropped", "✗ Uninvite is refused"),
            ("EarlyGrant", "invitation_follows_a_deletion", "shows too much"),
            ("EmptyParcel", "person_moves_with_what_is_saved", "shows too little"),
        ] {
            story_shows(story, fault, words);
        }
    }
}

mod real {
    use super::{expect, finds};

    #[test]
    #[ignore = "make model-torture-test"]
    fn the_servers_agree_with_the_model() {
        let stories = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/backups");
        let flags = format!("--on raft,torture --seeds 14,2 --shrink 0 --stories {stories}");
        expect(&flags, 0, "torture: 2 of 2");
    }

    #[test]
    #[ignore = "make model-torture-test"]
    fn a_missing_check_of_rights_is_found() {
        finds("OpenSearch", "--on torture", "search shows too much");
        finds("OpenFiles", "--on torture", "files shows too much");
    }
}
