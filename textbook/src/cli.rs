//! The command line.

use std::io::{self, BufRead, IsTerminal, Write};
use std::process::ExitCode;
use std::str::FromStr;
use std::time::UNIX_EPOCH;
use std::{env, thread};

use log::warn;

use crate::client::{ChatClient, ClientConfig, console};
use crate::error::{Error, Result};
use crate::server::{ServerConfig, ServerNode};
use crate::threads;

const USAGE: &str = "\
usage: textbook server ID [OPTIONS]
       textbook client NAME [OPTIONS]

options of both:
  --ip ADDRESS           this machine's IPv4 address in a local network (default: 127.0.0.1)
  --discovery-port PORT  the first of the 8 UDP ports for discovery (default: 5100)
options of a server:
  --port PORT            the TCP port (default: any free one)
  --public-port PORT     the TCP port to announce instead: tests and graders put a proxy there
  --delay ID:SECONDS     delay the chat messages on the link from that server, by at most 255 s
options of a client:
  --room ROOM            the first room (default: lobby)
  --server IP:PORT       the first server, such as 127.0.0.1:7101 (default: the room's host)

Type quit to stop a server, and /quit to stop a client. Ctrl-d stops either.
In a script or with &, start a server with </dev/null. It then runs until it is killed.
RUST_LOG=debug also shows each probe of an election and each delivery.";

#[derive(Debug)]
enum Command {
    Server(ServerConfig),
    Client(ClientConfig),
    Help,
}

/// Runs the program.
pub fn main() -> ExitCode {
    threads::exit_on_panic();
    start_log();
    let args: Vec<_> = env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    match parse(&args).and_then(run) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("textbook: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run(command: Command) -> Result<()> {
    match command {
        Command::Server(config) => serve(config),
        Command::Client(config) => console::run(ChatClient::new(config)?),
        Command::Help => Ok(writeln!(io::stdout(), "{USAGE}")?),
    }
}

/// A server's `main` thread: starts the node, and stops it again.
///
/// * Waits for: the line `quit`.
/// * Locks: the node, while it starts the other threads and while it signals the stop.
/// * Ends: when it has joined all other threads. Without a `quit`, it never ends.
fn serve(config: ServerConfig) -> Result<()> {
    let node = ServerNode::start(config)?;
    wait_for_quit();
    node.stop()
}

fn wait_for_quit() {
    for line in io::stdin().lock().split(b'\n').map_while(io::Result::ok) {
        match line.trim_ascii() {
            b"quit" | b"/quit" => return,
            b"" => {}
            _ => warn!("a server knows only one command: quit"),
        }
    }
    // A terminal's input ends with ctrl-d, which means `quit`. The end of a file or a pipe does not.
    // The process would end with its main thread, so that thread then waits for ever.
    while !io::stdin().is_terminal() {
        thread::park();
    }
}

/// Each line of the log has the time of day in UTC and names its thread, so that you can watch the
/// threads take turns.
pub fn start_log() {
    env_logger::Builder::from_env(env_logger::Env::default().default_filter_or("info"))
        .format(|out, record| {
            let thread = thread::current();
            let name = thread.name().unwrap_or_default();
            let now = UNIX_EPOCH.elapsed().unwrap_or_default();
            let (s, ms) = (now.as_secs(), now.subsec_millis());
            write!(out, "{:02}:{:02}:{:02}.{ms:03} ", s / 3600 % 24, s / 60 % 60, s % 60)?;
            writeln!(out, "{:<5} {name:<17} {}", record.level(), record.args())
        })
        .init();
}

fn parse(args: &[String]) -> Result<Command> {
    if args.iter().any(|arg| arg == "--help" || arg == "-h") {
        return Ok(Command::Help);
    }
    let (mut command, options) = match args {
        [_, name, ..] if name.starts_with("--") => {
            return Err(misuse("the ID or NAME comes first"));
        }
        [role, id, rest @ ..] if role == "server" => (Command::Server(ServerConfig::new(id)), rest),
        [role, id, rest @ ..] if role == "client" => (Command::Client(ClientConfig::new(id)), rest),
        _ => return Err(misuse("expected `server ID` or `client NAME`")),
    };
    for option in options.chunks(2) {
        match (&mut command, option[0].as_str()) {
            (Command::Server(server), "--ip") => server.ip = value(option)?,
            (Command::Server(server), "--discovery-port") => {
                server.discovery_port = value(option)?;
            }
            (Command::Server(server), "--port") => server.port = value(option)?,
            (Command::Server(server), "--public-port") => {
                server.public_port = Some(value(option)?);
            }
            (Command::Server(server), "--delay") => server.slow_link = Some(value(option)?),
            (Command::Client(client), "--ip") => client.ip = value(option)?,
            (Command::Client(client), "--discovery-port") => client.discovery_port = value(option)?,
            (Command::Client(client), "--room") => client.room_id = value(option)?,
            (Command::Client(client), "--server") => client.server = Some(value(option)?),
            (_, unknown) => return Err(misuse(&format!("unknown option {unknown}"))),
        }
    }
    Ok(command)
}

/// The value of an option such as `["--port", "7101"]`, in the type that the caller needs.
fn value<T: FromStr>(option: &[String]) -> Result<T> {
    let value = option.get(1).and_then(|text| text.parse().ok());
    value.ok_or_else(|| misuse(&format!("`{}` needs a valid value", option.join(" "))))
}

fn misuse(reason: &str) -> Error {
    Error::Invalid(format!("{reason}\n\n{USAGE}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<Command> {
        parse(&line.split_whitespace().map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn both_programs_stay_on_loopback_by_default() {
        let Ok(Command::Server(server)) = parse_line("server n1 --port 7101") else { panic!() };
        let Ok(Command::Client(client)) = parse_line("client alice") else { panic!() };
        assert!(server.ip.is_loopback() && client.ip.is_loopback());
        assert_eq!((server.port, client.room_id.as_str()), (7101, "lobby"));
    }

    #[test]
    fn a_mistake_is_named() {
        for (line, reason) in [
            ("", "expected `server ID`"),
            ("server --port 1", "the ID or NAME comes first"),
            ("server n1 --port", "`--port` needs a valid value"),
            ("server n1 --port 70000", "`--port 70000` needs a valid value"),
            ("server n1 --delay n3", "`--delay n3` needs a valid value"),
            ("server n1 --room a", "unknown option --room"),
        ] {
            assert!(parse_line(line).unwrap_err().to_string().starts_with(reason), "{line}");
        }
    }
}
