"""A shape is one thing that grows, such as the members of a room."""

import concurrent.futures
import itertools
import json
import os
import time

from tests.harness.servers import until
from tests.long.interfaces.cast import (
    BOT,
    CAST,
    COMMON,
    IRC,
    PAGE,
    RARE,
    ROOM,
    TERMINAL,
    Export,
    people,
    prose,
    slack_id,
    team,
)
from tests.long.interfaces.chat import WAIT_SECONDS, Chat
from tests.long.interfaces.clients import Page
from tests.long.interfaces.rows import (
    Request,
    Row,
    Shape,
    copies,
    deliveries,
    edits,
    first_rooms,
    histories,
    logins,
    only,
    posts,
    reactions,
    room_facts,
    searches,
    transfers,
)

PASSWORD = "correct horse battery staple"


def large_room() -> Shape:
    def fill(c: Chat) -> None:
        export = Export([*people(c.size), *people(100, "q")])
        export.room(ROOM, people(c.size))
        export.talk(ROOM, people(50), 60)
        c.fill(export)

    def newcomer(c: Chat, first: int) -> str:
        return people(100, "q")[first + c.call]

    return Shape("members", 500, "members of one room", fill, [
        *posts(),
        *edits(),
        *reactions(),
        *room_facts(),
        *first_rooms(),
        Row("first page of members", "page", lambda c: c.page.ask("ROSTER", room=ROOM)),
        Row("first page of members", "HTTP", lambda c: c.http("GET", f"rooms/{ROOM}/members")),
        Row("first page of members", "Slack", lambda c: c.slack("conversations.members", limit=40)),
        Row("all members", "HTTP", lambda c: c.http_pages(f"rooms/{ROOM}/members"), grows=True),
        Row("all members", "Slack", lambda c: c.slack_pages("conversations.members"), grows=True),
        Row("who is here", "IRC", lambda c: c.irc.ask(f"NAMES #{ROOM}")),
        Row("join or leave", "HTTP", lambda c: c.http("PUT" if c.is_odd else "DELETE", f"rooms/{ROOM}/membership"), most=40),
        Row("invite", "page", lambda c: c.page.ask("INVITE", {"user": newcomer(c, 0)}, ROOM), most=30),
        Row("invite", "HTTP", lambda c: c.http("PUT", f"rooms/{ROOM}/members/{newcomer(c, 30)}"), most=30),
        Row("invite", "Slack", lambda c: c.slack("conversations.invite", users=slack_id(newcomer(c, 60))), most=30),
        Row("pin", "HTTP", lambda c: c.http("DELETE" if c.is_odd else "PUT", f"rooms/{ROOM}/messages/{c.index}/pin")),
        Row("list of pins", "page", lambda c: c.page.ask("MARKED", room=ROOM)),
        Row("list of pins", "Slack", lambda c: c.slack("pins.list")),
        *only(posts("@channel", lambda _: "@channel lunch", grows=True, most=30), "page", "webhook"),
        Row("archive or reopen", "page", lambda c: c.page.ask("ROOM", {"archived": not c.is_odd}, ROOM)),
    ])


