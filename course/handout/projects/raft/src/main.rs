//! Your server. `README.md` has the tasks. Add as many modules as you like.

#![allow(dead_code, reason = "the early stages use only some of the messages and options")]

mod message;
mod simulate;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::{env, io, panic, process};

const USAGE: &str = "usage: raft server ID --port PORT --cluster ID=IP:PORT,... --data FOLDER [--keep COUNT]
       raft simulate";

#[derive(Clone, Debug)]
struct Config {
    id: String,
    /// Listen for TCP connections on this port of 127.0.0.1.
    port: u16,
    /// The other servers, without this one.
    peers: BTreeMap<String, SocketAddr>,
    /// This server's folder. It may not exist yet.
    data: PathBuf,
    /// Only stage 7 sets it.
    keep: Option<usize>,
}

/// Runs the server until the process is killed.
fn serve(config: Config) -> io::Result<()> {
    todo!("stage 0: accept connections on port {}", config.port)
}

/// Makes your Raft for the simulator.
fn start_core(start: simulate::Start) -> Box<dyn simulate::Core> {
    todo!("stage 5: make the core of {}", start.id)
}

fn main() -> io::Result<()> {
    env_logger::Builder::from_env(env_logger::Env::default().default_filter_or("info")).init();
    // A panic would otherwise end only its own thread, and leave a server that is half alive.
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        report(panic);
        process::exit(101);
    }));
    if env::args().skip(1).eq(["simulate"]) {
        return simulate::run(start_core);
    }
    let Some(config) = parse(env::args().skip(1)) else {
        eprintln!("{USAGE}");
        process::exit(2);
    };
    serve(config)
}

fn parse(mut args: impl Iterator<Item = String>) -> Option<Config> {
    args.next().filter(|role| role == "server")?;
    let (id, mut port, mut peers, mut data) = (args.next()?, None, BTreeMap::new(), None);
    let mut keep = None;
    while let Some(option) = args.next() {
        let value = args.next()?;
        match option.as_str() {
            "--port" => port = value.parse().ok(),
            "--data" => data = Some(value.into()),
            "--keep" => keep = Some(value.parse().ok()?),
            "--cluster" => {
                for server in value.split(',') {
                    let (id, address) = server.split_once('=')?;
                    peers.insert(id.to_string(), address.parse().ok()?);
                }
            }
            _ => return None,
        }
    }
    peers.remove(&id)?;
    Some(Config { id, port: port?, peers, data: data?, keep })
}
