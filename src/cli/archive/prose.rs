//! The text of a message as HTML. [`markup`](crate::domain::markup) finds its code, links and marks, and [`blocks()`] its quotes, lists and tables.
//!
//! Promise: each byte of the text passes through [`escaped`], and a link has only the schemes that the parser takes.

use std::ops::Range;

use crate::cli::markdown::CODE;
use crate::cli::markdown::blocks::{Block, DEPTH_MAX, Dialect, Item, blocks, quoted_code};
use crate::domain::emoji::{may_follow, name_at};
use crate::domain::formatting::{
    BOLD, Format, ITALIC, STRUCK_OUT, UNDERLINE, pieces, without_ansi,
};
use crate::domain::markup::{Atom, AtomKind, Role, atoms, displayed_atoms, marks, masked};

/// A longer text is shown as it was written.
const TEXT_BYTES_MAX: usize = 64 * 1024;
/// Another word after three backticks is the first line of the code.
const LANGUAGES: &str = "bash bat c c# c++ clojure console cpp cs csharp css csv dart diff dockerfile elixir erlang go golang graphql groovy haskell \
    hcl html http ini java javascript js json jsonc jsx julia kotlin latex log lua makefile markdown md nginx nix objc perl php \
    plaintext powershell proto py python r rb rs ruby rust scala scss sh shell sql swift terraform text toml ts tsx txt \
    typescript vue xml yaml yml zig zsh";
const STYLES: [(char, &str); 5] =
    [(BOLD, "b"), (ITALIC, "i"), (UNDERLINE, "u"), (STRUCK_OUT, "s"), (CODE, "code")];

/// What the names in a text mean.
pub(super) trait Lookup {
    /// How the account `name` is shown.
    fn person(&self, _name: &str) -> Option<String> {
        None
    }

    /// The picture of the team's emoji `name`, as HTML.
    fn emoji(&self, _name: &str) -> Option<String> {
        None
    }
}

impl Lookup for () {}

pub(super) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

pub(super) fn html_of(styled: &str, names: &dyn Lookup) -> String {
    let (mut text, mut styles) = (String::new(), Vec::new());
    for (format, piece) in pieces(&without_ansi(styled).replace("\r\n", "\n")) {
        styles.push((text.len()..text.len() + piece.len(), format));
        text.push_str(piece);
    }
    if text.len() > TEXT_BYTES_MAX {
        return escaped(&text);
    }
    let atoms = &displayed_atoms(&text, |name| names.person(name).is_some());
    let masked = &masked(&text, atoms);
    let mut writer =
        Writer { text: &text, masked, atoms, styles: &styles, names, depth: 0, out: String::new() };
    writer.blocks();
    writer.out
}

/// Each line or cell that its methods take is a part of `masked`, which has the indexes of `text`.
struct Writer<'a> {
    text: &'a str,
    masked: &'a str,
    atoms: &'a [Atom],
    /// Those of IRC.
    styles: &'a [(Range<usize>, Format)],
    names: &'a dyn Lookup,
    /// The number of quotes around the current line.
    depth: usize,
    out: String,
}

