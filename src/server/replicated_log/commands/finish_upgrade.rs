//! `FINISH_UPGRADE`: an operator or an admin ends the [trial](crate::server::replicated_log::upkeep::trial) of an upgrade.
//! The entry is that of the newest rules, such as `RULES_0_9`.

use super::{Core, Effect, Handled, Handler, LogEngine, PLAIN, Request, Step};
use crate::domain::content::Role;
use crate::domain::request_checks::check_id;
use crate::domain::{Cause, Kind, Message, RequestError};
use crate::network::ConnId;
use crate::server::chat_state::upgrade::NEWEST;
use crate::server::replicated_log::notices;
use crate::server::replicated_log::upkeep::trial::finishing_entry;

pub(super) const HANDLER: Handler = Handler { request, ..PLAIN };

/// For the entry.
pub(super) const RULES: Handler = Handler {
    // The requester's server may not have known of an older server. After a refusal here, the requester's repeat is told why.
    append: |engine, _, _| {
        engine.storage.now.has_rules(NEWEST) || engine.upgrade_obstacle().is_none()
    },
    tell: |_, core, done| {
        if done.applied == Effect::Noted {
            notices::ask_all_again(core, Kind::Home, done.step);
        }
    },
    answer: |_, core, answer, step| {
        if !answer.refuse(core, &answer.entry.message_id, step) {
            confirm(core, answer.conn, &answer.entry.message_id, step);
        }
    },
    ..PLAIN
};

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let Request { conn, session, user, msg, step } = request;
    let author = &core.author_of(request)?;
    check_id(msg)?;
    if !session.is_empty() {
        engine.storage.people.must_be(Role::Admin, session).map_err(|denial| denial.of(msg))?;
    }
    if engine.storage.now.has_rules(NEWEST) {
        confirm(core, conn, &msg.message_id, step);
        return Ok(());
    }
    if let Some(obstacle) = engine.upgrade_obstacle() {
        let text = obstacle.text();
        let (message_id, reason) = (msg.message_id.clone(), text.to_string());
        let error = RequestError::ChangeRefused { message_id, reason, later: false };
        return Err(error.because(Cause::NeedsUpgrade).saying(text).into());
    }
    engine.submit_change(core, request, author, finishing_entry(user))
}

fn confirm(core: &Core, conn: ConnId, message_id: &str, step: &Step) {
    let answer = Message::of(Kind::FinishUpgrade, core.server_id.as_str()).with_id(message_id);
    step.cm.send_to_conn(conn, &answer.with_content(&serde_json::json!({})).to_frame());
}
