//! The parts of an export of Slack that are no messages of a room, such as canvases. None is imported, and the report names each.

use std::io::{self, Read};

use crate::import::json::{self, first};
use crate::import::records::Sink;

/// Lists the folders with the comments on canvases and lists.
pub(super) const COMMENTS: &str = "file_conversations.json";

/// What the report calls the elements of the entry `name` of a workspace, if that is one of these parts.
pub(super) fn kind_of(name: &str) -> Option<&'static str> {
    Some(match name.rsplit_once('/').unwrap_or(("", name)) {
        ("", "canvases.json") => "canvases",
        (_, "canvas_in_the_conversation.json") => "places of canvases in channels",
        ("", "lists.json") => "lists",
        ("", "huddle_transcripts.json") => "transcripts of huddles",
        ("", "integration_logs.json") => "records of changes to apps",
        ("", "content_flags.json") => "flags on messages, for admins",
        _ => return None,
    })
}

/// Whether the entry `name` lies in a folder such as `FC:F0123456789:Notes`. Windows replaces the colons when it unpacks an archive.
pub(super) fn has_comments(name: &str) -> bool {
    name.starts_with("FC:F") || name.starts_with("FC_F")
}

/// Counts each element of the entry `name` as one of `what`. An entry that is no list counts as one.
pub(super) fn report(
    what: &'static str,
    name: &str,
    input: io::Result<impl Read>,
    sink: &mut dyn Sink,
) {
    let read = json::elements(name, input, |element| {
        sink.left_out(what, first([&element["title"], &element["name"]]));
        Ok(())
    });
    if read.is_err() {
        sink.left_out(what, name);
    }
}
