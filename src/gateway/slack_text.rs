//! Turns a message in Slack's format into the Markdown of our clients. Webhooks and the import use it.
//!
//! ```text
//!   text                 *done* <https://ci.example/7|#7> <@U1> :tada:        **done** [#7](https://ci.example/7) @anna 🎉
//!   blocks               shown instead of the text, as Slack does
//!   attachments          a quote each, below the text
//! ```
//!
//! Nothing is refused: a missing field, `null` or a value of another type counts as empty. Buttons and menus are left out, unless they are
//! links or belong to a `bot_message`. Plain text gets backslashes where we would read markup in it.

pub(crate) mod bot_message;
mod colour;
mod controls;
mod emoji;
mod fields;
mod mrkdwn;
mod reported_emoji;
mod rich_text;
mod webhook;

use std::borrow::Cow;

use serde_json::{Value, json};

pub(crate) use self::controls::own_label;
pub(crate) use self::emoji::{emoji, emoji_at, names_of};
pub(crate) use self::mrkdwn::link;
use self::mrkdwn::{Markup, quoted, styled};
pub(crate) use self::reported_emoji::{slack_name, with_names};
pub(crate) use self::webhook::{Imported, SlackId, of_webhook};
use crate::protocol::content::controls::Control;

/// Our names for the ids in a text. Without one, the text shows the label that Slack has put beside the id, or else the id.
pub(crate) trait Names {
    fn user(&self, _id: &str) -> Option<&str> {
        None
    }

    fn room(&self, _id: &str) -> Option<&str> {
        None
    }

    fn group(&self, _id: &str) -> Option<&str> {
        None
    }

    /// Whether the texts are Markdown already, as in the cards of Mattermost.
    fn is_markdown(&self) -> bool {
        false
    }

    /// Whether a bare `@name` is a mention, as it is unless a webhook says `link_names: 0`.
    fn links_names(&self) -> bool {
        true
    }

    /// Whether a bare `@name` in a block's `mrkdwn` is a mention in any case.
    fn links_names_in_blocks(&self) -> bool {
        false
    }

    /// What ends a mention that was given by its id. An import needs nothing, since it notifies nobody.
    fn end_of_mention(&self) -> Option<char> {
        None
    }

    /// What is written for `text`, in which Slack sees no mention. An import keeps it, since that notifies nobody.
    fn plain(&self, text: &str) -> String {
        text.into()
    }
}

/// Knows no id.
impl Names for () {}

/// The `text`, `blocks` and `attachments` of `message` as one text. It is empty if they show nothing.
pub(crate) fn markdown(message: &Value, names: &dyn Names) -> String {
    let mut body = blocks(&message["blocks"], names);
    if body.is_empty() {
        let markup = if message["mrkdwn"] == false { Markup::References } else { Markup::All };
        body = mrkdwn::convert(&string(&message["text"]), markup, names);
    }
    let attachments = join(list(&message["attachments"]).map(|one| attachment(one, names)), "\n\n");
    join([body, attachments], "\n")
}

/// A text in Slack's markup, such as the topic of a channel.
pub(crate) fn from_mrkdwn(text: &str, names: &dyn Names) -> String {
    mrkdwn::convert(text, Markup::All, names)
}

