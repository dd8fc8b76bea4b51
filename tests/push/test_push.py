"""Real servers push to a mock service on loopback: `make push-test`.

A device gets its notifications in the order of their messages. So when a later one has arrived, an earlier one will not come.
"""

import contextlib
import json
import re
import tempfile
import threading
import time
import unittest
import urllib.request
from pathlib import Path
from unittest import mock

from tests.harness.doors import join
from tests.harness.machines import MachineCase, tokens_in
from tests.harness.servers import ENV, Client, Cluster, until
from tests.harness.stores import Relay
from tests.push.service import Service, write_certificate

PASSWORD = "a long enough phrase"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Restored(MachineCase):
    def test_a_restored_chat_pushes_only_after_its_take_over(self):
        certificate = self.folder() / "push.pem"
        write_certificate(certificate)
        self.enterContext(mock.patch.dict(ENV, SSL_CERT_FILE=str(certificate), ROUNDTABLE_PUSH_TO_LOOPBACK="1"))
        (real, trial, joined), phone = self.machines(3), self.closing(Service(certificate)).device()
        real.set_up("init")
        join(real, "bob", real.operate("user", "add", "bob", "--invite").stdout.strip(), new_password=PASSWORD)
        with Client(real, "bob", PASSWORD) as bob:
            phone.subscribe(bob)
        real.close()
        restored = trial.set_up("init", "--restore", real.data, "--key-file", real.key)
        joined.set_up("join", tokens_in(restored)[0])
        for machine in (trial, joined):
            # `init` and `join` do not pass ROUNDTABLE_PUSH_TO_LOOPBACK on.
            machine.close()
            machine.boot()
        for machine in (trial, joined):
            until("it has restarted", machine.is_ready)
            with Client(machine, "bob", PASSWORD) as bob:
                self.assertRaisesRegex(AssertionError, "push is disabled", bob.ask, "PUSH", content={"kind": "test"})
        trial.operate(*re.search(r"backups take-over \w+", restored.stdout)[0].split(), "--yes")
        with Client(trial, "bob", PASSWORD) as bob:
            bob.ask("PUSH", content={"kind": "test"})
        until("the test has arrived", phone.texts)


