//! Fuzz targets that need a whole server. See [`crate::testing::fuzzing`].

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use serde_json::Value;

use crate::domain::{Incarnation, Key, NodeId};
use crate::network::transport::Outbox;
use crate::protocol::Envelope;
use crate::protocol::content::Deletion;
use crate::server::election::ElectionKind;
use crate::server::replicated_log::LogEngine;
use crate::server::server_node::recovery::LogOpening;
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::{End, Forgery, TestCluster, config};
use crate::server::{ServerNode, Step};
use crate::storage::snapshot::{self, Contents};
use crate::storage::{DataFolder, FileLog, LogOptions, Storage, record};
use crate::testing::fuzzing::memory;
use crate::testing::{processor_time, start};

mod history;

pub use history::history;

/// The most processor time that one step of a server may take. Fuzzing builds are about ten times slower than others.
const STEP_MAX: Duration = Duration::from_millis(200);
/// The current time in milliseconds since 1970. It is a little later than in the examples of the protocol and in the
/// inputs.
const WALL_MS: u64 = 1_800_000_000_000;
/// The most events of one input that are used.
const EVENTS_MAX: usize = 100;

/// The server `id`, with the same names as in the examples of the protocol (`docs/reference/messages.md`).
fn known_config(id: &'static str, peers: &[&str], design: &[u8]) -> NodeConfig {
    let (random, disk_id) = match id {
        "n1" => (0xcb0f, "1ab29cad602a3acf"),
        _ => (0xc3cf, "ab31f06d92c5e884"),
    };
    let config = config(id, peers, random.into());
    let (design, election) = match design {
        b"raft" => ("raft", ElectionKind::Bully),
        b"sequencer" => ("sequencer", ElectionKind::Bully),
        _ => ("ring", ElectionKind::default()),
    };
    NodeConfig {
        incarnation: Incarnation::new(&config.server_id, 1, random),
        disk_id: disk_id.into(),
        cluster: "roundtable".into(),
        key: Some(Key::new([1; 32])),
        design: design.into(),
        election,
        ..config
    }
}

/// Two servers, where the input controls the messages to the first one.
///
/// The first line is the design. Each further line is an event. Its first character is the kind of event:
///
/// ```text
///   a{…}  alice, a client, says this      u{…}  a datagram says this       t  half a second passes
///   s{…}  a stranger says this            p{…}  the other server says this
///   ~4 7 {"a":1}   in the 4th message from now on that the other server says, the 7th value is this one
/// ```
///
/// After a design such as `raft blocks` the servers have old messages in their stores, and the first one keeps asking for a block that
/// both have lost. `BLOCK` in what the other server says stands for its id.
///
/// No step may take long. Unless the other server sent false messages, a new client must be served afterwards.
pub fn cluster(data: &[u8]) {
    let mut lines = data.split(|byte| *byte == b'\n');
    let mut play = Play::new(lines.next().unwrap_or_default());
    for line in lines.take(EVENTS_MAX) {
        if let Some((speaker, words)) = line.split_first() {
            play.act(*speaker, words);
        }
    }
    play.cluster.advance(500);
    if !play.has_lied {
        play.assert_serves();
    }
    let longest = play.cluster.longest_step.expect("the steps are measured");
    assert!(longest < STEP_MAX, "one step took {longest:?}");
}

struct Play {
    cluster: TestCluster,
    alice: End,
    stranger: End,
    has_lied: bool,
    /// The id of the block that the servers lack, if any.
    lost: String,
}

impl Play {
    /// Two servers with a leader, and `with_blocks` that are small.
    fn start(design: &[u8], with_blocks: bool) -> TestCluster {
        let mut cluster = TestCluster::default();
        cluster.set_wall_ahead(WALL_MS);
        cluster.history_bytes = with_blocks.then_some((150, 1 << 20));
        for id in ["n1", "n2"] {
            let config = known_config(id, &["n1", "n2"], design);
            let compact_after = if with_blocks { 5 } else { config.compact_after };
            cluster.start(NodeConfig { compact_after, ..config });
        }
        cluster.advance(2000);
        cluster
    }

    /// Two servers to which bob has said twenty messages, and deleted two of them.
    fn with_blocks(design: &[u8]) -> TestCluster {
        let mut cluster = Self::start(design, true);
        let bob = cluster.member("n2", "bob", "lobby");
        for number in 0..20 {
            cluster.chat(&bob, "lobby", &format!("m{number}"));
            if number % 7 == 6 {
                let deletion =
                    Deletion { target: format!("m{}", number - 5), ..Deletion::default() };
                let delete = Envelope::typed("DELETE", "").with_id(format!("d{number}"));
                cluster.say(&bob, delete.in_room("lobby").with_content(&deletion));
            }
            cluster.advance(200);
        }
        cluster.advance(1200);
        cluster
    }

