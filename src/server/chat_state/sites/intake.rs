//! How a home takes each entry of another site's [outbox](super::outbox) once.
//!
//! It remembers each number with its refusal until the sender has the outcome, and then only the last number of each
//! [epoch](super::epochs). So a text may overtake a file, and a sender that has gone back to older disks is not taken to repeat itself.

use std::collections::BTreeMap;

use super::directory::Subject;
use super::outbox::{RemoteRequest, rights_of, session_of};
use super::references::FileCopy;
use super::standing::Standing;
use super::withdrawal::Withdrawal;
use super::{Notice, Stamp};
use crate::protocol::Entry;
pub(crate) use crate::protocol::sites::changes::{Intake, Taken};
use crate::server::chat_state::{Denial, Effect, ReplicatedStorage};

/// The most epochs of a sender that are remembered for a subject.
const EPOCHS_MAX: usize = 16;

impl Intake {
    /// What has become of the entry `number` of `site`; `None` if it was not taken.
    pub(crate) fn outcome(
        &self,
        site: &str,
        subject: &Subject,
        number: Stamp,
    ) -> Option<Result<(), Denial>> {
        let taken = self.0.get(site)?.get(subject)?;
        let is_taken = number <= taken.last
            || taken.recent.contains_key(&number)
            || taken.earlier.iter().any(|(first, last)| (*first..=*last).contains(&number));
        is_taken.then(|| taken.refusals.get(&number).map_or(Ok(()), |it| Err(*it)))
    }

    fn note(&mut self, request: RemoteRequest, refusal: Option<Denial>) {
        let RemoteRequest { from, subject, number, oldest, epoch, .. } = request;
        let taken = self.0.entry(from).or_default().entry(subject).or_default();
        taken.refusals = taken.refusals.split_off(&oldest);
        taken.refusals.extend(refusal.map(|it| (number, it)));
        match epoch {
            Some(epoch) => _ = taken.recent.insert(number, epoch),
            None => taken.last = number,
        }
        for (number, epoch) in taken.recent.extract_if(..oldest, |_, _| true) {
            taken.earlier.retain(|it| it.0 != epoch);
            taken.earlier.push((epoch, number));
        }
        taken.earlier.drain(..taken.earlier.len().saturating_sub(EPOCHS_MAX));
    }

    pub(super) fn forget(&mut self, site: &str) {
        self.0.remove(site);
    }

    /// The part that the next home of `subjects` needs.
    pub(super) fn part(&self, subjects: &[Subject]) -> Self {
        let part = |all: &BTreeMap<Subject, Taken>| {
            subjects.iter().filter_map(|it| Some((it.clone(), all.get(it)?.clone()))).collect()
        };
        Self(self.0.iter().map(|(site, all)| (site.clone(), part(all))).collect())
    }

    pub(super) fn extend(&mut self, part: Self) {
        part.0.into_iter().for_each(|(site, taken)| self.0.entry(site).or_default().extend(taken));
    }
}

impl ReplicatedStorage {
    /// Judges the entry of another site, unless it is a repeat.
    pub(super) fn take_request(&mut self, request: RemoteRequest) {
        let RemoteRequest { from, subject, number, seen, entry, is_firm, extras, files, .. } =
            &request;
        if self.sites.intake.outcome(from, subject, *number).is_some()
            || !self.sites.is_in_charge(subject)
            || self.sites.standing == Standing::Removed
        {
            return;
        }
        let extras = extras.clone().known_to(self.now.rules.since());
        let (extras, mut entry) =
            (extras.with_picture(FileCopy::picture_among(files)), entry.clone());
        if entry.is_chat() {
            entry.content = entry.post().clone().with_extras(&extras).into();
        }
        let (written_ms, entry) = (entry.timestamp, self.now.stamp(entry));
        let effect = if seen.is_some_and(|it| it < self.stamps().version(&rights_of(subject)))
            || self.overtakes_removal(&entry)
        {
            Effect::Refused(Denial::Overtaken)
        } else {
            self.decide_for_sender(subject, &entry, written_ms, *is_firm)
        };
        self.sites.intake.note(request, effect.refusal());
        self.sites.notify(Notice::Like(entry, effect));
    }

    /// The sender's site has checked the login. So the sender has a session here while this one entry is applied.
    pub(super) fn decide_for_sender(
        &mut self,
        subject: &Subject,
        entry: &Entry,
        written_ms: Option<u64>,
        is_firm: bool,
    ) -> Effect {
        let (user, now_ms) = (&*entry.sender_id, self.now.ms);
        let Some(id) = session_of(entry) else { return self.decide(subject, entry, now_ms) };
        // A former home may have stored it.
        let is_stored =
            entry.is_chat() && self.stamps().last_with_id(entry, &entry.message_id).is_some();
        let effect = if self.people.account(user).is_none_or(|it| it.is_disabled) {
            Effect::Refused(Denial::NotAllowed)
        } else if is_stored {
            Effect::Duplicate
        } else {
            let local = self.people.lend_session(id, user);
            let effect = self.decide(subject, entry, now_ms);
            self.people.put_back(local);
            effect
        };
        match effect {
            Effect::Stored => self.mirror().note_written(&entry.room_id, written_ms),
            // The sender has lost the right since its site has checked it.
            Effect::Refused(
                Denial::NotAllowed | Denial::Forbidden(_) | Denial::ForbiddenBecause(_),
            ) if is_firm && let Some(withdrawal) = Withdrawal::of(entry) => {
                self.trail.act_as(&self.people, user);
                let enforced = withdrawal.enforce(&mut self.edit_people(), &subject.name);
                self.publisher().publish_subject(subject, Some(entry));
                self.sites.notify(Notice::Rights(entry.room_id.clone()));
                return enforced;
            }
            _ => {}
        }
        effect
    }
}
