//! Real sockets: what each side and a program between them can read, and who is refused.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::ops::ControlFlow;
use std::time::Duration;

use crossbeam_channel::{Receiver, unbounded};
use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;

use super::*;
use crate::network::{
    ConnectionManager, ConnectionSettings, Received, TCPConnection, TlsSettings, bind_listener,
};
use crate::protocol::Envelope;
use crate::system::threads::Threads;

const LONG: Duration = Duration::from_secs(30);
/// The longest record, in bytes.
const RECORD: usize = 16 * 1024;

fn key(byte: u8) -> Key {
    Key::new([byte; 32])
}

fn pin(byte: u8) -> ClientTls {
    let fingerprint = Authority::new(&key(byte)).unwrap().fingerprint();
    ClientTls::new(Trust::Cluster(fingerprint)).unwrap()
}

/// The connections of one program, which end with it.
struct Program {
    manager: Arc<ConnectionManager>,
    threads: Threads,
}

impl Program {
    fn new(tls: TlsSettings) -> Self {
        let threads = Threads::new("tls");
        let settings = ConnectionSettings { tls, ..ConnectionSettings::new("n1") };
        Self { manager: ConnectionManager::new(settings, threads.clone()).into(), threads }
    }

    fn server() -> Self {
        let accepts = ServerTls::new(&key(1), "n1", &[], false).unwrap();
        Self::new(TlsSettings { accepts: Some(accepts.into()), dials: None })
    }

    fn client(dials: ClientTls) -> Self {
        Self::new(TlsSettings { accepts: None, dials: Some(dials) })
    }

    /// Accepts a connection and reads it on a thread of its own.
    fn accept(&self, listener: &TcpListener) -> (Arc<TCPConnection>, Receiver<Received>) {
        let conn = self.manager.wrap_socket(listener.accept().unwrap().0).unwrap();
        let (tell, told) = unbounded();
        let callback = move |received| {
            // Not every test listens to the end.
            let _ = tell.send(received);
            ControlFlow::Continue(())
        };
        self.manager.listen_to_connection(&conn, callback).unwrap();
        (conn, told)
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.threads.stop();
        self.manager.close_all();
        assert!(self.threads.join(LONG), "{:?}", self.threads.running());
        assert!(self.threads.panics().is_empty());
    }
}

/// What the client gets, and both ends of the server's side.
type Connected = (io::Result<Arc<TCPConnection>>, Arc<TCPConnection>, Receiver<Received>);

/// Connects `client` to `server`, whose listener is behind `address`.
fn connect(client: &Program, server: &Program, listener: &TcpListener, port: u16) -> Connected {
    std::thread::scope(|scope| {
        let dialled = scope.spawn(|| client.manager.connect_to("127.0.0.1", port));
        let (conn, told) = server.accept(listener);
        (dialled.join().unwrap(), conn, told)
    })
}

