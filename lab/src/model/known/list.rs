//! The faults that the servers are known to have. `stories/NAME.json` is a short history that shows the fault.

use super::Known;
use crate::model::chat::Chat;
use crate::model::chat::deed::Deed;
use crate::model::story::Event;

macro_rules! known {
    ($name:literal, $kind:literal, $follows:expr) => {
        Known {
            name: $name,
            kind: $kind,
            json: include_str!(concat!("stories/", $name, ".json")),
            follows: $follows,
        }
    };
}

pub(crate) const KNOWN: &[Known] = &[
    // ---- Sites
    // An orderly removal abandons what only that site stores.
    known!("sites_remove_loses_private_rooms", "history shows too little", |it| {
        matches!(it.event, Some(Event::RemoveSite(site, _)) if it.situation.has_more_alone(*site, &Chat::default()))
    }),
    // A site on older disks uses its numbers again, and the home takes new messages for repeats.
    known!("sites_older_folder_false_ack", "early acknowledgement", |it| {
        matches!(it.event, Some(Event::RollBack(_)))
    }),
    // A removal that has waited is refused if anything else has changed in its room or account.
    known!("sites_late_removals_dropped", "Uninvite is refused", |it| {
        let Some(deed) = it.deed.filter(|deed| deed.takes_a_right() && !it.situation.is_whole())
        else {
            return false;
        };
        let of_room = it.chat.rooms.get(it.place()).map(|room| room.home);
        let home = of_room.or(deed.whom().map(|whom| it.chat.people[whom].home));
        home != Some(it.chat.people[it.who].home)
    }),
    // A resumed site goes on without those that it cannot reach, and never gets what only they have.
    known!("sites_resume_in_cut_diverges", "history shows too little", |it| {
        matches!(it.event, Some(Event::Resume(_))) && it.situation.cut.is_some()
    }),
    // An invitation to a public room waits for the invited person's site, and the room becomes private meanwhile.
    known!("sites_late_invitation_lost", "directory shows too little", |it| {
        matches!(it.deed, Some(Deed::Invite(room, _)) if !it.chat.is_private(room))
            && !it.situation.is_whole()
    }),
    // A kick that reaches a site late ends a membership that has begun after it.
    known!("sites_late_kick_hides_member", "roster is wrong", |it| {
        matches!(it.deed, Some(Deed::Kick(room, _)) if !it.chat.is_private(room))
            && !it.situation.is_whole()
    }),
];
