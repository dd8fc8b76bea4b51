//! One round of all that a client can ask for, and of each type of entry. `bystanders` and `costs` play it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::*;
use crate::domain::{Token, TokenId};
use crate::protocol::content::{FileSynced, SearchPage};
use crate::server::chat_state::push::PushKey;
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::services::files::report_synced;

/// These need another chat, a new machine or a certificate authority. New rules begin once, and are meant for all.
const NOT_PLAYED: [&str; 5] = ["SITE", "ENROL", "CERTIFICATE", "RULES_0_9", "RULES_0_10"];

/// The sender, the type, the room and the content of each action. A `*` marks an action that is meant for all, or that looks through all
/// people, rooms or records by its nature, such as an erasure.
///
/// `admin`, `newcomer` and `bot` have accounts, `guest` has none, and `server` is a thread of a server. `$n` is the number of the round, `$index` that
/// of its first message, `$file` that of the last upload, and `$id1` the id of a token.
const ROUND: &str = r#"
admin CLIENT_JOIN - {"password": "sesame"}
admin HEARTBEAT - {"shows": "lobby", "hidden": false, "awaits": []}
admin ACCOUNT - {"kind": "add", "name": "bot$n", "role": "member", "login": {"invitation": {"id": "$id1"}}}
admin ACCOUNT - {"kind": "add", "name": "new$n", "role": "member", "login": $login}
admin ACCOUNT - {"kind": "revoke", "name": "bot$n", "token": "$id1"}
admin ACCOUNT - {"kind": "token", "name": "bot$n", "token": {"id": "$id2", "lasts_ms": 3600000}}
newcomer CLIENT_JOIN - {"password": "sesame"}
guest CLIENT_JOIN - {}
guest RENAME - {"name": "visitor$n"}
guest CLIENT_LEAVE - {}
admin CREATE board$n {"members": ["bob"]}
admin ROOM board$n {"title": "Board $n"}
admin JOIN_ROOM board$n {}
admin INVITE board$n {"user": "new$n"}
newcomer JOIN_ROOM board$n {}
newcomer FOLLOW board$n {"notify": "all"}
admin CHAT board$n "@channel hello"
admin CHAT alice+bob "hello"
admin TYPING board$n {}
admin EDIT board$n {"index": $index, "text": "@channel hello again"}
admin REACT board$n {"index": $index, "emoji": "🎉"}
admin PIN board$n {"index": $index}
newcomer MARK board$n {"mark": "saved", "index": $index}
newcomer READ board$n {"up_to": $index}
newcomer READ_THREAD board$n {"index": $index, "up_to": $index}
newcomer THREAD board$n {"index": $index}
newcomer QUOTATION board$n {"message": $index}
newcomer HISTORY board$n {}
newcomer SEARCH - {"query": "hello"}
newcomer SEARCH - {"query": "hello", "typed": true}
newcomer MARKED - {}
newcomer ROOMS - {}
newcomer INBOX - {}
newcomer HOME - {"emoji": true}
newcomer RESUME - {"after": $index}
newcomer EVENTS - {"after": $index}
newcomer DELIVERED - {"index": $index}
newcomer STATS board$n {}
newcomer ROSTER board$n {}
newcomer ROSTER - {"query": "bo"}
newcomer DIRECTORY - {"query": "board"}
newcomer RESOLVE board$n {"mentions_in": "@bob and @Nobody"}
newcomer PEOPLE - {"names": ["alice", "bob"]}
newcomer PRESENCE - {"names": ["alice", "bob"]}
newcomer USERS - {"names": ["bob"]}
newcomer STATUS - {"after": "zzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzz"}
*newcomer DISCOVERY - {}
newcomer ACCOUNT - {"kind": "own"}
newcomer ACCOUNT - {"kind": "remember", "token": "$id3"}
newcomer AWAY - {"text": "lunch"}
newcomer PROFILE - {"status": "lunch"}
newcomer PROFILE - {"quiet_week": {"days": [[0, 0], [0, 0], [0, 0], [0, 0], [0, 0], [0, 0], [0, 1]], "zone": "UTC"}}
newcomer TIMER - {"kind": "times", "repeat": {"weekdays": [1], "minute": 540, "zone": "UTC"}}
newcomer TIMER - {"kind": "set", "id": "r", "what": "reminder", "at": 1099511627776, "text": "hi", "repeat": {"weekdays": [1], "zone": "UTC"}}
newcomer TIMER board$n {"kind": "set", "id": "t", "what": "message", "at": 1099511627776, "text": "hello"}
*admin TEAM - {"kind": "command", "name": "deploy", "bot": "bot$n", "hint": "a version"}
bot CLIENT_JOIN - {"password": "$token2"}
bot COMMAND - {"kind": "reply", "id": "alice.deploy.board$n.1", "text": "deployed"}
bot CLIENT_LEAVE - {}
newcomer LINK_PREVIEW - {"url": "https://example.org/plan", "piece": 0}
newcomer PUSH - {"kind": "subscribe", "endpoint": "https://push.example/$n", $keys}
newcomer PUSH - {"kind": "unsubscribe", "endpoint": "https://push.example/$n"}
admin MAIL - {"kind": "set", "email": "alice$n@example.org"}
admin MAIL - {"kind": "remove"}
newcomer LOGIN - {"kind": "token", "token": "$id4", "device": "IRC"}
newcomer UPLOAD - {"name": "plan.txt", "size": 4}
newcomer CANCEL_UPLOAD - {"file": $file}
newcomer UPLOAD - {"name": "plan.txt", "size": 4}
server FILE_SYNCED - {"file": $file, "hash": "$id5$id5", "node": "n2", "in_bucket": true}
newcomer CHAT board$n "\u0001TAGS +roundtable/files=$file\u0001plan.txt"
newcomer DOWNLOAD - {"file": $file}
admin DELETE board$n {"target": "first$n", "index": $index}
admin TOPIC board$n {"text": "plans"}
admin MODE board$n {"change": {"moderator": "bob"}}
admin KICK board$n {"user": "new$n"}
admin LEAVE_ROOM board$n {}
*admin AUDIT - {"name": "new$n"}
admin PERSON - {"user": "new$n", "display_name": "Newcomer $n"}
admin ACCOUNT - {"kind": "role", "name": "new$n", "role": "moderator"}
newcomer CLIENT_LEAVE - {}
admin ACCOUNT - {"kind": "disable", "name": "new$n", "disabled": true}
*admin RESOLVE - {"contents_of": "board$n"}
*admin ACCOUNT - {"kind": "delete_room", "room": "board$n"}
*admin RESOLVE - {"messages_of": "new$n"}
*admin ACCOUNT - {"kind": "erase", "name": "new$n"}
operator IMPORT - {"items": [{"person": {"source": "a$n", "name": "imported$n", "role": "member"}}]}
admin FINISH_UPGRADE - {}
*operator SETTINGS - {"values": {"rooms-max": "900$n"}}
*admin TEAM - {"kind": "name", "name": "Tea Works $n"}
admin CLIENT_LEAVE - {}
"#;

