//! Copies three cores into a form that `include!` accepts. `src/cores.rs` says why.

use std::path::Path;
use std::{env, fs, io};

const FILES: [&str; 9] = [
    "course/programs/raft/src/consensus/mod.rs",
    "course/programs/raft/src/consensus/durable.rs",
    "course/programs/raft/src/consensus/election.rs",
    "course/programs/raft/src/consensus/replication.rs",
    "course/programs/raft/src/consensus/reads.rs",
    "course/programs/raft/src/consensus/snapshots.rs",
    "course/programs/raft/src/consensus/tests.rs",
    "course/programs/gossip/src/plumtree.rs",
    "textbook/src/server/failure_detector.rs",
];

fn main() -> io::Result<()> {
    let out = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    for file in FILES {
        let source = Path::new("../..").join(file);
        println!("cargo::rerun-if-changed={}", source.display());
        // An included file cannot have a module's comment.
        let mut code = fs::read_to_string(&source)?.replace("//!", "//");
        if file.starts_with("course/programs/gossip") {
            code = code.replace("crate::message::", "crate::cores::gossip::message::");
        }
        if file.starts_with("textbook") {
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
