//! Moves the bytes of [files](crate::server::chat_state::files), never under the node's lock and never on a link between servers.
//!
//! ```text
//!   client ── PUT ──▶ n1: syncs ── FILE_SYNCED ──▶ log ──▶ n2 ── GET ──▶ n1;  n2 syncs ── FILE_SYNCED ──▶ log
//!          ◀─ 204 ─── n1: a majority has it ◀──────────────────────────────────────────────────────────────┘
//! ```
//!
//! The reader of an HTTP connection does its transfer. The thread `files` is the [keeper]: it fetches what this server lacks, and removes
//! what is gone. With `--files-at` the [bucket] takes the place of the majority, and the disk is a [cache].

#![expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]

use std::io::{ErrorKind, Read};
use std::time::{Duration, Instant};

use crossbeam_channel::bounded;

use super::Shell;
use crate::domain::emoji::LOGO_PATH;
use crate::domain::sentence::sentence;
use crate::domain::ticket::{IMPORTER, Ticket};
use crate::domain::{Index, Key};
use crate::gateway::web::transfer::{Download, Files, Refused};
use crate::network::transfer;
use crate::protocol::content::{FileSynced, media_of};
use crate::server::chat_state::Overview;
use crate::server::core::Core;
use crate::server::core::jobs::Reports;
use crate::server::replicated_log::services::files;
use crate::server::replicated_log::{LogEngine, sites};
use crate::storage::location::Location;
use crate::storage::uploads::{FileId, Uploads};
use crate::system::threads::Threads;

mod backups;
mod bucket;
mod cache;
mod checks;
mod courier;
mod keeper;
mod orders;
mod places;
mod usage;

use cache::Cache;
use checks::Checks;
pub(in crate::server) use places::Kept;
pub(super) use places::{start, switch};

/// How long an upload waits for a majority. Its client then repeats it.
const MAJORITY_WAIT: Duration = Duration::from_secs(120);
/// How long a request waits until this server has applied the entries of its file.
const APPLY_WAIT: Duration = Duration::from_secs(5);
/// A request that waits for other servers looks at the node when one has synced a file, and at least this often: the voters may change.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Stands for the number of a file in the request of another site.
const BY_HASH: Index = 0;
/// How long a download waits for a file that is on its way from another site.
const ARRIVAL_WAIT: Duration = Duration::from_secs(15);

/// Which servers are asked for a file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reach {
    ThisSite,
    AllSites,
}

/// The files of a running server.
struct FileService<'a> {
    shell: &'a Shell,
    folder: &'a Uploads,
    checks: &'a Checks,
    cache: Option<&'a Cache>,
    /// Its stop signal ends the work with these places.
    in_use: &'a Threads,
}

impl Shell {
    /// Tells the engine about the folder, under the node's lock.
    fn tell_files(&self, tell: impl FnOnce(&mut files::LocalFiles)) {
        self.with_engine(|engine, _| tell(&mut engine.services.files));
    }

    /// Changes what STATUS says about the disk, the bucket and the backups.
    fn update_reports(&self, update: impl FnOnce(&mut Reports)) {
        self.with_engine(|_, core| update(&mut core.jobs.reports));
    }
}

/// A connection may outlast a change of the [places], so each transfer looks for the present ones.
impl Files for Shell {
    fn reserved(&self, path: &str) -> Result<u64, Refused> {
        self.kept().ok_or_else(gone)?.service(self).reserved(path)
    }

    fn upload(
        &self,
        path: &str,
        size: u64,
        location: Location,
        body: &mut dyn Read,
    ) -> Result<(), Refused> {
        self.kept().ok_or_else(gone)?.service(self).upload(path, size, location, body)
    }

    fn download(&self, path: &str) -> Result<Download, Refused> {
        self.kept().ok_or_else(gone)?.service(self).download(path)
    }
}

fn gone() -> Refused {
    (
        404,
        sentence!("This file was deleted, or its link has expired. Open it again in the chat.")
            .into(),
    )
}

