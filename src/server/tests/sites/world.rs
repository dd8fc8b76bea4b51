//! Test clusters, and the slow connections between them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};

use super::people::Person;
use crate::domain::NodeId;
use crate::network::transport::OWN_ADDR;
use crate::protocol::Envelope;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::settings::Admission;
use crate::server::test_cluster::{End, TestCluster, config};

pub(super) const TICK_MS: u64 = 50;
pub(super) const WALL_MS: u64 = 1_800_000_000_000;

/// A connection between two sites. Each side has what is on its way to it; `None` is the end.
struct Wire {
    sides: [(usize, End); 2],
    queues: [VecDeque<(u64, Option<Envelope>)>; 2],
}

/// What has arrived from other sites.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Traffic {
    pub(super) packets: u64,
    pub(super) bytes: u64,
    /// Copies of messages.
    pub(super) rows: u64,
}

#[derive(Default)]
pub(super) struct World {
    pub(super) sites: Vec<TestCluster>,
    pub(super) people: BTreeMap<String, Person>,
    /// Packets from the first to the second site are held back, and dials fail.
    pub(super) cuts: BTreeSet<(usize, usize)>,
    /// A site whose beats are those of version 0.8.
    pub(super) too_old: Option<usize>,
    pub(super) traffic: Traffic,
    pub(super) ms: u64,
    seed: u64,
    wires: Vec<Wire>,
}

pub(super) fn message(kind: &str, id: &str, room: &str, content: &Value) -> Envelope {
    Envelope::deserialize(
        &json!({"type": kind, "message_id": id, "room_id": room, "content": content}).to_string(),
    )
    .unwrap()
}

/// Whether the server of `end` still has that connection.
pub(super) fn is_open(cluster: &TestCluster, (id, conn): &End) -> bool {
    cluster.nodes.get(id).is_some_and(|it| it.node.conns.contains_key(conn))
}

impl World {
    /// Clusters that are not linked yet. Their blocks and logs are so short that the store and snapshots are in use.
    pub(super) fn apart(sites: usize, servers: usize, seed: u64) -> Self {
        let mut world = Self { seed, ..Self::default() };
        for site in 0..sites {
            let mut cluster = TestCluster::default();
            (cluster.far_dials, cluster.history_bytes) = (Some(Vec::new()), Some((600, 1 << 20)));
            cluster.set_wall_ahead(WALL_MS);
            let ids: Vec<String> =
                (1..=servers).map(|number| format!("s{site}n{number}")).collect();
            for (number, id) in ids.iter().enumerate() {
                let mut config = config(id, &ids.iter().map(String::as_str).collect::<Vec<_>>(), 1);
                (config.design, config.admission) = ("raft".into(), Admission::Accounts);
                (config.compact_after, config.seed) =
                    (20 * sites as u64, seed << 20 | (site * 10 + number) as u64);
                cluster.start(config);
            }
            world.sites.push(cluster);
        }
        world.until("all are ready", |it| {
            it.sites.iter().flat_map(|it| it.nodes.values()).all(|it| it.node.is_ready())
        });
        world
    }

    /// The sites `s0`, which is the first one, `s1` and so on.
    pub(super) fn linked(sites: usize, servers: usize, seed: u64) -> Self {
        let mut world = Self::apart(sites, servers, seed);
        (1..sites).for_each(|site| world.link(site));
        world.until("all have the present rules", |it| {
            (1..sites).all(|site| it.state(site).sites.has_rules(V0_5))
        });
        world.agree();
        world
    }

    pub(super) fn link(&mut self, site: usize) {
        let name = format!("s{site}");
        let own = &self.order(site, "SITE", json!({"kind": "introduce", "name": name}))["own"];
        let admitted = self.order(
            0,
            "SITE",
            json!({"kind": "admit", "name": name, "site": own, "first": "s0"}),
        );
        let joined = self.order(
            site,
            "SITE",
            json!({"kind": "join", "name": name, "records": admitted["records"]}),
        );
        assert_eq!(joined["status"]["name"], name, "{admitted} {joined}");
    }

