//! Imports groups, the meeting service, the team's language and timers. Each has a key, so that a repeated import brings back nothing that has ended here.

use super::Imports;
use crate::domain::content::home::TeamChange;
use crate::domain::content::timer::Timer;
use crate::server::chat_state::{MarkEditor, People};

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
            editor.marks.add_timer(user, timer);
        }
        is_new
    }
}
