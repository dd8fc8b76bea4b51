//! The store of old messages with real servers: what is deleted leaves it, and what it loses is fetched again.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use roundtable::protocol::content::Deletion;
use roundtable::storage::history::{Block, Database};

use crate::accounts::{done, log_in};
use crate::raft_mishaps::wait_voters;
use crate::support::cluster::{Cluster, Server};
use crate::support::disks::room_on;
use crate::support::wire::RawClient;
use crate::support::{ROOM, wait_until};

/// Snapshots that soon replace the log, and no pauses for clients that send much.
const FLAGS: [&str; 8] = [
    "--design",
    "raft",
    "--request-share",
    "100",
    "--segment-bytes",
    "65536",
    "--erase-within",
    "2s",
];
/// So many letters of a text in a file are a trace of it.
const TRACE_LETTERS: usize = 10;

/// A text that gets a block of its own. It hardly compresses, and has only the words `tea` and `number`.
pub(crate) fn long_text(number: usize) -> String {
    let mut rng = fastrand::Rng::with_seed(number as u64);
    let signs = (0..33_000).map(|_| char::from(b"!#$%&()*,-./:;<=>?@[]^{|}~"[rng.usize(..26)]));
    format!("tea {number} {}", signs.collect::<String>())
}

/// Sends the long texts with these `numbers` to the first server, and returns them.
fn write(cluster: &Cluster, numbers: std::ops::Range<usize>) -> Vec<String> {
    let mut writer = RawClient::join(cluster.address(0), &format!("writer{}", numbers.start));
    writer.join_room(ROOM, 0);
    let texts: Vec<String> = numbers.map(long_text).collect();
    texts.iter().enumerate().for_each(|(id, it)| _ = writer.chat_acked(ROOM, &id.to_string(), it));
    texts
}

pub(crate) fn store_file(server: &Server) -> PathBuf {
    server.data.join("history/blocks.sqlite")
}

/// The sound blocks in the store of `server`; `None` if it cannot be read now.
pub(crate) fn blocks(server: &Server) -> Option<Vec<Block>> {
    let store = Database::open(&server.data.join("history")).ok()?;
    let found = store.ids().ok()?.into_iter().map(|id| store.get(id).ok());
    Some(found.collect::<Option<Vec<_>>>()?.into_iter().flatten().collect())
}

/// Waits until each server has `count` sound blocks.
fn wait_blocks(cluster: &Cluster, count: usize) {
    for server in &cluster.servers {
        let what = format!("{} has {count} blocks", server.id);
        wait_until(&what, || blocks(server).filter(|it| it.len() == count));
    }
}

/// Waits until the `count` long texts are in the store of each server, and in none of its other files.
fn wait_only_in_store(cluster: &Cluster, count: usize) {
    wait_blocks(cluster, count);
    for server in &cluster.servers {
        wait_until("the log has no text", || {
            let files = contents(&server.data.join("log"))?;
            files.iter().all(|it| !String::from_utf8_lossy(it).contains("\"tea ")).then_some(())
        });
    }
}

/// The contents of all files below `folder`; `None` if the server has removed one meanwhile.
fn contents(folder: &Path) -> Option<Vec<Vec<u8>>> {
    let read = |path: PathBuf| {
        if path.is_dir() { contents(&path) } else { Some(vec![fs::read(path).ok()?]) }
    };
    let all = fs::read_dir(folder).ok()?.map(|entry| read(entry.ok()?.path()));
    Some(all.collect::<Option<Vec<_>>>()?.concat())
}

/// Each sequence of [`TRACE_LETTERS`] small letters in `bytes`.
fn traces(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| !byte.is_ascii_lowercase()).flat_map(|word| word.windows(TRACE_LETTERS))
}

/// A text of random words.
struct Secret(String);

impl Secret {
    /// It is longer than a page of the store.
    fn new(seed: u64) -> Self {
        let mut rng = fastrand::Rng::with_seed(seed);
        Self((1..2000).map(|at| if at % 20 == 0 { ' ' } else { rng.lowercase() }).collect())
    }

    fn is_in(&self, files: &[Vec<u8>]) -> bool {
        let own: BTreeSet<&[u8]> = traces(self.0.as_bytes()).collect();
        files.iter().flat_map(|bytes| traces(bytes)).any(|trace| own.contains(trace))
    }
}

