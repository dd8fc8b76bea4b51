//! Real nodes and clients on loopback, watched through what they print.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{fs, io};

use crossbeam_channel::{Receiver, unbounded};

/// Dropping it kills it.
struct Process(Child, Receiver<String>);

impl Process {
    fn start(folder: &Path, args: &str) -> Process {
        let ((reader, writer), (printed, lines)) = (io::pipe().unwrap(), unbounded());
        let read =
            move || BufReader::new(reader).lines().for_each(|it| _ = printed.send(it.unwrap()));
        textbook::threads::spawn("output", read).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_textbook-total-order"));
        command.args(args.split(' ')).current_dir(folder).env("RUST_LOG", "info");
        command.stdin(Stdio::piped()).stdout(writer.try_clone().unwrap()).stderr(writer);
        Process(command.spawn().unwrap(), lines)
    }

    /// Waits for the next line with `text`, and returns what follows that.
    fn sees(&self, text: &str) -> String {
        let mut lines = std::iter::from_fn(|| self.1.recv_timeout(Duration::from_secs(60)).ok());
        lines.find_map(|line| Some(line.split_once(text)?.1.to_string())).expect(text)
    }

    fn say(&self, text: &str) {
        writeln!(self.0.stdin.as_ref().unwrap(), "{text}").unwrap();
    }

    /// Ends its input, and waits for its exit code.
    fn finish(&mut self) -> Option<i32> {
        drop(self.0.stdin.take());
        self.0.wait().unwrap().code()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

fn new_folder() -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(textbook::domain::names::random_id());
    fs::create_dir_all(&folder).unwrap();
    folder
}

/// Starts a node, and returns its address too.
fn node(folder: &Path, id: u32, seed: &str) -> (String, Process) {
    let node = Process::start(folder, &format!("server {id} --listen 127.0.0.1:0 --seeds {seed}"));
    (node.sees("listens on "), node)
}

#[test]
fn a_client_fails_exactly_if_it_names_a_line() {
    let folder = new_folder();
    // A node that takes a line and stays silent, as the follower of a dead leader does.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let seeds = silent.local_addr().unwrap();
    let mut bob = Process::start(&folder, &format!("client bob --seeds {seeds}"));
    bob.say("Anybody?");

    let (a2, n2) = node(&folder, 2, "127.0.0.1:0");
    let (a1, n1) = node(&folder, 1, &a2);
    [&n1, &n2].iter().for_each(|node| _ = node.sees("node_2 leads"));
    let mut alice = Process::start(&folder, &format!("client alice --seeds {a1}"));
    alice.say("Lunch?");
    assert_eq!(alice.finish(), Some(0));
    assert_eq!(alice.sees("[seq="), "1] node_1: <alice> Lunch?");

    assert_eq!(bob.sees("! not delivered: "), "<bob> Anybody?");
    assert_eq!(bob.finish(), Some(1));
    drop((n1, n2));
    fs::remove_dir_all(&folder).unwrap();
}

#[test]
fn the_chat_outlives_its_leader_which_recovers_and_catches_up() {
    let folder = new_folder();
    let node = |id, seed: &str| node(&folder, id, seed);
    let (a3, n3) = node(3, "127.0.0.1:0");
    let ((a2, n2), (a1, n1)) = (node(2, &a3), node(1, &a3));
    [&n1, &n2, &n3].iter().for_each(|node| _ = node.sees("node_3 leads"));
    let alice = Process::start(&folder, &format!("client alice --seeds {a3},{a1}"));
    alice.say(&"x".repeat(5000));
    alice.sees("! a text has at most");
    alice.say("Lunch?");
    for process in [&alice, &n1, &n2] {
        assert_eq!(process.sees("[seq="), "1] node_3: <alice> Lunch?");
    }

    drop(n3);
    n1.sees("node_2 leads");
    alice.sees(&a1);
    alice.say("Where?");
    assert_eq!(alice.sees("[seq="), "2] node_1: <alice> Where?");

    let (_, n3) = node(3, &a2);
    assert_eq!(n3.sees("[seq="), "2] node_1: <alice> Where?");
    n1.sees("node_3 leads");
    drop((n1, n2, n3, alice));
    let log =
        |id: u32| fs::read_to_string(folder.join(format!("data/total-order/{id}.jsonl"))).unwrap();
    assert_eq!(log(3), log(1));
    fs::remove_dir_all(&folder).unwrap();
}
