use std::fs;

use tempfile::{TempDir, tempdir};

use super::*;
use crate::domain::Term;
use crate::protocol::content::FileHash;
use crate::protocol::content::ancestry::copies::CopyRank;

const NOW_MS: u64 = 100_000;

fn cluster(seed: u64) -> ClusterId {
    ClusterId::draw(&mut fastrand::Rng::with_seed(seed))
}

fn with_key(folder: &TempDir, key: u8) -> Backups {
    Backups::new(Arc::new(Folder(folder.path().into())), Some(&Key::new([key; 32])))
}

fn place() -> (Backups, TempDir) {
    let folder = tempdir().unwrap();
    (with_key(&folder, 1), folder)
}

/// The file 0 is one that it lacks.
fn write(backups: &Backups, of: u64, second: u64, numbers: &[u64]) -> Generation {
    write_ranked(backups, of, second, numbers, None)
}

/// A generation whose log ends at `index`, or one as version 0.7 wrote it.
fn write_ranked(
    backups: &Backups,
    of: u64,
    second: u64,
    numbers: &[u64],
    index: Option<u64>,
) -> Generation {
    let rank = index.map(|index| {
        let mut rank = CopyRank { end: (1, index), last_change: (1, index), ..CopyRank::default() };
        rank.terms.note(index, &Term { counter: 1, leader: "n1.1-0000".into() });
        rank
    });
    write_with(backups, of, second, numbers, rank)
}

fn write_with(
    backups: &Backups,
    of: u64,
    second: u64,
    numbers: &[u64],
    rank: Option<CopyRank>,
) -> Generation {
    let (copy, mut manifest) = (tempdir().unwrap(), Manifest { rank, ..Manifest::default() });
    fs::write(copy.path().join("log"), format!("as of {second}")).unwrap();
    let new = backups.begin(cluster(of), second * 1000);
    manifest.lacks.extend(numbers.iter().filter(|it| **it == 0));
    for number in numbers.iter().filter(|it| **it > 0) {
        let name = backups.name_of(&new, (*number, FileHash([7; 32])));
        let size = backups.put(&new.path(&name), 1, &mut &b"x"[..]).unwrap();
        manifest.holds.insert(name, Some(size));
    }
    backups.finish(&new, copy.path(), manifest).unwrap();
    new
}

/// Lets a cluster keep two generations. Returns the seconds of all that remain in the place.
fn prune(backups: &Backups, of: u64) -> Vec<u64> {
    let survey = backups.survey(&backups.of_cluster(cluster(of)).unwrap()).unwrap();
    backups.prune(&survey, (2, 1000), (NOW_MS, NOW_MS)).unwrap();
    let all: BTreeSet<_> = backups.chats().unwrap().generations.into_values().flatten().collect();
    all.iter().map(|it| it.ms() / 1000).collect()
}

fn read(backups: &Backups, generation: &Generation) -> io::Result<String> {
    let to = tempdir()?;
    backups.read(generation, to.path()).and_then(|_| fs::read_to_string(to.path().join("log")))
}

#[test]
fn pruning_keeps_the_last_generations_with_their_files_and_other_clusters() {
    let (backups, folder) = place();
    write(&backups, 2, 1, &[1]);
    write(&backups, 1, 2, &[1, 2]);
    let earlier = write(&backups, 1, 3, &[2]);
    backups.store.delete(&write(&backups, 1, 4, &[3]).manifest_path()).unwrap();
    let after_change = with_key(&folder, 2);
    let last = write(&after_change, 1, 5, &[4]);
    assert_eq!(prune(&after_change, 1), [1, 3, 5]);
    let files = backups.store.list(&last.path("files/")).unwrap();
    assert!(files.keys().map(|it| &it[..1]).eq(["2", "4"]));
    assert_eq!(folder.path().join(last.path("data")).read_dir().unwrap().count(), 2);
    assert_eq!(read(&backups, &earlier).unwrap(), "as of 3");
}

#[test]
fn extra_generations_push_out_none_of_an_earlier_period() {
    let (backups, _folder) = place();
    for second in [5, 15, 25, 31, 32, 33, 34] {
        write(&backups, 1, second, &[1]);
    }
    let survey = backups.survey(&backups.of_cluster(cluster(1)).unwrap()).unwrap();
    backups.prune(&survey, (3, 10_000), (NOW_MS, NOW_MS)).unwrap();
    let kept = backups.of_cluster(cluster(1)).unwrap();
    assert!(kept.iter().map(|generation| generation.ms() / 1000).eq([15, 25, 32, 33, 34]));
}

#[test]
fn only_whole_generations_of_the_past_push_out_a_whole_one() {
    let (backups, _folder) = place();
    for (second, file) in [(1, 1), (2, 1), (3, 0), (4, 0), (5, 0), (999, 1)] {
        write(&backups, 1, second, &[file]);
    }
    let broken = write(&backups, 1, 6, &[]);
    backups.store.delete(&broken.path(&broken.pieces("log", 1).next().unwrap().0)).unwrap();
    assert_eq!(prune(&backups, 1), [1, 2, 4, 5, 6]);
    write(&backups, 1, 7, &[1]);
    assert_eq!(prune(&backups, 1), [2, 5, 6, 7]);
}

#[test]
fn generations_expire_by_their_logs_whatever_their_dates() {
    let (backups, _folder) = place();
    for (second, index) in [(999, 10), (50, 20), (3, 30)] {
        write_ranked(&backups, 1, second, &[1], Some(index));
    }
    assert_eq!(prune(&backups, 1), [3, 50]);
    for second in [998, 60, 61] {
        write_ranked(&backups, 1, second, &[1], Some(40));
    }
    assert_eq!(prune(&backups, 1), [60, 61], "of equal logs, the one from the future goes");
}

