//! One line of the log: a message and its checksum.
//!
//! ```text
//!   {"crc":"89abcdef","message_id":"a-1","type":"CHAT","sender_id":"alice", … }\n
//!    └ prefix, 18 bytes┘└ the checksum covers this, up to but without the newline ┘
//! ```
//!
//! The whole line is a JSON object, so `jq` can read a log. The message is that object without `crc`. The checksum is
//! CRC-32 (IEEE) in 8 lower-case hex digits. It detects any single flipped bit, and any burst of errors up to 32 bits.
//! Other damage goes undetected with a probability of one in four billion. In a cluster with a key, the checksum
//! [needs that key](super::seal).
//!
//! **Later versions.** A line with the right checksum and unknown contents is not damage: a later version of this program wrote it. If a
//! server cut its log there, it would lose records that other servers rely on. So the start fails, and changes nothing. When a version adds
//! a type of record, or a meaning that must not be ignored, it writes the version that can read the record into it: `"needs":"0.3.0"`.

use super::first_format;
use super::seal::{LinePlace, Seal};
use crate::protocol::Message;

/// The bytes before the checksum.
const BEFORE_CRC: &[u8] = br#"{"crc":""#;
/// The number of hex digits of the checksum.
const CRC_DIGITS: usize = 8;
/// The bytes between the checksum and the part that it covers.
const AFTER_CRC: &[u8] = br#"","#;
/// The offset of the part that the checksum covers, in bytes.
const PREFIX_BYTES: usize = BEFORE_CRC.len() + CRC_DIGITS + AFTER_CRC.len();

/// Appends the line of `msg` to `out`, its newline included.
///
/// ```
/// use roundtable::protocol::{Message, RecordType};
/// use roundtable::storage::record;
///
/// let message = Message::of(RecordType::Noop, "n1");
/// let mut line = Vec::new();
/// record::encode(&message, &mut line);
/// assert_eq!(line, b"{\"crc\":\"e7b99e01\",\"type\":\"NOOP\",\"sender_id\":\"n1\"}\n");
/// assert_eq!(record::decode(&line[..line.len() - 1]), Ok(message));
/// ```
pub fn encode(msg: &Message, out: &mut Vec<u8>) {
    let start = begin(out);
    msg.serialize_to(out);
    finish(start, out);
}

/// [`encode`] of a message that is serialised already.
pub(crate) fn encode_json(json: &[u8], out: &mut Vec<u8>) {
    out.reserve(PREFIX_BYTES + json.len() + 1);
    let start = begin(out);
    out.extend_from_slice(json);
    finish(start, out);
}

/// Appends the prefix of a line, whose last comma replaces the opening brace of the message. Returns the start of the line.
fn begin(out: &mut Vec<u8>) -> usize {
    let start = out.len();
    out.extend_from_slice(BEFORE_CRC);
    out.extend_from_slice(&[b'0'; CRC_DIGITS]);
    out.push(b'"');
    start
}

/// Completes the line that was appended to `out` from `start` on.
fn finish(start: usize, out: &mut Vec<u8>) {
    let brace = start + BEFORE_CRC.len() + CRC_DIGITS + 1;
    out[brace] = b',';
    // An object from a length-prefixed frame may have line breaks between its tokens, but a line must not. (Inside a
    // text, JSON escapes them.)
    for byte in &mut out[brace..] {
        // Written even if unchanged, so that the compiler can vectorise the loop.
        *byte = if *byte == b'\n' { b' ' } else { *byte };
    }
    let digits = hex(crc32fast::hash(&out[start + PREFIX_BYTES..]));
    out[start + BEFORE_CRC.len()..][..CRC_DIGITS].copy_from_slice(&digits);
    out.push(b'\n');
}

/// Gives `lines`, of which the first one is at `place`, the checksums of `seal`.
pub(super) fn seal_lines(lines: &mut [u8], seal: &Seal, (segment, mut offset): LinePlace) {
    for line in lines.split_inclusive_mut(|byte| *byte == b'\n') {
        let Some(covered) = line.get(PREFIX_BYTES..line.len() - 1) else { return };
        let digits = hex(seal.checksum((segment, offset), covered));
        line[BEFORE_CRC.len()..][..CRC_DIGITS].copy_from_slice(&digits);
        offset += line.len() as u64;
    }
}

