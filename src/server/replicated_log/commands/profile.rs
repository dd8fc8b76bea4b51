//! PROFILE: an account sets its status, its photo or its quiet times. Others learn of it with its [presence](super::queries::hints).

use super::person::one_line;
use super::{
    Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, files, must_have_account,
};
use crate::domain::content::home::CardChange;
use crate::domain::request_checks::{check_id, invalid, parse};
use crate::domain::{Kind, Message};
use crate::server::chat_state::people::cards::zone_named;
use crate::server::core::{Request, not_ready};

/// The longest status, in bytes.
const STATUS_BYTES_MAX: usize = 200;
const DAY_MINUTES: u16 = 24 * 60;

pub(super) const HANDLER: Handler = Handler { request, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    must_have_account(&engine.storage, request)?;
    let mut change: CardChange = parse(msg)?;
    change.status =
        change.status.map(|it| one_line(msg, "a status", &it, STATUS_BYTES_MAX)).transpose()?;
    if let Some(hours) = &mut change.quiet_hours {
        if hours.from == hours.to {
            hours.zone.clear();
        } else if hours.from.max(hours.to) >= DAY_MINUTES || zone_named(&hours.zone).is_none() {
            let reason = "quiet hours need minutes below 1440, and a zone such as Europe/Berlin";
            return Err(invalid(msg, reason).into());
        }
    }
    let upload = change.photo.and_then(|number| {
        engine.storage.files.upload_of(&engine.storage.people, request.user, number)
    });
    if upload.is_some_and(|it| !files::is_durable(engine, it)) {
        return Err(not_ready(&msg.message_id, "a majority does not have the photo yet"));
    }
    engine.submit_note(core, request, request.entry(&change), 1)
}

/// Tells the devices of the sender to ask for HOME again.
fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Noted {
        let conns = core.conns_of(core.presence.sessions_of(&done.entry.sender_id));
        engine.listeners.send(conns, &Message::of(Kind::Home, core.server_id.as_str()), done.step);
    }
}