    /// Takes the same block from both servers, and lets the first one notice. Returns its id.
    fn lose_block(cluster: &mut TestCluster) -> String {
        let engine = cluster.node("n1").log_engine().expect("it has a log");
        let id = engine.storage.messages.block_ids(false)[0];
        cluster.stores.values().for_each(|store| store.lose(id));
        cluster.restart("n1");
        cluster.advance(3000);
        assert_eq!(cluster.node("n1").log_engine().map(LogEngine::count_missing_blocks), Some(1));
        id.to_string()
    }

    fn new(design: &[u8]) -> Self {
        let with_blocks =
            design.strip_suffix(b" blocks").filter(|it| matches!(*it, b"raft" | b"sequencer"));
        let mut cluster = with_blocks.map_or_else(|| Self::start(design, false), Self::with_blocks);
        let lost = with_blocks.map_or_default(|_| Self::lose_block(&mut cluster));
        let alice = cluster.client("n1", "alice");
        cluster.join(&alice, "lobby", crate::protocol::content::JoinRoom::default());
        let stranger = cluster.connect("n1");
        cluster.advance(100);
        cluster.longest_step = Some(Duration::ZERO);
        Self { cluster, alice, stranger, has_lied: false, lost }
    }

    fn act(&mut self, speaker: u8, words: &[u8]) {
        let n1 = NodeId::from("n1");
        match speaker {
            b'a' => self.alice = self.say(self.alice.clone(), words),
            b's' => self.stranger = self.say(self.stranger.clone(), words),
            b'u' => {
                if let Ok(msg) = Envelope::decode(words) {
                    let from = ([127, 0, 0, 1], 9).into();
                    self.cluster.step(&n1, |node, step| node.handle_udp_message(&msg, from, step));
                    self.cluster.run();
                }
            }
            b'p' => {
                self.has_lied = true;
                if let Some(conn) = self.cluster.nodes[&n1].peers.get(&"n2".into()) {
                    let link = (n1, *conn);
                    let named = str::from_utf8(words).map(|it| it.replace("BLOCK", &self.lost));
                    self.say(link, named.as_ref().map_or(words, String::as_bytes));
                }
            }
            b'~' => {
                self.has_lied = true;
                let words = String::from_utf8_lossy(words);
                let mut words = words.splitn(3, ' ');
                let mut number = || words.next().and_then(|word| word.parse().ok()).unwrap_or(0);
                let (skipped, place) = (number(), number());
                if let Some(Ok(value)) = words.next().map(serde_json::from_str) {
                    self.cluster.forged = Some(forgery(skipped, place, value));
                }
            }
            b't' => self.cluster.advance(500),
            _ => {}
        }
    }

    /// Sends `frame` to a server on a connection, in the way its reader would. Returns the same connection, or a new
    /// one if it was closed.
    fn say(&mut self, from: End, frame: &[u8]) -> End {
        match Envelope::receive(frame) {
            Ok(msg) => self.cluster.say(&from, msg),
            Err(error) => {
                self.cluster.step(&from.0, |node, step| {
                    node.refuse(from.1, &error.message_id, &error.content, step)
                });
                self.cluster.run();
            }
        }
        self.cluster.take(&from);
        if self.cluster.is_closed(&from) { self.cluster.connect("n1") } else { from }
    }

    fn assert_serves(&mut self) {
        self.cluster.advance(3000);
        let zoe = self.cluster.client("n1", "zoe");
        self.cluster.join(&zoe, "zoes-room", crate::protocol::content::JoinRoom::default());
        self.cluster.advance(500);
        self.cluster.chat(&zoe, "zoes-room", "last");
        self.cluster.advance(500);
        let got = self.cluster.take(&zoe);
        let is_answer = |msg: &Envelope| msg.type_name() == "ACK" && msg.message_id == "last";
        assert!(got.iter().any(is_answer), "zoe got {got:?}");
    }
}

/// Changes a message that the other server sends. See [`cluster`].
fn forgery(mut skipped: usize, place: usize, value: Value) -> Forgery {
    let mut value = Some(value);
    Box::new(move |msg| {
        if skipped > 0 {
            skipped -= 1;
            return;
        }
        let Some(value) = value.take() else { return };
        let mut json = serde_json::from_slice(&msg.to_frame()).expect("a message is JSON");
        let count = count_values(&json);
        replace(&mut json, &mut (place % count), value);
        // A message that cannot be parsed would end the connection.
        if let Ok(forged) = Envelope::decode(json.to_string().as_bytes()) {
            *msg = forged;
        }
    })
}

fn count_values(json: &Value) -> usize {
    match json {
        Value::Object(fields) => 1 + fields.values().map(count_values).sum::<usize>(),
        Value::Array(items) => 1 + items.iter().map(count_values).sum::<usize>(),
        _ => 1,
    }
}

