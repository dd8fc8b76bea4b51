//! Users who send messages without a pause while their servers die. They use clients of the library, which find another server by
//! themselves, and record everything that happens.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::thread::{JoinHandle, sleep, spawn};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, bounded, select};
use parking_lot::Mutex;
use roundtable::client::event::ClientEvent;
use roundtable::client::{ChatClient, ClientSettings};
use roundtable_lab::sim::checker::Order;

use super::cluster::Cluster;
use super::history::{MemberLog, Step, complaints};
use super::wire::RawClient;
use super::{ROOM, wait_within};

/// How long all deliveries may take after the servers have recovered.
const SETTLE_LIMIT: Duration = Duration::from_secs(60);

/// The record of a user.
#[derive(Default)]
struct Record {
    steps: Vec<Step>,
    /// The texts of messages that are not acknowledged yet, by id.
    texts: BTreeMap<String, String>,
    acked_at: Vec<Instant>,
    shown: usize,
    joined: bool,
    /// Events that a user would be told of: Moved, Disconnected, Reconnected, refused.
    news: Vec<String>,
}

struct Talker {
    name: String,
    client: Arc<ChatClient>,
    record: Arc<Mutex<Record>>,
    listener: JoinHandle<()>,
    writer: Option<JoinHandle<()>>,
}

/// Some users in one room.
pub(crate) struct Talk {
    talkers: Vec<Talker>,
    /// Dropped to stop the writers.
    stop: Option<Sender<()>>,
    /// Dropped to stop the listeners.
    quit: Option<Sender<()>>,
    /// The order in which messages must be delivered.
    order: Order,
}

impl Talk {
    /// Starts `count` users, spread over the servers of `cluster`. Each writes a message every `pause`.
    pub(crate) fn start(cluster: &Cluster, count: usize, pause: Duration) -> Self {
        let (stop, stopped) = bounded(0);
        let (quit, quitted) = bounded(0);
        let order = if cluster.has_one_order() { Order::Total } else { Order::Causal };
        let mut talk = Self { talkers: Vec::new(), stop: Some(stop), quit: Some(quit), order };
        for number in 0..count {
            let mut settings = ClientSettings::new(&format!("talker{number}"));
            settings.cluster.clone_from(&cluster.name);
            let client = Arc::new(ChatClient::new(settings).unwrap());
            let first = number % cluster.servers.len();
            let addresses: Vec<String> =
                cluster.connect_list(first).split(',').map(str::to_string).collect();
            client.start_any(&addresses).unwrap();
            client.join_room_with_history(ROOM, Some(0));
            talk.talkers.push(Talker::listen(format!("talker{number}"), client, quitted.clone()));
        }
        // Nobody writes before all are in the room, so that all receive everything.
        for talker in &talk.talkers {
            let there = wait_within(SETTLE_LIMIT, || talker.record.lock().joined.then_some(()));
            assert!(there.is_some(), "{} is in the room", talker.name);
        }
        for talker in &mut talk.talkers {
            talker.write(pause, stopped.clone());
        }
        talk
    }

    /// The longest wait of a user for an acknowledgement since `since`, which must be some time ago.
    pub(crate) fn longest_silence(&self, since: Instant) -> Duration {
        let silence = |talker: &Talker| {
            let acked_at = &talker.record.lock().acked_at;
            let mut last = since;
            let mut longest = Duration::ZERO;
            for at in acked_at.iter().filter(|at| **at >= since) {
                longest = longest.max(*at - last);
                last = *at;
            }
            longest.max(Instant::now().duration_since(last))
        };
        self.talkers.iter().map(silence).max().unwrap_or_default()
    }

    /// The total number of acknowledgements.
    pub(crate) fn acked(&self) -> usize {
        self.acked_each().iter().sum()
    }

    /// The number of acknowledgements of each user.
    pub(crate) fn acked_each(&self) -> Vec<usize> {
        self.talkers.iter().map(|talker| talker.record.lock().acked_at.len()).collect()
    }

    /// What the users were told besides messages, with the user's name in front.
    pub(crate) fn news(&self) -> Vec<String> {
        let tell = |talker: &Talker| {
            let news = talker.record.lock().news.clone();
            news.into_iter().map(|text| format!("{}: {text}", talker.name)).collect::<Vec<_>>()
        };
        self.talkers.iter().flat_map(tell).collect()
    }

    /// How many such lines each user got.
    pub(crate) fn told_each(&self) -> Vec<usize> {
        self.talkers.iter().map(|talker| talker.record.lock().news.len()).collect()
    }

    /// Stops the writers, and waits until all messages are acknowledged and delivered. Returns the violations and the number of messages.
    pub(crate) fn finish(mut self) -> (Vec<String>, usize) {
        drop(self.stop.take());
        // A writer may send one more message first.
        for writer in self.talkers.iter_mut().filter_map(|talker| talker.writer.take()) {
            writer.join().unwrap();
        }
        for talker in &self.talkers {
            talker.client.wait_acknowledged(SETTLE_LIMIT);
        }
        let written: usize = self.talkers.iter().map(Talker::written).sum();
        let all_shown = || {
            let done = |talker: &Talker| talker.record.lock().shown >= written;
            self.talkers.iter().all(done).then_some(())
        };
        let _ = wait_within(SETTLE_LIMIT, all_shown);
        // Long enough for a duplicate delivery.
        sleep(Duration::from_millis(500));
        drop(self.quit.take());
        let mut logs = Vec::new();
        for talker in self.talkers {
            talker.client.stop();
            talker.listener.join().unwrap();
            let steps = std::mem::take(&mut talker.record.lock().steps);
            logs.push(MemberLog { name: talker.name, steps });
        }
        (complaints(&logs, self.order), written)
    }
}

