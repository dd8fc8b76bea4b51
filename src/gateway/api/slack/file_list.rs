//! `files.list`. The index for search lists and counts the files, the newest first.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use super::ids::moment_of;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::ids::partner;
use crate::gateway::api::call::number_of;
use crate::protocol::Request;
use crate::protocol::content::bots::Moment;
use crate::protocol::content::{FileKind, FileListing, ListedFiles, SearchPage, SearchRequest};

/// The most files of a page.
const COUNT_MAX: u64 = 1000;

/// The files that the arguments `types`, `ts_from` and `ts_to` mean.
fn listing_of(method: &Method) -> Outcome<FileListing> {
    let types = method.args.words("types");
    let kind_of = |name: &String| match name.as_str() {
        "images" => Ok(Some(FileKind::Image)),
        "pdfs" => Ok(Some(FileKind::Pdf)),
        "zips" => Ok(Some(FileKind::Zip)),
        // The chat lacks the other kinds of document.
        "all" | "spaces" | "snippets" | "gdocs" => Ok(None),
        _ => Err(Failure::new("unknown_type", format!("there is no type {name:?}"))),
    };
    let kinds: Vec<_> = types.iter().map(kind_of).collect::<Outcome<_>>()?;
    let has_all = types.is_empty() || types.iter().any(|name| name == "all");
    let second = |field: &str| {
        let invalid =
            || Failure::new("invalid_arguments", format!("{field} is in seconds since 1970"));
        let text = method.args.text(field).filter(|text| text != "now");
        text.map(|text| moment_of(&text).map(|Moment(ms, _)| ms - ms % 1000).ok_or_else(invalid))
            .transpose()
    };
    let (first, last) = (second("ts_from")?.filter(|ms| *ms > 0), second("ts_to")?);
    Ok(FileListing {
        kinds: (!has_all).then(|| kinds.into_iter().flatten().collect()),
        times: first.or(last).map(|_| (first.unwrap_or(0), last.map_or(NUMBER_MAX, |ms| ms + 999))),
        ..FileListing::default()
    })
}

/// The query for the arguments `channel` and `user`.
fn query_of(method: &mut Method) -> Outcome<String> {
    let mut terms = Vec::new();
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
    let (page, mut listing) =
        (number("page").transpose()?.unwrap_or(1).max(1), listing_of(method)?);
    (listing.skip, listing.count) = ((page - 1).saturating_mul(count).min(NUMBER_MAX), count);
    method.bot.catch_up()?;
    let (query, mut files) = (query_of(method)?, Vec::new());
    let total = loop {
        let asked = SearchRequest {
            query: query.clone(),
            files: Some(listing.clone()),
            ..SearchRequest::default()
        };
        let found: SearchPage = method.bot.fetch(Request::Search(asked))?;
        method.warnings.extend(found.incomplete.then(|| "incomplete".into()));
        let ListedFiles { numbers, total } = found.files.unwrap_or_default();
        let mut views = BTreeMap::new();
        for msg in &found.messages {
            let details = method.details_of(msg);
            let listed = details.files.iter().filter(|file| numbers.contains(&file.file));
            views.extend(listed.map(|file| (file.file, method.ids.file(file, msg, &details))));
        }
        let deleted = (numbers.len() - views.len()) as u64;
        files.extend(numbers.iter().filter_map(|number| views.remove(number)));
        listing.skip += numbers.len() as u64;
        listing.count -= numbers.len() as u64;
        if numbers.is_empty() || listing.count == 0 || listing.skip >= total {
            break total.saturating_sub(deleted);
        }
    };
    let pages = total.div_ceil(count);
    let paging = json!({ "count": count, "total": total, "page": page, "pages": pages });
    Ok(json!({ "files": files, "paging": paging }))
}
