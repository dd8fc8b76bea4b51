//! Three sites of three servers with random people and faults. A seed determines the whole run.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::catch_unwind;

use fastrand::Rng;
use serde_json::{Value, json};

use super::faults::{Repair, strike};
use super::people::{Person, orders_for};
use super::world::{TICK_MS, World};
use crate::server::chat_state::sites::planted::{Fault, PLANTED};

/// All but the first get their home during the run.
const PUBLIC: [&str; 4] = ["lobby", "tea", "chess", "books"];
/// Each with the sites that may store it.
const PRIVATE: [(&str, [usize; 2]); 2] = [("plans", [1, 2]), ("ann+cem", [0, 2])];
const RUN_MS: u64 = 25_000;

/// Returns the number of messages that were acknowledged.
fn run(seed: u64) -> usize {
    let (mut world, mut rng) = (World::team(3, seed), Rng::with_seed(seed));
    world.done("bob", "CREATE", "plans", json!({"members": ["cem"]}));
    world.agree();
    ["bob", "cem"].into_iter().for_each(|name| world.enter(name, "plans"));
    let (mut repairs, mut struck) = (BTreeMap::<usize, (u64, Repair)>::new(), BTreeSet::new());
    for tick in 0..RUN_MS / TICK_MS {
        let site = rng.usize(..3);
        if rng.u8(..30) == 0 && !repairs.contains_key(&site) {
            let repair = strike(&mut world, site, struck.insert(site), &mut rng);
            repairs.insert(site, (tick + rng.choice([4, 20, 60, 120, 260]).unwrap(), repair));
        }
        world.advance(TICK_MS);
        repairs
            .extract_if(.., |_, (due, _)| *due <= tick)
            .for_each(|(_, (_, repair))| repair(&mut world));
        add_newcomer(&mut world, tick);
        if rng.bool() {
            act(rng.choice(world.people.iter_mut()).unwrap(), &mut rng);
        }
    }
    world.advance(TICK_MS);
    repairs.into_values().for_each(|(_, repair)| repair(&mut world));
    world.until("all requests are answered", |it| {
        it.people.values().all(|it| it.pending.is_empty() || !it.is_welcome && it.done.is_empty())
    });
    world.advance(10_000);
    world.agree();
    check(&world)
}

/// Every five seconds an account is made, which writes at once.
fn add_newcomer(world: &mut World, tick: u64) {
    let (name, site) = (format!("new{}", tick / 100), (tick / 100) as usize % 3);
    let [add, token] = orders_for(&name, "member");
    if tick.is_multiple_of(100) {
        world.begin_order(site, "ACCOUNT", &add);
    }
    if world.states(site).any(|it| it.account(&name).is_some()) && !world.people.contains_key(&name)
    {
        world.begin_order(site, "ACCOUNT", &token);
        let mut person = Person::new(site, &name);
        for room in PUBLIC {
            person.send("JOIN_ROOM", room, json!({"after": 0}));
            person.send("CHAT", room, json!("I am new"));
        }
        world.people.insert(name, person);
    }
}

fn act((name, person): (&String, &mut Person), rng: &mut Rng) {
    let private = PRIVATE.iter().map(|it| it.0).filter(|it| person.is_in(it) || it.contains(name));
    let room = rng.choice(private.chain(PUBLIC).collect::<Vec<_>>()).unwrap();
    let said =
        rng.choice(person.heard_of("CHAT", room).collect::<Vec<_>>()).cloned().unwrap_or_default();
    let (index, text) = (&said["seq"], format!("text {} for @bob", rng.u32(..)));
    let is_done = person.done.iter().any(|(request, _)| said["message_id"] == request.message_id);
    let (kind, content) = match rng.u8(..16) {
        _ if person.pending.iter().any(|it| it.0.type_name() == "JOIN_ROOM") => return,
        _ if !person.is_in(room) && !room.contains('+') => ("JOIN_ROOM", json!({"after": 0})),
        0 => return person.end = None,
        1 | 2 => ("READ", json!({"until": 1_u64 << 50})),
        _ if index.is_null() => ("CHAT", json!(text)),
        3 | 4 => ("EDIT", json!({"index": index, "text": text})),
        5 => ("REACT", json!({"index": index, "emoji": "🎉", "remove": rng.u8(..3) == 0})),
        6 => ("PIN", json!({"index": index, "remove": rng.bool()})),
        7 | 8 if is_done => ("DELETE", json!({"index": index, "target": said["message_id"]})),
        9 | 10 => ("CHAT", json!(format!("\u{1}TAGS +draft/reply={index}\u{1}{text}"))),
        _ => ("CHAT", json!(text)),
    };
    person.send(kind, room, content);
}

