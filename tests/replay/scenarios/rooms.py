"""The HTTP API: rooms, their members, and people."""

from tests.replay.chat import variants

FIELDS = ("title", "description", "private", "archived", "default")


def state_of(chat, name):
    return lambda: (room := chat.rooms().get(name)) and {field: room[field] for field in FIELDS}


def members_of(chat, name):
    return lambda: [member["name"] for member in chat.must("GET", f"rooms/{name}/members", by="ann")["members"]]


def read(chat):
    for path in ("rooms", "rooms?after=short", "rooms?after=town", "rooms/ops/members", "rooms/ops/members?after=helper", "rooms/board-room/members", "groups", "nothing"):
        chat.api("GET", path)
    chat.api("GET", "rooms/Board%20Room/members", by="ann")
    chat.api("DELETE", "rooms")


def create(chat):
    bodies = variants({}, description="What we ship", private=True, archived=True, default=True)
    for number, body in enumerate(bodies):
        chat.api("POST", "rooms", {"title": f"New {number}"} | body, state_of(chat, f"new-{number}"), by="ann")
    for body in ({"title": "Планы"}, {"title": "ops"}, {"title": ""}, {"name": "untitled"}, '{"title": "From curl"}', {"title": "For all", "default": True}):
        chat.api("POST", "rooms", body)
    for label in ("<first>", "<repeat>"):
        chat.api("POST", "rooms", {"title": "Once"}, label=label, headers={"Idempotency-Key": "once"})


def change(chat):
    def fresh_room():
        number = len(chat.outcomes)
        chat.names["room"] = chat.must("POST", "rooms", {"title": f"Room {number}", "description": "Old"}, by="ann")["name"]
        return chat.names["room"]

    def state():
        room = state_of(chat, chat.names["room"])()
        return room | {"title": room["title"].rstrip(" 0123456789")}

    for body in variants({}, title="Renamed", description="New", private=True, archived=True, default=True) + [dict.fromkeys(FIELDS)]:
        fresh_room()
        chat.api("PATCH", "rooms/$room", body, state, by="ann")
    chat.must("PATCH", f"rooms/{fresh_room()}", {"archived": True}, by="ann")
    chat.api("POST", "rooms/$room/messages", "into an archived room")
    chat.api("PATCH", "rooms/ops", {"description": "not mine"}, state_of(chat, "ops"))
    chat.api("PATCH", "rooms/nowhere", {"description": "New"}, state_of(chat, "nowhere"))
    for label in ("<a member>", "<no member>"):
        chat.api("DELETE", "rooms/ops/membership", None, members_of(chat, "ops"), label, by="helper")


def status(chat):
    ci = chat.wire("ci")

    def shown():
        return ci.ask("HOME")["content"].get("card", {}).get("status")

    for body in ("deploying", {"text": "testing"}, ""):
        chat.api("PUT", "me/status", body, shown)
    chat.api("DELETE", "me/status", effect=shown)


def people(chat):
    for path in ("me", "people", "people?q=max", "people?after=max", "people/bob", "people/Max%20Power", "people/nobody", "rooms/ops", "rooms/board-room", "rooms/nowhere"):
        chat.api("GET", path)
    for path in ("ops/membership", "ops/members/helper", "ops/members/bob", "ops/members/nobody", "board-room/membership"):
        chat.api("PUT", f"rooms/{path}", effect=members_of(chat, path.partition("/")[0]))


def topics(chat):
    chat.api("POST", "rooms", {"title": "Launch", "topic": "first"}, chat.read("rooms/launch", "topic"), by="ann")
    for body in [*variants({}, topic="second"), {"topic": ""}]:
        chat.api("PATCH", "rooms/launch", body, chat.read("rooms/launch", "topic"), by="ann")
    for label in ("<a topic, first>", "<a topic, repeated>"):
        chat.api("PATCH", "rooms/launch", {"topic": "once"}, chat.read("rooms/launch", "topic"), label, "ann", {"Idempotency-Key": "topic"})


def play(chat):
    for part in (read, status, create, change, people, topics):
        part(chat)
