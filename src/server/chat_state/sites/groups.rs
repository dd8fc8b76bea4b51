//! The named groups and the meeting service. The first site writes a record `team:@NAME` for each group, and `team:meeting`.
//!
//! A site of version 0.4 would take these for the name of the team, so they wait until all sites are upgraded.

use std::collections::BTreeMap;

use super::directory::{Class, Directory, Subject, Value};
use super::views::Publisher;
use crate::domain::UserId;
use crate::server::chat_state::People;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;

const MEETING: &str = "meeting";

impl Directory {
    /// The records of the groups that `text` may mention. Its home must know them as well as its sender does.
    pub(crate) fn groups_in(&self, text: &str) -> Vec<Subject> {
        let all = self.records.range(Class::Team.of("@")..Class::Team.of("A")).map(|it| it.0);
        let text = text.to_ascii_lowercase();
        all.filter(|it| text.contains(&it.name)).cloned().collect()
    }
}

impl People {
    /// Makes the team agree with its record `name`, which has `text`.
    pub(super) fn install_team(&mut self, directory: &Directory, name: &str, text: &str) {
        match name.strip_prefix('@') {
            Some(group) => {
                let members = text
                    .split_whitespace()
                    .filter(|it| !directory.is_removed(&Class::Person.of(it)));
                self.set_group(group, members.map(UserId::from).collect());
            }
            None if name == MEETING => self.set_meeting(text.into()),
            None => self.name_team(text.into()),
        }
    }
}

impl Publisher<'_> {
    /// Writes these records, as the first site. What has ended gets an empty text.
    pub(super) fn publish_groups(&mut self) {
        if !self.sites.has_rules(V0_5) {
            return;
        }
        let known = self.sites.directory.records.keys().take_while(|it| it.class <= Class::Team);
        let known = known.filter(|it| {
            it.class == Class::Team && (it.name == MEETING || it.name.starts_with('@'))
        });
        let mut texts: BTreeMap<_, _> = known.map(|it| (it.name.clone(), String::new())).collect();
        for (name, members) in self.people.groups() {
            texts.insert(format!("@{name}"), members.iter().cloned().collect::<Vec<_>>().join(" "));
        }
        let meeting = Some(self.people.meeting()).filter(|it| !it.is_empty());
        texts.extend(meeting.map(|it| (MEETING.into(), it.into())));
        for (name, text) in texts {
            self.publish(Class::Team.of(&name), Value::Team(text));
        }
    }
}
