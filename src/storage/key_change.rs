//! Gives a log other checksums: those of another key, or new ones after a repair.
//!
//! ```text
//!   node.json   as before             │ new, with the SHA-256 of each file │ new
//!   log/        all files as before   │ some are new                       │ all are new
//! ```
//!
//! First, all files are checked with the old key, or trusted if the operator says that it is lost. After a crash in between, the next
//! start finishes the change. A file then counts if it has the new checksums, or the hash in `node.json`. So nobody can use the
//! moment to add something.
//!
//! The store of old messages stays as it is: the snapshots name its blocks by their hashes.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use sha2::{Digest, Sha256};

use super::data_folder::lock;
use super::identity::Identity;
use super::recovery::{self, unusable};
use super::seal::Seal;
use super::segment::{self, SystemDisk};
use super::snapshot::{self, Contents, PIECE_BYTES, Saving};
use super::{files, record};
use crate::domain::Key;
use crate::error::StartError;

/// The remedy if nobody can say any more what the log had.
pub(super) const BEGIN_ANEW: &str =
    "set this folder aside, and start with an empty one: the other servers have everything";

/// The SHA-256 of the contents of each file, by its name.
type Hashes = BTreeMap<String, String>;

/// The key with which a log was written so far.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OldKey<'a> {
    /// This key, or none.
    Known(Option<&'a Key>),
    /// Nobody has it any more. The log is trusted as it is.
    Lost,
}

/// Gives the log in the data folder at `path` the checksums of the key `new` in place of the old ones. No server may use the
/// folder. If it fails, the log is unchanged, or the same call can be repeated until it succeeds.
pub(crate) fn change_key(path: &Path, old: OldKey, new: Option<&Key>) -> Result<(), StartError> {
    let refuse =
        |problem: String| Err(StartError::Data { path: path.into(), problem, source: None });
    let Some(identity) = Identity::read(path)? else {
        return refuse("is not the data folder of a server".into());
    };
    let _locks = lock(path)?;
    let new = Seal::new(new, &identity.node_id);
    let old = match old {
        OldKey::Known(key) => Seal::new(key, &identity.node_id),
        OldKey::Lost if identity.is_sealed() => Seal::lost(),
        OldKey::Lost => Seal::default(),
    };
    if identity.is_of(&new) {
        let own = identity.log_seal(&new);
        let checked = if identity.to_seal.is_empty() {
            renew(&path.join("log"), &own, &BTreeMap::new(), None).map(|_| ())
        } else {
            finish(path, identity, &new).map(|_| ())
        };
        return checked.map_err(|error| named(path, error, BEGIN_ANEW));
    }
    if !identity.to_seal.is_empty() {
        return refuse(
            "is getting another key; finish that first: start its server with that key".into(),
        );
    }
    if !old.is_lost && !identity.is_of(&old) {
        return refuse(
            "was written with another key; name it with --old-key-file; if you have named the right key, somebody without the key has changed node.json: \
             set this folder aside, and start with an empty one"
                .into(),
        );
    }
    let remedy = if old.is_lost {
        BEGIN_ANEW
    } else {
        "start the server with its old key, or without one if it had none, and with --repair; then stop it and try again"
    };
    let before = if old.is_lost { old } else { identity.log_seal(&old) };
    let mut next = identity;
    next.renew_log(&mut fastrand::Rng::new());
    reseal(path, next, &before, &new).map(|_| ()).map_err(|error| named(path, error, remedy))
}

/// `error`, with a remedy if it is a damaged log.
pub(super) fn named(folder: &Path, error: StartError, remedy: &str) -> StartError {
    let StartError::DamagedLog { path, line, reason } = error else { return error };
    let problem = format!("{} line {line} is damaged: {reason}; {remedy}", path.display());
    StartError::Data { path: folder.into(), problem, source: None }
}

