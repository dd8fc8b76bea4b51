//! Like a [`SharedMap`](super::SharedMap), but a hash trie: a lookup reads three nodes instead of thirteen among 8,000 names.
//!
//! Each message looks up its sender and its room in several of these tables. The price: a walk through a table sorts it first.

use std::collections::BTreeMap;

use foldhash::fast::RandomState;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::domain::ids::Id;

type Trie<K, V> = rpds::HashTrieMapSync<K, V, RandomState>;

/// See the module. No method reveals the order of the hashes, which differs between servers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SharedTable<K: Id, V>(Trie<K, V>);

impl<K: Id, V> Default for SharedTable<K, V> {
    fn default() -> Self {
        Self(Trie::default())
    }
}

impl<K: Id, V> SharedTable<K, V> {
    pub(crate) fn len(&self) -> usize {
        self.0.size()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, name: &str) -> Option<&V> {
        self.0.get(name)
    }

    pub(crate) fn get_key_value(&self, name: &str) -> Option<(&K, &V)> {
        self.0.get_key_value(name)
    }

    pub(crate) fn contains_key(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(crate) fn insert(&mut self, name: K, value: V) {
        self.0.insert_mut(name, value);
    }

    /// The entries for whose values the condition `holds`, by name.
    fn sorted_where(&self, holds: impl Fn(&V) -> bool) -> std::vec::IntoIter<(&K, &V)> {
        let mut entries: Vec<_> = self.0.iter().filter(|(_, value)| holds(value)).collect();
        entries.sort_unstable_by_key(|(name, _)| *name);
        entries.into_iter()
    }

    /// All entries, by name.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.sorted_where(|_| true)
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(name, _)| name)
    }

    /// The names of the values for which the condition `holds`. Looks at all values.
    pub(crate) fn names_where(&self, holds: impl Fn(&V) -> bool) -> Vec<K> {
        self.sorted_where(holds).map(|(name, _)| name.clone()).collect()
    }
}

impl<K: Id, V: Clone> SharedTable<K, V> {
    pub(crate) fn get_mut(&mut self, name: &str) -> Option<&mut V> {
        self.0.get_mut(name)
    }

    /// The value of `name`, which is added if there is none.
    pub(crate) fn or_default(&mut self, name: &str) -> &mut V
    where
        V: Default,
    {
        if !self.contains_key(name) {
            self.insert(name.into(), V::default());
        }
        self.get_mut(name).expect("it was added")
    }

    pub(crate) fn remove(&mut self, name: &str) -> Option<V> {
        let value = self.get(name)?.clone();
        self.0.remove_mut(name);
        Some(value)
    }

    /// Calls `change` for the values for which the condition `holds`. The others stay shared.
    pub(crate) fn change_where(
        &mut self,
        holds: impl Fn(&V) -> bool,
        mut change: impl FnMut(&mut V),
    ) {
        for name in self.names_where(holds) {
            self.get_mut(name.borrow()).into_iter().for_each(&mut change);
        }
    }
}

impl<K: Id, V: Serialize> Serialize for SharedTable<K, V> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_map(self.iter())
    }
}

impl<'de, K: Id, V: Deserialize<'de>> Deserialize<'de> for SharedTable<K, V> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Self(BTreeMap::<K, V>::deserialize(from)?.into_iter().collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_keeps_its_values_and_all_walks_go_by_name() {
        let mut table: SharedTable<crate::domain::UserId, u32> =
            serde_json::from_str(r#"{"c":3,"a":1,"b":2}"#).unwrap();
        let copy = table.clone();
        table.change_where(|value| *value == 1, |value| *value = 7);
        *table.or_default("d") += 4;
        assert_eq!((table.remove("b"), table.remove("b")), (Some(2), None));
        assert_eq!(serde_json::to_string(&table).unwrap(), r#"{"a":7,"c":3,"d":4}"#);
        assert_eq!(serde_json::to_string(&copy).unwrap(), r#"{"a":1,"b":2,"c":3}"#);
        assert!(std::ptr::eq(table.get("c").unwrap(), copy.get("c").unwrap()));
        (0..100).for_each(|number| table.insert(number.to_string().into(), number));
        assert!(table.keys().is_sorted() && table.names_where(|value| *value > 5).is_sorted());
    }
}
