//! All acts of the audit trail.
//!
//! An act's key is its name in snake case. Keys and phrases are part of the replicated state, so neither may change.
//! To reword an act for readers, change its sentence in `web/chat/admin/audit_acts.js`.

macro_rules! acts {
    ($($name:ident = $phrase:literal,)*) => {
        /// What a [`Record`](super::Record) says was done.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
        #[cfg_attr(test, derive(strum::EnumIter))]
        #[strum(serialize_all = "snake_case")]
        pub(crate) enum Act {
            $($name,)*
        }

        impl Act {
            /// The English phrase. A record keeps `{user}` and `{room}`, and has a value in place of any other name in braces.
            pub(crate) fn template(self) -> &'static str {
                match self {
                    $(Self::$name => $phrase,)*
                }
            }
        }
    };
}

acts! {
    // Accounts
    AddedAccountAsRestrictedGuest = "added the account {user} as restricted guest",
    AddedAccountAsGuest = "added the account {user} as guest",
    AddedAccountAsMember = "added the account {user} as member",
    AddedAccountAsModerator = "added the account {user} as moderator",
    AddedAccountAsAdmin = "added the account {user} as admin",
    AddedAccountByInvitation = "added the account {user} as member with an invitation link",
    AddedAccountByRegistering = "added the account {user} as member by registering",
    AddedAccountBySigningOn = "added the account {user} as member by signing on",
    ImportedAccountAsModerator = "imported the account {user} as moderator",
    ImportedAccountAsAdmin = "imported the account {user} as admin",
    GaveRoleRestrictedGuest = "gave {user} the role restricted guest",
    GaveRoleGuest = "gave {user} the role guest",
    GaveRoleMember = "gave {user} the role member",
    GaveRoleModerator = "gave {user} the role moderator",
    GaveRoleAdmin = "gave {user} the role admin",
    DisabledAccount = "disabled {user}",
    EnabledAccount = "enabled {user}",
    RemovedAccount = "removed the account {user}",
    ErasedAccount = "removed the account {user} with its messages",
    ErasedFormerAccount = "erased the messages of an earlier {user}",
    ChangedProfile = "changed the profile of {user}",
    ChangedPassword = "changed the password of {user}",
    ChosePasswordWithLink = "chose the password of {user} with a link",
    ResetPassword = "reset the password of {user}",
    AskedForResetLink = "asked for a link to reset the password of {user}",
    InvitedByMail = "invited {user} by mail",
    SetEmailAddress = "set the e-mail address of {user}",
    RemovedEmailAddress = "removed the e-mail address of {user}",
    MadeToken = "made a token for {user}",
    RevokedToken = "revoked a token of {user}",
    RevokedAllTokens = "revoked all tokens of {user}",
    SettledOldTokens = "gave the old tokens of {user} the meaning of {version}",
    SettledAllOldTokens = "gave the old tokens of all remaining accounts the meaning of {version}",
    SetSecondFactor = "set a second factor for {user}",
    RemovedSecondFactor = "removed the second factor of {user}",
    ResetSecondFactor = "reset the second factor of {user}",
    RequiredSecondFactor = "required a second factor of {user}",
    MadeSecondFactorOptional = "made the second factor of {user} optional",
    LinkedIdentityProvider = "linked {user} to the identity provider",
    MadeWebhook = "made a webhook for {user} in {room}",
    // Rooms
    InvitedToRoom = "invited {user} to {room}",
    RemovedFromRoom = "removed {user} from {room}",
    MadeModerator = "made {user} a moderator of {room}",
    MadeOrdinaryMember = "made {user} an ordinary member of {room}",
    LeftWithoutModerator = "left {room} without a moderator, so {user} became one",
    ReadPrivateRoom = "read the private room {room} as an admin",
    MadePublic = "made {room} public",
    MadePrivate = "made {room} private",
    MadeWritable = "made {room} writable",
    MadeReadOnly = "made {room} read-only",
    ArchivedRoom = "archived {room}",
    DeletedRoom = "deleted {room} for good",
    SetPublic = "set {room} to be public",
    SetPrivate = "set {room} to be private",
    SetNotArchived = "set {room} to be not archived",
    SetArchived = "set {room} to be archived",
    SetNoDefaultRoom = "set {room} to be no default room",
    SetDefaultRoom = "set {room} to be a default room",
    LockedTopic = "locked the topic of {room}",
    UnlockedTopic = "unlocked the topic of {room}",
    SetRuleInviteOnly = "set the rule invite-only in {room}",
    RemovedRuleInviteOnly = "removed the rule invite-only in {room}",
    SetRuleModerated = "set the rule moderated in {room}",
    RemovedRuleModerated = "removed the rule moderated in {room}",
    SetRuleSecret = "set the rule secret in {room}",
    RemovedRuleSecret = "removed the rule secret in {room}",
    SetKey = "set a key in {room}",
    RemovedKey = "removed a key in {room}",
    SetLimitUsers = "set a limit of users in {room}",
    RemovedLimitUsers = "removed a limit of users in {room}",
    SetBan = "set a ban of {user} in {room}",
    RemovedBan = "removed a ban of {user} in {room}",
    SetExceptionFromBans = "set an exception from bans for {user} in {room}",
    RemovedExceptionFromBans = "removed an exception from bans for {user} in {room}",
    SetExceptionFromInviteOnly = "set an exception from invite-only for {user} in {room}",
    RemovedExceptionFromInviteOnly = "removed an exception from invite-only for {user} in {room}",
    SetVoice = "set a voice for {user} in {room}",
    RemovedVoice = "removed a voice for {user} in {room}",
    SetInvitation = "set an invitation for {user} in {room}",
    RemovedInvitation = "removed an invitation for {user} in {room}",
    DeletedMessage = "deleted message {number} of {user} in {room}",
    DeletedByRetention = "deleted {count} old message(s) by retention",
    DeletedInRoomByRetention = "deleted {count} old message(s) in {room} by retention",
    // The team
    NamedTeam = "named the team",
    ChangedTeamLanguage = "changed the team's language",
    TurnedPreviewsLinksOn = "turned previews of links on",
    TurnedPreviewsLinksOff = "turned previews of links off",
    ChangedTeamLogo = "changed the team's logo",
    AddedEmoji = "added the emoji {emoji}",
    RemovedEmoji = "removed the emoji {emoji}",
    SetMembersGroup = "set the members of the group {group} ({number})",
    RemovedGroup = "removed the group {group}",
    NamedMeetingService = "named the meeting service {url}",
    RemovedMeetingService = "removed the meeting service",
    GaveCommand = "gave the command {command} to {user}",
    RemovedCommand = "removed the command {command}",
    MadeInvitationForMany = "made an invitation for up to {number}",
    RevokedInvitationForMany = "revoked an invitation for many",
    // Servers and sites
    AddedServer = "added the server {server}",
    RemovedServer = "removed the server {server}",
    MadeServerToken = "made a token for a new server",
    UsedServerToken = "used a token to give the key to the server {server}",
    ChangedSetting = "changed the setting {setting} to {value}",
    ChangedSecretSetting = "changed the setting {setting}",
    UnsetSetting = "unset the setting {setting}",
    StartedOrderingCertificates = "accepted the terms of {url} for the certificates of {domain}",
    TookOverCertificates = "took over the certificates of the chat {chat}",
    AskedNewCertificates = "asked for new certificates",
    StoppedOrderingCertificates = "stopped ordering certificates",
    ConfirmedTime = "confirmed the time after a jump of the clock",
    UsedNewFeature = "upgraded to {version}, and a new feature is now in use: the servers cannot go back to an earlier version",
    LetTrialEnd = "let the trial of {version} end: the servers cannot go back to an earlier version",
    FinishedUpgrade = "finished the upgrade to {version}: the servers cannot go back to an earlier version",
    AcceptedConsequence = "accepted: {consequence}",
    LinkedSite = "linked the site {site}",
    KeptSite = "kept the site {site}",
    BeganRemovingSite = "began to remove the site {site}",
    RemovedSite = "removed the site {site}",
    MovedAccount = "sent {user} to the site {site}",
    MovedRoom = "sent {room} to the site {site}",
    ResumedLinks = "resumed the links after a restore",
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use strum::IntoEnumIterator;

    use super::Act;

    #[test]
    fn the_page_has_the_same_keys_and_phrases() {
        let script = include_str!("../../../../web/chat/admin/audit_acts.js");
        let of_page: BTreeSet<_> = script
            .lines()
            .filter_map(|line| {
                let (key, rest) = line.trim_start().split_once(": [\"")?;
                Some((key, rest.split_once('"')?.0))
            })
            .collect();
        let of_server: BTreeSet<_> = Act::iter().map(|act| (act.into(), act.template())).collect();
        let differing: Vec<_> = of_page.symmetric_difference(&of_server).collect();
        assert!(differing.is_empty(), "only the page or only the server has {differing:#?}");
    }
}
