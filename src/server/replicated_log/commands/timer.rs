//! TIMER: an account sets, changes, cancels or lists its timers. Its clients learn of a change as of one of their rooms.

use super::mentions::as_meant;
use super::{Core, Denial, Handled, LogEngine, must_have_account};
use crate::domain::ids::partner;
use crate::domain::sentence::text;
use crate::domain::timestamp::is_jump;
use crate::protocol::checks::check_id;
use crate::protocol::content::timer::Timer;
use crate::protocol::content::timer::{NextTimes, Purpose, TimerList, TimerRequest};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::repeating::times_after;
use crate::server::core::Incoming;

/// How many times of a rule a client gets.
const TIMES_SHOWN: usize = 3;

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    mut asked: TimerRequest,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    check_id(msg)?;
    must_have_account(&engine.storage, request)?;
    let storage = &engine.storage;
    asked.fault().map_or(Ok(()), |text| Err(Refusal::invalid(text)))?;
    let mut times = Vec::new();
    if let Some(repeat) = asked.repeat() {
        // The timer will go by the leader's clock, even if this server's clock is wrong.
        let log_ms = storage.log_time_ms();
        let now_ms = if is_jump(log_ms, step.wall_ms) { log_ms } else { step.wall_ms };
        times.extend(times_after(repeat, now_ms).take(TIMES_SHOWN));
        if times.is_empty() {
            let text = text!(
                "a repetition needs weekdays or a day of the month, a time of day, and a zone such as Europe/Berlin"
            );
            return Err(Refusal::invalid(text));
        }
    }
    if let TimerRequest::Set(timer) = &mut asked {
        timer.notice = None;
        if let Some(preview) = timer.link_preview.take() {
            preview.check().map_err(Refusal::invalid)?;
            timer.link_preview =
                storage.people.has_link_previews().then(|| preview.with_picture(None).into());
        }
    }
    if let TimerRequest::Set(Timer { text, .. }) | TimerRequest::Change { text: Some(text), .. } =
        &mut asked
    {
        *text = as_meant(engine, core, (conn, user), text.as_str().into()).source().into();
    }
    let room_id = match &asked {
        TimerRequest::Set(timer) if timer.what == Purpose::Message => Some(&msg.room_id),
        TimerRequest::Change { id, .. } => {
            storage.marks.timers(user).iter().find(|it| it.id == *id).map(|it| &it.room_id)
        }
        _ => None,
    };
    let is_outside = asked.repeat().is_some()
        && room_id.is_some_and(|it| !storage.rights().may_repeat_in(user, it));
    let mut entry = request.entry(&asked);
    match asked {
        TimerRequest::List => {
            // Nobody has set the reminder of a refused message, which fires in a moment.
            let timers: Vec<_> =
                storage.marks.timers(user).iter().filter(|it| it.set_ms > 0).cloned().collect();
            core.charge_bytes(conn, timers.iter().map(|timer| 100 + timer.bytes()).sum(), step);
            request.reply(core, Event::Timers(TimerList { timers }));
            return Ok(());
        }
        TimerRequest::Times { .. } => {
            request.reply(core, Event::NextTimes(NextTimes { times }));
            return Ok(());
        }
        // The rights count when it fires. This only tells its owner early.
        TimerRequest::Set(timer) if timer.what == Purpose::Message => {
            let (rights, room_id) = (storage.rights(), &msg.room_id);
            engine.must_be_in(core, request)?;
            rights.check_writing(session, user, room_id).map_err(|it| it.of(msg))?;
            if partner(room_id, user).is_some_and(|it| {
                !storage.people.has_account(it) || !rights.may_know_user(user, it)
            }) {
                return Err(Denial::NoUser.of(msg));
            }
            entry.room_id.clone_from(room_id);
        }
        _ => {}
    }
    if is_outside {
        // The user may just have joined the room at another server.
        engine.must_be_current(session, msg)?;
        return Err(Denial::REPEAT_OF_OUTSIDER.of(msg));
    }
    engine.submit_note(core, request, entry, 1)
}
