//! Finds servers without a known address.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock: asking has a deadline")]

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use log::debug;

use crate::domain::Key;
use crate::network::UDPHandler;
use crate::protocol::content::{DiscoveryContent, ServerAddress};
use crate::protocol::sealed::opened;
use crate::protocol::{Envelope, Message};

/// How long to wait for replies.
const ANSWERS_LIMIT: Duration = Duration::from_secs(2);
/// How often the request is repeated: datagrams may be lost.
const ASK_INTERVAL: Duration = Duration::from_millis(400);

/// The longest reply, in bytes. Servers never reply with more bytes than they received.
const ANSWER_BYTES_MAX: usize = 1000;

/// Broadcasts requests for servers of `cluster` to the port `port`. `callback` gets the live servers of each reply, the
/// replying one first, until it returns `Break` or two seconds have passed. With the cluster's `key`, only replies that
/// prove knowledge of it count. Without a key any host can reply.
pub(crate) fn discover(
    udp: &UDPHandler,
    cluster: &str,
    key: Option<&Key>,
    port: u16,
    mut callback: impl FnMut(&[ServerAddress]) -> ControlFlow<()>,
) {
    let Ok(name) = cluster.parse() else { return };
    let padding = "-".repeat(ANSWER_BYTES_MAX);
    // Random, so that a recorded reply fits no other request.
    let question_id = format!("{:016x}", fastrand::Rng::new().u64(..));
    let question = Message::new("", DiscoveryContent::Client { cluster: name, padding });
    let question = question.with_id(&question_id).to_envelope();
    let deadline = Instant::now() + ANSWERS_LIMIT;
    let mut ask_next = Instant::now();
    loop {
        let now = Instant::now();
        if now >= deadline {
            return;
        }
        if now >= ask_next {
            udp.broadcast(&question, port);
            ask_next = now + ASK_INTERVAL;
        }
        let wait = ask_next.min(deadline).saturating_duration_since(now);
        let received =
            udp.receive(wait).inspect_err(|error| debug!("no answers over UDP: {error}"));
        let Ok(received) = received else { return };
        let servers = received.and_then(|(answer, _)| found(&answer, &question_id, cluster, key));
        if servers.is_some_and(|servers| callback(&servers).is_break()) {
            return;
        }
    }
}

/// The servers in `answer`. `None` unless it replies to this request about `cluster` and, with a `key`, is proven.
fn found(
    answer: &Envelope,
    question_id: &str,
    cluster: &str,
    key: Option<&Key>,
) -> Option<Vec<ServerAddress>> {
    let (msg, is_proven) = opened(key, answer)?;
    let DiscoveryContent::Found { cluster: name, servers, .. } = msg.content else { return None };
    let is_reply = *name == *cluster && msg.message_id == question_id;
    (is_reply && (is_proven || key.is_none())).then_some(servers)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::sealed::sealed;

    #[test]
    fn only_answers_to_the_own_question_count_and_with_a_key_only_proven_ones() {
        let server = ServerAddress { id: "n1".into(), address: "h:1".into() };
        let content = DiscoveryContent::Found {
            cluster: "blue".into(),
            servers: vec![server.clone()],
            leader: None,
            rooms: Vec::new(),
        };
        let reply = Message::new("n1", content).with_id("q");
        let answer = reply.to_envelope();
        assert_eq!(found(&answer, "q", "blue", None), Some(vec![server.clone()]));
        assert_eq!(found(&answer, "q", "red", None), None);
        assert_eq!(found(&answer, "another", "blue", None), None);
        let question = DiscoveryContent::Client { cluster: "blue".into(), padding: String::new() };
        let question = Message::new("", question).with_id("q").to_envelope();
        assert_eq!(
            found(&question, "q", "blue", None),
            None,
            "another client's question is no answer"
        );
        let key = Key::new([7; 32]);
        assert_eq!(found(&answer, "q", "blue", Some(&key)), None);
        let proven = sealed(Some(&key), &reply);
        for reader in [Some(&key), None] {
            assert_eq!(found(&proven, "q", "blue", reader), Some(vec![server.clone()]));
        }
    }
}
