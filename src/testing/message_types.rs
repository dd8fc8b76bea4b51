//! The types of messages, for the tests that try each one.

use std::collections::BTreeSet;

use crate::protocol::{Code, Envelope, Forwarded, RecordType, Request};

/// The name of each type, once.
pub(crate) fn all() -> BTreeSet<&'static str> {
    Envelope::type_names().collect()
}

/// Whether a client may send the type in its session.
pub(crate) fn is_request(type_name: &'static str) -> bool {
    let decoded = Request::decode(&Envelope::typed(type_name, ""), true);
    !decoded.is_err_and(|refusal| refusal.code == Code::UnexpectedType)
}

/// Whether a server forwards entries of the type to the leader.
pub(crate) fn is_forwarded(type_name: &str) -> bool {
    type_name.parse().is_ok_and(|stored: RecordType| stored.rules().forwarded != Forwarded::Never)
}

/// Whether version 0.2 has the type. Only those types keep an empty object as their content.
pub(crate) fn is_of_0_2(type_name: &'static str) -> bool {
    Envelope::typed(type_name, "").with_content(&serde_json::json!({})).content.object().is_some()
}
