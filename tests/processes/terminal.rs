//! The client in a terminal, with a pseudo-terminal in place of the screen and the keyboard.

mod with_irc;

use std::fs::File;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::process::{Child, Command, ExitStatus};
use std::sync::Arc;
use std::thread::spawn;

use parking_lot::Mutex;
use rustix::fs::{Mode, OFlags, open};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{LocalModes, tcgetattr};

use crate::support::cluster::Cluster;
use crate::support::wire::RawClient;
use crate::support::{DEADLINE, program, wait_until, wait_within};

/// A user at a terminal.
pub(crate) struct Terminal {
    keyboard: File,
    side_of_client: OwnedFd,
    screen: Arc<Mutex<String>>,
    client: Child,
}

impl Terminal {
    /// Runs the client for `name`, and waits until it is in the room.
    fn open(address: SocketAddr, name: &str) -> Self {
        let mut terminal = Self::start(&address.to_string(), name, &[], "", true);
        terminal.shows("* you joined lobby");
        terminal
    }

    /// Runs the client with further `options`. The `password` may be empty.
    pub(crate) fn start(
        servers: &str,
        name: &str,
        options: &[&str],
        password: &str,
        is_plain: bool,
    ) -> Self {
        let master = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
        grantpt(&master).unwrap();
        unlockpt(&master).unwrap();
        let path = ptsname(&master, Vec::new()).unwrap();
        let side_of_client = open(path, OFlags::RDWR | OFlags::NOCTTY, Mode::empty()).unwrap();
        let mut command = program();
        command.args(["client", "--name", name, "--connect", servers]).args(options);
        command.env("TERM", "xterm").env("ROUNDTABLE_PASSWORD", password).env_remove("NO_COLOR");
        command.envs(is_plain.then_some(("NO_COLOR", "1")));
        let end = || side_of_client.try_clone().unwrap();
        let client = command.stdin(end()).stdout(end()).stderr(end()).spawn().unwrap();
        let keyboard = File::from(master);
        let screen = Arc::new(Mutex::new(String::new()));
        let (mut output, seen) = (keyboard.try_clone().unwrap(), Arc::clone(&screen));
        spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = output.read(&mut bytes) {
                *seen.lock() += &String::from_utf8_lossy(&bytes[..count]);
            }
        });
        Self { keyboard, side_of_client, screen, client }
    }

    pub(crate) fn types(&mut self, keys: &str) {
        self.keyboard.write_all(keys.as_bytes()).unwrap();
    }

    /// Waits until `text` is on the screen, and clears it.
    pub(crate) fn shows(&mut self, text: &str) -> String {
        let shown = || {
            let mut screen = self.screen.lock();
            screen.contains(text).then(|| std::mem::take(&mut *screen))
        };
        wait_within(DEADLINE, shown)
            .unwrap_or_else(|| panic!("no {text:?} on the screen: {:?}", self.screen.lock()))
    }

    pub(crate) fn wait_exit(&mut self) -> ExitStatus {
        wait_until("the client ends", || self.client.try_wait().unwrap())
    }

    fn echoes(&self) -> bool {
        tcgetattr(&self.side_of_client).unwrap().local_modes.contains(LocalModes::ECHO)
    }

    fn signal(&self, name: &str) {
        let pid = self.client.id().to_string();
        assert!(Command::new("kill").args(["-s", name, &pid]).status().unwrap().success());
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.client.kill();
        let _ = self.client.wait();
    }
}

fn hears(client: &mut RawClient, text: &str) {
    client.wait_for(text, |msg| msg.content.text() == text);
}

#[test]
fn no_key_stops_what_others_say_or_loses_what_was_typed() {
    let cluster = Cluster::start(1, &[]);
    let mut bob = RawClient::join(cluster.address(0), "bob");
    bob.join_room("lobby", 0);
    let mut alice = Terminal::open(cluster.address(0), "alice");
    // Esc, ctrl-r, ctrl-s.
    for (number, key) in ["\u{1b}", "\u{12}", "\u{13}"].into_iter().enumerate() {
        let text = format!("message {number}");
        alice.types(key);
        bob.chat_acked("lobby", &number.to_string(), &text);
        alice.shows(&text);
    }
    alice.types("half a line\u{3}");
    alice.shows("half a line");
    // Arrow-up brings back what ctrl-c took away.
    alice.types("\u{1b}[A, and the rest\r");
    hears(&mut bob, "half a line, and the rest");
    alice.keyboard.write_all(b"caf\xe9 ").unwrap();
    alice.shows("did not arrive as UTF-8");
    alice.types("e\r");
    hears(&mut bob, "cafe");
}

#[test]
fn pasted_lines_stay_one_message_and_tab_completes() {
    let cluster = Cluster::start(1, &[]);
    let mut bob = Terminal::open(cluster.address(0), "bob");
    let mut alice = Terminal::open(cluster.address(0), "alice");
    bob.shows("* alice joined lobby");
    alice.types("\u{1b}[200~fn main() {\n    run()\n}\n\u{1b}[201~\r");
    bob.shows("alice: fn main() {\r\n      │     run()\r\n      │ }\r\n");
    bob.types("al\tyes\r");
    let text = alice.shows("bob: alice: yes");
    assert!(text.contains('\u{7}'), "a bell for who is named");
    alice.types("/jo\tdev\r");
    alice.shows("* you joined dev");
    bob.types("still here?\r");
    alice.shows("* new messages in lobby: /join lobby shows them");
    alice.types("/join lobby\r");
    alice.shows("bob: still here?");
}

#[test]
fn a_client_that_is_told_to_end_leaves_the_terminal_as_it_was() {
    let cluster = Cluster::start(1, &[]);
    let mut bob = Terminal::open(cluster.address(0), "bob");
    for signal in ["TERM", "HUP"] {
        let mut alice = Terminal::open(cluster.address(0), "alice");
        bob.shows("* alice joined lobby");
        wait_until("it reads keys", || (!alice.echoes()).then_some(()));
        alice.signal(signal);
        assert_eq!(alice.wait_exit().code(), None, "ended by the signal");
        assert!(alice.echoes());
        bob.shows("* alice left lobby");
    }
}
