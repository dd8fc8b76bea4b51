//! A client as the protocol describes it: it fails over within its site, resumes its rooms, and repeats what was not answered.

use std::collections::BTreeMap;

use roundtable::domain::Secret;
use serde_json::{Value, json};

use super::chat::{Name, Site};
use super::driver::{Checked, Conn, Driver, Ms};
use super::screen::Screen;
use super::upgrade::NEEDS_UPGRADE;

/// After this silence a client that waits asks for a sign of life. After three times as long it moves to another server.
const SILENCE: Ms = 2000;
/// The pause between two attempts to connect.
const REDIAL: Ms = 100;
/// These have the id of a request, but do not answer it.
const NOTICES: [&str; 6] = ["CHAT", "UPDATE", "DELETE", "KICK", "MODE", "READ"];
/// The causes of an ERROR that blame a site.
const CAUSES_OF_SITES: [&str; 3] = ["site_unavailable", "site_still_heard", "sites"];

pub(super) fn frame(kind: &str, room: &str, content: Value) -> Value {
    json!({"type": kind, "room_id": room, "content": content})
}

/// A string of JSON, or the empty one.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The elements of an array of JSON, or none.
pub(super) fn each(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(super) fn token_of(name: &str) -> String {
    format!("rt-{:032x}", name.bytes().fold(0_u128, |bits, it| bits << 8 | u128::from(it)))
}

#[derive(Debug, Default)]
pub(super) struct Answer {
    pub(super) frame: Value,
    /// The UPDATE frames that came with it.
    pub(super) details: Vec<Value>,
    /// Whether the request was sent more than once.
    pub(super) is_repeat: bool,
}

impl Answer {
    pub(super) fn error(&self) -> Option<String> {
        let content = &self.frame["content"];
        (self.frame["type"] == "ERROR")
            .then(|| format!("{}: {}", text(&content["code"]), text(&content["reason"])))
    }

    /// Whether it refuses because an upgrade is not finished, or cannot be.
    pub(super) fn needs_upgrade(&self) -> bool {
        self.frame["type"] == "ERROR" && self.frame["content"]["cause"] == NEEDS_UPGRADE
    }

    /// Whether it refuses only because another site is needed.
    pub(super) fn blames_a_site(&self) -> bool {
        self.frame["type"] == "ERROR"
            && CAUSES_OF_SITES.contains(&text(&self.frame["content"]["cause"]))
    }
}

#[derive(Debug)]
struct Request {
    frame: Value,
    /// The numbers of the connections that have carried it.
    sent_on: Vec<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Session {
    /// Empty for an operator, who does not log in.
    name: Name,
    site: Site,
    /// What its secret is made of.
    label: String,
    /// The fields of CLIENT_JOIN that prove the name.
    pub(super) login: Value,
    conn: Option<Conn>,
    connections: usize,
    is_welcome: bool,
    /// Its login was refused, so it connects only for a request.
    is_locked_out: bool,
    heard_at: Ms,
    asked_at: Ms,
    requests: Vec<Request>,
    details: Vec<Value>,
    pub(super) answers: BTreeMap<String, Answer>,
    pub(super) screen: Screen,
}

impl Session {
    /// No other session has the same `number`.
    pub(super) fn new(name: &str, site: Site, number: usize) -> Self {
        let (label, screen) = (format!("{name} {number} "), Screen::new(name));
        let login = json!({"password": token_of(name)});
        Self {
            name: name.into(),
            site,
            login,
            label,
            screen,
            connections: number,
            ..Self::default()
        }
    }

    pub(super) fn site(&self) -> Site {
        self.site
    }

    pub(super) fn request(&mut self, id: &str, mut frame: Value) {
        frame["message_id"] = id.into();
        self.requests.push(Request { frame, sent_on: Vec::new() });
    }

    pub(super) fn hang_up(&mut self, driver: &mut dyn Driver) {
        self.conn.take().into_iter().for_each(|conn| driver.close(conn));
    }

    /// Reads what has arrived, and sends what is due.
    pub(super) fn tick(&mut self, driver: &mut dyn Driver) -> Checked {
        let now = driver.now();
        let Some(conn) = self.conn else {
            if now >= self.heard_at + REDIAL && !(self.is_locked_out && self.requests.is_empty()) {
                self.connect(driver);
            }
            return Ok(());
        };
        let frames = driver.receive(conn);
        let mut is_usable = frames.is_some();
        for frame in frames.into_iter().flatten() {
            self.heard_at = now;
            is_usable = is_usable && self.hear(frame, conn, driver)?;
        }
        if self.is_welcome && self.requests.iter().all(|it| it.sent_on.is_empty()) {
            self.heard_at = now;
        }
        if !is_usable || now > self.heard_at + 3 * SILENCE {
            self.hang_up(driver);
        } else if self.is_welcome {
            self.send_requests(conn, driver);
        }
        Ok(())
    }

    fn send_requests(&mut self, conn: Conn, driver: &mut dyn Driver) {
        self.screen.take_subscriptions().iter().for_each(|it| driver.send(conn, it));
        for request in self.requests.iter_mut().filter(|it| !it.sent_on.contains(&self.connections))
        {
            request.sent_on.push(self.connections);
            log::debug!("{} {} > {}", driver.now(), self.name, request.frame);
            driver.send(conn, &request.frame);
        }
        if driver.now() > self.heard_at.max(self.asked_at) + SILENCE && !self.name.is_empty() {
            self.asked_at = driver.now();
            driver.send(conn, &json!({"type": "HEARTBEAT", "message_id": "beat"}));
        }
    }

    fn connect(&mut self, driver: &mut dyn Driver) {
        let is_operator = self.name.is_empty();
        self.connections += 1;
        (self.is_welcome, self.heard_at) = (is_operator, driver.now());
        self.conn = driver.connect(self.site, self.connections, is_operator);
        let Some(conn) = self.conn.filter(|_| !is_operator) else { return };
        let content = json!({
            "password": self.login["password"], "new_password": self.login["new_password"],
            "secret": Secret::named(&self.label), "connection": self.connections,
            "after": self.screen.position(""), "accepts": ["UPDATE", "PRESENCE"], "visits": true,
        });
        driver.send(conn, &json!({"type": "CLIENT_JOIN", "message_id": "hello", "sender_id": self.name, "content": content}));
    }

    /// Returns whether the connection is of further use.
    fn hear(&mut self, frame: Value, conn: Conn, driver: &mut dyn Driver) -> Checked<bool> {
        log::debug!("{} {} < {frame}", driver.now(), self.name);
        self.screen.show(&frame)?;
        let (id, content) = (text(&frame["message_id"]), &frame["content"]);
        match text(&frame["type"]) {
            "HEARTBEAT" if self.is_welcome => driver.send(conn, &json!({"type": "HEARTBEAT"})),
            "ERROR" if content["retryable"] == true || id.is_empty() => return Ok(false),
            "ERROR" if id == "hello" => {
                self.lock_out(&frame);
                return Ok(false);
            }
            "ACK" if id == "hello" => {
                (self.is_welcome, self.is_locked_out) = (true, false);
                self.screen.subscribe_again();
            }
            "UPDATE" => self.details.push(frame),
            kind if NOTICES.contains(&kind) => {}
            _ if let Some(at) =
                self.requests.iter().position(|it| it.frame["message_id"] == id) =>
            {
                let (request, id) = (self.requests.remove(at), id.to_string());
                self.screen.answered(&request.frame, &frame)?;
                let (details, is_repeat) =
                    (std::mem::take(&mut self.details), request.sent_on.len() > 1);
                self.answers.insert(id, Answer { frame, details, is_repeat });
            }
            _ => {}
        }
        Ok(true)
    }

    /// The refusal of the login answers all requests. The next login begins another session.
    fn lock_out(&mut self, error: &Value) {
        self.is_locked_out = true;
        self.label.push('+');
        for Request { frame, sent_on } in self.requests.drain(..) {
            let answer = Answer {
                frame: error.clone(),
                details: Vec::new(),
                is_repeat: !sent_on.is_empty(),
            };
            self.answers.insert(text(&frame["message_id"]).into(), answer);
        }
    }
}
