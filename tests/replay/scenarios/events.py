"""The HTTP API: what a bot hears in the stream of events, and its answers to slash commands."""

import contextlib
import itertools

from tests.harness.bots import connect, events_of
from tests.replay.chat import outcome, variants

END = "the end of a step"
FIELDS = ("room", "id", "sender", "text", "thread", "by", "emoji", "removed", "until")


class Stream:
    """The events of the bot `helper`. It is a member of `ops` and of the default room `town`."""

    def __init__(self, chat, query, rooms=(), last_id=None, by="helper"):
        self.chat, self.rooms = chat, rooms
        self.connection = chat.enter_context(contextlib.closing(connect(chat.server)))
        headers = {"Authorization": f"Bearer {chat.names[by]}"} | ({"Last-Event-ID": last_id} if last_id else {})
        self.connection.request("GET", chat.filled(f"/api/v1/events{query}"), headers=headers)
        answer = self.connection.getresponse()
        assert answer.status == 200, (query, answer.read())
        self.events = events_of(answer)
        _, self.ready, self.last_id = next(self.events)

    def heard(self):
        """The events so far, room by room. A last message in the conversation and in each listed room shows that no more are on their way."""
        end, heard = f"{END} {len(self.chat.outcomes)}", []
        pending = {self.chat.must("POST", f"rooms/{room}/messages", end, by="ann")["id"] for room in (*self.rooms, "@helper")}
        while pending:
            name, data, self.last_id = next(self.events)
            pending.discard(data.get("id"))
            if not data.get("text", "").startswith(END):
                heard.append({"event": name} | {field: data[field] for field in FIELDS if field in data})
        return sorted(heard, key=lambda event: event["room"] or "")


def steps(chat):
    """Does one thing after another, and yields its name. Events that are read late would be merged."""
    for room in ("ops", "town", "short", "@helper"):
        chat.post("said", room, "deploy on Friday would be a mistake", by="bob")
        yield f"a message in {room}"
    for room in ("ops", "@helper"):
        chat.post("said", room, "@helper deploy", by="bob")
        yield f"a mention in {room}"
        for method, path, body in [("PATCH", "", "wait"), ("PUT", "/reactions/eyes", None), ("PUT", "/pin", None), ("DELETE", "", None)]:
            chat.must(method, f"rooms/{room}/messages/$said{path}", body, by="bob")
            yield f"{method} {path or 'a message'} in {room}"


def follow(chat, query, rooms=(), count=None):
    stream = Stream(chat, query, rooms)
    chat.note(f"GET events{query}", outcome(True, 200, stream.ready))
    for step in itertools.islice(steps(chat), count):
        chat.note(f"GET events{query} <{step}>", outcome(True, 200), stream.heard)
    chat.post("said", "ops", "missed in the room", by="bob")
    chat.post("whispered", "@helper", "missed in the conversation", by="bob")
    chat.note(f"GET events{query} <resumed with Last-Event-ID>", outcome(True, 200), Stream(chat, query, rooms, stream.last_id).heard)


def commands(chat):
    ann, stream = chat.wire("ann", "ops", accepts=["COMMAND"]), Stream(chat, "?rooms=")
    ann.ask("TEAM", content={"kind": "command", "name": "deploy", "bot": "helper"})
    for body in [*variants({"text": "deploying"}, public=True), "as plain text", None, {}]:
        run = {"message_id": f"run-{len(chat.outcomes)}", "type": "COMMAND", "room_id": "ops", "content": {"kind": "run", "name": "deploy", "text": "v1.2"}}
        news = chat.news("ops")
        ann.send_frame(run)
        event = next(data for name, data, _ in stream.events if name == "command")
        chat.names["command"] = event["id"]

        def effect(run=run, news=news):
            chat.http("POST", "commands/$command", by="helper")
            ann.answer_to(run)
            return {"shown": [frame["content"]["text"] for frame in ann.take_notices() if frame["type"] == "COMMAND"], "posted": news()}

        chat.api("POST", "commands/$command", body, effect, by="helper")
    chat.note("GET events <a command>", outcome(True, 200, event | {"id": "$command"}))


def controls(chat):
    path, stream = "rooms/ops/messages", Stream(chat, "?rooms=")
    button, menu = {"id": "ship", "label": "Ship", "value": "4.2"}, {"id": "delay", "label": "Later", "options": [{"label": "An hour", "value": "1h"}]}
    for control in [*variants(button, style="primary", group="row", url="https://ci.example.org", confirm={"text": "Sure?"}), menu]:
        chat.api("POST", path, {"text": "Ship?", "controls": [control]}, chat.news("ops", "controls"), by="helper")
    chat.post("offer", "ops", {"text": "Ship?", "controls": [button, menu]}, by="helper")
    shown = chat.read(f"{path}/$offer", "text", "controls")
    chat.api("PATCH", f"{path}/$offer", chat.must("GET", f"{path}/$offer"), shown, "<fetched controls, unchanged>", by="helper")
    click = {"type": "COMMAND", "message_id": "click", "room_id": "ops", "content": {"kind": "click", "index": "$offer", "id": "ship", "value": "4.2"}}
    chat.wire("bob", "ops", accepts=["COMMAND"]).send_frame(chat.filled(click))
    event = next(data for name, data, _ in stream.events if name == "click")
    chat.note("GET events <a click>", outcome(True, 200, event | {"id": "$click", "message": event["message"] == chat.names["offer"]}))
    chat.api("PATCH", f"{path}/$offer", "Shipped", lambda: chat.must("GET", f"{path}/$offer").get("controls"), by="helper")


def play(chat):
    for query, rooms in {"?rooms=short&after=$expired": ["short"], "?rooms=short&after=0": ["short"], "?rooms=ops&after=$deleted": ["ops"]}.items():
        chat.note(f"GET events{query}", outcome(True, 200), Stream(chat, query, rooms).heard)
    for query in ("rooms=board-room", "rooms=nowhere", "after=soon"):
        chat.api("GET", f"events?{query}")
    follow(chat, "")
    follow(chat, "?rooms=ops", ["ops"])
    follow(chat, "?rooms=", count=4)
    follow(chat, "?memberships=false", count=4)
    chat.names["new_token"] = chat.output("user", "token", "helper")
    stream = Stream(chat, "", by="new_token")
    chat.post("said", "ops", "hello", by="bob")
    chat.note("GET events <a message in ops> by new_token", outcome(True, 200), stream.heard)
    commands(chat)
    controls(chat)
