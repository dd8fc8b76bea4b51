//! Stands for the threads that hash passwords and send mail.

use std::fmt;

use roundtable::server::replicated_log::login::password::HashMemory;

use crate::sim::agenda::{MS, Micros};
use crate::sim::world::World;

const PAUSE: Micros = 40 * MS;

#[derive(Default)]
pub(super) struct Workers {
    memory: HashMemory,
    next_round: Micros,
    /// The address and the text of each mail that was sent.
    pub(super) mails: Vec<(String, String)>,
}

impl Workers {
    /// Gives each server that is awake one hash and one step of sending mail.
    pub(super) fn work(&mut self, world: &mut World) {
        if world.agenda.now() < self.next_round {
            return;
        }
        self.next_round = world.agenda.now() + PAUSE;
        for host in 0..world.machines.len() {
            if world.machines[host].asleep.is_some() {
                continue;
            }
            let salt = world.rng.u128(..).to_le_bytes();
            let mail = world.step(host, |node, step| {
                if let Some(job) = node.next_hash_job() {
                    node.hashed(job.run(&salt, &mut self.memory), step);
                }
                node.simulate_mail(salt, step)
            });
            self.mails.extend(mail.flatten());
        }
    }
}

impl fmt::Debug for Workers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Workers").field("mails", &self.mails).finish_non_exhaustive()
    }
}
