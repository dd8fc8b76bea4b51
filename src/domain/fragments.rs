//! Finds people and rooms by a part of their names, in any case and [spelling](super::spelling).
//!
//! ```text
//!   anna: "Anna Müller"   ─▶   ann ⇒ anna, joanna   ull ⇒ anna, ulla   uel ⇒ anna, samuel   …
//! ```
//!
//! The index lists the ids for each three bytes of a text. A search reads the shortest list of its query, so a rare name costs the same
//! among any number of accounts. A query of one or two bytes reads the texts in order: nearly each has it, so a page is soon full.
//!
//! Price: about a kilobyte of memory for each person. No rule of the replicated state may use this index.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

use super::ids::Id;
use super::spelling::{folded, spellings};

type Trigram = [u8; 3];

/// What a search asks for.
#[derive(Clone, Debug)]
pub(crate) struct Fragment(String);

impl Fragment {
    /// The texts that contain `query`. An empty query is in each text.
    pub(crate) fn anywhere(query: &str) -> Self {
        Self(folded(query.trim()).replace('\n', "\0"))
    }

    /// At least the texts with a word that begins with `word`. A single Latin letter must be a whole word.
    pub(crate) fn beginning(word: &str) -> Self {
        let word = folded(word);
        Self(match word.split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap_or_default() {
            "" => word.chars().take(2).collect(),
            letter if letter.len() == 1 => format!(" {letter} "),
            start => format!(" {start}"),
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether one of `texts` has it.
    pub(crate) fn is_in(&self, texts: &[&str]) -> bool {
        self.is_empty() || forms_of(texts).contains(&self.0)
    }
}

/// A line for each form of `texts`: each spelling, its Latin words alone, and a name of another script without its spaces.
fn forms_of(texts: &[&str]) -> String {
    let mut forms = BTreeSet::new();
    for spelling in texts.iter().filter(|text| !text.is_empty()).flat_map(|text| spellings(text)) {
        forms.insert(spelling.replace(|c: char| !c.is_ascii_alphanumeric(), " "));
        forms.extend((!spelling.is_ascii()).then(|| spelling.replace([' ', '.', '-'], "")));
        forms.insert(spelling);
    }
    forms.iter().flat_map(|form| [" ", form, " \n"]).collect()
}

fn trigrams(text: &str) -> BTreeSet<Trigram> {
    text.as_bytes().array_windows().copied().collect()
}

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct FragmentIndex<K> {
    forms: BTreeMap<K, Box<str>>,
    /// Each list is sorted.
    ids: BTreeMap<Trigram, Vec<K>>,
}

impl<K> Default for FragmentIndex<K> {
    fn default() -> Self {
        Self { forms: BTreeMap::new(), ids: BTreeMap::new() }
    }
}

impl<K: Id> FragmentIndex<K> {
    /// Replaces the `texts` of `id`. Without any, the index forgets the id.
    pub(crate) fn set(&mut self, id: &str, texts: &[&str]) {
        let forms = forms_of(texts);
        let (old, new) = (trigrams(&self.forms.remove(id).unwrap_or_default()), trigrams(&forms));
        for trigram in old.symmetric_difference(&new) {
            let ids = self.ids.entry(*trigram).or_default();
            match ids.binary_search_by(|known| known.borrow().cmp(id)) {
                Ok(at) => _ = ids.remove(at),
                Err(at) => ids.insert(at, id.into()),
            }
            if ids.is_empty() {
                self.ids.remove(trigram);
            }
        }
        self.forms.extend((!forms.is_empty()).then(|| (id.into(), forms.into())));
    }

    /// Whether a text of `id` has `fragment`.
    pub(crate) fn has(&self, id: &str, fragment: &Fragment) -> bool {
        self.forms.get(id).is_some_and(|forms| forms.contains(&fragment.0))
    }

    /// The ids after `after` whose texts have `fragment`, in order.
    pub(crate) fn find<'a, 'b>(
        &'a self,
        fragment: &'b Fragment,
        after: &str,
    ) -> Box<dyn Iterator<Item = &'a K> + 'b>
    where
        'a: 'b,
    {
        let lists = fragment.0.as_bytes().array_windows::<3>();
        let lists = lists.map(|trigram| self.ids.get(trigram).map_or(&[][..], Vec::as_slice));
        let Some(shortest) = lists.min_by_key(|ids| ids.len()) else {
            let later = self.forms.range::<str, _>((Excluded(after), Unbounded));
            return Box::new(
                later.filter(|(_, forms)| forms.contains(&fragment.0)).map(|(id, _)| id),
            );
        };
        let later = &shortest[shortest.partition_point(|id| id.borrow() <= after)..];
        Box::new(later.iter().filter(move |id| self.has((*id).borrow(), fragment)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::UserId;

    #[test]
    fn a_name_is_found_by_a_part_and_by_the_beginning_of_a_word() {
        let mut index = FragmentIndex::<UserId>::default();
        for (id, name) in [("am", "Anna Müller"), ("jo", "Joanna O’Brien"), ("ll", "李 雷")] {
            index.set(id, &[id, name]);
        }
        let found = |fragment| index.find(&fragment, "").map(UserId::as_str).collect::<Vec<_>>();
        assert_eq!(found(Fragment::anywhere("ANNA")), ["am", "jo"]);
        assert_eq!(found(Fragment::anywhere("muell")), ["am"]);
        assert_eq!(found(Fragment::beginning("anna")), ["am"]);
        assert_eq!(found(Fragment::beginning("brien")), ["jo"]);
        assert_eq!(found(Fragment::beginning("o'brien")), ["jo"]);
        assert_eq!(found(Fragment::beginning("李雷")), ["ll"]);
    }

    proptest::proptest! {
        #[test]
        fn the_index_finds_what_a_look_at_all_texts_finds(
            changes in proptest::collection::vec(("[a-d]", "[abü李 -]{0,6}"), 0..12),
            query in "[abu李 ]{0,4}",
            after in "[a-b]?",
        ) {
            let (mut index, mut texts) = (FragmentIndex::<UserId>::default(), BTreeMap::new());
            for (id, text) in &changes {
                index.set(id, &[text]);
                texts.insert(id, text);
            }
            let fragment = Fragment::anywhere(&query);
            texts.retain(|id, text| **id > after && !text.is_empty() && fragment.is_in(&[text]));
            assert!(index.find(&fragment, &after).map(UserId::as_str).eq(texts.into_keys()));
        }
    }
}
