//! What operators are told of homes: what is moving, what the loss of a site costs, and what an export lacks.

use std::collections::{BTreeMap, BTreeSet};

use super::Sites;
use super::directory::{Class, Directory, Subject, Value};
use super::views::Router;
use crate::domain::RoomId;
pub(crate) use crate::protocol::sites::orders::{Stock, Survey};
use crate::server::chat_state::store::{MessageStore, WhichRooms};

/// The most moves, and the most lost rooms, that are named.
const NAMED_MAX: usize = 20;
/// The most rooms of one [`Stock`].
const STOCK_ROOMS_MAX: usize = 2000;

impl Router<'_> {
    /// The stock of the rooms whose names come `after` this one, among `subjects`, the rooms of those sites, and the private rooms and
    /// conversations of those accounts.
    pub(crate) fn stock(self, subjects: &BTreeSet<Subject>, after: &str) -> Stock {
        let (directory, history) = (&self.0.sites.directory, self.0.messages.history());
        let people = subjects.iter().filter(|subject| subject.class == Class::Person);
        let mut private: BTreeSet<_> = people.flat_map(|person| self.rooms_of(person)).collect();
        private.retain(|room_id| directory.holders(&Class::Rows.of(room_id)).is_some());
        let moves = |room_id: &&RoomId| {
            let room = Class::Room.of(room_id);
            let home = directory.home(&room).map(|site| Class::Site.of(site));
            (private.contains(*room_id)
                || home.iter().chain([&room]).any(|subject| subjects.contains(subject)))
                && directory.is_held_by(&Class::Rows.of(room_id), &directory.own)
        };
        let later = history.rooms(WhichRooms::All).filter(|room_id| room_id.as_str() > after);
        let counted = later.filter(moves).take(STOCK_ROOMS_MAX).filter_map(|room_id| {
            let summary = history.summary(room_id)?;
            Some((room_id.clone(), (summary.messages, summary.forgotten > 0)))
        });
        let rooms: BTreeMap<_, _> = counted.collect();
        Stock { next: rooms.keys().nth(STOCK_ROOMS_MAX - 1).map(String::from), rooms }
    }
}

impl Directory {
    /// The survey of the `asked` subjects, or else of all. A site stands for all that it has.
    pub(crate) fn survey(&self, asked: &BTreeSet<Subject>) -> Survey {
        let mut survey = Survey::default();
        for (subject, record) in self.placed() {
            let (home, is_named) = (&record.home, asked.contains(subject));
            let is_of_site = asked.contains(&Class::Site.of(home));
            survey.homes.extend(is_named.then(|| (subject.clone(), home.clone())));
            if let Some((next, _)) = self.next_home(subject)
                && (is_named || is_of_site || asked.is_empty())
            {
                survey.moves.push((
                    subject.clone(),
                    home.clone(),
                    next.clone(),
                    record.tenure.is_frozen,
                ));
            }
            match &record.value {
                Value::Site(site) => {
                    survey
                        .sites
                        .insert(subject.name.clone(), (site.cluster, site.addresses.clone()));
                }
                Value::Person(_) if is_of_site => survey.accounts += 1,
                Value::Room(it) if is_of_site && it.holders().is_some_and(|it| it.len() == 1) => {
                    survey.sole_rooms.1.push(subject.name.clone());
                }
                _ => {}
            }
        }
        (survey.moving, survey.sole_rooms.0) = (survey.moves.len(), survey.sole_rooms.1.len());
        survey.moves.truncate(NAMED_MAX);
        survey.sole_rooms.1.truncate(NAMED_MAX);
        survey
    }
}

impl Sites {
    /// A sentence about what only other sites have, for an export of the chat or of the `account`.
    pub(crate) fn what_export_lacks(&self, account: Option<&str>) -> Option<String> {
        let (directory, own) = (&self.directory, &self.directory.own);
        let others: Vec<&str> = directory.others().map(String::as_str).collect();
        let is_absent = |it: &&Subject| {
            it.class == Class::Room
                && directory.audience(&it.name).is_some_and(|it| it.old_for(own).is_none())
        };
        let (rooms, sites) =
            (directory.records.keys().filter(is_absent).count(), others.join(", "));
        Some(match account {
            _ if others.is_empty() => return None,
            Some(name) if self.is_elsewhere(name) => format!(
                "this is the site {own}, and the home of {name} is the site {}: export there for the account's logins, marks, private rooms and conversations",
                directory.decider(&Class::Person.of(name))
            ),
            Some(_) if rooms == 0 => return None,
            Some(name) => format!(
                "the site {own} may lack what {name} wrote in private rooms that it has left; export at the other sites, too: {sites}"
            ),
            None => format!(
                "the site {own} lacks the private rooms without a member here ({rooms}), the conversations among people of other sites, and what waits in its outbox ({}); export at the others, too: {sites}",
                self.outbox.queues.values().flatten().count()
            ),
        })
    }
}
