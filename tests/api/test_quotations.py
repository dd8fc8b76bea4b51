"""What each kind of client gets of a quotation, also after an export and an import."""

import json
import os
import pty
import select
import socket
import subprocess
import tempfile
import unittest
import zipfile
from contextlib import closing
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import DEADLINE, ENV, PROGRAM, ROOT, Client, Cluster, until

PASSWORD = "correct horse battery"
WORDS = "the <lawyer> comes"
SUMMARIES = {"ann": f"ann: {WORDS}", "bob": "a message that you cannot read"}
HIDDEN, GONE = ({"quoted": [{"state": state}]} for state in ("hidden", "gone"))
FAR_MS = 4_000_000_000_000


def history(client, room):
    return client.ask("HISTORY", room_id=room, content={"since": 0})["content"]["messages"]


def post(client, room, text):
    client.say(text, room)
    return history(client, room)[-1]["seq"]


def ask(client, room, **content):
    return client.ask("QUOTATION", room_id=room, content=content)["content"]


def excerpts(answer):
    return [quoted.get("excerpt", quoted["state"]) for quoted in answer["quoted"]]


class Quotations(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, folder, *flags):
        folder.mkdir(exist_ok=True)
        self.cluster = self.enterContext(closing(Cluster(folder, ["127.0.0.1"], *flags))).wait()
        self.server = self.cluster.servers[0]

    def log_in(self, name, *rooms):
        return self.enterContext(Client(self.server, name, PASSWORD, ["lobby", *rooms]))

    def team(self, *flags):
        """ann quotes a message of her private room in the lobby, which bob reads."""
        self.start(self.folder, *flags)
        for name in SUMMARIES:
            self.cluster.add_user(name, PASSWORD)
        self.ann, self.bob = self.log_in("ann"), self.log_in("bob")
        self.ann.ask("ROOM", content={"title": "dismissal", "private": True})
        self.ann.ask("JOIN_ROOM", room_id="dismissal")
        self.original = post(self.ann, "dismissal", WORDS)
        self.reference = ask(self.ann, "dismissal", message=self.original)["reference"]
        self.quoting = self.quote("Approved", self.reference)

    def quote(self, text, reference):
        return post(self.ann, "lobby", f"\x01TAGS +roundtable/quote={reference}\x01{text}")

    def set_timer(self, name, at, room, text="later"):
        self.ann.ask("TIMER", room_id=room, content={"kind": "set", "id": name, "what": "message", "at": at, "text": text, "quote": self.reference})

    def test_a_reader_follows_the_original_and_an_outsider_learns_nothing(self):
        self.team()
        self.assertEqual(self.bob.heard(), ["\x01TAGS +roundtable/quote\x01Approved"])
        self.assertEqual([ask(self.bob, "dismissal", message=self.original), ask(self.bob, "", reference=self.reference)], [HIDDEN, HIDDEN])
        for room, has_outsiders in {"lobby": True, "ann+bob": True, "ann+ann": None, "dismissal": None}.items():
            self.assertEqual(ask(self.ann, "", reference=self.reference, readers_of=room).get("has_outsiders"), has_outsiders, room)
        self.assertNotIn("has_outsiders", ask(self.ann, "lobby", message=self.quoting, readers_of="ann+bob"))

        forwarded = self.quote("(forwarded message)", self.reference)
        self.assertEqual(ask(self.ann, "lobby", message=forwarded)["reference"], self.reference)
        found = post(self.ann, "lobby", "I have forwarded it")
        results = until("it is indexed", lambda: self.ann.ask("SEARCH", content={"query": "forwarded"})["content"].get("messages"))
        self.assertEqual([said["seq"] for said in results], [found])
        self.ann.ask("EDIT", room_id="dismissal", content={"index": self.original, "text": "postponed"})
        self.ann.ask("EDIT", room_id="lobby", content={"index": self.quoting, "text": "Fine"})
        self.assertEqual(excerpts(ask(self.ann, "lobby", message=self.quoting)), ["Fine", "postponed"])
        self.assertEqual(excerpts(ask(self.bob, "lobby", message=self.quoting)), ["Fine", "hidden"])

        self.assertEqual(ask(self.ann, "", reference=self.reference.rsplit("/", 1)[0] + "/0"), GONE)
        self.assertRaisesRegex(AssertionError, "no valid reference", self.quote, "oops", "dismissal/12")
        self.ann.ask("DELETE", room_id="dismissal", content={"target": history(self.ann, "dismissal")[-1]["message_id"]})
        self.assertEqual([ask(client, "lobby", quoted_by=self.quoting) for client in (self.ann, self.bob)], [GONE, HIDDEN])

    def test_a_later_message_keeps_its_quotation_also_if_it_is_refused(self):
        self.team()
        self.set_timer("sent", FAR_MS, "lobby")
        self.set_timer("refused", FAR_MS, "dismissal")
        self.ann.ask("ROOM", room_id="dismissal", content={"archived": True})
        for name in ("sent", "refused"):
            self.ann.ask("TIMER", content={"kind": "change", "id": name, "at": FAR_MS // 4})
        until("both have fired", lambda: sum(text.endswith("later") for text in self.ann.heard()) == 2)
        self.assertEqual(self.bob.heard()[-1], "\x01TAGS +roundtable/quote\x01later")
        for room in ("lobby", "ann+ann"):
            self.assertEqual(excerpts(ask(self.ann, room, quoted_by=history(self.ann, room)[-1]["seq"])), [WORDS])

    def test_the_api_irc_and_the_terminal_show_what_each_reader_may_see(self):
        self.team()
        bot = Bot(self.cluster, "ci")
        for summary in SUMMARIES["bob"], SUMMARIES["ann"]:
            [fetched] = bot.ask(self.server, "GET", "rooms/lobby/messages")[1]["messages"]
            self.assertEqual((fetched["text"], fetched["quotation"]), ("Approved", summary))
            self.ann.ask("INVITE", room_id="dismissal", content={"user": "ci"})
        for name, summary in SUMMARIES.items():
            self.await_in_terminal(name, f"#1 quotes {summary}")
            self.assertEqual(self.quoted_in_irc(name), [summary, summary])

    def test_the_terminal_shows_a_quotation_below_its_message(self):
        self.team()
        post(self.ann, "lobby", "Approved, as I said")
        until("it is indexed", lambda: len(self.ann.ask("SEARCH", content={"query": "approved"})["content"].get("messages", [])) == 2)
        keys = self.await_in_terminal("ann", f"Approved\r\n      #1 quotes ann: {WORDS}")
        os.write(keys, b"/search approved\n")
        self.await_text(keys, f"#lobby ann: Approved\r\n      quotes ann: {WORDS}")

    def await_in_terminal(self, name, expected):
        keys, screen = pty.openpty()
        command = [PROGRAM, "client", "--connect", self.server.address, "--name", name, "--room", "lobby"]
        env = ENV | {"ROUNDTABLE_PASSWORD": PASSWORD, "TERM": "dumb", "NO_COLOR": "1", "HOME": str(self.folder)}
        client = self.enterContext(subprocess.Popen(command, stdin=screen, stdout=screen, stderr=screen, env=env))
        self.addCleanup(client.kill)
        self.addCleanup(os.close, keys)
        os.close(screen)
        self.await_text(keys, expected)
        return keys

    def await_text(self, keys, expected):
        shown = b""
        while expected.encode() not in shown:
            self.assertTrue(select.select([keys], [], [], DEADLINE)[0], shown)
            shown += os.read(keys, 4096)

    def quoted_in_irc(self, name):
        """The quotations of a message in a history, and of a new message."""
        link = self.enterContext(socket.create_connection((self.server.ip, self.server.port), DEADLINE))
        link.sendall(f"CAP REQ :draft/chathistory batch\r\nPASS :{PASSWORD}\r\nNICK {name}\r\nUSER {name} 0 * :x\r\nCAP END\r\n".encode())
        link.sendall(b"JOIN #lobby\r\nCHATHISTORY LATEST #lobby * 1\r\n")
        found = []
        for line in self.enterContext(link.makefile()):
            if line.startswith("PING"):
                link.sendall(line.replace("PING", "PONG", 1).encode())
            elif "NOTICE #lobby :[quotes] " in line:
                found.append(line.split("[quotes] ")[1].strip())
                if len(found) == 2:
                    break
                self.quote("again", self.reference)
        return found

    def export(self, name, *flags):
        """The text of all entries of a new archive."""
        self.cluster.run("export", self.folder / "n1", "--html", "--to", self.folder / name, *flags)
        with zipfile.ZipFile(self.folder / name) as archive:
            return "".join(archive.read(entry).decode() for entry in archive.namelist())

    def test_an_archive_shows_only_quotations_from_its_own_rooms(self):
        self.team()
        self.assertRegex(self.export("all.zip", "--all"), "<blockquote>.*the &lt;lawyer&gt; comes.*</blockquote>.*Approved")
        partial = self.export("lobby.zip", "--room", "lobby")
        self.assertIn("A message that is not in this archive", partial)
        self.assertNotRegex(partial, "dismissal|lawyer")

    def test_quotations_and_links_name_the_same_messages_after_an_import(self):
        self.team()
        links = f"http://old.test/#dismissal/{self.original}/thread, http://old.test/#lobby/{self.original} and https://mail.test/#inbox/12"
        post(self.ann, "lobby", links)
        self.set_timer("waiting", FAR_MS, "lobby", links)
        self.export("all.zip", "--all")

        self.start(self.folder / "new", "--chat-url", "https://new.test/")
        self.cluster.add_user("ann", PASSWORD)
        self.log_in("ann", "dismissal").say("this name is taken", "dismissal")
        self.cluster.operate("import", "roundtable", self.folder / "all.zip", "--same", "ann")
        ann = self.log_in("ann")
        quoting, linking = history(ann, "lobby")
        original = ask(ann, "lobby", quoted_by=quoting["seq"])["quoted"][0]["message"]
        self.assertEqual(original["content"], WORDS)
        corrected = f"https://new.test/#{original['room_id']}/{original['seq']}/thread, https://new.test/#lobby/1 and https://mail.test/#inbox/12"
        [timer] = ann.ask("TIMER", content={"kind": "list"})["content"]["timers"]
        self.assertEqual([linking["content"], timer["text"]], [corrected, corrected])
        self.assertEqual(excerpts(ask(ann, "", reference=timer["quote"])), [WORDS])

    def test_snapshot_version_10_keeps_quotations(self):
        subprocess.run(["tar", "-xzf", ROOT / "tests/releases/data/snapshot-10-quotations.tar.gz", "-C", self.folder], check=True)
        (self.folder / "data").rename(self.folder / "n1")
        expected = json.loads((self.folder / "expected.json").read_bytes())
        self.start(self.folder)
        ann, bob = self.log_in("ann"), self.log_in("bob")
        for index in expected["in_snapshot"], expected["in_log"]:
            self.assertEqual((excerpts(ask(ann, "lobby", quoted_by=index)), ask(bob, "lobby", quoted_by=index)), ([WORDS], HIDDEN))
        [timer] = ann.ask("TIMER", content={"kind": "list"})["content"]["timers"]
        self.assertEqual(excerpts(ask(ann, "", reference=timer["quote"])), [WORDS])
