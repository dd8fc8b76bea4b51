//! Which addresses to dial, and when: seeds unless they rest, others while they are wanted, with growing pauses.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::domain::{Address, NodeId};
use crate::network::backoff::Backoff;

/// The pause after the first failed dial; it doubles up to [`DIAL_PAUSE_MAX`].
const DIAL_PAUSE: Duration = Duration::from_millis(20);
/// The longest pause between two dials of an address.
pub(super) const DIAL_PAUSE_MAX: Duration = Duration::from_secs(2);
const REDIAL: Backoff = Backoff::new(DIAL_PAUSE, DIAL_PAUSE_MAX);
/// How long an address that a user typed is dialled. It may be wrong.
const TRY_OUT: Duration = Duration::from_secs(60);
/// How long an address from a datagram is dialled. A real server will announce itself again.
const STRANGER_TRY: Duration = Duration::from_secs(5);
/// The most addresses from datagrams dialled at a time, because anyone can send datagrams.
const STRANGERS_MAX: usize = 8;
/// The delay of the higher id of a pair, so that both rarely dial at the same time.
const DIAL_STAGGER: Duration = Duration::from_millis(200);
/// How often addresses are dialled again that led to the wrong server.
const DOUBT_INTERVAL: Duration = Duration::from_secs(3);
/// The most simultaneous dials. Each uses a thread and one of the file descriptors reserved for servers, and resolving
/// a name may take long.
const AT_ONCE_MAX: usize = 12;
/// The most addresses in each of the lists below, besides those of `--peers`. Others can announce many that do not
/// work.
const ADDRESSES_MAX: usize = 512;

/// The addresses to dial, and when.
#[derive(Debug, Default)]
pub(crate) struct Dials {
    wanted: BTreeMap<String, Dial>,
    /// Addresses from `--peers`. They are retried for ever, except while they rest.
    seeds: BTreeSet<String>,
    resting: BTreeSet<String>,
    /// The server that answered at each address, which may be this one.
    known: BTreeMap<String, NodeId>,
    /// The `seeds` that are relayed, by a proxy, a router or a stranger: to the server in `known` or back to this one.
    detours: BTreeSet<String>,
    /// This server's own addresses. It recognises them by dialling them.
    own: BTreeSet<String>,
    /// When to [doubt](Self::doubt) next.
    doubt_at: Option<Instant>,
}

#[derive(Debug)]
struct Dial {
    at: Instant,
    backoff: Backoff,
    under_way: bool,
    /// When to give up.
    until: Option<Instant>,
    wanted_by: WantedBy,
}

/// The source of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WantedBy {
    /// An operator named it.
    Operator,
    /// A server is known to be there.
    Servers,
    /// A datagram named it.
    Stranger,
}

impl Dials {
    /// Dials `seeds` from `now` on, and never `own`.
    pub(crate) fn new(seeds: &[String], own: &str, now: Instant) -> Self {
        let mut dials = Self { seeds: seeds.iter().cloned().collect(), ..Self::default() };
        dials.own.insert(own.into());
        for seed in seeds {
            dials.want(seed, now);
        }
        dials
    }

    /// How long `me` waits before it dials `other`. The lower id dials first.
    pub(crate) fn stagger(me: &NodeId, other: &NodeId) -> Duration {
        if me < other { Duration::ZERO } else { DIAL_STAGGER }
    }

    /// Dials `address` until it is connected.
    pub(crate) fn want(&mut self, address: &str, now: Instant) {
        self.want_after(address, Duration::ZERO, now);
    }

    /// Dials `address` soon, although earlier dials may have failed: a connection with that server has just ended.
    pub(crate) fn want_again(&mut self, address: &str, now: Instant) {
        self.want(address, now);
        if let Some(dial) = self.wanted.get_mut(address).filter(|dial| dial.at > now + DIAL_PAUSE) {
            (dial.at, dial.backoff) = (now + DIAL_PAUSE, REDIAL);
        }
    }

    /// Like [`want`](Self::want), but starts after `pause`.
    pub(crate) fn want_after(&mut self, address: &str, pause: Duration, now: Instant) {
        if !self.own.contains(address) && !self.wanted.contains_key(address) {
            self.make_room();
            let dial = Dial {
                at: now + pause,
                backoff: REDIAL,
                under_way: false,
                until: None,
                wanted_by: WantedBy::Servers,
            };
            self.wanted.insert(address.into(), dial);
        }
    }

