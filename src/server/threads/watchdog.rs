//! The thread `watchdog`: tells `systemd` that the server has started, whether it takes clients, and that it still makes progress.
//!
//! systemd starts a server again that reports no progress for `WatchdogSec=`. So a server that hangs must not report any: each report needs
//! the node's lock, and a log writer that is not stuck in a write.
//!
//! Source: the manual page `sd_notify(3)`.

use std::io;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::Path;
use std::time::Duration;

use super::Shell;
use crate::storage::Storage as _;

/// The time between two reports. `WatchdogSec=` must be several times as long.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);

impl Shell {
    /// The body of `watchdog`. `systemd` is the value of `NOTIFY_SOCKET`.
    pub(super) fn feed_watchdog(&self, systemd: &Path) {
        let mut syncs = self.log.syncs();
        let mut has_failed = false;
        loop {
            let reason = self.step(|node, step| node.takes_no_clients(step));
            let status =
                reason.map_or("accepts clients".into(), |why| format!("accepts no clients: {why}"));
            let progress = if self.log.hangs(syncs) { "" } else { "\nWATCHDOG=1" };
            syncs = self.log.syncs();
            let report = format!("READY=1\nSTATUS={status}{progress}");
            let sent = address_of(systemd)
                .and_then(|to| UnixDatagram::unbound()?.send_to_addr(report.as_bytes(), &to));
            if let Some(error) = sent.as_ref().err().filter(|_| !has_failed) {
                log::warn!("cannot report to systemd at {}: {error}", systemd.display());
            }
            has_failed = sent.is_err();
            if !self.threads.wait(INTERVAL) {
                return;
            }
        }
    }
}

/// The address of the socket `name`: a path, or after `@` a name in the abstract namespace of Linux.
fn address_of(name: &Path) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    if let Some(name) = name.as_os_str().as_encoded_bytes().strip_prefix(b"@") {
        use std::os::linux::net::SocketAddrExt;
        return SocketAddr::from_abstract_name(name);
    }
    SocketAddr::from_pathname(name)
}
