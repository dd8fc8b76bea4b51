//! A socket that never blocks, with or without TLS.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use roundtable::network::tls::ClientTls;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, ClientConnection, DigitallySignedStruct, Error, SignatureScheme};

/// How long connecting may take.
const CONNECT_LIMIT: Duration = Duration::from_secs(5);

/// The client's end of a connection. After a write or a read, TLS may have bytes to [`flush`](Write::flush).
#[derive(Debug)]
pub(crate) struct Socket {
    pub(super) stream: TcpStream,
    tls: Option<Box<ClientConnection>>,
}

impl Socket {
    /// Blocks until it is connected, but not for the handshake of TLS.
    pub(crate) fn connect(
        address: SocketAddr,
        tls: Option<&Arc<ClientConfig>>,
    ) -> io::Result<Self> {
        let stream = TcpStream::connect_timeout(&address, CONNECT_LIMIT)?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        let dial =
            |tls: &Arc<ClientConfig>| ClientConnection::new(tls.clone(), address.ip().into());
        let tls = tls.map(dial).transpose().map_err(io::Error::other)?;
        let mut tls = tls.map(Box::new);
        tls.iter_mut().for_each(|tls| tls.set_buffer_limit(None));
        Ok(Self { stream, tls })
    }

    /// Whether TLS has bytes to send.
    pub(super) fn wants_write(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.wants_write())
    }
}

impl Read for Socket {
    /// Reads from the socket once. `buffer` has room for all that this decrypts.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &mut self.tls else { return self.stream.read(buffer) };
        if tls.read_tls(&mut self.stream)? == 0 {
            return Ok(0);
        }
        match tls.process_new_packets().map_err(io::Error::other)?.plaintext_bytes_to_read() {
            0 => Err(ErrorKind::WouldBlock.into()),
            _ => tls.reader().read(buffer),
        }
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.tls {
            Some(tls) => tls.writer().write(bytes),
            None => self.stream.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
            tls.write_tls(&mut self.stream)?;
        }
        Ok(())
    }
}

/// The configuration of `tls`, without the check of the server's signatures. A browser does that on its own processor, while the load generator
/// would take the time from the servers. It speaks TLS only to servers that it has started.
pub(super) fn without_checks(tls: ClientTls) -> Arc<ClientConfig> {
    let mut config = ClientConfig::clone(&tls.config());
    config.dangerous().set_certificate_verifier(Arc::new(Credulous));
    config.into()
}

#[derive(Debug)]
struct Credulous;

impl ServerCertVerifier for Credulous {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ECDSA_NISTP256_SHA256]
    }
}