/// Tools put numbers where Slack expects texts.
fn string(value: &Value) -> Cow<'_, str> {
    match value {
        Value::String(text) => text.into(),
        Value::Number(_) | Value::Bool(_) => value.to_string().into(),
        _ => "".into(),
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn kind(value: &Value) -> &str {
    value["type"].as_str().unwrap_or_default()
}

/// The `parts` that are not blank, with `separator` between them.
fn join(parts: impl IntoIterator<Item = String>, separator: &str) -> String {
    let mut whole = String::new();
    for part in parts.into_iter().filter(|part| !part.trim().is_empty()) {
        if !whole.is_empty() {
            whole.push_str(separator);
        }
        whole.push_str(part.trim_end().trim_start_matches('\n'));
    }
    whole
}

/// A text object, or a bare string in mrkdwn.
fn text(object: &Value, names: &dyn Names) -> String {
    let text = if object.is_object() { &object["text"] } else { object };
    let markup = match kind(object) {
        _ if names.is_markdown() => return string(text).into(),
        "plain_text" | "raw_text" => Markup::Plain,
        _ if object["verbatim"] == true => Markup::Verbatim,
        "mrkdwn" if names.links_names_in_blocks() => Markup::Linked,
        _ => Markup::All,
    };
    mrkdwn::convert(&string(text), markup, names)
}

/// The same for a title or a label, which mentions nobody.
fn label(object: &Value, names: &dyn Names) -> String {
    names.plain(&text(object, names))
}

fn blocks(blocks: &Value, names: &dyn Names) -> String {
    join(list(blocks).map(|one| block(one, names)), "\n")
}

/// A block, or an element of one.
fn block(block: &Value, names: &dyn Names) -> String {
    let label_of = |field: &str| label(&block[field], names);
    let row = |parts: &Value, separator| {
        join(list(parts).map(|part| self::block(part, names)), separator)
    };
    match kind(block) {
        "rich_text" => rich_text::convert(block, names),
        "markdown" if names.links_names() => string(&block["text"]).into(),
        "markdown" => names.plain(&string(&block["text"])),
        "mrkdwn" | "plain_text" | "raw_text" => text(block, names),
        "header" => styled(&label_of("text"), "**"),
        "divider" => "———".into(),
        "context" | "actions" => row(&block["elements"], " · "),
        "table" => table(&block["rows"], names),
        "image" => {
            let label = if block["title"].is_null() { "alt_text" } else { "title" };
            link(&label_of(label), &string(&block["image_url"]))
        }
        "video" => {
            let address = if block["title_url"].is_null() { "video_url" } else { "title_url" };
            let title = link(&label_of("title"), &string(&block[address]));
            let origin = join(["author_name", "provider_name"].map(label_of), " · ");
            join([title, label_of("description"), origin], "\n")
        }
        "button" if block["url"].is_string() => link(&label_of("text"), &string(&block["url"])),
        "button" => String::new(),
        // A section, and whatever resembles one.
        _ => {
            let fields = list(&block["fields"]).map(|field| text(field, names));
            let accessory = block.get("accessory").map(|one| self::block(one, names));
            join([text(&block["text"], names)].into_iter().chain(fields).chain(accessory), "\n")
        }
    }
}

/// The element that shows the label of `control` as text, with `mark` in front of the label.
pub(crate) fn label_element(control: &Control, mark: &str) -> Value {
    let plain = |label: &str| json!({ "type": "plain_text", "text": format!("{mark}{label}") });
    if control.url.is_empty() {
        plain(&control.as_text())
    } else {
        json!({ "type": "button", "text": plain(&control.label), "url": control.url })
    }
}

/// The first of the `rows` is the head.
fn table(rows: &Value, names: &dyn Names) -> String {
    let cell = |cell| block(cell, names).replace('|', "\\|").replace('\n', " ");
    let line = |cells| format!("| {} |", list(cells).map(cell).collect::<Vec<_>>().join(" | "));
    let rule = list(rows).next().map(|head| "|---".repeat(list(head).count()) + "|");
    join(list(rows).take(1).map(line).chain(rule).chain(list(rows).skip(1).map(line)), "\n")
}

fn attachment(attachment: &Value, names: &dyn Names) -> String {
    let text_of = |field: &str| text(&attachment[field], names);
    let label_of = |field: &str| label(&attachment[field], names);
    let linked = |label, address: &str| link(&label_of(label), &string(&attachment[address]));
    let field = |field: &Value| {
        let (title, value) = (label(&field["title"], names), text(&field["value"], names));
        let separator = if value.contains('\n') { "\n" } else { ": " };
        join([styled(title.trim_end_matches(':'), "**"), value], separator)
    };
    let parts = [
        linked("author_name", "author_link"),
        styled(&linked("title", "title_link"), "**"),
        text_of("text"),
        join(list(&attachment["fields"]).map(field), "\n"),
        blocks(&attachment["blocks"], names),
        link("", &string(&attachment["image_url"])),
        join(list(&attachment["actions"]).map(|action| block(action, names)), " · "),
    ];
    let (pretext, mut body) = (text_of("pretext"), join(parts, "\n"));
    if body.is_empty() && pretext.is_empty() {
        body = label_of("fallback");
    }
    let mut body = join([body, label_of("footer")], "\n");
    // The colour of the bar is often all that tells an alarm from its end.
    let colour = colour::sign_of(&string(&attachment["color"])).unwrap_or_default();
    if !body.is_empty() {
        // A list or a quote must begin its line.
        let separator = if body.starts_with(['-', '•', '>', '|', '#']) { "\n" } else { " " };
        body = join([colour.into(), body], separator);
    }
    join([pretext, quoted(&body)], "\n")
}

#[cfg(test)]
mod tests;
