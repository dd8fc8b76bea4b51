//! PERSON: an account, an admin or an operator sets a display name.

use unicode_normalization::UnicodeNormalization as _;

use super::{
    Answer, Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, Step, must_have_account,
};
use crate::domain::Kind;
use crate::domain::content::{Naming, Profile};
use crate::domain::request_checks::{check_id, invalid, parse};
use crate::server::core::Request;
use crate::visible::visible;

pub(super) const HANDLER: Handler = Handler { request, tell, answer, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    let session = &core.author_of(request)?;
    let naming: Naming = parse(msg)?;
    let words: Vec<&str> = naming.display_name.split_whitespace().collect();
    let display_name: String = words.join(" ").nfc().collect();
    if display_name.len() > Profile::TEXT_BYTES_MAX || visible(&display_name) != display_name {
        let most = Profile::TEXT_BYTES_MAX;
        let reason = format!("a display name has at most {most} bytes, and no control character");
        return Err(invalid(msg, &reason).into());
    }
    if !request.session.is_empty() {
        must_have_account(&engine.storage, request)?;
        core.may_write(session, &msg.message_id, request.step)?;
    }
    let request = Request { session, ..request };
    engine.submit_change(core, request, session, request.entry(&Naming { display_name, ..naming }))
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Noted {
        engine.listeners.ask_all_again(core, Kind::People, done.step);
    }
}

/// An operator has no session that could have moved.
fn answer(_: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let is_awaited = answer.entry.sender_id.is_empty() || answer.is_connected(core);
    if is_awaited && !answer.refuse(core, &answer.entry.message_id, step) {
        step.cm.send_to_conn(answer.conn, &core.ack(&answer.entry).to_frame());
    }
}
