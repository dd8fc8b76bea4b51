//! Encrypts an object while it is read: the STREAM construction over `XChaCha20-Poly1305`.
//!
//! ```text
//!   random nonce │ 64 KiB, tag │ 64 KiB, tag │ … │ the rest, tag
//! ```
//!
//! Each tag covers the position of its chunk, whether that is the last one, and the object's name. So an object that was changed, cut or
//! exchanged for another one fails with [`ErrorKind::InvalidData`].

use std::io::{self, Cursor, ErrorKind, Read};

use aead_stream::{NewStream, StreamBE32, StreamPrimitive};
use chacha20poly1305::XChaCha20Poly1305;

use crate::domain::Key;

const CHUNK_BYTES: u64 = 64 * 1024;
const TAG_BYTES: u64 = 16;
const NONCE_BYTES: usize = 19;

/// The size of an object that has `size` bytes of plain text.
pub(super) fn encrypted_size(size: u64) -> u64 {
    size.saturating_add(NONCE_BYTES as u64 + size.div_ceil(CHUNK_BYTES) * TAG_BYTES)
}

/// The inverse of [`encrypted_size`].
pub(super) fn plain_size(size: u64) -> u64 {
    let chunks = size.saturating_sub(NONCE_BYTES as u64);
    chunks.saturating_sub(chunks.div_ceil(CHUNK_BYTES + TAG_BYTES) * TAG_BYTES)
}

/// Reads what its source gives, encrypted or decrypted.
pub(super) struct Chunks<R> {
    source: R,
    stream: StreamBE32<XChaCha20Poly1305>,
    name: String,
    encrypts: bool,
    position: u32,
    /// The bytes of plain text in later chunks.
    left: u64,
    ready: Cursor<Vec<u8>>,
}

impl<R: Read> Chunks<R> {
    /// The object `name` for the next `size` bytes of `source`.
    pub(super) fn encrypt(key: &Key, name: &str, size: u64, source: R) -> io::Result<Self> {
        let mut nonce = [0; NONCE_BYTES];
        getrandom::fill(&mut nonce).map_err(|error| io::Error::other(error.to_string()))?;
        let ready = Cursor::new(nonce.into());
        Ok(Self { encrypts: true, ready, ..Self::new(key, nonce, name, size, source) })
    }

    /// The `size` bytes of plain text in the object `name`.
    pub(super) fn decrypt(key: &Key, name: &str, size: u64, mut source: R) -> io::Result<Self> {
        let mut nonce = [0; NONCE_BYTES];
        source.read_exact(&mut nonce)?;
        Ok(Self::new(key, nonce, name, size, source))
    }

    fn new(key: &Key, nonce: [u8; NONCE_BYTES], name: &str, left: u64, source: R) -> Self {
        let stream = StreamBE32::new(&key.derive("backup objects v2").into(), &nonce.into());
        let (name, ready) = (name.into(), Cursor::default());
        Self { source, stream, name, encrypts: false, position: 0, left, ready }
    }

    fn next_chunk(&mut self) -> io::Result<()> {
        let (size, mut chunk) =
            (self.left.min(CHUNK_BYTES), std::mem::take(&mut self.ready).into_inner());
        chunk.resize((size + if self.encrypts { 0 } else { TAG_BYTES }) as usize, 0);
        self.source.read_exact(&mut chunk)?;
        let (is_last, name) = (size == self.left, self.name.as_bytes());
        let done = if self.encrypts {
            self.stream.encrypt_in_place(self.position, is_last, name, &mut chunk)
        } else {
            self.stream.decrypt_in_place(self.position, is_last, name, &mut chunk)
        };
        done.map_err(|_| super::damaged(&self.name))?;
        self.position = self.position.checked_add(1).ok_or(ErrorKind::FileTooLarge)?;
        (self.left, self.ready) = (self.left - size, Cursor::new(chunk));
        Ok(())
    }
}

impl<R: Read> Read for Chunks<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.left > 0 && self.ready.position() == self.ready.get_ref().len() as u64 {
            self.next_chunk()?;
        }
        self.ready.read(buffer)
    }
}
