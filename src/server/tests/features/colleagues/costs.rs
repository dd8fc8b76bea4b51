//! `make costs-bench`: what each action costs in a company of 800, and in one of 8,000.
//!
//! The two companies take turns in one thread. A cost is the processor time of all steps of three servers, so it leaves out sockets and disks.

use std::collections::BTreeSet;
use std::time::Duration;

use super::actions::{Action, Round, actions, page_greeting, push_keys, token};
use super::*;
use crate::domain::ids::conversation;
use crate::server::replicated_log::LogEngine;

const PEOPLE: [usize; 2] = [800, 8000];
/// A department has this many people, and ten rooms. Three of them are private.
const DEPARTMENT: usize = 50;
/// Each round asks for a mail, and an account may do so ten times a day.
const ROUNDS: usize = 9;
/// Notices that are sent later are due within this time.
const LATER_MS: u64 = 1200;
const RATIO_MAX: f64 = 1.5;

/// The time of an action's own steps, the time of all steps in the following [`LATER_MS`], and the frames to all clients.
#[derive(Clone, Copy)]
struct Cost {
    at_once: Duration,
    later: Duration,
    frames: usize,
}

fn name(person: usize) -> String {
    format!("p{person:05}")
}

impl Team {
    /// A company of `people`, who are all connected, with one restricted guest.
    fn company(people: usize) -> Self {
        let mut team = Self::for_rounds();
        // The connections that have made the first accounts time out.
        team.cluster.advance(11_000);
        drop(team.cluster.take_all());
        for first in (0..people).step_by(DEPARTMENT) {
            team.add_department(first);
        }
        let restricted =
            json!({"kind": "role", "name": "carol", "role": "guest", "restricted": true});
        team.done(&team.users[0].clone(), "ACCOUNT", "", restricted);
        team.cluster.advance(70_000);
        // The thread for files looks at the folder once a minute.
        for id in IDS {
            team.cluster.step(&id.into(), |node, _| {
                let (engine, _) = node.parts::<LogEngine>().unwrap();
                engine.services.files.note_sweep(engine.storage.applied(), BTreeSet::new());
            });
        }
        drop(team.cluster.take_all());
        team
    }

    /// Each person has a token, an address, a subscription to pushes, conversations, a mention, a status and a timer.
    fn add_department(&mut self, first: usize) {
        let people = first..first + DEPARTMENT;
        let names: Vec<String> = people.clone().map(name).collect();
        let (operator, mut pages) = (self.cluster.connect("n1"), Vec::new());
        for name in &names {
            let mut add = json!(add_account("nobody", "sesame", Role::Member));
            add["name"] = name.as_str().into();
            self.request(&operator, "ACCOUNT", "", &add);
        }
        self.cluster.advance(1000);
        for (person, name) in people.zip(&names) {
            let (page, mut join) = (self.cluster.connect(IDS[person % 3]), page_greeting());
            join["password"] = "sesame".into();
            self.cluster.say(&page, Envelope::typed("CLIENT_JOIN", name).with_content(&join));
            let keys = push_keys();
            let push = format!(
                r#"{{"kind":"subscribe","endpoint":"https://push.example/{name}",{keys}}}"#
            );
            for (kind, content) in [
                ("ACCOUNT", json!({"kind": "remember", "token": token(person, 0).id()})),
                ("PUSH", serde_json::from_str(&push).unwrap()),
                ("MAIL", json!({"kind": "set", "email": format!("{name}@example.org")})),
                ("PERSON", json!({"user": name, "display_name": format!("Person {person}")})),
                ("PROFILE", json!({"status": "at work"})),
                ("UPLOAD", json!({"name": "notes.txt", "size": 4})),
            ] {
                self.request(&page, kind, "", &content);
            }
            pages.push(page);
        }
        self.cluster.advance(1000);
        let rooms: Vec<String> = (0..10).map(|room| format!("d{first}-{room}")).collect();
        for room in &rooms[..3] {
            self.request(&pages[0], "CREATE", room, &json!({"members": names[1..]}));
        }
        for (at, page) in pages.iter().enumerate() {
            for room in rooms.iter().map(String::as_str).chain(["everybody"]) {
                self.request(page, "JOIN_ROOM", room, &json!({}));
                self.request(page, "FOLLOW", room, &json!({}));
            }
            for kind in ["PEOPLE", "PRESENCE"] {
                self.request(page, kind, "", &json!({"names": names}));
            }
            let colleague = |distance: usize| &names[(at + distance) % DEPARTMENT];
            for distance in 1..=5 {
                let room = conversation(&names[at], colleague(distance));
                self.request(page, "CHAT", &room, &json!("hello"));
            }
            self.request(page, "CHAT", &rooms[at % 10], &json!(format!("@{}", colleague(49))));
            let timer = json!({"kind": "set", "id": "t", "what": "message", "at": 1_u64 << 40, "text": "hello"});
            self.request(page, "TIMER", &rooms[0], &timer);
        }
        self.cluster.advance(1000);
        self.cluster.hang_up(&operator);
        let refusals = self.cluster.take_all().filter(|frame| frame.type_name() == "ERROR");
        let reasons: BTreeSet<String> = refusals.map(|frame| frame.serialize()).collect();
        assert!(reasons.is_empty(), "{reasons:#?}");
    }

