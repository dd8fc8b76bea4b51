//! HOME and MARKED: what an account has made its own, and the pinned or saved messages. Like ROOMS, they wait for no read index.

use super::history::{PAGE_BYTES, UNPACK_WORK};
use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::Index;
use crate::domain::emoji::LOGO;
use crate::protocol::Event;
use crate::protocol::content::home::{Card, HomeAnswer, HomeRequest};
use crate::protocol::content::{HistoryPage, InboxRequest, Role};
use crate::protocol::stamped_chat::as_shown;
use crate::server::chat_state::Overview;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::Read;
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
use crate::server::planted::ChatFault;
use crate::server::replicated_log::commands::must_have_account;
use crate::server::replicated_log::login::validity::token_time_ms;
use crate::server::replicated_log::notices::{places_of, send_messages};

/// The most messages of a page. Each may be in a block of its own.
const PAGE_MESSAGES: usize = 20;

/// A guest without an account is told only the name, the language, the logo and the emoji of the team.
pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    HomeRequest { thread, link, emoji }: HomeRequest,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    let storage = &engine.storage;
    let mut home = HomeAnswer { team: storage.people.team_name().into(), ..HomeAnswer::default() };
    home.team_language = storage.people.team_language().into();
    home.logo = storage.files.logo_path();
    (home.has_quotations, home.has_rules_0_9) = (true, true);
    home.has_rules_0_10 = storage.now.has_rules(V0_10);
    if emoji {
        home.emoji = storage
            .files
            .emoji()
            .filter(|(name, _)| *name != LOGO)
            .map(|(name, file)| (name.clone(), file))
            .collect();
    }
    if let Some(account) = storage.account(user).filter(|_| storage.is_logged_in(session, user)) {
        home.card = account
            .card_at(engine.clocks.corrected(step).wall_ms)
            .as_deref()
            .map_or_else(Card::default, Card::clone);
        home.sections = Some(storage.rights().readable_sections(user));
        let placed = account.sections().iter().map(|section| 1 + section.rooms.len());
        core.charge_told(conn, placed.sum(), step);
        home.language = Some(account.language.clone());
        home.browser_language = Some(account.browser_language.clone());
        home.groups = storage.rights().known_groups(user);
        home.has_guests = core.takes_guests();
        home.meeting = storage.people.meeting().into();
        let offers_previews = engine.services.link_previews.is_served();
        home.link_previews = offers_previews.then(|| storage.people.has_link_previews());
        home.commands.clone_from(storage.people.commands());
        home.commands.retain(|_, command| storage.rights().may_know_user(user, &command.bot));
        core.charge_bytes(conn, home.groups.values().flatten().map(|user| user.len()).sum(), step);
        home.is_new = storage.marks.user_notes(user).is_none_or(|it| it.read.is_empty());
        home.saved = storage.marks.saved(user).map(|(_, index)| index).collect();
        if account.role == Role::Admin {
            home.invitations = storage.people.open_invitations(token_time_ms(storage, step));
            let mut accounts = storage.people.accounts().after("");
            home.has_invited = !home.invitations.is_empty()
                || accounts.any(|(name, other)| name != user && !other.is_bot());
            home.has_imported = !storage.imports.is_empty();
            home.upgrade = engine.upgrade_status(core);
        }
        if let Some(root) =
            thread.filter(|it| *it > engine.readable_after(core, session, &msg.room_id))
        {
            home.follows = Overview(storage)
                .follows_thread(user, &msg.room_id, root)
                .map_err(|_| engine.blocks.wait(request))?;
            core.charge(conn, UNPACK_WORK, step);
        }
    }
    let after = link.map_or(Index::MAX, |_| engine.readable_after(core, session, &msg.room_id));
    home.link = storage
        .stamps()
        .complete_link(&msg.room_id, link.unwrap_or_default(), after)
        .map_err(|_| engine.blocks.wait(request))?;
    core.charge(conn, link.map_or(0, |_| 8 * UNPACK_WORK), step);
    core.charge_told(conn, home.saved.len() + home.emoji.len(), step);
    request.reply(core, Event::Home(home.into()));
    Ok(())
}

pub(crate) fn marked(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    InboxRequest { before, .. }: InboxRequest,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    let storage = &engine.storage;
    let mut all: Vec<(&str, Index)> = if msg.room_id.is_empty() {
        must_have_account(storage, request)?;
        storage.marks.saved(user).collect()
    } else {
        if !ChatFault::OpenPins.is_planted() {
            engine.must_be_in(core, request)?;
        }
        storage.messages.pins(&msg.room_id).map(|index| (&*msg.room_id, index)).collect()
    };
    all.retain(|(_, at)| before.is_none_or(|before| *at < before));
    let readable = all.into_iter().rev().filter(|(room_id, at)| {
        *at > engine.readable_after(core, session, room_id) || ChatFault::OpenPins.is_planted()
    });
    let mut all: Vec<_> = readable.take(PAGE_MESSAGES + 1).collect();
    all.reverse();
    let sent = last_page(storage, all).and_then(|page| {
        let shown = places_of(&page.messages);
        let answer = request.answer(core, Event::Marked(page)).in_room(&msg.room_id);
        Ok((shown.len(), send_messages(engine, core, request, answer, &shown)?))
    });
    let (count, bytes) = sent.map_err(|_| engine.blocks.wait(request))?;
    core.charge_told(conn, 2 * count, step);
    core.charge_bytes(conn, bytes, step);
    Ok(())
}

/// The last messages of `all`, the newest first.
fn last_page(storage: &ReplicatedStorage, mut all: Vec<(&str, Index)>) -> Read<HistoryPage> {
    let (mut page, mut bytes) = (HistoryPage::default(), 0);
    while page.messages.len() < PAGE_MESSAGES
        && bytes < PAGE_BYTES
        && let Some((room_id, index)) = all.pop()
    {
        let said = storage.messages.message(room_id, index)?;
        bytes += said.as_ref().map_or(0, |it| it.content.text().len());
        page.messages.extend(said.as_ref().map(as_shown));
        page.next = (!all.is_empty()).then_some(index);
    }
    Ok(page)
}
