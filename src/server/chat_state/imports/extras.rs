//! Imports groups, the meeting service, the team's language, timers, statuses and sections. Each has a key, so that a repeated import brings back nothing that has ended here.

use super::Imports;
use crate::protocol::content::home::{CardChange, TeamChange};
use crate::protocol::content::personal::{Personal, TimedStatus};
use crate::protocol::content::timer::Timer;
use crate::server::chat_state::upgrade::RulesVersion::{V0_8, V0_9};
use crate::server::chat_state::{Denial, MarkEditor, Noted, People, PeopleEditor};

impl Imports {
    pub(super) fn import_change(&mut self, people: &mut People, change: TeamChange) -> bool {
        match change {
            TeamChange::Group { name, members } if self.extras.insert(format!("@{name}")) => {
                people.group(&name).is_none() && people.change_group(&name, members).is_ok()
            }
            TeamChange::Meeting { url }
                if self.extras.insert(url.clone()) && people.meeting().is_empty() =>
            {
                people.set_meeting(url);
                true
            }
            TeamChange::Language { language }
                if self.extras.insert(format!("language {language}"))
                    && people.team_language().is_empty() =>
            {
                people.set_team_language(language);
                true
            }
            _ => false,
        }
    }

    pub(super) fn import_personal(
        &mut self,
        editor: &mut PeopleEditor,
        user: &str,
        Personal { status, timed_status, sections, quiet_hours, quiet_week }: Personal,
    ) -> Noted {
        let (now, Ok(account)) = (editor.now, editor.people.account_mut(user)) else {
            return Err(Denial::NoAccount);
        };
        if !now.has_rules(V0_8) || !self.extras.insert(format!("personal {}", account.since)) {
            return Ok(false);
        }
        if account.sections().is_empty() {
            account.set_sections(sections);
        }
        let card = account.card_at(now.ms).unwrap_or_default();
        if now.has_rules(V0_9) && card.quiet_hours.is_none() && card.quiet_week.is_none() {
            editor.change_card(
                user,
                CardChange { quiet_hours, quiet_week, ..CardChange::default() },
            )?;
        }
        if card.status.is_empty() {
            let (status, status_lasts_ms) = match timed_status {
                // The end stays, unless the clock of the export was ahead.
                Some(TimedStatus { text, set_ms, until_ms }) if until_ms > now.ms.max(set_ms) => {
                    (text, until_ms - now.ms.max(set_ms))
                }
                _ => (status, 0),
            };
            let status = Some(status);
            editor.change_card(
                user,
                CardChange { status, status_lasts_ms, ..CardChange::default() },
            )?;
        }
        Ok(true)
    }

    pub(super) fn import_timer(
        &mut self,
        editor: &mut MarkEditor,
        user: &str,
        timer: Timer,
    ) -> bool {
        let key = editor
            .people
            .account(user)
            .map(|it| format!("{} {} {}", it.since, timer.set_ms, timer.id));
        let is_new = key.is_some_and(|it| self.extras.insert(it));
        if is_new {
            editor.marks.add_timer(user, timer.under(editor.now));
        }
        is_new
    }
}
