//! Packs a run into a text that is shared, or ends the page's address: a checksum, a dot, and the run's lines in Base64.
//!
//! The first line names the story, the step and the seed, and may mark a repeat and a played solution.
//! Each further line is one move.

use data_encoding::BASE64URL_NOPAD;

use crate::Result;

/// Browsers take more, but mail programs and learning platforms may not.
const LENGTH_MAX: usize = 8000;
/// What a user can do on the page. Other commands belong to stories.
const MOVES: [&str; 12] = [
    "say", "read", "kill", "restart", "timeout", "cut", "mend", "hold", "deliver", "lose", "step",
    "wait",
];

/// FNV-1a. It notices an address that was cut off or mistyped, and is no protection against forgery.
fn checksum(bytes: &[u8]) -> String {
    let step = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    format!("{:08x}", bytes.iter().fold(0x811c_9dc5, step))
}

fn check_length(packed: &str) -> Result<()> {
    if packed.len() > LENGTH_MAX {
        return Err(format!(
            "This run is too long for an address, which has at most {LENGTH_MAX} characters for it."
        ));
    }
    Ok(())
}

pub(crate) fn pack(run: &str) -> Result<String> {
    let packed = format!("{}.{}", checksum(run.as_bytes()), BASE64URL_NOPAD.encode(run.as_bytes()));
    check_length(&packed).map(|()| packed)
}

pub(crate) fn unpack(packed: &str) -> Result<Vec<String>> {
    check_length(packed)?;
    let decode = || {
        let (sum, encoded) = packed.split_once('.')?;
        let bytes = BASE64URL_NOPAD.decode(encoded.as_bytes()).ok()?;
        String::from_utf8(bytes).ok().filter(|run| checksum(run.as_bytes()) == sum)
    };
    let run = decode().ok_or(
        "This run is damaged: a part is missing or has changed. Copy its whole text or address again.",
    )?;
    let mut verbs = run.lines().skip(1).map(|line| line.split(' ').next().unwrap_or_default());
    if let Some(verb) = verbs.find(|verb| !MOVES.contains(verb)) {
        return Err(format!("This run is damaged: `{verb:.20}` is no move."));
    }
    Ok(run.lines().map(String::from).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_survives_and_every_cut_or_changed_character_is_noticed() {
        let packed = pack("raft 3 1\nsay n1 Zoë & <b>\nstep").unwrap();
        assert_eq!(unpack(&packed).unwrap(), ["raft 3 1", "say n1 Zoë & <b>", "step"]);
        for index in 0..packed.len() {
            let other = if &packed[index..=index] == "A" { "B" } else { "A" };
            let changed = [&packed[..index], other, &packed[index + 1..]].concat();
            for damaged in [&packed[..index], &changed] {
                assert!(unpack(damaged).unwrap_err().contains("damaged"), "{damaged}");
            }
        }
    }

    #[test]
    fn an_address_has_only_moves_and_a_limited_length() {
        assert!(
            unpack(&pack("raft 1 1\nstart gossip 1").unwrap()).unwrap_err().contains("no move")
        );
        assert!(pack(&"step\n".repeat(1100)).is_ok());
        assert!(pack(&"step\n".repeat(1200)).unwrap_err().contains("too long"));
        assert!(unpack(&"A".repeat(LENGTH_MAX + 1)).unwrap_err().contains("too long"));
    }
}
