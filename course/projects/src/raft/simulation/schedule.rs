//! Chooses the actions of a run: a storm of faults, a calm in which Raft must recover, and an echo of old messages.

use std::mem;

use fastrand::Rng;

use super::world::{CLIENTS, Kind, READERS, World};
use crate::checks::safety::Verdict;
use crate::checks::transition::Role;
use crate::harness::Rule;

pub(super) const PROGRESS: Rule = Rule(5, 4, "progress without faults");
pub(super) const STORM_STEPS: usize = 300;
pub(super) const HEARTBEAT: Kind = Kind::Tick { millis: 101 };
/// Longer than any election timeout, so that one action causes a campaign.
pub(super) const TIMEOUT: Kind = Kind::Tick { millis: 2100 };
/// Thirty seconds of heartbeats.
const CALM_ROUNDS: usize = 300;
const STEPS_MAX: usize = 20_000;

/// Each seed has its own rates of faults, because different mistakes need different runs.
pub(super) fn storm(world: &mut World) -> Verdict {
    let (rng, size) = (&mut Rng::with_seed(world.setup.seed), world.servers().len());
    let (loss, disorder, unrest) = (rng.u8(..30), rng.u8(..60), rng.u8(10..100));
    let cuts = rng.u8(..70);
    let (mut flying, mut known, mut sides) = (Vec::new(), 0, vec![false; size]);
    while world.actions.len() < STORM_STEPS {
        flying.extend(known..world.packets.len());
        known = world.packets.len();
        let batch = if rng.u8(..100) < cuts { pick(rng, 3) } else { usize::MAX };
        let anybody = pick(rng, size);
        let with_role = |role| {
            (0..size).map(|n| (anybody + n) % size).find(|n| world.servers()[*n].role == role)
        };
        let (leader, candidate) = (with_role(Role::Leader), with_role(Role::Candidate));
        if !flying.is_empty() && rng.u8(..100) < 85 {
            let place = if rng.u8(..100) < disorder { pick(rng, flying.len()) } else { 0 };
            let index = flying.remove(place);
            let packet = &world.packets[index];
            if sides[packet.origin.from] == sides[packet.to] && rng.u8(..100) >= loss {
                deliver(world, index, batch)?;
            }
            continue;
        }
        if world.setup.has_reads() && rng.u8(..100) < 25 {
            let server = leader.filter(|_| rng.u8(..8) > 0).unwrap_or(anybody);
            world.act(server, later_request(rng))?;
            continue;
        }
        let (post, is_restless) =
            (Kind::Post { client: pick(rng, CLIENTS.len()) }, rng.u8(..100) < unrest);
        match rng.u8(..20) {
            0..3 if is_restless || leader.or(candidate).is_none() => world.act(anybody, TIMEOUT)?,
            3 if is_restless => world.act(anybody, Kind::Restart)?,
            4 if is_restless => sides.fill_with(|| rng.u8(..3) == 0),
            5 => world.act(anybody, Kind::Tick { millis: rng.u64(1..1200) })?,
            6 => world
                .act(anybody, if rng.bool() { post } else { Kind::Read { after: pick(rng, 3) } })?,
            7..10 if known > 0 => deliver(world, pick(rng, known), batch)?,
            10..12 if known > 0 => deliver(world, known - 1 - pick(rng, known.min(20)), batch)?,
            12..16 if let Some(leader) = leader => world.act(leader, post)?,
            16.. if let Some(server) = leader.or(candidate) => world.act(server, HEARTBEAT)?,
            _ => {}
        }
    }
    Ok(())
}

/// A request that only the stages after the fifth get.
fn later_request(rng: &mut Rng) -> Kind {
    match rng.u8(..6) {
        0..3 => Kind::ReadLatest { reader: pick(rng, READERS.len()), after: pick(rng, 4) },
        3 => Kind::Read { after: pick(rng, 6) },
        4 => Kind::LatePost { client: pick(rng, CLIENTS.len()) },
        _ => Kind::Post { client: pick(rng, CLIENTS.len()) },
    }
}

/// The same on every machine, which `Rng::usize` is not.
fn pick(rng: &mut Rng, count: usize) -> usize {
    rng.u32(..count as u32) as usize
}

fn deliver(world: &mut World, packet: usize, batch: usize) -> Verdict {
    let packet = &world.packets[packet];
    world.act(packet.to, Kind::Deliver { origin: packet.origin, batch })
}

/// All clocks run alike, and every new message arrives, until alice's next one is in all chats.
pub(super) fn calm(world: &mut World) -> Verdict {
    let (size, before, mut next) = (world.servers().len(), world.confirmed[0], world.packets.len());
    for round in 0..CALM_ROUNDS {
        for server in 0..size {
            world.act(server, HEARTBEAT)?;
            if round % 5 == 0
                && world.servers()[server].role == Role::Leader
                && world.confirmed[0] == before
            {
                world.act(server, Kind::Post { client: 0 })?;
            }
            settle(world, &mut next, None)?;
        }
        let longest = world.servers().iter().map(|server| server.saved.log.len()).max();
        if world.confirmed[0] > before
            && world.servers().iter().all(|it| Some(it.commit) == longest)
        {
            return (0..size).try_for_each(|server| world.act(server, Kind::Read { after: 0 }));
        }
    }
    let lack = if world.confirmed[0] > before {
        "a server still lags"
    } else {
        "alice's POST is not confirmed"
    };
    PROGRESS.require(false, || format!("After 30 s without a fault, {lack}."))
}

/// Delivers the messages from the packet `next` on, and all that they cause, except to one server.
pub(super) fn settle(world: &mut World, next: &mut usize, unreachable: Option<usize>) -> Verdict {
    while *next < world.packets.len() {
        PROGRESS.require(world.steps.len() < STEPS_MAX, || {
            "The servers answer each other without end, while no time passes.".into()
        })?;
        if Some(world.packets[*next].to) != unreachable {
            deliver(world, *next, usize::MAX)?;
        }
        *next += 1;
    }
    Ok(())
}

/// Each server gets a late repeat of every type of message. The storm seldom picks the rare types.
pub(super) fn echo(world: &mut World) -> Verdict {
    let mut repeated = Vec::new();
    for index in (0..world.packets.len()).rev() {
        let packet = &world.packets[index];
        let kind = (packet.to, mem::discriminant(&packet.message.body));
        if !repeated.contains(&kind) {
            repeated.push(kind);
            deliver(world, index, usize::MAX)?;
        }
    }
    (0..world.servers().len()).try_for_each(|server| world.act(server, Kind::LateSnapshot))
}
