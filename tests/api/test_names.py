"""Titles and display names in the HTTP API, the protocol, the search and the commands."""

import contextlib
import json
import socket
import subprocess
import tempfile
import unittest
import zipfile
from pathlib import Path
from urllib.parse import quote

from tests.harness.bots import Bot
from tests.harness.servers import DEADLINE, ENV, PROGRAM, Client, Cluster, until


class Names(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = Cluster(self.folder, ["127.0.0.1"])
        self.addCleanup(self.cluster.close)
        [self.server] = self.cluster.wait().servers
        self.mika, self.other = Bot(self.cluster, "mika"), Bot(self.cluster, "other")

    def ask(self, bot, kind, room_id="", /, **content):
        with Client(self.server, bot.name, bot.token, []) as client:
            return client.ask(kind, room_id=room_id, content=content)

    def make(self, first, title, private=False):
        room = self.ask(self.mika, "ROOM", title=first, private=private)["room_id"]
        self.ask(self.mika, "ROOM", room, title=title)
        return room

    def person(self, name, shown):
        bot = Bot(self.cluster, name)
        self.ask(bot, "PERSON", display_name=shown)
        return bot

    def found(self, query, **flags):
        return [it["content"] for it in self.ask(self.mika, "SEARCH", query=query, **flags)["content"]["messages"]]

    def test_no_way_in_makes_a_twin_or_tells_of_a_private_room(self):
        self.make("money", "Pay roll", private=True)
        self.cluster.operate("user", "role", "other", "moderator")
        for title in ["pay-roll", "PAY%20Roll"]:
            self.assertEqual(self.mika.ask(self.server, "POST", f"rooms/{title}/messages", "May")[1]["room"], "money")
        self.assertRaisesRegex(AssertionError, "title of the room money", self.ask, self.mika, "JOIN_ROOM", "pay-roll")
        for kind, room, content in [
            ("JOIN_ROOM", "pay-roll", {}),
            ("CREATE", "pay-roll", {"members": []}),
            ("ROOM", "", {"title": "pay-roll"}),
            ("ACCOUNT", "", {"kind": "access", "room": "pay-roll", "change": "read_only"}),
        ]:
            with self.assertRaisesRegex(AssertionError, "NOT_ALLOWED|CHANGE_REFUSED") as refusal:
                self.ask(self.other, kind, room, **content)
            self.assertNotIn("money", str(refusal.exception))
        self.assertEqual(self.other.refusal(self.server, "POST", "rooms/pay-roll/messages", "hello"), (404, "NOT_FOUND"))
        self.assertEqual(self.ask(self.other, "RESOLVE", of="room", names=["Pay roll", "money"])["content"]["found"], [{"ids": []}] * 2)
        with socket.create_connection((self.server.ip, self.server.port), DEADLINE) as irc, irc.makefile() as lines:
            irc.sendall(b"NICK guest\r\nUSER guest 0 * :guest\r\nJOIN #pay-roll\r\n")
            self.assertRegex(next(line for line in lines if "#pay-roll" in line), r"^\S+ 4\d\d ")
        self.assertIn("posts into money", self.cluster.operate("user", "add", "alerts", "--webhook", "Pay roll").stderr)
        self.other.make(self.server, "fresh")
        self.assertEqual([it["name"] for it in self.mika.ask(self.server, "GET", "rooms")[1]["rooms"]], ["fresh", "money"])
        self.assertEqual(self.cluster.operate("audit", "Pay roll").stdout, self.cluster.operate("audit", "money").stdout)

    def test_a_slip_in_a_title_makes_no_room_and_only_a_guest_makes_one_by_its_name(self):
        def pipe(room, name="mika"):
            command = [PROGRAM, "client", "--connect", self.server.address, "--name", name, "--room", room]
            login = {"ROUNDTABLE_PASSWORD": self.mika.token} if name == "mika" else {}
            done = subprocess.run(command, input="hello", env=ENV | login, check=False, capture_output=True, text=True)
            return done.returncode, "no room" in done.stderr

        self.make("hr", "Layoffs Q1", private=True)
        self.assertRaisesRegex(AssertionError, "found no room", self.cluster.operate, "user", "add", "hook", "--webhook", "Layofs Q1")
        self.assertEqual([pipe("Layofs Q1"), pipe("Layoffs Q1")], [(1, True), (0, False)])
        self.assertEqual([it["name"] for it in self.mika.ask(self.server, "GET", "rooms")[1]["rooms"]], ["hr"])
        self.assertEqual([pipe("fresh"), pipe("Team Room", "guest"), pipe("Team Room")], [(1, True), (0, True), (0, False)])
        self.assertEqual([pipe("ci.prod", "guest"), pipe("2027", "guest"), pipe("ci.prod")], [(0, True), (0, True), (0, False)])
        self.assertEqual(pipe("lobby"), (0, False))
        self.assertIn("No record names", self.cluster.operate("audit", "Layofs Q1").stderr)

    def test_a_former_title_is_free_and_programs_keep_their_room(self):
        old, new = self.make("Acme", "Büro intern"), self.make("Acme", "Acme")
        self.assertRaisesRegex(AssertionError, "CHANGE_REFUSED", self.ask, self.mika, "ROOM", old, title="")
        self.mika.post(self.server, new, "price 70")
        self.assertEqual(self.mika.refusal(self.server, "POST", "rooms/acme/messages", "price 55"), (400, "INVALID_NAME"))
        for room in ["id:acme", "büro intern"]:
            command = [PROGRAM, "client", "--connect", self.server.address, "--name", "script", "--room", room]
            subprocess.run(command, input=b"price 40", env=ENV, check=True, capture_output=True)
        self.assertEqual(self.mika.texts(self.server, "id:acme"), ["price 40"] * 2)
        until("the index has all", lambda: len(self.found("price")) == 3)
        for query in ["in:acme", 'in:"BÜRO intern" price', "#büro-intern"]:
            self.assertEqual(self.found(query), ["price 40"] * 2, query)
        self.assertEqual(self.found("in:acme", typed=True), ["price 70"])
        export = ["export", self.folder / "n1", "--to", self.folder / "out.zip", "--room"]
        self.assertRegex(self.cluster.run(*export, "Acme", check=False).stderr, 'acme-2.*"Büro intern"')
        self.cluster.run(*export, "Büro intern")
        with zipfile.ZipFile(self.folder / "out.zip") as archive:
            self.assertEqual(json.loads(archive.read("rooms.jsonl"))["id"], old)

    def test_a_mention_is_the_longest_name_that_fits(self):
        shown = {"anna": "Anna Kowalski", "berg": "Anna Berg", "copy": "Anna", "chloe": "Chloé Martin", "kim-a": "Kim Lee", "kim-b": "Kim Lee"}
        people = {name: self.person(name, text) for name, text in shown.items()}

        def inboxes():
            return {name: [it["index"] for it in self.ask(bot, "INBOX")["content"]["items"]] for name, bot in people.items()}

        def reached(text):
            index = self.mika.post(self.server, "plans", text)
            return " ".join(name for name, items in inboxes().items() if index in items)

        table = {"@Anna Berg, hi": "berg", "@anna.berg": "berg", "@Anna hi": "anna", "*@CHLOÉ Martin*": "chloe", "@Kim Lee": "", "\\@Chloé Martin": ""}
        self.assertEqual({text: reached(text) for text in table}, table)
        self.assertRaisesRegex(AssertionError, "kim-a or kim-b", self.cluster.operate, "user", "disable", "Kim Lee")
        self.cluster.operate("user", "disable", people.pop("kim-a").name)
        self.ask(people["berg"], "PERSON", display_name="Anna Lund")
        self.assertEqual([reached(text) for text in ["@Kim Lee", "@Anna Berg", "@Anna Lund"]], ["kim-b", "anna", "berg"])
        before = inboxes()
        self.server.kill()
        self.server.start()
        self.cluster.wait()
        self.assertEqual(inboxes(), before)

    def test_a_listed_mention_is_exact_and_the_answer_names_who_is_missed(self):
        meant, other = self.person("max", "Max"), self.person("mpower", "Max Power")

        def post(room, **body):
            return self.mika.ask(self.server, "POST", f"rooms/{room}/messages", json.dumps(body), {"Content-Type": "application/json"})

        self.mika.make(self.server, "plans")
        index = post("plans", text="@max power supply failed", mentions=["max"])[1]["id"]
        self.assertEqual([[item["index"] for item in self.ask(bot, "INBOX")["content"]["items"]] for bot in (meant, other)], [[index], []])
        for stale in (["max"], ["Max Power", 7], "max"):
            greeting = post("plans", text="hello", mentions=stale)[1]["id"]
            self.assertEqual(self.mika.ask(self.server, "GET", f"rooms/plans/messages/{greeting}")[1]["mentions"], [])
        self.assertEqual(self.mika.ask(self.server, "PUT", f"rooms/plans/messages/{index}/reactions/thinking_face")[0], 204)
        self.assertEqual(self.mika.ask(self.server, "GET", f"rooms/plans/messages/{index}")[1]["reactions"][0]["emoji"], "🤔")
        room = self.make("board", "Board", private=True)
        self.assertEqual(post(room, text="@max, look")[1]["missed"], [{"mention": "max", "why": "not_in_room", "users": ["max"]}])
        with contextlib.closing(self.mika.connect(self.server)) as connection:
            answer = self.mika.begin(connection, "PATCH", f"rooms/plans/messages/{index}", "@mxa look")
            self.assertEqual(answer.getheader("Roundtable-Missed"), "@mxa notifies nobody: nobody has this name")

    def test_a_display_name_leads_to_its_account(self):
        chloe = self.person("chloe", "Chloé Martin")
        self.assertEqual(self.mika.ask(self.server, "POST", f"rooms/{quote('@Chloé Martin')}/messages", "hello")[1]["room"], "chloe+mika")
        chloe.post(self.server, "@mika", "salut")
        until("the index has both", lambda: self.found('in:@"Chloé Martin"') == ["salut", "hello"])
        self.assertEqual(self.found("from:chloé-martin"), ["salut"])
        self.assertIn("salut", self.cluster.run("export", self.folder / "n1", "Chloé Martin").stdout)
        self.cluster.operate("factor", "require", "Chloé Martin")
        self.cluster.operate("user", "role", "Chloé Martin", "moderator")
        self.assertIn("gave chloe the role moderator", self.cluster.operate("audit", "Chloé Martin").stdout)
        self.cluster.operate("user", "role", "other", "restricted")
        for of in ["person", "mention"]:
            self.assertEqual(self.ask(self.other, "RESOLVE", of=of, names=["Chloé Martin"])["content"]["found"], [{"ids": []}])
        self.assertRaisesRegex(AssertionError, "at most 50", self.ask, self.mika, "RESOLVE", of="room", names=["a"] * 51)
