"""A row is a feature through one interface. Several shapes share these. They are about ROOM, or about its first message."""

import json
from collections.abc import Callable
from dataclasses import dataclass

from tests.long.interfaces.cast import IRC, PAGE, ROOM, TERMINAL, prose
from tests.long.interfaces.chat import Chat
from tests.long.interfaces.clients import Irc, Page, SocketMode, Stream

Request = Callable[[Chat], object]


@dataclass
class Row:
    feature: str
    interface: str
    request: Request
    grows: bool = False
    """Whether the answer, or the work that is asked for, grows with the shape."""
    most: int = 200
    """The most requests. A row with seven or fewer has no untimed first request."""


@dataclass
class Shape:
    name: str
    size: int
    unit: str
    fill: Callable[[Chat], None]
    rows: list[Row]
    is_at_limit: bool = False
    """Whether ten times the size is near a limit of the product, so that no scale enlarges it."""
    is_cluster: bool = False
    """Whether it has three servers and TLS."""


def posts(feature: str = "post", text: Callable[[Chat], str] = lambda _: prose(100), grows: bool = False, most: int = 200) -> list[Row]:
    path = f"rooms/{ROOM}/messages"
    requests: dict[str, Request] = {
        "page": lambda c: c.page.say(text(c)),
        "HTTP": lambda c: c.http("POST", path, {"text": text(c)}),
        "HTTP, new connection": lambda c: c.http("POST", path, {"text": text(c)}, is_kept=False),
        "webhook": lambda c: c.web("POST", c.hook, json.dumps({"text": text(c)}).encode(), is_kept=False),
        "Slack": lambda c: c.slack("chat.postMessage", text=text(c), link_names=True),
        "IRC": lambda c: c.irc.say(text(c)),
        "command line": lambda c: c.command("client", "--name", TERMINAL, "--room", ROOM, "--history", 0, lines=text(c) + "\n"),
    }
    return [Row(feature, interface, request, grows, most) for interface, request in requests.items()]


def edits(text: Callable[[Chat], str] = lambda _: prose(100), grows: bool = False) -> list[Row]:
    path = f"rooms/{ROOM}/messages"

    def changed(c: Chat) -> str:
        return f"{text(c)} {c.call}"

    def by_page(c: Chat) -> None:
        c.page.ask("EDIT", {"index": c.once("own", lambda: c.page.say(text(c))), "text": changed(c)}, ROOM)

    def by_http(c: Chat) -> None:
        c.http("PATCH", f"{path}/{c.once('own', lambda: c.http('POST', path, {'text': text(c)})['id'])}", {"text": changed(c)})

    def by_slack(c: Chat) -> None:
        c.slack("chat.update", ts=c.once("own", lambda: c.slack("chat.postMessage", text=text(c))["ts"]), text=changed(c))

    def by_irc(c: Chat) -> None:
        c.irc.ask(f"EDIT #{ROOM} {c.once('own', lambda: c.irc.say(text(c)))} :{changed(c)}")

    return [Row("edit", name, request, grows) for name, request in {"page": by_page, "HTTP": by_http, "Slack": by_slack, "IRC": by_irc}.items()]


def reactions(feature: str = "react") -> list[Row]:
    """Each request adds a reaction, or takes the last one back."""
    return [
        Row(feature, "page", lambda c: c.page.ask("REACT", {"index": c.index, "emoji": "🎉", "remove": c.is_odd}, ROOM)),
        Row(feature, "HTTP", lambda c: c.http("DELETE" if c.is_odd else "PUT", f"rooms/{ROOM}/messages/{c.index}/reactions/eyes")),
        Row(feature, "Slack", lambda c: c.slack("reactions.remove" if c.is_odd else "reactions.add", timestamp=c.ts, name="rocket")),
        Row(feature, "IRC", lambda c: c.irc.ask(f"@+draft/reply={c.index};+draft/{'un' * c.is_odd}react=👍 TAGMSG #{ROOM}")),
    ]


def histories(feature: str = "last 50 messages", grows: bool = False) -> list[Row]:
    def by_slack(c: Chat) -> None:
        messages = c.slack("conversations.history", limit=50)["messages"]
        assert len(messages) == 50, len(messages)

    return [
        Row(feature, "page", lambda c: c.page.all_pages("HISTORY", {"since": 0, "last": 50}, ROOM), grows),
        Row(feature, "HTTP", lambda c: c.http("GET", f"rooms/{ROOM}/messages"), grows),
        Row(feature, "Slack", by_slack, grows),
        Row(feature, "IRC", lambda c: c.irc.ask(f"CHATHISTORY LATEST #{ROOM} * 50"), grows),
    ]


