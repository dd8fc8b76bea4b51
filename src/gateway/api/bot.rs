//! The session behind a request: it logs in when it must, sends a message, and waits for the answer.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::json;
use sha2::{Digest, Sha256};

use super::inbox::{Details, Inbox};
use super::seats::{Seat, Seats};
use super::{ApiError, Facts, Server};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{Index, Secret, Token, TokenId};
use crate::network::{Batch, TCPConnection};
use crate::protocol::content::login::{SessionRequest, SignOn};
use crate::protocol::content::{ClientHeartbeat, ClientJoin, Position, Welcome, Wishes};
use crate::protocol::{Body, Event, FromEvent, Message, OptIn, Request};

/// How long a request waits for a seat, for its login, and for an answer. The server itself gives up after 5 s.
const WAIT_MAX: Duration = Duration::from_secs(20);
/// The pause before a login is tried again.
const LOGIN_PAUSE: Duration = Duration::from_millis(250);
/// How often a message is sent, if its session ends before the answer.
const ATTEMPTS: usize = 3;
/// The user name of a login whose account is not known.
const NOBODY: &str = "api";

/// What an HTTP connection keeps between its requests.
pub(crate) struct Client<'a> {
    pub(super) conn: &'a TCPConnection,
    pub(crate) server: &'a dyn Server,
    pub(super) seats: &'a Seats,
    pub(super) inbox: Arc<Inbox>,
    facts: Option<Facts>,
    /// The token of the last request, and its account.
    owner: Option<(TokenId, String)>,
    /// The seat of its last login.
    seat: Option<Seat>,
    /// The JWT of the present request.
    pub(super) jwt: Option<SignOn>,
    /// Whether the present request has asked something in a session, which the server has charged for that.
    pub(super) has_paid: bool,
}

/// A valid token during one request.
pub(super) struct Bot<'a, 'b> {
    pub(super) client: &'b mut Client<'a>,
    pub(super) token: Token,
    /// For a JWT, it takes the place of the token in keys: a repeated request may have the next JWT.
    salt: Option<TokenId>,
    /// The name of its account.
    pub(super) name: String,
    /// Whether the request has taken the client's seat.
    is_seated: bool,
    /// The details of the messages in the answers so far.
    pub(super) details: Details,
}

/// A message id that is never used again.
pub(super) fn new_id() -> String {
    hex::encode(fastrand::Rng::new().u64(..).to_be_bytes())
}

fn digest<const N: usize>(secret: &str, parts: &[&str]) -> [u8; N] {
    let hash = Sha256::digest(json!([secret, parts]).to_string());
    std::array::from_fn(|at| hash[at])
}

/// The content of `answer`.
pub(super) fn content_of<T: FromEvent>(answer: Message<Event>) -> Result<T, ApiError> {
    let type_name = answer.type_name();
    T::from_event(answer.content)
        .ok_or_else(|| ApiError::new("NOT_READY", format!("an unexpected answer: {type_name}")))
}

