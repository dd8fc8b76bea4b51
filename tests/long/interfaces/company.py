"""The shape that has each route, method and command: a company with three servers and TLS, whose clients use a follower."""

import time

from tests.long.interfaces.cast import (
    BOT,
    COMMON,
    IRC,
    PAGE,
    ROOM,
    TERMINAL,
    Export,
    people,
    prose,
    slack_id,
)
from tests.long.interfaces.chat import Chat
from tests.long.interfaces.clients import SocketMode, Stream
from tests.long.interfaces.rows import (
    Request,
    Row,
    Shape,
    copies,
    deliveries,
    edits,
    first_rooms,
    histories,
    last_file,
    logins,
    posts,
    reactions,
    room_facts,
    searches,
    transfers,
)

# What has no row, and why.
WITHOUT_ROW = {
    "sets a machine up, or runs until it is stopped": "roundtable init, roundtable join, roundtable run, roundtable server, roundtable top, roundtable key create, "
    "roundtable key seal, roundtable invite, ENROL",
    "changes the cluster, and waits for servers; `make bench-team` and `make history` time that": "roundtable recover, roundtable member add, "
    "roundtable member remove, roundtable upgrade finish, roundtable confirm-time, FINISH_UPGRADE",
    "needs sites; `make sites-bench` times them": "roundtable site list, roundtable site link, roundtable site address, roundtable site remove, "
    "roundtable site keep, roundtable site resume, roundtable user move, roundtable room move, SITE",
    "waits for an outside service": "roundtable certificates list, roundtable certificates start, roundtable certificates retry, roundtable certificates renew, "
    "roundtable certificates stop, roundtable backups list, roundtable backups now, roundtable backups try, roundtable backups take-over, CERTIFICATE, LINK_PREVIEW",
    "asks no server": "roundtable version, roundtable completions, GET /openapi.json",
    "only says that the chat has no forms": "views.open, dialog.open",
    "is only for guests without an account": "RENAME",
    "is only for a gateway with a password": "IRC WEBIRC, IRC AUTHENTICATE",
    "is sent by servers": "HELLO, MEMBERS, ERROR",
    "is sent by a command that has a row": "IMPORT, MEMBER, SETTINGS, DISCOVERY",
    "answers the server's PING": "IRC PING, IRC PONG",
}
MESSAGES = f"rooms/{ROOM}/messages"
SOMEBODY = "p00007"
FAR = "2090-03-29T09:00:00Z"


