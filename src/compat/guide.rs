//! The manual is plain Markdown in the folder `docs/` of the source tree. Each module here names the page for its topic.

/// See `docs/internals/class-diagram.md`.
pub mod classes {}

/// See `docs/internals/architecture.md`.
pub mod values {}

/// See `docs/internals/architecture.md`.
pub mod algorithms {}

/// See `docs/internals/architecture.md`.
pub mod nodes {}

/// See `docs/internals/architecture.md`.
pub mod threads {}

/// See `docs/internals/ring.md`.
pub mod ring {}

/// See `docs/internals/raft.md`.
pub mod sequencer {}

/// See `docs/internals/raft.md`.
pub mod raft {}

/// See `docs/internals/ring.md`.
pub mod elections {}

/// See `docs/reference/performance.md`.
pub mod growth {}

/// See `course/book/failures.md`.
pub mod scenarios {}

/// See `docs/internals/traces.md`.
pub mod trace {}

/// See `course/book/exercises.md`.
pub mod exercises {}

/// See `docs/operate/install.md`.
pub mod three_machines {}

/// See `docs/operate/servers.md`.
pub mod operating {}

/// See `docs/operate/backups.md`.
pub mod keeping_data {}

/// See `docs/use/clients.md`.
pub mod irc {}

/// See `docs/settings.md`.
pub mod settings {}

/// See `docs/troubleshooting.md`.
pub mod troubleshooting {}

/// See `docs/reference/performance.md`.
pub mod measurements {}
