//! The upper limit for terms. A term in another server's message must leave room for all later terms.
//!
//! An adopted term cannot be undone. If the highest possible number were accepted once, no leader could ever be elected
//! again. Limiting each increase would not help: many small steps also reach the end, and a server that is new or was
//! offline for long would have to reject valid terms.
//!
//! So the limit grows with the clock, by one each millisecond. No cluster holds elections that often, so there is
//! always room for the next term, and all servers have the same limit. [`TERMS_FREE`] makes it practically independent
//! of clocks. Even with a clock that shows 1970, a thousand elections a second would take 30 years to reach it.

use serde::Deserialize;

use crate::domain::content::MetadataVersion;
use crate::domain::request_checks::parse;
use crate::domain::{Kind, Message, Term};
use crate::error::RequestError;

/// Terms up to this number are always valid.
const TERMS_FREE: u64 = 1 << 40;

/// The highest valid term at `wall_ms`, in milliseconds since 1970.
pub(in crate::server) fn term_limit(wall_ms: u64) -> u64 {
    TERMS_FREE.saturating_add(wall_ms)
}

/// Rejects a term, or another counter of elections or membership changes, that is too high at `wall_ms`.
pub(in crate::server) fn check_term(
    counter: u64,
    msg: &Message,
    wall_ms: u64,
) -> Result<(), RequestError> {
    let limit = term_limit(wall_ms);
    if counter <= limit {
        return Ok(());
    }
    let reason = format!("a term of {counter} is not possible yet, the limit is {limit}");
    Err(RequestError::InvalidField { message_id: msg.message_id.clone(), reason })
}

/// The fields with terms in messages outside the replicated log. No type is recursive, because reader threads have a
/// small stack.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Named {
    counter: u64,
    term: Option<Term>,
    version: Option<MetadataVersion>,
    metadata: Option<MetadataVersion>,
}

impl Named {
    fn highest(&self) -> u64 {
        let versions = [&self.version, &self.metadata].into_iter().flatten();
        let terms = versions.clone().map(|version| &version.term).chain(&self.term);
        let counters = versions.map(|version| version.counter);
        counters.chain(terms.map(|term| term.counter)).fold(self.counter, u64::max)
    }
}

/// Rejects `msg` of another server if it contains a term that is too high at `wall_ms`.
pub(in crate::server) fn check_terms(msg: &Message, wall_ms: u64) -> Result<(), RequestError> {
    use Kind::{Coordinator, Election, ElectionOk, Heartbeat, MetadataUpdate};
    check_term(msg.term.as_ref().map_or(0, |term| term.counter), msg, wall_ms)?;
    match msg.kind() {
        Coordinator | Election | ElectionOk | Heartbeat | MetadataUpdate => {
            check_term(parse::<Named>(msg)?.highest(), msg, wall_ms)
        }
        _ => Ok(()),
    }
}
