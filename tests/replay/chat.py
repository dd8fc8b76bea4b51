"""A real server, the ways in which programs reach it, and the outcomes of their requests.

A request names what differs between runs, as in `rooms/ops/messages/$root`. So its text is the same in each run, and names the case.
"""

import contextlib
import json
import os
import re
import shlex
import subprocess
import threading
from string import Template

from tests.harness.bots import connect
from tests.harness.servers import DEADLINE, ENV, PROGRAM, Client, Cluster
from tests.replay.recording import normalised, to_json

PASSWORD = "a long phrase"


def variants(required, **optional):
    """The body with only the `required` fields, and with each `optional` field in turn. A boolean is sent with both values."""
    bodies = [required]
    for field, value in optional.items():
        bodies += [required | {field: choice} for choice in ([True, False] if value is True else [value])]
    return bodies


def outcome(is_ok, status, answer=None):
    return {"ok" if is_ok else "refused": status} | ({} if answer in (None, "", []) else {"answer": answer})


class Wire(Client):
    """A connection of the wire protocol that returns refusals, and keeps all other frames."""

    def __init__(self, *arguments, **options):
        self.notices = []
        super().__init__(*arguments, **options)

    def exchange(self, frame):
        frame = {"message_id": os.urandom(6).hex()} | frame
        self.send_frame(frame)
        return self.answer_to(frame)

    def send_frame(self, frame):
        self.send(json.dumps(frame).encode() + b"\n")

    def take_notices(self):
        """The frames that are no answers, up to everything that is committed now."""
        self.exchange({"type": "HEARTBEAT", "content": {"latest": True}})
        notices, self.notices = self.notices, []
        return [frame for frame in notices if frame["type"] != "HEARTBEAT"]

    def answer_to(self, frame):
        # The notice of a change has the id of its request, too, but names a user as its sender.
        for answer in map(json.loads, self.lines):
            if answer.get("message_id") == frame["message_id"] and (answer["type"] in ("ACK", "ERROR") or answer.get("sender_id") == "n1"):
                return answer
            self.notices.append(answer)
        raise AssertionError(f"the server has closed the connection after {frame}")


class Chat(contextlib.ExitStack):
    """One server on the data in `folder`/n1. `names` has the tokens and the indexes that requests refer to."""

    def __init__(self, folder, names):
        super().__init__()
        self.folder, self.names, self.outcomes = folder, dict(names, folder=str(folder)), {}

    def start(self):
        self.cluster = self.enter_context(contextlib.closing(Cluster(self.folder, ["127.0.0.1"])))
        self.server = self.cluster.wait().servers[0]
        # Heartbeats keep a connection alive while a scenario waits for a frame that never comes.
        watchdog = threading.Timer(5 * DEADLINE, self.server.kill)
        watchdog.start()
        self.callback(watchdog.cancel)

    def filled(self, value):
        """`value` with the meaning of each `$name`."""
        if isinstance(value, dict):
            return {field: self.filled(inner) for field, inner in value.items()}
        if isinstance(value, list):
            return [self.filled(inner) for inner in value]
        if isinstance(value, str):
            return self.names[value[1:]] if re.fullmatch(r"\$\w+", value) else Template(value).safe_substitute(self.names)
        return value

    def note(self, request, result, effect=None):
        """Adds a case. `effect` is a function that looks at the chat after the request."""
        assert request not in self.outcomes, f"two cases are called {request}"
        if effect:
            result = result | {"effect": effect()}
        self.outcomes[request] = normalised(result, {value: name for name, value in self.names.items()})

    def http(self, method, path, body=None, by="ci", headers=None):
        """The status and the body of the answer. A `body` that is no text is sent as JSON."""
        headers = self.filled(({"Authorization": f"Bearer ${by}"} if by else {}) | (headers or {}))
        body = self.filled(body)
        if isinstance(body, dict):
            body, headers = json.dumps(body), {"Content-Type": "application/json"} | headers
        with contextlib.closing(connect(self.server)) as connection:
            path = self.filled(path)
            connection.request(method, path if path.startswith("/") else f"/api/v1/{path}", body and body.encode(), headers)
            answer = connection.getresponse()
            media_type = answer.getheader("Content-Type", "")
            text = "" if "event-stream" in media_type else answer.read().decode()
        return answer.status, json.loads(text) if "json" in media_type else text

    def must(self, *request, **options):
        """The answer to a request that prepares or observes a case."""
        status, answer = self.http(*request, **options)
        assert status < 300, (request, status, answer)
        return answer

    def api(self, method, path, body=None, effect=None, label=None, by="ci", headers=None):
        """A case of the HTTP API or of a webhook. `label` stands in its name in place of the body."""
        status, answer = self.http(method, path, body, by, headers)
        words = [method, path, label or (body is not None and to_json(body)), headers and to_json(headers), by not in ("ci", None) and f"by {by}"]
        shown = answer["code"] if status >= 400 and isinstance(answer, dict) else answer
        self.note(" ".join(filter(None, words)), outcome(status < 400, status, shown), effect)
        return answer

    def post(self, name, room, body, by="ci"):
        """Posts a message, whose id is then `$name`."""
        self.names[name] = self.must("POST", f"rooms/{room}/messages", body, by=by)["id"]

    def read(self, path, *fields, by="ann"):
        """An effect: these fields of an object, or the status if it cannot be read."""

        def look():
            status, answer = self.http("GET", path, by=by)
            return {field: answer[field] for field in fields} if status == 200 else status

        return look

    def news(self, room, *fields, by="ann"):
        """An effect: the texts, and these further fields, of the messages that `room` gets from now on."""

        def messages(query):
            status, page = self.http("GET", f"rooms/{room}/messages?{query}", by=by)
            assert status in (200, 404), page
            return page.get("messages", [])

        last = max((message["id"] for message in messages("limit=1")), default=0)
        return lambda: [{field: message[field] for field in ("text", *fields)} for message in messages(f"after={last}")]

    def rooms(self):
        return {room["name"]: room for room in self.must("GET", "rooms", by="ann")["rooms"]}

    def wire(self, name, *rooms, accepts=(), password=None):
        return self.enter_context(Wire(self.server, name, password or self.names[name], rooms, accepts))

    def run(self, *words, stdin="", env=None):
        env = ENV | {"ROUNDTABLE_CONNECT": self.server.address} | self.filled(env or {})
        return subprocess.run([PROGRAM, *map(str, self.filled(list(words)))], input=stdin, capture_output=True, text=True, env=env, cwd=self.folder, timeout=DEADLINE, check=False)

    def command(self, line, effect=None, shown=None, label=None, stdin="", env=None):
        """A case of the command line. `shown` turns the output into the part that scripts rely on."""
        done = self.run(*shlex.split(line), stdin=stdin, env=env)
        words = [line, env and to_json(env), (label or stdin) and f"< {to_json(label or stdin)}"]
        answer = shown(done.stdout) if shown and done.returncode == 0 else None
        self.note(" ".join(filter(None, words)), outcome(done.returncode == 0, done.returncode, answer), effect)

    def output(self, *words):
        """What a command prints that prepares or observes a case."""
        done = self.run(*words)
        assert done.returncode == 0, (words, done.stderr)
        return done.stdout.strip()

    def settings(self, *flags):
        """The value and the source of each setting."""
        rows = map(json.loads, self.output("settings", "--format", "json", *flags).splitlines())
        return {row["name"]: [row["value"], row["source"]] for row in rows}
