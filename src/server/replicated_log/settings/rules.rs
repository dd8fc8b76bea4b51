//! The values of the settings that the node itself follows. The [table](super::table) reads and writes them as text.

use std::time::Duration;

use super::mail::MailRules;
use super::table::SETTINGS;
use crate::domain::excluded::Excluded;
use crate::protocol::content::login::Passwords;
use crate::protocol::content::mail::MailSettings;
use crate::protocol::content::settings::Values;
use crate::server::core::Core;
use crate::server::settings::{
    Admission, ClientLimits, ERASE_WITHIN, FILE_BYTES_MAX, FILE_QUOTA, Retain, RoomAge,
};

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Rules {
    pub(crate) takes_guests: bool,
    pub(crate) is_registration_open: bool,
    pub(super) passwords: Passwords,
    pub(crate) retain: Retain,
    pub(crate) retain_rooms: Vec<RoomAge>,
    pub(crate) erase_within: Duration,
    pub(crate) limits: ClientLimits,
    pub(super) file_bytes_max: u64,
    pub(super) file_quota: u64,
    pub(crate) chat_url: Option<String>,
    pub(super) push_contact: Option<String>,
    pub(super) sends_pushes: bool,
    pub(super) previews_except: Excluded,
    mail: MailRules,
}

impl Default for Rules {
    fn default() -> Self {
        Self {
            takes_guests: false,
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

    pub(crate) fn install(self, Core { config, settings, .. }: &mut Core) {
        (config.retain, config.retain_rooms) = (self.retain, self.retain_rooms);
        (config.erase_within, config.limits) = (self.erase_within, self.limits);
        (settings.is_registration_open, settings.passwords) =
            (self.is_registration_open, self.passwords);
        (settings.file_bytes_max, settings.file_quota) = (self.file_bytes_max, self.file_quota);
        (settings.chat_url, settings.push_contact) = (self.chat_url, self.push_contact);
    }

    /// With `values`, except those that this version [ignores](Self::ignored).
    pub(crate) fn with(mut self, values: &Values) -> Self {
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
    pub(crate) fn set(&mut self, name: &str, text: &str) -> Result<(), String> {
        match SETTINGS.iter().find(|setting| setting.name == name) {
            Some(setting) => (setting.set)(self, text),
            None => self.mail.set(name, text),
        }
    }

    /// The name and the text of each. Equal values have equal texts.
    pub(crate) fn texts(&self) -> Vec<(&'static str, String)> {
        let of_table = SETTINGS.iter().map(|setting| (setting.name, (setting.text)(self)));
        of_table.chain(self.mail.texts()).collect()
    }

    pub(super) fn mail(self) -> Result<Option<MailSettings>, String> {
        self.mail.complete(self.chat_url)
    }

    pub(crate) fn text(&self, name: &str) -> Option<String> {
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
        let typed = "https://Chat.example.org|ops@example.org|Yes|OPEN|with-code|720h|b=1w, #A=24h,z=Forever|2 days|1,000|7|8|9%|1.5GB|0|1024MiB|No|Corp.example, 2a00::1/32";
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
