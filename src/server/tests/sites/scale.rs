//! Many sites: what gossip costs, and how the work of a server grows. All figures are counts.

use serde_json::json;

use super::people::{Person, orders_for};
use super::world::{Traffic, World};
use crate::server::chat_state::sites::directory::Class;

/// Gives each of `sites` a person `p<site>`, who is in a new room `r<site>` with its home there.
fn populate(world: &mut World, sites: &[usize], is_private: bool) {
    for step in 0..2 {
        sites.iter().for_each(|site| {
            _ = world.begin_order(
                *site,
                "ACCOUNT",
                &orders_for(&format!("p{site}"), "member")[step],
            );
        });
        world.agree();
    }
    for site in sites {
        let mut person = Person::new(*site, &format!("p{site}"));
        person.send("ROOM", "", json!({"title": format!("r{site}"), "private": is_private}));
        world.people.insert(format!("p{site}"), person);
    }
    world.agree();
    world
        .people
        .values_mut()
        .for_each(|it| _ = it.send("JOIN_ROOM", &format!("r{}", it.site), json!({})));
    world.agree();
}

/// Each person writes twice a second.
fn talk(world: &mut World, rounds: usize) {
    for _ in 0..rounds {
        world
            .people
            .values_mut()
            .for_each(|it| _ = it.send("CHAT", &format!("r{}", it.site), json!("news")));
        world.advance(500);
    }
}

/// For each server and second: all messages, those from other sites, and their bytes.
fn idle(world: &mut World) -> [f64; 3] {
    world.traffic = Traffic::default();
    world.sites.iter_mut().for_each(|it| it.sent = 0);
    world.advance(10_000);
    let (Traffic { packets, bytes, .. }, servers) =
        (world.traffic, world.sites.iter().map(|it| it.nodes.len()).sum::<usize>());
    [world.sites.iter().map(|it| it.sent).sum::<u64>() + packets, packets, bytes]
        .map(|it| it as f64 / servers as f64 / 10.0)
}

/// A tenth of the sites write, and `failing` ones die meanwhile, one writer among them. Returns the idle traffic afterwards.
fn gossip((sites, servers): (usize, usize), failing: usize, seed: u64) -> [f64; 3] {
    let (mut world, mut order) =
        (World::linked(sites, servers, seed), (0..sites).collect::<Vec<_>>());
    fastrand::Rng::with_seed(seed).shuffle(&mut order);
    let writers = &order[failing - 1..][..3.max(sites / 10)];
    populate(&mut world, writers, false);
    talk(&mut world, 10);
    let count = |world: &World, site: usize| {
        writers
            .iter()
            .filter(|it| **it != site)
            .map(|it| world.texts(site, &format!("r{it}")).len())
            .sum::<usize>()
    };
    let mut stored: usize = order[..failing].iter().map(|site| count(&world, *site)).sum();
    order[..failing].iter().for_each(|site| world.kill(*site));
    talk(&mut world, 20);
    world.advance(20_000);
    for site in world.living() {
        for writer in writers {
            let acked = world.people[&format!("p{writer}")]
                .done
                .iter()
                .filter(|it| it.0.type_name() == "CHAT" && it.1["type"] == "ACK");
            let acked: Vec<_> = acked.map(|it| it.0.message_id.clone()).collect();
            assert_eq!(acked.len(), if *writer == writers[0] { 10 } else { 30 });
            let copy = world.state(site).messages(&format!("r{writer}"));
            assert!(
                copy.iter().map(|it| &it.message_id).eq(&acked),
                "s{site} lacks messages of s{writer}"
            );
        }
        stored += count(&world, site);
    }
    let (copies, links) = (
        world.traffic.rows as f64 / stored as f64,
        2.0 * world.count_links() as f64 / (sites - failing) as f64,
    );
    let idle = idle(&mut world);
    println!(
        "{sites} sites, seed {seed}: {stored} deliveries, {copies:.3} copies, {links:.1} links a site; idle [all, far, far bytes] {idle:.2?}"
    );
    assert!(copies < 1.5 && links <= 6.0);
    idle
}

#[test]
fn twelve_sites_lose_nothing_when_three_die() {
    gossip((12, 1), 3, 1);
}

#[test]
fn a_private_room_opens_a_link_that_closes_again() {
    let mut world = World::linked(8, 1, 0);
    populate(&mut world, &(0..8).collect::<Vec<_>>(), true);
    world.advance(35_000);
    let links = world.count_links();
    (2..8).for_each(|site| world.say("p1", &format!("p1+p{site}"), "psst"));
    world.agree();
    assert!(world.count_links() > links);
    for site in 2..8 {
        let holders = (0..8).filter(|it| {
            world.state(*it).stamps().version(&Class::Rows.of(&format!("p1+p{site}"))) > 0
        });
        assert!(holders.eq([1, site]));
    }
    world.until("the links are closed", |it| it.count_links() == links);
}

#[test]
#[ignore = "make sites-scale"]
fn two_hundred_sites_cost_a_server_as_much_as_ten_in_many_seeds() {
    let seeds = std::env::var("SEEDS").map_or(1, |text| text.parse().unwrap());
    for seed in 1..=seeds {
        let (few, many) = (gossip((10, 5), 1, seed), gossip((200, 5), 20, seed));
        assert!(few.iter().zip(many).all(|(few, many)| many <= 1.5 * few));
    }
}

#[test]
#[ignore = "make sites-scale"]
fn local_rooms_cost_other_sites_nothing() {
    let entries = |sites: usize, is_private| {
        let mut world = World::linked(sites, 3, 0);
        populate(&mut world, &(0..sites).collect::<Vec<_>>(), is_private);
        let applied =
            |world: &World| (0..sites).map(|site| world.state(site).applied()).collect::<Vec<_>>();
        let before = applied(&world);
        talk(&mut world, 100);
        world.agree();
        (
            applied(&world).iter().zip(&before).map(|(now, before)| now - before).max().unwrap(),
            before[0],
        )
    };
    for sites in [1, 2, 4, 8, 16, 32] {
        let ((local, setup), (shared, _)) = (entries(sites, true), entries(sites, false));
        println!(
            "{sites} sites with 100 messages each: a server has {local} entries with local rooms, {shared} with shared ones, and {setup} before"
        );
        assert!((100..=110).contains(&local));
    }
}
