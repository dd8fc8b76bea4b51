//! Tells the mistakes of threads apart, after a scenario has failed.
//!
//! From outside they look alike: the server is silent. So the grader removes the possible causes
//! one by one, and sees after which of them the server answers again.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use super::{Protocol, Run, frame};

const PING_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) fn diagnose<M: Protocol>(run: &Run<M>) -> Option<String> {
    let mut servers = run.servers.borrow_mut();
    if let Some((id, panic)) = servers.iter().find_map(|(id, server)| Some((id, server.panic()?))) {
        if panic.contains("not yet implemented") {
            return Some(format!("{id} has reached a todo!(): {panic}"));
        }
        if !run.has_started.get() {
            return Some(format!("{id} has panicked: {panic}"));
        }
        return Some(format!(
            "A thread of {id} has panicked: {panic}\nIf that is a reader that dies with its \
             client: a failed read or write is the normal end of a connection."
        ));
    }
    for (id, server) in servers.iter_mut() {
        if server.has_ended() {
            let output = server.last_output();
            return (!output.is_empty()).then(|| format!("{id} last printed:\n{output}"));
        }
    }
    run.has_started.get().then_some(())?;
    let answers = |id: &str| ping::<M>(run.ports.of(id)).is_ok();
    let id = servers.iter_mut().find_map(|(id, server)| {
        (!server.is_paused && server.check(id).is_ok() && !answers(id)).then_some(id)
    })?;

    let actors = run.actors.borrow();
    if let Some(stalled) = actors.iter().find(|actor| !actor.is_reading()) {
        actors.iter().for_each(|actor| actor.set_reading(true));
        if answers(id) {
            return Some(format!(
                "{id} answered nobody until {} read again. Look for a lock held across a blocking \
                 write, or for one thread that writes to everybody without a timeout.",
                stalled.name
            ));
        }
    }
    actors.iter().for_each(|actor| actor.close());
    run.links.close();
    Some(if answers(id) {
        format!(
            "{id} answered nobody until its other connections were closed. Look for a blocking \
             read in the accept thread, or under the lock."
        )
    } else if run.trace.sent(|arrow, _| Some(arrow.from == *id)).contains(&true) {
        format!(
            "{id} runs, but answers nobody, even with all other connections closed. Look for a \
             deadlock: a lock taken twice, two locks taken in different orders, or a wait for a \
             channel under the lock."
        )
    } else {
        format!("{id} has never sent anything. If the code for that exists, look for a deadlock.")
    })
}

fn ping<M: Protocol>(address: SocketAddr) -> io::Result<()> {
    let mut socket = TcpStream::connect_timeout(&address, PING_TIMEOUT)?;
    socket.set_read_timeout(Some(PING_TIMEOUT))?;
    M::ping().iter().try_for_each(|message| socket.write_all(&frame::encode(message)))?;
    socket.read_exact(&mut [0])
}
