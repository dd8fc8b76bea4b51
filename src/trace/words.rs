//! Describes messages briefly and without secrets.
//!
//! A trace contains only the fields that are listed here. A message with unknown contents appears only by its type, so
//! that a new message type cannot leak a password, a token or a hash.

use serde_json::{Map, Value};

use crate::domain::ids::partners;
use crate::protocol::Envelope;

/// The most characters of a text that are kept.
const TEXT_CHARS_MAX: usize = 120;
/// The most chat messages that one event names.
const ABOUT_MAX: usize = 64;
/// Longer contents are not parsed, in bytes.
const CONTENT_BYTES_MAX: usize = 1024 * 1024;

/// The fields that are shown: numbers, flags and names. None of them is a secret.
const TOLD: &str = "kind k d hops toward side candidate leader id term asked round vote_granted pre_vote transfer handover committed \
     leader_commit active prev_log_index match_index conflict_index last_log_index seq index offset reply more history after prev held synced";

/// The description of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Words {
    /// A short description.
    pub say: String,
    /// The chat messages that the message contains, as `user/id`.
    pub about: Vec<String>,
}

/// Describes `msg`. `user` is the client that sent or receives it, if there is one.
pub fn words(msg: &Envelope, user: Option<&str>) -> Words {
    let mut words = Words::default();
    match (msg.content.object(), msg.type_name()) {
        // A faulty client may send its password as a text.
        (None, "CLIENT_JOIN") | (_, "LOGIN" | "MAIL") => {}
        (None, _) if msg.content.is_text() => {
            words.say = format!("“{}”", shortened(msg.content.text()));
        }
        (None, _) => {}
        (Some(json), "ERROR") => words.say = refusal(json),
        (Some(json), _) if json.len() <= CONTENT_BYTES_MAX => {
            if let Ok(Value::Object(content)) = serde_json::from_str(json) {
                let mut said = Vec::new();
                tell(&content, &mut said, &mut words.about);
                words.say = said.join(", ");
            }
        }
        (Some(json), _) => words.say = format!("{} bytes", json.len()),
    }
    let author = match msg.type_name() {
        "CHAT" if !msg.sender_id.is_empty() => Some(msg.sender_id.as_str()),
        "CHAT" | "DELETE" | "ACK" | "ERROR" => user,
        _ => None,
    };
    if let Some(author) = author.filter(|_| !msg.message_id.is_empty()) {
        words.about.push(format!("{author}/{}", msg.message_id));
    }
    words
}

fn is_told(name: &str) -> bool {
    TOLD.split(' ').any(|told| told == name)
}

/// Describes an ERROR.
fn refusal(content: &str) -> String {
    let content: Value = serde_json::from_str(content).unwrap_or_default();
    let word = |key: &str| shortened(content[key].as_str().unwrap_or_default());
    format!("{}: {}", word("code"), word("reason"))
}

/// Adds the known fields of `content` to `said`, and its chat messages to `about`.
fn tell(content: &Map<String, Value>, said: &mut Vec<String>, about: &mut Vec<String>) {
    if let (1, Some((name, Value::Object(inner)))) = (content.len(), content.iter().next()) {
        // The name of a variant, as in `{"request": {…}}`.
        if !is_told(name) {
            said.push(shortened(name));
            tell(inner, said, about);
            return;
        }
    }
    // The field `kind` comes first; the others are sorted by name.
    let (kinds, others): (Vec<_>, Vec<_>) = content.iter().partition(|(key, _)| *key == "kind");
    for (key, value) in kinds.into_iter().chain(others) {
        match (key.as_str(), value) {
            ("entries" | "messages", Value::Array(messages)) => {
                said.push(format!("{} {key}", messages.len()));
                let chats = messages.iter().filter_map(chat_key);
                about.extend(chats.take(ABOUT_MAX.saturating_sub(about.len())));
            }
            ("rooms", Value::Object(rooms)) => tell_rooms(rooms, said, about),
            ("sessions", Value::Object(sessions)) => {
                said.push(format!("{} sessions", sessions.len()));
            }
            (known, value) if is_told(known) => {
                if let Some(value) = scalar(value) {
                    said.push(if known == "kind" { value } else { format!("{known} {value}") });
                }
            }
            _ => {}
        }
    }
}

