//! SETTINGS: the values that the chat has of its own. Here they are only text, and no entry's effect depends on them.
//! Only the [retentions](super::retention) of moved rooms are more than text.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::audit::Trail;
use super::retention::{Retentions, end_by_setting};
use super::upgrade::RulesVersion::V0_5;
use super::{Denial, Effect, Now};
use crate::domain::Index;
use crate::domain::SecretText;
use crate::protocol::content::audit::Act;
use crate::protocol::content::settings::is_secret;
pub(crate) use crate::protocol::entry::settings::{Choice, Choices, SettingsEntry, SiteLogins};

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ChatSettings {
    /// The index of the last change.
    version: Index,
    choices: Choices,
    /// Only under the rules of version 0.6.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) retentions: Retentions,
}

impl ChatSettings {
    pub(super) fn is_empty(&self) -> bool {
        self.version == 0 && self.retentions.is_empty()
    }

    pub(crate) fn version(&self) -> Index {
        self.version
    }

    pub(crate) fn choices(&self) -> &Choices {
        &self.choices
    }

    /// Applies a SETTINGS.
    pub(super) fn change(&mut self, trail: &mut Trail, now: Now, entry: SettingsEntry) -> Effect {
        let SettingsEntry { version, choices } = entry;
        if !now.has_rules(V0_5) {
            return Effect::Refused(Denial::NotAllowed);
        }
        if version != self.version {
            let is_made = choices.iter().all(|(name, new)| {
                self.choices.get(name).is_some_and(|it| (&it.text, it.of) == (&new.text, new.of))
            });
            return if is_made { Effect::Duplicate } else { Effect::Refused(Denial::NotAllowed) };
        }
        for (name, choice) in choices {
            let act = match &choice.text {
                None => Act::UnsetSetting.with(&[("setting", &name)]),
                Some(_) if is_secret(&name) => {
                    Act::ChangedSecretSetting.with(&[("setting", &name)])
                }
                Some(SecretText(text)) => {
                    Act::ChangedSetting.with(&[("setting", &name), ("value", &text)])
                }
            };
            trail.note(act);
            if let (Some(SecretText(value)), None) = (&choice.text, choice.of) {
                end_by_setting(&mut self.retentions, &name, value);
            }
            self.choices.insert(name, choice);
        }
        self.version = now.index;
        Effect::Noted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_change_undoes_nothing_and_a_repeat_succeeds() {
        let (mut settings, mut now) = (ChatSettings::default(), Now::default());
        let mut change = |version, text: &str| {
            (now.rules, now.index) = (if now.index > 0 { V0_5 } else { now.rules }, now.index + 1);
            let choice = Choice { stamp: now.index, text: Some(SecretText(text.into())), of: None };
            let entry = SettingsEntry { version, choices: [("retain".into(), choice)].into() };
            settings.change(&mut Trail::default(), now, entry)
        };
        let refused = Effect::Refused(Denial::NotAllowed);
        assert_eq!(change(0, "1d"), refused, "before the migration");
        assert_eq!([change(0, "1d"), change(0, "1d")], [Effect::Noted, Effect::Duplicate]);
        assert_eq!([change(2, "9d"), change(0, "1d")], [Effect::Noted, refused]);
        assert_eq!(settings.choices["retain"].text, Some(SecretText("9d".into())));
    }
}
