"""Changes that come late or twice, readers that return, and people who have left."""

import json
import re
import shutil
import signal
import socket
import tempfile
import unittest
from contextlib import closing
from itertools import takewhile
from pathlib import Path

from tests.harness.bots import Bot, connect
from tests.harness.servers import DEADLINE, Client, Cluster, until

PASSWORD = "open sesame"


def up_to(text, events):
    """The events before the message with `text`, without `ready`."""
    with closing(events):
        return list(takewhile(lambda event: event[1].get("text") != text, events))[1:]


class Changes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = cls.enterClassContext(closing(Cluster(folder, ["127.0.0.1"] * 3)))
        cls.servers = cls.cluster.wait().servers

    def person(self, name, *rooms):
        self.cluster.add_user(name, PASSWORD)
        return self.enterContext(Client(self.servers[0], name, PASSWORD, rooms))

    def test_a_repeat_with_a_key_undoes_nothing(self):
        (one, two, _), bot, key = self.servers, Bot(self.cluster, "keys"), {"Idempotency-Key": "build"}
        message = f"rooms/keys/messages/{bot.post(one, 'keys', 'queued', 'build')}"
        tada, eyes = f"{message}/reactions/tada", f"{message}/reactions/eyes"
        # The last of these changes nothing at first.
        keyed = [("PATCH", message, b"deploying", key), ("PUT", tada, None, key), ("DELETE", eyes, None, key)]
        for server, requests in [(one, keyed), (one, [("PATCH", message, b"deployed"), ("DELETE", tada), ("PUT", eyes)]), (two, keyed)]:
            self.assertEqual([bot.ask(server, *request)[0] for request in requests], [204] * 3)
        _, now = bot.ask(two, "GET", message)
        self.assertEqual((now["text"], now["reactions"]), ("deployed", [{"by": ["keys"], "emoji": "👀"}]))
        self.assertEqual([bot.ask(two, "DELETE", message, None, it)[0] for it in [key, key, {"Idempotency-Key": "new"}, {}]], [204, 204, 404, 404])

    def test_one_key_serves_several_edits_and_each_has_one_effect(self):
        bot, key = Bot(self.cluster, "job"), {"Idempotency-Key": "job"}
        message = f"rooms/job/messages/{bot.post(self.servers[0], 'job', 'queued', 'job')}"
        shown = []
        for server, text in zip(self.servers * 2, ["built", "tested", "deployed", "tested", "built", "done"], strict=True):
            self.assertEqual(bot.ask(server, "PATCH", message, text, key)[0], 204)
            shown.append(bot.ask(server, "GET", message)[1]["text"])
        self.assertEqual(shown, ["built", "tested", "deployed", "deployed", "deployed", "done"])

    def test_an_edit_without_a_key_is_dropped_if_its_client_has_left(self):
        bot = Bot(self.cluster, "late")
        with Client(self.servers[0], "watcher") as watcher:
            leader = self.cluster.named(watcher.ask("STATUS")["content"]["leader"])
        hangs = next(server for server in self.servers if server is not leader)
        message = f"rooms/late/messages/{bot.post(leader, 'late', 'queued')}"
        head = f"PATCH /api/v1/{message} HTTP/1.1\r\nHost: chat\r\nAuthorization: Bearer {bot.token}\r\nContent-Length: 5\r\n\r\n".encode()
        events = bot.follow(leader, "late")
        hangs.pause()
        with socket.create_connection((hangs.ip, hangs.port), DEADLINE) as abandoned:
            abandoned.sendall(head + b"stale")
        status, _ = bot.ask(leader, "PATCH", message, b"fresh")
        hangs.process.send_signal(signal.SIGCONT)
        self.assertEqual(status, 204)
        with socket.create_connection((hangs.ip, hangs.port), DEADLINE) as waiting, waiting.makefile("rb") as answer:
            waiting.sendall(head + b"final")
            waiting.shutdown(socket.SHUT_WR)
            self.assertIn(b"HTTP/1.1 204", answer.read(), "a client that has only finished sending is served")
        bot.post(hangs, "late", "end")
        self.assertEqual([name for name, _, _ in up_to("end", events)], ["edit"] * 2)
        self.assertEqual(bot.texts(leader, "late"), ["final", "end"])

    def test_a_resumed_stream_has_each_change_but_no_former_text(self):
        (one, two, _), bot, reader = self.servers, Bot(self.cluster, "writer"), Bot(self.cluster, "reader")
        for room in ["news", "@reader"]:
            with closing(reader.follow(one, "news")) as events:
                _, _, last = next(events)
            message = f"rooms/{room}/messages/{bot.post(one, room, 'first')}"
            for request in [("PATCH", message, b"second"), ("PUT", f"{message}/reactions/tada"), ("PATCH", message, b"third")]:
                self.assertEqual(bot.ask(one, *request)[0], 204)
            bot.post(one, room, "end")
            told = [(name, data.get("text")) for name, data, _ in up_to("end", reader.follow(two, "news", last))]
            self.assertEqual(told, [("message", "third"), ("edit", "third"), ("reaction", None), ("edit", "third")])

    def test_a_link_ends_with_the_right_to_read_its_message(self):
        rules = {"banned": {"ban": "tomo"}, "locked": {"key": "sesame"}, "invited": "invite_only"}
        mika, tomo, bot = self.person("mika", *rules), self.person("tomo", *rules), Bot(self.cluster, "sharer")

        def statuses(link):
            for server in self.servers:
                bot.ask(server, "GET", "rooms")  # The server catches up for this.
                with closing(connect(server)) as connection:
                    connection.request("GET", "/" + link.lstrip("/"))
                    yield connection.getresponse().status

        for room, rule in rules.items():
            bot.ask(self.servers[0], "POST", f"rooms/{room}/files?name=a", b"plans")
            [file] = bot.ask(self.servers[0], "GET", f"rooms/{room}/messages")[1]["messages"][0]["files"]
            link = tomo.ask("DOWNLOAD", content={"file": file["id"]})["content"]["path"]
            mika.ask("MODE", room_id=room, content={"change": {"rule": rule}})
            self.assertEqual(list(statuses(link)), [200] * 3, "a member still reads")
            mika.ask("KICK", room_id=room, content={"user": "tomo"})
            self.assertEqual(list(statuses(link)), [404] * 3, room)

    def test_a_removed_account_is_exported_and_erased_with_its_reactions(self):
        one, stays, leaves = self.servers[0], Bot(self.cluster, "stays"), Bot(self.cluster, "leaves")
        message = f"rooms/poll/messages/{stays.post(one, 'poll', 'who agrees?')}"
        leaves.ask(one, "PUT", f"{message}/reactions/tada")
        leaves.ask(one, "POST", "rooms/poll/files?name=address", b"my street")
        self.cluster.operate("user", "remove", "leaves")
        with Client(one, "leaves", rooms=["poll"]) as guest:
            guest.say("of a guest", "poll")

        def exported():
            lines = self.cluster.run("export", self.cluster.folder / "n1", "leaves").stdout.splitlines()
            return [kind for line in lines for kind in json.loads(line)]

        self.assertEqual(exported(), ["former_account", "message", "reaction", "file", "audit", "audit"])
        with closing(stays.follow(one, "poll")) as events:
            self.cluster.operate("user", "remove", "leaves", "--messages", "--yes")
            told = [next(events) for _ in range(3)]
        self.assertEqual([(name, data.get("reactions")) for name, data, _ in told], [("ready", None), ("delete", None), ("edit", [])])
        self.assertEqual(stays.texts(one, "poll"), ["who agrees?", "of a guest"])
        until("the export is empty", lambda: exported() == ["former_account"])
        self.assertIn("no account", self.cluster.run("user", "remove", "nobody", "--messages", "--connect", one.address, check=False).stderr)


