//! Tests of the data folder: its owner, and how a start treats a damaged log.

use super::super::file_log::tests::{self, chats, fill, names};
use super::super::record;
use super::*;
use crate::domain::ids::renewed_id;

/// Without a key.
fn small() -> LogOptions {
    LogOptions { seal: Seal::default(), ..tests::small() }
}

fn open(path: &Path, node: &str, cluster: &str, design: &str) -> Result<DataFolder, String> {
    let mut rng = fastrand::Rng::with_seed(7);
    let mut open = || {
        let mut folder = DataFolder::open(path, &node.into(), &cluster.into(), design, &mut rng)?;
        folder.check_seal(&Seal::default())?;
        fs::create_dir_all(folder.log_path()).unwrap();
        folder.count_start().map(|()| folder)
    };
    open().map_err(|error: StartError| error.to_string())
}

#[test]
fn each_start_is_another_incarnation_on_the_same_disk() {
    let parent = tempfile::tempdir().unwrap();
    let path = parent.path().join("deep/data");
    let mut rng = fastrand::Rng::with_seed(7);
    let mut incarnations = Vec::new();
    let mut disk_ids = Vec::new();
    for start in 1..=3 {
        let folder = DataFolder::open(&path, &"n1".into(), &"c".into(), "ring", &mut rng).unwrap();
        fs::create_dir_all(folder.log_path()).unwrap();
        folder.count_start().unwrap();
        assert_eq!(folder.starts(), start);
        assert!(folder.incarnation().as_str().starts_with(&format!("n1.{start}-")));
        incarnations.push(folder.incarnation().clone());
        disk_ids.push(folder.disk_id().to_string());
    }
    incarnations.dedup();
    assert_eq!(incarnations.len(), 3);
    assert_eq!(disk_ids[0].len(), 16);
    assert!(disk_ids.iter().all(|id| *id == disk_ids[0]));
    let text = fs::read_to_string(path.join("node.json")).unwrap();
    assert!(text.contains("\n  \"starts\": 3\n"), "{text}");
}

#[test]
fn a_start_on_an_interrupted_backup_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path();
    drop(open(path, "n1", "c", "raft").unwrap());
    fs::rename(path.join("log"), path.join("log.old")).unwrap();
    let before = fs::read(path.join("node.json")).unwrap();
    let error = open(path, "n1", "c", "raft").unwrap_err();
    assert!(error.contains("rename log.old to log"), "{error}");
    assert_eq!(fs::read(path.join("node.json")).unwrap(), before);
}

#[test]
fn a_second_process_is_refused_while_the_first_one_lives() {
    let folder = tempfile::tempdir().unwrap();
    let first = open(folder.path(), "n1", "c", "ring").unwrap();
    let refusal = open(folder.path(), "n1", "c", "ring").unwrap_err();
    let wanted = "is already open in another process; stop it, or use another --data";
    assert_eq!(refusal, format!("{}: {wanted}", folder.path().display()));
    fs::remove_file(folder.path().join("lock")).unwrap();
    assert_eq!(
        open(folder.path(), "n1", "c", "ring").unwrap_err(),
        refusal,
        "without the file, too"
    );
    drop(first);
    assert_eq!(open(folder.path(), "n1", "c", "ring").unwrap().starts(), 2);
}

#[test]
fn the_folder_of_a_server_whose_names_are_valid_no_more_is_found_under_new_ones() {
    let folder = tempfile::tempdir().unwrap();
    let old = r#"{"node_id":"node 1","cluster":"Büro","design":"ring","disk_id":"391502ca03afe4db","starts":3}"#;
    fs::write(folder.path().join("node.json"), old).unwrap();
    let refusal = open(folder.path(), "node-1", "c", "ring").unwrap_err();
    assert!(refusal.contains("start with --id node-1-"), "{refusal}");
    let [node, cluster] = ["node 1", "Büro"].map(|old| renewed_id(old).unwrap());
    assert_eq!(open(folder.path(), &node, &cluster, "ring").unwrap().starts(), 4);
    assert!(!fs::read_to_string(folder.path().join("node.json")).unwrap().contains("node 1"));
}

