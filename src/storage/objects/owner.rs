//! The object `owner` beside `files/`: the id of the one cluster that writes and deletes there.

use std::io::{self, Read};

use super::Objects;
use crate::domain::ClusterId;

const OWNER: &str = "owner";
/// How much of it is read, in bytes.
const BYTES_MAX: u64 = 64;

/// `None` in a new bucket, and in one that only version 0.4 has used.
pub(crate) fn read(bucket: &dyn Objects) -> io::Result<Option<ClusterId>> {
    let Some(size) = bucket.size(OWNER)? else { return Ok(None) };
    let mut bytes = Vec::new();
    bucket.get(OWNER, size)?.take(BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).trim().parse().ok())
}

/// Makes `owner` the owner of a bucket that has none. Of two clusters that do so at once, one succeeds; [`read`] says which.
pub(crate) fn claim(bucket: &dyn Objects, owner: ClusterId) -> io::Result<()> {
    bucket.put_new(OWNER, format!("{owner}\n").as_bytes())
}

/// Replaces the owner.
pub(crate) fn write(bucket: &dyn Objects, owner: ClusterId) -> io::Result<()> {
    let line = format!("{owner}\n");
    bucket.put(OWNER, line.len() as u64, &mut line.as_bytes())
}
