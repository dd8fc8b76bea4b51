//! The commands for timers, named groups and calls.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{TerminalClient, now};
use crate::cli::output::say;
use crate::cli::render::{local, plain};
use crate::cli::typed_line::text_only;
use crate::cli::window::refusal;
use crate::domain::UserId;
use crate::domain::input::{moment, name};
use crate::protocol::content::home::{HomeAnswer, HomeRequest, TeamChange};
use crate::protocol::content::resolve::{Prefer, Resolve, Resolved, Sought};
use crate::protocol::content::timer::{TimerList, TimerRequest};
use crate::protocol::{Draft, Event, FromEvent, Message, Request};

/// Long enough for a failover.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);

fn shown(ms: u64) -> String {
    local(ms).strftime("%a %Y-%m-%d %H:%M %Z").to_string()
}

pub(super) fn first_word(words: &str) -> (&str, &str) {
    words.split_once(' ').map_or((words, ""), |(first, rest)| (first, rest.trim_start()))
}

fn random_hex<const BYTES: usize>() -> Result<String, String> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map(|()| hex::encode(bytes)).map_err(|it| it.to_string())
}

impl TerminalClient {
    fn when<'a>(&self, words: &'a str) -> Result<(u64, &'a str), String> {
        moment::leading(words, &now(&self.client)).map_err(|fault| format!("{words:?} {fault}"))
    }

    pub(super) fn reply_to(
        &self,
        request: impl Into<Message<Request>>,
    ) -> Result<Message<Event>, String> {
        let reply = self
            .client
            .exchange(request.into(), ANSWER_LIMIT)
            .map_err(|it| format!("not sent: {it}"))?;
        reply.ok_or("no server has answered yet; the request waits")?.map_err(refusal)
    }

    pub(super) fn answer_to<T: FromEvent>(&self, request: Request) -> Result<T, String> {
        T::from_event(self.reply_to(request)?.content)
            .ok_or_else(|| "the answer cannot be read".into())
    }

    pub(super) fn home(&self) -> Result<HomeAnswer, String> {
        self.answer_to(Request::Home(HomeRequest::default()))
    }

    fn purpose(&self, room_id: &str) -> String {
        if room_id.is_empty() {
            "reminder".into()
        } else {
            format!("to {}", self.window.lock().title(room_id))
        }
    }

    /// `/remind` and `/later`.
    pub(super) fn set_timer(&self, word: &str, argument: &str) -> Result<(), String> {
        let (at, text) = self.when(argument.strip_prefix("me ").unwrap_or(argument))?;
        if text.is_empty() {
            return Err(format!("no text given; use /{word} tomorrow 9:00 TEXT"));
        }
        let text = &if word == "later" { text_only(text, "sent later")? } else { text.into() };
        let (id, room) =
            (random_hex::<4>()?, if word == "later" { self.here()? } else { String::new() });
        let what = self.purpose(&room);
        self.reply_to(
            Request::Timer(TimerRequest::set(id.clone(), at, text.into(), &room)).in_room(&room),
        )?;
        self.window.lock().check_mentions(text, &room);
        say!(
            "* set for {} ({}); /timers cancel {id} takes it back",
            shown(at),
            plain(&format!("{what}: {text}"))
        );
        Ok(())
    }

    pub(super) fn timers(&self, argument: &str) -> Result<(), String> {
        let (verb, rest) = first_word(argument);
        let (id, rest) = (first_word(rest).0.to_string(), first_word(rest).1);
        let change = match (verb, rest) {
            ("", _) => None,
            ("cancel", "") => Some(TimerRequest::Cancel { id }),
            ("move", _) if let (at, "") = self.when(rest)? => {
                Some(TimerRequest::Change { id, at: Some(at), text: None, repeat: None })
            }
            ("edit", _) => {
                let TimerList { timers } = self.answer_to(Request::Timer(TimerRequest::List))?;
                let is_reminder =
                    timers.iter().any(|timer| timer.id == id && timer.room_id.is_empty());
                let text = if is_reminder { rest.into() } else { text_only(rest, "sent later")? };
                Some(TimerRequest::Change { id, at: None, text: Some(text), repeat: None })
            }
            _ => return Err("use /timers, or with cancel ID, move ID TIME or edit ID TEXT".into()),
        };
        change.clone().map(|change| self.reply_to(Request::Timer(change))).transpose()?;
        let TimerList { timers } = self.answer_to(Request::Timer(TimerRequest::List))?;
        if let Some(TimerRequest::Change { id, text: Some(text), .. }) = &change
            && let Some(edited) = timers.iter().find(|timer| timer.id == *id)
        {
            self.window.lock().check_mentions(text, &edited.room_id);
        }
        for it in &timers {
            let rule = it.repeat.as_ref().map_or_default(|rule| format!(", {rule}"));
            let what = self.purpose(&it.room_id) + &rule;
            say!("* {}", plain(&format!("{}  {}  {what}: {}", it.id, shown(it.at), it.text)));
        }
        if timers.is_empty() {
            say!("* you have no timers");
        }
        Ok(())
    }

    /// The users that `list` names. No name reaches across a comma or a quotation mark.
    pub(super) fn members_in(&self, list: &str) -> Result<BTreeSet<String>, String> {
        let mut members = BTreeSet::new();
        for part in list.split([',', '"']) {
            let mut rest = part.trim().to_string();
            while !rest.is_empty() {
                let words = self.window.lock().with_user_name(&rest)?;
                let (user, others) = first_word(&words);
                let name = name::user(user).map_err(|fault| format!("{user:?} {fault}"))?;
                let question = Resolve::one(Sought::Person, &name, Prefer::Id);
                let found = self.answer_to::<Resolved>(question)?.only(user)?;
                members.insert(found.ok_or_else(|| format!("there is no account {user:?}"))?);
                rest = others.into();
            }
        }
        Ok(members)
    }

    pub(super) fn groups(&self, argument: &str) -> Result<(), String> {
        let (verb, rest) = first_word(argument);
        let (group, rest) = first_word(rest);
        match (verb, rest.is_empty()) {
            ("", _) => {}
            ("remove", true)
                if !self
                    .home()?
                    .groups
                    .contains_key(&group.trim_start_matches('@').to_lowercase()) =>
            {
                return Err(format!("there is no group {group:?}; /groups lists them"));
            }
            ("set", false) | ("remove", true) => {
                let members = self.members_in(rest)?;
                let change = TeamChange::Group {
                    name: group.into(),
                    members: members.into_iter().map(UserId::from).collect(),
                };
                self.reply_to(Request::Team(change))?;
            }
            _ => return Err("use /groups, /groups set GROUP NAME…, or /groups remove GROUP".into()),
        }
        let groups = self.home()?.groups;
        if groups.is_empty() {
            say!("* there are no named groups");
        }
        for (group, members) in groups {
            say!("* {}", plain(&format!("@{group}: {}", Vec::from_iter(members).join(", "))));
        }
        Ok(())
    }

    pub(super) fn call(&self) -> Result<(), String> {
        let (room, service) = (self.here()?, self.home()?.meeting);
        if service.is_empty() {
            return Err(
                "calls need an account, and a meeting service that an admin names in the browser"
                    .into(),
            );
        }
        let text = &format!("Join the call: {service}{}", random_hex::<16>()?);
        self.send(Draft::words(text).calling().post().source(), &room)?;
        say!("* {}", plain(text));
        Ok(())
    }
}
