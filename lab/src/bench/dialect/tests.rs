//! Tests of the dialects, with bytes as their servers send them.

use super::*;

const TEXT: &str = "~00020000002axx";
const DELIVERY: &str = "Delivery { sender: 2, number: 42 }";

/// What is heard in `bytes`, by kind, and what is answered. No frame may be heard before it is complete.
fn heard(dialect: Dialect, mut bytes: &[u8], mut out: Unsent) -> (Vec<String>, Vec<u8>) {
    let (mut all, mut ear) = (Vec::new(), Ear::default());
    while !bytes.is_empty() {
        let whole = (0..=bytes.len()).find_map(|cut| {
            dialect.hear(&bytes[..cut], 6, &mut ear, &mut out).map(|heard| (cut, heard))
        });
        let (cut, (length, heard)) = whole.unwrap();
        assert_eq!(length, cut);
        all.push(match heard {
            Heard::Entered(_) => "Entered".into(),
            Heard::Refused(_) => "Refused".into(),
            other => format!("{other:?}"),
        });
        bytes = &bytes[length..];
    }
    (all, out.now)
}

fn waiting(bytes: &[u8]) -> Unsent {
    Unsent { now: Vec::new(), after_welcome: bytes.into() }
}

#[test]
fn irc_joins_after_the_welcome_and_answers_pings() {
    let lines = format!(
        ":s 422 u :no\r\n:s 366 u #r :end\r\nPING :s\r\n:u!~u@h PRIVMSG #r :{TEXT}\r\n:s 404 u :no\r\n"
    );
    let (all, said) = heard(Dialect::Irc, lines.as_bytes(), waiting(b"JOIN #r\r\n"));
    assert_eq!(all, ["Other", "Entered", "Asked", DELIVERY, "Refused"]);
    assert_eq!(said, b"JOIN #r\r\nPONG :s\r\n");
}

#[test]
fn redis_has_nested_values() {
    let values = format!(
        "%2\r\n$1\r\na\r\n:3\r\n$1\r\nb\r\n*0\r\n>3\r\n$9\r\nsubscribe\r\n$1\r\nr\r\n:1\r\n\
         >3\r\n$7\r\nmessage\r\n$1\r\nr\r\n$15\r\n{TEXT}\r\n:10\r\n-ERR no\r\n"
    );
    let (all, _) = heard(Dialect::Redis, values.as_bytes(), Unsent::default());
    assert_eq!(all, ["Other", "Entered", DELIVERY, "Other", "Refused"]);
}

#[test]
fn a_stream_acknowledges_only_what_it_has_stored() {
    let lines = format!(
        "INFO {{}}\r\nPONG\r\nPING\r\nMSG r 1 15\r\n{TEXT}\r\nMSG ack.r.0000002a 1 12\r\n{{\"stream\":1}}\r\n\
         MSG ack.r.0000002b 1 11\r\n{{\"error\":1}}\r\n"
    );
    let (all, said) = heard(Dialect::JetStream, lines.as_bytes(), Unsent::default());
    assert_eq!(all, ["Other", "Entered", "Asked", DELIVERY, "Ack(42)", "Refused"]);
    assert_eq!(said, b"PONG\r\n");
    let (mut write, dialect) = (Vec::new(), Dialect::JetStream);
    dialect.say(&dialect.template("r", 2, 15), 43, 42, &mut write);
    assert_eq!(write, format!("PUB writes ack.r.0000002b 15\r\n{TEXT}\r\n").as_bytes());
}

#[test]
fn a_put_is_acknowledged_by_data_on_its_stream() {
    let (mut frames, dialect) = (b"\0\0\0\x04\0\0\0\0\0".to_vec(), Dialect::Etcd);
    // An answer has the same frames as the request.
    dialect.say(&dialect.template("r", 2, 200), 42, 42, &mut frames);
    let (all, said) = heard(dialect, &frames, Unsent::default());
    assert_eq!(all, ["Entered", "Other", "Ack(42)"]);
    assert_eq!(said, b"\0\0\0\x04\x01\0\0\0\0");
}

#[test]
fn a_person_marks_the_open_room_as_read() {
    let chat = format!(r#"{{"type":"CHAT","room_id":"r","content":"{TEXT}","timestamp":77}}"#);
    let bytes = [b"HTTP/1.1 101 x\r\n\r\n\x81\x7e\0", &[chat.len() as u8][..], chat.as_bytes()];
    let (all, said) = heard(Dialect::WebSocket, &bytes.concat(), waiting(b"hello"));
    assert_eq!(all, ["Other", DELIVERY]);
    assert!(said.starts_with(b"hello\x81"));
    assert!(said.ends_with(br#""type":"READ","room_id":"r","content":{"until":77}}"#));
}
