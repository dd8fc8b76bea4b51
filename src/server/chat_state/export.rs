//! Everything that the state has about one account, for its owner.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::rooms::members::Rank;
use super::store::MessageStore;
use super::{Account, ReplicatedStorage};
use crate::domain::Index;
use crate::domain::ids::partner;
use crate::protocol::content::{Cause, Reaction, Rule};
use crate::protocol::stamped_chat::as_shown;
use crate::server::planted::ChatFault;
use crate::storage::backup::NeededFiles;

/// Reads the state for an export.
#[derive(Clone, Copy)]
pub(crate) struct Exporter<'a> {
    pub(crate) state: &'a ReplicatedStorage,
    /// If an earlier account is meant, and not the present one with its name: the indexes between which it existed.
    pub(crate) former: Option<(Index, Index)>,
}

impl Exporter<'_> {
    /// Passes `write` one JSON object for the account `name`, for its notes, for each of its sessions, for each room in which it has
    /// rights or restrictions, for each message that it has sent, or received in private, for each of its reactions and for each of its
    /// files. Leaves out the hash of the password, and what other owners of the name have written.
    ///
    /// If the account was removed, only its messages, reactions and files are left. If no account with this name is known, it passes all
    /// under the name, and returns false if that has no message either.
    pub(crate) fn export(self, name: &str, mut write: impl FnMut(Value)) -> bool {
        let Some((since, until)) = self.tenure_of(name) else {
            return false;
        };
        match self.state.account(name).filter(|_| self.former.is_none()) {
            Some(account) => self.export_account(name, account, &mut write),
            None => write(json!({ "former_account": { "name": name } })),
        }
        for room_id in self.state.rooms() {
            let is_partner = partner(room_id, name).is_some() || ChatFault::OpenExport.is_planted();
            self.state.messages.visit_messages(room_id, since, |msg| {
                if msg.seq < Some(until) && (is_partner || msg.sender_id == name) {
                    write(json!({ "message": as_shown(&msg) }));
                    let read = || self.state.messages.details(room_id, msg.seq.unwrap_or_default());
                    let details = self.state.messages.cache().patiently(read).unwrap_or_default();
                    if let Some(card) = details.extras.link_preview {
                        write(json!({ "link_preview": { "room_id": room_id, "seq": msg.seq, "card": card } }));
                    }
                    if let Some(panel) = details.extras.panel {
                        write(json!({ "controls": { "room_id": room_id, "seq": msg.seq, "panel": panel } }));
                    }
                }
            });
            self.export_reactions(name, room_id, (since, until), &mut write);
        }
        self.export_files(name, &mut write);
        let records = self.state.trail.records(until, usize::MAX, |it| {
            it.index >= since && (it.by == name || it.user == name)
        });
        records.iter().rev().for_each(|it| write(json!({ "audit": it })));
        true
    }

    fn tenure_of(self, name: &str) -> Option<(Index, Index)> {
        self.former.or_else(|| self.state.people.tenure_of(&self.state.messages, name))
    }

    fn export_account(self, name: &str, account: &Account, write: &mut impl FnMut(Value)) {
        write(json!({ "account": account.status(name) }));
        let notes = self.state.marks.all_notes().get(name);
        notes.into_iter().for_each(|notes| write(json!({ "notes": notes })));
        if let Some(linked) = &account.linked {
            write(json!({ "subject": linked.subject }));
        }
        if account.factor.is_some() {
            write(json!({ "second_factor": true }));
        }
        account.card.iter().for_each(|card| write(json!({ "profile": card })));
        account.timed_status.iter().for_each(|status| write(json!({ "timed_status": status })));
        for section in self.state.rights().readable_sections(name) {
            write(json!({ "section": section }));
        }
        for (group, _) in self.state.people.groups().iter().filter(|it| it.1.contains(name)) {
            write(json!({ "group": group }));
        }
        if account.is_restricted {
            write(json!({ "restricted": true }));
        }
        if !account.display_name.is_empty() {
            write(json!({ "display_name": account.display_name }));
        }
        for (field, tag) in
            [("language", &account.language), ("browser_language", &account.browser_language)]
        {
            if !tag.is_empty() {
                write(json!({ field: tag }));
            }
        }
        self.state
            .marks
            .by_user()
            .get(name)
            .into_iter()
            .for_each(|it| write(json!({ "rooms": it })));
        account.own_address().into_iter().for_each(|it| write(json!({ "mail": it })));
        self.state.pushes.of(name).for_each(|it| write(json!({ "push_service": it.to.service() })));
        let sessions = self.state.people.sessions().iter().filter(|session| session.user == name);
        for session in sessions.filter(|session| session.login.is_some()) {
            write(json!({ "session": { "id": session.id(), "used_ms": session.used_ms } }));
        }
        for room_id in self.state.rooms.rooms_of(name, Rank::Invited) {
            write(json!({ "invited_to": room_id }));
        }
        let mut rooms = self.state.rooms.rooms_of(name, Rank::Joined);
        rooms.extend(self.state.rooms.all_rules().keys().cloned());
        for room_id in &rooms {
            let names_it = |rule: &&Rule| match rule {
                Rule::Ban(mask) | Rule::BanException(mask) | Rule::InviteException(mask) => {
                    mask == name
                }
                _ => rule.user().is_some_and(|user| **user == *name),
            };
            let own: Vec<&Rule> = self
                .state
                .rules(room_id)
                .into_iter()
                .flat_map(|it| &it.rules)
                .map(|(rule, _)| rule)
                .filter(names_it)
                .collect();
            let moderates = self.state.rights().is_moderator(name, room_id);
            let removed_by = self.state.removal(name, room_id, 0).map(|removal| &removal.by);
            if moderates || removed_by.is_some() || !own.is_empty() {
                write(
                    json!({ "room": { "room_id": room_id, "moderates": moderates, "removed_by": removed_by, "rules": own } }),
                );
            }
        }
    }

    /// The reactions that `name` has made in `room_id` between two indexes, and has not taken back.
    fn export_reactions(
        self,
        name: &str,
        room_id: &str,
        (mut after, until): (Index, Index),
        write: &mut impl FnMut(Value),
    ) {
        let messages = &self.state.messages;
        let details_at =
            |seq| messages.cache().patiently(|| messages.details(room_id, seq)).unwrap_or_default();
        let named = |reactions: Vec<Reaction>| {
            let named =
                reactions.into_iter().filter(|reaction| reaction.by.iter().any(|by| by == name));
            named.map(|reaction| reaction.emoji)
        };
        // A message lists its reactions only by name. The last note of each shows which owner of the name has made it.
        let mut made = BTreeMap::<Index, BTreeSet<String>>::new();
        while let Ok(Some((rows, last))) =
            messages.cache().patiently(|| messages.next_reactions(room_id, name, after))
        {
            for row in rows {
                let (details, own) = (details_at(row.seq()), made.entry(row.about()).or_default());
                match details.cause {
                    Some(Cause::React { emoji, .. }) if row.seq() < until => _ = own.insert(emoji),
                    Some(Cause::React { emoji, .. }) => _ = own.remove(&emoji),
                    // A message from an import or from another site can have reactions without notes.
                    None if row.seq() < until => own.extend(named(details.reactions)),
                    _ => {}
                }
            }
            after = last;
        }
        for (seq, own) in made {
            for emoji in named(details_at(seq).reactions).filter(|emoji| own.contains(emoji)) {
                write(json!({ "reaction": { "room_id": room_id, "seq": seq, "emoji": emoji } }));
            }
        }
    }

    fn export_files(self, name: &str, write: &mut impl FnMut(Value)) {
        for ((number, hash), message) in self.files_of(name) {
            let shared = match &message {
                Some((room_id, index)) => {
                    let read = || self.state.messages.details(room_id, *index);
                    let details = self.state.messages.cache().patiently(read).unwrap_or_default();
                    details.files.into_iter().find(|it| it.file == number)
                }
                None => self
                    .state
                    .files
                    .upload_of(&self.state.people, name, number)
                    .map(|it| it.shared.clone()),
            };
            // A preview has no details of its own.
            let size = self.state.files.file(number).map(|it| it.size);
            let mut file = shared.map_or(json!({ "file": number, "size": size }), |it| json!(it));
            file["stored_as"] = format!("{number}-{hash}").into();
            if let Some((room_id, index)) = message {
                (file["room_id"], file["seq"]) = (room_id.into(), index.into());
            }
            write(json!({ "file": file }));
        }
    }

    /// The files that the account `name` has uploaded, or received in private.
    pub(crate) fn files_of(self, name: &str) -> NeededFiles {
        let (since, until) = self.tenure_of(name).unwrap_or_default();
        let mut files = self.state.files.needed_files();
        files.retain(|(number, _), message| match message {
            Some((room_id, index)) if partner(room_id, name).is_some() => {
                (since..until).contains(index)
            }
            _ => {
                (since..until).contains(number)
                    && self.state.files.file(*number).is_some_and(|file| file.payer == name)
            }
        });
        files
    }
}