/// Replaces the value at `place`, counted in depth-first order, by `value`. Returns `value` if there are fewer values.
fn replace(json: &mut Value, place: &mut usize, value: Value) -> Option<Value> {
    if *place == 0 {
        *json = value;
        return None;
    }
    *place -= 1;
    let parts: Vec<&mut Value> = match json {
        Value::Object(fields) => fields.values_mut().collect(),
        Value::Array(items) => items.iter_mut().collect(),
        _ => Vec::new(),
    };
    let mut left = Some(value);
    for part in parts {
        left = replace(part, place, left?);
    }
    left
}

/// A data folder with arbitrary files, as a server finds it at the start.
///
/// The first line is the design. A line such as `=log/00000001.jsonl` begins a file. Log records and snapshots without
/// a checksum get the right one.
pub fn folder(data: &[u8]) {
    let folder = tempfile::tempdir_in(memory()).expect("a folder in memory");
    let design = data.split(|byte| *byte == b'\n').next().unwrap_or_default();
    write_files(folder.path(), &data[design.len()..]).expect("files that can be written");
    let config = known_config("n1", &["n2"], design);
    let mut rng = fastrand::Rng::with_seed(1);
    let opened = DataFolder::open(
        folder.path(),
        &config.server_id,
        &config.cluster,
        config.design.name(),
        &mut rng,
    );
    let Ok(mut opened) = opened else { return };
    let how = LogOpening {
        options: LogOptions::default(),
        repair: data.last() == Some(&b'r'),
        can_repair: true,
        has_one_order: config.design.has_one_order(),
        wall_ms: WALL_MS,
    };
    let make = |folder: &DataFolder| {
        let (incarnation, disk_id) = (folder.incarnation().clone(), folder.disk_id().into());
        ServerNode::new(NodeConfig { incarnation, disk_id, ..config.clone() }, start())
    };
    if let Ok((log, node)) = how.open(&mut opened, &mut rng, make) {
        run(node, &log);
    }
}

/// Writes the files that `data` describes into `folder`.
fn write_files(folder: &Path, data: &[u8]) -> io::Result<()> {
    fs::create_dir(folder.join("log"))?;
    // The newline before a name belongs to the file before it.
    let data = String::from_utf8_lossy(data).replace("\n=", "\n\n=");
    for file in data.split("\n=").skip(1) {
        let (name, text) = file.split_once('\n').unwrap_or((file, ""));
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"./-".contains(&byte);
        if name.contains("..") || name.len() > 40 || !name.bytes().all(is_plain) {
            continue;
        }
        let text = match name.rsplit_once('.') {
            Some((_, "jsonl")) => with_checksums(text),
            Some((stem, "snapshot")) if !text.starts_with("{\"snapshot") => {
                whole_snapshot(stem.trim_start_matches("log/").parse().unwrap_or(1), text)
            }
            _ => text.into(),
        };
        // A name such as `a/b` has no folder yet.
        let _ = fs::write(folder.join(name.trim_start_matches('/')), text);
    }
    Ok(())
}

fn with_checksums(text: &str) -> Vec<u8> {
    let mut lines = Vec::new();
    for line in text.split_inclusive('\n') {
        match line.strip_suffix('\n') {
            Some(json) if json.starts_with('{') && !json.starts_with("{\"crc") => {
                record::encode_json(json.as_bytes(), &mut lines);
            }
            _ => lines.extend_from_slice(line.as_bytes()),
        }
    }
    lines
}

/// Writes the snapshot `seq`. `text` begins with the line of its design, whose length and checksum are corrected.
fn whole_snapshot(seq: u64, text: &str) -> Vec<u8> {
    let (head, state) = text.split_once('\n').unwrap_or((text, ""));
    let mut head = head.to_owned();
    if let Ok(Value::Object(mut fields)) = serde_json::from_str(&head) {
        fields.insert("total".into(), state.len().into());
        fields.insert("checksum".into(), crc32fast::hash(state.as_bytes()).into());
        head = Value::Object(fields).to_string();
    }
    let header = snapshot::header(seq, &Contents::new(&head, state.as_bytes()));
    [&header, head.as_bytes(), b"\n", state.as_bytes()].concat()
}

/// Runs a recovered server for two seconds.
fn run(mut node: ServerNode, log: &FileLog) {
    let net = Outbox::new();
    for beat in 0..20_u8 {
        let passed = Duration::from_millis(100 * u64::from(beat));
        let wall_ms = WALL_MS + 100 * u64::from(beat);
        let step = Step { now: start() + passed, wall_ms, cm: &net, log, trace: None };
        if beat == 0 {
            node.start_failure_detection(&step);
        }
        let began = processor_time();
        node.tick_heartbeat(&step);
        node.tick_timeouts(&step);
        node.settle(&step);
        node.on_synced(log.appended());
        let took = processor_time().saturating_sub(began);
        assert!(took < STEP_MAX, "one step took {took:?}");
    }
}
