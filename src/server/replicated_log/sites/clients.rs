//! What the clients of a server notice of sites. They are told and answered by the handlers of the ordinary commands.

use std::time::Duration;

use super::{Answer, Handler, LogEngine, PLAIN};
use crate::domain::sentence::text;
use crate::protocol::content::sites::Waiting;
use crate::protocol::stamped_chat::push_entry;
use crate::protocol::{Cause, Entry, Event, OptIn, Refusal};
use crate::server::chat_state::Effect;
use crate::server::chat_state::sites::directory::Class;
use crate::server::chat_state::sites::{Notice, Stamp};
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::commands::{handler_after, handler_of};
use crate::server::replicated_log::notices;
use crate::server::replicated_log::pipeline::Committed;
use crate::server::replicated_log::upkeep::is_due;
use crate::server::replicated_log::{keep_while_used, refuse_all};
use crate::server::step::Step;

/// For an entry that has gone into the outbox. Its client waits, and its connection is read meanwhile.
pub(crate) const DEFERRED: Handler = Handler { answer: wait, tell, ..PLAIN };
/// How long an entry waits for a site that can be reached before a program is told so, in milliseconds. The API gives up after 20 s.
const PATIENCE_MS: u64 = 15_000;
/// The same for a client that stays in its rooms. The gateway of IRC gives up after 6 s.
const MEMBER_PATIENCE_MS: u64 = 4000;
const LOOK_INTERVAL: Duration = Duration::from_millis(200);
/// How many outcomes are kept for [repeats](answer_repeat).
const FINISHED_MAX: usize = 256;

fn wait(engine: &mut LogEngine, core: &mut Core, answer: &Answer, _: &Step) {
    if let Effect::Deferred(number) = answer.applied
        && core.conns.contains_key(&answer.conn)
    {
        let answers = engine.services.sites.awaited.entry(number).or_default();
        answers.retain(|it| it.conn != answer.conn);
        answers.push(answer.clone());
    }
}

/// If `request` repeats an entry of the outbox, its client gets the outcome of that entry. Returns whether it does.
///
/// The sender may have lost the room since the first attempt, which also ends its connection. A refusal would deny a change that the home makes.
pub(crate) fn answer_repeat(engine: &mut LogEngine, core: &mut Core, request: Incoming) -> bool {
    let Incoming { conn, session, msg, step, .. } = request;
    let is_repeated = |entry: &Entry| {
        entry.duplicate_key() == Some((session, &msg.message_id))
            && (entry.type_name(), &entry.room_id) == (msg.type_name(), &msg.room_id)
    };
    let queued = engine.storage.sites.outbox().queues.values().flatten();
    let mut queued = queued.map(|(number, (entry, _))| (entry, Effect::Deferred(*number)));
    let first = queued.find(|(entry, _)| is_repeated(entry)).or_else(|| {
        let (entry, effect) =
            engine.services.sites.finished.iter().find(|(entry, _)| is_repeated(entry))?;
        // A client that still has the room may be using the id for a new request.
        engine.must_be_in(core, request).is_err().then_some((entry, *effect))
    });
    let Some((entry, applied)) = first else { return false };
    let answer = Answer { conn, entry: entry.clone(), applied };
    (handler_after(&answer.entry, applied).answer)(engine, core, &answer, step);
    true
}

/// Answers the programs and operators whose entries will wait for long. Other clients wait for their acknowledgement.
pub(super) fn tell_waiting(engine: &mut LogEngine, core: &mut Core, step: &Step) {
    let (sites, links) = (&engine.storage.sites, &mut engine.services.sites);
    if links.awaited.is_empty() || !is_due(&mut links.tell_at, LOOK_INTERVAL, step.now) {
        return;
    }
    for (subject, queue) in &sites.outbox().queues {
        let waiting = Waiting { waits_for: sites.directory().decider(subject).clone() };
        let is_cut =
            sites.directory().home(subject).is_some_and(|it| sites.unreachable().contains_key(it));
        let mut tell = |Answer { conn, entry, .. }: &Answer| {
            let patience_ms =
                if notices::is_visitor(core, *conn) { PATIENCE_MS } else { MEMBER_PATIENCE_MS };
            let is_late = entry.timestamp < Some(step.wall_ms.saturating_sub(patience_ms));
            if notices::accepts(core, *conn, OptIn::Site) && (is_cut || is_late) {
                core.answer(*conn, &entry.message_id, Event::Waiting(waiting.clone()), step);
            } else if entry.sender_id.is_empty() && is_cut {
                let reason = format!(
                    "{}; if the change removes a right, this site enforces that already",
                    waiting.reason()
                );

                let error = Refusal::no_change(reason);
                core.refuse(*conn, &entry.message_id, &error.because(Cause::Sites), step);
            } else {
                return false;
            }
            true
        };
        for number in queue.keys() {
            links.awaited.entry(*number).and_modify(|answers| answers.retain(|it| !tell(it)));
        }
    }
}