#[test]
fn a_later_format_is_refused_with_the_remedy_and_not_changed() {
    let folder = tempfile::tempdir().unwrap();
    let later = r#"{"node_id":"n1","cluster":"c","design":"sequencer","disk_id":"391502ca03afe4db","format":99,"starts":3}"#;
    fs::create_dir(folder.path().join("log")).unwrap();
    fs::write(folder.path().join("node.json"), later).unwrap();
    let refusal = open(folder.path(), "n1", "c", "sequencer").unwrap_err();
    assert!(refusal.contains("has data format 99, and this program reads up to"), "{refusal}");
    assert_eq!(fs::read_to_string(folder.path().join("node.json")).unwrap(), later);
    let new = tempfile::tempdir().unwrap();
    for starts in 1..=2 {
        assert_eq!(open(new.path(), "n1", "c", "sequencer").unwrap().starts(), starts);
    }
}

#[test]
fn a_folder_of_another_node_cluster_or_design_is_refused_with_the_remedy() {
    let folder = tempfile::tempdir().unwrap();
    drop(open(folder.path(), "n1", "c", "ring").unwrap());
    let table = [
        (["n2", "c", "ring"], "belongs to node \"n1\", not \"n2\"; start with --id n1, or"),
        (["n1", "d", "ring"], "to cluster \"c\", not \"d\"; start with --cluster c, or"),
        (["n1", "c", "raft"], "to design \"ring\", not \"raft\"; start with --design ring, or"),
    ];
    for ([node, cluster, design], wanted) in table {
        let refusal = open(folder.path(), node, cluster, design).unwrap_err();
        assert!(refusal.contains(wanted), "{refusal}");
        assert!(refusal.starts_with(&folder.path().display().to_string()), "{refusal}");
    }
    let starts = open(folder.path(), "n1", "c", "ring").unwrap().starts();
    assert_eq!(starts, 2, "a refused start does not count");
}

#[test]
fn a_folder_that_cannot_be_written_is_named_with_the_remedy() {
    let parent = tempfile::tempdir().unwrap();
    let file = parent.path().join("file");
    fs::write(&file, "").unwrap();
    let refusal = open(&file.join("data"), "n1", "c", "ring").unwrap_err();
    assert!(refusal.contains("file/data: cannot write to this data folder"), "{refusal}");
    assert!(refusal.contains("choose another --data"), "{refusal}");
}

#[test]
fn a_repaired_disk_has_another_name() {
    let path = tempfile::tempdir().unwrap();
    let mut folder = open(path.path(), "n1", "c", "ring").unwrap();
    let before = folder.disk_id().to_string();
    folder.new_disk_id(false, &mut fastrand::Rng::with_seed(8)).unwrap();
    let after = folder.disk_id().to_string();
    assert_ne!(before, after);
    drop(folder);
    assert_eq!(open(path.path(), "n1", "c", "ring").unwrap().disk_id(), after);
}

#[test]
fn a_lost_or_broken_node_file_is_refused_rather_than_guessed() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("node.json");
    drop(open(folder.path(), "n1", "c", "ring").unwrap());
    fs::write(&file, "{\"node_id\":").unwrap();
    let refusal = open(folder.path(), "n1", "c", "ring").unwrap_err();
    assert!(refusal.contains("node.json: no longer names the owner of this folder"), "{refusal}");
    fs::remove_file(&file).unwrap();
    fs::remove_dir(folder.path().join("log")).unwrap();
    drop(open(folder.path(), "n1", "c", "ring").unwrap());
    let text = fs::read_to_string(&file).unwrap().replace("\"disk_id\": \"", "\"disk_id\": \"x");
    fs::write(&file, text).unwrap();
    let refusal = open(folder.path(), "n1", "c", "ring").unwrap_err();
    assert!(refusal.contains("node.json: no longer names the owner of this folder"), "{refusal}");
    fs::remove_file(&file).unwrap();
    let refusal = open(folder.path(), "n1", "c", "ring").unwrap_err();
    assert!(refusal.contains("node.json: is missing beside a log"), "{refusal}");
}

