//! QUOTATION: the reference with which to quote a message, and what a reader may see of a quoted message.

use super::history::UNPACK_WORK;
use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::Index;
use crate::protocol::content::quotation::{Quotation, QuotationRequest, Quoted};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::quotations::Quotations;
use crate::server::chat_state::store::Read;
use crate::server::planted::ChatFault;

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: QuotationRequest,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;

    if asked.message.iter().chain(&asked.quoted_by).count() + asked.reference.iter().len() != 1 {
        return Err(Refusal::invalid(
            "give exactly one of the fields message, quoted_by and reference",
        ));
    }
    engine.must_be_current(session, msg)?;
    let mut quotation =
        resolve(engine, core, request, &asked).map_err(|_| engine.wait_as_current(request))?;
    if let Some((reference, target)) = quotation.reference.as_ref().zip(asked.readers_of) {
        let storage = &engine.storage;
        // An outsider must learn nothing about the members of `target`.
        quotation.has_outsiders = !storage.may_read(session, &target)
            || Quotations(storage).has_outsiders(&reference.room_id, &target);
        core.charge_told(conn, storage.rights().members(&target).len(), step);
    }
    let bytes = request.reply(core, Event::Quotation(quotation));
    core.charge_bytes(conn, bytes, step);
    core.charge(conn, 8 * UNPACK_WORK, step);
    Ok(())
}

fn resolve(
    engine: &LogEngine,
    core: &Core,
    Incoming { session, user, msg, .. }: Incoming,
    asked: &QuotationRequest,
) -> Read<Quotation> {
    let (storage, quotations) = (&engine.storage, Quotations(&engine.storage));
    // An admin must join the private room of others first, because that visit is audited.
    let readable_after = |room_id: &str| {
        let has_joined =
            core.is_member_here(session, room_id) || engine.feeds.is_replaying(session, room_id);
        if ChatFault::OpenReference.is_planted() {
            0
        } else if has_joined || !storage.rights().reads_as_admin(user, room_id) {
            engine.readable_after(core, session, room_id)
        } else {
            Index::MAX
        }
    };
    let Some(index) = asked.message.or(asked.quoted_by) else {
        return quotations.resolve(asked.reference.clone(), readable_after);
    };
    let only = |quoted| Ok(Quotation { quoted: vec![quoted], ..Quotation::default() });
    if index <= readable_after(&msg.room_id) {
        return only(Quoted::Hidden);
    }
    let reference = match storage.messages.message(&msg.room_id, index)? {
        None => return only(Quoted::Gone),
        Some(said) if asked.message.is_some() => Some(quotations.reference_to(&said)?),
        Some(said) => quotations.stored_with(&said)?,
    };
    quotations.resolve(reference, readable_after)
}
