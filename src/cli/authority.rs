//! `roundtable invite --authority`: prints the fingerprint of the authority that people install in their browsers.
//!
//! It downloads the authority from each server, as people do, but over a connection that proves the server to be of the cluster.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use super::Outcome;
use super::connect::Servers;
use super::output::{note, say};
use crate::client::status_query::connected;
use crate::client::{QueryError, fetch_status};
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::network::TCPConnection;
use crate::network::tls::{ClientTls, shown_fingerprint};

/// The most bytes that are read of an answer.
const ANSWER_BYTES_MAX: usize = 64 * 1024;
const SEND_TIMEOUT: Duration = Duration::from_secs(5);

/// Prints where each server offers the authority, and its fingerprint.
pub(super) fn run(servers: &Servers) -> Result<Outcome, StartError> {
    let status = servers.ask(|address, tls| fetch_status(address, "", tls))?;
    let mut fingerprints = BTreeSet::new();
    for server in status.addresses() {
        let address = visible(server);
        let mut offered = fingerprint_at(server, servers.tls.as_ref());
        // A container may not reach its own published address.
        if offered.is_err()
            && status.servers.iter().any(|own| own.id == status.node && own.address == *server)
        {
            offered = servers.ask(fingerprint_at);
        }
        match offered {
            Ok(Some(fingerprint)) => {
                say!("http://{address}/certificate  {fingerprint}");
                fingerprints.insert(fingerprint);
            }
            Ok(None) => note!("{address} has a public certificate"),
            Err(error) => note!("{address} does not answer: {}", visible(&error.to_string())),
        }
    }
    match fingerprints.len() {
        0 => Err(StartError::Other("no server offers an authority to install".into())),
        1 => Ok(Outcome::Done),
        _ => Err(StartError::Other(
            "the servers offer different authorities; give all the same --web-host and --authority-for".into(),
        )),
    }
}

/// The fingerprint of the authority that the server at `address` offers, if it offers one.
pub(super) fn fingerprint_at(
    address: &str,
    tls: Option<&ClientTls>,
) -> Result<Option<String>, QueryError> {
    let offered = connected(address, tls, |conn| Ok(download(conn)?))?;
    Ok(offered.map(|certificate| shown_fingerprint(&certificate)))
}

/// The authority that the server offers. `None` if it offers none.
fn download(conn: &TCPConnection) -> io::Result<Option<CertificateDer<'static>>> {
    conn.write_raw(b"GET /certificate/authority.crt HTTP/1.0\r\n\r\n", SEND_TIMEOUT)?;
    let mut answer = Vec::new();
    let take = |bytes: &[u8]| (!bytes.is_empty()).then(|| (bytes.to_vec(), bytes.len()));
    while answer.len() < ANSWER_BYTES_MAX
        && let Some(more) = conn.receive_raw(take)?
    {
        answer.extend(more);
        if let Ok(certificate) = CertificateDer::from_pem_slice(&answer) {
            return Ok(Some(certificate));
        }
    }
    Ok(None)
}
