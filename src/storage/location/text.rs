//! Blanks the places that metadata has as text: in XMP, in IPTC, and as coordinates.

use std::ops::Range;

use memchr::{memchr, memchr_iter, memmem};

/// The datasets of IPTC for a place, a city, a state and a country.
const IPTC_PLACES: [u8; 7] = [26, 27, 90, 92, 95, 100, 101];

/// Whether a property of XMP with this local `name` is about a place.
fn is_place(name: &[u8]) -> bool {
    let name = String::from_utf8_lossy(name).to_ascii_lowercase();
    ["gps", "location"].iter().any(|start| name.starts_with(start))
        || ["latitude", "longitude", "longtitude", "altitude"].iter().any(|end| name.ends_with(end))
        || ["city", "state", "country", "countrycode"].contains(&&*name)
}

/// The attribute or the element whose name has its colon at `colon`, if it is about a place. One without an end reaches to the end.
fn place_at(xmp: &[u8], colon: usize) -> Option<Range<usize>> {
    let is_in_name = |byte: &&u8| byte.is_ascii_alphanumeric() || b"_-".contains(byte);
    let start = colon - xmp[..colon].iter().rev().take_while(is_in_name).count();
    let end = colon + 1 + xmp[colon + 1..].iter().take_while(is_in_name).count();
    if !is_place(&xmp[colon + 1..end]) || [&b""[..], b"xmlns"].contains(&&xmp[start..colon]) {
        return None;
    }
    let after = |from: usize, byte: u8| memchr(byte, &xmp[from..]).map(|at| from + at + 1);
    let (before, rest) = (start.checked_sub(1)?, &xmp[end..]);
    let end = if xmp[before] == b'<' {
        after(end, b'>').and_then(|opened| {
            let closing = [b"</", &xmp[start..end]].concat();
            let closed = || after(opened + memmem::find(&xmp[opened..], &closing)?, b'>');
            if xmp[opened - 2] == b'/' { Some(opened) } else { closed() }
        })
    } else if xmp[before].is_ascii_whitespace() {
        let value = rest.trim_ascii_start().strip_prefix(b"=")?.trim_ascii_start();
        let quote = value.first().filter(|byte| b"\"'".contains(byte))?;
        after(xmp.len() - value.len() + 1, *quote)
    } else {
        return None;
    };
    Some(before..end.unwrap_or(usize::MAX))
}

/// XMP may be a piece of a document, so no parser of XML would take it.
pub(super) fn clean_xmp(xmp: &mut [u8]) {
    let mut at = 0;
    while let Some(colon) = memchr(b':', &xmp[at..]).map(|found| at + found) {
        at = colon + 1;
        if let Some(place) = place_at(xmp, colon) {
            // The rest of this property is in another piece.
            let Some(bytes) = xmp.get_mut(place) else { return };
            bytes.fill(b' ');
        }
    }
}

pub(super) fn clean_iptc(mut datasets: &mut [u8]) {
    while let [0x1c, record, dataset, high, low, rest @ ..] = datasets {
        let length = usize::from(u16::from_be_bytes([*high, *low])).min(rest.len());
        let (value, next) = rest.split_at_mut(length);
        if *record == 2 && IPTC_PLACES.contains(dataset) {
            value.fill(b' ');
        }
        datasets = next;
    }
}

/// Where `bytes` have coordinates as videos do (ISO 6709): `+52.5200+013.4050/`, with or without a height.
pub(super) fn coordinates(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let is_sign = |byte: &u8| b"+-".contains(byte);
    let is_angle = |number: &[u8]| match memchr(b'.', number) {
        Some(dot) => (1..=3).contains(&dot) && dot + 1 < number.len(),
        None => false,
    };
    memchr_iter(b'/', bytes).filter_map(move |slash| {
        let is_part = |byte: &&u8| byte.is_ascii_digit() || b"+-.".contains(byte);
        let run = slash - bytes[..slash].iter().rev().take(60).take_while(is_part).count();
        // A byte before the coordinates may look like a part of them.
        let is_start = |at: &usize| {
            let mut numbers = bytes[at + 1..slash].split(is_sign);
            is_sign(&bytes[*at])
                && numbers
                    .next()
                    .is_some_and(|latitude| latitude.get(2) == Some(&b'.') && is_angle(latitude))
                && numbers.next().is_some_and(is_angle)
        };
        (run..slash).find(is_start).map(|start| start..slash + 1)
    })
}
