//! The generations of backups: their names, and how one is written and read.
//!
//! ```text
//!   backups/CLUSTER/data/GENERATION/log/00000001.jsonl.0     a verified copy of a data folder, in pieces
//!   backups/CLUSTER/files/33-5be0…                           the shared files, once for all generations
//!   backups/CLUSTER/done/GENERATION                          the manifest. It is written last, and removed first
//!   backups/CLUSTER/replaces/OTHER_TIME                      the operator has given up the cluster OTHER, and the generations in this list
//!   backups/CLUSTER/addresses_KEY                            where its servers are now, as far as they have told this place
//! ```
//!
//! A cluster changes only what is below its own id, or below one that it replaces. So an empty cluster that starts after a disaster, or a
//! rehearsal, cannot push out the backups of the real one.
//!
//! Version 0.4 wrote format 1, in plain text. Format 2 is [encrypted](cipher).

use std::collections::BTreeSet;
use std::fmt;
use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::sync::Arc;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

use super::folder::Folder;
use super::{FILES, Objects, name_of};
use crate::domain::{ClusterId, Key};
use crate::storage::files;
use crate::storage::uploads::{FileId, Uploads, hash_of};

mod addresses;
pub(crate) mod chats;
mod cipher;
mod manifest;
pub(crate) mod order;
pub(crate) mod survey;

use cipher::{Chunks, encrypted_size, plain_size};
pub(crate) use manifest::Manifest;

/// The format of new generations.
pub(crate) const FORMAT: u32 = 2;
/// The size of a piece, in bytes.
const PIECE_BYTES: u64 = if cfg!(test) { 4 } else { 256 << 20 };
/// The file in a generation's data folder with the chat's settings that its machine had from flags.
pub(crate) const MACHINE_SETTINGS: &str = "machine-settings.json";
/// The file there with the addresses of the servers. Generations before version 0.6 lack it.
pub(crate) const SERVERS: &str = "servers.json";
/// The largest manifest, in bytes: over three million files.
const MANIFEST_BYTES_MAX: u64 = 256 << 20;
const TIME: &str = "%Y-%m-%dT%H-%M-%SZ";

/// One backup. People name it by its time, and `Ord` sorts by that name. A clock can be wrong, so only [`order`] says which is later.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Generation {
    time: Timestamp,
    pub(crate) cluster: ClusterId,
    /// Tells keys apart, and does not reveal them.
    key_tag: String,
    pub(crate) format: u32,
}

impl fmt::Display for Generation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.time.strftime(TIME).fmt(f)
    }
}

impl Generation {
    /// Its part in the names of objects.
    pub(crate) fn name(&self) -> String {
        match self.format {
            1 => format!("{self}_{}", self.key_tag),
            format => format!("{self}_{}_{format}", self.key_tag),
        }
    }

    pub(crate) fn parse(cluster: ClusterId, name: &str) -> Option<Self> {
        let (time, rest) = name.split_once('_')?;
        let (key_tag, format) = rest.split_once('_').unwrap_or((rest, "1"));
        let time = Offset::UTC.to_timestamp(DateTime::strptime(TIME, time).ok()?).ok()?;
        let parsed = Self { time, cluster, key_tag: key_tag.into(), format: format.parse().ok()? };
        (parsed.name() == name).then_some(parsed)
    }

    /// When it began, in milliseconds since 1970.
    pub(crate) fn ms(&self) -> u64 {
        self.time.as_millisecond().try_into().unwrap_or(0)
    }

    /// The full name of an object of its cluster.
    pub(crate) fn path(&self, rest: &str) -> String {
        path_in(self.cluster, rest)
    }

    fn manifest_path(&self) -> String {
        self.path(&format!("done/{}", self.name()))
    }

    /// The names of the pieces of a file, and the sizes of their plain text.
    fn pieces(&self, path: &str, size: u64) -> impl Iterator<Item = (String, u64)> {
        let piece = move |at| {
            (format!("data/{}/{path}.{at}", self.name()), PIECE_BYTES.min(size - at * PIECE_BYTES))
        };
        (0..size.div_ceil(PIECE_BYTES)).map(piece)
    }

    fn stored_size(&self, size: u64) -> u64 {
        if self.format == 1 { size } else { encrypted_size(size) }
    }

    /// The names and sizes of all objects that its `manifest` needs.
    fn parts(&self, manifest: &Manifest) -> impl Iterator<Item = (String, Option<u64>)> {
        let pieces = manifest.data.iter().flat_map(|(path, size)| self.pieces(path, *size));
        let files = manifest.holds.iter().map(|(name, size)| (name.clone(), *size));
        pieces.map(|(name, size)| (name, Some(self.stored_size(size)))).chain(files)
    }
}

fn path_in(cluster: ClusterId, rest: &str) -> String {
    format!("backups/{cluster}/{rest}")
}

fn damaged(name: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("{name} is damaged or was changed"))
}

fn incomplete(name: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("{name} is missing or incomplete"))
}

/// A place of backups, as the holder of one key sees it. Its methods report damage as [`ErrorKind::InvalidData`].
pub(crate) struct Backups {
    pub(crate) store: Arc<dyn Objects>,
    /// A cluster without a key uses one that everybody knows. That hides nothing, but still reveals damage.
    key: Key,
    key_tag: String,
}

impl Backups {
    pub(crate) fn new(store: Arc<dyn Objects>, key: Option<&Key>) -> Self {
        let key_tag =
            key.map_or("nokey".into(), |it| hex::encode(&it.derive("backup tag v1")[..4]));
        Self { store, key: key.cloned().unwrap_or_else(|| Key::new([0; 32])), key_tag }
    }

    pub(crate) fn has_key_of(&self, generation: &Generation) -> bool {
        generation.key_tag == self.key_tag
    }

