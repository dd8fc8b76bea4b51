"""A text arrives where it was meant or nowhere, and a right that was taken away stays away."""

import contextlib
import json
import socket
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace

from tests.api.ways import READING, WRITING, User, offered, others
from tests.harness.servers import DEADLINE, Client, Cluster, until

PASSWORD = "a long enough phrase"
# Exif with one entry, which leads to a directory for GPS.
PHOTO = b"\xff\xd8\xff\xe1\0\x3dExif\0\0II*\0\x08\0\0\0\x01\0\x25\x88\x04\0\x01\0\0\0\x1a\0\0\0\0\0\0\0\x01\0\x1c\0\x07\0\x09\0\0\0\x2c\0\0\0\0\0\0\0Kreuzberg\xff\xd9"


class Case(unittest.TestCase):
    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"], "--guests", "no"))).wait()
        [self.server] = self.cluster.servers
        self.boss = User(self.cluster, "boss")
        self.cluster.operate("user", "role", "boss", "admin")

    def make(self, title, *members, **fields):
        status, room = self.boss.http("POST", "rooms", {"title": title, **fields})
        self.assertEqual(status, 201, room)
        for member in members:
            self.assertEqual(self.boss.http("PUT", f"rooms/{room['name']}/members/{member.name}")[0], 204)
        return room["name"]

    def change(self, room, **fields):
        self.assertLess(self.boss.http("PATCH", f"rooms/id:{room}", fields)[0], 300)

    def order(self, room, kind, content):
        self.assertTrue(self.boss.protocol(("JOIN_ROOM", room, {}), (kind, room, content)))


class Destinations(Case):
    def test_each_route_and_method_has_a_row(self):
        self.assertEqual(offered() - set(WRITING) - set(READING), others())

    def test_each_way_of_writing_with_each_wrong_destination(self):
        writer = User(self.cluster, "writer")
        self.make("alarms", private=True)
        self.make("salaries", writer, private=True)
        self.change(self.make("acme", writer), title="Office")
        self.change(self.make("launch", writer), title="Old launch")
        new_launch = self.make("launch", writer, private=True)
        self.change(self.make("closed", writer), archived=True)
        self.make("board", private=True)
        rooms = [room["name"] for room in self.boss.http("GET", "rooms")[1]["rooms"]]
        meant = {"office": "acme", "salarys": None, "acme": "acme", "launch": new_launch, "closed": None, "board": None}
        # An operator may open any room to a webhook.
        exceptions = {("the room of a webhook", "board"): "board"}

        def places(text):
            return [room for room in rooms if text in self.boss.texts(self.server, f"id:{room}")]

        accepted = set()
        for way, write in WRITING.items():
            for typed, room in meant.items():
                with self.subTest(way=way, typed=typed):
                    text = f"for {typed} by way {list(WRITING).index(way)}"
                    if write(writer, typed, text):
                        accepted.add(way)
                        self.assertEqual(until("it has arrived", lambda text=text: places(text)), [exceptions.get((way, typed), room)])
                    else:
                        self.assertEqual(places(text), [])
        self.assertEqual([room["name"] for room in self.boss.http("GET", "rooms")[1]["rooms"]], rooms)
        # The first two need a connection that has joined the room.
        self.assertLessEqual(set(WRITING) - accepted, {"CHAT", "PRIVMSG", "the channel of a webhook"})
        self.assertEqual([writer.http("POST", f"rooms/id:{room}/messages", "hi")[1]["room"] for room in ("launch", new_launch)], ["launch", new_launch])

    def test_what_cannot_be_honoured_is_refused(self):
        room = self.make("ops")
        root = self.boss.post(self.server, room, "root")
        for path, body in [
            ("messages", {"text": "a", "thread": root + 1000}),
            (f"messages?thread={root + 1000}", "a"),
            (f"files?name=a.txt&thread={root + 1000}", "a"),
            ("messages", {"text": "a", "thread_ts": root}),
            (f"messages?thred={root}", "a"),
        ]:
            self.assertIn(self.boss.http("POST", f"rooms/{room}/{path}", body)[0], (400, 404), (path, body))
        self.assertEqual(self.boss.http("POST", "rooms", {"title": "hr", "is_private": True})[0], 400)
        hook = "/hooks/" + self.cluster.operate("user", "add", "hook", "--webhook", room).stdout.strip().partition("/hooks/")[2]
        for more in ({"channel": "@boss"}, {"channel": "URT0BOSSZ0"}, {"thread_ts": "1.2"}):
            self.assertIn(self.boss.raw("POST", hook, json.dumps({"text": "a", **more}))[0], (400, 404), more)
        self.assertEqual(self.boss.texts(self.server, room), ["root"])


