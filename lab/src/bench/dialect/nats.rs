//! NATS: a subject for each room. A write to a stream names a subject for its acknowledgement, which ends with the write's id.

use super::{Ear, Heard, Template, decimal, first_line};
use crate::bench::speech::{NO_NUMBER, unhex};

/// Connects and subscribes. The PING is answered after both.
pub(super) fn subscribe(subject: &str, out: &mut Vec<u8>) {
    out.extend(format!("CONNECT {{\"verbose\":false}}\r\nSUB {subject} 1\r\nPING\r\n").bytes());
}

/// Publishes `text`. `subjects` is its subject, and perhaps that for the answer.
pub(super) fn publish(subjects: &str, text: &str) -> Vec<u8> {
    format!("PUB {subjects} {}\r\n{text}\r\n", text.len()).into()
}

/// Writes to the stream of the subject `writes`.
pub(super) fn write_template(room: &str, text: &str) -> Template {
    let subjects = format!("writes ack.{room}.");
    let id_at = "PUB ".len() + subjects.len();
    Template::of(publish(&(subjects + NO_NUMBER), text), Some(id_at))
}

#[inline]
pub(super) fn hear<'a>(
    bytes: &'a [u8],
    ear: &mut Ear,
    out: &mut Vec<u8>,
) -> Option<(usize, Heard<'a>)> {
    let (line, length) = first_line(bytes)?;
    let Some(head) = line.strip_prefix(b"MSG ") else {
        let heard = match line {
            b"PING" => {
                out.extend(b"PONG\r\n");
                Heard::Asked
            }
            b"PONG" => Heard::Entered(line),
            [b'-', ..] => Heard::Refused(line),
            _ => Heard::Other,
        };
        return Some((length, heard));
    };
    let size = decimal(head.rsplit(|byte| *byte == b' ').next()?);
    let body = bytes.get(length..length + size + 2)?;
    let heard = ear.hear_text(body).unwrap_or_else(|| {
        let subject = head.split(|byte| *byte == b' ').next().unwrap_or_default();
        let id = subject.rsplit(|byte| *byte == b'.').next().and_then(unhex);
        id.filter(|_| body.starts_with(br#"{"stream""#)).map_or(Heard::Refused(body), Heard::Ack)
    });
    Some((length + body.len(), heard))
}