class Push(unittest.TestCase):
    def start(self, count, *flags):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        self.certificate = self.folder / "push.pem"
        write_certificate(self.certificate)
        self.enterContext(mock.patch.dict(ENV, SSL_CERT_FILE=str(self.certificate), ROUNDTABLE_PUSH_TO_LOOPBACK="1"))
        traces = (["--log", "trace", "--trace", self.folder / f"trace{number}.log"] for number in range(count))
        cluster = Cluster(self.folder, ["127.0.0.1"] * count, *flags, flags_of=lambda _: next(traces))
        self.cluster = self.enterContext(contextlib.closing(cluster)).wait()
        for name in ("alice", "bob"):
            self.cluster.add_user(name, PASSWORD)

    def service(self):
        return self.enterContext(contextlib.closing(Service(self.certificate)))

    def living(self):
        return [server for server in self.cluster.servers if server.process.poll() is None]

    def client(self, name):
        return Client(self.living()[0], name, PASSWORD, rooms=("lobby", "tea"))

    def status(self, server):
        return json.loads(self.cluster.run("status", "--format", "json", "--connect", server.address, check=False).stdout)

    def leader(self):
        return until("a server leads", lambda: next((it for it in self.living() if self.status(it).get("leader") == it.name), None))

    def failing(self):
        return self.status(self.leader())["limits"]["failing_pushes"]

    def test_a_mention_survives_the_leader_and_nothing_comes_for_what_was_read_or_deleted(self):
        self.start(3)
        never = threading.Event()
        self.addCleanup(never.set)
        phone = self.service().device((201, {}), never)
        with self.client("bob") as bob:
            phone.subscribe(bob)
        leader = self.leader()
        with self.client("alice") as alice:
            alice.say("nothing for anybody")
            alice.say("@bob 你好")
            leader.kill()
        until("the mention has arrived", phone.texts)
        [push] = phone.pushes()
        self.assertEqual((push.room_id, push.by, push.text, push.headers["Urgency"]), ("lobby", "alice", "@bob 你好", "high"))
        self.assertTrue(86000 < int(push.headers["TTL"]) <= 86400)

        leader.start()
        self.cluster.wait()
        with self.client("alice") as alice, self.client("bob") as bob:
            alice.say("@bob this is read", "tea")
            bob.ask("READ", room_id="tea", content={"until": 2**50})
            deleted = alice.ask("CHAT", room_id="alice+bob", content="this is deleted")["message_id"]
            alice.ask("DELETE", room_id="alice+bob", content={"target": deleted})
            alice.say("@bob again")
        # The leader dies while the service has not answered.
        until("the second one has arrived", lambda: len(phone.received) > 1)
        self.leader().kill()
        until("it is repeated", lambda: len(phone.received) > 2)
        self.assertEqual(phone.texts()[:3], ["@bob 你好", "@bob again", "@bob again"])
        self.assertEqual(len({push.headers["Topic"] for push in phone.pushes()}), 1)

    def test_nothing_is_pushed_in_a_quiet_time_or_afterwards(self):
        self.start(1)
        service = self.service()
        phone, witness = service.device(), service.device()
        # Kathmandu is 345 minutes ahead.
        minute = int(time.time() // 60) + 345
        hours = {"from": (minute - 10) % 1440, "to": (minute + 10) % 1440, "zone": "Asia/Kathmandu"}
        with self.client("bob") as bob, self.client("alice") as alice:
            phone.subscribe(bob)
            witness.subscribe(alice)
            # Only today and tomorrow are quiet, in case midnight passes. 1 January 1970 was a Thursday.
            week = {"days": [[0, 1440 if (day - minute // 1440 - 3) % 7 < 2 else 0] for day in range(7)], "zone": "Asia/Kathmandu"}
            for count, quiet in enumerate(({"quiet_until": 2**50}, {"quiet_until": 0, "quiet_hours": hours}, {"quiet_week": week}), 1):
                bob.ask("PROFILE", content=quiet)
                alice.say("@bob asleep?")
                bob.say("@alice later", "tea")
                until("a later message was pushed", lambda count=count: len(witness.received) == count)
            bob.ask("PROFILE", content={"quiet_hours": {**hours, "zone": "UTC"}})
            alice.say("good morning", "alice+bob")
        self.assertEqual(until("it has arrived", phone.texts), ["good morning"])

    def test_a_test_reaches_the_own_devices_and_displaces_no_message(self):
        self.start(3)
        phone, other = self.service().device(), self.service().device()
        with self.client("bob") as bob, self.client("alice") as alice:
            self.assertRaisesRegex(AssertionError, "turn on Notifications", bob.ask, "PUSH", content={"kind": "test"})
            phone.subscribe(bob)
            other.subscribe(alice)
            alice.say("@bob hello")
            bob.ask("PUSH", content={"kind": "test"})
        until("both have arrived", lambda: set(phone.texts()) == {"Notifications reach this device.", "@bob hello"})
        self.assertEqual(other.texts(), [])

    def test_only_a_known_service_is_reached_through_the_proxy(self):
        relay = self.enterContext(contextlib.closing(Relay(Path(self.enterContext(tempfile.TemporaryDirectory())), None)))
        self.start(1, *relay.flags)
        known, other = self.service(), self.service()
        relay.port, known.url = known.server_port, f"https://localhost:{known.server_port}"
        with self.client("bob") as bob, self.client("alice") as alice:
            devices = [service.device().subscribe(bob) for service in (known, other)]
            alice.say("@bob hello")
        until("both have it", lambda: all(device.texts() for device in devices))
        self.assertEqual(set(relay.asked), {"localhost"})

    def test_a_service_gets_the_contact_and_its_refusals_are_understood(self):
        self.start(1, "--push-contact", "ops@example.org")
        service = self.service()
        throttled, refused = service.device((406, {"Retry-After": "1"})), service.device((403, {}, b'{"reason":"BadJwtToken"}'))
        throttled.contact = "mailto:ops@example.org"
        with self.client("bob") as bob, self.client("alice") as alice:
            for device in (throttled, refused):
                device.subscribe(bob)
            alice.say("hello", "alice+bob")
        until("it is repeated", lambda: throttled.texts() == ["hello"] * 2)
        until("the reason is logged", lambda: '403: {"reason":"BadJwtToken"}' in (self.folder / "n1.log").read_text())

    def check_that_nothing_is_disclosed(self, device):
        journal = b"".join(file.read_bytes() for file in self.folder.glob("n1/log/*.jsonl"))
        secret = re.search(rb'"secret":"([0-9a-f]{64})"', journal)[1].decode()
        self.cluster.close()
        exported = self.cluster.run("export", self.folder / "n1", "bob").stdout
        self.assertIn("push_service", exported)
        for text in [exported, *(file.read_text() for file in self.folder.glob("*.log"))]:
            self.assertFalse(secret in text or device.path in text)

    def test_the_answers_of_services_are_followed_and_a_slow_one_delays_no_other(self):
        self.start(1)
        slow, service, release = self.service(), self.service(), threading.Event()
        self.addCleanup(release.set)
        stuck = [slow.device(release) for _ in range(10)]
        plain, gone, small, target = service.device(), service.device((410, {})), service.device((413, {})), service.device()
        busy = service.device((429, {"Retry-After": "6"}))
        broken = service.device((503, {}), (503, {}))
        moved = service.device((307, {"Location": service.url + target.path}))
        with self.client("bob") as bob, self.client("alice") as alice:
            for device in [*stuck, plain, gone, small, busy, broken, moved]:
                device.subscribe(bob)
            alice.say('\x05"' * 5000, "alice+bob")
        until("the other service has it", plain.texts)
        until("the slow one has its share", lambda: sum(len(it.received) for it in stuck) >= 8)
        self.assertEqual((sum(len(it.received) for it in stuck), plain.pushes()[0].is_private), (8, True))
        release.set()

        until("all are tried again", lambda: (len(busy.received), len(broken.received), len(small.received)) == (2, 3, 2))
        self.assertGreaterEqual(busy.pushes()[1].at - busy.pushes()[0].at, 6)
        self.assertGreaterEqual(broken.pushes()[2].at - broken.pushes()[1].at, 4)
        self.assertEqual(small.texts(), ['\x05"' * 200 + "…", ""])
        until("one is failing, and one is gone", lambda: self.failing() == {"now": 1, "most": 15, "refused": 4})
        server = self.leader()
        self.assertIn("n1 cannot push to 1 of 15 devices.", self.cluster.run("explain", "--connect", server.address, check=False).stdout)
        with DIRECT.open(f"http://{server.address}/metrics") as metrics:
            self.assertIn(b"\nroundtable_failing_pushes 1\n", metrics.read())

        with self.client("alice") as alice:
            alice.say("later", "alice+bob")
        until("all have the next one", lambda: all(it.texts()[-1:] == ["later"] for it in [*stuck, plain, busy, broken, moved]))
        until("none is failing", lambda: self.failing()["now"] == 0)
        self.assertEqual([len(it.received) for it in (plain, gone, moved, target)], [2, 1, 2, 0])
        self.check_that_nothing_is_disclosed(moved)
