//! MEMBER: an operator's request to any server, which the leader executes.
//!
//! ```text
//!   roundtable member add n4       n2                               n1 leader
//!          │─ MEMBER add n4 ──────▶│─ MEMBER add n4 ───────────────▶│ is n4 connected? is the change allowed?
//!          │◀─ MEMBER listed ──────│◀─ MEMBER listed, or refused ───│ an entry of the log makes n4 a learner
//!          │─ MEMBER list ────────▶│─ …                             │ once it has caught up, another makes it a voter
//! ```
//!
//! The answer only says that the change has begun. The client then polls the list until the change is complete. So no
//! server has to remember an operator, and a change continues if the leader changes.

use super::LogEngine;

use crate::domain::{Address, NodeId};
use crate::network::ConnId;
use crate::protocol::content::{
    Arrival, MemberContent, MemberList, MemberRole, MemberStatus, OUTDATED, Position, UNANSWERED,
};
pub(crate) use crate::protocol::peer::contents::MemberAnswer;
use crate::protocol::{Cause, Event, Message, PeerMessage, Refusal, Wait};
use crate::server::consensus::raft::{ChangeRefused, MembershipChange};
use crate::server::consensus::{LogReplica, MemberView};
use crate::server::core::connections::WAIT_MAX;
use crate::server::core::failure_detector::TimerType;
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::neighbours::ServerInfo;
use crate::server::core::{Core, FromPeer, Handled, Incoming, not_ready};
use crate::server::replicated_log::refuse_all;
use crate::server::step::Step;

/// A request that was forwarded to the leader.
#[derive(Clone, Debug)]
pub(crate) struct PassedOn {
    leader: NodeId,
    answer: Option<MemberAnswer>,
}

impl MemberAnswer {
    /// A refusal that waiting does not change.
    fn refusal(cause: Cause, reason: String) -> Self {
        Self { content: MemberContent::Refused { reason, retryable: false }, cause: Some(cause) }
    }

    /// A refusal after which the same request can succeed.
    fn retryable(cause: Cause, reason: String) -> Self {
        Self { content: MemberContent::Refused { reason, retryable: true }, cause: Some(cause) }
    }
}

impl Core {
    /// The disk id of the server `id`, which is to be added and must be connected. If it is not, this server dials its
    /// `address`, if given.
    fn disk_to_add(
        &mut self,
        id: &NodeId,
        address: Option<&Address>,
        step: &Step,
    ) -> Result<String, MemberAnswer> {
        if *id == self.server_id {
            return Ok(self.config.disk_id.clone());
        }
        let info = self.servers.get(id);
        let disk = info.filter(|info| info.conn.is_some()).and_then(|info| info.disk_id.clone());
        match (disk, address) {
            (Some(disk), address) => match info.map(|info| &info.address) {
                Some(known) if address.is_some_and(|said| said != known) => {
                    let said = address.unwrap_or(known);
                    let reason =
                        format!("{id} is at {known}, not at {said}; leave the address out");
                    Err(MemberAnswer::refusal(Cause::Other, reason))
                }
                _ => Ok(disk),
            },
            (None, Some(address)) => {
                self.cluster.dials.try_out(address, step.now);
                self.dial_servers(step);
                let reason = format!(
                    "{id} is not connected; {address} is dialled now: check that {id} runs there, with the same --cluster and --design, and repeat the command"
                );
                Err(MemberAnswer::retryable(Cause::NotConnected, reason))
            }
            (None, None) => {
                let reason = format!(
                    "{id} is not connected to the leader {}: start it with --peers {}, or name its address: member add {id} \
                     HOST:PORT",
                    self.server_id, self.config.address
                );
                Err(MemberAnswer::refusal(Cause::NotConnected, reason))
            }
        }
    }

    fn member_status(&self, member: MemberView) -> MemberStatus {
        let MemberView { id, disk, address, role, behind } = member;
        let (own, info) = (id == self.server_id, self.servers.get(&id));
        let linked = info.filter(|info| info.conn.is_some());
        let found = if own {
            Some(&self.config.disk_id)
        } else {
            linked.and_then(|it| it.disk_id.as_ref())
        };
        let is_wiped = role == MemberRole::Voter && found.is_some_and(|found| *found != disk);
        MemberStatus {
            address: info.map(|info| info.address.clone()).or(address),
            role: if is_wiped { MemberRole::Wiped } else { role },
            connected: own || linked.is_some(),
            behind,
            id,
        }
    }
}

