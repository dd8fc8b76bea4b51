use super::*;
use crate::message::Post;

fn entry(term: u64, seq: u64, text: &str) -> Entry {
    Entry { term, post: Some(Post { client: "alice".into(), seq, text: text.into(), time: 0 }) }
}

fn cluster(size: usize) -> Safety {
    let mut safety = Safety { size, ..Safety::default() };
    (1..=size).for_each(|n| safety.started(&format!("n{n}")));
    safety
}

/// Delivers a message, and returns the rule that it breaks.
fn pass(safety: &mut Safety, from: &str, to: &str, body: Body) -> Option<Rule> {
    let message = Message { from: from.into(), body };
    let verdict = safety.sent(from, to, &message);
    safety.arrived(from, to, &message);
    verdict.err()?.rule
}

fn vote(term: u64) -> Body {
    Body::Vote { term, granted: true }
}

fn append(term: u64, entries: &[Entry], leader_commit: usize) -> Body {
    let entries = entries.to_vec();
    Body::AppendEntries(AppendEntries {
        term,
        prev_log_index: 0,
        prev_log_term: 0,
        entries,
        leader_commit,
    })
}

const SUCCESS: Body = Body::Appended { term: 1, success: true, index: 1 };

#[test]
fn elections_and_commits_need_more_than_half() {
    for (size, needed) in [(3, &["n2"][..]), (4, &["n2", "n3"]), (5, &["n2", "n3"])] {
        let (safety, log) = (&mut cluster(size), [entry(1, 1, "a")]);
        for id in needed {
            assert_eq!(pass(safety, "n1", id, append(1, &[], 0)), Some(ELECTION_SAFETY));
            (0..2).for_each(|_| assert_eq!(pass(safety, id, "n1", vote(1)), None));
        }
        let posted = Body::Posted { seq: 1, position: 1 };
        for id in needed {
            assert_eq!(pass(safety, "n1", id, append(1, &log, 0)), None);
            assert_eq!(pass(safety, "n1", "alice", posted.clone()), Some(COMMIT));
            (0..2).for_each(|_| assert_eq!(pass(safety, id, "n1", SUCCESS), None));
        }
        assert_eq!(pass(safety, "n1", "alice", posted), None);
    }
}

#[test]
fn each_property_of_the_logs_is_checked() {
    for (from, to, body, rule) in [
        ("n2", "n3", vote(1), ONE_VOTE),
        ("n3", "n2", append(2, &[entry(2, 1, "b")], 0), LEADER_COMPLETENESS),
        ("n1", "n2", append(1, &[entry(1, 1, "b")], 0), LOG_MATCHING),
        ("n1", "n2", append(1, &[entry(0, 1, "a")], 0), APPEND_ONLY),
        ("n1", "bob", Body::Posted { seq: 1, position: 1 }, STATE_MACHINE_SAFETY),
        ("n2", "alice", Body::Posted { seq: 1, position: 1 }, FOLLOWER_COMMIT),
    ] {
        let safety = &mut cluster(3);
        assert_eq!(pass(safety, "n2", "n1", vote(1)), None);
        assert_eq!(pass(safety, "n1", "n2", append(1, &[entry(1, 1, "a")], 0)), None);
        assert_eq!(pass(safety, "n2", "n1", SUCCESS), None);
        assert_eq!(pass(safety, "n2", "n3", vote(2)), None);
        assert_eq!(pass(safety, from, to, body), Some(rule));
    }
}

#[test]
fn a_second_no_op_is_blamed_on_a_read_only_after_a_read() {
    let (safety, no_op) = (&mut cluster(3), Entry { term: 1, post: None });
    let log = [no_op.clone(), entry(1, 1, "a"), no_op];
    assert_eq!(pass(safety, "n2", "n1", vote(1)), None);
    assert_eq!(pass(safety, "n1", "n2", append(1, &log[..2], 0)), None);
    assert_eq!(pass(safety, "n1", "n2", append(1, &log, 0)), Some(ONE_NO_OP));
    assert_eq!(pass(safety, "bob", "n1", Body::ReadLatest { after: 0 }), None);
    assert_eq!(pass(safety, "n1", "n2", append(1, &log, 0)), Some(reads::NO_ENTRY));
}

#[test]
fn logs_may_differ_only_after_their_commit_indexes() {
    let safety = &mut cluster(3);
    let logs = ["b", "c"].map(|text| [entry(1, 1, "a"), entry(1, 2, text)]);
    let verdicts = [(0, 2), (1, 1), (1, 2), (0, 3)]
        .map(|(log, commit)| safety.holds_committed("n1", &logs[log], commit).is_ok());
    assert_eq!(verdicts, [true, true, false, false]);
}
