//! Copies three cores into a form that `include!` accepts. `src/cores.rs` says why.

use std::path::Path;
use std::{env, fs, io};

const FILES: [&str; 9] = [
    "raft/src/consensus/mod.rs",
    "raft/src/consensus/durable.rs",
    "raft/src/consensus/election.rs",
    "raft/src/consensus/replication.rs",
    "raft/src/consensus/reads.rs",
    "raft/src/consensus/snapshots.rs",
    "raft/src/consensus/tests.rs",
    "gossip/src/plumtree.rs",
    "src/server/failure_detector.rs",
];

fn main() -> io::Result<()> {
    let out = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    for file in FILES {
        let source = Path::new("../../textbook").join(file);
        println!("cargo::rerun-if-changed={}", source.display());
        // An included file cannot have a module's comment.
        let mut code = fs::read_to_string(&source)?.replace("//!", "//");
        if file.starts_with("gossip") {
            code = code.replace("crate::message::", "crate::cores::gossip::message::");
        }
        if file.starts_with("src") {
            // `cores.rs` supplies its `Instant`, and its tests need the real one.
            code.truncate(code.find("#[cfg(test)]").unwrap_or(code.len()));
            code = code
                .replace("{Duration, Instant}", "Duration")
                .replace("use crate::", "use textbook::");
            code = code.replace("use super::", "use textbook::server::");
        }
        fs::write(Path::new(&out).join(source.file_name().unwrap_or_default()), code)?;
    }
    Ok(())
}
