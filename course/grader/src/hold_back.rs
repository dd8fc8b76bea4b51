//! The lab `hold-back`: random conversations reach one server in random orders.

use std::collections::BTreeSet;

use fastrand::Rng;
use textbook::domain::{Message, MessageType, Room, VectorClock};
use textbook::server::CausalMulticastHandler;

use crate::recorder::Recorder;
use crate::{Outcome, Runs, Stage, Story, broken};

pub(crate) const STAGES: &[Stage] = &[
    Stage {
        name: "in-order",
        runs: Runs::Seeds(50),
        play: |run, story| play(run, 4, Network::InOrder, story),
    },
    Stage {
        name: "reply",
        runs: Runs::Seeds(50),
        play: |run, story| play(run, 2, Network::Reorders, story),
    },
    Stage {
        name: "chains",
        runs: Runs::Seeds(600),
        play: |run, story| play(run, 8, Network::Reorders, story),
    },
    Stage {
        name: "duplicates",
        runs: Runs::Seeds(600),
        play: |run, story| play(run, 6, Network::Repeats, story),
    },
    Stage { name: "same-text", runs: Runs::Cases(4), play: same_text },
    Stage { name: "full-queue", runs: Runs::Cases(2), play: full_queue },
];

/// The limit of the queue, as the task states it.
const HOLD_BACK_MAX: usize = 500;

#[derive(Clone, Copy, PartialEq)]
enum Network {
    InOrder,
    Reorders,
    /// Reorders, too.
    Repeats,
}

fn play(run: usize, length_max: usize, network: Network, story: &mut Story) -> Outcome {
    let mut rng = Rng::with_seed(run as u64);
    let messages = converse(1 + run % length_max, &mut rng, story);
    let mut arrivals: Vec<&Message> = messages.iter().collect();
    if network == Network::Repeats {
        arrivals.extend(messages.iter().filter(|_| rng.bool()));
    }
    if network != Network::InOrder {
        rng.shuffle(&mut arrivals);
    }

    let (mut room, cm) = (Room::new("lobby"), Recorder::default());
    room.add_client("dave");
    let (mut arrived, mut shown) = (BTreeSet::new(), Vec::new());
    for msg in arrivals {
        let again = if arrived.insert(&msg.content) { "" } else { " again" };
        story.push(format!("{} reaches dave's server{again}.", msg.content));
        CausalMulticastHandler::new("n1").handle_chat_message(msg.clone(), &mut room, &cm);
        for (_, delivered) in cm.sent.take() {
            story.push(format!("dave is shown {}.", delivered.content));
            check_delivery(&delivered, &messages, &shown)?;
            shown.push(delivered);
        }
        let waiting =
            messages.iter().filter(|msg| arrived.contains(&msg.content) && !shown.contains(msg));
        check_room(&room, &waiting.collect::<Vec<_>>(), &messages, &shown)?;
    }
    Ok(())
}

/// Each of the `authors` answers "yes" to a question that arrives last. Returns how many messages dave is shown.
/// With `has_past`, the room has had the same conversation before.
fn answers_first(authors: &[&str], has_past: bool, story: &mut Story) -> usize {
    let mut room = Room::new("lobby");
    room.add_client("dave");
    if has_past {
        ask_and_answer(authors, &mut room, story);
        story.push("The next day, alice asks again.".into());
    }
    ask_and_answer(authors, &mut room, story)
}

fn ask_and_answer(authors: &[&str], room: &mut Room, story: &mut Story) -> usize {
    let mut clock = room.vector_clock.copy();
    let mut write = |author: &str, text: &str| {
        clock.increment(author);
        let chat = Message::in_room(MessageType::Chat, author, "lobby");
        Message { content: text.into(), vector_clock: clock.copy(), ..chat }
    };
    let (question, cm) = (write("alice", "Lunch?"), Recorder::default());
    story.push(format!(
        "{} different messages, each with the text \"yes\", reach dave's server.",
        authors.len()
    ));
    story.push("Then their cause arrives, the question of alice.".into());
    for msg in authors.iter().map(|author| write(author, "yes")).chain([question]) {
        CausalMulticastHandler::new("n1").handle_chat_message(msg, room, &cm);
    }
    let shown = cm.sent.take().len();
    story.push(format!("dave is shown {shown} messages."));
    shown
}

