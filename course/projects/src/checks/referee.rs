//! Runs all checks after each event of a cluster of cores.

use std::rc::Rc;

use super::lines::Output;
use super::safety::Safety;
use super::transition::{Server, Transition, snapshots};
use super::{Breach, Observer};
use crate::message::{Body, Message};

pub(crate) const FIVE: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];

#[derive(Clone)]
pub(crate) enum Event {
    Start,
    Restart,
    /// This many milliseconds pass.
    Tick(u64),
    /// A message, and the step in which a server sent it.
    Message(Rc<Message>, Option<usize>),
}

pub(crate) struct Referee {
    pub(crate) safety: Safety,
    /// Each server after its latest event.
    pub(crate) servers: Vec<Server>,
    /// Whether clients send the late repeats of rule 4.1, to which any answer is right.
    pub(crate) has_late_repeats: bool,
}

pub(crate) struct Judgement {
    /// The messages that count, each with its recipient.
    pub(crate) sent: Vec<(String, Rc<Message>)>,
    /// A cause comes before its effects.
    pub(crate) breaches: Vec<Breach<Message>>,
}

impl Referee {
    pub(crate) fn new(size: usize, keep: Option<usize>) -> Referee {
        let mut safety = Safety::default();
        (safety.size, safety.keep) = (size, keep);
        let servers = FIVE[..size].iter().map(|id| Server::new(id)).collect();
        Referee { safety, servers, has_late_repeats: false }
    }

    /// Judges the `output` with which a core has answered `event`.
    pub(crate) fn judge(&mut self, server: usize, event: &Event, output: Output) -> Judgement {
        let (before, Output { mut send, save, commit }) = (self.servers[server].at(event), output);
        match event {
            Event::Start | Event::Restart => self.safety.started(before.id),
            Event::Message(message, _) => self.safety.arrived(&message.from, before.id, message),
            Event::Tick(_) => {}
        }
        // The order of a hash map must not change the run.
        send.sort_by(|a, b| a.0.cmp(&b.0));
        // A report shows the server as it has answered, even if its snapshot is wrong.
        self.servers[server] = before.after(event, save, commit, &send);
        let after = snapshots::expand(self.servers[server].clone(), &before, event, &self.safety);
        let after = match after {
            Ok(after) => after,
            Err(breach) => return Judgement { sent: Vec::new(), breaches: vec![breach] },
        };
        send.retain(|(to, body)| !(self.has_late_repeats && after.is_superseded(to, body)));
        let sign = |(to, body): &(String, Body)| {
            (to.clone(), Rc::new(Message { from: before.id.into(), body: body.clone() }))
        };
        let sent: Vec<_> = send.iter().map(sign).collect();
        let Safety { size, keep, .. } = self.safety;
        let transition =
            Transition { before: &before, event, after: &after, sent: &send, size, keep };
        let breaches = self.check(&transition, &sent);
        self.servers[server] = after;
        Judgement { sent, breaches }
    }

    /// Checks Raft's rules, then the commit, and then what clients get.
    fn check(&mut self, step: &Transition, sent: &[(String, Rc<Message>)]) -> Vec<Breach<Message>> {
        let (Server { id, saved, commit, .. }, safety) = (step.after, &mut self.safety);
        let observe = |safety: &mut Safety, is_for_peers: bool| {
            let chosen = (0..).zip(sent);
            let chosen = chosen.filter(|(_, (_, sent))| sent.body.term().is_some() == is_for_peers);
            let verdicts = chosen.map(|(place, (to, message))| {
                safety.sent(id, to, message).map_err(|breach| breach.by(place))
            });
            verdicts.collect::<Vec<_>>()
        };
        let reads = safety.waiting_reads(id);
        let mut verdicts = vec![step.check_raft()];
        verdicts.extend(observe(safety, true));
        verdicts.push(safety.commits(id, saved.term, *commit));
        verdicts.push(step.check_compaction());
        verdicts.push(safety.holds_committed(id, &saved.log, *commit));
        verdicts.push(step.check_chat(&reads));
        verdicts.extend(observe(safety, false));
        verdicts.push(step.check_answers(&reads));
        verdicts.push(step.check_reads(safety));
        verdicts.into_iter().filter_map(Result::err).map(|breach| step.refine(breach)).collect()
    }
}
