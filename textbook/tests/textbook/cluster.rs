//! Real servers and clients on loopback, watched through what they print.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, iter, thread};

use crossbeam_channel::{Receiver, unbounded};
use textbook::domain::names::random_id;
use textbook::network::UDPHandler;

use crate::proxy::Links;

/// Only a failing test waits this long.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

/// A running program. Dropping it kills it.
pub(crate) struct Process {
    child: Child,
    output: Receiver<String>,
    lines: Vec<String>,
}

impl Process {
    pub(crate) fn start(args: &str) -> Process {
        let (reader, writer) = io::pipe().unwrap();
        let child = Command::new(env!("CARGO_BIN_EXE_textbook"))
            .args(args.split_whitespace())
            .env("RUST_LOG", "info")
            .stdin(Stdio::piped())
            .stdout(writer.try_clone().unwrap())
            .stderr(writer)
            .spawn()
            .unwrap();
        let (sender, output) = unbounded();
        let mut lines = BufReader::new(reader).lines().map_while(Result::ok);
        thread::spawn(move || lines.try_for_each(|line| sender.send(line)));
        Process { child, output, lines: Vec::new() }
    }

    pub(crate) fn say(&mut self, line: impl AsRef<[u8]>) {
        self.child.stdin.as_ref().unwrap().write_all(&[line.as_ref(), b"\n"].concat()).unwrap();
    }

    /// Waits until the process has printed a line with `text`, and returns that line.
    #[track_caller]
    pub(crate) fn sees(&mut self, text: &str) -> String {
        self.wait(text, |lines| lines.iter().find(|line| line.contains(text)).cloned())
    }

    /// Waits until the latest line about the ring or its leader ends with `text`.
    #[track_caller]
    pub(crate) fn believes(&mut self, text: &str) {
        let is_news = |line: &&String| line.contains(" leads ") || line.contains("the ring is");
        self.wait(text, |lines| lines.iter().rfind(is_news)?.ends_with(text).then_some(()));
    }

    /// Waits until a client has been shown `last`, and returns the chat until then.
    #[track_caller]
    pub(crate) fn chat_until(&mut self, last: &str) -> Vec<String> {
        self.sees(last);
        self.lines.iter().filter(|line| !line.starts_with('*')).cloned().collect()
    }

    /// Sends `STOP`, as ctrl-z does, or `CONT`, as `fg` does.
    #[cfg(unix)]
    pub(crate) fn signal(&self, name: &str) {
        let kill = format!("kill -{name} {}", self.child.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
    }

    pub(crate) fn close_input(&mut self) {
        self.child.stdin = None;
    }

    /// Waits with an open input until the process ends, and returns whether it had no error.
    pub(crate) fn ends_by_itself(&mut self) -> bool {
        let _input = self.child.stdin.take();
        self.finish()
    }

    /// Closes the input, and returns whether the process then ends without an error.
    pub(crate) fn finish(&mut self) -> bool {
        self.child.wait().unwrap().success()
    }

    #[track_caller]
    fn wait<T>(&mut self, what: &str, find: impl Fn(&[String]) -> Option<T>) -> T {
        let deadline = Instant::now() + PATIENCE;
        loop {
            self.lines.extend(self.output.try_iter());
            if let Some(found) = find(&self.lines) {
                return found;
            }
            let Ok(line) = self.output.recv_deadline(deadline) else {
                panic!("no {what:?} in:\n{}", self.lines.join("\n"));
            };
            self.lines.push(line);
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

pub(crate) struct Server {
    pub(crate) process: Process,
    /// Where it listens, and where its proxy does.
    pub(crate) addr: SocketAddr,
    public_addr: SocketAddr,
}

pub(crate) struct Cluster {
    pub(crate) links: Arc<Links>,
    pub(crate) discovery_port: u16,
    servers: BTreeMap<String, Server>,
    /// The discovery ports that no server has. They are held, so that no broadcast reaches a stranger.
    pub(crate) spare_ports: Vec<UdpSocket>,
}

impl Cluster {
    /// Starts the servers, and waits until all of them follow the last.
    pub(crate) fn start(ids: &[&str]) -> Cluster {
        let mut cluster = Cluster::without_servers();
        ids.iter().for_each(|id| cluster.start_server(id));
        cluster.agrees_on(&format!("{} leads {}", ids[ids.len() - 1], ids.join(" ")));
        cluster
    }

    pub(crate) fn without_servers() -> Cluster {
        // Below the ports that the system hands out, so that a port stays free until its server starts.
        let random_port = || 10_000 + u16::from_str_radix(&random_id()[..4], 16).unwrap() % 20_000;
        let (discovery_port, spare_ports) = iter::repeat_with(random_port)
            .map(|first| (first, hold_free_ports(first)))
            .find(|(_, ports)| ports.len() == usize::from(UDPHandler::PORT_COUNT))
            .unwrap();
        Cluster { links: Arc::default(), discovery_port, servers: BTreeMap::new(), spare_ports }
    }

    pub(crate) fn start_server(&mut self, id: &str) {
        self.start_server_with(id, "");
    }

    pub(crate) fn start_server_with(&mut self, id: &str, options: &str) {
        let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
        let public_addr = proxy.local_addr().unwrap();
        let server = self.launch(id, &format!("--public-port {} {options}", public_addr.port()));
        server.public_addr = public_addr;
        let addr = server.addr;
        self.links.start_proxy(proxy, id, addr);
    }

    /// Starts a server without a proxy.
    pub(crate) fn launch(&mut self, id: &str, options: &str) -> &mut Server {
        self.spare_ports.pop();
        let args = format!("server {id} --discovery-port {} {options}", self.discovery_port);
        // A process that another test is just starting can hold a copy of a freed socket for a moment.
        let mut attempts = (0..100).map(|_| Process::start(&args));
        let has_ports =
            |mut process: Process| process.sees("").contains("listens on").then_some(process);
        let mut process = attempts.find_map(has_ports).expect("the server's ports are taken");
        let addr = process.sees("listens on").rsplit(' ').next().unwrap().parse().unwrap();
        self.servers.insert(id.to_string(), Server { process, addr, public_addr: addr });
        self.server(id)
    }

    pub(crate) fn kill(&mut self, id: &str) {
        self.servers.remove(id);
        self.spare_ports.extend(hold_free_ports(self.discovery_port));
    }

    pub(crate) fn server(&mut self, id: &str) -> &mut Server {
        self.servers.get_mut(id).unwrap()
    }

    #[track_caller]
    pub(crate) fn agrees_on(&mut self, text: &str) {
        self.servers.values_mut().for_each(|server| server.process.believes(text));
    }

    /// A client that has joined the lobby: at the server `at`, or else where discovery sends it.
    pub(crate) fn client(&self, name: &str, at: Option<&str>) -> Process {
        let at =
            at.map_or(String::new(), |id| format!("--server {}", self.servers[id].public_addr));
        let mut client =
            Process::start(&format!("client {name} --discovery-port {} {at}", self.discovery_port));
        client.sees("you are in lobby");
        client
    }
}

fn hold_free_ports(first: u16) -> Vec<UdpSocket> {
    let ports = first..first + UDPHandler::PORT_COUNT;
    ports.filter_map(|port| UdpSocket::bind(("127.0.0.1", port)).ok()).collect()
}
