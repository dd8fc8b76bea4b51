//! AUDIT: an admin or an operator reads the trail. Servers add the acts that have no other entry, and an operator's command adds the
//! consequences that the operator has accepted, or confirms the time.

use super::account::operator_session;
use super::presence::NOBODY;
use super::{Core, Handled, Handler, Incoming, LogEngine, PLAIN, Step};
use crate::domain::Index;
use crate::protocol::checks::check_id;
use crate::protocol::content::audit::{Act, AuditPage, AuditRequest, Record};
use crate::protocol::content::resolve::{Prefer, Sought};
use crate::protocol::content::{MemberContent, Role};
use crate::protocol::{Event, Message, Refusal};
use crate::server::chat_state::audit::storable;
use crate::server::replicated_log::queries::names::meaning;

/// The most records in one answer.
const PAGE_RECORDS: usize = 100;

/// The longest consequence that is recorded, in bytes.
const ACCEPTED_BYTES_MAX: usize = 1000;

pub(super) const HANDLER: Handler = Handler {
    answer: |_, core, answer, step| {
        let id = &answer.entry.message_id;
        if !answer.refuse(core, id, step) {
            core.answer(answer.conn, id, Event::Audit(AuditPage::default()), step);
        }
    },
    ..PLAIN
};

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: AuditRequest,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;
    let author = &core.author_of(request)?;
    if !session.is_empty() {
        engine.storage.people.must_be(Role::Admin, session).map_err(|it| it.of(msg))?;
    }
    let AuditRequest { before, name, accepted, confirmed_ms } = asked;
    let confirmation = confirmed_ms.map(|ms| Record { ms, ..Act::ConfirmedTime.into() });
    let consequence = || Act::AcceptedConsequence.with(&[("consequence", &accepted)]);
    if let Some(record) = confirmation.or_else(|| (!accepted.is_empty()).then(consequence)) {
        if !session.is_empty() || accepted.len() > ACCEPTED_BYTES_MAX {
            let rule = format!(
                "only an operator can add to the audit trail, and at most {ACCEPTED_BYTES_MAX} bytes at once"
            );
            return Err(Refusal::invalid(rule));
        }
        check_id(msg)?;
        let request = Incoming { session: author, ..request };
        let entry = request.entry(&storable(record, engine.storage.now));
        return engine.submit_change(core, request, author, entry);
    }
    engine.must_be_current(&conn.to_string(), msg)?;
    let [rooms, users] = [Sought::Room, Sought::Person]
        .map(|of| meaning(engine, core, request, (of, &name), Prefer::Neither).ids);
    // The trail outlasts rooms and accounts.
    let name = name.trim().trim_start_matches(['@', '#']).to_ascii_lowercase();
    let wanted = |it: &Record| {
        name.is_empty()
            || [&*it.by, &it.user, &it.room].contains(&&*name)
            || rooms.iter().any(|room| *room == it.room)
            || users.iter().any(|user| *user == it.by || *user == it.user)
    };
    let trail = &engine.storage.trail;
    let records = trail.records(before.unwrap_or(Index::MAX), PAGE_RECORDS, wanted);
    let next =
        records.last().map(|it| it.index).filter(|it| !trail.records(*it, 1, wanted).is_empty());
    core.charge_told(conn, PAGE_RECORDS, step);
    request.reply(core, Event::Audit(AuditPage { records, next }));
    Ok(())
}

/// Records that `user` is being sent something of `room_id`, if only the role admin allows that. The API and a search read without joining.
pub(crate) fn note_visit(
    engine: &mut LogEngine,
    core: &Core,
    (user, room_id): (&str, &str),
    step: &Step,
) {
    let Some(record) = engine.storage.trail.visit(
        engine.storage.rights(),
        user,
        room_id,
        engine.clocks.corrected(step).wall_ms,
    ) else {
        return;
    };
    let (session, id) = (operator_session(core, NOBODY), format!("{user}.{room_id}"));
    if engine.forwards.since(&session, &id).is_none() {
        engine.forward(
            NOBODY,
            &session,
            Message::entry("", &storable(record, engine.storage.now)).with_id(id),
            step,
        );
    }
}

/// Leader: records the `change` of members that it has just appended.  
pub(super) fn note_members(engine: &mut LogEngine, change: &MemberContent, step: &Step) {
    let act = match change {
        MemberContent::Add { id, .. } => Act::AddedServer.with(&[("server", id)]),
        MemberContent::Remove { id } => Act::RemovedServer.with(&[("server", id)]),
        _ => return,
    };
    let entry = Message::entry("", &storable(act, engine.storage.now));
    let step = &engine.clocks.corrected(step);
    engine.appender().append_own(entry, step);
}
