//! Lets `porcupine-rs`, which knows nothing of Raft, judge what the simulated clients saw.
//!
//! A history is linearizable if a single server could have given the same answers, with each call
//! taking effect at one instant between its first sending and its confirmation.

use porcupine_rs::{Model, Operation, check_operations};

use super::{Call, World};

/// That single server. Its state is the length of the chat, and each POST gets the next position.
#[derive(Clone)]
struct Chat;

impl Model for Chat {
    type State = usize;
    type Op = usize;
    type Metadata = ();

    fn init() -> usize {
        0
    }

    fn step(length: &usize, position: &usize) -> (bool, usize) {
        (*position == length + 1, length + 1)
    }
}

fn is_linearizable(history: &[Call]) -> bool {
    let operation = |call: &Call| Operation::<Chat> {
        client_id: None,
        call_time: call.called.into(),
        return_time: call.returned.into(),
        op: call.position,
        metadata: None,
    };
    check_operations(&history.iter().map(operation).collect::<Vec<_>>())
}

#[test]
fn a_thousand_histories_are_linearizable() {
    let (mut posts, mut crashes, mut leaders) = (0, 0, 0);
    for seed in 0..1000 {
        let world = World::run(seed);
        assert!(is_linearizable(&world.history), "seed {seed}: {:?}", world.history);
        posts += world.history.len();
        crashes += world.crashes;
        leaders += world.leaders.len();
    }
    println!("1000 runs: {posts} messages, {crashes} crashes, {leaders} elected leaders");
}

#[test]
fn a_history_whose_first_and_last_message_are_swapped_is_not() {
    let mut history = World::run(6).history;
    let [first, .., last] = &mut history[..] else { panic!("too few messages") };
    std::mem::swap(&mut first.position, &mut last.position);
    assert!(!is_linearizable(&history));
}
