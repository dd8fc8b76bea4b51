//! PERSON: an account, an admin or an operator sets a display name.

use unicode_normalization::UnicodeNormalization as _;

use super::{
    Answer, Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, Step, must_have_account,
};
use crate::domain::sentence::text;
use crate::domain::visible::visible;
use crate::protocol::Refusal;
use crate::protocol::checks::check_id;
use crate::protocol::content::{Naming, Profile};
use crate::server::core::Incoming;
use crate::server::replicated_log::notices;

pub(super) const HANDLER: Handler = Handler { tell, answer, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    naming: Naming,
) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    let session = &core.author_of(request)?;

    let display_name = one_line("a display name", &naming.display_name, Profile::TEXT_BYTES_MAX)?;
    if !request.session.is_empty() {
        must_have_account(&engine.storage, request)?;
        core.may_write(session, request.step)?;
    }
    let request = Incoming { session, ..request };
    engine.submit_change(core, request, session, request.entry(&Naming { display_name, ..naming }))
}

/// `text` on one line, in Unicode's composed form. `what` names it in the error for `msg`.
pub(super) fn one_line(what: &str, text: &str, bytes_max: usize) -> Result<String, Refusal> {
    let line: String = text.split_whitespace().collect::<Vec<_>>().join(" ").nfc().collect();
    if line.len() > bytes_max || visible(&line) != line {
        let reason = format!("{what} has at most {bytes_max} bytes, and no control character");
        let text = text!(
            "this text can have at most {count} bytes, and no control character",
            count = bytes_max
        );
        return Err(Refusal::invalid(reason).saying(text));
    }
    Ok(line)
}

fn tell(_: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Noted {
        notices::ask_again_for_people(core, done.step);
    }
}

/// An operator has no session that could have moved.
fn answer(_: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let is_awaited = answer.entry.sender_id.is_empty() || answer.is_connected(core);
    if is_awaited && !answer.refuse(core, &answer.entry.message_id, step) {
        step.cm.send_event(answer.conn, core.ack(&answer.entry));
    }
}
