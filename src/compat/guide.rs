//! The manual is plain Markdown in the folder `docs/` of the source tree. Each module here names the page for its topic.

/// See `docs/learn/class-diagram.md`.
pub mod classes {}

/// See `docs/learn/architecture.md`.
pub mod values {}

/// See `docs/learn/architecture.md`.
pub mod algorithms {}

/// See `docs/learn/architecture.md`.
pub mod nodes {}

/// See `docs/learn/threads.md`.
pub mod threads {}

/// See `docs/learn/ring.md`.
pub mod ring {}

/// See `docs/learn/sequencer.md`.
pub mod sequencer {}

/// See `docs/learn/raft.md`.
pub mod raft {}

/// See `docs/learn/elections.md`.
pub mod elections {}

/// See `docs/reference/performance.md`.
pub mod growth {}

/// See `docs/learn/failures.md`.
pub mod scenarios {}

/// See `docs/learn/traces.md`.
pub mod trace {}

/// See `docs/learn/exercises.md`.
pub mod exercises {}

/// See `docs/operate/install.md`.
pub mod three_machines {}

/// See `docs/operate/cluster.md`.
pub mod operating {}

/// See `docs/operate/backups.md`.
pub mod keeping_data {}

/// See `docs/use/irc.md`.
pub mod irc {}

/// See `docs/settings.md`.
pub mod settings {}

/// See `docs/troubleshooting.md`.
pub mod troubleshooting {}

/// See `docs/reference/performance.md`.
pub mod measurements {}
