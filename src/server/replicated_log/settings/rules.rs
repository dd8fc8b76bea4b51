//! The settings that the node itself follows, as values and as text. Those of its threads are [outside](crate::server::settings::Outside).

use std::time::Duration;

use super::mail::MailRules;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::content::login::Passwords;
use crate::domain::content::mail::MailSettings;
use crate::domain::content::settings::{NONE, Values};
use crate::domain::excluded::Excluded;
use crate::domain::input::address::{contact, web_url};
use crate::domain::input::{count, keyword, size, trim, yes_or_no};
use crate::server::core::Core;
use crate::server::settings::{
    Admission, ClientLimits, ERASE_WITHIN, FILE_BYTES_MAX, FILE_QUOTA, Retain, RoomAge, parse_age,
};

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Rules {
    pub(super) takes_guests: bool,
    is_registration_open: bool,
    pub(super) passwords: Passwords,
    pub(crate) retain: Retain,
    pub(crate) retain_rooms: Vec<RoomAge>,
    erase_within: Duration,
    limits: ClientLimits,
    file_bytes_max: u64,
    file_quota: u64,
    chat_url: Option<String>,
    push_contact: Option<String>,
    sends_pushes: bool,
    pub(super) previews_except: Excluded,
    mail: MailRules,
}

impl Default for Rules {
    fn default() -> Self {
        Self {
            takes_guests: true,
            is_registration_open: false,
            passwords: Passwords::Yes,
            retain: Retain::Everything,
            retain_rooms: Vec::new(),
            erase_within: ERASE_WITHIN,
            limits: ClientLimits::default(),
            file_bytes_max: FILE_BYTES_MAX,
            file_quota: FILE_QUOTA,
            chat_url: None,
            push_contact: None,
            sends_pushes: true,
            previews_except: Excluded::default(),
            mail: MailRules::default(),
        }
    }
}

fn at_least<T: TryFrom<u64>>(least: u64, number: u64) -> Result<T, String> {
    let fitting = T::try_from(number).ok().filter(|_| (least..=NUMBER_MAX).contains(&number));
    fitting.ok_or_else(|| format!("is too {}", if number < least { "small" } else { "large" }))
}

impl Rules {
    /// Those that `core` follows now. Only its rule for guests is always that of the machine, which other servers are told.
    pub(super) fn of(Core { config, settings, .. }: &Core) -> Self {
        Self {
            takes_guests: config.admission == Admission::Everyone,
            is_registration_open: settings.is_registration_open,
            passwords: settings.passwords,
            retain: config.retain,
            retain_rooms: config.retain_rooms.clone(),
            erase_within: config.erase_within,
            limits: config.limits,
            file_bytes_max: settings.file_bytes_max,
            file_quota: settings.file_quota,
            chat_url: settings.chat_url.clone(),
            push_contact: settings.push_contact.clone(),
            sends_pushes: true,
            previews_except: Excluded::default(),
            mail: MailRules::default(),
        }
    }

    pub(super) fn install(self, Core { config, settings, .. }: &mut Core) {
        (config.retain, config.retain_rooms) = (self.retain, self.retain_rooms);
        (config.erase_within, config.limits) = (self.erase_within, self.limits);
        (settings.is_registration_open, settings.passwords) =
            (self.is_registration_open, self.passwords);
        (settings.file_bytes_max, settings.file_quota) = (self.file_bytes_max, self.file_quota);
        (settings.chat_url, settings.push_contact) = (self.chat_url, self.push_contact);
    }

    /// With `values`, except those that this version [ignores](Self::ignored).
    pub(super) fn with(mut self, values: &Values) -> Self {
        values.iter().for_each(|(name, text)| _ = self.set(name, &text.0));
        self
    }

    /// A sentence for each of `values` that an earlier version has accepted, and this one does not. None quotes the value.
    pub(super) fn ignored(values: &Values) -> impl Iterator<Item = String> {
        let refused =
            values.iter().filter(|(name, text)| Self::default().set(name, &text.0).is_err());
        refused.map(|(name, _)| {
            format!("the stored {name} is not valid in this version, and is ignored")
        })
    }

    /// Ignores a `name` that is none of these. The error continues a sentence that begins with `text`.
    pub(super) fn set(&mut self, name: &str, text: &str) -> Result<(), String> {
        let (limits, given) = (&mut self.limits, Some(text).filter(|it| *it != NONE));
        match name {
            "chat-url" => self.chat_url = given.map(web_url).transpose()?,
            "push-contact" => self.push_contact = given.map(contact).transpose()?,
            "push" => self.sends_pushes = yes_or_no(text)?,
            "previews-except" => self.previews_except = given.unwrap_or_default().parse()?,
            "guests" => self.takes_guests = yes_or_no(text)?,
            "registration" => match &*keyword(text) {
                how @ ("open" | "closed") => self.is_registration_open = how == "open",
                _ => return Err("is neither open nor closed".into()),
            },
            "passwords" => {
                let word = yes_or_no(text)
                    .map_or_else(|_| keyword(text), |yes| if yes { "yes" } else { "no" }.into());
                self.passwords = word.parse().or(Err("is none of: yes, no, with-code"))?;
            }
            "retain" => self.retain = text.parse()?,
            "retain-room" => {
                let items = given.unwrap_or_default().split(',').filter(|it| !trim(it).is_empty());
                self.retain_rooms = items.map(str::parse).collect::<Result<_, _>>()?;
            }
            "erase-within" => self.erase_within = parse_age(text)?,
            "accounts-max" => limits.accounts_max = at_least(0, count(text)?)?,
            "rooms-max" => limits.rooms_max = at_least(1, count(text)?)?,
            "rooms-per-user" => limits.rooms_per_user = at_least(1, count(text)?)?,
            "request-share" => {
                limits.request_share = at_least(1, count(text.trim_end_matches('%'))?)?;
            }
            "bytes-per-day" => limits.bytes_per_day = at_least(1, size(text)?)?,
            "file-bytes-max" => self.file_bytes_max = at_least(0, size(text)?)?,
            "file-quota" => self.file_quota = at_least(0, size(text)?)?,
            _ => self.mail.set(name, text)?,
        }
        Ok(())
    }

