//! The command line.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::process::ExitCode;
use std::{env, thread};

use textbook::domain::names;
use textbook::error::{Error, Result};

use crate::{Id, client, server};

const USAGE: &str = "\
usage: textbook-total-order server ID [OPTIONS]
       textbook-total-order client NAME [--seeds ADDRESSES]

  ID                 a number from 1 to 100; the highest wins an election
  --seeds ADDRESSES  nodes to ask, with commas (default: 127.0.0.1 at the ports 7401, 7402, 7403)
  --listen ADDRESS   where others reach this node (default: 127.0.0.1 at the port 7400 + ID)
  --log FILE         its log (default: data/total-order/ID.jsonl)

RUST_LOG=debug also shows each message between the nodes.";

/// Runs the program.
pub fn main() -> ExitCode {
    textbook::threads::exit_on_panic();
    textbook::cli::start_log();
    let args: Vec<_> = env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    if args.iter().any(|arg| arg == "--help" || arg == "-h") {
        println!("{USAGE}");
    } else if let Err(error) = run(&args.iter().map(String::as_str).collect::<Vec<_>>()) {
        eprintln!("textbook-total-order: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn run(args: &[&str]) -> Result<()> {
    let [role @ ("server" | "client"), name, ref options @ ..] = *args else {
        return Err(misuse("expected `server ID` or `client NAME`"));
    };
    let (mut seeds, mut listen, mut log) = (Vec::from([1, 2, 3].map(default_address)), None, None);
    for option in options.chunks(2) {
        match (role, option) {
            (_, ["--seeds", list]) => {
                seeds = list.split(',').map(address).collect::<Result<_>>()?;
            }
            ("server", ["--listen", text]) => listen = Some(address(text)?),
            ("server", ["--log", path]) => log = Some(PathBuf::from(path)),
            _ => return Err(misuse(&format!("`{}` is no option with a value", option.join(" ")))),
        }
    }
    if role == "client" {
        names::check_name(name)?;
        return client::run(name, &seeds);
    }
    let Ok(id @ 1..=100) = name.trim_start_matches('n').parse() else {
        return Err(misuse("the ID is a number from 1 to 100"));
    };
    let log = log.unwrap_or_else(|| format!("data/total-order/{id}.jsonl").into());
    server::start(id, listen.unwrap_or(default_address(id)), seeds, &log)?;
    loop {
        thread::park();
    }
}

fn default_address(id: Id) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 7400 + id as u16))
}

fn address(text: &str) -> Result<SocketAddr> {
    let all = text.trim().to_socket_addrs().into_iter().flatten();
    let best = all.filter(|addr| !addr.ip().is_unspecified()).min_by_key(SocketAddr::is_ipv6);
    best.ok_or_else(|| misuse(&format!("`{text}` is no address and port that others can reach")))
}

fn misuse(reason: &str) -> Error {
    Error::Invalid(format!("{reason}\n\n{USAGE}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_named() {
        for (line, reason) in [
            ("server", "expected `server ID`"),
            ("server 0", "the ID is a number"),
            ("server 1 --listen 0.0.0.0:1", "`0.0.0.0:1` is no address"),
            ("client alice --log x", "`--log x` is no option"),
        ] {
            let error = run(&line.split(' ').collect::<Vec<_>>()).unwrap_err();
            assert!(error.to_string().starts_with(reason), "{error}");
        }
    }
}
