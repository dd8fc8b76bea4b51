//! The settings that a running server follows now, besides those in its [`NodeConfig`](crate::server::settings::NodeConfig).
//!
//! The values come from the machine's flags at the start. In the designs with a replicated log, the chat's own settings then replace them.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::domain::NodeId;
use crate::domain::outbound::Outbound;
use crate::domain::provider::ProviderSettings;
use crate::protocol::content::enrolment::Shared;
use crate::protocol::content::login::Passwords;
use crate::server::settings::Outside;
use crate::storage::objects::Stores;

mod guests;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct EffectiveSettings {
    /// Makes the provider and the stores from the flags and the chat's settings. `None` if the server was not started from flags.
    pub(crate) outside: Option<Arc<dyn Outside>>,
    /// The settings for a machine that joins.
    pub(crate) shared: Shared,
    /// Whether guests may chat, if the chat has a value of its own. That value overrides the flags of all machines.
    pub(crate) guests_of_chat: Option<bool>,
    /// The other servers that refused guests when they were last connected. This server then refuses [guests], too.
    pub(crate) refusers: BTreeSet<NodeId>,
    /// Whether anyone can create an account by logging in with an unused name (`--registration open`).
    pub(crate) is_registration_open: bool,
    /// Whether passwords log in (`--passwords`).
    pub(crate) passwords: Passwords,
    /// The identity provider (`--oidc-issuer`).
    pub(crate) provider: Option<ProviderSettings>,
    /// How the provider and push services are reached.
    pub(crate) outbound: Outbound,
    /// Where push services can reach the operator (`--push-contact`).
    pub(crate) push_contact: Option<String>,
    /// The chat's one address (`--chat-url`).
    pub(crate) chat_url: Option<String>,
    /// Whether the server has a `--trusted-proxy`.
    pub(crate) has_proxy: bool,
    /// The largest size of one file, in bytes (`--file-bytes-max`).
    pub(crate) file_bytes_max: u64,
    /// The largest size of all files of an account, in bytes (`--file-quota`).
    pub(crate) file_quota: u64,
    /// Where the workers keep files and backups, besides the data folder.
    pub(crate) stores: Stores,
}
