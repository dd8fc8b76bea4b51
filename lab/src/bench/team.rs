//! `roundtable-lab bench team`: how long a message takes for people with browsers, and how many of them a cluster carries.
//!
//! ```text
//!   three servers of raft, with a key and without guests
//!   each person     an account, and a WebSocket over TLS to one of the servers; follows 10 rooms, and has one of them open
//!   each room       50 members, of which 20 write; so 1,000 people have 200 rooms
//!   each message    TYPING to 49 members, CHAT to 50, and READ from the 5 that have the room open
//! ```
//!
//! The people send in turn, at fixed times. The delay is from the planned time to each delivery. Each number of people gets new servers.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::thread::JoinHandle;
use std::time::Duration;

use roundtable::domain::ids::Name;
use roundtable::network::tls::{Authority, ClientTls, Trust};
use roundtable::protocol::content::{AccountContent, NewLogin, NewToken, Role};
use roundtable::server::replicated_log::login::password::{HashMemory, Random, verifier_of};
use serde_json::{Value, json};

use super::bots;
use super::chat::OTHER_FILES;
pub(crate) use super::crowd::day::Event;
use super::dialect::Dialect;
use super::dialect::web_socket::{ROOMS_OF_PERSON, token_of};
use super::figures::Times;
use super::format::{aligned, bytes, duration, grouped, or_dash};
use super::gather::{enter, gather, reason, seats};
use super::gauge::{Gauge, raise_open_files};
use super::idle::hold;
use super::links::Links;
use super::load::{self, Finish, Outcome, Pace, Plan};
use super::speech::{Heard, put};
use super::watch::{Halt, PATIENCE, Watch};
use crate::local_cluster::{ClusterSettings, LocalCluster, ServerProcess};

/// The members of a room. The number of people is a multiple of it.
pub(crate) const MEMBERS: usize = 50;
/// How many of them write; they send the messages of all.
const WRITERS: usize = 20;
/// The most people: the load numbers each writer in each room with 16 bits.
pub(crate) const PEOPLE_MAX: usize = super::SENDERS_MAX / (WRITERS * ROOMS_OF_PERSON) * MEMBERS;
/// The most people in a crowd: their names have five digits.
pub(crate) const CROWD_MAX: usize = 100_000;
/// The goal for 99 % of the deliveries, in microseconds.
const GOAL_US: f64 = 100_000.0;
/// How many accounts an operator's connection creates at once.
const ACCOUNTS_AT_ONCE: usize = 100;
/// The time for the notices that joining has caused.
const SETTLE: Duration = Duration::from_secs(2);

/// What is measured.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    /// The numbers of people, ascending. The first that misses the goal is the last.
    pub(crate) people: Vec<usize>,
    /// Unless it is 0, each number of people is measured again with this many [bots].
    pub(crate) bots: usize,
    /// The time in which as many messages are sent as there are people.
    pub(crate) every: Duration,
    /// The numbers of people in the [crowds](super::crowd).
    pub(crate) crowds: Vec<usize>,
    /// The mean time between two messages of a person in a crowd.
    pub(crate) crowd_every: Duration,
    /// The numbers of people of whom [one in four looks](super::crowd::day), and the rows for each.
    pub(crate) looking: Vec<usize>,
    pub(crate) events: Vec<Event>,
    /// Whether those people are a [company](super::crowd::company).
    pub(crate) is_company: bool,
    /// The measured time for each number.
    pub(crate) lasts: Duration,
    /// The number of servers. Those beyond the third do not vote.
    pub(crate) servers: usize,
    /// The least number of processes that hold the sockets of a crowd.
    pub(crate) processes: usize,
    /// The program of Roundtable, if not the present one.
    pub(crate) program: Option<PathBuf>,
}

/// Measures, and returns the tables.
pub(crate) fn run(settings: &Settings, watch: &mut Watch) -> Result<String, Halt> {
    let mut tables = Vec::new();
    if !settings.people.is_empty() {
        tables.push(delays(settings, watch)?);
    }
    if !settings.crowds.is_empty() {
        tables.push(super::crowd::run(settings, watch)?);
    }
    for &people in &settings.looking {
        tables.push(super::crowd::day::run(settings, people, watch)?);
    }
    Ok(tables.join("\n"))
}

