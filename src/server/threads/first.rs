//! Connects the [gateway for the first protocol](crate::gateway::first) with the node.

use std::sync::Arc;

use super::Shell;
use crate::domain::Kind;
use crate::domain::ids::{Name, Named};
use crate::gateway::first::{Directory, FirstClient};
use crate::network::{Batch, ConnId, Inbound};
use crate::server::core::connections::Role;
use crate::server::{Flow, ServerNode, Step};

impl Shell {
    /// Like [`ServerNode::process_next`]. Translates the frame if its connection needs the gateway.
    pub(super) fn process_next(
        &self,
        node: &mut ServerNode,
        conn: ConnId,
        (batch, index): (&Batch, usize),
        step: &Step,
    ) -> (usize, Flow) {
        let known = node.core.conns.get(&conn);
        let is_new = known.is_some_and(|known| known.role == Role::New);
        let is_client = known.is_some_and(|known| matches!(known.role, Role::Client(_)));
        let joins_room =
            matches!(batch.get(index), Some(Inbound::Message(msg)) if msg.kind() == Kind::JoinRoom);
        let gateway = match known.and_then(|known| known.first.clone()) {
            None if is_new || is_client && joins_room => {
                self.open_gateway(node, conn, (batch, index))
            }
            gateway => gateway,
        };
        let Some((gateway, msg)) = gateway.and_then(|it| Some((it, batch.with_any_id(index)?)))
        else {
            return node.process_next(conn, batch, index, step);
        };
        let mut translated = Batch::default();
        translated.push(gateway.request(msg, is_new, node));
        node.process_next(conn, &translated, 0, step)
    }

    /// Gives `conn` a gateway, if the frame at `index` needs one.
    fn open_gateway(
        &self,
        node: &mut ServerNode,
        conn: ConnId,
        (batch, index): (&Batch, usize),
    ) -> Option<Arc<FirstClient>> {
        let gateway = Arc::new(FirstClient::of(&batch.with_any_id(index)?, &node.server_id, node)?);
        // An IRC client has a translator already.
        self.cm.connection(conn).filter(|it| !it.is_translated())?.translate_with(gateway.clone());
        node.core.conns.get_mut(&conn)?.first = Some(gateway.clone());
        Some(gateway)
    }
}

impl Directory for ServerNode {
    fn kept_apart(&self, named: Named, old: &str) -> Option<Name> {
        self.engine.kept_apart(&self.core, named, old)
    }

    fn verifier(&self, user: &str) -> Option<&str> {
        self.engine.verifier(user)
    }
}
