//! `/certificate`: the cluster's authority for people to install, with its fingerprint and instructions.
//!
//! This is the one page that other machines get without TLS: a browser cannot trust the server before it has the authority. People compare
//! the fingerprint with one that their operator gives them.
//!
//! The page has no script, so the server translates it, by the header `Accept-Language`. In `index.html`, `[[English]]` is a text to
//! translate. In `[[Open {{code}}.|about:config]]`, what follows the bar is shown as code.

use super::files;
use super::hosts::split;
use super::request::Head;
use super::response::Response;
use crate::network::connection_manager::split_address;
use crate::network::tls::{PrivateCertificates, shown_fingerprint};
use crate::protocol::content::ClusterStatus;
use crate::system::languages::Language;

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
    let language = Language::best(head.languages.iter().map(String::as_str));
    let Some(private) = private else {
        let text = language.translate(
            "There is nothing to install: this server has a public certificate, or does not use TLS.",
            &[],
        );
        return Response::text(404, text).with_header("Vary", "Accept-Language");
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
            let (chat, note) = way_to_chat(head, private, &language);
            let sites = offer.sites().map(|site| ["<li>", &escaped(&site), "</li>"].concat());
            let page = translated(&source("certificate/index.html"), &language)
                .replace("{sites}", &sites.collect::<String>())
                .replace("{fingerprint}", &shown_fingerprint(&offer.certificate))
                .replace("{chat}", &escaped(&chat))
                .replace("{note}", &escaped(&note));
            ("text/html; charset=utf-8", page)
        }
    };
    let policy = "default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
    let response = Response::new(200, media_type, body.into());
    response.with_header("Content-Security-Policy", policy).with_header("Vary", "Accept-Language")
}

fn translated(page: &str, language: &Language) -> String {
    let direction = if language.is_right_to_left() { "rtl" } else { "ltr" };
    let page = page.replace("{lang}", language.tag()).replace("{dir}", direction);
    let parts = page.split("[[").map(|part| {
        let Some((marked, markup)) = part.split_once("]]") else { return part.into() };
        let (english, code) = marked.split_once('|').unwrap_or((marked, ""));
        let template = escaped(language.translation_of(english).unwrap_or(english));
        let code = format!("<code dir=\"ltr\">{}</code>", escaped(code));
        language.fill(&template, &[("code", &code)]) + markup
    });
    parts.collect()
}

fn source(name: &str) -> String {
    String::from_utf8_lossy(&files::current().remove(name).unwrap_or_default()).into_owned()
}

/// The address of the chat, and why the authority does not help there, if it does not.
fn way_to_chat(
    head: &Head,
    private: &PrivateCertificates,
    language: &Language,
) -> (String, String) {
    let Some(host) = head.request.host.as_deref().filter(|_| !head.is_proxied) else {
        return ("./".into(), String::new());
    };
    let name = split(host).0;
    let note = (!private.serves(name)).then(|| {
        language.translate(
            "This server has no certificate for {{name}}. Use one of the names above, or ask the operator to start all servers with {{option}}",
            &[("name", name), ("option", &format!("--web-host {name}"))],
        )
    });
    (format!("https://{host}/"), note.unwrap_or_default())
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_translation_stays_text_and_code_keeps_its_direction() {
        let texts = r#"{"Run {{code}}.": "<b>شغّل {{code}} & [[x]]"}"#;
        let arabic = Language::of_file("ar.json".as_ref(), texts.as_bytes().into()).unwrap();
        assert_eq!(
            translated("<p lang={lang} dir={dir}>[[Run {{code}}.|a < b]] [[More]]</p>", &arabic),
            "<p lang=ar dir=rtl>&lt;b>شغّل \u{2068}<code dir=\"ltr\">a &lt; b</code>\u{2069} &amp; [[x]] More</p>"
        );
        let page = translated(&source("certificate/index.html"), &Language::english());
        assert!(
            !page.contains("[[") && !page.contains("{{") && page.contains("Privacy &amp; Security")
        );
    }
}
