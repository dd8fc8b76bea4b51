//! An operator of accounts, in the designs that have them: gives half of the users an account with a token, and replaces tokens at random
//! times.
//!
//! Such a user logs in with the token in place of a password. When the token is replaced, the cluster ends the user's session, and the
//! user starts another one with the new token. The cluster must not end a session for any other reason that concerns its login.

use std::collections::BTreeMap;

use super::super::Options;
use super::super::agenda::{Host, MS, Micros, SECOND};
use super::super::plan::stream;
use super::{Stage, World};
use roundtable::domain::Token;
use roundtable::domain::ids::Name;
use roundtable::protocol::RecordType;
use roundtable::protocol::content::{AccountContent, NewLogin, NewToken, Role};
use roundtable::server::Design;

/// The state of the operator.
#[derive(Debug)]
pub(super) struct Clerk {
    rng: fastrand::Rng,
    /// The time of the next act; `None` if there are no accounts.
    next_at: Option<Micros>,
    accounts: BTreeMap<Host, Given>,
}

/// The account of a user.
#[derive(Debug)]
struct Given {
    name: Name,
    /// The number of its tokens so far. Only the last one is valid.
    tokens: u8,
    /// Since when a server has known the last change.
    known_since: Option<Micros>,
}

impl Given {
    fn token(&self, host: Host) -> Token {
        let host = u8::try_from(host).unwrap_or(u8::MAX);
        let mut bits = [0; 16];
        (bits[0], bits[1]) = (host, self.tokens);
        Token::new(bits)
    }
}

impl Clerk {
    /// The operator of a run with `options`. Every third run that is not a year has no accounts.
    pub(super) fn new(seed: u64, options: &Options) -> Self {
        let mut rng = stream(seed, "clerk", 0);
        let acts = options.design != Design::Ring && (rng.u32(0..3) > 0 || options.year.is_some());
        let next_at = acts.then(|| rng.u64(2 * SECOND..10 * SECOND));
        Self { rng, next_at, accounts: BTreeMap::new() }
    }
}

impl World {
    /// Replaces a token if it is time, and repeats changes that were lost with a leader.
    pub(super) fn manage_accounts(&mut self) {
        let now = self.agenda.now();
        if self.stage == Stage::Faults && self.clerk.next_at.is_some_and(|at| now >= at) {
            self.clerk.next_at = Some(now + self.clerk.rng.u64(500 * MS..10 * SECOND));
            self.replace_token();
        }
        let open = self.clerk.accounts.iter().filter(|(_, given)| given.known_since.is_none());
        for host in open.map(|(host, _)| *host).collect::<Vec<_>>() {
            self.see_to_account(host);
        }
    }

    /// Gives a random user a new token, and an account if there is none.
    fn replace_token(&mut self) {
        let host = self.machines.len() + self.clerk.rng.usize(0..self.plan.clients.div_ceil(2));
        let Ok(name) = self.person(host).user.parse::<Name>() else { return };
        let new = Given { name, tokens: 0, known_since: None };
        let given = self.clerk.accounts.entry(host).or_insert(new);
        (given.tokens, given.known_since) = (given.tokens.wrapping_add(1), None);
        let token = given.token(host).reveal();
        self.count("token replaced");
        self.tell(|| format!("the user of h{host} gets another token"));
        self.person(host).token = Some(token);
    }

    /// Requests the change of an account until the leader has applied it. Each request first revokes the former token, so there is only one
    /// at a time.
    fn see_to_account(&mut self, host: Host) {
        let now = self.agenda.now();
        let Some(leader) = self.present_leader() else { return };
        let Some(given) = self.clerk.accounts.get_mut(&host) else { return };
        let (name, id) = (given.name.clone(), given.token(host).id());
        let node = self.machines[leader].running.as_ref().map(|running| &running.node);
        let engine = node.and_then(|node| node.log_engine());
        let account = engine.and_then(|engine| engine.storage.account(&name));
        let has_token = account.is_some_and(|account| account.token(&id, 0).is_some());
        if has_token {
            given.known_since = Some(now);
            return;
        }
        let is_requested = engine.is_some_and(|engine| {
            let unapplied = engine.storage.applied() + 1..=engine.log.last();
            let mut entries = unapplied.filter_map(|seq| engine.log.log().read(seq));
            entries.any(|entry| entry.record_type() == RecordType::Account)
        });
        if is_requested {
            return;
        }
        let token = NewToken { id, lasts_ms: None };
        let first = if account.is_some() {
            AccountContent::Revoke { name: name.clone(), token: None }
        } else {
            // Nobody uses this invitation.
            let login = NewLogin::Invitation(NewToken { id: Token::new([255; 16]).id(), ..token });
            AccountContent::Add { name: name.clone(), role: Role::Member, login }
        };
        for change in [first, AccountContent::Token { name, token }] {
            self.step(leader, |node, step| node.change_accounts(&change, step));
        }
    }

    /// The user has another name now, without an account.
    pub(super) fn forget_account(&mut self, host: Host) {
        self.clerk.accounts.remove(&host);
        self.person(host).token = None;
    }

    /// The cluster ended the session of `host` because of its login. That is wrong if the token was valid all the time.
    pub(super) fn check_login_ended(&mut self, host: Host, reason: &str) {
        let began_at = self.person(host).began_at;
        let given = self.clerk.accounts.get(&host);
        let known_since = given.and_then(|given| given.known_since);
        if given.is_none() || known_since.is_some_and(|since| since < began_at) {
            let name = self.name(host).to_string();
            self.violate("logged out", format!("the login of {name} ended: {reason}"), &[&name]);
        }
        self.count("login ended");
    }
}
