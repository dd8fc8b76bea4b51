//! What a history needs of the servers that play it: connections, time, and the hands of an operator.

use std::collections::BTreeSet;
use std::fmt;

use serde_json::Value;

use super::chat::{Chat, Place, Site};
use super::story::Event;
use crate::sim::time::{TimeStep, TrueTime};

/// Virtual or real time, in milliseconds.
pub(crate) type Ms = u64;
/// A client's connection.
pub(crate) type Conn = u64;

/// Where the servers and the model differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Finding {
    /// The kind, without names. A shorter history is the same failure if it has the same kind.
    pub(crate) kind: String,
    pub(crate) detail: String,
}

pub(crate) type Checked<T = ()> = Result<T, Finding>;

impl Finding {
    pub(crate) fn new(kind: impl Into<String>, detail: impl fmt::Display) -> Self {
        Self { kind: kind.into(), detail: detail.to_string() }
    }
}

/// The kind of a finding that says nothing about the servers: the run itself has failed.
pub(crate) const CANNOT_RUN: &str = "cannot run";

impl From<std::io::Error> for Finding {
    fn from(error: std::io::Error) -> Self {
        Self::new(CANNOT_RUN, error)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.kind, self.detail)
    }
}

pub(crate) trait Driver {
    fn now(&self) -> Ms;

    /// Lets the servers work for a moment.
    fn pass(&mut self) -> Checked;

    /// Connects to the server `turn` of `site`, counted round. `None` if it does not run.
    fn connect(&mut self, site: Site, turn: usize, as_operator: bool) -> Option<Conn>;

    fn send(&mut self, conn: Conn, frame: &Value);

    /// The frames that have arrived. `None` if there are none, and the connection has ended.
    fn receive(&mut self, conn: Conn) -> Option<Vec<Value>>;

    fn close(&mut self, conn: Conn);

    /// Does the part of `event` that needs machines, and no request.
    fn perform(&mut self, event: &Event) -> Checked;

    /// Whether each cluster has all its servers again.
    fn has_recovered(&mut self) -> bool;

    /// The lines of `roundtable export FOLDER NAME`.
    fn export(&mut self, site: Site, name: &str) -> Checked<Vec<Value>>;

    /// Checks what no client can see, while the servers agree with `chat`. `stored` has the places that each site has ever needed.
    fn inspect(&mut self, chat: &Chat, stored: &BTreeSet<(Site, Place)>) -> Checked;

    /// The address and the text of each mail since the last call. Outside the stage `stranger`, mail is sent only after the first call.
    fn take_mails(&mut self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Changes the clocks, or lets time pass. Only the stages `clocks` and `unread` do that.
    fn change_time(&mut self, _: TimeStep) {}

    fn true_time(&self) -> TrueTime {
        TrueTime::default()
    }

    /// How far a fault has set back the slowest clock.
    fn clock_lag(&self) -> Ms {
        0
    }

    /// Whether some clusters run the previous release.
    fn has_previous_release(&self) -> bool {
        false
    }

    /// What only servers with threads and disks have.
    fn machines(&mut self) -> Option<&mut dyn Machines>;
}

pub(crate) trait Machines {
    /// A GET of the HTTP API, or a POST of `body`, with its status and answer. It is repeated while it may yet succeed.
    /// A `path` that begins with a slash is that of an upload, and one that begins with `../` a method of Slack.
    fn call(&mut self, token: &str, path: &str, body: Option<&str>) -> Checked<(u16, String)>;

    /// Like [`Event::BeginTrial`], but the restored chat shares nothing with the real one.
    fn restore_apart(&mut self) -> Checked;

    /// What `backups try` prints.
    fn try_restore(&mut self) -> Checked<String>;
}
