//! The pages of a lesson: the teacher's, with buttons, and the vote of the class.
//!
//! Any website that a user visits can make the browser send requests to this machine. So the header Host must name this machine, and Origin
//! must be this site. The buttons also need the token. The port for the class has no buttons, and may have any name.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use qrcodegen::{QrCode, QrCodeEcc};
use serde_json::{Value, json};

use super::control::Lesson;
use roundtable::gateway::web::request::{Method, Request};
use roundtable::network::accept_loop;
use roundtable::system::threads::Threads;

/// The time limit of a read or a write.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The most connections to one port at the same time. Further ones are closed.
const CONNECTIONS_MAX: usize = 512;
/// The Content-Security-Policy: a page may run its own scripts, and connect to the servers.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    connect-src 'self' ws://127.0.0.1:*; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// A file of the live view, which every server also serves.
macro_rules! shared {
    ($name:literal) => {
        (concat!("cluster/", $name), include_str!(concat!("../../../web/cluster/", $name)))
    };
}

const FILES: &[(&str, &str)] = &[
    shared!("cluster.css"),
    shared!("colours.css"),
    shared!("diagram.js"),
    shared!("dom.js"),
    shared!("logs.js"),
    shared!("main.js"),
    shared!("map.js"),
    shared!("marks.js"),
    shared!("rooms.js"),
    shared!("situation.js"),
    shared!("story.js"),
    shared!("streams.js"),
    ("lesson.css", include_str!("page/lesson.css")),
    ("buttons.js", include_str!("page/buttons.js")),
    ("poll.js", include_str!("page/poll.js")),
    ("vote.js", include_str!("page/vote.js")),
    ("", include_str!("page/vote.html")),
];
/// The live view of the servers. The teacher's page adds buttons to it.
const LIVE: &str = include_str!("../../../web/cluster/index.html");
const BUTTONS: &str = "<link rel=\"stylesheet\" href=\"/lesson.css\">\n\
    <script type=\"module\" src=\"/buttons.js\"></script>\n</head>";

/// The pages on one port, and the lesson that they show and control.
#[derive(Debug)]
pub(super) struct Site {
    /// `None` on the port for the class.
    teacher: Option<Teacher>,
    lesson: Arc<Lesson>,
}

/// What only the teacher's port knows.
#[derive(Debug)]
pub(super) struct Teacher {
    pub(super) port: u16,
    pub(super) token: String,
    /// The address of the voting page.
    pub(super) class: String,
}

