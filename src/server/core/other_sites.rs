//! What the core does for other sites of the chat: their links are neither clients nor servers of this cluster, and their people are
//! online without a session.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use super::Core;
use crate::domain::UserId;
use crate::network::ConnId;
use crate::server::step::Step;

/// The people who are connected at each other site, and until when that is believed.
#[derive(Debug, Default)]
pub(crate) struct Elsewhere(BTreeMap<String, (BTreeSet<UserId>, Instant)>);

impl Elsewhere {
    pub(crate) fn note(&mut self, site: String, users: BTreeSet<UserId>, until: Instant) {
        self.0.insert(site, (users, until));
    }

    pub(crate) fn expire(&mut self, now: Instant) {
        self.0.retain(|_, (_, until)| now < *until);
    }

    pub(crate) fn has(&self, user: &str) -> bool {
        self.0.values().any(|(users, _)| users.contains(user))
    }
}

impl Core {
    /// Dials a server of `site`, unless that is under way. The engine is told of a success.
    pub(crate) fn dial_site(&mut self, address: &str, site: &str, step: &Step) {
        if self.agenda.site_dials.insert(address.into(), site.into()).is_none() {
            step.cm.dial(address);
        }
    }

    /// Lets the site on `conn` send as much as a server, for as long as it does not pause.
    pub(crate) fn keep_site(&mut self, conn: ConnId, step: &Step) {
        let Some(known) = self.conns.get_mut(&conn) else { return };
        known.opened_at = step.now;
        if !std::mem::replace(&mut known.is_operator, true) {
            step.cm.bind_site(conn);
        }
    }
}
