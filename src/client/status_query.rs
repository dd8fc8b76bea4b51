//! Requests to a server without joining it: the status of the cluster, its members, and its accounts.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::keeper::is_local;
use crate::domain::ClusterName;
use crate::domain::ids::Name;
use crate::error::StartError;
use crate::network::tcp_connection::ReceiveError;
use crate::network::tls::ClientTls;
use crate::network::{ConnectionManager, ConnectionSettings, TCPConnection};
use crate::protocol::content::login::{LoginAnswer, LoginRequest};
use crate::protocol::content::webhook::Listed;
use crate::protocol::content::{
    AccountContent, ClusterStatus, MemberContent, MemberList, Naming, Position, StatusRequest,
};
use crate::protocol::entry::accounts::AccountEntry;
use crate::protocol::{Cause, Code, Event, FromEvent, Message, Refusal, Request};
use crate::system::threads::Threads;

/// How often a change is tried while other changes come first.
const OUTDATED_MAX: usize = 50;
/// How long a server may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// A name that no room can have, so the status of this room is short.
pub(crate) const NO_ROOM: &str = "\n";

/// Why a request was not answered.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// No server replied, or the reply was invalid.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The server refused the request.
    #[error("{}", .0.reason)]
    Refused(Refusal),
}

impl QueryError {
    /// The cause, if a server has refused the request.
    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::Io(_) => None,
            Self::Refused(refusal) => Some(refusal.cause),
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
    let question = Request::Status(asked).with_id("status");
    ask(address, &question, tls)
}

/// [`fetch_status`] with the room `room_id` only.
pub fn fetch_status_of_room(
    address: &str,
    room_id: &str,
    tls: Option<&ClientTls>,
) -> Result<ClusterStatus, QueryError> {
    let question = status_request().in_room(room_id);
    ask(address, &question, tls)
}

/// Asks the server at `address` to set the display name of an account, as an operator. Doing so twice does no harm.
pub(crate) fn set_display_name(
    address: &str,
    naming: &Naming,
    tls: Option<&ClientTls>,
) -> Result<(), QueryError> {
    ask(address, &Request::Person(naming.clone()).with_id("person"), tls)
}

/// The requests of one command of an operator, at one server or several. They share a connection, and each change is made at most once.
#[derive(Debug, Default)]
pub struct Operator {
    /// The only cluster that may be changed, if the operator has named one.
    cluster: Option<ClusterName>,
    /// The position of the first try that may have made the change. All later tries keep it, so they are refused if it did.
    unanswered: Option<Position>,
    /// The connection of the last request, if that was answered.
    kept: Option<Line>,
    /// The number of requests. Each has its own id: a server may append an entry twice, and would take the copy for that of the next request.
    requests: u64,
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
        let question = Request::Member(request.clone()).with_id("member");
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
        let AccountContent::List { after } = request else {
            return self.change_account(address, request.clone().into(), tls);
        };
        let Listed { accounts, next, .. } = self.list_accounts(address, after.clone(), tls)?;
        Ok(AccountContent::Listed { accounts, next })
    }

    /// Asks the server at `address` for the accounts `after` a name, with their webhooks.
    pub(crate) fn list_accounts(
        &mut self,
        address: &str,
        after: Option<Name>,
        tls: Option<&ClientTls>,
    ) -> Result<Listed, QueryError> {
        self.ask(address, account_request(AccountContent::List { after }.into()), tls)
    }

    /// Sends `question`, and waits for its answer.
    pub(crate) fn ask<T: FromEvent>(
        &mut self,
        address: &str,
        question: Message<Request>,
        tls: Option<&ClientTls>,
    ) -> Result<T, QueryError> {
        let (line, question) = (self.take_line(address, tls)?, self.numbered(question));
        exchange(&line.conn, &question).inspect(|_| self.kept = Some(line))
    }

    fn numbered(&mut self, question: Message<Request>) -> Message<Request> {
        self.requests += 1;
        question.with_id(format!("operator-{}", self.requests))
    }

    fn take_line(&mut self, address: &str, tls: Option<&ClientTls>) -> io::Result<Line> {
        let kept = self.kept.take().filter(|line| line.address == address);
        kept.map_or_else(|| Line::open(address, tls), Ok)
    }

    /// [`accounts`](Self::accounts) for a second factor.
    pub(crate) fn change_login(
        &mut self,
        address: &str,
        request: &LoginRequest,
        tls: Option<&ClientTls>,
    ) -> Result<LoginAnswer, QueryError> {
        self.change(address, Request::Login(request.clone()).into(), tls)
    }

    /// [`accounts`](Self::accounts) for a change, which may add a webhook or restrict a guest.
    pub(crate) fn change_account(
        &mut self,
        address: &str,
        entry: AccountEntry,
        tls: Option<&ClientTls>,
    ) -> Result<AccountContent, QueryError> {
        self.change(address, account_request(entry), tls)
    }

    /// [`ask`] for a change. It is tried again while other changes come first.
    fn change<T: FromEvent>(
        &mut self,
        address: &str,
        question: Message<Request>,
        tls: Option<&ClientTls>,
    ) -> Result<T, QueryError> {
        let (mut question, mut tries) = (self.numbered(question), 0);
        loop {
            tries += 1;
            let line = self.take_line(address, tls)?;
            let answer = self.try_change(&line.conn, &mut question);
            if answer.is_ok() {
                (self.kept, self.unanswered) = (Some(line), None);
            }
            let is_outdated =
                answer.as_ref().is_err_and(|error| error.cause() == Some(Cause::Outdated));
            if is_outdated && self.is_in_doubt() {
                let reason = "the first attempt got no answer, and the accounts or members have changed since then";
                return Err(refused(Code::ChangeRefused, reason));
            }
            if !is_outdated || tries >= OUTDATED_MAX {
                return answer;
            }
        }
    }

    /// Sends a change with a position in the log, so that it does nothing if it arrives after a later change. The status comes over the
    /// same connection, because a stranger could relay another one to another cluster.
    fn try_change<T: FromEvent>(
        &mut self,
        conn: &TCPConnection,
        question: &mut Message<Request>,
    ) -> Result<T, QueryError> {
        let status: ClusterStatus = exchange(conn, &status_request().in_room(NO_ROOM))?;
        if let Some(wanted) = self.cluster.as_ref().filter(|wanted| **wanted != status.cluster) {
            let reason =
                format!("this server is in the cluster {}, not in {wanted}", status.cluster);
            return Err(refused(Code::WrongCluster, &reason));
        }
        let known = status.storage.map(|known| Position::Sequence(known.applied));
        question.position = self.unanswered.clone().or(known);
        let answer = exchange(conn, question);
        let may_be_made = match &answer {
            Ok(_) => false,
            Err(QueryError::Io(_)) => true,
            Err(QueryError::Refused(refusal)) if refusal.code == Code::ChangeRefused => {
                refusal.cause == Cause::Unanswered
            }
            Err(QueryError::Refused(refusal)) => {
                refusal.retryable && refusal.cause != Cause::Outdated
            }
        };
        if may_be_made {
            self.unanswered.clone_from(&question.position);
        }
        answer
    }
}

