//! The protocol's pages match the program: each example is parsed and serialised again.

use std::collections::BTreeSet;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use strum::{EnumCount, IntoEnumIterator};

use crate::domain::checked::NUMBER_MAX;
use crate::domain::content::{
    AccountContent, Away, ClientHeartbeat, ClientJoin, ClusterStatus, Coordinator, Deletion,
    DiscoveryContent, ElectionContent, ElectionOk, Entrance, Heartbeat, Held, Hello, HistoryPage,
    HistoryRequest, JoinRoom, Joined, Kick, Leave, MemberContent, MetadataContent, Mode, NewName,
    Presence, Question, ReadMarker, Registration, Rename, Statistics, StatusRequest, SyncContent,
    TermStart, TopicChange, Users, UsersRequest, Welcome,
};
use crate::domain::content::{ClusterIds, Join, JoinAck, MembersContent};
use crate::domain::content::{SearchPage, SearchRequest};
use crate::domain::{
    Address, Cause, Content, ErrorReply, Incarnation, Kind, Message, content, raft_content,
};
use crate::error::RequestError;

const MESSAGES: &str = include_str!("../../../docs/reference/messages.md");
const PROTOCOL: &str = include_str!("../../../docs/integrate/protocol.md");

/// The code block of the protocol's page that begins with `start`, without `start`.
fn block(start: &str) -> &'static str {
    let (_, rest) = PROTOCOL.split_once(start).unwrap();
    rest.split_once("```").unwrap().0
}

/// Each example, with the type of its content, which the sentence before it names.
fn examples() -> Vec<(&'static str, &'static str)> {
    let (mut content_type, mut found) = ("", Vec::new());
    for line in MESSAGES.lines() {
        if line.starts_with('{') {
            assert_ne!(content_type, "", "no type is named before {line}");
            found.push((content_type, line));
        } else if let Some((before, _)) =
            ["`](../../src/domain/", "`](../../src/server/replicated_log/sites/"]
                .iter()
                .find_map(|it| line.split_once(it))
        {
            content_type = before.rsplit_once("[`").unwrap().1;
        } else if line.contains("<!-- no struct -->") {
            content_type = "no type";
        }
    }
    found
}

/// Parses `content` as a `T` and serialises it again.
fn rewrite<T: Serialize + DeserializeOwned>(content: &Content) -> Result<Content, String> {
    let read = content.parse::<T>().map_err(|error| format!("{error}: {content:?}"))?;
    Ok(Content::object(&read))
}

