//! Each line is a command for the playground, which must not panic. The first byte chooses the program.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((first, rest)) = data.split_first() else { return };
    let program = ["causal", "election", "total-order", "raft", "gossip"][usize::from(*first) % 5];
    let mut playground = playground::Playground::default();
    for line in format!("start {program} 1\n{}", String::from_utf8_lossy(rest)).lines() {
        let _ = playground.run(line);
    }
});
