//! What stands for the links between sites in a program that is built without them.

use super::LogEngine;
use super::commands::{Handler, PLAIN};
use crate::domain::content::bots::CommandStep;
use crate::domain::content::sites::SitesStatus;
use crate::domain::{ClusterId, Index, Message};
use crate::network::ConnId;
use crate::server::chat_state::settings::Choice;
use crate::server::chat_state::sites::ABSENT;
use crate::server::core::lifecycle::Stop;
use crate::server::core::{Core, Handled, Request};
use crate::server::step::Step;

pub(super) const DEFERRED: Handler = PLAIN;
pub(super) const HANDLER: Handler = Handler {
    request: |_, core, request| Err(core.unsupported(request.msg, "sites in this build").into()),
    prepare: |_, core, _, _| core.fail(Stop::Other, ABSENT.into()),
    ..PLAIN
};

#[derive(Debug, Default)]
pub(crate) struct Links;

impl Links {
    pub(super) fn forget(&mut self, _: ConnId) {}
}

pub(super) fn settle(_: &mut LogEngine, _: &mut Core, _: &Step) {}

pub(super) fn after_snapshot(_: &mut LogEngine, _: &mut Core, _: &Step) {}

pub(super) fn answer_repeat(_: &mut LogEngine, _: &mut Core, _: Request) -> bool {
    false
}

pub(super) fn dialled(_: &mut LogEngine, _: &mut Core, _: (ConnId, &str), _: &Step) {}

pub(super) fn hear(_: &mut LogEngine, _: &mut Core, _: (&str, &Message), _: &Step) {}

pub(super) fn must_be_at_home(_: &LogEngine, _: Request) -> Handled {
    Ok(())
}

pub(super) fn describe(_: &LogEngine) -> Option<SitesStatus> {
    None
}

pub(crate) fn sources_of(_: &LogEngine, _: Index) -> Vec<(ClusterId, String)> {
    Vec::new()
}

pub(super) fn chosen_logins(_: &LogEngine) -> impl Iterator<Item = (&String, &Choice)> {
    std::iter::empty()
}

#[derive(Debug, Default)]
pub(super) struct Epoch;

impl Epoch {
    pub(super) fn due_entry<S, L>(&self, _: &S, _: &L, _: &Step) -> Option<Message> {
        None
    }

    pub(super) fn note_begun<L>(&self, _: &L) {}
}

pub(super) fn send_click(_: &mut LogEngine, _: (&str, &str), _: CommandStep, _: &Step) {}

pub(super) fn other_home<'a>(_: &'a LogEngine, _room_id: &str) -> Option<&'a String> {
    None
}
