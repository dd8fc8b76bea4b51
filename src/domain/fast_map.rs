//! Hash tables for the look-ups of each message. The default hasher, `SipHash`, takes several times as long for a short key.
//!
//! `foldhash` has a random seed too, but a patient client may find keys that collide. So use these only for keys that clients cannot choose, such as
//! the ids of sessions, or for small tables. Their order differs from run to run: never let it show.

#![expect(clippy::disallowed_types, reason = "see the module")]

pub(crate) use foldhash::fast::RandomState as FastHash;

/// A map with [`FastHash`].
pub(crate) type FastMap<K, V> = std::collections::HashMap<K, V, FastHash>;

/// A set with [`FastHash`].
pub(crate) type FastSet<K> = std::collections::HashSet<K, FastHash>;
