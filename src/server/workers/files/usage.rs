//! What uses the space in a data folder.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Anybody may ask for a server's status, so it shows only these names. All else counts as `other`.
const PARTS: [&str; 4] = ["files", "history", "log", "search"];
const BLOCK_BYTES: u64 = 512;
/// How many entries of a folder are measured between two pauses.
const ENTRIES_AT_ONCE: usize = 1024;

/// The MiB that each part of the folder `data` takes, if that is at least 1. `pause` is called now and then, for urgent work.
pub(super) fn of_parts(data: &Path, pause: &impl Fn()) -> BTreeMap<String, u64> {
    let mut bytes = BTreeMap::<&str, u64>::new();
    for entry in fs::read_dir(data).into_iter().flatten().flatten() {
        let part = PARTS.into_iter().find(|part| entry.file_name() == *part);
        // A part may be a link to another disk.
        let is_folder = if part.is_some() { entry.path().is_dir() } else { is_folder(&entry) };
        *bytes.entry(part.unwrap_or("other")).or_default() += bytes_of(&entry, is_folder, pause);
    }
    let mib = bytes.into_iter().map(|(part, bytes)| (part.into(), bytes >> 20));
    mib.filter(|(_, mib)| *mib > 0).collect()
}

fn is_folder(entry: &fs::DirEntry) -> bool {
    entry.file_type().is_ok_and(|kind| kind.is_dir())
}

/// What vanishes meanwhile counts as empty.
fn bytes_of(entry: &fs::DirEntry, has_entries: bool, pause: &impl Fn()) -> u64 {
    if !has_entries {
        return entry.metadata().map_or(0, |about| about.blocks().saturating_mul(BLOCK_BYTES));
    }
    let inner = fs::read_dir(entry.path()).into_iter().flatten().flatten().enumerate();
    let sizes = inner.map(|(count, inner)| {
        if count % ENTRIES_AT_ONCE == ENTRIES_AT_ONCE - 1 {
            pause();
        }
        bytes_of(&inner, is_folder(&inner), pause)
    });
    sizes.sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_has_its_size_and_no_other_name_is_shown() {
        let data = tempfile::tempdir().unwrap();
        let mut rng = fastrand::Rng::with_seed(1);
        for (path, kib) in [
            ("files/1", 1100),
            ("files/2", 1100),
            ("log/a/b", 1100),
            ("search/a", 9),
            ("secret/a", 1100),
        ] {
            let (path, mut bytes) = (data.path().join(path), vec![0; kib << 10]);
            rng.fill(&mut bytes);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, bytes).unwrap();
            fs::File::open(path).unwrap().sync_all().unwrap();
        }
        let expected = [("files".into(), 2), ("log".into(), 1), ("other".into(), 1)];
        assert_eq!(of_parts(data.path(), &|| ()), expected.into());
    }
}
