//! The settings for what a server reaches outside its cluster: the identity provider, the object store and the place for backups.

use std::fmt::Debug;

use crate::domain::provider::ProviderSettings;
use crate::protocol::content::settings::Values;
use crate::storage::objects::Stores;

/// Reads these settings as their flags are read. The values of the `chat` replace those of this machine. An error has no secret.
pub(crate) trait Outside: Debug + Send + Sync {
    /// For each setting: its name, its value on this machine, and its default.
    fn rows(&self) -> &[[String; 3]];

    /// Checks one value by itself, and returns its usual spelling.
    fn tidy(&self, name: &str, text: &str) -> Result<String, String>;

    /// May read a file.
    fn provider(&self, chat: &Values) -> Result<Option<ProviderSettings>, String>;

    /// May read a file.
    fn stores(&self, chat: &Values) -> Result<Stores, String>;
}
