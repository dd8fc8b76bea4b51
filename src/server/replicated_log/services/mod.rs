//! The features that have a thread or connections of their own. Each keeps what it shares with that thread, and handles its requests. What all servers must
//! agree on is in [`chat_state`](crate::server::chat_state).

use super::ReplicatedStorage;
use crate::network::ConnId;
use crate::protocol::content::ClusterStatus;

pub(crate) mod certificates;
pub(crate) mod files;
pub(crate) mod link_previews;
pub(crate) mod mail;
pub(super) mod push;
pub(crate) mod search;
pub(crate) mod sign_on;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Services {
    pub(crate) search: search::Searches,
    pub(crate) files: files::LocalFiles,
    pub(crate) link_previews: link_previews::Previews,
    pub(crate) push: push::PushNotes,
    pub(crate) mail: mail::MailNotes,
    pub(crate) sign_on: sign_on::SignOns,
    pub(crate) settings: super::settings::InForce,
    pub(super) sites: super::sites::Links,
    pub(super) commands: super::commands::bot_relay::WaitingCommands,
}

impl Services {
    /// `conn` has ended.
    pub(super) fn forget(&mut self, conn: ConnId) {
        self.search.forget(conn);
        self.link_previews.forget(conn);
        self.sign_on.forget(conn);
        self.sites.forget(conn);
    }

    /// Adds their figures to `status`.
    pub(super) fn describe(&self, storage: &ReplicatedStorage, status: &mut ClusterStatus) {
        status.pushes = Some(self.push.status(storage));
    }
}
