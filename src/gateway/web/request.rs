//! Parses the head of an HTTP request, as far as this gateway needs it.

use std::net::{IpAddr, SocketAddr};

use httparse::{EMPTY_HEADER, Error, Header, Status};

use crate::domain::input::language::accepted;

/// The maximum length of a request's head, in bytes. Browsers send about one kilobyte, and the cookies of all other programs in the domain.
pub const HEAD_BYTES_MAX: usize = 32 * 1024;
/// The maximum number of headers in a request. Browsers send about twenty.
const HEADERS_MAX: usize = 64;

/// The protocols for IRC over a WebSocket: with text frames and with binary ones.
const IRC_PROTOCOLS: [&str; 2] = ["text.ircv3.net", "binary.ircv3.net"];

/// The headers that only the HTTP API and the downloads read.
const API_HEADERS: [&str; 6] = [
    "authorization",
    "content-type",
    "idempotency-key",
    "last-event-id",
    "roundtable-ticket",
    "x-forwarded-proto",
];

/// How the end of a body is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::gateway) enum Length {
    /// The head says nothing, so there is no body.
    Absent,
    Bytes(u64),
    Chunked,
}

/// The method of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// Requests a page.
    Get,
    /// Requests only the headers of a page.
    Head,
    /// Any other method.
    Other,
}

/// A request, without its body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The method.
    pub method: Method,
    /// The path of the URL, without the query.
    pub path: String,
    /// The name under which the client reached the server.
    pub host: Option<String>,
    /// The server whose page sent the request, such as `http://127.0.0.1:7001`.
    pub origin: Option<String>,
    /// The `ETag` of the version that the browser already has.
    pub if_none_match: Option<String>,
    /// The key of an upgrade to WebSocket.
    pub web_socket_key: Option<String>,
    /// The protocol of IRC that the client wants over the WebSocket, if any.
    pub irc_protocol: Option<&'static str>,
    /// Whether another request may follow on the connection.
    pub keeps_alive: bool,
}

/// A [`Request`], and what only the gateway needs of its head. It has no `Debug`, since it may contain a token.
#[expect(clippy::struct_excessive_bools, reason = "each is a header of its own")]
pub(in crate::gateway) struct Head {
    pub(in crate::gateway) request: Request,
    /// The name of the method.
    pub(in crate::gateway) method: String,
    /// What follows `?` in the URL.
    pub(in crate::gateway) query: String,
    pub(in crate::gateway) length: Length,
    /// Whether it is of HTTP/1.1, and not of 1.0.
    pub(in crate::gateway) is_new: bool,
    /// Whether another request may follow once the body is read.
    pub(in crate::gateway) goes_on_after_body: bool,
    /// The values of [`API_HEADERS`].
    api_headers: [Option<String>; API_HEADERS.len()],
    /// Whether the client waits for `100 Continue` before it sends the body.
    pub(in crate::gateway) expects_continue: bool,
    /// The header Range.
    pub(in crate::gateway) range: Option<String>,
    /// The header If-Range.
    pub(in crate::gateway) if_range: Option<String>,
    /// Whether the browser calls itself WebKit, and not Chromium. On iOS, each browser does.
    pub(in crate::gateway) is_webkit: bool,
    /// Whether a proxy says that it has passed the request on. Anybody can claim that.
    pub(in crate::gateway) is_proxied: bool,
    /// The entries of `X-Forwarded-For`. `None` for one that is no address.
    pub(in crate::gateway) forwarded_for: Vec<Option<IpAddr>>,
    /// Whether the client has asked for a WebSocket, even if a proxy has dropped the header `Upgrade`.
    pub(in crate::gateway) wants_web_socket: bool,
    /// Whether the client can read an answer in the format gzip.
    pub(in crate::gateway) accepts_gzip: bool,
    /// The languages that the client reads, the most wanted one first.
    pub(in crate::gateway) languages: Vec<String>,
    /// Whether the request has come over TLS. The receiver sets this.
    pub(in crate::gateway) is_encrypted: bool,
}