/// Decodes a line of a cluster without a key, given without its newline. The error says what is wrong with it.
pub fn decode(line: &[u8]) -> Result<Message, String> {
    check(line, &Seal::default(), (0, 0))?;
    message(line)
}

/// The message in `line`, whose checksum is right. The error says why this version does not understand it.
pub(super) fn message(line: &[u8]) -> Result<Message, String> {
    // A message ignores the unknown field `crc`.
    let of_first_format = || first_format::record(line.get(PREFIX_BYTES..)?);
    Message::read(line).or_else(|error| of_first_format().ok_or_else(|| error.to_string()))
}

/// The version of this program that can read `line`, if the line names one.
pub(super) fn needs(line: &[u8]) -> Option<String> {
    #[derive(serde::Deserialize)]
    struct Needs {
        needs: String,
    }
    serde_json::from_slice(line).ok().map(|Needs { needs }| needs)
}

/// Checks the checksum of the `line` at `place`. The error says what is wrong with it.
pub(super) fn check(line: &[u8], seal: &Seal, place: LinePlace) -> Result<(), String> {
    let written = line.strip_prefix(BEFORE_CRC).and_then(|rest| rest.split_at_checked(CRC_DIGITS));
    let Some((written, covered)) =
        written.and_then(|(crc, rest)| Some((crc, rest.strip_prefix(AFTER_CRC)?)))
    else {
        return Err("it does not start with a checksum".into());
    };
    if seal.is_lost {
        return Ok(());
    }
    let computed = hex(seal.checksum(place, covered));
    if written != computed && seal.has_key() {
        // The right checksum would let somebody write a false line.
        return Err("its checksum is not one of this cluster's key".into());
    }
    if written != computed {
        return Err(format!(
            "its checksum is {}, but its text gives {}",
            written.escape_ascii(),
            computed.escape_ascii()
        ));
    }
    Ok(())
}

