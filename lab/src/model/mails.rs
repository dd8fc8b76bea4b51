//! What the stages that send mail share.

use serde_json::{Value, json};

/// The content of a SETTINGS that turns mail on. No simulated server connects to that address.
pub(super) fn mail_settings() -> Value {
    json!({"values": {"smtp-server": "smtp://127.0.0.1:25", "mail-from": "chat@example.org", "chat-url": "https://chat.example.org/"}})
}

/// The kind of the link in `mail`, its user name and its secret.
pub(super) fn link_in(mail: &str) -> Option<(&str, &str, &str)> {
    let link = mail.split_whitespace().find(|word| word.contains(":rt-"))?.split_once('#')?.1;
    let (rest, secret) = link.rsplit_once(':')?;
    let (kind, name) = rest.rsplit_once([':', '='])?;
    Some((kind, name, secret))
}
