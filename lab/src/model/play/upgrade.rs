//! The operator finishes an upgrade, or is refused because it is not finished.

use serde_json::json;

use super::{Ending, Player};
use crate::model::clients::ANSWER_LIMIT;
use crate::model::driver::{Checked, Finding};
use crate::model::story::{Action, Event, SERVERS};
use crate::model::upgrade::{NEEDS_UPGRADE, Progress};

impl Player {
    /// Sends the request of `event`, which the model refuses.
    pub(super) fn expect_refusal(&mut self, event: &Event) -> Checked {
        let action = Action::Event(event.clone());
        self.lines.push((action.clone(), Ending::Refused));
        let Event::FinishUpgrade(site) = event else {
            unreachable!("the model refuses no other event")
        };
        let answer = self.clients.ask_as_operator(*site, "FINISH_UPGRADE", json!({}))?;
        if !answer.needs_upgrade() {
            let detail = format!("{action}, and gets {} in place of {NEEDS_UPGRADE}", answer.frame);
            return Err(Finding::new(format!("{} is not refused", action.name()), detail));
        }
        self.check_settings()
    }

    /// In a whole chat, waits until each server has the rules that the model gives its site.
    pub(super) fn check_upgrade(&mut self) -> Checked {
        if !self.situation.upgrade.is_used || !self.situation.is_whole() {
            return Ok(());
        }
        for site in self.situation.sites.clone() {
            let (end, mut agreed) = (self.clients.driver.now() + ANSWER_LIMIT, 0);
            let wanted = self.situation.upgrade.at(site);
            while agreed < SERVERS && wanted != Progress::Either {
                let (is_finished, operation) = self.clients.has_finished_upgrade(site)?;
                let detail = format!("s{site} reports {operation}");
                if is_finished && wanted == Progress::OnTrial {
                    return Err(Finding::new("an upgrade is finished early", detail));
                } else if is_finished || wanted == Progress::OnTrial {
                    agreed += 1;
                } else if self.clients.driver.now() > end {
                    return Err(Finding::new("an upgrade is not finished", detail));
                } else {
                    agreed = 0;
                    self.clients.pause(500)?;
                }
            }
        }
        Ok(())
    }
}
