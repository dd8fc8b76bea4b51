//! The team's own emoji. Each is a file with a name, so it is replicated, backed up and erased like any other. It uses nobody's quota.
//! The team's logo is one of these files, under the name [`LOGO`].

use super::{Files, KnownFile, Owner};
use crate::domain::Index;
use crate::domain::emoji::{LOGO, LOGO_PATH, OWN_MAX, PICTURE_BYTES_MAX};
use crate::domain::sentence::sentence;
use crate::protocol::content::FileHash;
use crate::server::chat_state::{Denial, People};

/// They stand after all other files.
pub(super) const KEY: (Option<Index>, u64) = (Some(Index::MAX), 1);

const NO_PICTURE: Denial =
    Denial::Forbidden(sentence!("an emoji is a PNG, GIF, JPEG or WebP picture of at most 512 KiB"));
const NO_LOGO: Denial =
    Denial::Forbidden(sentence!("a logo is a PNG, GIF, JPEG or WebP picture of at most 512 KiB"));
const TOO_MANY: Denial =
    Denial::Forbidden(sentence!("a team has at most 2,000 emoji; remove one first"));

impl Files {
    /// The name and the file of each, and of the logo.
    pub(crate) fn emoji(&self) -> impl Iterator<Item = (&String, Index)> {
        self.by_owner.range((KEY, 0)..).filter_map(|(_, number)| match &self.file(*number)?.owner {
            Owner::Emoji(name) => Some((name, *number)),
            _ => None,
        })
    }

    pub(crate) fn emoji_named(&self, name: &str) -> Option<Index> {
        self.emoji().find(|it| it.0 == name).map(|it| it.1)
    }

    /// The number and the hash of the team's logo.
    pub(crate) fn logo(&self) -> Option<(Index, FileHash)> {
        let number = self.emoji_named(LOGO)?;
        Some((number, self.file(number)?.hash?))
    }

    /// The path of the logo, or an empty text. It needs no login, and changes with the picture.
    pub(crate) fn logo_path(&self) -> String {
        self.logo().map_or_default(|(_, hash)| format!("{LOGO_PATH}{hash}"))
    }

    /// Keeps the upload `number` of `user` as the emoji `name`.
    pub(crate) fn add_emoji(
        &mut self,
        people: &People,
        user: &str,
        name: &str,
        number: Index,
    ) -> Result<(), Denial> {
        let shared = &self.upload_of(people, user, number).ok_or(Denial::NoFile)?.shared;
        if shared.media.is_none() || shared.upload.size > PICTURE_BYTES_MAX {
            return Err(if name == LOGO { NO_LOGO } else { NO_PICTURE });
        }
        if self.emoji().filter(|it| it.0 != name).count() >= OWN_MAX {
            return Err(TOO_MANY);
        }
        self.set_emoji(name, number);
        Ok(())
    }

    /// Replaces the emoji `name` by the file `number`, or by none for 0.
    pub(crate) fn set_emoji(&mut self, name: &str, number: Index) {
        self.remove(self.emoji_named(name).unwrap_or(0));
        if let Some(known) = self.file(number).cloned() {
            let (owner, payer) = (Owner::Emoji(name.into()), String::new());
            self.insert(
                number,
                KnownFile { payer: payer.into(), is_imported: true, owner, ..known }.into(),
            );
        }
    }
}
