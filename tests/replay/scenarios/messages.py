"""The HTTP API: posting, editing and reading messages, with their files, marks and timers."""

from tests.harness.servers import until
from tests.replay.chat import variants

OPS = "rooms/ops/messages"
GONE = ["$deleted", "$unknown"]
TOMORROW = "at=2099-03-29T09:00:00%2B02:00"


def read(chat):
    for path in (OPS, f"{OPS}?limit=1", f"{OPS}?after=$old&limit=1", f"{OPS}?before=$answer", f"{OPS}?after=$deleted&limit=1"):
        chat.api("GET", path)
    for query in ("limit=0", "limit=1001", "after=$unknown", "before=$deleted"):
        chat.api("GET", f"{OPS}?{query}")
    for message in ("$old", "$answer", *GONE):
        chat.api("GET", f"{OPS}/{message}")
        chat.api("GET", f"rooms/ops/threads/{message}")
    for path in ("short/messages?after=$expired", "short/messages/$expired", "short/threads/$expired", "board-room/messages", "nowhere/messages"):
        chat.api("GET", f"rooms/{path}")
    for by in ("revoked", None):
        chat.api("GET", "me/saved", by=by)
    until("the index has the message", lambda: not (page := chat.must("GET", "search?q=walrus"))["incomplete"] and page["messages"])
    for query in ("walrus", "walrus+from:ci+in:ops", "walrus+after:yesterday", "walrus&before=$old", "plans", ""):
        chat.api("GET", f"search?q={query}")


def post(chat):
    def case(room, body, query="", **options):
        chat.api("POST", f"rooms/{room}/messages{query}", body, chat.news(room, "thread", "in_room"), **options)

    for body in [*variants({"text": "hello"}, thread="$old"), *variants({"text": "hi", "thread": "$old"}, in_room=True), {"text": "hi", "thread": None, "in_room": None}]:
        case("ops", body)
    for mentions in (["bob"], [], ["max"]):
        case("ops", {"text": "@bob look", "mentions": mentions})
    for text in ("plain", "", " ", "two\nlines\n", "/me is no command", "Grüße 🎉", '{"text":"no JSON"}', "@nobody @oncall @channel", "@Max Power hi", {}):
        case("ops", text)
    for thread in ("$answer", "$secret", *GONE):
        case("ops", {"text": "update", "thread": thread})
    for query in ("?thread=$old", "?thread=$unknown"):
        case("ops", "update", query)
    case("short", {"text": "now 100 %", "thread": "$expired"})
    case("short", {"text": "now 100 %", "thread": "$expired", "in_room": True})
    case("short", "now 100 %", "?thread=$expired")
    case("fresh", {"text": "makes the room", "thread": "$old"})
    for room in ("made-by-a-post", "board-room", "Board%20Room", "no%20such%20title"):
        chat.api("POST", f"rooms/{room}/messages", "hello")
    for room in ("@bob", "bob+ci", "@Max%20Power", "@nobody"):
        chat.api("POST", f"rooms/{room}/messages", "hello", chat.news("@ci", by="bob"))
    for label, text in {"first": "build 43", "repeat": "build 43", "another text": "build 44"}.items():
        case("ops", text, label=f"<{label}>", headers={"Idempotency-Key": "build"})


def send_back(chat):
    """A program changes the message that it has fetched, and sends it back."""
    sources = {"alert": "@bob disk 2 is full", "plain text": "all is well", "group's alert": "@oncall @Max Power look", "reply": {"text": "me too", "thread": "$old"}}
    for source, body in sources.items():
        for label, change in {"unchanged": {}, "with a new text": {"text": "resolved"}, "with a new mention": {"text": "@max Power is off, @bob"}}.items():
            chat.post("mine", "ops", body)
            fetched, label = chat.must("GET", f"{OPS}/$mine") | change, f"<a fetched {source}, {label}>"
            chat.api("PATCH", f"{OPS}/$mine", fetched, chat.read(f"{OPS}/$mine", "text", "thread"), label)


