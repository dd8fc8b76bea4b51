//! Requests to a server without joining it: the status of the cluster, its members, and its accounts.

use std::io;
use std::time::Duration;

use serde::de::DeserializeOwned;

use super::keeper::is_local;
use crate::domain::content::{
    AccountContent, ClusterStatus, MemberContent, MemberList, Naming, Position, StatusRequest,
};
use crate::domain::ids::Name;
use crate::domain::webhook::{Listed, NewWebhook};
use crate::domain::{Cause, ClusterName, ErrorReply, Kind, Message};
use crate::error::StartError;
use crate::network::tcp_connection::ReceiveError;
use crate::network::tls::ClientTls;
use crate::network::{ConnectionManager, ConnectionSettings, TCPConnection};
use crate::system::threads::Threads;

/// How often a change is tried while other changes come first.
const OUTDATED_MAX: usize = 50;
/// How long a server may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// Why a request was not answered.
#[derive(Debug, thiserror::Error)]
#[expect(private_interfaces, reason = "other crates only print a refusal")]
pub enum QueryError {
    /// No server replied, or the reply was invalid.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The server refused the request.
    #[error("{}", .0.reason)]
    Refused(ErrorReply),
}

impl QueryError {
    /// The cause, if a server has refused the request.
    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::Io(_) => None,
            Self::Refused(refusal) => Some(refusal.cause()),
        }
    }
}

impl From<QueryError> for StartError {
    fn from(error: QueryError) -> Self {
        Self::Other(error.to_string())
    }
}

/// Asks the server at `address` (`host:port`) for the status of the cluster and one page of rooms. The page begins
/// after the name `after`: empty at first, then [`ClusterStatus::next`] of the page before. A cluster with a key lists its
/// rooms only if `tls` has it, too. Blocks for a few seconds at most.
pub fn fetch_status(
    address: &str,
    after: &str,
    tls: Option<&ClientTls>,
) -> Result<ClusterStatus, QueryError> {
    let asked = StatusRequest { after: Some(after.into()) };
    let question = Message::of(Kind::Status, "").with_id("status").with_content(&asked);
    ask(address, &question, tls)
}

/// [`fetch_status`] with the room `room_id` only.
pub fn fetch_status_of_room(
    address: &str,
    room_id: &str,
    tls: Option<&ClientTls>,
) -> Result<ClusterStatus, QueryError> {
    let question = Message::of(Kind::Status, "").with_id("status").in_room(room_id);
    ask(address, &question, tls)
}

/// Asks the server at `address` for the accounts `after` a name, with their webhooks.
pub(crate) fn list_accounts(
    address: &str,
    after: Option<Name>,
    tls: Option<&ClientTls>,
) -> Result<Listed, QueryError> {
    let question = Message::of(Kind::Account, "").with_id("account");
    ask(address, &question.with_content(&AccountContent::List { after }), tls)
}

/// Asks the server at `address` to set the display name of an account, as an operator. Doing so twice does no harm.
pub(crate) fn set_display_name(
    address: &str,
    naming: &Naming,
    tls: Option<&ClientTls>,
) -> Result<(), QueryError> {
    let request = Message::of(Kind::Person, "").with_id("person").with_content(naming);
    connected(address, tls, |conn| {
        conn.send(&request);
        wait_for(conn, Kind::Ack).map(drop)
    })
}

/// The tries of one command of an operator, at one server or several. Its change is made at most once.
#[derive(Debug, Default)]
pub struct Operator {
    /// The only cluster that may be changed, if the operator has named one.
    cluster: Option<ClusterName>,
    /// The position of the first try that may have made the change. All later tries keep it, so they are refused if it did.
    unanswered: Option<Position>,
}

impl Operator {
    /// An operator who changes only the cluster with this name, or any for `None`.
    pub fn of(cluster: Option<ClusterName>) -> Self {
        Self { cluster, ..Self::default() }
    }