fn rewrite_as(content_type: &str, content: &Content) -> Result<Content, String> {
    match content_type {
        "ClientJoin" => rewrite::<ClientJoin>(content),
        "Welcome" => rewrite::<Welcome>(content),
        "JoinRoom" => rewrite::<JoinRoom>(content),
        "Joined" => rewrite::<Joined>(content),
        "ErrorReply" => rewrite::<ErrorReply>(content),
        "ErrorContent" => rewrite::<content::ErrorContent>(content),
        "DiscoveryContent" => rewrite::<DiscoveryContent>(content),
        "ClusterStatus" => rewrite::<ClusterStatus>(content),
        "StatusRequest" => rewrite::<StatusRequest>(content),
        "MemberContent" => rewrite::<MemberContent>(content),
        "AuditRequest" => rewrite::<content::audit::AuditRequest>(content),
        "AuditPage" => rewrite::<content::audit::AuditPage>(content),
        "SettingsRequest" => rewrite::<content::settings::SettingsRequest>(content),
        "SettingsAnswer" => rewrite::<content::settings::SettingsAnswer>(content),
        "Enrolment" => rewrite::<content::enrolment::Enrolment>(content),
        "CertificateRequest" => rewrite::<content::certificate::CertificateRequest>(content),
        "Order" => rewrite::<crate::server::replicated_log::sites::orders::Order>(content),
        "Deletion" => rewrite::<Deletion>(content),
        "HistoryRequest" => rewrite::<HistoryRequest>(content),
        "HistoryPage" => rewrite::<HistoryPage>(content),
        "SearchRequest" => rewrite::<SearchRequest>(content),
        "SearchPage" => rewrite::<SearchPage>(content),
        "Statistics" => rewrite::<Statistics>(content),
        "Registration" => rewrite::<Registration>(content),
        "TopicChange" => rewrite::<TopicChange>(content),
        "Mode" => rewrite::<Mode>(content),
        "Kick" => rewrite::<Kick>(content),
        "Away" => rewrite::<Away>(content),
        "ReadMarker" => rewrite::<ReadMarker>(content),
        "ReadPosition" => rewrite::<content::ReadPosition>(content),
        "Entrance" => rewrite::<Entrance>(content),
        "NewName" => rewrite::<NewName>(content),
        "Rename" => rewrite::<Rename>(content),
        "Leave" => rewrite::<Leave>(content),
        "UsersRequest" => rewrite::<UsersRequest>(content),
        "Users" => rewrite::<Users>(content),
        "ClientHeartbeat" => rewrite::<ClientHeartbeat>(content),
        "AccountContent" => rewrite::<AccountContent>(content),
        "Hello" => rewrite::<Hello>(content),
        "ClusterIds" => rewrite::<ClusterIds>(content),
        "Heartbeat" => rewrite::<Heartbeat>(content),
        "ElectionContent" => rewrite::<ElectionContent>(content),
        "Question" => rewrite::<Question>(content),
        "ElectionOk" => rewrite::<ElectionOk>(content),
        "Coordinator" => rewrite::<Coordinator>(content),
        "MetadataContent" => rewrite::<MetadataContent>(content),
        "Presence" => rewrite::<Presence>(content),
        "Held" => rewrite::<Held>(content),
        "SyncContent" => rewrite::<SyncContent>(content),
        "Join" => rewrite::<Join>(content),
        "JoinAck" => rewrite::<JoinAck>(content),
        "MembersContent" => rewrite::<MembersContent>(content),
        "Machines" => rewrite::<content::machines::Machines>(content),
        "TermStart" => rewrite::<TermStart>(content),
        "RequestVote" => rewrite::<raft_content::RequestVote>(content),
        "AppendEntries" => rewrite::<raft_content::AppendEntries>(content),
        "InstallSnapshot" => rewrite::<raft_content::InstallSnapshot>(content),
        "TimeoutNow" => rewrite::<raft_content::TimeoutNow>(content),
        "NewLeader" => rewrite::<raft_content::NewLeader>(content),
        "Forget" => rewrite::<raft_content::Forget>(content),
        "Erase" => rewrite::<raft_content::Erase>(content),
        "ReadIndex" => rewrite::<raft_content::ReadIndex>(content),
        "Configuration" => rewrite::<raft_content::Configuration>(content),
        other => rewrite_for_teams_as(other, content),
    }
}

