//! The protocol's pages match the program: each example is parsed and serialised again.

mod typescript;

use std::collections::BTreeSet;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use strum::IntoEnumIterator;

use crate::domain::checked::NUMBER_MAX;
use crate::domain::{Address, Incarnation};
use crate::protocol::content::raft;
use crate::protocol::content::{
    AccountContent, Away, ClientHeartbeat, ClientJoin, ClusterStatus, Coordinator, Deletion,
    DiscoveryContent, ElectionContent, ElectionOk, Entrance, Heartbeat, Held, Hello, HistoryPage,
    HistoryRequest, JoinRoom, Joined, Kick, Leave, MemberContent, MetadataContent, Mode, NewName,
    Presence, Question, ReadMarker, Registration, Rename, Statistics, StatusRequest, SyncContent,
    TermStart, TopicChange, Users, UsersRequest, Welcome,
};
use crate::protocol::content::{ClusterIds, Join, JoinAck, MembersContent};
use crate::protocol::content::{SearchPage, SearchRequest};
use crate::protocol::message::is_of_0_2;
use crate::protocol::{Cause, Code, Envelope, Refusal, content};

const MESSAGES: &str = include_str!("../../docs/reference/messages.md");
const PROTOCOL: &str = include_str!("../../docs/integrate/protocol.md");

/// The code block of the protocol's page that begins with `start`, without `start`.
fn block(start: &str) -> &'static str {
    let (_, rest) = PROTOCOL.split_once(start).unwrap();
    rest.split_once("```").unwrap().0
}

/// The fields that every ERROR has, and that every released client reads.
#[derive(Serialize, Deserialize)]
struct LeastError {
    code: String,
    reason: String,
    retryable: bool,
}