/// `crc` in lower-case hex digits.
fn hex(crc: u32) -> [u8; CRC_DIGITS] {
    let digit = |at: usize| b"0123456789abcdef"[(crc >> (28 - 4 * at) & 0xf) as usize];
    std::array::from_fn(digit)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use strum::IntoEnumIterator;

    use super::*;
    use crate::domain::checked::NUMBER_MAX;
    use crate::domain::{Term, VectorClock};
    use crate::protocol::content::Position;
    use crate::protocol::{Content, RecordType};

    fn line_of(message: &Message) -> Vec<u8> {
        let mut line = Vec::new();
        encode(message, &mut line);
        line
    }

    fn any_content() -> impl Strategy<Value = Content> {
        let types = proptest::sample::select(RecordType::iter().collect::<Vec<_>>());
        let object = any::<(String, String, bool)>().prop_map(|(code, reason, retryable)| {
            serde_json::json!({"code": code, "reason": reason, "retryable": retryable})
        });
        prop_oneof![
            types.clone().prop_map(Content::empty),
            any::<String>().prop_map(Content::from),
            (types, object).prop_map(|(record_type, object)| Content::with(record_type, &object)),
        ]
    }

    fn any_clock() -> impl Strategy<Value = VectorClock> {
        let entries =
            proptest::collection::btree_map(r"n[0-9]\.[1-9]-[0-9a-f]{4}", 1..=NUMBER_MAX, 0..4);
        entries.prop_map(|entries| {
            let mut clock = VectorClock::new();
            for (name, count) in entries {
                clock.raise(&name.into(), count);
            }
            clock
        })
    }

    prop_compose! {
        fn any_message()(
            message_id in "[!-~]{0,40}",
            names in any::<[String; 2]>(),
            content in any_content(),
            clock in proptest::option::of(any_clock()),
            session in proptest::option::of("[!-~]{1,40}"),
            numbers in proptest::array::uniform3(proptest::option::of(0..=NUMBER_MAX)),
        ) -> Message {
            let [sender_id, room_id] = names;
            let [seq, term, timestamp] = numbers;
            let mut message = Message::new(sender_id, content).with_id(message_id).in_room(room_id);
            message.origin = clock.is_some().then(|| "n1.1-00ff".into());
            message.position = clock.clone().map(Position::Clock);
            message.vector_clock = clock;
            message.session = session;
            message.seq = seq;
            message.term = term.map(|counter| Term { counter, leader: "n3.1-0001".into() });
            message.timestamp = timestamp;
            message
        }
    }

    proptest! {
        #[test]
        fn what_was_written_reads_back_the_same(message in any_message()) {
            let line = line_of(&message);
            let (end, line) = line.split_last().unwrap();
            prop_assert_eq!(*end, b'\n');
            prop_assert!(!line.contains(&b'\n'), "one message is one line");
            prop_assert_eq!(decode(line), Ok(message));
        }

        #[test]
        fn any_flipped_bit_is_found(message in any_message(), at in any::<prop::sample::Index>(), bit in 0..8) {
            let mut line = line_of(&message);
            let at = at.index(line.len());
            line[at] ^= 1u8 << bit;
            if let Some((b'\n', text)) = line.split_last() {
                for text in text.split(|byte| *byte == b'\n') {
                    prop_assert!(decode(text).is_err());
                }
            } else {
                prop_assert_eq!(at, line.len() - 1, "only a flip in the newline leaves the line open");
            }
        }

        #[test]
        fn decoding_never_panics(line in proptest::collection::vec(any::<u8>(), 0..100)) {
            prop_assert!(decode(&line).is_err());
        }
    }

    #[test]
    fn a_person_can_read_a_line() {
        let mut chat = Message::of(RecordType::Chat, "alice").with_id("a-1").in_room("lobby");
        chat.content = "grüß\ngott".into();
        let value: serde_json::Value = serde_json::from_slice(&line_of(&chat)).unwrap();
        assert_eq!(value["type"], "CHAT");
        assert_eq!(value["sender_id"], "alice");
        assert_eq!(value["room_id"], "lobby");
        assert_eq!(value["content"], "grüß\ngott");
        assert_eq!(value["crc"].as_str().map(str::len), Some(8));
    }

    #[test]
    fn a_content_with_line_breaks_between_its_tokens_stays_on_one_line() {
        let text = "{\"type\":\"NOOP\",\"content\":{\n  \"a\": \"b\\nc\"\n}}";
        let message = Message::read(text.as_bytes()).unwrap();
        let line = line_of(&message);
        let read = decode(&line[..line.len() - 1]).unwrap();
        let content: serde_json::Value = read.content.parse().unwrap();
        assert_eq!(content, serde_json::json!({"a": "b\nc"}));
        assert_eq!(line.iter().position(|byte| *byte == b'\n'), Some(line.len() - 1));
    }

    #[test]
    fn the_reason_tells_kinds_of_damage_apart() {
        let mut line = Vec::new();
        encode_json(br#"{"type":"STATUS","sender_id":"n1"}"#, &mut line);
        let line = &line[..line.len() - 1];
        assert_eq!(decode(b"").unwrap_err(), "it does not start with a checksum");
        let mut upper = line.to_ascii_uppercase();
        upper[..BEFORE_CRC.len()].copy_from_slice(BEFORE_CRC);
        let reason = decode(&upper).unwrap_err();
        assert!(reason.starts_with("its checksum is AFE11849, but its text gives"), "{reason}");
        let mut foreign = line[..PREFIX_BYTES].to_vec();
        foreign.extend_from_slice(b"\"type\":\"SHOUT\"}");
        let digits = hex(crc32fast::hash(&foreign[PREFIX_BYTES..]));
        foreign[BEFORE_CRC.len()..][..CRC_DIGITS].copy_from_slice(&digits);
        let reason = decode(&foreign).unwrap_err();
        assert_eq!(reason, "unknown type \"SHOUT\"");
    }
}