/// Gives the log of the data folder at `path` the checksums of `next`, with the key of `seal`. `before` made the old ones. If it
/// fails with damage, nothing has changed.
pub(super) fn reseal(
    path: &Path,
    next: Identity,
    before: &Seal,
    seal: &Seal,
) -> Result<Identity, StartError> {
    let to_seal = renew(&path.join("log"), before, &BTreeMap::new(), None)?;
    let next = Identity { to_seal, ..next };
    next.write(path, seal)?;
    finish(path, next, seal)
}

/// Finishes a change of checksums.
pub(super) fn finish(path: &Path, next: Identity, seal: &Seal) -> Result<Identity, StartError> {
    let own = next.log_seal(seal);
    if !next.to_seal.is_empty() {
        renew(&path.join("log"), &own, &next.to_seal, Some(&own))?;
    }
    let done = Identity { to_seal: BTreeMap::new(), ..next };
    done.write(path, seal).map(|()| done)
}

/// Checks that each file of the log in `folder` has the checksums of `seal`, or a hash that is `known`. Returns the hashes of all files.
/// If `new` is given, the files then have the checksums of `new`.
///
/// Somebody may change a file at any moment. So the bytes that are hashed and signed are those that were checked, in memory.
fn renew(
    folder: &Path,
    seal: &Seal,
    known: &Hashes,
    new: Option<&Seal>,
) -> Result<Hashes, StartError> {
    let mut hashes = BTreeMap::new();
    if !recovery::exists(folder)? {
        return Ok(hashes);
    }
    let listed = |error| unusable(folder, "list", error);
    let first = recovery::first(folder, true).map_err(listed)?;
    for number in segment::list(folder).map_err(listed)?.into_iter().filter(|it| *it >= first) {
        let name = segment::file_name(number);
        let path = folder.join(&name);
        let mut lines = segment::read(&path).map_err(|error| unusable(&path, "read", error))?;
        let hash = hex::encode(Sha256::digest(&lines));
        if known.get(&name) != Some(&hash)
            && let Some((line, reason)) = find_false_line(&lines, seal, number)
        {
            return Err(StartError::DamagedLog { path, line, reason });
        }
        hashes.insert(name, hash);
        let Some(new) = new else { continue };
        record::seal_lines(&mut lines, new, (number, 0));
        let anew = path.with_extension("sealed");
        let replace = || {
            let file = files::create_successor(&anew, &path)?;
            segment::write_all(&SystemDisk, &file, &lines)?;
            file.sync_all()?;
            fs::rename(&anew, &path)
        };
        replace().map_err(|error| unusable(&path, "replace", error))?;
    }
    for seq in segment::list_kind(folder, "snapshot").map_err(listed)? {
        let name = snapshot::file_name(seq);
        let path = folder.join(&name);
        let contents = read_snapshot(&path, seq, seal, known.get(&name))?;
        hashes.insert(name, hash_of(&contents));
        let Some(new) = new else { continue };
        let save = || {
            let mut saving = Saving::begin(&SystemDisk, folder, seq, contents, new)?;
            while !saving.step(&SystemDisk)? {}
            Ok(())
        };
        save().map_err(|error| unusable(&path, "replace", error))?;
    }
    segment::sync_folder(folder).map_err(|error| unusable(folder, "sync", error))?;
    Ok(hashes)
}

/// Reads snapshot `seq`, which must have `seal`, or contents with the `known` hash.
fn read_snapshot(
    path: &Path,
    seq: u64,
    seal: &Seal,
    known: Option<&String>,
) -> Result<Contents, StartError> {
    let read = |seal: &Seal| {
        snapshot::read(path, seq, seal).map_err(|error| unusable(path, "read", error))
    };
    let reason = match read(seal)? {
        Ok(found) => return Ok(found.contents),
        Err(reason) => reason,
    };
    // It was written without a key, or with another one.
    for other in &[Seal::default(), Seal::lost()] {
        if let Ok(found) = read(other)?
            && known == Some(&hash_of(&found.contents))
        {
            return Ok(found.contents);
        }
    }
    Err(StartError::DamagedLog { path: path.into(), line: 1, reason })
}

