use std::fs;
use std::io::{Cursor, Write};

use serde_json::{Value, json};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::*;
use crate::import::records::{PersonKind, RoomKind};
use crate::system::text::tests::{as_saved, as_utf16};

type Files = Vec<(String, Vec<u8>)>;

fn files<const N: usize>(files: [(&str, String); N]) -> Files {
    files.map(|(name, content)| (name.into(), content.into())).into()
}

fn packed(files: &Files, method: CompressionMethod) -> Vec<u8> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        zip.start_file(name, SimpleFileOptions::default().compression_method(method)).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

fn of_file(open: Open, bytes: &[u8]) -> Result<Records, ImportError> {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("export"), bytes).unwrap();
    Records::of(open, &folder.path().join("export"))
}

fn of_zip(open: Open, files: &Files) -> Result<Records, ImportError> {
    of_file(open, &packed(files, CompressionMethod::Deflated))
}

fn unpacked(files: &Files) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, content) in files {
        fs::create_dir_all(folder.path().join(name).parent().unwrap()).unwrap();
        fs::write(folder.path().join(name), content).unwrap();
    }
    folder
}

/// A line for each message.
fn told(records: &Records) -> Vec<String> {
    let line = |post: &Post| {
        let root = records.posts.iter().find(|root| Some(&root.id) == post.thread.as_ref());
        let name = &records.people[&post.sender].name;
        let mut parts = vec![format!("{} {} {name}: {}", post.room, post.time_ms, post.text)];
        parts.extend(post.is_action.then(|| "action".into()));
        parts.extend(root.map(|root| format!("reply to {}", root.time_ms)));
        parts.extend(post.edited_ms.map(|time| format!("edited {time}")));
        parts.extend(post.reactions.iter().map(|one| format!("{} {}", one.emoji, one.by)));
        parts.extend(post.attachments.iter().map(|f| format!("{} {} {}", f.name, f.size, f.entry)));
        parts.join(" | ")
    };
    records.posts.iter().map(line).collect()
}

fn facts_of(person: &Person) -> String {
    let word = |holds, word| if holds { word } else { "" };
    format!(
        "{:?}{}{}",
        person.kind,
        word(person.is_bot, " bot"),
        word(person.is_disabled, " disabled")
    )
}