/// The unpacked blocks of `server`.
fn unpacked(server: &Server) -> Option<Vec<Vec<u8>>> {
    Some(blocks(server)?.iter().map(Block::unpack).collect())
}

/// Waits until no file and no block of any server has a trace of `secrets`.
fn wait_erased(cluster: &Cluster, secrets: &[&Secret]) {
    for server in &cluster.servers {
        wait_until("it is erased", || {
            let all = [contents(&server.data)?, unpacked(server)?].concat();
            (!secrets.iter().any(|secret| secret.is_in(&all))).then_some(())
        });
    }
}

/// Panics unless the history of the server at `index` is `texts`, and its search finds them all.
fn assert_serves(cluster: &Cluster, index: usize, texts: &[String]) {
    assert!(room_on(cluster, index) == texts, "n{} has another history", index + 1);
    #[cfg(feature = "search")]
    {
        let mut reader = RawClient::join(cluster.address(index), &format!("finder{index}"));
        for text in texts {
            let words = text.rsplit_once(' ').unwrap().0;
            wait_until(&format!("{words} is found"), || {
                (crate::search::find(&mut reader, words).contains(text)).then_some(())
            });
        }
    }
}

#[test]
fn old_messages_that_are_deleted_or_dropped_leave_every_file() {
    let cluster = Cluster::start(3, &[&FLAGS[..], &["--retain", "150KiB"]].concat());
    let secrets = [1, 2, 3].map(Secret::new);
    let [dropped, deleted, of_alice] = &secrets;
    done(&cluster, 0, &["add", "alice"], "open sesame\n");
    let mut alice = log_in(&cluster, 0, "laptop", Some("open sesame")).unwrap();
    alice.join_room(ROOM, 0);
    alice.chat_acked(ROOM, "a", &of_alice.0);
    let mut bob = RawClient::join(cluster.address(1), "bob");
    bob.join_room(ROOM, 0);
    bob.chat_acked(ROOM, "b", &dropped.0);
    write(&cluster, 0..1);
    bob.chat_acked(ROOM, "c", &deleted.0);
    write(&cluster, 1..2);
    for server in &cluster.servers {
        wait_until("the store and the index have the texts", || {
            let index = cfg!(feature = "search").then(|| contents(&server.data.join("search")));
            let has_all = |files: Vec<_>| secrets.iter().all(|secret| secret.is_in(&files));
            (has_all(unpacked(server)?) && index.is_none_or(|it| it.is_some_and(has_all)))
                .then_some(())
        });
    }

    let deletion = Deletion { target: "c".into(), ..Deletion::default() };
    bob.send(&bob.message("DELETE", "d").in_room(ROOM).with_content(&deletion));
    bob.wait_ack("d");
    done(&cluster, 2, &["remove", "alice", "--messages", "--yes"], "");
    wait_erased(&cluster, &[deleted, of_alice]);
    assert!(room_on(&cluster, 2) == [dropped.0.clone(), long_text(0), long_text(1)]);

    let newest = write(&cluster, 2..8).split_off(3);
    wait_erased(&cluster, &[dropped]);
    assert!(room_on(&cluster, 0).ends_with(&newest));
}

/// Three ways to lose blocks.
const DAMAGES: [fn(&Path); 3] = [
    |file| fs::remove_file(file).unwrap(),
    |file| {
        let half = fs::metadata(file).unwrap().len() / 2;
        fs::File::options().write(true).open(file).unwrap().set_len(half).unwrap();
    },
    |file| {
        let mut bytes = fs::read(file).unwrap();
        bytes.iter_mut().skip(20_000).step_by(20_000).for_each(|byte| *byte ^= 1);
        fs::write(file, bytes).unwrap();
    },
];

