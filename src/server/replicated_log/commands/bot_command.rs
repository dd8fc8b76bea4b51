//! COMMAND: a person uses the slash command of a bot or clicks a control, and the bot replies. This checks the rights, and the
//! [relay](super::bot_relay) delivers.

use super::bot_relay::{Order, Relay};
use super::{Core, Handled, Incoming, LogEngine, must_have_account};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::ids::{conversation, partners};
use crate::domain::mentions::exact;
use crate::domain::sentence::{sentence, text};
use crate::protocol::Refusal;
use crate::protocol::checks::check_id;
use crate::protocol::content::bots::{COMMAND_BYTES_MAX, CommandStep, Invocation, Trigger};
use crate::protocol::content::controls::Click;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::{Account, Denial, ReplicatedStorage};
use crate::server::core::limits::REQUEST_WORK;
use crate::server::replicated_log::queries::history::UNPACK_WORK;

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: CommandStep,
) -> Handled {
    check_id(request.msg)?;
    must_have_account(&engine.storage, request)?;

    if matches!(asked, CommandStep::Run { .. }) {
        engine.must_be_in(core, request)?;
    }
    core.charge(request.conn, REQUEST_WORK, request.step);
    if let CommandStep::Run { text, .. } | CommandStep::Reply { text, .. } = &asked {
        core.charge_bytes(request.conn, text.len(), request.step);
        if text.len() > COMMAND_BYTES_MAX {
            let text = text!("the text has more than {count} bytes", count = COMMAND_BYTES_MAX);
            return Err(Refusal::invalid(text));
        }
    }
    match &asked {
        CommandStep::Run { name, text } => run(engine, core, request, name, text),
        CommandStep::Click(clicked) => click(engine, core, request, clicked),
        CommandStep::Reply { id, text, replaces } => {
            let used =
                check_reply(&engine.storage, core, request, id, *replaces || !text.is_empty())?;
            if is_reachable(&engine.storage, core, request.user, used) {
                Relay { engine, core, step: request.step, bot: request.user }.begin(asked);
            } else if !text.is_empty() {
                let reason = "the person is not connected, and a private reply is not stored";
                return Err(Refusal::unknown_user(reason));
            } else if !engine.storage.sites.is_elsewhere(used.user) {
                let ack =
                    CommandStep::Reply { id: id.clone(), text: String::new(), replaces: false };
                Relay { engine, core, step: request.step, bot: request.user }.begin(ack);
            }
            request.send(core.ack(request.msg));
            Ok(())
        }
        _ => Err(Refusal::invalid("content.kind must be run, click or reply")),
    }
}

fn run(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    name: &str,
    text: &str,
) -> Handled {
    let (Incoming { session, user, msg, step, .. }, rights) = (request, engine.storage.rights());
    rights.check_writing(session, user, &msg.room_id).map_err(|denial| denial.of(msg))?;
    let command = engine.storage.people.commands().get(name);
    let known = command.filter(|command| rights.may_know_user(user, &command.bot));
    let bot = &known
        .ok_or_else(|| Denial::Forbidden(sentence!("no bot has this command")).of(msg))?
        .bot
        .clone();
    // A bot learns nothing of a room that it may not read.
    let is_reader = rights.is_notified(bot, &msg.room_id);
    let room_id = &if is_reader { msg.room_id.clone() } else { conversation(user, bot) };
    let text = exact::without_marks(text).unwrap_or_else(|| text.into());
    let order =
        Order { trigger: Trigger::Command(name), room_id, text, control: None, menus: Vec::new() };
    Relay { engine, core, step, bot }.invoke(request, order)
}

