//! Typed ids, so that users, rooms, nodes, their incarnations and terms cannot be confused.
//!
//! Node ids compare in *natural order*: digits by their value (`n2 < n10`), ties (`n1`, `n01`) by bytes. So the order of a ring is what a
//! person expects.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::checked::{checked_text, id_fault};

mod conversation;
mod id;
mod name;
mod old;

pub(crate) use conversation::partner;
pub use conversation::{conversation, partners};
pub(crate) use id::Id;
pub use id::{RoomId, UserId};
pub use name::Name;
pub(crate) use name::NameFault;

use old::renewed_incarnation;
pub(crate) use old::{Named, renewed_id};

/// The room in which the page and the terminal begin. Every chat has it, although it is stored only from its first member or message on.
pub(crate) const LOBBY: &str = "lobby";
/// The id of each conversation of three or more people begins with this.
pub(crate) const GROUP_PREFIX: &str = "group-";

/// Longest name of a node, a room or a user, in characters.
pub(crate) const NAME_CHARS_MAX: usize = 64;

/// Says why `name` cannot name a node, a room or a user; `None` when it can.
///
/// ```
/// use roundtable::domain::ids::name_fault;
/// assert_eq!(name_fault("lobby"), None);
/// assert_eq!(name_fault(""), Some("is empty".to_string()));
/// assert!(name_fault("a\nb").is_some());
/// ```
pub fn name_fault(name: &str) -> Option<String> {
    if name.is_empty() {
        return Some("is empty".into());
    }
    if name.chars().any(char::is_control) {
        return Some("has control characters".into());
    }
    let chars = name.chars().count();
    (chars > NAME_CHARS_MAX)
        .then(|| format!("is {chars} characters long, the limit is {NAME_CHARS_MAX}"))
}

/// Compares two names in natural order. They are equal only if their bytes are.
pub fn natural_cmp(a: &str, b: &str) -> Ordering {
    let (mut x, mut y) = (a.as_bytes(), b.as_bytes());
    while let (Some(p), Some(q)) = (x.first(), y.first()) {
        let order = if p.is_ascii_digit() && q.is_ascii_digit() {
            let (left, right) = (take_digits(&mut x), take_digits(&mut y));
            left.len().cmp(&right.len()).then_with(|| left.cmp(right))
        } else {
            (x, y) = (&x[1..], &y[1..]);
            p.cmp(q)
        };
        if order.is_ne() {
            return order;
        }
    }
    x.len().cmp(&y.len()).then_with(|| a.cmp(b))
}

/// Splits the leading digits off `rest`, and drops leading zeros: then a longer number is a greater one.
fn take_digits<'a>(rest: &mut &'a [u8]) -> &'a [u8] {
    let end = rest.iter().position(|c| !c.is_ascii_digit()).unwrap_or(rest.len());
    let (digits, tail) = rest.split_at(end);
    *rest = tail;
    let zeros = digits.iter().take_while(|c| **c == b'0').count();
    &digits[zeros..]
}

/// The name of a server, unique in its cluster (`--id`). Sorts naturally; cheap to clone.
#[derive(Clone, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct NodeId(Arc<str>);

/// One run of a server, from a start to its end: `n1.3-9f2c` is the third start of `n1`, with a random part.
///
/// Vector clocks and terms refer to incarnations rather than to nodes. Then no entry is ever used twice. This holds even if a node's disk
/// was wiped or lost its latest records, since the random part differs.
///
/// Incarnations are ordered by bytes: people never see this order, and clocks compare them at every step.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct Incarnation(Arc<str>);

/// Says why `text` is not an incarnation; `None` if it is one.
pub(in crate::domain) fn incarnation_fault(text: &str) -> Option<String> {
    let (node, start) = text.rsplit_once('.').unwrap_or((text, ""));
    let is_start = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    // 2^64 has 20 digits.
    let is_known = start.len() <= 25 && start.bytes().all(is_start);
    id_fault(node).or_else(|| (!is_known).then(|| "has an invalid start number".into()))
}

checked_text!(NodeId, "the node id", id_fault, renewed_id);
checked_text!(Incarnation, "the incarnation", incarnation_fault, renewed_incarnation);

#[cfg(test)]
impl Default for NodeId {
    fn default() -> Self {
        "n1".into()
    }
}