fn hash_of(Contents { head, state }: &Contents) -> String {
    let mut hasher = Sha256::new().chain_update(head).chain_update(b"\n");
    (0..state.len()).step_by(PIECE_BYTES).for_each(|at| hasher.update(state.get(at, PIECE_BYTES)));
    hex::encode(hasher.finalize())
}

/// The first of `lines`, which are segment `number`, without the right checksum, and what is wrong with it.
fn find_false_line(lines: &[u8], seal: &Seal, number: u64) -> Option<(u64, String)> {
    let mut offset = 0;
    lines.split_inclusive(|byte| *byte == b'\n').zip(1..).find_map(|(line, count)| {
        let checked = record::check(&line[..line.len() - 1], seal, (number, offset));
        offset += line.len() as u64;
        checked.err().map(|reason| (count, reason))
    })
}

#[cfg(test)]
mod tests {
    use super::super::file_log::tests::{chats, fill};
    use super::super::{DataFolder, FileLog, LogOptions, OnDamage};
    use super::*;

    fn key(byte: u8) -> Key {
        Key::new([byte; 32])
    }

    /// The data folder of n1 in `cluster`, which starts with `key`.
    fn open_in(cluster: &str, path: &Path, key: Option<&Key>) -> Result<DataFolder, StartError> {
        let mut rng = fastrand::Rng::new();
        let mut folder = DataFolder::open(path, &"n1".into(), &cluster.into(), "raft", &mut rng)?;
        folder.check_seal(&Seal::new(key, &"n1".into())).map(|()| folder)
    }

    fn open(path: &Path, key: Option<&Key>) -> Result<DataFolder, StartError> {
        open_in("c", path, key)
    }

    fn options(folder: &DataFolder) -> LogOptions {
        let seal = folder.log_seal();
        LogOptions { segment_bytes: 500, batch_bytes: 1, seal, ..LogOptions::default() }
    }

    /// A folder with nine messages that were written with `key`.
    fn filled(cluster: &str, path: &Path, key: Option<&Key>) {
        let folder = open_in(cluster, path, key).unwrap();
        fill(&folder.log_path(), options(&folder), &chats(1..=9));
    }

    /// The number of records before the first damage, if the folder opens, and whether there is damage.
    fn read(path: &Path, key: Option<&Key>) -> (usize, bool) {
        let folder = open(path, key).unwrap();
        let mut count = 0;
        let opened =
            FileLog::open(&folder.log_path(), options(&folder), OnDamage::Refuse, |_| count += 1);
        assert!(matches!(opened, Ok(_) | Err(StartError::DamagedLog { .. })), "{opened:?}");
        (count, opened.is_err())
    }

    fn last_segment(path: &Path) -> std::path::PathBuf {
        let log = path.join("log");
        log.join(segment::file_name(segment::list(&log).unwrap().pop().unwrap()))
    }