/// Starts with the log of `folder`. Returns its records and the disk id.
fn start(folder: &Path, on_damage: OnDamage) -> Result<(Vec<Message>, String), StartError> {
    let mut rng = fastrand::Rng::new();
    let mut folder = DataFolder::open(folder, &"n1".into(), &"c".into(), "raft", &mut rng)?;
    let make = |folder: &DataFolder| (Vec::new(), folder.disk_id().to_string());
    let take = |made: &mut (Vec<Message>, String), message| made.0.push(message);
    let (_, (read, disk_id)) = folder.open_log(&small(), |_| on_damage, &mut rng, make, take)?;
    assert_eq!(disk_id, folder.disk_id(), "what was made knows the disk id that holds");
    Ok((read, disk_id))
}

/// A data folder that was started once, with messages 1 to 10 in segments of 4, 4 and 2 lines.
fn started() -> (tempfile::TempDir, String) {
    let folder = tempfile::tempdir().unwrap();
    let (read, disk_id) = start(folder.path(), OnDamage::Refuse).unwrap();
    assert_eq!(read, []);
    fill(&folder.path().join("log"), small(), &chats(1..=10));
    (folder, disk_id)
}

#[test]
fn a_sound_log_is_opened_under_the_same_disk_id() {
    let (folder, disk_id) = started();
    for on_damage in [OnDamage::Refuse, OnDamage::SetAside] {
        assert_eq!(start(folder.path(), on_damage).unwrap(), (chats(1..=10), disk_id.clone()));
    }
}

#[test]
fn a_damaged_log_is_refused_or_starts_as_a_wiped_servers() {
    let (folder, disk_id) = started();
    let file = folder.path().join("log/00000002.jsonl");
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, text.replacen("hello", "hallo", 2).replacen("hallo", "hello", 1)).unwrap();
    let refusal = start(folder.path(), OnDamage::Refuse).unwrap_err().to_string();
    assert!(refusal.contains("00000002.jsonl line 2 is damaged"), "{refusal}");

    let (read, wiped) = start(folder.path(), OnDamage::SetAside).unwrap();
    assert_eq!(read, chats(1..=5));
    assert_ne!(wiped, disk_id);
    let names = names(&folder.path().join("log"));
    assert_eq!(names.iter().filter(|name| name.contains(".damaged-")).count(), 2);
    assert_eq!(start(folder.path(), OnDamage::SetAside).unwrap(), (chats(1..=5), wiped));
}

#[test]
fn a_log_that_is_gone_makes_a_wiped_server() {
    let (folder, disk_id) = started();
    fs::remove_dir_all(folder.path().join("log")).unwrap();
    let (read, wiped) = start(folder.path(), OnDamage::Refuse).unwrap();
    assert_eq!(read, []);
    assert_ne!(wiped, disk_id);
    assert_eq!(start(folder.path(), OnDamage::Refuse).unwrap().1, wiped);
}

#[test]
fn a_log_that_is_set_aside_makes_a_wiped_server() {
    let (folder, disk_id) = started();
    let mut open = open(folder.path(), "n1", "c", "raft").unwrap();
    fs::write(folder.path().join("log.incomplete-2"), "a name that is taken").unwrap();
    let aside = open.set_log_aside(&mut fastrand::Rng::with_seed(8)).unwrap();
    assert_ne!(open.disk_id(), disk_id, "drawn first");
    assert_eq!(aside, folder.path().join("log.incomplete-3"));
    assert!(aside.join("00000001.jsonl").exists() && !open.log_path().exists());
    drop(open);
    let (read, wiped) = start(folder.path(), OnDamage::Refuse).unwrap();
    assert_eq!(read, []);
    assert_ne!(wiped, disk_id);
}

