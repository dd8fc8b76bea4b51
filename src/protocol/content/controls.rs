//! The buttons and menus of a message. The servers store them beside its text, as a [`Panel`].
//!
//! ```text
//!   the bot sends      ␁TAGS +roundtable/panel={"controls":[{"id":"ship","label":"Yes","line":1}]}␁Ship it?⏎[Yes]
//!   all readers get    an UPDATE with the controls, and then the CHAT: Ship it?⏎[Yes]
//! ```
//!
//! So each client shows the labels. A client that draws the controls puts them in the place of their line.

use serde::{Deserialize, Serialize};

use crate::domain::Index;

/// The most controls of a message, and the most options of a menu.
pub(crate) const CONTROLS_MAX: usize = 100;
const OPTIONS_MAX: usize = 100;
/// The longest label, id, value, address and text of a confirmation, in characters.
pub(crate) const LABEL_CHARS_MAX: usize = 150;
const ID_CHARS_MAX: usize = 255;
const VALUE_CHARS_MAX: usize = 2000;
const URL_CHARS_MAX: usize = 3000;
// Slack allows 300 characters, which can grow when they become Markdown.
const QUESTION_CHARS_MAX: usize = 1000;
/// The most bytes of a panel as JSON. That is half of what an EDIT may have.
pub(crate) const PANEL_BYTES_MAX: usize = 32 * 1024;

/// A button, a menu if it has options, or a link if it has an address. Labels are plain text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Control {
    /// Slack's `action_id`.
    pub(crate) id: String,
    /// Slack's `block_id`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) group: String,
    pub(crate) label: String,
    /// For a menu: the value of the option that is shown at first.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) value: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) options: Vec<MenuOption>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) url: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) style: Option<Style>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) confirm: Option<Confirmation>,
    /// The line of the text that has its label, counted from 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) line: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct MenuOption {
    pub(crate) label: String,
    pub(crate) value: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Style {
    Primary,
    Danger,
}

/// The question that a client asks before it sends a click.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Confirmation {
    pub(crate) title: String,
    /// Markdown.
    pub(crate) text: String,
    /// The labels of the two answers.
    pub(crate) yes: String,
    pub(crate) no: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) style: Option<Style>,
}

impl Control {
    /// Refuses a control that exceeds a limit.
    pub(crate) fn check(&self) -> Result<(), String> {
        let fits = |what: &str, text: &str, least: usize, most: usize| {
            let is_valid = (least..=most).contains(&text.chars().count());
            is_valid.then_some(()).ok_or_else(|| format!("{what} has {least} to {most} characters"))
        };
        if self.options.len() > OPTIONS_MAX {
            return Err(format!("a menu has at most {OPTIONS_MAX} options"));
        }
        fits("the id of a control", &self.id, 1, ID_CHARS_MAX)?;
        fits("the group of a control", &self.group, 0, ID_CHARS_MAX)?;
        fits("a url", &self.url, 0, URL_CHARS_MAX)?;
        let is_link =
            ["https://", "http://", "mailto:"].iter().any(|start| self.url.starts_with(start));
        if !(self.url.is_empty() || is_link && self.options.is_empty()) {
            return Err(
                "only a button has a url, which begins with https://, http:// or mailto:".into()
            );
        }
        let options = self.options.iter().map(|option| (&option.label, &option.value));
        for (label, value) in options.chain([(&self.label, &self.value)]) {
            fits("a label", label, 1, LABEL_CHARS_MAX)?;
            fits("a value", value, 0, VALUE_CHARS_MAX)?;
            if label.contains(char::is_control) {
                return Err("a label is one line without control characters".into());
            }
        }
        let mut texts = self
            .confirm
            .iter()
            .flat_map(|asked| [&asked.title, &asked.text, &asked.yes, &asked.no]);
        texts.try_for_each(|text| fits("each text of a confirmation", text, 0, QUESTION_CHARS_MAX))
    }

    /// What a client without controls shows, such as `[Approve]` or `[Size: small / large]`.
    pub(crate) fn as_text(&self) -> String {
        let options: Vec<&str> = self.options.iter().map(|option| &*option.label).collect();
        let separator = if options.is_empty() { "" } else { ": " };
        format!("[{}{separator}{}]", self.label, options.join(" / "))
    }
}

