//! The settings of a server that [`Settings`](super::Settings) has no field for. New settings go here.

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use crate::input::options::Keyword;
use crate::input::quantity::size;

// Each default must equal that of the field's type: `cli::dispatch` runs a server with `MoreSettings::default()`.
// A doc comment on the struct would replace the description of the command.
#[expect(missing_docs, reason = "the module describes it")]
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = None::<&str>)]
#[non_exhaustive]
pub struct MoreSettings {
    /// Whether the first password for a free name creates its account: open or closed
    #[arg(
        long = "registration",
        id = "registration",
        value_name = "HOW",
        default_value = "closed"
    )]
    #[arg(action = clap::ArgAction::Set, hide_possible_values = true)]
    #[arg(value_parser = Keyword(PossibleValuesParser::new(["open", "closed"])).map(|how| how == "open"))]
    pub registration_open: bool,
    /// Addresses or networks of reverse proxies, whose X-Forwarded-For names the client
    #[arg(long, value_name = "ADDRESS,…", value_delimiter = ',')]
    pub trusted_proxy: Vec<String>,
    /// Domains or networks that the authority for browsers also covers, for servers that are added later
    #[arg(long, value_name = "DOMAIN,…", value_delimiter = ',')]
    pub authority_for: Vec<String>,
    /// Maximum size of a shared file [default: 100MiB]
    #[arg(long, value_name = "BYTES", value_parser = size)]
    pub file_bytes_max: Option<u64>,
    /// Maximum size of all files of an account; all guests share one quota [default: 5GiB]
    #[arg(long, value_name = "BYTES", value_parser = size)]
    pub file_quota: Option<u64>,
    /// E-mail or https address at which push services can reach the operator [default: the chat page's]
    #[arg(long, value_name = "ADDRESS", value_parser = contact)]
    pub push_contact: Option<String>,
}

/// `text` as the URI that RFC 8292 asks for.
fn contact(text: &str) -> Result<String, String> {
    let text = crate::input::trim(text);
    let mail = text.strip_prefix("mailto:").unwrap_or(text).trim_start();
    let is_word =
        |it: &str| (1..=255).contains(&it.len()) && it.bytes().all(|c| c.is_ascii_graphic());
    let is_part = |it: &str| is_word(it) && !it.contains([':', '<', '@']);
    if text.strip_prefix("https://").is_some_and(is_word) {
        Ok(text.into())
    } else if mail.split_once('@').is_some_and(|(name, host)| is_part(name) && is_part(host)) {
        Ok(format!("mailto:{mail}"))
    } else {
        Err("is no address such as ops@example.org or https://example.org".into())
    }
}

#[cfg(test)]
mod tests {
    use super::contact;

    #[test]
    fn a_contact_is_an_address_for_mail_or_https() {
        for text in [" ops@example.org", "mailto:ops@example.org", "mailto: ops@example.org"] {
            assert_eq!(contact(text).unwrap(), "mailto:ops@example.org");
        }
        assert_eq!(contact("https://example.org/@ops").unwrap(), "https://example.org/@ops");
        for text in ["", "ops", "ops@", "https://", "http://a@example.org", "<ops@example.org>"] {
            assert!(contact(text).is_err(), "{text}");
        }
    }
}
