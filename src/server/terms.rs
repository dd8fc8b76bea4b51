//! The upper limit for terms. A term in another server's message must leave room for all later terms.
//!
//! An adopted term cannot be undone. If the highest possible number were accepted once, no leader could ever be elected
//! again. Limiting each increase would not help: many small steps also reach the end, and a server that is new or was
//! offline for long would have to reject valid terms.
//!
//! So the limit grows with the clock, by one each millisecond. No cluster holds elections that often, so there is
//! always room for the next term, and all servers have the same limit. [`TERMS_FREE`] makes it practically independent
//! of clocks. Even with a clock that shows 1970, a thousand elections a second would take 30 years to reach it.

use crate::domain::Term;
use crate::protocol::content::raft::NewLeader;
use crate::protocol::content::{
    Coordinator, ElectionContent, ElectionOk, MetadataContent, MetadataVersion, Question,
};
use crate::protocol::{Message, PeerMessage, Refusal};

/// Terms up to this number are always valid.
const TERMS_FREE: u64 = 1 << 40;

/// The highest valid term at `wall_ms`, in milliseconds since 1970.
pub(in crate::server) fn term_limit(wall_ms: u64) -> u64 {
    TERMS_FREE.saturating_add(wall_ms)
}

/// Rejects a term, or another counter of elections or membership changes, that is too high at `wall_ms`.
pub(in crate::server) fn check_term(counter: u64, wall_ms: u64) -> Result<(), Refusal> {
    let limit = term_limit(wall_ms);
    if counter <= limit {
        return Ok(());
    }
    let reason = format!("a term of {counter} is not possible yet, the limit is {limit}");
    Err(Refusal::invalid(reason))
}

/// Rejects `msg` of another server if it contains a term that is too high at `wall_ms`.
pub(in crate::server) fn check_terms(
    msg: &Message<PeerMessage>,
    wall_ms: u64,
) -> Result<(), Refusal> {
    use PeerMessage as P;
    let of_term = |term: Option<&Term>| term.map_or(0, |term| term.counter);
    let of_version = |version: Option<&MetadataVersion>| {
        version.map_or(0, |version| version.counter.max(version.term.counter))
    };
    let highest = match &msg.content {
        P::Election(
            ElectionContent::Probe { counter, .. } | ElectionContent::Reply { counter, .. },
        )
        | P::BullyQuestion(Question { counter, .. })
        | P::ElectionOk(ElectionOk { counter, .. }) => *counter,
        P::Election(ElectionContent::Announcement { term, .. })
        | P::Coordinator(Coordinator { term, .. })
        | P::NewLeader(NewLeader { term })
        | P::MetadataUpdate(MetadataContent::Collect { term }) => term.counter,
        P::MetadataUpdate(MetadataContent::Report { version, .. }) => of_version(version.as_ref()),
        P::MetadataUpdate(MetadataContent::Update { version, .. }) => of_version(Some(version)),
        P::Heartbeat(beat) => of_term(beat.term.as_ref()).max(of_version(beat.metadata.as_ref())),
        _ => 0,
    };
    check_term(highest.max(of_term(msg.term.as_ref())), wall_ms)
}
