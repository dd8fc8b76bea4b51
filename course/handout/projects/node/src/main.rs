//! Your server. `README.md` has the tasks. Add as many modules as you like.

#![allow(dead_code, reason = "the early stages use only some of the messages and options")]

mod message;

use std::{env, io, panic, process};

const USAGE: &str = "usage: node server ID --port PORT [--public-port PORT] [--discovery-port PORT]";

#[derive(Clone, Debug)]
struct Config {
    id: String,
    /// Listen for TCP connections on this port of 127.0.0.1.
    port: u16,
    /// Announce this port to other servers.
    public_port: u16,
    /// The first of the eight UDP ports.
    discovery_port: u16,
}

/// Runs the server until the process is killed.
fn serve(config: Config) -> io::Result<()> {
    todo!("stage 1: accept connections on port {}", config.port)
}

fn main() -> io::Result<()> {
    env_logger::Builder::from_env(env_logger::Env::default().default_filter_or("info")).init();
    // A panic would otherwise end only its own thread, and leave a server that is half alive.
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        report(panic);
        process::exit(101);
    }));
    let Some(config) = parse(env::args().skip(1)) else {
        eprintln!("{USAGE}");
        process::exit(2);
    };
    serve(config)
}

fn parse(mut args: impl Iterator<Item = String>) -> Option<Config> {
    args.next().filter(|role| role == "server")?;
    let (id, mut port, mut public_port, mut discovery_port) = (args.next()?, None, None, 5100);
    while let Some(option) = args.next() {
        let value = args.next()?.parse().ok()?;
        match option.as_str() {
            "--port" => port = Some(value),
            "--public-port" => public_port = Some(value),
            "--discovery-port" => discovery_port = value,
            _ => return None,
        }
    }
    Some(Config { id, port: port?, public_port: public_port.or(port)?, discovery_port })
}
