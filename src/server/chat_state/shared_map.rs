//! A map by name whose copies share their entries.
//!
//! A snapshot copies the state under the node's lock. Copying this map costs one pointer. The first change of an entry afterwards copies
//! that entry, and the nodes of the tree above it.

use std::collections::BTreeMap;
use std::ops::Deref;

use rpds::RedBlackTreeMapSync;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::domain::ids::Id;

/// See the module. It is read like a [`BTreeMap`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SharedMap<K: Id, V>(RedBlackTreeMapSync<K, V>);

impl<K: Id, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self(RedBlackTreeMapSync::new_sync())
    }
}

impl<K: Id, V> Deref for SharedMap<K, V> {
    type Target = RedBlackTreeMapSync<K, V>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<K: Id, V> SharedMap<K, V> {
    pub(crate) fn len(&self) -> usize {
        self.0.size()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<K: Id, V: Clone> SharedMap<K, V> {
    pub(crate) fn get_mut(&mut self, name: &str) -> Option<&mut V> {
        self.0.get_mut(name)
    }

    /// The value of `name`, which is added if there is none.
    pub(crate) fn or_default(&mut self, name: &str) -> &mut V
    where
        V: Default,
    {
        if !self.0.contains_key(name) {
            self.insert(name.into(), V::default());
        }
        self.get_mut(name).expect("it was added")
    }

    pub(crate) fn insert(&mut self, name: K, value: V) {
        self.0.insert_mut(name, value);
    }

    pub(crate) fn remove(&mut self, name: &str) -> Option<V> {
        let value = self.0.get(name)?.clone();
        self.0.remove_mut(name);
        Some(value)
    }
}

impl<K: Id, V: Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_map(self.0.iter())
    }
}

impl<'de, K: Id, V: Deserialize<'de>> Deserialize<'de> for SharedMap<K, V> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Self(BTreeMap::<K, V>::deserialize(from)?.into_iter().collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_keeps_its_values_and_shares_the_unchanged_ones() {
        let mut map: SharedMap<crate::domain::UserId, u32> =
            serde_json::from_str(r#"{"c":3,"a":1,"b":2}"#).unwrap();
        let copy = map.clone();
        *map.get_mut("a").unwrap() = 7;
        *map.or_default("d") += 4;
        assert_eq!((map.remove("b"), map.remove("b")), (Some(2), None));
        assert_eq!(serde_json::to_string(&map).unwrap(), r#"{"a":7,"c":3,"d":4}"#);
        assert_eq!(serde_json::to_string(&copy).unwrap(), r#"{"a":1,"b":2,"c":3}"#);
        assert!(std::ptr::eq(map.get("c").unwrap(), copy.get("c").unwrap()));
    }
}
