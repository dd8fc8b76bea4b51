//! [`PeerMessage`]: all that the servers of a cluster exchange.
//!
//! The designs use some types for different contents, so each has its own decoder.

pub mod contents;

use std::fmt;

use serde::Serialize;
use strum::{IntoStaticStr, VariantNames};

use super::content::ancestry::Introduced;
use super::content::bots::CommandStep;
use super::content::raft::{
    AppendEntries, InstallSnapshot, NewLeader, ReadIndex, RequestVote, TimeoutNow,
};
use super::content::settings::Values;
use super::content::{
    ClusterIds, Coordinator, DiscoveryContent, ElectionContent, ElectionOk, Heartbeat, Held, Join,
    JoinAck, MembersContent, MetadataContent, Presence, Question, SyncContent, Typing,
};
use super::json_object::push_json;
use super::sites::packets::SitePacket;
use super::{Body, Content, Envelope, Forwarded, Message, Post, Raw, RecordType, Refusal};
use contents::{Greeting, MemberAnswer, Transfer};

/// A message between two servers of one cluster. Each variant says how its loss is repaired.
#[derive(Clone, Serialize, IntoStaticStr, VariantNames)]
#[serde(untagged)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
#[expect(private_interfaces, reason = "other crates need only some variants")]
pub enum PeerMessage {
    /// Design `ring`: a stamped message. If it is lost, SYNC repairs it.
    Chat(Post),
    /// The leader's entries, or none as a heartbeat, and the answers. If one is lost, the next one repeats what is missing.
    AppendEntries(AppendEntries),
    /// Design `ring`: the messages that the sender has received and synced. The next one replaces a lost one.
    #[strum(serialize = "ACK")]
    Held(Held),
    /// The sender is alive. The next one replaces a lost one.
    Heartbeat(Box<Heartbeat>),
    /// The sender's process runs, even if its node is busy.
    #[strum(serialize = "ACK")]
    Pulse,
    /// The first message of a link, in both directions.
    Hello(Box<Greeting>),
    /// The ancestry of the sender's chat. Repeated when a link comes up.
    #[strum(serialize = "MEMBERS")]
    Introduction(Introduced),
    /// The address of a server. Repeated when a link comes up.
    Discovery(DiscoveryContent),
    /// The sender stops, or cannot take a forwarded entry.
    Error(Refusal),

    /// One of the three messages by Hirschberg and Sinclair. If it is lost, the election restarts in a higher term.
    Election(ElectionContent),
    /// The Bully's question to higher ids. If it is lost, the candidate leads until a COORDINATOR arrives.
    #[strum(serialize = "ELECTION")]
    BullyQuestion(Question),
    /// The Bully's answer: a server with a higher id is alive, and campaigns itself.
    ElectionOk(ElectionOk),
    /// The Bully's result: the leader, its term and its address. If it is lost, the next heartbeat has the term.
    Coordinator(Coordinator),
    /// Which server hosts which room. If it is lost, the version in the next heartbeat shows that.
    MetadataUpdate(MetadataContent),
    /// Anti-entropy between replicas: clocks, and the messages that the other one lacks. The timeout checker repeats it.
    Sync(SyncContent),
    /// The ids of the clusters that have merged. Repeated when a link comes up.
    #[strum(serialize = "MEMBERS")]
    ClusterIds(ClusterIds),
    /// A user came online. This and the next three are repaired when a link comes up.
    ClientJoin(Presence),
    /// A user went offline. With a replicated log it only asks whether a client is gone.
    ClientLeave(Presence),
    /// A user entered a room.
    JoinRoom(Presence),
    /// A user left a room.
    LeaveRoom(Presence),

    /// An entry for the leader's log, with the `type` of that entry. It is forwarded again after each change of leader.
    #[strum(serialize = "CHAT")]
    Forwarded(Content),
    /// A candidate asks for a vote, or whether it would get one, and the answers. If one is lost, the candidate asks again.
    RequestVote(RequestVote),
    /// Design `sequencer`: the question whether a candidate would get a vote.
    #[strum(serialize = "ELECTION")]
    BullyVote(RequestVote),
    /// Design `sequencer`: a server with a higher id refuses that, and campaigns itself.
    #[strum(serialize = "ELECTION_OK")]
    BullyRefusal(RequestVote),
    /// Design `sequencer`: the result of an election. It only informs.
    #[strum(serialize = "COORDINATOR")]
    NewLeader(NewLeader),
    /// A snapshot that replaces the discarded beginning of the leader's log, and the answers. Sent again if lost.
    InstallSnapshot(InstallSnapshot),
    /// The leader hands over: the receiver campaigns at once. If it is lost, the leader cancels the transfer.
    TimeoutNow(TimeoutNow),
    /// Asks the leader up to which index a server must apply the log before it may read, and the answer. Repeated if lost.
    ReadIndex(ReadIndex),
    /// A server asks to become a member of the cluster. Repeated until it is one.
    Join(Join),
    /// Answers JOIN.
    #[strum(serialize = "ACK")]
    JoinAck(JoinAck),
    /// The first members of a cluster. Repeated with the next JOIN.
    Members(MembersContent),
    /// An operator's request for the leader, and the answer. If it is lost, the operator gets an error and can retry.
    Member(MemberAnswer),
    /// Blocks of the history, and the questions for them. A question is repeated.
    #[strum(serialize = "SYNC")]
    Transfer(Transfer),
    /// What a machine keeps. Repeated when a link comes up.
    Settings(Values),
    /// A member is typing. It may be lost.
    Typing(Typing),
    /// A step of a bot's command. If it is lost, the command fails.
    Command(CommandStep),
    /// What the leader has heard from other sites. The next one replaces a lost one.
    Site(Box<SitePacket>),
}

