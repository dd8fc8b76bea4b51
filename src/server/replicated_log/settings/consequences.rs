//! What a change of each setting can destroy or expose. A setting without a row cannot be changed.

use std::time::Duration;

use super::{Rules, word_list};
use crate::domain::plural::counted;
use crate::protocol::content::login::Passwords;
use crate::protocol::content::settings::{Checked, NONE, Values};
use crate::server::settings::Retain;

/// Compares all old values with all new ones. Returns a sentence if the change has a consequence.
type Rule = fn(&Values, &Values) -> Option<String>;

#[derive(Clone, Copy)]
enum Consequence {
    /// The change deletes nothing and ends no protection.
    Harmless,
    /// The messages that the change deletes are counted room by room. A room's loss of its longer retention needs consent, too.
    Counted,
    /// A trial looks at the bucket or the backups, and counts.
    Tried,
    /// The change needs consent.
    Loss(Rule),
    /// The new value itself names its effect, so the operator is only informed.
    Named(Rule),
}

/// The names in a row are separated by spaces.
const TABLE: [(&str, Consequence); 16] = [
    ("retain retain-room", Consequence::Counted),
    ("files-at s3-endpoint backup-every", Consequence::Tried),
    ("backup-to", Consequence::Loss(ends_backups)),
    ("backup-keep", Consequence::Loss(deletes_backups)),
    ("passwords oidc-issuer", Consequence::Loss(locks_out)),
    ("guests", Consequence::Named(admits_guests)),
    ("registration", Consequence::Named(opens_registration)),
    ("oidc-groups oidc-domains", Consequence::Named(widens_sign_on)),
    ("previews-except", Consequence::Loss(exposes_hosts)),
    ("chat-url push push-contact erase-within file-cache", Consequence::Harmless),
    ("accounts-max rooms-max rooms-per-user request-share", Consequence::Harmless),
    ("bytes-per-day file-bytes-max file-quota", Consequence::Harmless),
    ("s3-credentials s3-region s3-addressing", Consequence::Harmless),
    ("smtp-server smtp-user smtp-password-file mail-from mail-after", Consequence::Harmless),
    (
        "oidc-client-id oidc-secret-file oidc-scopes oidc-audience oidc-login-for",
        Consequence::Harmless,
    ),
    ("oidc-groups-claim oidc-program-issuer oidc-program-audience", Consequence::Harmless),
];

fn row_of(name: &str) -> Option<Consequence> {
    let mut rows = TABLE.into_iter();
    rows.find(|(names, _)| names.split(' ').any(|known| known == name)).map(|(_, row)| row)
}

/// Adds the consequences of the changes in `checked`, which turn the `old` values into the `new` ones.
pub(super) fn add(old: &Values, new: &Values, checked: &mut Checked) -> Result<(), String> {
    for name in &checked.changes {
        match row_of(name).ok_or_else(|| format!("the consequences of {name} are unknown"))? {
            Consequence::Harmless | Consequence::Tried => {}
            Consequence::Counted => checked.doubts.extend(ends_longer_retention(old, new)),
            Consequence::Loss(rule) => checked.doubts.extend(rule(old, new)),
            Consequence::Named(rule) => checked.notes.extend(rule(old, new)),
        }
    }
    Ok(())
}

fn value<'a>(all: &'a Values, name: &str) -> Option<&'a str> {
    all.get(name).map(|text| &*text.0).filter(|text| *text != NONE)
}

/// The sentence names no room, because the audit trail outlasts rooms.
fn ends_longer_retention(old: &Values, new: &Values) -> Option<String> {
    let [old, new] = [old, new].map(|all| Rules::default().with(all));
    let is_shortened = |room_id: &&str| {
        let [before, after] =
            [&old, &new].map(|rules| rules.age_in(room_id).unwrap_or(Duration::MAX));
        after < before || matches!(new.retain, Retain::Bytes(_)) && !new.spares(room_id)
    };
    let count = old.protected_rooms().map(|named| &*named.room_id).filter(is_shortened).count();
    (count > 0).then(|| {
        format!(
            "This shortens the retention of {} that retain-room protects.",
            counted(count as u64, "room")
        )
    })
}

fn exposes_hosts(old: &Values, new: &Values) -> Option<String> {
    let [old, new] = [old, new].map(|all| value(all, "previews-except").unwrap_or(NONE));
    let count = word_list::count_removed("previews-except", old, new) as u64;
    (count > 0).then(|| {
        format!(
            "Previews can then show pages that previews-except hides with {}.",
            counted(count, "item")
        )
    })
}

fn ends_backups(_: &Values, new: &Values) -> Option<String> {
    value(new, "backup-to").is_none().then(|| "This ends the automatic backups.".into())
}

fn deletes_backups(old: &Values, new: &Values) -> Option<String> {
    let kept = |all| value(all, "backup-keep")?.parse::<u64>().ok();
    let count = kept(new).filter(|_| value(old, "backup-to").is_some() && kept(new) < kept(old))?;
    Some(format!("This deletes all backups but the newest {count}."))
}

fn locks_out(old: &Values, new: &Values) -> Option<String> {
    let has_no_login = |all| {
        Rules::default().with(all).passwords == Passwords::No && value(all, "oidc-issuer").is_none()
    };
    (has_no_login(new) && !has_no_login(old))
        .then(|| "Without passwords and without oidc-issuer, only tokens log in.".into())
}

fn admits_guests(_: &Values, new: &Values) -> Option<String> {
    (value(new, "guests") == Some("yes"))
        .then(|| "Anybody who reaches a server can then read the public rooms.".into())
}

fn opens_registration(_: &Values, new: &Values) -> Option<String> {
    (value(new, "registration") == Some("open"))
        .then(|| "Anybody who reaches a server can then make an account.".into())
}

fn widens_sign_on(_: &Values, new: &Values) -> Option<String> {
    let is_open = ["oidc-groups", "oidc-domains"].iter().all(|name| value(new, name).is_none());
    (is_open && value(new, "oidc-issuer").is_some())
        .then(|| "Everybody whom the identity provider admits can then sign on.".into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::SecretText;

    #[test]
    fn each_setting_has_a_row() {
        for name in &crate::config::chat::names() {
            assert!(row_of(name).is_some(), "{name}");
        }
    }

    #[test]
    fn the_end_of_backups_needs_consent() {
        let doubts = |old: &str, new: &str| {
            let [old, new] = [old, new]
                .map(|text| Values::from([("backup-to".into(), SecretText(text.into()))]));
            let mut checked = Checked { changes: vec!["backup-to".into()], ..Checked::default() };
            add(&old, &new, &mut checked).unwrap();
            checked.doubts.len()
        };
        assert_eq!([doubts("/a", NONE), doubts("/a", "/b"), doubts(NONE, "/a")], [1, 0, 0]);
    }
}