/// Each example, with the type of its content, which the sentence before it names.
fn examples() -> Vec<(&'static str, &'static str)> {
    let (mut content_type, mut found) = ("", Vec::new());
    for line in MESSAGES.lines() {
        if line.starts_with('{') {
            assert_ne!(content_type, "", "no type is named before {line}");
            found.push((content_type, line));
        } else if line.starts_with("Every ERROR has at least") {
            content_type = "LeastError";
        } else if let Some((before, _)) = ["`](../../src/protocol/", "`](../../src/domain/"]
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

/// Parses the content of `msg` as a `T` and serialises it again.
fn rewrite<T: Serialize + DeserializeOwned>(msg: &Envelope) -> Result<Envelope, String> {
    let read = msg.content.parse::<T>().map_err(|error| format!("{error}: {}", msg.serialize()))?;
    Ok(msg.clone().with_content(&read))
}

fn rewrite_as(content_type: &str, msg: &Envelope) -> Result<Envelope, String> {
    match content_type {
        "ClientJoin" => rewrite::<ClientJoin>(msg),
        "Welcome" => rewrite::<Welcome>(msg),
        "JoinRoom" => rewrite::<JoinRoom>(msg),
        "Joined" => rewrite::<Joined>(msg),
        "Refusal" => rewrite::<Refusal>(msg),
        "LeastError" => rewrite::<LeastError>(msg),
        "DiscoveryContent" => rewrite::<DiscoveryContent>(msg),
        "ClusterStatus" => rewrite::<ClusterStatus>(msg),
        "StatusRequest" => rewrite::<StatusRequest>(msg),
        "MemberContent" => rewrite::<MemberContent>(msg),
        "AuditRequest" => rewrite::<content::audit::AuditRequest>(msg),
        "AuditPage" => rewrite::<content::audit::AuditPage>(msg),
        "SettingsRequest" => rewrite::<content::settings::SettingsRequest>(msg),
        "SettingsAnswer" => rewrite::<content::settings::SettingsAnswer>(msg),
        "Enrolment" => rewrite::<content::enrolment::Enrolment>(msg),
        "CertificateRequest" => rewrite::<content::certificate::CertificateRequest>(msg),
        "Order" => rewrite::<crate::protocol::sites::orders::Order>(msg),
        "Deletion" => rewrite::<Deletion>(msg),
        "HistoryRequest" => rewrite::<HistoryRequest>(msg),
        "HistoryPage" => rewrite::<HistoryPage>(msg),
        "SearchRequest" => rewrite::<SearchRequest>(msg),
        "SearchPage" => rewrite::<SearchPage>(msg),
        "Statistics" => rewrite::<Statistics>(msg),
        "Registration" => rewrite::<Registration>(msg),
        "TopicChange" => rewrite::<TopicChange>(msg),
        "Mode" => rewrite::<Mode>(msg),
        "Kick" => rewrite::<Kick>(msg),
        "Away" => rewrite::<Away>(msg),
        "ReadMarker" => rewrite::<ReadMarker>(msg),
        "ReadPosition" => rewrite::<content::ReadPosition>(msg),
        "Entrance" => rewrite::<Entrance>(msg),
        "NewName" => rewrite::<NewName>(msg),
        "Rename" => rewrite::<Rename>(msg),
        "Leave" => rewrite::<Leave>(msg),
        "UsersRequest" => rewrite::<UsersRequest>(msg),
        "Users" => rewrite::<Users>(msg),
        "ClientHeartbeat" => rewrite::<ClientHeartbeat>(msg),
        "AccountContent" => rewrite::<AccountContent>(msg),
        "Hello" => rewrite::<Hello>(msg),
        "ClusterIds" => rewrite::<ClusterIds>(msg),
        "Heartbeat" => rewrite::<Heartbeat>(msg),
        "ElectionContent" => rewrite::<ElectionContent>(msg),
        "Question" => rewrite::<Question>(msg),
        "ElectionOk" => rewrite::<ElectionOk>(msg),
        "Coordinator" => rewrite::<Coordinator>(msg),
        "MetadataContent" => rewrite::<MetadataContent>(msg),
        "Presence" => rewrite::<Presence>(msg),
        "Held" => rewrite::<Held>(msg),
        "SyncContent" => rewrite::<SyncContent>(msg),
        "Join" => rewrite::<Join>(msg),
        "JoinAck" => rewrite::<JoinAck>(msg),
        "MembersContent" => rewrite::<MembersContent>(msg),
        "Machines" => rewrite::<content::machines::Machines>(msg),
        "TermStart" => rewrite::<TermStart>(msg),
        "RequestVote" => rewrite::<raft::RequestVote>(msg),
        "AppendEntries" => rewrite::<raft::AppendEntries>(msg),
        "InstallSnapshot" => rewrite::<raft::InstallSnapshot>(msg),
        "TimeoutNow" => rewrite::<raft::TimeoutNow>(msg),
        "NewLeader" => rewrite::<raft::NewLeader>(msg),
        "Forget" => rewrite::<raft::Forget>(msg),
        "Erase" => rewrite::<raft::Erase>(msg),
        "ReadIndex" => rewrite::<raft::ReadIndex>(msg),
        "Configuration" => rewrite::<raft::Configuration>(msg),
        other => rewrite_for_teams_as(other, msg),
    }
}

fn rewrite_for_teams_as(content_type: &str, msg: &Envelope) -> Result<Envelope, String> {
    match content_type {
        "EventsRequest" => rewrite::<content::bots::EventsRequest>(msg),
        "EventPage" => rewrite::<content::bots::EventPage>(msg),
        "Delivered" => rewrite::<content::bots::Delivered>(msg),
        "Revision" => rewrite::<content::controls::Revision>(msg),
        "CommandStep" => rewrite::<content::bots::CommandStep>(msg),
        "MomentRequest" => rewrite::<content::bots::MomentRequest>(msg),
        "Wishes" => rewrite::<content::Wishes>(msg),
        "Edit" => rewrite::<content::Edit>(msg),
        "React" => rewrite::<content::React>(msg),
        "Update" => rewrite::<content::Update>(msg),
        "ThreadRequest" => rewrite::<content::ThreadRequest>(msg),
        "Typing" => rewrite::<content::Typing>(msg),
        "Follow" => rewrite::<content::Follow>(msg),
        "RoomList" => rewrite::<content::RoomList>(msg),
        "ReadThread" => rewrite::<content::ReadThread>(msg),
        "InboxPage" => rewrite::<content::InboxPage>(msg),
        "Create" => rewrite::<content::Create>(msg),
        "Invite" => rewrite::<content::Invite>(msg),
        "Push" => rewrite::<content::Push>(msg),
        "MailRequest" => rewrite::<content::mail::MailRequest>(msg),
        "MailAnswer" => rewrite::<content::mail::MailAnswer>(msg),
        "RoomChange" => rewrite::<content::membership::RoomChange>(msg),
        "Resolve" => rewrite::<content::resolve::Resolve>(msg),
        "Resolved" => rewrite::<content::resolve::Resolved>(msg),
        "ReachRequest" => rewrite::<content::reach::ReachRequest>(msg),
        "Reach" => rewrite::<content::reach::Reach>(msg),
        "Listing" => rewrite::<content::membership::Listing>(msg),
        "Watched" => rewrite::<content::membership::Watched>(msg),
        "Hints" => rewrite::<content::membership::Hints>(msg),
        "Resume" => rewrite::<content::membership::Resume>(msg),
        "Resumed" => rewrite::<content::membership::Resumed>(msg),
        "TimerRequest" => rewrite::<content::timer::TimerRequest>(msg),
        "NextTimes" => rewrite::<content::timer::NextTimes>(msg),
        "TimerList" => rewrite::<content::timer::TimerList>(msg),
        "Pin" => rewrite::<content::home::Pin>(msg),
        "Mark" => rewrite::<content::home::Mark>(msg),
        "CardChange" => rewrite::<content::home::CardChange>(msg),
        "TeamChange" => rewrite::<content::home::TeamChange>(msg),
        "QuotationRequest" => rewrite::<content::quotation::QuotationRequest>(msg),
        "Quotation" => rewrite::<content::quotation::Quotation>(msg),
        "PreviewRequest" => rewrite::<content::link_preview::PreviewRequest>(msg),
        "PreviewAnswer" => rewrite::<content::link_preview::PreviewAnswer>(msg),
        "HomeRequest" => rewrite::<content::home::HomeRequest>(msg),
        "HomeAnswer" => rewrite::<content::home::HomeAnswer>(msg),
        "Naming" => rewrite::<content::Naming>(msg),
        "People" => rewrite::<content::People>(msg),
        "SignOn" => rewrite::<content::login::SignOn>(msg),
        "LoginRequest" => rewrite::<content::login::LoginRequest>(msg),
        "SecondFactor" => rewrite::<content::login::SecondFactor>(msg),
        "OwnLogin" => rewrite::<content::OwnLogin>(msg),
        "Devices" => rewrite::<content::Devices>(msg),
        "Upload" => rewrite::<content::Upload>(msg),
        "FilePath" => rewrite::<content::FilePath>(msg),
        "FileNumber" => rewrite::<content::FileNumber>(msg),
        "Import" => rewrite::<content::import::Import>(msg),
        "Survey" => rewrite::<content::import::Survey>(msg),
        "FileSynced" => rewrite::<content::FileSynced>(msg),
        other => panic!("{other} is no content"),
    }
}

#[test]
fn every_example_reads_and_writes_back_the_same() {
    for (content_type, line) in examples() {
        let message = Envelope::deserialize(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        assert_eq!(String::from_utf8_lossy(&message.to_frame()), line);
        let (content, is_of_0_2) = (&message.content, is_of_0_2(message.type_name()));
        let is_absent = !content.is_text() && content.object().is_none();
        if !(is_absent || content_type == "no type" && (content.is_text() || !is_of_0_2)) {
            assert_eq!(rewrite_as(content_type, &message).unwrap().serialize(), line);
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
    Envelope::deserialize(line)
        .is_ok_and(|msg| content_type == "no type" || rewrite_as(content_type, &msg).is_ok())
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
        .map(|(_, line)| Envelope::deserialize(line).unwrap().type_name())
        .collect();
    let others = types_of_other_designs();
    assert_eq!(shown.intersection(&others).count(), 0, "both an example and a row");
    let named: BTreeSet<&str> = shown.union(&others).copied().collect();
    assert_eq!(named, Envelope::type_names().collect());
}

#[test]
fn every_kind_of_content_has_an_example() {
    let shown: BTreeSet<&str> = examples().iter().map(|(content_type, _)| *content_type).collect();
    let sources = [
        include_str!("content.rs"),
        include_str!("content/election.rs"),
        include_str!("content/chat_store.rs"),
        include_str!("content/member.rs"),
        include_str!("content/account.rs"),
        include_str!("content/cluster.rs"),
        include_str!("content/room.rs"),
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
    let raft = include_str!("content/raft.rs").lines().filter_map(|line| {
        let rest = line.strip_prefix("pub struct ").or_else(|| line.strip_prefix("pub enum "))?;
        rest.split([' ', '(']).next()
    });
    for name in raft.filter(|name| !["SnapshotHead", "Learner", "HexBytes"].contains(name)) {
        assert!(shown.contains(name), "{name} has no example");
    }
}

/// One error of each kind.
fn every_error() -> Vec<Refusal> {
    vec![
        Refusal::invalid_json(""),
        Refusal::invalid_framing(b'G'),
        Refusal::frame_too_long(2, 1),
        Refusal::unknown_type(""),
        Refusal::missing("type"),
        Refusal::invalid(""),
        Refusal::invalid_name("", ""),
        Refusal::out_of_place("CHAT", false),
        Refusal::out_of_place("CHAT", true),
        Refusal::hello_timeout(10, None),
        Refusal::client_timeout(),
        Refusal::name_in_use("", ""),
        Refusal::session_moved(""),
        Refusal::not_a_member(""),
        Refusal::too_many_rooms("", 1),
        Refusal::limit(""),
        Refusal::unknown_user(""),
        Refusal::banned(""),
        Refusal::invite_needed(""),
        Refusal::room_key_needed(""),
        Refusal::room_full(""),
        Refusal::not_found(""),
        Refusal::not_yours(""),
        Refusal::not_allowed(""),
        Refusal::unsupported("", ""),
        Refusal::no_change(""),
        Refusal::session_expired(),
        Refusal::password_needed(""),
        Refusal::wrong_password(),
        Refusal::choose_password(),
        Refusal::too_many_logins("", 5),
        Refusal::not_ready(""),
        Refusal::behind(""),
        Refusal::storage_full(""),
        Refusal::slow_consumer(1),
        Refusal::buffers_full(2, 1),
        Refusal::too_many_connections(""),
        Refusal::server_stopping(),
        Refusal::wrong_cluster(""),
        Refusal::node_id_in_use("", ""),
        Refusal::tls_needed(),
        Refusal::key_needed(),
        Refusal::old_copy("", ""),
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
    let expected: BTreeSet<_> = errors
        .iter()
        .map(|error| (error.code.as_str(), error.retryable, error.code.closes()))
        .collect();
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
    use Code::{
        CodeNeeded, FactorNeeded, NameNeeded, PasswordsOff, ProofNeeded, SignOnNeeded, WrongCode,
    };
    // The page explains these where it describes the login.
    let of_logins =
        [CodeNeeded, FactorNeeded, NameNeeded, PasswordsOff, ProofNeeded, SignOnNeeded, WrongCode];
    let errors = every_error();
    for code in
        Code::iter().filter(|code| !matches!(code, Code::Other(_)) && !of_logins.contains(code))
    {
        assert!(errors.iter().any(|error| error.code == code), "{code}");
    }
}

#[test]
fn the_transcript_is_made_of_messages() {
    let mut counts = (0, 0);
    for line in block("```text\n$ nc ").lines().skip(1) {
        let (mark, text) = line.split_at(2);
        let message = Envelope::deserialize(text).unwrap_or_else(|error| panic!("{error}: {text}"));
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
        assert!(Envelope::type_names().any(|known| known == name), "{name}");
    }
}

#[test]
fn the_text_of_each_error_has_its_values_and_released_clients_ignore_it() {
    let mut with_text = 0;
    for error in every_error() {
        let sent = error.to_message("n1", "").to_envelope().content;
        if let Some(text) = sent.parse::<Refusal>().unwrap().text {
            text.assert_complete();
            assert!(!error.to_string().is_empty(), "{error:?}");
            with_text += 1;
        }
        let released: LeastError = sent.parse().unwrap();
        assert_eq!(released.reason, error.to_string());
        assert_eq!((&*released.code, released.retryable), (error.code.as_str(), error.retryable));
    }
    assert!(with_text > 20, "{with_text}");
}
