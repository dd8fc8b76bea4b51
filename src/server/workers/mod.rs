//! The background jobs of a server with a replicated log. Each has a folder with its threads and its protocol client.
//!
//! | job | runs on | threads |
//! |---|---|---|
//! | `mail` | the leader | `mail`, and one for each request to the SMTP server |
//! | `push` | the leader | `push`, and one for each request to a push service |
//! | `certificates` | the leader | `acme`, and one for each request; on each server, `acme-tls` loads the results |
//! | `sign_on` | each server | `provider` renews the keys; `sign-on` starts a `verifier` for each login |
//! | `files` | each server | `files` fetches and removes shared files; `bucket` with `--files-at`; `backup` with `--backup-to` |
//! | `previews` | each server | `previews` starts a `preview` for each link that a writer asks about |
//! | `search` | each server | `indexer` fills the index, and `searcher` answers from it |
//! | [`planner`] | each server | `planner` starts a `plan` for each operator's request that waits for its consequences |
//! | [`settings`] | each server | `settings` gives the chat's new settings to the other jobs |
//!
//! The leader's jobs are state machines without I/O: see `leader`. Their threads, in `carrier`, only carry requests and answers.
//! No job locks the node itself: each one calls [`Shell::with_engine`] or [`Shell::step_engine`].

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use super::threads::Shell;

mod addresses;
mod carrier;
#[cfg(feature = "acme")]
pub(crate) mod certificates;
pub(super) mod files;
pub(super) mod leader;
#[cfg(feature = "mail")]
pub(crate) mod mail;
mod planner;
#[cfg(feature = "previews")]
pub(crate) mod previews;
pub(super) mod push;
#[cfg(feature = "search")]
mod search;
mod settings;
pub(crate) mod sign_on;

/// Starts the jobs. The design must have a replicated log. `data` is the data folder, and the server listens at `address`.
pub(super) fn start(
    shell: &Arc<Shell>,
    data: Option<&Path>,
    address: SocketAddr,
) -> io::Result<()> {
    push::start(shell)?;
    #[cfg(feature = "mail")]
    carrier::start::<mail::Mailer, mail::Smtp>(shell, "mail")?;
    #[cfg(feature = "acme")]
    certificates::start(shell)?;
    #[cfg(feature = "search")]
    data.map_or(Ok(()), |data| search::start(shell, data))?;
    data.map_or(Ok(()), |data| files::start(shell, data))?;
    #[cfg(feature = "previews")]
    previews::start(shell)?;
    planner::start(shell, address)?;
    settings::start(shell)
}
