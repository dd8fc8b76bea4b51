use super::copies::{CopyRank, latest};
use super::*;
use crate::domain::{Incarnation, Term};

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
    let (lineage, take_over_age_ms) = (other.clone(), other.take_over_age_ms(9000));
    let told =
        Introduction { lineage, addresses, chat_url: None, take_over_age_ms, may_stop: false };
    own.hear(&told, 0);
    own.successor().map(|new| new.cluster)
}

fn copy(of: &Lineage, end: LogEnd) -> CopyRank {
    let (cluster, ancestry) = (of.cluster.unwrap(), of.ancestry.clone());
    CopyRank { cluster, end, last_change: end, ancestry, ..CopyRank::default() }
}

/// A copy whose terms have these counters, incarnations and last indexes.
fn log_of(of: &Lineage, terms: &[(u64, u16, Index)]) -> CopyRank {
    let (counter, _, index) = terms[terms.len() - 1];
    let mut rank = copy(of, (counter, index));
    for (counter, random, index) in terms {
        let leader = Incarnation::new(&"n1".into(), *counter, *random);
        rank.terms.note(*index, &Term { counter: *counter, leader });
    }
    rank
}

#[test]
fn only_a_take_over_stops_the_old_chat_also_after_a_further_recovery() {
    let mut first = founded(1);
    let mut trial = restored(&first, 2, (1, 10));
    assert_eq!(meet(&mut first, &trial), None);
    assert_eq!(meet(&mut first, &recovered(&trial, 3, (2, 20))), None, "it replaces the rehearsal");
    trial.take_over(id(1));
    assert_eq!(
        meet(&mut first, &restored(&trial, 4, (2, 20))),
        None,
        "a rehearsal of the successor"
    );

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
fn copies_are_ordered_by_recovery_and_then_by_what_they_contain() {
    let first = founded(1);
    let second = recovered(&first, 2, (3, 50));
    let third = recovered(&second, 3, (4, 60));
    let ascending = [
        // The end of term 2 was never committed, and has no change.
        CopyRank { last_change: (2, 30), ..log_of(&first, &[(2, 0, 45)]) },
        log_of(&first, &[(2, 0, 30), (3, 0, 40)]),
        // Old machines have elected leaders, and nobody has written.
        CopyRank { last_change: (3, 50), ..log_of(&first, &[(2, 0, 30), (3, 0, 50), (9, 0, 900)]) },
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

#[test]
fn after_a_rollback_neither_higher_nor_equal_numbers_make_a_copy_later() {
    let chat = founded(1);
    let abandoned = log_of(&chat, &[(1, 0, 10), (2, 7, 20), (3, 7, 30)]);
    for terms in [&[(1, 0, 10), (2, 8, 25)][..], &[(1, 0, 10), (2, 8, 20), (3, 8, 30), (4, 8, 99)]]
    {
        let mut continued = log_of(&chat, terms);
        assert_eq!(latest(&[&abandoned, &continued]), [0, 1]);
        continued.follows.insert("abandoned".into());
        let named = CopyRank { name: "abandoned".into(), ..abandoned.clone() };
        assert_eq!(latest(&[&named, &continued]), [1], "the running chat has seen it");
    }
    let child =
        log_of(&recovered(&chat, 2, (3, 30)), &[(1, 0, 10), (2, 7, 20), (3, 7, 30), (4, 0, 40)]);
    assert_eq!(latest(&[&child, &abandoned]), [0]);
    assert_eq!(latest(&[&child, &log_of(&chat, &[(1, 0, 10), (2, 8, 15)])]), [0, 1]);
}

#[test]
fn copies_without_terms_have_an_order_only_if_their_numbers_and_dates_agree() {
    let dated = |end, date_ms| CopyRank { date_ms, ..copy(&founded(1), end) };
    for (later, date_ms, found) in [
        ((3, 60), 200, &[1][..]),
        ((3, 60), 50, &[0, 1]),
        ((2, 60), 200, &[0, 1]),
        ((4, 40), 200, &[0, 1]),
    ] {
        assert_eq!(latest(&[&dated((3, 50), 100), &dated(later, date_ms)]), found, "{later:?}");
    }
}

#[test]
fn only_a_chat_that_has_taken_over_looks_for_old_machines() {
    let addresses: Vec<Address> =
        (1..10).map(|n| format!("host{n}:443").parse().unwrap()).collect();
    let mut new = recovered(&founded(1), 2, (1, 10));
    new.note_take_over(1000, &addresses);
    let mut joiner = founded(2);
    meet(&mut joiner, &new);
    assert_eq!(joiner.predecessors(), &addresses[..ADDRESSES_MAX]);
    assert_eq!(joiner.take_over_age_ms(4000), Some(3000));
    let trial = restored(&new, 3, (2, 20));
    assert_eq!((trial.predecessors(), trial.ancestry.trial_of()), (&[][..], Some(id(2))));
}

/// An old chat that has kept serving, and the chat that has taken over from it. The two have met.
fn in_dispute() -> (Lineage, Lineage) {
    let (mut old, mut new) = (founded(1), recovered(&founded(1), 2, (1, 10)));
    meet(&mut old, &new);
    let claimant = old.set_successor(None).unwrap();
    old.add_rival(claimant);
    assert_eq!([meet(&mut old, &new), meet(&mut new, &old)], [None, None]);
    assert_eq!([old.rivals().count(), new.rivals().count()], [1, 1]);
    (Lineage::of_record(&old.to_record()).unwrap(), new)
}

#[test]
fn a_further_take_over_at_either_chat_ends_a_dispute() {
    for keeps_old in [true, false] {
        let (old, new) = in_dispute();
        let (mut kept, mut other) = if keeps_old { (old, new) } else { (new, old) };
        (0..2).for_each(|_| kept.take_over(other.cluster.unwrap()));
        assert_eq!([meet(&mut kept, &other), meet(&mut other, &kept)], [None, kept.cluster]);
        assert_eq!([kept.rivals().count(), other.rivals().count()], [0, 0]);
    }
}

#[test]
fn a_take_over_at_both_chats_begins_a_new_dispute() {
    let (mut old, mut new) = in_dispute();
    old.take_over(id(2));
    new.take_over(id(1));
    assert_eq!([meet(&mut old, &new), meet(&mut new, &old)], [None, None]);
    assert_eq!([old.rivals().count(), new.rivals().count()], [1, 1]);
    old.take_over(id(2));
    assert_eq!(meet(&mut new, &old), Some(id(1)));
}
