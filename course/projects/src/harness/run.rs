//! One scenario's servers and actors, and how it waits for them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use super::links::Links;
use super::ports::Ports;
use super::process::Process;
use super::trace::{Change, Trace, Tripwire};
use super::{Actor, Outcome, Protocol, require};

/// How long one step may take. Only a failing run waits this long, so it can be generous.
const PATIENCE: Duration = Duration::from_secs(15);
/// How long a run may take. With the diagnosis, a stage then ends within a minute.
const RUN_LIMIT: Duration = Duration::from_secs(48);
/// How long a server gets to begin a write that is to be cut. No right solution depends on it.
const WRITE_PATIENCE: Duration = Duration::from_secs(3);

pub(crate) struct Run<M: Protocol> {
    program: Vec<String>,
    pub(crate) folder: PathBuf,
    pub(crate) trace: Arc<Trace<M>>,
    pub(crate) links: Links<M>,
    pub(crate) ports: Ports,
    pub(super) servers: RefCell<BTreeMap<String, Process>>,
    /// Connections outlive their scenario, so that the diagnosis finds the servers as they were.
    pub(super) actors: RefCell<Vec<Arc<Actor<M>>>>,
    /// If the latest wait was in vain: the length of the trace after its first attempt.
    pub(super) waited_from: Cell<Option<usize>>,
    /// Whether any server has come up. Until then, a failure says nothing about the scenario.
    pub(super) has_started: Cell<bool>,
    /// The rule that the scenario is checking, such as `1.5`.
    pub(super) cited: Cell<Option<&'static str>>,
}

