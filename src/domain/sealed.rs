//! Authenticated datagrams: a DISCOVERY inside another one, with a seal made with the cluster's key.
//!
//! An attacker can replay a recorded datagram, but gains little. It only names a server's former address, and a server must prove itself
//! when it is dialled. An answer to a client repeats the random id of the request.

use super::content::DiscoveryContent;
use super::key::Key;
use super::message::{Kind, Message};

/// The label of the seal; see [`Key::seal`].
const LABEL: &str = "discovery v1";

/// Wraps `msg` with a seal made with `key`; returns it unchanged if there is no key.
pub(crate) fn sealed(key: Option<&Key>, msg: Message) -> Message {
    let Some(key) = key else { return msg };
    let message = msg.serialize();
    let seal = key.seal(LABEL, message.as_bytes());
    let content = DiscoveryContent::Sealed { message, seal };
    Message::of(Kind::Discovery, msg.sender_id).with_content(&content)
}

/// Returns the DISCOVERY in `msg`, its content, and whether its sender knows `key`. `None` if `msg` is not a DISCOVERY.
pub(crate) fn opened(
    key: Option<&Key>,
    msg: &Message,
) -> Option<(Message, DiscoveryContent, bool)> {
    let is_discovery = |msg: &Message| msg.kind() == Kind::Discovery;
    let content = is_discovery(msg).then(|| msg.content.parse().ok()).flatten()?;
    let DiscoveryContent::Sealed { message, seal } = &content else {
        return Some((msg.clone(), content, false));
    };
    let is_proven = key.is_some_and(|key| key.verify(LABEL, message.as_bytes(), seal));
    let inner = Message::deserialize(message).ok().filter(is_discovery)?;
    let content = inner.content.parse().ok()?;
    Some((inner, content, is_proven))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_holder_of_the_key_proves_anything() {
        let key = |byte| Key::new([byte; 32]);
        let content = DiscoveryContent::Client { cluster: "blue".into(), padding: String::new() };
        let msg = Message::of(Kind::Discovery, "n1").with_id("q").with_content(&content);
        let sealed_msg = sealed(Some(&key(1)), msg.clone());
        let read = |key: Option<&Key>, msg: &Message| opened(key, msg).unwrap();
        for (key, is_proven) in [(Some(key(1)), true), (Some(key(2)), false), (None, false)] {
            assert_eq!(read(key.as_ref(), &sealed_msg), (msg.clone(), content.clone(), is_proven));
            assert!(!read(key.as_ref(), &sealed(None, msg.clone())).2);
        }
        let DiscoveryContent::Sealed { message, seal } = sealed_msg.content.parse().unwrap() else {
            panic!("{sealed_msg:?}")
        };
        let changed = DiscoveryContent::Sealed { message: message.replace("blue", "red"), seal };
        assert!(!read(Some(&key(1)), &sealed_msg.with_content(&changed)).2);
    }
}