/// The size of the frame that any other client would send for `request`.
fn frame_bytes(request: &Message<Request>) -> usize {
    let fields = [
        ("message_id", &*request.message_id),
        ("type", request.type_name()),
        ("sender_id", &request.sender_id),
        ("room_id", &request.room_id),
    ];
    let present = fields.iter().filter(|(_, text)| !text.is_empty());
    let outer: usize =
        present.map(|(name, text)| name.len() + text.len() + r#""":"","#.len()).sum();
    outer + r#"{"content":}"#.len() + request.content.bytes()
}

/// The request whose answer comes when the server has applied all that is committed now.
pub(super) fn latest() -> Request {
    Request::Heartbeat(ClientHeartbeat { latest: true, screen: None })
}

impl<'a> Client<'a> {
    pub(crate) fn new(conn: &'a TCPConnection, server: &'a dyn Server, seats: &'a Seats) -> Self {
        Self {
            conn,
            server,
            seats,
            inbox: Arc::default(),
            facts: None,
            owner: None,
            seat: None,
            jwt: None,
            has_paid: false,
        }
    }

    pub(super) fn facts(&mut self) -> &Facts {
        self.facts.get_or_insert_with(|| self.server.facts())
    }

    /// The bot that has `token`. The server checks the token again with the login and with each change.
    pub(super) fn bot(&mut self, token: Token) -> Result<Bot<'a, '_>, ApiError> {
        self.conn.translate_into_lines(Arc::clone(&self.inbox) as _);
        let jwt = self.jwt.clone().filter(|it| it.token().as_ref() == Some(&token));
        // Later JWTs of the account may have displaced this one.
        let known = self.owner.take().filter(|(id, _)| *id == token.id() && jwt.is_none());
        let known = known.map(|(_, name)| name);
        let name = if let Some(name) =
            known.or_else(|| self.server.owner_of(token.id()).map(String::from))
        {
            name
        } else {
            match &jwt {
                Some(jwt) => self.sign_on(jwt)?,
                None => self.await_accounts(&token)?,
            }
            self.server.owner_of(token.id()).ok_or_else(ApiError::invalid_token)?.into()
        };
        self.owner = Some((token.id(), name.clone()));
        let salt = jwt.and_then(|_| self.server.salt_of(&name));
        Ok(Bot { client: self, token, salt, name, is_seated: false, details: Details::new() })
    }

    /// Waits until this server knows all tokens, for one that it does not know. It refuses a login only after it has caught up.
    pub(super) fn await_accounts(&mut self, token: &Token) -> Result<(), ApiError> {
        self.conn.translate_into_lines(Arc::clone(&self.inbox) as _);
        let join = ClientJoin { password: Some(token.reveal().into()), ..ClientJoin::default() };
        let outcome = self.log_in(NOBODY, SessionRequest { join, ..SessionRequest::default() });
        self.log_out();
        match outcome {
            Err(error) if error.code() != "INVALID_TOKEN" => Err(error),
            _ => Ok(()),
        }
    }

    /// Ends its session, and begins the one of a CLIENT_JOIN with this `content`. Returns the index that the server has applied.
    pub(super) fn log_in(
        &mut self,
        name: &str,
        content: SessionRequest,
    ) -> Result<Index, ApiError> {
        let join = Message::new(name, Request::ClientJoin(content.into()));
        let deadline = Instant::now() + WAIT_MAX;
        loop {
            self.reopen();
            let error = match self.exchange(join.clone().with_id(new_id())) {
                Ok(welcome) => match content_of::<Welcome>(welcome)?.position {
                    Some(Position::Sequence(applied)) => return Ok(applied),
                    _ => return Ok(0),
                },
                Err(error) => error,
            };
            self.log_out();
            let again_at = Instant::now() + LOGIN_PAUSE;
            if error.code() != "TOO_MANY_LOGINS" || again_at > deadline {
                return Err(error);
            }
            while Instant::now() < again_at && !self.conn.is_closing() {
                self.conn.wait_resumed_until(again_at);
            }
        }
    }

    /// Ends its session. The server then takes it for a new connection.
    pub(super) fn reopen(&self) {
        self.log_out();
        self.inbox.0.lock().is_open = true;
        self.server.open();
    }

    pub(super) fn is_open(&self) -> bool {
        self.inbox.0.lock().is_open
    }

    pub(super) fn log_out(&self) {
        if self.is_open() {
            self.server.close();
        }
    }

    /// Passes `request` to the server, if it would fit into a frame.
    fn send(&mut self, request: Message<Request>) -> Result<(), ApiError> {
        let most = self.facts().frame_bytes_max;
        if frame_bytes(&request) > most {
            let reason = format!("as JSON, a message has at most {most} bytes (--frame-bytes-max)");
            return Err(ApiError::new("TOO_LARGE", reason));
        }
        let mut batch = Batch::default();
        batch.push_request(request);
        self.server.pass_on(&batch);
        Ok(())
    }

    /// Sends `msg`, and waits for its answer.
    pub(super) fn exchange(&mut self, msg: Message<Request>) -> Result<Message<Event>, ApiError> {
        let mut mail = self.inbox.0.lock();
        if mail.is_open {
            // Otherwise it is the error that has ended the session.
            mail.answer = None;
        }
        (mail.awaited, mail.details) = (msg.message_id.clone(), Details::new());
        drop(mail);
        let sent = self.send(msg);
        let deadline = Instant::now() + WAIT_MAX;
        let waits = || self.is_open() && self.inbox.0.lock().answer.is_none();
        while sent.is_ok() && waits() && Instant::now() < deadline && !self.conn.is_closing() {
            self.conn.wait_resumed_until(deadline);
        }
        self.conn.end_turn();
        self.inbox.0.lock().awaited.clear();
        sent.and_then(|()| self.take_answer())
    }

    /// The answer that has come, or why none has.
    pub(super) fn take_answer(&self) -> Result<Message<Event>, ApiError> {
        let answer = self.inbox.0.lock().answer.take();
        match answer {
            Some(Message { content: Event::Error(refusal), .. }) => Err(refusal.into()),
            Some(Message { content: Event::Waiting(waiting), message_id, .. }) => {
                // With a key, a repeat is safe, and gets the id in the end.
                let code =
                    if KeyedId::parse(&message_id).is_some() { "NOT_READY" } else { "WAITING" };
                Err(ApiError::new(code, waiting.reason()))
            }
            Some(answer) => Ok(answer),
            None if self.is_open() => {
                Err(ApiError::new("NOT_READY", "the server has not answered"))
            }
            None => Err(ApiError::new("SESSION_ENDED", "the server has ended the session")),
        }
    }
}

impl Drop for Client<'_> {
    fn drop(&mut self) {
        self.log_out();
        if let Some(seat) = self.seat {
            self.seats.leave(seat, self.conn.id());
        }
    }
}

