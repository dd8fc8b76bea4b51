//! MAIL: the address of each account, and the mails that it is owed.
//!
//! ```text
//!   set, invite, forgot, test ──▶ owed ── begin ──▶ its link is valid ── SMTP ── end ──▶ no longer owed
//!          messages stay unread ──────────┘
//! ```
//!
//! A [`Mailbox`] is a field of its account. So it is in each snapshot, moves to another site, and is removed with the account. It has
//! times and no indexes, because those differ between sites.
//!
//! The leader commits a `begin` before it sends. Its salt fixes the `Message-ID` and the link, so that the next leader repeats the same mail.
//! The secret of a link also needs the cluster's key, and the state has only its hash. No message changes this state: what is
//! [unread] follows from the history.

use super::accounts::ways_in::Audited;
use super::upgrade::RulesVersion::{V0_5, V0_6, V0_7};
use super::{Account, Denial, Noted, Now, People, PeopleEditor, Tag};
use crate::domain::email::Email;
use crate::domain::sentence::sentence;
use crate::domain::{Key, Token, TokenId};
use crate::protocol::content::Role;
use crate::protocol::content::audit::Act;
use crate::protocol::content::mail::OwnAddress;
pub(crate) use crate::protocol::entry::mail::{Change, Letter, MailEntry, Mailbox, Purpose};

mod unread;
mod words;

const HOUR_MS: u64 = 60 * 60 * 1000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// The most confirmations and tests that an account asks for within a day.
const ASKED_MAX: usize = 10;
/// The least time between two mails for a forgotten password, unless the first one was used.
const RESET_PAUSE_MS: u64 = HOUR_MS / 4;
/// The actor of a request without a login, in the audit trail. No user can have this name.
const ANONYMOUS: &str = "(anonymous)";

pub(crate) const NO_LINK: Denial = Denial::Forbidden(sentence!(
    "this link has expired or was replaced; log in, and open your account"
));
const UNCONFIRMED: Denial = Denial::Forbidden(sentence!("confirm your e-mail address first"));
const TOO_MANY: Denial =
    Denial::Forbidden(sentence!("you can ask for 10 mails a day; try again tomorrow"));
const NOT_WAITING: Denial = Denial::Forbidden(sentence!(
    "only an enabled account without a password or a sign-on is invited"
));
const ELSEWHERE: Denial =
    Denial::Site(sentence!("the site that is the home of an account sends its mail"));

impl Letter {
    /// The log time at which its link expires, and it is given up.
    pub(crate) fn until_ms(&self) -> u64 {
        self.ms.saturating_add(if self.purpose == Purpose::Reset { HOUR_MS } else { 7 * DAY_MS })
    }

    /// The secret of its link, if it has one.
    pub(crate) fn token(&self, key: Option<&Key>) -> Option<Token> {
        let has_link = !matches!(self.purpose, Purpose::Test | Purpose::Unread | Purpose::Notice);
        let salt = self.salt.as_ref().filter(|_| has_link)?.derive("mail link");
        let sealed = key.map(|it| it.seal("mail link v1", salt.as_bytes()));
        Some(Token::derived("mail link", &sealed.unwrap_or(salt)))
    }
}

impl MailEntry {}

impl People {}

impl Mailbox {
    pub(crate) fn is_confirmed(&self) -> bool {
        self.own.as_ref().is_some_and(|it| it.confirmed)
    }

    /// Its address, and the former one.
    pub(super) fn addresses(&self) -> impl Iterator<Item = &Email> {
        self.own.iter().map(|own| &own.email).chain(&self.former)
    }

    pub(crate) fn collects(&self) -> bool {
        self.own.as_ref().is_some_and(|it| it.confirmed && it.collects)
    }

    /// Whether `token` is that of the last link, and valid at the log time `now_ms`.
    pub(crate) fn has_link(&self, token: TokenId, now_ms: u64) -> bool {
        self.link.is_some_and(|(id, until_ms)| id == token && now_ms < until_ms)
    }

    pub(crate) fn stop_token(&self) -> Option<Token> {
        Some(Token::derived("mail stop", &self.stop.as_ref()?.derive("mail stop")))
    }

    /// The mails to try next: the most urgent one for the address, and the notice for the former address.
    pub(crate) fn next_letters(&self) -> impl Iterator<Item = &Letter> {
        self.owed.values().take(1).chain(self.notice.as_ref().map(|(_, letter)| letter))
    }