/// Tells the clients what a SITE entry means.
pub(super) fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let (notices, step) = (std::mem::take(&mut engine.storage.sites.untold().notices), done.step);
    let is_awaited = notices.iter().any(|it| matches!(it, Notice::Finished(number, ..) if engine.services.sites.awaited.contains_key(number)));
    let mut refusal = None;
    for notice in notices {
        match notice {
            Notice::Like(entry, effect) => {
                let mut done = done.as_if(&entry, effect);
                done.is_awaited = is_awaited;
                (handler_of(&entry).tell)(engine, core, &mut done);
                refusal = done.applied.refusal();
            }
            Notice::OldMessage(entry) => {
                let mut done = done.as_if(&entry, Effect::Stored);
                done.send_updates(
                    engine,
                    core,
                    engine
                        .storage
                        .messages
                        .updates_before(&entry.room_id, engine.storage.applied())
                        .unwrap_or_default(),
                );
                if let Some(frames) = done.frames_for_room(engine, core) {
                    frames.push(|out| push_entry(&entry, entry.post(), entry.timestamp, out));
                }
            }
            Notice::Finished(number, entry, effect) => {
                finish(engine, done, (number, &entry), refusal.map_or(effect, Effect::Refused));
            }
            Notice::Rights(room_id) => {
                engine.end_invalid_sessions(core, step);
                keep_while_used(&engine.storage, core, &room_id);
            }
            Notice::AskAgain(changed) => notices::ask_all_again(core, changed, step),
        }
    }
}

fn finish(
    engine: &mut LogEngine,
    done: &mut Committed,
    (number, entry): (Stamp, &Entry),
    applied: Effect,
) {
    for Answer { conn, entry: own, .. } in
        engine.services.sites.awaited.remove(&number).unwrap_or_default()
    {
        done.answer_too(Answer { conn, entry: own.at(entry.seq, own.timestamp), applied });
    }
    if !entry.is_chat() && !entry.room_id.is_empty() {
        let finished = &mut engine.services.sites.finished;
        finished.push_front((entry.clone(), applied));
        finished.truncate(FINISHED_MAX);
    }
    // The leader drops the repeat of a message that is stored by now.
    let stored = entry.duplicate_key().filter(|_| entry.is_chat() && applied.refusal().is_none());
    if let Some(repeat) = stored.and_then(|(session, id)| engine.forwards.done(session, id)) {
        done.answer_too(Answer { conn: repeat.conn, entry: entry.clone(), applied });
    }
}

/// A snapshot has replaced entries, of which nobody was told. The clients that waited repeat theirs, and the links compare anew.
pub(crate) fn after_snapshot(engine: &mut LogEngine, core: &mut Core, step: &Step) {
    let links = &mut engine.services.sites;
    links.leader.take().into_iter().for_each(|mut it| it.mesh.close_all(core, step));
    let waiting = std::mem::take(&mut links.awaited).into_values().flatten();
    refuse_all(core, waiting.map(|it| it.conn), "this server has skipped entries", step);
}

/// Refuses the login to an account of another site, and says where that is.
pub(crate) fn must_be_at_home(engine: &LogEngine, Incoming { user, .. }: Incoming) -> Handled {
    if !engine.storage.sites.is_elsewhere(user) || engine.storage.account(user).is_none() {
        return Ok(());
    }
    let directory = engine.storage.sites.directory();
    let home = directory.decider(&Class::Person.of(user));
    let site_url: Option<Box<str>> = directory.site(home).map(|site| site.url.as_str().into());
    let remedy = site_url.as_ref().map_or_default(|url| format!("; log in at {url}"));
    let reason = format!("the account {user} belongs to the site {home}{remedy}");
    let error = Refusal::not_allowed(reason);
    let text = if let Some(url) = &site_url {
        text!(
            "the account {user} belongs to the site {site}; log in at {url}",
            user,
            site = home,
            url
        )
    } else {
        text!("the account {user} belongs to the site {site}", user, site = home)
    };
    Err(Refusal { site_url, ..error.because(Cause::AccountElsewhere).saying(text) })
}
