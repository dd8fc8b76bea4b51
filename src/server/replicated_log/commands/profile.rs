//! PROFILE: an account sets its status, its photo, its quiet times, its language or its sections. Others learn of the first three with its [presence](super::queries::hints).

use super::person::one_line;
use super::{
    Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, files, must_have_account,
};
use crate::domain::ids::partners;
use crate::domain::input::language::check_tag;
use crate::domain::sentence::text;
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::home::CardChange;
use crate::protocol::content::personal::{
    SECTION_ID_BYTES_MAX, SECTION_NAME_BYTES_MAX, STATUS_BYTES_MAX, STATUS_DAYS_MAX, STATUS_MS_MAX,
    SectionAction, SectionChange, is_section_id,
};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::people::cards::zone_named;
use crate::server::core::{Incoming, not_ready};
use crate::server::replicated_log::notices;

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    mut change: CardChange,
) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    must_have_account(&engine.storage, request)?;

    change.status =
        change.status.map(|it| one_line("a status", &it, STATUS_BYTES_MAX)).transpose()?;
    if change.status.as_ref().is_some_and(String::is_empty) {
        change.status_lasts_ms = 0;
    } else if change.status_lasts_ms > 0 && change.status.is_none() {
        return Err(Refusal::invalid("content.status_lasts_ms needs a status"));
    } else if change.status_lasts_ms > STATUS_MS_MAX {
        let text = text!("a status must end within {count} days", count = STATUS_DAYS_MAX);
        return Err(Refusal::invalid(text));
    }
    change.section.iter_mut().try_for_each(tidy_section)?;
    tidy_quiet_hours(&mut change)?;
    for tag in change.language.iter().chain(&change.browser_language) {
        check_tag(tag).map_err(Refusal::invalid)?;
    }
    let upload = change.photo.and_then(|number| {
        engine.storage.files.upload_of(&engine.storage.people, request.user, number)
    });
    if upload.is_some_and(|it| !files::is_durable(engine, it)) {
        return Err(not_ready("a majority does not have the photo yet"));
    }
    engine.submit_note(core, request, request.entry(&change), 1)
}

/// Checks both kinds of quiet hours. Hours that remove others need no zone.
fn tidy_quiet_hours(change: &mut CardChange) -> Handled {
    let mut is_valid = true;
    if let Some(hours) = &mut change.quiet_hours {
        if hours.from == hours.to {
            hours.zone.clear();
        } else {
            is_valid = hours.is_valid() && zone_named(&hours.zone).is_some();
        }
    }
    if let Some(week) = &change.quiet_week {
        if change.quiet_hours.is_some() {
            return Err(Refusal::invalid("give quiet_hours or quiet_week, and not both"));
        }
        is_valid = week.is_valid() && zone_named(&week.zone).is_some();
    }
    let text = text!("quiet hours need minutes below 1440, and a zone such as Europe/Berlin");
    if is_valid { Ok(()) } else { Err(Refusal::invalid(text)) }
}

/// Checks a change of a section, and gives its name the form in which it is stored.
fn tidy_section(SectionChange { id, action }: &mut SectionChange) -> Handled {
    let check_section_id = |id: &str, may_be_empty: bool| {
        let reason =
            format!("the id of a section has 1 to {SECTION_ID_BYTES_MAX} letters and digits");
        let is_valid = is_section_id(id) || may_be_empty && id.is_empty();
        is_valid.then_some(()).ok_or_else(|| Refusal::invalid(reason))
    };
    check_section_id(id, matches!(action, SectionAction::Put { .. }))?;
    match action {
        SectionAction::Add { name } | SectionAction::Rename { name } => {
            *name = one_line("a section's name", name, SECTION_NAME_BYTES_MAX)?;
            if name.is_empty() {
                return Err(Refusal::invalid(text!("a section needs a name")));
            }
        }
        SectionAction::Move { before } => check_section_id(before, true)?,
        SectionAction::Put { room_id } => {
            let names = partners(room_id).map_or([&**room_id; 2], Into::into);
            names.into_iter().try_for_each(|name| check_name("room name", name))?;
        }
        SectionAction::Collapse { .. } | SectionAction::Remove => {}
    }
    Ok(())
}

/// Tells the devices of the sender to ask for HOME again.
fn tell(_: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Noted {
        let conns = core.conns_of(core.presence.sessions_of(&done.entry.sender_id));
        notices::send(core, conns, &core.event(Event::HomeChanged), done.step);
    }
}