def long_thread() -> Shape:
    """A thread has at most 5,000 replies, so this leaves room for 200 more."""

    def fill(c: Chat) -> None:
        export = Export(people(50))
        export.room(ROOM, people(50))
        root = export.say(ROOM, BOT, "the root")
        export.talk(ROOM, people(50), 60)
        export.talk(ROOM, people(50), c.size, thread_ts=root)
        c.fill(export)

    def open_room(c: Chat) -> None:
        c.page.ask("LEAVE_ROOM", room=ROOM)
        c.page.ask("JOIN_ROOM", {"history": 50}, ROOM)
        c.page.catch_up()

    return Shape("thread", 480, "replies in one thread", fill, [
        Row("first page of replies", "page", lambda c: c.page.ask("THREAD", {"index": c.index}, ROOM)),
        Row("first page of replies", "HTTP", lambda c: c.http("GET", f"rooms/{ROOM}/threads/{c.index}")),
        Row("first page of replies", "Slack", lambda c: c.slack("conversations.replies", ts=c.ts, limit=40)),
        Row("all replies", "page", lambda c: c.page.all_pages("THREAD", {"index": c.index}, ROOM), grows=True),
        Row("all replies", "Slack", lambda c: c.slack_pages("conversations.replies", ts=c.ts), grows=True),
        *histories(),
        Row("open the room", "page", open_room),
        Row("reply", "page", lambda c: c.page.say(f"\x01TAGS +draft/reply={c.index}\x01{prose(100)}"), most=41),
        Row("reply", "HTTP", lambda c: c.http("POST", f"rooms/{ROOM}/messages", {"text": prose(100), "thread": c.index}), most=41),
        Row("reply", "Slack", lambda c: c.slack("chat.postMessage", text=prose(100), thread_ts=c.ts), most=41),
        Row("reply", "IRC", lambda c: c.irc.say(prose(100), f"@+draft/reply={c.index}"), most=41),
        *only(reactions("react to the root"), "page"),
    ], is_at_limit=True)


def fill_poll(c: Chat) -> None:
    """Everybody votes. The first message is the poll."""
    voters = people(c.size)
    export = Export(voters)
    export.room(ROOM, voters)
    export.say(ROOM, BOT, "Which day suits you?")
    c.fill(export, voters)
    path = f"rooms/{ROOM}/messages/{c.index}"
    for voter, option in zip(voters, itertools.cycle(["one", "two", "three"])):
        c.web("PUT", f"/api/v1/{path}/reactions/{option}", None, c.bearer(voter), is_kept=False)
    if sum(len(given["by"]) for given in c.http("GET", path)["reactions"]) != c.size:
        raise RuntimeError("votes are missing")


def many_reactions() -> Shape:
    """A message has at most 1,000 reactions."""

    def catch_up(c: Chat) -> None:
        """As a page that was disconnected while people voted."""
        c.page.ask("LEAVE_ROOM", room=ROOM)
        c.page.ask("JOIN_ROOM", {"after": c.index}, ROOM)
        c.page.catch_up()

    return Shape("reactions", 99, "reactions to one message", fill_poll, [
        Row("catch up on the votes", "page", catch_up, grows=True),
        *reactions("vote"),
        Row("read the message", "HTTP", lambda c: c.http("GET", f"rooms/{ROOM}/messages/{c.index}"), grows=True),
        Row("read the message", "Slack", lambda c: c.slack("reactions.get", timestamp=c.ts), grows=True),
    ], is_at_limit=True)


def audience() -> Shape:
    def watched(request: Request) -> Request:
        """The request, until everybody has received its frame."""

        def act(c: Chat) -> None:
            pages = c.once("watchers", lambda: [Page(c, name, [ROOM]) for name in people(c.size)])
            request(c)
            for page in pages:
                while b'"position"' not in page.frame():
                    pass

        return act

    rows = [*only(posts(), "page"), *only(reactions("vote"), "page")]
    return Shape("audience", 50, "connected people, who have all voted", fill_poll, [
        Row(row.feature, row.interface, watched(row.request), grows=True, most=60) for row in rows
    ], is_at_limit=True)


def many_rooms() -> Shape:
    """A list has at most 1,000 rooms."""

    def fill(c: Chat) -> None:
        export = team()
        for room in people(c.size - 1, "room"):
            export.room(room, people(10))
            export.talk(room, people(10), 3)
        c.fill(export)

    def load_page(c: Chat) -> None:
        page = Page(c, PAGE)
        page.all_pages("ROOMS")
        for mine in [page.send("JOIN_ROOM", {"history": 0}, room) for room in people(c.size - 1, "room")]:
            page.answer(mine)
        page.ask("CLIENT_LEAVE")

    return Shape("rooms", 100, "rooms of one person", fill, [
        *only(posts(), "page", "HTTP, new connection", "Slack", "command line"),
        *logins(),
        *first_rooms(),
        Row("all rooms", "HTTP", lambda c: c.http_pages("rooms"), grows=True),
        Row("all rooms", "IRC", lambda c: c.irc.ask("LIST"), grows=True),
        Row("all own rooms", "Slack", lambda c: c.slack_pages("users.conversations"), grows=True),
        Row("first page of unread counts", "page", lambda c: c.page.ask("ROOMS")),
        Row("all unread counts", "page", lambda c: c.page.all_pages("ROOMS"), grows=True),
        Row("log in and join all rooms", "page", load_page, grows=True, most=3),
        Row("inbox", "page", lambda c: c.page.ask("INBOX")),
        Row("post and mark as read", "page", lambda c: c.page.ask("READ", {"until": int(time.time() * 1000), "up_to": c.page.say("hi")}, ROOM)),
        *deliveries(),
        *searches("search", COMMON),
        Row("status", "command line", lambda c: c.command("status"), grows=True),
    ], is_at_limit=True)


