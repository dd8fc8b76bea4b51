//! Frames as the grader reads them: it says exactly what is wrong with a bad one.

use std::io::Read;

use serde::Serialize;
use serde_json::{Value, json};

use super::{Outcome, Protocol};

const FRAME_BYTES_MAX: usize = 1 << 20;
/// Only frames up to this size are parsed a second time. They show every field of a protocol.
const COMPARED_BYTES_MAX: usize = 2048;

/// A message, and its bytes with their length. The proxy forwards these, so that no field is lost.
#[derive(Clone)]
pub(super) struct Frame<M> {
    pub(super) message: M,
    pub(super) bytes: Vec<u8>,
}

pub(crate) fn encode(message: &impl Serialize) -> Vec<u8> {
    let json = serde_json::to_vec(message).expect("messages have JSON");
    [&(json.len() as u32).to_be_bytes()[..], &json].concat()
}

/// `None` at the end of the stream, even within a frame: its sender may have been killed.
pub(super) fn read<M: Protocol>(mut stream: impl Read) -> Option<Outcome<Frame<M>>> {
    let mut prefix = [0; 4];
    stream.read_exact(&mut prefix).ok()?;
    let length = u32::from_be_bytes(prefix) as usize;
    if length > FRAME_BYTES_MAX {
        return Some(Err(format!(
            "it begins with {prefix:02x?}, which is no big-endian length of at most 1 MiB. \
             Frames also get mixed up when two threads write to one socket."
        )));
    }
    let mut bytes = prefix.to_vec();
    bytes.resize(4 + length, 0);
    stream.read_exact(&mut bytes[4..]).ok()?;
    Some(match serde_json::from_slice(&bytes[4..]) {
        Ok(message)
            if M::may_hide_a_missing_field(&message)
                && length <= COMPARED_BYTES_MAX
                && let Ok(sent) = serde_json::from_slice(&bytes[4..])
                && let Some(field) = missing(&json!(message), &sent) =>
        {
            Err(format!("missing field `{field}`, in {:.300}", sent.to_string()))
        }
        Ok(message) => Ok(Frame { message, bytes }),
        Err(error) => {
            let is_short = error.is_eof() && !bytes[4..].is_ascii();
            let hint = if is_short { "\nThe length counts bytes, not characters." } else { "" };
            Err(format!("{error}, in {:.300}{hint}", String::from_utf8_lossy(&bytes[4..])))
        }
    })
}

/// A field that `whole` has at any depth, and `sent` lacks. Serde takes a missing `Option` for `null`.
fn missing(whole: &Value, sent: &Value) -> Option<String> {
    match whole {
        Value::Object(fields) => fields.iter().find_map(|(name, value)| {
            sent.get(name).map_or_else(|| Some(name.clone()), |sent| missing(value, sent))
        }),
        Value::Array(items) => (0..items.len()).find_map(|n| missing(&items[n], &sent[n])),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::message::Message;

    #[test]
    fn a_bad_frame_is_a_fault_and_half_a_frame_is_not() {
        let whole = encode(&Message::ping()[0]);
        assert_eq!(read::<Message>(&whole[..]).unwrap().unwrap().bytes, whole);
        assert!((0..whole.len()).all(|end| read::<Message>(&whole[..end]).is_none()));
        assert!(read::<Message>(&whole[4..]).unwrap().is_err());
        assert!(read::<Message>(&encode(&7)[..]).unwrap().is_err());
    }

    #[test]
    fn a_message_of_raft_needs_even_the_fields_that_are_null() {
        let read = |json| read::<crate::message::Message>(&encode(&json)[..]).unwrap().map(drop);
        let mut status = json!({"from": "n1", "type": "STATUS", "term": 0, "unknown": 1});
        assert!(read(status.clone()).unwrap_err().starts_with("missing field `leader`"));
        status["leader"] = Value::Null;
        assert_eq!(read(status), Ok(()));
        let posts = json!([{"client": "alice", "seq": 1, "text": "Hi"}]);
        let error = read(json!({"from": "n1", "type": "MESSAGES", "posts": posts})).unwrap_err();
        assert!(error.starts_with("missing field `time`"));
    }
}
