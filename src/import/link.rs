//! The operator's connection to the cluster. A request that fails is repeated at the next server, because no item is added twice.

#![expect(clippy::disallowed_methods, reason = "it waits for real servers")]

use std::collections::VecDeque;
use std::fs::File;
use std::io::{ErrorKind, Seek};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, bounded};

use super::records::ImportError;
use crate::client::QueryError;
use crate::client::status_query::{connected, exchange, is_safe, refused, status_request};
use crate::config::is_loopback;
use crate::domain::ids::Name;
use crate::domain::{ClusterName, Index};
use crate::network::tls::ClientTls;
use crate::network::{ConnectionManager, ConnectionSettings, TCPConnection, transfer};
use crate::protocol::content::import::{
    Appended, FoundPost, Import, ImportItem, Listing, PostKey, PostRevision, StoredPart,
    StoredPost, StoredPosts, Survey,
};
use crate::protocol::content::{ClusterStatus, FilePath, Upload};
use crate::protocol::{Code, FromEvent, Request};
use crate::system::threads::Threads;

/// A request is sent once its items have this many bytes. With the largest item it stays below the limit of a frame.
const BATCH_BYTES: usize = 256 * 1024;
/// The most files that are sent at once.
const TRANSFERS_MAX: usize = 8;
/// The items are also sent once their files count this many bytes, so that an interrupted import has little to repeat.
const FILES_BYTES: u64 = 64 << 20;
/// What a file counts at least.
const FILE_BYTES_LEAST: u64 = 1 << 20;
/// How long a server may be silent. One that finds no majority says so sooner.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a file may take to reach a majority.
const STORE_TIMEOUT: Duration = Duration::from_secs(130);
/// How long one request is repeated.
const PATIENCE: Duration = Duration::from_secs(120);
/// The pause before the next server is tried.
const PAUSE: Duration = Duration::from_millis(200);

/// See the module.
pub(crate) struct Link {
    /// The first one is in use.
    addresses: Vec<String>,
    tls: Option<ClientTls>,
    /// The cluster that the operator has named, or else that of the first server.
    cluster: Option<ClusterName>,
    /// The address of the chat's page, if the operator has set one.
    pub(super) chat_url: Option<String>,
    threads: Threads,
    manager: ConnectionManager,
    conn: Option<Arc<TCPConnection>>,
    /// Whether any server has answered.
    has_answered: bool,
    /// The number of requests. Each has its own id: a server may append an entry twice, and would take the copy for that of the next request.
    requests: u64,
    /// The items that are not sent yet, and their size in bytes.
    batch: (Vec<ImportItem>, usize),
    /// The files that are being sent, each with the outcome of its first try. The items wait for them.
    transfers: VecDeque<(Arc<Transfer>, FirstTry)>,
    /// What the files of the items count, in bytes.
    files_bytes: u64,
}

/// Reports how the first try of a transfer has ended.
type FirstTry = Receiver<Result<(), QueryError>>;

/// The bytes of a file, and the path that is reserved for them.
struct Transfer {
    path: String,
    size: u64,
    bytes: File,
}

impl Transfer {
    /// Returns when a majority has the file.
    fn send(&self, address: &str, tls: Option<&ClientTls>) -> Result<(), QueryError> {
        connected(address, tls, |conn| {
            let mut bytes = &self.bytes;
            bytes.rewind()?;
            transfer::put(conn, address, &self.path, &mut bytes, self.size)?;
            Ok(transfer::answer(conn, STORE_TIMEOUT).map(drop)?)
        })
    }
}

impl Link {
    /// To the servers at `addresses`, and the others that these know.
    pub(crate) fn new(
        addresses: Vec<String>,
        tls: Option<ClientTls>,
        cluster: Option<ClusterName>,
    ) -> Self {
        let (threads, mut settings) = (Threads::new("import"), ConnectionSettings::new("import"));
        settings.tls.dials.clone_from(&tls);
        let manager = ConnectionManager::new(settings, threads.clone());
        Self {
            addresses,
            tls,
            cluster,
            threads,
            manager,
            conn: None,
            chat_url: None,
            has_answered: false,
            requests: 0,
            batch: (Vec::new(), 0),
            transfers: VecDeque::new(),
            files_bytes: 0,
        }
    }