def searches(feature: str, query: str, grows: bool = False) -> list[Row]:
    return [
        Row(feature, "page", lambda c: c.page.ask("SEARCH", {"query": query, "typed": True}), grows),
        Row(feature, "HTTP", lambda c: c.http("GET", f"search?q={query}"), grows),
    ]


def room_facts() -> list[Row]:
    return [
        Row("one room", "page", lambda c: c.page.ask("ROOMS", room=ROOM)),
        Row("one room", "HTTP", lambda c: c.http("GET", f"rooms/{ROOM}")),
        Row("one room", "Slack", lambda c: c.slack("conversations.info")),
    ]


def first_rooms() -> list[Row]:
    return [
        Row("first page of rooms", "page", lambda c: c.page.ask("DIRECTORY")),
        Row("first page of rooms", "HTTP", lambda c: c.http("GET", "rooms")),
        Row("first page of rooms", "Slack", lambda c: c.slack("conversations.list", limit=50)),
    ]


def logins() -> list[Row]:
    return [
        Row("login", "page", lambda c: Page(c, PAGE).ask("CLIENT_LEAVE"), most=40),
        Row("login", "IRC", lambda c: Irc(c).ask("QUIT", until=b"ERROR"), most=40),
    ]


def copies(most: int = 3) -> list[Row]:
    requests: dict[str, Request] = {
        "backup": lambda c: c.offline("backup", c.data, c.scratch()),
        "restore": lambda c: c.offline("restore", c.data, c.scratch()),
        "verify": lambda c: c.offline("verify", c.data),
        "export": lambda c: c.offline("export", c.data, "--all", "--to", c.scratch()),
    }
    return [Row(feature, "command line", request, grows=True, most=most) for feature, request in requests.items()]


def last_file(c: Chat) -> int:
    return c.once("file", lambda: int(c.http("GET", f"rooms/{ROOM}/messages?limit=1")["messages"][0]["files"][0]["id"]))


def transfers(content: Callable[[Chat], bytes], grows: bool, most: int) -> list[Row]:
    def upload_by_page(c: Chat) -> None:
        place = c.page.ask("UPLOAD", {"name": "a.txt", "size": len(data := content(c))})
        c.web("PUT", place["path"], data)
        c.page.say(f"\x01TAGS +roundtable/files={place['file']}\x01a.txt")

    def upload_by_slack(c: Chat) -> None:
        place = c.slack("files.getUploadURLExternal", filename="a.txt", length=len(data := content(c)))
        c.web("POST", place["upload_url"].split(c.server.address)[1], data)
        c.slack("files.completeUploadExternal", files=[{"id": place["file_id"]}], channel_id=f"#{ROOM}")

    return [
        Row("download", "page", lambda c: c.web("GET", c.page.ask("DOWNLOAD", {"file": last_file(c)})["path"]), grows),
        Row("download", "HTTP", lambda c: c.web("GET", f"/api/v1/files/{last_file(c)}", headers=c.bearer()), grows),
        Row("upload", "page", upload_by_page, grows, most),
        Row("upload", "HTTP", lambda c: c.web("POST", f"/api/v1/rooms/{ROOM}/files?name=a.txt", content(c), c.bearer()), grows, most),
        Row("upload", "Slack", upload_by_slack, grows, most),
    ]


def only(rows: list[Row], *interfaces: str) -> list[Row]:
    return [row for row in rows if row.interface in interfaces]


def deliveries() -> list[Row]:
    """A post on the page, until a bot or an IRC client has it."""

    def to_stream(c: Chat) -> None:
        stream = c.once("stream", lambda: Stream(c))
        c.page.say(prose(100))
        stream.next("message")

    def to_socket(c: Chat) -> None:
        socket, text = c.once("socket", lambda: SocketMode(c)), c.new_name()
        c.page.say(f"{prose(100)} {text}")
        socket.next(text)

    def to_page(c: Chat) -> None:
        reader = c.page_of(TERMINAL)
        c.page.say(prose(100))
        while b'"position"' not in reader.frame():
            pass

    def mention(c: Chat) -> None:
        irc = c.irc
        c.http("POST", f"rooms/{ROOM}/messages", {"text": f"@{IRC} look"})
        irc.ask(until=b" PRIVMSG ")
        # The server sends a PING, and begins its work when that is answered.
        irc.ask()
        irc.ask()

    readers = {"page": to_page, "HTTP": to_stream, "Socket Mode": to_socket}
    return [*(Row("post and receive", name, request) for name, request in readers.items()), Row("be mentioned", "IRC", mention)]
