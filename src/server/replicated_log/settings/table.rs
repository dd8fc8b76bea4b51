//! The one table of the settings that the node itself follows. A flag, a variable, the settings file and `settings set` all pass
//! [`tidy`], and `roundtable server --help` is made from these rows.
//!
//! The settings of the server's threads are [outside](crate::server::settings::Outside). They pass [`tidy`], too.

use super::Rules;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::input::address::{contact, web_url};
use crate::domain::input::{count, keyword, size, trim, yes_or_no};
use crate::protocol::content::settings::{NONE, WORDS_FOR_NONE, is_secret};
use crate::server::settings::{Retain, RoomAge, parse_age};

/// One row of [`SETTINGS`].
pub(crate) struct Setting {
    pub(crate) name: &'static str,
    /// The name of the flag's value, and its help. `None` if only the chat has the setting.
    pub(crate) flag: Option<(&'static str, &'static str)>,
    /// The error continues a sentence that begins with the text.
    pub(super) set: fn(&mut Rules, &str) -> Result<(), String>,
    /// Equal values have equal texts.
    pub(super) text: fn(&Rules) -> String,
}

/// The settings that the design `ring` honours. All others need the replicated log.
pub(crate) const OF_RING: [&str; 6] =
    ["chat-url", "guests", "rooms-max", "rooms-per-user", "request-share", "bytes-per-day"];

fn store<T>(field: &mut T, value: Result<T, String>) -> Result<(), String> {
    value.map(|value| *field = value)
}

fn given(text: &str) -> Option<&str> {
    Some(text).filter(|text| *text != NONE)
}

fn or_none(text: &str) -> String {
    if text.is_empty() { NONE } else { text }.into()
}

fn yes_no(is_on: bool) -> String {
    if is_on { "yes" } else { "no" }.into()
}

fn at_least<T: TryFrom<u64>>(least: u64, number: Result<u64, String>) -> Result<T, String> {
    let (number, range) = (number?, least..=NUMBER_MAX);
    let fitting = T::try_from(number).ok().filter(|_| range.contains(&number));
    fitting.ok_or_else(|| format!("is not in {range:?}"))
}

fn room_ages(text: &str) -> Result<Vec<RoomAge>, String> {
    let items = given(text).unwrap_or_default().split(',').filter(|item| !trim(item).is_empty());
    items.map(str::parse).collect()
}

