"""Each way to write a text into a room, and to read one. A new route or a new method of Slack needs a place here."""

import json
import re
import socket
import subprocess
from urllib.parse import quote, urlsplit

from tests.harness.bots import Bot, connect
from tests.harness.servers import DEADLINE, ENV, PROGRAM, ROOT, Client

# These take no text for a room, and show none. Each names a message or a room that one of the ways below has given out.
OTHERS = """
    GET /rooms, POST /rooms, GET /rooms/{room}, PATCH /rooms/{room}, GET /rooms/{room}/members, PUT /rooms/{room}/members/{user}, GET /me,
    GET /people, GET /people/{user}, POST /commands/{command}, PUT /rooms/{room}/membership, DELETE /rooms/{room}/membership,
    PATCH /rooms/{room}/messages/{id}, DELETE /rooms/{room}/messages/{id}, PUT /rooms/{room}/messages/{id}/reactions/{emoji},
    DELETE /rooms/{room}/messages/{id}/reactions/{emoji}, PUT /rooms/{room}/messages/{id}/pin, DELETE /rooms/{room}/messages/{id}/pin,
    PUT /rooms/{room}/messages/{id}/saved, DELETE /rooms/{room}/messages/{id}/saved, PUT /me/status, DELETE /me/status, GET /me/timers,
    DELETE /me/timers/{timer}, GET /groups, GET /openapi.json,
    auth.test, team.info, users.info, bots.info, users.list, users.conversations, usergroups.list, usergroups.users.list,
    conversations.rename, conversations.archive, conversations.list, conversations.create, conversations.info, conversations.open,
    conversations.setTopic, conversations.members, conversations.invite, conversations.join, conversations.leave, chat.postEphemeral,
    chat.getPermalink, chat.update, chat.delete, reactions.add, reactions.remove, pins.add, pins.remove, files.delete,
    files.getUploadURLExternal, apps.connections.open, views.open, dialog.open
"""


def offered():
    """The routes of the HTTP API, and the methods of Slack's API."""
    paths = json.loads((ROOT / "src/gateway/api/openapi.json").read_text())["paths"]
    routes = {f"{method.upper()} {path}" for path, methods in paths.items() for method in methods if method != "parameters"}
    rows = re.findall(r'^ +("\w+\.[\w.]+".*) =>', (ROOT / "src/gateway/api/slack.rs").read_text(), re.MULTILINE)
    return routes | set(re.findall(r'"([\w.]+)"', " ".join(rows)))


def others():
    return {name.strip() for name in OTHERS.split(",")}


class User(Bot):
    """One account at one server, through each interface."""

    def __init__(self, cluster, name):
        super().__init__(cluster, name)
        self.cluster, self.server = cluster, cluster.servers[0]

    def http(self, method, path, body=None):
        if isinstance(body, dict):
            return self.ask(self.server, method, path, json.dumps(body), {"Content-Type": "application/json"})
        return self.ask(self.server, method, path, body)

    def raw(self, method, path, body=None, **headers):
        connection = connect(self.server)
        try:
            connection.request(method, path, body, headers)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        finally:
            connection.close()

    def slack(self, method, **arguments):
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        return json.loads(self.raw("POST", f"/api/{method}", json.dumps(arguments), **headers)[1])

    def protocol(self, *requests):
        """The answers to `requests`, each a type, a room and a content, and the texts that came with them. Empty after a refusal."""
        try:
            with Client(self.server, self.name, self.token, []) as client:
                return [client.ask(kind, room_id=room, content=content) for kind, room, content in requests] + client.heard()
        except AssertionError:
            return []

    def pipe(self, room, text="", *flags):
        command = [PROGRAM, "client", "--connect", self.server.address, "--name", self.name, "--room", room, *flags]
        env = ENV | {"ROUNDTABLE_PASSWORD": self.token}
        return subprocess.run(command, input=text, env=env, check=False, capture_output=True, text=True, timeout=DEADLINE)

    def irc(self, *commands):
        """All that the server sends up to the answer to the last of `commands`."""
        login = [f"PASS :{self.token}", f"NICK {self.name}", f"USER {self.name} 0 * :a", "CAP REQ :draft/chathistory batch echo-message", "CAP END"]
        seen = ""
        with socket.create_connection((self.server.ip, self.server.port), DEADLINE) as irc, irc.makefile(encoding="utf-8") as lines:
            for sent, end in [(login, " 001 "), ([*commands, "PING :done"], "PONG")]:
                irc.sendall("".join(f"{line}\r\n" for line in sent).encode())
                for line in lines:
                    seen += line
                    if end in line or line.startswith("ERROR"):
                        break
        return seen


