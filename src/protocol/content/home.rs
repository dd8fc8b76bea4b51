//! Contents about what people make their own: pins and marks, their profiles, and their team.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::bots::{BotCommand, BotCommands};
use super::is_zero;
use super::personal::{Section, SectionChange};
use super::quiet::{QuietHours, QuietWeek};
use crate::domain::emoji::LOGO;
use crate::domain::{Index, TokenId, UserId};

/// The longest name of a team.
pub(crate) const TEAM_BYTES_MAX: usize = 100;

/// The user names in each named group.
pub(crate) type Groups = BTreeMap<String, BTreeSet<UserId>>;

/// PIN.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Pin {
    pub(crate) index: Index,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) remove: bool,
}

/// MARK.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[expect(clippy::struct_field_names, reason = "the name on the wire")]
pub(crate) struct Mark {
    pub(crate) mark: Marking,
    /// The message. A favourite has none.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) index: Index,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) remove: bool,
}

/// What a [`Mark`] says. Only its account sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Marking {
    Saved,
    /// The room is unread from this message on, until the account reads it or writes there.
    Unread,
    /// The account is told of the replies in the thread of this message.
    Followed,
    Favourite,
}

/// What an account shows of itself, besides its names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Card {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) status: String,
    /// When the status ends, in milliseconds since 1970. Only a card on its way to a client has this field.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) status_until: u64,
    /// The number of a file, or 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) photo: Index,
    /// It gets no notifications before this time, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) quiet_until: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quiet_hours: Option<QuietHours>,
    /// In place of `quiet_hours`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quiet_week: Option<Box<QuietWeek>>,
}

/// PROFILE: the parts of a [`Card`] that change, and the languages and sections, which only the account itself sees.
/// An empty text, 0, and hours that end as they begin remove a part.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct CardChange {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) status: Option<String>,
    /// How long this `status` lasts. With 0 it has no end.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) status_lasts_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) photo: Option<Index>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quiet_until: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quiet_hours: Option<QuietHours>,
    /// Each kind of quiet hours replaces the other one. This kind needs the rules of version 0.9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quiet_week: Option<Box<QuietWeek>>,
    /// The tag of the language that the person has chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) language: Option<String>,
    /// That of the language that the person's browser prefers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) browser_language: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) section: Option<SectionChange>,
}

impl CardChange {}

/// TEAM.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum TeamChange {
    Name {
        name: String,
    },
    /// With the token that has this id, people make accounts for themselves.
    Invite {
        id: TokenId,
        lasts_ms: u64,
        uses: u32,
    },
    Revoke {
        id: TokenId,
    },
    /// Makes an upload the picture of an emoji. The file 0 removes it.
    Emoji {
        name: String,
        file: Index,
    },
    /// Makes an upload the team's logo. The file 0 removes it. The log has this request as an emoji with the name [`LOGO`].
    Logo {
        file: Index,
    },
    /// Sets whom `@name` mentions. Without members the group ends.
    Group {
        name: String,
        members: BTreeSet<UserId>,
    },
    /// The address to which a call appends a random name. An empty one ends calls.
    Meeting {
        url: String,
    },
    /// The language of mails and notifications at this site, for accounts that have none. An empty tag removes it.
    Language {
        language: String,
    },
    /// Whether the servers of this site fetch and store previews of links.
    LinkPreviews {
        enabled: bool,
    },
    /// Gives a slash command to a bot of this site. An empty `bot` removes the command.
    Command {
        name: String,
        #[serde(flatten)]
        command: BotCommand,
    },
}

impl TeamChange {
    /// Whether version 0.4 cannot read it.
    pub(crate) fn needs_migration(&self) -> bool {
        matches!(self, Self::Emoji { .. } | Self::Group { .. } | Self::Meeting { .. })
    }

    /// Whether version 0.7 cannot read it.
    pub(crate) fn needs_rules_0_8(&self) -> bool {
        matches!(self, Self::Emoji { name, .. } if name == LOGO)
            || matches!(self, Self::Logo { .. } | Self::Language { .. } | Self::LinkPreviews { .. })
    }

    /// Whether it concerns everybody, at all sites.
    pub(crate) fn is_for_all(&self) -> bool {
        !matches!(
            self,
            Self::Invite { .. }
                | Self::Revoke { .. }
                | Self::Language { .. }
                | Self::LinkPreviews { .. }
                | Self::Command { .. }
        )
    }
}

/// An invitation for many.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct OpenInvitation {
    /// In milliseconds of log time.
    pub(crate) expires_ms: u64,
    pub(crate) uses: u32,
    pub(crate) used: u32,
    /// The admin who has made it. Version 0.4 has not noted that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) by: Option<UserId>,
}

/// HOME from a client.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct HomeRequest {
    /// The root of a thread in the room of the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) thread: Option<Index>,
    /// A message in that room, by one of its two numbers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(type = "Partial<Link>"))]
    pub(crate) link: Option<Link>,
    /// Asks for the team's emoji, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) emoji: bool,
}

/// The index of a message at this site, and its stamp, which is the same at all sites. 0 is unknown.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Link {
    pub(crate) index: Index,
    pub(crate) stamp: u64,
}

/// HOME, the answer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub(crate) struct HomeAnswer {
    pub(crate) team: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) team_language: String,
    /// The path of the team's logo, relative to the page.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) logo: String,
    /// The file of each of the team's emoji.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) emoji: BTreeMap<String, Index>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) groups: Groups,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) meeting: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) commands: BotCommands,
    /// Whether the account has never read a message here.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_new: bool,
    pub(crate) card: Card,
    /// The language that the account has chosen, or an empty text. Absent unless all servers can store one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) language: Option<String>,
    /// That of its browser, or an empty text. Absent while the chat does not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) browser_language: Option<String>,
    /// The sections of the account's sidebar, in their order. Absent unless all servers can store them, and the end of a status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) sections: Option<Vec<Section>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) saved: Vec<Index>,
    /// Whether the account follows the thread of the request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) follows: bool,
    /// The message of the request. Absent where a link needs no stamp.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) link: Option<Link>,
    /// For an admin.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) invitations: BTreeMap<TokenId, OpenInvitation>,
    /// For an admin: whether another person has an account, or an invitation for many is open.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_invited: bool,
    /// For an admin: whether anything was imported.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_imported: bool,
    /// Always true. The manual of 0.9 tells clients to check it before they [quote](super::quotation).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_quotations: bool,
    /// For an account: whether previews of links are turned on. Absent unless this server can fetch them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) link_previews: Option<bool>,
    /// Always true. The manual of 0.9 tells clients to check it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_rules_0_9: bool,
    /// For an account: whether visitors without an account can read the public rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_guests: bool,
    /// Whether the upgrade to 0.10 is finished.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_rules_0_10: bool,
    /// For an admin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) upgrade: Option<Box<super::upgrade::UpgradeStatus>>,
}
