"""A mention as people and programs get it: without its marks, and under the name that readers see."""

import json
import socket
import subprocess
import tempfile
import unittest
import zipfile
from contextlib import closing
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import DEADLINE, ENV, PROGRAM, Client, Cluster, until

# The first mark decides between max and Max Power, so the servers store all of them.
MARKED = "@max\u2005power is off, @crew\u200a, see `@max\u2005log`"
PLAIN = "@max power is off, @crew, see `@max log`"


class Mentions(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(closing(Cluster(self.folder, ["127.0.0.1"]))).wait()
        [self.server] = self.cluster.servers
        self.ann, self.max, _ = (Bot(self.cluster, name) for name in ("ann", "max", "u-4711"))
        self.cluster.operate("user", "role", "ann", "admin")
        self.admin = self.enterContext(Client(self.server, "ann", self.ann.token))
        self.call("u-4711", "Max Power")
        self.add_group("crew")

    def call(self, user, name):
        self.admin.ask("PERSON", content={"user": user, "display_name": name})

    def add_group(self, name):
        self.admin.ask("TEAM", content={"kind": "group", "name": name, "members": ["ann"]})

    def get(self, path):
        return self.ann.ask(self.server, "GET", path)[1]

    def test_only_json_that_programs_may_send_back_has_marks(self):
        events = self.enterContext(closing(self.max.follow(self.server, "lobby")))
        self.assertEqual(next(events)[0], "ready")
        with socket.create_connection((self.server.ip, self.server.port), DEADLINE) as irc, irc.makefile(encoding="utf-8") as lines:
            irc.sendall(b"NICK guest\r\nUSER guest 0 * :guest\r\nJOIN #lobby\r\n")
            next(line for line in lines if " 366 " in line)
            self.admin.say(MARKED)
            self.assertIn(PLAIN, next(line for line in lines if "PRIVMSG" in line))
        self.assertEqual(self.admin.heard(), [MARKED])
        self.assertEqual(next(data["text"] for name, data, _ in events if name == "message"), MARKED)
        self.assertEqual(self.ann.texts(self.server, "lobby"), [MARKED])
        self.ann.ask(self.server, "PUT", "me/timers/one?at=2090-03-29T09:00:00Z&room=lobby", MARKED.encode())
        self.assertEqual(self.get("me/timers")["timers"][0]["text"], MARKED)
        with closing(self.ann.connect(self.server)) as slack:
            slack.request("GET", "/api/conversations.history?channel=lobby", headers={"Authorization": f"Bearer {self.ann.token}"})
            self.assertRegex(json.load(slack.getresponse())["messages"][0]["text"], r"^<@\w+> power is off, <!subteam\^\w+\|@crew>, see `@max log`$")
        for form, expected in (("text", PLAIN), ("json", MARKED)):
            command = [PROGRAM, "client", "--connect", self.server.address, "--name", form, "--room", "lobby", "--history", "1", "--format", form]
            printed = subprocess.run(command, input="", env=ENV, check=True, capture_output=True, text=True).stdout
            self.assertIn(expected, printed if form == "text" else json.dumps(json.loads(printed), ensure_ascii=False))
        self.cluster.run("export", self.folder / "n1", "--room", "lobby", "--html", "--to", self.folder / "out.zip")
        with zipfile.ZipFile(self.folder / "out.zip") as archive:
            pages = "".join(archive.read(name).decode() for name in archive.namelist() if name.endswith(".html"))
        self.assertIn(" power is off, @crew, see <code>@max log", pages)

    def test_a_program_means_the_user_name(self):
        for text, stored, meant in (("@max power failed", "@max\u200a power failed", "max"), ("@Max Power, look", "@u-4711, look", "u-4711")):
            message = self.get(f"rooms/lobby/messages/{self.ann.post(self.server, 'lobby', text)}")
            self.assertEqual((message["text"], message["mentions"]), (stored, [meant]))

    def test_an_edit_of_the_fetched_text_mentions_the_same_people(self):
        path = f"rooms/lobby/messages/{self.ann.post(self.server, 'lobby', MARKED)}"
        self.ann.ask(self.server, "PATCH", path, (self.get(path)["text"] + " (solved)").encode())
        self.assertEqual([self.get(path)[field] for field in ("text", "mentions")], [MARKED + " (solved)", ["max", "crew"]])

    def test_a_person_finds_a_mention_by_its_present_display_name(self):
        def search(query, typed=True):
            return self.admin.ask("SEARCH", content={"query": query, "typed": typed})["content"]

        def found(query, typed=True):
            return [texts.index(message["content"]) for message in reversed(search(query, typed)["messages"])]

        self.call("max", "Chloé Martin")
        texts = ["🎉 @max please sign", "Martin signs", "`@max` is max", "@u-4711 is somebody else", "@u-4711 @max\u2005power"]
        for text in texts:
            self.admin.say(text.replace("@u-4711 is", "@Max Power is"))
        until("the index has all", lambda: found("4711") == [3, 4])
        cases = {"chloe sign": [0], "Mart": [0, 1, 4], '"Chloé Martin please"': [0], '"Power Chloé"': [4], '"Martin Chloé"': [], '"Mart"': []}
        self.assertEqual({query: found(query) for query in cases}, cases)
        self.assertEqual(search("chloe sign")["marks"], [[[3, 6], [14, 18]]])
        self.assertEqual(found("Martin", typed=False), [1])
        self.call("max", "李雷")
        self.assertEqual([found("李雷"), found("Chloé")], [[0, 4], []])

    def test_a_command_that_takes_the_name_of_a_group_says_so(self):
        export = self.folder / "slack.zip"
        with zipfile.ZipFile(export, "w") as archive:
            archive.writestr("users.json", '[{"id": "U1", "name": "sales"}]')
            archive.writestr("channels.json", "[]")
        for group, *command in [
            ("alerts", "user", "add", "alerts", "--webhook", "lobby"),
            ("desk", "user", "add", "desk", "--bot"),
            ("on-call", "user", "add", "On Call", "--invite"),
            ("sales", "import", "slack", export, "--dry-run"),
            ("sales", "import", "slack", export),
        ]:
            self.add_group(group)
            done = self.cluster.operate(*command)
            self.assertIn(f"a group is called {group}", done.stdout + done.stderr)
        for _ in range(2):
            self.assertNotIn("group", self.cluster.operate("user", "add", "hook", "--webhook", "lobby", "--display-name", "Hook").stderr)