fn check(world: &World) -> usize {
    for site in 0..3 {
        let state = world.state(site);
        assert!(
            world
                .states(site)
                .all(|it| it.has_same_chat(state) && json!(it.sites) == json!(state.sites)),
            "the servers of s{site} differ"
        );
        assert!(
            state.sites.outbox.queues.is_empty() && state.sites.unreachable.is_empty(),
            "s{site} still waits"
        );
        for msg in state.blocks().all() {
            assert!(
                state.owner_since(&msg.sender_id).is_some_and(|since| Some(since) < msg.seq),
                "unknown sender: {msg:?}"
            );
        }
    }
    let private = PRIVATE.iter().map(|(room, sites)| (*room, &sites[..]));
    private
        .chain(PUBLIC.map(|room| (room, &[0, 1, 2][..])))
        .map(|(room, sites)| check_room(world, room, sites))
        .sum()
}

fn check_room(world: &World, room: &str, sites: &[usize]) -> usize {
    let view = world.view(sites[0], room);
    for site in 0..3 {
        let wanted = if sites.contains(&site) { &view[..] } else { &[] };
        assert_eq!(world.view(site, room), wanted, "the sites differ in {room}");
    }
    let all = world.state(sites[0]).blocks().all();
    let (stored, mut count) = (all.iter().filter(|it| it.room_id == room), 0);
    for (name, person) in
        world.people.iter().filter(|(name, it)| it.is_in(room) || room.contains(*name))
    {
        let sent =
            person.done.iter().filter(|(it, _)| it.type_name() == "CHAT" && it.room_id == room);
        let acked: Vec<_> =
            sent.filter(|it| it.1["type"] == "ACK").map(|it| &it.0.message_id).collect();
        let own: Vec<_> =
            stored.clone().filter(|it| it.sender_id == *name).map(|it| &it.message_id).collect();
        assert!(
            own.is_sorted_by_key(|id| id.rsplit('.').next().unwrap().parse::<u32>().unwrap()),
            "{own:?} are not in the order sent"
        );
        assert!(
            own.len() == acked.len() && acked.iter().all(|id| own.contains(id)),
            "{acked:?} were acknowledged, and {own:?} stored"
        );
        let ids: Vec<&Value> = view.iter().map(|it| &it[0]).collect();
        let heard =
            person.heard_of("CHAT", room).map(|it| &it["message_id"]).filter(|id| ids.contains(id));
        assert_eq!(heard.collect::<Vec<_>>(), ids, "{name} has heard something else in {room}");
        count += acked.len();
    }
    count
}

/// The words of the check that fails with `seed`, if one does.
fn try_run(seed: u64) -> Result<usize, String> {
    catch_unwind(|| run(seed))
        .map_err(|panic| panic.downcast_ref::<String>().cloned().unwrap_or_default())
}

#[test]
fn three_sites_keep_their_promises() {
    assert!(run(1) > 20);
}

/// `SEEDS=7..8` repeats one.
#[test]
#[ignore = "make sites-sim"]
fn three_sites_keep_their_promises_in_many_seeds() {
    let seeds = std::env::var("SEEDS").unwrap_or_else(|_| "500".into());
    let (first, end) = seeds.split_once("..").unwrap_or(("0", &seeds));
    let results: Vec<_> = (first.parse().unwrap()..end.parse().unwrap())
        .map(|seed| try_run(seed).map_err(|_| seed))
        .collect();
    println!(
        "{} seeds, {} acknowledged messages",
        results.len(),
        results.iter().flatten().sum::<usize>()
    );
    let failed: Vec<u64> = results.into_iter().filter_map(Result::err).collect();
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}

#[test]
#[ignore = "make sites-sim"]
fn each_planted_fault_is_caught_in_many_seeds() {
    for (fault, words) in [
        (Fault::EarlyAck, "early ACK"),
        (Fault::BornRead, "born read"),
        (Fault::UnknownSender, "unknown sender"),
        (Fault::LostLastMessage, "the sites differ"),
    ] {
        PLANTED.set(Some(fault));
        let seed = (0..100).find(|seed| try_run(*seed).is_err_and(|it| it.contains(words)));
        println!(
            "{fault:?} is caught with the seed {}",
            seed.unwrap_or_else(|| panic!("{fault:?} is not caught"))
        );
    }
}
