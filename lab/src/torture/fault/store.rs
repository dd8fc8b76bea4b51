//! Damage to the store of old messages, in the designs that have one.

use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::{Fronts, LocalCluster, kill};

/// The file of the store in a data folder.
pub(super) const STORE: &str = "history/blocks.sqlite";

/// Damages the store of a server, which runs on or is killed before. Returns a description.
pub(super) fn damage_store_of(
    cluster: &mut LocalCluster,
    fronts: &Fronts,
    place: usize,
    rng: &mut fastrand::Rng,
) -> io::Result<String> {
    let runs = rng.bool();
    if !runs {
        kill(cluster, fronts, place)?;
    }
    let server = &cluster.servers()[place];
    let what = damage(&server.data().join(STORE), rng)?;
    Ok(format!("{}{}, store {what}", server.id(), if runs { " running" } else { "" }))
}

/// Removes the file at `path`, cuts it, or flips bits in it.
fn damage(path: &Path, rng: &mut fastrand::Rng) -> io::Result<String> {
    let file = OpenOptions::new().read(true).write(true).open(path)?;
    let length = file.metadata()?.len();
    match rng.u8(..4) {
        kind if kind == 0 || length == 0 => fs::remove_file(path).map(|()| "removed".into()),
        1 => file.set_len(rng.u64(..length)).map(|()| "cut".into()),
        _ => {
            for _ in 0..rng.u32(1..100) {
                let (at, mut byte) = (rng.u64(..length), [0]);
                // A running server may have made the file shorter.
                if file.read_at(&mut byte, at)? == 1 {
                    file.write_all_at(&[byte[0] ^ 1 << rng.u8(..8)], at)?;
                }
            }
            Ok("flipped".into())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_is_removed_cut_or_changed_as_described() {
        let folder = tempfile::tempdir().unwrap();
        let (path, whole) = (folder.path().join("store"), vec![7; 5000]);
        let mut kinds = std::collections::BTreeSet::new();
        for seed in 0..20 {
            fs::write(&path, &whole).unwrap();
            let what = damage(&path, &mut fastrand::Rng::with_seed(seed)).unwrap();
            let found = match fs::read(&path) {
                Err(_) => "removed",
                Ok(bytes) if bytes.len() < whole.len() => "cut",
                Ok(bytes) if bytes != whole => "flipped",
                Ok(_) => "whole",
            };
            assert_eq!(what, found);
            kinds.insert(found);
        }
        assert_eq!(kinds.len(), 3);
    }
}
