//! `LINK_PREVIEW`: an account asks its server for the [card of a link](crate::protocol::content::link_preview). A thread fetches the page.
//!
//! ```text
//!   {url} ─▶ limits ─▶ job ─▶ thread `preview` ─▶ fetched ─▶ {preview, pieces}        {url, piece} ─▶ {piece}
//! ```
//!
//! The connection is read on while the thread works, and the picture travels in pieces that the client asks for one by one. So neither
//! delays a message. An HTTP request for the picture could reach another server behind the same proxy.

use std::collections::VecDeque;
use std::time::Instant;

use crossbeam_channel::Sender;

use super::files::is_durable;
use crate::domain::UserId;
use crate::network::ConnId;
use crate::network::fairness::{Buckets, Drain};
use crate::protocol::content::link_preview::{
    LinkPreview, PreviewAnswer, PreviewRequest, STORED_PICTURE_BYTES_MAX, URL_BYTES_MAX,
};
use crate::protocol::{Event, Post, Refusal};
use crate::server::chat_state::Denial;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::commands::must_have_account;
use crate::server::step::Step;

/// The most fetches that run at once on a server, and for one account.
const RUNNING_MAX: usize = 8;
const RUNNING_OF_ACCOUNT_MAX: usize = 2;
/// An account gets this many fetches at once, and then one for each interval, in microseconds.
const BURST: u64 = 20;
const INTERVAL_US: u64 = 3_000_000;
/// The most pictures that wait for their clients. A new one displaces the oldest.
const PICTURES_MAX: usize = 8;

pub(crate) const TURNED_OFF: Denial = Denial::Forbidden("previews of links are turned off");

/// A page for a thread to fetch. The thread then calls [`Previews::fetched`].
#[derive(Clone, Debug)]
pub(crate) struct PreviewJob {
    conn: ConnId,
    user: UserId,
    message_id: String,
    pub(crate) url: String,
}

/// A card, and the pieces of its picture in Base64.
pub(crate) type Fetched = (LinkPreview, Vec<String>);

/// The fetches of this server.
#[derive(Debug, Default)]
pub(crate) struct Previews {
    /// `None` if this server has no thread for them.
    jobs: Option<Sender<PreviewJob>>,
    /// The account of each fetch that runs.
    running: Vec<UserId>,
    rates: Buckets<UserId>,
    /// The pieces for a connection and a link, the newest picture first.
    pictures: VecDeque<(ConnId, String, Vec<String>)>,
}

impl Previews {
    /// From now on a thread takes the `jobs`.
    pub(crate) fn serve(&mut self, jobs: Sender<PreviewJob>) {
        self.jobs = Some(jobs);
    }

    pub(crate) fn is_served(&self) -> bool {
        self.jobs.is_some()
    }

    /// Counts a fetch of `user`, and returns true, unless that exceeds a limit.
    fn admit(&mut self, user: &str, now: Instant) -> bool {
        let drain = Drain { now, percent: 100 };
        self.rates.expire(drain);
        let rate = self.rates.of(user.into());
        let is_admitted = self.running.len() < RUNNING_MAX
            && self.running.iter().filter(|other| *other == user).count() < RUNNING_OF_ACCOUNT_MAX
            && rate.level(drain) + INTERVAL_US <= BURST * INTERVAL_US;
        if is_admitted {
            rate.fill(INTERVAL_US, u64::MAX, drain);
            self.running.push(user.into());
        }
        is_admitted
    }

    /// A fetch of `user` has ended.
    fn release(&mut self, user: &str) {
        if let Some(position) = self.running.iter().position(|other| other == user) {
            self.running.swap_remove(position);
        }
    }

    /// Answers the request of `job`.
    pub(crate) fn fetched(
        &mut self,
        core: &Core,
        job: PreviewJob,
        found: Option<Fetched>,
        step: &Step,
    ) {
        let PreviewJob { conn, user, message_id, url } = job;
        self.release(&user);
        let (preview, pieces) = found.unzip();
        let pieces = pieces.unwrap_or_default();
        let answer = PreviewAnswer { preview, pieces: pieces.len() as u64, piece: None };
        if !pieces.is_empty() && core.conns.contains_key(&conn) {
            self.pictures.push_front((conn, url, pieces));
            self.pictures.truncate(PICTURES_MAX);
        }
        core.answer(conn, &message_id, Event::LinkPreview(answer), step);
    }