def change(chat):
    for body in [*variants({"text": "edited"}, mentions=["bob"]), "as plain text", "", {}]:
        chat.post("mine", "ops", "draft")
        chat.api("PATCH", f"{OPS}/$mine", body, chat.read(f"{OPS}/$mine", "text", "thread", "edited"))
    for label, text in {"first": "one", "another text": "two", "late repeat": "one"}.items():
        chat.api("PATCH", f"{OPS}/$mine", text, chat.read(f"{OPS}/$mine", "text"), f"<{label}>", headers={"Idempotency-Key": "job"})
    for method, emoji in [("PUT", "tada"), ("PUT", "%F0%9F%91%8D"), ("PUT", "no_such"), ("DELETE", "tada"), ("DELETE", "eyes")]:
        chat.api(method, f"{OPS}/$mine/reactions/{emoji}", effect=chat.read(f"{OPS}/$mine", "reactions"))
    for method in ("PUT", "DELETE"):
        chat.api(method, f"{OPS}/$mine/pin", effect=chat.read("rooms/ops/pins", "messages", "next"))
        chat.api(method, f"{OPS}/$mine/saved", effect=chat.read("me/saved", "messages", "next", by="ci"))
    for message in (f"{OPS}/$deleted", "rooms/short/messages/$expired"):
        chat.api("PATCH", message, "too late")
        chat.api("DELETE", message)
        for mark in ("reactions/tada", "pin", "saved"):
            chat.api("PUT", f"{message}/{mark}")
            chat.api("DELETE", f"{message}/{mark}")
    chat.api("PATCH", f"{OPS}/$answer", "not mine")
    for message in ("$answer", "$mine"):
        chat.api("DELETE", f"{OPS}/{message}", effect=chat.read(f"{OPS}/{message}", "text"))


def files(chat):
    for query in ("", "&text=the+log", "&text=@bob+look", "&thread=$old", "&thread=$deleted"):
        chat.api("POST", f"rooms/ops/files?name=a.log{query}", "content", chat.news("ops", "thread", "files"))
    chat.api("POST", "rooms/short/files?name=a.log&thread=$expired", "content", chat.news("short", "thread", "files"))
    chat.api("POST", "rooms/ops/files?name=empty", "", chat.news("ops", "files"))
    chat.api("POST", "rooms/ops/files", "content")
    chat.api("GET", "files/$file")
    chat.api("GET", "files/$unknown")


def timers(chat):
    listed = chat.read("me/timers", "timers", by="ci")
    for query in ("", "&room=ops", "&room=@bob"):
        chat.api("PUT", f"me/timers/tea?{TOMORROW}{query}", "tea", listed)
    for at in ("2099-03-29T09:00:00Z", "2099-03-29T09:00:00", "2001-01-01T00:00:00Z"):
        chat.api("PUT", f"me/timers/tea?at={at}", {"text": "tea"}, listed)
    for label in ("<waiting>", "<cancelled>"):
        chat.api("DELETE", "me/timers/tea", effect=listed, label=label)


def exact_mentions(chat):
    for body in variants({"text": "@max Power is off"}, mentions=["max"]):
        chat.api("POST", OPS, body, chat.news("ops", "mentions"))
    chat.post("mine", "ops", {"text": "@max Power is off", "mentions": ["max"]})
    chat.api("PATCH", f"{OPS}/$mine", chat.must("GET", f"{OPS}/$mine"), chat.read(f"{OPS}/$mine", "text", "mentions"), "<a fetched exact mention, unchanged>")


def near_misses(chat):
    """Similar hits are marked, and a program can leave them out."""
    for text in ("release 41 approved", "release 42 is unapproved", "who can approve release 42?"):
        chat.must("POST", "rooms/ops/messages", text)
    until("the index has the messages", lambda: chat.must("GET", "search?q=%22can+approve%22")["messages"])
    for query in ("walruses", "release+42+approved", "approves+release+41", "%22release+42+approved%22"):
        for option in ("", "&similar=false"):
            chat.api("GET", f"search?q={query}{option}")


def play(chat):
    for part in (read, post, send_back, change, files, timers, exact_mentions, near_misses):
        part(chat)
