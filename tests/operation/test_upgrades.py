"""What an operator sees of an upgrade, with stored data. `make upgrade-test` runs the programs of earlier releases."""

import json
import socketserver
import subprocess
import threading
import time

from tests.harness.bots import Bot
from tests.harness.browser import Case
from tests.harness.doors import join
from tests.harness.machines import run
from tests.harness.servers import ROOT, Client, Cluster, until

FINISHED = "finished the upgrade to 0.9: the servers cannot go back to an earlier version"
DAY_MS = 86_400_000
POLL = "\x01TAGS +roundtable/poll\x01📊 Where?\n1️⃣ Hall\n2️⃣ Garden"


def attempt(chat, *words):
    """An operator's command that may fail."""
    return chat.run(*words, "--connect", chat.servers[0].address, check=False)


def operation_of(chat):
    return json.loads(attempt(chat, "status", "--format", "json").stdout or "{}").get("operation", {})


def finishes_in_audit(chat):
    return [json.loads(line)["act"] for line in chat.operate("audit", "--format", "json").stdout.splitlines()].count(FINISHED)


class LaterServer(socketserver.StreamRequestHandler):
    """Answers STATUS and AUDIT as a server of version 99."""

    def handle(self):
        request = json.loads(self.rfile.read(int.from_bytes(self.rfile.read(4))))
        status = {"node": "n1", "state": "LEADER", "leader": "n1", "term": 1, "design": "raft", "cluster": "c", "servers": [], "ring": [], "rooms": []}
        content = status | {"operation": {"oldest_version": "99.0.0"}} if request["type"] == "STATUS" else {"records": []}
        self.wfile.write(json.dumps({"type": request["type"], "content": content}).encode() + b"\n")


