//! Clients of a test cluster.

use super::*;
use crate::protocol::Refusal;
use crate::protocol::content::{AccountContent, NewLogin, Role};
use crate::server::replicated_log::login::password::verifier_of;

/// A short form of each message, such as its type, `CHAT m1`, `ERROR NOT_A_MEMBER` or `JOIN_ROOM bob`.
pub(in crate::server) fn codes(messages: &[Envelope]) -> Vec<String> {
    let tell = |msg: &Envelope| match msg.type_name() {
        "CHAT" => format!("CHAT {}", msg.message_id),
        "ERROR" => {
            format!("ERROR {}", msg.content.parse::<Refusal>().unwrap().code)
        }
        "JOIN_ROOM" | "LEAVE_ROOM" => {
            format!("{} {}", msg.type_name(), msg.sender_id)
        }
        "ACK" if !["hello", "join"].contains(&msg.message_id.as_str()) => {
            format!("ACK {}", msg.message_id)
        }
        other => other.to_string(),
    };
    messages.iter().map(tell).collect()
}

/// Takes the messages that the client received, in the form of [`codes`].
pub(in crate::server) fn got(cluster: &mut TestCluster, client: &End) -> Vec<String> {
    codes(&cluster.take(client))
}

/// The request to create an account with a password.
pub(in crate::server) fn add_account(name: &str, password: &str, role: Role) -> AccountContent {
    let verifier = verifier_of(password, &[7; 16], &mut HashMemory::remembering());
    let (name, login) = (name.parse().unwrap(), NewLogin::Verifier(verifier.into()));
    AccountContent::Add { name, role, login }
}

impl TestCluster {
    /// Sends a request of an operator to the server `id`, and returns the answer in the form of [`codes`].
    pub(in crate::server) fn manage(&mut self, id: &str, request: &AccountContent) -> Vec<String> {
        let operator = self.connect(id);
        let msg = Envelope::typed("ACCOUNT", "").with_id("account").with_content(request);
        self.say(&operator, msg);
        self.advance(300);
        got(self, &operator)
    }

    /// Creates the account `name` through the server `id`.
    pub(in crate::server) fn account(&mut self, id: &str, name: &str, password: &str) {
        let add = add_account(name, password, Role::Member);
        assert_eq!(self.manage(id, &add), ["ACCOUNT"], "{name}");
    }

    /// Creates an account with the name of a removed one, as version 0.9 could.
    pub(in crate::server) fn namesake(&mut self, leader: &str, name: &str, password: &str) {
        self.step(&leader.into(), |node, step| {
            let (engine, _) = node.parts::<crate::server::replicated_log::LogEngine>().unwrap();
            engine
                .appender()
                .append_change(add_account(name, password, Role::Member), step)
                .unwrap();
        });
        self.advance(300);
    }

    /// Opens a client connection to the server `id`.
    pub(in crate::server) fn connect(&mut self, id: &str) -> End {
        let end = (NodeId::from(id), self.new_conn());
        self.open(&end);
        end
    }

    /// Tells the server of the connection `end`. An IRC client that was refused goes on with the same one.
    pub(in crate::server) fn open(&mut self, end: &End) {
        let addr: SocketAddr = ([127, 0, 0, 1], 9).into();
        self.closed.remove(end);
        self.step(&end.0, |node, step| node.handle_join(end.1, addr, None, step));
    }

    /// Sends a message of the client, and delivers all that follows.
    pub(in crate::server) fn say(&mut self, client: &End, msg: Envelope) {
        self.queue.push_back((client.clone(), Some(msg)));
        self.run();
    }

    /// Connects to `id` and joins as `name`, with a session of the same name.
    pub(in crate::server) fn client(&mut self, id: &str, name: &str) -> End {
        let client = self.connect(id);
        let join = ClientJoin { secret: Some(Secret::named(name)), ..ClientJoin::default() };
        self.say(
            &client,
            Envelope::typed("CLIENT_JOIN", name).with_id("hello").with_content(&join),
        );
        client
    }

    /// Like [`client`](Self::client), and also joins `room_id`. Drops the messages received so far.
    pub(in crate::server) fn member(&mut self, id: &str, name: &str, room_id: &str) -> End {
        let client = self.client(id, name);
        self.join(&client, room_id, JoinRoom::default());
        self.advance(300);
        let got = self.take(&client);
        assert_eq!(codes(&got), ["ACK", "ACK"], "{name} joins {room_id}: {got:?}");
        client
    }

    pub(in crate::server) fn join(&mut self, client: &End, room_id: &str, join: JoinRoom) {
        let msg = Envelope::typed("JOIN_ROOM", "").with_id("join").in_room(room_id);
        self.say(client, msg.with_content(&join));
    }

    pub(in crate::server) fn chat(&mut self, client: &End, room_id: &str, id: &str) {
        let msg = Envelope::typed("CHAT", "")
            .with_id(id)
            .in_room(room_id)
            .with_content(&format!("text of {id}"));
        self.say(client, msg);
    }

    /// Cuts the client's connection.
    pub(in crate::server) fn hang_up(&mut self, client: &End) {
        self.step(&client.0, |node, step| node.handle_closed(client.1, "closed", step));
        self.waiting.remove(client);
        self.run();
    }

    /// Takes the messages that the client received.
    pub(in crate::server) fn take(&mut self, client: &End) -> Vec<Envelope> {
        self.inboxes.remove(client).unwrap_or_default()
    }

    /// Takes the messages that all clients received.
    #[cfg(test)]
    pub(in crate::server) fn take_all(&mut self) -> impl Iterator<Item = Envelope> + use<> {
        std::mem::take(&mut self.inboxes).into_values().flatten()
    }

    pub(in crate::server) fn is_closed(&self, client: &End) -> bool {
        self.closed.contains(client)
    }
}
