//! The message of a Slack bot. Unlike that of a webhook, it can have controls, and loses nothing silently.
//!
//! ```text
//!   blocks ──▶ labels in place of controls and of unknown elements ──▶ Markdown ──▶ the line of each control
//!      └─────▶ a warning for each field that the chat does not show
//! ```

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::controls::{control_of, label_of, options_of};
pub(crate) use super::fields::PICTURE_IGNORED;
use super::fields::{Omissions, word_of};
use super::{Imported, SlackId, kind, label_element, list, string, webhook};
use crate::protocol::Message;
use crate::protocol::content::controls::{CONTROLS_MAX, Control, PANEL_BYTES_MAX, Panel};

/// Precedes the label of a control during the conversion. Unicode reserves this code point for the internal use of programs.
const MARK: char = '\u{fdd2}';
/// The blocks and elements that become Markdown.
const SHOWN: [&str; 10] = [
    "rich_text",
    "markdown",
    "mrkdwn",
    "plain_text",
    "raw_text",
    "header",
    "divider",
    "table",
    "image",
    "video",
];
/// The most warnings about the content of a message. That is more than all of Slack's types and fields together can cause.
const WARNINGS_MAX: usize = 100;

/// What becomes of the buttons and menus of a message.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Controls {
    Whole,
    /// Without the groups and descriptions of options.
    Short,
    /// Marked as not available.
    Marked,
}

/// In the id of a message, precedes the number of lines that its sender has written. Attachments or the titles of files follow those.
/// A stored message has no field for that number, and its id stays through an edit.
const OWN_LINES: &str = "-own-";

/// The number of lines that the sender of `msg` has written as text at first, if that is not all of them.
pub(crate) fn own_lines_of(msg: &Message) -> Option<usize> {
    msg.message_id.rsplit_once(OWN_LINES)?.1.parse().ok()
}

#[derive(Debug, Default)]
pub(crate) struct BotMessage {
    pub(crate) text: String,
    /// How many lines precede its attachments. `None` without any.
    pub(crate) own_lines: Option<usize>,
    pub(crate) panel: Option<Box<Panel>>,
    /// A word such as `unsupported_datepicker` for each kind of thing that is lost.
    pub(crate) warnings: BTreeSet<String>,
    /// The ids for which no name was given.
    pub(crate) unknown: BTreeSet<SlackId>,
    /// The id or the address of each uploaded picture that its blocks show.
    pub(crate) pictures: Vec<String>,
}

impl BotMessage {
    /// Converts `payload`. Unless the message `takes_controls`, they are marked as unavailable.
    pub(crate) fn of(payload: &Value, names: &Imported, takes_controls: bool) -> Self {
        let convert = |controls| Self::convert(payload, names, controls);
        let mut message = convert(if takes_controls { Controls::Whole } else { Controls::Marked });
        if !message.fits() {
            message = convert(Controls::Short);
        }
        if !message.fits() {
            message = convert(Controls::Marked);
            message.warnings.insert("controls_too_large".into());
        }
        let Omissions { mut warnings, pictures } = Omissions::of(payload);
        warnings.append(&mut message.warnings);
        Self { warnings: warnings.into_iter().take(WARNINGS_MAX).collect(), pictures, ..message }
    }

    /// What ends the id of a new message with this text.
    pub(crate) fn end_of_id(&self) -> String {
        self.own_lines.map_or_default(|count| format!("{OWN_LINES}{count}"))
    }

    /// The text for an edit. The id cannot say where its own text ends, so a quote there gets a space at its end.
    pub(crate) fn text_of_edit(&self) -> String {
        let mut lines: Vec<String> = self.text.split('\n').map(String::from).collect();
        let last = self.own_lines.unwrap_or(lines.len()).checked_sub(1);
        if let Some(line) = last.and_then(|last| lines.get_mut(last)).filter(|it| is_attached(it)) {
            line.push(' ');
        }
        lines.join("\n")
    }

    /// Puts the own text of the `stored` message before this message, which has only attachments.
    pub(crate) fn keep_text_of(&mut self, stored: &Message, is_edited: bool) {
        let mut kept: Vec<&str> = stored.post().text().lines().collect();
        if is_edited {
            while kept.pop_if(|line| line.is_empty() || is_attached(line)).is_some() {}
            // The pretext of an attachment is no quote, and is usually sent again.
            let pretext: Vec<&str> = self.text.lines().take_while(|line| !is_quote(line)).collect();
            kept.truncate(kept.strip_suffix(&pretext[..]).unwrap_or(&kept).len());
        } else {
            kept.truncate(own_lines_of(stored).unwrap_or(usize::MAX));
        }
        self.own_lines = Some(kept.len());
        for control in self.panel.iter_mut().flat_map(|panel| &mut panel.controls) {
            control.line = control.line.map(|line| line + u32::try_from(kept.len()).unwrap_or(0));
        }
        if let Some(panel) = self.panel.as_mut().filter(|_| !kept.is_empty()) {
            // It lacks the kept text.
            panel.source = None;
        }
        self.text = kept.iter().copied().chain(self.text.lines()).collect::<Vec<_>>().join("\n");
    }

