//! A partial cut that is not healed until the cluster has shown that it works with it.
//!
//! ```text
//!   cut ──▶ leaders are steady ──▶ every user enters a new room ──▶ each writes, and reads the others ──▶ heal
//! ```
//!
//! Other faults end by themselves, so a cluster passes them even if it only waits. What this one demands depends on the links that are left:
//!
//! * `ring`, always: each server follows the highest id that reaches its whole part of the network, or itself if there is none. It lets
//!   its own users into the new room, and acknowledges their messages. If one server reaches all, all users receive all messages.
//! * `sequencer` and `raft`, if a majority reaches each other or one server reaches all: there is a leader, and all users are served,
//!   perhaps after moving. Otherwise Raft promises nothing: a server that reaches a majority may lack entries, and then gets no votes.

use std::collections::BTreeSet;

use super::super::agenda::{Event, Host, Micros, SECOND};
use super::super::history::Act;
use super::super::plan::{Fault, FaultKind, LASTING_CUT};
use super::{Stage, World};
use roundtable::domain::{NodeId, Term};
use roundtable::server::{Design, ServerNode};

/// The room that is made during the cut.
const NEW_ROOM: &str = "new";
/// How long servers may take to notice a cut. Those that are not neighbours need longest.
const NOTICE: Micros = 5 * SECOND;
/// Leaders are steady when no server has changed its leader or term for this long.
const STEADY: Micros = 2 * SECOND;

/// A server's leader and term.
type Leadership = (Option<NodeId>, Option<Term>);

/// What the run waits for.
#[derive(Clone, Debug)]
enum Awaited {
    /// Steady leaders.
    Leaders,
    /// That every user has entered the new room. These are their servers at the start.
    Entering(Vec<Option<Host>>),
    /// That these messages are acknowledged and delivered.
    Talking(Vec<String>),
}

/// The state of a lasting cut.
#[derive(Clone, Debug)]
pub(super) struct LastingCut {
    /// Its number in the plan.
    number: usize,
    since: Micros,
    /// Whether the design has to make progress with the links that are left.
    must_progress: bool,
    awaited: Awaited,
    /// The leader and the term of each server, and since when they are so.
    leaders: (Vec<Leadership>, Micros),
}

impl World {
    /// Begins the lasting cut, if the plan has one that has not happened yet. Every other time a server also restarts.
    pub(super) fn begin_lasting_cut(&mut self) -> bool {
        let number = self.plan.faults.iter().position(Fault::is_lasting_cut);
        let Some(number) = number.filter(|_| self.lasting_cut.is_none()) else { return false };
        self.set_lasting_cut(number, true);
        self.count(LASTING_CUT);
        let restarts = self.may_crash && self.rng.bool();
        if restarts {
            let host = self.rng.usize(0..self.plan.nodes);
            self.crash(host, false);
            self.agenda.after(SECOND, Event::Restart { host, life: self.machines[host].life });
        }
        // The server that reaches all may be the one that misses entries while it restarts.
        let must_progress = self.design == Design::Ring
            || self.has_connected_majority()
            || self.has_hub() && !restarts;
        let since = self.agenda.now();
        let (awaited, leaders) = (Awaited::Leaders, (Vec::new(), since));
        self.lasting_cut = Some(LastingCut { number, since, must_progress, awaited, leaders });
        self.stage = Stage::LastingCut;
        for host in self.users() {
            self.agenda.after(0, Event::Act { host });
        }
        true
    }

    /// Whether users only do what the lasting cut demands of them.
    pub(super) fn is_probing(&self) -> bool {
        let awaited = self.lasting_cut.as_ref().map(|cut| &cut.awaited);
        self.stage == Stage::LastingCut && !matches!(awaited, Some(Awaited::Leaders))
    }

    /// Takes the next step of the lasting cut, if the cluster is ready for it.
    pub(super) fn await_progress(&mut self) {
        let Some(mut cut) = self.lasting_cut.clone() else { return };
        let now = self.agenda.now();
        let leadership = |node: &ServerNode| (node.leader_id(), node.term().cloned());
        let of = |host| self.node(host).map_or_default(leadership);
        let leaders: Vec<_> = (0..self.plan.nodes).map(of).collect();
        if leaders != cut.leaders.0 {
            cut.leaders = (leaders, now);
        }
        if now >= cut.since + NOTICE {
            match self.hindrance(&cut) {
                _ if !cut.must_progress => self.end_lasting_cut(cut.number),
                None => self.demand_more(&mut cut),
                Some(why) if now > cut.since + self.plan.faults[cut.number].lasts => {
                    let seconds = (now - cut.since) / SECOND;
                    self.violate("progress", format!("{seconds} s after a partial cut {why}"), &[]);
                }
                Some(_) => {}
            }
        }
        self.lasting_cut = Some(cut);
    }

    fn demand_more(&mut self, cut: &mut LastingCut) {
        match &cut.awaited {
            Awaited::Leaders => {
                self.plan.rooms.push(NEW_ROOM.into());
                cut.awaited = Awaited::Entering(
                    self.users().map(|host| self.settled_server_of(host)).collect(),
                );
                self.users().for_each(|host| self.enter(host, NEW_ROOM, u32::MAX));
            }
            Awaited::Entering(servers) => {
                for (host, before) in self.users().zip(servers) {
                    let before = before.filter(|_| self.design == Design::Ring);
                    if let Some(server) = before.filter(|it| self.server_of(host) != Some(*it)) {
                        let (server, user) = (self.name(server), self.name(host));
                        let detail = format!("{user} had to leave {server} to enter a new room");
                        self.violate("progress", detail, &[]);
                    }
                }
                let texts = self.users().map(|host| self.write_in(host, NEW_ROOM));
                cut.awaited = Awaited::Talking(texts.collect());
            }
            Awaited::Talking(_) => {
                self.count("progress with a lasting cut");
                self.end_lasting_cut(cut.number);
            }
        }
    }

