//! Conversion of names and ids in logs that are older than their present grammar.

use super::{Name, name_fault};
use crate::domain::checked::id_fault;

/// What has a [`Name`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Named {
    User,
    Room,
}

/// The id that replaces `old`, if the first version accepted `old` as the id of a node or a cluster. Every server gets the same result.
pub(crate) fn renewed_id(old: &str) -> Option<String> {
    let is_old = name_fault(old).is_none();
    is_old.then(|| if id_fault(old).is_none() { old.into() } else { Name::of_old(old).into() })
}

/// The same for an incarnation of such a node.
pub(super) fn renewed_incarnation(old: &str) -> Option<String> {
    let (node, start) = old.rsplit_once('.')?;
    renewed_id(node).map(|node| format!("{node}.{start}"))
}

#[cfg(test)]
mod tests {
    use crate::domain::{Incarnation, NodeId};

    #[test]
    fn what_only_an_earlier_version_took_for_a_node_is_read_under_another_id() {
        let node: NodeId = serde_json::from_str(r#""node 1""#).unwrap();
        assert!(node.as_str().starts_with("node-1-"), "{node}");
        let incarnation: Incarnation = serde_json::from_str(r#""node 1.3-9f2c""#).unwrap();
        assert_eq!((incarnation.node_id(), incarnation.start()), (node, 3));
        assert!("node 1".parse::<NodeId>().is_err(), "a new one is refused");
        for never in [r#""""#, r#""a\u0000""#, r#""node 1.3 9""#] {
            assert!(serde_json::from_str::<Incarnation>(never).is_err(), "{never}");
        }
    }
}