/// Why a request cannot be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// It is not HTTP/1.
    Malformed,
    /// Its head is longer than [`HEAD_BYTES_MAX`], or has too many headers.
    TooLong,
}

impl Request {
    /// Parses the request at the start of `bytes`. Returns it or its fault, and the length of its head. `None` if the head is incomplete.
    pub fn parse(bytes: &[u8]) -> Option<(Result<Self, Fault>, usize)> {
        Head::parse(bytes).map(|(head, length)| (head.map(|head| head.request), length))
    }

    /// Whether the browser already has the version with the `ETag` `tag`. A proxy that compresses makes a tag weak.
    pub(in crate::gateway) fn has_version(&self, tag: &str) -> bool {
        let mut known = self.if_none_match.iter().flat_map(|list| list.split(',')).map(str::trim);
        known.any(|known| known == "*" || known.trim_start_matches("W/") == tag)
    }
}

impl Head {
    /// See [`Request::parse`].
    pub(in crate::gateway) fn parse(bytes: &[u8]) -> Option<(Result<Self, Fault>, usize)> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Request::new(&mut headers);
        let length = match head.parse(&bytes[..bytes.len().min(HEAD_BYTES_MAX)]) {
            Ok(Status::Complete(length)) => length,
            Ok(Status::Partial) if bytes.len() < HEAD_BYTES_MAX => return None,
            Ok(Status::Partial) | Err(Error::TooManyHeaders) => {
                return Some((Err(Fault::TooLong), 0));
            }
            Err(_) => return Some((Err(Fault::Malformed), 0)),
        };
        Some((Self::of(&head), length))
    }

    /// The value of `name`, which is one of [`API_HEADERS`].
    pub(in crate::gateway) fn header(&self, name: &str) -> Option<&str> {
        self.api_headers[API_HEADERS.iter().position(|known| *known == name)?].as_deref()
    }

    fn of(head: &httparse::Request) -> Result<Self, Fault> {
        let headers = Headers(head.headers);
        let method = match head.method.unwrap_or_default() {
            "GET" => Method::Get,
            "HEAD" => Method::Head,
            _ => Method::Other,
        };
        let (authority, path) = split_target(head.path.unwrap_or_default());
        let is_new = head.version == Some(1);
        let host = headers.only("host")?;
        // HTTP/1.1 requires Host, and `hosts` has to check it. The probes of old load balancers use HTTP/1.0 without Host.
        if !path.starts_with('/') || (is_new && host.is_none()) {
            return Err(Fault::Malformed);
        }
        let length = headers.length()?;
        let goes_on_after_body = is_new && !headers.has("connection", "close");
        let is_upgrade = method == Method::Get
            && headers.has("connection", "upgrade")
            && headers.has("upgrade", "websocket")
            && headers.has("sec-websocket-version", "13");
        let key = headers.only("sec-websocket-key")?;
        let wants_web_socket = key.is_some();
        let request = Request {
            method,
            path: path.into(),
            host: authority.map(String::from).or(host),
            // A browser hides why a WebSocket was refused. So the page asks again with a plain request, to which a browser adds no Origin.
            origin: headers.only("origin")?.or(headers.only("x-page-origin")?),
            if_none_match: headers.only("if-none-match")?,
            web_socket_key: key.filter(|_| is_upgrade),
            irc_protocol: headers
                .list("sec-websocket-protocol")
                .find_map(|wanted| IRC_PROTOCOLS.into_iter().find(|known| *known == wanted)),
            keeps_alive: goes_on_after_body && matches!(length, Length::Absent | Length::Bytes(0)),
        };
        let forwarded_for: Vec<_> = headers.list("x-forwarded-for").map(forwarded_ip).collect();
        let is_proxied = !forwarded_for.is_empty() || headers.all("forwarded").next().is_some();
        let accepts_gzip = headers.list("accept-encoding").any(is_gzip);
        Ok(Self {
            request,
            method: head.method.unwrap_or_default().into(),
            query: head.path.and_then(|it| it.split_once('?')).unwrap_or_default().1.into(),
            length,
            is_new,
            goes_on_after_body,
            api_headers: API_HEADERS.map(|name| {
                let values = headers.0.iter().filter(|it| it.name.eq_ignore_ascii_case(name));
                let value = values.map(|header| header.value.trim_ascii()).next_back()?;
                Some(match name {
                    // Its parameters may stand in quotation marks.
                    "content-type" => String::from_utf8_lossy(value).into(),
                    // No two values become the same text.
                    _ => value.escape_ascii().to_string(),
                })
            }),
            expects_continue: is_new && headers.has("expect", "100-continue"),
            if_range: headers.all("if-range").next().map(String::from),
            is_webkit: headers
                .all("user-agent")
                .any(|agent| agent.contains("AppleWebKit/") && !agent.contains("Chrome/")),
            range: headers.all("range").next().map(String::from),
            is_proxied,
            forwarded_for,
            wants_web_socket,
            accepts_gzip,
            languages: accepted(headers.list("accept-language")),
            is_encrypted: false,
        })
    }
}