    /// An EDIT must have room for the text and the panel.
    fn fits(&self) -> bool {
        self.panel.as_ref().is_none_or(|panel| {
            panel.check().is_ok()
                && json!(self.text).to_string().len() + panel.bytes() <= 2 * PANEL_BYTES_MAX - 1024
        })
    }

    fn convert(payload: &Value, names: &Imported, mode: Controls) -> Self {
        let mut source = payload.clone();
        remove_marks(&mut source);
        let mut sorter = Sorter {
            names,
            mode,
            controls: Vec::new(),
            warnings: BTreeSet::new(),
            unknown: BTreeSet::new(),
            ids: 0,
        };
        let mut shown = sorter.message(&mut source);
        // As at Slack, a bare `@name` is a mention only in a block, unless the message says otherwise.
        let linking = webhook::link_names(payload).map_or((false, true), |links| (links, links));
        let (marked, mut unknown) = webhook::convert(&shown, names, linking);
        let own_lines = list(&shown["attachments"].take())
            .next()
            .map(|_| webhook::convert(&shown, names, linking).0.lines().count());
        unknown.append(&mut sorter.unknown);
        let Sorter { mut controls, mut warnings, .. } = sorter;
        let lines = marked
            .split('\n')
            .zip(0..)
            .flat_map(|(line, number)| line.matches(MARK).map(move |_| number));
        controls.iter_mut().zip(lines).for_each(|(control, line)| control.line = Some(line));
        let panel = (!controls.is_empty()).then(|| {
            let mut panel = Panel { controls, source: Some(source.to_string()) };
            if panel.bytes() > PANEL_BYTES_MAX {
                panel.source = None;
                warnings.insert("blocks_not_stored".into());
            }
            panel.into()
        });
        Self {
            text: marked.replace(MARK, ""),
            own_lines,
            panel,
            warnings,
            unknown,
            pictures: Vec::new(),
        }
    }
}

fn is_quote(line: &str) -> bool {
    line.starts_with('>')
}

/// Whether `line` can belong to an attachment, which becomes a quote.
fn is_attached(line: &str) -> bool {
    is_quote(line) && (!line.ends_with(' ') || line == "> ")
}

fn remove_marks(value: &mut Value) {
    match value {
        Value::String(text) if text.contains(MARK) => text.retain(|c| c != MARK),
        Value::Array(items) => items.iter_mut().for_each(remove_marks),
        Value::Object(fields) => fields.values_mut().for_each(remove_marks),
        _ => {}
    }
}

fn plain(text: &str) -> Value {
    json!({ "type": "plain_text", "text": text })
}

fn is_link(element: &Value) -> bool {
    kind(element) == "button" && element["url"].is_string()
}

/// The objects in the list `field` of `value`.
fn objects<'a>(value: &'a mut Value, field: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    value
        .get_mut(field)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
        .filter(|item| item.is_object())
}

/// Sorts elements into controls, text, and what the chat lacks. Each method returns what Markdown should show.
struct Sorter<'a> {
    names: &'a Imported,
    mode: Controls,
    controls: Vec<Control>,
    warnings: BTreeSet<String>,
    /// The ids in confirmations that `names` lacks.
    unknown: BTreeSet<SlackId>,
    /// How many ids it has made up.
    ids: usize,
}

