//! The pages of an archive: `index.html`, and for each room `rooms/ROOM-PAGE.html`. They have no scripts, and load nothing from a network.
//!
//! Replies stand under their root, and a page ends only between two threads. So a page can be long, and is never held in memory.

use std::collections::BTreeSet;
use std::io::{self, Write};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::prose::{Lookup, escaped, html_of};
use super::{ArchivedMessage, Contents, Index, Zip, entry};
use crate::cli::render::local;
use crate::domain::UserId;
use crate::domain::formatting::unformatted;
use crate::domain::mentions::exact;
use crate::protocol::content::import::Readers;
use crate::protocol::content::poll::counted;
use crate::protocol::content::quotation::FORWARDED;
use crate::server::chat_state::quotations::DEPTH_MAX;

/// A page ends after this many bytes.
const PAGE_BYTES: usize = 512 * 1024;
/// The most characters of a quoted text.
const QUOTED_CHARS: usize = 600;
const HEAD: &str = concat!(
    r#"<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src 'self' file:">
<meta http-equiv="x-dns-prefetch-control" content="off"><style>"#,
    include_str!("page.css"),
    "</style>"
);
const NOT_IN_PATHS: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');

pub(super) fn write(zip: &mut Zip, contents: &Contents) -> io::Result<()> {
    let mut list = Vec::new();
    for (number, room_id) in contents.rooms.iter().enumerate() {
        let room = contents.archivist.room(room_id);
        let title = match room.readers {
            Readers::Partners | Readers::Group => contents.names(&room.members),
            _ => format!("#{}", escaped(if room.title.is_empty() { room_id } else { &room.title })),
        };
        let (starts, early) = Default::default();
        let (mut pages, mut count) =
            (Pages { contents, zip, room_id, number, title: &title, starts, early, bytes: 0 }, 0);
        pages.begin()?;
        writeln!(pages.zip, r#"<div dir="auto">{}</div>"#, html_of(&room.topic, contents))?;
        contents.messages(room_id, |message| {
            count += 1;
            pages.add(&message)
        })?;
        pages.navigation(false)?;
        let lock = if room.readers == Readers::Public { "" } else { "private, " };
        let (state, about) =
            (if room.archived { "archived, " } else { "" }, escaped(&room.description));
        write!(
            list,
            r#"<article><a href="rooms/{number}-0.html">{title}</a> <small>{lock}{state}messages: {count}</small><p dir="auto">{about}</p><nav>"#
        )?;
        for ((_, ms), page) in pages.starts.iter().zip(1..) {
            write!(
                list,
                r#"<a href="rooms/{number}-{page}.html">from {}</a> "#,
                local(*ms).date()
            )?;
        }
        writeln!(list, "</nav></article>")?;
    }
    let team = Some(contents.archivist.0.people.team_name()).filter(|it| !it.is_empty());
    let title = team.map_or("Chat archive".into(), |it| format!("Chat archive of {}", escaped(it)));
    entry(zip, "index.html", |out| {
        writeln!(out, "{HEAD}<title>{title}</title><h1>{title}</h1>")?;
        out.write_all(&list)
    })
}

/// The pages of one room. The last one is the open entry of `zip`.
struct Pages<'a, 'z> {
    contents: &'a Contents<'a>,
    zip: &'a mut Zip<'z>,
    room_id: &'a str,
    number: usize,
    /// As HTML.
    title: &'a str,
    /// For each page but the first: the index and the time of its first message.
    starts: Vec<(Index, u64)>,
    /// The replies that stand under their roots, and that the history has not reached yet.
    early: BTreeSet<Index>,
    /// The size of the last page.
    bytes: usize,
}

impl Pages<'_, '_> {
    fn begin(&mut self) -> io::Result<()> {
        let (name, title) =
            (format!("rooms/{}-{}.html", self.number, self.starts.len()), self.title);
        entry(self.zip, &name, |out| writeln!(out, "{HEAD}<title>{title}</title>"))?;
        self.navigation(false)?;
        self.bytes = 0;
        writeln!(self.zip, "<h1>{title}</h1>")
    }

    fn navigation(&mut self, has_more: bool) -> io::Result<()> {
        let (number, page) = (self.number, self.starts.len());
        let [earlier, later] =
            [(page.checked_sub(1), "Earlier"), (has_more.then_some(page + 1), "Later")].map(
                |(page, word)| {
                    page.map_or_default(|it| format!(r#"<a href="{number}-{it}.html">{word}</a>"#))
                },
            );
        writeln!(self.zip, r#"<nav><a href="../index.html">All rooms</a>{earlier}{later}</nav>"#)
    }

    /// Adds the next `message` of the history, with its replies.
    fn add(&mut self, message: &ArchivedMessage) -> io::Result<()> {
        let is_written = self.early.remove(&message.id);
        if is_written && !message.in_room {
            return Ok(());
        }
        if self.bytes >= PAGE_BYTES {
            self.navigation(true)?;
            self.starts.push((message.id, message.ms));
            self.begin()?;
        }
        let note = message.thread.map_or_default(|root| self.reference_to(root));
        self.article(message, (if is_written { "again" } else { "m" }, ""), &note)?;
        for index in &message.replies {
            if let Some(reply) = self.contents.archivist.message_at(self.room_id, *index) {
                self.early.insert(*index);
                self.article(&self.contents.completed(reply), ("m", "reply"), "")?;
            }
        }
        Ok(())
    }

    /// Says to what a reply answers that stands apart from its `root`.
    fn reference_to(&self, root: Index) -> String {
        let Some(ArchivedMessage { text, .. }) =
            self.contents.archivist.message_at(self.room_id, root)
        else {
            return "<p><small>In reply to a message that is no longer kept</small></p>".into();
        };
        let (page, start) = (
            self.starts.partition_point(|it| it.0 <= root),
            escaped(&format!("{:.80}", unformatted(&exact::plain(&text)))),
        );
        format!(
            r#"<p>In reply to <a href="{}-{page}.html#m{root}" dir="auto">{start}</a></p>"#,
            self.number
        )
    }

    /// What `message` quotes, up to this `depth`. A quotation from the same room links to its original.
    fn quotation(&self, message: &ArchivedMessage, depth: usize) -> String {
        let Some(quote) = message.references.quotes.as_ref().filter(|_| depth > 0) else {
            return String::new();
        };
        let (contents, room_id) = (self.contents, quote.room_id());
        let Some(quoted) = quote.id.and_then(|id| contents.archivist.message_at(&room_id, id))
        else {
            return "<blockquote><small>A message that is not in this archive</small></blockquote>"
                .into();
        };
        let name = contents.names(&[quoted.by.as_str().into()]);
        let mut time = local(quoted.ms).strftime("%Y-%m-%d %H:%M %Z").to_string();
        if room_id == self.room_id {
            let root = quoted.thread.unwrap_or(quoted.id);
            let page = self.starts.partition_point(|(first, _)| *first <= root);
            time = format!(r#"<a href="{}-{page}.html#m{}">{time}</a>"#, self.number, quoted.id);
        }
        let start = format!("{:.QUOTED_CHARS$}", quoted.text);
        let dots = if start.len() < quoted.text.len() { "…" } else { "" };
        let text = html_of(&exact::plain(&(start + dots)), contents);
        let nested = self.quotation(&contents.completed(quoted), depth - 1);
        format!(
            r#"<blockquote><b><bdi>{name}</bdi></b> <small>{time}</small>{nested}<div class="text" dir="auto">{text}</div></blockquote>"#
        )
    }

    fn article(
        &mut self,
        message: &ArchivedMessage,
        (anchor, class): (&str, &str),
        note: &str,
    ) -> io::Result<()> {
        let (contents, id, mut out) = (self.contents, message.id, Vec::new());
        let (name, time) = (
            contents.names(&[message.by.as_str().into()]),
            local(message.ms).strftime("%Y-%m-%d %H:%M %Z").to_string(),
        );
        let [edited, pinned, action] = [
            (message.edited_ms.is_some(), " · edited"),
            (message.pinned, " · pinned"),
            (message.action, " action"),
        ]
        .map(|(is_so, words)| if is_so { words } else { "" });
        write!(
            out,
            r##"<article id="{anchor}{id}" class="{class}"><b><bdi>{name}</bdi></b> <small><a href="#{anchor}{id}">{time}</a>{edited}{pinned}</small>{note}"##
        )?;
        out.extend(self.quotation(message, DEPTH_MAX).bytes());
        let is_only_forwarded = message.references.quotes.is_some() && message.text == FORWARDED;
        // A message without words has the names of its files as its text.
        if !is_only_forwarded
            && message.text
                != message.files.iter().map(|it| &*it.name).collect::<Vec<_>>().join(", ")
        {
            write!(
                out,
                r#"<div class="text{action}" dir="auto">{}</div>"#,
                html_of(&exact::plain(&message.text), contents)
            )?;
        }
        for file in &message.files {
            let name = escaped(&file.name);
            let Some(path) = &file.path else {
                write!(out, "<p>{name} (missing)</p>")?;
                continue;
            };
            let (small, path) = (path.to_lowercase(), utf8_percent_encode(path, NOT_IN_PATHS));
            if [".gif", ".jpeg", ".jpg", ".png", ".webp"].iter().any(|it| small.ends_with(it)) {
                write!(out, r#"<img src="../{path}" alt="" loading="lazy">"#)?;
            }
            write!(out, r#"<p>📎 <a href="../{path}" download="{name}">{name}</a></p>"#)?;
        }
        let tally = message.poll.map(|poll| poll.tally(&message.text, &message.reactions));
        for it in &counted(&message.reactions, tally.as_ref()) {
            let emoji =
                contents.emoji(it.emoji.trim_matches(':')).unwrap_or_else(|| escaped(&it.emoji));
            write!(
                out,
                r#"<span class="reaction" title="{}">{emoji} {}</span> "#,
                contents.names(&it.by),
                it.by.len()
            )?;
        }
        if message.extras.is_closed {
            write!(out, "<p>This poll is closed.</p>")?;
        }
        writeln!(out, "</article>")?;
        self.bytes += out.len();
        self.zip.write_all(&out)
    }
}

impl Contents<'_> {
    /// The display names of the people `ids`, as HTML.
    fn names(&self, ids: &[UserId]) -> String {
        escaped(
            &ids.iter()
                .map(|id| self.person(id).unwrap_or_else(|| id.into()))
                .collect::<Vec<_>>()
                .join(", "),
        )
    }
}

impl Lookup for Contents<'_> {
    fn person(&self, name: &str) -> Option<String> {
        let shown = &self.archivist.0.account(name)?.display_name;
        Some(if shown.is_empty() { name.into() } else { shown.clone() })
    }

    fn emoji(&self, name: &str) -> Option<String> {
        let (path, name) = (self.emoji.get(name)?, escaped(name));
        Some(format!(r#"<img class="emoji" src="../{path}" alt=":{name}:" title=":{name}:">"#))
    }
}