/// Handles MEMBER on a connection that sent nothing else. The leader answers, wherever it is. Anyone may read the
/// list, which names no more than STATUS; a change has to be trusted.
pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: MemberContent,
) -> Handled {
    let Incoming { conn, msg, step, .. } = request;

    if matches!(asked, MemberContent::Listed(_) | MemberContent::Refused { .. }) {
        return Err(Refusal::invalid("this content is an answer; send a request"));
    }
    if !request.is_trusted(core) && asked != MemberContent::List {
        return Err(Refusal::key_needed());
    }
    let leader = engine.log.leader();
    let me = core.server_id.clone();
    let answer = match leader {
        Some(leader) if leader != me => engine.answer_of_leader(request, &leader, &asked, &me),
        None if asked != MemberContent::List => None,
        _ => Some(engine.do_if_current(core, &asked, msg, step)),
    };
    let Some(answer) = answer else {
        if engine.log.leader().is_none() {
            return Err(not_ready("the members cannot be changed without a leader"));
        }
        let reason = "the leader has not answered";
        let error = Refusal::not_ready(reason);
        return Err(error.after(Wait::Answer(WAIT_MAX)));
    };
    engine.passed_on.remove(&conn);
    if let MemberContent::Refused { reason, retryable: later } = answer.content {
        let cause = answer.cause.unwrap_or_default();
        return Err(Refusal::no_change(reason).retryable_if(later).because(cause));
    }
    request.reply(core, Event::Member(answer.content));
    core.charge(conn, REQUEST_WORK, step);
    Ok(())
}

impl LogEngine {
    /// MEMBER from another server: a forwarded request, or the answer to one.
    pub(crate) fn handle_member(&mut self, core: &mut Core, peer: FromPeer, heard: &MemberAnswer) {
        let FromPeer { from, msg, step } = peer;
        let content = &heard.content;
        if matches!(content, MemberContent::Listed(_) | MemberContent::Refused { .. }) {
            let Ok(conn) = msg.message_id.parse().map(ConnId) else { return };
            let asked = self.passed_on.get_mut(&conn);
            if let Some(asked) = asked.filter(|asked| asked.leader == *from) {
                asked.answer = Some(heard.clone());
                step.cm.resume(conn);
            }
            return;
        }
        let answer = self.do_if_current(core, content, msg, step);
        step.cm.send_to_node(
            from,
            &core.to_peer(PeerMessage::Member(answer)).with_id(&msg.message_id),
        );
    }

    /// Executes the request `asked` of `msg`, unless the members were changed after its position: it may have been
    /// [held back](Self::is_outdated).
    fn do_if_current<C>(
        &mut self,
        core: &mut Core,
        asked: &MemberContent,
        msg: &Message<C>,
        step: &Step,
    ) -> MemberAnswer {
        if let Some(Position::Sequence(known)) = msg.position
            && self.log.has_changed_members_after(known)
        {
            return MemberAnswer::retryable(Cause::Outdated, OUTDATED.into());
        }
        let before = self.log.last();
        let answer = self.change_members(core, asked, step);
        if self.log.last() > before {
            super::audit::note_members(self, asked, step);
        }
        answer
    }

    /// Executes a request. Changes need the leader; any server can list the members that it knows.
    pub fn do_member_request(
        &mut self,
        core: &mut Core,
        asked: &MemberContent,
        step: &Step,
    ) -> MemberContent {
        self.change_members(core, asked, step).content
    }

    fn change_members(
        &mut self,
        core: &mut Core,
        asked: &MemberContent,
        step: &Step,
    ) -> MemberAnswer {
        let mut change = || {
            if let MemberContent::Add { id, address } = asked {
                let disk = core.disk_to_add(id, address.as_ref(), step)?;
                let seq = self.log.add_member(id, &disk, step).map_err(refused)?;
                log::info!("an operator adds {id} (entry {seq}): it votes when it has caught up");
            } else if let MemberContent::Remove { id } = asked {
                can_do_without(&self.log, core, id).map_err(refused)?;
                let change = MembershipChange::Remove { node_id: id.clone() };
                let seq = self.log.change_membership(&change, step).map_err(refused)?;
                log::info!("an operator removes {id} (entry {seq})");
            }
            Ok(())
        };
        change().err().unwrap_or_else(|| MemberAnswer {
            content: MemberContent::Listed(member_list(&self.log, core)),
            cause: None,
        })
    }