    /// The server of the user at `host`, unless the user is still resuming a room there. A server beyond the cut may lack messages that
    /// the user has seen, and then has to send the user away.
    fn settled_server_of(&mut self, host: Host) -> Option<Host> {
        let (person, mut resuming) = (self.person(host), BTreeSet::new());
        for (_, act) in &person.record.acts {
            match act {
                Act::Asked { room, history: None } => _ = resuming.insert(room),
                Act::Joined { room, .. } | Act::Left { room, .. } => _ = resuming.remove(room),
                _ => {}
            }
        }
        let is_settled = resuming.is_empty();
        self.server_of(host).filter(|_| is_settled)
    }

    fn end_lasting_cut(&mut self, number: usize) {
        self.set_lasting_cut(number, false);
        self.stage = Stage::Healing(self.agenda.now());
    }

    fn set_lasting_cut(&mut self, number: usize, on: bool) {
        let FaultKind::Cut { pairs, .. } = self.plan.faults[number].kind.clone() else { return };
        self.tell(|| format!("{}: {pairs:?}", if on { LASTING_CUT } else { "healed" }));
        self.set_cut(number, &pairs, on);
    }

    /// Why what `cut` waits for has not happened yet.
    fn hindrance(&self, cut: &LastingCut) -> Option<String> {
        let mut users = self.people[..self.plan.clients].iter();
        match &cut.awaited {
            Awaited::Leaders if self.agenda.now() < cut.leaders.1 + STEADY => {
                Some("one election follows the other".into())
            }
            Awaited::Leaders => self.wrong_leader(),
            Awaited::Entering(_) => {
                let entered =
                    |act: &Act| matches!(act, Act::Joined { room, .. } if room == NEW_ROOM);
                let outside = users.find(|it| !it.record.acts.iter().any(|(_, act)| entered(act)));
                outside.map(|person| format!("{} cannot enter a new room", person.user))
            }
            Awaited::Talking(texts) => users.find_map(|person| {
                if let Some(chat) = person.session.outstanding().iter().next() {
                    return Some(format!("{} is not acknowledged", chat.text.source()));
                }
                let is_shown = |text: &&String| {
                    let shows =
                        |act: &Act| matches!(act, Act::Shown { text: it, .. } if it == *text);
                    person.record.acts.iter().rev().any(|(_, act)| shows(act))
                };
                // A user that moves may find that the message was dropped meanwhile (`--retain`).
                let all_arrive =
                    self.has_hub() && self.design == Design::Ring || self.promise().linearizable;
                let lacking = texts.iter().find(|text| all_arrive && !is_shown(text));
                lacking.map(|text| format!("{} does not receive {text}", person.user))
            }),
        }
    }

    /// Why the servers do not have the leaders that the design promises.
    fn wrong_leader(&self) -> Option<String> {
        if self.design != Design::Ring {
            return self.present_leader().is_none().then(|| "no server leads".into());
        }
        (0..self.plan.nodes).find_map(|host| {
            let rightful = &self.machines[self.hub_of(host).unwrap_or(host)].id;
            let ready = self.node(host).filter(|node| node.is_ready());
            let leader = ready.and_then(ServerNode::leader_id);
            let name = leader.as_ref().map_or("nobody", NodeId::as_str);
            let is_wrong = leader.as_ref() != Some(rightful);
            is_wrong.then(|| format!("{} follows {name}, not {rightful}", self.name(host)))
        })
    }

    fn node(&self, host: Host) -> Option<&ServerNode> {
        self.machines[host].running.as_ref().map(|running| &running.node)
    }

    /// The machines of the users.
    fn users(&self) -> std::ops::Range<Host> {
        self.plan.nodes..self.plan.nodes + self.plan.clients
    }

    /// The servers that `host` has a link to, and itself.
    fn reached_by(&self, host: Host) -> BTreeSet<Host> {
        let works =
            |other: &Host| !self.links.is_cut(host, *other) && !self.links.is_cut(*other, host);
        (0..self.plan.nodes).filter(works).collect()
    }

    /// The highest server that has a link to every server of the part of the network that `host` is in.
    fn hub_of(&self, host: Host) -> Option<Host> {
        self.reached_by(host).into_iter().rev().find(|hub| {
            let reached = self.reached_by(*hub);
            reached.iter().all(|other| self.reached_by(*other).is_subset(&reached))
        })
    }

    /// Whether one server has a link to all others.
    fn has_hub(&self) -> bool {
        (0..self.plan.nodes).any(|host| self.reached_by(host).len() == self.plan.nodes)
    }

    /// Whether the servers of some majority all have links to each other.
    fn has_connected_majority(&self) -> bool {
        self.has_clique(&(0..self.plan.nodes).collect(), self.plan.nodes / 2 + 1)
    }

    /// Whether `size` servers `among` these all have links to each other.
    fn has_clique(&self, among: &BTreeSet<Host>, size: usize) -> bool {
        size == 0
            || among.iter().any(|first| {
                let later = self.reached_by(*first).split_off(&(first + 1));
                self.has_clique(&(&later & among), size - 1)
            })
    }
}
