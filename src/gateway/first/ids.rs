//! Message ids of the first protocol, which may be any text and usually contain the session.

use std::fmt::Write;

use crate::domain::checked::message_id_fault;
use crate::error::RequestError;

/// Begins an id that is escaped.
const ESCAPED: &str = "%%";

/// A shorter session is not hidden, in bytes: it can be guessed, and ids contain it by chance.
const HIDDEN_BYTES_MIN: usize = 8;

/// Converts the message ids of one session.
#[derive(Default)]
pub(super) struct MessageIds {
    /// The text that others must not see, and the one that they see in its place.
    hidden: Option<(String, String)>,
}

impl MessageIds {
    /// For the client's `session`. `id_of` gives the public id of a session.
    pub(super) fn new(session: &str, id_of: impl Fn(&str) -> String) -> Self {
        // After SESSION_EXPIRED the terminal client goes on as `<session>.1`, and keeps its ids.
        let first = session.rsplit_once('.').filter(|(_, count)| count.parse::<u64>().is_ok());
        let mut texts = first.map(|(first, _)| first).into_iter().chain([session]);
        let text = texts.find(|text| text.len() >= HIDDEN_BYTES_MIN);
        Self { hidden: text.map(|text| (text.into(), id_of(text))) }
    }

    /// The id under which the servers and other clients know the client's `id`.
    pub(super) fn for_server(&self, id: &str) -> Result<String, RequestError> {
        let mut id =
            self.hidden.as_ref().map_or(id.into(), |(text, shown)| id.replace(text, shown));
        if id.starts_with(ESCAPED) || !id.bytes().all(|byte| byte.is_ascii_graphic()) {
            id = id.bytes().fold(ESCAPED.into(), |mut escaped: String, byte| {
                if byte.is_ascii_graphic() && byte != b'%' {
                    escaped.push(byte.into());
                } else {
                    let _ = write!(escaped, "%{byte:02x}");
                }
                escaped
            });
        }
        match message_id_fault(&id).filter(|_| !id.is_empty()) {
            None => Ok(id),
            Some(fault) => {
                let reason = format!("the message id, as the servers store it, {fault}");
                Err(RequestError::InvalidField { message_id: String::new(), reason })
            }
        }
    }

    /// The reverse of [`for_server`](Self::for_server).
    pub(super) fn for_client(&self, id: &str) -> String {
        let id = id.strip_prefix(ESCAPED).and_then(unescaped).unwrap_or_else(|| id.into());
        match &self.hidden {
            Some((text, shown)) => id.replace(shown, text),
            None => id,
        }
    }
}

fn unescaped(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes: Vec<u8> = parts.next()?.into();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.extend(hex::decode(digits).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::domain::Secret;

    const SESSION: &str = "5f1c0a9e5f1c0a9e";

    #[test]
    fn a_renewed_session_hides_the_first_one() {
        let [first, renewed] = [SESSION, &format!("{SESSION}.1")].map(|session| {
            MessageIds::new(session, Secret::id_without)
                .for_server(&format!("{SESSION}-7"))
                .unwrap()
        });
        assert_eq!([&first, &renewed], [&format!("{}-7", Secret::id_without(SESSION)); 2]);
    }

    #[test]
    fn an_id_that_gets_too_long_is_refused() {
        let refused = MessageIds::default().for_server(&" ".repeat(43)).unwrap_err();
        assert!(refused.to_string().contains("131 bytes long, the limit is 128"), "{refused}");
    }

    proptest! {
        #[test]
        fn each_id_is_valid_hides_the_session_and_comes_back(
            before in "[%a0 é]{0,4}|.{0,3}",
            has_session: bool,
            after in "[%a0 é]{1,4}|.{1,3}",
        ) {
            let ids = MessageIds::new(SESSION, Secret::id_without);
            let id = format!("{before}{}{after}", if has_session { SESSION } else { "" });
            let stored = ids.for_server(&id).unwrap();
            prop_assert!(message_id_fault(&stored).is_none() && !stored.contains(SESSION));
            prop_assert_eq!(ids.for_client(&stored), id.clone());
            // The id of another client may be anything.
            ids.for_client(&format!("%%{id}"));
        }
    }
}
