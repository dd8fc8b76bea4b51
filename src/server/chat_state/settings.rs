//! SETTINGS: the values that the chat has of its own. Here they are only text, and no entry's effect depends on them.
//! Only the [retentions](super::retention) of moved rooms are more than text.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::audit::Trail;
use super::retention::{Retentions, end_by_setting};
use super::upgrade::RulesVersion::V0_5;
use super::{Denial, Effect, Now};
use crate::domain::content::audit::Act;
use crate::domain::content::settings::{Text, is_secret};
use crate::domain::{ClusterId, Index};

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

pub(crate) type Choices = BTreeMap<String, Choice>;

/// What an operator has chosen for one setting. Between sites the greater one wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Choice {
    /// The time in milliseconds, but greater than that of the choice which it replaces.
    pub(crate) stamp: u64,
    /// `None` if it is left to the machines.
    pub(crate) text: Option<Text>,
    /// The only cluster for which it counts. A restored chat has another id, and so leaves the places of its original alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) of: Option<ClusterId>,
}

/// The rules for logins, in the record of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SiteLogins {
    pub(crate) choices: Choices,
    /// The number of sites that read them. Version 0.4 stores the record without them, so it must be a new one after each upgrade.
    pub(crate) readers: usize,
}

/// SETTINGS as an entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SettingsEntry {
    /// The version with which the change was checked. So neither a late entry nor a copy can undo a later change.
    pub(crate) version: Index,
    pub(crate) choices: Choices,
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
                Some(Text(text)) => {
                    Act::ChangedSetting.with(&[("setting", &name), ("value", &text)])
                }
            };
            trail.note(act);
            if let (Some(Text(value)), None) = (&choice.text, choice.of) {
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
            let choice = Choice { stamp: now.index, text: Some(Text(text.into())), of: None };
            let entry = SettingsEntry { version, choices: [("retain".into(), choice)].into() };
            settings.change(&mut Trail::default(), now, entry)
        };
        let refused = Effect::Refused(Denial::NotAllowed);
        assert_eq!(change(0, "1d"), refused, "before the migration");
        assert_eq!([change(0, "1d"), change(0, "1d")], [Effect::Noted, Effect::Duplicate]);
        assert_eq!([change(2, "9d"), change(0, "1d")], [Effect::Noted, refused]);
        assert_eq!(settings.choices["retain"].text, Some(Text("9d".into())));
    }
}
