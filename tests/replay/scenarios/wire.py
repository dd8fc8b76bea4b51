"""The wire protocol: requests, their answers, and the frames that another member of the room gets."""

from tests.harness.doors import ask, join, new_token
from tests.replay.chat import PASSWORD, outcome, variants
from tests.replay.recording import to_json

NOTICES = ["UPDATE", "TYPING"]
# The type, the room and the content of each request.
QUERIES = [
    *(("HISTORY", "ops", content) for content in variants({"since": 0, "last": 1}, before="$answer")),
    ("HISTORY", "ops", {"since": 0, "after": "$answer"}),
    ("HISTORY", "short", {"since": 0}),
    ("HISTORY", "board-room", {"since": 0}),
    *(("THREAD", "ops", {"index": index}) for index in ("$old", "$deleted", "$unknown")),
    ("THREAD", "short", {"index": "$expired"}),
    *((kind, None, None) for kind in ("ROOMS", "INBOX", "PEOPLE", "HOME", "MARKED", "HEARTBEAT", "X_UNKNOWN")),
    ("ROOMS", "ops", None),
    ("ROSTER", "ops", {}),
    *(("DIRECTORY", None, content) for content in variants({"query": "op"}, after="a")),
    *(("RESOLVE", None, content) for content in variants({"of": "room", "names": ["ops", "Board Room"]}, prefer="id")),
    ("RESOLVE", None, {"of": "mention", "names": ["Max Power, look", "bob"]}),
    ("DOWNLOAD", None, {"file": "$file"}),
    ("DOWNLOAD", None, {"file": "$unknown"}),
    ("SEARCH", None, {"query": "after:yesterday nothing", "typed": True}),
    ("ACCOUNT", None, {"kind": "own"}),
    ("ACCOUNT", None, {"kind": "list"}),
    ("MAIL", None, {"kind": "show"}),
]
CHANGES = [
    *(("CHAT", "ops", text) for text in ("hello", "", "@max @Max Power", "\x01ACTION waves\x01", "\x01TAGS +x_unknown=1\x01tagged")),
    *(("CHAT", "ops", f"\x01TAGS +draft/reply={root}\x01a reply") for root in ("$old", "$deleted", "$unknown")),
    ("CHAT", "short", "\x01TAGS +draft/reply=$expired\x01a reply"),
    ("CHAT", "ann+bob", "lunch?"),
    ("CHAT", "board-room", "not joined"),
    *(("EDIT", "ops", {"index": index, "text": "edited", "x_trace": "7"}) for index in ("$answer", "$old", "$deleted")),
    *(("REACT", "ops", content) for content in variants({"index": "$answer", "emoji": ":eyes:"}, remove=True)),
    ("REACT", "short", {"index": "$expired", "emoji": "🎉"}),
    *(("PIN", "ops", {"index": index}) for index in ("$answer", "$deleted")),
    *(("TOPIC", "ops", {"text": text}) for text in ("the release", "")),
    ("DELETE", "ops", {"target": "unknown"}),
    ("KICK", "ops", {"user": "max"}),
]
OWN_CHANGES = [
    *(("FOLLOW", "ops", content) for content in variants({}, notify="all", remove=True)),
    *(("MARK", "ops", {"mark": mark, "index": "$old"}) for mark in ("saved", "unread", "favourite")),
    ("READ", "ops", {"up_to": "$upload"}),
    ("READ_THREAD", "ops", {"index": "$old", "up_to": "$unknown"}),
]


def request(chat, client, kind, room, content, effect=None, label=None):
    frame = {"type": kind} | ({"room_id": room} if room else {}) | ({} if content is None else {"content": content})
    answer = client.exchange(chat.filled(frame))
    is_ok = answer["type"] != "ERROR"
    result = outcome(True, answer["type"], answer.get("content")) if is_ok else outcome(False, answer["content"]["code"])
    chat.note(" ".join(filter(None, [kind, room, label or (content is not None and to_json(content))])), result, effect)