    /// If the list is full, removes the address that failed most often.
    fn make_room(&mut self) {
        if self.wanted.len() < ADDRESSES_MAX {
            return;
        }
        let others = self.wanted.iter().filter(|(address, _)| !self.seeds.contains(*address));
        let hopeless = others.max_by_key(|(_, dial)| (!dial.under_way, dial.backoff.next, dial.at));
        if let Some(address) = hopeless.map(|(address, _)| address.clone()) {
            self.wanted.remove(&address);
        }
    }

    /// Dials `address`, which a datagram named, for a few seconds, starting after `pause`. Ignored if too many such
    /// addresses are being dialled.
    pub(crate) fn meet(&mut self, address: &str, pause: Duration, now: Instant) {
        let strangers = self.wanted.values().filter(|it| it.wanted_by == WantedBy::Stranger);
        if self.wanted.contains_key(address) || strangers.count() >= STRANGERS_MAX {
            return;
        }
        self.want_after(address, pause, now);
        if let Some(dial) = self.wanted.get_mut(address) {
            (dial.until, dial.wanted_by) = (Some(now + STRANGER_TRY), WantedBy::Stranger);
        }
    }

    /// Dials `address`, which a user typed, for a minute.
    pub(crate) fn try_out(&mut self, address: &str, now: Instant) {
        self.want(address, now);
        if let Some(dial) = self.wanted.get_mut(address)
            && (!self.known.contains_key(address) || self.resting.contains(address))
        {
            (dial.until, dial.wanted_by) = (Some(now + TRY_OUT), WantedBy::Operator);
        }
    }

    /// Whether an operator named `address`, in `--peers` or later.
    pub(crate) fn is_named(&self, address: &str) -> bool {
        let dial = self.wanted.get(address);
        self.seeds.contains(address)
            || dial.is_some_and(|dial| dial.wanted_by == WantedBy::Operator)
    }

    /// Stops dialling the seeds for which `rests` holds, until the next call. `rests` also gets the server that last answered there.
    pub(crate) fn rest_seeds(&mut self, rests: impl Fn(&str, Option<&NodeId>) -> bool) {
        let resting = self.seeds.iter().filter(|seed| rests(seed, self.known.get(*seed)));
        self.resting = resting.cloned().collect();
    }

    /// Whether `--peers` may contain another server.
    pub(crate) fn has_peers(&self) -> bool {
        self.seeds.iter().any(|seed| !self.own.contains(seed))
    }

