//! What a page does in a [company](super::super::company): it has a history, sets a status, and asks about the people who have changed.

use roundtable::domain::ids::conversation;
use serde_json::{Value, json};

use super::{EVERYBODY, Ledger, MEMBERS, Page, position, put, user_of};

/// A person begins this many conversations, and is the partner in as many others.
const BEGUN: usize = 5;
/// The earlier messages in each conversation, and those of each person in rooms.
const EARLIER: usize = 2;

impl Page {
    /// The colleague `distance` places further on in the person's department.
    fn colleague(&self, distance: usize) -> String {
        user_of(self.number / MEMBERS * MEMBERS + (self.number + distance) % MEMBERS)
    }

    /// The names in the first page of the open room's members.
    fn listed_members(&self) -> impl Iterator<Item = String> + use<> {
        let first = if self.open_room() == EVERYBODY { 0 } else { self.number / MEMBERS * MEMBERS };
        (first..first + MEMBERS).map(user_of)
    }

    /// Those, the own name, and the partners of the conversations.
    pub(super) fn known_names(&self) -> Vec<String> {
        let near = if self.has_history { BEGUN } else { 0 };
        let partners = (MEMBERS - near..=MEMBERS + near).map(|distance| self.colleague(distance));
        let mut names: Vec<_> = self.listed_members().chain(partners).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    pub(in super::super) fn write_history(&mut self, ledger: &mut Ledger) {
        self.has_history = true;
        let mut places: Vec<String> = (1..=BEGUN)
            .map(|distance| conversation(&self.user, &self.colleague(distance)))
            .map(String::from)
            .collect();
        places.push(self.rooms[self.number % EVERYBODY].clone());
        for (number, room) in places.iter().cycle().take(EARLIER * places.len()).enumerate() {
            let (id, text) = (format!("p{}-{number}", self.number), format!("{number:x<100}"));
            put(
                &format!(
                    r#"{{"message_id":"{id}","type":"CHAT","room_id":"{room}","content":"{text}"}}"#
                ),
                &mut self.out,
            );
            ledger.unanswered_history += 1;
        }
    }

    /// A message of the history has arrived. The page does not ask for it again after a move.
    pub(super) fn pass_history(&mut self, body: &[u8]) {
        let index = position(body);
        self.session.position = self.session.position.map(|known| known.max(index));
        if let Some((_, after)) = &mut self.session.began {
            *after = index.max(*after);
        }
    }

    pub(in super::super) fn set_status(&mut self, now: u64, _: &mut Ledger) {
        self.ask('x', "PROFILE", None, &json!({"status": format!("back at {now}")}).to_string());
    }

    /// Answers the notice PEOPLE, which is rare enough to be parsed.
    pub(super) fn ask_about_changes(&mut self, body: &[u8]) {
        let notice: Value = serde_json::from_slice(body).unwrap_or_default();
        let changed = serde_json::from_value::<Vec<String>>(notice["content"]["changed"].clone());
        let others = changed.ok().filter(|names| !names.contains(&self.user));
        if others.is_none() {
            self.ask('x', "ACCOUNT", None, r#"{"kind":"own"}"#);
        }
        if others
            .as_ref()
            .is_none_or(|names| self.listed_members().any(|name| names.contains(&name)))
        {
            self.ask('x', "ROSTER", Some(self.open_room()), "{}");
        }
        self.ask_about(&others.unwrap_or_else(|| self.known_names()));
    }

    pub(super) fn ask_about(&mut self, names: &[String]) {
        self.ask('x', "PEOPLE", None, &json!({"names": names}).to_string());
    }
}
