//! How a session identifies itself to the servers: by its secret, the user's password, and the time of its first welcome.
//!
//! ```text
//!   secret, password ──▶ CLIENT_JOIN ──▶ Welcome: authenticated, log_time
//!   secret, since ◀─────────────────────────┘   sent with every later connection
//! ```
//!
//! Servers remember a session for a day after its last message. A forgotten session starts anew with another secret,
//! which is derived from the first one. Messages that the servers may have accepted before are not sent again then.

use super::{Effects, Purpose, Session};
use crate::client::change::Change;
use crate::client::event::ClientEvent;
use crate::domain::{Secret, SecretText};
use crate::protocol::content::{ClientJoin, Rename, Welcome};
use crate::protocol::{Message, Refusal, Request};

/// How far a session has come with the servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Life {
    /// The number of connections so far.
    pub connections: u64,
    /// The log time of the first welcome, in milliseconds; see [`ClientJoin::since`].
    pub since: Option<u64>,
    /// How often the session started anew.
    pub renewals: u64,
}

/// The credentials of a session.
#[derive(Debug)]
pub(super) struct Identity {
    /// The first secret; later ones are derived from it.
    secret: Secret,
    pub(super) life: Life,
    pub(super) password: Option<SecretText>,
    /// The password that the user has chosen, if `password` is an invitation.
    pub(super) new_password: Option<SecretText>,
    /// Whether the session has logged in, so that the secret suffices.
    authenticated: bool,
}

impl Identity {
    pub(super) fn new(secret: Secret) -> Self {
        Self {
            secret,
            life: Life::default(),
            password: None,
            new_password: None,
            authenticated: false,
        }
    }

    /// The CLIENT_JOIN for the next connection.
    pub(super) fn introduce(&mut self) -> ClientJoin {
        self.life.connections += 1;
        let authenticated = self.authenticated;
        let text = |password: &Option<SecretText>| password.clone().filter(|_| !authenticated);
        ClientJoin {
            secret: Some(match self.life.renewals {
                0 => self.secret.clone(),
                renewals => self.secret.renewed(renewals),
            }),
            password: text(&self.password),
            new_password: text(&self.new_password),
            since: self.life.since,
            connection: Some(self.life.connections),
            after: None,
            profile: None,
        }
    }

    /// Call when a server has accepted the session.
    pub(super) fn welcomed(&mut self, welcome: &Welcome) {
        self.life.since = self.life.since.or(welcome.log_time);
        // Only servers with a log remember a login.
        self.authenticated = welcome.authenticated && welcome.log_time.is_some();
        if let Some(chosen) = self.new_password.take_if(|_| welcome.authenticated) {
            self.password = Some(chosen);
        }
    }

    /// Whether `welcome` shows that the given password was not checked.
    pub(super) fn is_unproved_by(&self, welcome: &Welcome) -> bool {
        self.password.is_some() && !welcome.authenticated
    }

    /// Call when the secret did not suffice. Returns whether sending the password can help.
    pub(super) fn says_password_again(&mut self) -> bool {
        std::mem::take(&mut self.authenticated) && self.password.is_some()
    }

    /// Starts the session anew.
    fn renew(&mut self) {
        self.authenticated = false;
        (self.life.since, self.life.renewals) = (None, self.life.renewals + 1);
    }
}

impl Session {
    /// Sets the password for the next connections.
    pub fn set_password(&mut self, password: Option<SecretText>) {
        self.identity.password = password;
    }

    /// Sets the password that the user has chosen with an invitation.
    pub(crate) fn set_new_password(&mut self, password: Option<SecretText>) {
        self.identity.new_password = password;
    }

    /// The servers have forgotten the session, so it starts anew. Messages sent on earlier connections may have been
    /// accepted, and are given up. The others are sent in the new session.
    pub(super) fn expired(&mut self, error: &Refusal) -> Effects {
        if let Some(rename) = self.take_unanswered_rename() {
            // Only the answer was lost: the servers know the session under its new name.
            let mut step = self.change_server(&error.reason);
            step.events.extend(
                self.on_change(&Message::new(&self.username, ()), Change::Rename(rename)).events,
            );
            return step;
        }
        self.identity.renew();
        let doubtful = self.outstanding.take_doubtful();
        let mut step = self.change_server(&error.reason);
        step.events.splice(..0, self.passed.give_up(error));
        let reason =
            "this message may have been delivered already; check, and send it again if not";
        step.events.extend(doubtful.into_iter().map(|chat| ClientEvent::Refused {
            message_id: chat.message_id,
            code: error.code.to_string(),
            reason: reason.into(),
            retryable: false,
        }));
        step
    }

    /// Removes the user's request for another name, if there is one without an answer.
    fn take_unanswered_rename(&mut self) -> Option<Rename> {
        let rename = |(_, request): &(Purpose, Request)| match request {
            Request::Rename(rename) => Some(rename.clone()),
            _ => None,
        };
        let first = self.requests.values().find_map(rename)?;
        self.requests.retain(|_, pending| rename(pending).is_none());
        Some(first)
    }
}