    #[test]
    fn a_folder_goes_on_with_another_key_only_if_its_operator_says_so() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("n1");
        let (first, second) = (key(1), key(2));
        filled("c", &path, None);
        for (old, new) in
            [(None, Some(&first)), (Some(&first), Some(&second)), (Some(&second), None)]
        {
            let refused = open(&path, new).unwrap_err().to_string();
            assert!(refused.contains("key"), "{refused}");
            assert!(change_key(&path, OldKey::Known(Some(&key(3))), Some(&key(4))).is_err());
            change_key(&path, OldKey::Known(old), new).unwrap();
            change_key(&path, OldKey::Known(old), new).unwrap();
            assert_eq!(read(&path, new), (9, false));
        }
        change_key(&path, OldKey::Known(None), Some(&first)).unwrap();
        change_key(&path, OldKey::Lost, Some(&second)).unwrap();
        assert_eq!(read(&path, Some(&second)), (9, false));
    }

    #[test]
    fn a_change_of_the_key_that_stops_half_way_can_only_be_finished() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("n1");
        let new = key(1);
        filled("c", &path, None);
        // The last segment cannot be replaced.
        let last = last_segment(&path);
        let obstacle = last.with_extension("sealed");
        fs::create_dir(&obstacle).unwrap();
        let change = || change_key(&path, OldKey::Known(None), Some(&new));
        change().unwrap_err();
        let refused = open(&path, None).unwrap_err().to_string();
        assert!(refused.contains("is getting another key"), "{refused}");
        let half_way = fs::read(path.join("node.json")).unwrap();
        fs::remove_dir(&obstacle).unwrap();
        assert_eq!(read(&path, Some(&new)), (9, false), "the next start finishes it");

        // Somebody forges lines, and puts back the file of the moment at which old lines counted.
        let forged = parent.path().join("forged");
        filled("c", &forged, None);
        let whole = fs::read(&last).unwrap();
        fs::copy(forged.join("log").join(segment::file_name(1)), &last).unwrap();
        fs::write(path.join("node.json"), &half_way).unwrap();
        assert!(change().is_err() && open(&path, Some(&new)).is_err());
        fs::write(&last, whole).unwrap();
        assert_eq!(read(&path, Some(&new)), (9, false));

        // A damaged line is found before anything is changed.
        let mut lines = fs::read(&last).unwrap();
        lines[30] ^= 1;
        fs::write(&last, &lines).unwrap();
        let refused = change_key(&path, OldKey::Known(Some(&new)), None).unwrap_err().to_string();
        assert!(refused.contains("is damaged") && refused.contains("--repair"), "{refused}");
        open(&path, Some(&new)).unwrap();
    }

    #[test]
    fn no_change_of_the_key_makes_forged_lines_true() {
        let parent = tempfile::tempdir().unwrap();
        let (path, forged) = (parent.path().join("n1"), parent.path().join("forged"));
        let own = key(1);
        filled("c", &path, Some(&own));
        filled("c", &forged, None);
        let last = last_segment(&path);
        fs::copy(last_segment(&forged), &last).unwrap();
        let change = || change_key(&path, OldKey::Known(None), Some(&own)).unwrap_err().to_string();
        assert!(change().contains("is damaged"), "{}", change());
        let node = path.join("node.json");
        let text = fs::read_to_string(&node).unwrap();
        fs::write(&node, text.replace("\"starts\"", "\"to_seal\": {\"a\": \"b\"}, \"starts\""))
            .unwrap();
        assert!(change().contains("is getting another key"), "{}", change());
        fs::write(&node, text).unwrap();
        fs::remove_file(&last).unwrap();
        std::os::unix::fs::symlink("/dev/zero", &last).unwrap();
        assert!(change().contains("cannot read it"), "{}", change());
    }

    #[test]
    fn nothing_of_a_forged_file_is_signed_when_the_log_is_gone() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("n1");
        let own = key(1);
        filled("c", &path, Some(&own));
        let former = Identity::read(&path).unwrap().unwrap();
        let log = fs::read(last_segment(&path)).unwrap();
        fs::remove_dir_all(path.join("log")).unwrap();
        let forged =
            Identity { starts: 0, to_seal: [("a".into(), "b".into())].into(), ..former.clone() };
        forged.write(&path, &Seal::default()).unwrap();
        drop(open(&path, Some(&own)).unwrap());
        let found = Identity::read(&path).unwrap().unwrap();
        assert!(found.log_id != former.log_id && found.disk_id != former.disk_id);
        assert!(found.to_seal.is_empty());
        fs::create_dir(path.join("log")).unwrap();
        fs::write(path.join("log").join(segment::file_name(1)), log).unwrap();
        assert_eq!(read(&path, Some(&own)), (0, true));
    }

    #[test]
    fn nothing_of_a_forged_file_is_signed_when_the_log_goes_during_the_start() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("n1");
        filled("c", &path, None);
        let rng = &mut fastrand::Rng::new();
        let mut folder = DataFolder::open(&path, &"n1".into(), &"c".into(), "raft", rng).unwrap();
        fs::remove_dir_all(path.join("log")).unwrap();
        assert!(folder.check_seal(&Seal::new(Some(&key(1)), &"n1".into())).is_err());
        assert!(!Identity::read(&path).unwrap().unwrap().is_sealed());
    }

    #[test]
    fn a_file_that_is_exchanged_during_a_change_of_the_key_is_not_signed() {
        let parent = tempfile::tempdir().unwrap();
        let keys = [key(1), key(2)];
        let path = parent.path().join("n1");
        for _ in 0..20 {
            fs::remove_dir_all(&path).ok();
            filled("c", &path, Some(&keys[0]));
            let (file, spare) = (last_segment(&path), parent.path().join("spare"));
            let genuine = fs::read_to_string(&file).unwrap();
            std::thread::scope(|scope| {
                let change = scope
                    .spawn(|| change_key(&path, OldKey::Known(Some(&keys[0])), Some(&keys[1])));
                let forged = genuine.replace("a-9", "a-0");
                for text in [&forged, &genuine].into_iter().cycle() {
                    // The segment with the new checksums stays.
                    let found = fs::read_to_string(&file).unwrap();
                    if change.is_finished() || found != forged && found != genuine {
                        break;
                    }
                    fs::write(&spare, text).unwrap();
                    fs::rename(&spare, &file).unwrap();
                }
            });
            let is_signed = super::super::verify::<()>(&path, Some(&keys[1])).is_ok();
            assert!(!is_signed || !fs::read_to_string(&file).unwrap().contains("a-0"));
        }
    }

    #[test]
    fn after_a_repair_the_former_lines_do_not_count() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("n1");
        let own = key(1);
        filled("c", &path, Some(&own));
        let file = path.join("log").join(segment::file_name(2));
        let former = fs::read(&file).unwrap();
        let mut damaged = former.clone();
        damaged[30] ^= 1;
        fs::write(&file, damaged).unwrap();
        let mut folder = open(&path, Some(&own)).unwrap();
        let options = options(&folder);
        let opened = folder.open_log(
            &options,
            |_| OnDamage::SetAside,
            &mut fastrand::Rng::new(),
            |_| 0,
            |count, _| *count += 1,
        );
        let (log, kept) = opened.unwrap();
        assert!((1..9).contains(&kept));
        drop((log, folder));
        assert_eq!(read(&path, Some(&own)), (kept, false));
        fs::write(&file, former).unwrap();
        assert_eq!(read(&path, Some(&own)), (kept, true));
    }

    #[test]
    fn a_file_before_the_first_segment_is_not_read() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("n1");
        filled("c", &path, Some(&key(1)));
        fs::write(path.join("log").join(segment::file_name(0)), "x\n").unwrap();
        open(&path, Some(&key(1))).unwrap().renew_log_id(&mut fastrand::Rng::new()).unwrap();
        assert_eq!(read(&path, Some(&key(1))), (9, false));
    }

    #[test]
    fn a_log_of_another_cluster_or_of_a_former_time_does_not_count() {
        let parent = tempfile::tempdir().unwrap();
        let own = key(1);
        for cluster in ["c", "d"] {
            let [path, other] = ["n1", "other"].map(|name| parent.path().join(cluster).join(name));
            filled("c", &path, Some(&own));
            filled(cluster, &other, Some(&own));
            assert_eq!(read(&path, Some(&own)), (9, false));
            fs::copy(last_segment(&other), last_segment(&path)).unwrap();
            let (sound, is_damaged) = read(&path, Some(&own));
            assert!(sound < 9 && is_damaged);
            fs::copy(other.join("node.json"), path.join("node.json")).unwrap();
            let text = fs::read_to_string(path.join("node.json")).unwrap();
            fs::write(path.join("node.json"), text.replace("\"d\"", "\"c\"")).unwrap();
            assert!(open(&path, Some(&own)).is_err() || read(&path, Some(&own)).1);
        }
    }
}
