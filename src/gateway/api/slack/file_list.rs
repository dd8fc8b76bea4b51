//! `files.list`. The index for search finds the messages with files, the newest first.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use super::file_view::types_of;
use super::ids::moment_of;
use crate::domain::ids::partner;
use crate::gateway::api::call::number_of;
use crate::protocol::content::bots::Moment;
use crate::protocol::content::{SearchPage, SearchRequest, SharedFile};
use crate::protocol::{Message, Request};

/// The most messages that one request looks at.
const MESSAGES_MAX: usize = 10_000;
/// The most files of a page.
const COUNT_MAX: u64 = 1000;
/// Slack's other `types` are kinds of document that the chat lacks.
const TYPES: [&str; 7] = ["all", "images", "pdfs", "zips", "spaces", "snippets", "gdocs"];

/// The arguments that the index does not apply.
struct Filter {
    types: Vec<String>,
    seconds: std::ops::RangeInclusive<u64>,
}

impl Filter {
    fn of(method: &Method) -> Outcome<Self> {
        let types = method.args.words("types");
        if let Some(unknown) = types.iter().find(|given| !TYPES.contains(&given.as_str())) {
            return Err(Failure::new("unknown_type", format!("there is no type {unknown:?}")));
        }
        let limit = |field: &str, default: u64| match method.args.text(field).as_deref() {
            None | Some("now") => Ok(default),
            Some(text) => moment_of(text).map(|Moment(ms, _)| ms / 1000).ok_or_else(|| {
                Failure::new("invalid_arguments", format!("{field} is in seconds since 1970"))
            }),
        };
        Ok(Self { types, seconds: limit("ts_from", 0)?..=limit("ts_to", u64::MAX)? })
    }

    fn admits(&self, file: &SharedFile, msg: &Message) -> bool {
        let (mimetype, filetype) = types_of(&file.upload.name, file.media.as_deref());
        let own = if mimetype.starts_with("image/") { "images".into() } else { filetype + "s" };
        let is_asked = |name: &String| name == "all" || *name == own && TYPES[..4].contains(&&*own);
        (self.types.is_empty() || self.types.iter().any(is_asked))
            && self.seconds.contains(&(msg.timestamp.unwrap_or_default() / 1000))
    }
}

/// The query for the arguments `channel` and `user`.
fn query_of(method: &mut Method) -> Outcome<String> {
    let mut terms = vec!["has:file".to_owned()];
    if method.args.text("channel").is_some() {
        let room = method.room("channel")?;
        method.bot.outline(&room)?;
        let other = partner(&room, &method.ids.own);
        terms.push(other.map_or_else(|| format!("in:{room}"), |other| format!("in:@{other}")));
    }
    if let Some(id) = method.args.text("user") {
        terms.push(format!("from:@{}", method.person(&id)?.name));
    }
    Ok(terms.join(" "))
}

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    let number = |field: &str| method.args.text(field).map(|text| number_of(field, &text));
    let count = number("count").transpose()?.unwrap_or(100).clamp(1, COUNT_MAX);
    let (page, filter) = (number("page").transpose()?.unwrap_or(1).max(1), Filter::of(method)?);
    method.bot.catch_up()?;
    let query = query_of(method)?;
    let mut asked = SearchRequest { query, ..SearchRequest::default() };
    let (mut files, mut total, mut seen) = (Vec::new(), 0, 0);
    loop {
        let found: SearchPage = method.bot.fetch(Request::Search(asked.clone()))?;
        for msg in &found.messages {
            let details = method.details_of(msg);
            for file in details.files.iter().filter(|file| filter.admits(file, msg)) {
                if total / count + 1 == page {
                    files.push(method.ids.file(file, msg, &details));
                }
                total += 1;
            }
        }
        seen += found.messages.len().max(1);
        asked.before = found.next.filter(|_| seen < MESSAGES_MAX);
        if found.incomplete || asked.before != found.next {
            method.warnings.insert("incomplete".into());
        }
        if asked.before.is_none() {
            break;
        }
    }
    let pages = total.div_ceil(count);
    let paging = json!({ "count": count, "total": total, "page": page, "pages": pages });
    Ok(json!({ "files": files, "paging": paging }))
}