    /// Sends the request of an operator, and does not wait.
    pub(super) fn begin_order(&mut self, site: usize, kind: &str, content: &Value) -> Option<End> {
        let cluster = &mut self.sites[site];
        let operator = cluster.connect(&cluster.nodes.keys().next()?.to_string());
        cluster.say(&operator, message(kind, "order", "", content));
        Some(operator)
    }

    /// The content of the answer to an operator.
    pub(super) fn order(&mut self, site: usize, kind: &str, content: Value) -> Value {
        let (operator, mut answer) = (self.begin_order(site, kind, &content).unwrap(), None);
        self.until("the operator is answered", |it| {
            answer = it.sites[site].take(&operator).into_iter().find(|it| it.message_id == "order");
            answer.is_some()
        });
        self.sites[site].hang_up(&operator);
        json!(answer)["content"].clone()
    }

    /// The latest state of `site`.
    pub(super) fn state(&self, site: usize) -> &ReplicatedStorage {
        self.states(site).max_by_key(|it| it.applied()).unwrap()
    }

    pub(super) fn states(&self, site: usize) -> impl Iterator<Item = &ReplicatedStorage> {
        self.sites[site].nodes.values().map(|it| &it.node.log_engine().unwrap().storage)
    }

    pub(super) fn texts(&self, site: usize, room: &str) -> Vec<String> {
        self.state(site).messages(room).iter().map(|entry| entry.post().text().into()).collect()
    }

    /// The index that the message with `text` has at `site`.
    pub(super) fn index(&self, site: usize, room: &str, text: &str) -> u64 {
        self.state(site)
            .messages(room)
            .iter()
            .find(|it| it.content.text().ends_with(text))
            .expect(text)
            .seq
            .unwrap()
    }

    /// The messages of `room` with their details, in a form that must be the same at all sites.
    pub(super) fn view(&self, site: usize, room: &str) -> Vec<Value> {
        let state = self.state(site);
        let view = |(msg, text): (&crate::protocol::Entry, String)| {
            let read = state.messages.cache().patiently(|| {
                let details = state.messages.details(room, msg.seq.unwrap())?;
                Ok((
                    state
                        .messages
                        .message(room, details.thread.unwrap_or(0))?
                        .map(|it| it.message_id),
                    details,
                ))
            });
            let (root, details) = read.unwrap();
            let all = json!(details);
            json!([
                msg.message_id,
                text,
                root,
                details.replies.len(),
                all["reactions"],
                all["pinned"],
                all["edited_ms"]
            ])
        };
        state.messages(room).iter().zip(self.texts(site, room)).map(view).collect()
    }

    pub(super) fn living(&self) -> Vec<usize> {
        (0..self.sites.len()).filter(|site| !self.sites[*site].nodes.is_empty()).collect()
    }

    pub(super) fn cut_off(&mut self, site: usize) {
        self.cuts.extend((0..self.sites.len()).flat_map(|other| [(site, other), (other, site)]));
    }

    pub(super) fn kill(&mut self, site: usize) {
        while let Some(id) = self.sites[site].nodes.keys().next().cloned() {
            self.sites[site].crash(id.as_str());
        }
    }

    /// Resets the connections of `site`. What is on its way is lost.
    pub(super) fn reset(&mut self, site: usize) {
        for wire in self.wires.iter_mut().filter(|it| it.sides.iter().any(|side| side.0 == site)) {
            wire.queues = [[(0, None)].into(), [(0, None)].into()];
        }
    }

    pub(super) fn count_links(&self) -> usize {
        self.wires.len()
    }

