//! `/certificate`: the cluster's authority for people to install, with its fingerprint and instructions.
//!
//! This is the one page that other machines get without TLS: a browser cannot trust the server before it has the authority. People compare
//! the fingerprint with one that their operator gives them.

use super::files;
use super::hosts::split;
use super::request::Head;
use super::response::Response;
use crate::domain::content::ClusterStatus;
use crate::network::connection_manager::split_address;
use crate::network::tls::{PrivateCertificates, shown_fingerprint};

const PAGE: &str = "/certificate";
const STYLE: &str = "/certificate/page.css";
const AUTHORITY: &str = "/certificate/authority.crt";

/// Whether `path` belongs to this page.
pub(super) fn has(path: &str) -> bool {
    [PAGE, STYLE, AUTHORITY].contains(&path)
}

/// The answer to a request for one of the paths of this page.
pub(super) fn answer(
    head: &Head,
    private: Option<&PrivateCertificates>,
    status: &ClusterStatus,
) -> Response {
    let Some(private) = private else {
        let text = "There is nothing to install: this server has a public certificate, or does not use TLS.";
        return Response::text(404, text.into());
    };
    // The fingerprint must not change when a server restarts while a member is down.
    let addresses = status.addresses().filter_map(|address| split_address(address).ok());
    let offer = match private.offer(addresses.map(|(host, _)| host)) {
        Ok(offer) => offer,
        Err(error) => return Response::text(503, format!("cannot create a certificate: {error}")),
    };
    let (media_type, body) = match head.request.path.as_str() {
        STYLE => ("text/css; charset=utf-8", source("certificate/page.css")),
        // With this media type, iOS offers to install it.
        AUTHORITY => ("application/x-x509-ca-cert", offer.pem()),
        _ => {
            let (chat, note) = way_to_chat(head, private);
            let sites = offer.sites().map(|site| ["<li>", &escaped(&site), "</li>"].concat());
            let page = source("certificate/index.html")
                .replace("{sites}", &sites.collect::<String>())
                .replace("{fingerprint}", &shown_fingerprint(&offer.certificate))
                .replace("{chat}", &escaped(&chat))
                .replace("{note}", &escaped(&note));
            ("text/html; charset=utf-8", page)
        }
    };
    let policy = "default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
    Response::new(200, media_type, body.into()).with_header("Content-Security-Policy", policy)
}

fn source(name: &str) -> String {
    String::from_utf8_lossy(&files::current().remove(name).unwrap_or_default()).into_owned()
}

/// The address of the chat, and why the authority does not help there, if it does not.
fn way_to_chat(head: &Head, private: &PrivateCertificates) -> (String, String) {
    let Some(host) = head.request.host.as_deref().filter(|_| !head.is_proxied) else {
        return ("./".into(), String::new());
    };
    let name = split(host).0;
    let note = (!private.serves(name)).then(|| {
        format!("This server has no certificate for {name}. Use one of the names above, or ask the operator to start all servers with --web-host {name}")
    });
    (format!("https://{host}/"), note.unwrap_or_default())
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;")
}
