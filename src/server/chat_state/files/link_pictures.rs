//! The picture of a [link's preview](crate::protocol::content::link_preview). It belongs to its message like any other file.

use super::{Files, KnownFile, Owner, Waiting};
use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::extras::Extras;
use crate::protocol::content::link_preview::LinkPreview;
use crate::server::chat_state::People;
use crate::server::chat_state::messages::details::Details;

impl Files {
    /// The upload of `user` that `preview` names as its picture, if a server has it.
    pub(crate) fn picture_of(
        &self,
        people: &People,
        user: &str,
        preview: &LinkPreview,
    ) -> Option<&Waiting> {
        self.upload_of(people, user, preview.picture?).filter(|upload| !upload.holders.is_empty())
    }

    /// Gives the CHAT `said` at `seq` the picture of its card, and returns the `extras` to store. A card never makes its message fail.
    pub(crate) fn attach_picture(
        &mut self,
        people: &People,
        (said, seq): (&Message, Index),
        mut extras: Extras,
    ) -> Extras {
        let text = || said.post().text();
        extras.link_preview.take_if(|preview| !preview.is_linked_in(text()));
        let upload = extras.link_preview.as_ref();
        let upload = upload.and_then(|preview| self.picture_of(people, &said.sender_id, preview));
        let picture = upload.map(|upload| upload.shared.file);
        if let Some(number) = picture {
            let owner = Owner::Message(said.room_id.clone(), seq);
            let known = KnownFile::clone(&self.by_number[&number]);
            self.insert(number, KnownFile { owner, ..known }.into());
        }
        extras.with_picture(picture)
    }

    /// Removes the card from `details`, and its picture from the files.
    pub(crate) fn remove_preview(&mut self, details: &mut Details) {
        if let Some(picture) =
            details.extras.link_preview.take().and_then(|preview| preview.picture)
        {
            self.remove(picture);
        }
    }
}