    pub(crate) fn count_letters(&self) -> usize {
        self.owed.len() + usize::from(self.notice.is_some())
    }

    /// Whether `letter` has its salt, and its link is valid. After a change of the cluster's `key`, the salt gives another link.
    pub(crate) fn has_begun(&self, letter: &Letter, key: Option<&Key>, now_ms: u64) -> bool {
        letter.salt.is_some()
            && letter.token(key).is_none_or(|token| self.has_link(token.id(), now_ms))
    }

    /// The address for `letter`, unless that mail was replaced or has ended.
    pub(crate) fn recipient_of(&self, letter: &Letter) -> Option<&Email> {
        match &self.notice {
            Some((former, notice)) if notice == letter => Some(former),
            _ if self.owed.get(&letter.purpose) == Some(letter) => Some(&self.own.as_ref()?.email),
            _ => None,
        }
    }

    /// Older servers drop the fields of later versions when an account moves to their site, and all servers must have the same state.
    pub(super) fn drop_later_fields(&mut self, now: Now) {
        if !now.has_rules(V0_6) {
            (self.is_proven, self.notice) = (false, None);
        }
        self.former.take_if(|_| !now.has_rules(V0_7));
    }

    /// Whether a time that holds back further mails lies after `ms`.
    pub(super) fn has_time_after(&self, ms: u64) -> bool {
        let unread_ms = self.owed.get(&Purpose::Unread).map(|letter| &letter.ms);
        let mut times = self.asked_ms.iter().chain(&self.reset_ms).chain(unread_ms);
        self.told_ms > ms || times.any(|time| *time > ms)
    }

    /// Those times become `corrected_ms`, if they lie after `latest_ms`. A collected mail of that time begins anew.
    pub(super) fn end_future_times(&mut self, corrected_ms: u64, latest_ms: u64) {
        self.owed.retain(|purpose, letter| *purpose != Purpose::Unread || letter.ms <= latest_ms);
        let times = self.asked_ms.iter_mut().chain(&mut self.reset_ms).chain([&mut self.told_ms]);
        times.filter(|ms| **ms > latest_ms).for_each(|ms| *ms = corrected_ms);
    }

    fn owe(&mut self, purpose: Purpose, ms: u64) {
        self.owed.insert(purpose, Letter { purpose, ms, salt: None });
    }

    /// Counts a mail that the account asks for. It chooses the address, so it could flood a stranger.
    fn count_asked(&mut self, now_ms: u64) -> Result<(), Denial> {
        self.asked_ms.retain(|it| now_ms.saturating_sub(*it) < DAY_MS);
        (self.asked_ms.len() < ASKED_MAX).then(|| self.asked_ms.push(now_ms)).ok_or(TOO_MANY)
    }

    fn confirm(&mut self, now_ms: u64) {
        if let Some(own) = self.own.as_mut().filter(|it| !it.confirmed) {
            (own.confirmed, self.told_ms, self.former) = (true, now_ms, None);
            self.owed.clear();
        }
    }
}

impl Account {
    fn mailbox(&mut self) -> &mut Mailbox {
        self.mail.get_or_insert_default()
    }

    pub(crate) fn own_address(&self) -> Option<&OwnAddress> {
        self.mail.as_ref()?.own.as_ref()
    }

    /// Whether its address is confirmed, and [`note_new_login`](Self::note_new_login) would end that.
    /// The rules of 0.6 need not be in force yet: the new login brings them in.
    pub(crate) fn has_unproven_address(&self) -> bool {
        self.mail.as_ref().is_some_and(|mailbox| mailbox.is_confirmed() && !mailbox.is_proven)
    }

    /// Sets an unconfirmed address, or none. What was mailed or owed to the former one ends.
    fn set_address(&mut self, email: Option<Email>) {
        let Mailbox { own, link, asked_ms, notice, .. } = std::mem::take(self.mailbox());
        self.replace_invitation(link, None);
        let collects = own.is_none_or(|it| it.collects);
        let own =
            email.map(|email| OwnAddress { email, confirmed: false, collects, refusal: None });
        *self.mailbox() = Mailbox { own, asked_ms, notice, ..Mailbox::default() };
    }

