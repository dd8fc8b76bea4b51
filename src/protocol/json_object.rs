//! Writes a JSON object field by field.
//!
//! Every message is serialised several times on its way. `serde_json` looks at each byte of each name and text for an escape. Here names are
//! constants, and a text is checked many bytes at a time. The result is the same.

use serde::Serialize;

use crate::domain::vector_clock::VectorClock;

/// An object at the end of a buffer, which lacks its closing brace.
pub(super) struct JsonObject<'a> {
    out: &'a mut Vec<u8>,
    /// The byte before the next field.
    before: u8,
}

impl<'a> JsonObject<'a> {
    /// Begins an object.
    pub(super) fn new(out: &'a mut Vec<u8>) -> Self {
        Self { out, before: b'{' }
    }

    /// Continues an object that has a field already.
    pub(super) fn continued(out: &'a mut Vec<u8>) -> Self {
        Self { out, before: b',' }
    }

    /// Appends a `name` that needs no escape. Its value must follow.
    #[inline]
    pub(super) fn field(&mut self, name: &str) -> &mut Vec<u8> {
        self.out.extend_from_slice(&[std::mem::replace(&mut self.before, b','), b'"']);
        self.out.extend_from_slice(name.as_bytes());
        self.out.extend_from_slice(b"\":");
        self.out
    }

    /// Appends a field, if there is a `text`.
    #[inline]
    pub(super) fn text(&mut self, name: &str, text: Option<&str>) {
        if let Some(text) = text {
            push_text(text, self.field(name));
        }
    }

    /// Appends a field, if there is a `value`.
    #[inline]
    pub(super) fn value(&mut self, name: &str, value: Option<impl Serialize>) {
        if let Some(value) = value {
            push_json(&value, self.field(name));
        }
    }

    /// Appends a field with `clock`. The name of an incarnation needs no escape.
    pub(super) fn clock(&mut self, name: &str, clock: &VectorClock) {
        let mut entries = JsonObject::new(self.field(name));
        for (origin, count) in &clock.timestamps {
            entries.value(origin.as_str(), Some(count));
        }
        entries.end();
    }

    /// Closes the object.
    pub(super) fn end(self) {
        self.out.extend_from_slice(if self.before == b'{' { b"{}" } else { b"}" });
    }
}

/// Appends `text` as a JSON string. Most texts are long and need no escape; the compiler vectorises this check.
pub(crate) fn push_text(text: &str, out: &mut Vec<u8>) {
    let is_escaped = |byte| byte < b' ' || byte == b'"' || byte == b'\\';
    if text.bytes().fold(false, |any, byte| any | is_escaped(byte)) {
        return push_json(&text, out);
    }
    out.push(b'"');
    out.extend_from_slice(text.as_bytes());
    out.push(b'"');
}

/// Appends the JSON of `value`, which always serialises.
pub(crate) fn push_json(value: &impl Serialize, out: &mut Vec<u8>) {
    // Writing to a vector cannot fail.
    serde_json::to_writer(out, value).expect("a part of a message serialises");
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use crate::protocol::Envelope;

    proptest! {
        #[test]
        fn a_frame_has_what_serde_writes(id in ".{0,9}", text in "(?s).{0,40}|[ -~]{0,80}", seq: Option<u32>) {
            let mut msg = Envelope::typed("CHAT", "alice").with_id(id).with_content(&text);
            msg.seq = seq.map(u64::from);
            prop_assert_eq!(&*msg.to_frame(), serde_json::to_vec(&msg).unwrap());
        }
    }
}