fn same_text(run: usize, story: &mut Story) -> Outcome {
    match answers_first(&["bob", ["carol", "bob"][run % 2]], run >= 2, story) {
        3 => Ok(()),
        _ => broken("no message is lost", "Two messages with the same text are no duplicates."),
    }
}

fn full_queue(run: usize, story: &mut Story) -> Outcome {
    match answers_first(&["bob"; HOLD_BACK_MAX + 10], run == 1, story).checked_sub(1) {
        Some(HOLD_BACK_MAX) => Ok(()),
        None | Some(..HOLD_BACK_MAX) => broken(
            "a message is delivered as soon as it is ready",
            "A full queue must not refuse the cause for which it waits, or it never drains.",
        ),
        Some(_) => broken(
            "the queue has a limit",
            format!("More than {HOLD_BACK_MAX} messages waited. `hold_back` keeps the limit."),
        ),
    }
}

/// Three clients write. Before each message, its author may have read one of the earlier ones.
fn converse(length: usize, rng: &mut Rng, story: &mut Story) -> Vec<Message> {
    let mut authors = ["alice", "bob", "carol"].map(|name| (name, VectorClock::default()));
    let mut messages: Vec<Message> = Vec::new();
    for number in 1..=length {
        let (author, clock) = &mut authors[rng.usize(..3)];
        if let Some(read) = rng.choice(&messages).filter(|_| rng.u8(..4) > 0) {
            clock.merge(&read.vector_clock);
        }
        clock.increment(author);
        story.push(format!("{author} writes m{number}, stamped {clock}."));
        let chat = Message::in_room(MessageType::Chat, author, "lobby");
        messages.push(Message {
            content: format!("m{number}"),
            vector_clock: clock.copy(),
            ..chat
        });
    }
    messages
}

fn missing_cause<'a>(msg: &Message, all: &'a [Message], shown: &[Message]) -> Option<&'a Message> {
    let is_cause = |other: &Message| {
        other.vector_clock.compare(&msg.vector_clock).is_some_and(std::cmp::Ordering::is_lt)
    };
    all.iter().find(|other| is_cause(other) && !shown.contains(other))
}

fn check_delivery(msg: &Message, all: &[Message], shown: &[Message]) -> Outcome {
    if shown.contains(msg) {
        return broken(
            "each message is delivered once",
            format!("{} was delivered twice.", msg.content),
        );
    }
    missing_cause(msg, all, shown).map_or(Ok(()), |cause| {
        broken(
            "causal order",
            format!("{} was delivered before its cause {}.", msg.content, cause.content),
        )
    })
}

/// `waiting` has arrived, and has not been shown.
fn check_room(room: &Room, waiting: &[&Message], all: &[Message], shown: &[Message]) -> Outcome {
    const QUEUE: &str = "the queue holds just the messages that wait for a cause";
    if room.message_history != shown {
        let message =
            "The history differs from what dave was shown. `deliver_and_multicast` does both.";
        return broken("what is delivered is in the history", message);
    }
    for msg in waiting {
        let name = &msg.content;
        match room.hold_back_queue.iter().filter(|held| held == msg).count() {
            0 => {
                return broken(
                    "no message is lost",
                    format!("{name} was dropped: it is neither delivered nor held back."),
                );
            }
            1 if missing_cause(msg, all, shown).is_none() => {
                let message = format!(
                    "{name} still waits, though all its causes are delivered. Look at the queue again after every delivery."
                );
                return broken("a message is delivered as soon as it is ready", message);
            }
            1 => {}
            _ => {
                return broken(
                    QUEUE,
                    format!("{name} is in the queue twice. One copy would stay there for ever."),
                );
            }
        }
    }
    room.hold_back_queue.iter().find(|held| shown.contains(held)).map_or(Ok(()), |held| {
        broken(
            QUEUE,
            format!(
                "{} is in the queue although it is delivered. It would stay there for ever.",
                held.content
            ),
        )
    })
}
