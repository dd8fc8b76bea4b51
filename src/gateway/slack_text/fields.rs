//! Accounts for each field of a bot's blocks and attachments: the chat shows the field, Slack does not show it either, or a warning names it.
//!
//! A field that no table here lists is reported. So a field that Slack adds later cannot vanish.

use std::collections::BTreeSet;

use serde_json::Value;

use super::mrkdwn::is_address;
use super::{kind, list, string};

/// The most characters of a type or a field in a warning.
const NAME_CHARS_MAX: usize = 40;
/// The warning for a picture that a bot has uploaded. It is withdrawn if the message gets that file.
pub(crate) const PICTURE_IGNORED: &str = "ignored_image_slack_file";

/// The fields without anything to read: ids, layout, and what stands in for other content.
const UNSEEN: &str = "type id block_id action_id callback_id attachment_type name value style color mrkdwn_in column_settings level \
    indent offset border language skin_tone unicode initial_option alt_text fallback image_width image_height image_bytes";

/// The fields that the chat shows of each type. Objects without a type have one by their place.
const SHOWN: [(&str, &str); 19] = [
    ("section", "text fields accessory"),
    ("header markdown mrkdwn plain_text raw_text raw_number text", "text"),
    ("divider emoji color", ""),
    ("actions context rich_text rich_text_section", "elements"),
    ("rich_text_list rich_text_quote rich_text_preformatted", "elements"),
    ("table", "rows"),
    ("image", "title image_url"),
    ("video", "title description author_name provider_name title_url video_url"),
    ("button", "text url confirm"),
    ("static_select", "placeholder options option_groups confirm"),
    ("option_group", "label options"),
    ("option", "text description"),
    ("confirm", "title text confirm deny"),
    ("link date", "text url timestamp format"),
    ("user channel usergroup", "user_id channel_id usergroup_id"),
    ("broadcast", "range"),
    ("attachment", "pretext author_name author_link title title_link text fields"),
    ("attachment", "blocks image_url actions footer"),
    ("field", "title"),
];

fn lists(words: &str, word: &str) -> bool {
    words.split_whitespace().any(|listed| listed == word)
}

/// `name` as it stands in a warning.
pub(super) fn word_of(name: &str) -> String {
    name.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '_').take(NAME_CHARS_MAX).collect()
}

/// Whether `value` has a text or a number. A boolean only switches something on or off.
fn has_content(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(_) => false,
        Value::Number(number) => number.as_u64() != Some(0),
        Value::String(text) => !text.trim().is_empty(),
        Value::Array(items) => items.iter().any(has_content),
        Value::Object(fields) => fields.values().any(has_content),
    }
}

/// Whether the chat shows `field` of `object`, which has the type `kind`, and may stand in a block of code.
fn is_shown(object: &Value, kind: &str, field: &str, is_code: bool) -> bool {
    let has = |other: &str| has_content(&object[other]);
    let is_code = is_code || object["style"]["code"] == true;
    let is_lost = match field {
        // A run without other words shows its address as it is.
        "url" if kind != "button" && !has("text") && !has("fallback") => false,
        "url" if is_code => true,
        "video_url" if has("title_url") => true,
        "confirm" => has("url"),
        "timestamp" | "format" => !has("fallback"),
        _ if field.ends_with("url") || field.ends_with("_link") => {
            !is_address(string(&object[field]).trim())
        }
        _ => false,
    };
    !is_lost && SHOWN.iter().any(|(kinds, fields)| lists(kinds, kind) && lists(fields, field))
}

/// The type of `object`, which stands in the `field` of an object of the type `parent`.
fn kind_at<'a>(object: &'a Value, parent: &str, field: &str) -> &'a str {
    match (parent, field) {
        _ if !kind(object).is_empty() => kind(object),
        (_, "attachments") => "attachment",
        ("attachment", "fields") => "field",
        (_, "option_groups") => "option_group",
        (_, "options") => "option",
        ("button" | "static_select", "confirm") => "confirm",
        ("rich_text" | "rich_text_list", _) if object["elements"].is_array() => "rich_text_section",
        _ => "section",
    }
}

/// What the conversion of a message leaves out.
#[derive(Debug, Default)]
pub(super) struct Omissions {
    pub(super) warnings: BTreeSet<String>,
    /// The id or the address in each `slack_file`.
    pub(super) pictures: Vec<String>,
}

impl Omissions {
    pub(super) fn of(message: &Value) -> Self {
        let mut omissions = Self::default();
        for field in ["blocks", "attachments"] {
            omissions.visit(&message[field], ("", field), false);
        }
        omissions
    }

    /// `place` is the type of the parent, and its field that has `value`.
    fn visit(&mut self, value: &Value, place: (&str, &str), is_code: bool) {
        list(value).for_each(|item| self.visit(item, place, is_code));
        let Some(fields) = value.as_object() else { return };
        let kind = kind_at(value, place.0, place.1);
        // Such a control is marked as a whole.
        if place == ("attachment", "actions") && !value["url"].is_string() {
            return;
        }
        if !SHOWN.iter().any(|(kinds, _)| lists(kinds, kind)) {
            self.warnings.insert(format!("unsupported_{}", word_of(kind)));
            return;
        }
        let is_code = is_code || kind == "rich_text_preformatted";
        for (field, inner) in fields.iter().filter(|(_, inner)| has_content(inner)) {
            if is_shown(value, kind, field, is_code) {
                self.visit(inner, (kind, field), is_code);
            } else if !lists(UNSEEN, field) {
                self.warnings.insert(format!("ignored_{kind}_{}", word_of(field)));
            }
        }
        if let Some(file) = fields.get("slack_file").filter(|_| kind == "image") {
            let named = Some(string(&file["id"])).filter(|id| !id.is_empty());
            self.pictures.push(named.unwrap_or_else(|| string(&file["url"])).into());
        }
    }
}

#[cfg(test)]
mod tests;