    /// The servers that are known; first the one that has answered last.
    pub(crate) fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// All pages of a survey, as one.
    pub(super) fn survey(&mut self) -> Result<Survey, ImportError> {
        let mut all = Survey::default();
        loop {
            let page: Survey = self.ask(Import {
                survey: true,
                access: true,
                after: all.facts.last().cloned(),
                ..Import::default()
            })?;
            if page.facts.is_empty() {
                return Ok(Survey { facts: all.facts, ..page });
            }
            all.facts.extend(page.facts);
        }
    }

    /// Adds `item`, now or with later ones.
    pub(super) fn push(&mut self, item: ImportItem) -> Result<(), ImportError> {
        self.push_together(vec![item])
    }

    /// Adds a few `items` in one request, so that an interruption of the importer does not part them.
    pub(super) fn push_together(&mut self, items: Vec<ImportItem>) -> Result<(), ImportError> {
        if self.batch.0.len() + items.len() > Import::ITEMS_MAX {
            self.flush()?;
        }
        self.batch.1 += serde_json::to_vec(&items).map_err(unexpected)?.len();
        self.batch.0.extend(items);
        let is_full = self.batch.1 >= BATCH_BYTES
            || self.batch.0.len() >= Import::ITEMS_MAX
            || self.files_bytes >= FILES_BYTES;
        if is_full { self.flush() } else { Ok(()) }
    }

    /// Returns when all items are committed.
    pub(super) fn flush(&mut self) -> Result<(), ImportError> {
        self.await_transfers(0)?;
        let (items, _) = std::mem::take(&mut self.batch);
        self.files_bytes = 0;
        self.ask(Import { items, ..Import::default() })
    }

    /// The index of the post with this `key` in the room `source`, if that post was added.
    pub(super) fn index_of(
        &mut self,
        source: String,
        key: PostKey,
    ) -> Result<Option<Index>, ImportError> {
        self.flush()?;
        Ok(self.find(source, key)?.index)
    }

    /// The messages that earlier imports have made of that post.
    pub(super) fn parts_of(
        &mut self,
        source: String,
        key: PostKey,
    ) -> Result<Vec<StoredPart>, ImportError> {
        Ok(self.find(source, key)?.parts)
    }

    /// The imported messages of the room `source`, once the log is applied up to `as_of`.
    pub(super) fn list(
        &mut self,
        source: &str,
        as_of: Index,
    ) -> Result<Vec<StoredPost>, ImportError> {
        let (mut all, mut next) = (Vec::new(), Some(0));
        while let Some(after) = next {
            let list = Some(Listing { room: source.into(), after, as_of });
            let page: StoredPosts = self.ask(Import { list, ..Import::default() })?;
            all.extend(page.posts);
            next = page.next;
        }
        Ok(all)
    }

    /// Has the leader append `revisions`. Returns the index of the last entry.
    pub(super) fn revise(&mut self, revisions: &[PostRevision]) -> Result<Index, ImportError> {
        let (mut last, mut rest) = (0, revisions);
        while !rest.is_empty() {
            let mut bytes = 0;
            let fits = |it: &&PostRevision| {
                let is_space = bytes < BATCH_BYTES;
                bytes += 1000 + it.edit.as_ref().map_or(0, |(_, text)| text.len());
                is_space
            };
            let revisions: Vec<_> = rest.iter().take_while(fits).cloned().collect();
            rest = &rest[revisions.len()..];
            last = self.ask::<Appended>(Import { revisions, ..Import::default() })?.index;
        }
        Ok(last)
    }

    fn find(&mut self, source: String, key: PostKey) -> Result<FoundPost, ImportError> {
        self.ask(Import { find: Some((source, key)), ..Import::default() })
    }

