//! An import numbers all messages anew. This makes the quotations and the links of an archive name the same messages as before.

use super::plan::PlannedRoom;
use super::posts::Sender;
use super::records::ImportError;
use crate::domain::Index;
use crate::domain::message_link::links_in;
use crate::protocol::content::archive::{ArchivedQuote, ArchivedReferences};
use crate::protocol::content::import::{ImportItem, PostKey};
use crate::protocol::content::quotation::Reference;
use crate::server::chat_state::imports::fingerprint_of;

/// The first entry of a log is never a message. A link with this index says that its message is gone.
const GONE: Index = 1;

impl Sender<'_> {
    /// The room that has the id `room` in the archive, and the key of its message `id`.
    fn find(&self, room: &str, id: Option<Index>) -> Option<(&PlannedRoom, Option<PostKey>)> {
        let planned = &self.plan.rooms[*self.plan.numbers.get(room)?];
        Some((planned, id.and_then(|id| self.sorted.key_of(room, &id.to_string()))))
    }

    /// The reference to the quoted message, which need not be imported yet.
    pub(super) fn quote_of(&mut self, references: &ArchivedReferences) -> Option<Reference> {
        let ArchivedQuote { room, id } = references.quotes.as_ref()?;
        let Some((room, key)) = self.find(room, *id) else { return Some(Reference::default()) };
        Some(Reference {
            room_id: room.name.as_str().into(),
            ms: key.map_or(0, |PostKey(ms, ..)| ms),
            stamp: 0,
            fingerprint: key.map_or(0, |key| fingerprint_of(&room.source, key)),
        })
    }

    /// `text` with new names and numbers in its links to the rooms of the archive.
    pub(super) fn with_new_links(
        &mut self,
        text: &str,
        references: &ArchivedReferences,
    ) -> Result<String, ImportError> {
        let (mut corrected, mut copied) = (String::new(), 0);
        for link in links_in(text) {
            let typed = &text[link.range.clone()];
            let id = link.stamp.map_or(Some(link.index), |_| references.links.get(typed).copied());
            let Some((room, key)) = self.find(&link.room_id, id) else { continue };
            let (name, source) = (room.name.clone(), room.source.clone());
            let index = match self.link.as_mut().zip(key) {
                Some((cluster, key)) => cluster.index_of(source, key)?,
                None => key.and(id),
            };
            if index.is_none() {
                let what = "links to missing or later messages, which say that the message is gone";
                self.plan.report.changed.add(what, typed);
            }
            let chat_url = self.link.as_ref().and_then(|cluster| cluster.chat_url.as_deref());
            let page = chat_url.unwrap_or(link.page).trim_end_matches('/');
            let address = format!("{page}/#{name}/{}", index.unwrap_or(GONE));
            corrected.extend([&text[copied..link.range.start], &address]);
            copied = link.range.end;
        }
        Ok(corrected + &text[copied..])
    }

    /// Sends the timers. They follow the messages, to which their texts may link.
    pub(super) fn send_timers(&mut self, timers: Vec<ImportItem>) -> Result<(), ImportError> {
        for mut item in timers {
            if let ImportItem::Timer(user, timer) = &mut item
                && let Some(references) =
                    self.plan.timer_references.remove(&(user.clone(), timer.id.clone()))
            {
                timer.quote = self.quote_of(&references);
                timer.text = self.with_new_links(&timer.text, &references)?;
            }
            if let ImportItem::Timer(_, timer) = &mut item {
                let preview =
                    timer.link_preview.take().filter(|preview| self.takes_preview(preview));
                timer.link_preview = preview.map(|preview| preview.with_picture(None).into());
            }
            self.link.as_mut().map_or(Ok(()), |cluster| cluster.push(item))?;
        }
        self.flush()
    }
}