#[test]
fn a_log_that_cannot_be_read_is_not_damage() {
    let (folder, disk_id) = started();
    let file = folder.path().join("log/00000002.jsonl");
    let aside = folder.path().join("00000002.jsonl");
    fs::rename(&file, &aside).unwrap();
    fs::create_dir(&file).unwrap();
    let refusal = start(folder.path(), OnDamage::SetAside).unwrap_err().to_string();
    assert!(refusal.contains("00000002.jsonl: cannot read it; check its owner"), "{refusal}");
    fs::remove_dir(&file).unwrap();
    fs::rename(&aside, &file).unwrap();
    let (read, same) = start(folder.path(), OnDamage::SetAside).unwrap();
    assert_eq!((read, same), (chats(1..=10), disk_id));
}

/// The contents of all files in `folder`, by path.
fn files_in(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut all = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            all.append(&mut files_in(&path));
        } else {
            all.push((path.clone(), fs::read(&path).unwrap()));
        }
    }
    all.sort();
    all
}

#[test]
fn what_a_later_version_wrote_is_no_damage_and_nothing_is_changed() {
    let (folder, _) = started();
    // A complete record of an unknown type, in the first or the last segment.
    for number in [1, 3] {
        let file = folder.path().join("log").join(segment::file_name(number));
        let before = fs::read(&file).unwrap();
        for (needs, wanted) in
            [("", "from a later version"), ("\"needs\":\"7.1.0\",", "from 7.1.0, but this")]
        {
            let mut text = before.clone();
            let json =
                format!("{{{needs}\"type\":\"POLL\",\"sender_id\":\"ann\",\"room_id\":\"lobby\"}}");
            record::encode_json(json.as_bytes(), &mut text);
            let place = (number, before.len() as u64);
            record::seal_lines(&mut text[before.len()..], &small().seal, place);
            fs::write(&file, &text).unwrap();
            let all = files_in(folder.path());
            for on_damage in [OnDamage::Refuse, OnDamage::SetAside, OnDamage::GoOnWithout] {
                let refusal = start(folder.path(), on_damage).unwrap_err().to_string();
                assert!(refusal.contains(wanted) && refusal.contains("POLL"), "{refusal}");
                assert!(files_in(folder.path()) == all, "something was changed");
            }
        }
        fs::write(&file, before).unwrap();
    }
    assert_eq!(start(folder.path(), OnDamage::Refuse).unwrap().0, chats(1..=10));
}

#[test]
fn a_server_that_decides_alone_goes_on_as_the_same_disk() {
    let (folder, disk_id) = started();
    fs::write(folder.path().join("log/00000002.jsonl"), "").unwrap();
    let (read, same) = start(folder.path(), OnDamage::GoOnWithout).unwrap();
    assert_eq!((read, same), (chats(1..=4), disk_id));
}

#[test]
fn a_data_folder_is_closed_to_others_and_any_other_folder_is_not() {
    use std::os::unix::fs::PermissionsExt;
    let (folder, _) = started();
    let mode = || fs::metadata(folder.path()).unwrap().permissions().mode() & 0o777;
    let open_up = || fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o755)).unwrap();
    open_up();
    start(folder.path(), OnDamage::Refuse).unwrap();
    assert_eq!(mode(), 0o700);
    open_up();
    fs::remove_file(folder.path().join("node.json")).unwrap();
    start(folder.path(), OnDamage::Refuse).unwrap_err();
    assert_eq!(mode(), 0o755);
}

#[test]
fn a_link_in_the_place_of_a_file_leads_nothing_outside() {
    let (folder, _) = started();
    let outside = folder.path().join("outside");
    fs::write(&outside, "mine").unwrap();
    std::os::unix::fs::symlink(&outside, folder.path().join("node.json.new")).unwrap();
    start(folder.path(), OnDamage::Refuse).unwrap();
    assert_eq!(fs::read_to_string(&outside).unwrap(), "mine");
    fs::remove_file(folder.path().join("lock")).unwrap();
    std::os::unix::fs::symlink(&outside, folder.path().join("lock")).unwrap();
    assert!(start(folder.path(), OnDamage::Refuse).is_err());
}

