"""Large and refused bodies, and connections that are used again."""

import contextlib
import json
import os
import re
import resource
import shutil
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from unittest import mock

from tests.harness.bots import Bot, connect
from tests.harness.hooks import Hooked
from tests.harness.servers import DEADLINE, ENV, until

MIB = 1 << 20
DENSE = {"text": "x", "blocks": [{"a": 0}] * 130_000}


class Bodies(unittest.TestCase):
    def start(self, *flags, has_key=False):
        self.team = Hooked(self, *flags, hosts=["127.0.0.1"], has_key=has_key)
        [self.server] = self.team.servers.servers
        self.bot = Bot(self.team.servers, "ci", self.team.authority if has_key else None)
        self.bot.make(self.server, "ci", "ops")

    def share(self, data):
        """The path of a new file."""
        self.bot.ask(self.server, "POST", "rooms/ci/files?name=a.bin", data)
        return f"files/{self.bot.ask(self.server, 'GET', 'rooms/ci/messages')[1]['messages'][-1]['files'][0]['id']}"

    def test_a_client_that_sends_everything_before_it_reads_gets_its_refusal(self):
        self.start("--file-bytes-max", "1MiB", has_key=True)
        upload, body = "/api/v1/rooms/ci/files?name=a.bin", bytes(16 * MIB)
        table = [
            ("POST", upload, "wrong", body, 401),
            ("POST", upload, self.bot.token, body, 413),
            ("POST", upload, self.bot.token, iter([body]), 413),
            ("POST", self.team.add("alerts", "ops"), "", body, 413),
            ("PUT", "/files/expired", "", body, 404),
            ("POST", "/", "", body, 405),
        ]
        for method, path, token, sent, status in table:
            with self.subTest(path), contextlib.closing(self.bot.connect(self.server)) as connection:
                connection.request(method, path, sent, {"Authorization": f"Bearer {token}"})
                self.assertEqual(self.enterContext(connection.getresponse()).status, status)

    def test_a_download_says_whether_its_connection_stays_open(self):
        self.start("--trusted-proxy", "127.0.0.1")
        path, connection = self.share(b"notes"), self.enterContext(contextlib.closing(connect(self.server)))
        for headers, expected in (({}, "keep-alive"), ({"X-Forwarded-For": "127.0.0.2"}, "close")):
            answer = self.bot.begin(connection, "GET", path, None, headers)
            self.assertEqual((answer.read(), answer.headers["Connection"]), (b"notes", expected))

    @unittest.skipUnless(shutil.which("ss"), "needs ss")
    def test_the_page_leaves_the_send_buffer_as_it_is_for_a_later_download(self):
        self.start()
        connection, sizes = self.enterContext(contextlib.closing(connect(self.server))), []
        for path in ("/api/v1/openapi.json", "/"):
            connection.request("GET", path)
            connection.getresponse().read()
            which = f"sport = :{self.server.port} and dport = :{connection.sock.getsockname()[1]}"
            sizes.append(int(re.search(r"tb(\d+)", subprocess.check_output(["ss", "-tmn", which], text=True))[1]))
        self.assertGreaterEqual(sizes[1], sizes[0])

    def test_an_upload_that_the_disk_has_no_room_for_gets_507(self):
        self.start("--file-bytes-max", str(1 << 52))
        with contextlib.closing(connect(self.server)) as connection:
            refusal = self.bot.refusal(connection, "POST", "rooms/ci/files?name=a.bin", None, {"Content-Length": str(1 << 52)})
        self.assertEqual(refusal, (507, "STORAGE_FULL"))

    def test_the_page_of_the_certificate_authority_names_programs_that_ignore_its_limit(self):
        self.start(has_key=True)
        with contextlib.closing(connect(self.server)) as connection:
            connection.request("GET", "/certificate")
            self.assertRegex(connection.getresponse().read().decode(), "ignore this limit.*Java.*Android")

    def check_memory(self, webhooks, table):
        """Posts each payload 64 times at once, padded to the largest size, to a server with the settings of deploy/k8s.yaml."""
        if sys.platform != "linux":
            self.skipTest("needs prlimit")
        self.enterContext(mock.patch.dict(ENV, MALLOC_ARENA_MAX="2"))
        self.start()
        paths = [self.team.add(f"alerts{number}", "ops") for number in range(webhooks)]
        resource.prlimit(self.server.process.pid, resource.RLIMIT_DATA, (512 * MIB, 512 * MIB))
        for payload, expected in table:
            body = json.dumps(payload, separators=",:").ljust(MIB)
            with ThreadPoolExecutor(64) as pool:
                # The last request waits for all the others.
                answers = pool.map(partial(self.team.post, timeout=10 * DEADLINE), paths * 64, [body] * 64)
                statuses = {status for status, _ in answers}
            # Some may wait too long for a seat, or exceed their share of the server's time.
            self.assertEqual(statuses - {429, 503}, {expected})
        until("the server goes on", lambda: self.team.post(paths[0], '{"text":"still here"}') == (200, "ok"))

    def test_64_webhook_bodies_of_the_largest_size_fit_into_512_mib(self):
        self.check_memory(1, [(DENSE, 400)])
        body = json.dumps(DENSE, separators=",:")
        refusal = self.bot.refusal(self.server, "POST", "rooms/ci/messages", body, {"Content-Type": "application/json"})
        self.assertEqual(refusal, (400, "INVALID_JSON"))

    @unittest.skipUnless(os.environ.get("LONG"), "make webhook-memory-test")
    def test_the_costliest_bodies_fit_into_512_mib(self):
        # Nested objects take the most memory for each value, and short bold lines grow the most as Markdown.
        nested = json.loads('{"a":' * 99 + "0" + "}" * 99)
        table = [
            ({"text": "x", "blocks": [nested] * 199}, 200),
            ({"text": "x" * (MIB - 200)}, 200),
            ({"attachments": [{"title": "a\n" * 349_000}]}, 413),
        ]
        self.enterContext(mock.patch("tests.harness.hooks.DEADLINE", 600))
        for webhooks in (1, 8):
            with self.subTest(webhooks=webhooks):
                self.check_memory(webhooks, table)
