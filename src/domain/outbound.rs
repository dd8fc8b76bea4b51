//! How this program reaches the HTTP servers of others.

use std::fmt;
use std::time::Duration;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Outbound {
    pub(crate) proxy: Option<HttpProxy>,
    /// A connection on which no byte moves for this time counts as stalled.
    pub(crate) timeout: Duration,
}

impl Default for Outbound {
    fn default() -> Self {
        Self { proxy: None, timeout: Duration::from_secs(10) }
    }
}

/// A proxy that opens tunnels with CONNECT.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct HttpProxy {
    pub(crate) has_tls: bool,
    /// A valid host of a URL.
    pub(crate) host: String,
    pub(crate) port: u16,
    /// The user and the password.
    pub(crate) login: Option<(String, String)>,
    /// The hosts that are reached directly, with all names below them.
    pub(crate) except: Vec<String>,
}

impl fmt::Debug for HttpProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}