    /// From time to time dials the addresses again that should lead to a `missing` server, but led to this one or to a `connected`
    /// one. A name server or a route may have been wrong for a moment. The addresses that these servers have `advertised` are right.
    pub(crate) fn doubt<'a>(
        &mut self,
        missing: &[Address],
        advertised: impl Iterator<Item = &'a str>,
        connected: &[&NodeId],
        now: Instant,
    ) {
        if self.doubt_at.is_some_and(|at| now < at) {
            return;
        }
        self.doubt_at = Some(now + DOUBT_INTERVAL);
        let mut doubted: BTreeSet<String> = missing.iter().map(ToString::to_string).collect();
        if connected.len() + 1 < self.seeds.len() {
            // After a start, no server is known to be missing yet.
            doubted.extend(self.seeds.intersection(&self.own).cloned());
        }
        advertised.for_each(|address| _ = doubted.remove(address));
        for address in doubted {
            if self.own.remove(&address)
                || self.known.get(&address).is_some_and(|id| connected.contains(&id))
            {
                self.known.remove(&address);
                self.wanted.remove(&address);
                self.want(&address, now);
            }
        }
    }

    /// The addresses to dial now. Skips those that led to a server in `connected`.
    pub(crate) fn due(&mut self, now: Instant, connected: &[&NodeId]) -> Vec<String> {
        let Self { wanted, known, own, seeds, resting, .. } = self;
        let is_reached =
            |address: &String| known.get(address).is_some_and(|id| connected.contains(&id));
        wanted.retain(|address, dial| {
            let is_seed = seeds.contains(address);
            let is_over = !is_seed && dial.until.is_some_and(|until| now >= until);
            dial.under_way
                || (!own.contains(address) && (!is_reached(address) || is_seed) && !is_over)
        });
        // An address that led to a connected server stays marked as under way.
        let dialling =
            wanted.iter().filter(|(address, dial)| dial.under_way && !is_reached(address));
        let free = AT_ONCE_MAX.saturating_sub(dialling.count());
        let is_due = |(address, dial): &(&String, &mut Dial)| {
            let is_typed = dial.until.is_some_and(|until| now < until);
            let rests = resting.contains(*address) && !is_typed;
            !dial.under_way && !is_reached(address) && !rests && dial.at <= now
        };
        let mut due: Vec<(&String, &mut Dial)> = wanted.iter_mut().filter(is_due).collect();
        // The longest waiting first, so that every address gets its turn.
        due.sort_by_key(|(_, dial)| dial.at);
        due.truncate(free);
        due.into_iter()
            .map(|(address, dial)| {
                dial.under_way = true;
                address.clone()
            })
            .collect()
    }

    /// Records that a dial of `address` failed, or that its connection ended. It is retried after a pause.
    pub(crate) fn failed(&mut self, address: &str, now: Instant) {
        if let Some(dial) = self.wanted.get_mut(address) {
            dial.under_way = false;
            dial.at = now + dial.backoff.fail();
        }
    }

    /// Records that `id` answered at `address`, directly or through a relay.
    pub(crate) fn reached(&mut self, address: &str, id: &NodeId, is_direct: bool) {
        if is_direct {
            self.detours.remove(address);
        } else if self.seeds.contains(address) {
            self.detours.insert(address.into());
        }
        if self.known.len() >= ADDRESSES_MAX {
            // What is removed here is learned again by dialling the address.
            let is_used =
                |address: &String| self.wanted.get(address).is_some_and(|dial| dial.under_way);
            self.known.retain(|address, _| self.seeds.contains(address) || is_used(address));
        }
        self.known.insert(address.into(), id.clone());
        if let Some(dial) = self.wanted.get_mut(address) {
            (dial.backoff, dial.until) = (REDIAL, None);
            if dial.wanted_by == WantedBy::Stranger {
                dial.wanted_by = WantedBy::Servers;
            }
        }
    }

    /// Whether every seed has answered at least once. False if there are none.
    pub(crate) fn all_reached(&self) -> bool {
        let is_reached = |seed| self.known.contains_key(seed) || self.own.contains(seed);
        !self.seeds.is_empty() && self.seeds.iter().all(is_reached)
    }

    /// The number of servers in `--peers`, including this one, as far as is known. A server that is listed twice, by
    /// name and by IP address, counts once when both addresses have answered directly. A relayed address counts as a
    /// server of its own. Otherwise a stranger who relays all addresses to one server could make that server found the
    /// cluster without the others.
    ///
    /// There is one exception: if this server's own address is not in the list, one address that leads back here may be
    /// its own. If a stranger caused that, all servers but one found the cluster, and that one cannot found another.
    pub(crate) fn founders(&self) -> usize {
        let (mut direct, mut apart, mut back) = (BTreeSet::new(), 0, 0);
        for seed in self.seeds.difference(&self.own) {
            match (self.known.get(seed), self.detours.contains(seed)) {
                (Some(id), false) => _ = direct.insert(id),
                (None, true) => back += 1,
                (Some(_), true) | (None, false) => apart += 1,
            }
        }
        let has_met_others = self.seeds.iter().any(|seed| self.known.contains_key(seed));
        let is_one_own = back > 0 && has_met_others && self.seeds.is_disjoint(&self.own);
        // If all names lead here, a name server is wrong. Each server would found a cluster of its own.
        let least = self.seeds.len().min(2);
        (1 + direct.len() + apart + back - usize::from(is_one_own)).max(least)
    }

    /// Stops dialling `address`, unless it is a seed.
    pub(crate) fn forget(&mut self, address: &str) {
        if !self.seeds.contains(address) {
            self.wanted.remove(address);
        }
    }

    /// Notes that `address` leads back to this server through a relay. True if this is news about one of `--peers`.
    pub(crate) fn leads_back(&mut self, address: &str) -> bool {
        self.known.remove(address);
        self.seeds.contains(address) && self.detours.insert(address.into())
    }

    /// Records that `address` is this server's own.
    pub(crate) fn is_own(&mut self, address: &str) {
        if self.own.len() < ADDRESSES_MAX {
            self.own.insert(address.into());
        }
    }

    /// Notes that this server moved from `from`, which another one may use now, to `to`.
    pub(crate) fn moved(&mut self, from: &str, to: &str) {
        self.own.remove(from);
        self.is_own(to);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::start;

    #[test]
    fn a_server_that_returned_and_goes_again_is_dialled_soon() {
        let (mut dials, now) = (Dials::default(), start());
        dials.want("a:1", now);
        for _ in 0..8 {
            dials.due(now + DIAL_PAUSE_MAX, &[]);
            dials.failed("a:1", now + DIAL_PAUSE_MAX);
        }
        // It has connected to this server, and crashes.
        let soon = now + DIAL_PAUSE_MAX + DIAL_PAUSE;
        dials.want("a:1", now + DIAL_PAUSE_MAX);
        assert!(dials.due(soon, &[]).is_empty());
        dials.want_again("a:1", now + DIAL_PAUSE_MAX);
        assert_eq!(dials.due(soon, &[]), ["a:1"]);
    }

    #[test]
    fn an_address_is_dialled_once_at_a_time_and_again_after_a_growing_pause() {
        let now = start();
        let mut dials = Dials::new(&["a:1".into(), "own:1".into()], "own:1", now);
        assert_eq!(dials.due(now, &[]), ["a:1"]);
        assert!(dials.due(now, &[]).is_empty(), "under way");
        dials.failed("a:1", now);
        assert!(dials.due(now, &[]).is_empty(), "pausing");
        assert_eq!(dials.due(now + DIAL_PAUSE, &[]), ["a:1"]);
        dials.failed("a:1", now + DIAL_PAUSE);
        assert!(dials.due(now + DIAL_PAUSE * 2, &[]).is_empty(), "the pause has doubled");
        assert_eq!(dials.due(now + DIAL_PAUSE * 3, &[]), ["a:1"]);
    }

    #[test]
    fn a_connected_server_is_left_alone_and_a_lost_seed_is_dialled_again() {
        let now = start();
        let n2 = NodeId::from("n2");
        let mut dials = Dials::new(&["a:1".into()], "own:1", now);
        dials.due(now, &[]);
        dials.reached("a:1", &n2, true);
        dials.failed("a:1", now); // the dialled connection ended; another one to n2 stands
        let later = now + DIAL_PAUSE_MAX;
        assert!(dials.due(later, &[&n2]).is_empty());
        assert_eq!(dials.due(later, &[]), ["a:1"]);
    }

    #[test]
    fn a_resting_seed_is_dialled_only_if_somebody_types_it() {
        let now = start();
        let mut dials = Dials::new(&["member:1".into(), "former:1".into()], "own:1", now);
        dials.rest_seeds(|seed, _| seed == "former:1");
        assert_eq!(dials.due(now, &[]), ["member:1"]);
        dials.try_out("former:1", now);
        assert_eq!(dials.due(now, &[]), ["former:1"]);
        dials.failed("former:1", now);
        assert!(dials.due(now + TRY_OUT, &[]).is_empty());
        dials.rest_seeds(|_, _| false);
        assert_eq!(dials.due(now + TRY_OUT, &[]), ["former:1"]);
    }

    #[test]
    fn an_address_that_somebody_typed_is_given_up() {
        let now = start();
        let mut dials = Dials::new(&[], "own:1", now);
        dials.try_out("a:1", now);
        assert_eq!(dials.due(now, &[]), ["a:1"]);
        dials.failed("a:1", now);
        assert_eq!(dials.due(now + DIAL_PAUSE_MAX, &[]), ["a:1"]);
        dials.failed("a:1", now + DIAL_PAUSE_MAX);
        assert!(dials.due(now + TRY_OUT, &[]).is_empty());
        // An address that answered counts as a known server.
        dials.try_out("b:1", now);
        dials.due(now, &[]);
        dials.reached("b:1", &"n2".into(), true);
        dials.failed("b:1", now);
        assert_eq!(dials.due(now + TRY_OUT, &[]), ["b:1"]);
    }

    #[test]
    fn a_server_that_dialled_many_others_dials_one_more() {
        let now = start();
        let ids: Vec<NodeId> =
            (0..3 * AT_ONCE_MAX).map(|n| NodeId::from(format!("n{n}").as_str())).collect();
        let mut dials = Dials::default();
        let mut connected = Vec::new();
        for id in &ids {
            let address = format!("{id}:1");
            dials.want(&address, now);
            assert_eq!(dials.due(now, &connected), std::slice::from_ref(&address));
            dials.reached(&address, id, true);
            connected.push(id);
        }
    }

    #[test]
    fn made_up_addresses_take_neither_all_memory_nor_all_dials_nor_the_turn_of_a_server() {
        let mut now = start();
        let mut dials = Dials::new(&["seed:1".into()], "own:1", now);
        let mut dialled = Vec::new();
        for number in 0..10 * ADDRESSES_MAX {
            dials.want(&format!("a{number}:1"), now);
            dials.reached(&format!("b{number}:1"), &"n2".into(), true);
            dials.is_own(&format!("c{number}:1"));
        }
        assert!(dials.wanted.len() <= ADDRESSES_MAX && dials.known.len() <= ADDRESSES_MAX);
        assert!(dials.own.len() <= ADDRESSES_MAX);
        dials.want("real:1", now);
        while !(dialled.contains(&"real:1".to_string()) && dialled.contains(&"seed:1".to_string()))
        {
            let due = dials.due(now, &[]);
            assert!(due.len() <= AT_ONCE_MAX);
            due.iter().for_each(|address| dials.failed(address, now));
            dialled.extend(due);
            assert!(dialled.len() < 10 * ADDRESSES_MAX, "its turn never comes");
            now += DIAL_PAUSE;
        }
    }

    #[test]
    fn few_addresses_from_datagrams_are_dialled_at_a_time_and_not_for_long() {
        let now = start();
        let mut dials = Dials::new(&["seed:1".into()], "own:1", now);
        for number in 0..1000 {
            dials.meet(&format!("stranger{number}:1"), Duration::ZERO, now);
        }
        assert_eq!(dials.due(now, &[]).len(), 1 + STRANGERS_MAX);
        dials.reached("stranger0:1", &"n2".into(), true);
        for number in 0..1000 {
            dials.failed(&format!("stranger{number}:1"), now);
        }
        let later = now + STRANGER_TRY;
        assert_eq!(dials.due(later, &[]), ["stranger0:1"], "it turned out to be a server");
        dials.meet("another:1", Duration::ZERO, later);
        assert_eq!(dials.due(later, &[]), ["another:1"]);
        assert!(dials.is_named("seed:1") && !dials.is_named("another:1"));
    }

    #[test]
    fn each_server_that_the_seeds_lead_to_counts_once() {
        let seeds = ["own:1", "me:1", "n2:1", "10.0.0.2:1", "n3:1"].map(String::from);
        let mut dials = Dials::new(&seeds, "own:1", start());
        assert_eq!(dials.founders(), 5, "what is not known may be another server");
        dials.is_own("me:1");
        dials.reached("n2:1", &"n2".into(), true);
        assert_eq!(dials.founders(), 4);
        dials.reached("10.0.0.2:1", &"n2".into(), true);
        assert_eq!(dials.founders(), 3);
    }

    #[test]
    fn a_stranger_before_other_servers_does_not_make_them_count_less() {
        let seeds = ["n1:1", "n2:1", "n3:1", "n4:1"].map(String::from);
        let mut dials = Dials::new(&seeds, "n1:1", start());
        assert!(dials.leads_back("n2:1") && !dials.leads_back("n2:1"), "told once");
        dials.leads_back("n3:1");
        assert_eq!(dials.founders(), 4);
        dials.reached("n2:1", &"n4".into(), false);
        dials.reached("n3:1", &"n4".into(), false);
        dials.reached("n4:1", &"n4".into(), true);
        assert_eq!(dials.founders(), 4);
        // The relay is gone.
        dials.reached("n2:1", &"n2".into(), true);
        dials.reached("n3:1", &"n3".into(), true);
        assert_eq!(dials.founders(), 4);
    }

    #[test]
    fn servers_behind_routers_that_translate_addresses_count_once_each() {
        // Each server is reached at an address that it does not know itself.
        let seeds = ["host1:1", "host2:1", "host3:1"].map(String::from);
        let mut dials = Dials::new(&seeds, "10.0.0.1:1", start());
        dials.leads_back("host1:1");
        assert_eq!(dials.founders(), 4, "it may be a stranger that answers");
        dials.reached("host2:1", &"n2".into(), false);
        assert_eq!(dials.founders(), 3);
        dials.reached("host3:1", &"n3".into(), false);
        assert_eq!(dials.founders(), 3);
    }

    #[test]
    fn the_lower_id_of_a_pair_dials_first() {
        let (n2, n10) = (NodeId::from("n2"), NodeId::from("n10"));
        assert!(Dials::stagger(&n2, &n10) < Dials::stagger(&n10, &n2));
    }

    #[test]
    fn an_address_that_once_led_back_here_is_dialled_again() {
        let (seeds, now) = (["n1:1", "n2:1"].map(String::from), start());
        let mut dials = Dials::new(&seeds, "n1:1", now);
        dials.is_own("n2:1");
        assert!(dials.due(now, &[]).is_empty());
        dials.doubt(&[], ["n1:1"].into_iter(), &[], now);
        assert_eq!(dials.due(now, &[]), ["n2:1"]);
    }
}
