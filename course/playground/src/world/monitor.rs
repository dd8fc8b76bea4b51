//! Checks the safety properties of a run. Each node reports to the monitor after each event.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde::Serialize;

use super::node::name;
use crate::checks::lines::Output;
use crate::checks::{Event, Referee, Rule};

pub(crate) const CAUSAL_ORDER: &str = "Causal Order";
pub(crate) const TOTAL_ORDER: &str = "Total Order";
pub(crate) const ONE_LEADER: &str = "One Leader";

/// An author, and the number of one of that author's messages.
type ChatId = (String, u64);
pub(crate) type SharedMonitor = Rc<RefCell<Monitor>>;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Violation {
    pub(crate) property: &'static str,
    pub(crate) rule: String,
    pub(crate) text: String,
}

pub(crate) struct Monitor {
    /// In the order of their events, and only the first of each property.
    pub(crate) violations: Vec<Violation>,
    /// The checks of Raft, which are those of the grader.
    pub(crate) referee: Referee,
    /// The messages of the causal multicast. Each is first delivered by its author's node.
    texts: BTreeMap<ChatId, String>,
    /// For each sequence number: the node that has delivered it first, and the text.
    sequence: Vec<(usize, String)>,
    /// The running nodes that lead the ring.
    leaders: BTreeSet<usize>,
}

impl Monitor {
    pub(crate) fn shared(nodes: usize) -> SharedMonitor {
        let (violations, texts, sequence, leaders) = Default::default();
        let referee = Referee::new(nodes, None);
        Rc::new(RefCell::new(Monitor { violations, referee, texts, sequence, leaders }))
    }

    fn report(&mut self, property: &'static str, rule: &str, text: String) {
        if self.violations.iter().all(|known| known.property != property) {
            self.violations.push(Violation { property, rule: rule.into(), text });
        }
    }

    /// A Raft server has answered `event` with `output`.
    pub(crate) fn raft_answers(&mut self, id: usize, event: &Event, output: Output) {
        for breach in self.referee.judge(id, event, output).breaches {
            let Rule(stage, number, property) = breach.rule.expect("each check has a rule");
            self.report(property, &format!("rule {stage}.{number}"), breach.text);
        }
    }

    /// A node of the causal multicast delivers `text`, which is the message `own`, although it lacks the cause `missing`.
    pub(crate) fn delivers(&mut self, id: usize, text: &str, own: ChatId, missing: Option<ChatId>) {
        self.texts.insert(own, text.into());
        if let Some(cause) = missing.and_then(|cause| self.texts.get(&cause)) {
            let text = format!(
                "{} shows “{text:.20}” before “{cause:.20}”, which its author had already seen.",
                name(id)
            );
            self.report(CAUSAL_ORDER, "a message waits for its causes", text);
        }
    }

    /// A node of the total order has delivered these texts.
    pub(crate) fn has_delivered<'a>(&mut self, id: usize, log: impl Iterator<Item = &'a str>) {
        for (offset, own) in log.enumerate() {
            match self.sequence.get(offset) {
                None => self.sequence.push((id, own.into())),
                Some((_, first)) if first == own => {}
                Some((node, first)) => {
                    let (number, [node, id]) = (offset + 1, [*node, id].map(name));
                    let text = format!(
                        "{node} has delivered “{first:.20}” as number {number}, and {id} delivers “{own:.20}” as number {number}."
                    );
                    return self.report(TOTAL_ORDER, "a number names one message", text);
                }
            }
        }
    }

    /// A node of the ring leads, or does not.
    pub(crate) fn set_leader(&mut self, id: usize, leads: bool) {
        self.leaders.remove(&id);
        if let Some(other) = self.leaders.first().filter(|_| leads) {
            let text = format!("{} and {} both lead: a split brain.", name(*other), name(id));
            self.report(ONE_LEADER, "a ring has at most one leader", text);
        }
        self.leaders.extend(leads.then_some(id));
    }
}
