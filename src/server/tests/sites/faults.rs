//! What goes wrong within sites and between them. Each fault comes with its repair.

use fastrand::Rng;

use super::world::{WALL_MS, World};
use crate::domain::{Incarnation, NodeId};

pub(super) type Repair = Box<dyn FnOnce(&mut World)>;

/// Breaks something at `site`, where no other fault is under way. A disk is wiped only if it `may_wipe`.
pub(super) fn strike(world: &mut World, site: usize, may_wipe: bool, rng: &mut Rng) -> Repair {
    let (far, cluster) = ((site + rng.usize(1..3)) % 3, &mut world.sites[site]);
    let mut ids: Vec<String> = cluster.nodes.keys().map(NodeId::to_string).collect();
    rng.shuffle(&mut ids);
    if rng.bool() {
        ids.sort_by_key(|id| cluster.node(id).leader_id() != Some(id.as_str().into()));
    }
    let (id, other) = (ids[0].clone(), ids[1].clone());
    match rng.u8(..12) {
        0 | 1 => crash(world, site, &id, may_wipe),
        2 => {
            let repairs: Vec<Repair> = ids.iter().map(|id| crash(world, site, id, false)).collect();
            Box::new(|world| repairs.into_iter().for_each(|repair| repair(world)))
        }
        3 => {
            cluster.asleep.insert(id.as_str().into());
            Box::new(move |world| world.sites[site].wake(&id))
        }
        4 => {
            ids[1..].iter().for_each(|other| cluster.cut(&id, other));
            Box::new(move |world| world.sites[site].heal())
        }
        // Two disks hang, and one of them loses what it has not synced.
        5 => {
            [&id, &other].into_iter().for_each(|id| cluster.set_syncing(id, false));
            Box::new(move |world| {
                crash(world, site, &id, false)(world);
                world.sites[site].set_syncing(&other, true);
            })
        }
        6 => {
            cluster.slow_stores.insert(id.as_str().into());
            cluster.stall(&id, &other, true);
            Box::new(move |world| {
                world.sites[site].slow_stores.clear();
                world.sites[site].stall(&id, &other, false);
            })
        }
        7 => {
            cluster.set_wall_ahead(WALL_MS + rng.u64(..60_000));
            world.reset(site);
            Box::new(move |world| world.reset(site))
        }
        cut => {
            match cut {
                8 => world.cuts.extend([(site, far)]),
                9 => world.cuts.extend([(site, far), (far, site)]),
                _ => world.cut_off(site),
            }
            Box::new(move |world| world.cuts.retain(|(from, to)| *from != site && *to != site))
        }
    }
}

pub(super) fn crash(world: &mut World, site: usize, id: &str, wipes: bool) -> Repair {
    let cluster = &mut world.sites[site];
    let (mut config, mut snapshot) =
        (cluster.node(id).config.clone(), cluster.log_of(id).snapshot());
    let mut records = cluster.crash(id);
    if wipes {
        (config.disk_id, snapshot, records) = ("disk-new".into(), None, Vec::new());
        cluster.stores.remove(&config.server_id);
    }
    Box::new(move |world| {
        (config.incarnation, config.seed) =
            (Incarnation::new(&config.server_id, world.ms, 0), config.seed ^ world.ms << 8);
        world.sites[site].start_from(config, snapshot, records);
    })
}
