//! The request by which a client does each deed.

#[cfg(test)]
mod kinds;

use roundtable::domain::Token;
use serde_json::{Value, json};

use super::chat::deed::Deed;
use super::chat::later::{GROUP, meeting_of};
use super::chat::own::Setting;
use super::chat::sight::file_of;
use super::chat::{Chat, LINK, Message, Number, OPTIONS, Role, partners};
use super::session::frame;

/// Times for timers: in 2001, and in 2096.
const PAST_MS: u64 = 1_000_000_000_000;
const FAR_MS: u64 = 4 * PAST_MS;
/// How long a status lasts that no history outlives: 300 days.
const LONG_MS: u64 = 300 * 86_400_000;

pub(super) fn with_role(mut content: Value, role: Role) -> Value {
    if role == Role::Restricted {
        (content["role"], content["restricted"]) = ("guest".into(), true.into());
    } else {
        content["role"] = role.to_string().into();
    }
    content
}

/// The content of the ACCOUNT that makes the account `name`. With the same `invitation` it would only repeat an earlier request.
pub(super) fn new_account(name: &str, role: Role, invitation: u8) -> Value {
    let login = json!({"invitation": {"id": Token::new([invitation; 16]).id()}});
    with_role(json!({"kind": "add", "name": name, "login": login}), role)
}

/// A poll whose text ends with `last_line`.
fn poll_of(last_line: &str) -> Value {
    format!("\u{1}TAGS +roundtable/poll\u{1}📊 Which?\n{} none\n{last_line}", OPTIONS[0]).into()
}

/// The name by which `deed` addresses its room or conversation.
pub(super) fn address<'a>(chat: &'a Chat, deed: &'a Deed) -> &'a str {
    match deed {
        Deed::PostByTitle(room, _) => &chat.rooms[room].title,
        _ => deed.place(chat).map_or("", String::as_str),
    }
}

fn panel_of(value: &str) -> Value {
    json!({"controls": [{"id": "go", "label": "Go", "value": value}]})
}

fn quotation_of(target: &Value, text: &str) -> String {
    let (reference, panel) = (target["reference"].as_str().unwrap_or_default(), panel_of(text));
    format!("\u{1}TAGS +roundtable/quote={reference};+roundtable/panel={panel}\u{1}{text}")
}

/// The preview of the link in the message `number`. `picture` is the number of an upload, or `Null`.
fn preview_of(number: Number, picture: &Value) -> Value {
    let mut preview = json!({"url": LINK, "title": format!("title m{number}")});
    if picture.is_u64() {
        preview["picture"] = picture.clone();
    }
    preview
}

/// The `text` of that message, with its preview.
fn with_preview(number: Number, picture: &Value, text: &str) -> String {
    format!("\u{1}TAGS +roundtable/preview={}\u{1}{text}", preview_of(number, picture))
}

/// The content of the EDIT that adds the preview later. `target` has the `seq` of the message, and the `picture`.
fn late_preview(chat: &Chat, number: Number, target: &Value) -> Value {
    let (text, preview) =
        (chat.messages[&number].text(number), preview_of(number, &target["picture"]));
    json!({"index": target["seq"], "text": text, "link_preview": preview})
}

/// Adds the section into which `room` is put, unless it exists.
pub(super) fn new_section(room: &str, number: Number) -> Value {
    let name = Setting::Section(room.into()).text(number);
    frame(
        "PROFILE",
        "",
        json!({"section": {"kind": "add", "id": number.to_string(), "name": name}}),
    )
}

/// The type and the content of a request that changes the own account.
fn profile_of(deed: &Deed) -> (&'static str, Value) {
    let status = |version, ms| json!({"status": format!("v{version}"), "status_lasts_ms": ms});
    let content = match deed {
        Deed::SetLanguage(version) => json!({"language": Setting::Language.text(*version)}),
        Deed::SetQuietWeek(version) => {
            json!({"quiet_week": {"days": [[version, version], [0, 0], [0, 0], [0, 0], [0, 0], [0, 0], [180, 181]], "zone": "UTC"}})
        }
        Deed::SetStatus(version) => status(version, 0),
        Deed::SetTimedStatus(version, lasts) => status(version, if *lasts { LONG_MS } else { 1 }),
        Deed::PutInSection(room, number) => {
            json!({"section": {"kind": "put", "id": number.to_string(), "room_id": room}})
        }
        _ => Value::Null,
    };
    ("PROFILE", content)
}

