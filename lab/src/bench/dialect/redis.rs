//! Redis in version 3 of its protocol, in which one connection may publish and subscribe.

use super::{Ear, Heard, decimal, first_line};

/// A command of these `words`.
pub(super) fn command(words: &[&str]) -> Vec<u8> {
    let mut bytes = format!("*{}\r\n", words.len()).into_bytes();
    for word in words {
        bytes.extend(format!("${}\r\n{word}\r\n", word.len()).bytes());
    }
    bytes
}

pub(super) fn join(room: &str, out: &mut Vec<u8>) {
    out.extend(command(&["HELLO", "3"]));
    out.extend(command(&["SUBSCRIBE", room]));
}

#[inline]
pub(super) fn hear<'a>(bytes: &'a [u8], ear: &mut Ear) -> Option<(usize, Heard<'a>)> {
    let value = &bytes[..length_of_value(bytes)?];
    let heard = match value[0] {
        b'>' => ear.hear_text(value).unwrap_or(Heard::Entered(value)),
        b'-' => Heard::Refused(value),
        _ => Heard::Other,
    };
    Some((value.len(), heard))
}

/// The length of the first value in `bytes`, if it is complete.
fn length_of_value(bytes: &[u8]) -> Option<usize> {
    let (mut at, mut missing) = (0, 1);
    while missing > 0 {
        let (line, length) = first_line(bytes.get(at..)?)?;
        (at, missing) = (at + length, missing - 1);
        match line {
            [b'$', digits @ ..] => at += decimal(digits) + 2,
            [b'*' | b'>', digits @ ..] => missing += decimal(digits),
            [b'%', digits @ ..] => missing += 2 * decimal(digits),
            _ => {}
        }
    }
    (at <= bytes.len()).then_some(at)
}