    /// Whether a change was sent, and it is not known whether it was made.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.unanswered.is_some()
    }

    /// Asks the server at `address` for the members of the cluster, or to add or remove one. It answers with the resulting
    /// members. Where the cluster has a key, `tls` must have it for a change. Blocks for a few seconds at most.
    pub fn members(
        &mut self,
        address: &str,
        request: &MemberContent,
        tls: Option<&ClientTls>,
    ) -> Result<MemberList, QueryError> {
        let question = Message::of(Kind::Member, "").with_id("member").with_content(request);
        let answer = match request {
            MemberContent::List => ask(address, &question, tls),
            _ => self.change(address, question, tls),
        };
        match answer? {
            MemberContent::Listed(list) => Ok(list),
            _ => Err(io::Error::other("it sent an unexpected answer").into()),
        }
    }

    /// Asks the server at `address` to list or change accounts. If the cluster has a key, `tls` must have it, too; otherwise the
    /// server must be on this machine. Blocks for a few seconds at most.
    pub fn accounts(
        &mut self,
        address: &str,
        request: &AccountContent,
        tls: Option<&ClientTls>,
    ) -> Result<AccountContent, QueryError> {
        let question = Message::of(Kind::Account, "").with_id("account").with_content(request);
        match request {
            AccountContent::List { .. } => ask(address, &question, tls),
            _ => self.change(address, question, tls),
        }
    }

    /// [`accounts`](Self::accounts) for a second factor.
    pub(crate) fn change_login(
        &mut self,
        address: &str,
        request: &crate::domain::content::login::LoginRequest,
        tls: Option<&ClientTls>,
    ) -> Result<AccountContent, QueryError> {
        self.change(
            address,
            Message::of(Kind::Login, "").with_id("login").with_content(request),
            tls,
        )
    }

    /// [`accounts`](Self::accounts) for a new webhook.
    pub(crate) fn add_webhook(
        &mut self,
        address: &str,
        webhook: &NewWebhook,
        tls: Option<&ClientTls>,
    ) -> Result<AccountContent, QueryError> {
        let question = Message::of(Kind::Account, "").with_id("account");
        self.change(address, question.with_content(webhook), tls)
    }

    /// [`accounts`](Self::accounts) for a guest that is to be restricted.
    pub(crate) fn restrict(
        &mut self,
        address: &str,
        request: &AccountContent,
        tls: Option<&ClientTls>,
    ) -> Result<AccountContent, QueryError> {
        let question = Message::of(Kind::Account, "").with_id("account");
        self.change(address, question.with_content(&restricted(request)), tls)
    }

    /// [`ask`] for a change. It is tried again while other changes come first.
    fn change<T: DeserializeOwned>(
        &mut self,
        address: &str,
        mut question: Message,
        tls: Option<&ClientTls>,
    ) -> Result<T, QueryError> {
        let mut tries = 0;
        loop {
            tries += 1;
            let answer = connected(address, tls, |conn| self.try_change(conn, &mut question));
            let is_outdated =
                answer.as_ref().is_err_and(|error| error.cause() == Some(Cause::Outdated));
            if is_outdated && self.is_in_doubt() {
                let reason = "the first attempt got no answer, and the accounts or members have changed since then";
                return Err(refused("CHANGE_REFUSED", reason));
            }
            if !is_outdated || tries >= OUTDATED_MAX {
                return answer;
            }
        }
    }

    /// Sends a change with a position in the log, so that it does nothing if it arrives after a later change. The status comes over the
    /// same connection, because a stranger could relay another one to another cluster.
    fn try_change<T: DeserializeOwned>(
        &mut self,
        conn: &TCPConnection,
        question: &mut Message,
    ) -> Result<T, QueryError> {
        let status: ClusterStatus =
            exchange(conn, &Message::of(Kind::Status, "").with_id("status"))?;
        if let Some(wanted) = self.cluster.as_ref().filter(|wanted| **wanted != status.cluster) {
            let reason =
                format!("this server is in the cluster {}, not in {wanted}", status.cluster);
            return Err(refused("WRONG_CLUSTER", &reason));
        }
        let known = status.storage.map(|known| Position::Sequence(known.applied));
        question.position = self.unanswered.clone().or(known);
        let answer = exchange(conn, question);
        let may_be_made = match &answer {
            Ok(_) => false,
            Err(QueryError::Io(_)) => true,
            Err(QueryError::Refused(it)) if it.code == "CHANGE_REFUSED" => {
                it.cause() == Cause::Unanswered
            }
            Err(QueryError::Refused(it)) => it.retryable && it.cause() != Cause::Outdated,
        };
        if may_be_made {
            self.unanswered.clone_from(&question.position);
        }
        answer
    }
}

/// `request` with the flag that restricts its guest.
pub(super) fn restricted(request: &AccountContent) -> serde_json::Value {
    let mut content = serde_json::json!(request);
    content["restricted"] = true.into();
    content
}

/// Sends `question` on a new connection and waits for an answer of the same type.
pub(crate) fn ask<T: DeserializeOwned>(
    address: &str,
    question: &Message,
    tls: Option<&ClientTls>,
) -> Result<T, QueryError> {
    connected(address, tls, |conn| exchange(conn, question))
}

/// Calls `talk` with a new connection to `address`, and closes it.
pub(crate) fn connected<T>(
    address: &str,
    tls: Option<&ClientTls>,
    talk: impl FnOnce(&TCPConnection) -> Result<T, QueryError>,
) -> Result<T, QueryError> {
    let threads = Threads::new("ask");
    let mut settings = ConnectionSettings::new("ask");
    settings.tls.dials = tls.cloned();
    let manager = ConnectionManager::new(settings, threads.clone());
    let conn = manager.connect_to_address(address)?;
    conn.set_read_timeout(Some(ANSWER_TIMEOUT))?;
    let answer = talk(&conn);
    conn.close();
    manager.forget(conn.id());
    threads.stop();
    answer
}

