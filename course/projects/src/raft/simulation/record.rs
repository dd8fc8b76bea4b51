//! What happened in each step of a simulation. It becomes text only if the run fails.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::checks::transition::Server;
use crate::checks::{Event, view};
use crate::harness::Protocol;
use crate::raft::message::Message;
use crate::replay::Step;

pub(super) struct Record {
    pub(super) event: Event,
    /// The servers that it happened to, as they were afterwards.
    pub(super) servers: Vec<Server>,
    /// What they sent, and to whom.
    pub(super) sent: Vec<(String, Rc<Message>)>,
}

/// A step for each record. If the last record has sent the `culprit`, that message is a step too.
pub(super) fn draw(records: &[Record], culprit: Option<usize>) -> Vec<Step> {
    let label = |message: &Message| message.label().unwrap_or_default();
    let (mut time, mut latest) = (0, BTreeMap::new());
    let step = |Record { event, servers, sent }: &Record| {
        let id = servers[0].id;
        let mut step = Step { to: Some(id.into()), ..Step::default() };
        match event {
            Event::Start => (step.to, step.text) = (None, "the servers start".into()),
            Event::Restart => step.text = format!("{id} is killed, and restarts"),
            Event::Tick(millis) => {
                time += millis;
                step.text = format!("{millis} ms pass for {id}");
            }
            Event::Message(message, sent) => {
                (step.from, step.sent) = (Some(message.from.clone()), *sent);
                (step.text, step.sort) = (label(message), Some(message.sort()));
            }
        }
        let sent: Vec<_> = sent
            .chunk_by(|a, b| a.1 == b.1)
            .map(|copies| {
                let recipients: Vec<_> = copies.iter().map(|(to, _)| to.as_str()).collect();
                format!("{} to {}", label(&copies[0].1), recipients.join(" "))
            })
            .collect();
        for Server { id, role, saved, restored, commit, .. } in servers {
            let mut state = view::state(
                role.name(),
                saved.term,
                *commit,
                saved.log[*restored..].iter().collect(),
            );
            state.skipped += saved.compacted().min(usize::MAX / 2);
            state.fields.extend(saved.voted_for.clone().map(|id| ("voted for", id)));
            let snapshot = saved.snapshot.as_ref().map(|snapshot| snapshot.last_index);
            state.fields.extend(snapshot.map(|index| ("snapshot", format!("up to {index}"))));
            state.fields.extend((!sent.is_empty()).then(|| ("sent", sent.join("; "))));
            step.states.insert(id.to_string(), state);
        }
        // An event is routine if it had the same result the last time.
        let key = (id, step.from.clone(), step.text.clone());
        let routine = latest.insert(key, step.states.clone()).as_ref() == Some(&step.states);
        Step { time, routine, ..step }
    };
    let mut steps: Vec<_> = records.iter().map(step).collect();
    if let Some((to, message)) = records.last().and_then(|last| last.sent.get(culprit?)) {
        let (from, to) = (Some(message.from.clone()), Some(to.clone()));
        let (text, sort) = (label(message), Some(message.sort()));
        steps.last_mut().into_iter().for_each(|cause| cause.routine = false);
        steps.push(Step { time, text, from, to, sort, ..Step::default() });
    }
    steps
}
