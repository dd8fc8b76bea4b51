//! Checks the page's lists of message types against the server's.

use std::collections::BTreeSet;

use strum::VariantNames;

use crate::protocol::{Envelope, Forwarded, RecordType, Request};

const LISTS: [(&str, &str); 5] = [
    ("CHANGES", include_str!("../../../web/chat/model/state.js")),
    ("IN_ROOM", include_str!("../../../web/chat/model/state.js")),
    ("SENT_ONCE", include_str!("../../../web/chat/session/requests.js")),
    ("ANSWERS", include_str!("../../../web/chat/session/session.js")),
    ("ACCEPTS", include_str!("../../../web/chat/session/session.js")),
];

/// Types, and the lists that have them. A new type fails a test until somebody has decided that.
const TYPES: &[(&str, &str)] = &[
    ("EDIT REACT READ_THREAD FOLLOW PIN MARK", "CHANGES IN_ROOM"),
    ("TIMER", "CHANGES IN_ROOM ANSWERS"),
    ("CREATE INVITE PERSON ROOM PROFILE TEAM", "CHANGES"),
    ("TOPIC MODE KICK AWAY", "SENT_ONCE"),
    ("ACCOUNT LOGIN FINISH_UPGRADE", "SENT_ONCE ANSWERS"),
    (
        "AUDIT MARKED QUOTATION LINK_PREVIEW STATS HISTORY SEARCH USERS THREAD INBOX UPLOAD DOWNLOAD PUSH DIRECTORY \
        ROSTER RESOLVE MAIL",
        "ANSWERS",
    ),
    ("HOME ROOMS PEOPLE STATUS", "ANSWERS ACCEPTS"),
    ("COMMAND", "SENT_ONCE ACCEPTS"),
    ("UPDATE TYPING PRESENCE", "ACCEPTS"),
    // The session has code of its own for the first of these, and never sees the others.
    (
        "CLIENT_JOIN CLIENT_LEAVE JOIN_ROOM LEAVE_ROOM CHAT DELETE READ RENAME RESUME CANCEL_UPLOAD HEARTBEAT DISCOVERY \
        ACK ERROR ELECTION ELECTION_OK COORDINATOR SYNC METADATA_UPDATE HELLO JOIN MEMBERS MEMBER NOOP REQUEST_VOTE \
        APPEND_ENTRIES INSTALL_SNAPSHOT TIMEOUT_NOW READ_INDEX FORGET ERASE FILE_SYNCED ENROL IMPORT UPGRADE MIGRATE \
        RULES_0_6 RULES_0_7 RULES_0_8 RULES_0_9 RULES_0_10 EVENTS DELIVERED SITE CERTIFICATE SETTINGS",
        "",
    ),
];

/// The types in the list `name`. With an empty name: all types.
fn types_in(name: &str) -> BTreeSet<&'static str> {
    let rows = TYPES.iter().filter(|(_, lists)| lists.contains(name));
    rows.flat_map(|(types, _)| types.split(' ')).collect()
}

#[test]
fn each_list_of_the_page_has_exactly_its_types() {
    assert_eq!(types_in(""), Envelope::type_names().collect());
    for (name, script) in LISTS {
        let (_, rest) = script.split_once(&format!("const {name} = ")).unwrap();
        let mut listed: Vec<&str> = serde_json::from_str(rest.split_once(';').unwrap().0).unwrap();
        listed.sort_unstable();
        assert_eq!(listed, Vec::from_iter(types_in(name)), "{name}");
    }
}

#[test]
fn the_page_repeats_only_commands_that_the_log_applies_once() {
    use RecordType as T;
    for name in types_in("CHANGES") {
        let record_type: RecordType = name.parse().unwrap();
        let is_note = matches!(record_type, T::Topic | T::Mode | T::Kick | T::Away | T::Read);
        let is_command =
            Request::VARIANTS.contains(&name) && record_type.rules().forwarded != Forwarded::Never;
        assert!(is_command && !is_note, "{name}");
    }
}
