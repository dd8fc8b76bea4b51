//! Handshakes with a client that has installed the authority.

use std::collections::BTreeSet;

use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ClientConnection, Connection, RootCertStore, ServerConnection};

use super::super::{Fingerprint, provider};
use super::*;
use crate::network::tls::x509::Fields;

fn key() -> Key {
    Key::new([1; 32])
}

fn server(id: &str, hosts: &[&str], ranges: &[&str]) -> PrivateCertificates {
    let hosts: Vec<String> = hosts.iter().map(ToString::to_string).collect();
    let ranges = ranges.iter().map(|range| Site::range(range).unwrap()).collect();
    PrivateCertificates::new(&key(), id, &hosts, ranges).unwrap()
}

fn offer(server: &PrivateCertificates, others: &[&str]) -> Arc<Offer> {
    server.offer(others.iter().copied()).unwrap()
}

/// Whether a client that has `installed` accepts `server` as `host`.
fn accepts(installed: &Offer, server: &PrivateCertificates, host: &str) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add(installed.certificate.clone().into()).unwrap();
    let client = ClientConfig::builder_with_provider(provider());
    let client = client.with_safe_default_protocol_versions().unwrap();
    let client = client.with_root_certificates(roots).with_no_client_auth();
    let client = ClientConnection::new(client.into(), host.to_string().try_into().unwrap());
    let config = server.config(host.parse::<std::net::IpAddr>().is_err().then_some(host));
    let mut client = Connection::from(client.unwrap());
    let mut server = Connection::from(ServerConnection::new(config.unwrap()).unwrap());
    let pass = |from: &mut Connection, to: &mut Connection| {
        let mut records = Vec::new();
        while from.wants_write() {
            from.write_tls(&mut records).unwrap();
        }
        to.read_tls(&mut &records[..]).unwrap();
        to.process_new_packets().is_ok()
    };
    pass(&mut client, &mut server) && pass(&mut server, &mut client) && !client.is_handshaking()
}

/// Whether somebody with the cluster's key could pose as `host`.
fn vouches(installed: &Offer, host: &str) -> bool {
    accepts(installed, &server("other", &[host], &[]), host)
}

#[test]
fn the_authority_vouches_for_the_servers_and_for_no_other_site() {
    let n1 = server("n1", &["N1.chat.test", "chat", "10.0.0.1", "[2001:db8::1]", "é"], &[]);
    let installed = offer(&n1, &["n2.chat.test"]);
    for host in ["n1.chat.test", "chat", "10.0.0.1", "2001:db8::1"] {
        assert!(n1.serves(host) && accepts(&installed, &n1, host), "{host}");
    }
    assert!(vouches(&installed, "n2.chat.test") && !n1.serves("n2.chat.test"));
    let names = ["bank.test", "chat.test", "a.n1.chat.test", "xn1.chat.test", "bank.chat"];
    for host in names.into_iter().chain(["localhost", "127.0.0.1", "10.0.0.2", "2001:db8::2"]) {
        assert!(!vouches(&installed, host), "{host}");
    }
}

#[test]
fn a_kind_of_name_that_no_server_has_is_closed() {
    for own in ["n1.chat.test", "10.0.0.1", "2001:db8::1"] {
        let installed = offer(&server("n1", &[own], &[]), &[]);
        assert!(vouches(&installed, own), "{own}");
        for host in ["bank.test", "10.0.0.2", "2001:db8::2"] {
            assert!(!vouches(&installed, host), "{own} {host}");
        }
    }
}

#[test]
fn all_servers_offer_the_same_authority_and_it_has_the_key_that_terminals_pin() {
    let first = offer(&server("n1", &["a.test", "b.test", "10.0.0.1"], &[]), &["10.0.0.2"]);
    let second = offer(&server("n2", &["b.test", "A.test.", "10.0.0.2"], &[]), &["10.0.0.1"]);
    assert_eq!(first.pem(), second.pem());
    let pinned = Fingerprint::of(&CertificateDer::from(&first.certificate[..]));
    assert_eq!(pinned, Ok(Authority::new(&key()).unwrap().fingerprint()));
}

#[test]
fn a_new_name_leaves_the_installed_authority_valid_for_the_old_ones() {
    let installed = offer(&server("n1", &["n1.chat.test"], &[]), &[]);
    let n1 = server("n1", &["n1.chat.test", "n4.chat.test"], &[]);
    assert!(accepts(&installed, &n1, "n1.chat.test") && !vouches(&installed, "n4.chat.test"));
    assert!(vouches(&offer(&n1, &[]), "n4.chat.test"));
}

#[test]
fn servers_that_are_added_in_a_range_need_no_new_authority() {
    let n1 = server("n1", &["n1.chat.test", "10.0.0.1"], &["*.chat.test", "10.0.0.9/24"]);
    let installed = offer(&n1, &[]);
    let sites: Vec<String> = installed.sites().collect();
    assert_eq!(sites, ["chat.test and the names below it", "10.0.0.0/24"]);
    assert_eq!(offer(&n1, &["n4.chat.test", "10.0.0.4"]).pem(), installed.pem());
    assert!(vouches(&installed, "n4.chat.test") && vouches(&installed, "10.0.0.4"));
    assert!(!vouches(&installed, "xchat.test") && !vouches(&installed, "10.0.1.4"));
    // A name with another one below it.
    let nested = offer(&server("n1", &["chat.test", "n1.chat.test"], &[]), &[]);
    assert!(vouches(&nested, "chat.test") && vouches(&nested, "n1.chat.test"));
}

#[test]
fn different_certificates_have_different_serial_numbers() {
    let authority = Authority::new(&key()).unwrap();
    let mut certificates = vec![authority.issue("n1", &[]).unwrap().0[1].to_vec()];
    for host in ["a.test", "b.test"] {
        let hosts = [host.to_string()];
        certificates.extend([
            authority.issue("n1", &hosts).unwrap().0[0].to_vec(),
            authority.issue_for_browsers("n1", &hosts).unwrap().0[0].to_vec(),
            offer(&server("n1", &[host], &[]), &[]).certificate.clone(),
        ]);
    }
    let serial = |der: &Vec<u8>| Fields::of(der).unwrap().serial.to_vec();
    assert_eq!(certificates.iter().map(serial).collect::<BTreeSet<_>>().len(), 7);
}