impl Files for FileService<'_> {
    fn reserved(&self, path: &str) -> Result<u64, Refused> {
        let Ticket { file, .. } = self.upload_ticket(path)?;
        // Another server may have made the reservation just now.
        let size = self.wait_until_applied(|engine| {
            (engine.storage.applied() >= file)
                .then(|| engine.storage.files.file(file).map(|known| known.size))
        });
        size.flatten().ok_or_else(gone)
    }

    fn upload(
        &self,
        path: &str,
        size: u64,
        location: Location,
        body: &mut dyn Read,
    ) -> Result<(), Refused> {
        let Ticket { file, holder: session, .. } = self.upload_ticket(path)?;
        let known = self.look(|engine, _| {
            let (storage, known) = (&engine.storage, engine.storage.files.file(file)?);
            let is_own = |user| {
                storage.files.upload_of(&storage.people, user, file).is_some()
                    && storage.may_stay(session, user)
            };
            let may_upload = match session {
                IMPORTER => known.is_imported && known.waiting().is_some(),
                _ => is_own(&storage.session(session)?.user),
            };
            may_upload.then_some((known.size, known.hash))
        });
        let (reserved, hash) = known.ok_or_else(gone)?;
        if size != reserved {
            return Err((
                400,
                format!("The upload was reserved for {reserved} bytes, not for {size}."),
            ));
        }
        let unstored = |error| (503, format!("The file was not stored: {error}."));
        let _held = self.hold(file);
        let prepare = |it: &Cache| it.prepare_upload(self.cluster(), file, size);
        self.cache.map_or(Ok(()), prepare).map_err(unstored)?;
        let full = || (507, sentence!("The server's disk is full.").to_string());
        if size > self.folder.free_bytes() {
            return Err(full());
        }
        let differs = || (409, "Other bytes were uploaded under this path before.".to_string());
        let location = if session == IMPORTER { Location::Keep } else { location };
        let hash =
            self.folder.write_upload(file, (size, hash), location, body).map_err(|error| {
                match error.kind() {
                ErrorKind::Unsupported => (
                    400,
                    sentence!(
                        "The location cannot be removed from this file. Send it in a ZIP archive."
                    )
                    .into(),
                ),
                ErrorKind::StorageFull | ErrorKind::QuotaExceeded => full(),
                ErrorKind::InvalidData => differs(),
                _ => unstored(error),
            }
            })?;
        self.cache.filter(|it| it.is_own()).map_or(Ok(()), |it| it.put((file, hash))).map_err(
            |error| {
                if known.is_some_and(|(_, first)| first.is_none()) {
                    // No server has reported it, and the cache could not evict it.
                    let _ = self.folder.remove((file, hash));
                }
                unstored(error)
            },
        )?;
        self.report((file, hash));
        let stored = self.wait_for(MAJORITY_WAIT, |engine| match engine.storage.files.file(file) {
            None => Some(Err(gone())),
            Some(known) if known.hash.is_some_and(|first| first != hash) => Some(Err(differs())),
            Some(known) => {
                known.waiting().is_none_or(|it| files::is_durable(engine, it)).then_some(Ok(()))
            }
        });
        stored.unwrap_or_else(|| {
            Err((503, sentence!("A majority of the servers cannot store the file now.").into()))
        })
    }

    fn download(&self, path: &str) -> Result<Download, Refused> {
        if let Some(hash) = path.strip_prefix('/').and_then(|path| path.strip_prefix(LOGO_PATH)) {
            return self.logo(hash);
        }
        let (ticket, name) = self.ticket(path)?;
        let (file, holder) = (self.number_in(ticket), ticket.holder);
        let _held = self.hold(file);
        // Another server checks the bytes itself, and asks the next one.
        let (hash, is_usable) = if ticket.is_of_server() {
            let hash = holder.parse().map_err(|_| gone())?;
            if !self.folder.path_of((file, hash)).exists() {
                self.fetch_from_bucket((file, hash));
            }
            (hash, !self.checks.has_failed((file, hash)))
        } else {
            let wall_ms =
                self.shell.step_engine(|engine, _, step| engine.clocks.corrected(step).wall_ms);
            if !ticket.purpose.allows_download(wall_ms) {
                return Err(gone());
            }
            // This server may not have applied the message yet.
            let known = self.wait_until_applied(|engine| match engine.storage.files.file(file) {
                Some(known) if known.waiting().is_some() => None,
                known => Some(known.and_then(|it| it.hash)),
            });
            let may_read = self.look(|engine, core| {
                files::readable_message_of(engine, core, holder, file).is_some()
                    || Overview(&engine.storage).may_see_photo(holder, file)
            });
            let hash = known.flatten().filter(|_| may_read).ok_or_else(gone)?;
            let has_arrived = |engine: &LogEngine| (!files::is_far(engine, file)).then_some(());
            if !self.folder.path_of((file, hash)).exists()
                && self.wait_for(ARRIVAL_WAIT, has_arrived).is_none()
            {
                return Err((503, "This file is still on its way from another site.".into()));
            }
            (hash, self.mend((file, hash), Reach::AllSites))
        };
        let opened = is_usable.then(|| self.folder.open((file, hash)).ok()).flatten();
        let lacking = || match self.cache.and_then(Cache::fault) {
            Some(fault) => (503, format!("The file cannot be read now: {fault}.")),
            None => (503, "No server that can be reached has this file now.".to_string()),
        };
        Ok(Download { file: opened.ok_or_else(lacking)?, hash, name })
    }
}