def many_files() -> Shape:
    def fill(c: Chat) -> None:
        def upload(number: int) -> None:
            path = f"/api/v1/rooms/{ROOM}/files?name=note{number}.txt"
            c.web("POST", path, prose(1000, number).encode(), c.bearer(CAST[number % len(CAST)]), is_kept=False)

        c.fill(team())
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(upload, range(c.size)))

    def content(c: Chat) -> bytes:
        return prose(10_000, next(c.numbers)).encode()

    def import_files(c: Chat) -> None:
        export, room = Export(), c.new_name()
        export.room(room)
        for number in range(20):
            file = {"id": f"F{c.call:04}{number:04}", "name": "note.txt"}
            export.files[f"__uploads/{file['id']}/note.txt"] = content(c)
            export.say(room, BOT, "a note", files=[file])
        c.command("import", "slack", export.write(c.scratch()))

    return Shape("files", 500, "files", fill, [
        Row("first page of files", "Slack", lambda c: c.slack("files.list", count=20)),
        *only(searches("first page of files", "has:file"), "page"),
        *transfers(content, grows=False, most=20),
        Row("import 20 files", "command line", import_files, most=3),
        *copies(most=1),
    ])


def large_file() -> Shape:
    def content(c: Chat) -> bytes:
        return os.urandom(c.size * 1_000_000)

    def fill(c: Chat) -> None:
        c.fill(team())
        c.web("POST", f"/api/v1/rooms/{ROOM}/files?name=a.txt", content(c), c.bearer())

    return Shape("size", 5, "MB in one file", fill, transfers(content, grows=True, most=3), is_at_limit=True)


def many_guests() -> Shape:
    """The guests share 20 private rooms with the team. One of them is in ROOM too."""

    def fill(c: Chat) -> None:
        guests = people(c.size, "g")
        export = Export(people(50), guests)
        export.room(ROOM, [*people(50), guests[0]])
        export.talk(ROOM, people(50), 60)
        for at, room in enumerate(people(20, "room")):
            export.room(room, [*people(10), *guests[at::20]], is_private=True)
        c.fill(export, guests[:1])

    guest = people(1, "g")[0]
    return Shape("guests", 100, "restricted guests", fill, [
        *only(posts(), "page"),
        *only(posts("mention", lambda _: "@p00001 look"), "page", "webhook"),
        Row("join or leave", "HTTP", lambda c: c.http("PUT" if c.is_odd else "DELETE", f"rooms/{ROOM}/membership"), most=40),
        Row("unread counts", "page", lambda c: c.page.ask("ROOMS")),
        *only(first_rooms(), "HTTP"),
        Row("a guest posts", "page", lambda c: c.page_of(guest).say(prose(100))),
    ])


