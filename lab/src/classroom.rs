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
//! With `--vote-listen`, a second port serves that page, and nothing else, to other machines.
//!
//! Reading order: this module, [`control`], `people`, `http`.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::Receiver;

use crate::local_cluster::{ClusterSettings, LocalCluster};
use crate::torture::proxies::Fronts;
use control::Lesson;
use http::{Site, Teacher};
use people::People;
use roundtable::error::StartError;
use roundtable::network::interfaces::outward_ip;
use roundtable::network::wake_listener;
use roundtable::system::threads::Threads;

pub mod control;
mod http;
mod people;

/// The time limit for stopping the threads and the servers.
const STOP_LIMIT: Duration = Duration::from_secs(3);
/// Heartbeats are rare enough to see an election timer run down, and a server behind a slow link does not count as dead.
const TIMING: [&str; 4] = ["--heartbeat-interval-ms", "200", "--server-timeout-ms", "1500"];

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
/// With `vote_listen`, it also serves the voting page there.
pub fn run(
    settings: &ClassroomSettings,
    vote_listen: Option<SocketAddr>,
    stop: &Receiver<()>,
    ready: impl FnOnce(&Addresses),
) -> Result<(), StartError> {
    let (listener, address) = listen((Ipv4Addr::LOCALHOST, settings.port).into())?;
    let for_class = vote_listen.map(listen).transpose()?;
    let class_at = for_class.as_ref().map(|(_, address)| *address);
    let token = token()?;
    let addresses = Addresses {
        teacher: format!("http://{address}/{token}"),
        class: format!("http://{}/", class_at.map_or(Ok(address), reachable)?),
    };
    let lesson = Arc::new(start_lesson(settings, stop)?);
    let threads = Threads::new("classroom");
    let teacher = Teacher { port: address.port(), token, class: addresses.class.clone() };
    let sites = [(Some(teacher), listener)].into_iter();
    let mut sites = sites.chain(for_class.map(|(listener, _)| (None, listener)));
    let opened = sites.try_for_each(|(teacher, at)| Site::new(teacher, &lesson).open(at, &threads));
    let outcome = opened.and_then(|()| People::start(&lesson, &threads)).map(|people| {
        ready(&addresses);
        people.talk(&lesson, stop);
    });
    threads.stop();
    class_at.into_iter().chain([address]).for_each(wake_listener);
    threads.join(STOP_LIMIT);
    lesson.end(STOP_LIMIT);
    outcome.map_err(|error| cannot("start a thread", &error))
}

/// A listener at `address`, and its address with the port that it got.
fn listen(address: SocketAddr) -> Result<(TcpListener, SocketAddr), StartError> {
    let refused = |source| StartError::Listen { address: address.to_string(), source };
    let listener = TcpListener::bind(address).map_err(refused)?;
    let address = listener.local_addr().map_err(refused)?;
    Ok((listener, address))
}

/// The address at which other machines reach a listener at `address`.
fn reachable(mut address: SocketAddr) -> Result<SocketAddr, StartError> {
    if address.ip().is_unspecified() {
        let reason = "--vote-listen: this machine is in no network, so the class cannot reach it";
        address.set_ip(outward_ip(address.ip()).ok_or(StartError::Other(reason.into()))?);
    }
    Ok(address)
}

fn cannot(what: &str, error: &dyn std::fmt::Display) -> StartError {
    StartError::Other(format!("cannot {what}: {error}"))
}

/// Starts the servers, with a proxy in front of each one.
fn start_lesson(settings: &ClassroomSettings, stop: &Receiver<()>) -> Result<Lesson, StartError> {
    let fronts =
        Fronts::open(settings.servers).map_err(|error| cannot("open the proxies", &error))?;
    // Allows the page, which has another port, to connect to the servers.
    let flags = ["--web-host", "127.0.0.1"].into_iter().chain(TIMING).map(String::from).collect();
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

/// A random token that cannot be guessed.
fn token() -> Result<String, StartError> {
    let mut bytes = [0; 8];
    getrandom::fill(&mut bytes).map_err(|error| cannot("draw a token", &error))?;
    Ok(format!("{:016x}", u64::from_be_bytes(bytes)))
}