fn rewrite_for_teams_as(content_type: &str, content: &Content) -> Result<Content, String> {
    match content_type {
        "EventsRequest" => rewrite::<content::bots::EventsRequest>(content),
        "EventPage" => rewrite::<content::bots::EventPage>(content),
        "Delivered" => rewrite::<content::bots::Delivered>(content),
        "Revision" => rewrite::<content::controls::Revision>(content),
        "CommandStep" => rewrite::<content::bots::CommandStep>(content),
        "MomentRequest" => rewrite::<content::bots::MomentRequest>(content),
        "Accepts" => rewrite::<content::Accepts>(content),
        "Edit" => rewrite::<content::Edit>(content),
        "React" => rewrite::<content::React>(content),
        "Update" => rewrite::<content::Update>(content),
        "ThreadRequest" => rewrite::<content::ThreadRequest>(content),
        "Typing" => rewrite::<content::Typing>(content),
        "Follow" => rewrite::<content::Follow>(content),
        "RoomList" => rewrite::<content::RoomList>(content),
        "ReadThread" => rewrite::<content::ReadThread>(content),
        "InboxPage" => rewrite::<content::InboxPage>(content),
        "Create" => rewrite::<content::Create>(content),
        "Invite" => rewrite::<content::Invite>(content),
        "Push" => rewrite::<content::Push>(content),
        "MailRequest" => rewrite::<content::mail::MailRequest>(content),
        "MailAnswer" => rewrite::<content::mail::MailAnswer>(content),
        "RoomChange" => rewrite::<content::membership::RoomChange>(content),
        "Resolve" => rewrite::<content::resolve::Resolve>(content),
        "Resolved" => rewrite::<content::resolve::Resolved>(content),
        "ReachRequest" => rewrite::<content::reach::ReachRequest>(content),
        "Reach" => rewrite::<content::reach::Reach>(content),
        "Listing" => rewrite::<content::membership::Listing>(content),
        "Watched" => rewrite::<content::membership::Watched>(content),
        "Hints" => rewrite::<content::membership::Hints>(content),
        "Resume" => rewrite::<content::membership::Resume>(content),
        "Resumed" => rewrite::<content::membership::Resumed>(content),
        "TimerRequest" => rewrite::<content::timer::TimerRequest>(content),
        "NextTimes" => rewrite::<content::timer::NextTimes>(content),
        "TimerList" => rewrite::<content::timer::TimerList>(content),
        "Pin" => rewrite::<content::home::Pin>(content),
        "Mark" => rewrite::<content::home::Mark>(content),
        "CardChange" => rewrite::<content::home::CardChange>(content),
        "TeamChange" => rewrite::<content::home::TeamChange>(content),
        "QuotationRequest" => rewrite::<content::quotation::QuotationRequest>(content),
        "Quotation" => rewrite::<content::quotation::Quotation>(content),
        "PreviewRequest" => rewrite::<content::link_preview::PreviewRequest>(content),
        "PreviewAnswer" => rewrite::<content::link_preview::PreviewAnswer>(content),
        "HomeRequest" => rewrite::<content::home::HomeRequest>(content),
        "HomeAnswer" => rewrite::<content::home::HomeAnswer>(content),
        "Naming" => rewrite::<content::Naming>(content),
        "People" => rewrite::<content::People>(content),
        "SignOn" => rewrite::<content::login::SignOn>(content),
        "LoginRequest" => rewrite::<content::login::LoginRequest>(content),
        "SecondFactor" => rewrite::<content::login::SecondFactor>(content),
        "OwnLogin" => rewrite::<content::OwnLogin>(content),
        "Devices" => rewrite::<content::Devices>(content),
        "Upload" => rewrite::<content::Upload>(content),
        "FilePath" => rewrite::<content::FilePath>(content),
        "FileNumber" => rewrite::<content::FileNumber>(content),
        "Import" => rewrite::<content::import::Import>(content),
        "Survey" => rewrite::<content::import::Survey>(content),
        "FileSynced" => rewrite::<content::FileSynced>(content),
        other => panic!("{other} is no content"),
    }
}

