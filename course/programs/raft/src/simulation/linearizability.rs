//! Lets `porcupine-rs`, which knows nothing of Raft, judge what the simulated clients saw.
//!
//! A history is linearizable if a single server could have given the same answers, with each call
//! taking effect at one instant between its first sending and its confirmation.

use porcupine_rs::{Model, Operation, check_operations};

use super::World;
use crate::message::Body;
use crate::message_storage::{PAGE_MAX, PostId};

/// That single server. Its state is the chat.
#[derive(Clone)]
struct Chat;

/// A request with its answer.
#[derive(Clone, Debug)]
enum Exchange {
    Post { post: PostId, position: usize },
    Read { after: usize, posts: Vec<PostId> },
}

impl Model for Chat {
    type State = Vec<PostId>;
    type Op = Exchange;
    type Metadata = ();

    fn init() -> Vec<PostId> {
        Vec::new()
    }

    fn step(chat: &Vec<PostId>, exchange: &Exchange) -> (bool, Vec<PostId>) {
        match exchange {
            Exchange::Post { post, position } => {
                (*position == chat.len() + 1, chat.iter().chain([post]).cloned().collect())
            }
            Exchange::Read { after, posts } => {
                (chat.iter().skip(*after).take(PAGE_MAX).eq(posts), chat.clone())
            }
        }
    }
}

fn is_linearizable(world: &World) -> bool {
    let posts = world.history.iter().map(|call| {
        let post = Exchange::Post { post: call.post.clone(), position: call.position };
        (call.called, call.returned, post)
    });
    let reads = world.reads.iter().filter_map(|read| {
        let (returned, posts) = read.answer.clone()?;
        Some((read.called, returned, Exchange::Read { after: read.after, posts }))
    });
    let operations = posts.chain(reads).map(|(called, returned, op)| Operation::<Chat> {
        client_id: None,
        call_time: called.into(),
        return_time: returned.into(),
        op,
        metadata: None,
    });
    check_operations(&operations.collect::<Vec<_>>())
}

#[test]
fn a_thousand_histories_are_linearizable() {
    let (mut posts, mut reads, mut crashes, mut leaders) = (0, 0, 0, 0);
    for seed in 0..1000 {
        let world = World::run(seed);
        assert!(is_linearizable(&world), "seed {seed}: {:?} {:?}", world.history, world.reads);
        posts += world.history.len();
        reads += world.reads.iter().filter(|read| read.answer.is_some()).count();
        crashes += world.crashes;
        leaders += world.leaders.len();
    }
    assert!(reads > 10_000, "only {reads} reads were answered");
    println!(
        "1000 runs: {posts} messages, {reads} reads, {crashes} crashes, {leaders} elected leaders"
    );
}

#[test]
fn a_history_whose_first_and_last_message_are_swapped_is_not() {
    let mut world = World::run(6);
    let [first, .., last] = &mut world.history[..] else { panic!("too few messages") };
    std::mem::swap(&mut first.position, &mut last.position);
    assert!(!is_linearizable(&world));
}

#[test]
fn a_history_with_plain_reads_is_not() {
    assert!(!is_linearizable(&World::run_with(6, |after| Body::Read { after })));
}