fn edit_of(index: &Value, text: &str, has_button: bool) -> Value {
    let mut edit = json!({"index": index, "text": text});
    if has_button {
        edit["panel"] = panel_of(text);
    }
    edit
}

/// A click on the button of `chat`.
pub(super) fn click_on(chat: &Value, value: &Value) -> Value {
    let click = json!({"kind": "click", "index": chat["seq"], "id": "go", "value": value});
    frame("COMMAND", chat["room_id"].as_str().unwrap_or_default(), click)
}

/// The content of the TIMER with which `who` sets the timer `number`. In the conversation with oneself, a timer is a reminder.
fn new_timer(who: &str, place: &str, number: usize) -> Value {
    let what = if partners(place) == Some([who; 2]) { "reminder" } else { "message" };
    json!({"kind": "set", "id": format!("t{number}"), "what": what, "at": FAR_MS, "text": "draft"})
}

/// The content of the TIMER that lets the timer `number` repeat. No simulated history lasts until that day.
fn monthly(number: usize) -> Value {
    let repeat = json!({"day_of_month": 28, "minute": 180, "zone": "UTC"});
    json!({"kind": "change", "id": format!("t{number}"), "repeat": repeat})
}

/// The frame for `deed`. `target` is the CHAT of the message that it is about, for a quotation the answer to QUOTATION,
/// and for a preview the number of its picture.
#[expect(clippy::too_many_lines, reason = "one table, with a row for each deed")]
pub(super) fn request(chat: &Chat, who: &str, deed: &Deed, target: &Value) -> Value {
    let (index, text) = (&target["seq"], |new: &usize| chat.message_of(who, deed).text(*new));
    let (kind, content) = match deed {
        Deed::Post(_, new)
        | Deed::PostByTitle(_, new)
        | Deed::Mention(_, new, _)
        | Deed::MentionGroup(_, new)
        | Deed::ForwardCopy(_, new, _)
        | Deed::PostBareLink(_, new)
        | Deed::Upload(_, new) => ("CHAT", text(new).into()),
        Deed::Quote(_, new, _) => ("CHAT", quotation_of(target, &text(new)).into()),
        Deed::Reply(_, new) => {
            ("CHAT", format!("\u{1}TAGS +draft/reply={index}\u{1}{}", text(new)).into())
        }
        Deed::Edit(number, version) => {
            let edited = Message { version: *version, ..chat.messages[number].clone() };
            ("EDIT", edit_of(index, &edited.text(*number), edited.has_button()))
        }
        Deed::Delete(_) => ("DELETE", json!({"index": index, "target": target["message_id"]})),
        Deed::React(_, on) => ("REACT", json!({"index": index, "emoji": "🎉", "remove": !on})),
        Deed::PostPoll(_, new) => ("CHAT", poll_of(&text(new))),
        Deed::Vote(_, option) => ("REACT", json!({"index": index, "emoji": OPTIONS[*option]})),
        Deed::ClosePoll(_) => ("EDIT", json!({"index": index, "text": "poll", "close_poll": true})),
        Deed::DeleteRoom(room) => {
            return frame("ACCOUNT", "", json!({"kind": "delete_room", "room": room}));
        }
        Deed::Pin(_, on) => ("PIN", json!({"index": index, "remove": !on})),
        Deed::Save(_, on) => ("MARK", json!({"mark": "saved", "index": index, "remove": !on})),
        Deed::MarkRead(_) => ("READ", json!({"until": 1_u64 << 50})),
        Deed::SetLanguage(_)
        | Deed::SetQuietWeek(_)
        | Deed::SetStatus(_)
        | Deed::SetTimedStatus(..)
        | Deed::PutInSection(..) => profile_of(deed),
        Deed::PostLink(_, new, _) => ("CHAT", with_preview(*new, target, &text(new)).into()),
        Deed::AddPreview(number, _) => ("EDIT", late_preview(chat, *number, target)),
        Deed::EnablePreviews => ("TEAM", json!({"kind": "link_previews", "enabled": true})),
        Deed::SetTimer(place, number) => ("TIMER", new_timer(who, place, *number)),
        Deed::CancelTimer(it) => ("TIMER", json!({"kind": "cancel", "id": format!("t{it}")})),
        Deed::RepeatTimer(number) => ("TIMER", monthly(*number)),
        Deed::FireTimer(it, new) => (
            "TIMER",
            json!({"kind": "change", "id": format!("t{it}"), "at": PAST_MS + *new as u64, "text": text(new)}),
        ),
        Deed::SetGroup(members) => {
            ("TEAM", json!({"kind": "group", "name": GROUP, "members": members}))
        }
        Deed::SetMeeting(it) => ("TEAM", json!({"kind": "meeting", "url": meeting_of(*it)})),
        Deed::MakeRoom(title, private) => ("ROOM", json!({"title": title, "private": private})),
        Deed::Join(_) => ("FOLLOW", json!({})),
        Deed::Leave(_) => ("ROOM", json!({"leave": true})),
        Deed::Invite(_, whom) => ("INVITE", json!({"user": whom})),
        Deed::Uninvite(_, whom) => ("INVITE", json!({"user": whom, "remove": true})),
        Deed::Kick(_, whom) => ("KICK", json!({"user": whom})),
        Deed::Promote(_, whom, true) => ("MODE", json!({"change": {"moderator": whom}})),
        Deed::Promote(_, whom, false) => ("MODE", json!({"change": {"member": whom}})),
        Deed::Rename(_, title) => ("ROOM", json!({"title": title})),
        Deed::Archive(_, on) => ("ROOM", json!({"archived": on})),
        Deed::MakePrivate(_, on) => ("ROOM", json!({"private": on})),
        Deed::SetRole(whom, role) => {
            ("ACCOUNT", with_role(json!({"kind": "role", "name": whom}), *role))
        }
        Deed::Disable(whom, on) => {
            ("ACCOUNT", json!({"kind": "disable", "name": whom, "disabled": on}))
        }
        Deed::Erase(whom) => ("ACCOUNT", json!({"kind": "erase", "name": whom})),
        Deed::InviteByMail(whom, it) => {
            ("MAIL", json!({"kind": "invite", "name": whom, "email": Setting::Address.text(*it)}))
        }
        Deed::RemoveAddress => ("MAIL", json!({"kind": "remove"})),
        Deed::RequireFactor(whom, on) => {
            ("LOGIN", json!({"kind": "require", "name": whom, "required": on}))
        }
        Deed::AddEmoji(name, _) => ("TEAM", json!({"kind": "emoji", "name": name, "file": 0})),
    };
    frame(kind, address(chat, deed), content)
}

/// The path of `place` in the HTTP API, for `who`.
pub(super) fn api_path(who: &str, place: &str) -> String {
    match partners(place) {
        Some([own, other] | [other, own]) if own == who => format!("rooms/@{other}"),
        _ => format!("rooms/{}", place.replace('+', "%2B")),
    }
}

/// The path and the body of a deed that uses the HTTP API where there is one. The `target` of a copy is the downloaded file.
pub(super) fn api_request(
    chat: &Chat,
    who: &str,
    deed: &Deed,
    target: &Value,
) -> Option<(String, String)> {
    let (room, number) = (api_path(who, address(chat, deed)), deed.new_message()?);
    let text = chat.message_of(who, deed).text(number);
    let upload = format!("{room}/files?name=a.txt&text={}", text.replace(' ', "+"));
    match deed {
        Deed::Post(..) | Deed::PostByTitle(..) => Some((format!("{room}/messages"), text)),
        Deed::Upload(..) => Some((upload, file_of(number))),
        Deed::ForwardCopy(..) => Some((upload, target.as_str()?.into())),
        _ => None,
    }
}