#[test]
fn every_example_reads_and_writes_back_the_same() {
    for (content_type, line) in examples() {
        let message = Message::deserialize(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        assert_eq!(String::from_utf8_lossy(&message.to_frame()), line);
        match (content_type, &message.content) {
            (_, Content::Empty) | ("no type", Content::Text(_)) => {}
            ("no type", _) if message.rules().since.is_some() => {}
            (content_type, content) if message.rules().since.is_some() => {
                let written = rewrite_as(content_type, content).unwrap();
                assert_eq!(message.clone().with_content(&written), message);
            }
            (content_type, content) => {
                assert_eq!(rewrite_as(content_type, content).as_ref(), Ok(content), "{line}");
            }
        }
    }
}

/// Fields that accept any text: a name is checked later, and a time server is only displayed.
const FREE_TEXTS: [&str; 3] = ["sender_id", "message_id", "server"];

/// Copies of `value`, each with one text, number or field name replaced by what `other` returns for it.
fn with_one_changed(value: &Value, other: &dyn Fn(&Value) -> Option<Value>) -> Vec<Value> {
    let mut copies: Vec<Value> = other(value).into_iter().collect();
    let parts: Vec<(Value, Value)> = match value {
        Value::Array(parts) => {
            parts.iter().cloned().enumerate().map(|(at, part)| (at.into(), part)).collect()
        }
        Value::Object(fields) => {
            fields.iter().map(|(name, part)| (name.as_str().into(), part.clone())).collect()
        }
        _ => Vec::new(),
    };
    for (at, part) in &parts {
        for changed in with_one_changed(part, other)
            .into_iter()
            .filter(|_| !FREE_TEXTS.iter().any(|free| at == free))
        {
            let mut copy = value.clone();
            match at {
                Value::String(name) => copy[name] = changed,
                at => copy[at.as_u64().unwrap() as usize] = changed,
            }
            copies.push(copy);
        }
        if let (Some(Value::String(name)), Value::Object(fields)) = (other(at), value) {
            let mut fields = fields.clone();
            fields.remove(at.as_str().unwrap());
            fields.insert(name, part.clone());
            copies.push(fields.into());
        }
    }
    copies
}

/// Whether a message of that type can be parsed, with its content.
fn is_taken(content_type: &str, line: &str) -> bool {
    Message::deserialize(line).is_ok_and(|msg| {
        content_type == "no type" || rewrite_as(content_type, &msg.content).is_ok()
    })
}

#[test]
fn no_message_brings_a_number_that_is_too_great() {
    let greater = |value: &Value| value.as_u64().map(|_| (NUMBER_MAX + 1).into());
    let mut count = 0;
    for (content_type, line) in examples() {
        for changed in with_one_changed(&serde_json::from_str(line).unwrap(), &greater) {
            assert!(!is_taken(content_type, &changed.to_string()), "{changed}");
            count += 1;
        }
    }
    assert!(count > 100, "{count}");
}

/// In the examples servers are called `n1` and so on, and addresses have a port.
#[test]
fn no_message_brings_a_malformed_id_or_address() {
    let malformed = |value: &Value| {
        let text = value.as_str()?;
        let is_server =
            text.starts_with('n') && text[1..].starts_with(|c: char| c.is_ascii_digit());
        let is_place =
            is_server && text.parse::<Incarnation>().is_ok() || text.parse::<Address>().is_ok();
        is_place.then(|| "a\0:1".into())
    };
    let mut count = 0;
    for (content_type, line) in examples() {
        for changed in with_one_changed(&serde_json::from_str(line).unwrap(), &malformed) {
            assert!(!is_taken(content_type, &changed.to_string()), "{changed}");
            count += 1;
        }
    }
    assert!(count > 100, "{count}");
}

/// The types that have a row in a table instead of an example.
fn types_of_other_designs() -> BTreeSet<&'static str> {
    let rows = MESSAGES.lines().filter_map(|line| line.strip_prefix("| ")?.split_once(" | "));
    let is_type = |name: &&str| name.bytes().all(|c| c.is_ascii_uppercase() || c == b'_');
    rows.map(|(name, _)| name).filter(is_type).collect()
}

#[test]
fn every_type_has_an_example_or_belongs_to_another_design() {
    let shown: BTreeSet<&str> = examples()
        .iter()
        .map(|(_, line)| Message::deserialize(line).unwrap().type_name())
        .collect();
    let others = types_of_other_designs();
    assert_eq!(shown.intersection(&others).count(), 0, "both an example and a row");
    let named: BTreeSet<&str> = shown.union(&others).copied().collect();
    assert_eq!(named, Kind::ALL.iter().map(|kind| kind.as_str()).collect());
}

