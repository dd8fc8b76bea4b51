//! Fetches the pages that [`LINK_PREVIEW`](crate::server::replicated_log::services::link_previews) asks for.
//!
//! ```text
//!   node ── job ──▶ thread `preview`: visit ── one GET at a time ──▶ client ──▶ a public address
//!        ◀── card ──────────────────── html ◀─── answer
//! ```
//!
//! [`visit`] decides what to fetch, and [`html`] reads it. Neither does I/O, so a test can script every answer. The server never decodes
//! a picture: the writer's browser scales it down.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use data_encoding::BASE64;

use super::Shell;
use crate::server::replicated_log::services::link_previews::{Fetched, PreviewJob};
use client::PageClient;

mod client;
pub(crate) mod codings;
pub(crate) mod html;
pub(crate) mod visit;

/// The longest time for a page and its picture, with all redirects.
const TIME_MAX: Duration = Duration::from_secs(8);
/// The size of a piece of a picture, in bytes. A slow connection carries it in about a second.
const PIECE_BYTES: usize = 48 << 10;

pub(super) fn start(shell: &Arc<Shell>) -> std::io::Result<()> {
    // The service limits the number of jobs.
    let (sender, jobs) = crossbeam_channel::unbounded();
    shell.with_engine(|engine, _| engine.services.link_previews.serve(sender));
    let shared = shell.clone();
    shell.threads.spawn("previews", move || {
        // A client reads the system's authorities, which most servers never need.
        let mut client: Option<PageClient> = None;
        while let Some(job) = shared.threads.next(&jobs) {
            let excluded =
                shared.with_engine(|engine, _| engine.services.settings.previews_except());
            client.take_if(|client| client.excluded != excluded);
            let client = client.get_or_insert_with(|| PageClient::new(excluded)).clone();
            let (shell, own_job) = (shared.clone(), job.clone());
            let spawned = shared.threads.spawn_spare("preview", move || {
                // A page that makes a parser panic must not stop the server.
                let found = catch_unwind(AssertUnwindSafe(|| fetch(&shell, &client, &own_job.url)));
                answer(&shell, own_job, found.ok().flatten());
            });
            if spawned.is_err() {
                answer(&shared, job, None);
            }
        }
    })
}

fn answer(shell: &Shell, job: PreviewJob, found: Option<Fetched>) {
    shell.step_engine(|engine, core, step| {
        engine.services.link_previews.fetched(core, job, found, step);
    });
}

#[expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]
fn fetch(shell: &Shell, client: &PageClient, link: &str) -> Option<Fetched> {
    let chat_url =
        shell.with_engine(|_, core| core.settings.chat_url.as_ref().map(ToString::to_string));
    let began = std::time::Instant::now();
    let (preview, picture) = visit::card_of(link, chat_url.as_deref(), |url, wanted| {
        let time_left =
            TIME_MAX.checked_sub(began.elapsed()).filter(|_| !shell.threads.is_stopped())?;
        client.get(url, wanted, time_left)
    })?;
    Some((preview, picture.chunks(PIECE_BYTES).map(|piece| BASE64.encode(piece)).collect()))
}
