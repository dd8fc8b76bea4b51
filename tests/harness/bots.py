"""A program that uses the HTTP API of real servers."""

import http.client
import json
import ssl
import subprocess

from tests.harness.servers import DEADLINE


def connect(server, authority=None):
    if authority:
        return http.client.HTTPSConnection(server.address, timeout=DEADLINE, context=ssl.create_default_context(cafile=authority))
    return http.client.HTTPConnection(server.address, timeout=DEADLINE)


def save_authority(cluster):
    """The file with the certificate of the cluster's authority."""
    file = cluster.folder / "authority.crt"
    url = f"http://{cluster.servers[0].address}/certificate/authority.crt"
    file.write_bytes(subprocess.run(["curl", "-sSf", "--noproxy", "*", url], check=True, capture_output=True).stdout)
    return file


class Bot:
    """Each request has a connection of its own, unless it is given one."""

    def __init__(self, cluster, name, authority=None):
        self.name, self.authority = name, authority
        self.token = cluster.operate("user", "add", name, "--bot").stdout.strip()

    def connect(self, server):
        return connect(server, self.authority)

    def begin(self, connection, method, path, body=None, headers=None):
        connection.request(method, f"/api/v1/{path}", body, {"Authorization": f"Bearer {self.token}", **(headers or {})})
        return connection.getresponse()

    def ask(self, to, method, path, body=None, headers=None):
        """The status and the body of the answer."""
        connection = to if isinstance(to, http.client.HTTPConnection) else self.connect(to)
        answer = self.begin(connection, method, path, body, headers)
        content = answer.read()
        if connection is not to:
            connection.close()
        return answer.status, json.loads(content) if answer.getheader("Content-Type") == "application/json" else content

    def refusal(self, *request):
        status, error = self.ask(*request)
        assert status >= 400 and error["reason"] and error["remedy"], (status, error)
        return status, error["code"]

    def make(self, to, *rooms):
        """Makes each of these public rooms that does not exist, and leaves it."""
        for room in rooms:
            if room != "lobby" and "@" not in room and self.ask(to, "GET", f"rooms/{room}")[0] == 404 and self.ask(to, "POST", "rooms", json.dumps({"title": room}))[0] == 201:
                self.ask(to, "DELETE", f"rooms/{room}/membership")

    def post(self, to, room, text, key=None):
        """Makes the room first if the servers say that there is none."""
        request = ("POST", f"rooms/{room}/messages", text.encode(), key and {"Idempotency-Key": key})
        status, answer = self.ask(to, *request)
        if status == 404 and "can see no room" in answer["reason"]:
            self.make(to, room)
            status, answer = self.ask(to, *request)
        assert status == 201, answer
        return answer["id"]

    def offer(self, to, room, text, controls, index=None):
        """Posts a message with buttons or menus and returns its id, or puts it in the place of the message `index`."""
        method, path = ("PATCH", f"messages/{index}") if index else ("POST", "messages")
        status, answer = self.ask(to, method, f"rooms/{room}/{path}", json.dumps({"text": text, "controls": controls}), {"Content-Type": "application/json"})
        assert status < 300, answer
        return index or answer["id"]

    def answer_click(self, to, events, reply=None):
        """Answers the next click among `events`, and returns it."""
        clicked = next(data for name, data, _ in events if name == "click")
        status, answer = self.ask(to, "POST", f"commands/{clicked['id']}", reply)
        assert status == 204, answer
        return clicked

    def texts(self, to, room):
        """All texts of the room, read page by page."""
        texts, after = [], 0
        while after is not None:
            _, page = self.ask(to, "GET", f"rooms/{room}/messages?limit=1000&after={after}")
            texts, after = texts + [message["text"] for message in page["messages"]], page["next"]
        return texts

    def follow(self, server, rooms, last_id=None):
        """The events, each as its name, its data and its id. The stream has begun when this returns. Without `rooms` it follows the bot's own."""
        answer = self.begin(self.connect(server), "GET", "events" if rooms is None else f"events?rooms={rooms}", None, last_id and {"Last-Event-ID": last_id})
        assert answer.status == 200, answer.read()
        return events_of(answer)


def click(client, room, index, control, value, group="", menus=()):
    """Raises the refusal of a click, except that a slow machine has made the bot's answer late."""
    try:
        client.ask("COMMAND", room_id=room, content={"kind": "click", "index": index, "id": control, "group": group, "value": value, "menus": menus})
    except AssertionError as refusal:
        if "has not answered in time" not in str(refusal):
            raise


def events_of(answer):
    with answer:
        fields = {}
        for line in answer:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            fields[name] = value
            if not name and "event" in fields:
                yield fields["event"], json.loads(fields["data"]), fields["id"]
                fields = {}
