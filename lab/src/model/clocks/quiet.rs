//! cleo's quiet days in Berlin, on the stage `clocks`. After each step that changes the time, ann writes to her.
//!
//! The rules hold while the clocks are steady: cleo gets no mail in a quiet time. At any other time she gets one with all that she has
//! missed, whatever the clocks showed when it was written.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::repeats::{HOUR_MS, SUMMER};
use super::{Player, REACTION};
use crate::model::chat::Role;
use crate::model::clients::ANSWER_LIMIT;
use crate::model::driver::{Checked, Finding};
use crate::model::mails::{link_in, mail_settings};
use crate::model::play::Ending;
use crate::model::session::frame;
use crate::sim::time::{DAY_MS, MINUTE_MS};

const READER: &str = "cleo";
const CONVERSATION: &str = "ann+cleo";

/// What the model knows of cleo. Times are true times.
#[derive(Debug, Default)]
pub(super) struct Quiet {
    /// For each day from Monday, the local minute at which the quiet ends. It begins at midnight.
    ends: [u64; 7],
    /// When each text was written that no mail has had.
    unmailed: BTreeMap<String, u64>,
    count: usize,
}

impl Quiet {
    /// The true time begins on a Monday, at midnight in UTC.
    fn covers(&self, ms: u64) -> bool {
        let is_summer = SUMMER.contains(&(ms.saturating_sub(HOUR_MS) / DAY_MS));
        let local_ms = ms + (1 + u64::from(is_summer)) * HOUR_MS;
        local_ms % DAY_MS / MINUTE_MS < self.ends[(local_ms / DAY_MS % 7) as usize]
    }
}

impl Player {
    /// Makes `weekday` wholly quiet. On the others, the present time of day is quiet only in winter.
    pub(super) fn set_quiet_days(&mut self, weekday: usize) -> Checked<Ending> {
        if self.quiet.is_none() {
            self.invite_reader()?;
        }
        let mut ends = [self.time().now_ms % DAY_MS / MINUTE_MS + 90; 7];
        ends[weekday % 7] = DAY_MS / MINUTE_MS;
        let week = json!({"days": ends.map(|end| [0, end]), "zone": "Europe/Berlin"});
        self.clients.give_token(READER, 0)?;
        self.ask_as_reader("PROFILE", json!({"quiet_week": week}))?;
        self.quiet.get_or_insert_default().ends = ends;
        Ok(Ending::Allowed)
    }

    /// The link of a mailed invitation confirms the address.
    fn invite_reader(&mut self) -> Checked {
        self.clients.driver.take_mails();
        self.clients.order(0, "SETTINGS", mail_settings())?;
        self.clients.add_account(READER, Role::Member, 0)?;
        let invitation = json!({"kind": "invite", "name": READER, "email": "cleo@example.org"});
        self.clients.order(0, "MAIL", invitation)?;
        // A repeated order replaces the link, and a repeated login finds its link used.
        let end = self.clients.driver.now() + ANSWER_LIMIT;
        while self.clients.driver.now() < end {
            self.clients.pause(REACTION / 5)?;
            for (_, mail) in self.clients.driver.take_mails() {
                let secret = link_in(&mail).map(|(_, _, secret)| secret);
                let login = json!({"password": secret, "new_password": "the password of cleo"});
                self.clients.log_in_with(READER, READER, login);
                self.clients.insist(READER, &frame("ACCOUNT", "", json!({"kind": "own"})))?;
                self.clients.give_token(READER, 0)?;
                let shown = self.ask_as_reader("MAIL", json!({"kind": "show"}))?;
                if shown["own"]["confirmed"] == true {
                    return Ok(());
                }
            }
        }
        Err(Finding::new("no mail", "no link of an invitation confirms the address"))
    }

    /// cleo leaves afterwards, so she reads nothing.
    fn ask_as_reader(&mut self, kind: &str, content: Value) -> Checked<Value> {
        let answer = self.clients.insist(READER, &frame(kind, "", content))?;
        self.clients.hang_up(READER);
        self.clients.sessions.remove(READER);
        answer.error().map_or_else(
            || Ok(answer.frame["content"].clone()),
            |error| Err(Finding::new("refused", error)),
        )
    }

    /// Returns whether a mail has come since the last call.
    fn fetch_mails(&mut self, model: &mut Quiet) -> bool {
        let mails = self.clients.driver.take_mails();
        model.unmailed.retain(|text, _| !mails.iter().any(|(_, mail)| mail.contains(text)));
        !mails.is_empty()
    }

    pub(super) fn judge_quiet_days(&mut self) -> Checked {
        let Some(mut model) = self.quiet.take() else { return Ok(()) };
        self.fetch_mails(&mut model);
        let time = self.time();
        model.count += 1;
        let text = format!("probe {} end", model.count);
        self.ask("CHAT", CONVERSATION, text.clone().into())?;
        model.unmailed.insert(text, time.now_ms);
        model.unmailed.retain(|_, written_ms| {
            time.must_keep(*written_ms) && !time.was_misled_since(*written_ms)
        });
        match time
            .steady_timers()
            .map(|window| [window.start, window.end].map(|ms| model.covers(ms)))
        {
            Some([true, true]) => {
                self.clients.pause(REACTION)?;
                if self.fetch_mails(&mut model) {
                    return Err(Finding::new("a mail in a quiet time", format!("{model:?}")));
                }
            }
            Some([false, false]) => self.await_mails(&mut model)?,
            _ => {}
        }
        self.quiet = Some(model);
        Ok(())
    }

    fn await_mails(&mut self, model: &mut Quiet) -> Checked {
        let end = self.clients.driver.now() + ANSWER_LIMIT;
        while !model.unmailed.is_empty() {
            if self.clients.driver.now() > end {
                return Err(Finding::new("a mail is missing", format!("{model:?}")));
            }
            self.clients.pause(REACTION / 5)?;
            self.fetch_mails(model);
        }
        Ok(())
    }
}