    /// Begins to store `bytes` on a majority, as a file of the account `by`. Returns its number. Later items are sent when it is stored.
    pub(super) fn upload(
        &mut self,
        by: &Name,
        upload: Upload,
        bytes: File,
    ) -> Result<Index, ImportError> {
        if self.batch.0.iter().any(|item| matches!(item, ImportItem::Person(_))) {
            self.flush()?;
        }
        self.await_transfers(TRANSFERS_MAX - 1)?;
        let (size, items) = (upload.size, vec![ImportItem::File(by.clone(), upload)]);
        let reserved: Option<FilePath> = self.ask(Import { items, ..Import::default() })?;
        let FilePath { file, path } =
            reserved.ok_or_else(|| unexpected("it has no path for the file"))?;
        let (transfer, (report, outcome)) = (Arc::new(Transfer { path, size, bytes }), bounded(1));
        let (sent, address, tls) = (transfer.clone(), self.addresses[0].clone(), self.tls.clone());
        // Without a thread, the first try counts as failed.
        let _ = self
            .threads
            .spawn("upload", move || _ = report.send(sent.send(&address, tls.as_ref())));
        self.transfers.push_back((transfer, outcome));
        self.files_bytes += size.max(FILE_BYTES_LEAST);
        Ok(file)
    }

    /// Waits until at most `left` files are being sent. Repeats those whose first try has failed.
    fn await_transfers(&mut self, left: usize) -> Result<(), ImportError> {
        while self.transfers.len() > left
            && let Some((transfer, outcome)) = self.transfers.pop_front()
        {
            if !matches!(outcome.recv(), Ok(Ok(()))) {
                self.at_any_server(|link| {
                    // This checks the server.
                    link.connection()?;
                    transfer.send(&link.addresses[0], link.tls.as_ref())
                })?;
            }
        }
        Ok(())
    }

    fn ask<T: FromEvent>(&mut self, import: Import) -> Result<T, ImportError> {
        self.requests += 1;
        let request = Request::Import(import.into()).with_id(self.requests.to_string());
        self.at_any_server(|link| exchange(&*link.connection()?, &request))
    }

    /// Repeats `talk` with the servers in turn, until it succeeds or is refused for good.
    fn at_any_server<T>(
        &mut self,
        mut talk: impl FnMut(&mut Self) -> Result<T, QueryError>,
    ) -> Result<T, ImportError> {
        let (mut since, mut tries) = (None, 0);
        loop {
            let error = match talk(self) {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            self.disconnect();
            tries += 1;
            let may_pass = match &error {
                // A server closes a connection that has been idle.
                QueryError::Refused(it) => it.retryable || it.code == Code::HelloTimeout,
                QueryError::Io(it) if it.kind() == ErrorKind::PermissionDenied => false,
                QueryError::Io(_) => self.has_answered || tries < self.addresses.len(),
            };
            if !may_pass || since.get_or_insert_with(Instant::now).elapsed() > PATIENCE {
                return Err(ImportError(format!("{}: {error}", self.addresses[0])));
            }
            self.addresses.rotate_left(1);
            self.threads.wait(PAUSE);
        }
    }

    /// The connection to the first server, which is opened if there is none.
    fn connection(&mut self) -> Result<Arc<TCPConnection>, QueryError> {
        if let Some(conn) = &self.conn {
            return Ok(conn.clone());
        }
        let conn = self.conn.insert(self.manager.connect_to_address(&self.addresses[0])?).clone();
        conn.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        if !is_safe(&conn) {
            return Err(refused(
                Code::NotAllowed,
                "an import to another machine needs the cluster's key: give --key-file",
            ));
        }
        let status: ClusterStatus = exchange(&conn, &status_request())?;
        let wanted = self.cluster.get_or_insert_with(|| status.cluster.clone());
        if *wanted != status.cluster {
            let reason =
                format!("this server is in the cluster {}, not in {wanted}", status.cluster);
            return Err(refused(Code::WrongCluster, &reason));
        }
        self.has_answered = true;
        self.chat_url.clone_from(&status.operation.chat_url);
        for address in status.servers.iter().map(|server| server.address.to_string()) {
            if (self.tls.is_some() || is_loopback(&address)) && !self.addresses.contains(&address) {
                self.addresses.push(address);
            }
        }
        // The server takes long requests only after a short one.
        exchange::<()>(&conn, &Request::Import(Box::default()).with_id("begin"))?;
        Ok(conn)
    }

    fn disconnect(&mut self) {
        if let Some(conn) = self.conn.take() {
            conn.close();
            self.manager.forget(conn.id());
        }
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.disconnect();
        self.threads.stop();
    }
}

fn unexpected(error: impl std::fmt::Display) -> ImportError {
    ImportError(format!("a server has sent an unexpected answer: {error}"))
}
