//! The rules for logins hold at all sites. The record of each site has the newest choices that it knows, so they outlast the restore
//! and the removal of the site where they were made.

use crate::domain::content::settings::is_of_logins;
use crate::server::chat_state::settings::{Choice, SiteLogins};
use crate::server::chat_state::upgrade::MIGRATE_SINCE;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::replicated_log::{LogEngine, settings};

fn of_all_sites(engine: &LogEngine) -> impl Iterator<Item = &SiteLogins> {
    let directory = engine.storage.sites.directory();
    directory.names().filter_map(|name| directory.site(name)?.logins.as_deref())
}

/// The choices in the records of all sites.
pub(crate) fn chosen_logins(engine: &LogEngine) -> impl Iterator<Item = (&String, &Choice)> {
    of_all_sites(engine).flat_map(|it| &it.choices).filter(|it| is_of_logins(it.0))
}

/// What the record of this site should say. `None` while one of its servers would drop that.
pub(super) fn own(engine: &LogEngine) -> Option<Box<SiteLogins>> {
    let mut choices = settings::choices(engine);
    choices.retain(|name, _| is_of_logins(name));
    let readers = if choices.is_empty() { 0 } else { of_all_sites(engine).count() };
    (engine.storage.now.has_rules(V0_5) || engine.log.member_before(MIGRATE_SINCE).is_none())
        .then(|| SiteLogins { choices, readers }.into())
}
