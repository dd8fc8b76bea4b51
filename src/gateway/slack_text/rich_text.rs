//! The block `rich_text`, in which Slack keeps what people type: sections, lists, quotes and code, of runs that each have a style.

use serde_json::Value;

use super::mrkdwn::{Reference, fenced, link, push_apart, quoted};
use super::{Names, emoji, join, kind, list, string};
use crate::domain::markup::{escaped, is_in_word};

/// Slack's styles and our marks. A run has one bit for each.
const STYLES: [(&str, &str); 3] = [("bold", "**"), ("italic", "_"), ("strike", "~~")];
/// Slack's editor indents no deeper.
const INDENT_MAX: u64 = 8;

pub(super) fn convert(block: &Value, names: &dyn Names) -> String {
    let mut out = String::new();
    for part in list(&block["elements"]) {
        let text = match kind(part) {
            "rich_text_list" => items(part, names),
            "rich_text_quote" => quoted(&section(part, names)),
            "rich_text_preformatted" => {
                fenced(&list(&part["elements"]).map(|run| typed(run, names)).collect::<String>())
            }
            _ if part["elements"].is_array() => section(part, names),
            _ => shown(part, names),
        };
        if !out.is_empty() && !out.ends_with('\n') {
            out.push('\n');
        }
        out.push_str(&if part["border"] == 1 { quoted(&text) } else { text });
    }
    out
}

/// An inner list is a list of its own with a greater `indent`. The outer one goes on after it, at an `offset`.
fn items(items: &Value, names: &dyn Names) -> String {
    let indent = "  ".repeat(items["indent"].as_u64().unwrap_or(0).min(INDENT_MAX) as usize);
    let offset = items["offset"].as_u64().unwrap_or(0);
    let item = |(item, number): (&Value, u64)| {
        let text = section(item, names);
        if items["style"] == "ordered" {
            format!("{indent}{}. {text}", offset.saturating_add(number))
        } else {
            format!("{indent}- {text}")
        }
    };
    join(list(&items["elements"]).zip(1..).map(item), "\n")
}

struct Run {
    text: String,
    styles: u8,
    /// A mention or a link.
    is_reference: bool,
}

fn section(section: &Value, names: &dyn Names) -> String {
    let run = |run: &Value| {
        let bit = |at: usize| u8::from(run["style"][STYLES[at].0] == true) << at;
        let is_reference = !matches!(kind(run), "text" | "emoji");
        Run { text: shown(run, names), styles: (0..STYLES.len()).map(bit).sum(), is_reference }
    };
    let mut runs: Vec<Run> = list(&section["elements"]).map(run).collect();
    // A mark inside a word would be shown as typed, so there a style is dropped.
    for at in 1..runs.len() {
        if runs[at - 1].text.ends_with(is_in_word) && runs[at].text.starts_with(is_in_word) {
            let shared = runs[at - 1].styles & runs[at].styles;
            (runs[at - 1].styles, runs[at].styles) = (shared, shared);
        }
    }
    let mut writer = Writer::default();
    for (at, run) in runs.iter().enumerate() {
        if run.is_reference {
            writer.restyle(run.styles);
            let next = runs.get(at + 1).map_or("", |next| &next.text);
            push_apart(&mut writer.out, &run.text, next, names);
        } else {
            run.text.split_inclusive('\n').for_each(|line| writer.write(line, run.styles));
        }
    }
    writer.restyle(0);
    writer.out
}

/// Puts marks where styles change: next to the words, and never across the end of a line.
#[derive(Default)]
struct Writer {
    out: String,
    /// The styles whose marks are open, the outermost first.
    open: Vec<usize>,
    /// Spaces that are written after the marks that close before them.
    spaces: String,
}

impl Writer {
    fn write(&mut self, line: &str, styles: u8) {
        let words = line.trim();
        let (before, rest) = line.split_at(line.len() - line.trim_start().len());
        self.spaces.push_str(before);
        if !words.is_empty() {
            self.restyle(styles);
            self.out.push_str(words);
            self.spaces.push_str(&rest[words.len()..]);
        }
        if line.ends_with('\n') {
            self.restyle(0);
        }
    }

    fn restyle(&mut self, styles: u8) {
        let is_wanted = |style: &usize| styles >> style & 1 == 1;
        let kept = self.open.iter().take_while(|style| is_wanted(style)).count();
        self.out.extend(self.open.drain(kept..).rev().map(|style| STYLES[style].1));
        self.out.extend(self.spaces.drain(..));
        for style in (0..STYLES.len()).filter(is_wanted) {
            if !self.open.contains(&style) {
                self.open.push(style);
                self.out.push_str(STYLES[style].1);
            }
        }
    }
}

/// A run as Markdown, without the styles that may span several runs.
fn shown(run: &Value, names: &dyn Names) -> String {
    let text = typed(run, names);
    if run["style"]["code"] == true && !text.trim().is_empty() {
        let ticks = if text.contains('`') { "``" } else { "`" };
        let space = if text.starts_with('`') || text.ends_with('`') { " " } else { "" };
        if text.contains('\n') {
            return fenced(&text);
        }
        return format!("{ticks}{space}{text}{space}{ticks}");
    }
    address_of(run).map_or_else(|| escaped(&text), |address| link(&text, &names.plain(&address)))
}

/// Where a run leads. A `message_mention` may name its message only by the channel and the time.
fn address_of(run: &Value) -> Option<String> {
    run["url"].as_str().map(String::from).or_else(|| {
        let channel = run["channel_id"].as_str().filter(|_| kind(run) == "message_mention")?;
        let time = run["message_ts"].as_str()?.replace('.', "");
        Some(format!("https://slack.com/archives/{channel}/p{time}"))
    })
}

/// A run as it shows in code.
fn typed(run: &Value, names: &dyn Names) -> String {
    let reference = |sign: &str, field: &str| {
        Reference { target: &format!("{sign}{}", string(&run[field])), label: "" }.shown(names)
    };
    match kind(run) {
        "text" => names.plain(&string(&run["text"])),
        "user" => reference("@", "user_id"),
        "channel" => reference("#", "channel_id"),
        "usergroup" => reference("!subteam^", "usergroup_id"),
        "broadcast" => reference("!", "range"),
        "emoji" => {
            let name = string(&run["name"]);
            let tone = run["skin_tone"].as_u64().map(|tone| format!("{name}::skin-tone-{tone}"));
            let point = |hex| char::from_u32(u32::from_str_radix(hex, 16).ok()?);
            let given = run["unicode"].as_str().and_then(|all| all.split('-').map(point).collect());
            let named = emoji(tone.as_deref().unwrap_or(&name)).map(String::from);
            named.or(given).unwrap_or_else(|| format!(":{name}:"))
        }
        // A link, a date, a colour, or what Slack adds later.
        other => {
            let fields = ["text", "fallback", "label", "value", "url"].into_iter();
            let found = fields.map(|field| string(&run[field])).find(|text| !text.is_empty());
            let found = found.map(String::from).or_else(|| address_of(run));
            found.map_or_else(|| format!("[{other}]"), |text| names.plain(&text))
        }
    }
}
