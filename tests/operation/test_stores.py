"""Requests to real stores, through a proxy that disturbs them. MINIO=1 adds MinIO, whose program must then be on the PATH."""

import contextlib
import os
import random
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, Seaweed
from tests.harness.servers import ENV, until
from tests.harness.stores import Minio, Relay

MIB = 1 << 20


class AnyStore:
    @classmethod
    def start(cls, kind):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.store = cls.enterClassContext(contextlib.closing(kind(folder))).wait()

    def setUp(self):
        self.relay = self.closing(Relay(self.folder(), int(self.store.settings["s3_endpoint"].rpartition(":")[2])))
        (self.only,) = self.machines(1)

    def init(self, *flags, code=0, **changes):
        of_store = [f"--{name.replace('_', '-')}={value}" for name, value in (self.store.settings | changes).items()]
        done = self.only.set_up("init", f"--files-at=s3://chat/{os.urandom(4).hex()}", "--file-cache=0", *of_store, *flags, code=code)
        if not code:
            self.bot = Bot(self.only, "bot")
            self.bot.post(self.only, "lobby", "first")
        return done.stderr

    def assert_comes_back(self, size):
        content = random.Random(size).randbytes(size)
        _, file = self.upload(self.bot, self.only, content)
        until("it is evicted", lambda: self.only.cached_bytes() == 0)
        status, body = self.bot.ask(self.only, "GET", f"files/{file}")
        self.assertTrue(body == content, (size, status, str(body)[:200]))

    def test_a_file_in_parts_survives_cuts_and_stalls_in_both_directions(self):
        # A stall lasts for the whole timeout. On a busy machine, the store itself may take seconds to answer.
        self.init(*self.relay.flags, "--http-timeout-ms=5000")
        faults, passed = {True: ["cut", "stall"], False: ["cut", "stall"]}, {True: 0, False: 0}

        def meddle(piece, is_upward):
            passed[is_upward] += len(piece)
            if faults[is_upward] and passed[is_upward] > 4 * MIB:
                passed[is_upward] = 0
                return faults[is_upward].pop()
            return piece

        self.relay.meddle = meddle
        self.assert_comes_back(11 * MIB)
        self.assertEqual(faults, {True: [], False: []})
        self.assertLess(passed[False], 5 * MIB, "only the rest is fetched again")
        for size in (5 * MIB, 10 * MIB):
            self.assert_comes_back(size)


class WithSeaweed(AnyStore, MachineCase):
    @classmethod
    def setUpClass(cls):
        cls.start(Seaweed)

    def test_a_changed_byte_and_a_lost_last_answer_do_no_harm(self):
        self.init(*self.relay.flags)
        faults = ["answer", "byte"]

        def meddle(piece, is_upward):
            if "byte" in faults and is_upward and len(piece) > 4096:
                faults.remove("byte")
                return piece[:-1] + bytes([piece[-1] ^ 1])
            if "answer" in faults and b"<CompleteMultipartUploadResult" in piece:
                faults.remove("answer")
                return "cut"
            return piece

        self.relay.meddle = meddle
        self.assert_comes_back(MIB)
        self.assert_comes_back(6 * MIB)
        self.assertEqual(faults, [])

    def test_only_the_named_proxy_is_used_and_not_for_its_exceptions(self):
        self.assertRegex(self.init(self.relay.flags[0], code=1), "--http-proxy.*407")
        self.assertNotIn("hidden", self.init("--http-proxy=http://me:hidden@127.0.0.1:1", code=2))
        self.enterContext(mock.patch.dict(ENV, ALL_PROXY=f"http://127.0.0.1:{self.relay.server_port}", NO_PROXY=""))
        self.init(*self.relay.flags, "--http-proxy-except=localhost,127.0.0.1")
        self.assert_comes_back(10)
        self.only.restart(http_proxy=None)
        self.assert_comes_back(20)
        self.assertEqual(self.relay.asked, [])

    def test_a_request_has_the_virtual_host_and_the_session_token(self):
        self.assertIn("needs a domain", self.init(s3_addressing="host", code=2))
        file, sent = self.folder() / "session", []
        file.write_text("key\nsecret\na+token=\n")
        self.relay.meddle = lambda piece, _: sent.append(piece) or piece
        self.init(*self.relay.flags, s3_endpoint=f"http://localhost:{self.relay.port}", s3_addressing="host", s3_credentials=file, code=1)
        self.assertEqual(self.relay.asked[0], "chat.localhost")
        self.assertRegex(sent[0], rb"^[A-Z]+ /(?!chat).*X-Amz-Security-Token=a%2Btoken%3D&")

    def test_new_credentials_count_without_a_restart(self):
        self.init()
        file = self.only.folder / "s3-credentials"
        right = file.read_text()
        file.write_text("chat\nwrong\n")
        self.assertIn("--s3-credentials", self.bot.ask(self.only, "POST", "rooms/lobby/files?name=a", b"a")[1]["reason"])
        until("it is reported", lambda: self.only.metric("bucket_usable") == 0)
        file.write_text(right)
        until("it works again", lambda: self.only.metric("bucket_usable"))
        file.write_text("")
        self.assert_comes_back(10)


@unittest.skipUnless(os.environ.get("MINIO"), "make minio-test")
class WithMinio(AnyStore, MachineCase):
    @classmethod
    def setUpClass(cls):
        cls.start(Minio)
        cls.enterClassContext(mock.patch.dict(ENV, cls.store.environment))

    def test_a_wrong_region_names_its_flag(self):
        self.assertIn(f"--s3-region {Minio.REGION}", self.init(s3_region="us-east-1", code=1))

    def test_a_session_token_works_at_a_virtual_host(self):
        file, lines = self.folder() / "session", self.store.session()
        file.write_text("\n".join(lines[:2]))
        self.assertIn("--s3-credentials", self.init(s3_credentials=file, code=1))
        file.write_text("\n".join(lines))
        self.init(*self.relay.flags, s3_endpoint=f"https://localhost:{self.store.port}", s3_addressing="host", s3_credentials=file)
        for size in (10, 6 * MIB):
            self.assert_comes_back(size)
        self.assertEqual(set(self.relay.asked), {"chat.localhost"})
