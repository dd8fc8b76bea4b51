//! Users with accounts who also make rooms, called *clubs* here, and who rename, follow and leave rooms.
//!
//! The requests are sent beside the real session. The comparison of the servers' states covers the members and the titles. Moreover, each
//! acknowledged club must exist once, with its last acknowledged title.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::resuming::Resuming;
use crate::sim::Options;
use crate::sim::agenda::Host;
use crate::sim::links::Packet;
use crate::sim::plan::{chance, stream};
use crate::sim::world::World;
use roundtable::protocol::Envelope;
use roundtable::server::Design;

/// The most clubs in a run.
const CLUBS_MAX: usize = 12;

/// The state of the users who act as members.
#[derive(Debug)]
pub(in crate::sim::world) struct Members {
    pub(super) rng: fastrand::Rng,
    pub(super) are_active: bool,
    pub(super) resuming: BTreeMap<Host, Resuming>,
    clubs: Vec<Club>,
    requests: usize,
    /// The counter of each unanswered request, by id.
    open: BTreeMap<String, &'static str>,
}

/// Only its maker gives it titles, one at a time.
#[derive(Debug)]
struct Club {
    maker: Host,
    /// How many titles were acknowledged.
    titles: usize,
    /// The unacknowledged request for the next title, and its session.
    pending: Option<(Value, String)>,
}

impl Members {
    /// They act in every fourth run with a replicated log. That leaves the seeds as they are which tests and the course name.
    pub(in crate::sim::world) fn new(seed: u64, options: &Options) -> Self {
        Self {
            rng: stream(seed, "members", 0),
            are_active: options.design != Design::Ring && options.year.is_none() && seed % 4 == 3,
            resuming: BTreeMap::new(),
            clubs: Vec::new(),
            requests: 0,
            open: BTreeMap::new(),
        }
    }

    /// A request with a new id, whose acknowledgement counts as `what`.
    fn request(&mut self, what: &'static str, kind: &str, room: &str, content: &Value) -> Value {
        self.requests += 1;
        let id = format!("member-{}", self.requests);
        self.open.insert(id.clone(), what);
        json!({"message_id": id, "type": kind, "room_id": room, "content": content})
    }

    /// Checks the clubs in the serialised `state` of a server.
    pub(in crate::sim::world) fn check(&self, state: &[u8]) -> Result<(), String> {
        let has = |text: String| memchr::memmem::find(state, text.as_bytes()).is_some();
        for (number, Club { titles, pending, .. }) in self.clubs.iter().enumerate() {
            if has(format!("{}-2", name_of(number))) {
                return Err(format!("has made {} twice", name_of(number)));
            }
            let has_next = pending.is_some() && has(title_of(number, titles + 1));
            if *titles > 0 && !has(title_of(number, *titles)) && !has_next {
                return Err(format!("lacks the title {:?}", title_of(number, *titles)));
            }
        }
        Ok(())
    }
}

/// The name that a server derives from the first title.
fn name_of(club: usize) -> String {
    format!("club-{club}-title-001")
}

fn title_of(club: usize, number: usize) -> String {
    format!("Club {club} title {number:03}")
}

impl World {
    /// The user of `host` may change a room or its members.
    pub(super) fn act_as_member(&mut self, host: Host) {
        let (person, members) = (&self.people[host - self.machines.len()], &mut self.members);
        let may_act = members.are_active && person.token.is_some() && person.session.is_online();
        if !may_act || members.resuming.contains_key(&host) || !chance(&mut members.rng, 300) {
            return;
        }
        let club = members.rng.usize(..CLUBS_MAX.min(members.clubs.len() + 1));
        let is_made = members.clubs.get(club).is_some_and(|it| it.titles > 0);
        let (name, nothing, leave) = (name_of(club), json!({}), json!({"leave": true}));
        let requests = match (members.rng.u32(0..8), members.rng.choice(person.rooms.keys())) {
            (0, Some(room)) => vec![members.request("room followed", "FOLLOW", room, &nothing)],
            (1, Some(room)) => vec![members.request("membership ended", "ROOM", room, &leave)],
            (2, Some(room)) => {
                let title = json!({"title": format!("Зал {}", members.rng.u32(0..4))});
                vec![members.request("room renamed", "ROOM", room, &title)]
            }
            (3, _) if is_made => vec![
                members.request("club entered", "JOIN_ROOM", &name, &nothing),
                members.request("room followed", "FOLLOW", &name, &nothing),
                members.request("club left", "LEAVE_ROOM", &name, &nothing),
            ],
            (4, _) if is_made => vec![members.request("membership ended", "ROOM", &name, &leave)],
            _ => self.next_title(host, club).into_iter().collect(),
        };
        requests.iter().for_each(|request| self.send_beside(host, request));
    }

    /// The request that makes or renames a club. Its session repeats it until it is acknowledged.
    fn next_title(&mut self, host: Host, number: usize) -> Option<Value> {
        let session = self.person(host).session.id().to_string();
        let members = &mut self.members;
        if number == members.clubs.len() {
            members.clubs.push(Club { maker: host, titles: 0, pending: None });
        }
        let club = members.clubs.get(number).filter(|it| it.maker == host)?;
        if let Some((request, sender)) = &club.pending {
            return (*sender == session).then(|| request.clone());
        }
        let title = json!({"title": title_of(number, club.titles + 1)});
        let request = match club.titles {
            0 => members.request("room made", "ROOM", "", &title),
            _ => members.request("room renamed", "ROOM", &name_of(number), &title),
        };
        members.clubs[number].pending = Some((request.clone(), session));
        Some(request)
    }

    /// Sends `request` on the connection of `host`, without the knowledge of its session.
    pub(super) fn send_beside(&mut self, host: Host, request: &Value) {
        let Some(conn) = self.person(host).conn() else { return };
        self.push(conn, 0, Packet::Frame(request.to_string().into_bytes().into()));
    }

    /// Notes `msg`, if it acknowledges a member's request.
    pub(super) fn receives_as_member(&mut self, msg: &Envelope) {
        if msg.type_name() != "ACK" {
            return;
        }
        let Some(what) = self.members.open.remove(&msg.message_id) else { return };
        self.count(what);
        for club in &mut self.members.clubs {
            let acked = club.pending.take_if(|(it, _)| it["message_id"] == msg.message_id);
            club.titles += usize::from(acked.is_some());
        }
    }
}
