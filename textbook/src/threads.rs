//! How threads start and end, and what happens when one panics.

use std::thread::{self, JoinHandle};
use std::{io, panic, process};

use log::{info, warn};

/// Starts a thread with a name, which the log and a debugger show.
///
/// The bounds are Rust's two rules for threads. `'static`: the thread may outlive its caller, so
/// `work` must own what it uses and cannot borrow it. `Send`: those values must be safe to move to
/// another thread.
pub fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    thread::Builder::new().name(name.to_string()).spawn(work)
}

/// Waits until the thread's function has returned, or has panicked.
pub(crate) fn join(handle: JoinHandle<()>) {
    let name = handle.thread().name().unwrap_or_default().to_string();
    match handle.join() {
        Ok(()) => info!("joined {name}"),
        Err(_) => warn!("{name} has panicked"),
    }
}

/// Makes a panic in any thread end the whole process.
///
/// By default only that thread ends. A server could then go on sending heartbeats although it does
/// no work. The other servers can replace a dead server, but not one that is half alive.
pub fn exit_on_panic() {
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        report(panic);
        process::exit(101);
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_has_its_name() {
        let thread = spawn("reader", || assert_eq!(thread::current().name(), Some("reader")));
        thread.unwrap().join().unwrap();
    }
}
