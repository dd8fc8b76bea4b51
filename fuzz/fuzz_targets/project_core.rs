//! The input is a line with which a student's Raft answers the simulator. Reading it must not panic.

#![no_main]
#![allow(dead_code, reason = "the grader is no library, so its files are included")]

#[path = "../../course/programs/raft/src/message.rs"]
mod message;
#[path = "../../course/projects/src/checks"]
mod checks {
    pub mod lines;
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    if let Ok(checks::lines::Output { save: Some(saved), commit, .. }) =
        serde_json::from_slice(data)
    {
        assert_eq!(saved.term_at(commit).is_some(), commit <= saved.last().1);
    }
});
