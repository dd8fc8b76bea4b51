"""Slack's Web API, and the events of Socket Mode."""

import json
import socket
import urllib.parse

from tests.harness.servers import DEADLINE
from tests.replay.chat import outcome, variants
from tests.replay.recording import to_json
from tests.replay.scenarios.webhooks import CARD, SECTION

GONE = "1700000000.000000"


def call(chat, method, arguments, by="helper", as_form=False):
    if as_form:
        fields = {name: value if isinstance(value, str) else json.dumps(value) for name, value in chat.filled(arguments).items()}
        return chat.http("POST", f"/api/{method}", urllib.parse.urlencode(fields), by, {"Content-Type": "application/x-www-form-urlencoded"})
    return chat.http("POST", f"/api/{method}", arguments, by)


def case(chat, method, arguments, effect=None, label=None, **options):
    status, answer = call(chat, method, arguments, **options)
    words = [method, label or to_json(arguments), options and to_json(options)]
    chat.note(" ".join(filter(None, words)), outcome(answer["ok"], status, answer if answer["ok"] else answer["error"]), effect)
    return answer


def post(chat, text):
    """Posts a message, which is then `$ts` for Slack's API, and `$mine` for the HTTP API."""
    chat.names["ts"] = call(chat, "chat.postMessage", {"channel": "$ops", "text": text})[1]["ts"]
    chat.names["mine"] = chat.must("GET", "rooms/ops/messages?limit=1")["messages"][0]["id"]


def read(chat):
    channels = case(chat, "conversations.list", {})["channels"]
    chat.names["ops"] = next(channel["id"] for channel in channels if channel["name"] == "ops")
    chat.names["user"] = next(user["id"] for user in call(chat, "users.list", {})[1]["members"] if user["name"] == "bob")
    history = case(chat, "conversations.history", {"channel": "$ops"})["messages"]
    chat.names["root"] = next(message["ts"] for message in history if "walrus" in message["text"])
    for method in ("auth.test", "team.info", "x.unknown"):
        case(chat, method, {})
    case(chat, "auth.test", {"token": "xoxb-$helper"}, by=None, as_form=True)
    case(chat, "auth.test", {}, by="revoked")
    for user in ("$user", "U024BE7LH", ""):
        case(chat, "users.info", {"user": user})
    page = case(chat, "users.list", {"limit": 1})
    case(chat, "users.list", {"limit": 1} | {"cursor": page["response_metadata"]["next_cursor"]}, label="<the second page>")
    for arguments in variants({"limit": 1}, types="private_channel,im", exclude_archived=True):
        case(chat, "conversations.list", arguments)
    for channel in ("$ops", "#board-room", "C024BE7LR"):
        case(chat, "conversations.info", {"channel": channel})
    case(chat, "conversations.open", {"users": "$user"})
    for arguments in ({"oldest": "$root"}, {"latest": "$root", "inclusive": True}, {"limit": 1}):
        case(chat, "conversations.history", {"channel": "$ops"} | arguments)
    for ts in ("$root", GONE):
        case(chat, "conversations.replies", {"channel": "$ops", "ts": ts})


def write(chat):
    optional = {"blocks": [SECTION], "attachments": [CARD], "mrkdwn": True, "link_names": True, "reply_broadcast": True, "username": "monitor"}
    threads = [{"thread_ts": ts} for ts in ("$root", GONE)] + [{"thread_ts": "$root", "reply_broadcast": True}]
    for arguments in variants({}, **optional) + threads + [{"text": "<@$user> look"}, {"text": ""}, {"x_trace": "7"}]:
        case(chat, "chat.postMessage", {"channel": "$ops", "text": "*up* @bob"} | arguments, chat.news("ops", "thread", "in_room"))
    case(chat, "chat.postMessage", {"channel": "$ops", "markdown_text": "**up**"}, chat.news("ops"))
    case(chat, "chat.postMessage", {"channel": "#ops", "blocks": [SECTION]}, chat.news("ops"), as_form=True)
    for channel in ("$user", "#board-room", "#nowhere"):
        case(chat, "chat.postMessage", {"channel": channel, "text": "hello"}, chat.news("@helper", by="bob"))
    for label, change in {"unchanged": {}, "with a new text": {"text": "resolved"}}.items():
        post(chat, "<@$user> *disk* 2 is full")
        fetched = call(chat, "conversations.history", {"channel": "$ops", "limit": 1})[1]["messages"][0] | {"channel": "$ops"} | change
        case(chat, "chat.update", fetched, chat.read("rooms/ops/messages/$mine", "text"), f"<a fetched message, {label}>")
        case(chat, "chat.postMessage", fetched, chat.news("ops", "thread"), f"<a fetched message, {label}>")
    for ts in ("$ts", GONE):
        for method, name in [("add", "tada"), ("add", ":tada:"), ("remove", "tada"), ("remove", "eyes")]:
            case(chat, f"reactions.{method}", {"channel": "$ops", "timestamp": ts, "name": name}, chat.read("rooms/ops/messages/$mine", "reactions"))
        for method in ("update", "delete"):
            case(chat, f"chat.{method}", {"channel": "$ops", "ts": ts, "text": "last words"}, chat.read("rooms/ops/messages/$mine", "text"))
    case(chat, "chat.postMessage", {"channel": "$ops", "text": "too late", "thread_ts": "$ts"}, chat.news("ops", "thread"))


