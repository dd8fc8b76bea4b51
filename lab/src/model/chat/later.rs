//! Timers, the named group and the meeting service. The model has no clock: a timer is set for a far day, and its owner makes it due.

use serde_json::json;

use super::deed::Deed;
use super::sight::{Sight, Way};
use super::{Chat, Name, Number, Place, Promise, Site, conversation, partners};

pub(crate) const GROUP: &str = "support";

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Timer {
    pub(crate) by: Name,
    /// For a reminder, the conversation of its owner with itself.
    pub(crate) place: Place,
    pub(crate) promise: Promise,
    pub(crate) repeats: bool,
}

pub(crate) fn meeting_of(version: Number) -> String {
    format!("https://meet.test/v{version}/")
}

impl Chat {
    /// Where the message of a timer goes now. Without the right, it comes back as a reminder.
    pub(super) fn destination(&self, timer: Number) -> Place {
        let Timer { by, place, .. } = &self.timers[&timer];
        let is_known = partners(place).into_iter().flatten().all(|it| self.knows(by, it));
        if self.writes(by, place) && is_known { place.clone() } else { conversation(by, by) }
    }

    /// Whether a timer certainly waits, at a site that can judge its message.
    pub(super) fn is_waiting(&self, timer: Number) -> bool {
        self.timers.get(&timer).is_some_and(|it| {
            it.promise == Promise::Must
                && (self.stores(self.people[&it.by].home, &it.place)
                    || !self.writes(&it.by, &it.place))
        })
    }

    /// Only a member repeats a message in a room.
    pub(super) fn may_repeat(&self, Timer { by, place, .. }: &Timer) -> bool {
        partners(place).is_some() || self.member(by, place).is_some()
    }

    /// A repeating message becomes a reminder when its owner is no member of its room any more.
    pub(super) fn end_repeats_of_outsiders(&mut self) {
        let mut timers = self.timers.clone();
        for it in timers.values_mut().filter(|it| it.repeats && !self.may_repeat(it)) {
            (it.place, it.repeats) = (conversation(&it.by, &it.by), false);
        }
        self.timers = timers;
    }

    pub(super) fn change_timers_and_team(&mut self, who: &str, deed: &Deed) {
        match deed {
            Deed::SetTimer(place, number) => {
                self.timers.insert(
                    *number,
                    Timer {
                        by: who.into(),
                        place: place.clone(),
                        promise: Promise::Must,
                        repeats: false,
                    },
                );
            }
            Deed::RepeatTimer(number) => {
                self.timers.entry(*number).and_modify(|timer| timer.repeats = true);
            }
            // A repeating timer ends only when its message comes back.
            Deed::FireTimer(number, _)
                if self.timers[number].repeats
                    && self.destination(*number) == self.timers[number].place => {}
            Deed::CancelTimer(number) | Deed::FireTimer(number, _) => {
                _ = self.timers.remove(number);
            }
            Deed::SetGroup(members) => self.group.clone_from(members),
            Deed::SetMeeting(version) => self.meeting = Some(*version),
            Deed::Erase(name) => {
                self.group.remove(name);
                self.timers.retain(|_, it| it.by != *name);
                for it in
                    self.timers.values_mut().filter(|it| it.place == conversation(&it.by, name))
                {
                    (it.place, it.repeats) = (conversation(&it.by, &it.by), false);
                }
            }
            _ => {}
        }
    }

    /// Only `site` had the timers of its people. Those that have changed since its `backup` are in doubt.
    pub(super) fn restore_timers(&mut self, site: Site, backup: &Self) {
        let present = self.timers.clone();
        for (number, timer) in backup.timers.iter().chain(&present) {
            if self.people.get(&timer.by).is_some_and(|it| it.home == site)
                && present.get(number) != backup.timers.get(number)
            {
                let repeats =
                    timer.repeats || backup.timers.get(number).is_some_and(|then| then.repeats);
                self.timers
                    .insert(*number, Timer { promise: Promise::May, repeats, ..timer.clone() });
            }
        }
    }

    /// What an account that can log in sees of all this.
    pub(super) fn sight_of_timers_and_team(&self, who: &str) -> Sight {
        let timers = self.timers.iter().filter(|it| it.1.by == who).flat_map(|(number, timer)| {
            let room = Some(&timer.place).filter(|place| **place != conversation(who, who));
            let rule = timer.repeats.then(|| (format!("t{number} repeats"), json!(null)));
            let seen = rule.into_iter().chain([(format!("t{number}"), json!(room))]);
            seen.map(|(subject, value)| ((Way::Timers, subject), (timer.promise, value)))
        });
        let members =
            self.group.iter().filter(|it| self.knows(who, it)).map(|it| (it.clone(), json!(GROUP)));
        let team = members.chain(self.meeting.map(|it| ("meeting".into(), json!(meeting_of(it)))));
        timers.chain(team.map(|(what, seen)| ((Way::Team, what), (Promise::Must, seen)))).collect()
    }
}