fn click(engine: &mut LogEngine, core: &mut Core, request: Incoming, click: &Click) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    let (room_id, index) = (&msg.room_id, click.index);
    // A server that lags would accept a removed member, or a removed control.
    engine.must_be_current(session, msg)?;
    if engine.storage.rights().reads_as_admin(user, room_id) {
        engine.must_be_in(core, request)?;
    }
    core.charge(conn, UNPACK_WORK, step);
    let may_read = index > engine.readable_after(core, session, room_id) && index < NUMBER_MAX;
    let messages = &engine.storage.messages;
    let read = || {
        messages
            .message(room_id, index)
            .and_then(|said| Ok(said.zip(messages.details(room_id, index)?.extras.panel)))
    };
    let stored = may_read.then(read).transpose().map_err(|_| engine.wait_as_current(request))?;
    let found = stored.flatten().and_then(|(said, panel)| {
        Some((said.sender_id, panel.menus_at(click), panel.clicked(&click.choice)?))
    });
    let Some((bot, menus, (control, text))) = found else {
        return Err(Refusal::not_found(index));
    };
    let storage = &engine.storage;
    // A reader who may not write can click, but an archived room is closed to everybody.
    if storage.rights().check_writing(session, user, room_id) == Err(Denial::ARCHIVED) {
        return Err(Denial::ARCHIVED.of(msg));
    }
    // A later owner of the name must not get the click. Only its home knows whether an account is a bot.
    let is_sender = |account: &Account| {
        account.since < index && (account.is_bot() || storage.sites.is_elsewhere(&bot))
    };
    let has_bot = storage.account(&bot).is_some_and(is_sender);
    if !(has_bot && storage.rights().is_notified(&bot, room_id)) {
        let text = if has_bot {
            text!("the bot {bot} is no longer in this room", bot)
        } else {
            text!("the sender of this message is not an active bot")
        };
        return Err(Refusal::no_change(text));
    }
    let order = Order {
        trigger: Trigger::Click(index),
        room_id,
        text,
        control: Some(control.into()),
        menus,
    };
    Relay { engine, core, step, bot: &bot }.invoke(request, order)
}

/// The invocation `id`, if the sender may reply to it. A reply that `is_shown` needs more rights than an acknowledgement.
fn check_reply<'a>(
    storage: &ReplicatedStorage,
    core: &Core,
    request: Incoming,
    id: &'a str,
    is_shown: bool,
) -> Result<Invocation<'a>, Refusal> {
    let (Incoming { session, user: bot, msg, .. }, rights) = (request, storage.rights());
    let is_own = |used: &Invocation| match used.trigger {
        Trigger::Command(name) => {
            storage.people.commands().get(name).is_some_and(|command| command.bot == bot)
        }
        Trigger::Click(_) | Trigger::Unasked => {
            storage.account(bot).is_some_and(Account::is_bot)
                && rights.is_notified(bot, used.room_id)
        }
    };
    let used = Invocation::parse(id).filter(is_own);
    let used = used.ok_or_else(|| Denial::Forbidden("this bot has no such command").of(msg))?;
    if is_shown && !matches!(used.trigger, Trigger::Command(_)) {
        rights.check_writing(session, bot, used.room_id).map_err(|denial| denial.of(msg))?;
        let is_there = used.trigger != Trigger::Unasked
            || partners(used.room_id).is_some()
            || rights.members(used.room_id).contains(used.user)
            || core
                .presence
                .sessions_of(used.user)
                .iter()
                .any(|session| core.presence.is_in(session, used.room_id));
        if !(is_there
            && rights.is_reader(used.user, used.room_id)
            && rights.may_know_user(bot, used.user))
        {
            return Err(Refusal::not_found(used.user));
        }
    }
    Ok(used)
}

/// Whether a reply of `bot` can reach the person now.
fn is_reachable(storage: &ReplicatedStorage, core: &Core, bot: &str, used: Invocation) -> bool {
    let crosses_sites =
        !matches!(used.trigger, Trigger::Command(_)) && storage.sites.is_elsewhere(used.user);
    storage.people.has_account(used.user)
        && storage.rights().may_know_user(bot, used.user)
        && (crosses_sites || core.presence.is_connected(used.user))
}