#[test]
fn abandoned_generations_push_out_none_and_stay_for_the_usual_count_and_time() {
    for (noticed_ms, kept) in [(NOW_MS - 2000, &[5, 6][..]), (NOW_MS - 1999, &[1, 2, 5, 6])] {
        let (backups, _folder) = place();
        let old = [1, 2].map(|second| write_ranked(&backups, 1, second, &[1], Some(90 + second)));
        let go_on = |second| {
            let present = backups.of_cluster(cluster(1)).unwrap();
            let rank = CopyRank {
                end: (1, second),
                follows: present.iter().map(Generation::name).collect(),
                abandons: old.iter().map(|generation| (generation.name(), noticed_ms)).collect(),
                ..CopyRank::default()
            };
            write_with(&backups, 1, second, &[2], Some(rank));
        };
        go_on(4);
        assert_eq!(prune(&backups, 1), [1, 2, 4]);
        [5, 6].into_iter().for_each(go_on);
        assert_eq!(prune(&backups, 1), kept);
    }
}

#[test]
fn a_take_over_gives_up_the_generations_that_it_finds_whatever_their_dates() {
    let (backups, _folder) = place();
    let successors = || [1, 2].map(|old| backups.chats().unwrap().successor(cluster(old)));
    write(&backups, 1, 999, &[]);
    backups.replace(cluster(2), (cluster(1), None), 50_000).unwrap();
    assert_eq!(successors(), [Some(cluster(2)), None]);
    backups.replace(cluster(1), (cluster(2), None), 4000).unwrap();
    assert_eq!(successors(), [None, Some(cluster(1))], "undone with a clock that is behind");
    write(&backups, 2, 1, &[]);
    assert_eq!(successors(), [None, None], "it has made a further backup");
}

#[test]
fn the_backups_of_a_replaced_cluster_go_last_and_only_if_it_was_gone() {
    let (backups, _folder) = place();
    for (of, second) in [(1, 1), (2, 3), (3, 5)] {
        write(&backups, of, second, &[1]);
    }
    for (new, old, ms) in [(2, 1, 2000), (3, 2, 4000), (3, 4, 6000)] {
        backups.replace(cluster(new), (cluster(old), None), ms).unwrap();
    }
    write(&backups, 4, 7, &[1]);
    let candidates = BTreeSet::from_iter(backups.chats().unwrap().candidates(&backups));
    assert_eq!(candidates, [3, 4].map(cluster).into());
    assert_eq!(prune(&backups, 3), [1, 3, 5, 7]);
    write(&backups, 3, 8, &[1]);
    assert_eq!(prune(&backups, 3), [5, 7, 8]);
    assert!(backups.store.list(&path_in(cluster(1), "")).unwrap().is_empty());
    backups.replace(cluster(3), (cluster(4), None), NOW_MS - 1999).unwrap();
    assert_eq!(prune(&backups, 3), [5, 7, 8], "less than two intervals ago");
}

#[test]
fn each_changed_byte_and_each_cut_is_damage() {
    let (backups, folder) = place();
    let only = write(&backups, 1, 1, &[]);
    for name in backups.store.list("").unwrap().keys() {
        let path = folder.path().join(name);
        let sound = fs::read(&path).unwrap();
        for at in 0..sound.len() {
            let mut changed = sound.clone();
            changed[at] ^= 1;
            for bytes in [&changed, &sound[..at]] {
                fs::write(&path, bytes).unwrap();
                let error = read(&backups, &only).unwrap_err();
                assert_eq!(error.kind(), ErrorKind::InvalidData, "{name} {at}");
                assert!(error.to_string().contains(name), "{error}");
            }
        }
        fs::write(&path, sound).unwrap();
    }
    assert_eq!(read(&backups, &only).unwrap(), "as of 1");
}

#[test]
fn an_object_opens_only_whole_and_with_its_key_and_name() {
    let open = |key, name, object: &[u8]| {
        let size = plain_size(object.len() as u64);
        Chunks::decrypt(&Key::new([key; 32]), name, size, object).and_then(io::read_to_string).ok()
    };
    for size in [1, 65_535, 65_536, 65_537, 131_072] {
        let (text, mut object) = ("a".repeat(size as usize), Vec::new());
        let mut chunks = Chunks::encrypt(&Key::new([1; 32]), "a", size, text.as_bytes()).unwrap();
        assert_eq!(chunks.read_to_end(&mut object).unwrap() as u64, encrypted_size(size));
        assert_eq!(open(1, "a", &object), Some(text));
        assert_eq!([open(2, "a", &object), open(1, "b", &object)], [None, None]);
        if size > 65_536 {
            assert_eq!(open(1, "a", &object[..encrypted_size(65_536) as usize]), None);
        }
    }
}

#[test]
fn a_short_piece_a_path_outside_and_a_later_format_are_refused() {
    let (backups, _folder) = place();
    let old = Generation { format: 1, ..backups.begin(cluster(1), 1000) };
    let put = |name: String, text: &str| {
        backups.store.put(&name, text.len() as u64, &mut text.as_bytes()).unwrap();
    };
    let refusal = |of: &Generation| read(&backups, of).unwrap_err().to_string();
    put(old.path(&format!("data/{}/log.0", old.name())), "x");
    put(old.manifest_path(), r#"{"data":{"log":1},"files":[]}"#);
    assert_eq!(read(&backups, &old).unwrap(), "x");
    put(old.manifest_path(), r#"{"data":{"log":2},"files":[]}"#);
    assert!(refusal(&old).contains("incomplete"));
    put(old.manifest_path(), r#"{"data":{"../x":0},"files":[]}"#);
    assert!(refusal(&old).contains("outside"));
    assert!(refusal(&Generation { format: FORMAT + 1, ..old }).contains("later version"));
}
