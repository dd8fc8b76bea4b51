//! MODE: the rules and the moderators of a channel.
//!
//! ```text
//!   +o nick  moderator        +i  only invited users join    +k key    joining needs a key
//!   +v nick  voice            +m  only voices write          +l count  most members
//!   +t       fixed topic      +s  hidden from others         +b mask   banned names; +e and +I are exceptions of +b and +i
//! ```

use super::Line;
use super::registration::word;
use super::session::{Ended, Session};
use crate::domain::content::{Mode, ModeChange, RoomStatus, Rule};
use crate::domain::ids::Name;
use crate::domain::{Message, MessageType};

/// The modes of a channel, as the server lists them for clients: lists, with a parameter, with one when set, without.
pub(super) const CHANNEL_MODES: &str = "Ibe,k,l,imnst";
/// The most modes in one command.
pub(super) const MODES_MAX: usize = 20;

impl Session<'_> {
    pub(super) fn mode(&mut self, line: &Line) -> Result<(), Ended> {
        let target = word(line.param(0));
        if !target.starts_with('#') {
            if target.eq_ignore_ascii_case(&self.nick) {
                return self.user_mode(line);
            }
            self.reply("502", ":You can see and change only your own modes");
            return Ok(());
        }
        let Some(room_id) = self.room(target) else { return Ok(()) };
        let Some(status) = self.status_of(&room_id)? else {
            self.reply("403", format_args!("{target} :No such channel"));
            return Ok(());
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
        for rule in &status.rules {
            if let ('b', Rule::Ban(mask))
            | ('e', Rule::BanException(mask))
            | ('I', Rule::InviteException(mask)) = (mode, rule)
            {
                self.reply(number, format_args!("{channel} {mask}!*@*"));
            }
        }
        self.reply(end, format_args!("{channel} :End of the list"));
    }

    fn change_mode(
        &mut self,
        room_id: &Name,
        status: &RoomStatus,
        (mode, adds): (char, bool),
        param: &str,
    ) -> Result<(), Ended> {
        let channel = format!("#{room_id}");
        let user = param.parse::<Name>();
        if let ('o' | 'v', Ok(name)) = (mode, &user)
            && !status.members.contains(&name.to_string())
            && status.more_members == 0
            && self.user(name)?.is_some()
        {
            self.reply("441", format_args!("{name} {channel} :is not in this channel"));
            return Ok(());
        }
        let rule = match (mode, user) {
            ('o' | 'v', Err(_)) => {
                self.reply("401", format_args!("{} :No such nick", word(param)));
                return Ok(());
            }
            ('t', _) => Err(if adds { ModeChange::FixedTopic } else { ModeChange::OpenTopic }),
            ('o', Ok(name)) if adds => Err(ModeChange::Moderator(name)),
            ('o', Ok(name)) => Err(ModeChange::Member(name)),
            ('v', Ok(name)) => Ok(Rule::Voice(name)),
            ('i', _) => Ok(Rule::InviteOnly),
            ('m', _) => Ok(Rule::Moderated),
            ('s', _) => Ok(Rule::Secret),
            ('k', _) => Ok(Rule::Key(param.into())),
            ('l', _) => Ok(Rule::Limit(param.parse::<u32>().map_or(0, u64::from))),
            ('b', _) => Ok(Rule::Ban(name_mask(param))),
            ('e', _) => Ok(Rule::BanException(name_mask(param))),
            ('I', _) => Ok(Rule::InviteException(name_mask(param))),
            _ => {
                self.reply("472", format_args!("{mode} :is an unknown mode"));
                return Ok(());
            }
        };
        let change = rule.map_or_else(
            |change| change,
            |rule| if adds { ModeChange::Rule(rule) } else { ModeChange::NoRule(rule) },
        );
        let request = Message::new(MessageType::Mode, "").in_room(&**room_id);
        match self.ask(request.with_content(&Mode { change }))? {
            Ok((_, notices)) => self.add_notices(&notices),
            Err(error) if error.code == "INVALID_FIELD" => {
                let param = if mode == 'k' { "*" } else { word(param) };
                self.reply("696", format_args!("{channel} {mode} {param} :{}", error.reason));
            }
            Err(error) if error.code == "UNKNOWN_USER" => {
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
    let (mut modes, mut params) = ("+n".to_string(), String::new());
    for rule in &status.rules {
        match rule {
            Rule::InviteOnly => modes.push('i'),
            Rule::Moderated => modes.push('m'),
            Rule::Secret => modes.push('s'),
            Rule::Key(_) => {
                modes.push('k');
                params.push_str(" *");
            }
            Rule::Limit(most) => {
                modes.push('l');
                params.extend([" ", &most.to_string()]);
            }
            _ => {}
        }
    }
    modes + &params
}

/// A change of a mode, as others see it. Empty if it is none in IRC.
pub(super) fn change_text(change: &ModeChange) -> String {
    let (sign, rule) = match change {
        ModeChange::Moderator(user) => return format!("+o {user}"),
        ModeChange::Member(user) => return format!("-o {user}"),
        ModeChange::OpenTopic => return "-t".into(),
        ModeChange::FixedTopic => return "+t".into(),
        ModeChange::Rule(rule) => ('+', rule),
        ModeChange::NoRule(rule) => ('-', rule),
    };
    match rule {
        Rule::InviteOnly => format!("{sign}i"),
        Rule::Moderated => format!("{sign}m"),
        Rule::Secret => format!("{sign}s"),
        Rule::Key(_) => format!("{sign}k *"),
        Rule::Limit(most) if sign == '+' => format!("+l {most}"),
        Rule::Limit(_) => "-l".into(),
        Rule::Ban(mask) => format!("{sign}b {mask}!*@*"),
        Rule::BanException(mask) => format!("{sign}e {mask}!*@*"),
        Rule::InviteException(mask) => format!("{sign}I {mask}!*@*"),
        Rule::Voice(user) => format!("{sign}v {user}"),
        Rule::Invited(_) => String::new(),
    }
}
