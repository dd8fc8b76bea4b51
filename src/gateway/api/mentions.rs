//! Exact mentions in a request, and the mentions that have missed somebody in its answer.

use std::collections::BTreeSet;

use serde_json::Value;

use super::bot::Bot;
use crate::domain::ids::Name;
use crate::domain::mentions::exact::with_marks;
use crate::gateway::web::response::Response;
use crate::protocol::content::reach::{Missed, Reach, ReachRequest};

/// The longest value of the header, in bytes.
const HEADER_BYTES_MAX: usize = 2000;

/// `text` in which the mentions of the `listed` users and groups are exact. `listed` is the field `mentions` of a body.
///
/// Anything else in that field is ignored: a program may send a fetched message back with a new text and the former `mentions`.
pub(super) fn exact(text: &str, listed: &Value) -> String {
    let names = listed.as_array().into_iter().flatten().filter_map(Value::as_str);
    let names = names.map(|name| name.strip_prefix('@').unwrap_or(name));
    let names: BTreeSet<&str> = names.filter(|name| Name::is_valid(name)).collect();
    if names.is_empty() { text.into() } else { with_marks(text, |name| names.contains(name)) }
}

impl Bot<'_, '_> {
    /// The mentions in `text` that miss somebody in `room`. The message is stored already, so a failure of this question is no error.
    pub(super) fn missed_by(&mut self, text: &str, room: &str) -> Vec<Missed> {
        let reach =
            ReachRequest::message(text, room).and_then(|request| self.fetch::<Reach>(request).ok());
        reach.unwrap_or_default().missed
    }
}

/// `response` with the header `Roundtable-Missed`, if anybody was `missed`.
pub(super) fn with_header(response: Response, missed: &[Missed]) -> Response {
    if missed.is_empty() {
        return response;
    }
    let sentences = missed.iter().map(Missed::to_string).collect::<Vec<_>>().join("; ");
    let mut value = deunicode::deunicode(&sentences).replace(|c: char| !c.is_ascii_graphic(), " ");
    if value.len() > HEADER_BYTES_MAX {
        value.replace_range(HEADER_BYTES_MAX.., "...");
    }
    response.with_header("Roundtable-Missed", &value)
}