fn slack_export() -> Files {
    let users = json!([
        {"id": "U1", "name": "anna.k", "profile": {"real_name": "Anna K", "email": "a@example.org"}},
        {"id": "U2", "name": "bob", "deleted": true, "profile": null},
        {"id": "U3", "name": "gus", "is_restricted": true},
    ]);
    let channels = json!([{"id": "C1", "name": "café", "members": ["U1", "U2"],
        "topic": {"value": ""}, "purpose": {"value": "tea &amp; cake"}}]);
    let day = json!([
        {"ts": "1.000100", "user": "U1", "subtype": "channel_join", "text": "<@U1> has joined"},
        {"ts": "2.000100", "thread_ts": "2.000100", "user": "U1", "text": "*hi* <@U2> \"[,\\", "reactions": [
            {"name": "+1::skin-tone-2", "users": ["U2"], "count": 1}, {"name": "ours", "users": ["U1"]}]},
        {"ts": "3.5", "thread_ts": "2.000100", "user": "U2", "text": "see <#C1>", "edited": {"ts": "9.0"}},
        {"ts": "4.0", "subtype": "bot_message", "bot_id": "B1", "username": "ci", "attachments": [{"text": "ok"}]},
        {"ts": "5.0", "user": "W9", "user_profile": {"name": "zoe"}, "subtype": "me_message", "text": "waves"},
        {"ts": "6.0", "user": "U1", "text": "", "files": [{"id": "F1", "name": "a.txt"}, {"id": "F2", "name": "b.png",
            "permalink": "https://a.example/F2", "url_private": "https://a.example/?t=secret"}]},
        {"ts": "7.0", "user": "U1", "text": null},
        {"user": "U1", "text": "when?"},
    ]);
    files([
        ("users.json", users.to_string()),
        ("channels.json", channels.to_string()),
        ("groups.json", r#"[{"id": "G1", "name": "old", "is_archived": true}]"#.into()),
        ("dms.json", r#"[{"id": "D1", "members": ["U1", "USLACKBOT"]}]"#.into()),
        ("mpims.json", "null".into()),
        ("café/1970-01-01.json", format!("{day:#}")),
        (
            "D1/1970-01-01.json",
            r#"[{"ts": 8, "user": "U1", "text": "\ud83d\ude42 \ud83d"}]"#.into(),
        ),
        ("other/1970-01-01.json", "[]".into()),
        ("__uploads/F1/a.txt", "abc".into()),
    ])
}

#[test]
fn an_export_of_slack_is_read_whole() {
    let records = of_zip(open_slack, &slack_export()).unwrap();
    let expected = [
        "D1 8000 anna-k: 🙂 \u{fffd}",
        "C1 2000 anna-k: **hi** @bob \"[,\\ | 👍🏻 U2 | :ours: U1",
        "C1 3500 bob: see #café | reply to 2000 | edited 9000",
        "C1 4000 ci: > ok",
        "C1 5000 zoe: waves | action",
        "C1 6000 anna-k: 📎 [b.png](https://a.example/F2) | a.txt 3 abc",
    ];
    assert_eq!(told(&records), expected);
    let left_out = [
        "notices of joins, topics and other changes: café/1970-01-01.json",
        "files that the export only links to: b.png",
        "messages without a text or a file: café/1970-01-01.json",
        "messages without a time: café/1970-01-01.json",
        "days of rooms that the export does not list: other/1970-01-01.json",
    ];
    assert_eq!(records.left_out, left_out);
    let kinds: Vec<_> = records.people.values().map(facts_of).collect();
    let expected =
        ["Member bot", "Member", "Unknown disabled", "Guest", "Member bot", "Unknown disabled"];
    assert_eq!(kinds, expected);
    let rooms: Vec<_> = records.rooms.values().map(|room| (room.kind, room.is_archived)).collect();
    let [open, two] = [RoomKind::Public, RoomKind::Conversation].map(|kind| (kind, false));
    assert_eq!(rooms, [open, two, (RoomKind::Private, true)]);
    assert_eq!(
        (&*records.rooms["C1"].description, records.rooms["C1"].members.len()),
        ("tea & cake", 2)
    );
}

#[test]
fn an_export_that_was_packed_again_gives_the_same() {
    let original = of_zip(open_slack, &slack_export()).unwrap();
    let renamings: [fn(&str) -> String; 4] = [
        |name| format!("Tëam export/inner/{name}"),
        |name| format!("./{name}"),
        |name| name.replace('/', "\\"),
        |name| name.replace('é', "e\u{301}"),
    ];
    for rename in renamings {
        let renamed = slack_export().into_iter().rev().map(|(name, bytes)| (rename(&name), bytes));
        let mut again: Files = renamed.collect();
        for litter in ["__MACOSX/channels.json", "café/._1970-01-01.json", ".DS_Store"] {
            again.push((litter.into(), b"\0\x05\x16\x07 binary".into()));
        }
        assert_eq!(of_zip(open_slack, &again).unwrap(), original, "{}", rename("café/a"));
        assert_eq!(Records::of(open_slack, unpacked(&again).path()).unwrap(), original);
    }
    for saved in as_saved(str::from_utf8(&slack_export()[5].1).unwrap()) {
        let mut again = slack_export();
        again[5].1 = saved;
        assert_eq!(of_zip(open_slack, &again).unwrap(), original);
    }
}

#[test]
fn a_folder_with_a_garbled_name_is_reported() {
    for garbled in ["caf├⌐/1970-01-01.json", "cafÃ©/1970-01-01.json"] {
        let mut export = slack_export();
        export[5].0 = garbled.into();
        let left_out = of_zip(open_slack, &export).unwrap().left_out;
        let report = format!("days of rooms that the export does not list: {garbled}");
        assert!(left_out.contains(&report), "{left_out:?}");
    }
}

#[test]
fn an_export_in_an_undeclared_encoding_is_refused() {
    let [little, big] = as_utf16(r#"[{"text": "a"}]"#);
    for bytes in [little, big, b"[{\"text\": \"cr\xe8me\"}]".into()] {
        let (mut of_slack, mut of_mattermost) = (slack_export(), mattermost_export());
        (of_slack[5].1, of_mattermost[0].1) = (bytes.clone(), bytes);
        assert_refused(of_zip(open_slack, &of_slack), "it is not text in UTF-8");
        assert_refused(of_zip(mattermost::open, &of_mattermost), "it is not text in UTF-8");
    }
}

fn assert_refused(outcome: Result<Records, ImportError>, words: &str) {
    let refusal = outcome.unwrap_err().to_string();
    assert!(refusal.contains(words), "{refusal}");
}

#[test]
fn a_damaged_export_of_slack_is_refused_with_the_entry() {
    let huge = format!("[\"{}\"]", "a".repeat(9 << 20));
    let dense = format!("[[{}0]]", "{\"a\":0},".repeat(100_000));
    let days = [
        (&*dense, "element 1: it has more than 200000 values"),
        ("", "it is no list"),
        ("{\"a\": []}", "it is no list"),
        ("[{}, {\"ts\": ", "it ends within element 2"),
        ("[{}, {a}]", "element 2: key must be a string"),
        ("[] []", "something follows"),
        (&huge, "an element has more than 8 MiB"),
    ];
    for (day, words) in days {
        let mut export = slack_export();
        export[6].1 = day.into();
        let outcome = Records::of(open_slack, unpacked(&export).path());
        assert_refused(outcome, &format!("\"D1/1970-01-01.json\" is damaged: {words}"));
    }
    let mut zip = packed(&slack_export(), CompressionMethod::Stored);
    assert_refused(of_file(open_slack, &zip[..zip.len() / 2]), "damaged or incomplete");
    let at = zip.windows(5).position(|bytes| bytes == b"waves").unwrap();
    zip[at] = b's';
    assert_refused(of_file(open_slack, &zip), "checksum");
    assert_refused(of_file(open_slack, b"hello"), "no export of Slack");
    let two = files([("a/channels.json", "[]".into()), ("b/channels.json", "[]".into())]);
    assert_refused(of_zip(open_slack, &two), "several exports");
}

fn mattermost_export() -> Files {
    let line = |kind: &str, body: Value| json!({"type": kind, kind: body}).to_string();
    let channel = |team, name| line("channel", json!({"team": team, "name": name, "type": "O"}));
    let teams = |team| json!([{"name": team, "channels": [{"name": "town"}]}]);
    let post = |time: u64, mut post: Value| {
        (post["team"], post["channel"], post["create_at"]) =
            ("a".into(), "town".into(), time.into());
        line("post", post)
    };
    let lines = [
        line("version", json!(1)),
        line("team", json!({"name": "a", "type": "O", "allow_open_invite": true})),
        line("team", json!({"name": "b", "type": "I"})),
        channel("a", "town"),
        channel("b", "town"),
        line("channel", json!({"team": "a", "name": "old", "type": "P", "deleted_at": 5})),
        line("user", json!({"username": "anna.k", "first_name": "Anna", "teams": teams("a")})),
        line("user", json!({"username": "bob", "roles": "system_guest", "teams": teams("b")})),
        line("emoji", json!({"name": "ours"})),
        post(1, json!({"user": "bob", "type": "system_join_channel", "message": "joined"})),
        post(
            2,
            json!({"user": "bob", "message": "## Hi @Anna.K.\n@all ~town :tada: `@anna.k` x@anna.k",
            "reactions": [{"user": "anna.k", "emoji_name": "rocket"}], "edit_at": 0, "replies": [
                {"user": "gone", "create_at": 3, "edit_at": 4, "message": "",
                    "attachments": [{"path": "1/a.txt"}, {"path": "../outside.txt"}]}]}),
        ),
        post(5, json!({"user": "bob", "type": "me", "message": "*waves*", "replies": null})),
        post(6, json!({"user": "bob", "props": {"attachments": [{"text": "**ok**"}]}})),
        line(
            "direct_post",
            json!({"channel_members": ["bob", "anna.k"], "user": "bob", "create_at": 7, "message": "psst"}),
        ),
    ];
    files([("import.jsonl", lines.join("\n")), ("data/1/a.txt", "abc".into())])
}

#[test]
fn an_export_of_mattermost_is_read_whole() {
    let records = of_zip(mattermost::open, &mattermost_export()).unwrap();
    let expected = [
        "a/town 2 bob: ## Hi @anna-k.\n@channel #a-town 🎉 `@anna.k` x@anna.k | 🚀 anna.k",
        "a/town 3 gone: 📎 outside.txt | reply to 2 | edited 4 | a.txt 3 abc",
        "a/town 5 bob: waves | action",
        "a/town 6 bob: > **ok**",
        "anna.k,bob 7 bob: psst",
    ];
    assert_eq!(told(&records), expected);
    let room = |room: &Room| {
        format!("{} {:?} {:?} {}", room.name, room.kind, room.members, room.is_archived)
    };
    let rooms = [
        "old Private [] true",
        "a-town Public [\"anna.k\"] false",
        " Conversation [\"anna.k\", \"bob\"] false",
        "b-town Private [\"bob\"] false",
    ];
    assert_eq!(records.rooms.values().map(room).collect::<Vec<_>>(), rooms);
    let kinds: Vec<_> = records.people.values().map(facts_of).collect();
    assert_eq!(kinds, ["Member", "Guest", "Unknown disabled"]);
    assert_eq!(records.left_out.len(), 4, "{:?}", records.left_out);
}

#[test]
fn a_line_of_mattermost_with_too_many_values_is_refused() {
    let dense = format!("[{}0]", "0,".repeat(200_000));
    let lines = [
        r#"{"type":"user","user":{"props":[…]}}"#,
        r#"{"type":"post","post":{"props":[…]}}"#,
        r#"{"type":"post","post":{"replies":…}}"#,
        r#"{"type":"post","post":{"replies":[{"props":…}]}}"#,
    ];
    for line in lines.map(|line| line.replace('…', &dense)) {
        assert_refused(of_file(mattermost::open, line.as_bytes()), "more than 200000 values");
    }
}

#[test]
fn a_person_outside_of_a_closed_team_and_all_others_is_a_guest() {
    let lines = br#"{"type":"team","team":{"name":"a","type":"I"}}
        {"type":"user","user":{"username":"left"}}"#;
    assert_eq!(of_file(mattermost::open, lines).unwrap().people["left"].kind, PersonKind::Guest);
}

#[test]
fn lines_of_mattermost_may_be_unpacked_and_reach_no_other_file() {
    let original = of_zip(mattermost::open, &mattermost_export()).unwrap();
    let mut export = mattermost_export();
    export.push(("outside.txt".into(), "not for the chat".into()));
    for saved in as_saved(&String::from_utf8(export[0].1.clone()).unwrap()) {
        export[0].1 = saved;
        let folder = unpacked(&export);
        for path in [folder.path(), &folder.path().join("import.jsonl")] {
            assert_eq!(Records::of(mattermost::open, path).unwrap(), original);
        }
    }
    let folder = unpacked(&export);
    let file = folder.path().join("data/1/a.txt");
    fs::remove_file(&file).unwrap();
    std::os::unix::fs::symlink(folder.path().join("outside.txt"), file).unwrap();
    let records = Records::of(mattermost::open, folder.path()).unwrap();
    assert!(records.posts.iter().all(|post| post.attachments.is_empty()));
}

#[test]
fn a_damaged_export_of_mattermost_is_refused_with_the_line() {
    let table = [
        ("", "is empty"),
        ("{\"type\": \"version\", \"version\": 2}", "only version 1"),
        ("{\"type\": \"team\"}\n\n{\"type\": \"post\", \"po", "cannot read line 3 of"),
        ("{\"a\": 1}", "it has no type"),
    ];
    for (lines, words) in table {
        assert_refused(of_file(mattermost::open, lines.as_bytes()), words);
    }
    assert_refused(of_zip(mattermost::open, &slack_export()), "no export of Mattermost");
}

#[test]
fn a_name_that_stands_anywhere_in_a_grid_replaces_its_id() {
    let runs = json!([{"type": "user", "user_id": "W9"}, {"type": "usergroup", "usergroup_id": "S1"}, {"type": "channel", "channel_id": "C7"}]);
    let first = json!([{"ts": "1.0", "bot_id": "B1", "blocks": [{"type": "rich_text", "elements": [{"elements": runs}]}]}]);
    let later = json!([
        {"ts": "2.0", "user": "W9", "user_profile": {"name": "zoe"}, "text": "<!subteam^S1|@db> <#C7|ops>"},
        {"ts": "3.0", "user": "U1", "subtype": "bot_message", "bot_id": "B1", "username": "ci", "text": "ok"},
    ]);
    let export = files([
        ("org_users.json", r#"[{"id": "U1", "name": "ann"}, {"id": "U2", "name": "bob"}]"#.into()),
        ("channels.json", r#"[{"id": "C1", "name": "teams"}]"#.into()),
        ("teams/1.json", first.to_string()),
        ("teams/sales/users.json", r#"[{"id": "U1", "name": "ann"}]"#.into()),
        (
            "teams/sales/channels.json",
            r#"[{"id": "C2", "name": "teams", "pins": [{"id": "3.0"}]}]"#.into(),
        ),
        ("teams/sales/teams/1.json", later.to_string()),
    ]);
    let records = of_zip(open_slack, &export).unwrap();
    assert_eq!(
        told(&records),
        ["C1 1000 ci: @zoe @db #ops", "C2 2000 zoe: @db #ops", "C2 3000 ci: ok"]
    );
    assert!(records.posts.iter().map(|it| it.is_pinned).eq([false, false, true]));
    assert_eq!(
        (&*records.rooms["C2"].name, records.rooms["C2"].kind),
        ("sales-teams", RoomKind::Private)
    );
}

#[test]
fn texts_and_cards_of_mattermost_are_commonmark_and_a_webhook_has_its_own_name() {
    let table = [
        (r"user\_id \(1\) \*a\* `\_` *b* __c__ ____", r"user_id (1) \*a\* `\_` *b* **c** ____"),
        ("# plan\n+ a &amp; b\n~~~\n+ :x:\n~~~", "## plan\n- a & b\n```\n+ :x:\n```"),
        ("![:x:](https://a.example/:x:)", "[❌](https://a.example/:x:)"),
    ];
    let same = crate::domain::markup::cases::<[String; 2]>("inline");
    for (theirs, ours) in table.into_iter().chain(same.iter().map(|[it, _]| (&**it, &**it))) {
        let props = json!({"from_webhook": "true", "override_username": "ci", "attachments": [{"pretext": theirs}]});
        let line = json!({"type": "post", "post": {"user": "bob", "create_at": 1, "message": theirs, "props": props}});
        let records = of_file(mattermost::open, line.to_string().as_bytes()).unwrap();
        assert_eq!(told(&records), [format!("/ 1 ci: {ours}\n{ours}")]);
    }
}

#[test]
fn a_time_of_mattermost_in_seconds_is_not_taken_for_1970() {
    let line = json!({"type": "post", "post": {"user": "bob", "create_at": 1_700_000_000, "message": "hello"}});
    let records = of_file(mattermost::open, line.to_string().as_bytes()).unwrap();
    let told = told(&records).concat();
    assert!(!told.contains("hello"), "{told}");
}

#[test]
fn a_mention_of_a_message_keeps_its_link() {
    let mention = json!({"type": "message_mention", "channel_id": "C1", "message_ts": "2.000100"});
    let mut labelled = mention.clone();
    labelled["text"] = "this".into();
    let runs = json!([mention, {"type": "text", "text": " or "}, labelled]);
    let blocks = json!([{"type": "rich_text", "elements": [{"elements": runs}]}]);
    let mut export = slack_export();
    export[6].1 = json!([{"ts": 8, "user": "U1", "blocks": blocks}]).to_string().into();
    let address = "https://slack.com/archives/C1/p2000100";
    let records = of_zip(open_slack, &export).unwrap();
    assert_eq!(records.posts[0].text, format!("{address} or [this]({address})"));
}

#[test]
fn each_kind_of_content_that_is_left_out_is_named() {
    let button = json!({"type": "actions", "elements": [{"type": "button", "text": "Go"}]});
    let day = json!([{"ts": 1, "user": "U1", "text": "a", "blocks": [button, {"type": "call"}],
        "attachments": [{"text": "shared", "files": [{"id": "F7"}]}]}]);
    let user = json!([{"id": "U1", "name": "ann", "profile": {"title": "cook", "phone": ""}}]);
    let export = files([
        ("users.json", user.to_string()),
        ("usergroups.json", r#"[{"id": "S1", "handle": "db"}]"#.into()),
        ("channels.json", r#"[{"id": "C1", "name": "a", "properties": {"tabs": [{}]}}]"#.into()),
        ("a/1.json", day.to_string()),
        ("attachments/F9-stray.txt", "abc".into()),
    ]);
    let expected = [
        "job titles: ann",
        "user groups: db",
        "tabs of channels, such as bookmarks: a",
        "buttons, menus and other parts of messages: button",
        "buttons, menus and other parts of messages: call",
        "previews of the files of shared messages: a/1.json",
        "files that no message has, or second copies: attachments/F9-stray.txt",
    ];
    assert_eq!(of_zip(open_slack, &export).unwrap().left_out, expected);
}
