"""The HTTP API of three real servers, over TLS."""

import os
import re
import socket
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import islice
from pathlib import Path

from tests.harness.bots import Bot, save_authority
from tests.harness.servers import DEADLINE, ENV, PROGRAM, ROOT, Client, Cluster, until

PASSWORD = "open sesame"


class Api(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.cluster = Cluster(Path(folder.name), ["127.0.0.1"] * 3, "--file-bytes-max", "1MiB", has_key=True)
        cls.addClassCleanup(cls.cluster.close)
        cls.servers = cls.cluster.wait().servers
        cls.authority = save_authority(cls.cluster)
        cls.cluster.add_user("alice", PASSWORD, "--role", "moderator")

    def bot(self, name):
        return Bot(self.cluster, name, self.authority)

    def alice(self, *rooms):
        return self.enterContext(Client(self.servers[0], "alice", PASSWORD, rooms))

    def test_each_example_of_the_manual(self):
        blocks = re.findall(r"```console\n(.*?)```", (ROOT / "docs/integrate/http-api.md").read_text(), re.DOTALL)
        steps = [step.partition("\n") for block in blocks for step in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]]
        env = {
            **ENV,
            "PATH": f"{Path(PROGRAM).resolve().parent}:{ENV['PATH']}",
            "SERVER": self.cluster.url(1).rstrip("/"),
            "CURL_CA_BUNDLE": str(self.authority),
            "no_proxy": "*",
            "ROUNDTABLE_CONNECT": self.servers[0].address,
            "ROUNDTABLE_KEY_FILE": str(self.cluster.key[1]),
        }
        # The index of the search follows the messages.
        patient = 'until api "search?q=passed" | grep -q passed; do sleep 0.1; done\n'
        script = "".join(f"{patient * ('search' in command)}{command}\necho ---\n" for command, _, _ in steps)
        ran = subprocess.run(["bash", "-c", script], cwd=self.cluster.folder, env=env, capture_output=True, text=True, timeout=DEADLINE, check=True)
        self.assertGreater(len(steps), 20)
        for (command, _, expected), printed in zip(steps, ran.stdout.split("---\n")[:-1], strict=True):
            # Ids and times differ.
            pattern = re.sub(r"(?<![ \d])\d+|(?<=id:\\ )\d+", r"\\d+", re.escape(expected.strip())).replace("…", ".*")
            self.assertRegex(printed.strip(), f"^{pattern}$", f"{command}\n{ran.stderr}")
        self.assertEqual(re.findall(r"curl: \((\d+)\)", ran.stderr), ["28"], "only the stream of events is cut off")

    def test_a_bot_has_the_rights_of_its_account(self):
        (one, two, _), bot, alice = self.servers, self.bot("rights"), self.alice("open", "closed")
        for room in ["open", "closed"]:
            alice.say("rumour", room)
        _, page = bot.ask(two, "GET", "rooms/closed/messages")
        _, upload = bot.ask(two, "POST", "rooms/closed/files?name=a", b"plans")
        file = bot.ask(two, "GET", f"rooms/closed/messages/{upload['id']}")[1]["files"][0]["id"]
        kept, events = self.enterContext(closing(bot.connect(two))), bot.follow(one, "closed")
        self.assertEqual(bot.ask(kept, "GET", f"files/{file}"), (200, b"plans"))

        alice.ask("ACCOUNT", content={"kind": "access", "room": "closed", "change": "private"})
        self.assertEqual([name for name, _, _ in events], ["ready", "error"])
        secret = f"rooms/closed/messages/{page['messages'][0]['id']}"
        thread = secret.replace("messages", "threads")
        for method, path in [("GET", "rooms/closed/messages"), ("GET", secret), ("GET", thread), ("DELETE", secret), ("GET", f"files/{file}")]:
            self.assertEqual(bot.refusal(kept, method, path), (404, "NOT_FOUND"), path)
        self.assertEqual(bot.refusal(kept, "PUT", f"{secret}/reactions/tada"), (404, "NOT_FOUND"))
        for method, path in [("POST", "rooms/closed/messages"), ("POST", "rooms/closed/files?name=a"), ("GET", "events?rooms=open,closed")]:
            self.assertEqual(bot.refusal(two, method, path, b"x" * (method == "POST")), (403, "NOT_ALLOWED"), path)
        self.assertEqual(bot.refusal(two, "GET", "rooms/alice+ci/messages"), (404, "NOT_FOUND"))
        self.assertNotIn("closed", [room["name"] for room in bot.ask(two, "GET", "rooms")[1]["rooms"]])
        found = until("the index has it", lambda: bot.ask(two, "GET", "search?q=rumour")[1]["messages"])
        self.assertEqual([message["room"] for message in found], ["open"])

        hers = f"rooms/open/messages/{found[0]['id']}"
        self.assertEqual(bot.refusal(two, "PATCH", hers, b"mine"), (403, "NOT_ALLOWED"))
        self.assertEqual(bot.refusal(two, "DELETE", hers), (403, "NOT_YOURS"))
        alice.ask("MODE", room_id="open", content={"change": {"rule": "invite_only"}})
        self.assertEqual(bot.refusal(one, "POST", "rooms/open/messages", b"x"), (403, "INVITE_NEEDED"))
        alice.ask("ACCOUNT", content={"kind": "access", "room": "closed", "change": {"invite": "rights"}})
        bot.post(kept, "closed", "thanks")

        events = bot.follow(one, "closed")
        self.cluster.operate("user", "revoke", "rights")
        self.assertEqual([data.get("code") for _, data, _ in events], [None, "INVALID_TOKEN"])
        for to in [kept, *self.servers]:
            self.assertEqual(bot.refusal(to, "GET", "rooms/closed/messages"), (401, "INVALID_TOKEN"))
        bot.token = self.cluster.operate("user", "add", "newcomer", "--invite").stdout.strip()
        self.assertEqual(bot.refusal(one, "GET", "rooms"), (401, "INVALID_TOKEN"), "an invitation is no token")

    def test_many_posts_make_no_notices_and_few_sessions(self):
        bot, alice = self.bot("busy"), self.alice("busy")
        before = alice.ask("STATS")["content"]["sessions"]
        texts = [f"text {number}" for number in range(30)]
        with ThreadPoolExecutor(15) as pool:
            list(pool.map(lambda text: bot.post(self.servers[1], "busy", text), texts))
        alice.send(b'{"message_id":"end","type":"HEARTBEAT","content":{"latest":true}}\n')
        told = []
        while b'"end"' not in (line := alice.lines.readline()):
            told += re.findall(rb'"type":"(\w+)","sender_id":"busy"', line)
        self.assertEqual(told, [b"CHAT"] * len(texts))
        self.assertLessEqual(alice.ask("STATS")["content"]["sessions"], before + 8)
        self.assertCountEqual(stored := bot.texts(self.servers[2], "busy"), texts)
        _, last = bot.ask(self.servers[0], "GET", "rooms/busy/messages?limit=20")
        _, first = bot.ask(self.servers[0], "GET", f"rooms/busy/messages?before={last['next']}")
        self.assertEqual(([it["text"] for it in first["messages"] + last["messages"]], first["next"]), (stored, None))

    def test_bodies_are_chunked_awaited_and_limited(self):
        (one, two, _), bot, data = self.servers, self.bot("bodies"), os.urandom(300_000)
        bot.make(one, "bodies")
        kept, key = self.enterContext(closing(bot.connect(one))), {"Idempotency-Key": "log"}
        self.assertEqual(bot.ask(kept, "POST", "rooms/bodies/messages", iter([b"gr\xc3", b"\xbc\xc3\x9f ", b"x" * 100_000]))[0], 201)
        _, first = bot.ask(kept, "POST", "rooms/bodies/files?name=a%20b", iter([data[:7], data[7:]]), key)
        self.assertEqual(bot.ask(two, "POST", "rooms/bodies/files?name=a%20b", data, key), (201, first))
        [file] = bot.ask(kept, "GET", f"rooms/bodies/messages/{first['id']}")[1]["files"]
        self.assertEqual(bot.ask(two, "GET", f"files/{file['id']}"), (200, data))
        for path in ["messages", "files?name=a"]:
            self.assertEqual(bot.refusal(one, "POST", f"rooms/bodies/{path}", iter([b"x" * (2**20 + 1)])), (413, "TOO_LARGE"))
        self.assertEqual(bot.refusal(one, "POST", "rooms/bodies/messages", b"\xff"), (400, "INVALID_FIELD"))

        def expecting(token, length):
            with socket.create_connection((one.ip, one.port), DEADLINE) as plain, plain.makefile("rb") as lines:
                head = f"POST /api/v1/rooms/bodies/messages HTTP/1.1\r\nHost: chat\r\nAuthorization: Bearer {token}\r\n"
                plain.sendall(f"{head}Expect: 100-continue\r\nContent-Length: {length}\r\n\r\n".encode())
                statuses = [int(lines.readline().split()[1])]
                if statuses == [100] and lines.readline():
                    plain.sendall(b"late")
                    statuses.append(int(lines.readline().split()[1]))
                return statuses

        self.assertEqual([expecting(bot.token, 4), expecting(bot.token, 2**21), expecting("rt-" + "0" * 32, 4)], [[100, 201], [413], [401]])
        self.assertEqual(bot.texts(two, "bodies"), ["grüß " + "x" * 100_000, "a b", "late"])

    def test_a_key_is_stored_once_and_events_resume_at_another_server(self):
        bot, reader = self.bot("writer"), self.bot("reader")
        leader = self.cluster.named(self.alice().ask("STATUS")["content"]["leader"])
        one, two = (server for server in self.servers if server is not leader)
        events = reader.follow(leader, "a,b")
        with ThreadPoolExecutor(6) as pool:
            [first] = set(pool.map(lambda server: bot.post(server, "a", "one", "key-1"), self.servers * 2))
        self.assertEqual(bot.refusal(one, "POST", "rooms/a/messages", b"other", {"Idempotency-Key": "key-1"}), (409, "CHANGE_REFUSED"))
        second = bot.post(one, "b", "two")
        seen = list(islice(events, 3))
        self.assertCountEqual([(name, data.get("id")) for name, data, _ in seen], [("ready", None), ("message", first), ("message", second)])

        leader.kill()

        def repeated(server, text, key):
            status, answer = bot.ask(server, "POST", "rooms/a/messages", text, {"Idempotency-Key": key})
            assert status in (201, 503), answer
            return answer.get("id")

        third = until("there is a new leader", lambda: repeated(one, b"three", "key-3"))
        self.assertEqual([repeated(two, b"one", "key-1"), repeated(two, b"three", "key-3")], [first, third])
        bot.ask(two, "PATCH", f"rooms/a/messages/{first}", b"1")
        bot.ask(two, "PUT", f"rooms/b/messages/{second}/reactions/%F0%9F%8E%89")
        bot.ask(two, "DELETE", f"rooms/b/messages/{second}")
        private = bot.post(two, "@reader", "psst")
        missed = {("message", third), ("edit", first), ("delete", second), ("message", private)}

        # Each stream ends after one more event, so most ids are from the middle of a replay.
        while missed:
            events = reader.follow((one, two)[len(seen) % 2], "a,b", seen[-1][2])
            seen.append(list(islice(events, 2))[1])
            events.close()
            if seen[-1][0] != "reaction":
                missed.remove((seen[-1][0], seen[-1][1]["id"]))
        events = reader.follow(one, "a,b", seen[-1][2])
        last = bot.post(two, "b", "last")
        self.assertEqual([(name, data.get("id")) for name, data, _ in islice(events, 2)], [("ready", None), ("message", last)])
        events.close()

        leader.start()
        self.cluster.wait(leader)
        self.assertEqual(bot.post(leader, "a", "one", "key-1"), first)
        self.assertEqual(bot.texts(leader, "a"), ["1", "three"])