/// In the order of `roundtable settings`. The settings for mail follow, in [`mail`](super::mail).
pub(crate) const SETTINGS: [Setting; 17] = [
    Setting {
        name: "chat-url",
        flag: Some((
            "URL",
            "The chat's public address, for invitations, links to messages and webhooks [default: the address of a running server]",
        )),
        set: |rules, text| store(&mut rules.chat_url, given(text).map(web_url).transpose()),
        text: |rules| or_none(rules.chat_url.as_deref().unwrap_or_default()),
    },
    Setting {
        name: "push-contact",
        flag: Some((
            "ADDRESS",
            "E-mail or https address at which push services can reach the operator [default: the chat page's]",
        )),
        set: |rules, text| store(&mut rules.push_contact, given(text).map(contact).transpose()),
        text: |rules| or_none(rules.push_contact.as_deref().unwrap_or_default()),
    },
    Setting {
        name: "guests",
        flag: Some((
            "WHETHER",
            "Whether users without a password may chat: yes or no. The design ring has no accounts, so there the default is yes",
        )),
        set: |rules, text| store(&mut rules.takes_guests, yes_or_no(text)),
        text: |rules| yes_no(rules.takes_guests),
    },
    Setting {
        name: "registration",
        flag: Some((
            "HOW",
            "Whether anyone can create an account by logging in with an unused name: open or closed",
        )),
        set: |rules, text| match &*keyword(text) {
            how @ ("open" | "closed") => store(&mut rules.is_registration_open, Ok(how == "open")),
            _ => Err("is neither open nor closed".into()),
        },
        text: |rules| if rules.is_registration_open { "open" } else { "closed" }.into(),
    },
    Setting {
        name: "passwords",
        flag: Some((
            "HOW",
            "Whether passwords log in: yes, no, or with-code, which requires a second factor of everybody",
        )),
        set: |rules, text| {
            let word = yes_or_no(text).map_or_else(|_| keyword(text), yes_no);
            let refusal = |_| "is none of: yes, no, with-code".into();
            store(&mut rules.passwords, word.parse().map_err(refusal))
        },
        text: |rules| rules.passwords.to_string(),
    },
    Setting {
        name: "retain",
        flag: Some(("HOW_MUCH", "History to keep: a size (1GiB), an age (30d) or everything")),
        set: |rules, text| store(&mut rules.retain, text.parse()),
        text: |rules| rules.retain.to_string(),
    },
    Setting {
        name: "retain-room",
        flag: Some((
            "ROOM=AGE,…",
            "Rooms with a retention of their own, such as lobby=7d or legal=forever",
        )),
        set: |rules, text| store(&mut rules.retain_rooms, room_ages(text)),
        text: |rules| {
            let mut items: Vec<String> = rules.retain_rooms.iter().map(RoomAge::text).collect();
            items.sort();
            items.dedup();
            or_none(&items.join(","))
        },
    },
    Setting {
        name: "erase-within",
        flag: Some(("AGE", "Maximum time for which deleted texts stay on the disk")),
        set: |rules, text| store(&mut rules.erase_within, parse_age(text)),
        text: |rules| Retain::Age(rules.erase_within).to_string(),
    },
    Setting {
        name: "accounts-max",
        flag: Some(("COUNT", "Maximum number of accounts")),
        set: |rules, text| store(&mut rules.limits.accounts_max, at_least(0, count(text))),
        text: |rules| rules.limits.accounts_max.to_string(),
    },
    Setting {
        name: "rooms-max",
        flag: Some(("COUNT", "Maximum number of rooms")),
        set: |rules, text| store(&mut rules.limits.rooms_max, at_least(1, count(text))),
        text: |rules| rules.limits.rooms_max.to_string(),
    },
    Setting {
        name: "rooms-per-user",
        flag: Some((
            "COUNT",
            "Maximum number of rooms that a user may join, and that a user or address may create on this server",
        )),
        set: |rules, text| store(&mut rules.limits.rooms_per_user, at_least(1, count(text))),
        text: |rules| rules.limits.rooms_per_user.to_string(),
    },
    Setting {
        name: "request-share",
        flag: Some((
            "PERCENT",
            "Maximum share of the server's time for the requests of one user or guest; above it, they wait",
        )),
        set: |rules, text| {
            store(&mut rules.limits.request_share, at_least(1, count(text.trim_end_matches('%'))))
        },
        text: |rules| rules.limits.request_share.to_string(),
    },
    Setting {
        name: "bytes-per-day",
        flag: Some((
            "BYTES",
            "Maximum data per day from one user or address to this server; a message counts as its text plus 256 bytes",
        )),
        set: |rules, text| store(&mut rules.limits.bytes_per_day, at_least(1, size(text))),
        text: |rules| Retain::Bytes(rules.limits.bytes_per_day).to_string(),
    },
    Setting {
        name: "file-bytes-max",
        flag: Some(("BYTES", "Maximum size of a shared file")),
        set: |rules, text| store(&mut rules.file_bytes_max, at_least(0, size(text))),
        text: |rules| Retain::Bytes(rules.file_bytes_max).to_string(),
    },
    Setting {
        name: "file-quota",
        flag: Some((
            "BYTES",
            "Maximum size of all files of an account; all guests share one quota",
        )),
        set: |rules, text| store(&mut rules.file_quota, at_least(0, size(text))),
        text: |rules| Retain::Bytes(rules.file_quota).to_string(),
    },
    Setting {
        name: "push",
        flag: None,
        set: |rules, text| store(&mut rules.sends_pushes, yes_or_no(text)),
        text: |rules| yes_no(rules.sends_pushes),
    },
    Setting {
        name: "previews-except",
        flag: None,
        set: |rules, text| {
            store(&mut rules.previews_except, given(text).unwrap_or_default().parse())
        },
        text: |rules| or_none(&rules.previews_except.to_string()),
    },
];

/// The value that turns the setting `name` off, if `typed` asks for that. Most such settings are off by `default`.
pub(super) fn turned_off<'a>(name: &str, default: &'a str, typed: &str) -> Option<&'a str> {
    let off = match name {
        "guests" | "passwords" | "push" => "no",
        "retain" | "registration" => default,
        _ if default == NONE || name == "backup-to" => NONE,
        _ => return None,
    };
    // A secret arrives as the text of its file.
    let asks = !is_secret(name) && WORDS_FOR_NONE.contains(&&*keyword(typed));
    asks.then_some(off)
}

/// Checks what was `typed` for the setting `name`, and returns its usual spelling. `outside` parses a setting that has no row here.
/// The error is a clause that begins with `name`.
pub(crate) fn tidy(
    (name, default): (&str, &str),
    typed: &str,
    outside: impl FnOnce(&str) -> Result<String, String>,
) -> Result<String, String> {
    let typed = turned_off(name, default, typed).unwrap_or(typed);
    let typed = if keyword(typed) == NONE { NONE } else { trim(typed) };
    if typed.is_empty() || !is_secret(name) && typed.contains(char::is_control) {
        return Err(format!("{name} needs a value on one line; to turn it off, give {NONE}"));
    }
    let mut rules = Rules::default();
    let checked = rules.set(name, typed).and_then(|()| RoomAge::must_agree(&rules.retain_rooms));
    let text = checked.and_then(|()| rules.text(name).map_or_else(|| outside(typed), Ok));
    text.map_err(|problem| format!("{name} {typed:?}: {problem}"))
}
