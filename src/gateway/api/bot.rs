//! The session behind a request: it logs in when it must, sends a message, and waits for the answer.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::inbox::{Details, Inbox};
use super::seats::{Seat, Seats};
use super::{ApiError, Facts, Server};
use crate::domain::content::login::SignOn;
use crate::domain::content::sites::Waiting;
use crate::domain::content::{Position, Welcome};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{ErrorReply, Index, Kind, Message, Secret, Token, TokenId};
use crate::network::{Batch, TCPConnection};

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
pub(super) fn content_of<T: DeserializeOwned>(answer: &Message) -> Result<T, ApiError> {
    let unreadable = |error| ApiError::new("NOT_READY", format!("an unexpected answer: {error}"));
    answer.content.parse().map_err(unreadable)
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
        let name = if let Some(name) = known.or_else(|| self.server.owner_of(token.id())) {
            name
        } else {
            match &jwt {
                Some(jwt) => self.sign_on(jwt)?,
                None => self.await_accounts(&token)?,
            }
            self.server.owner_of(token.id()).ok_or_else(ApiError::invalid_token)?
        };
        self.owner = Some((token.id(), name.clone()));
        let salt = jwt.and_then(|_| self.server.salt_of(&name));
        Ok(Bot { client: self, token, salt, name, is_seated: false, details: Details::new() })
    }

    /// Waits until this server knows all tokens, for one that it does not know. It refuses a login only after it has caught up.
    pub(super) fn await_accounts(&mut self, token: &Token) -> Result<(), ApiError> {
        self.conn.translate_into_lines(Arc::clone(&self.inbox) as _);
        let outcome = self.log_in(NOBODY, &json!({ "password": token.reveal() }));
        self.log_out();
        match outcome {
            Err(error) if error.code() != "INVALID_TOKEN" => Err(error),
            _ => Ok(()),
        }
    }

    /// Ends its session, and begins the one of a CLIENT_JOIN with this `content`. Returns the index that the server has applied.
    pub(super) fn log_in(&mut self, name: &str, content: &Value) -> Result<Index, ApiError> {
        let deadline = Instant::now() + WAIT_MAX;
        loop {
            self.reopen();
            let join = Message::of(Kind::ClientJoin, name).with_id(new_id());
            let error = match self.exchange(&join.with_content(content)) {
                Ok(welcome) => match content_of::<Welcome>(&welcome)?.position {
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

    /// Passes `msg` to the server, in the way of a frame that was received.
    pub(super) fn send(&mut self, msg: &Message) -> Result<(), ApiError> {
        let (frame, most) = (msg.to_frame(), self.facts().frame_bytes_max);
        if frame.len() > most {
            let reason = format!("as JSON, a message has at most {most} bytes (--frame-bytes-max)");
            return Err(ApiError::new("TOO_LARGE", reason));
        }
        let mut batch = Batch::default();
        batch.decode(&frame);
        self.server.pass_on(&batch);
        Ok(())
    }

    /// Sends `msg`, and waits for its answer.
    pub(super) fn exchange(&mut self, msg: &Message) -> Result<Message, ApiError> {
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
    pub(super) fn take_answer(&self) -> Result<Message, ApiError> {
        let answer = self.inbox.0.lock().answer.take();
        match answer {
            Some(answer) if answer.kind() == Kind::Error => {
                Err(content_of::<ErrorReply>(&answer)?.into())
            }
            Some(answer) if answer.kind() == Kind::Site => {
                // With a key, a repeat is safe, and gets the id in the end.
                let code = if KeyedId::parse(&answer.message_id).is_some() {
                    "NOT_READY"
                } else {
                    "WAITING"
                };
                Err(ApiError::new(code, content_of::<Waiting>(&answer)?.reason()))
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

    /// What each of its logins has, with the fields in `more`.
    pub(super) fn login(&self, mut more: Value) -> Value {
        (more["password"], more["visits"]) = (self.token.reveal().into(), true.into());
        more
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
        let content =
            self.login(json!({ "secret": secret, "accepts": ["UPDATE", "SITE"], "context": true }));
        self.client.log_in(&self.name, &content)
    }

    /// Sends `request`, with a new id unless it has one, and returns its answer.
    pub(super) fn ask(&mut self, mut request: Message) -> Result<Message, ApiError> {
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

    /// Waits until this server has applied all that is committed now.
    pub(super) fn catch_up(&mut self) -> Result<(), ApiError> {
        let beat = Message::of(Kind::Heartbeat, "").with_id(new_id());
        self.ask_in_session(&beat.with_content(&json!({ "latest": true }))).map(drop)
    }

    /// The session and the id stay the same in all attempts, so a change is applied once.
    fn ask_in_session(&mut self, request: &Message) -> Result<Message, ApiError> {
        self.sit_down()?;
        let mut attempts = 1..ATTEMPTS;
        loop {
            let login = if self.client.is_open() { Ok(0) } else { self.log_in() };
            let answer = login.and_then(|_| self.client.exchange(request));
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
