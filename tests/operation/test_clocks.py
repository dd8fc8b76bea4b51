"""What the operator sees and does after a jump of the servers' clocks."""

import contextlib
import json
import subprocess
import tempfile
import time
import unittest
from datetime import datetime
from pathlib import Path

from tests.harness.bots import Bot, connect
from tests.harness.browser import DIRECT
from tests.harness.servers import ROOT, Client, Cluster, until

DAY_MS = 86_400_000
PASSWORD = "a long password"


def clock_flag(error_ms):
    return f"--clock-error-ms={error_ms}"


def restart(cluster, error_ms):
    cluster.close()
    for server in cluster.servers:
        server.flags = [flag for flag in server.flags if not str(flag).startswith("--clock-error-ms")] + [clock_flag(error_ms)]
        server.start()
    cluster.wait()


def texts(cluster, since=0):
    with Client(cluster.servers[0], "ann", PASSWORD) as ann:
        return [message["content"] for message in ann.ask("HISTORY", room_id="lobby", content={"since": since})["content"]["messages"]]


def explanation(cluster):
    return cluster.operate("explain").stdout


class Jumps(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_the_operator_is_told_of_a_jump_and_confirms_the_time(self):
        cluster = self.enterContext(contextlib.closing(Cluster(self.folder, ["127.0.0.1"] * 3, has_key=True))).wait()
        cluster.add_user("ann", PASSWORD)
        cluster.operate("settings", "set", "retain", "90d", "--yes")
        with Client(cluster.servers[0], "ann", PASSWORD) as ann:
            ann.say("first")
            ann.say("second")
        self.assertIn("No jump", cluster.operate("confirm-time").stdout)

        restart(cluster, 365 * DAY_MS)
        self.assertEqual(texts(cluster), ["first", "second"])
        self.assertRegex(explanation(cluster), r"The clock of n\d has jumped 365 days ahead.* keeps old messages: up to 2")
        checked = cluster.run("explain", "--check", "--connect", cluster.servers[0].address, *cluster.key, check=False)
        self.assertRegex(checked.stdout, r"! The clock of n\d is 365 days ahead of that of this computer.*: up to 2")
        self.assertEqual(checked.returncode, 1)
        with DIRECT.open(f"http://{cluster.servers[0].address}/metrics") as answer:
            self.assertRegex(answer.read().decode(), r'roundtable_clock_jump_seconds\{server="n\d"\} 3153\d{4}\n')
        refused = cluster.run("confirm-time", "--connect", cluster.servers[1].address, *cluster.key, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("This deletes old messages now: up to 2.", refused.stderr)
        self.assertEqual(texts(cluster), ["first", "second"])

        self.assertIn("The time is confirmed.", cluster.operate("confirm-time", "--yes").stdout)
        until("retention has deleted both", lambda: "deleted 2 old messages by retention" in cluster.operate("audit").stdout)
        self.assertEqual(texts(cluster), [])
        until("no server reports the jump", lambda: "jumped" not in explanation(cluster))

    def test_no_choice_by_time_trusts_a_timestamp_that_the_log_marks_as_wrong(self):
        place = self.folder / "place"
        place.mkdir()
        cluster = self.enterContext(contextlib.closing(Cluster(self.folder, ["127.0.0.1"], "--backup-to", place))).wait()
        bot, [server], began = Bot(cluster, "bot"), cluster.servers, time.time()
        for text, error_ms in (("first", 30 * DAY_MS), ("ahead", 0), ("second", -365 * DAY_MS), ("behind", 0)):
            bot.post(server, "lobby", text)
            cluster.operate("backups", "now")
            restart(cluster, error_ms)
        last = bot.post(server, "lobby", "third")
        moment = bot.ask(server, "GET", f"rooms/lobby/messages/{last}")[1]["time"]
        passed = datetime.fromisoformat(moment).timestamp() + 0.002
        until("the moment has passed", lambda: time.time() > passed)
        bot.post(server, "lobby", "the accident")
        cluster.operate("backups", "now")
        self.assertIn("messages: 5\n", cluster.run("backups", "try", place, "--until", moment).stdout)

        with contextlib.closing(connect(server)) as connection:
            query = f"channel=%23lobby&oldest={began:.3f}&latest={passed - 0.001:.3f}"
            connection.request("GET", f"/api/conversations.history?{query}", headers={"Authorization": f"Bearer {bot.token}"})
            found = [message["text"] for message in json.load(connection.getresponse())["messages"]]
        self.assertEqual(found, ["third", "second", "first"])

    def test_snapshot_version_11_keeps_a_jump_and_the_wrong_timestamps(self):
        """The sample has a message of its day, one under the year before, and a token for 30 days. Its clock is a year ahead."""
        subprocess.run(["tar", "-xzf", ROOT / "tests/releases/data/snapshot-11-raft.tar.gz", "-C", self.folder], check=True)
        (self.folder / "data").rename(self.folder / "n1")
        expected = json.loads((self.folder / "expected.json").read_bytes())
        error_ms = expected["made_ms"] - int(time.time() * 1000)
        cluster = self.enterContext(contextlib.closing(Cluster(self.folder, ["127.0.0.1"], clock_flag(error_ms + 365 * DAY_MS)))).wait()
        self.assertEqual(texts(cluster), ["right", "misdated"])
        self.assertIn("has jumped 730 days ahead", explanation(cluster))
        restart(cluster, error_ms)
        self.assertEqual(texts(cluster, expected["made_ms"] - DAY_MS), ["right", "misdated"])
        with Client(cluster.servers[0], "bob", expected["token"]) as bob:
            bob.say("my token has only seemed to expire")