impl Talker {
    /// Starts to record the events of `client`, until `quitted` is disconnected.
    fn listen(name: String, client: Arc<ChatClient>, quitted: Receiver<()>) -> Self {
        let record: Arc<Mutex<Record>> = Arc::default();
        let events = client.events().clone();
        let kept = record.clone();
        let listener = spawn(move || {
            loop {
                select! {
                    recv(quitted) -> _ => return,
                    recv(events) -> event => match event {
                        Ok(event) => kept.lock().note(event),
                        Err(_) => return,
                    },
                }
            }
        });
        Self { name, client, record, listener, writer: None }
    }

    /// Starts to write a message every `pause`, until `stopped` is disconnected.
    fn write(&mut self, pause: Duration, stopped: Receiver<()>) {
        let (client, record, name) = (self.client.clone(), self.record.clone(), self.name.clone());
        self.writer = Some(spawn(move || {
            for number in 0_u64.. {
                let text = format!("{name}-{number}");
                // Holds the lock, so that the message is recorded before its acknowledgement.
                let mut kept = record.lock();
                kept.steps.push(Step::Wrote(text.clone()));
                let sent = client.send_message(&text, ROOM);
                let Ok(message_id) = sent else {
                    kept.steps.pop();
                    return;
                };
                kept.texts.insert(message_id, text);
                // Slower while messages wait. At a fixed rate, servers on a slow machine never catch up after a fault.
                let pause = pause * (1 + kept.texts.len().min(80) as u32 / 8);
                drop(kept);
                if stopped.recv_timeout(pause)
                    == Err(crossbeam_channel::RecvTimeoutError::Disconnected)
                {
                    return;
                }
            }
        }));
    }

    fn written(&self) -> usize {
        let wrote = |step: &&Step| matches!(step, Step::Wrote(_));
        self.record.lock().steps.iter().filter(wrote).count()
    }
}

impl Record {
    #[expect(clippy::disallowed_methods, reason = "silence is measured in real time")]
    fn note(&mut self, event: ClientEvent) {
        match event {
            ClientEvent::Delivered(delivery) => {
                self.shown += 1;
                self.steps.push(Step::Shown(delivery.text.source().into()));
            }
            ClientEvent::Acked { message_id } => {
                self.acked_at.push(Instant::now());
                // A repeated acknowledgement is ignored.
                if let Some(text) = self.texts.remove(&message_id) {
                    self.steps.push(Step::Acked(text));
                }
            }
            ClientEvent::Joined { .. } => self.joined = true,
            ClientEvent::Disconnected { reason } => {
                self.news.push(format!("disconnected: {reason}"));
            }
            ClientEvent::Moved { reason, resent, .. } => {
                self.news.push(format!("moved: {reason}, {resent} messages sent again"));
            }
            ClientEvent::Reconnected { resent, .. } => {
                self.news.push(format!("reconnected, {resent} messages sent again"));
            }
            ClientEvent::Refused { code, reason, .. } => {
                self.news.push(format!("{code}: {reason}"));
            }
            ClientEvent::Ended { reason } => self.news.push(format!("ended: {reason}")),
            ClientEvent::Gap { missing, .. } => self.news.push(format!("gap: {missing}")),
            _ => {}
        }
    }
}

/// Panics unless a reader on each server receives the same `written` messages, in the same order if that is guaranteed.
fn assert_equal_rooms(cluster: &Cluster, written: usize) {
    let mut orders = Vec::new();
    for server in &cluster.servers {
        let name = format!("reader-of-{}", server.id);
        // A server that was cut off first fetches the messages that it missed.
        let joined = wait_within(SETTLE_LIMIT, || {
            let mut reader = RawClient::join(server.address, &name);
            reader.try_join_room(ROOM, u32::MAX).map(|joined| (reader, joined))
        });
        let (mut reader, joined) = joined.unwrap_or_else(|| panic!("{name} gets into the room"));
        assert_eq!(joined.history as usize, written, "messages on {}", server.id);
        let order = reader.texts(written);
        let texts: BTreeSet<&String> = order.iter().collect();
        assert_eq!(texts.len(), written, "each once on {}", server.id);
        orders.push(order);
    }
    if cluster.has_one_order() {
        assert!(orders.iter().all(|order| *order == orders[0]), "one order on all servers");
    }
}

/// Stops the users and checks everything.
pub(crate) fn assert_nothing_lost(cluster: &Cluster, talk: Talk) {
    cluster.wait_ready();
    let news = talk.news();
    let (complaints, written) = talk.finish();
    assert!(complaints.is_empty(), "{complaints:#?}\n{news:#?}");
    assert_equal_rooms(cluster, written);
    println!("{written} messages, all acknowledged, none lost, none twice");
}
