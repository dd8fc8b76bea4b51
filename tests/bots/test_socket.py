"""What Socket Mode promises, with a WebSocket that does only what the test says."""

import json
import socket
import struct
import urllib.parse
from contextlib import closing

from tests.bots.team import TeamCase, error_of
from tests.harness.servers import DEADLINE, until


class Socket:
    def __init__(self, url, tls):
        url = urllib.parse.urlsplit(url)
        self.link = tls.wrap_socket(socket.create_connection((url.hostname, 443), DEADLINE), server_hostname=url.hostname)
        upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="
        self.link.sendall(f"GET {url.path} HTTP/1.1\r\nHost: {url.hostname}\r\n{upgrade}\r\n\r\n".encode())
        self.input = self.link.makefile("rb")
        self.status = int(self.input.readline().split()[1])
        while self.input.readline().strip():
            pass

    def close(self):
        self.input.close()
        self.link.close()

    def send(self, opcode, payload):
        self.link.sendall(struct.pack("!BBQI", 0x80 | opcode, 0xFF, len(payload), 0) + payload)

    def next(self):
        """The next envelope, or the reason of the end."""
        while True:
            first, length = self.input.read(2)
            length = length if length < 126 else int.from_bytes(self.input.read(2 if length == 126 else 8))
            payload = self.input.read(length)
            if first & 15 == 9:
                self.send(10, payload)
            else:
                return json.loads(payload) if first & 15 == 1 else payload[2:].decode()

    def text(self, acknowledges=True):
        envelope = self.next()
        if acknowledges:
            self.send(1, json.dumps({"envelope_id": envelope["envelope_id"]}).encode())
        return envelope["payload"]["event"]["text"]


class SocketMode(TeamCase):
    def connect(self, bot, server=0):
        url = self.slack(bot, self.servers[server].ip).apps_connections_open(app_token=bot.token)["url"]
        self.assertNotIn(bot.token.removeprefix("rt-"), url)
        link = self.enterContext(closing(Socket(url, self.tls)))
        self.assertEqual(link.next()["type"], "hello")
        return link

    def member(self, name, room):
        bot, mika = self.bot(name), self.mika(room)
        mika.ask("INVITE", room_id=room, content={"user": name})
        return bot, mika

    def leave(self, link):
        """The server answers a Close frame before it stores the position, and closes the connection afterwards."""
        link.send(8, b"")
        link.input.read()

    def test_an_event_comes_again_until_it_is_acknowledged(self):
        bot, mika = self.member("returner", "a")
        mika.say("before the first connection", "a")
        link = self.connect(bot)
        for text in ["one", "two"]:
            mika.say(text, "a")
        self.assertEqual([link.text(), link.text(acknowledges=False)], ["one", "two"])
        self.leave(link)
        mika.say("three", "a")
        link = self.connect(bot, 1)
        self.assertEqual([link.text(), link.text()], ["two", "three"])

    def test_an_orderly_stop_stores_the_position(self):
        bot, mika = self.member("mover", "e")
        link, server = self.connect(bot, 2), self.servers[2]
        # Without a mention, the position is stored only every 30 s.
        mika.say("one", "e")
        self.assertEqual(link.text(), "one")
        self.addCleanup(self.cluster.wait)
        self.addCleanup(server.start)
        self.addCleanup(server.process.wait)
        server.process.terminate()
        self.assertEqual(link.next(), "service_unavailable")
        server.process.wait()
        until("a server leads", lambda: error_of(self.slack(bot, self.servers[1].ip).apps_connections_open, app_token=bot.token) is None)
        link = self.connect(bot, 1)
        mika.say("two", "e")
        self.assertEqual(link.text(), "two")

    def test_only_one_of_two_connections_gets_the_events(self):
        bot, mika = self.member("twin", "b")
        older, newer = self.connect(bot), self.connect(bot, 1)
        mika.say("one", "b")
        self.assertEqual(newer.text(), "one")
        self.leave(newer)
        mika.say("two", "b")
        self.assertEqual(older.text(), "two")

    def test_a_removal_ends_one_room_and_a_revocation_the_socket(self):
        bot, mika = self.member("leaver", "c")
        mika.ask("CREATE", room_id="plans", content={"members": ["leaver"]})
        mika.ask("JOIN_ROOM", room_id="plans")
        link, unused = self.connect(bot, 2), self.slack(bot).apps_connections_open(app_token=bot.token)["url"]
        mika.say("within", "plans")
        self.assertEqual(link.text(), "within")
        mika.ask("INVITE", room_id="plans", content={"user": "leaver", "remove": True})
        mika.say("secret", "plans")
        mika.say("public", "c")
        self.assertEqual(link.text(), "public")
        self.cluster.operate("user", "revoke", "leaver")
        self.assertEqual(link.next(), "invalid_auth")
        until("the ticket is void", lambda: self.enterContext(closing(Socket(unused, self.tls))).status == 404)

    def test_a_bot_that_does_not_read_is_disconnected_and_loses_nothing(self):
        bot, mika = self.member("sleeper", "d")
        self.connect(bot)
        texts = [f"{number} {'x' * 500_000}" for number in range(24)]
        for text in texts:
            mika.say(text, "d")
        until("the bot is gone", lambda: not mika.ask("PEOPLE", content={"names": ["sleeper"]})["content"]["people"][0].get("online"), 2 * DEADLINE)
        link = self.connect(bot, 1)
        self.assertEqual([link.text() == text for text in texts], [True] * len(texts))
        link.send(1, b" " * 300_000)
        self.assertEqual(link.next(), "msg_too_long")
