//! A terminal client and IRC clients share edits, reactions, replies, names and rooms.

mod files;
mod messages;
mod people;

use crate::accounts::done;
use crate::irc::IrcClient;
use crate::support::cluster::Cluster;
use crate::support::wire::RawClient;
use crate::support::{run, wait_until};
use crate::terminal::Terminal;

const PASSWORD: &str = "open sesame";

/// A cluster with an account for each of `names`.
fn cluster_with(servers: usize, names: &[&str]) -> Cluster {
    let cluster = Cluster::start(servers, &["--design", "raft"]);
    for name in names {
        done(&cluster, 0, &["add", name], PASSWORD);
    }
    cluster
}

fn terminal(cluster: &Cluster, name: &str) -> Terminal {
    let mut terminal = Terminal::start(&cluster.connect_list(0), name, &[], PASSWORD, true);
    terminal.shows("* you joined lobby");
    terminal
}

/// An IRC client in the lobby, at the last server.
fn irc(cluster: &Cluster, name: &str, capabilities: &str) -> IrcClient {
    let mut client = IrcClient::connect(cluster.address(cluster.servers.len() - 1), name);
    client.ask(&format!("CAP REQ :sasl {capabilities}"));
    assert!(client.log_in(PASSWORD).contains(" 903 "));
    client.ask(&format!("NICK {name}\r\nUSER u 0 * :Some Name\r\nCAP END\r\nJOIN #lobby"));
    client
}

/// The value of the tag `name` in `line`.
fn tag<'a>(line: &'a str, name: &str) -> &'a str {
    let mut tags = line[1..].split(' ').next().unwrap().split(';');
    tags.find_map(|tag| tag.strip_prefix(name)?.strip_prefix('='))
        .unwrap_or_else(|| panic!("{line}"))
}
