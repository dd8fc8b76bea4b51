//! Who is whose neighbour.

use std::collections::BTreeSet;

use fastrand::Rng;

use crate::message::Id;

/// The neighbours of each of `count` nodes: those beside it on two shuffled rings.
///
/// One ring connects all nodes, also if one of them crashes. The other one gives shortcuts, so that paths are short.
pub(crate) fn two_rings(count: usize, rng: &mut Rng) -> Vec<BTreeSet<Id>> {
    let mut neighbours = vec![BTreeSet::new(); count];
    let mut ring: Vec<Id> = (0..count).collect();
    for _ in 0..2 {
        rng.shuffle(&mut ring);
        let pairs = ring.iter().zip(ring.iter().cycle().skip(1));
        for (&one, &next) in pairs.filter(|(one, next)| one != next) {
            neighbours[one].insert(next);
            neighbours[next].insert(one);
        }
    }
    neighbours
}

/// The same for a full mesh.
pub(crate) fn mesh(count: usize) -> Vec<BTreeSet<Id>> {
    (0..count).map(|id| (0..count).filter(|other| *other != id).collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_has_two_to_four_neighbours_and_each_link_two_ends() {
        let all = two_rings(50, &mut Rng::with_seed(1));
        for (id, neighbours) in all.iter().enumerate() {
            assert!((2..=4).contains(&neighbours.len()));
            assert!(neighbours.iter().all(|&other| other != id && all[other].contains(&id)));
        }
    }
}