impl Writer<'_> {
    fn blocks(&mut self) {
        let mut line_break = "";
        for (depth, block) in blocks(self.text, self.masked, Dialect::Page) {
            let due = if depth == self.depth { line_break } else { "" };
            line_break = "";
            self.set_depth(depth);
            match block {
                Block::List(items) => self.list(&items),
                Block::Table(rows) => self.within("table", "", |writer| writer.table(&rows)),
                Block::Heading(title) => {
                    self.within("p", r#" class="heading""#, |writer| writer.inline(title));
                }
                Block::Line(line) => {
                    self.out.push_str(due);
                    self.inline(line);
                    // The margin of a block stands for the empty lines after it.
                    let is_margin = line.is_empty() && due.is_empty() && !self.out.is_empty();
                    line_break = if is_margin || self.out.ends_with("</pre>") { "" } else { "\n" };
                }
            }
        }
        self.set_depth(0);
    }

    /// Closes or opens quotes until `depth` of them are open.
    fn set_depth(&mut self, depth: usize) {
        let tag = if depth < self.depth { "</blockquote>" } else { "<blockquote>" };
        self.out.push_str(&tag.repeat(depth.abs_diff(self.depth)));
        self.depth = depth;
    }

    fn within(&mut self, tag: &str, attributes: &str, fill: impl FnOnce(&mut Self)) {
        self.out.extend(["<", tag, attributes, ">"]);
        fill(self);
        self.out.extend(["</", tag, ">"]);
    }

    fn list(&mut self, items: &[Item]) {
        // The indent and the tag of each list around the item.
        let mut open: Vec<(usize, &str)> = Vec::new();
        for &Item { indent, number, words, ref gap, .. } in items {
            let tag = number.map_or("ul", |_| "ol");
            let is_inside = |open: &[(usize, &str)]| {
                open.last().is_none_or(|it| indent >= it.0 + 2 && open.len() < DEPTH_MAX)
            };
            while let Some(&(outer, other)) = open.last()
                && (open.len() > 1 && indent < outer || other != tag && !is_inside(&open))
            {
                self.out.extend(["</li></", other, ">"]);
                open.pop();
            }
            if is_inside(&open) {
                self.out.extend(["<", tag, ">"]);
                open.push((indent, tag));
            } else {
                self.out.push_str("</li>");
            }
            self.out.push_str(&number.map_or("<li>".into(), |it| format!(r#"<li value="{it}">"#)));
            self.inline(words);
            for line in gap {
                self.inline(line.trim_matches(' '));
            }
        }
        self.out.extend(open.iter().rev().flat_map(|it| ["</li></", it.1, ">"]));
    }

    fn table(&mut self, rows: &[Vec<&str>]) {
        let side = |column: usize| match rows[1].get(column).and_then(|it| it.strip_suffix(':')) {
            Some(rest) if rest.starts_with(':') => r#" class="centre""#,
            Some(_) => r#" class="end""#,
            None => "",
        };
        for (at, row) in rows.iter().enumerate().filter(|it| it.0 != 1) {
            let start = self.out.len();
            for (column, cell) in row.iter().enumerate() {
                self.within(if at == 0 { "th" } else { "td" }, side(column), |it| it.inline(cell));
            }
            let cells = self.out.split_off(start).replace("\\|", "|");
            self.out.extend(["<tr>", &cells, "</tr>"]);
        }
    }

    fn inline(&mut self, line: &str) {
        let start = line.as_ptr().addr() - self.masked.as_ptr().addr();
        let mut done = start;
        for (mark, role) in marks(line) {
            self.unmarked(done..start + mark.start);
            done = start + mark.end;
            let bracket = if role == Role::Opens { "<" } else { "</" };
            match &line[mark] {
                run if role == Role::Escaped => self.out.extend(run.split('\\')),
                "**" => self.out.extend([bracket, "strong>"]),
                "~~" => self.out.extend([bracket, "s>"]),
                _ => self.out.extend([bracket, "em>"]),
            }
        }
        self.unmarked(done..start + line.len());
    }

    /// Writes the words and the atoms in `part`.
    fn unmarked(&mut self, Range { mut start, end }: Range<usize>) {
        let later = &self.atoms[self.atoms.partition_point(|it| it.whole.start < start)..];
        for atom in later.iter().take_while(|it| it.whole.start < end) {
            self.words(start..atom.whole.start);
            self.atom(atom);
            start = atom.whole.end;
        }
        self.words(start..end);
    }

    fn atom(&mut self, Atom { kind, whole, inner }: &Atom) {
        let (typed, words) = (&self.text[whole.clone()], &self.text[inner.clone()]);
        let link = |target: &str, label: &str| {
            format!(r#"<a href="{}" rel="noreferrer">{label}</a>"#, escaped(target))
        };
        let html = match kind {
            AtomKind::Code if typed.starts_with("```") => {
                let is_label = |it: &str| {
                    it.is_empty() || LANGUAGES.split(' ').any(|one| one.eq_ignore_ascii_case(it))
                };
                let words: &str = &quoted_code(words, self.depth, "");
                let code = words
                    .split_once('\n')
                    .filter(|it| is_label(it.0.trim_end()) && !it.1.is_empty())
                    .map_or(words, |it| it.1);
                format!("<pre>{}</pre>", escaped(code.strip_suffix('\n').unwrap_or(code)))
            }
            AtomKind::Code => format!("<code>{}</code>", escaped(words)),
            AtomKind::Link => {
                let target = &self.text[inner.end + 2..whole.end - 1];
                let mut code = atoms(words, |_| false);
                code.retain(|it| it.kind == AtomKind::Code);
                let (masked, styles) =
                    (&masked(words, &code), &[(0..words.len(), Format::default())]);
                let mut label = Writer {
                    text: words,
                    masked,
                    atoms: &code,
                    styles,
                    names: &(),
                    depth: 0,
                    out: String::new(),
                };
                label.inline(masked);
                // A label that looks like another address gets the real host beside it.
                let host = target.split('/').nth(2).unwrap_or(target.trim_start_matches("mailto:"));
                let may_mislead = words != host
                    && words != target
                    && words.split(' ').any(|it| it.trim_matches('.').contains(['.', '@']));
                let note = if may_mislead {
                    format!(" <small>({})</small>", escaped(host))
                } else {
                    String::new()
                };
                link(target, &label.out) + &note
            }
            // It has no host, or a user name that could be mistaken for one.
            AtomKind::Address
                if !words.contains(['.', '/'])
                    || words.split('/').nth(2).is_some_and(|it| {
                        words.contains("://") && (it.is_empty() || it.contains('@'))
                    }) =>
            {
                escaped(words)
            }
            AtomKind::Address if words.starts_with(['w', 'W']) => {
                link(&format!("https://{words}"), &escaped(words))
            }
            AtomKind::Address => link(words, &escaped(words)),
            AtomKind::Name => {
                let shown = self.names.person(&words.trim_start_matches('@').to_lowercase());
                format!(
                    r#"<bdi class="at">{}</bdi>"#,
                    escaped(&shown.map_or(words.into(), |it| format!("@{it}")))
                )
            }
            AtomKind::Escaped => escaped(&words.replace("\\`", "`").replace("\\]", "]")),
        };
        self.out.push_str(&html);
    }

    /// Writes `part`, with pictures for the team's emoji.
    fn words(&mut self, part: Range<usize>) {
        let (text, mut done) = (&self.text[..part.end], part.start);
        for at in text[part.clone()].match_indices(':').map(|it| part.start + it.0) {
            if let Some(name) = name_at(&text[at..]).filter(|_| at >= done)
                && let Some(picture) = self.names.emoji(name).filter(|_| may_follow(&text[..at]))
            {
                self.styled(done..at);
                self.out.push_str(&picture);
                done = at + name.len() + 2;
            }
        }
        self.styled(done..part.end);
    }

    fn styled(&mut self, Range { start, end }: Range<usize>) {
        let later = &self.styles[self.styles.partition_point(|it| it.0.end <= start)..];
        for (run, format) in later.iter().take_while(|it| it.0.start.max(start) < end) {
            let piece = escaped(&self.text[run.start.max(start)..run.end.min(end)]);
            let on = STYLES.iter().filter(|(code, _)| format.has(*code));
            self.out.push_str(&on.fold(piece, |inner, (_, tag)| format!("<{tag}>{inner}</{tag}>")));
        }
    }
}

/// Checks that the HTML of `text` has only our tags, in pairs, and only links of known schemes.
#[cfg(any(test, fuzzing))]
pub(crate) fn check(text: &str) {
    const TAGS: &str = "a b blockquote code em i li ol p pre s small strong table td th tr u ul";
    let (html, mut open) = (html_of(text, &()).to_lowercase(), Vec::new());
    for tag in html.split('<').skip(1).map(|it| it.split_once('>').expect("a tag ends").0) {
        let (name, attributes) = tag.split_once(' ').unwrap_or((tag, ""));
        if let Some(name) = name.strip_prefix('/') {
            assert_eq!(open.pop(), Some(name), "{html}");
            continue;
        }
        let parts: Vec<&str> = attributes.split('"').collect();
        let is_safe = |target: &str| {
            ["http://", "https://", "mailto:"].iter().any(|it| target.starts_with(it))
        };
        assert!(
            TAGS.split(' ').any(|it| it == name)
                && (name != "a" || parts.len() == 5 && is_safe(parts[1])),
            "{html}"
        );
        open.push(name);
    }
    assert!(open.is_empty(), "{html}");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::markup::cases;

    /// The tags and the words of a `reading` of the page, such as `<strong|a>`, without those that only the page has.
    fn expected(reading: &str) -> String {
        let (mut parts, mut ends) = (reading.split('<'), Vec::new());
        let mut html = escaped(parts.next().unwrap());
        for (tag, rest) in parts.map(|it| it.split_once('|').unwrap()) {
            let name = tag.split(' ').next().unwrap();
            let is_ours = name != "div" && !html.ends_with("<pre>");
            ends.extend(
                ["</", "<"].map(|it| if is_ours { format!("{it}{name}>") } else { String::new() }),
            );
            rest.split('>').for_each(|words| html.extend([ends.pop().unwrap(), escaped(words)]));
        }
        html
    }

    #[test]
    fn the_archive_has_the_blocks_of_the_page() {
        for [text, reading, _] in cases::<[String; 3]>("blocks") {
            let bare = |part: &str| {
                part.split_once('>').map_or(part.into(), |(tag, rest)| {
                    format!("<{}>{rest}", tag.split(' ').next().unwrap())
                })
            };
            assert_eq!(
                html_of(&text, &()).split('<').map(bare).collect::<String>(),
                expected(&reading)
            );
            let numbers = |text: &str, start| -> Vec<String> {
                let digits = |rest: &str| rest.chars().take_while(char::is_ascii_digit).collect();
                text.split(start).skip(1).map(digits).collect()
            };
            assert_eq!(numbers(&html_of(&text, &()), "<li value=\""), numbers(&reading, "<li "));
        }
        cases::<String>("as_typed")
            .iter()
            .for_each(|text| assert_eq!(html_of(text, &()), escaped(text)));
        assert!(
            include_str!("../../../web/chat/text/fences.js")
                .replace('\\', "")
                .contains(&format!("\"{}\"", LANGUAGES.replace(' ', "|")))
        );
    }

    #[test]
    fn links_lead_where_they_say() {
        for (text, html) in [
            (
                "\x02see\x02 www.a.example.",
                r#"<b>see</b> <a href="https://www.a.example">www.a.example</a>."#,
            ),
            (
                "[*a* `b`](https://a.example/\"&)",
                r#"<a href="https://a.example/&quot;&amp;"><em>a</em> <code>b</code></a>"#,
            ),
            (
                "[b.example](http://a.example)",
                r#"<a href="http://a.example">b.example</a> <small>(a.example)</small>"#,
            ),
        ] {
            assert_eq!(html_of(text, &()).replace(r#" rel="noreferrer""#, ""), html);
        }
    }

    #[test]
    fn no_text_becomes_markup_or_loses_a_letter() {
        let parts: Vec<_> = "*,_,~~,`,```,[,](,),http://,mailto:,www.,\\, ,\n,\n- ,\n  1. ,\n> ,\n# ,|,\n-|-\n,<x>,\",\x02,:,é".split(',').collect();
        let mut random = fastrand::Rng::with_seed(80);
        for _ in 0..5000 {
            let text: String = (0..24).map(|_| parts[random.usize(..parts.len())]).collect();
            check(&text);
            assert!(
                html_of(&text, &()).matches('é').count() >= text.matches('é').count(),
                "{text:?}"
            );
        }
    }
}
