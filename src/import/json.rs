//! Reads the JSON of an export one value at a time, so that a file may be larger than the memory.

use std::io::{self, BufRead, Read};

use serde_json::Value;

use super::records::{ImportError, Sink};
use crate::domain::input::json::{parse, repaired};
use crate::system::text::as_utf8;

/// The most bytes of an element of an array: a message, a person, or a channel with its members.
const ELEMENT_BYTES_MAX: usize = 8 << 20;
/// The most bytes of a line: a message with all of its replies.
const LINE_BYTES_MAX: u64 = 64 << 20;
/// The most values of a message, a person or a channel. They take at most 130 MiB.
pub(super) const VALUES_MAX: usize = 200_000;

const BOM: &[u8] = "\u{feff}".as_bytes();
const REMEDY: &str = "repair the export, or make it again";

/// The JSON pointer of a field that is not imported, and the words for [`Sink::left_out`].
pub(super) type Unused = (&'static str, &'static str);

fn has_content(field: &Value) -> bool {
    match field {
        Value::Null | Value::Bool(false) => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        Value::Number(number) => number.as_u64() != Some(0),
        Value::Bool(true) => true,
    }
}

/// The fields of one kind of object. A field that is in neither list is reported, too, so a later version of a format loses nothing unseen.
pub(super) struct Shape {
    /// The names of the fields that the reader uses, with spaces between them.
    pub(super) used: &'static str,
    pub(super) unused: &'static [Unused],
    /// The words for all other fields. The report shows their names.
    pub(super) others: &'static str,
}

impl Shape {
    /// Reports each field of `value` that has content, and is not used.
    pub(super) fn report(&self, value: &Value, example: &str, sink: &mut dyn Sink) {
        report_unused(value, self.unused, example, sink);
        let named = self.unused.iter().filter_map(|(pointer, _)| pointer.split('/').nth(1));
        let known = self.used.split(' ').chain(named);
        for (name, field) in value.as_object().into_iter().flatten() {
            if has_content(field) && !known.clone().any(|known| known == name) {
                sink.left_out(self.others, name);
            }
        }
    }
}

/// Reports each of the `unused` fields that has content in `value`.
pub(super) fn report_unused(value: &Value, unused: &[Unused], example: &str, sink: &mut dyn Sink) {
    for (pointer, what) in unused {
        if value.pointer(pointer).is_some_and(has_content) {
            sink.left_out(what, example);
        }
    }
}

/// Passes each element of the array in the file `name` to `each`.
pub(super) fn elements(
    name: &str,
    input: io::Result<impl Read>,
    mut each: impl FnMut(Value) -> Result<(), ImportError>,
) -> Result<(), ImportError> {
    let damaged =
        |problem: String| ImportError(format!("{name:?} is damaged: {problem}; {REMEDY}"));
    let input = input
        .and_then(as_utf8)
        .map_err(|error| ImportError(format!("cannot read {name:?}: {error}")))?;
    let (mut input, mut piece) = (input, Vec::new());
    let mut next = |piece: &mut Vec<u8>, is_inside| {
        read_piece(&mut input, piece, is_inside).map_err(|error| damaged(error.to_string()))
    };
    let mut end = next(&mut piece, false)?;
    repaired(&piece).map_err(|error| damaged(error.to_string()))?;
    match (piece.strip_prefix(BOM).unwrap_or(&piece).trim_ascii(), end) {
        (b"", Some(b'[')) => {}
        // Programs in Go write an empty list like this.
        (b"null", None) => return Ok(()),
        _ => return Err(damaged("it is no list in JSON".into())),
    }
    let mut number = 0;
    while end != Some(b']') {
        (end, number) = (next(&mut piece, true)?, number + 1);
        if end.is_none() {
            return Err(damaged(format!("it ends within element {number}")));
        }
        if !piece.trim_ascii().is_empty() {
            let element = parse(&piece, VALUES_MAX);
            each(element.map_err(|error| damaged(format!("element {number}: {error}")))?)?;
        }
    }
    if next(&mut piece, false)?.is_some() || !piece.trim_ascii().is_empty() {
        return Err(damaged("something follows its list".into()));
    }
    Ok(())
}

/// Reads up to the next `[`, or if it `is_inside` an array, to the end of an element. Returns the byte that ended `piece`.
fn read_piece(
    input: &mut impl BufRead,
    piece: &mut Vec<u8>,
    is_inside: bool,
) -> io::Result<Option<u8>> {
    let (mut depth, mut is_string, mut is_escaped) = (0_usize, false, false);
    let mut is_end = |byte: &u8| {
        match byte {
            _ if !is_inside => return *byte == b'[',
            _ if is_escaped => is_escaped = false,
            b'"' => is_string = !is_string,
            _ if is_string => is_escaped = *byte == b'\\',
            b',' | b']' if depth == 0 => return true,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        false
    };
    piece.clear();
    while piece.len() <= ELEMENT_BYTES_MAX {
        let bytes = input.fill_buf()?;
        let length = bytes.iter().position(&mut is_end).unwrap_or(bytes.len());
        let end = bytes.get(length).copied();
        piece.extend_from_slice(&bytes[..length]);
        input.consume(length + usize::from(end.is_some()));
        if end.is_some() || length == 0 {
            return Ok(end);
        }
    }
    Err(io::Error::other(format!("an element has more than {} MiB", ELEMENT_BYTES_MAX >> 20)))
}

/// Why a line ends the reading.
pub(super) enum Fault {
    /// What is wrong with it.
    Line(String),
    Other(ImportError),
}

impl From<serde_json::Error> for Fault {
    fn from(error: serde_json::Error) -> Self {
        Self::Line(error.to_string().replace(" line 1 column ", " column "))
    }
}

/// Passes each line of the file `name` that is not blank to `each`, with the number of bytes up to its end.
pub(super) fn lines(
    name: &str,
    input: io::Result<impl Read>,
    mut each: impl FnMut(&str, u64) -> Result<(), Fault>,
) -> Result<(), ImportError> {
    let input = input
        .and_then(as_utf8)
        .map_err(|error| ImportError(format!("cannot read {name}: {error}")))?;
    let (mut input, mut line, mut done) = (input, Vec::new(), 0);
    for number in 1_u64.. {
        line.clear();
        let read = input.by_ref().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut line);
        done += line.len() as u64;
        let outcome = match (read, line.strip_prefix(BOM).unwrap_or(&line).trim_ascii()) {
            (Err(error), _) => Err(Fault::Line(error.to_string())),
            (Ok(0), _) => break,
            (Ok(bytes), _) if bytes as u64 > LINE_BYTES_MAX => {
                Err(Fault::Line(format!("it has more than {} MiB", LINE_BYTES_MAX >> 20)))
            }
            (_, b"") => Ok(()),
            (_, line) => repaired(line).map_err(Fault::from).and_then(|line| each(&line, done)),
        };
        outcome.map_err(|fault| match fault {
            Fault::Line(problem) => {
                ImportError(format!("cannot read line {number} of {name}: {problem}; {REMEDY}"))
            }
            Fault::Other(error) => error,
        })?;
    }
    Ok(())
}

/// The text of `value`. Anything else is empty.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The first of `values` that is a text and not blank.
pub(super) fn first<const N: usize>(values: [&Value; N]) -> &str {
    values.map(text).into_iter().find(|text| !text.trim().is_empty()).unwrap_or_default()
}

/// The elements of `value`. Anything but an array has none.
pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
