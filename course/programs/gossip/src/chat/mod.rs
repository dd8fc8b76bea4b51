//! A chat on Plumtree, without a leader or a disk: its frames and its command line.

mod client;
mod server;

use std::net::TcpListener;
use std::process::ExitCode;
use std::thread;

use serde::{Deserialize, Serialize};
use textbook::domain::names;
use textbook::error::{Error, Result};

use crate::{Id, Message, Post};

const CLUSTER: &str = "n1=127.0.0.1:7501,n2=127.0.0.1:7502,n3=127.0.0.1:7503";
const USAGE: &str = "\
usage: textbook-gossip server ID [--cluster SERVERS]
       textbook-gossip client NAME [--cluster SERVERS] [--server ID]

  --cluster ID=IP:PORT,...  all nodes (default: n1 to n3 at 127.0.0.1:7501 to 7503)
  --server ID               the node that a client tries first

RUST_LOG=debug also shows each GOSSIP, PRUNE and GRAFT.";

/// What travels on a connection.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum Frame {
    /// A message of a neighbour, whose number is its index in the sorted cluster. It gets no answer.
    Peer { from: Id, message: Message },
    /// A client writes `text`, if there is one, and asks what this node has delivered since `after`.
    Chat { text: Option<String>, after: usize },
    /// The answer.
    Posts(Vec<Post>),
    /// The frame is refused, and the connection ends.
    Error(String),
}

/// Runs `server ID` or `client NAME`.
pub fn main(args: &[String]) -> ExitCode {
    textbook::threads::exit_on_panic();
    textbook::cli::start_log();
    if args.iter().any(|arg| arg == "--help" || arg == "-h") {
        println!("{USAGE}");
    } else if let Err(error) = run(&args.iter().map(String::as_str).collect::<Vec<_>>()) {
        eprintln!("textbook-gossip: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn run(args: &[&str]) -> Result<()> {
    let [role @ ("server" | "client"), name, ref options @ ..] = *args else {
        return Err(misuse("expected `server ID` or `client NAME`"));
    };
    names::check_name(name)?;
    let (mut cluster, mut node) = (CLUSTER, (role == "server").then_some(name));
    for option in options.chunks(2) {
        match (role, option) {
            (_, ["--cluster", list]) => cluster = list,
            ("client", ["--server", id]) => node = Some(id),
            _ => return Err(misuse(&format!("`{}` is no option with a value", option.join(" ")))),
        }
    }
    let cluster = Vec::from_iter(textbook_wire::parse_cluster(cluster).map_err(|it| misuse(&it))?);
    let node = node.unwrap_or(&cluster[0].0);
    let Some(id) = cluster.iter().position(|(other, _)| other == node) else {
        return Err(misuse(&format!("{node} is not in --cluster")));
    };
    if role == "client" {
        return client::run(name, &cluster, id);
    }
    let address = cluster[id].1;
    let listener = TcpListener::bind(address)
        .map_err(|error| Error::Invalid(format!("cannot listen on {address}: {error}")))?;
    server::start(id, &cluster, listener)?;
    loop {
        thread::park();
    }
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
            ("server n4", "n4 is not in --cluster"),
            ("server n1 --server n2", "`--server n2` is no option"),
            ("client alice --cluster n1", "expected ID=IP:PORT"),
        ] {
            let error = run(&line.split(' ').collect::<Vec<_>>()).unwrap_err();
            assert!(error.to_string().starts_with(reason), "{error}");
        }
    }
}
