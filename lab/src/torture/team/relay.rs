//! Passes requests on to an object store, and refuses, cuts or stalls chosen ones.
//!
//! The servers send a request only after the previous answer, so each begins a read. That spares the relay a parser of HTTP.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use roundtable::system::threads::Threads;

use crate::model::story::StoreRequest;

const REFUSAL: &str = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 36\r\n\r\n<Error><Code>SlowDown</Code></Error>";

#[derive(Clone, Copy)]
enum Fault {
    Refuse,
    Cut,
    Stall,
}

/// What happens to the next request of each of these kinds.
type Faults = Arc<Mutex<Vec<(StoreRequest, Fault)>>>;

pub(super) struct Relay {
    pub(super) address: SocketAddr,
    faults: Faults,
    threads: Arc<Threads>,
}

impl Relay {
    pub(super) fn start(store: SocketAddr) -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let relay = Self {
            address: listener.local_addr()?,
            faults: Arc::default(),
            threads: Threads::new("relay").into(),
        };
        let (threads, faults) = (relay.threads.clone(), relay.faults.clone());
        relay.threads.spawn("accept", move || {
            for client in listener.incoming().take_while(|_| !threads.is_stopped()).flatten() {
                let faults = faults.clone();
                // A connection that fails is one more fault of the store.
                let _ = threads.spawn("requests", move || _ = serve(&client, store, &faults));
            }
        })?;
        Ok(relay)
    }

    /// Lets the next three requests of this `kind` fail. They do not add up: a store that fails for long is down.
    pub(super) fn fail(&self, kind: StoreRequest) {
        let mut faults = self.faults.lock();
        faults.retain(|it| it.0 != kind);
        faults.extend([Fault::Refuse, Fault::Cut, Fault::Stall].map(|it| (kind, it)));
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.threads.stop();
        let _ = TcpStream::connect(self.address);
        self.threads.join(Duration::from_secs(5));
    }
}

fn kind_of(bytes: &[u8]) -> Option<StoreRequest> {
    let has = |part: &str| memchr::memmem::find(bytes, part.as_bytes()).is_some();
    match bytes.get(..9)? {
        b"PUT /chat" => Some(StoreRequest::Write),
        b"GET /chat" if has("list-type") => Some(StoreRequest::Listing),
        // Not the probe by which a server asks whether the store is there.
        b"GET /chat"
            if has("/backups/") || (1..=9).any(|digit| has(&format!("/files/{digit}"))) =>
        {
            Some(StoreRequest::Read)
        }
        _ => None,
    }
}

fn serve(mut client: &TcpStream, store: SocketAddr, faults: &Faults) -> io::Result<()> {
    let mut store = &TcpStream::connect(store)?;
    client.set_nodelay(true).and(store.set_nodelay(true))?;
    std::thread::scope(|scope| {
        scope.spawn(move || {
            let _ = io::copy(&mut store, &mut client);
            client.shutdown(Shutdown::Write)
        });
        forward(client, store, faults).and(store.shutdown(Shutdown::Both))
    })
}

fn forward(mut client: &TcpStream, mut store: &TcpStream, faults: &Faults) -> io::Result<()> {
    let mut buffer = vec![0; 64 << 10];
    while let count @ 1.. = client.read(&mut buffer)? {
        let kind = kind_of(&buffer[..count]);
        let fault = faults.lock().extract_if(.., |it| Some(it.0) == kind).next();
        match fault.map(|it| it.1) {
            None => store.write_all(&buffer[..count])?,
            Some(Fault::Cut) => return store.write_all(&buffer[..count - 1]),
            Some(Fault::Refuse) => client.write_all(REFUSAL.as_bytes())?,
            Some(Fault::Stall) => {}
        }
        if fault.is_some() {
            return io::copy(&mut client, &mut io::sink()).map(drop);
        }
    }
    Ok(())
}