    /// The piece `number` of the picture that `conn` has got for `url`. The last piece frees the picture.
    fn piece(&mut self, conn: ConnId, url: &str, number: usize) -> Option<String> {
        let position =
            self.pictures.iter().position(|(owner, link, _)| *owner == conn && link == url)?;
        let (.., pieces) = &self.pictures[position];
        let piece = pieces.get(number)?.clone();
        if number + 1 == pieces.len() {
            self.pictures.remove(position);
        }
        Some(piece)
    }

    /// `conn` has ended.
    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.pictures.retain(|(owner, ..)| *owner != conn);
    }
}

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    PreviewRequest { url, piece }: PreviewRequest,
) -> Handled {
    let Incoming { conn, user, msg, step, .. } = request;
    must_have_account(&engine.storage, request)?;
    let previews = &mut engine.services.link_previews;
    let Some(jobs) = previews.jobs.clone() else {
        return Err(core.unsupported("previews of links on this server"));
    };
    if !engine.storage.people.has_link_previews() {
        return Err(TURNED_OFF.of(msg));
    }
    if url.len() > URL_BYTES_MAX {
        return Err(Refusal::invalid(format!("the url has more than {URL_BYTES_MAX} bytes")));
    }
    if let Some(number) = piece {
        let piece = previews.piece(conn, &url, number);
        core.charge_bytes(conn, piece.as_ref().map_or(0, String::len), step);
        request
            .reply(core, Event::LinkPreview(PreviewAnswer { piece, ..PreviewAnswer::default() }));
        return Ok(());
    }
    let message_id = msg.message_id.clone();
    if !previews.admit(user, step.now) {
        let reason = "too many previews of links at once; try again in a few seconds";
        return Err(Refusal::limit(reason));
    }
    // This fails only while the server stops.
    let _ = jobs.send(PreviewJob { conn, user: user.into(), message_id, url });
    Ok(())
}

/// `post` of a session and its user, with as much of its card as can be stored now.
pub(crate) fn with_usable_card(
    engine: &LogEngine,
    sender: (&str, &str),
    post: Post,
) -> Handled<Post> {
    let Some(preview) = post.link_preview().transpose().map_err(Refusal::invalid)? else {
        return Ok(post);
    };
    let usable = usable_card(engine, sender, preview);
    Ok(post.with_link_preview(usable.as_ref()))
}

/// As much of the card `preview` of `user` as can be stored now.
pub(crate) fn usable_card(
    engine: &LogEngine,
    (session, user): (&str, &str),
    preview: &LinkPreview,
) -> Option<LinkPreview> {
    let storage = &engine.storage;
    let picture = storage.files.picture_of(&storage.people, user, preview).filter(|upload| {
        upload.shared.media.is_some()
            && upload.shared.upload.size <= STORED_PICTURE_BYTES_MAX
            && is_durable(engine, upload)
    });
    (storage.people.has_link_previews() && storage.is_logged_in(session, user))
        .then(|| preview.with_picture(picture.map(|upload| upload.shared.file)))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "any time will do")]
    fn fetches_are_limited_by_account_by_server_and_by_rate() {
        let (mut previews, now) = (Previews::default(), Instant::now());
        assert_eq!(["ann"; 3].map(|user| previews.admit(user, now)), [true, true, false]);
        let others = (0..10).filter(|number| previews.admit(&number.to_string(), now));
        assert_eq!(others.count(), RUNNING_MAX - 2);

        let mut previews = Previews::default();
        let mut count_admitted = |now| {
            let admitted = (0..100).filter(|_| {
                previews.release("ann");
                previews.admit("ann", now)
            });
            admitted.count()
        };
        assert_eq!(count_admitted(now), 20);
        assert_eq!(count_admitted(now + Duration::from_secs(7)), 2);
    }
}