impl PartialOrd for NodeId {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for NodeId {
    fn cmp(&self, other: &Self) -> Ordering {
        // Each step compares many ids. Most differ only in a last digit, like `n1` and `n2`, which then decides alone.
        match (self.0.as_bytes(), other.0.as_bytes()) {
            ([stem @ .., last @ b'1'..=b'9'], [other_stem @ .., other_last @ b'1'..=b'9'])
                if stem == other_stem =>
            {
                last.cmp(other_last)
            }
            _ => natural_cmp(&self.0, &other.0),
        }
    }
}

/// Lets a map of incarnations be searched with a `&str`. Both compare by bytes.
impl Borrow<str> for Incarnation {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl Incarnation {
    /// The incarnation of `node` at its `start`-th start (1, 2, …), with `random` drawn at that start.
    pub fn new(node: &NodeId, start: u64, random: u16) -> Self {
        Self(format!("{node}.{start}-{random:04x}").into())
    }

    /// The number of this start of the node, from 1; 0 if it cannot be read.
    pub fn start(&self) -> u64 {
        let counted = self.0.rsplit_once('.').and_then(|(_, start)| start.split_once('-'));
        counted.and_then(|(start, _)| start.parse().ok()).unwrap_or(0)
    }

    /// The node of this incarnation. A node id may contain dots, hence the split at the last one.
    pub fn node_id(&self) -> NodeId {
        NodeId(self.0.rsplit_once('.').map_or(&*self.0, |(node, _)| node).into())
    }
}

/// The number of an election, with the incarnation of its winner.
///
/// Both sides of a partition may elect a leader in the same round, so the counter alone is not unique; the winner's incarnation makes it
/// so. Terms compare by counter first; the higher one wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Term {
    /// Counts election rounds, from 1.
    pub counter: u64,
    /// The winner of the round.
    pub leader: Incarnation,
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.counter, self.leader.node_id())
    }
}

/// An index in the log, from 1; 0 means "before the first entry".
pub type Index = u64;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn digits_compare_by_value_and_ties_by_bytes() {
        let mut ids: Vec<NodeId> =
            ["n10", "n2", "n1", "n01", "n", "m9", "n2b10", "n2b9"].map(NodeId::from).into();
        ids.sort();
        let sorted: Vec<&str> = ids.iter().map(NodeId::as_str).collect();
        assert_eq!(sorted, ["m9", "n", "n01", "n1", "n2", "n2b9", "n2b10", "n10"]);
    }

    #[test]
    fn an_incarnation_knows_its_node_even_when_the_id_has_dots() {
        let id = NodeId::from("rack.1");
        let incarnation = Incarnation::new(&id, 3, 0x9f2c);
        assert_eq!(incarnation.as_str(), "rack.1.3-9f2c");
        assert_eq!((incarnation.node_id(), incarnation.start()), (id, 3));
        assert_eq!(Incarnation::from("rack").start(), 0);
    }

    #[test]
    fn names_are_refused_with_the_reason() {
        assert_eq!(name_fault(&"ü".repeat(64)), None);
        let long = name_fault(&"ü".repeat(65)).unwrap();
        assert_eq!(long, "is 65 characters long, the limit is 64");
        assert_eq!(name_fault("a\u{7}"), Some("has control characters".into()));
    }

    proptest! {
        #[test]
        fn natural_order_is_total(a in "[a-c0-2]{0,6}", b in "[a-c0-2]{0,6}", c in "[a-c0-2]{0,6}") {
            prop_assert_eq!(natural_cmp(&a, &b), natural_cmp(&b, &a).reverse());
            prop_assert_eq!(natural_cmp(&a, &b).is_eq(), a == b);
            for (left, right) in [(&a, &b), (&format!("{c}{a}"), &format!("{c}{b}")), (&format!("{c}1"), &format!("{c}9"))] {
                let order = NodeId(left.as_str().into()).cmp(&NodeId(right.as_str().into()));
                prop_assert_eq!(order, natural_cmp(left, right));
            }
            if natural_cmp(&a, &b).is_le() && natural_cmp(&b, &c).is_le() {
                prop_assert!(natural_cmp(&a, &c).is_le());
            }
        }
    }
}
