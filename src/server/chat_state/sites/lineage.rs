//! The past of a record, and how two branches of it become one.
//!
//! ```text
//!              ┌─ eve is removed ────── the disks go back ─┐
//!   ann, eve ──┤                                           ├──▶ ann, dan
//!              └────────────────────── dan is invited ─────┘
//! ```
//!
//! A record lists the epochs that have changed it, and the stamp at which each *field* got its value. Each member of a set is a field.
//! If one branch lacks a value whose stamp is in its own past, it has replaced or removed that value, and wins. If both have changed a
//! field, the stricter value wins, and a removal from a room. This is an observed-remove map with a version vector, so any site can merge, in any order.
//!
//! Source: Bieniusa and others (2012), "An optimized conflict-free replicated set".

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use super::Stamp;
use super::directory::{Record, Value};
pub(crate) use crate::protocol::sites::directory::Lineage;

/// The most epochs that a record lists. All before the first of them count as its past.
const EPOCHS_MAX: usize = 64;
/// The objects whose fields change one by one.
const OBJECTS: [&str; 11] =
    ["", "site", "logins", "person", "card", "kicks", "room", "sites", "rules", "access", "about"];
const SETS: [&str; 6] = ["rooms", "invited", "writers", "moderators", "modes", "causes"];
/// The sets that give a right in a room, and how many removals from them a record remembers.
const RIGHTS: [&str; 3] = ["invited", "writers", "moderators"];
const REMOVALS_MAX: usize = 200;
/// The values of a role or of a room's writers, the strictest last.
const STRICTNESS: [&str; 5] = ["moderator", "member", "guest", "invited", "nobody"];

/// The names that lead to a field. A member of a set ends with an empty name, and its own text.
type Path = Vec<String>;
type Fields = BTreeMap<Path, Json>;

fn key_of(path: &Path) -> String {
    format!("{:x}", crc32fast::hash(path.join("\n").as_bytes()))
}

fn fields_of(value: &Value) -> Fields {
    let (mut fields, mut open) = (Fields::new(), vec![(Path::new(), json!(value))]);
    while let Some((path, json)) = open.pop() {
        let name = path.last().map_or("", String::as_str);
        match json {
            Json::Null => {}
            Json::Object(all) if OBJECTS.contains(&name) => {
                open.extend(all.into_iter().map(|(name, it)| ([&path[..], &[name]].concat(), it)));
                fields.insert(path, json!({}));
            }
            Json::Array(all) if SETS.contains(&name) => {
                let path_of = |it: &Json| [&path[..], &[String::new(), it.to_string()]].concat();
                fields.extend(all.into_iter().map(|it| (path_of(&it), it)));
                fields.insert(path, json!([]));
            }
            _ => _ = fields.insert(path, json),
        }
    }
    fields
}

fn value_of(fields: Fields) -> Option<Value> {
    let mut whole = Json::Null;
    for (path, json) in fields {
        let mut place = &mut whole;
        for name in path.iter().take_while(|it| !it.is_empty()) {
            place = (place.is_object() || place.is_null()).then(|| &mut place[name])?;
        }
        match place {
            Json::Array(set) => set.push(json),
            _ if path.iter().any(String::is_empty) => *place = json!([json]),
            _ => *place = json,
        }
    }
    serde_json::from_str(&whole.to_string()).ok()
}

fn strictness(path: &Path, json: &Json) -> Option<usize> {
    let is_right = path.last().is_some_and(|it| it == "role" || it == "writers");
    STRICTNESS.iter().position(|it| is_right && json == it || *json == true)
}

impl Lineage {
    fn has(&self, stamp: Stamp) -> bool {
        self.past.iter().any(|(first, last)| (*first..=*last).contains(&stamp))
            || self.past.len() >= EPOCHS_MAX && stamp < self.past[0].0
    }

    /// Whether it has all changes of `other`.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        self.base >= other.base && other.past.iter().all(|(_, last)| self.has(*last))
    }

    /// Whether it has the change that has set this field of `other`.
    fn has_seen(&self, other: &Self, key: &str) -> bool {
        other.changed.get(key).map_or(self.base >= other.base, |it| self.has(*it))
    }

    fn add(&mut self, epochs: &[(Stamp, Stamp)]) {
        let sorted = BTreeSet::from_iter([&self.past, epochs].concat());
        self.past = BTreeMap::from_iter(sorted).into_iter().collect();
        self.past.drain(..self.past.len().saturating_sub(EPOCHS_MAX));
    }

    /// The `former` value becomes `value`, in this epoch and at this stamp.
    pub(super) fn note(&mut self, former: &Value, value: &Value, (epoch, stamp): (Stamp, Stamp)) {
        let (before, known) = (fields_of(former), std::mem::take(&mut self.changed));
        let after = fields_of(value);
        let is_right = |it: &&Path| matches!(&it[..], [.., set, mark, _] if mark.is_empty() && RIGHTS.contains(&&**set));
        self.removed.extend(
            before
                .keys()
                .filter(|it| is_right(it) && !after.contains_key(*it))
                .map(|it| (stamp, key_of(it))),
        );
        self.removed = self.removed.iter().rev().take(REMOVALS_MAX).cloned().collect();
        for (path, json) in after {
            let key = key_of(&path);
            let since =
                if before.get(&path) == Some(&json) { known.get(&key) } else { Some(&stamp) };
            self.changed.extend(since.map(|it| (key, *it)));
        }
        self.born = if *former == Value::Granted { stamp } else { self.born };
        self.add(&[(epoch, stamp)]);
    }
}