impl FileService<'_> {
    /// The team's logo, if it has this `hash`. The login page shows the logo, so it needs no ticket.
    fn logo(&self, hash: &str) -> Result<Download, Refused> {
        let logo = self.look(|engine, _| engine.storage.files.logo());
        let id = logo.filter(|(_, known)| known.to_string() == hash).ok_or_else(gone)?;
        let _held = self.hold(id.0);
        let file = self.mend(id, Reach::AllSites).then(|| self.folder.open(id).ok()).flatten();
        let lacking = || (503, "No server that can be reached has the logo now.".to_string());
        Ok(Download { file: file.ok_or_else(lacking)?, hash: id.1, name: "logo".into() })
    }

    /// Reads the node under its lock.
    fn look<R>(&self, look: impl FnOnce(&LogEngine, &Core) -> R) -> R {
        self.shell.with_engine(|engine, core| look(engine, core))
    }

    /// Waits until this server has applied the entries with which `find` finds something.
    fn wait_until_applied<T>(&self, find: impl Fn(&LogEngine) -> Option<T>) -> Option<T> {
        self.shell.wait_for_engine(Instant::now() + APPLY_WAIT, find)
    }

    /// Waits until servers have synced the files with which `find` finds something, but at most for `patience`.
    fn wait_for<T>(&self, patience: Duration, find: impl Fn(&LogEngine) -> Option<T>) -> Option<T> {
        let (deadline, (wake, woken)) = (Instant::now() + patience, bounded(1));
        self.shell.tell_files(|files| files.wake_when_synced(wake));
        loop {
            let found = self.look(|engine, _| find(engine));
            if found.is_some() || Instant::now() >= deadline || self.shell.threads.is_stopped() {
                return found;
            }
            // The next look shows whether it was woken.
            let _ = woken.recv_timeout(LOOK_EVERY);
        }
    }

    fn key(&self) -> Key {
        self.look(files::ticket_key)
    }

    /// The ticket in `path`, and the name of the file. For a client, waits until this server knows the file.
    fn ticket<'a>(&self, path: &'a str) -> Result<(Ticket<'a>, String), Refused> {
        let not_ready = || (503, sentence!("This server is catching up.").to_string());
        if self.look(|engine, _| engine.log.cluster_id().is_none()) {
            return Err(not_ready());
        }
        let (ticket, name) = Ticket::parse(path, &self.key()).ok_or_else(gone)?;
        let is_current = |engine: &LogEngine| {
            (engine.storage.applied() >= ticket.file.max(engine.log.committed())).then_some(())
        };
        if !ticket.is_of_server() {
            self.wait_until_applied(is_current).ok_or_else(not_ready)?;
        }
        Ok((ticket, name))
    }

    fn upload_ticket<'a>(&self, path: &'a str) -> Result<Ticket<'a>, Refused> {
        let (ticket, _) = self.ticket(path)?;
        let log_time_ms = self.look(|engine, _| engine.storage.log_time_ms());
        ticket.purpose.allows_upload(log_time_ms).then_some(ticket).ok_or_else(gone)
    }

    /// The number of the file that `ticket` means. Another site knows only its hash.
    fn number_in(&self, ticket: Ticket) -> Index {
        let Some(hash) = ticket.holder.parse().ok().filter(|_| ticket.file == BY_HASH) else {
            return ticket.file;
        };
        self.look(|engine, _| {
            engine
                .storage
                .files
                .files_after(0)
                .filter(|(_, it)| it.hash == Some(hash))
                .min_by_key(|(_, it)| files::is_on_its_way(engine, it))
                .map_or(BY_HASH, |(number, _)| number)
        })
    }

    /// Tells all servers that this one has synced the upload `id`.
    fn report(&self, id @ (file, hash): FileId) {
        let mut first = Vec::new();
        if self.folder.open(id).and_then(|it| it.take(12).read_to_end(&mut first)).is_err() {
            return;
        }
        let in_bucket = self.cache.is_some_and(|it| it.is_own() && it.is_stored(id));
        self.shell.step_engine(|engine, core, step| {
            let (media, node) = (media_of(&first).map(String::from), core.server_id.clone());
            files::report_synced(
                engine,
                core,
                &FileSynced { file, hash, media, node, in_bucket },
                step,
            );
        });
    }

    /// Checks the file `id`, and fetches it if it is missing or damaged. Returns whether it is sound then.
    fn mend(&self, id: FileId, reach: Reach) -> bool {
        self.checks
            .is_sound(self.folder, id)
            .is_ok_and(|is_sound| is_sound || self.fetch_from_bucket(id) || self.fetch(id, reach))
    }

    fn fetch_from_bucket(&self, id: FileId) -> bool {
        self.cache.is_some_and(|it| it.fetch(id))
    }

    /// Keeps the file `number` on the disk while the result lives.
    fn hold(&self, number: Index) -> Option<cache::Held<'_>> {
        self.cache.map(|it| it.hold(number))
    }

    /// Whether this server fetches all files, and not only those that are asked for.
    fn keeps_all(&self) -> bool {
        self.cache.is_none_or(|it| it.bytes_max.is_none())
    }

    /// Gets the file `id` from any other server that has it. It replaces a damaged one when it is whole and synced.
    fn fetch(&self, (file, hash): FileId, reach: Reach) -> bool {
        let (size, addresses) = self.look(|engine, core| sources_of(engine, core, (file, hash)));
        let Some(size) = size.filter(|size| *size <= self.folder.free_bytes()) else {
            return false;
        };
        addresses.iter().filter(|it| it.2 == Reach::ThisSite || reach == Reach::AllSites).any(
            |(address, path, distance)| {
                let cm = &self.shell.cm;
                let fetched = cm.connect_to_address(address).and_then(|conn| {
                    let write =
                        |body: &mut dyn Read| self.folder.write(file, (size, Some(hash)), body);
                    let written = match distance {
                        Reach::ThisSite => {
                            transfer::get(&conn, address, path, 0).and_then(|mut it| write(&mut it))
                        }
                        Reach::AllSites => {
                            write(&mut transfer::Pieces::new(&conn, (address, path), size))
                        }
                    };
                    conn.close();
                    cm.forget(conn.id());
                    written
                });
                fetched
                    .inspect_err(|error| log::debug!("{address} gives no file {file}: {error}"))
                    .is_ok()
            },
        )
    }
}

/// The size of the file `number`, and where to ask for it: addresses with paths. Servers that are known to have it come first, and other sites last.
fn sources_of(
    engine: &LogEngine,
    core: &Core,
    (number, hash): FileId,
) -> (Option<u64>, Vec<(String, String, Reach)>) {
    let known = engine.storage.files.file(number);
    let mut live: Vec<_> = core.servers.iter().filter(|(_, info)| info.is_live()).collect();
    live.sort_by_key(|(id, _)| {
        known.and_then(|it| it.waiting()).is_some_and(|it| !it.holders.contains(*id))
    });
    let path = |number, key: Key| Ticket::of_server(number, &hash.to_string()).to_path("", &key);
    let near = live.into_iter().map(|(_, it)| {
        (it.address.to_string(), path(number, files::ticket_key(engine, core)), Reach::ThisSite)
    });
    let far = sites::sources_of(engine, number).into_iter();
    let far = far.map(|(cluster, address)| {
        (address, path(BY_HASH, files::ticket_key_of(cluster, core)), Reach::AllSites)
    });
    (known.map(|it| it.size), near.chain(far).collect())
}
