//! Slack's ids of people, groups and rooms. Webhooks, the HTTP API and Slack's API all read them here.
//!
//! ```text
//!   user mika    URT0MIKAZ0       bot deploy-2    BRT0DEPLOYZ12      Z escapes `z`, `-` and `_`,
//!   room ops     CRT0OPSZ0        group on-call   SRT0ONZ1CALL       and Z0 fills a short id
//! ```
//!
//! A person or a room that was imported from Slack keeps its former id.

use std::collections::BTreeSet;

use super::Server;
use crate::domain::ids::{Name, conversation};
use crate::gateway::slack_text::{Imported, SlackId};

/// Follows the first letter of each id that is made from a name.
const MARK: &str = "RT0";
/// Slack's ids have at least this many characters.
const ID_BYTES_LEAST: usize = 9;

pub(in crate::gateway::api) fn id_of(initial: char, name: &str) -> String {
    let escaped = name.replace('z', "zz").replace('-', "z1").replace('_', "z2");
    let mut id = format!("{initial}{MARK}{}", escaped.to_ascii_uppercase());
    while id.len() < ID_BYTES_LEAST {
        id += "Z0";
    }
    id
}

/// The name of which [`id_of`] has made `id`.
pub(in crate::gateway::api) fn name_in(id: &str, initial: char) -> Option<String> {
    let (mut name, mut rest) =
        (String::new(), id.strip_prefix(initial)?.strip_prefix(MARK)?.chars());
    while let Some(letter) = rest.next() {
        name.extend(match letter {
            'Z' => match rest.next()? {
                'Z' => Some('z'),
                '1' => Some('-'),
                '2' => Some('_'),
                _ => None,
            },
            letter => Some(letter.to_ascii_lowercase()),
        });
    }
    (Name::is_valid(&name) && id_of(initial, &name) == id).then_some(name)
}

/// The names for those of `ids` that mean something. A name need not have an account or a room.
pub(super) fn names_of(server: &dyn Server, ids: BTreeSet<SlackId>) -> Imported {
    let own_name = |id: &SlackId| match id {
        SlackId::User(id) => name_in(id, 'U'),
        SlackId::Group(id) => name_in(id, 'S'),
        SlackId::Room(id) | SlackId::Destination(id) => name_in(id, 'C'),
    };
    let mut names: Imported =
        ids.iter().filter_map(|id| Some((id.clone(), own_name(id)?))).collect();
    if names.len() < ids.len() {
        names.extend(server.imported(ids));
    }
    names
}

/// The room, or the conversation of the user `own`, that the id of a channel or of a user means.
pub(super) fn destination_of(server: &dyn Server, id: &str, own: &str) -> Option<String> {
    let name_of = |id: SlackId| names_of(server, [id].into()).into_values().next();
    let with = |other: String| conversation(own, &other).into();
    match id.chars().next()? {
        'D' => name_in(id, 'D').map(with),
        'U' | 'W' => name_of(SlackId::User(id.into())).map(with),
        'C' | 'G' => name_of(SlackId::Destination(id.into())),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_has_slacks_form_and_one_name() {
        assert_eq!([id_of('U', "mika"), id_of('B', "deploy-2")], ["URT0MIKAZ0", "BRT0DEPLOYZ12"]);
        for name in ["a", "z", "z0", "zz-_z1", "on-call_2"] {
            assert_eq!(name_in(&id_of('U', name), 'U').as_deref(), Some(name));
        }
        for wrong in ["", "URT0", "URT0MIKA", "URT0MIKAZ", "URT0MIKAZ3", "CRT0MIKAZ0", "U024BE7LH"]
        {
            assert_eq!(name_in(wrong, 'U'), None, "{wrong}");
        }
    }
}
