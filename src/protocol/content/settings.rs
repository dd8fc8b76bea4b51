//! SETTINGS: what is equal on all servers of a chat. A setting has the name of its flag, and its value is the flag's text.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::domain::{ClusterId, Index, NodeId, SecretText};

/// The value that turns a setting off, whatever a machine has.
pub(crate) const NONE: &str = "none";
/// What an operator may type for it.
pub(crate) const WORDS_FOR_NONE: [&str; 4] = [NONE, "off", "no", "false"];
/// The settings that name a place outside the data folder.
pub(crate) const PLACES: [&str; 2] = ["files-at", "backup-to"];
/// The setting that turns push notifications on and off.
pub(crate) const PUSH: &str = "push";
/// The settings that delete messages.
pub(crate) const RETENTION: [&str; 2] = ["retain", "retain-room"];

/// Whether the flag `name` names a file with a secret. The value of the setting is the text of that file.
pub(crate) fn is_secret(name: &str) -> bool {
    ["oidc-secret-file", "s3-credentials", "smtp-password-file"].contains(&name)
}

/// Whether a value counts only for the chat that has set it, and waits in a restored one.
pub(crate) fn is_of_one_chat(name: &str) -> bool {
    PLACES.contains(&name) || ["smtp-server", PUSH].contains(&name)
}

pub(crate) fn is_of_provider(name: &str) -> bool {
    name.starts_with("oidc-")
}

/// Whether `name` is a rule for logins. These hold at all sites.
pub(crate) fn is_of_logins(name: &str) -> bool {
    is_of_provider(name) || ["guests", "registration", "passwords"].contains(&name)
}

pub(crate) fn is_of_stores(name: &str) -> bool {
    ["files-at", "file-cache", "s3-", "backup-"].iter().any(|it| name.starts_with(it))
}

/// Whether `name` is a flag of `init` that concerns the whole chat, and not only one machine.
pub(crate) fn is_chat_wide_flag(name: &str) -> bool {
    name == "chat-url" || is_of_stores(name)
}

pub(crate) type Values = BTreeMap<String, SecretText>;

/// Those of `values` whose names are `wanted`.
pub(crate) fn part_of(values: &Values, wanted: fn(&str) -> bool) -> Values {
    values.iter().filter(|it| wanted(it.0)).map(|(name, it)| (name.clone(), it.clone())).collect()
}

/// An operator's request. Without `values` it only asks for the [`Report`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SettingsRequest {
    /// `None` leaves a setting to the machines again.
    pub(crate) values: BTreeMap<String, Option<SecretText>>,
    /// Whether the change is only checked.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) check: bool,
    /// Random. A repeat with the same one asks for the result of a slow check.
    #[serde(skip_serializing_if = "super::is_zero")]
    pub(crate) attempt: u64,
    /// For a check: the room from which on messages are counted. Without it none are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) count_from: Option<String>,
    /// The change is refused if the settings no longer have this version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<Index>,
    /// After a restore: the values are those of this former chat, and wait for the operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) of: Option<ClusterId>,
    /// For a check: the chat whose backups are listed in [`Checked::backups_ms`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) backups_of: Option<ClusterId>,
}

/// The answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum SettingsAnswer {
    /// The server is trying a place or the provider.
    Working,
    Checked(Checked),
    Report(Report),
}

/// What a change would do.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Checked {
    pub(crate) version: Index,
    /// The settings that would have another value on this server.
    pub(crate) changes: Vec<String>,
    /// What the operator should confirm, as sentences.
    pub(crate) doubts: Vec<String>,
    /// What the operator should know, as sentences.
    pub(crate) notes: Vec<String>,
    /// When each backup of [that chat](SettingsRequest::backups_of) began, in milliseconds since 1970.
    pub(crate) backups_ms: Vec<u64>,
    /// By those times: the index of each backup's last change, and that of its last entry.
    pub(crate) backup_ends: BTreeMap<String, (Index, Index)>,
    /// The number of messages that would be deleted, in the rooms before `count_from`.
    pub(crate) deletes: u64,
    pub(crate) count_from: Option<String>,
}

/// The settings as one server uses them. It has no secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Report {
    /// The index of the last change.
    pub(crate) version: Index,
    pub(crate) rows: Vec<Row>,
    /// Whether its threads still use earlier values.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_switching: bool,
    /// Why it cannot use some of the values.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) faults: Vec<String>,
    /// The voters whose retention it has to know before it deletes messages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) unheard: Vec<NodeId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) mail: Option<Box<super::mail::MailStatus>>,
    /// Whether the chat had a `backup-to`, and now has no backups, or after a restore only local ones, although nobody has chosen that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_lost_backups: bool,
    /// The number of rooms and conversations that keep the retention of another site.
    #[serde(skip_serializing_if = "super::is_zero")]
    pub(crate) moved_retentions: u64,
}

impl Report {
    /// The settings that are disabled since this chat was restored from `original`.
    pub(crate) fn inherited_from(
        &self,
        original: ClusterId,
    ) -> BTreeMap<String, Option<SecretText>> {
        let rows = self.rows.iter().filter(|row| is_of_one_chat(&row.name));
        rows.filter_map(|row| {
            let (value, _) = row.waits.clone().filter(|(_, chat)| *chat == original)?;
            Some((row.name.clone(), Some(SecretText(value))))
        })
        .collect()
    }

    /// The backup location, unless that is off, or only the machine's local folder.
    pub(crate) fn chosen_backup_place(&self) -> Option<&str> {
        self.value("backup-to").filter(|_| !self.rows.iter().any(Row::is_local_backup))
    }

    /// The value of the setting `name`, unless that is off or has the same default on all machines.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        let row = self.rows.iter().find(|row| row.name == name && row.is_chosen())?;
        Some(&*row.value).filter(|value| ![NONE, "everything"].contains(value))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) name: String,
    pub(crate) value: String,
    pub(crate) source: Source,
    /// The machine's own value, if the chat's replaces it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) overrides: Option<String>,
    /// Why this value is not in force, or only in part: a clause that names another setting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) overruled: Option<String>,
    /// The value that the chat had before it was restored, and its id then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) waits: Option<(String, ClusterId)>,
}

impl Row {
    /// Whether this is `backup-to`, and the machine's `--local-backups` takes its place.
    pub(crate) fn is_local_backup(&self) -> bool {
        self.name == "backup-to" && self.source == Source::Default && self.value != NONE
    }

    pub(crate) fn is_chosen(&self) -> bool {
        self.source != Source::Default || self.is_local_backup()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Source {
    Chat,
    /// A flag, a variable or a settings file.
    Machine,
    Default,
}