    /// The generations of `cluster` that have a manifest.
    pub(crate) fn of_cluster(&self, cluster: ClusterId) -> io::Result<BTreeSet<Generation>> {
        let names = self.store.list(&path_in(cluster, "done/"))?.into_keys();
        Ok(names.filter_map(|name| Generation::parse(cluster, &name)).collect())
    }

    /// A new generation that begins at `ms` since 1970.
    pub(crate) fn begin(&self, cluster: ClusterId, ms: u64) -> Generation {
        let time = Timestamp::from_second((ms / 1000).cast_signed()).unwrap_or_default();
        Generation { time, cluster, key_tag: self.key_tag.clone(), format: FORMAT }
    }

    /// The name of a shared file. Its plain hash would show that the chat has a file that somebody knows.
    pub(crate) fn name_of(&self, of: &Generation, id: FileId) -> String {
        if of.format == 1 {
            return name_of(id);
        }
        let hidden = self.key.seal("backup names v2", name_of(id).as_bytes());
        format!("{FILES}{}-{}", id.0, &hidden[..32])
    }

    /// Whether an object with `stored` bytes can be a whole file of this `size`.
    pub(crate) fn fits(stored: u64, size: u64) -> bool {
        stored == encrypted_size(size)
    }

    /// Encrypts and stores the next `size` bytes of `source`. Returns the size of the object.
    pub(crate) fn put(&self, path: &str, size: u64, source: &mut dyn Read) -> io::Result<u64> {
        let stored = encrypted_size(size);
        self.store.put(path, stored, &mut Chunks::encrypt(&self.key, path, size, source)?)?;
        Ok(stored)
    }

    /// Stores the data folder `copy`, and then the `manifest`, whose shared files must be there already.
    pub(crate) fn finish(
        &self,
        new: &Generation,
        copy: &Path,
        mut manifest: Manifest,
    ) -> io::Result<()> {
        manifest.data = Folder(copy.into()).list("")?;
        for (path, size) in &manifest.data {
            let mut file = files::read(&copy.join(path))?;
            for (name, size) in new.pieces(path, *size) {
                self.put(&new.path(&name), size, &mut file)?;
            }
        }
        // Another server may have pruned meanwhile.
        let stored = self.store.list(&new.path(""))?;
        if new.parts(&manifest).any(|(name, size)| stored.get(&name).copied() != size) {
            return Err(io::Error::other("a part that was written is not there"));
        }
        let bytes = manifest.encode(&new.manifest_path(), &self.key)?;
        self.store.put(&new.manifest_path(), bytes.len() as u64, &mut &bytes[..])
    }

    /// That of a generation with another key is read, too, but not authenticated.
    pub(crate) fn manifest(&self, of: &Generation) -> io::Result<Manifest> {
        if of.format > FORMAT {
            let problem = format!(
                "the generation {of} has format {}, and this program reads up to {FORMAT}; use the later version that wrote it",
                of.format
            );
            return Err(io::Error::new(ErrorKind::Unsupported, problem));
        }
        let (name, mut bytes) = (of.manifest_path(), Vec::new());
        let size = self.store.size(&name)?.ok_or(ErrorKind::NotFound)?;
        self.store.get(&name, size)?.take(MANIFEST_BYTES_MAX).read_to_end(&mut bytes)?;
        Manifest::decode(&bytes, (&name, of.format), self.has_key_of(of).then_some(&self.key))
    }

    /// The plain text of the object `name`, and its size.
    fn open(&self, of: &Generation, name: &str) -> io::Result<(u64, Box<dyn Read>)> {
        let path = of.path(name);
        let stored = self.store.size(&path)?.ok_or_else(|| incomplete(&path))?;
        let (size, object) = (plain_size(stored), self.store.get(&path, stored)?);
        match of.format {
            1 => Ok((stored, object)),
            _ if !Self::fits(stored, size) => Err(incomplete(&path)),
            _ => Ok((size, Box::new(Chunks::decrypt(&self.key, &path, size, object)?))),
        }
    }

    /// Writes the data folder of a generation, without the shared files, into the empty folder `to`.
    pub(crate) fn read(&self, of: &Generation, to: &Path) -> io::Result<Manifest> {
        let manifest = self.manifest(of)?;
        for (path, size) in &manifest.data {
            let target = to.join(path);
            std::fs::create_dir_all(target.parent().unwrap_or(to))?;
            let mut file = files::options().write(true).create_new(true).open(target)?;
            for (name, size) in of.pieces(path, *size) {
                // A log that is cut would look like a shorter one.
                let (found, mut piece) = self.open(of, &name)?;
                if found != size || io::copy(&mut piece, &mut file)? != size {
                    return Err(incomplete(&of.path(&name)));
                }
            }
        }
        Ok(manifest)
    }

    /// The stored size of the shared file `id`, if the place has it with the right hash. Reads all of it.
    pub(crate) fn size_if_sound(&self, of: &Generation, id: FileId) -> io::Result<Option<u64>> {
        let read =
            |(size, file)| Ok((hash_of(file, |_| Ok(()))? == id.1).then(|| encrypted_size(size)));
        match self.open(of, &self.name_of(of, id)).and_then(read) {
            Err(error) if error.kind() == ErrorKind::InvalidData => Ok(None),
            read => read,
        }
    }

    /// Copies the shared file `id` to the folder `to`, and checks its hash.
    pub(crate) fn read_file(&self, of: &Generation, id: FileId, to: &Uploads) -> io::Result<()> {
        let (size, mut file) = self.open(of, &self.name_of(of, id))?;
        to.write(id.0, (size, Some(id.1)), &mut file).map(drop)
    }
}

#[cfg(test)]
mod tests;