fn delays(settings: &Settings, watch: &mut Watch) -> Result<String, Halt> {
    let header = [
        "PEOPLE",
        "ROOMS",
        "MESSAGES/S",
        "P50",
        "P99",
        "MAX",
        "MEMORY",
        "CPU",
        "LOAD CPU",
        "OTHERS",
    ];
    let (mut rows, mut carried) = (vec![header.map(String::from).to_vec()], 0);
    let counts_of_bots = [0].into_iter().chain((settings.bots > 0).then_some(settings.bots));
    let runs = settings
        .people
        .iter()
        .flat_map(|people| counts_of_bots.clone().map(|bots| (*people, bots)));
    for (people, bots) in runs {
        watch.about(&format!("{people} people"));
        let (outcome, events) = measure(settings, (people, bots), watch)?;
        let Times { p50_us, p99_us, max_us, .. } = Times::of(&outcome.times);
        let rooms = people / MEMBERS * ROOMS_OF_PERSON;
        let messages = outcome.count as f64 / MEMBERS as f64 / outcome.seconds;
        let mut row = [people as f64, rooms as f64, messages].map(grouped).to_vec();
        if bots > 0 {
            row[0] = format!("{} and {bots} bots with {} events", row[0], grouped(events as f64));
        }
        row.extend([p50_us, p99_us, max_us].map(duration));
        row.push(or_dash(outcome.resident_kib.map(|kib| bytes(kib as f64 * 1024.0))));
        let cores =
            [outcome.spent.servers_cores, Some(outcome.own_cores), outcome.spent.others_cores];
        row.extend(cores.map(|cores| or_dash(cores.map(|cores| format!("{cores:.3}")))));
        rows.push(row);
        if p99_us > GOAL_US {
            break;
        }
        carried = people;
    }
    let verdict = match carried {
        0 => "No number of people".into(),
        most => format!("Up to {} people", grouped(most as f64)),
    };
    let goal = duration(GOAL_US);
    Ok(format!(
        "{}\n{verdict} got 99 % of their messages within {goal}. Memory and CPU (in cores) are of all servers.\n",
        aligned(&rows, 0)
    ))
}

/// Also returns how many events the bots have got.
fn measure(
    settings: &Settings,
    (people, bots): (usize, usize),
    watch: &mut Watch,
) -> Result<(Outcome, u64), Halt> {
    raise_open_files((people + bots) as u64 + OTHER_FILES)?;
    let cluster = start(settings, watch)?;
    let key = cluster.key().ok_or_else(|| Halt::failed("the cluster has no key"))?;
    let addresses: Vec<_> = cluster.servers().iter().map(ServerProcess::address).collect();
    let groups = people / MEMBERS;
    let rooms: Vec<String> = (0..groups * ROOMS_OF_PERSON).map(|it| format!("r{it}")).collect();
    let seats = seats(&rooms[..groups], MEMBERS, &addresses);
    watch.begin("accounts are created")?;
    let bot_names: Vec<String> = (0..bots).map(bots::name_of).collect();
    let users = seats.iter().map(|seat| &seat.user).chain(&bot_names).map(String::as_str);
    create_accounts(users, addresses[0], ClientTls::with_key(key)?, watch)?;
    watch.begin("people log in")?;
    let tls = ClientTls::new(Trust::Cluster(Authority::new(key)?.fingerprint()))?;
    let mut links = Links::speaking(Dialect::WebSocket, Some(tls.clone()))?;
    gather(&mut links, &seats, watch)?;
    let members_of = |room: usize| (0..MEMBERS).map(move |it| room % groups * MEMBERS + it);
    let more = rooms.iter().enumerate().skip(groups);
    let more = more.flat_map(|(at, room)| members_of(at).map(|place| (place, room.as_str())));
    enter(&mut links, &more.collect::<Vec<_>>(), watch)?;
    let mut bot_threads = Vec::new();
    for number in 0..bots {
        bot_threads.push(bots::connect(number, &cluster, &rooms, &tls)?);
        // The people must answer heartbeats meanwhile.
        hold(&mut links, Duration::from_millis(10), watch)?;
    }
    hold(&mut links, SETTLE.min(settings.lasts), watch)?;
    let plan = Plan {
        rooms: rooms.len(),
        groups,
        members: MEMBERS,
        senders: WRITERS,
        pace: Pace::Rate(
            (people as u128 * 1_000_000_000).div_ceil(settings.every.as_nanos()) as u32
        ),
        finish: Finish::Shown,
        acknowledged: true,
        text_bytes: 100,
        lasts: settings.lasts,
        messages_max: None,
    };
    let pids = cluster.servers().iter().filter_map(ServerProcess::pid).collect();
    watch.begin("people chat")?;
    let outcome =
        load::run(&mut links, &rooms, plan, &Gauge::start(pids, Vec::new())?, watch)?.checked()?;
    if bot_threads.iter().any(JoinHandle::is_finished) {
        return Err(Halt::failed("a bot has lost its connection"));
    }
    drop((links, cluster));
    Ok((outcome, bot_threads.into_iter().filter_map(|bot| bot.join().ok()).sum()))
}