    /// The name and the text of each. Equal values have equal texts.
    pub(crate) fn texts(&self) -> Vec<(&'static str, String)> {
        let (bytes, age) = (|it| Retain::Bytes(it).to_string(), |it| Retain::Age(it).to_string());
        let or_none = |text: Option<String>| text.unwrap_or_else(|| NONE.into());
        let mut rooms: Vec<_> = self.retain_rooms.iter().map(RoomAge::text).collect();
        rooms.sort();
        [
            ("chat-url", or_none(self.chat_url.clone())),
            ("push-contact", or_none(self.push_contact.clone())),
            ("guests", if self.takes_guests { "yes" } else { "no" }.into()),
            ("registration", if self.is_registration_open { "open" } else { "closed" }.into()),
            ("passwords", self.passwords.to_string()),
            ("retain", self.retain.to_string()),
            ("retain-room", or_none((!rooms.is_empty()).then(|| rooms.join(",")))),
            ("erase-within", age(self.erase_within)),
            ("accounts-max", self.limits.accounts_max.to_string()),
            ("rooms-max", self.limits.rooms_max.to_string()),
            ("rooms-per-user", self.limits.rooms_per_user.to_string()),
            ("request-share", self.limits.request_share.to_string()),
            ("bytes-per-day", bytes(self.limits.bytes_per_day)),
            ("file-bytes-max", bytes(self.file_bytes_max)),
            ("file-quota", bytes(self.file_quota)),
            ("push", if self.sends_pushes { "yes" } else { "no" }.into()),
            (
                "previews-except",
                or_none(
                    (!self.previews_except.is_empty()).then(|| self.previews_except.to_string()),
                ),
            ),
        ]
        .into_iter()
        .chain(self.mail.texts())
        .collect()
    }

    pub(super) fn mail(self) -> Result<Option<MailSettings>, String> {
        self.mail.complete(self.chat_url)
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        self.texts().into_iter().find(|it| it.0 == name).map(|it| it.1)
    }

    /// The age at which the messages of `room_id` go.
    pub(crate) fn age_in(&self, room_id: &str) -> Option<Duration> {
        let of_all = if let Retain::Age(age) = self.retain { Some(age) } else { None };
        // A list that an earlier version has stored may name a room twice.
        let of_room = self.retain_rooms.iter().filter(|named| *named.room_id == *room_id);
        of_room.map(|named| named.age).max().or(of_all)
    }

    /// The rooms whose messages `retain` could delete before their own age.
    fn longer_rooms(&self) -> impl Iterator<Item = &RoomAge> {
        self.retain_rooms.iter().filter(|named| match self.retain {
            Retain::Everything => false,
            Retain::Bytes(_) => true,
            Retain::Age(age) => named.age > age,
        })
    }

    /// The [longer rooms](Self::longer_rooms), and those that are kept for ever, whatever `retain` becomes.
    pub(super) fn protected_rooms(&self) -> impl Iterator<Item = &RoomAge> {
        self.retain_rooms.iter().filter(|named| named.is_forever() || self.spares(&named.room_id))
    }

    /// The rooms that `retain` leaves alone.
    pub(crate) fn spared_rooms(&self) -> impl Iterator<Item = &str> {
        self.longer_rooms().map(|named| &*named.room_id)
    }

    pub(crate) fn spares(&self, room_id: &str) -> bool {
        self.spared_rooms().any(|spared| spared == room_id)
    }

    /// For the fuzzer: whatever a setting accepts is stored as a text that means the same.
    #[cfg(any(test, fuzzing))]
    pub(crate) fn play(typed: &str) {
        for (name, _) in Self::default().texts() {
            let (mut first, mut second) = (Self::default(), Self::default());
            if first.set(name, typed).is_ok() {
                assert_eq!(
                    second.set(name, &first.text(name).unwrap_or_default()),
                    Ok(()),
                    "{name}"
                );
                assert_eq!(first.texts(), second.texts());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_rule_can_be_set_and_is_stored_in_one_spelling() {
        let typed = "https://Chat.example.org|ops@example.org|No|OPEN|with-code|720h|b=1w, #A=24h,z=Forever|2 days|1,000|7|8|9%|1.5GB|0|1024MiB|No|Corp.example, 2a00::1/32";
        let (mut rules, defaults) = (Rules::default(), Rules::default().texts());
        for ((name, default), text) in defaults.into_iter().zip(typed.split('|')) {
            rules.set(name, text).unwrap();
            assert_ne!(rules.text(name).unwrap(), default);
            assert!(rules.set(name, "?").is_err(), "{name}");
            [text, &default].into_iter().for_each(Rules::play);
        }
        assert_eq!(rules.text("retain-room").unwrap(), "a=1d,b=7d,z=forever");
        assert_eq!(["b", "c"].map(|it| rules.age_in(it).unwrap().as_secs() / 86_400), [7, 30]);
        assert_eq!(rules.age_in("z"), Some(Duration::MAX));
        rules.set("retain-room", "twice=1d,twice=forever").unwrap();
        assert_eq!(rules.age_in("twice"), Some(Duration::MAX));
    }
}
