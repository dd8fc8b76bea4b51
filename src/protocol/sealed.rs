//! Authenticated datagrams: a DISCOVERY inside another one, with a seal made with the cluster's key.
//!
//! An attacker can replay a recorded datagram, but gains little. It only names a server's former address, and a server must prove itself
//! when it is dialled. An answer to a client repeats the random id of the request.

use crate::domain::key::Key;
use crate::protocol::content::DiscoveryContent;
use crate::protocol::{Body, Envelope, Message};

/// The label of the seal; see [`Key::seal`].
const LABEL: &str = "discovery v1";
const TYPE: &str = "DISCOVERY";

/// The only content of a datagram.
impl Body for DiscoveryContent {
    fn type_name(&self) -> &'static str {
        TYPE
    }
}

/// Wraps `msg` with a seal made with `key`; returns it unchanged if there is no key.
pub(crate) fn sealed(key: Option<&Key>, msg: &Message<DiscoveryContent>) -> Envelope {
    let Some(key) = key else { return msg.to_envelope() };
    let message = msg.serialize();
    let seal = key.seal(LABEL, message.as_bytes());
    Message::new(&msg.sender_id, DiscoveryContent::Sealed { message, seal }).to_envelope()
}

/// Returns the DISCOVERY in `datagram`, and whether its sender knows `key`. `None` if `datagram` is not a DISCOVERY.
pub(crate) fn opened(
    key: Option<&Key>,
    datagram: &Envelope,
) -> Option<(Message<DiscoveryContent>, bool)> {
    let read = |envelope: &Envelope| {
        Some(
            envelope
                .carrying(envelope.content.parse().ok().filter(|_| envelope.type_name() == TYPE)?),
        )
    };
    let msg = read(datagram)?;
    let DiscoveryContent::Sealed { message, seal } = &msg.content else {
        return Some((msg, false));
    };
    let is_proven = key.is_some_and(|key| key.verify(LABEL, message.as_bytes(), seal));
    Some((read(&Envelope::deserialize(message).ok()?)?, is_proven))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_holder_of_the_key_proves_anything() {
        let key = |byte| Key::new([byte; 32]);
        let content = DiscoveryContent::Client { cluster: "blue".into(), padding: String::new() };
        let msg = Message::new("n1", content).with_id("q");
        let sealed_msg = sealed(Some(&key(1)), &msg);
        let read = |key: Option<&Key>, msg: &Envelope| opened(key, msg).unwrap();
        for (key, is_proven) in [(Some(key(1)), true), (Some(key(2)), false), (None, false)] {
            assert_eq!(read(key.as_ref(), &sealed_msg), (msg.clone(), is_proven));
            assert!(!read(key.as_ref(), &sealed(None, &msg)).1);
        }
        let DiscoveryContent::Sealed { message, seal } = sealed_msg.content.parse().unwrap() else {
            panic!("{sealed_msg:?}")
        };
        let changed = DiscoveryContent::Sealed { message: message.replace("blue", "red"), seal };
        assert!(!read(Some(&key(1)), &sealed_msg.with_content(&changed)).1);
    }
}
