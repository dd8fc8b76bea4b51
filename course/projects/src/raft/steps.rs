//! The steps that the grader takes as a client of a Raft cluster.

use std::time::{Duration, Instant};

use super::message::{Body, Message, Post};
use super::{Actor, Run};
pub(super) use crate::checks::FIVE;
use crate::harness::{Outcome, require};

pub(super) const THREE: [&str; 3] = ["n1", "n2", "n3"];
/// Their order as text is not that of their numbers, and neither is their order in the list.
pub(super) const UNSORTED: [&str; 3] = ["n9", "n10", "n1"];
/// How long a writer waits for one server.
const POST_TIMEOUT: Duration = Duration::from_secs(2);

/// Starts some servers of a cluster, each with the data that it had.
pub(super) fn start(run: &Run, ids: &[&str], cluster: &[&str]) -> Outcome {
    let addresses = addresses(run, cluster)?;
    ids.iter().try_for_each(|id| start_with(run, id, addresses.clone()))
}

pub(super) fn addresses(run: &Run, ids: &[&str]) -> Outcome<String> {
    let each = ids.iter().map(|id| Ok(format!("{id}={}", run.proxy(id)?)));
    Ok(each.collect::<Outcome<Vec<_>>>()?.join(","))
}

pub(super) fn start_with(run: &Run, id: &str, addresses: String) -> Outcome {
    run.trace.observer.lock().size = addresses.split(',').count();
    let data = run.folder.join(id).display().to_string();
    let mut options = vec![("--cluster", addresses), ("--data", data)];
    options.extend(run.trace.observer.lock().keep.map(|keep| ("--keep", keep.to_string())));
    run.start(id, &options)
}

pub(super) fn restart(run: &Run, ids: &[&str], cluster: &[&str]) -> Outcome {
    ids.iter().for_each(|id| run.kill(id));
    start(run, ids, cluster)
}

/// Restarts n1 after a pause in which even a late save ends. What is lost then was never saved.
pub(super) fn restart_at_rest(run: &Run) -> Outcome {
    run.idle(300)?;
    restart(run, &["n1"], &THREE)
}

pub(super) fn without<'a>(ids: &[&'a str], gone: &str) -> Vec<&'a str> {
    ids.iter().copied().filter(|id| *id != gone).collect()
}

/// Sends one message on a new connection.
pub(super) fn send(run: &Run, name: &str, server: &str, body: Body) -> Outcome<Actor> {
    run.connect(name, server).inspect(|actor| actor.send(&Message { from: name.into(), body }))
}

pub(super) fn call(run: &Run, server: &str, body: Body) -> Outcome<Body> {
    let client = send(run, "viewer", server, body)?;
    let answer =
        run.wait(&format!("{server} does not answer the viewer."), || client.take(|_| true))?;
    client.close();
    Ok(answer.body)
}

/// A server's term and leader.
pub(super) fn status(run: &Run, server: &str) -> Outcome<(u64, Option<String>)> {
    match call(run, server, Body::GetStatus)? {
        Body::Status { term, leader } => Ok((term, leader)),
        _ => Err(format!("{server} does not answer GET_STATUS with STATUS.")),
    }
}

/// Waits until these servers agree on a term, and on one of them as its leader.
pub(super) fn leader<'a>(run: &Run, ids: &[&'a str]) -> Outcome<&'a str> {
    run.eventually(|| {
        let views = ids.iter().map(|id| status(run, id)).collect::<Outcome<Vec<_>>>()?;
        let is_agreed = |id: &&&str| {
            views.iter().all(|view| view.0 == views[0].0 && view.1.as_deref() == Some(id))
        };
        ids.iter().find(is_agreed).copied().ok_or_else(|| {
            let each = ids.iter().zip(&views).map(|(id, (term, leader))| {
                format!("{id} names {} in term {term}", leader.as_deref().unwrap_or("nobody"))
            });
            let each = each.collect::<Vec<_>>().join(", ");
            format!("The servers do not agree on one of them as leader: {each}.")
        })
    })
}

/// Waits until a client's first message is confirmed as the first of the chat.
pub(super) fn confirms(run: &Run, client: &Actor, rule: &str) -> Outcome {
    let complaint = format!("{} does not get POSTED #1 at position 1. {rule}", client.name);
    let answer = run.wait(&complaint, || client.take(|_| true))?;
    if matches!(answer.body, Body::Posted { seq: 1, position } if position != 1) {
        run.cite("2.8");
    }
    require(answer.body == Body::Posted { seq: 1, position: 1 }, complaint)
}

/// The chat as one server has it, and the number of forgotten messages before it.
pub(super) fn kept(run: &Run, server: &str) -> Outcome<(usize, Vec<Post>)> {
    let (mut forgotten, mut chat) = (0, Vec::new());
    while forgotten + chat.len() < 1000 {
        let after = forgotten + chat.len();
        match call(run, server, Body::Read { after })? {
            Body::Messages { posts } if posts.is_empty() => return Ok((forgotten, chat)),
            Body::Messages { posts } => chat.extend(posts),
            Body::Forgotten { up_to } if up_to > after => (forgotten, chat) = (up_to, Vec::new()),
            Body::Forgotten { .. } => {
                run.cite("7.1");
                return Err(format!(
                    "{server} answers FORGOTTEN, and `up_to` is not above `after`."
                ));
            }
            _ => {
                run.cite("2.10");
                return Err(format!("{server} does not answer READ with MESSAGES."));
            }
        }
    }
    run.cite("2.10");
    Err(format!("The chat of {server} has no end. Does READ skip the first `after` messages?"))
}