class Rights(Case):
    def test_each_way_of_reading_with_each_way_of_losing_the_right(self):
        def mode(name):
            return {"change": {"rule": {"ban": name}}}

        losses = {
            "leaves": lambda user, room: user.http("DELETE", f"rooms/{room}/membership"),
            "kicked": lambda user, room: self.order(room, "KICK", {"user": user.name}),
            "banned": lambda user, room: self.order(room, "MODE", mode(user.name)),
            "masked": lambda _, room: self.order(room, "MODE", mode("mask*")),
            "excluded": lambda user, room: self.order(room, "ACCOUNT", {"kind": "access", "room": room, "change": {"exclude": user.name}}),
            "disabled": lambda user, _: self.cluster.operate("user", "disable", user.name),
            "revoked": lambda user, _: self.cluster.operate("user", "revoke", user.name),
            "removed": lambda user, _: self.cluster.operate("user", "remove", user.name),
        }
        for loss, lose in losses.items():
            user = User(self.cluster, loss)
            said = self.offer(self.make(f"of-{loss}", user, private=True), user)
            until("the index has it", lambda user=user, said=said: "40000" in str(READING["SEARCH"](user, said)))
            self.assertEqual([way for way, read in READING.items() if "40000" not in str(read(user, said))], [], "as a member")
            lose(user, said.room)
            self.boss.post(self.server, said.room, "the later offer is 40000, too")
            self.assertEqual([way for way, read in READING.items() if "40000" in str(read(user, said))], [], loss)

    def offer(self, room, user):
        """A pinned and saved message in `room` with a file and a reply, and a connection of `user` that has heard it."""
        client = self.enterContext(Client(self.server, user.name, user.token, [room]))
        index = self.boss.http("POST", f"rooms/{room}/files?name=40000.txt&text=the+offer+is+40000", "40000")[1]["id"]
        self.boss.http("POST", f"rooms/{room}/messages?thread={index}", "40000 it is")
        self.boss.http("PUT", f"rooms/{room}/messages/{index}/pin")
        user.http("PUT", f"rooms/{room}/messages/{index}/saved")
        file = self.boss.http("GET", f"rooms/{room}/messages/{index}")[1]["files"][0]["id"]
        channel = self.boss.slack("conversations.info", channel=f"#{room}")["channel"]["id"]

        def heard():
            with contextlib.suppress(AssertionError, OSError):
                client.heard()
            texts, client.texts = client.texts, []
            return texts

        stamp = self.boss.slack("conversations.history", channel=channel)["messages"][-1]["ts"]
        path = client.ask("DOWNLOAD", content={"file": file})["content"]["path"]
        return SimpleNamespace(room=room, index=index, file=file, channel=channel, ts=stamp, path=path, heard=heard)

    def test_leaving_or_a_kick_ends_a_repeating_message_at_once(self):
        user, repeat = User(self.cluster, "tomo"), {"weekdays": [1], "minute": 0, "zone": "UTC"}
        timer = {"kind": "set", "id": "ad", "what": "message", "at": 4 * 10**12, "text": "honey", "repeat": repeat}
        losses = {"left": lambda room: user.http("DELETE", f"rooms/{room}/membership"), "kicked": lambda room: self.order(room, "KICK", {"user": "tomo"})}
        for title, lose in losses.items():
            room = self.make(title, user)
            self.assertTrue(user.protocol(("JOIN_ROOM", room, {}), ("TIMER", room, timer)))
            lose(room)
            [reminder] = until("it has ended", lambda: [it for it in user.http("GET", "me/timers")[1]["timers"] if not it.get("repeat")])
            self.assertRegex(reminder["text"], f"^Not sent to #{room}: .*\n\nhoney$")
            self.assertFalse(user.protocol(("JOIN_ROOM", room, {}), ("TIMER", room, timer)))

    def test_a_token_of_a_person_needs_an_operator_is_listed_and_ends_with_the_password(self):
        self.cluster.add_user("anna", PASSWORD)
        self.cluster.invite("invited")
        with Client(self.server, "boss", self.boss.token, []) as boss:
            for name in ("anna", "invited"):
                self.assertRaisesRegex(AssertionError, "only for bots", boss.ask, "ACCOUNT", content={"kind": "token", "name": name, "token": {"id": "1" * 32}})

        def forget():
            with Client(self.server, "anna", PASSWORD, []) as anna:
                [device] = anna.ask("ACCOUNT", content={"kind": "devices"})["content"]["devices"]
                self.assertTrue(device["is_given"])
                anna.ask("ACCOUNT", content={"kind": "forget", "token": device["token"]})

        def change_password():
            with socket.create_connection((self.server.ip, self.server.port), DEADLINE) as connection, connection.makefile() as lines:
                login = {"message_id": "1", "type": "CLIENT_JOIN", "sender_id": "anna", "content": {"password": PASSWORD, "new_password": PASSWORD + "!"}}
                connection.sendall(json.dumps(login).encode() + b"\n")
                self.assertEqual(next(it for it in map(json.loads, lines) if it.get("message_id") == "1")["type"], "ACK")

        for end in (forget, change_password, lambda: self.cluster.operate("user", "passwd", "anna", "--invite")):
            token = self.cluster.operate("user", "token", "anna").stdout.strip()
            self.assertEqual(self.boss.raw("GET", "/api/v1/me", Authorization=f"Bearer {token}")[0], 200)
            end()
            self.assertEqual(self.boss.raw("GET", "/api/v1/me", Authorization=f"Bearer {token}")[0], 401)

    def test_an_admin_searches_as_a_member_and_a_minus_leaves_out(self):
        user = User(self.cluster, "anna")
        user.http("POST", "rooms", {"title": "council", "private": True})
        for room, text in (("council", "flyer for the strike"), ("lobby", "flyer draft"), ("lobby", "flyer final")):
            user.post(self.server, room, text)
        until("the index has all", lambda: len(user.http("GET", "search?q=flyer")[1]["messages"]) == 3)
        self.assertEqual([it["text"] for it in self.boss.http("GET", "search?q=flyer+-draft")[1]["messages"]], ["flyer final"])
        self.assertEqual([self.boss.http("GET", f"search?q=flyer+{it}")[0] for it in ("after:yesterday", "-from:anna", "in:nowhere")], [400] * 3)

    def test_guests_need_a_flag_and_a_websocket_is_no_operator(self):
        self.server.kill()
        self.server.flags, self.server.takes_guests = ["--design", "raft"], False
        self.server.start()
        self.cluster.wait()
        self.assertRaisesRegex(AssertionError, "PASSWORD_NEEDED", Client, self.server, "stranger")
        with socket.create_connection((self.server.ip, self.server.port), DEADLINE) as connection, connection.makefile("rb") as answer:
            headers = f"Host: {self.server.address}\r\nUpgrade: websocket\r\nConnection: upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}=="
            connection.sendall(f"GET /ws HTTP/1.1\r\n{headers}\r\n\r\n".encode())
            self.assertIn(b" 101 ", b"".join(iter(answer.readline, b"\r\n")))
            request = json.dumps({"message_id": "1", "type": "ACCOUNT", "content": {"kind": "list"}}).encode()
            connection.sendall(bytes([0x81, 0x80 | len(request), 0, 0, 0, 0]) + request)
            self.assertIn(b"KEY_NEEDED", answer.read1())


