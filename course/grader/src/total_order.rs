//! The lab `total-order`: one of four nodes, and what the others send it.

use fastrand::Rng;
use textbook_total_order::Message::{Chat, Coordinator, Election, ElectionOk, Heartbeat, SeqChat};
use textbook_total_order::{ELECTION_TIMEOUT_MS, Entry, Id, Message, Node};

use crate::{Outcome, Runs, Stage, Story, broken};

pub(crate) const STAGES: &[Stage] = &[
    Stage {
        name: "campaign",
        runs: Runs::Cases(2),
        play: |run, story| [highest, unanswered][run](story),
    },
    Stage {
        name: "answer",
        runs: Runs::Cases(3),
        play: |run, story| [answered, asked, asked_at_the_top][run](story),
    },
    Stage { name: "terms", runs: Runs::Cases(1), play: |_, story| terms(story) },
    Stage { name: "numbers", runs: Runs::Cases(1), play: |_, story| numbers(story) },
    Stage { name: "buffer", runs: Runs::Seeds(100), play: |seed, story| shuffled(seed, 1, story) },
    Stage {
        name: "ignore",
        runs: Runs::Seeds(100),
        play: |seed, story| {
            if seed == 0 { replaced_leader(story) } else { shuffled(seed, 2, story) }
        },
    },
];

/// The cases look this long before and after a timeout, so `>` and `>=` are both right.
const MARGIN: u64 = 10;
const ASKS: [(Id, Message); 2] = [(3, Election), (4, Election)];

fn words(message: &Message) -> String {
    match message {
        Election => "ELECTION".into(),
        ElectionOk => "ELECTION_OK".into(),
        Coordinator(term) => format!("COORDINATOR (term {term})"),
        Heartbeat(term) => format!("HEARTBEAT (term {term})"),
        Chat(_, text) => format!("CHAT ({text})"),
        SeqChat(entry) => format!("SEQ_CHAT ({entry}, term {})", entry.term),
        Message::CatchupReq(after) => format!("CATCHUP_REQ (after {after})"),
        other => format!("{other:?}"),
    }
}

fn listed(sent: &[(Id, Message)]) -> String {
    let each = sent.iter().map(|(to, message)| format!("{} to n{to}", words(message)));
    if sent.is_empty() { "nothing".into() } else { each.collect::<Vec<_>>().join(", ") }
}

fn entry(seq_no: u64, term: u64) -> Entry {
    Entry::new(seq_no, term, 1, &format!("m{seq_no}"))
}

/// The node, and what it has sent in its last step.
struct Scene<'a> {
    id: Id,
    node: Node,
    now: u64,
    sent: Vec<(Id, Message)>,
    story: &'a mut Story,
}

impl<'a> Scene<'a> {
    fn new(id: Id, story: &'a mut Story) -> Self {
        story.push(format!("Your code is n{id}, in a cluster of n1 to n4."));
        Self {
            id,
            node: Node::new(id, &[1, 2, 3, 4], Vec::new(), 0),
            now: 2000,
            sent: Vec::new(),
            story,
        }
    }

    fn step(&mut self, told: String, act: impl FnOnce(&mut Node, u64)) -> &mut Self {
        self.story.push(told);
        act(&mut self.node, self.now);
        self.sent = self.node.take_sent();
        // Stable: only the order on each link matters.
        self.sent.sort_by_key(|(to, _)| *to);
        if !self.sent.is_empty() {
            self.story.push(format!("n{} sends {}.", self.id, listed(&self.sent)));
        }
        self
    }

    fn campaign(&mut self) -> &mut Self {
        self.step(format!("n{} starts an election.", self.id), Node::start_election)
    }

    fn receive(&mut self, from: Id, message: Message) -> &mut Self {
        let told = format!("n{from} sends {}.", words(&message));
        self.step(told, |node, now| node.on_receive_message(from, message, now))
    }

    fn wait(&mut self, millis: u64) -> &mut Self {
        self.now += millis;
        self.step(format!("{millis} ms pass."), Node::tick)
    }

    fn must_send(&self, property: &'static str, wanted: &[(Id, Message)]) -> Outcome {
        if self.sent == wanted {
            return Ok(());
        }
        broken(property, format!("At the end n{} should have sent {}.", self.id, listed(wanted)))
    }

    /// The node has sent `first` and then COORDINATOR. One that is not told of its win campaigns again, or sends an early heartbeat.
    fn must_win(&mut self, property: &'static str, first: &[(Id, Message)]) -> Outcome {
        let others = (1..=4).filter(|id| *id != self.id).map(|id| (id, Coordinator(1)));
        let wanted: Vec<_> = first.iter().cloned().chain(others).collect();
        if self.sent.iter().any(|it| it.1 == Coordinator(1)) && self.node.leader().is_none() {
            return broken("a step that wins returns true", "The node has won, and does not lead.");
        }
        self.must_send(property, &wanted)?;
        self.wait(MARGIN).must_send("a step that wins returns true", &[])
    }

    fn must_follow(&self, property: &'static str, wanted: Option<(Id, u64)>) -> Outcome {
        if self.node.leader() == wanted {
            return Ok(());
        }
        let whom = wanted.map_or("nobody".into(), |(id, term)| format!("n{id} in term {term}"));
        broken(property, format!("At the end n{} should follow {whom}.", self.id))
    }