    /// Returns the leader's answer, or sends it the request. If the leader changes, a list is requested again. A change
    /// is not, because the former leader may have made it.
    fn answer_of_leader(
        &mut self,
        request: Incoming,
        leader: &NodeId,
        asked: &MemberContent,
        me: &NodeId,
    ) -> Option<MemberAnswer> {
        let Incoming { conn, msg, step, .. } = request;
        let former = self.passed_on.get(&conn);
        if let Some(answer) = former.and_then(|passed_on| passed_on.answer.clone()) {
            return Some(answer);
        }
        if former.is_some_and(|former| former.leader == *leader) {
            return None;
        }
        if former.is_some() && *asked != MemberContent::List {
            return Some(MemberAnswer::retryable(Cause::Unanswered, UNANSWERED.into()));
        }
        self.passed_on.insert(conn, PassedOn { leader: leader.clone(), answer: None });
        let request = Message::new(
            me.as_str(),
            PeerMessage::Member(MemberAnswer { content: asked.clone(), cause: None }),
        )
        .with_id(conn.0.to_string());
        let position = msg.position.clone().filter(|it| matches!(it, Position::Sequence(_)));
        let arrival =
            Arrival { applied: self.storage.applied(), clock_ms: self.clocks.of(leader, step) };
        let arrival = (*asked != MemberContent::List).then(|| arrival.into());
        step.cm.send_to_node(leader, &Message { position, arrival, ..request });
        None
    }
}

/// A removed server receives no more entries, so its clients are sent to other servers.
pub(crate) fn part_when_removed(log: &LogReplica, core: &mut Core, step: &Step) {
    if !log.is_removed() || !core.lifecycle.end_readiness() {
        return;
    }
    let reason = "this server was removed from the cluster";
    log::warn!("{reason}; its clients are sent to others");
    refuse_all(core, core.conns_of(core.clients.keys()), reason, step);
}

/// Marks the known servers that were removed, by the disk that they had when they connected. Those that are also
/// disconnected are no longer dialled or listed.
pub(crate) fn forget_removed(log: &LogReplica, core: &mut Core) {
    for (id, info) in &mut core.servers {
        let disk = info.disk_id.as_ref();
        info.is_removed = disk.is_some_and(|disk| log.has_removed(id, disk));
    }
    let is_gone = |info: &ServerInfo| info.is_removed && info.conn.is_none() && !info.is_live();
    let gone = core.servers.iter().filter(|(_, info)| is_gone(info));
    let gone: Vec<(NodeId, Address)> =
        gone.map(|(id, info)| (id.clone(), info.address.clone())).collect();
    for (id, address) in gone {
        log::info!("{id} was removed and is gone: it is forgotten");
        core.servers.remove(&id);
        core.failure_detector.forget(id.as_str(), TimerType::Server);
        core.cluster.dials.forget(&address);
    }
}

/// Checks that a majority of the voters without `id` is connected to this leader. The log would only notice silent
/// voters after a while.
fn can_do_without(log: &LogReplica, core: &Core, id: &NodeId) -> Result<(), ChangeRefused> {
    let list = member_list(log, core);
    let votes = |role| matches!(role, MemberRole::Voter | MemberRole::Wiped);
    let voters: Vec<&MemberStatus> =
        list.members.iter().filter(|member| votes(member.role)).collect();
    let leads = list.leader.as_ref() == Some(&core.server_id);
    if !leads || voters.len() < 2 || voters.iter().all(|voter| voter.id != *id) {
        return Ok(());
    }
    let left: Vec<&MemberStatus> = voters.into_iter().filter(|member| member.id != *id).collect();
    let counts = |member: &MemberStatus| member.connected && member.role == MemberRole::Voter;
    let missing: Vec<NodeId> =
        left.iter().filter(|member| !counts(member)).map(|member| member.id.clone()).collect();
    if (left.len() - missing.len()) * 2 > left.len() {
        return Ok(());
    }
    let left = left.into_iter().map(|member| member.id.clone()).collect();
    Err(ChangeRefused::NoMajority { left, missing })
}

/// The members, as this server sees them.
fn member_list(log: &LogReplica, core: &Core) -> MemberList {
    let (members, settled) = log.members();
    MemberList {
        node: core.server_id.clone(),
        leader: log.leader(),
        term: log.term().map_or(0, |term| term.counter),
        settled,
        members: members.into_iter().map(|member| core.member_status(member)).collect(),
    }
}

/// A refusal of the log, in words for an operator.
fn refused(why: ChangeRefused) -> MemberAnswer {
    let content = MemberContent::Refused { reason: why.to_string(), retryable: why.passes() };
    MemberAnswer { content, cause: Some(Cause::Other) }
}
