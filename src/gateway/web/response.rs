//! Answers to HTTP requests.

use std::borrow::Cow;
use std::fmt::Write;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimePrinter;
use serde_json::json;
use tungstenite::handshake::derive_accept_key;

use super::assets::{Facts, File};
use super::hosts::KnownHosts;
use super::request::{Fault, HEAD_BYTES_MAX, Head, Request};
use crate::domain::ids::Name;
use crate::protocol::content::ClusterStatus;

/// Headers of every answer. The browser must not guess the media type, or give the answer to another site.
const SECURITY: &str = "X-Content-Type-Options: nosniff\r\n\
    Cross-Origin-Resource-Policy: same-origin\r\n";

/// Headers of what may be a page. The browser must not show it inside another one, or tell its address to others.
const OF_PAGE: &str = "X-Frame-Options: DENY\r\n\
    Referrer-Policy: no-referrer\r\n\
    Cross-Origin-Opener-Policy: same-origin\r\n";

/// The answer to a request for a WebSocket that lacks the headers of one.
pub(super) const NO_UPGRADE: &str = "This address takes only a WebSocket (version 13). \
    A proxy in front of the server must use HTTP/1.1, and pass on the headers Upgrade and Connection.";

/// The longest full name for which a user name is proposed: that of a display name.
const FULL_NAME_BYTES_MAX: usize = 200;

/// An answer.
#[derive(Debug)]
pub(in crate::gateway) struct Response {
    status: u16,
    /// Complete lines.
    headers: String,
    body: Vec<u8>,
}

impl Response {
    /// A short text.
    pub(in crate::gateway) fn text(status: u16, mut text: String) -> Self {
        text.push('\n');
        Self::new(status, "text/plain; charset=utf-8", text.into())
    }

    /// Success without a body.
    pub(in crate::gateway) fn empty() -> Self {
        Self { status: 204, headers: SECURITY.into(), body: Vec::new() }
    }

    /// Lets the pages of other servers use the answer.
    pub(super) fn for_any_page(mut self) -> Self {
        self.headers =
            self.headers.replace("Resource-Policy: same-origin", "Resource-Policy: cross-origin");
        self.with_header("Access-Control-Allow-Origin", "*")
    }

    /// The answer to a request that cannot be parsed.
    pub(super) fn of_fault(fault: Fault) -> Self {
        match fault {
            Fault::Malformed => Self::text(400, "This is no request of HTTP/1.1.".into()),
            Fault::TooLong => Self::text(
                431,
                format!("The head of a request has at most {HEAD_BYTES_MAX} bytes."),
            ),
        }
    }

    /// The metrics for Prometheus.
    pub(super) fn metrics(text: String) -> Self {
        Self::new(200, "text/plain; version=0.0.4; charset=utf-8", text.into())
    }

    /// The list of servers, for the cluster page.
    pub(super) fn servers(status: &ClusterStatus) -> Self {
        let servers = status.servers.iter();
        let servers = servers.map(|server| json!({ "id": server.id, "address": server.address }));
        let body = json!({
            "node": status.node,
            "cluster": status.cluster,
            "design": status.design,
            "servers": servers.collect::<Vec<_>>(),
            "sites": status.operation.sites,
        });
        Self::new(200, "application/json", body.to_string().into())
    }

    /// The user name that the page proposes for a full name, which is given in `hex`. It does not say whether the name is taken.
    pub(super) fn user_name(hex: &str) -> Self {
        let bytes = hex::decode(hex).ok().filter(|bytes| bytes.len() <= FULL_NAME_BYTES_MAX);
        match bytes.and_then(|bytes| String::from_utf8(bytes).ok()) {
            Some(full) => Self::text(
                200,
                Name::resembling(&deunicode::deunicode(&full).replace('\'', "")).to_string(),
            ),
            None => Self::text(
                400,
                format!(
                    "Give a name of at most {FULL_NAME_BYTES_MAX} bytes of UTF-8, as hexadecimal digits."
                ),
            ),
        }
    }