/// A line of [`ROUND`].
pub(super) struct Action {
    pub(super) line: &'static str,
    pub(super) concerns_all: bool,
    sender: &'static str,
    pub(super) kind: &'static str,
    room: &'static str,
    content: &'static str,
}

pub(super) fn actions() -> impl Iterator<Item = Action> {
    ROUND.trim().lines().map(|line| {
        let words: Vec<_> = line.trim_start_matches('*').splitn(4, ' ').collect();
        let (kind, room) = (words[1], words[2].trim_matches('-'));
        let concerns_all = line.starts_with('*');
        Action { line, concerns_all, sender: words[0], kind, room, content: words[3] }
    })
}

/// The content of CLIENT_JOIN for the page of today, without a password.
pub(super) fn page_greeting() -> Value {
    let accepts = ["UPDATE", "TYPING", "ROOMS", "PEOPLE", "PRESENCE", "HOME", "COMMAND"];
    json!({"accepts": accepts, "changed_people": true, "short_updates": true})
}

/// The fields of a subscription beside its endpoint.
pub(super) fn push_keys() -> String {
    format!(r#""p256dh": "{}", "auth": "{}""#, "B".repeat(87), "A".repeat(22))
}

/// A token for each pair of numbers.
pub(super) fn token(owner: usize, purpose: u8) -> Token {
    let mut bytes = [purpose; 16];
    bytes[..8].copy_from_slice(&(owner as u64).to_le_bytes());
    Token::new(bytes)
}

impl Team {
    /// Servers that ask no client for a heartbeat, and have the newest rules. They act as if they had their threads for files, pushes,
    /// previews and searches.
    pub(super) fn for_rounds() -> Self {
        let mut team = Self::with(TestCluster::default(), |config| {
            let (detector, day) = (&mut config.timing.detector, Duration::from_hours(24));
            (detector.client_heartbeat_after, detector.client_timeout) = (day, day);
            (config.design, config.limits.rooms_max) = ("sequencer".into(), 90_000);
            config.compact_after = 100_000;
        });
        team.start_services();
        team
    }

    fn start_services(&mut self) {
        for id in IDS {
            self.cluster.step(&id.into(), |node, _| {
                let (LogEngine { services, .. }, core) = node.parts::<LogEngine>().unwrap();
                (core.settings.file_bytes_max, core.settings.file_quota) = (1 << 20, 1 << 20);
                services.push.serve(PushKey { secret: [7; 32], public: id.into() });
                services.files.serve(1 << 30, crossbeam_channel::bounded(1).0);
                services.link_previews.serve(crossbeam_channel::bounded(1).0);
                services.search.serve(crossbeam_channel::bounded(1).0);
            });
        }
        let alice = self.users[0].clone();
        self.done(&alice, "FINISH_UPGRADE", "", json!({}));
        self.done(&alice, "PUSH", "", json!({"kind": "key"}));
        self.done(&alice, "TEAM", "", json!({"kind": "link_previews", "enabled": true}));
    }
}

/// What the actions of one round refer to.
#[derive(Default)]
pub(super) struct Round {
    number: usize,
    clients: BTreeMap<&'static str, End>,
    index: Option<Index>,
    file: Index,
}

impl Round {
    pub(super) fn new(number: usize) -> Self {
        Self { number, ..Self::default() }
    }

    fn fill_in(&self, text: &str) -> String {
        let id = |purpose| -> TokenId { token(self.number, purpose).id() };
        let with_id = |text: String, purpose| {
            text.replace(&format!("$id{purpose}"), &id(purpose).to_string())
        };
        (1..=5)
            .fold(text.to_string(), with_id)
            .replace(
                "$login",
                &json!(add_account("nobody", "sesame", Role::Member))["login"].to_string(),
            )
            .replace("$token2", &token(self.number, 2).reveal())
            .replace("$keys", &push_keys())
            .replace("$n", &format!("{:02}", self.number))
            .replace("$index", &self.index.unwrap_or(0).to_string())
            .replace("$file", &self.file.to_string())
    }

    /// Sends the request to `n2`, a follower, and delivers all that follows. No time passes.
    pub(super) fn play(&mut self, team: &mut Team, action: &Action) {
        let mut content: Value = serde_json::from_str(&self.fill_in(action.content)).unwrap();
        if action.sender == "server" {
            let synced: FileSynced = serde_json::from_value(content).unwrap();
            team.cluster.step(&"n2".into(), |node, step| {
                let (engine, core) = node.parts::<LogEngine>().unwrap();
                report_synced(engine, core, &synced, step);
            });
            return team.cluster.run();
        }
        if action.kind == "CLIENT_JOIN" || action.sender == "operator" {
            self.clients.insert(action.sender, team.cluster.connect("n2"));
        }
        if action.kind == "CLIENT_JOIN" {
            let password = std::mem::replace(&mut content, page_greeting())["password"].take();
            content["password"] = password;
        }
        let name = match action.sender {
            "admin" => "alice",
            "newcomer" => "new$n",
            "guest" => "guest$n",
            "bot" => "bot$n",
            _ => "",
        };
        team.last_id += 1;
        let is_first = action.kind == "CHAT" && self.index.is_none();
        let id = if is_first { self.fill_in("first$n") } else { format!("r{}", team.last_id) };
        let request = json!({"type": action.kind, "message_id": id, "sender_id": self.fill_in(name),
            "room_id": self.fill_in(action.room), "content": content});
        let request = Envelope::deserialize(&request.to_string()).unwrap();
        team.cluster.say(&self.clients[action.sender], request);
        if action.kind == "SEARCH" {
            finish_search(team);
        }
    }

    /// Takes the frames of the sender, and returns their number. Panics if the action was refused.
    pub(super) fn take_answers(&mut self, team: &mut Team, action: &Action) -> usize {
        let frames = self.clients.get(action.sender).map(|client| team.take(client));
        for frame in frames.iter().flatten() {
            assert_ne!(frame["type"], "ERROR", "{}: {frame}", action.line);
            if frame["type"] == "CHAT" && action.kind == "CHAT" {
                self.index = self.index.or(frame["seq"].as_u64());
            } else if frame["type"] == "UPLOAD" {
                self.file = frame["content"]["file"].as_u64().unwrap();
            }
        }
        if action.sender == "operator" {
            team.cluster.hang_up(&self.clients[action.sender]);
        }
        frames.map_or(0, |frames| frames.len())
    }
}

/// The index finds nothing. Its own time is in `make history`.
fn finish_search(team: &mut Team) {
    team.cluster.step(&"n2".into(), |node, step| {
        let (engine, core) = node.parts::<LogEngine>().unwrap();
        let mut job = engine.services.search.next_job().unwrap();
        job.include_mentions(|find| find(&engine.storage));
        engine.services.search.searched(core, &job, (SearchPage::default(), 0), step);
    });
    team.cluster.run();
}

#[test]
fn each_type_of_request_and_entry_has_an_action() {
    let played: Vec<_> = actions().map(|action| action.kind).collect();
    for kind in message_types::all() {
        if message_types::is_request(kind) || message_types::is_forwarded(kind) {
            assert_ne!(played.contains(&kind), NOT_PLAYED.contains(&kind), "{kind}");
        }
    }
}