/// Whether an item of `Accept-Encoding` accepts gzip. The weight 0 refuses it.
fn is_gzip(item: &str) -> bool {
    let (coding, weight) = item.split_once(';').unwrap_or((item, "q=1"));
    coding.trim().eq_ignore_ascii_case("gzip") && weight.contains(|c| matches!(c, '1'..='9'))
}

/// The host and the path of a request's target. Only a whole URL has a host, which then counts instead of the header (RFC 9112, 3.2.2).
fn split_target(target: &str) -> (Option<&str>, &str) {
    let target = target.split('?').next().unwrap_or_default();
    let is_http = |scheme: &str| ["http", "https"].iter().any(|it| it.eq_ignore_ascii_case(scheme));
    match target.split_once("://") {
        Some((scheme, rest)) if is_http(scheme) => {
            let (host, path) = rest.find('/').map_or((rest, "/"), |at| rest.split_at(at));
            (Some(host), path)
        }
        _ => (None, target),
    }
}

/// The address in an entry of `X-Forwarded-For`. Some proxies add the port.
fn forwarded_ip(entry: &str) -> Option<IpAddr> {
    let with_port = entry.parse::<SocketAddr>().map(|address| address.ip());
    with_port.or_else(|_| entry.trim_matches(['[', ']']).parse()).ok()
}

/// The headers of a request. They are found by name, in lower case.
struct Headers<'a>(&'a [Header<'a>]);

impl<'a> Headers<'a> {
    fn all(&self, name: &str) -> impl Iterator<Item = &'a str> {
        let found = self.0.iter().filter(move |header| header.name.eq_ignore_ascii_case(name));
        // A value that is not text equals none of the values that this gateway knows.
        found.map(|header| str::from_utf8(header.value).unwrap_or("?").trim())
    }

    /// The value of a header that may appear only once.
    fn only(&self, name: &str) -> Result<Option<String>, Fault> {
        let mut values = self.all(name);
        let value = values.next().map(String::from);
        if values.next().is_none() { Ok(value) } else { Err(Fault::Malformed) }
    }

    /// Fails if a proxy could find another end of the body (RFC 9112, 6.3).
    fn length(&self) -> Result<Length, Fault> {
        match (self.only("transfer-encoding")?, self.only("content-length")?) {
            (None, None) => Ok(Length::Absent),
            (Some(coding), None) if coding.eq_ignore_ascii_case("chunked") => Ok(Length::Chunked),
            (None, Some(digits)) if !digits.starts_with('+') => {
                digits.parse().map(Length::Bytes).map_err(|_| Fault::Malformed)
            }
            _ => Err(Fault::Malformed),
        }
    }

    /// The items of the list in the header `name`.
    fn list(&self, name: &str) -> impl Iterator<Item = &'a str> {
        self.all(name).flat_map(|value| value.split(',')).map(str::trim)
    }

    /// Whether the list in the header `name` contains `word`.
    fn has(&self, name: &str, word: &str) -> bool {
        self.list(name).any(|it| it.eq_ignore_ascii_case(word))
    }
}
