//! Brings the history of a team from Slack or Mattermost into a running cluster.

#![allow(dead_code, reason = "the command follows")]

mod archive;
mod json;
pub(crate) mod mattermost;
pub(crate) mod records;
pub(crate) mod slack;

#[cfg(any(test, fuzzing))]
pub(crate) mod test_readers;