def many_accounts() -> Shape:
    def fill(c: Chat) -> None:
        c.fill(team(*people(c.size - 50, "q")))
        c.cluster.add_user("pat", PASSWORD)
        for number in range(60):
            c.web("POST", c.hook, json.dumps({"text": prose(100, number)}).encode())

    def log_in(c: Chat) -> None:
        page = Page(c)
        page.ask("CLIENT_JOIN", {"password": PASSWORD}, sender_id="pat")
        page.ask("CLIENT_LEAVE")

    return Shape("accounts", 1000, "imported accounts", fill, [
        *histories("last 50 messages of a webhook"),
        *only(posts(), "page", "HTTP, new connection", "webhook"),
        *logins(),
        Row("login with a password", "page", log_in, most=10),
        Row("one person", "HTTP", lambda c: c.http("GET", "people/p00007")),
        Row("one person", "Slack", lambda c: c.slack("users.info", user=slack_id("p00007"))),
        Row("first page of people", "page", lambda c: c.page.ask("ROSTER")),
        Row("first page of people", "HTTP", lambda c: c.http("GET", "people")),
        Row("first page of people", "Slack", lambda c: c.slack("users.list", limit=40)),
        Row("all people", "Slack", lambda c: c.slack_pages("users.list"), grows=True),
        Row("all people", "command line", lambda c: c.command("user", "list"), grows=True),
        Row("find a person", "page", lambda c: c.page.ask("ROSTER", {"query": "p00007"})),
        Row("find a person", "HTTP", lambda c: c.http("GET", "people?q=p00007")),
        *searches("search", RARE),
        Row("add an account", "command line", lambda c: c.command("user", "add", c.new_name(), "--invite"), most=30),
        Row("status", "command line", lambda c: c.command("status")),
        Row("explain", "command line", lambda c: c.command("explain")),
    ])


def many_invitations() -> Shape:
    def invite_all(c: Chat) -> None:
        c.command("import", "slack", c.folder / "export.zip", "--invitations", c.scratch())

    return Shape("invitations", 1000, "people without a password", lambda c: c.fill(team(*people(c.size, "q"))), [
        Row("invite everybody", "command line", invite_all, grows=True, most=1),
    ])


def long_history() -> Shape:
    """ROOM has the history. Somebody who leaves has written 20 messages at its end."""
    leaver = "leaver"

    def fill(c: Chat) -> None:
        export = Export([*people(50), leaver])
        export.room(ROOM, [*people(50), leaver])
        export.talk(ROOM, people(50), c.size)
        export.talk(ROOM, [leaver], 20)
        c.fill(export)
        more = Export(people(50))
        more.room("more", people(50))
        more.talk("more", people(50), c.size)
        more.write(c.folder / "more.zip")

    def count(c: Chat) -> int:
        time.sleep(0.4)  # Asking costs time too.
        return int(c.http("GET", f"rooms/{ROOM}", is_kept=False)["messages"])

    def erase(c: Chat) -> None:
        before = count(c)
        c.command("user", "remove", leaver, "--messages", "--yes")
        until("the messages are erased", lambda: count(c) == before - 20, WAIT_SECONDS)

    def import_more(c: Chat) -> None:
        c.command("import", "slack", c.folder / "more.zip")
        c.settle(0.1)

    def retain(c: Chat) -> None:
        before = count(c)
        c.command("settings", "set", "retain", f"{c.size * 50}B", "--yes")
        until("retention has deleted half", lambda: count(c) < before * 0.6, WAIT_SECONDS)
        c.settle(0.1)

    return Shape("history", 4000, "messages in one room", fill, [
        *histories(),
        Row("an early page", "HTTP", lambda c: c.http("GET", f"rooms/{ROOM}/messages?after={c.index}")),
        Row("an early page", "Slack", lambda c: c.slack("conversations.history", latest=f"{float(c.ts) + 100:.6f}", limit=50)),
        *searches("search", COMMON),
        *copies(),
        Row("export one person", "command line", lambda c: c.offline("export", c.data, "p00007"), grows=True, most=3),
        *only(reactions("react to an old message"), "page", "Slack"),
        Row("erase 20 messages with their account", "command line", erase, grows=True, most=1),
        Row("import", "command line", import_more, grows=True, most=1),
        Row("retention", "command line", retain, grows=True, most=1),
    ])


