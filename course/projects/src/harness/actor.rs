//! A client or a server that the grader plays, on one connection to a server of the student.

use std::io::Write;
use std::net::{Shutdown, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;

use super::trace::Trace;
use super::{Protocol, frame};

const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
const REPEAT_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Actor<M: Protocol> {
    pub(crate) name: String,
    pub(crate) server: String,
    socket: TcpStream,
    trace: Arc<Trace<M>>,
    /// Keeps the frames of `send` and `repeat` apart.
    writing: Mutex<()>,
    received: Mutex<Vec<M>>,
    is_reading: AtomicBool,
    is_closed: AtomicBool,
}

impl<M: Protocol> Actor<M> {
    pub(super) fn start(
        name: &str,
        server: &str,
        socket: TcpStream,
        trace: Arc<Trace<M>>,
    ) -> Arc<Self> {
        // On macOS and Windows an accepted socket inherits the mode of its listener.
        let _ = socket.set_nonblocking(false);
        let _ = socket.set_nodelay(true);
        let _ = socket.set_write_timeout(Some(WRITE_TIMEOUT));
        let actor = Arc::new(Actor {
            name: name.into(),
            server: server.into(),
            socket,
            trace,
            writing: Mutex::default(),
            received: Mutex::default(),
            is_reading: true.into(),
            is_closed: false.into(),
        });
        let reader = Arc::clone(&actor);
        thread::spawn(move || reader.read());
        actor
    }

    fn read(&self) {
        while let Some(frame) = self.trace.read(&self.server, &self.socket) {
            self.trace.arrow(&self.server, &self.name, &frame.message);
            self.received.lock().push(frame.message);
            while !self.is_reading.load(SeqCst) && !self.is_closed() {
                thread::sleep(Duration::from_millis(50));
            }
        }
        self.is_closed.store(true, SeqCst);
    }

    pub(crate) fn send(&self, message: &M) {
        self.trace.arrow(&self.name, &self.server, message);
        self.send_bytes(&frame::encode(message));
    }

    /// A failure needs no report of its own: the scenario will miss the answer.
    pub(crate) fn send_bytes(&self, bytes: &[u8]) {
        let _writing = self.writing.lock();
        if (&self.socket).write_all(bytes).is_err() {
            self.close();
        }
    }

    /// Sends a message twice a second, until the connection ends.
    pub(crate) fn repeat(self: &Arc<Self>, message: impl Fn(&str) -> M + Send + 'static) {
        let actor = Arc::clone(self);
        thread::spawn(move || {
            thread::sleep(REPEAT_INTERVAL);
            while !actor.is_closed() {
                actor.send(&message(&actor.name));
                thread::sleep(REPEAT_INTERVAL);
            }
        });
    }

    /// What `pick` makes of the received messages, in their order.
    pub(crate) fn all<T>(&self, pick: impl Fn(&M) -> Option<T>) -> Vec<T> {
        self.received.lock().iter().filter_map(pick).collect()
    }

    /// Removes the first received message that is wanted.
    pub(crate) fn take(&self, is_wanted: impl Fn(&M) -> bool) -> Option<M> {
        let mut received = self.received.lock();
        let index = received.iter().position(is_wanted)?;
        Some(received.remove(index))
    }

    pub(crate) fn set_reading(&self, is_reading: bool) {
        self.is_reading.store(is_reading, SeqCst);
    }

    pub(super) fn is_reading(&self) -> bool {
        self.is_reading.load(SeqCst)
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(SeqCst)
    }

    pub(crate) fn close(&self) {
        self.is_closed.store(true, SeqCst);
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}
