//! The way of a file from its UPLOAD to its message.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{
    COUNTED_BYTES_LEAST, Files, HELD, KnownFile, OF_MESSAGE_MAX, Owner, RESERVED_MS, Reservation,
    Waiting,
};
use crate::domain::{Index, UserId};
use crate::protocol::content::{FileSynced, SharedFile, Upload};
use crate::protocol::{Message, Post};
use crate::server::chat_state::people::cards::PHOTO_BYTES_MAX;
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_5};
use crate::server::chat_state::{Denial, Noted, Now, People};

impl Files {
    /// Applies the UPLOAD at `seq`.
    pub(crate) fn reserve(
        &mut self,
        people: &People,
        now: Now,
        entry: &Message,
        Reservation { upload, quota }: Reservation,
        seq: Index,
    ) -> Noted {
        let (user, size) = (entry.sender_id.clone(), upload.size);
        let payer = if people.has_account(&user) { user.clone() } else { UserId::default() };
        let used = self.counted_bytes.get(&payer).copied().unwrap_or(0);
        let wanted = used + u128::from(size.max(COUNTED_BYTES_LEAST));
        if u64::try_from(wanted).unwrap_or(u64::MAX) > quota {
            return Err(Denial::QuotaExceeded(quota));
        }
        let owner = Self::waiting_for(now, entry, seq, (user, upload));
        self.insert(
            seq,
            KnownFile {
                payer,
                size,
                is_imported: false,
                hash: None,
                source: None,
                arrived: None,
                owner,
            }
            .into(),
        );
        Ok(true)
    }

    /// Applies the IMPORT at `seq` of a file of the account `user`.
    pub(crate) fn reserve_imported(
        &mut self,
        now: Now,
        entry: &Message,
        seq: Index,
        (user, upload): (&str, Upload),
    ) {
        let (payer, size) = (user.into(), upload.size);
        let owner = Self::waiting_for(now, entry, seq, (user.into(), upload));
        self.insert(
            seq,
            KnownFile {
                payer,
                size,
                is_imported: true,
                hash: None,
                source: None,
                arrived: None,
                owner,
            }
            .into(),
        );
    }

    /// The state of an upload of `user` that `entry` at `seq` has just reserved.
    fn waiting_for(
        now: Now,
        entry: &Message,
        seq: Index,
        (user, upload): (UserId, Upload),
    ) -> Owner {
        Owner::Waiting(Box::new(Waiting {
            user,
            request: (entry.session.clone().unwrap_or_default(), entry.message_id.clone()),
            shared: SharedFile { file: seq, upload, media: None },
            until_ms: now.ms + RESERVED_MS,
            holders: BTreeSet::new(),
            is_in_bucket: false,
        }))
    }

    /// Applies a CANCEL_UPLOAD.
    pub(crate) fn cancel_upload(&mut self, people: &People, user: &str, file: Index) -> Noted {
        if self.upload_of(people, user, file).ok_or(Denial::NoFile)?.until_ms == HELD {
            return Ok(false);
        }
        self.remove(file);
        Ok(true)
    }

    /// Removes the uploads of `user` that have no message.
    pub(crate) fn drop_uploads_of(&mut self, user: &str) {
        for number in self.waiting_by_user.of(user.into()).copied().collect::<Vec<_>>() {
            self.remove(number);
        }
    }

    /// Applies a FILE_SYNCED. The first hash of a file counts.
    pub(crate) fn note_synced(&mut self, now: Now, synced: FileSynced) -> bool {
        let FileSynced { file, hash, media, node, in_bucket } = synced;
        let Some(known) = self.by_number.get_mut(&file).map(Arc::make_mut) else {
            return false;
        };
        if now.has_rules(V0_5) && known.source.is_some() && known.hash == Some(hash) {
            let arrived = known.arrived.get_or_insert_default();
            arrived.holders.insert(node.clone());
            arrived.is_in_bucket |= in_bucket;
        }
        let Owner::Waiting(waiting) = &mut known.owner else { return false };
        if known.hash.is_none() {
            (known.hash, waiting.shared.media) = (Some(hash), media);
        }
        waiting.is_in_bucket |= in_bucket && now.has_rules(V0_4) && known.hash == Some(hash);
        known.hash == Some(hash) && waiting.holders.insert(node)
    }

    /// The uploads that a CHAT of `user` with this `text` names, and then their previews. Fails unless all are its own, and wait.
    pub(crate) fn uploads_named(
        &self,
        people: &People,
        user: &str,
        post: &Post,
    ) -> Result<(Vec<&Waiting>, Vec<&Waiting>), Denial> {
        let mut numbers = post.files().to_vec();
        numbers.dedup();
        let find =
            |number| self.upload_of(people, user, number).filter(|it| !it.holders.is_empty());
        let named: Option<Vec<&Waiting>> = numbers.into_iter().map(find).collect();
        let named = named.filter(|it| it.len() <= OF_MESSAGE_MAX).ok_or(Denial::NoFile)?;
        let previews: Option<_> =
            named.iter().filter_map(|it| it.shared.upload.preview).map(find).collect();
        Ok((named, previews.ok_or(Denial::NoFile)?))
    }

    /// Gives the CHAT `entry` at `seq` the uploads that it names.
    pub(crate) fn attach(
        &mut self,
        people: &People,
        entry: &Message,
        seq: Index,
    ) -> Result<Vec<SharedFile>, Denial> {
        let (named, previews) = self.uploads_named(people, &entry.sender_id, entry.post())?;
        let numbers: Vec<Index> = named.iter().chain(&previews).map(|it| it.shared.file).collect();
        let shared = named.iter().map(|it| it.shared.clone()).collect();
        for number in numbers {
            let owner = Owner::Message(entry.room_id.clone(), seq);
            let known = KnownFile::clone(&self.by_number[&number]);
            self.insert(number, KnownFile { owner, ..known }.into());
        }
        Ok(shared)
    }

    /// Keeps the upload `number` as the photo of `user`.
    pub(crate) fn keep_photo(
        &mut self,
        people: &People,
        user: &str,
        number: Index,
    ) -> Result<(), Denial> {
        let shared = &self.upload_of(people, user, number).ok_or(Denial::NoFile)?.shared;
        if shared.media.is_none() || shared.upload.size > PHOTO_BYTES_MAX {
            return Err(Denial::NoPhoto);
        }
        let known = KnownFile::clone(&self.by_number[&number]);
        self.insert(number, KnownFile { owner: Owner::Photo(user.into()), ..known }.into());
        Ok(())
    }

    /// The upload `number` of `user`, if it has no message yet.
    pub(crate) fn upload_of(&self, people: &People, user: &str, number: Index) -> Option<&Waiting> {
        let is_own = |it: &&Waiting| it.user == user && people.owner_since(user) < Some(number);
        self.file(number)?.waiting().filter(is_own)
    }

    /// The upload that the UPLOAD `entry`, or an earlier copy of it, has reserved.
    pub(crate) fn reserved_by(&self, entry: &Message) -> Option<&Waiting> {
        let (session, message_id) = entry.duplicate_key()?;
        let number = self.waiting_by_request.of((session.into(), message_id.into())).next()?;
        self.file(*number)?.waiting()
    }
}
