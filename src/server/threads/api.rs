//! Connects the HTTP API with the node.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::sync::Arc;

use super::Shell;
use crate::domain::ids::{Name, Named};
use crate::domain::{RoomId, Token, TokenId, UserId};
use crate::gateway::api::{Facts, LogSince, Server};
use crate::gateway::slack_text::{Imported, SlackId};
use crate::gateway::web::transfer::Files;
use crate::network::{Batch, TCPConnection};
use crate::protocol::content::resolve::Prefer;
use crate::server::chat_state::Overview;
use crate::server::chat_state::people::tags::Tag;
use crate::server::chat_state::store::{End, MessageStore};
use crate::storage::uploads::Uploads;

/// An HTTP connection and its server.
pub(super) struct ApiLink<'a> {
    shell: &'a Arc<Shell>,
    conn: &'a TCPConnection,
    folder: Uploads,
}

impl Shell {
    /// The link for `conn`, if the design has a replicated log.
    pub(super) fn api_link<'a>(
        self: &'a Arc<Self>,
        conn: &'a TCPConnection,
    ) -> Option<ApiLink<'a>> {
        Some(ApiLink { shell: self, conn, folder: self.kept()?.folder.clone() })
    }
}

impl Server for ApiLink<'_> {
    fn facts(&self) -> Facts {
        self.shell.look_in_turn(self.conn, |node| Facts {
            node: node.core.server_id.to_string(),
            frame_bytes_max: self.shell.cm.frame_bytes_max(),
            file_bytes_max: node.core.settings.file_bytes_max,
        })
    }

    fn owner_of(&self, token: TokenId) -> Option<UserId> {
        self.shell.look_in_turn(self.conn, |node| {
            let storage = &node.log_engine()?.storage;
            let mut holders = storage.people.accounts().tagged(&Tag::Token(token));
            let owner = holders
                .find(|(_, known)| known.token(&token, storage.log_time_ms()) == Some(false));
            owner.map(|(name, _)| name.clone())
        })
    }

    fn is_plain_room(&self, room: &str) -> bool {
        self.shell.look_in_turn(self.conn, |node| {
            node.engine.has_room(&node.core, room)
                && !node.log_engine().is_some_and(|log| log.storage.rooms.is_title_of_other(room))
        })
    }

    fn is_deleted(&self, room: &str) -> bool {
        self.shell.look_in_turn(self.conn, |node| {
            node.log_engine().is_some_and(|log| log.storage.rooms.is_deleted(room))
        })
    }

    fn salt_of(&self, name: &str) -> Option<TokenId> {
        self.shell.look_in_turn(self.conn, |node| {
            Some(node.log_engine()?.storage.account(name)?.linked.as_ref()?.salt)
        })
    }

    fn webhook(&self, name: &str, secret: &Token) -> Option<(Token, Name)> {
        let webhooks: Vec<_> = self.shell.look_in_turn(self.conn, |node| {
            let account = node.log_engine()?.storage.account(name)?;
            Some(account.webhooks().map(|(id, webhook)| (id, webhook.clone())).collect())
        })?;
        webhooks.into_iter().find_map(|(id, webhook)| {
            let token = secret.salted(&webhook.salt);
            (token.id() == id).then_some((token, webhook.room))
        })
    }

    fn imported(&self, ids: BTreeSet<SlackId>) -> Imported {
        self.shell.look_in_turn(self.conn, |node| {
            let name_of =
                |id: &SlackId| Overview(&node.log_engine()?.storage).imported_from_slack(id);
            ids.into_iter().filter_map(|id| name_of(&id).map(|name| (id, name))).collect()
        })
    }

    fn room_named(&self, reader: &str, typed: &str) -> Option<RoomId> {
        self.shell.look_in_turn(self.conn, |node| {
            let storage = &node.log_engine()?.storage;
            let is_known = |room: &str| {
                node.engine.has_room(&node.core, room)
                    && storage.rights().is_notified(reader, room)
                    && storage.rights().is_open_to(reader, room)
            };
            let mut rooms = storage.rooms.named(typed, Prefer::Title, is_known);
            rooms.pop().filter(|_| rooms.is_empty())
        })
    }

    fn is_member(&self, user: &str, room: &str) -> bool {
        self.shell.look_in_turn(self.conn, |node| {
            node.log_engine()
                .is_some_and(|engine| engine.storage.rights().members(room).contains(user))
        })
    }

    fn rooms_of(&self, user: &str) -> BTreeSet<RoomId> {
        self.shell.look_in_turn(self.conn, |node| {
            node.log_engine().map_or_default(|engine| engine.storage.rights().memberships(user))
        })
    }

    fn title_of(&self, room: &str) -> (String, bool) {
        self.shell
            .look_in_turn(self.conn, |node| {
                let rooms = &node.log_engine()?.storage.rooms;
                Some((rooms.about(room).title.clone(), rooms.is_private(room)))
            })
            .unwrap_or_default()
    }

    fn message_with(&self, file: u64) -> Option<(RoomId, u64)> {
        self.shell.look_in_turn(self.conn, |node| {
            let (room, index) = node.log_engine()?.storage.files.file(file)?.message()?;
            Some((room.into(), index))
        })
    }

    fn sockets(&self) -> &crate::gateway::api::OpenSockets {
        &self.shell.sockets
    }

    fn id_at_slack(&self, named: Named, name: &str) -> Option<String> {
        self.shell.look_in_turn(self.conn, |node| {
            Overview(&node.log_engine()?.storage).id_at_slack(named, name)
        })
    }

    fn token_ids(&self, name: &str) -> Vec<TokenId> {
        let status = self.shell.look_in_turn(self.conn, |node| {
            Some(node.log_engine()?.storage.account(name)?.status(name))
        });
        status.into_iter().flat_map(|account| account.tokens).map(|token| token.id).collect()
    }

    fn log_since(&self, left_ms: u64) -> Option<LogSince> {
        self.shell.look_in_turn(self.conn, |node| {
            let engine = node.log_engine()?;
            let (messages, after_ms) = (&engine.storage.messages, left_ms.saturating_add(1));
            let up_to = |ms: u64| messages.oldest(End::LastStampedBefore(ms.saturating_add(1)));
            let (then, now) = (up_to(left_ms), up_to(engine.storage.log_time_ms()));
            Some(LogSince {
                cluster: engine.log.cluster_id()?,
                applied: engine.storage.applied(),
                time_ms: engine.storage.log_time_ms(),
                last_earlier: messages.oldest(End::BeforeMs(after_ms)).up_to,
                // A message from the future had a wrong clock.
                first_later: Some(then.next).filter(|next| *next <= now.up_to),
            })
        })
    }

    fn open(&self) {
        let (id, addr) = (self.conn.id(), self.conn.peer());
        self.shell.step_in_turn(self.conn, |node, step| node.handle_join(id, addr, None, step));
    }

    fn close(&self) {
        self.shell.step_in_turn(self.conn, |node, step| {
            step.cm.close(self.conn.id());
            node.handle_closed(self.conn.id(), "its request is over", step);
        });
    }

    fn pass_on(&self, messages: &Batch) {
        // If the node has ended the session, the gateway learns it from the connection.
        let _ = self.shell.take_batch(self.conn, messages);
        self.shell.start_dials();
    }

    fn files(&self) -> &dyn Files {
        &**self.shell
    }

    fn spool(&self) -> io::Result<File> {
        self.folder.spool()
    }

    fn free_bytes(&self) -> u64 {
        self.folder.free_bytes()
    }
}
