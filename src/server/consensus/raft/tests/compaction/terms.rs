//! The term of a server after a restart.

use super::*;

#[test]
fn terms_whose_votes_a_copy_may_have_forgotten_are_not_used_again() {
    let mut follower = filled(10);
    let before = follower.node.current_term();
    follower.node.skip_terms();
    let skipped = follower.node.current_term();
    assert!(skipped > before);
    follower.append(before, (10, 1), &[1], 11);
    assert_eq!(follower.node.log().last(), 10, "a leader of such a term is refused");
    follower.append(skipped + 1, (10, 1), &[1], 11);
    assert_eq!(follower.node.log().last(), 11);
}

#[test]
fn a_log_that_ends_in_a_later_term_than_the_vote_raises_the_term() {
    let mut follower = Follower::new();
    follower.append(3, (0, 0), &[3], 0);
    let mut records = follower.log.records();
    records.retain(|record| record.record_type() != RecordType::RequestVote);
    let changed = Follower::recover(None, &records).unwrap().node;
    assert_eq!((changed.current_term, changed.voted_for), (3, Some("n2".into())));
}
