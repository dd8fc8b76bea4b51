"""What a server fetches for a link, and what becomes of the stored card."""

import json
import re
import shutil
import socket
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.bots import Bot, save_authority
from tests.harness.linked_site import (
    DESCRIPTION,
    GIB,
    MARKUP,
    PICTURE,
    TITLE,
    LinkedSite,
    add_card,
    cards,
    fetch,
    fetching_from_loopback,
    post_card,
    stored,
    with_card,
)
from tests.harness.servers import DEADLINE, until
from tests.harness.sharing import Sharer, Team

PASSWORD = "correct horse battery"
# No test fetches it.
URL = "https://lighthouse.example/built"
TEXT, CARD = f"see {URL}", {"url": URL, "title": TITLE}
WHOLE = (TEXT, TITLE, PICTURE)
FAR_MS = 4_000_000_000_000


def start(enter, *flags):
    team = enter(closing(Team(Path(enter(tempfile.TemporaryDirectory())), 1, *flags))).wait()
    team.add_user("root", PASSWORD, "--role", "admin")
    return team


def switch(admin, enabled):
    admin.ask("TEAM", content={"kind": "link_previews", "enabled": enabled})


class PreviewCase(unittest.TestCase):
    @classmethod
    def begin(cls, *flags):
        with fetching_from_loopback():
            cls.team = start(cls.enterClassContext, *flags)
        [cls.server] = cls.team.servers
        cls.root = cls.enterClassContext(Sharer(cls.server, "root", PASSWORD))
        switch(cls.root, True)

    def person(self, name, *rooms):
        self.team.add_user(name, PASSWORD)
        return self.enterContext(Sharer(self.server, name, PASSWORD, rooms))


