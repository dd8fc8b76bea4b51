"""Where two releases disagree about a request, the age of its token decides."""

import contextlib
import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.bots import Bot, connect, events_of
from tests.harness.servers import ROOT, Client, Cluster, until

CONVERSATIONS, ROOMS = ["order"], ["talk", "order"]


class TokenAges(unittest.TestCase):
    def open(self, sample):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-xzf", ROOT / f"tests/releases/data/{sample}.tar.gz", "-C", folder], check=True)
        (folder / "data").rename(folder / "n1")
        self.expected = json.loads((folder / "expected.json").read_bytes())
        self.cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"]))).wait()
        self.server = self.cluster.servers[0]
        self.tokens = {account["name"]: account["tokens"][0] for account in self.expected["accounts"] if account.get("tokens")}
        self.carol = self.enterContext(Client(self.server, "carol", self.tokens["carol"], ["plans-early"]))
        self.carol.ask("INVITE", room_id="plans-early", content={"user": "ci"})

    def heard(self, token, query=""):
        """What a stream of the bot ci has of one message in its room and one in its conversation."""
        with contextlib.closing(connect(self.server)) as connection:
            connection.request("GET", f"/api/v1/events{query}", headers={"Authorization": f"Bearer {token}"})
            events, texts = events_of(connection.getresponse()), []
            self.carol.say("talk", "plans-early")
            self.carol.say("order", "carol+ci")
            while "order" not in texts:
                name, data, _ = next(events)
                if name == "message":
                    texts.append(data["text"])
            return texts

    def new_token(self):
        return self.cluster.operate("user", "token", "ci").stdout.strip()

    def test_a_token_of_0_5_hears_only_conversations_and_a_parameter_asks_for_either(self):
        self.open("dcf98994-raft")
        old = self.tokens["ci"]
        self.assertEqual(self.heard(old), CONVERSATIONS)
        new = self.new_token()
        self.assertEqual([self.heard(old), self.heard(new)], [CONVERSATIONS, ROOMS])
        self.assertEqual([self.heard(old, "?memberships=true"), self.heard(new, "?memberships=false")], [ROOMS, CONVERSATIONS])
        bot = Bot(self.cluster, "careless")
        for query in ("memberships=maybe", "memberships=true&rooms=lobby"):
            self.assertEqual(bot.refusal(self.server, "GET", f"events?{query}"), (400, "INVALID_FIELD"))

    def found(self, token, query=""):
        """The hits for a word that one message has exactly, and one in another form."""
        with contextlib.closing(connect(self.server)) as connection:
            connection.request("GET", f"/api/v1/search?q=quokkas{query}", headers={"Authorization": f"Bearer {token}"})
            return [message["text"] for message in json.load(connection.getresponse())["messages"]]

    def test_a_token_that_may_be_older_than_0_8_gets_only_exact_hits(self):
        exact, both = ["quokkas"], ["quokkas", "quokka"]
        for sample, uses_rules_of_0_8, of_old in (("2de7ab6d-raft", False, exact), ("2de7ab6d-raft", True, exact), ("6d22a646-raft", False, both)):
            with self.subTest(sample=sample, uses_rules_of_0_8=uses_rules_of_0_8):
                self.open(sample)
                old = self.tokens["ci"]
                for text in both:
                    self.carol.say(text, "plans-early")
                if uses_rules_of_0_8:
                    self.carol.ask("PROFILE", content={"language": "de"})
                until("both are indexed", lambda old=old: self.found(old, "&similar=true") == both)
                self.assertEqual(self.found(old), of_old)
                self.cluster.operate("upgrade", "finish", "--yes")
                new = self.new_token()
                self.assertEqual([self.found(old), self.found(new), self.found(new, "&similar=false")], [of_old, both, exact])

    def explained(self):
        return " ".join(self.cluster.operate("explain", "--check").stdout.split())

    def test_explain_names_old_tokens_until_their_meaning_is_settled(self):
        self.open("dcf98994-raft")
        self.assertNotIn("shared file", self.cluster.operate("explain").stdout)
        old = self.tokens["ci"]
        [named] = re.findall(r"\bci \([^)]*\)", self.explained())
        new = self.new_token()
        self.assertIn(named, self.explained())
        self.cluster.operate("user", "settle", "ci", "--as", "0.5")
        self.assertNotIn(named, self.explained())
        self.assertIn("carol (token", self.explained())
        self.cluster.operate("user", "settle", "--as", "0.6")
        self.assertNotIn("cannot be told", self.explained())
        self.assertEqual([self.heard(old), self.heard(new)], [CONVERSATIONS, ROOMS])
        self.cluster.operate("user", "settle", "ci", "--as", "0.6")
        self.assertEqual([self.heard(old), self.heard(new)], [ROOMS, ROOMS])
        self.assertIn("gave the old tokens of ci the meaning of 0.6", self.cluster.operate("audit").stdout)
        self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", self.enterContext(Client(self.server, "ci", new, [])).ask, "LOGIN", content={"kind": "settle", "meaning": "0.5"})

    def test_a_chat_with_the_rules_of_0_6_keeps_their_meaning(self):
        self.open("23a963bd-raft")
        self.assertNotIn("cannot be told", self.cluster.operate("explain").stdout)
        self.assertEqual([self.heard(self.tokens["ci"]), self.heard(self.new_token())], [ROOMS, ROOMS])

    def test_snapshot_version_10_keeps_the_ages_of_tokens_and_webhooks(self):
        self.open("snapshot-10-raft")
        old, new = self.tokens["ci"], self.expected["new_token"]
        self.assertEqual([self.heard(old), self.heard(new)], [CONVERSATIONS, ROOMS])
        for path in self.expected["old_webhook"], self.expected["new_webhook"]:
            with contextlib.closing(connect(self.server)) as connection:
                connection.request("POST", path, '{"text": "@carol", "link_names": 0}')
                self.assertEqual(connection.getresponse().status, 200)
        self.assertEqual(self.carol.heard()[-2:], ["@carol", "\\@carol"])

    def test_explain_names_a_stored_setting_that_is_ignored(self):
        self.open("snapshot-10-raft")
        check = ("explain", "--check", "--connect", self.server.address)
        said = self.cluster.run(*check, check=False)
        self.assertEqual(said.returncode, 1)
        self.assertIn("stored chat-url is not valid", " ".join(said.stdout.split()))
        self.assertNotIn("hunter2", said.stdout)
        self.cluster.operate("settings", "unset", "chat-url")
        self.assertNotIn("chat-url", self.cluster.run(*check, check=False).stdout)
