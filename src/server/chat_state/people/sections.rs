//! The sections of an account's sidebar. Only the account sees them, and only its home site has them. They need the rules of version 0.8.
//!
//! A section stores the ids of its rooms, and gives no right to read. The right is checked whenever the sections are sent.

use crate::domain::ids::partners;
use crate::domain::sentence::sentence;
use crate::protocol::content::personal::{
    SECTION_ROOMS_MAX, SECTIONS_MAX, Section, SectionAction, SectionChange,
};
use crate::server::chat_state::{Account, Denial, Rights};

const GONE: Denial = Denial::Forbidden(sentence!("this section no longer exists"));
const TOO_MANY: Denial =
    Denial::Forbidden(sentence!("you can have at most 50 sections; delete one first"));
const TOO_MANY_ROOMS: Denial = Denial::Forbidden(sentence!(
    "your sections can hold at most 1,000 rooms and conversations; take one out first"
));

impl Account {
    /// In the order of the sidebar, with the rooms that the account may no longer read.
    pub(crate) fn sections(&self) -> &[Section] {
        self.sections.as_deref().unwrap_or_default()
    }

    pub(crate) fn set_sections(&mut self, sections: Vec<Section>) {
        self.sections = (!sections.is_empty()).then(|| sections.into());
    }
}

impl Rights<'_> {
    /// The sections of `user`, with only the rooms that the account may read now.
    pub(crate) fn readable_sections(self, user: &str) -> Vec<Section> {
        let mut sections = self.people.account(user).map_or(&[][..], Account::sections).to_vec();
        for section in &mut sections {
            section.rooms.retain(|room_id| self.is_reader(user, room_id));
        }
        sections
    }

    /// The sections of `user` after `change`.
    pub(super) fn changed_sections(
        self,
        user: &str,
        SectionChange { id, action }: SectionChange,
    ) -> Result<Vec<Section>, Denial> {
        let mut sections = self.people.account(user).ok_or(Denial::NoAccount)?.sections().to_vec();
        let position = sections.iter().position(|section| section.id == id).ok_or(GONE);
        match action {
            SectionAction::Add { .. } if position.is_ok() => {}
            SectionAction::Add { .. } if sections.len() >= SECTIONS_MAX => return Err(TOO_MANY),
            SectionAction::Add { name } => {
                sections.push(Section { id, name, ..Section::default() });
            }
            SectionAction::Rename { name } => sections[position?].name = name,
            SectionAction::Collapse { collapsed } => sections[position?].collapsed = collapsed,
            SectionAction::Move { before } if before == id => {}
            SectionAction::Move { before } => {
                let moved = sections.remove(position?);
                let next = sections.iter().position(|section| section.id == before);
                sections.insert(next.unwrap_or(sections.len()), moved);
            }
            SectionAction::Remove => sections.retain(|section| section.id != id),
            SectionAction::Put { room_id } => {
                for section in &mut sections {
                    section.rooms.remove(&room_id);
                }
                if !id.is_empty() {
                    self.check_space(user, &mut sections)?;
                    self.is_reader(user, &room_id).then_some(()).ok_or(Denial::NO_READER)?;
                    sections[position?].rooms.insert(room_id);
                }
            }
        }
        Ok(sections)
    }

    /// Fails unless another room fits into `sections`. When they are full, they first lose the rooms that `user` has left.
    fn check_space(self, user: &str, sections: &mut [Section]) -> Result<(), Denial> {
        let is_full = |sections: &[Section]| {
            sections.iter().map(|section| section.rooms.len()).sum::<usize>() >= SECTION_ROOMS_MAX
        };
        if is_full(sections) {
            for Section { rooms, .. } in &mut *sections {
                rooms.retain(|id| partners(id).is_some() || self.marks.follows(user, id));
            }
        }
        if is_full(sections) { Err(TOO_MANY_ROOMS) } else { Ok(()) }
    }
}