def share_as_slack(user, room, text):
    reserved = user.slack("files.getUploadURLExternal", filename="a.txt", length=1)
    user.raw("POST", urlsplit(reserved["upload_url"]).path, "a")
    return user.slack("files.completeUploadExternal", files=[{"id": reserved["file_id"]}], channel_id=f"#{room}", initial_comment=text)["ok"]


def send_later(user, room, text):
    if user.http("PUT", f"me/timers/later?at=2090-01-01T00:00:00Z&room={room}", text)[0] != 204:
        return False
    return bool(user.protocol(("TIMER", "", {"kind": "change", "id": "later", "at": 10**12})))


def post_by_webhook(user, room, text):
    made = user.cluster.run("user", "add", f"hook-{room}", "--webhook", room, "--connect", user.server.address, check=False)
    return made.returncode == 0 and user.raw("POST", urlsplit(made.stdout.strip()).path, json.dumps({"text": text}))[0] == 200


def redirect_webhook(user, room, text):
    path = urlsplit(user.cluster.operate("user", "add", "redirected", "--webhook", "alarms").stdout.strip()).path
    return user.raw("POST", path, json.dumps({"text": text, "channel": f"#{room}"}))[0] == 200


# Each returns whether the text was accepted.
WRITING = {
    "POST /rooms/{room}/messages": lambda user, room, text: user.http("POST", f"rooms/{room}/messages", text)[0] == 201,
    "POST /rooms/{room}/files": lambda user, room, text: user.http("POST", f"rooms/{room}/files?name=a.txt&text={quote(text)}", "a")[0] == 201,
    "PUT /me/timers/{timer}": send_later,
    "chat.postMessage": lambda user, room, text: user.slack("chat.postMessage", channel=f"#{room}", text=text)["ok"],
    "files.completeUploadExternal": share_as_slack,
    "the room of a webhook": post_by_webhook,
    "the channel of a webhook": redirect_webhook,
    "the pipe": lambda user, room, text: user.pipe(room, text).returncode == 0,
    "CHAT": lambda user, room, text: bool(user.protocol(("CHAT", room, text))),
    "PRIVMSG": lambda user, room, text: f"PRIVMSG #{room} :{text}" in user.irc(f"PRIVMSG #{room} :{text}"),
}


def first_event(user, said):
    """The event after the one that `said` names."""
    connection = user.connect(user.server)
    try:
        answer = user.begin(connection, "GET", f"events?rooms={said.room}&after={said.index - 1}")
        return next((line for line in answer if b"text" in line), b"") if answer.status == 200 else answer.read()
    finally:
        connection.close()


# Each returns an answer that has the text of the message `said`, or the name or the content of its file, if the user may read that.
READING = {
    "GET /rooms/{room}/messages": lambda user, said: user.http("GET", f"rooms/{said.room}/messages"),
    "GET /rooms/{room}/messages/{id}": lambda user, said: user.http("GET", f"rooms/{said.room}/messages/{said.index}"),
    "GET /rooms/{room}/threads/{id}": lambda user, said: user.http("GET", f"rooms/{said.room}/threads/{said.index}"),
    "GET /rooms/{room}/pins": lambda user, said: user.http("GET", f"rooms/{said.room}/pins"),
    "GET /me/saved": lambda user, _: user.http("GET", "me/saved"),
    "GET /files/{id}": lambda user, said: user.http("GET", f"files/{said.file}"),
    "GET /search": lambda user, _: user.http("GET", "search?q=offer"),
    "GET /events": first_event,
    "conversations.history": lambda user, said: user.slack("conversations.history", channel=said.channel),
    "conversations.replies": lambda user, said: user.slack("conversations.replies", channel=said.channel, ts=said.ts),
    "reactions.get": lambda user, said: user.slack("reactions.get", channel=said.channel, timestamp=said.ts),
    "pins.list": lambda user, said: user.slack("pins.list", channel=said.channel),
    "files.list": lambda user, _: user.slack("files.list"),
    "files.info": lambda user, said: user.slack("files.info", file=f"F{said.file}"),
    "HISTORY": lambda user, said: user.protocol(("JOIN_ROOM", said.room, {}), ("HISTORY", said.room, {"since": 0})),
    "THREAD": lambda user, said: user.protocol(("JOIN_ROOM", said.room, {}), ("THREAD", said.room, {"index": said.index})),
    "SEARCH": lambda user, _: user.protocol(("SEARCH", "", {"query": "offer"})),
    "MARKED": lambda user, _: user.protocol(("MARKED", "", {})),
    "a connection that was in the room": lambda _, said: said.heard(),
    "an earlier path of DOWNLOAD": lambda user, said: user.raw("GET", said.path),
    "the pipe": lambda user, said: user.pipe(said.room, "", "--expect", "1").stdout,
    "CHATHISTORY": lambda user, said: user.irc(f"JOIN #{said.room}", f"CHATHISTORY LATEST #{said.room} * 10"),
}
