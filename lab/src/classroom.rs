//! `roundtable-lab classroom`: a cluster that a teacher breaks in front of the class.
//!
//! ```text
//!   teacher's page ── POST /TOKEN/kill/n2 ──▶ Lesson ──▶ n1 ◀── front ──▶ n2 ◀── front ──▶ n3
//!        ▲                                      ▲            alice         bob             carol
//!        └── events of each server (WebSocket)  └── votes of the class
//! ```
//!
//! All ports are on the loopback interface. The teacher's page is the live view of the servers, with buttons ([`control`]). Its address
//! contains a token, without which the buttons do not work, and is printed once. The class votes on a page whose address has no token.
//!
//! Reading order: this module, [`control`], `http`.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::Receiver;

use crate::demo::talker::Talker;
use crate::local_cluster::{ClusterSettings, LocalCluster};
use crate::torture::proxies::Fronts;
use control::Lesson;
use roundtable::error::StartError;
use roundtable::network::{accept_loop, wake_listener};
use roundtable::threads::Threads;

pub mod control;
mod http;

/// The room where people talk.
const ROOM: &str = "lobby";
/// The time between two messages, so that each one can be followed by eye.
const TALK_EVERY: Duration = Duration::from_millis(1300);
/// The time limit for stopping the threads and the servers.
const STOP_LIMIT: Duration = Duration::from_secs(3);

const PEOPLE: [&str; 5] = ["alice", "bob", "carol", "dave", "erin"];
const LINES: [&str; 8] =
    ["Hello!", "Hi!", "All well?", "Yes, here.", "Who leads?", "No idea.", "Coffee?", "Later."];

/// The settings of `roundtable-lab classroom`.
#[derive(Clone, Debug)]
pub struct ClassroomSettings {
    /// `ring`, `sequencer` or `raft`.
    pub design: String,
    /// The number of servers.
    pub servers: usize,
    /// The port of the pages; 0 for a free one.
    pub port: u16,
}

/// The addresses of the pages.
#[derive(Clone, Debug)]
pub struct Addresses {
    /// The page with the buttons.
    pub teacher: String,
    /// The page on which the class votes.
    pub class: String,
}

/// Runs the cluster and its pages until `stop` is disconnected. Calls `ready` once everything runs.
pub fn run(
    settings: &ClassroomSettings,
    stop: &Receiver<()>,
    ready: impl FnOnce(&Addresses),
) -> Result<(), StartError> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, settings.port));
    let listener = TcpListener::bind(address)
        .map_err(|source| StartError::Listen { address: address.to_string(), source })?;
    let address = listener.local_addr().map_err(|error| cannot("open a port", &error))?;
    let lesson = Arc::new(start_lesson(settings, stop)?);
    let people = start_people(&lesson)?;
    let threads = Threads::new("classroom");
    let token = token()?;
    let site = Arc::new(http::Site::new(address, &token, Arc::clone(&lesson)));
    let (stopped, own) = (threads.stopped().clone(), threads.clone());
    let serve = move || {
        accept_loop(&listener, &stopped, |socket| {
            let site = Arc::clone(&site);
            // If no thread can be started, the connection is closed, and the browser tries again.
            let _ = own.spawn("page", move || site.serve(&socket));
        });
    };
    threads.spawn("accepts", serve).map_err(|error| cannot("start a thread", &error))?;
    ready(&Addresses {
        teacher: format!("http://{address}/{token}"),
        class: format!("http://{address}/"),
    });
    talk(&people, stop);
    threads.stop();
    wake_listener(address);
    threads.join(STOP_LIMIT);
    drop(people);
    lesson.end(STOP_LIMIT);
    Ok(())
}

fn cannot(what: &str, error: &dyn std::fmt::Display) -> StartError {
    StartError::Other(format!("cannot {what}: {error}"))
}

/// Starts the servers, with a proxy in front of each one.
fn start_lesson(settings: &ClassroomSettings, stop: &Receiver<()>) -> Result<Lesson, StartError> {
    let fronts =
        Fronts::open(settings.servers).map_err(|error| cannot("open the proxies", &error))?;
    // Allows the page, which has another port, to connect to the servers.
    let flags = ["--web-host", "127.0.0.1"].map(String::from).into();
    let common = ClusterSettings {
        servers: settings.servers,
        design: settings.design.clone(),
        flags,
        has_key: false,
    };
    let cluster = LocalCluster::start(&common, stop.clone(), |place| {
        fronts.set_target(place.place, place.addresses[place.place]);
        fronts.flags(place.place)
    })?;
    Ok(Lesson::new(cluster, fronts, &settings.design))
}

/// Starts one user at each server. A user whose server dies connects to another one.
fn start_people(lesson: &Lesson) -> Result<Vec<Talker>, StartError> {
    let addresses = lesson.addresses().into_iter();
    PEOPLE.iter().zip(addresses).map(|(name, at)| Talker::start(name, at, &[ROOM])).collect()
}

/// The people talk in turn until `stop` is disconnected.
fn talk(people: &[Talker], stop: &Receiver<()>) {
    let turns = people.iter().cycle().zip(LINES.iter().cycle());
    for (person, line) in turns {
        let stopped = stop.recv_timeout(TALK_EVERY);
        if stopped.is_err_and(|error| error.is_disconnected()) {
            return;
        }
        person.say(line, ROOM);
    }
}

/// A random token that cannot be guessed.
fn token() -> Result<String, StartError> {
    let mut bytes = [0; 8];
    getrandom::fill(&mut bytes).map_err(|error| cannot("draw a token", &error))?;
    Ok(format!("{:016x}", u64::from_be_bytes(bytes)))
}
