//! The lab `total-order`: one of four nodes, and what the others send it.

use fastrand::Rng;
use textbook_total_order::Message::{Chat, Coordinator, Election, ElectionOk, Heartbeat, SeqChat};
use textbook_total_order::{ELECTION_TIMEOUT_MS, Entry, Id, Message, Node};

use crate::{Broken, Outcome, Runs, Stage, Story, broken};

type Case = (Id, fn(&mut Scene) -> Outcome);

const CAMPAIGNS: [Case; 2] = [(4, highest), (2, unanswered)];
const ANSWERS: [Case; 3] = [(2, answered), (2, asked), (4, asked_at_the_top)];
const NUMBERS: Case = (4, numbers);

pub(crate) const STAGES: &[Stage] = &[
    Stage {
        name: "campaign",
        runs: Runs::Cases(4),
        play: |run, story| play(CAMPAIGNS[run % 2], PASTS[run / 2], story),
    },
    Stage {
        name: "answer",
        runs: Runs::Cases(6),
        play: |run, story| play(ANSWERS[run % 3], PASTS[run / 3], story),
    },
    Stage {
        name: "terms",
        runs: Runs::Cases(8),
        play: |run, story| match run {
            0..3 => play((2, terms), PASTS[run], story),
            3..5 => play(CAMPAIGNS[run - 3], Past::Led, story),
            _ => play(ANSWERS[run - 5], Past::Led, story),
        },
    },
    Stage {
        name: "numbers",
        runs: Runs::Cases(4),
        play: |run, story| play(NUMBERS, PASTS[run], story),
    },
    Stage {
        name: "buffer",
        runs: Runs::Seeds(200),
        play: |seed, story| match seed {
            100 => play(NUMBERS, Past::Followed, story),
            _ => shuffled(seed, 1, story),
        },
    },
    Stage {
        name: "ignore",
        runs: Runs::Seeds(200),
        play: |seed, story| match seed {
            0 | 100..105 => play((2, replaced_leader), past_of(seed), story),
            _ => shuffled(seed, 2, story),
        },
    },
];

/// What the node has been through when a case begins. Each past includes the ones before it.
/// A stage uses only those for which its own and the earlier stages have the code.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Past {
    Nothing,
    /// It has started with a log.
    Restarted,
    /// It has won an election, and has been replaced.
    Led,
    /// It has numbered a text while it led.
    Numbered,
    /// It has got an entry from its successor.
    Followed,
}

const PASTS: [Past; 5] =
    [Past::Nothing, Past::Restarted, Past::Led, Past::Numbered, Past::Followed];

fn past_of(seed: usize) -> Past {
    if seed < 100 { Past::Nothing } else { PASTS[1 + seed % 4] }
}

fn play((id, case): Case, past: Past, story: &mut Story) -> Outcome {
    case(&mut Scene::new(id, past, story)?)
}

/// The cases look this long before and after a timeout, so `>` and `>=` are both right.
const MARGIN: u64 = 10;
const DELIVERED: &str = "an entry is delivered as soon as all before it are";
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
    /// The term and the log with which its past has ended.
    term: u64,
    log: Vec<Entry>,
    story: &'a mut Story,
}

impl<'a> Scene<'a> {
    fn new(id: Id, past: Past, story: &'a mut Story) -> Result<Self, Broken> {
        story.push(format!("Your code is n{id}, in a cluster of n1 to n4."));
        let (mut term, mut log) = (0, Vec::new());
        if past >= Past::Restarted {
            story.push(format!("n{id} restarts with the entries 1 and 2 of term 3 in its log."));
            (term, log) = (3, vec![entry(1, 3), entry(2, 3)]);
        }
        let node = Node::new(id, &[1, 2, 3, 4], log.clone(), 0);
        let mut scene = Self { id, node, now: 2000, sent: Vec::new(), term, log, story };
        if past >= Past::Led {
            scene.campaign().wait(ELECTION_TIMEOUT_MS + MARGIN);
            scene.must_follow("a candidate without an answer wins", Some((id, term + 1)))?;
            if past >= Past::Numbered {
                let own = scene.next(1, term + 1);
                scene.receive(1, Chat(1, own.text.clone())).log.push(own);
                scene.must_have("a text gets the next number", &[])?;
            }
            scene.receive(3, Coordinator(term + 2)).term = term + 2;
        }
        if past >= Past::Followed {
            let foreign = scene.next(1, scene.term);
            scene.receive(3, SeqChat(foreign.clone())).log.push(foreign);
            scene.must_have(DELIVERED, &[])?;
        }
        Ok(scene)
    }

