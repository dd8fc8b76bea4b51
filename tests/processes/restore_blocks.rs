//! Backups, `verify`, `export` and a new key for a data folder whose old messages are blocks in `history/`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use roundtable::cli::render::local;
use roundtable::protocol::content::Deletion;
use roundtable::server::replicated_log::offline::{OfflineLog, Wanted, check_chain};
use roundtable::storage::history::Database;
use roundtable::storage::{self, Stored};

use crate::accounts::{done, log_in};
use crate::restore::{back_up, messages, plain_backup, refusal_of_verify, text};
use crate::support::cluster::Cluster;
use crate::support::disks::room_on;
use crate::support::wire::RawClient;
use crate::support::{ROOM, output_of, run, wait_until};

/// A snapshot each half second.
const OFTEN: [&str; 2] = ["--erase-within", "2s"];

/// A random text that is a block of its own.
fn long(seed: u64) -> String {
    let mut rng = fastrand::Rng::with_seed(seed);
    std::iter::repeat_with(|| rng.alphanumeric()).take(40_000).collect()
}

fn alice(cluster: &Cluster) -> RawClient {
    let mut alice = log_in(cluster, 0, "laptop", Some("open sesame")).unwrap();
    alice.join_room(ROOM, 0);
    alice
}

fn say(client: &mut RawClient, seed: u64) {
    client.chat_acked(ROOM, &format!("m{seed}"), &long(seed));
}

fn delete(client: &mut RawClient, seed: u64) {
    let (deletion, id) =
        (Deletion { target: format!("m{seed}"), ..Deletion::default() }, format!("d{seed}"));
    client.send(&client.message("DELETE", &id).in_room(ROOM).with_content(&deletion));
    client.wait_ack(&id);
}

/// A lone server on which alice has said the texts 0 to 3, which are only in its store.
fn with_blocks() -> (Cluster, RawClient) {
    let cluster = Cluster::start(1, &[&["--design", "raft"], &OFTEN[..]].concat());
    done(&cluster, 0, &["add", "alice"], "open sesame\n");
    let mut alice = alice(&cluster);
    (0..4).for_each(|seed| say(&mut alice, seed));
    let log = cluster.servers[0].data.join("log");
    wait_until("the texts have left the log", || {
        let files = contents(&log)?;
        (0..4).all(|seed| !has(&files, seed)).then_some(())
    });
    (cluster, alice)
}

/// Starts the server again, so that its log keeps the entries from here on. Returns alice.
fn keep_the_log(cluster: &mut Cluster) -> RawClient {
    cluster.stop_all();
    cluster.servers[0].args.retain(|arg| !OFTEN.contains(&arg.as_str()));
    cluster.restart(0);
    alice(cluster)
}

/// All files in `folder` and below it as one text; `None` if one was removed meanwhile.
fn contents(folder: &Path) -> Option<String> {
    let read = |path: PathBuf| match fs::read(&path) {
        Ok(bytes) => Some(String::from_utf8_lossy(&bytes).into_owned()),
        Err(_) => contents(&path),
    };
    fs::read_dir(folder).ok()?.map(|file| read(file.ok()?.path())).collect()
}

/// Whether `contents` has a piece of the text `seed`.
fn has(contents: &str, seed: u64) -> bool {
    let text = long(seed);
    [0, 20_000, 39_900].into_iter().any(|at| contents.contains(&text[at..at + 16]))
}