fn chat(run: &Run, server: &str) -> Outcome<Vec<Post>> {
    kept(run, server).map(|(_, chat)| chat)
}

pub(super) fn texts(run: &Run, server: &str) -> Outcome<Vec<String>> {
    Ok(chat(run, server)?.into_iter().map(|post| post.text).collect())
}

/// Waits for as many texts as expected, and compares them. `rule` is said if they differ.
pub(super) fn shows(run: &Run, server: &str, expected: &[&str], rule: &str) -> Outcome {
    run.eventually(|| {
        let texts = texts(run, server)?;
        let complaint = format!("{server} shows {texts:?}, not {expected:?}. {rule}");
        require(texts.len() >= expected.len(), &complaint)?;
        Ok(require(texts == expected, complaint))
    })?
}

/// A client that repeats each message until it is confirmed.
#[derive(Default)]
pub(super) struct Writer {
    name: &'static str,
    /// The text and the position of each confirmed message. The first has the number 1.
    pub(super) confirmed: Vec<(String, usize)>,
    attempt: Option<(Actor, Instant)>,
    failures: usize,
}

impl Writer {
    pub(super) fn new(name: &'static str) -> Writer {
        Writer { name, ..Writer::default() }
    }

    pub(super) fn post(&mut self, run: &Run, servers: &[&str], text: &str) -> Outcome<usize> {
        run.eventually(|| self.poll(run, servers, text))
    }

    /// Takes the next step without waiting. It is an error until the message is confirmed.
    pub(super) fn poll(&mut self, run: &Run, servers: &[&str], text: &str) -> Outcome<usize> {
        let seq = self.confirmed.len() as u64 + 1;
        let waiting = Err(format!("None of {servers:?} confirms {}'s POST #{seq}.", self.name));
        if let Some((actor, since)) = &self.attempt {
            let answer = actor.take(|_| true).map(|message| message.body);
            if answer.is_none() && !actor.is_closed() && since.elapsed() < POST_TIMEOUT {
                return waiting;
            }
            actor.close();
            self.attempt = None;
            if let Some(Body::Posted { seq: answered, position }) = answer
                && answered == seq
            {
                self.confirmed.push((text.into(), position));
                return Ok(position);
            }
            self.failures += 1;
        }
        let (server, post) =
            (servers[self.failures % servers.len()], Body::Post { seq, text: text.into() });
        self.attempt = Some((send(run, self.name, server, post)?, Instant::now()));
        waiting
    }
}

/// Waits until the servers show one chat, with each confirmed message at its position.
pub(super) fn agree(run: &Run, ids: &[&str], writers: &[Writer]) -> Outcome<Vec<Post>> {
    run.eventually(|| {
        let chats = ids.iter().map(|id| chat(run, id)).collect::<Outcome<Vec<_>>>()?;
        for (id, chat) in ids.iter().zip(&chats) {
            for Writer { name, confirmed, .. } in writers {
                for (seq, (text, position)) in (1..).zip(confirmed) {
                    let found = chat.get(position.wrapping_sub(1)).map(|post| (&*post.client, post.seq, &post.text));
                    let there = found.map_or("nothing".into(), |(name, seq, text)| format!("{name}'s #{seq} '{text:.20}'"));
                    let complaint = format!("{name}'s #{seq} was confirmed at position {position}, where {id} has {there}.");
                    require(found == Some((name, seq, text)), complaint)?;
                }
            }
            compare((ids[0], &chats[0]), (id, chat))?;
        }
        Ok(chats[0].clone())
    })
}

/// Names the first field in which two messages differ.
pub(super) fn difference(one: &Post, other: &Post) -> Option<String> {
    let (one, other) = (serde_json::json!(one), serde_json::json!(other));
    let field = ["client", "seq", "text", "time"].into_iter().find(|key| one[key] != other[key])?;
    let (one, other) = (one[field].to_string(), other[field].to_string());
    Some(format!("`{field}` is {one:.40}, against {other:.40}"))
}

/// Names the first position and field in which two servers' chats differ.
fn compare((one, first): (&str, &[Post]), (other, second): (&str, &[Post])) -> Outcome {
    for (position, (own, theirs)) in (1..).zip(first.iter().zip(second)) {
        if let Some(difference) = difference(own, theirs) {
            return Err(format!(
                "{one} and {other} show different chats: at position {position}, {difference}. Apply a post exactly as its entry has it."
            ));
        }
    }
    let lengths = format!("{} and {} messages", first.len(), second.len());
    require(
        first.len() == second.len(),
        format!("{one} and {other} show different chats: {lengths}."),
    )
}