/// Sends `question` and waits for an answer of the same type.
fn exchange<T: DeserializeOwned>(
    conn: &TCPConnection,
    question: &Message,
) -> Result<T, QueryError> {
    if !is_safe(conn) && question.kind() == Kind::Account {
        // The request may have the hash of a password, and anybody may answer at this address.
        let reason = "accounts on another machine need the cluster's key: give --key-file";
        return Err(refused("NOT_ALLOWED", reason));
    }
    conn.send(question);
    Ok(wait_for(conn, question.kind())?.content.parse().map_err(io::Error::other)?)
}

/// Whether nobody else can read `conn`, or answer on it.
pub(crate) fn is_safe(conn: &TCPConnection) -> bool {
    conn.is_encrypted() || is_local(conn.peer().ip())
}

/// A refusal that no other try changes.
pub(crate) fn refused(code: &str, reason: &str) -> QueryError {
    QueryError::Refused(ErrorReply::new(code, reason, false))
}

/// The next message of the type `wanted`, or the server's refusal as an error.
pub(crate) fn wait_for(conn: &TCPConnection, wanted: Kind) -> Result<Message, QueryError> {
    loop {
        match conn.receive() {
            Ok(Some(msg)) if msg.kind() == wanted => return Ok(msg),
            Ok(Some(msg)) if msg.kind() == Kind::Error => {
                return Err(QueryError::Refused(msg.content.parse().map_err(io::Error::other)?));
            }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::{RefusedRequest, RequestError};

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
            assert_eq!(asked.kind(), Kind::Status);
            let status = r#"{"message_id":"status","type":"STATUS","content":{"node":"n1",
                "state":"LEADER","leader":"n1","term":4,"design":"ring","cluster":"c",
                "servers":[],"ring":["n1"],"rooms":[]}}"#;
            socket.write_all(status.replace('\n', "").as_bytes()).unwrap();
            socket.write_all(b"\n").unwrap();
        };
        threads.spawn("server", serve).unwrap();
        let status = fetch_status(&address, "", None).unwrap();
        assert_eq!((status.node.as_str(), status.term), ("n1", 4));
        assert!(threads.join(Duration::from_secs(10)));
    }

    /// Lets `operator` remove an account at a server that has applied `applied` entries, and that answers the change with `error` or
    /// not at all. Returns the position of the change if one arrived, and the operator's error.
    fn try_at(
        operator: &mut Operator,
        applied: u64,
        error: Option<RefusedRequest>,
    ) -> (Option<Position>, String) {
        use std::io::{Read, Write};
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let (threads, (tell, told)) = (Threads::new("fake"), crossbeam_channel::bounded(1));
        let serve = move || {
            let (socket, _) = listener.accept().unwrap();
            let read = || {
                let mut prefix = [0; 4];
                (&socket).read_exact(&mut prefix).ok()?;
                let mut body = vec![0; u32::from_be_bytes(prefix) as usize];
                (&socket).read_exact(&mut body).ok()?;
                Message::decode(&body).ok()
            };
            read();
            let status = format!(
                r#"{{"type":"STATUS","content":{{"node":"n1","state":"LEADER","term":4,"design":"raft","cluster":"staging","servers":[],"ring":[],"rooms":[],"storage":{{"applied":{applied},"digest":""}}}}}}"#
            );
            writeln!(&socket, "{status}").unwrap();
            tell.send(read().and_then(|change| change.position)).unwrap();
            if let Some(error) = error {
                let answer = error.in_words(error.error.code(), error.to_string(), "n1");
                writeln!(&socket, "{}", answer.serialize()).unwrap();
            }
        };
        threads.spawn("server", serve).unwrap();
        let change = AccountContent::Remove { name: "bob".parse().unwrap() };
        let error = operator.accounts(&address, &change, None).unwrap_err();
        assert!(threads.join(Duration::from_secs(10)));
        (told.recv().unwrap(), error.to_string())
    }

    #[test]
    fn a_change_without_an_answer_keeps_its_position() {
        let mut operator = Operator::default();
        assert_eq!(try_at(&mut operator, 7, None).0, Some(Position::Sequence(7)));
        let outdated =
            RequestError::NotReady { message_id: String::new(), reason: "any words".into() };
        let (position, error) = try_at(&mut operator, 9, Some(outdated.because(Cause::Outdated)));
        assert_eq!(position, Some(Position::Sequence(7)));
        assert!(error.contains("no answer") && operator.is_in_doubt(), "{error}");
    }

    #[test]
    fn a_change_is_not_sent_to_another_cluster() {
        let (position, error) = try_at(&mut Operator::of("prod".parse().ok()), 7, None);
        assert!(position.is_none() && error.contains("staging"), "{error}");
    }

    #[test]
    fn a_port_where_nobody_listens_is_an_error() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        drop(listener);
        assert!(fetch_status(&address, "", None).is_err());
    }
}