    /// The same at the request of the owner or an admin. A former address that was confirmed is informed.
    fn replace_address(&mut self, email: Option<Email>, now: Now) {
        let former = self.own_address().filter(|own| own.confirmed).map(|own| own.email.clone());
        let former = former.filter(|former| Some(former) != email.as_ref() && now.has_rules(V0_6));
        self.set_address(email);
        if let Some(former) = former {
            let letter = Letter { purpose: Purpose::Notice, ms: now.ms, salt: None };
            self.mailbox().notice = Some((former, letter));
        }
    }

    /// Whether `email` is its address, and is confirmed.
    pub(crate) fn has_address(&self, email: &Email) -> bool {
        let fits = |own: &OwnAddress| own.email.as_str().eq_ignore_ascii_case(email.as_str());
        self.own_address().is_some_and(|own| own.confirmed && fits(own))
    }

    /// Whether `email` was its confirmed address, and the new address is not confirmed yet.
    pub(crate) fn is_leaving_address(&self, email: &Email) -> bool {
        let former = self.mail.as_ref().and_then(|mailbox| mailbox.former.as_ref());
        former.is_some_and(|former| former.as_str().eq_ignore_ascii_case(email.as_str()))
    }

    /// A thief may have set the address, so it has to be confirmed again.
    pub(super) fn doubt_address(&mut self) {
        if let Some(own) = self.own_address() {
            self.set_address(Some(own.email.clone()));
        }
    }

    /// Its owner has chosen a password, or has signed on. If the `token` for that came by mail, the address is confirmed.
    /// Otherwise an address that a session alone may have set has to be confirmed again.
    pub(super) fn note_new_login(&mut self, token: Option<TokenId>, now: Now) {
        let Some(mailbox) = &mut self.mail else { return };
        if token.is_some_and(|it| mailbox.has_link(it, now.ms)) {
            mailbox.confirm(now.ms);
            mailbox.is_proven = now.has_rules(V0_6);
        }
        mailbox.owed.retain(|it, _| matches!(it, Purpose::Test | Purpose::Unread));
        (mailbox.link, mailbox.reset_ms) = (None, None);
        if now.has_rules(V0_6) && !mailbox.is_proven {
            self.doubt_address();
        }
    }

    fn may_reset(&self, email: &Email, now_ms: u64) -> bool {
        let last_ms = self.mail.as_ref().and_then(|it| it.reset_ms);
        self.has_address(email)
            && self.password().is_some()
            && last_ms.is_none_or(|it| now_ms.saturating_sub(it) >= RESET_PAUSE_MS)
    }

    /// Does nothing if `letter` was replaced or ended while the entry was on its way.
    fn begin_letter(&mut self, letter: Letter, token: Option<TokenId>) {
        let (mailbox, purpose) = (self.mailbox(), letter.purpose);
        if let Some((_, notice)) = mailbox.notice.as_mut().filter(|_| purpose == Purpose::Notice) {
            if notice.ms == letter.ms {
                *notice = letter;
            }
            return;
        }
        if purpose == Purpose::Unread && mailbox.collects() {
            mailbox.stop = mailbox.stop.take().or_else(|| letter.salt.clone());
        } else if mailbox.owed.get(&purpose).is_none_or(|it| it.ms != letter.ms) {
            return;
        }
        let link = token.map(|it| (it, letter.until_ms()));
        mailbox.owed.insert(purpose, letter);
        let former = link.and_then(|it| mailbox.link.replace(it));
        self.replace_invitation(former, link.filter(|_| purpose != Purpose::Confirmation));
    }