    fn must_have(&self, property: &'static str, wanted: &[Entry]) -> Outcome {
        if self.node.log() == wanted {
            return Ok(());
        }
        let [has, wanted] = [self.node.log(), wanted].map(|log| {
            let entries = log.iter().map(|it| format!("{} of term {}", it.text, it.term));
            entries.collect::<Vec<_>>().join(", ")
        });
        broken(property, format!("The log is [{has}], and should be [{wanted}]."))
    }
}

fn highest(story: &mut Story) -> Outcome {
    Scene::new(4, story).campaign().must_win("the highest id wins at once", &[])
}

fn unanswered(story: &mut Story) -> Outcome {
    let mut scene = Scene::new(2, story);
    scene.campaign().must_send("a candidate asks every higher id", &ASKS)?;
    scene.wait(ELECTION_TIMEOUT_MS - MARGIN).must_send("the higher ids get time to answer", &[])?;
    scene.wait(2 * MARGIN).must_win("a candidate without an answer wins", &[])
}

fn answered(story: &mut Story) -> Outcome {
    let mut scene = Scene::new(2, story);
    scene.campaign().wait(ELECTION_TIMEOUT_MS / 2).receive(3, ElectionOk);
    scene.wait(2 * ELECTION_TIMEOUT_MS - MARGIN);
    scene.must_send("after an answer, a candidate waits twice as long", &[])?;
    scene.wait(2 * MARGIN).must_send("without a COORDINATOR, it starts again", &ASKS)?;
    scene.wait(ELECTION_TIMEOUT_MS + MARGIN).must_win("a candidate without an answer wins", &[])
}

fn asked(story: &mut Story) -> Outcome {
    let mut scene = Scene::new(2, story);
    scene.receive(3, Election).must_send("only a lower id gets an answer", &[])?;
    let wanted = [(1, ElectionOk), (3, Election), (4, Election)];
    scene.receive(1, Election).must_send("a node that is asked answers and campaigns", &wanted)?;
    scene.receive(1, Election).must_send("a candidate only answers", &[(1, ElectionOk)])
}

fn asked_at_the_top(story: &mut Story) -> Outcome {
    let mut scene = Scene::new(4, story);
    scene
        .receive(1, Election)
        .must_win("the highest id answers, and then wins", &[(1, ElectionOk)])?;
    scene.receive(2, Election).must_send("a leader only answers", &[(2, ElectionOk)])
}

fn terms(story: &mut Story) -> Outcome {
    let mut scene = Scene::new(2, story);
    scene.campaign().receive(3, Coordinator(5));
    scene.must_follow("a node takes the term of its leader", Some((3, 5)))?;
    scene.wait(ELECTION_TIMEOUT_MS + MARGIN).must_send("a leader ends the election", &[])?;
    scene.receive(4, Heartbeat(4)).must_follow("an old term is ignored", Some((3, 5)))?;
    scene.campaign().must_follow("a candidate forgets its leader", None)?;
    scene.receive(3, Heartbeat(5)).must_follow("the same term is accepted", Some((3, 5)))?;
    scene.campaign().receive(4, Heartbeat(4)).wait(ELECTION_TIMEOUT_MS + MARGIN);
    scene.must_follow("an old term ends no election", Some((2, 6)))
}

fn numbers(story: &mut Story) -> Outcome {
    let (mut scene, mut log) = (Scene::new(4, story), Vec::new());
    scene.receive(3, Coordinator(6)).campaign();
    for next in [1, 2, 3].map(|seq_no| entry(seq_no, 7)) {
        let copies = [1, 2, 3].map(|id| (id, SeqChat(next.clone())));
        scene.receive(1, Chat(1, next.text.clone()));
        scene.must_send("a text gets the next number", &copies)?;
        log.push(next);
        scene.must_have("the leader appends to its own log", &log)?;
    }
    Ok(())
}

/// Each entry arrives `copies` times, in any order.
fn shuffled(seed: usize, copies: usize, story: &mut Story) -> Outcome {
    let log: Vec<_> = (1..=2 + seed as u64 % 5).map(|seq_no| entry(seq_no, 1)).collect();
    let mut arrivals: Vec<_> = log.iter().cycle().take(copies * log.len()).collect();
    Rng::with_seed(seed as u64).shuffle(&mut arrivals);
    let mut scene = Scene::new(2, story);
    scene.receive(4, Coordinator(1));
    for (index, &next) in arrivals.iter().enumerate() {
        let ready = log.iter().take_while(|it| arrivals[..=index].contains(it)).count();
        let property = if arrivals[..index].contains(&next) {
            "an entry that arrives again is not delivered again: each is delivered once"
        } else {
            "an entry is delivered as soon as all before it are"
        };
        scene.receive(4, SeqChat(next.clone())).must_have(property, &log[..ready])?;
    }
    Ok(())
}

fn replaced_leader(story: &mut Story) -> Outcome {
    let (mut scene, property) = (Scene::new(2, story), "a replaced leader's entries are ignored");
    scene.receive(3, Coordinator(2)).receive(4, SeqChat(entry(1, 1))).must_have(property, &[])?;
    scene.receive(4, SeqChat(entry(2, 1))).receive(3, SeqChat(entry(1, 2)));
    scene.must_have(property, &[entry(1, 2)])?;
    scene.campaign().receive(3, SeqChat(entry(2, 2)));
    scene.must_have("an entry of the node's own term counts", &[entry(1, 2), entry(2, 2)])
}