/// `change` with the flag that restricts its guest.
pub(crate) fn restricted(change: AccountContent) -> AccountEntry {
    AccountEntry { restricted: true, ..change.into() }
}

fn account_request(entry: AccountEntry) -> Message<Request> {
    Request::Account(entry.into()).into()
}

/// Asks for the status of the cluster.
pub(crate) fn status_request() -> Message<Request> {
    Request::Status(StatusRequest::default()).with_id("status")
}

/// Sends `question` on a new connection and waits for its answer.
pub(crate) fn ask<T: FromEvent>(
    address: &str,
    question: &Message<Request>,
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
    talk(&Line::open(address, tls)?.conn)
}

/// A connection to one server, which is closed when it is dropped.
#[derive(Debug)]
struct Line {
    address: String,
    threads: Threads,
    manager: ConnectionManager,
    conn: Arc<TCPConnection>,
}

impl Line {
    fn open(address: &str, tls: Option<&ClientTls>) -> io::Result<Self> {
        let (threads, mut settings) = (Threads::new("ask"), ConnectionSettings::new("ask"));
        settings.tls.dials = tls.cloned();
        let manager = ConnectionManager::new(settings, threads.clone());
        let conn = manager.connect_to_address(address)?;
        conn.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        Ok(Self { address: address.into(), threads, manager, conn })
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        self.conn.close();
        self.manager.forget(self.conn.id());
        self.threads.stop();
    }
}

/// Sends `question` and waits for its answer. The server's refusal is an error.
pub(crate) fn exchange<T: FromEvent>(
    conn: &TCPConnection,
    question: &Message<Request>,
) -> Result<T, QueryError> {
    if !is_safe(conn) && matches!(question.content, Request::Account(_)) {
        // The request may have the hash of a password, and anybody may answer at this address.
        let reason = "accounts on another machine need the cluster's key: give --key-file";
        return Err(refused(Code::NotAllowed, reason));
    }
    conn.send(question);
    loop {
        let envelope = match conn.receive() {
            Ok(Some(envelope)) => envelope,
            Ok(None) => {
                return Err(io::Error::other("it closed the connection without an answer").into());
            }
            Err(ReceiveError::Io(error)) => return Err(error.into()),
            Err(ReceiveError::Request(error)) => return Err(io::Error::other(error).into()),
        };
        let event =
            Event::decode(envelope, Some(&question.content)).map_err(io::Error::other)?.content;
        if let Event::Error(refusal) = event {
            return Err(QueryError::Refused(refusal));
        }
        // A server that waits for something sends heartbeats.
        if let Some(answer) = T::from_event(event) {
            return Ok(answer);
        }
    }
}

/// Whether nobody else can read `conn`, or answer on it.
pub(crate) fn is_safe(conn: &TCPConnection) -> bool {
    conn.is_encrypted() || is_local(conn.peer().ip())
}

/// A refusal that no other try changes.
pub(crate) fn refused(code: Code, reason: &str) -> QueryError {
    QueryError::Refused(Refusal::new(code, reason).retryable_if(false))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Envelope;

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
            let asked = Envelope::decode(&body).unwrap();
            assert_eq!(asked.type_name(), "STATUS");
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
        error: Option<Refusal>,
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
                Envelope::decode(&body).ok()
            };
            read();
            let status = format!(
                r#"{{"type":"STATUS","content":{{"node":"n1","state":"LEADER","term":4,"design":"raft","cluster":"staging","servers":[],"ring":[],"rooms":[],"storage":{{"applied":{applied},"digest":""}}}}}}"#
            );
            writeln!(&socket, "{status}").unwrap();
            tell.send(read().and_then(|change| change.position)).unwrap();
            if let Some(error) = error {
                let answer = error.to_message("n1", "");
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
        let outdated = Refusal::not_ready("any words");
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