impl Sorter<'_> {
    fn message(&mut self, source: &mut Value) -> Value {
        // The text still says what the message is about if no block has words.
        let has_words = !super::blocks(&source["blocks"], &()).is_empty();
        let mut blocks = self.blocks(source);
        if !has_words && !blocks.is_empty() {
            let kind = if source["mrkdwn"] == false { "markdown" } else { "section" };
            blocks.insert(0, json!({ "type": kind, "text": source["text"] }));
        }
        let attachments: Vec<_> =
            objects(source, "attachments").map(|attachment| self.attachment(attachment)).collect();
        json!({ "text": source["text"], "mrkdwn": source["mrkdwn"], "blocks": blocks, "attachments": attachments })
    }

    fn attachment(&mut self, attachment: &mut Value) -> Value {
        let mut shown = attachment.clone();
        shown["blocks"] = self.blocks(attachment).into();
        let actions = list(&attachment["actions"]).map(|action| {
            if action["url"].is_string() {
                action.clone()
            } else {
                self.lacking(action, "unsupported_attachment")
            }
        });
        shown["actions"] = actions.collect();
        shown
    }

    /// Like Slack, gives `object` an id in `field` unless it has one.
    fn id_of(&mut self, object: &mut Value, field: &str) -> String {
        if string(&object[field]).is_empty() {
            self.ids += 1;
            object[field] = format!("rt{}", self.ids).into();
        }
        string(&object[field]).into()
    }

    /// The controls of a block get a line of their own, which the page replaces.
    fn blocks(&mut self, parent: &mut Value) -> Vec<Value> {
        let mut shown = Vec::new();
        for block in objects(parent, "blocks") {
            let (group, mut others, first) =
                (self.id_of(block, "block_id"), Vec::new(), self.controls.len());
            let has_controls = list(&block["elements"]).any(|element| {
                ["button", "static_select"].contains(&kind(element)) && !is_link(element)
            });
            match kind(block) {
                "actions" | "context" => others.extend(
                    objects(block, "elements")
                        .filter_map(|element| self.element(element, &group, has_controls)),
                ),
                known if SHOWN.contains(&known) || is_link(block) => {
                    shown.push(block.clone());
                }
                other => {
                    if !["section", ""].contains(&other) {
                        others.push(self.lacking(block, "unsupported"));
                    }
                    shown.push(json!({ "text": block["text"], "fields": block["fields"] }));
                    let accessory =
                        block.get_mut("accessory").filter(|element| element.is_object());
                    others
                        .extend(accessory.and_then(|element| self.element(element, &group, false)));
                }
            }
            let labels = self.controls[first..]
                .iter()
                .map(|control| label_element(control, &MARK.to_string()));
            let rows = [others, labels.collect()].into_iter().filter(|row| !row.is_empty());
            shown.extend(rows.map(|row| json!({ "type": "context", "elements": row })));
        }
        shown
    }

    /// `None` if `element` has become a control. A link becomes one only if its row `has_controls`, so that it stays among them.
    fn element(&mut self, element: &mut Value, group: &str, has_controls: bool) -> Option<Value> {
        if is_link(element) && !has_controls
            || kind(element).is_empty()
            || SHOWN.contains(&kind(element))
        {
            return Some(element.clone());
        }
        self.id_of(element, "action_id");
        let mut omitted = BTreeSet::new();
        let options = options_of(element, self.mode == Controls::Whole, &mut omitted);
        let markdown = |text: &Value| {
            let section = json!({ "blocks": [{ "text": text }] });
            let (converted, unknown) = webhook::convert(&section, self.names, (true, true));
            self.unknown.extend(unknown);
            converted
        };
        let reason = match control_of(element, group, options, markdown) {
            None => "unsupported",
            Some(_) if self.mode == Controls::Marked => "unavailable",
            Some(control) if control.check().is_err() || self.controls.len() == CONTROLS_MAX => {
                "invalid"
            }
            Some(control) => {
                self.controls.push(control);
                self.warnings.append(&mut omitted);
                return None;
            }
        };
        Some(if is_link(element) { element.clone() } else { self.lacking(element, reason) })
    }

    /// The mark for `element`, such as `[Due date: datepicker not available]`.
    fn lacking(&mut self, element: &Value, reason: &str) -> Value {
        let name = word_of(kind(element));
        self.warnings.insert(format!("{reason}_{name}"));
        let label =
            ["label", "placeholder", "text"].into_iter().find_map(|field| element.get(field));
        let label = label.map_or_else(String::new, |label| label_of(label) + ": ");
        plain(&format!("[{label}{} not available]", name.replace('_', " ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn button(label: &str) -> Value {
        json!({ "type": "button", "text": plain(label) })
    }

    #[test]
    fn each_control_has_a_line_and_nothing_is_lost_silently() {
        let menu = json!({ "type": "static_select", "option_groups": [{ "options": [{ "text": plain("S"), "value": "s" }] }] });
        let link = json!({ "type": "button", "text": plain("Log"), "url": "https://a.example" });
        let payload = json!({ "blocks": [
            { "type": "section", "text": { "type": "mrkdwn", "text": "@here\u{fdd2}\nlunch" }, "accessory": button(":taco: @here") },
            { "type": "actions", "elements": [button("Yes"), link, { "type": "datepicker" }, menu, button("")] },
            { "type": "input", "label": plain("Why") },
        ], "attachments": [{ "blocks": [{ "type": "actions", "elements": [button("No")] }], "actions": [{ "type": "button", "text": "Old" }] }] });
        let message = BotMessage::of(&payload, &Imported::new(), true);
        let expected = "@here\nlunch\n[🌮 \\@here]\n[datepicker not available] · [: button not available]\n\
            [Yes] · [Log](https://a.example) · [Choose: S]\n[Why: input not available]\n> [No]\n> [Old: button not available]";
        assert_eq!(message.text, expected);
        let lines: Vec<_> =
            message.panel.unwrap().controls.iter().filter_map(|control| control.line).collect();
        assert_eq!(lines, [2, 4, 4, 4, 6]);
        assert_eq!(
            Vec::from_iter(message.warnings),
            [
                "invalid_button",
                "unsupported_attachment_button",
                "unsupported_datepicker",
                "unsupported_input"
            ]
        );
    }

    #[test]
    fn new_attachments_replace_only_the_former_ones() {
        let convert = |payload| BotMessage::of(&payload, &Imported::new(), true);
        let attached = |pretext, text| json!([{ "pretext": pretext, "text": text }]);
        for (text, kept) in [("", ""), ("Deploy", "Deploy\n"), ("&gt; asked", "> asked \n")] {
            for former in [json!([]), attached("Old", "one\n\ntwo")] {
                let first = convert(json!({ "text": text, "attachments": former }));
                let mut stored =
                    Message::chat("bot", first.text.as_str()).with_id(first.end_of_id());
                for (is_edited, state) in [(false, "running"), (true, "done")] {
                    let mut update = convert(json!({ "attachments": attached("Status", state) }));
                    update.keep_text_of(&stored, is_edited);
                    stored.content = update.text_of_edit().as_str().into();
                    assert_eq!(stored.content.text(), format!("{kept}Status\n> {state}"));
                }
            }
        }
    }

    #[test]
    fn link_names_decides_about_bare_names_and_its_absence_leaves_them_to_blocks() {
        let section = json!({ "type": "section", "text": { "type": "mrkdwn", "text": "@here" } });
        for (link_names, shown) in [
            (json!(null), "@here\n> \\@bob"),
            (json!(true), "@here\n> @bob"),
            (json!(false), "\\@here\n> \\@bob"),
        ] {
            let payload = json!({ "link_names": link_names, "blocks": [section], "attachments": [{ "text": "@bob" }] });
            assert_eq!(BotMessage::of(&payload, &Imported::new(), true).text, shown);
        }
    }

    #[test]
    fn a_menu_without_space_for_groups_or_descriptions_still_works_and_says_so() {
        let both = ["ignored_option_description", "ignored_option_group_label"];
        for (menus, chars, warnings) in
            [(1, 40, &[][..]), (1, 60, &both[..1]), (1, 75, &both[1..]), (3, 40, &both)]
        {
            let [group, own, more] = ["g", "o", "d"].map(|letter| letter.repeat(chars));
            let more = if chars == 75 { "d" } else { &more };
            let option = json!({ "text": plain(&own), "description": plain(more), "value": "v" });
            let menu = json!({ "type": "static_select", "option_groups": [{ "label": plain(&group), "options": vec![option; 80] }] });
            let payload =
                json!({ "blocks": [{ "type": "actions", "elements": vec![menu; menus] }] });
            let mut message = BotMessage::of(&payload, &Imported::new(), true);
            message.warnings.remove("blocks_not_stored");
            assert_eq!(Vec::from_iter(message.warnings), warnings, "{menus} {chars}");
            let label = &message.panel.unwrap().controls[0].options[0].label;
            assert_eq!(super::super::own_label(label), own);
        }
    }

    #[test]
    fn the_text_of_a_confirmation_becomes_markdown() {
        let names = Imported::from([(SlackId::User("U1".into()), "ann".into())]);
        for (kind, text, shown) in
            [("mrkdwn", "*all*\nof <@U1>", "**all**\nof @ann"), ("plain_text", "*all*", "\\*all*")]
        {
            let mut asking = button("Drop");
            asking["confirm"] = json!({ "text": { "type": kind, "text": text } });
            let payload = json!({ "blocks": [{ "type": "actions", "elements": [asking] }] });
            let control = BotMessage::of(&payload, &names, true).panel.unwrap().controls.remove(0);
            assert_eq!(control.confirm.unwrap().text.trim_end(), shown);
            assert_eq!(
                BotMessage::of(&payload, &Imported::new(), true).unknown.is_empty(),
                kind == "plain_text"
            );
        }
    }

    #[test]
    fn a_message_beyond_the_limits_keeps_its_words() {
        let large = json!({ "type": "button", "text": plain("Go"), "value": "x".repeat(2000) });
        for (count, has_panel, warning) in
            [(10, true, "blocks_not_stored"), (20, false, "controls_too_large")]
        {
            let payload = json!({ "text": "Ship?", "blocks": [{ "type": "actions", "elements": vec![large.clone(); count] }] });
            let message = BotMessage::of(&payload, &Imported::new(), true);
            assert!(
                message.text.starts_with("Ship?\n[Go") && message.warnings.contains(warning),
                "{message:?}"
            );
            assert_eq!(message.panel.is_some(), has_panel);
        }
    }
}