impl Body for PeerMessage {
    fn write(&self, out: &mut Vec<u8>) {
        if let Self::Forwarded(content) = self { content.write(out) } else { push_json(self, out) }
    }

    fn type_name(&self) -> &'static str {
        if let Self::Forwarded(content) = self { content.type_name() } else { self.into() }
    }
}

/// Shows only the type, so that no log has a private text or a secret.
impl fmt::Debug for PeerMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.type_name())
    }
}

impl PeerMessage {
    /// The message in `envelope`, in the design `ring`.
    pub fn of_ring(envelope: &Envelope) -> Result<Message<Self>, Refusal> {
        let raw = &envelope.content;
        let content = match envelope.type_name() {
            "CHAT" => Self::Chat(raw.post()?),
            "ACK" if raw.object().is_some() => Self::Held(raw.read()?),
            "ELECTION" => {
                raw.read().map(Self::Election).or_else(|_| raw.read().map(Self::BullyQuestion))?
            }
            "ELECTION_OK" => Self::ElectionOk(raw.read()?),
            "COORDINATOR" => Self::Coordinator(raw.read()?),
            "METADATA_UPDATE" => Self::MetadataUpdate(raw.read()?),
            "SYNC" => Self::Sync(raw.read()?),
            "CLIENT_JOIN" => Self::ClientJoin(raw.read()?),
            "CLIENT_LEAVE" => Self::ClientLeave(raw.read()?),
            "JOIN_ROOM" => Self::JoinRoom(raw.read()?),
            "LEAVE_ROOM" => Self::LeaveRoom(raw.read()?),
            "MEMBERS" if introduction(raw).is_none() => Self::ClusterIds(raw.read()?),
            _ => Self::of_any_design(raw)?,
        };
        Ok(envelope.carrying(content))
    }

    /// The same in the designs with a replicated log.
    pub fn of_log(envelope: &Envelope) -> Result<Message<Self>, Refusal> {
        let raw = &envelope.content;
        let content = match envelope.type_name() {
            "APPEND_ENTRIES" => Self::AppendEntries(raw.read()?),
            _ if let Some(entry) = forwarded(envelope) => Self::Forwarded(entry),
            "ELECTION" => Self::BullyVote(raw.read()?),
            "ELECTION_OK" => Self::BullyRefusal(raw.read()?),
            "COORDINATOR" => Self::NewLeader(raw.read()?),
            "ACK" if raw.object().is_some() => Self::JoinAck(raw.read()?),
            "SYNC" => Self::Transfer(raw.read()?),
            "REQUEST_VOTE" => Self::RequestVote(raw.read()?),
            "INSTALL_SNAPSHOT" => Self::InstallSnapshot(raw.read()?),
            "TIMEOUT_NOW" => Self::TimeoutNow(raw.read()?),
            "READ_INDEX" => Self::ReadIndex(raw.read()?),
            "JOIN" => Self::Join(raw.read()?),
            "MEMBER" => Self::Member(raw.read()?),
            "SETTINGS" => Self::Settings(raw.read()?),
            "TYPING" => Self::Typing(raw.read()?),
            "COMMAND" => Self::Command(raw.read()?),
            "SITE" => Self::Site(raw.read()?),
            "CLIENT_LEAVE" => Self::ClientLeave(raw.read()?),
            "MEMBERS" if introduction(raw).is_none() => Self::Members(raw.read()?),
            _ => Self::of_any_design(raw)?,
        };
        Ok(envelope.carrying(content))
    }

    fn of_any_design(raw: &Raw) -> Result<Self, Refusal> {
        Ok(match raw.type_name() {
            "HEARTBEAT" => Self::Heartbeat(raw.read()?),
            "ACK" => Self::Pulse,
            "HELLO" => Self::Hello(greeting(raw)?),
            "MEMBERS" => Self::Introduction(raw.read()?),
            "DISCOVERY" => Self::Discovery(raw.read()?),
            "ERROR" => Self::Error(raw.read()?),
            other => {
                return Err(Refusal::invalid(format!(
                    "the servers of this design send no {other}"
                )));
            }
        })
    }

    /// Whether `envelope` belongs to an election that has its own thread.
    pub(crate) fn is_of_election(envelope: &Envelope) -> bool {
        matches!(envelope.type_name(), "ELECTION" | "ELECTION_OK" | "COORDINATOR")
    }
}

/// The content of `envelope`, if that is an entry for the leader. Questions about sessions have no number.
fn forwarded(envelope: &Envelope) -> Option<Content> {
    envelope.session.as_ref().and(envelope.seq)?;
    let record_type: RecordType = envelope.type_name().parse().ok()?;
    (record_type.rules().forwarded != Forwarded::Never)
        .then(|| Content::of(envelope.content.clone()))?
}

fn introduction(raw: &Raw) -> Option<Introduced> {
    raw.parse().ok().filter(|introduced: &Introduced| introduced.introduction.is_some())
}

/// The content of HELLO. An introduction that cannot be read is left out.
pub(super) fn greeting(raw: &Raw) -> Result<Box<Greeting>, Refusal> {
    let introduced = introduction(raw).unwrap_or(Introduced { introduction: None });
    Ok(Greeting { hello: raw.read()?, introduced }.into())
}