    fn change_mail(&mut self, change: Change, now: Now) -> Result<(), Denial> {
        let (is_waiting, now_ms) = (!self.has_owner() && !self.is_disabled, now.ms);
        // From version 0.6 on, the client's server has checked the password.
        let is_proven = now.has_rules(V0_6);
        let mailbox = self.mailbox();
        match change {
            Change::Set { email }
                if mailbox.own.as_ref().is_some_and(|it| it.confirmed && it.email == email) =>
            {
                mailbox.is_proven = is_proven;
            }
            Change::Set { email } => {
                mailbox.count_asked(now_ms)?;
                let confirmed =
                    mailbox.own.clone().filter(|own| own.confirmed).map(|own| own.email);
                let former = confirmed.or(mailbox.former.take()).filter(|_| now.has_rules(V0_7));
                self.replace_address(Some(email), now);
                self.mailbox().former = former;
                self.mailbox().is_proven = is_proven;
                self.mailbox().owe(Purpose::Confirmation, now_ms);
            }
            Change::Remove => self.replace_address(None, now),
            Change::Collect(on) => {
                let own = mailbox.own.as_mut().ok_or(UNCONFIRMED)?;
                if std::mem::replace(&mut own.collects, on) != on {
                    mailbox.told_ms = now_ms;
                    mailbox.owed.remove(&Purpose::Unread);
                }
            }
            Change::Test if mailbox.is_confirmed() => {
                mailbox.count_asked(now_ms)?;
                mailbox.owe(Purpose::Test, now_ms);
            }
            Change::Test => return Err(UNCONFIRMED),
            Change::Invite { email } if is_waiting => {
                self.replace_address(Some(email), now);
                self.mailbox().owe(Purpose::Invitation, now_ms);
            }
            Change::Invite { .. } => return Err(NOT_WAITING),
            Change::Confirm(token) if mailbox.has_link(token, now_ms) => mailbox.confirm(now_ms),
            Change::Confirm(_) => return Err(NO_LINK),
            Change::Begin(letter, token) => self.begin_letter(letter, token),
            Change::Refused(letter, reply) => {
                let is_owed = mailbox.owed.get(&letter.purpose) == Some(&letter);
                if let Some(own) = mailbox.own.as_mut().filter(|_| is_owed) {
                    own.refusal = Some(reply);
                }
            }
            Change::End(letter, refusal) => {
                mailbox.notice.take_if(|(_, notice)| *notice == letter);
                let is_owed = mailbox.owed.get(&letter.purpose) == Some(&letter);
                let Some(own) = mailbox.own.as_mut().filter(|_| is_owed) else { return Ok(()) };
                own.refusal = refusal;
                mailbox.owed.remove(&letter.purpose);
                if letter.purpose == Purpose::Unread {
                    mailbox.told_ms = mailbox.told_ms.max(letter.ms);
                }
            }
        }
        Ok(())
    }
}

impl PeopleEditor<'_> {
    /// Applies a MAIL of `session`, or of an operator or a server.
    pub(super) fn change_mail(&mut self, asked: MailEntry, session: Option<&str>) -> Noted {
        let now_ms = self.now.ms;
        // Version 0.6 cannot parse a `Refused`, and refuses the entry.
        let is_of_0_7 = matches!(asked, MailEntry::Of(_, Change::Refused(..)));
        if !self.now.has_rules(if is_of_0_7 { V0_7 } else { V0_5 }) {
            return Err(Denial::NotAllowed);
        }
        let (name, change) = match asked {
            MailEntry::Of(name, change) => (name, change),
            MailEntry::Forgot { email } => {
                let tagged = self.people.accounts().tagged(&Tag::address(&email));
                let found = tagged.filter(|(_, account)| account.may_reset(&email, now_ms));
                for name in found.map(|it| it.0.clone()).collect::<Vec<_>>() {
                    let mailbox = self.people.account_mut(&name)?.mailbox();
                    mailbox.reset_ms = Some(now_ms);
                    mailbox.owe(Purpose::Reset, now_ms);
                    if self.now.has_rules(V0_7) {
                        self.trail.act_as(self.people, ANONYMOUS);
                        self.note(Act::AskedForResetLink, &name);
                    }
                }
                return Ok(true);
            }
        };
        let act = match (&change, session) {
            (Change::Invite { .. }, _) => {
                session.map_or(Ok(()), |it| self.people.must_be(Role::Admin, it))?;
                Some(Act::InvitedByMail)
            }
            // An address leads to a new password, which would outlive the token of a program.
            (Change::Set { .. }, Some(session)) => {
                self.people.must_be_person(session)?;
                Some(Act::SetEmailAddress)
            }
            _ => None,
        };
        if self.sites.is_elsewhere(&name) {
            return Err(ELSEWHERE);
        }
        let account = self.people.account_mut(&name)?;
        let removes = matches!(change, Change::Remove) && account.own_address().is_some();
        account.change_mail(change, self.now)?;
        act.into_iter().for_each(|it| self.note(it, &name));
        if removes {
            self.audit_way_in(Audited::AddressRemoved, &name);
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