def long_messages() -> Shape:
    """An IRC client cannot send such a text."""

    def fill(c: Chat) -> None:
        export = Export(people(50))
        export.room(ROOM, people(50))
        export.talk(ROOM, people(50), 60, c.size)
        c.fill(export)

    def text(c: Chat) -> str:
        return c.once("text", lambda: prose(c.size))

    writes = [*posts(text=text, grows=True, most=30), *edits(text, grows=True)]
    return Shape("length", 3000, "bytes in each message", fill, [
        *histories(grows=True),
        *searches("search", COMMON, grows=True),
        *(row for row in writes if row.interface != "IRC"),
        *only(reactions(), "page", "Slack"),
    ], is_at_limit=True)


def long_input() -> Shape:
    def pipe(c: Chat) -> None:
        c.command("client", "--name", TERMINAL, "--room", ROOM, "--history", 0, lines=f"{prose(100)}\n" * c.size)

    return Shape("pipe", 500, "lines of input", lambda c: c.fill(team()), [Row("post all", "command line", pipe, grows=True, most=3)])


def many_marks() -> Shape:
    """An account has at most 500 saved messages and 100 timers, and a room 100 pins."""

    def fill(c: Chat) -> None:
        export = team()
        export.talk(ROOM, people(50), 500)
        c.fill(export)
        for number, message in enumerate(c.http("GET", f"rooms/{ROOM}/messages?limit={c.size}")["messages"]):
            c.page.ask("MARK", {"mark": "saved", "index": message["id"]}, ROOM)
            c.http("PUT", f"rooms/{ROOM}/messages/{message['id']}/saved")
            if number % 5 == 0:
                c.http("PUT", f"rooms/{ROOM}/messages/{message['id']}/pin")
                c.http("PUT", f"me/timers/t{number}?at=2090-03-29T09:00:00Z", {"text": prose(100)})

    return Shape("marks", 49, "saved messages, and a fifth as many pins and timers", fill, [
        Row("first page of saved messages", "page", lambda c: c.page.ask("MARKED")),
        Row("first page of saved messages", "HTTP", lambda c: c.http("GET", "me/saved")),
        Row("all pins", "Slack", lambda c: c.slack("pins.list"), grows=True),
        Row("all timers", "HTTP", lambda c: c.http("GET", "me/timers"), grows=True),
        Row("save", "page", lambda c: c.page.ask("MARK", {"mark": "saved", "index": c.index, "remove": c.is_odd}, ROOM)),
        Row("pin", "HTTP", lambda c: c.http("DELETE" if c.is_odd else "PUT", f"rooms/{ROOM}/messages/{c.index}/pin")),
        Row("set a timer", "HTTP", lambda c: c.http("DELETE", "me/timers/t") if c.is_odd else c.http("PUT", "me/timers/t?at=2090-03-29T09:00:00Z", {"text": "tea"})),
        *only(posts(), "page", "HTTP"),
    ], is_at_limit=True)


def many_conversations() -> Shape:
    def fill(c: Chat) -> None:
        export = team(*people(c.size, "q"))
        for own, other in itertools.product([PAGE, BOT, IRC], people(c.size, "q")):
            export.conversation(own, other)
        c.fill(export)

    return Shape("conversations", 200, "conversations of one person", fill, [
        *logins(),
        Row("first page of conversations", "page", lambda c: c.page.ask("ROOMS")),
        Row("first page of conversations", "Slack", lambda c: c.slack("conversations.list", types="im", limit=50)),
        Row("direct message", "page", lambda c: c.page.say(prose(100), f"{PAGE}+q00007")),
        Row("direct message", "HTTP", lambda c: c.http("POST", "rooms/@q00007/messages", {"text": prose(100)})),
        Row("direct message", "IRC", lambda c: c.irc.ask(f"PRIVMSG q00007 :{prose(100)}", until=b" PRIVMSG ")),
        *deliveries(),
        *searches("search", COMMON),
    ])


