"""A bot on our own API: its stream follows its memberships, and it serves a slash command."""

import json
import os
import pty
import select
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import DEADLINE, ENV, PROGRAM, Client, Cluster, until

PASSWORD = "a long phrase"
JSON = {"Content-Type": "application/json"}


class Bots(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.cluster = Cluster(Path(folder.name), ["127.0.0.1"] * 3)
        cls.addClassCleanup(cls.cluster.close)
        cls.servers = cls.cluster.wait().servers
        cls.cluster.add_user("mika", PASSWORD, "--role", "admin")

    def mika(self, *rooms):
        return self.enterContext(Client(self.servers[0], "mika", PASSWORD, rooms))

    def follow(self, bot, server, last=None):
        events = self.enterContext(closing(bot.follow(self.servers[server], None, last)))
        self.assertEqual(next(events)[0], "ready")
        return events

    def test_one_stream_follows_the_memberships(self):
        bot, mika = Bot(self.cluster, "butler"), self.mika("ops")
        mika.ask("PERSON", content={"user": "butler", "display_name": "James Butler"})
        mika.ask("CREATE", room_id="plans")
        mika.ask("JOIN_ROOM", room_id="plans")
        events = self.follow(bot, 1)
        for room in ["ops", "plans"]:
            mika.say("before", room)
            mika.ask("INVITE", room_id=room, content={"user": "butler"})
            mika.say("@James Butler, @here", room)
            self.assertEqual(next(events)[:2], ("joined", {"room": room}))
            _, message, last = next(events)
            self.assertEqual((message["room"], message["mentions"], message["is_bot"]), (room, ["butler", "here"], False))
        mika.ask("INVITE", room_id="plans", content={"user": "butler", "remove": True})
        mika.say("secret", "plans")
        bot.post(self.servers[2], "ops", "still here")
        self.assertEqual(next(events)[:2], ("left", {"room": "plans"}))
        for stream in [events, self.follow(bot, 2, last)]:
            message = next(stream)[1]
            self.assertEqual((message["text"], message["is_bot"]), ("still here", True))
        with closing(bot.follow(self.servers[0], None, last)) as resumed:
            self.assertEqual(next(resumed)[1], {"user": "butler", "rooms": ["ops"]})
        status, error = bot.ask(self.servers[0], "GET", "events?rooms=ops,plans")
        self.assertEqual((status, error["reason"].split(":")[0]), (403, "plans"))

    def test_success_means_the_whole_effect(self):
        (one, two, _), bot, mika = self.servers, Bot(self.cluster, "careful"), self.mika("hall")
        mika.ask("CREATE", room_id="board")
        self.assertEqual(bot.ask(one, "PUT", "rooms/hall/membership")[0], 204)
        self.assertTrue(bot.ask(two, "GET", "rooms/hall")[1]["is_member"])
        self.assertEqual(bot.ask(two, "PUT", "rooms/hall/members/mika")[0], 204)
        self.assertEqual([member["name"] for member in bot.ask(one, "GET", "rooms/hall/members")[1]["members"]], ["careful", "mika"])
        for request, refusal in [
            (("PUT", "rooms/board/membership"), (404, "NOT_FOUND")),
            (("PUT", "rooms/absent/membership"), (404, "NOT_FOUND")),
            (("GET", "rooms/board"), (404, "NOT_FOUND")),
            (("PUT", "rooms/board/members/careful"), (404, "NOT_FOUND")),
            (("PUT", "rooms/hall/members/nobody"), (404, "UNKNOWN_USER")),
            (("POST", "rooms", '{"title": "Hush", "is_private": true}'), (400, "INVALID_FIELD")),
        ]:
            self.assertEqual(bot.refusal(one, *request), refusal, request)
        self.cluster.operate("user", "role", "careful", "admin")
        self.assertEqual(bot.refusal(two, "PUT", "rooms/board/membership"), (403, "INVITE_NEEDED"))
        self.assertEqual(bot.texts(one, "hall"), [])

    def test_a_command_reaches_one_stream_and_its_person_learns_the_outcome(self):
        bot, other, mika = Bot(self.cluster, "shipper"), Bot(self.cluster, "other"), self.mika("dock")
        mika.ask("CREATE", room_id="vault")
        mika.ask("JOIN_ROOM", room_id="vault")
        mika.ask("TEAM", content={"kind": "command", "name": "/Ship", "bot": "shipper"})
        for name, owner, reason in [("status", "shipper", "choose another"), ("mine", "mika", "only a bot")]:
            with self.assertRaisesRegex(AssertionError, reason):
                mika.ask("TEAM", content={"kind": "command", "name": name, "bot": owner})

        def run(room, text="v1"):
            return mika.ask("COMMAND", room_id=room, content={"kind": "run", "name": "ship", "text": text})

        self.assertRaisesRegex(AssertionError, "shipper is not connected", run, "dock")
        self.assertRaisesRegex(AssertionError, "more than 40000 bytes", run, "dock", "x" * 40_001)
        events, pool = self.follow(bot, 2), self.enterContext(ThreadPoolExecutor())
        until("the first server sees the bot", lambda: mika.ask("PEOPLE", content={"names": ["shipper"]})["content"]["people"][0].get("online"))
        self.assertRaisesRegex(AssertionError, "has not answered", run, "dock", "unanswered")
        self.assertEqual(next(events)[1]["text"], "unanswered")
        for typed_in, seen_in in [("dock", "dock"), ("vault", "mika+shipper")]:
            answered = pool.submit(run, typed_in)
            name, command, _ = next(events)
            self.assertEqual((name, command["command"], command["sender"], command["room"]), ("command", "ship", "mika", seen_in))
            path = f"commands/{command['id']}"
            self.assertEqual(other.refusal(self.servers[1], "POST", path, "forged"), (403, "NOT_ALLOWED"))
            self.assertEqual(bot.ask(self.servers[1], "POST", path, json.dumps({"text": "shipped", "public": True}), JSON)[0], 204)
            answered.result()
            self.assertEqual(bot.texts(self.servers[0], seen_in), ["shipped"])
        self.cluster.operate("user", "remove", "shipper")
        mika.heard()
        self.assertNotIn("commands", mika.ask("HOME")["content"], "a removed bot has no command")

    def test_the_terminal_gives_suggests_and_sends_a_command(self):
        bot, (keys, screen) = Bot(self.cluster, "cook"), pty.openpty()
        bot.make(self.servers[0], "kitchen")
        events = self.follow(bot, 0)
        command = [PROGRAM, "client", "--connect", self.servers[0].address, "--name", "mika", "--room", "kitchen"]
        env = ENV | {"ROUNDTABLE_PASSWORD": PASSWORD, "TERM": "xterm", "NO_COLOR": "1", "HOME": str(self.cluster.folder)}
        client = self.enterContext(subprocess.Popen(command, stdin=screen, stdout=screen, stderr=screen, env=env))
        self.addCleanup(client.kill)
        self.addCleanup(os.close, keys)
        os.close(screen)

        def shows(typed, expected, seconds=DEADLINE):
            os.write(keys, typed.encode())
            shown = b""
            while expected.encode() not in shown and select.select([keys], [], [], seconds)[0]:
                shown += os.read(keys, 4096)
            return expected.encode() in shown

        self.assertTrue(shows("", "kitchen"))
        self.assertTrue(shows("/commands set brew cook make tea\r", "/brew (@cook) make tea"))
        # Ctrl-U empties the line.
        until("the command is suggested", lambda: shows("\x15/", "/") and shows("br\t", "ew ", 1))
        os.write(keys, b"green\r /Brew black\r")
        for text in ["green", "black"]:
            name, used, _ = next(events)
            self.assertEqual((name, used["command"], used["text"]), ("command", "brew", text))
        bot.ask(self.servers[1], "POST", f"commands/{used['id']}", "ready in 3 minutes")
        self.assertTrue(shows("", "ready in 3 minutes"))
        self.assertTrue(shows("/commands remove brew\r/brew\r", "/brew is unknown"))