impl Bot<'_, '_> {
    /// A hash of `parts` that only the holders of the token can compute.
    pub(super) fn digest<const N: usize>(&self, parts: &[&str]) -> [u8; N] {
        digest(&self.salt.map_or_else(|| self.token.reveal(), |it| it.to_string()), parts)
    }

    /// Its login as a visitor, with further `wishes`. Without a `secret`, the session is a new one.
    pub(super) fn login(&self, secret: Option<Secret>, wishes: Wishes) -> SessionRequest {
        let join = ClientJoin {
            secret,
            password: Some(self.token.reveal().into()),
            ..ClientJoin::default()
        };
        SessionRequest {
            join,
            wishes: Wishes { visits: true, ..wishes },
            ..SessionRequest::default()
        }
    }

    /// Takes a seat for the rest of the request.
    pub(super) fn sit_down(&mut self) -> Result<Seat, ApiError> {
        let client = &mut *self.client;
        if let Some(seat) = client.seat.filter(|_| self.is_seated) {
            return Ok(seat);
        }
        let busy =
            || ApiError::new("TOO_MANY_REQUESTS", "too many requests with this token are pending");
        let seat = client.seats.take(self.token.id(), client.conn.id(), Instant::now() + WAIT_MAX);
        let seat = seat.ok_or_else(busy)?;
        self.is_seated = true;
        if let Some(former) = client.seat.replace(seat).filter(|former| *former != seat) {
            client.log_out();
            client.seats.leave(former, client.conn.id());
        }
        Ok(seat)
    }

    /// Lets other requests have its seat.
    pub(super) fn stand_up(&mut self) {
        if let Some(seat) = self.client.seat.filter(|_| std::mem::take(&mut self.is_seated)) {
            self.client.seats.rest(seat);
        }
    }

    /// Logs in to the session of its seat. Returns the index that the server has applied.
    pub(super) fn log_in(&mut self) -> Result<Index, ApiError> {
        let (number, node) = (self.sit_down()?.1.to_string(), self.client.facts().node.clone());
        let secret = Secret::new(digest(&self.token.reveal(), &["seat", &node, &number]));
        let accepts = vec![OptIn::Update, OptIn::Site];
        let login =
            self.login(Some(secret), Wishes { accepts, context: true, ..Wishes::default() });
        self.client.log_in(&self.name, login)
    }

    /// Sends `request`, with a new id unless it has one, and returns its answer.
    pub(super) fn ask(
        &mut self,
        request: impl Into<Message<Request>>,
    ) -> Result<Message<Event>, ApiError> {
        let mut request = request.into();
        if request.message_id.is_empty() {
            request.message_id = new_id();
        }
        match self.ask_in_session(&request) {
            // This server may not have applied yet what the client has just done at another one.
            Err(error) if error.code() == "NOT_FOUND" => {
                self.catch_up()?;
                self.ask_in_session(&request)
            }
            answer => answer,
        }
    }

    /// [`ask`](Self::ask) for a request whose answer has a content.
    pub(super) fn fetch<T: FromEvent>(
        &mut self,
        request: impl Into<Message<Request>>,
    ) -> Result<T, ApiError> {
        content_of(self.ask(request)?)
    }

    /// Waits until this server has applied all that is committed now.
    pub(super) fn catch_up(&mut self) -> Result<(), ApiError> {
        self.ask_in_session(&latest().with_id(new_id())).map(drop)
    }

    /// The session and the id stay the same in all attempts, so a change is applied once.
    fn ask_in_session(&mut self, request: &Message<Request>) -> Result<Message<Event>, ApiError> {
        self.sit_down()?;
        let mut attempts = 1..ATTEMPTS;
        loop {
            let login = if self.client.is_open() { Ok(0) } else { self.log_in() };
            self.client.has_paid |= login.is_ok();
            let answer = login.and_then(|_| self.client.exchange(request.clone()));
            self.details.append(&mut self.client.inbox.0.lock().details);
            let has_ended = |error: &ApiError| error.code() == "SESSION_ENDED";
            if !answer.as_ref().is_err_and(has_ended) || attempts.next().is_none() {
                return answer;
            }
        }
    }
}

impl Drop for Bot<'_, '_> {
    fn drop(&mut self) {
        self.stand_up();
    }
}
