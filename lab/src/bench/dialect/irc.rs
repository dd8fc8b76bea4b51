//! IRC: lines, and a channel for each room.

use super::{Ear, Heard, Unsent, first_line};

/// Registers, and joins `room` when that is done.
pub(super) fn join(room: &str, place: usize, out: &mut Unsent) {
    out.now.extend(format!("NICK u{place}\r\nUSER u{place} 0 * :u\r\n").bytes());
    out.after_welcome.extend(format!("JOIN #{room}\r\n").bytes());
}

#[inline]
pub(super) fn hear<'a>(
    bytes: &'a [u8],
    ear: &mut Ear,
    out: &mut Unsent,
) -> Option<(usize, Heard<'a>)> {
    let (line, length) = first_line(bytes)?;
    let after_source = memchr::memchr(b' ', line).filter(|_| line[0] == b':');
    let command = &line[after_source.map_or(0, |space| space + 1)..];
    let heard = match command {
        _ if command.starts_with(b"PRIVMSG ") => ear.hear_text(command).unwrap_or(Heard::Other),
        [b'P', b'I', b'N', b'G', rest @ ..] => {
            out.now.extend([b"PONG", rest, b"\r\n"].concat());
            Heard::Asked
        }
        // The end of the message of the day, or its absence.
        _ if command.starts_with(b"376 ") || command.starts_with(b"422 ") => {
            out.welcomed();
            Heard::Other
        }
        _ if command.starts_with(b"366 ") => Heard::Entered(line),
        [b'4', _, _, b' ', ..] | [b'E', b'R', b'R', b'O', b'R', ..] => Heard::Refused(line),
        _ => Heard::Other,
    };
    Some((length, heard))
}