/// An answer: the status, the media type and the text.
type Answer = (u16, &'static str, String);

fn text(status: u16, text: &str) -> Answer {
    (status, "text/plain; charset=utf-8", text.into())
}

fn json(value: &Value) -> Answer {
    (200, "application/json", value.to_string())
}

impl Site {
    pub(super) fn new(teacher: Option<Teacher>, lesson: &Arc<Lesson>) -> Self {
        Self { teacher, lesson: Arc::clone(lesson) }
    }

    /// Serves the connections of `listener`, each in a thread, until `threads` are stopped and the listener is woken.
    pub(super) fn open(self, listener: TcpListener, threads: &Threads) -> io::Result<()> {
        let (site, own) = (Arc::new(self), threads.clone());
        threads.spawn("accepts", move || {
            accept_loop(&listener, own.stopped(), |socket| {
                // Each connection's thread has a reference.
                if Arc::strong_count(&site) <= CONNECTIONS_MAX {
                    let site = Arc::clone(&site);
                    // After a failure the connection is closed, and the browser tries again.
                    let _ = own.spawn("page", move || drop(site.serve(&socket)));
                }
            });
        })
    }

    /// Answers the only request of a connection.
    fn serve(&self, mut socket: &TcpStream) -> io::Result<()> {
        socket.set_read_timeout(Some(TIMEOUT))?;
        socket.set_write_timeout(Some(TIMEOUT))?;
        let (mut head, mut part) = (Vec::new(), [0; 4096]);
        let request = loop {
            // The loop ends at the latest when the head is too long.
            if let Some((request, _)) = Request::parse(&head) {
                break request;
            }
            match socket.read(&mut part)? {
                0 => return Err(ErrorKind::UnexpectedEof.into()),
                count => head.extend_from_slice(&part[..count]),
            }
        };
        let (status, media_type, body) = match request {
            Ok(request) => self.answer(&request),
            Err(_) => text(400, "This is no request of HTTP/1.1."),
        };
        let reason = if status == 200 { "OK" } else { "Refused" };
        write!(
            socket,
            "HTTP/1.1 {status} {reason}\r\nConnection: close\r\nContent-Type: {media_type}\r\n\
             Content-Length: {}\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n\
             Referrer-Policy: no-referrer\r\nContent-Security-Policy: {POLICY}\r\n\r\n{body}",
            body.len()
        )
    }

    fn answer(&self, request: &Request) -> Answer {
        if !self.is_own(request) {
            return text(403, "Open the page at the address that the terminal shows.");
        }
        let path = request.path.trim_start_matches('/');
        let words: Vec<&str> = path.split('/').collect();
        match (request.method, &words[..], &self.teacher) {
            (Method::Get, ["votes"], _) => json(&self.lesson.state()),
            (Method::Other, ["vote", id, ballot], _) if self.lesson.vote(id, ballot) => {
                text(200, "counted")
            }
            (Method::Other, ["vote", ..], _) => text(400, "not counted"),
            (Method::Get, ["cluster", "servers"], Some(_)) => json(&self.lesson.servers()),
            (method, [token, rest @ ..], Some(teacher)) if *token == teacher.token => {
                self.answer_teacher(teacher, method, rest)
            }
            (Method::Get, ..) => file(path),
            _ => text(404, "There is no such page."),
        }
    }

    /// Answers a request for the path `words` below the token.
    fn answer_teacher(&self, teacher: &Teacher, method: Method, words: &[&str]) -> Answer {
        match (method, words) {
            (Method::Get, []) => {
                (200, "text/html; charset=utf-8", LIVE.replace("</head>", BUTTONS))
            }
            (Method::Get, ["class"]) => {
                json(&json!({ "address": teacher.class, "code": qr_code(&teacher.class) }))
            }
            (Method::Other, [_, ..]) => match self.lesson.press(words) {
                Some(Ok(())) => json(&self.lesson.state()),
                Some(Err(error)) => text(500, &error.to_string()),
                None => text(404, "There is no such button."),
            },
            _ => text(404, "There is no such page."),
        }
    }

    /// Whether the request does not come from another website and, on the teacher's port, names this machine.
    fn is_own(&self, request: &Request) -> bool {
        let host = request.host.as_deref().unwrap_or_default();
        let (name, port) = host.rsplit_once(':').unwrap_or((host, "80"));
        let is_here = name == "localhost" || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        let is_site = request.origin.as_ref().is_none_or(|it| *it == format!("http://{host}"));
        is_site && self.teacher.as_ref().is_none_or(|it| is_here && port == it.port.to_string())
    }
}

/// The rows of the QR code of `address`, with `true` for dark. An address is far too short to fail.
fn qr_code(address: &str) -> Option<Vec<Vec<bool>>> {
    let code = QrCode::encode_text(address, QrCodeEcc::Medium).ok()?;
    let row = |y| (0..code.size()).map(|x| code.get_module(x, y)).collect();
    Some((0..code.size()).map(row).collect())
}

fn file(path: &str) -> Answer {
    let Some((_, body)) = FILES.iter().find(|(name, _)| *name == path) else {
        return text(404, "There is no such page.");
    };
    let media_type = match path.rsplit_once('.') {
        Some((_, "js")) => "text/javascript; charset=utf-8",
        Some((_, "css")) => "text/css; charset=utf-8",
        _ => "text/html; charset=utf-8",
    };
    (200, media_type, (*body).into())
}