def upload(chat):
    for arguments in ({}, {"initial_comment": "the log", "thread_ts": "$root"}, {"thread_ts": GONE}):
        _, ticket = call(chat, "files.getUploadURLExternal", {"filename": "a.log", "length": 7})
        chat.names["file_id"] = ticket["file_id"]
        chat.must("POST", urllib.parse.urlsplit(ticket["upload_url"]).path, "content", by=None)
        case(chat, "files.completeUploadExternal", {"files": [{"id": "$file_id"}], "channel_id": "$ops"} | arguments, chat.news("ops", "thread", "files"))


def envelopes(chat):
    """The texts that Socket Mode sends."""
    path = urllib.parse.urlsplit(case(chat, "apps.connections.open", {})["url"]).path
    link = chat.enter_context(socket.create_connection((chat.server.ip, chat.server.port), DEADLINE))
    upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="
    link.sendall(f"GET {path} HTTP/1.1\r\nHost: {chat.server.address}\r\n{upgrade}\r\n\r\n".encode())
    frames = chat.enter_context(link.makefile("rb"))
    while frames.readline().strip():
        pass
    while True:
        first, length = frames.read(2)
        payload = frames.read(length if length < 126 else int.from_bytes(frames.read(2 if length == 126 else 8)))
        if first & 15 == 1:
            yield json.loads(payload)


def listen(chat):
    stream = envelopes(chat)
    chat.note("Socket Mode <hello>", outcome(True, next(stream)["type"]))
    chat.post("said", "ops", "@helper deploy", by="bob")
    for label in ("a mention, first envelope", "a mention, second envelope"):
        chat.note(f"Socket Mode <{label}>", outcome(True, 101, next(stream)))
    chat.must("PUT", "rooms/ops/messages/$said/reactions/eyes", by="bob")
    chat.note("Socket Mode <a reaction>", outcome(True, 101, next(stream)))
    chat.post("said", "@helper", "hello", by="bob")
    chat.note("Socket Mode <a private message>", outcome(True, 101, next(stream)))


def members_and_buttons(chat):
    chat.names["bot"] = call(chat, "auth.test", {})[1]["bot_id"]
    case(chat, "bots.info", {"bot": "$bot"})
    case(chat, "conversations.members", {"channel": "$ops"})
    status, answer = call(chat, "conversations.setTopic", {"channel": "$ops", "topic": "the release"})
    chat.note("conversations.setTopic <a new topic>", outcome(answer["ok"], status, answer["channel"]["topic"]["value"]))
    for method in ("join", "leave"):
        case(chat, f"conversations.{method}", {"channel": "#short"}, lambda: chat.rooms()["short"]["members"])
    for ts in ("$root", GONE):
        case(chat, "chat.getPermalink", {"channel": "$ops", "message_ts": ts})
    case(chat, "chat.postEphemeral", {"channel": "$ops", "user": "$user", "text": "only for you"}, chat.news("ops"))
    button = {"type": "button", "action_id": "ship", "value": "4.2", "text": {"type": "plain_text", "text": "Ship"}}
    blocks = [SECTION, {"type": "actions", "block_id": "row", "elements": [button]}]
    case(chat, "chat.postMessage", {"channel": "$ops", "blocks": blocks}, chat.news("ops", "controls"))


def rooms_and_pins(chat):
    for label in ("<a new name>", "<a taken name>"):
        case(chat, "conversations.create", {"name": "launch"}, label=label)
    case(chat, "conversations.invite", {"channel": "#launch", "users": "$user"}, lambda: chat.rooms()["launch"]["members"])
    message = {"channel": "$ops", "timestamp": "$root"}
    case(chat, "reactions.get", message)
    for method in ("pins.add", "pins.remove"):
        case(chat, method, message, chat.read("rooms/ops/messages/$old", "pinned"))
    case(chat, "files.info", {"file": "F$file"})
    for method in ("users.conversations", "usergroups.list"):
        case(chat, method, {})


def play(chat):
    for part in (read, write, upload, listen, members_and_buttons, rooms_and_pins):
        part(chat)
