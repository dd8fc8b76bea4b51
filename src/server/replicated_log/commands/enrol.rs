//! ENROL: a new machine gets the cluster's key for a token.
//!
//! ```text
//!   operator ─ issue: the token's id ─▶ entry       machine ─ redeem: the token ─▶ entry ─▶ the key and the settings
//! ```
//!
//! The log decides which attempt was first, so a token works once, whichever servers are asked. Its hash there depends on the key and on
//! the cluster's id. So no token outlives a change of the key, and a restore revives none.

use super::account::operator_session;
use super::{Answer, Core, Handled, Handler, Incoming, LogEngine, PLAIN, Step};
use crate::domain::Token;
use crate::protocol::checks::check_id;
use crate::protocol::content::enrolment::Enrolment;
use crate::protocol::{Change, Event, Refusal};
use crate::server::chat_state::enrolment::EnrolEntry;
use crate::server::core::not_ready;

/// The settings by which servers delete messages.
const DELETING: [&str; 2] = ["retain", "retain-room"];

pub(super) const HANDLER: Handler = Handler { answer, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: Enrolment,
) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    let key =
        core.config.key.as_ref().ok_or_else(|| Refusal::invalid("this cluster has no key"))?;
    let cluster = engine.log.cluster_id().filter(|_| core.is_ready());
    let cluster = cluster.ok_or_else(|| not_ready("the server is starting"))?;
    let hashed = |text: String| key.seal("enrol v1", format!("{cluster} {text}").as_bytes());
    let entry = match asked {
        Enrolment::Issue { id, lasts_ms } => {
            core.author_of(request)?;
            EnrolEntry::Issue { token: hashed(id.to_string()), lasts_ms }
        }
        Enrolment::Redeem { token, attempt, server } => {
            let token = Token::parse(&token).map_or_default(|it| hashed(it.id().to_string()));
            let attempt = hashed(attempt);
            // A stranger must not be able to append entries.
            if let Some(why) =
                engine.storage.join_tokens.why_no_enrolment(engine.storage.now, &token, &attempt)
            {
                return Err(refusal(why));
            }
            EnrolEntry::Redeem { token, attempt, server }
        }
        _ => return Err(Refusal::invalid("this content is an answer; send a request")),
    };
    let session = &operator_session(core, request.conn);
    let request = Incoming { session, ..request };
    engine.submit_change(core, request, session, request.entry(&entry))
}

fn refusal(why: &str) -> Refusal {
    let reason =
        format!("this token {why}; an operator prints a new one with: roundtable invite --server");
    Refusal::not_allowed(reason)
}

fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let Answer { conn, entry, .. } = answer;
    let told = match (entry.change(), &core.config.key) {
        (Change::Enrol(EnrolEntry::Redeem { token, attempt, .. }), Some(key)) => {
            if let Some(why) =
                engine.storage.join_tokens.why_no_enrolment(engine.storage.now, token, attempt)
            {
                core.refuse(*conn, &entry.message_id, &refusal(why), step);
                return;
            }
            // A new site lacks the chat's values. With a flag that these override, it would delete what the chat keeps.
            let (mut settings, chosen) =
                (core.settings.shared.clone(), &engine.services.settings.values);
            settings.retain(|flag, _| !(DELETING.contains(&&**flag) && chosen.contains_key(flag)));
            Enrolment::Admitted { key: key.reveal().into(), settings }
        }
        _ => Enrolment::Issued,
    };
    if !answer.refuse(core, &entry.message_id, step) {
        core.answer(*conn, &entry.message_id, Event::Enrol(told), step);
    }
}
