//! The textbook from the outside: against the diagram, as real processes, and at its limits.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod diagram;