#[test]
fn a_log_that_is_a_link_is_refused_and_nothing_outside_is_changed() {
    use std::os::unix::fs::{PermissionsExt, symlink};
    let (folder, _) = started();
    let [log, outside] = ["log", "outside"].map(|name| folder.path().join(name));
    fs::rename(&log, &outside).unwrap();
    fs::write(outside.join("00000003.jsonl"), "mine").unwrap();
    for path in [outside.clone(), outside.join("00000003.jsonl")] {
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let modes = || {
        let paths = [outside.clone(), outside.join("00000003.jsonl")];
        paths.map(|path| fs::metadata(path).unwrap().permissions().mode() & 0o777)
    };
    for name in ["log.incomplete-1", "log"] {
        symlink(&outside, folder.path().join(name)).unwrap();
    }
    let before = files_in(&outside);
    let refusal = start(folder.path(), OnDamage::SetAside).unwrap_err().to_string();
    assert!(refusal.contains("log: is a link or a file, and must be a folder"), "{refusal}");
    assert!(files_in(&outside) == before && modes() == [0o755; 2]);
    let refusal = crate::storage::verify::<()>(folder.path(), None).unwrap_err().to_string();
    assert!(refusal.contains("log: is a link or a file"), "{refusal}");

    fs::remove_file(&log).unwrap();
    fs::rename(&outside, &log).unwrap();
    let link = tempfile::tempdir().unwrap();
    symlink(folder.path(), link.path().join("data")).unwrap();
    let (read, ..) = start(&link.path().join("data"), OnDamage::Refuse).unwrap();
    assert_eq!(read, chats(1..=8), "the data folder itself may be a link");
}

#[test]
fn a_segment_with_another_name_is_never_changed() {
    use std::os::unix::fs::PermissionsExt;
    for text in ["mine", ""] {
        let (folder, _) = started();
        let outside = folder.path().join("outside");
        fs::write(&outside, text).unwrap();
        fs::set_permissions(&outside, fs::Permissions::from_mode(0o644)).unwrap();
        fs::hard_link(&outside, folder.path().join("log/00000004.jsonl")).unwrap();
        let refusal = start(folder.path(), OnDamage::SetAside).unwrap_err().to_string();
        assert!(refusal.contains("00000004.jsonl: cannot "), "{refusal}");
        assert!(refusal.contains("hard links") && refusal.contains("put a copy"), "{refusal}");
        assert_eq!(fs::read_to_string(&outside).unwrap(), text);
        assert_eq!(fs::metadata(&outside).unwrap().permissions().mode() & 0o777, 0o644);
    }
}

#[test]
fn no_disk_id_is_used_with_the_checksums_of_an_earlier_one() {
    let (path, rng) = (tempfile::tempdir().unwrap(), &mut fastrand::Rng::with_seed(8));
    let seal = Seal::new(Some(&Key::new([1; 32])), &"n1".into());
    let start = |rng: &mut fastrand::Rng| {
        let mut folder =
            DataFolder::open(path.path(), &"n1".into(), &"c".into(), "raft", rng).unwrap();
        folder.check_seal(&seal).unwrap();
        let options = LogOptions::default();
        folder.open_log(&options, |()| OnDamage::Refuse, rng, |_| (), |(), _| ()).unwrap();
        folder
    };
    // The process ends after the first step of a repair.
    let mut folder = start(rng);
    folder.new_disk_id(false, rng).unwrap();
    let before = folder.identity.clone();
    drop(folder);
    let after = start(rng).identity;
    assert!(after.log_id != before.log_id && after.disk_id != before.disk_id);
    assert_eq!(start(rng).disk_id(), after.disk_id);
}