def many_mentions() -> Shape:
    def fill(c: Chat) -> None:
        c.fill(team())
        for number in range(c.size):
            c.http("POST", f"rooms/{ROOM}/messages", {"text": f"@{PAGE} @{IRC} {number}" if number % 4 else "@channel look"})

    return Shape("mentions", 200, "unread mentions of one person", fill, [
        Row("inbox", "page", lambda c: c.page.ask("INBOX")),
        Row("unread counts", "page", lambda c: c.page.ask("ROOMS")),
        *only(posts("mention", lambda _: f"@{PAGE} look", most=30), "HTTP", "Slack"),
        *only(deliveries(), "IRC"),
        *logins(),
    ])


def large_private_room() -> Shape:
    def fill(c: Chat) -> None:
        export = Export([*people(c.size), *people(60, "q")])
        export.room(ROOM, people(c.size), is_private=True)
        export.talk(ROOM, people(50), 60)
        c.fill(export)

    return Shape("private", 500, "members of a private room", fill, [
        *only(posts(), "page", "HTTP", "Slack", "IRC"),
        *only(posts("mention", lambda _: "@p00001 look"), "page", "HTTP"),
        *only(room_facts(), "HTTP", "Slack"),
        Row("one room with its members", "page", lambda c: c.page.ask("ROOMS", room=ROOM), grows=True),
        Row("find a member", "page", lambda c: c.page.ask("ROSTER", {"query": "p00007"}, ROOM)),
        Row("invite", "page", lambda c: c.page.ask("INVITE", {"user": people(60, "q")[c.call]}, ROOM), most=30),
        Row("invite", "HTTP", lambda c: c.http("PUT", f"rooms/{ROOM}/members/{people(60, 'q')[30 + c.call]}"), most=30),
        Row("describe", "page", lambda c: c.page.ask("ROOM", {"description": c.new_name()}, ROOM)),
    ])


def many_groups() -> Shape:
    """A team has at most 100 named groups."""

    def fill(c: Chat) -> None:
        c.fill(team())
        for name in people(c.size, "group"):
            c.page.ask("TEAM", {"kind": "group", "name": name, "members": people(50)})

    return Shape("groups", 10, "named groups of 50 people", fill, [
        *only(posts("mention a group", lambda _: "@group00001 look", most=30), "page", "HTTP", "Slack"),
        *histories(),
        Row("all groups", "page", lambda c: c.page.ask("HOME"), grows=True),
        Row("all groups", "HTTP", lambda c: c.http("GET", "groups"), grows=True),
    ], is_at_limit=True)


def large_directory() -> Shape:
    """The cast is in none of these rooms, and one guest is restricted to ROOM."""

    def fill(c: Chat) -> None:
        export = Export(people(c.size), ["guest"])
        export.room(ROOM, [*people(50), "guest"])
        export.talk(ROOM, people(50), 60)
        for name, owner in zip(people(c.size, "room"), people(c.size), strict=True):
            export.lists["channels"].append({"id": f"C{name.upper()}", "name": name, "members": [slack_id(owner)], "purpose": {"value": prose(60, len(export.days))}})
            export.say(name, owner, prose(100))
        c.fill(export, ["guest"])

    return Shape("directory", 500, "rooms of other people", fill, [
        *first_rooms(),
        Row("find a room", "page", lambda c: c.page.ask("DIRECTORY", {"query": "room00007"})),
        Row("make a room", "page", lambda c: c.page.ask("ROOM", {"title": c.new_name()}), most=30),
        Row("make a room", "HTTP", lambda c: c.http("POST", "rooms", {"title": c.new_name()}), most=30),
        Row("rooms of a person", "Slack", lambda c: c.slack("users.conversations", user=slack_id("p00007"))),
        Row("private rooms", "Slack", lambda c: c.slack("conversations.list", types="private_channel,im")),
        Row("people whom a guest knows", "page", lambda c: c.page_of("guest").ask("ROSTER", {"query": "p00007"})),
        *only(posts(), "page", "Slack"),
        *deliveries(),
    ])


SHAPES = [
    large_room(), long_thread(), many_reactions(), audience(), many_rooms(), many_files(), large_file(), many_guests(), many_accounts(),
    many_invitations(), long_history(), long_messages(), long_input(), many_marks(), many_conversations(), many_mentions(),
    large_private_room(), many_groups(), large_directory(),
]