pub(super) fn start(settings: &Settings, watch: &mut Watch) -> Result<LocalCluster, Halt> {
    watch.begin("servers start")?;
    // There is a room for every five people, so 25,000 people exceed the default limit.
    let flags = ["--log=warn", "--guests=no", "--bootstrap-expect=3", "--rooms-max=20000"];
    let flags = flags.map(String::from).into();
    let common =
        ClusterSettings { servers: settings.servers, design: "raft".into(), flags, has_key: true };
    let program = settings.program.as_deref();
    watch.unless_stopped(LocalCluster::start_program(program, &common, watch.stop(), |at| {
        at.peers()
    }))
}

/// Creates the accounts of `users`, with their tokens, as an operator.
pub(super) fn create_accounts<'a>(
    users: impl Iterator<Item = &'a str>,
    address: SocketAddr,
    tls: ClientTls,
    watch: &mut Watch,
) -> Result<(), Halt> {
    let verifier = verifier_of("not a secret", &Random::default(), &mut HashMemory::default());
    let mut links = Links::speaking(Dialect::Json, Some(tls))?;
    let names: Vec<Name> = users.filter_map(|user| user.parse().ok()).collect();
    let login = NewLogin::Verifier(verifier.into());
    let accounts = names.iter().cloned().map(|name| AccountContent::Add {
        name,
        role: Role::Member,
        login: login.clone(),
    });
    let tokens = names.iter().cloned().filter_map(|name| {
        // The id of a browser's token ends with the bytes of "last".
        let id = format!("{:.24}6c617374", token_of(name.as_str()).id());
        let token = NewToken { id: serde_json::from_value(id.into()).ok()?, lasts_ms: None };
        Some(AccountContent::Token { name, token })
    });
    let (accounts, tokens): (Vec<_>, Vec<_>) = (accounts.collect(), tokens.collect());
    let rounds = accounts.chunks(ACCOUNTS_AT_ONCE).chain(tokens.chunks(ACCOUNTS_AT_ONCE));
    for (round, requests) in rounds.enumerate() {
        let requests: Vec<_> = requests.iter().map(account_request).collect();
        operate(&mut links, address, &requests)?;
        watch.go_on((round * ACCOUNTS_AT_ONCE) as f64 / (2 * names.len()) as f64, String::new)?;
    }
    Ok(())
}

pub(super) fn account_request(content: &AccountContent) -> Value {
    json!({"type": "ACCOUNT", "content": content})
}

/// Sends `requests` on a new connection of an operator, and waits for their answers.
pub(super) fn operate(
    links: &mut Links,
    address: SocketAddr,
    requests: &[Value],
) -> Result<(), Halt> {
    let place = links.open(address)?;
    for (id, mut request) in requests.iter().cloned().enumerate() {
        request["message_id"] = format!("account-{id}").into();
        links.say(place, |out| put(&request.to_string(), out));
    }
    links.flush(place);
    let (mut answers, mut failure) = (0, None);
    while answers < requests.len() && failure.is_none() {
        links.wait(PATIENCE, |_, _, heard| match heard {
            Heard::Refused(body) => failure = Some(reason(body)),
            Heard::Gone => drop(failure.get_or_insert("the connection was closed".into())),
            Heard::Asked => {}
            _ => answers += 1,
        })?;
    }
    links.close(place);
    failure
        .map_or(Ok(()), |failure| Err(Halt::failed(format!("cannot change an account: {failure}"))))
}
