//! Stands for the thread `mail` in a simulation: it appends the same entries, and hands each mail to its caller at once.

use crate::domain::{Kind, Message, Secret, ServerState};
use crate::server::chat_state::Overview;
use crate::server::chat_state::mail::{Change, Letter, MailEntry, Purpose};
use crate::server::core::Core;
use crate::server::replicated_log::{LogEngine, Step};

/// Leader: begins the next mail with `salt`, or ends it and returns its address and text. Waits until all entries are applied.
pub(crate) fn advance(
    engine: &mut LogEngine,
    core: &Core,
    salt: [u8; 16],
    step: &Step,
) -> Option<(String, String)> {
    let (state, key, now_ms) =
        (&engine.storage, core.config.key.as_ref(), engine.storage.log_time_ms());
    let is_idle = engine.log.state() == ServerState::Leader && state.applied() == engine.log.last();
    let settings = engine.services.settings.mail(core).ok()?.filter(|_| is_idle)?;
    let accounts = state.people.accounts().iter().filter(|(_, account)| !account.is_disabled);
    let mut mailboxes = accounts.filter_map(|(user, account)| Some((user, account.mail.as_ref()?)));
    let (user, mailbox, letter) = mailboxes.find_map(|(user, mailbox)| {
        let is_due = || Overview(state).is_collected_mail_due(user, now_ms, now_ms) == Ok(true);
        let collected = Letter { purpose: Purpose::Unread, ms: now_ms, salt: None };
        let letter = mailbox.next_letters().next().cloned();
        Some((
            user,
            mailbox,
            letter.or_else(|| (mailbox.collects() && is_due()).then_some(collected))?,
        ))
    })?;
    let (change, mail) = if mailbox.has_begun(&letter, key, now_ms) {
        let mail = Overview(state).mail_for((user, &letter), &settings.chat_url, key).ok()?;
        (Change::End(letter, None), mail)
    } else {
        let letter = Letter { salt: Some(Secret::new(salt)), ..letter };
        let token = letter.token(key).map(|token| token.id());
        (Change::Begin(letter, token), None)
    };
    let entry = Message::of(Kind::Mail, "").with_content(&MailEntry::Of(user.clone(), change));
    let entry = Message { timestamp: Some(now_ms), ..entry };
    step.log.takes_more().then(|| engine.log.propose(entry, step))??;
    mail.map(|mail| (mail.to.as_str().into(), mail.body))
}