def log_in(chat):
    def case(name, content):
        answer = ask(chat.server, "CLIENT_JOIN", chat.filled(content), name)
        chat.note(f"CLIENT_JOIN {name} {to_json(content)}", outcome(False, answer["code"]) if "code" in answer else outcome(True, "ACK", answer))

    for content in variants({"password": "$max"}, accepts=["UPDATE", "X_UNKNOWN"], visits=True):
        case("max", content)
    for name, content in [("max", {"password": PASSWORD}), ("revoked", {"password": "$revoked"}), ("max", {}), ("visitor", {}), ("stranger", None)]:
        case(name, content)


def in_rooms(chat, bob):
    ann = chat.wire("ann", "ops", "short", accepts=NOTICES)

    def seen():
        return [{field: frame[field] for field in ("type", "sender_id", "room_id", "content") if field in frame} for frame in ann.take_notices()]

    seen()
    for change in CHANGES:
        request(chat, bob, *change, seen)
    chat_frame = {"message_id": "once", "type": "CHAT", "room_id": "ops", "content": "sent twice", "x_trace": "7"}
    for label in ("<first>", "<repeat>"):
        chat.note(f"CHAT ops {label}", outcome(True, bob.exchange(chat_frame)["type"]), seen)
    request(chat, bob, "DELETE", "ops", {"target": "once"}, seen)


def of_account(chat, bob):
    def listed():
        [room] = bob.ask("ROOMS", room_id="ops")["content"]["rooms"]
        return {field: room.get(field) for field in ("followed", "notify", "favourite", "marked")}

    def card():
        return bob.ask("HOME")["content"].get("card")

    def timers():
        return bob.ask("TIMER", content={"kind": "list"})["content"]["timers"]

    for change in OWN_CHANGES:
        request(chat, bob, *change, listed)
    for content in variants({}, status="At lunch", quiet_hours={"from": 1320, "to": 420, "zone": "UTC"}, quiet_week={"days": [[0, 1440]] * 7, "zone": "UTC"}):
        request(chat, bob, "PROFILE", None, content, card)
    request(chat, bob, "TIMER", "ops", {"kind": "set", "id": "a", "what": "message", "at": 4078000000000, "text": "Good morning"}, timers)
    for repeat in ({"weekdays": [1, 5], "minute": 540, "zone": "Europe/Berlin"}, {}):
        request(chat, bob, "TIMER", None, {"kind": "change", "id": "a", "repeat": repeat}, timers)
    for timer in ("a", "unknown"):
        request(chat, bob, "TIMER", None, {"kind": "cancel", "id": timer}, timers)


def ways_in(chat):
    def make_token(client, kind, content, label):
        token, chat.names["token_id"] = new_token()
        request(chat, client, kind, None, content | {"token": "$token_id"}, lambda: join(chat.server, "bob", token), label)
        return token

    with_password = chat.wire("bob", password=PASSWORD)
    remembered = make_token(with_password, "ACCOUNT", {"kind": "remember"}, "<remember>")
    for login, client in {"the password": with_password, "a browser's token": chat.wire("bob", password=remembered)}.items():
        make_token(client, "LOGIN", {"kind": "token", "device": "IRC"}, f"<token, after a login with {login}>")
        request(chat, client, "MAIL", None, {"kind": "set", "email": "bob@example.org"}, label=f"<set, after a login with {login}>")


