//! The limit on open files and sockets of this process. Each connection needs one.
//!
//! A process has two limits: a soft one, often 1,024, and a hard one up to which it may raise the soft one. A server
//! raises it at the start, and logs a hint if even the hard limit is too low.

use std::io;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::error::StartError;
use crate::system::limits;

/// Reserved for the log and its snapshots, the data folder, the search index, the listener and discovery (about 23 together), for dials,
/// and for connections that are being refused.
const NOT_FOR_CONNECTIONS: u64 = 40;
/// Reserved for the server's own threads, besides an eighth of all threads for writers.
const OWN_THREADS: usize = 32;
/// The share of connections that is reserved for new connections, servers and operators: one in 16, but at least 8 and at most 512.
const NEWCOMERS: (usize, usize, usize) = (16, 8, 512);
/// A server cannot run with fewer: it needs files for its log, its sockets and a few connections.
const SERVER_LEAST: u64 = 64;
/// A server that can accept fewer clients than this logs a hint at the start.
const SERVER_WANTS: usize = 10_000;

/// How to raise the limit, for messages.
pub(crate) const REMEDY: &str = "raise it: `ulimit -Hn` as root, LimitNOFILE= in a systemd unit, \
                          --ulimit nofile= for a container";

/// The most files that this process may open after [`raise`].
pub fn most() -> u64 {
    getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX)
}

/// Raises the soft limit to the hard limit, for this process and its children. Returns the new limit.
pub fn raise() -> io::Result<u64> {
    let limit = getrlimit(Resource::Nofile);
    let (most, now) = (limit.maximum.unwrap_or(u64::MAX), limit.current.unwrap_or(u64::MAX));
    if now < most {
        let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
        setrlimit(Resource::Nofile, raised)?;
    }
    Ok(most)
}

/// How many connections a server accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Connections {
    /// The limit for all connections.
    pub most: usize,
    /// The limit for clients.
    pub clients: usize,
}

impl Connections {
    /// The limits for `wanted` clients, or for as many as possible if `wanted` is `None`. They are reduced to what
    /// `files` and `threads` allow. Each connection takes one file and one thread; a slow one takes two threads.
    fn within(wanted: Option<usize>, files: u64, threads: usize) -> Self {
        let files = files.saturating_sub(NOT_FOR_CONNECTIONS);
        let threads = (threads / 8 * 7).saturating_sub(OWN_THREADS);
        let most = usize::try_from(files).unwrap_or(usize::MAX).min(threads);
        let (part, least, greatest) = NEWCOMERS;
        let newcomers = (most / part).clamp(least, greatest);
        let possible = most.saturating_sub(newcomers);
        let clients = wanted.map_or(possible, |wanted| wanted.min(possible));
        Self { most: clients + newcomers, clients }
    }
}

/// [`raise`]s the limit for a server with `wanted` clients, and returns how many connections it can accept. Logs a hint
/// if that is too few for the wanted clients, or for ten thousand by default.
pub(crate) fn raise_for_server(wanted: Option<usize>) -> Result<Connections, StartError> {
    let raised = raise();
    let limit = raised.as_ref().map_or_else(|_| now(), |most| *most);
    if let Err(error) = raised {
        log::warn!("cannot raise the limit of open files above {limit}: {error}");
    }
    if limit < SERVER_LEAST {
        return Err(StartError::Other(format!(
            "the limit of open files is {limit}, but a server needs at least {SERVER_LEAST}; {REMEDY}"
        )));
    }
    let threads = limits::threads();
    let connections = Connections::within(wanted, limit, threads);
    if connections.clients < wanted.unwrap_or(SERVER_WANTS) {
        log::info!(
            "accepts at most {} clients: the system allows {limit} open files ({REMEDY}) and about {threads} threads \
             ({})",
            connections.clients,
            limits::THREADS_REMEDY
        );
    }
    Ok(connections)
}

/// A hint to append to the system's error for too many open files. Empty for other errors.
pub fn hint(error: &io::Error) -> String {
    match error.raw_os_error().map(rustix::io::Errno::from_raw_os_error) {
        Some(rustix::io::Errno::MFILE) => format!(" (the limit is {}; {REMEDY})", now()),
        _ => String::new(),
    }
}

fn now() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_raised_to_what_is_allowed() {
        assert_eq!(raise().unwrap(), most());
        assert_eq!(now(), most());
        let connections = raise_for_server(Some(1)).unwrap();
        assert_eq!(connections.clients, 1);
        assert!(connections.most > 1, "others get in, too");
    }

    #[test]
    fn connections_leave_files_for_the_log_and_threads_for_the_server() {
        for files in [SERVER_LEAST, 100, 1024, 20_000, u64::MAX] {
            for threads in [64, 1000, 14_000] {
                let all = Connections::within(None, files, threads);
                assert!(0 < all.clients && all.clients < all.most, "{all:?}");
                assert!(all.most as u64 + NOT_FOR_CONNECTIONS <= files, "{all:?} of {files}");
                assert!(all.most + OWN_THREADS < threads, "{all:?} of {threads}");
                assert_eq!(Connections::within(Some(usize::MAX), files, threads), all);
            }
        }
        // A typical Linux system with enough files.
        assert!(Connections::within(None, 1 << 20, 65_530 / 4 / 8 * 7).clients > 10_000);
    }

    #[test]
    fn only_the_error_about_the_limit_gets_the_remedy() {
        let too_many = io::Error::from(rustix::io::Errno::MFILE);
        assert!(hint(&too_many).contains("LimitNOFILE="), "{}", hint(&too_many));
        assert_eq!(hint(&io::ErrorKind::ConnectionReset.into()), "");
    }
}