class Restore(unittest.TestCase):
    def test_a_stream_is_told_of_a_restore_and_gets_all_new_messages(self):
        for is_recovered, count in [(True, 12), (False, 12), (False, 1)]:
            with tempfile.TemporaryDirectory() as folder, closing(Cluster(Path(folder), ["127.0.0.1"])) as cluster:
                [server], data, backup = cluster.wait().servers, Path(folder, "n1"), Path(folder, "backup")
                bot = Bot(cluster, "ci")
                saved = bot.post(server, "lobby", "saved")
                bot.ask(server, "PUT", "rooms/lobby/membership")
                if is_recovered:
                    cluster.run("backup", data, backup)
                else:
                    server.kill()
                    shutil.copytree(data, backup)
                    server.start()
                    cluster.wait()
                for text in ["lost"] * 8 + ["end"]:
                    bot.post(server, "lobby", text)
                last = up_to("end", bot.follow(server, "lobby", "0"))[-1][2]
                server.kill()
                shutil.rmtree(data)
                if is_recovered:
                    server.flags += re.search(r"--recover \w+", cluster.run("restore", backup, data).stdout)[0].split()
                else:
                    backup.rename(data)
                server.start()
                cluster.wait()
                for text in ["new"] * count + ["end"]:
                    bot.post(server, "lobby", text)
                told = up_to("end", bot.follow(server, "lobby", last))
                self.assertEqual(told[0], ("gap", {"room": "lobby", "until": 0, "restored": saved}, last))
                self.assertEqual([data.get("text", name) for name, data, _ in told], ["gap"] * 2 + ["new"] * count)
                self.assertEqual([event[:2] for event in up_to("end", bot.follow(server, None, last))], [event[:2] for event in told])
                self.assertEqual(up_to("end", bot.follow(server, "lobby", told[-1][2])), [], "it is told once")