class Fetching(PreviewCase):
    @classmethod
    def setUpClass(cls):
        # The exception for tests does not cover this address. It is the proxy, too.
        cls.closed = cls.enterClassContext(closing(LinkedSite("127.0.0.2")))
        cls.begin("--http-proxy", cls.closed.url)

    def setUp(self):
        self.site = self.enterContext(closing(LinkedSite()))

    def title(self, client, path):
        return (fetch(client, self.site.url + path)[0] or {}).get("title")

    def test_a_card_has_the_words_and_the_picture_of_its_page(self):
        ann, url = self.person("ann"), f"{self.site.url}/to//article#part"
        self.assertEqual(fetch(ann, url), ({"url": url, "title": TITLE, "description": DESCRIPTION}, PICTURE))
        headers = {"accept", "accept-encoding", "host", "user-agent"}
        self.assertEqual([(path, names - {"connection"}) for path, names in self.site.requests], [(path, headers) for path in ("/to//article", "/article", "/picture")])
        titles = {"/shift-jis": "灯台の歴史", "/latin-1": "Grüße vom Leuchtturm", "/markup": MARKUP, "/text": None, "/missing": None, "/circle": None}
        self.assertEqual({path: self.title(ann, path) for path in titles}, titles)
        self.assertEqual(fetch(ann, f"{self.site.url}/with-drawing")[1], b"")

    def test_pages_and_pictures_are_read_as_sites_send_them(self):
        eva = self.person("eva")
        titles = {"/gzip/article": TITLE, "/refresh": TITLE, "/cut": "Cut", "/to//sign-in": None}
        self.assertEqual({path: self.title(eva, path) for path in titles}, titles)
        for url in (f"{self.site.url}/picture", f"{self.site.url}/gzip/picture"):
            self.assertEqual(fetch(eva, url), ({"url": url, "title": "picture"}, PICTURE))

    def test_an_operator_excludes_a_host_or_a_network(self):
        finn, by_name = self.person("finn"), self.site.url.replace("127.0.0.1", "localhost")
        self.addCleanup(self.team.operate, "settings", "set", "previews-except=none", "--yes")
        self.team.operate("settings", "set", "previews-except=corp.example,localhost")
        self.assertEqual([self.title(finn, "/article"), self.title(finn, f"/to/{by_name}/article")], [TITLE, None])
        self.assertEqual(fetch(finn, f"{self.site.url}/with/{by_name}/picture")[1], b"")
        self.team.operate("settings", "set", "previews-except=127.0.0.0/24,localhost:remove", "--yes")
        self.site.requests.clear()
        self.assertEqual((self.title(finn, "/article"), fetch(finn, f"{by_name}/article"), self.site.requests), (None, (None, b""), []))

    def test_no_link_redirect_or_picture_leads_to_another_address(self):
        bob, closed = self.person("bob"), self.closed.url
        for url in (f"{closed}/article", f"{self.site.url}/to/{closed}/article", self.site.url.replace("//", "//bob:secret@") + "/article"):
            self.assertEqual(fetch(bob, url), (None, b""))
        card, picture = fetch(bob, f"{self.site.url}/with/{closed}/picture")
        self.assertEqual((card["title"], picture, self.closed.requests, len(self.site.requests)), (TITLE, b"", [], 2))

    def test_a_site_that_stalls_delays_no_message_and_gets_no_card(self):
        cem, url = self.person("cem", "lobby"), f"{self.site.url}/stall"
        for name in ("first", "second"):
            cem.send(json.dumps({"message_id": name, "type": "LINK_PREVIEW", "content": {"url": url}}).encode() + b"\n")
        self.assertRaisesRegex(AssertionError, "LIMIT_REACHED", fetch, cem, url)
        cem.say(url)
        # The client drops what precedes an answer, so these two have come after the acknowledgement.
        answers = (answer for answer in map(json.loads, cem.lines) if answer["type"] == "LINK_PREVIEW")
        self.assertEqual([next(answers).get("content") or {} for _ in range(2)], [{}, {}])
        self.assertEqual(self.title(cem, "/article"), TITLE)

    def test_memory_stays_level_if_a_site_sends_a_gigabyte(self):
        def peak_mib():
            return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.server.process.pid}/status").read_text())[1]) >> 10

        dora = self.person("dora")
        self.title(dora, "/article")
        before = peak_mib()
        self.assertEqual(self.title(dora, "/huge"), "Huge")
        card, picture = fetch(dora, f"{self.site.url}/with-huge-picture")
        self.assertEqual((card["title"], picture), (TITLE, b""))
        self.assertIsNone(self.title(dora, "/gzip/bomb"))
        self.assertLess(peak_mib() - before, 32)
        self.assertLess(self.site.huge_bytes, GIB // 10)

    def test_a_guest_gets_no_card(self):
        with Sharer(self.server, "guest") as guest:
            self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", fetch, guest, f"{self.site.url}/article")
        self.assertEqual(self.site.requests, [])


class Storing(PreviewCase):
    @classmethod
    def setUpClass(cls):
        cls.begin("--erase-within", "4s")

    def assert_gone(self, file):
        self.assertRaisesRegex(AssertionError, "no such file", self.root.path, file)
        until("the picture has left the disk", lambda: not self.team.copies(file))

    def test_old_clients_irc_bots_and_search_get_only_the_text(self):
        ann, bot = self.person("ann", "lobby"), Bot(self.team, "ci", save_authority(self.team))
        guest = self.enterContext(Sharer(self.server, "guest"))
        irc = self.enterContext(socket.create_connection((self.server.ip, self.server.port), DEADLINE))
        irc.sendall(b"CAP REQ :message-tags\r\nNICK ivy\r\nUSER ivy 0 * :x\r\nCAP END\r\nJOIN #lobby\r\n")
        lines = self.enterContext(irc.makefile())
        next(line for line in lines if " 366 " in line)
        post_card(self.team, ann, URL)
        [(said, details)] = stored(ann)
        ann.ask("EDIT", room_id="lobby", content={"index": said["seq"], "text": TEXT, "remove_preview": True})
        post_card(self.team, ann, URL)
        ann.say(TEXT)

        self.assertEqual((guest.heard(), list(details)), ([TEXT] * 3, ["link_preview"]))
        told = (re.sub(r"(msgid|time)=[^; ]+", "", line) for line in lines if " #lobby :" in line)
        self.assertEqual(len({next(told) for _ in range(3)}), 1)
        fetched = bot.ask(self.server, "GET", "rooms/lobby/messages")[1]["messages"]
        self.assertEqual([(message["text"], set(message)) for message in fetched], [(TEXT, set(fetched[-1]))] * 3)

        def found(query):
            return len(ann.ask("SEARCH", content={"query": f"in:lobby {query}"})["content"].get("messages", []))

        until("the messages are indexed", lambda: found("see") == 3)
        self.assertEqual([found("has:file"), found("granite")], [0, 0])

    def test_a_card_ends_with_its_link_its_message_or_its_account(self):
        bob = self.person("bob", "ends")
        self.root.ask("JOIN_ROOM", room_id="ends")
        files = [post_card(self.team, bob, URL, "ends") for _ in range(4)]
        edited, removed, deleted, _ = (said for said, _ in stored(bob, "ends"))

        def edit(client, said, text, **more):
            client.ask("EDIT", room_id="ends", content={"index": said["seq"], "text": text, **more})

        edit(bob, edited, f"({URL})")
        self.assertRaisesRegex(AssertionError, "NOT_", edit, self.root, removed, TEXT, remove_preview=True)
        self.assertEqual(cards(self.team, self.root, "ends"), [(f"({URL})", TITLE, PICTURE), WHOLE, WHOLE, WHOLE])
        edit(bob, edited, f"{URL}/again")
        edit(bob, removed, TEXT, remove_preview=True)
        bob.ask("DELETE", room_id="ends", content={"target": deleted["message_id"]})
        self.assertEqual(cards(self.team, self.root, "ends"), [(f"{URL}/again", None, None), (TEXT, None, None), WHOLE])
        self.assertEqual(stored(bob, "ends")[1][1], {})
        self.team.operate("user", "remove", "bob", "--messages", "--yes")
        until("the messages are erased", lambda: not stored(self.root, "ends"))
        for file in files:
            self.assert_gone(file)

    def test_a_late_card_is_no_edit_and_needs_its_message_and_its_link(self):
        finn = self.person("finn", "late")
        self.root.ask("JOIN_ROOM", room_id="late")
        for _ in range(3):
            finn.say(f"@root {TEXT}", "late")
        kept, edited, deleted = (said for said, _ in stored(finn, "late"))
        finn.ask("EDIT", room_id="late", content={"index": edited["seq"], "text": "no link"})
        finn.ask("DELETE", room_id="late", content={"target": deleted["message_id"]})

        def news():
            [room] = self.root.ask("ROOMS", room_id="late")["content"]["rooms"]
            return room.get("unread"), room.get("mentions")

        before = news()
        self.assertRaisesRegex(AssertionError, "NOT_", add_card, self.team, self.root, kept, URL)
        self.assertRaisesRegex(AssertionError, "NOT_FOUND", add_card, self.team, finn, deleted, URL)
        add_card(self.team, finn, edited, URL)
        file = add_card(self.team, finn, kept, URL)
        self.assertEqual(cards(self.team, self.root, "late"), [(f"@root {TEXT}", TITLE, PICTURE), ("no link", None, None)])
        self.assertEqual((list(stored(finn, "late")[0][1]), news()), (["link_preview"], before))
        finn.ask("DELETE", room_id="late", content={"target": kept["message_id"]})
        self.assert_gone(file)

    def test_only_readers_get_the_picture(self):
        cem, dora = self.person("cem"), self.person("dora")
        file = post_card(self.team, cem, URL, "cem+root")
        self.assertEqual(cards(self.team, self.root, "cem+root"), [WHOLE])
        self.assertRaisesRegex(AssertionError, "no such file", dora.path, file)
        dora.say(with_card(CARD | {"picture": file}, TEXT), "dora+root")
        self.assertEqual(cards(self.team, dora, "dora+root"), [(TEXT, TITLE, None)])

    def test_a_card_that_cannot_be_stored_does_not_stop_its_message(self):
        eva = self.person("eva", "odd")
        post_card(self.team, eva, URL, "odd", b"<svg/>")
        post_card(self.team, eva, URL, "odd", PICTURE * 3)
        eva.say(with_card(CARD, "no link"), "odd")
        self.assertRaisesRegex(AssertionError, "INVALID_FIELD", eva.say, with_card(CARD | {"url": "javascript:1"}, "javascript:1"), "odd")
        self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", switch, eva, False)
        switch(self.root, False)
        self.addCleanup(switch, self.root, True)
        eva.say(with_card(CARD, TEXT), "odd")
        self.assertEqual(cards(self.team, eva, "odd"), [(TEXT, TITLE, None)] * 2 + [("no link", None, None), (TEXT, None, None)])


class Copies(unittest.TestCase):
    def test_cards_survive_a_backup_and_an_export(self):
        team, site = start(self.enterContext), self.enterContext(closing(LinkedSite()))
        [server], (data, backup, archive) = team.servers, (team.folder / name for name in ["n1", "backup", "all.zip"])
        with Sharer(server, "root", PASSWORD) as root:
            self.assertIs(root.ask("HOME")["content"]["link_previews"], False)
            self.assertRaisesRegex(AssertionError, "turned off", fetch, root, f"{site.url}/article")
            switch(root, True)
            # This server has no exception for loopback.
            self.assertEqual((fetch(root, f"{site.url}/article"), site.requests), ((None, b""), []))
            post_card(team, root, URL)
            root.say(TEXT)
            add_card(team, root, stored(root)[-1][0], URL)
            root.ask("TIMER", room_id="lobby", content={"kind": "set", "id": "later", "what": "message", "at": FAR_MS, "text": TEXT, "link_preview": CARD})
        team.run("backup", data, backup, *team.key)
        server.kill()
        shutil.rmtree(data)
        server.flags += re.search(r"--recover \w+", team.run("restore", backup, data, *team.key).stdout)[0].split()
        server.start()
        self.assertIn(TITLE, team.run("export", backup, "root", *team.key).stdout)
        team.run("export", backup, "--all", "--to", archive, *team.key)
        other = start(self.enterContext)
        other.operate("import", "roundtable", archive, "--same", "root")

        for copy, is_on in ((team.wait(), True), (other, False)):
            with Sharer(copy.servers[0], "root", PASSWORD) as root:
                root.ask("TIMER", content={"kind": "change", "id": "later", "at": FAR_MS // 4})
                until("the timer has fired", lambda root=root: len(stored(root)) == 3)
                self.assertEqual(cards(copy, root), [WHOLE, WHOLE, (TEXT, TITLE, None)])
                self.assertIs(root.ask("HOME")["content"]["link_previews"], is_on)