def fill(c: Chat) -> None:
    """Each of the people is in ROOM, and each ten of them have a room."""
    everybody = people(c.size)
    export = Export(everybody)
    export.room(ROOM, everybody)
    root = export.say(ROOM, BOT, "the root")
    export.talk(ROOM, everybody, 60, thread_ts=root)
    export.talk(ROOM, everybody, c.size * 2 + 60)
    for at, name in enumerate(people(c.size // 10, "room")):
        members = everybody[at * 10 : at * 10 + 10]
        export.lists["channels"].append({"id": f"C{name.upper()}", "name": name, "members": [slack_id(member) for member in members]})
        export.talk(name, members, 10)
    c.fill(export)
    c.page.ask("TEAM", {"kind": "group", "name": "desk", "members": everybody[:10]})
    c.page.ask("TEAM", {"kind": "command", "name": "deploy", "bot": BOT})
    for name in (BOT, IRC):
        c.command("user", "role", name, "moderator")
    c.web("POST", f"/api/v1/rooms/{ROOM}/files?name=a.txt", prose(10_000).encode(), c.bearer())


def each(feature: str, most: int = 40, grows: bool = False, **requests: Request) -> list[Row]:
    return [Row(feature, interface.replace("_", " "), request, grows, most) for interface, request in requests.items()]


def said_by_page(c: Chat) -> dict[str, object]:
    return {"index": c.page.say("gone"), "target": c.page.last_id}


def uploaded(c: Chat) -> str:
    index = c.web("POST", f"/api/v1/rooms/{ROOM}/files?name=a.txt", b"text", c.bearer()).split(b'"id":')[1].split(b",")[0].decode()
    return f"F{c.http('GET', f'{MESSAGES}/{index}')['files'][0]['id']:08}"


def made_room(c: Chat) -> str:
    return c.http("POST", "rooms", {"title": c.new_name()})["name"]


def made_account(c: Chat) -> str:
    c.command("user", "add", name := c.new_name(), "--bot")
    return name


def run_command(c: Chat) -> str:
    return c.page.send("COMMAND", {"kind": "run", "name": "deploy", "text": "now"}, ROOM)


def command_to_stream(c: Chat) -> None:
    stream = c.once("stream", lambda: Stream(c))
    mine = run_command(c)
    c.http("POST", f"commands/{stream.next('command')['id']}", {"text": "done"})
    c.page.answer(mine)


def command_to_socket(c: Chat) -> None:
    socket = c.once("socket", lambda: SocketMode(c))
    mine = run_command(c)
    socket.next("slash_commands")
    c.page.answer(mine)


def messages() -> list[Row]:
    def method(c: Chat) -> str:
        return "DELETE" if c.is_odd else "PUT"

    return [
        *transfers(lambda c: prose(10_000, next(c.numbers)).encode(), grows=False, most=20),
        *each("one file", Slack=lambda c: c.slack("files.info", file=f"F{last_file(c):08}")),
        *each("first page of files", Slack=lambda c: c.slack("files.list", count=20), page=lambda c: c.page.ask("SEARCH", {"query": "has:file"})),
        *each("delete a file", 20, Slack=lambda c: c.slack("files.delete", file=c.fresh(lambda: uploaded(c)))),
        *each("cancel an upload", page=lambda c: c.page.ask("CANCEL_UPLOAD", {"file": c.fresh(lambda: c.page.ask("UPLOAD", {"name": "a", "size": 1})["file"])}), most=20),
        *posts(most=40),
        *deliveries(),
        *edits(),
        *reactions(),
        *histories(),
        *searches("search", COMMON),
        *each("notice", IRC=lambda c: c.irc.ask(f"NOTICE #{ROOM} :{prose(100)}")),
        *each("delete", page=lambda c: c.page.ask("DELETE", c.fresh(lambda: said_by_page(c)), ROOM),
            HTTP=lambda c: c.http("DELETE", f"{MESSAGES}/{c.fresh(lambda: c.http('POST', MESSAGES, {'text': 'gone'})['id'])}"),
            Slack=lambda c: c.slack("chat.delete", ts=c.fresh(lambda: c.slack("chat.postMessage", text="gone")["ts"])),
            IRC=lambda c: c.irc.ask(f"REDACT #{ROOM} {c.fresh(lambda: c.irc.say('gone'))}")),
        *each("one message", page=lambda c: c.page.ask("HISTORY", {"after": c.index - 1, "before": c.index + 1}, ROOM),
            HTTP=lambda c: c.http("GET", f"{MESSAGES}/{c.index}"), Slack=lambda c: c.slack("reactions.get", timestamp=c.ts)),
        *each("link to a message", Slack=lambda c: c.slack("chat.getPermalink", message_ts=c.ts)),
        *each("quote", page=lambda c: c.page.ask("QUOTATION", {"message": c.index}, ROOM)),
        *each("first page of replies", page=lambda c: c.page.ask("THREAD", {"index": c.index}, ROOM),
            HTTP=lambda c: c.http("GET", f"rooms/{ROOM}/threads/{c.index}"), Slack=lambda c: c.slack("conversations.replies", ts=c.ts, limit=49)),
        *each("pin", page=lambda c: c.page.ask("PIN", {"index": c.index, "remove": c.is_odd}, ROOM),
            HTTP=lambda c: c.http(method(c), f"{MESSAGES}/{c.index}/pin"), Slack=lambda c: c.slack("pins.remove" if c.is_odd else "pins.add", timestamp=c.ts)),
        *each("list of pins", page=lambda c: c.page.ask("MARKED", room=ROOM), HTTP=lambda c: c.http("GET", f"rooms/{ROOM}/pins"), Slack=lambda c: c.slack("pins.list")),
        *each("save", page=lambda c: c.page.ask("MARK", {"mark": "saved", "index": c.index, "remove": c.is_odd}, ROOM),
            HTTP=lambda c: c.http(method(c), f"{MESSAGES}/{c.index}/saved")),
        *each("saved messages", page=lambda c: c.page.ask("MARKED"), HTTP=lambda c: c.http("GET", "me/saved")),
        *each("set a timer", HTTP=lambda c: c.http("DELETE", "me/timers/t") if c.is_odd else c.http("PUT", f"me/timers/t?at={FAR}", {"text": "tea"}),
            page=lambda c: c.page.ask("TIMER", {"kind": "cancel", "id": "t"} if c.is_odd else {"kind": "set", "id": "t", "what": "reminder", "at": 1 << 41, "text": "tea"})),
        *each("list of timers", page=lambda c: c.page.ask("TIMER", {"kind": "list"}), HTTP=lambda c: c.http("GET", "me/timers")),
        *each("mark as read", page=lambda c: c.page.ask("READ", {"until": int(time.time() * 1000)}, ROOM),
            IRC=lambda c: c.irc.ask(f"MARKREAD #{ROOM} timestamp={time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(1_700_000_000 + next(c.numbers)))}.000Z")),
        *each("read a thread", page=lambda c: c.page.ask("READ_THREAD", {"index": c.index, "up_to": c.index + c.call}, ROOM)),
        *each("type", page=lambda c: (c.page.send("TYPING", {}, ROOM), c.page.ask("HEARTBEAT"))),
        *each("slash command", HTTP=command_to_stream, Socket_Mode=command_to_socket),
        *each("private reply", Slack=lambda c: (c.page, c.slack("chat.postEphemeral", user=slack_id(PAGE), text="only for you"))),
        *each("events", page=lambda c: c.page.ask("EVENTS")),
        *each("take over the events", page=lambda c: c.page.ask("DELIVERED")),
        *each("inbox", page=lambda c: c.page.ask("INBOX")),
        *each("resume", page=lambda c: c.page.ask("RESUME", {"after": c.once("end", lambda: c.page.say("the end"))})),
    ]


def rooms() -> list[Row]:
    def own(c: Chat) -> str:
        return c.once("room", lambda: made_room(c))

    def newcomer(c: Chat) -> str:
        return people(c.size)[c.call % c.size]

    def irc_in_own(c: Chat, line: str) -> None:
        c.once("joined", lambda: c.irc.ask(f"JOIN #{own(c)}"))
        c.irc.ask(line)

    def with_members(c: Chat) -> str:
        """A room that the page has entered, with a member for each request."""
        name = made_room(c)
        for member in people(c.size)[:20]:
            c.http("PUT", f"rooms/{name}/members/{member}")
        c.page.ask("JOIN_ROOM", {"history": 0}, name)
        return name

    def kick_by_irc(c: Chat) -> None:
        name = c.once("room", lambda: with_members(c))
        c.once("joined", lambda: c.irc.ask(f"JOIN #{name}"))
        c.irc.ask(f"KICK #{name} {newcomer(c)}")

    return [
        *room_facts(),
        *each("one room", IRC=lambda c: c.irc.ask(f"MODE #{ROOM}")),
        *each("unread counts", page=lambda c: c.page.ask("ROOMS")),
        *each("own rooms", Slack=lambda c: c.slack("users.conversations")),
        *(Row(row.feature, row.interface, row.request, grows=True) for row in first_rooms()),
        *each("all rooms", grows=True, IRC=lambda c: c.irc.ask("LIST")),
        *each("statistics", grows=True, page=lambda c: c.page.ask("STATS")),
        *each("open a room", page=lambda c: c.page.ask("JOIN_ROOM", {"history": 0}, ROOM) if c.is_odd else c.page.ask("LEAVE_ROOM", room=ROOM)),
        *each("join or leave", page=lambda c: c.page.ask("FOLLOW", {"remove": not c.is_odd}, ROOM),
            HTTP=lambda c: c.http("PUT" if c.is_odd else "DELETE", f"rooms/{ROOM}/membership"),
            Slack=lambda c: c.slack("conversations.join" if c.is_odd else "conversations.leave"),
            IRC=lambda c: c.irc.ask(f"{'JOIN' if c.is_odd else 'PART'} #{ROOM}")),
        *each("first page of members", page=lambda c: c.page.ask("ROSTER", room=ROOM), HTTP=lambda c: c.http("GET", f"rooms/{ROOM}/members"),
            Slack=lambda c: c.slack("conversations.members", limit=40)),
        *each("who is here", page=lambda c: c.page.ask("STATUS", room=ROOM), IRC=lambda c: c.irc.ask(f"NAMES #{ROOM}")),
        *each("who is here, in detail", IRC=lambda c: c.irc.ask(f"WHO #{ROOM}")),
        *each("topic", page=lambda c: c.page.ask("TOPIC", {"text": c.new_name()}, ROOM), HTTP=lambda c: c.http("PATCH", f"rooms/{ROOM}", {"topic": c.new_name()}),
            Slack=lambda c: c.slack("conversations.setTopic", topic=c.new_name()), IRC=lambda c: c.irc.ask(f"TOPIC #{ROOM} :{c.new_name()}")),
        *each("rule", page=lambda c: c.page.ask("MODE", {"change": "open_topic" if c.is_odd else "fixed_topic"}, ROOM)),
        *each("make a room", 16, page=lambda c: c.page.ask("ROOM", {"title": c.new_name()}), HTTP=made_room,
            Slack=lambda c: c.slack("conversations.create", name=c.new_name())),
        *each("make a group", 16, page=lambda c: c.page.ask("CREATE", {"members": [TERMINAL, newcomer(c)]}),
            Slack=lambda c: c.slack("conversations.open", users=f"{slack_id(TERMINAL)},{slack_id(newcomer(c))}"),
            IRC=lambda c: c.irc.ask(f"CREATE {TERMINAL},{newcomer(c)}")),
        *each("rename", page=lambda c: c.page.ask("ROOM", {"title": c.new_name()}, own(c)), HTTP=lambda c: c.http("PATCH", f"rooms/id:{own(c)}", {"title": c.new_name()}),
            Slack=lambda c: c.slack("conversations.rename", channel=c.once("id", lambda: c.slack("conversations.info", channel=f"#{own(c)}")["channel"]["id"]), name=c.new_name())),
        *each("archive", 16, page=lambda c: c.page.ask("ROOM", {"archived": True}, c.fresh(lambda: made_room(c))),
            Slack=lambda c: c.slack("conversations.archive", channel=f"#{c.fresh(lambda: made_room(c))}")),
        *each("invite", 16, page=lambda c: c.page.ask("INVITE", {"user": newcomer(c)}, own(c)), HTTP=lambda c: c.http("PUT", f"rooms/{own(c)}/members/{newcomer(c)}"),
            Slack=lambda c: c.slack("conversations.invite", channel=f"#{own(c)}", users=slack_id(newcomer(c))), IRC=lambda c: irc_in_own(c, f"INVITE {newcomer(c)} #{own(c)}")),
        *each("remove a member", 16, page=lambda c: c.page.ask("KICK", {"user": newcomer(c)}, c.once("room", lambda: with_members(c))), IRC=kick_by_irc),
        *each("delete a room", 9, command_line=lambda c: c.command("room", "delete", c.fresh(lambda: made_room(c)), "--yes")),
    ]


def accounts() -> list[Row]:
    def user(*words: object) -> Request:
        return lambda c: c.command("user", words[0], c.once("account", lambda: made_account(c)), *words[1:])

    commands: dict[str, Request] = {
        "add an account": lambda c: c.command("user", "add", c.new_name(), "--invite"),
        "invite again": user("passwd", "--invite"),
        "change a role": user("role", "member"),
        "disable or enable": lambda c: user("enable" if c.is_odd else "disable")(c),
        "make or revoke a token": lambda c: user("revoke" if c.is_odd else "token")(c),
        "remove an account": lambda c: c.command("user", "remove", c.fresh(lambda: made_account(c))),
        "reset a second factor": lambda c: c.command("factor", "reset", SOMEBODY),
        "audit trail": lambda c: c.command("audit", SOMEBODY),
        "explain": lambda c: c.command("explain"),
        "servers": lambda c: c.command("member", "list"),
        "settings": lambda c: c.command("settings", "show"),
        "change a setting": lambda c: c.command("settings", "unset", "rooms-max") if c.is_odd else c.command("settings", "set", "rooms-max", "20000"),
    }
    return [
        *each("heartbeat", page=lambda c: c.page.ask("HEARTBEAT")),
        *each("oneself", page=lambda c: c.page.ask("ACCOUNT", {"kind": "own"}), HTTP=lambda c: c.http("GET", "me"), Slack=lambda c: c.slack("auth.test")),
        *each("the team", page=lambda c: c.page.ask("HOME"), Slack=lambda c: c.slack("team.info")),
        *each("one person", page=lambda c: c.page.ask("PEOPLE", {"names": [SOMEBODY]}), HTTP=lambda c: c.http("GET", f"people/{SOMEBODY}"),
            Slack=lambda c: c.slack("users.info", user=slack_id(SOMEBODY)), IRC=lambda c: c.irc.ask(f"WHOIS {IRC}")),
        *each("one bot", Slack=lambda c: c.slack("bots.info", bot=c.once("bot", lambda: c.slack("auth.test")["bot_id"]))),
        *each("first page of people", page=lambda c: c.page.ask("ROSTER"), HTTP=lambda c: c.http("GET", "people"), Slack=lambda c: c.slack("users.list", limit=40)),
        *each("resolve a name", page=lambda c: c.page.ask("RESOLVE", {"of": "person", "names": [SOMEBODY]})),
        *each("who is online", page=lambda c: c.page.ask("USERS", {"names": [IRC]}), IRC=lambda c: c.irc.ask(f"ISON {IRC}")),
        *each("watch somebody", page=lambda c: c.page.ask("PRESENCE", {"names": [SOMEBODY]}), IRC=lambda c: c.irc.ask(f"MONITOR {'+-'[c.is_odd]} {SOMEBODY}")),
        *each("address of somebody", IRC=lambda c: c.irc.ask(f"USERHOST {IRC}")),
        *each("somebody who has left", IRC=lambda c: c.irc.ask(f"WHOWAS {SOMEBODY}", until=b" 369 ", expects_errors=True)),
        *each("number of people", IRC=lambda c: c.irc.ask("LUSERS")),
        *each("away", page=lambda c: c.page.ask("AWAY", {"text": c.new_name()}), IRC=lambda c: c.irc.ask(f"AWAY :{c.new_name()}")),
        *each("status text", page=lambda c: c.page.ask("PROFILE", {"status": c.new_name()}),
            HTTP=lambda c: c.http("DELETE", "me/status") if c.is_odd else c.http("PUT", "me/status", {"text": c.new_name()})),
        *each("display name", page=lambda c: c.page.ask("PERSON", {"display_name": c.new_name()}), IRC=lambda c: c.irc.ask(f"SETNAME :{c.new_name()}")),
        *each("groups", HTTP=lambda c: c.http("GET", "groups"), Slack=lambda c: c.slack("usergroups.list")),
        *each("members of a group", Slack=lambda c: c.slack("usergroups.users.list", usergroup=c.once("group", lambda: c.slack("usergroups.list")["usergroups"][0]["id"]))),
        *each("change a group", page=lambda c: c.page.ask("TEAM", {"kind": "group", "name": "desk", "members": people(10 - c.is_odd)})),
        *each("key for pushes", page=lambda c: c.page.ask("PUSH", {"kind": "key"})),
        *each("mail address", page=lambda c: c.page.ask("MAIL", {"kind": "show"})),
        *each("ways to log in", page=lambda c: c.page.ask("LOGIN", {"kind": "show", "name": PAGE})),
        *each("audit trail", page=lambda c: c.page.ask("AUDIT", {"name": SOMEBODY})),
        *(Row(feature, "command line", request, most=9) for feature, request in commands.items()),
        *each("all people", 9, True, command_line=lambda c: c.command("user", "list")),
        *each("status", 9, True, command_line=lambda c: c.command("status")),
        *each("import again", 1, True, command_line=lambda c: c.command("import", "slack", c.folder / "export.zip")),
        *copies(most=1),
    ]


COMPANY = Shape("company", 500, "people, with three servers and TLS", fill, [*logins(), *messages(), *rooms(), *accounts()], is_cluster=True)