class Files(Case):
    def test_a_photo_loses_its_location_unless_a_program_keeps_it(self):
        for query, stored in (("", PHOTO[:38] + bytes(27) + PHOTO[-2:]), ("&unchanged=true", PHOTO)):
            index = self.boss.http("POST", f"rooms/lobby/files?name=a.jpg{query}", PHOTO)[1]["id"]
            file = self.boss.http("GET", f"rooms/lobby/messages/{index}")[1]["files"][0]["id"]
            self.assertEqual(self.boss.http("GET", f"files/{file}"), (200, stored))

    def test_only_the_path_of_a_download_reads_a_file_and_only_for_a_minute(self):
        with Client(self.server, "boss", self.boss.token) as client:
            reserved = client.ask("UPLOAD", content={"name": "a.txt", "size": 3})["content"]
            self.assertEqual(self.boss.raw("PUT", reserved["path"], "tea")[0], 204)
            client.say(f"\x01TAGS +roundtable/files={reserved['file']}\x01look")
            path = client.ask("DOWNLOAD", content={"file": reserved["file"]})["content"]["path"]
        bare, ticket = f"/files/{reserved['file']}/a.txt", {"Roundtable-Ticket": path.split("/")[2]}
        self.assertEqual([self.boss.raw("GET", it)[0] for it in (path, reserved["path"], bare)], [200, 404, 401])
        self.assertEqual(self.boss.raw("GET", bare, **ticket), (200, "tea"))
        self.server.kill()
        self.server.flags.append("--clock-error-ms=60000")
        self.server.start()
        self.cluster.wait()
        self.assertEqual([self.boss.raw("GET", path)[0], self.boss.raw("GET", bare, **ticket)[0]], [404, 404])
