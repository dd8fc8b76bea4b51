//! Requests to a server without joining it: the status of the cluster, its members, and its accounts.

use std::io;
use std::time::Duration;

use serde::de::DeserializeOwned;

use super::keeper::is_local;
use crate::domain::content::{
    AccountContent, ErrorContent, MemberContent, MemberList, OUTDATED, Position, Status,
    StatusRequest,
};
use crate::domain::{Message, MessageType};
use crate::error::StartError;
use crate::network::tcp_connection::ReceiveError;
use crate::network::tls::ClientTls;
use crate::network::{ConnectionManager, ConnectionSettings, TCPConnection};
use crate::threads::Threads;

/// How often a change is tried while other changes come first.
const OUTDATED_MAX: usize = 50;
/// How long a server may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// Why a request was not answered.
#[derive(Debug, thiserror::Error)]
pub enum AskError {
    /// No server replied, or the reply was invalid.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The server refused the request.
    #[error("{}", .0.reason)]
    Refused(ErrorContent),
}

impl From<AskError> for StartError {
    fn from(error: AskError) -> Self {
        Self::Other(error.to_string())
    }
}

/// Asks the server at `address` (`host:port`) for the status of the cluster and one page of rooms. The page begins
/// after the name `after`: empty at first, then [`Status::next`] of the page before. A cluster with a key lists its
/// rooms only if `tls` has it, too. Blocks for a few seconds at most.
pub fn query_status(
    address: &str,
    after: &str,
    tls: Option<&ClientTls>,
) -> Result<Status, AskError> {
    let asked = StatusRequest { after: Some(after.into()) };
    let question = Message::new(MessageType::Status, "").with_id("status").with_content(&asked);
    ask(address, &question, tls)
}

/// [`query_status`] with the room `room_id` only.
pub fn query_status_of_room(
    address: &str,
    room_id: &str,
    tls: Option<&ClientTls>,
) -> Result<Status, AskError> {
    let question = Message::new(MessageType::Status, "").with_id("status").in_room(room_id);
    ask(address, &question, tls)
}

/// Asks the server at `address` for the members of the cluster, or to add or remove one. It answers with the resulting
/// members. Where the cluster has a key, `tls` must have it for a change. Blocks for a few seconds at most.
pub fn ask_members(
    address: &str,
    request: &MemberContent,
    tls: Option<&ClientTls>,
) -> Result<MemberList, AskError> {
    let question = Message::new(MessageType::Member, "").with_id("member").with_content(request);
    let ask = if *request == MemberContent::List { ask } else { ask_for_change };
    match ask(address, &question, tls)? {
        MemberContent::Listed(list) => Ok(list),
        _ => Err(io::Error::other("it sent an unexpected answer").into()),
    }
}

/// Asks the server at `address` to list or change accounts, as an operator. If the cluster has a key, `tls` must have
/// it, too; otherwise the server must be on this machine. Blocks for a few seconds at most.
pub fn ask_accounts(
    address: &str,
    request: &AccountContent,
    tls: Option<&ClientTls>,
) -> Result<AccountContent, AskError> {
    let question = Message::new(MessageType::Account, "").with_id("account").with_content(request);
    let ask = if matches!(request, AccountContent::List { .. }) { ask } else { ask_for_change };
    ask(address, &question, tls)
}

/// [`ask`] for a change, with the present position in the log.
fn ask_for_change<T: DeserializeOwned>(
    address: &str,
    question: &Message,
    tls: Option<&ClientTls>,
) -> Result<T, AskError> {
    let (mut question, mut tries) = (question.clone(), 0);
    loop {
        // A copy of this request that arrives after a later change must do nothing.
        let known = query_status(address, "", tls)?.storage;
        question.position = known.map(|known| Position::Sequence(known.applied));
        tries += 1;
        match ask(address, &question, tls) {
            Err(AskError::Refused(it)) if it.reason.contains(OUTDATED) && tries < OUTDATED_MAX => {}
            answer => return answer,
        }
    }
}

/// Sends `question` on a new connection and waits for an answer of the same type.
fn ask<T: DeserializeOwned>(
    address: &str,
    question: &Message,
    tls: Option<&ClientTls>,
) -> Result<T, AskError> {
    let threads = Threads::new("ask");
    let mut settings = ConnectionSettings::new("ask");
    settings.tls.dials = tls.cloned();
    let manager = ConnectionManager::new(settings, threads.clone());
    let conn = manager.connect_to_address(address)?;
    conn.set_read_timeout(Some(ANSWER_TIMEOUT))?;
    let is_safe = conn.is_encrypted() || is_local(conn.peer().ip());
    let answer = if is_safe || question.message_type != MessageType::Account {
        conn.send(question);
        wait_for(&conn, question.message_type)
    } else {
        // The request may have the hash of a password, and anybody may answer at this address.
        let reason = "accounts on another machine need the cluster's key: give --key-file".into();
        let code = "NOT_ALLOWED".into();
        Err(AskError::Refused(ErrorContent { code, reason, retryable: false, retry_after_s: None }))
    };
    conn.close();
    manager.forget(conn.id());
    threads.stop();
    Ok(answer?.content.parse().map_err(io::Error::other)?)
}

/// The next message of the type `wanted`, or the server's refusal as an error.
fn wait_for(conn: &TCPConnection, wanted: MessageType) -> Result<Message, AskError> {
    loop {
        match conn.receive() {
            Ok(Some(msg)) if msg.message_type == wanted => return Ok(msg),
            Ok(Some(msg)) if msg.message_type == MessageType::Error => return Err(refusal(&msg)),
            // A server that waits for something sends heartbeats.
            Ok(Some(_)) => {}
            Ok(None) => {
                return Err(io::Error::other("it closed the connection without an answer").into());
            }
            Err(ReceiveError::Io(error)) => return Err(error.into()),
            Err(ReceiveError::Request(error)) => return Err(io::Error::other(error).into()),
        }
    }
}

/// The contents of an ERROR message.
fn refusal(msg: &Message) -> AskError {
    let refusal = msg.content.parse();
    refusal.map_or_else(|error| AskError::Io(io::Error::other(error)), AskError::Refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_comes_back_from_a_server_that_answers_in_any_framing() {
        use std::io::{Read, Write};
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let threads = Threads::new("fake");
        let serve = move || {
            let (mut socket, _) = listener.accept().unwrap();
            let mut prefix = [0; 4];
            socket.read_exact(&mut prefix).unwrap();
            let mut body = vec![0; u32::from_be_bytes(prefix) as usize];
            socket.read_exact(&mut body).unwrap();
            let asked = Message::decode(&body).unwrap();
            assert_eq!(asked.message_type, MessageType::Status);
            let status = r#"{"message_id":"status","type":"STATUS","content":{"node":"n1",
                "state":"LEADER","leader":"n1","term":4,"design":"ring","cluster":"c",
                "servers":[],"ring":["n1"],"rooms":[]}}"#;
            socket.write_all(status.replace('\n', "").as_bytes()).unwrap();
            socket.write_all(b"\n").unwrap();
        };
        threads.spawn("server", serve).unwrap();
        let status = query_status(&address, "", None).unwrap();
        assert_eq!((status.node.as_str(), status.term), ("n1", 4));
        assert!(threads.join(Duration::from_secs(10)));
    }

    #[test]
    fn a_port_where_nobody_listens_is_an_error() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        drop(listener);
        assert!(query_status(&address, "", None).is_err());
    }
}
