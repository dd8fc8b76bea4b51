//! Finds those who would read more after a repeated import than they may read in the export.
//!
//! An import takes away the rights that the other chat has taken away. The team may have given others here on purpose, so the import adds
//! no message until the operator has decided about those.

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{Plan, PlannedRoom};
use super::posts::Fate;
use super::records::{ImportError, PersonKind};
use super::spool::Sorted;
use super::spool_fault;
use crate::protocol::content::import::{Fact, Survey};

/// Who reads what in the cluster.
#[derive(Debug, Default)]
pub(super) struct Access {
    disabled: BTreeSet<String>,
    restricted: BTreeSet<String>,
    /// The invited accounts of each private room.
    private: BTreeMap<String, Vec<String>>,
}

impl Access {
    pub(super) fn of(survey: &Survey) -> Self {
        let mut access = Self::default();
        for fact in survey.facts.iter().cloned() {
            match fact {
                Fact::Disabled(name) => _ = access.disabled.insert(name),
                Fact::Restricted(name) => _ = access.restricted.insert(name),
                Fact::Private(room) => _ = access.private.entry(room).or_default(),
                Fact::Invited(room, name) => access.private.entry(room).or_default().push(name),
                _ => {}
            }
        }
        access
    }

    /// A sentence for each right that the export does not give.
    pub(super) fn differences(&self, plan: &Plan) -> Vec<String> {
        let (of_people, of_rooms) = self.compare(plan, true);
        of_people.into_iter().chain(of_rooms.into_iter().flatten()).collect()
    }

    /// The differences that `later` has no more.
    pub(super) fn ended_in(mut self, later: &Self, plan: &Plan) -> Vec<String> {
        for (room, invited) in &mut self.private {
            let still: BTreeSet<&String> = later.private.get(room).into_iter().flatten().collect();
            invited.retain(|it| !still.contains(it));
        }
        let kept = later.differences(plan);
        self.differences(plan).into_iter().filter(|line| !kept.contains(line)).collect()
    }

    /// The differences of the accounts, and that of each room. A disabled account reads nothing, so its role counts only `with_disabled`.
    fn compare(&self, plan: &Plan, with_disabled: bool) -> (Vec<String>, Vec<Option<String>>) {
        let (mut lines, mut former) = (plan.demoted.clone(), BTreeSet::new());
        for person in plan.people.values().filter(|person| person.is_known) {
            let Some(name) = person.name.as_deref() else { continue };
            former.extend(person.is_disabled.then_some(name));
            let is_enabled = !self.disabled.contains(name);
            if person.is_disabled && is_enabled {
                lines.push(format!("{name} is deactivated or missing in the export, but not here"));
            }
            if person.kind == PersonKind::Guest
                && !self.restricted.contains(name)
                && (is_enabled || with_disabled)
            {
                lines.push(format!("{name} is a guest in the export, but not here"));
            }
        }
        (lines, plan.rooms.iter().map(|it| self.excess(it, &former)).collect())
    }

    /// Fails if new messages or files among `sorted` would reach somebody whom the export keeps out.
    pub(super) fn check(&self, plan: &Plan, sorted: &Sorted) -> Result<(), ImportError> {
        let (mut lines, mut of_rooms) = self.compare(plan, false);
        if lines.is_empty() && of_rooms.iter().all(Option::is_none) {
            return Ok(());
        }
        let mut has_news = false;
        for read in sorted.posts() {
            let (key, post) = read.map_err(spool_fault)?;
            let number = plan.numbers[&post.room];
            let mut fates =
                plan.earlier.get(&(number, key)).into_iter().flat_map(|post| &post.fates);
            if !plan.rooms[number].runs.contain(key)
                || fates.any(|fate| matches!(fate, Fate::Postponed | Fate::Lacking(_)))
            {
                has_news = true;
                lines.extend(of_rooms[number].take());
            }
        }
        if has_news && !lines.is_empty() { Err(Self::refusal(&lines)) } else { Ok(()) }
    }

    /// Says who reads `room` here but not in the export, apart from the `former` people, whose accounts must be disabled.
    fn excess(&self, room: &PlannedRoom, former: &BTreeSet<&str>) -> Option<String> {
        let (name, members) = (&room.name, room.only_for.as_ref()?);
        let Some(invited) = self.private.get(name) else {
            return Some(format!("#{name} is private in the export, and public here"));
        };
        let invited = invited.iter().map(String::as_str);
        let others: Vec<_> =
            invited.filter(|it| !members.contains(*it) && !former.contains(it)).collect();
        (!others.is_empty()).then(|| {
            format!("#{name} has members here that it lacks in the export: {}", others.join(", "))
        })
    }

    fn refusal(lines: &[String]) -> ImportError {
        ImportError(format!(
            "no message was imported, because new messages would reach people who may not read them in the export:\n  {}\n\
             Change these under Administration in the chat page, or add --allow-more-readers to import anyway",
            lines.join("\n  ")
        ))
    }
}