/// What the servers store for a message with controls.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Panel {
    pub(crate) controls: Vec<Control>,
    /// The JSON of the message that a Slack bot has sent. Bots make the next version of a message from its blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<String>,
}

impl Panel {
    fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a panel has string keys")
    }

    /// Its size as JSON.
    pub(crate) fn bytes(&self) -> usize {
        self.to_json().len()
    }

    /// Refuses a panel that exceeds a limit.
    pub(crate) fn check(&self) -> Result<(), String> {
        if !(1..=CONTROLS_MAX).contains(&self.controls.len()) || self.bytes() > PANEL_BYTES_MAX {
            return Err(format!(
                "a message has 1 to {CONTROLS_MAX} controls, with at most {PANEL_BYTES_MAX} bytes of JSON"
            ));
        }
        self.controls.iter().try_for_each(Control::check)
    }

    /// Each menu with only the option that the person saw at `click`, or without options if none was chosen.
    pub(crate) fn menus_at(&self, click: &Click) -> Vec<Control> {
        let menus = self.controls.iter().filter(|control| !control.options.is_empty());
        let narrowed = menus.cloned().map(|mut menu| {
            let mut choices =
                [&click.choice].into_iter().chain(click.menus.iter().take(CONTROLS_MAX));
            let value = choices
                .find(|choice| choice.names(&menu))
                .map_or(&menu.value, |choice| &choice.value);
            menu.options.retain(|option| option.value == *value);
            menu
        });
        narrowed.collect()
    }

    /// The control that `click` means, and the stored value. The result for a menu has only the chosen option.
    pub(crate) fn clicked(self, click: &Choice) -> Option<(Control, String)> {
        let mut named = self
            .controls
            .into_iter()
            .filter(|control| click.names(control) && control.url.is_empty());
        named.find_map(|mut control| {
            let is_menu = !control.options.is_empty();
            control.options.retain(|option| option.value == click.value);
            let value = if is_menu {
                control.options.first()?.value.clone()
            } else {
                control.value.clone()
            };
            (value == click.value).then_some((control, value))
        })
    }
}

/// EDIT. It is [`Edit`](super::Edit) with the new controls of the message. Without a panel, the message loses its controls.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Revision {
    pub(crate) index: Index,
    pub(crate) text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) panel: Option<Box<Panel>>,
    /// Whether it only removes the preview of a link. `text` is then the present text, which an older home site stores again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) remove_preview: bool,
    /// The card of a link in the message, which is then the only change. `text` is as for `remove_preview`. Needs the rules of 0.9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) link_preview: Option<Box<super::link_preview::LinkPreview>>,
    /// Whether it only closes a poll. `text` is as for `remove_preview`. Needs the rules of 0.10.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) close_poll: bool,
}

/// The use of a button or a menu.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Click {
    /// The index of the message.
    pub(crate) index: Index,
    #[serde(flatten)]
    pub(crate) choice: Choice,
    /// What the menus of the message show. A menu that is not listed shows its initial option.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) menus: Vec<Choice>,
}

/// Names a control as the person has seen it. So a click never triggers a value that an edit has put there since.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Choice {
    pub(crate) id: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) group: String,
    /// That of the button, or of the chosen option.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) value: String,
}

impl Choice {
    fn names(&self, control: &Control) -> bool {
        control.id == self.id && control.group == self.group
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Post;
    use crate::protocol::content::Release;

    #[test]
    fn a_large_panel_leaves_the_other_tags_and_the_text_alone() {
        let button = Control {
            id: "a".into(),
            label: "a; b".into(),
            value: "\u{1}; ".repeat(600),
            ..Control::default()
        };
        let panel = Panel { controls: vec![button], source: None };
        let sent = |source| Post::from(source).with_panel(Some(&panel));
        let (reply, release) = ("\u{1}TAGS +reply=3\u{1}ok", Release(0, 8));
        assert_eq!(sent(reply).reply_to(), Some(3));
        for source in ["ok", reply] {
            let post = sent(source);
            assert_eq!(
                (post.for_readers(release).source(), post.panel()),
                (source, Some(Ok(&panel)))
            );
        }
        let nested = sent("\u{1}TAGS \u{1}\u{1}TAGS +reply=3\u{1}ok");
        assert_eq!(nested.for_readers(release).reply_to(), None);
    }
}