impl Record {
    pub(crate) fn lineage(&self) -> Lineage {
        self.lineage.clone().unwrap_or(Lineage { base: self.version, ..Lineage::default() })
    }

    /// This record with what only the one with the `lower` version has.
    pub(super) fn joined(&self, lower: &Self) -> Self {
        let content = match (&self.value, &lower.value) {
            (Value::Removed { is_erased: false }, Value::Removed { is_erased: true }) => {
                lower.clone()
            }
            (Value::Removed { .. }, _) | (_, Value::Granted) => self.clone(),
            (_, Value::Removed { .. }) | (Value::Granted, _) => lower.clone(),
            _ if self.lineage().includes(&lower.lineage()) => self.clone(),
            _ => self.merged(lower),
        };
        let Self { home, tenure, .. } = if lower.outranks(self) { lower } else { self };
        Self { home: home.clone(), tenure: tenure.clone(), ..content }
    }

    fn merged(&self, lower: &Self) -> Self {
        let sides = [lower, self].map(|it| (fields_of(&it.value), it.lineage()));
        let [(low_fields, low), (high_fields, high)] = &sides;
        let (base, born) = (low.base.max(high.base), low.born.min(high.born));
        let mut lineage = Lineage {
            base,
            born,
            past: low.past.clone(),
            changed: BTreeMap::new(),
            removed: &low.removed | &high.removed,
        };
        lineage.add(&high.past);
        // Nobody gets into a private room through its namesake.
        let is_outsider = |path: &Path| {
            let is_private = |it: &Fields| {
                it.contains_key(&["rules", "access", "is_private"].map(String::from)[..])
            };
            low.born != high.born
                && path.iter().any(String::is_empty)
                && sides.iter().any(|(it, _)| is_private(it) && !it.contains_key(path))
        };
        let mut fields = Fields::new();
        for path in low_fields.keys().chain(high_fields.keys()).filter(|it| !is_outsider(it)) {
            let key = key_of(path);
            let offers = [(low_fields, low, high), (high_fields, high, low)]
                .map(|(all, own, other)| Some((!other.has_seen(own, &key), all.get(path)?, own)));
            let is_in_both = offers.iter().all(Option::is_some);
            let kept = offers.into_iter().flatten().filter(|(is_new, _, own)| {
                is_in_both
                    || *is_new && lineage.removed.iter().all(|it| it.1 != key || own.has(it.0))
            });
            if let Some((_, json, own)) = kept.max_by_key(|it| (it.0, strictness(path, it.1))) {
                fields.insert(path.clone(), json.clone());
                lineage.changed.extend(own.changed.get(&key).map(|it| (key, *it)));
            }
        }
        let value = value_of(fields).unwrap_or_else(|| self.value.clone());
        Self { value, lineage: Some(lineage), ..self.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(record: &Record, stamp: Stamp, access: Json) -> Record {
        let value = serde_json::from_value(json!({"rules": {"access": access}})).unwrap();
        let mut lineage = record.lineage();
        lineage.note(&record.value, &value, (stamp / 100 * 100, stamp));
        Record { value, version: stamp, lineage: Some(lineage), ..record.clone() }
    }

    #[track_caller]
    fn assert_merges(one: &Record, other: &Record, access: Json) {
        let expected = changed(one, 0, access).value;
        for both in [one.joined(other), other.joined(one)] {
            assert_eq!(
                [&both.value, &one.joined(&both).value, &other.joined(&both).value],
                [&expected; 3]
            );
        }
    }

    #[test]
    fn each_branch_keeps_its_changes_and_the_stricter_value_wins() {
        let common = changed(&Record::default(), 100, json!({"invited": ["ann", "eve"]}));
        let lost = changed(&common, 101, json!({"invited": ["ann", "bob"], "writers": "nobody"}));
        let access =
            json!({"invited": ["ann", "dan", "eve"], "writers": "invited", "is_private": true});
        let both =
            json!({"invited": ["ann", "bob", "dan"], "writers": "nobody", "is_private": true});
        assert_merges(&lost, &changed(&common, 200, access), both);
    }

    #[test]
    fn a_removal_wins_over_a_new_invitation_on_the_other_branch() {
        let common = changed(&Record::default(), 100, json!({"invited": ["eve"]}));
        let again = changed(&changed(&common, 101, json!({})), 102, json!({"invited": ["eve"]}));
        assert_merges(&again, &changed(&common, 200, json!({})), json!({}));
    }

    #[test]
    fn a_backup_of_version_0_4_undoes_no_removal() {
        let old =
            |stamp, access| Record { lineage: None, ..changed(&Record::default(), stamp, access) };
        let restored =
            changed(&old(1, json!({"invited": ["eve"]})), 200, json!({"invited": ["dan", "eve"]}));
        assert_merges(&old(2, json!({})), &restored, json!({"invited": ["dan"]}));
    }

    #[test]
    fn a_namesake_opens_no_private_room() {
        let private = json!({"invited": ["ann"], "is_private": true});
        let public = changed(&Record::default(), 200, json!({"invited": ["eve"]}));
        assert_merges(&changed(&Record::default(), 100, private.clone()), &public, private);
    }
}