fn listen() -> (TcpListener, u16) {
    let listener = bind_listener("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

fn chat(id: &str, text: &str) -> Envelope {
    Envelope::typed("CHAT", "alice").with_id(id).in_room("lobby").with_content(text)
}

/// The messages of the next batch.
fn next_batch(told: &Receiver<Received>) -> Vec<Envelope> {
    match told.recv_timeout(LONG).unwrap() {
        Received::Batch(batch) => batch.iter().map(|frame| frame.to_message().unwrap()).collect(),
        received => panic!("no messages: {received:?}"),
    }
}

fn reason(told: &Receiver<Received>) -> String {
    match told.recv_timeout(LONG).unwrap() {
        Received::Closed { reason } => reason,
        received => panic!("not closed: {received:?}"),
    }
}

#[test]
fn a_slow_client_gets_everything_in_order() {
    const MANY: usize = 1_000;
    let (server, client) = (Program::server(), Program::client(pin(1)));
    let (listener, port) = listen();
    let (dialled, conn, told) = connect(&client, &server, &listener, port);
    let dialled = dialled.unwrap();
    dialled.send(&chat("a", "hello"));
    assert_eq!(next_batch(&told), [chat("a", "hello")]);
    // Some four megabytes: more than the sockets hold, so a thread writes the rest.
    for number in 0..MANY {
        conn.send(&chat(&number.to_string(), &"x".repeat(4 * number)));
    }
    for number in 0..MANY {
        let msg = dialled.receive().unwrap().unwrap();
        assert_eq!(msg, chat(&number.to_string(), &"x".repeat(4 * number)));
    }
    conn.close_after_flush();
    assert!(dialled.receive().unwrap().is_none(), "closed in order");
}

#[test]
fn a_client_with_the_fingerprint_of_another_cluster_refuses_the_server() {
    let (server, client) = (Program::server(), Program::client(pin(2)));
    let (listener, port) = listen();
    let (dialled, _, told) = connect(&client, &server, &listener, port);
    let refusal = dialled.unwrap_err();
    assert!(refusal.to_string().contains("another cluster"), "{refusal}");
    reason(&told);
}

#[test]
fn a_client_that_trusts_a_fingerprint_says_nothing_to_a_server_without_tls() {
    let (server, client) = (Program::new(TlsSettings::default()), Program::client(pin(1)));
    let (listener, port) = listen();
    let (dialled, _, _) = connect(&client, &server, &listener, port);
    let refusal = dialled.unwrap_err();
    assert_eq!(refusal.kind(), ErrorKind::InvalidData, "{refusal}");
}

#[test]
fn only_a_holder_of_the_key_counts_as_one() {
    // It claims to be a server, and has no certificate.
    let trust = Trust::Cluster(Authority::new(&key(1)).unwrap().fingerprint());
    let mut config = trusting(trust).unwrap().with_no_client_auth();
    config.alpn_protocols = vec![OF_PEERS.into()];
    let liar = ClientTls { config: config.into(), checks_host: false };
    let server = Program::server();
    for (dials, is_served, has_key) in [
        (ClientTls::with_key(&key(1)).unwrap(), true, true),
        (pin(1), true, false),
        (ClientTls::with_key(&key(2)).unwrap(), false, false),
        (liar, false, false),
    ] {
        let client = Program::client(dials);
        let (listener, port) = listen();
        let (dialled, conn, told) = connect(&client, &server, &listener, port);
        if let Ok(dialled) = dialled {
            dialled.send(&chat("a", "hello"));
        }
        match told.recv_timeout(LONG).unwrap() {
            Received::Batch(_) => assert!(is_served),
            received => assert!(!is_served, "{received:?}"),
        }
        assert_eq!(conn.has_key(), has_key);
    }
}

/// A certificate for `localhost` that expires on the first day of `year`, and the files of the certificate and its private key.
struct Issued {
    certificate: CertificateDer<'static>,
    files: [String; 2],
}

fn issue(year: i32) -> Issued {
    let pair = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(["localhost".to_string()]).unwrap();
    params.not_after = rcgen::date_time_ymd(year, 1, 1);
    let certificate = params.self_signed(&pair).unwrap().der().clone();
    let pem = |name: &str, bytes: &[u8]| {
        let text = data_encoding::BASE64.encode(bytes);
        format!("-----BEGIN {name}-----\n{text}\n-----END {name}-----\n")
    };
    let files = [pem("CERTIFICATE", &certificate), pem("PRIVATE KEY", &pair.serialize_der())];
    Issued { certificate, files }
}

#[test]
fn a_renewed_public_certificate_is_used_without_a_restart_and_pins_stay_valid() {
    let folder = tempfile::tempdir().unwrap();
    let files = [folder.path().join("chain.pem"), folder.path().join("key.pem")];
    let write = |issued: &Issued| {
        for (path, text) in files.iter().zip(&issued.files) {
            std::fs::write(path, text).unwrap();
        }
    };
    let (old, new) = (issue(2100), issue(2200));
    write(&old);
    let public = PublicCertificate::open(&files[0], &files[1]).unwrap();
    assert_eq!(public.expires(), Duration::from_secs(4_102_444_800));
    let tls = ServerTls::new(&key(1), "n1", &[], false).unwrap().with_public(public);
    let tls = Arc::new(tls);
    let server = Program::new(TlsSettings { accepts: Some(Arc::clone(&tls)), dials: None });
    // Like a browser that trusts this certificate alone.
    let browser = |issued: &Issued| {
        let mut roots = RootCertStore::empty();
        roots.add(issued.certificate.clone()).unwrap();
        let config = ClientConfig::builder_with_provider(provider());
        let config = config.with_protocol_versions(&[&version::TLS13]).unwrap();
        let config = config.with_root_certificates(roots).with_no_client_auth();
        ClientTls { config: config.into(), checks_host: true }
    };
    let is_accepted = |dials| {
        let (listener, port) = listen();
        let client = Program::client(dials);
        std::thread::scope(|scope| {
            let dialled = scope.spawn(|| client.manager.connect_to("localhost", port));
            server.accept(&listener);
            dialled.join().unwrap().is_ok()
        })
    };
    assert!(is_accepted(browser(&old)) && !is_accepted(browser(&new)) && is_accepted(pin(1)));
    let public = tls.public().unwrap();
    assert!(!public.reload().unwrap(), "nothing has changed");
    // Half of a renewal: the key fits no longer.
    std::fs::write(&files[1], &new.files[1]).unwrap();
    public.reload().unwrap_err();
    assert!(is_accepted(browser(&old)));
    write(&new);
    assert!(public.reload().unwrap());
    assert!(!is_accepted(browser(&old)) && is_accepted(browser(&new)) && is_accepted(pin(1)));
    assert!(public.expires() > Duration::from_secs(4_102_444_800));
}

/// Copies bytes from one socket to the other, and into `seen`.
fn relay(mut from: &TcpStream, mut to: &TcpStream, seen: &Mutex<Vec<u8>>) {
    let mut bytes = [0; 4096];
    while let Ok(count @ 1..) = from.read(&mut bytes) {
        seen.lock().extend_from_slice(&bytes[..count]);
        if to.write_all(&bytes[..count]).is_err() {
            break;
        }
    }
    // The other side may have closed already.
    let _ = to.shutdown(Shutdown::Write);
}

#[test]
fn a_program_between_client_and_server_reads_no_message() {
    let (server, client) = (Program::server(), Program::client(pin(1)));
    let ((listener, port), (between, between_port)) = (listen(), listen());
    let seen = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let near = between.accept().unwrap().0;
            let far = TcpStream::connect(("127.0.0.1", port)).unwrap();
            std::thread::scope(|scope| {
                scope.spawn(|| relay(&near, &far, &seen));
                relay(&far, &near, &seen);
            });
        });
        let (dialled, conn, told) = connect(&client, &server, &listener, between_port);
        let dialled = dialled.unwrap();
        dialled.send(&chat("a", "the plan"));
        assert_eq!(next_batch(&told), [chat("a", "the plan")]);
        conn.send(&chat("b", "the answer"));
        assert_eq!(dialled.receive().unwrap(), Some(chat("b", "the answer")));
        dialled.close();
        conn.close();
    });
    let seen = seen.into_inner();
    assert!(seen.len() > 1_000, "it was there");
    for word in ["plan", "answer", "CHAT", "alice", "lobby"] {
        assert!(!seen.windows(word.len()).any(|bytes| bytes == word.as_bytes()), "{word}");
    }
}