def administer(chat):
    ann = chat.wire("ann", "ops")

    def room(name):
        return lambda: {field: chat.rooms()[name][field] for field in ("title", "description", "private", "members")}

    def home(field):
        return lambda: ann.ask("HOME")["content"].get(field)

    request(chat, ann, "CREATE", "plans", {"members": ["bob"]}, room("plans"))
    for content in variants({"user": "max"}, remove=True):
        request(chat, ann, "INVITE", "plans", content, room("plans"))
    for content in variants({}, description="What comes next", private=True):
        request(chat, ann, "ROOM", "short", content, room("short"))
    request(chat, ann, "TEAM", None, {"kind": "name", "name": "Tea Works"}, home("team"))
    request(chat, ann, "TEAM", None, {"kind": "group", "name": "oncall", "members": []}, home("groups"))
    for url in ("https://meet.example.org/", ""):
        request(chat, ann, "TEAM", None, {"kind": "meeting", "url": url}, home("meeting"))
    for name in ("ci", "ann"):
        chat.names["token_id"] = new_token()[1]
        request(chat, ann, "ACCOUNT", None, {"kind": "token", "name": name, "token": {"id": "$token_id"}})


def quote(chat):
    ann, bob = chat.wire("ann", "ops", "board-room"), chat.wire("bob", "ops")
    for content in variants({"message": "$old"}, readers_of="town") + [{"message": "$deleted"}]:
        request(chat, ann, "QUOTATION", "ops", content)
    request(chat, bob, "QUOTATION", "board-room", {"message": "$secret"})
    chat.names["reference"] = ann.ask("QUOTATION", room_id="board-room", content=chat.filled({"message": "$secret"}))["content"]["reference"]
    request(chat, ann, "CHAT", "ops", "\x01TAGS +roundtable/quote=$reference\x01look", chat.news("ops"), "<a quotation of a private room>")
    chat.names["quoting"] = chat.must("GET", "rooms/ops/messages?limit=1")["messages"][0]["id"]
    for name, reader in {"ann": ann, "bob": bob}.items():
        request(chat, reader, "QUOTATION", "ops", {"quoted_by": "$quoting"}, label=f"<the quoted message, for {name}>")
        chat.api("GET", "rooms/ops/messages/$quoting", by=name)


def causes(chat):
    ann = chat.wire("ann", "ops")
    for kind, content in [("TIMER", {"kind": "cancel", "id": "unknown"}), ("REACT", {"index": "$old", "emoji": ":no_such:"})]:
        refusal = ann.exchange(chat.filled({"type": kind, "room_id": "ops", "content": content}))["content"]
        chat.note(f"{kind} ops <the cause of its refusal>", outcome(False, refusal["code"], refusal["cause"]))


def choices(chat):
    ann = chat.wire("ann", "ops")

    def home(*fields):
        return lambda: {field: value for field, value in ann.ask("HOME")["content"].items() if field in fields}

    request(chat, ann, "PROFILE", None, {"language": "pt-BR", "browser_language": "de"}, home("language", "browser_language"))
    for days in (1, 400):
        request(chat, ann, "PROFILE", None, {"status": "At lunch", "status_lasts_ms": days * 86_400_000}, lambda: sorted(home("card")()["card"]))
    changes = [("add", {"name": "Work"}), ("put", {"room_id": "ops"}), ("collapse", {"collapsed": True}), ("rename", {"name": "Job"}), ("move", {}), ("remove", {})]
    for kind, fields in changes:
        request(chat, ann, "PROFILE", None, {"section": {"id": "a1", "kind": kind} | fields}, home("sections"))
    request(chat, ann, "TEAM", None, {"kind": "language", "language": "de"}, home("team_language"))
    for is_enabled in (True, False):
        request(chat, ann, "TEAM", None, {"kind": "link_previews", "enabled": is_enabled}, home("link_previews"))
    request(chat, ann, "TEAM", None, {"kind": "logo", "file": 0}, home("logo"))


def play(chat):
    bob = chat.wire("bob", accepts=NOTICES)
    for room, content in [("ops", {"history": 1}), ("short", {"after": "$expired"}), ("town", {"x_trace": "7"}), ("board-room", None)]:
        request(chat, bob, "JOIN_ROOM", room, content)
    for query in QUERIES:
        request(chat, bob, *query)
    in_rooms(chat, bob)
    of_account(chat, bob)
    administer(chat)
    ways_in(chat)
    log_in(chat)
    quote(chat)
    causes(chat)
    choices(chat)