    /// Does not wait for the answer.
    fn request(&mut self, client: &End, kind: &'static str, room: &str, content: &Value) {
        self.last_id += 1;
        let request = Envelope::typed(kind, "").with_id(format!("r{}", self.last_id));
        self.cluster.say(client, request.in_room(room).with_content(content));
    }

    /// The time of all steps in the next [`LATER_MS`].
    fn wait(&mut self) -> Duration {
        self.cluster.all_steps = Some(Duration::ZERO);
        self.cluster.advance(LATER_MS);
        self.cluster.all_steps.take().unwrap()
    }

    fn cost(&mut self, round: &mut Round, action: &Action) -> Cost {
        self.cluster.all_steps = Some(Duration::ZERO);
        round.play(self, action);
        let (at_once, later) = (self.cluster.all_steps.unwrap(), self.wait());
        let frames = round.take_answers(self, action) + self.cluster.take_all().count();
        Cost { at_once, later, frames }
    }
}

fn median<C, T: Ord>(costs: &[C], part: impl Fn(&C) -> T) -> T {
    let mut values: Vec<T> = costs.iter().map(part).collect();
    values.sort_unstable();
    values.swap_remove(costs.len() / 2)
}

/// Prints the row of `action`, and returns whether the action costs the same in both companies. Timers run also without an action, so
/// the later time is compared with the `idle` time of the same company.
fn report(action: &Action, costs: &[Vec<Cost>; 2], idle: [Duration; 2]) -> bool {
    let [few, many] = costs.each_ref().map(|costs| Cost {
        at_once: median(costs, |cost| cost.at_once),
        later: median(costs, |cost| cost.later),
        frames: median(costs, |cost| cost.frames),
    });
    let at_once = many.at_once.div_duration_f64(few.at_once);
    let later = many.later.div_duration_f64(idle[1]) / few.later.div_duration_f64(idle[0]);
    let is_level = at_once.max(later) <= RATIO_MAX && few.frames == many.frames;
    println!(
        "{:7} {:7} {at_once:6.2} {:7} {later:6.2} {:6} {:6} {} {:.70}",
        few.at_once.as_micros(),
        many.at_once.as_micros(),
        many.later.as_micros(),
        few.frames,
        many.frames,
        if is_level { ' ' } else { '!' },
        action.line
    );
    is_level
}

#[test]
#[ignore = "a benchmark: make costs-bench"]
fn an_action_costs_the_same_in_a_large_company() {
    let mut teams = PEOPLE.map(Team::company);
    let mut costs: Vec<[Vec<Cost>; 2]> = actions().map(|_| Default::default()).collect();
    let mut idle: [Vec<Duration>; 2] = Default::default();
    for number in 0..ROUNDS {
        teams.iter_mut().zip(&mut idle).for_each(|(team, times)| times.push(team.wait()));
        let mut rounds = [number; 2].map(Round::new);
        for (action, costs) in actions().zip(&mut costs) {
            for size in [number % 2, 1 - number % 2] {
                costs[size].push(teams[size].cost(&mut rounds[size], &action));
            }
        }
    }
    println!(
        "\nMedians of {ROUNDS} rounds, with {PEOPLE:?} people. Times are in µs. A * marks what concerns all."
    );
    let idle = idle.map(|times| median(&times, |time| *time));
    println!("Without an action, the steps of {LATER_MS} ms take {idle:?}.");
    println!("        at once  ratio   later  ratio        frames");
    let growing = actions()
        .zip(&costs)
        .filter(|(action, costs)| !report(action, costs, idle) && !action.concerns_all);
    assert_eq!(growing.count(), 0, "the rows with a ! cost more in the large company");
}