class Upgrades(Case):
    def unpack(self, sample):
        """A folder with the sample's data as that of the server n1, and what the sample expects."""
        folder = self.folder()
        subprocess.run(["tar", "--no-same-owner", "-xzf", ROOT / f"tests/releases/data/{sample}.tar.gz", "-C", folder], check=True)
        (folder / "data").rename(folder / "n1")
        return folder, json.loads((folder / "expected.json").read_bytes())

    def test_older_data_gets_the_rules_of_0_9_without_a_trial(self):
        place, (folder, _) = self.folder(), self.unpack("snapshot-9-raft")
        chat = self.closing(Cluster(folder, ["127.0.0.1"], "--backup-to", place)).wait()
        self.assertEqual([operation_of(chat)["data_version"], operation_of(chat)["upgrade"]["version"], finishes_in_audit(chat)], ["0.9", "0.10", 1])
        chat.operate("backups", "now")
        self.assertEqual(run("backups", "list", place).stdout.splitlines()[-1].split()[4], "0.9")

    def test_a_chat_on_trial_serves_nobody_until_the_operator_consents(self):
        folder, expected = self.unpack("b1966bda-raft-trial")
        chat, token = self.closing(Cluster(folder, ["127.0.0.1"])), next(account for account in expected["accounts"] if account["name"] == "ci")["tokens"][0]
        [server] = chat.servers
        until("the log names the remedy", lambda: "roundtable upgrade finish" in (folder / "n1.log").read_text())
        for flags, code, words in [([], 1, "add --yes"), (["--dry-run"], 0, "Nothing was changed"), (["--dry-run", "--yes"], 0, "Nothing was changed")]:
            done = attempt(chat, "upgrade", "finish", *flags)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn("This ends the way back", done.stderr)
            self.assertIn(words, done.stderr)
        self.assertEqual([operation_of(chat)["data_version"], attempt(chat, "status", "--check", "ready").returncode], ["0.8", 1])
        self.assertEqual(join(server, "ci", token), "NOT_READY")

        self.assertIn("The upgrade to 0.9 is finished.", chat.operate("upgrade", "finish", "--yes").stdout)
        chat.wait()
        self.assertEqual([operation_of(chat)["data_version"], operation_of(chat)["upgrade"]["version"], join(server, "ci", token)], ["0.9", "0.10", "in"])
        self.assertIn("The upgrade to 0.10 is finished.", chat.operate("upgrade", "finish", "--yes").stdout)
        self.assertEqual([operation_of(chat)["data_version"], operation_of(chat).get("upgrade")], ["0.10", None])
        self.assertIn("There is no upgrade to finish", chat.operate("upgrade", "finish", "--yes").stdout)
        self.assertEqual(finishes_in_audit(chat), 1)

    def test_snapshot_version_12_has_the_rules_of_0_9(self):
        """The sample keeps messages for 30 days, and those of `legal` for ever. Only its snapshots have the end of its upgrade."""
        folder, expected = self.unpack("snapshot-12-raft")
        error_ms = expected["made_ms"] + 365 * DAY_MS - int(time.time() * 1000)
        chat = self.closing(Cluster(folder, ["127.0.0.1"], f"--clock-error-ms={error_ms}")).wait()

        def texts(room):
            with Client(chat.servers[0], "bob", expected["token"], [room]) as bob:
                return [message["content"] for message in bob.ask("HISTORY", room_id=room, content={"since": 0})["content"]["messages"]]

        self.assertEqual([operation_of(chat)["data_version"], finishes_in_audit(chat)], ["0.9", 1])
        self.assertEqual([texts("legal"), texts("lobby")], [["contract"], ["small talk"]])
        chat.operate("confirm-time", "--yes")
        until("retention has emptied the lobby", lambda: not texts("lobby"))
        self.assertEqual(texts("legal"), ["contract"])

    def test_snapshot_version_13_has_the_rules_of_0_10(self):
        """In the sample, ann has used `@channel`, replied twice to bob, closed a poll, and deleted the room `plans`."""
        folder, expected = self.unpack("snapshot-13-raft")
        chat = self.closing(Cluster(folder, ["127.0.0.1"])).wait()
        self.assertEqual([operation_of(chat)["data_version"], operation_of(chat).get("upgrade")], ["0.10", None])
        with Client(chat.servers[0], "bob", expected["token"]) as bob:
            [lobby] = bob.ask("ROOMS", room_id="lobby")["content"]["rooms"]
            self.assertEqual([lobby["mentions"], lobby["threads"][0]["unread"]], [1, 2])
            self.assertRaisesRegex(AssertionError, "poll is closed", bob.ask, "REACT", room_id="lobby", content={"index": expected["poll"], "emoji": ":one:"})
            self.assertRaisesRegex(AssertionError, "deleted_room", bob.ask, "JOIN_ROOM", room_id="plans")

    def test_unread_counts_and_polls_come_through_the_end_of_the_trial(self):
        folder, expected = self.unpack("snapshot-12-raft")
        chat = self.closing(Cluster(folder, ["127.0.0.1"])).wait()
        ann, [server] = Bot(chat, "annika"), chat.servers
        with Client(server, "bob", expected["token"]) as bob, Client(server, ann.name, ann.token) as other:
            bob.ask("FOLLOW", room_id="lobby")
            bob.say(POLL)
            poll = ann.ask(server, "GET", "rooms/lobby/messages")[1]["messages"][-1]["id"]

            def vote(number):
                return ann.ask(server, "PUT", f"rooms/lobby/messages/{poll}/reactions/{number}")[0]

            def counts():
                [lobby] = bob.ask("ROOMS", room_id="lobby")["content"]["rooms"]
                return [lobby["mentions"], lobby["threads"][0]["unread"], ann.ask(server, "GET", f"rooms/lobby/messages/{poll}")[1]["poll"]["votes"]]

            def talk():
                for text in ("@channel lunch", "@bob sign", f"\x01TAGS +draft/reply={poll}\x01the hall"):
                    other.say(text)

            talk()
            self.assertEqual([vote("one"), vote("two") >= 400, counts()], [204, True, [2, 1, [1, 0]]])
            self.assertIn("upgrade finish", attempt(chat, "room", "delete", "legal", "--yes").stderr)
            chat.operate("upgrade", "finish", "--yes")
            self.assertEqual(counts(), [2, 1, [1, 0]])
            talk()
            self.assertEqual([vote("two"), counts()], [204, [4, 2, [0, 1]]])

    def test_a_new_chat_has_the_newest_rules_and_nobody_has_upgraded_it(self):
        chat = self.cluster(["127.0.0.1"] * 3)
        bot = Bot(chat, "bot")
        self.assertEqual([operation_of(chat)["data_version"], operation_of(chat).get("upgrade")], ["0.10", None])
        self.assertIn("There is no upgrade to finish", chat.operate("upgrade", "finish").stdout)
        with Client(chat.servers[0], bot.name, bot.token) as member:
            self.assertRaisesRegex(AssertionError, "only an admin", member.ask, "FINISH_UPGRADE")
        self.assertNotIn("upgrade", chat.operate("audit").stdout)

    def test_a_command_warns_once_if_it_is_older_than_the_servers(self):
        server = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), LaterServer))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        for command in ("status", "audit"):
            done = run(command, "--connect", f"127.0.0.1:{server.server_address[1]}")
            self.assertEqual([done.stderr.count("the servers run 99.0.0"), done.stdout.count("warning")], [1, 0])