#[test]
fn a_store_that_is_removed_truncated_or_changed_is_fetched_again() {
    let mut cluster = Cluster::start(4, &FLAGS);
    let texts = write(&cluster, 0..4);
    wait_only_in_store(&cluster, 4);
    cluster.stop_all();
    for (server, damage) in cluster.servers.iter().zip(DAMAGES) {
        damage(&store_file(server));
        // The index has to be built from the blocks that are fetched.
        fs::remove_dir_all(server.data.join("search")).ok();
    }
    cluster.restart_all();
    for server in &cluster.servers[..3] {
        wait_until("it has noticed the damage, unasked", || {
            server.log().contains("has all blocks of the history").then_some(())
        });
    }
    wait_blocks(&cluster, 4);
    (0..3).for_each(|index| assert_serves(&cluster, index, &texts));
}

#[test]
fn a_running_server_notices_that_its_store_is_gone() {
    let cluster = Cluster::start(2, &FLAGS);
    let texts = write(&cluster, 0..3);
    wait_only_in_store(&cluster, 3);
    fs::remove_dir_all(cluster.servers[1].data.join("history")).unwrap();
    wait_blocks(&cluster, 3);
    assert_serves(&cluster, 1, &texts);
}

#[test]
fn a_wiped_server_catches_up_by_a_snapshot_and_its_blocks() {
    let mut cluster = Cluster::start(3, &FLAGS);
    let texts = write(&cluster, 0..4);
    wait_only_in_store(&cluster, 4);
    cluster.servers[2].kill();
    fs::remove_dir_all(&cluster.servers[2].data).unwrap();
    cluster.restart_all();
    wait_voters(&cluster);
    assert!(cluster.servers[2].log().contains("goes on from a snapshot"));
    assert_eq!(blocks(&cluster.servers[2]), blocks(&cluster.servers[0]));
    assert_serves(&cluster, 2, &texts);
}

#[test]
fn a_server_alone_goes_on_without_a_lost_block_only_when_told_so() {
    let mut cluster = Cluster::start(1, &FLAGS);
    let mut texts = write(&cluster, 0..3);
    wait_only_in_store(&cluster, 3);
    cluster.stop_all();
    let server = &cluster.servers[0];
    let lost = texts.remove(1);
    let mut all = blocks(server).unwrap().into_iter();
    let lost = all.find(|it| it.unpack().ends_with(lost.as_bytes())).unwrap();
    Database::open(&server.data.join("history")).unwrap().remove(&[lost.id()]).unwrap();

    cluster.restart(0);
    wait_until("it names the remedies", || {
        let log = cluster.servers[0].log();
        let told = log.lines().find(|line| line.contains("lacks 1 blocks of the history"))?;
        (told.contains("restore a backup") && told.contains("--repair")).then_some(())
    });
    cluster.assert_serves();

    // From now on only the repair causes a snapshot.
    cluster.servers[0].args.iter_mut().filter(|it| *it == "2s").for_each(|it| *it = "7d".into());
    cluster.servers[0].args.push("--repair".into());
    cluster.restart(0);
    wait_until("it gives the block up, and saves that", || {
        let log = cluster.servers[0].log();
        let later = log.split_once("goes on without 1 old messages")?.1;
        later.split_once("makes a snapshot")?.1.contains(" is saved").then_some(())
    });
    cluster.servers[0].args.pop();
    cluster.restart(0);
    texts.extend(write(&cluster, 3..4));
    assert_serves(&cluster, 0, &texts);
    assert!(!cluster.servers[0].log().contains("lacks"));
}

#[test]
fn a_store_without_space_says_so_and_loses_nothing() {
    let mut cluster = Cluster::start(1, &FLAGS);
    let mut texts = write(&cluster, 0..3);
    wait_only_in_store(&cluster, 3);
    cluster.stop_all();
    // The store cannot grow. Each file of the log is smaller.
    let bytes = fs::metadata(store_file(&cluster.servers[0])).unwrap().len();
    cluster.servers[0].file_kib_max = Some(bytes / 1024 + 8);
    cluster.restart(0);
    texts.extend(write(&cluster, 3..5));
    wait_until("it says so, and saves a snapshot all the same", || {
        let log = cluster.servers[0].log();
        let later = log.split_once("cannot change the store of the history: ")?.1;
        (later.contains("check the disk") && later.contains(" is saved")).then_some(())
    });
    assert!(room_on(&cluster, 0) == texts);

    cluster.servers[0].file_kib_max = None;
    cluster.restart(0);
    wait_blocks(&cluster, 5);
    assert_serves(&cluster, 0, &texts);
}
