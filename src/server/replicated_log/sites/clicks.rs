//! Takes a click to the site of its bot, and the bot's private replies to the site of the person. Each step crosses one link, at most once.
//!
//! The id of a click names its message: within a site by the index, and on a link by the stamp. A step waits while its link is dialled, or
//! its message is read from the disk.  

use std::time::Instant;

use super::LogEngine;
use super::leader::Context;
use super::link::Packet;
use super::mesh::Mesh;
use crate::domain::{ServerState, UserId};
use crate::protocol::content::bots::{CommandStep, Invocation, Trigger};
use crate::server::chat_state::sites::directory::Class;
use crate::server::chat_state::store::Read;
use crate::server::replicated_log::commands::bot_relay::{ANSWER_WITHIN, Relay};
use crate::server::step::Step;

/// The most steps that wait at a leader. Further ones are dropped, and the person is told that the bot has not answered.
const WAITING_MAX: usize = 256;

/// A step between two sites.
#[derive(Debug)]
pub(super) struct Crossing {
    bot: UserId,
    content: CommandStep,
    /// `None` if it has arrived at this site.
    to_site: Option<String>,
    deadline: Instant,
}

pub(super) fn queue(
    engine: &mut LogEngine,
    bot: UserId,
    content: CommandStep,
    to_site: Option<String>,
    step: &Step,
) {
    let waiting = &mut engine.services.sites.clicks;
    waiting.retain(|crossing| step.now < crossing.deadline);
    if engine.log.state() == ServerState::Leader && waiting.len() < WAITING_MAX {
        waiting.push(Crossing { bot, content, to_site, deadline: step.now + ANSWER_WITHIN });
    }
}

/// Sends `content` to the home of the account `receiver`, if this server leads.
pub(crate) fn send_click(
    engine: &mut LogEngine,
    (bot, receiver): (&str, &str),
    content: CommandStep,
    step: &Step,
) {
    let home = engine.storage.sites.directory().decider(&Class::Person.of(receiver)).clone();
    queue(engine, bot.into(), content, Some(home), step);
}

impl Crossing {
    /// Puts the number that the receiver uses for the message into the id.
    fn translate(&mut self, cx: &Context) -> Read<()> {
        if let Some(id) = self.content.id_mut()
            && let Some(used) = Invocation::parse(id)
            && let Trigger::Click(number) = used.trigger
        {
            let number = match self.to_site {
                Some(_) => cx.storage().stamps().stamp_at(used.room_id, number)?,
                None => cx.storage().stamps().index_of(used.room_id, number)?,
            };
            *id = Invocation { trigger: Trigger::Click(number), ..used }.id();
        }
        Ok(())
    }
}

/// Passes on the steps that need wait no longer.
pub(super) fn settle(mesh: &mut Mesh, cx: &mut Context) {
    for mut crossing in std::mem::take(&mut cx.engine.services.sites.clicks) {
        if crossing.deadline <= cx.step.now {
            continue;
        }
        crossing.to_site.iter().for_each(|site| mesh.need(site, cx));
        let link = crossing
            .to_site
            .as_ref()
            .and_then(|site| mesh.links.get(site))
            .filter(|link| link.beat.upgrade.is_some() && link.has_space(cx.step));
        if link.is_none() && crossing.to_site.is_some() || crossing.translate(cx).is_err() {
            cx.engine.services.sites.clicks.push(crossing);
        } else if let Some(link) = link {
            link.send(Packet::Click(crossing.bot, crossing.content), cx.step);
        } else {
            let mut relay =
                Relay { engine: cx.engine, core: cx.core, step: cx.step, bot: &crossing.bot };
            // While an account moves, two sites may each take the other one for its home.
            if relay.far_receiver(&crossing.content).is_none() {
                relay.begin(crossing.content);
            }
        }
    }
}
