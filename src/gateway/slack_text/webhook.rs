//! The text of a webhook, in which plain text mentions nobody. Tools put the words of strangers there, such as the title of an issue.
//!
//! An `@` of plain text that would be a mention gets a backslash. Whether it would be one depends on what surrounds it, also in other
//! fields. So it is marked first, and the whole text decides.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{Names, markdown, string};
use crate::domain::formatting::unformatted;
use crate::domain::markup::{AtomKind, atoms, atoms_with};
use crate::domain::mentions::exact;

/// Marks an `@` of plain text. Unicode reserves this code point for the internal use of programs.
const MARK: &str = "\u{fdd0}";

/// Stands for [`exact::END`] during the conversion, which would trim that space.
const END_MARK: char = '\u{fdd1}';
/// The most ids of one message that are looked up.
const IDS_MAX: usize = 500;

/// The id of a person, a group or a channel at Slack.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SlackId {
    User(String),
    Group(String),
    /// In a text, where it must not reveal the name of a private room.
    Room(String),
    /// A channel that a request is about. The server then checks the right to it.
    Destination(String),
}

/// The names that an import has given to some ids.
pub(crate) type Imported = BTreeMap<SlackId, String>;

struct Webhook<'a> {
    imported: &'a Imported,
    /// The ids that `imported` lacks.
    unknown: RefCell<BTreeSet<SlackId>>,
    links_names: bool,
    links_names_in_blocks: bool,
}

impl Webhook<'_> {
    fn name_of(&self, id: SlackId) -> Option<&str> {
        let (found, mut unknown) = (self.imported.get(&id), self.unknown.borrow_mut());
        if found.is_none() && unknown.len() < IDS_MAX {
            unknown.insert(id);
        }
        found.map(String::as_str)
    }
}

impl Names for Webhook<'_> {
    fn user(&self, id: &str) -> Option<&str> {
        self.name_of(SlackId::User(id.into()))
    }

    fn room(&self, id: &str) -> Option<&str> {
        self.name_of(SlackId::Room(id.into()))
    }

    fn group(&self, id: &str) -> Option<&str> {
        self.name_of(SlackId::Group(id.into()))
    }

    fn links_names_in_blocks(&self) -> bool {
        self.links_names_in_blocks
    }

    fn links_names(&self) -> bool {
        self.links_names
    }

    fn end_of_mention(&self) -> Option<char> {
        Some(END_MARK)
    }

    fn plain(&self, text: &str) -> String {
        text.replace(['@', '＠'], MARK)
    }
}

/// The [`markdown`] of `payload`, and the ids in it that `imported` lacks.
pub(crate) fn of_webhook(payload: &Value, imported: &Imported) -> (String, BTreeSet<SlackId>) {
    let links_names = link_names(payload).unwrap_or(true);
    convert(payload, imported, (links_names, false))
}

/// The field `link_names`, if `payload` has it.
pub(super) fn link_names(payload: &Value) -> Option<bool> {
    let given = Some(&payload["link_names"]).filter(|given| !given.is_null())?;
    Some(!matches!(&*string(given), "0" | "false"))
}

/// The same as [`of_webhook`], with a choice of [`Names::links_names`] and [`Names::links_names_in_blocks`].
pub(super) fn convert(
    payload: &Value,
    imported: &Imported,
    (links_names, links_names_in_blocks): (bool, bool),
) -> (String, BTreeSet<SlackId>) {
    let names =
        Webhook { imported, unknown: RefCell::default(), links_names, links_names_in_blocks };
    // With U+0001 a text could pose as an invitation, or name a file.
    let marked = markdown(payload, &names).replace(['\0', '\u{1}'], "");
    (escape_marked(marked.replace(END_MARK, &exact::END.to_string())), names.unknown.take())
}

/// Replaces each [`MARK`] by an `@`, with a backslash where that would be a mention.
fn escape_marked(marked: String) -> String {
    if !marked.contains(MARK) {
        return marked;
    }
    // A code of formatting could hide a name here, and not from those who read it. Removing one can form another.
    let marked = unformatted(&marked).replace('\x1b', "");
    let text = marked.replace(MARK, "@");
    // Any word may be a display name.
    let names = atoms(&text, |_| true).into_iter().chain(atoms_with(&text, |_| true, |_| Some(0)));
    let starts: BTreeSet<usize> =
        names.filter(|it| it.kind == AtomKind::Name).map(|it| it.whole.start).collect();
    let (mut out, mut at) = (String::new(), 0);
    for part in marked.split(MARK) {
        at += part.len();
        out.extend([part, if starts.contains(&at) { "\\@" } else { "@" }]);
        at += 1;
    }
    out.pop();
    out
}