    /// The entry that stands `count` places after those of the past.
    fn next(&self, count: u64, term: u64) -> Entry {
        entry(self.log.len() as u64 + count, term)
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
        let news = Coordinator(self.term + 1);
        let others = (1..=4).filter(|id| *id != self.id).map(|id| (id, news.clone()));
        let wanted: Vec<_> = first.iter().cloned().chain(others).collect();
        if self.sent.iter().any(|it| it.1 == news) && self.node.leader().is_none() {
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

    /// The log has the entries of the past, and then the `new` ones.
    fn must_have(&self, property: &'static str, new: &[Entry]) -> Outcome {
        let wanted = &[&self.log, new].concat()[..];
        if self.node.log() == wanted {
            return Ok(());
        }
        let [has, wanted] = [self.node.log(), wanted].map(|log| {
            let entries =
                log.iter().map(|it| format!("{}: {} of term {}", it.seq_no, it.text, it.term));
            entries.collect::<Vec<_>>().join(", ")
        });
        broken(property, format!("The log is [{has}], and should be [{wanted}]."))
    }
}

fn highest(scene: &mut Scene) -> Outcome {
    scene.campaign().must_win("the highest id wins at once", &[])
}

fn unanswered(scene: &mut Scene) -> Outcome {
    scene.campaign().must_send("a candidate asks every higher id", &ASKS)?;
    scene.wait(ELECTION_TIMEOUT_MS - MARGIN).must_send("the higher ids get time to answer", &[])?;
    scene.wait(2 * MARGIN).must_win("a candidate without an answer wins", &[])
}

fn answered(scene: &mut Scene) -> Outcome {
    scene.campaign().wait(ELECTION_TIMEOUT_MS / 2).receive(3, ElectionOk);
    scene.wait(2 * ELECTION_TIMEOUT_MS - MARGIN);
    scene.must_send("after an answer, a candidate waits twice as long", &[])?;
    scene.wait(2 * MARGIN).must_send("without a COORDINATOR, it starts again", &ASKS)?;
    scene.wait(ELECTION_TIMEOUT_MS + MARGIN).must_win("a candidate without an answer wins", &[])
}

fn asked(scene: &mut Scene) -> Outcome {
    scene.receive(3, Election).must_send("only a lower id gets an answer", &[])?;
    let wanted = [(1, ElectionOk), (3, Election), (4, Election)];
    scene.receive(1, Election).must_send("a node that is asked answers and campaigns", &wanted)?;
    scene.receive(1, Election).must_send("a candidate only answers", &[(1, ElectionOk)])
}

fn asked_at_the_top(scene: &mut Scene) -> Outcome {
    scene
        .receive(1, Election)
        .must_win("the highest id answers, and then wins", &[(1, ElectionOk)])?;
    scene.receive(2, Election).must_send("a leader only answers", &[(2, ElectionOk)])
}

fn terms(scene: &mut Scene) -> Outcome {
    let (old, term) = (scene.term + 4, scene.term + 5);
    scene.campaign().receive(3, Coordinator(term));
    scene.must_follow("a node takes the term of its leader", Some((3, term)))?;
    scene.wait(ELECTION_TIMEOUT_MS + MARGIN).must_send("a leader ends the election", &[])?;
    scene.receive(4, Heartbeat(old)).must_follow("an old term is ignored", Some((3, term)))?;
    scene.campaign().must_follow("a candidate forgets its leader", None)?;
    scene.receive(3, Heartbeat(term)).must_follow("the same term is accepted", Some((3, term)))?;
    scene.campaign().receive(4, Heartbeat(old)).wait(ELECTION_TIMEOUT_MS + MARGIN);
    scene.must_follow("an old term ends no election", Some((2, term + 1)))
}

fn numbers(scene: &mut Scene) -> Outcome {
    let (term, mut log) = (scene.term + 7, Vec::new());
    scene.receive(3, Coordinator(term - 1)).campaign();
    for next in [1, 2, 3].map(|count| scene.next(count, term)) {
        let copies = [1, 2, 3].map(|id| (id, SeqChat(next.clone())));
        scene.receive(1, Chat(1, next.text.clone()));
        scene.must_send("a text gets the next number", &copies)?;
        log.push(next);
        scene.must_have("the leader appends to its own log", &log)?;
    }
    Ok(())
}

/// Each entry arrives `copies` times, in any order. Those of the past have arrived once already.
fn shuffled(seed: usize, copies: usize, story: &mut Story) -> Outcome {
    let mut scene = Scene::new(2, past_of(seed), story)?;
    let (term, earlier) = (scene.term + 1, scene.log.clone());
    let log: Vec<_> = (1..=2 + seed as u64 % 5).map(|count| scene.next(count, term)).collect();
    let mut arrivals: Vec<_> = log.iter().cycle().take(copies * log.len()).collect();
    arrivals.extend(earlier.iter().filter(|_| copies > 1));
    Rng::with_seed(seed as u64).shuffle(&mut arrivals);
    scene.receive(4, Coordinator(term));
    for (index, &next) in arrivals.iter().enumerate() {
        let ready = log.iter().take_while(|it| arrivals[..=index].contains(it)).count();
        let property = if arrivals[..index].contains(&next) || earlier.contains(next) {
            "an entry that arrives again is not delivered again: each is delivered once"
        } else {
            DELIVERED
        };
        scene.receive(4, SeqChat(next.clone())).must_have(property, &log[..ready])?;
    }
    Ok(())
}

fn replaced_leader(scene: &mut Scene) -> Outcome {
    let (term, property) = (scene.term + 2, "a replaced leader's entries are ignored");
    let [old, new] = [term - 1, term].map(|term| [1, 2].map(|count| scene.next(count, term)));
    scene.receive(3, Coordinator(term)).receive(4, SeqChat(old[0].clone()));
    scene.must_have(property, &[])?;
    scene.receive(4, SeqChat(old[1].clone())).receive(3, SeqChat(new[0].clone()));
    scene.must_have(property, &new[..1])?;
    scene.campaign().receive(3, SeqChat(new[1].clone()));
    scene.must_have("an entry of the node's own term counts", &new)
}