    /// Runs until no site has appended anything for a second.
    pub(super) fn agree(&mut self) {
        let mut last = (0, 0);
        self.until("the sites fall silent", |it| {
            let applied = it
                .living()
                .into_iter()
                .flat_map(|site| it.states(site))
                .map(ReplicatedStorage::applied)
                .sum();
            last = if applied == last.0 { last } else { (applied, it.ms) };
            it.ms >= last.1 + 1000
        });
    }

    #[track_caller]
    pub(super) fn until(&mut self, what: &str, mut is_so: impl FnMut(&mut Self) -> bool) {
        let end = self.ms + 90_000;
        while !is_so(self) {
            assert!(self.ms < end, "it is never so that {what}");
            self.advance(TICK_MS);
        }
    }

    pub(super) fn advance(&mut self, ms: u64) {
        for _ in 0..ms / TICK_MS {
            self.ms += TICK_MS;
            for site in 0..self.sites.len() {
                self.sites[site].advance(TICK_MS);
                for (id, address) in self.sites[site].far_dials.replace(Vec::new()).unwrap() {
                    self.dial((site, &id), address);
                }
            }
            let mut wires = std::mem::take(&mut self.wires);
            wires.retain_mut(|wire| self.carry(wire, 0) | self.carry(wire, 1));
            self.wires = wires;
            self.people.values_mut().for_each(|it| it.tick(&mut self.sites[it.site], self.ms));
        }
    }

    fn dial(&mut self, (site, id): (usize, &NodeId), address: String) {
        let (far, to) = (
            address[1..].split('n').next().unwrap().parse().unwrap(),
            address.trim_end_matches(":1"),
        );
        if !self.sites[site].nodes.contains_key(id) {
            return;
        }
        let is_cut =
            far == site || self.cuts.contains(&(site, far)) || self.cuts.contains(&(far, site));
        if is_cut || !self.sites[far].nodes.contains_key(&NodeId::from(to)) {
            return self.sites[site].step(id, |node, step| node.dial_failed(&address, false, step));
        }
        let (conn, there) = (self.sites[site].new_conn(), self.sites[far].connect(to));
        self.sites[site]
            .step(id, |node, step| node.handle_join(conn, OWN_ADDR, Some(address), step));
        self.wires.push(Wire {
            sides: [(site, (id.clone(), conn)), (far, there)],
            queues: Default::default(),
        });
    }

    /// Moves the packets for the side `at`, which take one to three ticks. Returns whether that side is open.
    fn carry(&mut self, Wire { sides, queues }: &mut Wire, at: usize) -> bool {
        let ((from, sender), (to, receiver), queue) = (&sides[1 - at], &sides[at], &mut queues[at]);
        let due = self.ms
            + TICK_MS
                * fastrand::Rng::with_seed(self.seed << 32 | (from * 1000 + to) as u64).u64(0..3);
        queue.extend(self.sites[*from].take(sender).into_iter().map(|msg| (due, Some(msg))));
        queue.extend((!is_open(&self.sites[*from], sender)).then_some((due, None)));
        while is_open(&self.sites[*to], receiver)
            && !self.cuts.contains(&(*from, *to))
            && let Some((_, next)) = queue.pop_front_if(|(due, _)| *due <= self.ms)
        {
            let Some(mut msg) = next else {
                self.sites[*to].hang_up(receiver);
                break;
            };
            if self.too_old == Some(*from) {
                let json = msg
                    .content
                    .object()
                    .unwrap_or_default()
                    .replace(r#""upgrade""#, r#""unknown""#);
                if let Ok(content) = serde_json::from_str::<Value>(&json) {
                    msg = msg.with_content(&content);
                }
            }
            self.traffic.packets += 1;
            self.traffic.bytes += msg.to_frame().len() as u64;
            self.traffic.rows +=
                msg.content.object().unwrap_or_default().matches(r#""body":{"said""#).count()
                    as u64;
            self.sites[*to].say(receiver, msg);
        }
        is_open(&self.sites[*to], receiver)
    }
}