/// The blocks of `folder`, which no server uses, unpacked. Panics unless they are exactly those that its snapshots name.
fn unpacked(folder: &Path) -> String {
    let log = contents(&folder.join("log")).unwrap();
    let named: BTreeSet<_> = log.split(r#""block":[""#).skip(1).map(|it| it[..32].into()).collect();
    let db = Database::open(&folder.join("history")).unwrap();
    let ids = db.ids().unwrap();
    assert_eq!(ids.iter().map(ToString::to_string).collect::<BTreeSet<_>>(), named);
    assert!(fs::read_to_string(folder.join("node.json")).unwrap().contains("\"format\": 2"));
    let unpack = |id| String::from_utf8_lossy(&db.get(id).unwrap().unwrap().unpack()).into_owned();
    ids.into_iter().map(unpack).collect()
}

/// Starts the server again with a new folder, restored from `backup` with `options`. Returns its texts.
fn restore(cluster: &mut Cluster, backup: &str, options: &[&str]) -> Vec<String> {
    let server = &mut cluster.servers[0];
    server.kill();
    fs::remove_dir_all(&server.data).unwrap();
    let told = output_of(&[&["restore", backup, text(&server.data)], options].concat());
    assert!(has(&unpacked(&server.data), 0));
    server.args.extend(["--recover", told.trim_end().rsplit(' ').next().unwrap()].map(Into::into));
    cluster.restart(0);
    room_on(cluster, 0)
}

#[test]
fn a_backup_under_load_is_restored_as_it_was_at_a_time_and_without_an_entry() {
    let (mut cluster, mut client) = with_blocks();
    let data = cluster.servers[0].data.clone();
    std::thread::scope(|scope| {
        let (_running, stop) = mpsc::channel::<()>();
        // Each text stays long enough to get into the store, which then has to remove it.
        scope.spawn(move || {
            let is_running = |_: &u64| {
                stop.recv_timeout(Duration::from_millis(150)) == Err(RecvTimeoutError::Timeout)
            };
            for seed in (100..).take_while(is_running) {
                say(&mut client, seed);
                if seed >= 112 {
                    delete(&mut client, seed - 12);
                }
            }
        });
        wait_until("a text has come and gone", || {
            output_of(&["verify", text(&data)]);
            back_up(&cluster);
            let backup = PathBuf::from(plain_backup(&cluster));
            let blocks = unpacked(&backup);
            let has_later_texts = blocks.len() > 6 * long(0).len();
            (has_later_texts && !has(&blocks, 100)).then_some(())
        });
    });

    let mut client = keep_the_log(&mut cluster);
    (4..7).for_each(|seed| say(&mut client, seed));
    let all = messages(&cluster);
    let [.., skipped, _, last] = &all[..] else { panic!("too few messages") };
    let until = local(last.timestamp.unwrap());
    wait_until("it is later", || {
        (jiff::Timestamp::now().as_millisecond() > until.timestamp().as_millisecond()).then_some(())
    });
    delete(&mut client, 1);
    say(&mut client, 7);
    let backup = back_up(&cluster);
    let (until, skip) = (until.datetime().to_string(), skipped.seq.unwrap().to_string());
    let restored = restore(&mut cluster, &backup, &["--until", &until, "--skip", &skip]);
    let wanted = all.iter().filter(|msg| msg.seq != skipped.seq).map(|msg| msg.content.text());
    assert!(restored.iter().eq(wanted) && restored[1] == long(1));
}

#[test]
fn a_deleted_text_leaves_the_backup_and_the_export() {
    let (cluster, mut alice) = with_blocks();
    // The new backup replaces a plain one.
    let (data, backup) = (&cluster.servers[0].data, cluster.folder.path().join("backup"));
    fs::rename(plain_backup(&cluster), &backup).unwrap();
    let exported = |folder| {
        let export = output_of(&["export", text(folder), "alice"]);
        (0..4).filter(|seed| export.contains(&long(*seed))).collect::<Vec<_>>()
    };
    assert!(has(&contents(&backup).unwrap(), 2) && has(&unpacked(&backup), 2));
    assert_eq!(exported(&backup), [0, 1, 2, 3]);
    delete(&mut alice, 2);
    assert_eq!(exported(data), [0, 1, 3]);
    wait_until("the server has erased it", || {
        (!has(&contents(&data.join("history"))?, 2)).then_some(())
    });
    back_up(&cluster);
    assert!(!backup.join("history").exists() && !backup.join("log").exists());
    assert_eq!(exported(&backup), [0, 1, 3]);
    back_up(&cluster);
    assert_eq!(output_of(&["backups", "list", text(&backup)]).matches("complete").count(), 1);
    assert_eq!(exported(&backup), [0, 1, 3]);
}

#[test]
fn a_lost_block_is_named_and_never_shortens_a_result() {
    let (mut cluster, _) = with_blocks();
    // A deletion in the log, whose replay needs a block.
    delete(&mut keep_the_log(&mut cluster), 3);
    cluster.stop_all();
    let (data, backup) = (&cluster.servers[0].data, plain_backup(&cluster));
    let earlier = back_up(&cluster);
    let store = |folder: &Path| folder.join("history/blocks.sqlite");
    let flip = |folder: &Path| {
        let (mut bytes, said) = (fs::read(store(folder)).unwrap(), long(1));
        // A piece may lie across two pages.
        let find = |piece: &[u8]| bytes.windows(16).position(|it| it == piece);
        let at = said.as_bytes()[20_000..].chunks(16).find_map(find).unwrap();
        bytes[at] ^= 1;
        fs::write(store(folder), bytes).unwrap();
    };
    let remove = |folder: &Path| fs::remove_dir_all(folder.join("history")).unwrap();
    let unused = cluster.folder.path().join("unused");
    for damage in [&flip as &dyn Fn(&Path), &remove] {
        damage(backup.as_ref());
        for words in [
            &["verify", &backup][..],
            &["export", &backup, "alice"],
            &["restore", &backup, text(&unused)],
        ] {
            let output = run(words, "");
            let told = String::from_utf8_lossy(&output.stderr);
            assert!(
                told.contains("history: the block ") && told.contains("make a new backup"),
                "{told}"
            );
            assert!(!output.status.success() && output.stdout.is_empty() && !unused.exists());
        }
        // Also a reader that knows nothing of blocks gets a whole backup.
        plain_backup(&cluster);
        output_of(&["verify", &backup]);
    }

    flip(data);
    let before = contents(data);
    assert!(refusal_of_verify(&[text(data)]).contains("its server fetches it from the others"));
    assert!(contents(data) == before);
    assert!(!run(&["backup", text(data), &earlier], "").status.success());
    // The earlier backup has that block, and stays whole.
    output_of(&["verify", &earlier]);

    // The blocks are removed after they were verified.
    let (_, stored) = storage::verify::<Stored>(backup.as_ref(), None).unwrap();
    fs::write(store(backup.as_ref()), "").unwrap();
    assert!(check_chain(&stored, None).unwrap_err().contains("is missing or damaged"));
    let state = OfflineLog::read(&stored, &Wanted::default()).unwrap().into_state();
    state.export("alice", drop);
    assert!(state.fault().is_some());
    let refusal = stored.write(&cluster.folder.path().join("new"), None).unwrap_err();
    assert!(refusal.to_string().contains("is incomplete"), "{refusal}");
}

#[test]
fn old_messages_stay_through_a_new_key_and_a_restore_with_it() {
    let (mut cluster, _) = with_blocks();
    cluster.stop_all();
    let [first, second, backup] =
        ["1.key", "2.key", "backup"].map(|it| cluster.folder.path().join(it));
    [&first, &second]
        .into_iter()
        .for_each(|path| roundtable::config::key_file::create_key(path).unwrap());
    let data = cluster.servers[0].data.clone();
    let (data, backup, key) = (text(&data), text(&backup), ["--key-file", text(&second)]);
    let with_key = |words: &[&str]| output_of(&[words, &key].concat());
    output_of(&["key", "seal", data, "--key-file", text(&first)]);
    with_key(&["key", "seal", data, "--old-key-file", text(&first)]);
    with_key(&["backup", data, backup]);
    with_key(&["verify", backup]);
    assert!(with_key(&["export", backup, "alice"]).contains(&long(0)));
    cluster.servers[0].args.extend([key, ["--guests", "yes"]].concat().into_iter().map(Into::into));
    assert!(restore(&mut cluster, backup, &key).into_iter().eq((0..4).map(long)));
}
