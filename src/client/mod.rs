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

pub mod outbox;

pub mod chat_client;

pub(crate) mod shared;

pub mod keeper;

pub mod discovery;

pub mod status_query;

pub(crate) mod servers;

pub(crate) mod explain;

#[cfg(test)]
pub(crate) mod test_server;

#[doc(hidden)]
pub use crate::compat::paths::client::*;
pub use change::Change;
pub use chat_client::{ChatClient, ClientSettings, SendError};
pub(crate) use event::ClientEvent;
pub use event::{Delivery, Event, News};
pub use session::Question;
pub use session::identity::Password;
pub use status_query::{AskError, Operator, ask_accounts, query_status, query_status_of_room};
pub(crate) use status_query::{QueryError, fetch_status, fetch_status_of_room};