#[test]
fn every_kind_of_content_has_an_example() {
    let shown: BTreeSet<&str> = examples().iter().map(|(content_type, _)| *content_type).collect();
    let sources = [
        include_str!("../content.rs"),
        include_str!("../content/election.rs"),
        include_str!("../content/chat_store.rs"),
        include_str!("../content/member.rs"),
        include_str!("../content/account.rs"),
        include_str!("../content/cluster.rs"),
        include_str!("../content/room.rs"),
    ];
    let parts = [
        "OrderStatus",
        "Position",
        "ServerAddress",
        "ServerStatus",
        "Liveness",
        "RoomStatus",
        "Side",
    ];
    let more = [
        "HeldCount",
        "Lateness",
        "LoginStatus",
        "MetadataVersion",
        "RoomClock",
        "SessionPresence",
        "TimeState",
    ];
    let cluster = ["Connection", "DiskMark", "Member", "Members", "Release"];
    let kept = [
        "HistoryStart",
        "RoomStatistics",
        "StorageStatus",
        "MemberList",
        "MemberStatus",
        "MemberRole",
        "Arrival",
    ];
    let accounts = ["AccessChange", "NewLogin", "NewToken", "AccountStatus", "TokenStatus", "Role"];
    let rooms = ["Topic", "ModeChange"];
    let parts = [&parts[..], &more, &cluster, &kept, &accounts, &rooms].concat();
    let names = sources.iter().flat_map(|source| source.lines()).filter_map(|line| {
        let rest = line.strip_prefix("pub struct ").or_else(|| line.strip_prefix("pub enum "))?;
        rest.split([' ', '(']).next()
    });
    for name in names.filter(|name| !parts.contains(name)) {
        assert!(shown.contains(name), "{name} has no example");
    }
    let raft = include_str!("../raft_content.rs").lines().filter_map(|line| {
        let rest = line.strip_prefix("pub struct ").or_else(|| line.strip_prefix("pub enum "))?;
        rest.split([' ', '(']).next()
    });
    for name in raft.filter(|name| !["SnapshotHead", "Learner", "HexBytes"].contains(name)) {
        assert!(shown.contains(name), "{name} has no example");
    }
}

/// One error of each kind.
fn every_error() -> Vec<RequestError> {
    let (message_id, reason) = (String::new, String::new);
    let message_type = crate::domain::MessageType::Chat;
    vec![
        RequestError::InvalidJson { reason: reason() },
        RequestError::InvalidFraming { first_byte: b'G' },
        RequestError::FrameTooLong { bytes: 2, bytes_max: 1 },
        RequestError::UnknownType { message_id: message_id(), name: String::new() },
        RequestError::MissingField { message_id: message_id(), field: "type" },
        RequestError::InvalidField { message_id: message_id(), reason: reason() },
        RequestError::InvalidName { message_id: message_id(), what: "", fault: String::new() },
        RequestError::JoinFirst { message_id: message_id(), message_type },
        RequestError::UnexpectedType { message_id: message_id(), message_type },
        RequestError::HelloTimeout { seconds: 10, dialled: None },
        RequestError::ClientTimeout,
        RequestError::NameInUse { message_id: message_id(), name: String::new(), node: reason() },
        RequestError::SessionMoved { node: String::new() },
        RequestError::NotAMember { message_id: message_id(), room_id: String::new() },
        RequestError::TooManyRooms { message_id: message_id(), setting: "", rooms: 1 },
        RequestError::LimitReached { message_id: message_id(), reason: reason() },
        RequestError::UnknownUser { message_id: message_id(), reason: reason() },
        RequestError::Banned { message_id: message_id(), room_id: String::new() },
        RequestError::InviteNeeded { message_id: message_id(), room_id: String::new() },
        RequestError::RoomKeyNeeded { message_id: message_id(), room_id: String::new() },
        RequestError::RoomFull { message_id: message_id(), room_id: String::new() },
        RequestError::NotFound { message_id: message_id(), target: String::new() },
        RequestError::NotYours { message_id: message_id(), target: String::new() },
        RequestError::NotAllowed { message_id: message_id(), reason: reason() },
        RequestError::Unsupported { message_id: message_id(), what: "", design: String::new() },
        RequestError::ChangeRefused { message_id: message_id(), reason: reason(), later: false },
        RequestError::SessionExpired { message_id: message_id() },
        RequestError::PasswordNeeded { message_id: message_id(), name: String::new() },
        RequestError::WrongPassword { message_id: message_id() },
        RequestError::ChoosePassword { message_id: message_id() },
        RequestError::TooManyLogins { message_id: message_id(), reason: "", seconds: 5 },
        RequestError::NotReady { message_id: message_id(), reason: reason() },
        RequestError::Behind { message_id: message_id(), missing: String::new() },
        RequestError::StorageFull { message_id: message_id(), reason: reason() },
        RequestError::SlowConsumer { bytes_max: 1 },
        RequestError::BuffersFull { bytes: 2, bytes_max: 1 },
        RequestError::TooManyConnections { message_id: message_id(), reason: reason() },
        RequestError::ServerStopping,
        RequestError::WrongCluster { reason: reason() },
        RequestError::NodeIdInUse { id: String::new(), address: String::new() },
        RequestError::TlsNeeded,
        RequestError::KeyNeeded,
        RequestError::OldCopy { id: String::new(), reason: String::new() },
    ]
}

