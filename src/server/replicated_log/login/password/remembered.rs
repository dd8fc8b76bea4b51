//! Hundreds of tests log in with the same few passwords and salts, so their clusters compute each hash only once.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::{HashMemory, Output, Params};

/// Each hash, by its password, salt and parameters.
pub(super) struct Hashes(Mutex<BTreeMap<String, Option<Output>>>);

static HASHES: Hashes = Hashes(Mutex::new(BTreeMap::new()));

impl Hashes {
    pub(super) fn of(&self, password: &str, salt: &[u8], params: Params) -> Option<Output> {
        let input = format!("{password:?} {salt:?} {params:?}");
        let known = self.0.lock().get(&input).copied();
        known.unwrap_or_else(|| {
            let hash = HashMemory::default().hash(password, salt, params);
            self.0.lock().insert(input, hash);
            hash
        })
    }
}

impl HashMemory {
    /// Gives the same hashes as the default, and shares them among all tests.
    pub(in crate::server) fn remembering() -> Self {
        Self(Vec::new(), Some(&HASHES))
    }
}
