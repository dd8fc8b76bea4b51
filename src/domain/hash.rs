//! The hash of entries, blocks and files: `BLAKE2b` with 256 bits.

/// A hash of bytes that come in pieces.
pub(crate) struct Hash(blake2b_simd::State);

impl Hash {
    pub(crate) fn new() -> Self {
        Self(blake2b_simd::Params::new().hash_length(32).to_state())
    }

    pub(crate) fn update(&mut self, bytes: impl AsRef<[u8]>) {
        self.0.update(bytes.as_ref());
    }

    pub(crate) fn finalize(&self) -> [u8; 32] {
        self.0.finalize().as_bytes().try_into().expect("the length is set above")
    }
}

/// The hash of `pieces`, one after the other.
pub(crate) fn hash_of(pieces: &[&[u8]]) -> [u8; 32] {
    let mut hash = Hash::new();
    pieces.iter().for_each(|piece| hash.update(piece));
    hash.finalize()
}

#[cfg(test)]
mod tests {
    #[test]
    fn it_is_blake2b_with_256_bits() {
        let of_abc = "bddd813c634239723171ef3fee98579b94964e3bb1cb3e427262c8c068d52319";
        assert_eq!(hex::encode(super::hash_of(&[b"a", b"bc"])), of_abc);
    }
}
