//! Slack's buttons and static menus as [`Control`]s.
//!
//! The label of an option includes its group and its description, as in `staging › api — two replicas`. So each client shows them, and so
//! does a menu that is closed.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;

use super::{emoji_at, kind, list, string};
use crate::protocol::content::controls::{
    Confirmation, Control, LABEL_CHARS_MAX, MenuOption, Style,
};

/// What separates the parts of an option's label. The wide spaces tell them from the same signs within a part.
const AFTER_GROUP: &str = "\u{2002}›\u{2002}";
const BEFORE_DESCRIPTION: &str = "\u{2002}—\u{2002}";

/// A text object or a bare string as one line of plain text, with emoji in place of their names.
pub(super) fn label_of(object: &Value) -> String {
    let text = string(object.get("text").unwrap_or(object));
    let (mut out, mut at) = (String::new(), 0);
    while let Some(first) = text[at..].chars().next() {
        if first == ':'
            && object["emoji"] != false
            && let Some((emoji, bytes)) = emoji_at(&text[..at], &text[at..])
        {
            out.push_str(emoji);
            at += bytes;
        } else {
            out.push(if first.is_control() { ' ' } else { first });
            at += first.len_utf8();
        }
    }
    super::mrkdwn::unescaped(&out)
}

fn style_of(object: &Value) -> Option<Style> {
    Style::deserialize(&object["style"]).ok()
}

/// The `label` of an option as its bot has sent it, without the group and the description.
pub(crate) fn own_label(label: &str) -> &str {
    let label = label.split_once(AFTER_GROUP).map_or(label, |(_, rest)| rest);
    label.split_once(BEFORE_DESCRIPTION).map_or(label, |(own, _)| own)
}

/// The options of the menu `element`. A group or a description is left out, with a warning, unless it fits and the message `has_space`.
pub(super) fn options_of(
    element: &Value,
    has_space: bool,
    warnings: &mut BTreeSet<String>,
) -> Vec<MenuOption> {
    let single = list(&element["options"]).map(|option| (&Value::Null, option));
    let grouped = list(&element["option_groups"])
        .flat_map(|group| list(&group["options"]).map(move |option| (&group["label"], option)));
    let options = single.chain(grouped).map(|(group, option)| {
        let mut label = label_of(&option["text"]);
        let mut extend = |part: &Value, warning: &str, joined: fn(&str, &str) -> String| {
            let part = label_of(part);
            let longer = joined(&label, &part);
            if part.trim().is_empty() || label.is_empty() {
                return;
            }
            if has_space && longer.chars().count() <= LABEL_CHARS_MAX {
                label = longer;
            } else {
                warnings.insert(warning.into());
            }
        };
        extend(group, "ignored_option_group_label", |own, group| {
            [group, AFTER_GROUP, own].concat()
        });
        extend(&option["description"], "ignored_option_description", |own, description| {
            [own, BEFORE_DESCRIPTION, description].concat()
        });
        MenuOption { label, value: string(&option["value"]).into() }
    });
    options.collect()
}

/// The control for `element` of the block `group`, if that is a button, or a static menu with `options`. `markdown` converts a text object.
pub(super) fn control_of(
    element: &Value,
    group: &str,
    options: Vec<MenuOption>,
    markdown: impl FnOnce(&Value) -> String,
) -> Option<Control> {
    let (label, value) = match kind(element) {
        "button" if options.is_empty() => (label_of(&element["text"]), &element["value"]),
        "static_select" if !options.is_empty() => (
            element.get("placeholder").map_or_else(|| "Choose".into(), label_of),
            &element["initial_option"]["value"],
        ),
        _ => return None,
    };
    let confirm =
        element.get("confirm").filter(|asked| asked.is_object()).map(|asked| Confirmation {
            title: label_of(&asked["title"]),
            text: markdown(&asked["text"]),
            yes: label_of(&asked["confirm"]),
            no: label_of(&asked["deny"]),
            style: style_of(asked),
        });
    Some(Control {
        id: string(&element["action_id"]).into(),
        group: group.into(),
        label,
        value: string(value).into(),
        options,
        url: string(&element["url"]).into(),
        style: style_of(element),
        confirm,
        line: None,
    })
}
