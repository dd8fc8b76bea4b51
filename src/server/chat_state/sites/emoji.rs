//! The team's own emoji. The first site decides about them, and writes a record `team:NAME HASH SIZE` for each: granted, or removed.
//!
//! The subject says it all, because a site of version 0.4 can read and pass on no other class, value or field.

use std::collections::BTreeSet;

use super::directory::{Class, Value};
use super::references::FileCopy;
use super::views::Publisher;
use crate::protocol::content::{SharedFile, Upload};
use crate::server::chat_state::People;
use crate::server::chat_state::files::Files;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;

/// The name and the picture in the name of a subject, if that is an emoji's.
pub(super) fn emoji_in(subject: &str) -> Option<(&str, FileCopy)> {
    let [name, hash, size] = subject.split(' ').collect::<Vec<_>>()[..] else { return None };
    let upload = Upload { size: size.parse().ok()?, ..Upload::default() };
    Some((
        name,
        FileCopy {
            is_of_link: false,
            shared: SharedFile { upload, ..SharedFile::default() },
            hash: hash.parse().ok()?,
        },
    ))
}

impl Files {
    /// The picture of the emoji in `subject`, unless this site has it.
    pub(crate) fn lacking_emoji(&self, subject: &str) -> Option<FileCopy> {
        let (name, picture) = emoji_in(subject)?;
        let known = self.emoji_named(name).and_then(|it| self.file(it)?.hash);
        (known != Some(picture.hash)).then_some(picture)
    }

    /// Makes the emoji agree with its record. A new picture was reserved under no user's name.
    pub(super) fn install_emoji(
        &mut self,
        people: &People,
        subject: &str,
        name: &str,
        value: &Value,
    ) {
        let file = match (value, self.lacking_emoji(subject)) {
            (Value::Granted, Some(picture)) => {
                self.upload_like(people, ("", &picture), &[]).map(|it| it.shared.file)
            }
            (Value::Removed { .. }, None) => Some(0),
            _ => None,
        };
        file.into_iter().for_each(|file| self.set_emoji(name, file));
    }
}

impl Publisher<'_> {
    /// Writes the records of the team's name and of its emoji, as the first site.
    pub(super) fn publish_team(&mut self) {
        self.publish(Class::Team.of(""), Value::Team(self.people.team_name().into()));
        let pictures = self
            .files
            .emoji()
            .filter_map(|(name, file)| Some((name, self.files.nameless_copy(file)?)));
        let present: BTreeSet<_> = pictures
            .map(|(name, it)| {
                Class::Team.of(&format!("{name} {} {}", it.hash, it.shared.upload.size))
            })
            .collect();
        let known = self
            .sites
            .directory
            .records
            .range(Class::Team.of("")..)
            .map(|it| it.0)
            .take_while(|it| it.class == Class::Team);
        let gone = known.filter(|it| {
            self.now.has_rules(V0_5) && !present.contains(it) && emoji_in(&it.name).is_some()
        });
        for subject in gone.cloned().collect::<Vec<_>>() {
            self.publish(subject, Value::Removed { is_erased: false });
        }
        for subject in present {
            self.publish(subject, Value::Granted);
        }
    }
}
