//! The rules for logins hold at all sites. The record of each site has the newest choices that it knows, so they outlast the restore
//! and the removal of the site where they were made.

use crate::protocol::content::settings::is_of_logins;
use crate::server::chat_state::settings::{Choice, SiteLogins};
use crate::server::replicated_log::{LogEngine, settings};

fn of_all_sites(engine: &LogEngine) -> impl Iterator<Item = &SiteLogins> {
    let directory = engine.storage.sites.directory();
    directory.names().filter_map(|name| directory.site(name)?.logins.as_deref())
}

/// The choices in the records of all sites.
pub(crate) fn chosen_logins(engine: &LogEngine) -> impl Iterator<Item = (&String, &Choice)> {
    of_all_sites(engine).flat_map(|it| &it.choices).filter(|it| is_of_logins(it.0))
}

/// What the record of this site should say.  
pub(super) fn own(engine: &LogEngine) -> SiteLogins {
    let mut choices = settings::choices(engine);
    choices.retain(|name, _| is_of_logins(name));
    let readers = if choices.is_empty() { 0 } else { of_all_sites(engine).count() };
    SiteLogins { choices, readers }
}
