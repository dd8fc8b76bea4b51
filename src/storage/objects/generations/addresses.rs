//! The latest addresses of a chat's servers, beside its generations. Servers join and move after a backup, and a restored chat has to find
//! them before it takes over.

use std::io::{self, Read};

use super::{Backups, Generation};

/// The longest list that is read, in bytes.
const LIST_BYTES_MAX: u64 = 1 << 20;

/// A JSON array, encrypted like the data of a generation. Each key has its own object.
fn object_name(generation: &Generation) -> String {
    format!("addresses_{}", generation.key_tag)
}

impl Backups {
    /// Replaces the addresses of the chat that has made `generation`.
    pub(crate) fn write_addresses(
        &self,
        generation: &Generation,
        addresses: &[String],
    ) -> io::Result<()> {
        let (path, bytes) =
            (generation.path(&object_name(generation)), serde_json::to_vec(addresses)?);
        self.put(&path, bytes.len() as u64, &mut &bytes[..]).map(drop)
    }

    /// The latest addresses of the chat that has made `generation`. A chat before version 0.9 has written none.
    pub(crate) fn read_addresses(&self, generation: &Generation) -> io::Result<Vec<String>> {
        let (name, mut bytes) = (object_name(generation), Vec::new());
        if self.store.size(&generation.path(&name))?.is_none() {
            return Ok(Vec::new());
        }
        self.open(generation, &name)?.1.take(LIST_BYTES_MAX).read_to_end(&mut bytes)?;
        Ok(serde_json::from_slice(&bytes)?)
    }
}
