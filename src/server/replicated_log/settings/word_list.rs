//! The settings that are lists of words change by item: `design` adds that item, and `design:remove` removes it.

use crate::domain::excluded::Excluded;
use crate::domain::input::trim;
use crate::domain::provider::{is_same_group, rejoin_groups};
use crate::protocol::content::settings::NONE;

/// These settings. `retain-room` has [its own items](super::room_list).
pub(super) const WORD_LISTS: [&str; 4] =
    ["previews-except", "oidc-groups", "oidc-domains", "oidc-scopes"];
/// The end of an item that is removed.
const REMOVE: &str = ":remove";

fn items_of(name: &str, list: &str) -> Vec<String> {
    // The name of a group may have spaces and commas.
    let is_end = |c: char| c == ',' || c == ' ' && name == "previews-except";
    let pieces = list.split(is_end).map(trim).filter(|piece| !piece.is_empty() && list != NONE);
    rejoin_groups(pieces.map(String::from))
}

fn is_same(name: &str, one: &str, other: &str) -> bool {
    match name {
        "previews-except" => one.parse::<Excluded>().is_ok_and(|one| Ok(one) == other.parse()),
        "oidc-domains" => {
            one.trim_start_matches('@').eq_ignore_ascii_case(other.trim_start_matches('@'))
        }
        _ => is_same_group(one, other),
    }
}

/// The `old` list of the setting `name` after the `typed` items. Adds to `notes` which other items stay.
pub(super) fn changed(
    name: &str,
    (old, typed): (&str, &str),
    notes: &mut Vec<String>,
) -> Result<String, String> {
    let (mut kept, mut added) = (items_of(name, old), Vec::<String>::new());
    for item in items_of(name, typed) {
        let (word, count) = (item.strip_suffix(REMOVE), kept.len());
        kept.retain(|other| !is_same(name, other, word.unwrap_or(&item)));
        match word {
            Some(word) if kept.len() == count => {
                return Err(format!("{name} has no item {word:?}"));
            }
            None if !added.contains(&item) => added.push(item),
            _ => {}
        }
    }
    if !kept.is_empty() && !added.is_empty() {
        notes
            .push(format!("{name} keeps its other items. To remove one, set {name} ITEM{REMOVE}."));
    }
    kept.extend(added);
    Ok(if kept.is_empty() { NONE.into() } else { kept.join(",") })
}

/// The number of items of the `old` list that the `new` one lacks.
pub(super) fn count_removed(name: &str, old: &str, new: &str) -> usize {
    let new = items_of(name, new);
    let is_removed = |item: &&String| !new.iter().any(|other| is_same(name, item, other));
    items_of(name, old).iter().filter(is_removed).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_items_change() {
        for (name, old, typed, new) in [
            ("oidc-groups", "none", "Our staff", Some("Our staff")),
            ("oidc-groups", "staff", "design, staff", Some("design,staff")),
            ("oidc-groups", "cn=a,dc=x,staff", "CN=A, dc=x:remove,b", Some("staff,b")),
            ("oidc-groups", "staff", "staff:remove", Some("none")),
            ("oidc-groups", "staff", "stuff:remove", None),
            ("oidc-domains", "a.org,b.org", "@B.org:remove", Some("a.org")),
            ("previews-except", "1.2.3.4/32,a.org", "1.2.3.4:remove b.org", Some("a.org,b.org")),
        ] {
            let changed = changed(name, (old, typed), &mut Vec::new());
            assert_eq!(changed.ok().as_deref(), new, "{typed}");
        }
    }
}