/// `code`, `retryable` and `closes` of each row of the table of errors.
fn rows_of_errors() -> BTreeSet<(&'static str, bool, bool)> {
    let (errors, _) = MESSAGES.split_once("### Causes").unwrap();
    let rows = errors.lines().filter_map(|line| line.strip_prefix("| `"));
    rows.map(|row| {
        let (code, rest) = row.split_once("` | ").unwrap();
        let cells: Vec<&str> = rest.trim_end_matches(" |").split(" | ").collect();
        assert_eq!(cells.len(), 3, "{row}");
        (code, cells[1] == "yes", cells[2] == "yes")
    })
    .collect()
}

#[test]
fn the_table_of_errors_is_the_errors() {
    let errors = every_error();
    let expected: BTreeSet<_> =
        errors.iter().map(|error| (error.code(), error.retryable(), error.closes())).collect();
    assert_eq!(rows_of_errors(), expected);
}

#[test]
fn the_table_of_causes_is_the_causes() {
    let (_, table) = MESSAGES.split_once("### Causes").unwrap();
    let names = table.lines().filter_map(|line| Some(line.strip_prefix("| `")?.split_once('`')?.0));
    let causes = Cause::iter().map(|cause| serde_json::to_string(&cause).unwrap());
    assert_eq!(names.map(|name| format!("{name:?}")).collect::<BTreeSet<_>>(), causes.collect());
}

#[test]
fn no_error_is_missing_from_the_list_above() {
    let errors: Vec<String> = every_error().iter().map(|error| format!("{error:?}")).collect();
    let variants: BTreeSet<_> = errors.iter().map(|error| error.split([' ', '(']).next()).collect();
    assert_eq!(variants.len(), RequestError::COUNT);
}

#[test]
fn the_transcript_is_made_of_messages() {
    let mut counts = (0, 0);
    for line in block("```text\n$ nc ").lines().skip(1) {
        let (mark, text) = line.split_at(2);
        let message = Message::deserialize(text).unwrap_or_else(|error| panic!("{error}: {text}"));
        match mark {
            "> " => counts.0 += 1,
            // Output of a server has the server's exact form.
            "< " => {
                counts.1 += 1;
                assert_eq!(message.serialize(), text);
                assert_eq!(*message.to_frame(), *text.as_bytes());
            }
            _ => panic!("{line}"),
        }
    }
    assert!(counts.0 > 5 && counts.1 > 5, "{counts:?}");
}

#[test]
fn the_client_in_python_sends_types_that_exist() {
    let types: Vec<&str> = block("```python")
        .split("type=\"")
        .skip(1)
        .map(|rest| rest.split_once('"').unwrap().0)
        .collect();
    assert!(types.len() > 3);
    for name in types {
        assert!(Kind::ALL.iter().any(|known| known.as_str() == name), "{name}");
    }
}

#[test]
fn the_text_of_each_error_has_its_values_and_released_clients_ignore_it() {
    let mut with_text = 0;
    for error in every_error() {
        let sent = error.to_message("n1").content;
        if let Some(text) = sent.parse::<ErrorReply>().unwrap().text {
            text.assert_complete();
            assert!(!error.to_string().is_empty(), "{error:?}");
            with_text += 1;
        }
        let released: content::ErrorContent = sent.parse().unwrap();
        assert_eq!(released.reason, error.to_string());
    }
    assert!(with_text > 20, "{with_text}");
}
