//! The client library, [`ChatClient`], and its parts.
//!
//! Must not know: elections, replicas, the terminal. The command line is built on top, in [`crate::cli`].
//!
//! ```text
//!   user ──▶ ChatClient ──▶ Session (pure) ──▶ what to send ──▶ ConnectionManager
//!   user ◀── events ◀────── Session        ◀── messages ◀────── its reader thread
//! ```
//!
//! Reading order: [`event`], [`session`], [`addresses`], [`outbox`], [`chat_client`], [`shared`], [`keeper`],
//! [`discovery`], [`status_query`].

pub mod event;

pub(crate) mod answer;

pub mod session;

pub(crate) mod address_login;

pub mod addresses;

pub mod change;

pub(crate) mod outbox;

pub(crate) mod chat_client;

pub(crate) mod shared;

pub mod keeper;

pub mod discovery;

pub(crate) mod status_query;

pub(crate) mod servers;

pub(crate) mod explain;

#[cfg(test)]
pub(crate) mod test_server;

pub use change::Change;
pub(crate) use chat_client::SendError;
pub use chat_client::{ChatClient, ClientSettings};
pub use event::{ClientEvent, Delivery};
pub use session::Question;
pub use status_query::{Operator, QueryError, fetch_status, fetch_status_of_room};
