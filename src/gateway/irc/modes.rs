//! MODE: the rules and the moderators of a channel.
//!
//! ```text
//!   +o nick  moderator        +i  only invited users join    +k key    joining needs a key
//!   +v nick  voice            +m  only voices write          +l count  most members
//!   +t       fixed topic      +s  hidden from others         +b mask   banned names; +e and +I are exceptions of +b and +i
//! ```

use super::Line;
use super::registration::word;
use super::session::{Halt, Session};
use crate::domain::UserId;
use crate::domain::ids::Name;
use crate::protocol::content::{Mode, ModeChange, RoomStatus, Rule};
use crate::protocol::{Code, Request};

/// The modes of a channel, as the server lists them for clients: lists, with a parameter, with one when set, without.
pub(super) const CHANNEL_MODES: &str = "Ibe,k,l,imnst";
/// The most modes in one command.
pub(super) const MODES_MAX: usize = 20;

impl Session<'_> {
    pub(super) fn mode(&mut self, line: &Line) -> Result<(), Halt> {
        let target = word(line.param(0));
        if !target.starts_with('#') {
            if target.eq_ignore_ascii_case(&self.nick) {
                return self.user_mode(line);
            }
            return Err(self.refuse("502", ":You can see and change only your own modes"));
        }
        let Some(room_id) = self.room(target) else { return Ok(()) };
        let Some(status) = self.status_of(&room_id)? else {
            return Err(self.refuse("403", format_args!("{target} :No such channel")));
        };
        let Some(changes) = line.params.get(1) else {
            self.reply("324", format!("{target} {}", rules_text(&status)));
            return Ok(());
        };
        let (mut adds, mut params) = (true, line.params[2..].iter().copied());
        let (mut listed, mut modes) = (String::new(), 0);
        for mode in changes.chars() {
            modes += usize::from(!['+', '-'].contains(&mode));
            if modes > MODES_MAX {
                break;
            }
            match mode {
                '+' | '-' => adds = mode == '+',
                // It is always on.
                'n' => {}
                'b' | 'e' | 'I' if params.len() == 0 => {
                    if !listed.contains(mode) {
                        self.list_masks(target, mode, &status);
                        listed.push(mode);
                    }
                }
                mode => {
                    let needs_param = "obveI".contains(mode) || adds && "kl".contains(mode);
                    let param = if needs_param { params.next() } else { None };
                    if needs_param && param.is_none() {
                        self.too_few("MODE");
                    } else {
                        let param = param.unwrap_or_default();
                        self.change_mode(&room_id, &status, (mode, adds), param)?;
                    }
                }
            }
        }
        Ok(())
    }

    fn list_masks(&mut self, channel: &str, mode: char, status: &RoomStatus) {
        let (number, end) = match mode {
            'b' => ("367", "368"),
            'e' => ("348", "349"),
            _ => ("346", "347"),
        };
        for (_, mask) in status.rules.iter().filter_map(mode_of).filter(|(it, _)| *it == mode) {
            self.reply(number, format_args!("{channel}{mask}"));
        }
        self.reply(end, format_args!("{channel} :End of the list"));
    }

    fn change_mode(
        &mut self,
        room_id: &Name,
        status: &RoomStatus,
        (mode, adds): (char, bool),
        param: &str,
    ) -> Result<(), Halt> {
        let channel = format!("#{room_id}");
        let user = param.parse::<Name>();
        if let ('o' | 'v', Ok(name)) = (mode, &user)
            && !status.members.contains(&UserId::from(name))
            && status.more_members == 0
            && self.user(name)?.is_some()
        {
            self.reply("441", format_args!("{name} {channel} :is not in this channel"));
            return Ok(());
        }
        let of_rule = if adds { ModeChange::Rule } else { ModeChange::NoRule };
        let change = match (mode, user) {
            ('o' | 'v', Err(_)) => {
                self.reply("401", format_args!("{} :No such nick", word(param)));
                return Ok(());
            }
            ('t', _) if adds => ModeChange::FixedTopic,
            ('t', _) => ModeChange::OpenTopic,
            ('o', Ok(name)) if adds => ModeChange::Moderator(name),
            ('o', Ok(name)) => ModeChange::Member(name),
            ('v', Ok(name)) => of_rule(Rule::Voice(name)),
            ('i', _) => of_rule(Rule::InviteOnly),
            ('m', _) => of_rule(Rule::Moderated),
            ('s', _) => of_rule(Rule::Secret),
            ('k', _) => of_rule(Rule::Key(param.into())),
            ('l', _) => of_rule(Rule::Limit(param.parse::<u32>().map_or(0, u64::from))),
            ('b', _) => of_rule(Rule::Ban(name_mask(param))),
            ('e', _) => of_rule(Rule::BanException(name_mask(param))),
            ('I', _) => of_rule(Rule::InviteException(name_mask(param))),
            _ => {
                self.reply("472", format_args!("{mode} :is an unknown mode"));
                return Ok(());
            }
        };
        match self.ask(Request::Mode(Mode { change }).in_room(&**room_id))? {
            Ok((_, notices)) => self.add_notices(&notices),
            Err(error) if error.code == Code::InvalidField => {
                let param = if mode == 'k' { "*" } else { word(param) };
                self.reply("696", format_args!("{channel} {mode} {param} :{}", error.reason));
            }
            Err(error) if error.code == Code::UnknownUser => {
                self.reply("401", format_args!("{} :{}", word(param), error.reason));
            }
            Err(error) => self.refused_in(&error, room_id)?,
        }
        Ok(())
    }
}

/// The part of `mask` for names. Hosts and login names prove nothing here.
fn name_mask(mask: &str) -> String {
    mask.split('!').next().unwrap_or_default().to_ascii_lowercase()
}

/// The modes of a channel, with their parameters.
fn rules_text(status: &RoomStatus) -> String {
    let for_all = status.rules.iter().filter(|rule| !rule.is_personal());
    let (modes, params): (String, String) = for_all.filter_map(mode_of).unzip();
    format!("+n{modes}{params}")
}

/// A change of a mode, as others see it. Empty if it is none in IRC.
pub(super) fn change_text(change: &ModeChange) -> String {
    let (sign, rule) = match change {
        ModeChange::Moderator(user) => return format!("+o {user}"),
        ModeChange::Member(user) => return format!("-o {user}"),
        ModeChange::OpenTopic => return "-t".into(),
        ModeChange::FixedTopic => return "+t".into(),
        ModeChange::NoRule(Rule::Limit(_)) => return "-l".into(),
        ModeChange::Rule(rule) => ('+', rule),
        ModeChange::NoRule(rule) => ('-', rule),
    };
    mode_of(rule).map_or_default(|(mode, param)| format!("{sign}{mode}{param}"))
}

/// The letter of a rule, if IRC has one, and its parameter after a space. A key is not shown.
fn mode_of(rule: &Rule) -> Option<(char, String)> {
    Some(match rule {
        Rule::InviteOnly => ('i', String::new()),
        Rule::Moderated => ('m', String::new()),
        Rule::Secret => ('s', String::new()),
        Rule::Key(_) => ('k', " *".into()),
        Rule::Limit(most) => ('l', format!(" {most}")),
        Rule::Ban(mask) => ('b', format!(" {mask}!*@*")),
        Rule::BanException(mask) => ('e', format!(" {mask}!*@*")),
        Rule::InviteException(mask) => ('I', format!(" {mask}!*@*")),
        Rule::Voice(user) => ('v', format!(" {user}")),
        Rule::Invited(_) => return None,
    })
}
