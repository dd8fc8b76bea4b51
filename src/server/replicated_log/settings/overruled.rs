//! The pairs of settings in which one overrules the other. `settings` and `explain` name the overruled one, so that nobody relies on it.
//!
//! Two more cases have their own fields in the report: the chat's value overrides a machine's, and a room that has moved keeps the
//! retention of its former site.

use std::collections::BTreeMap;

use super::{LogEngine, Rules, sites};
use crate::domain::input::{count, size};
use crate::protocol::content::settings::{NONE, Values, is_of_provider};
use crate::server::core::Core;

/// For each overruled setting, why it is not in force, if the chat had these `values`. A default is nobody's choice, and is left out.
pub(super) fn reasons(
    engine: &LogEngine,
    core: &Core,
    values: &Values,
) -> BTreeMap<String, String> {
    let settings = &engine.services.settings;
    let all = settings.effective(core, values);
    let chosen = settings.rows(core).into_iter().filter_map(|[name, _, default]| {
        all.get(&name).is_some_and(|value| value.0 != default).then_some(name)
    });
    let mut reasons: BTreeMap<String, String> =
        chosen.filter_map(|name| Some((name.clone(), reason(&name, &all)?))).collect();
    if let Some(reason) = mirrored_room(engine, &Rules::default().with(&all)) {
        reasons.entry("retain-room".into()).or_insert(reason);
    }
    reasons
}

/// The retention of a room's home holds at all sites.
fn mirrored_room(engine: &LogEngine, rules: &Rules) -> Option<String> {
    rules.retain_rooms.iter().find_map(|named| {
        let (room_id, home) = (&named.room_id, sites::other_home(engine, &named.room_id)?);
        Some(format!("the home of {room_id} is the site {home}, whose retention applies"))
    })
}

/// The table. `all` has the value of each setting.
fn reason(name: &str, all: &Values) -> Option<String> {
    let value = |name: &str| all.get(name).map_or(NONE, |text| &*text.0);
    let because = |other: &str| format!("{other} is {}", value(other));
    let if_off = |others: &[&str]| {
        let is_off = others.iter().all(|other| [NONE, "no"].contains(&value(other)));
        is_off.then(|| others.iter().map(|other| because(other)).collect::<Vec<_>>().join(", and "))
    };
    let if_above = |other: &str, number: fn(&str) -> Result<u64, String>| {
        (number(value(name)).ok()? > number(value(other)).ok()?).then(|| because(other))
    };
    match name {
        "registration" => if_off(&["passwords"]),
        "file-bytes-max" => if_above("file-quota", size),
        "rooms-per-user" => if_above("rooms-max", count),
        "push-contact" => if_off(&["push"]),
        "smtp-user" | "smtp-password-file" | "mail-from" | "mail-after" => if_off(&["smtp-server"]),
        "backup-every" | "backup-keep" => if_off(&["backup-to"]),
        "file-cache" => if_off(&["files-at"]),
        _ if name.starts_with("s3-") => if_off(&["files-at", "backup-to"]),
        _ if is_of_provider(name) && name != "oidc-issuer" => if_off(&["oidc-issuer"]),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::SecretText;

    /// The reason for the first of the `settings`, such as `registration=open passwords=no`.
    fn reason_in(settings: &str) -> Option<String> {
        let defaults = Rules::default().texts().into_iter();
        let mut all: Values =
            defaults.map(|(name, text)| (name.into(), SecretText(text))).collect();
        let given = settings.split(' ').filter_map(|setting| setting.split_once('='));
        all.extend(given.map(|(name, text)| (name.into(), SecretText(text.into()))));
        reason(settings.split('=').next().unwrap(), &all)
    }

    #[test]
    fn each_pair_names_the_setting_that_overrules() {
        for (setting, overruling, allowing) in [
            ("registration=open", "passwords=no", "passwords=with-code"),
            ("file-bytes-max=2GiB", "file-quota=1GiB", "file-quota=2GiB"),
            ("rooms-per-user=20", "rooms-max=19", "rooms-max=20"),
            ("push-contact=ops@example.org", "push=no", "push=yes"),
            ("mail-after=1h", "smtp-server=none", "smtp-server=mail.example.org"),
            ("backup-keep=30", "backup-to=none", "backup-to=/backups"),
            ("file-cache=all", "files-at=none", "files-at=s3://chat"),
            ("s3-region=eu", "files-at=none", "backup-to=s3://chat"),
            ("oidc-groups=staff", "oidc-issuer=none", "oidc-issuer=https://id.example.org"),
        ] {
            let reason = reason_in(&format!("{setting} {overruling}")).expect(setting);
            let (name, value) = overruling.split_once('=').unwrap();
            assert!(reason.starts_with(name) && reason.contains(value), "{reason}");
            assert_eq!(reason_in(&format!("{setting} {allowing}")), None);
        }
        assert_eq!(reason_in("retain-room=legal=3650d retain=90d"), None);
    }
}
