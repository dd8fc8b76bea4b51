use super::copies::{CopyRank, latest};
use super::*;

fn id(seed: u64) -> ClusterId {
    ClusterId::draw(&mut fastrand::Rng::with_seed(seed))
}

fn founded(seed: u64) -> Lineage {
    restored(&Lineage::default(), seed, (0, 0))
}

fn restored(parent: &Lineage, seed: u64, shared: LogEnd) -> Lineage {
    let mut child = parent.clone();
    child.belong_to(id(seed), shared);
    child
}

fn recovered(parent: &Lineage, seed: u64, shared: LogEnd) -> Lineage {
    let mut child = restored(parent, seed, shared);
    child.take_over(parent.cluster.unwrap());
    child
}

/// The successor that `own` knows after it has met a server with the lineage `other`.
fn meet(own: &mut Lineage, other: &Lineage) -> Option<ClusterId> {
    let addresses = vec!["host:443".parse().unwrap()];
    own.hear(&Introduction { lineage: other.clone(), addresses, chat_url: None });
    own.successor().map(|new| new.cluster)
}

fn copy(of: &Lineage, end: LogEnd) -> CopyRank {
    let (cluster, ancestry) = (of.cluster.unwrap(), of.ancestry.clone());
    CopyRank { cluster, end, last_change: end, ancestry, ..CopyRank::default() }
}

#[test]
fn only_a_take_over_stops_the_old_chat_also_after_a_further_recovery() {
    let mut first = founded(1);
    let mut trial = restored(&first, 2, (1, 10));
    assert_eq!(meet(&mut first, &trial), None);
    assert_eq!(meet(&mut first, &recovered(&trial, 3, (2, 20))), None, "it replaces the trial");
    trial.take_over(id(1));
    assert_eq!(meet(&mut first, &restored(&trial, 4, (2, 20))), None, "a trial of the successor");

    let mut third = recovered(&trial, 5, (2, 20));
    assert_eq!(meet(&mut first, &third), Some(id(5)));
    assert_eq!(meet(&mut first, &trial), Some(id(5)), "the later successor stays");
    assert_eq!(meet(&mut third, &first), None);
    let successor = first.successor().unwrap();
    assert_eq!(successor.shared, Some(10));
    assert_eq!(successor.server_url().unwrap(), "https://host/");
}

#[test]
fn a_take_over_is_undone_and_repeated_whether_or_not_the_chats_have_met() {
    for have_met in [false, true] {
        let mut old = founded(1);
        let mut new = recovered(&old, 2, (1, 10));
        if have_met {
            assert_eq!(meet(&mut old, &new), Some(id(2)));
        }
        old.take_over(id(2));
        new.take_over(id(1));
        assert_eq!([meet(&mut old, &new), meet(&mut new, &old)], [None, Some(id(1))]);
        new.take_over(id(1));
        assert_eq!([meet(&mut new, &old), meet(&mut old, &new)], [None, Some(id(2))]);
    }
}

#[test]
fn the_servers_of_one_chat_share_what_they_know() {
    let (mut one, mut other) = (founded(1), founded(1));
    let (new, mut joiner) = (recovered(&one, 2, (1, 10)), founded(2));
    meet(&mut joiner, &new);
    assert_eq!(joiner, new);
    meet(&mut one, &joiner);
    assert_eq!(meet(&mut other, &one), Some(id(2)));
    one.take_over(id(2));
    assert_eq!([meet(&mut one, &other), meet(&mut other, &one)], [None, None]);
    assert_eq!(Lineage::of_record(&one.to_record()), Some(one));
}

#[test]
fn a_long_line_of_recoveries_forgets_its_beginning() {
    let last = (2..100).fold(founded(1), |parent, seed| recovered(&parent, seed, (seed, seed)));
    let remembered: BTreeSet<_> = (99 - CHATS_MAX as u64..99).map(id).collect();
    assert_eq!(
        last.ancestry.ancestors.iter().map(|old| old.cluster).collect::<BTreeSet<_>>(),
        remembered
    );
    assert_eq!(last.ancestry.replaced.into_keys().collect::<BTreeSet<_>>(), remembered);
}

#[test]
fn copies_are_ordered_by_recovery_and_then_by_term_and_index() {
    let first = founded(1);
    let second = recovered(&first, 2, (3, 50));
    let third = recovered(&second, 3, (4, 60));
    let ascending = [
        copy(&first, (2, 45)),
        copy(&first, (3, 40)),
        // Old machines have elected leaders, and nobody has written.
        CopyRank { last_change: (3, 50), ..copy(&first, (9, 900)) },
        copy(&second, (4, 60)),
        copy(&third, (5, 61)),
    ];
    for (at, earlier) in ascending.iter().enumerate() {
        for later in &ascending[at + 1..] {
            assert_eq!([latest(&[earlier, later]), latest(&[later, earlier])], [[1], [0]]);
        }
        assert_eq!(latest(&[earlier, earlier]), [0]);
    }
}

#[test]
fn diverged_copies_have_no_order() {
    let first = founded(1);
    let second = recovered(&first, 2, (3, 50));
    let (old, new, continued) =
        (copy(&first, (3, 50)), copy(&second, (4, 60)), copy(&first, (3, 51)));
    let trial = copy(&restored(&first, 3, (3, 50)), (4, 70));
    let back_in_time = copy(&recovered(&second, 4, (3, 30)), (5, 31));
    for (one, other) in [(&continued, &new), (&old, &trial), (&new, &trial), (&old, &back_in_time)]
    {
        assert_eq!(latest(&[one, other]), [0, 1], "{one:?} {other:?}");
    }
    assert_eq!(latest(&[&CopyRank { is_given_up: true, ..continued }, &new]), [1]);
}
