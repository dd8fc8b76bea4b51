//! Whether guests may chat. One server that was started with `--guests yes` must not open the cluster.
//!
//! A server refuses guests as long as any server refused them when the two last met. That server may since have stopped, or been removed.
//! The shell keeps the list [on disk](crate::storage::refusers). A rolling restart still changes the setting, in both directions.

use crate::protocol::Refusal;
use crate::protocol::content::Hello;
use crate::server::core::Core;
use crate::server::core::neighbours::SERVERS_MAX;
use crate::server::settings::Admission;
use crate::server::step::Step;
use crate::storage::refusers::FOLDER;

impl Core {
    /// Whether users without an account may chat.
    pub(crate) fn takes_guests(&self) -> bool {
        let by_flags =
            self.config.admission == Admission::Everyone && self.settings.refusers.is_empty();
        self.settings.guests_of_chat.unwrap_or(by_flags)
    }

    /// Notes whether the sender of `hello` refuses guests. If it is the first to do so, the guests here must leave.
    pub(crate) fn note_admission(&mut self, hello: &Hello, step: &Step) {
        let took_guests = self.takes_guests();
        if !hello.refuses_guests {
            self.settings.refusers.remove(&hello.id);
        } else if self.settings.refusers.len() < SERVERS_MAX {
            self.settings.refusers.insert(hello.id.clone());
        }
        if took_guests && !self.takes_guests() {
            self.warn_of_refusers();
            self.end_guests(step);
        }
    }

    /// Logs why this server refuses guests, if its own setting allows them.
    pub(crate) fn warn_of_refusers(&self) {
        if self.config.admission == Admission::Everyone
            && let Some(id) = self.settings.refusers.first()
        {
            log::warn!(
                "this server refuses guests because {id} does; give all servers the same --guests. If {id} is gone for \
                 good and guests are wanted, stop this server and delete {FOLDER}/{id} in its data folder"
            );
        }
    }

    /// Ends the sessions and connections of all clients that have not logged in.
    pub(crate) fn end_guests(&mut self, step: &Step) {
        let guests: Vec<_> = (self.clients.iter())
            .filter(|(_, it)| self.conns.get(&it.conn).is_some_and(|conn| conn.login.is_none()))
            .map(|(session, it)| (session.clone(), it.conn, it.user.to_string()))
            .collect();
        for (session, conn, name) in guests {
            self.session_left(&session, step);
            self.refuse(conn, "", &Refusal::password_needed(&name), step);
        }
    }
}
