//! Checks the page's lists of message types against the server's.

use crate::domain::Kind;
use crate::domain::message::kind::{Forwarded, Handling};

const LISTS: [(&str, &str); 5] = [
    ("CHANGES", include_str!("../../../web/chat/model/state.js")),
    ("IN_ROOM", include_str!("../../../web/chat/model/state.js")),
    ("SENT_ONCE", include_str!("../../../web/chat/session/requests.js")),
    ("ANSWERS", include_str!("../../../web/chat/session/session.js")),
    ("ACCEPTS", include_str!("../../../web/chat/session/session.js")),
];

/// The lists that have `kind`. There is no default, so a new type does not compile until somebody has decided that.
#[expect(clippy::too_many_lines, reason = "one table, with a row for each type")]
fn lists_of(kind: Kind) -> &'static str {
    use Kind as T;
    match kind {
        T::Edit | T::React | T::ReadThread | T::Follow | T::Pin | T::Mark => "CHANGES IN_ROOM",
        T::Timer => "CHANGES IN_ROOM ANSWERS",
        T::Create | T::Invite | T::Person | T::Room | T::Profile | T::Team => "CHANGES",
        T::Topic | T::Mode | T::Kick | T::Away => "SENT_ONCE",
        T::Account | T::Login | T::FinishUpgrade => "SENT_ONCE ANSWERS",
        T::Audit
        | T::Marked
        | T::Quotation
        | T::LinkPreview
        | T::Stats
        | T::History
        | T::Search
        | T::Users
        | T::Thread
        | T::Inbox
        | T::Upload
        | T::Download
        | T::Push
        | T::Directory
        | T::Roster
        | T::Resolve
        | T::Mail => "ANSWERS",
        T::Home | T::Rooms | T::People | T::Status => "ANSWERS ACCEPTS",
        T::Command => "SENT_ONCE ACCEPTS",
        T::Update | T::Typing | T::Presence => "ACCEPTS",
        // The session has code of its own for the first of these, and never sees the others.
        T::ClientJoin
        | T::ClientLeave
        | T::JoinRoom
        | T::LeaveRoom
        | T::Chat
        | T::Delete
        | T::Read
        | T::Rename
        | T::Resume
        | T::CancelUpload
        | T::Heartbeat
        | T::Discovery
        | T::Ack
        | T::Error
        | T::Election
        | T::ElectionOk
        | T::Coordinator
        | T::Sync
        | T::MetadataUpdate
        | T::Hello
        | T::Join
        | T::Members
        | T::Member
        | T::Noop
        | T::RequestVote
        | T::AppendEntries
        | T::InstallSnapshot
        | T::TimeoutNow
        | T::ReadIndex
        | T::Forget
        | T::Erase
        | T::FileSynced
        | T::Enrol
        | T::Import
        | T::Upgrade
        | T::Migrate
        | T::Rules0_6
        | T::Rules0_7
        | T::Rules0_8
        | T::Rules0_9
        | T::Events
        | T::Delivered
        | T::Site
        | T::Certificate
        | T::Settings => "",
    }
}

#[test]
fn each_list_of_the_page_has_exactly_its_types() {
    for (name, script) in LISTS {
        let (_, rest) = script.split_once(&format!("const {name} = ")).unwrap();
        let names: Vec<String> = serde_json::from_str(rest.split_once(';').unwrap().0).unwrap();
        let mut listed: Vec<Kind> = names.iter().map(|name| name.parse().unwrap()).collect();
        listed.sort();
        let expected = Kind::ALL.iter().filter(|kind| lists_of(**kind).contains(name));
        assert_eq!(listed, expected.copied().collect::<Vec<_>>(), "{name}");
    }
}

#[test]
fn the_page_repeats_only_commands_that_the_log_applies_once() {
    for kind in Kind::ALL.iter().filter(|kind| lists_of(**kind).contains("CHANGES")) {
        let rules = kind.rules();
        assert!(
            rules.request == Handling::Command
                && rules.forwarded != Forwarded::Never
                && !rules.is_note,
            "{kind}"
        );
    }
}
