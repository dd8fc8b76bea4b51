//! `/ws/trace`: the events of this server, for pages that show the cluster.
//!
//! Each text frame contains events, one per line, in the format of `--trace`. An empty frame shows that the server is alive.
//!
//! A page that sends a text frame also gets the server's [state](crate::trace::view), in lines `{"view":{…}}`. Other readers get only
//! events.
//!
//! Strangers must not read messages. So texts and the names of users and rooms are left out ([`for_strangers`]), unless only users of
//! this machine can reach the server, and there are no accounts: accounts may have private rooms.

use std::io::{self, ErrorKind};
use std::time::Duration;

use serde_json::json;

use super::REQUEST_TIMEOUT;
use crate::network::web_socket::Unwrapper;
use crate::network::{TCPConnection, web_socket};
use crate::trace::entry::Numbering;
use crate::trace::live::{Watch, for_strangers};
use crate::trace::view::VIEW_EVERY;

/// An empty frame is sent after this time without an event.
const QUIET: Duration = Duration::from_millis(500);
/// How long to wait for a message of the page after each frame.
const LISTEN: Duration = Duration::from_millis(1);
/// The close code if too many pages watch: the page may try again later.
const TRY_AGAIN: u16 = 1013;

/// Sends the events of `watch` until the page leaves, does not read for too long, or the server stops. `shows_all` says whether the page
/// may show texts and names.
pub(super) fn stream(
    conn: &TCPConnection,
    watch: Option<Watch>,
    shows_all: impl Fn() -> bool,
) -> io::Result<()> {
    let Some(watch) = watch else {
        let refusal = web_socket::close_frame(TRY_AGAIN, "too many pages watch this server");
        return conn.write_raw(&refusal, REQUEST_TIMEOUT);
    };
    conn.set_read_timeout(Some(LISTEN))?;
    let (mut numbering, mut input) = (Numbering::default(), Unwrapper::default());
    let (mut wants_views, mut last_view) = (false, None);
    loop {
        conn.end_turn();
        let Some(entries) = watch.next(if wants_views { VIEW_EVERY } else { QUIET }) else { break };
        let (mut lines, shows_all) = (String::new(), shows_all());
        for entry in entries {
            let event = numbering.event(entry);
            let event = if shows_all { event } else { for_strangers(event) };
            lines.push_str(&event.to_line());
            lines.push('\n');
        }
        if wants_views && let Some((made, view)) = watch.view_after(last_view) {
            last_view = Some(made);
            let view = if shows_all { view } else { view.without_names() };
            lines.push_str(&json!({ "view": view }).to_string());
            lines.push('\n');
        }
        let mut frame = Vec::new();
        web_socket::put(lines.as_bytes(), &mut frame);
        conn.write_raw(&frame, REQUEST_TIMEOUT)?;
        let Some(text) = listen(conn, &mut input)? else { break };
        wants_views |= !text.is_empty();
    }
    Ok(())
}

/// Answers the page's Ping and Close frames. Returns the lines that it has sent, or `None` if it has left.
fn listen(conn: &TCPConnection, input: &mut Unwrapper) -> io::Result<Option<Vec<u8>>> {
    let unwrap = |bytes: &[u8]| (!bytes.is_empty()).then(|| (input.unwrap(bytes), bytes.len()));
    let lines = match conn.receive_raw(unwrap) {
        Err(error) if error.kind() == ErrorKind::TimedOut => Some(Vec::new()),
        received => received?,
    };
    let answers = [&input.take_pongs()[..], input.goodbye().unwrap_or_default()].concat();
    if !answers.is_empty() {
        conn.write_raw(&answers, REQUEST_TIMEOUT)?;
    }
    Ok(lines.filter(|_| input.goodbye().is_none()))
}
