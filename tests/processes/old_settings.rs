//! What started with version 0.2 still starts, unless that would let somebody in.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use crate::support::cluster::free_address;
use crate::support::{program, run, wait_until};

/// Whether a server with this variable and settings file starts, and the first line that it prints.
fn start(variable: &str, value: &str, settings: &str) -> (bool, String) {
    let (folder, address) = (tempfile::tempdir().unwrap(), free_address().to_string());
    std::fs::write(folder.path().join("settings"), settings).unwrap();
    let mut command = program();
    command
        .args("server --id n1 --design raft --no-discovery --config settings --listen".split(' '))
        .arg(&address);
    let mut server =
        command.current_dir(&folder).env(variable, value).stderr(Stdio::piped()).spawn().unwrap();
    let starts = wait_until("it answers or ends", || match server.try_wait().unwrap() {
        Some(_) => Some(false),
        None => run(&["status", "--check", "alive", "--connect", &address], "")
            .status
            .success()
            .then_some(true),
    });
    server.kill().and_then(|()| server.wait()).unwrap();
    (starts, BufReader::new(server.stderr.unwrap()).lines().next().unwrap().unwrap())
}

#[test]
fn a_stray_variable_or_a_second_value_gets_a_warning() {
    for (variable, value, settings, starts, words) in [
        ("ROUNDTABLE_PROFILE", "prod", "{}", true, "warning: --profile"),
        ("ROUNDTABLE_AUTH", "none", "{}", true, "warning: --auth"),
        ("ROUNDTABLE_AUTH", "true", r#"{"guests": "no"}"#, true, "warning: --auth"),
        ("ROUNDTABLE_AUTH", "true", "{}", false, "whether guests may chat"),
        ("OTHER", "", r#"{"rooms_max": 5, "rooms_max": 6}"#, true, "as 5 and as 6; using 6"),
    ] {
        let (started, line) = start(variable, value, settings);
        assert!(started == starts && line.contains(words), "{variable}={value}: {line}");
    }
}
