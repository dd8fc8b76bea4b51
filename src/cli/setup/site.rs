//! `roundtable join --site`: the first server of a new site.

use std::collections::BTreeMap;

use crate::domain::ids::Name;
use crate::error::StartError;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::enrolment::Setting;

/// What the flags begin with that each site sets for itself: its addresses, its bucket and its backups.
const OF_SITE: [&str; 8] = [
    "chat-url",
    "web-host",
    "trusted-proxy",
    "http-proxy",
    "files-",
    "file-cache",
    "backup-",
    "s3-",
];

/// Refuses `name` before the token is used up. `status` is that of the token's cluster.
pub(super) fn check(name: &Name, status: &ClusterStatus, is_new: bool) -> Result<(), StartError> {
    let problem = match &status.operation.sites {
        Some(it) if it.name != it.first => {
            format!("a new site needs a token of the first site, {}", it.first)
        }
        Some(it)
            if *it.name == **name || is_new && it.links.iter().any(|link| *link.site == **name) =>
        {
            format!(
                "there is a site {name} already; for a further server there, use a token of that site without --site"
            )
        }
        _ => return Ok(()),
    };
    Err(StartError::Usage(problem))
}

/// The settings of the new site, from those that the servers of the first one share.
pub(super) fn settings(mut shared: BTreeMap<String, Setting>) -> BTreeMap<String, Setting> {
    shared.retain(|flag, _| !OF_SITE.iter().any(|own| flag.starts_with(own)));
    shared.insert("bootstrap-expect".into(), Setting::Value("1".into()));
    shared
}

/// Founds a cluster, and links it to `first`.
pub(super) fn begin(
    name: &Name,
    mut install: super::Installation,
    key: &super::Key,
    (mut first, status): (super::Servers, &ClusterStatus),
) -> Result<super::Outcome, StartError> {
    use crate::cli::site::{FIRST_NAME, link};
    first.tls = super::own_server(&install, key)?.tls;
    if !install.has_data() {
        // With the key, a repeat needs no new token.
        install.save(key)?;
        // Behind a router, the site gets other addresses later.
        if super::reach::check(&install, &first, status, super::reach::NOT_JOINED).is_err() {
            crate::cli::warn(
                "this machine and the servers of the first site do not all reach each other; check the DNS and the firewall, or give this site's outer addresses to: roundtable site address",
            );
        }
    }
    let own = super::start(&install, key)?;
    super::settle(&mut install, key, &own)?;

    super::patiently(|| link((&own, name), (&first, &Name::of_old(FIRST_NAME))))?;
    super::invite_servers(&install, &own, key)?;
    Ok(super::conclude(&install, &own))
}
