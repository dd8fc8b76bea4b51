//! The command line.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Write};
use std::net::Ipv4Addr;
use std::process::ExitCode;
use std::str::FromStr;
use std::{env, thread};

use textbook::domain::names;
use textbook::error::{Error, Result};
use textbook_wire::{self as wire, Addresses};

use crate::client::Client;
use crate::server::{self, Config};

const CLUSTER: &str = "n1=127.0.0.1:7301,n2=127.0.0.1:7302,n3=127.0.0.1:7303";
const USAGE: &str = "\
usage: textbook-raft server ID [OPTIONS]
       textbook-raft client NAME [--cluster SERVERS]

  --cluster ID=IP:PORT,...  all servers (default: n1 to n3 at 127.0.0.1:7301 to 7303)
  --port PORT               listen on this port of 127.0.0.1 instead, behind a proxy
  --data FOLDER             where the log is (default: data/textbook-raft/ID)
  --keep COUNT              keep only the latest 1 to 32 messages, and compact the log
  --ntp HOST:PORT,...       time servers, tried in this order (default: none)
  --clock-skew SECONDS      start with a clock that is wrong, by at most 32767 s

A client also knows /status and /quit.
RUST_LOG=debug also shows each vote, entry and commit of a server.";

enum Command {
    Server(Config),
    Client(String, Addresses),
    Help,
}

pub(crate) fn main() -> ExitCode {
    textbook::threads::exit_on_panic();
    textbook::cli::start_log();
    let args: Vec<_> = env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    let Err(error) = parse(&args).and_then(run) else { return ExitCode::SUCCESS };
    eprintln!("textbook-raft: {error}");
    ExitCode::FAILURE
}

fn run(command: Command) -> Result<()> {
    match command {
        Command::Server(config) => {
            server::start(config)?;
            loop {
                thread::park();
            }
        }
        Command::Client(name, servers) => {
            Client::new(&name, servers, io::stdout()).run(BufReader::new(io::stdin()))
        }
        Command::Help => Ok(writeln!(io::stdout(), "{USAGE}")?),
    }
}

fn parse(args: &[String]) -> Result<Command> {
    if args.iter().any(|arg| arg == "--help" || arg == "-h") {
        return Ok(Command::Help);
    }
    let ([[role, id], pairs @ ..], []) = args.as_chunks() else {
        return Err(misuse("expected `server ID` or `client NAME`, and a value for each option"));
    };
    names::check_name(id)?;
    let mut options: BTreeMap<_, _> =
        pairs.iter().map(|[name, text]| (name.as_str(), text.as_str())).collect();
    let cluster = options.remove("--cluster").unwrap_or(CLUSTER);
    let mut servers = wire::parse_cluster(cluster).map_err(|reason| misuse(&reason))?;
    let command = match role.as_str() {
        "client" => Command::Client(id.clone(), servers),
        "server" => {
            let public =
                servers.remove(id).ok_or_else(|| misuse(&format!("{id} is not in --cluster")))?;
            let port = options.remove("--port").map(value).transpose()?;
            let time_servers = options.remove("--ntp").unwrap_or_default().split_terminator(',');
            Command::Server(Config {
                id: id.clone(),
                address: port.map_or(public, |port| (Ipv4Addr::LOCALHOST, port).into()),
                peers: servers,
                data: options
                    .remove("--data")
                    .unwrap_or(&format!("data/textbook-raft/{id}"))
                    .into(),
                keep: options.remove("--keep").map(keep).transpose()?,
                time_servers: time_servers.map(String::from).collect(),
                clock_skew_seconds: value(options.remove("--clock-skew").unwrap_or("0"))?,
            })
        }
        _ => return Err(misuse("expected `server ID` or `client NAME`")),
    };
    options.keys().next().map_or(Ok(command), |name| Err(misuse(&format!("unknown option {name}"))))
}

fn value<T: FromStr>(text: &str) -> Result<T> {
    text.parse().map_err(|_| misuse(&format!("`{text}` is not a valid value")))
}

/// A snapshot with more of the longest texts would not fit a frame.
fn keep(text: &str) -> Result<usize> {
    let count = text.parse().ok().filter(|count| (1..=32).contains(count));
    count.ok_or_else(|| misuse("--keep takes a number from 1 to 32"))
}

fn misuse(reason: &str) -> Error {
    Error::Invalid(format!("{reason}\n\n{USAGE}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<Command> {
        parse(&line.split(' ').map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn a_server_stays_on_loopback_by_default() {
        let Ok(Command::Server(config)) = parse_line("server n2") else { panic!() };
        assert_eq!(config.address.to_string(), "127.0.0.1:7302");
        assert!(config.peers.keys().eq(["n1", "n3"]) && config.time_servers.is_empty());
    }

    #[test]
    fn each_mistake_is_named() {
        for (line, reason) in [
            ("server n4", "n4 is not in --cluster"),
            ("server n1 --port", "a value for each option"),
            ("server n1 --port 70000", "`70000` is not"),
            ("server n1 --keep 0", "from 1 to 32"),
            ("client alice --data x", "unknown option --data"),
            ("client alice --cluster a=127.0.0.1:1,a=127.0.0.1:2", "twice"),
        ] {
            assert!(parse_line(line).err().unwrap().to_string().contains(reason), "{line}");
        }
    }
}
