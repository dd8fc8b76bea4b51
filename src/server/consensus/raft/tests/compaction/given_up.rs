//! Logs that a follower gives up.

use super::*;

/// As if all folders were restored from copies of different times, and the servers with the older ones started first.
#[test]
fn a_leader_without_what_was_committed_here_ends_this_server() {
    let mut committed = filled(10);
    committed.append(1, (10, 1), &[1; 10], 20);
    committed.compact();
    assert_eq!(committed.entries().0, 18);
    // The previous entry, and the new ones: among the entries kept, or before them.
    for (prev, terms) in
        [((19, 2), vec![]), ((19, 1), vec![2]), ((5, 1), vec![2]), ((5, 2), vec![])]
    {
        let mut follower = committed.restart();
        follower.node.disk_checked(&"n1".into(), "d");
        assert_eq!(follower.node.lost(), None);
        follower.append(2, (20, 1), &[], 20);
        assert_eq!(follower.node.lost(), None, "a leader that has the same");
        follower.said.clear();
        follower.append(2, prev, &terms, 20);
        assert_eq!(follower.node.lost(), None, "the leader may count old confirmations");
        follower.append_in(7, 2, prev, &terms, 20);
        assert!(follower.node.lost().is_some_and(|lost| lost.contains("n1")), "{prev:?} {terms:?}");
        assert_eq!(follower.accepted(), None);
    }
}

#[test]
fn the_log_of_another_server_is_given_up() {
    let mut records = filled(10).log.kept();
    let is_vote = |record: &&mut Message| record.record_type() == RecordType::RequestVote;
    records.iter_mut().find(is_vote).unwrap().sender_id = "n3".into();
    let lost = Follower::recover(None, &records).err().unwrap();
    assert!(lost.contains("n3"), "{lost}");
}
