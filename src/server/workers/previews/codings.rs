//! Decodes a compressed answer, up to a limit. A request names the codings that the server reads, so a site may use no other one.

use std::io::Read;

use flate2::bufread::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};

/// The header `Accept-Encoding`.
pub(super) const ACCEPTED: &str = "gzip, deflate";
/// Real pages shrink to between a third and a twentieth. An answer that reaches the limit with a higher ratio is made to waste memory.
const RATIO_MAX: usize = 100;

/// The first `bytes_max` of a `body` with this `Content-Encoding`, and whether they were decoded without an error. `body` may be cut.
pub(crate) fn decoded(coding: &str, body: Vec<u8>, bytes_max: usize) -> Option<(Vec<u8>, bool)> {
    let (mut rest, mut plain) = (&body[..], Vec::new());
    // Some sites leave out the header that `deflate` needs (RFC 9110, 8.4.1.2).
    let has_header = body.first().is_some_and(|method| method & 0x0f == 8);
    let decoder: Box<dyn Read> = match &*coding.trim().to_ascii_lowercase() {
        "gzip" | "x-gzip" => Box::new(MultiGzDecoder::new(&mut rest)),
        "deflate" if has_header => Box::new(ZlibDecoder::new(&mut rest)),
        "deflate" => Box::new(DeflateDecoder::new(&mut rest)),
        "br" | "zstd" | "compress" => return None,
        // As in a browser, a word that is no coding leaves the bytes as they are.
        _ => return Some((body, true)),
    };
    let is_whole = decoder.take(bytes_max as u64).read_to_end(&mut plain).is_ok();
    let is_inflated = plain.len() == bytes_max && (body.len() - rest.len()) * RATIO_MAX < bytes_max;
    (!is_inflated).then_some((plain, is_whole))
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};

    use super::*;

    fn encoded(plain: &[u8]) -> [(&'static str, Vec<u8>); 3] {
        let level = Compression::default();
        let encoders: [(_, Box<dyn Read>); 3] = [
            ("GZip", Box::new(GzEncoder::new(plain, level))),
            ("deflate", Box::new(ZlibEncoder::new(plain, level))),
            ("deflate", Box::new(DeflateEncoder::new(plain, level))),
        ];
        encoders.map(|(coding, mut encoder)| {
            let mut bytes = Vec::new();
            encoder.read_to_end(&mut bytes).unwrap();
            (coding, bytes)
        })
    }

    #[test]
    fn the_limit_applies_to_the_decoded_bytes() {
        let page: Vec<u8> =
            (0..20_000).flat_map(|number| format!("<p>{number}").into_bytes()).collect();
        for (coding, body) in encoded(&page) {
            assert_eq!(decoded(coding, body.clone(), 1 << 20), Some((page.clone(), true)));
            assert_eq!(decoded(coding, body.clone(), 1000).unwrap().0, page[..1000]);
            let (part, is_whole) = decoded(coding, body[..body.len() / 2].into(), 1 << 20).unwrap();
            assert!(!is_whole && part.len() > 1000 && page.starts_with(&part));
        }
        for (coding, body) in encoded(&vec![b' '; 2 << 20]) {
            assert_eq!(decoded(coding, body, 1 << 20), None);
        }
        assert_eq!(decoded("UTF-8", page.clone(), 1 << 20), Some((page.clone(), true)));
        assert_eq!(decoded("br", page, 1 << 20), None);
    }
}