    /// A file of a page, or 304 if the browser already has it. `is_fixed` says that the file at this path never changes.
    pub(super) fn file(
        file: &File,
        facts: Facts,
        is_fixed: bool,
        head: &Head,
        hosts: &KnownHosts,
    ) -> Self {
        let gzipped = head.accepts_gzip.then(|| file.gzipped(facts)).flatten();
        let bytes = gzipped.map_or_else(|| file.bytes(facts), Cow::Borrowed);
        let tag = format!("\"{:08x}\"", crc32fast::hash(&bytes));
        let is_known = head.request.has_version(&tag);
        let body = if is_known { Vec::new() } else { bytes.into_owned() };
        let mut response = Self::new(if is_known { 304 } else { 200 }, file.media_type(), body);
        if is_fixed {
            response.headers = response.headers.replace("no-cache", "max-age=31536000, immutable");
        }
        response = response.with_header("Vary", "Accept-Encoding");
        if gzipped.is_some() && !is_known {
            response = response.with_header("Content-Encoding", "gzip");
        }
        // A page has dozens of these, and the other headers would be a tenth of its weight.
        if is_fixed && file.is_part_of_page() {
            response.headers = response.headers.replace(OF_PAGE, "");
            return response;
        }
        // Scripts and styles come from this server alone. The page may connect to the other servers of the cluster.
        let (sockets, files) = (hosts.web_sockets(), hosts.web_sockets().replace(" ws", " http"));
        let policy = format!(
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:; \
             media-src 'self' blob:; manifest-src 'self'; connect-src 'self'{sockets}{files}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
        );
        response.with_header("ETag", &tag).with_header("Content-Security-Policy", &policy)
    }

    /// Upgrades the connection to WebSocket, if the request asks for that.
    pub(in crate::gateway) fn upgrade(request: &Request) -> Self {
        let Some(key) = &request.web_socket_key else {
            let response = Self::text(426, NO_UPGRADE.into()).with_header("Upgrade", "websocket");
            return response.with_header("Sec-WebSocket-Version", "13");
        };
        let accept = derive_accept_key(key.as_bytes());
        let mut headers = format!("Upgrade: websocket\r\nSec-WebSocket-Accept: {accept}\r\n");
        if let Some(protocol) = request.irc_protocol {
            let _ = write!(headers, "Sec-WebSocket-Protocol: {protocol}\r\n");
        }
        Self { status: 101, headers, body: Vec::new() }
    }

    pub(in crate::gateway) fn new(status: u16, media_type: &str, body: Vec<u8>) -> Self {
        // Pages and figures change.
        let headers =
            format!("Content-Type: {media_type}\r\nCache-Control: no-cache\r\n{SECURITY}{OF_PAGE}");
        Self { status, headers, body }
    }

    pub(in crate::gateway) fn with_header(mut self, name: &str, value: &str) -> Self {
        let _ = write!(self.headers, "{name}: {value}\r\n");
        self
    }

    pub(in crate::gateway) fn is_upgrade(&self) -> bool {
        self.status == 101
    }

    /// Serializes the answer, without its body if `is_head`. `goes_on` says that another request may follow.
    pub(in crate::gateway) fn to_bytes(&self, is_head: bool, goes_on: bool) -> Vec<u8> {
        let body = if is_head { &[][..] } else { &self.body };
        [&self.head(Some(self.body.len() as u64), goes_on), body].concat()
    }

    /// Serializes what precedes a body of `length` bytes, or one whose length is not known.
    pub(in crate::gateway) fn head(&self, length: Option<u64>, goes_on: bool) -> Vec<u8> {
        let reason = match self.status {
            101 => "Switching Protocols",
            200 => "OK",
            201 => "Created",
            204 => "No Content",
            206 => "Partial Content",
            303 => "See Other",
            304 => "Not Modified",
            307 => "Temporary Redirect",
            400 => "Bad Request",
            401 => "Unauthorized",
            403 => "Forbidden",
            404 => "Not Found",
            405 => "Method Not Allowed",
            409 => "Conflict",
            411 => "Length Required",
            413 => "Content Too Large",
            415 => "Unsupported Media Type",
            416 => "Range Not Satisfiable",
            426 => "Upgrade Required",
            429 => "Too Many Requests",
            431 => "Request Header Fields Too Large",
            501 => "Not Implemented",
            507 => "Insufficient Storage",
            _ => "Service Unavailable",
        };
        let connection = match (self.is_upgrade(), goes_on) {
            (true, _) => "Upgrade",
            (false, true) => "keep-alive",
            (false, false) => "close",
        };
        let mut head = format!("HTTP/1.1 {} {reason}\r\nConnection: {connection}\r\n", self.status);
        if let Ok(date) = DateTimePrinter::new().timestamp_to_rfc9110_string(&Timestamp::now()) {
            let _ = write!(head, "Date: {date}\r\n");
        }
        if let Some(length) = length.filter(|_| ![101, 204, 304].contains(&self.status)) {
            let _ = write!(head, "Content-Length: {length}\r\n");
        }
        let _ = write!(head, "{}\r\n", self.headers);
        head.into_bytes()
    }
}