/// For one room its details, for several rooms their number.
fn tell_rooms(rooms: &Map<String, Value>, said: &mut Vec<String>, about: &mut Vec<String>) {
    match rooms.iter().next() {
        Some((name, Value::Object(content))) if rooms.len() == 1 => {
            said.push(shortened(name));
            tell(content, said, about);
        }
        _ => said.push(format!("{} rooms", rooms.len())),
    }
}

/// `user/id` of a chat message in a batch.
fn chat_key(message: &Value) -> Option<String> {
    let word = |key: &str| message[key].as_str().filter(|word| !word.is_empty());
    let is_private = word("room_id").is_some_and(|room_id| partners(room_id).is_some());
    let is_chat = word("type") == Some("CHAT") && !is_private;
    is_chat.then(|| Some(format!("{}/{}", word("sender_id")?, word("message_id")?))).flatten()
}

/// A value as a word: a position as its number, a term as its counter and leader.
fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::String(text) => Some(shortened(text)),
        Value::Object(place) => place.get("seq").or(place.get("counter")).map(Value::to_string),
        Value::Null | Value::Array(_) => None,
    }
}

/// The beginning of `text`, on one line.
pub fn shortened(text: &str) -> String {
    let mut short: String =
        text.chars().take(TEXT_CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c }).collect();
    if text.chars().nth(TEXT_CHARS_MAX).is_some() {
        short.push('…');
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::Secret;
    use crate::protocol::content::ClientJoin;

    fn message(json: &str) -> Envelope {
        Envelope::deserialize(json).unwrap()
    }

    #[test]
    fn a_chat_is_its_text_and_its_key() {
        let chat = message(
            r#"{"message_id":"3","type":"CHAT","sender_id":"alice","content":"hello\nworld"}"#,
        );
        let expected = Words { say: "“hello world”".into(), about: vec!["alice/3".into()] };
        assert_eq!(words(&chat, None), expected);
        let from_client = message(r#"{"message_id":"3","type":"CHAT","content":"x"}"#);
        assert_eq!(words(&from_client, Some("bob")).about, ["bob/3"]);
        let ack = message(r#"{"message_id":"3","type":"ACK","sender_id":"n1"}"#);
        assert_eq!(words(&ack, Some("bob")).about, ["bob/3"]);
        assert!(words(&ack, None).about.is_empty(), "an answer between servers");
    }

    #[test]
    fn a_batch_names_the_chats_that_it_carries() {
        let batch = message(
            r#"{"type":"APPEND_ENTRIES","sender_id":"n1","content":{"request":{"term":2,"leader":"n1.1-ab",
            "prev_log_index":6,"prev_log_term":2,"leader_commit":5,"round":9,"entries":[
            {"type":"NOOP"},{"type":"CHAT","sender_id":"alice","message_id":"4","content":"secret?"}]}}}"#,
        );
        let words = words(&batch, None);
        assert_eq!(words.about, ["alice/4"]);
        for part in ["request", "2 entries", "prev_log_index 6", "leader_commit 5"] {
            assert!(words.say.contains(part), "{part}: {}", words.say);
        }
        assert!(!words.say.contains("secret"), "{}", words.say);
    }

    #[test]
    fn a_confirmation_says_of_which_room_or_of_how_many() {
        let room = r#""lobby":{"held":3,"synced":2}"#;
        let table = [
            (room.to_string(), "lobby, held 3, synced 2"),
            (format!(r#"{room},"den":{{"held":1,"synced":1}}"#), "2 rooms"),
        ];
        for (rooms, expected) in table {
            let ack = message(&format!(
                r#"{{"type":"ACK","sender_id":"n1","content":{{"origin":"n2.1-ab","rooms":{{{rooms}}}}}}}"#
            ));
            assert_eq!(words(&ack, None).say, expected);
        }
    }

    #[test]
    fn no_password_and_no_secret_is_told() {
        let join = ClientJoin {
            secret: Some(Secret::new([0xc2; 16])),
            password: Some("open sesame".into()),
            ..ClientJoin::default()
        };
        let msg = Envelope::typed("CLIENT_JOIN", "alice").with_content(&join);
        let said = format!("{:?}", words(&msg, Some("alice")));
        assert!(!said.contains("sesame") && !said.contains("c2c2"), "{said}");
    }

    #[test]
    fn a_long_text_is_cut() {
        let chat = Envelope::typed("CHAT", "alice").with_content(&"ü".repeat(500));
        assert_eq!(words(&chat, None).say.chars().count(), TEXT_CHARS_MAX + 3);
    }
}
