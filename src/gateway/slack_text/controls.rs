//! Slack's buttons and static menus as [`Control`]s.

use serde::Deserialize;
use serde_json::Value;

use super::{emoji_at, kind, list, string};
use crate::domain::content::controls::{Confirmation, Control, MenuOption, Style};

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

/// The control for `element` of the block `group`, if that is a button, or a static menu with options. `markdown` converts a text object.
pub(super) fn control_of(
    element: &Value,
    group: &str,
    markdown: impl FnOnce(&Value) -> String,
) -> Option<Control> {
    let grouped = list(&element["option_groups"]).flat_map(|group| list(&group["options"]));
    let options = list(&element["options"]).chain(grouped);
    let options: Vec<_> = options
        .map(|option| MenuOption {
            label: label_of(&option["text"]),
            value: string(&option["value"]).into(),
        })
        .collect();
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
