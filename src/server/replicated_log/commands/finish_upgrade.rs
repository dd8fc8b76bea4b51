//! `FINISH_UPGRADE`: an operator or an admin ends the [trial](crate::server::replicated_log::upkeep::trial) of an upgrade.
//! The entry is that of the next rules, such as `RULES_0_10`.

use super::{Core, Effect, Handled, Handler, Incoming, LogEngine, PLAIN};
use crate::protocol::checks::check_id;
use crate::protocol::content::Role;
use crate::protocol::{Cause, Event, Refusal};
use crate::server::chat_state::upgrade::NEWEST;
use crate::server::replicated_log::notices;
use crate::server::replicated_log::upkeep::trial::finishing_entry;

/// For the entry.
pub(super) const HANDLER: Handler = Handler {
    // The requester's server may not have known of an older server. After a refusal here, the requester's repeat is told why.
    append: |engine, _, _| {
        engine.storage.now.has_rules(NEWEST) || engine.upgrade_obstacle().is_none()
    },
    tell: |_, core, done| {
        if done.applied == Effect::Noted {
            notices::ask_all_again(core, Event::HomeChanged, done.step);
        }
    },
    answer: |_, core, answer, step| {
        if !answer.refuse(core, &answer.entry.message_id, step) {
            core.answer(answer.conn, &answer.entry.message_id, Event::FinishUpgrade, step);
        }
    },
    ..PLAIN
};

pub(super) fn request(engine: &mut LogEngine, core: &mut Core, request: Incoming) -> Handled {
    let Incoming { session, user, msg, .. } = request;
    let author = &core.author_of(request)?;
    check_id(msg)?;
    if !session.is_empty() {
        engine.storage.people.must_be(Role::Admin, session).map_err(|denial| denial.of(msg))?;
    }
    if engine.storage.now.has_rules(NEWEST) {
        request.reply(core, Event::FinishUpgrade);
        return Ok(());
    }
    let rules = engine.storage.now.next_rules();
    if let Some(obstacle) = engine.upgrade_obstacle() {
        let text = obstacle.text(rules);
        let error = Refusal::no_change(text.to_string());
        return Err(error.because(Cause::NeedsUpgrade).saying(text));
    }
    engine.submit_change(core, request, author, finishing_entry(rules, user))
}