impl<M: Protocol> Run<M> {
    pub(super) fn new(program: &[String], folder: &Path, stage: usize) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let trace = Arc::new(Trace::new(stage));
        Ok(Run {
            program: program.into(),
            folder: folder.into(),
            links: Links::new(Arc::clone(&trace)),
            trace,
            ports: Ports::reserve()?,
            servers: RefCell::default(),
            actors: RefCell::default(),
            waited_from: Cell::default(),
            has_started: Cell::default(),
            cited: Cell::default(),
        })
    }

    /// Says which rule the following steps check. A failure then names that rule alone.
    pub(crate) fn cite(&self, rule: &'static str) -> &Self {
        self.cited.set(Some(rule));
        self
    }

    /// Checks one rule.
    pub(crate) fn require(
        &self,
        rule: &'static str,
        holds: bool,
        complaint: impl Into<String>,
    ) -> Outcome {
        self.cite(rule);
        require(holds, complaint)
    }

    /// Starts `PROGRAM server ID --port PORT` with further options, and waits until it listens.
    pub(crate) fn start(&self, id: &str, options: &[(&str, String)]) -> Outcome {
        let address = self.ports.of(id);
        let mut command = Command::new(&self.program[0]);
        command.args(&self.program[1..]).args([
            "server",
            id,
            "--port",
            &address.port().to_string(),
        ]);
        command.args(options.iter().flat_map(|(name, value)| [*name, value]));
        self.trace.change(id, Change::Start);
        let process = Process::start(&mut command, self.folder.join(format!("{id}.log")));
        let process = process.map_err(|error| format!("Cannot start {command:?}: {error}"))?;
        self.servers.borrow_mut().insert(id.into(), process);
        self.until(&format!("{id} does not listen on {address}."), || {
            TcpStream::connect(address).is_ok()
        })?;
        self.servers.borrow_mut().entry(id.into()).and_modify(Process::look_for_children);
        self.has_started.set(true);
        Ok(())
    }

    pub(crate) fn kill(&self, id: &str) {
        if self.servers.borrow_mut().remove(id).is_some() {
            self.note_kill(id);
        }
    }

    fn note_kill(&self, id: &str) {
        self.trace.change(id, Change::Kill);
        let complaint = format!(
            "{id} still listens after the kill. A script must start your program with `exec`."
        );
        let is_gone = || TcpStream::connect(self.ports.of(id)).is_err();
        self.until(&complaint, is_gone).unwrap_or_else(|error| self.trace.report(error));
    }

    /// Repeats `provoke` until a server sends a certain message, and kills the server at that moment.
    pub(crate) fn kill_at(
        &self,
        id: &str,
        is_trigger: impl Fn(&M) -> bool + Clone + Send + 'static,
        mut provoke: impl FnMut(),
    ) -> Outcome {
        let process = self.servers.borrow_mut().remove(id).expect("it runs");
        let tripwire = Tripwire { process, is_trigger: Box::new(is_trigger.clone()) };
        *self.trace.tripwire.lock() = Some(tripwire);
        let result = self.until(&format!("{id} does not send the expected message."), || {
            if self.trace.tripwire.lock().is_some() {
                provoke();
                return false;
            }
            self.trace.sent(|arrow, _| Some(is_trigger(&arrow.message))).contains(&true)
        });
        let unsprung = self.trace.tripwire.lock().take();
        if let Some(tripwire) = unsprung {
            self.servers.borrow_mut().insert(id.into(), tripwire.process);
            return result;
        }
        result.map(|()| self.note_kill(id))
    }

    /// Cuts the write that `provoke` causes when its file has `bytes`, and kills the server.
    /// It waits until the server ends, or until `is_over` finds that there is nothing more to cut.
    pub(crate) fn kill_in_write(
        &self,
        id: &str,
        bytes: u64,
        provoke: impl FnOnce(),
        is_over: impl Fn() -> bool,
    ) {
        self.trace.note(format!("a write of {id} is cut when its file has {bytes} bytes"));
        let process = self.servers.borrow_mut().remove(id).expect("it runs");
        process.kill_at_file_size(bytes, |process| {
            provoke();
            let start = Instant::now();
            while !process.has_ended() && !is_over() && start.elapsed() < WRITE_PATIENCE {
                thread::sleep(Duration::from_millis(10));
            }
        });
        self.note_kill(id);
    }

    /// Suspends a server while `meanwhile` runs. Windows has no signal for that, so it gets a cut.
    pub(crate) fn pause<T>(&self, id: &str, meanwhile: impl FnOnce() -> Outcome<T>) -> Outcome<T> {
        if cfg!(windows) {
            let others: Vec<_> =
                self.servers.borrow().keys().filter(|other| *other != id).cloned().collect();
            self.links.cut(&[id], &others.iter().map(String::as_str).collect::<Vec<_>>());
            return meanwhile().inspect(|_| self.links.heal());
        }
        let set_paused = |is_paused| {
            self.servers.borrow_mut().get_mut(id).expect("it runs").set_paused(is_paused)
        };
        self.trace.change(id, Change::Pause);
        set_paused(true)?;
        let result = meanwhile()?;
        self.trace.change(id, Change::Resume);
        set_paused(false).map(|()| result)
    }

    /// The address at which other servers reach `id`.
    pub(crate) fn proxy(&self, id: &str) -> Outcome<SocketAddr> {
        self.links.proxy(id, self.ports.of(id)).map_err(|error| format!("No proxy: {error}"))
    }

    /// Opens a connection in the role of `name`. It bypasses the proxy, so it is never cut.
    pub(crate) fn connect(&self, name: &str, server: &str) -> Outcome<Arc<Actor<M>>> {
        let connect =
            || TcpStream::connect_timeout(&self.ports.of(server), Duration::from_secs(1)).ok();
        let socket = self.wait(&format!("{server} accepts no connection."), connect)?;
        Ok(self.adopt(name, server, socket))
    }

    fn open_connection(&self, name: &str, server: &str) -> Option<Arc<Actor<M>>> {
        let actors = self.actors.borrow();
        let mut open = actors.iter().filter(|actor| !actor.is_closed());
        open.find(|actor| actor.name == name && actor.server == server).cloned()
    }

    /// An open connection of `name`, or else a new one.
    pub(crate) fn connection(&self, name: &str, server: &str) -> Outcome<Arc<Actor<M>>> {
        self.open_connection(name, server).map_or_else(|| self.connect(name, server), Ok)
    }

    /// Listens in the role of the server `id`. The listener does not block.
    pub(crate) fn listen(&self, id: &str) -> Outcome<TcpListener> {
        self.links.play(id);
        let listener = TcpListener::bind(self.ports.of(id));
        let listener =
            listener.and_then(|listener| listener.set_nonblocking(true).map(|()| listener));
        listener.map_err(|error| format!("The grader cannot listen as {id}: {error}"))
    }

    pub(crate) fn adopt(&self, name: &str, server: &str, socket: TcpStream) -> Arc<Actor<M>> {
        let actor = Actor::start(name, server, socket, Arc::clone(&self.trace));
        let mut actors = self.actors.borrow_mut();
        actors.retain(|actor| !actor.is_closed());
        actors.push(Arc::clone(&actor));
        actor
    }

    /// Repeats `attempt` until it succeeds. If it never does, its last complaint is the result.
    pub(crate) fn eventually<T>(&self, mut attempt: impl FnMut() -> Outcome<T>) -> Outcome<T> {
        let (start, mut first) = (Instant::now(), None);
        loop {
            self.check_health()?;
            let result = attempt();
            // A message that ends the wait is judged before the scenario cites its next rule.
            self.trace.check()?;
            let first = *first.get_or_insert_with(|| self.trace.len());
            if result.is_ok() || start.elapsed() >= PATIENCE || !self.has_time() {
                self.waited_from.set(result.is_err().then_some(first));
                return result;
            }
            // Most answers come at once. For the others it is enough to look ten times a second.
            thread::sleep(
                (start.elapsed() / 4).clamp(Duration::from_millis(2), Duration::from_millis(100)),
            );
        }
    }

    pub(crate) fn wait<T>(
        &self,
        complaint: &str,
        mut find: impl FnMut() -> Option<T>,
    ) -> Outcome<T> {
        self.eventually(|| find().ok_or_else(|| complaint.into()))
    }

    pub(crate) fn until(&self, complaint: &str, mut holds: impl FnMut() -> bool) -> Outcome {
        self.eventually(|| require(holds(), complaint))
    }

    /// Checks for a while that something stays true. Only time can show that a thing does not happen.
    pub(crate) fn during(
        &self,
        millis: u64,
        complaint: &str,
        mut holds: impl FnMut() -> bool,
    ) -> Outcome {
        let end = Instant::now() + Duration::from_millis(millis);
        while Instant::now() < end {
            self.check_health()?;
            require(holds(), complaint)?;
            thread::sleep(Duration::from_millis(50));
        }
        Ok(())
    }

    /// Lets time pass, in which a mistake can show. No right solution depends on its length.
    pub(crate) fn idle(&self, millis: u64) -> Outcome {
        self.during(millis, "", || true)
    }

    fn has_time(&self) -> bool {
        self.trace.start.elapsed() < RUN_LIMIT
    }

    /// What must hold in every scenario: no server ends, and no message is malformed or breaks a rule.
    pub(super) fn check_health(&self) -> Outcome {
        self.trace.check()?;
        self.servers.borrow_mut().iter_mut().try_for_each(|(id, process)| process.check(id))?;
        require(
            self.has_time(),
            format!("The run takes more than {RUN_LIMIT:?}. The diagram shows what is slow."),
        )
    }
}

impl<M: Protocol> Drop for Run<M> {
    fn drop(&mut self) {
        self.servers.get_mut().clear();
        self.actors.get_mut().iter().for_each(|actor| actor.close());
        self.links.close();
    }
}