#[test]
fn a_handshake_that_never_ends_is_refused_or_ends_with_its_connection() {
    let server = Program::server();
    let (listener, port) = listen();
    // The head of a record of 512 bytes, and nothing more.
    let mut silent = TcpStream::connect(("127.0.0.1", port)).unwrap();
    silent.write_all(&[FIRST_BYTE, 3, 1, 2, 0, 1]).unwrap();
    let (conn, told) = server.accept(&listener);
    while !conn.is_encrypted() {
        std::thread::yield_now();
    }
    // What the server sends before it closes, as after a timeout, does not leave in plain text.
    conn.send(&chat("a", "too late"));
    conn.close();
    reason(&told);
    let mut answer = Vec::new();
    let _ = silent.read_to_end(&mut answer);
    assert_eq!(answer, b"");
    // A first message of 16 MB, which the server does not wait for.
    let mut endless = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let (_conn, told) = server.accept(&listener);
    let mut record = vec![0; 5 + RECORD];
    record[..5].copy_from_slice(&[FIRST_BYTE, 3, 1, (RECORD >> 8) as u8, 0]);
    record[5..9].copy_from_slice(&[1, 0xff, 0xff, 0xff]);
    let sent = (0..1_000).take_while(|_| endless.write_all(&record).is_ok()).count();
    reason(&told);
    assert!(sent < 1_000, "the server read it all");
}

#[test]
fn only_this_machine_may_do_without_tls() {
    let tls = |accepts_plain| ServerTls::new(&key(1), "n1", &[], accepts_plain).unwrap();
    for (ip, is_local) in
        [("127.0.0.1", true), ("::1", true), ("::ffff:127.0.0.1", true), ("10.0.0.1", false)]
    {
        let ip = ip.parse().unwrap();
        assert_eq!(tls(false).is_required(ip), !is_local, "{ip}");
        assert!(!tls(true).is_required(ip), "{ip}");
    }
}
