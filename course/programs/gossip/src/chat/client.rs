//! A line-based client. When its node stops answering, it moves to the next one.
//!
//! Each node has its own order, so a position means nothing at another node. After a move the client
//! reads everything again, and skips the posts that it has shown.

use std::collections::BTreeSet;
use std::io::{self, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crossbeam_channel::RecvTimeoutError;
use textbook::domain::names;
use textbook::error::{Error, Result};
use textbook_wire as wire;

use super::Frame;
use crate::Id;

/// The pause between two requests for new posts.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Chats until the input ends, or no node is left.
pub(super) fn run(name: &str, cluster: &[(String, SocketAddr)], first: Id) -> Result<()> {
    let lines = wire::start_keyboard(BufReader::new(io::stdin()))?;
    let (mut socket, mut after, mut shown) = (connect(cluster, first)?, 0, BTreeSet::new());
    let mut text = None;
    loop {
        let request = Frame::Chat { text: text.clone(), after };
        let Ok(Frame::Posts(posts)) = wire::call(&socket, &request) else {
            // The node may have passed it on, so a repeat could appear twice.
            if let Some(text) = text.take() {
                show(&format!("! this may be lost: {text}"))?;
            }
            (socket, after) = (connect(cluster, first)?, 0);
            continue;
        };
        (text, after) = (None, after + posts.len());
        for post in &posts {
            if shown.insert((post.origin, post.seq)) {
                show(&post.text)?;
            }
        }
        if posts.is_empty() {
            match lines.recv_timeout(POLL_INTERVAL).map(|line| format!("{name}: {line}")) {
                Ok(line) => match names::check_text(&line) {
                    Ok(()) => text = Some(line),
                    Err(error) => show(&format!("! {error}"))?,
                },
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        }
    }
}

/// Tries each node once. It must answer, because the system also accepts connections for a frozen process.
fn connect(cluster: &[(String, SocketAddr)], first: Id) -> Result<TcpStream> {
    for (id, address) in cluster[first..].iter().chain(&cluster[..first]) {
        if let Ok(socket) = wire::connect(*address)
            && let Ok(Frame::Posts(_)) = wire::call(&socket, &Frame::Chat { text: None, after: 0 })
        {
            show(&format!("* you are on {id}"))?;
            return Ok(socket);
        }
    }
    Err(Error::Io(io::Error::other("no node answers; is a server running?")))
}

fn show(line: &str) -> Result<()> {
    Ok(writeln!(io::stdout(), "{line}")?)
}
