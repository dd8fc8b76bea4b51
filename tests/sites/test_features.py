"""The features that need processes, across sites. `src/server/tests/sites` has the others."""

import contextlib
import os
import socket

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.offices import (
    PASSWORD,
    SiteCase,
    history,
    start,
    texts,
    wait_for_links,
)
from tests.harness.servers import DEADLINE, until
from tests.harness.sharing import Sharer

PICTURE = b"\x89PNG\r\n\x1a\n" + bytes(range(200))


def files_with(site, word):
    found = []
    for path in site.folder.rglob("*"):
        with contextlib.suppress(OSError):
            found += [path] if word.encode() in path.read_bytes() else []
    return found


class Features(SiteCase):
    def team(self, *flags, sizes=(1, 1, 1), delay=None):
        """Three sites with a person each. The first one is the home of lobby."""
        self.sites = self.oslo, self.lyon, self.pune = self.offices(sizes, *flags, delay=delay)
        ann, bob, cem = map(self.person, self.sites, ["ann", "bob", "cem"])
        ann.say("hello")
        until("all have the room", lambda: texts(bob) and texts(cem))
        until("all know each other", lambda: all(it.ask("ROOMS")["content"]["rooms"][0]["members"] == 3 for it in (ann, bob, cem)))
        return ann, bob, cem

    def upload(self, client, data, **more):
        reserved = client.ask("UPLOAD", content={"name": "a.png", "size": len(data), **more})["content"]
        self.assertEqual(self.lyon.http(client.server, "PUT", reserved["path"], data).status, 204)
        return reserved["file"]

    def test_a_deleted_room_leaves_all_sites(self):
        ann, bob, _ = self.team()
        ann.ask("ROOM", content={"title": "Old plans", "private": False})
        ann.ask("JOIN_ROOM", room_id="old-plans")
        ann.say("the budget", "old-plans")
        ann.ask("LEAVE_ROOM", room_id="old-plans")
        until("lyon knows the room", lambda: "old-plans" in str(bob.ask("DIRECTORY")))
        until("lyon has its message", lambda: "one room for good, with 1 message," in self.lyon.operate("room", "delete", "Old plans", "--dry-run").stderr)
        self.lyon.operate("room", "delete", "Old plans", "--yes")
        for client in (ann, bob):
            until("the room is gone", lambda client=client: "old-plans" not in str(client.ask("DIRECTORY")))
            self.assertRaisesRegex(AssertionError, "deleted_room", client.ask, "JOIN_ROOM", room_id="old-plans")

    def test_a_file_is_on_a_majority_of_its_home_before_the_ack(self):
        _, bob, cem = self.team(sizes=(3, 1, 1), delay=0.01)
        bob.ask("PROFILE", content={"photo": self.upload(bob, PICTURE + b"face")})
        card = until("the card has come", lambda: cem.ask("PRESENCE", content={"names": ["bob"]})["content"].get("cards"))["bob"]
        self.assertEqual(self.pune.http(cem.server, "GET", cem.path(card["photo"])).body, PICTURE + b"face")
        data = PICTURE + b"the whole picture" + os.urandom(300_000)
        bob.attach(self.upload(bob, data, preview=self.upload(bob, PICTURE)))
        self.lyon.close()
        self.assertGreaterEqual(len(files_with(self.oslo, "the whole picture")), 2)
        self.assertEqual(len(files_with(self.lyon, "the whole picture")), 1)
        number = int(until("it has come", lambda: texts(cem)[1:])[0].split("=")[1].split("\x01")[0])
        self.assertEqual(self.pune.http(cem.server, "GET", cem.path(number)).body, data)
        until("the preview has come", lambda: any(it.read_bytes() == PICTURE for it in self.pune.folder.glob("n1/files/[0-9]*")))

    def test_an_emoji_of_any_site_reaches_all_sites(self):
        people = _, bob, _ = self.team()
        self.lyon.operate("user", "role", "bob", "admin")
        until("the first site knows the admin", lambda: "admin" in str(people[0].ask("PEOPLE", content={"names": ["bob"]})))

        def picture_at(site, person):
            file = person.ask("HOME", content={"emoji": True})["content"].get("emoji", {}).get("logo")
            with contextlib.suppress(AssertionError):
                return site.http(person.server, "GET", person.path(file)).body if file else b""
            return None

        for picture in (PICTURE, PICTURE + b"new", b"", PICTURE):
            bob.ask("TEAM", content={"kind": "emoji", "name": "logo", "file": self.upload(bob, picture) if picture else 0})
            until("all sites show it", lambda picture=picture: set(map(picture_at, self.sites, people)) == {picture})

    def test_search_finds_what_another_site_has_written_and_edited(self):
        _, bob, cem = self.team()
        # A megabyte, but of few words: an unoptimised server needs seconds to mark 240,000 words, and gives a search only five.
        bob.say("the zebra " + "is long".rjust(800) * 1200)
        bob.say("a zebra in private", "ann+bob")

        def answer(client, query):
            """None while the server asks for a retry: it charges a client the time of each search, which is long on a busy machine."""
            try:
                return client.ask("SEARCH", content={"query": query})
            except AssertionError as refusal:
                if "NOT_READY" not in str(refusal):
                    raise
                return None

        def results(client, query):
            return until("the search is answered", lambda: answer(client, query))["content"]["messages"]

        def found(word):
            return [said["room_id"] for said in results(cem, word)]

        self.assertEqual(until("it is found", lambda: found("zebra from:bob")), ["lobby"])
        [long] = until("it is found", lambda: results(bob, "zebra in:lobby"))
        self.assertEqual(results(bob, "okapi"), [])
        bob.ask("EDIT", room_id="lobby", content={"index": long["seq"], "text": "the okapi"})
        until("only the new text is found", lambda: found("okapi") and not found("zebra"))

    def test_deleted_bytes_leave_all_disks(self):
        _, bob, cem = self.team("--erase-within", "4s")
        bob.ask("CREATE", room_id="plans", content={"members": ["cem"]})
        bob.ask("JOIN_ROOM", room_id="plans")
        bob.say("qzxprivatejv", "plans")
        said = bob.ask("CHAT", room_id="lobby", content="wkypublicfh")
        file = self.lyon.share(bob, b"gmufiledb")
        until("all have them", lambda: all(files_with(it, word) for it in self.sites for word in ["wkypublicfh", "gmufiledb"]))
        until("the member's site has it", lambda: files_with(self.pune, "qzxprivatejv"))
        self.assertEqual(files_with(self.oslo, "qzxprivatejv"), [])
        bob.ask("DELETE", room_id="lobby", content={"target": said["message_id"]})
        bob.delete(file)
        cem.ask("ROOM", room_id="plans", content={"leave": True})
        until("they are erased", lambda: not any(files_with(it, word) for it in self.sites for word in ["wkypublicfh", "gmufiledb"]))
        until("the private room is erased", lambda: not files_with(self.pune, "qzxprivatejv"))

    def irc(self, site):
        connection = self.enterContext(socket.create_connection((site.servers[0].ip, site.servers[0].port), DEADLINE))
        lines = self.enterContext(connection.makefile("r"))

        def exchange(sent, awaited):
            connection.sendall(sent.encode())
            self.assertTrue(any(awaited in line for line in lines), awaited)

        return exchange

    def test_irc(self):
        _, _, cem = self.team()
        login, bob = f"PASS :{PASSWORD}\r\nNICK bob\r\nUSER bob 0 * :Bob\r\n", self.irc(self.lyon)
        self.irc(self.pune)(login, "belongs to the site lyon")
        bob(login, " 001 ")
        bob("JOIN #lobby\r\n", " 366 ")
        bob("PRIVMSG #lobby :from IRC\r\nPRIVMSG cem :psst\r\nTOPIC #lobby :green tea\r\n", "TOPIC #lobby :green tea")
        until("both have come", lambda: {"from IRC", "psst"} <= set(cem.heard()))
        cem.say("to IRC")
        bob("", "PRIVMSG #lobby :to IRC")
        self.oslo.close()
        until("that is known", lambda: "oslo has been unreachable" in self.lyon.operate("explain").stdout)
        bob("PRIVMSG #lobby :anybody?\r\n", "waits in the outbox")
        bob("TOPIC #lobby :black tea\r\n", "cannot be reached")
        self.oslo.servers[0].start()
        until("it has waited", lambda: "anybody?" in texts(cem))

    def test_a_file_crosses_once_and_holds_up_nothing(self):
        oslo, lyon = self.offices([3, 1], delay=0)
        ann, bob, cem = map(self.person, [oslo, lyon, lyon], ["ann", "bob", "cem"])
        ann.say("hello")
        wire = self.wires[0]
        wire.rate, before = 20_000, wire.carried
        file = start(lyon.share, bob, os.urandom(4_000_000))
        until("the file travels", lambda: wire.carried > before + 30_000)
        cem.say("short")
        oslo.share(ann, b"local")
        until("a file without a message is not missed", lambda: all("missing_files" not in oslo.status(server)["limits"] for server in oslo.servers))
        self.assertTrue(file.is_alive())
        wire.rate = None
        until("the file has come", lambda: len(texts(cem)) == 4)
        oslo.wait_until_whole()
        self.assertLess(wire.carried - before, 6_000_000)

    def test_a_queued_message_keeps_its_own_upload_and_takes_no_equal_one(self):
        _, bob, _ = self.team()
        bot, here = Bot(self.lyon, "ci"), self.lyon.servers[0]
        self.oslo.close()
        self.assertEqual(bot.ask(here, "POST", "rooms/lobby/files?name=notes.txt", b"bytes")[0], 202)
        with Sharer(here, "ci", bot.token) as again:
            twin, path = again.reserve(5)
            self.assertEqual(self.lyon.http(here, "PUT", path, b"bytes").status, 204)
            self.oslo.servers[0].start()
            until("the first message has come", lambda: len(texts(bob)) == 2)
            again.attach(twin)
            self.assertEqual(self.lyon.http(here, "GET", again.path(twin)).body, b"bytes")

    def test_a_bot_is_told_what_to_do_in_a_cut(self):
        _, bob, _ = self.team()
        bot, here = Bot(self.lyon, "ci"), self.lyon.servers[0]
        self.oslo.close()
        self.assertEqual(bot.ask(here, "POST", "rooms/lobby/messages", b"plain")[0], 202)
        self.assertEqual(bot.ask(here, "POST", "rooms/lobby/files?name=log.txt", b"bytes")[0], 202)
        for room, status in [("lobby", 503), ("lobby", 503), ("new-room", 404)]:
            self.assertEqual(bot.ask(here, "POST", f"rooms/{room}/messages", b"keyed", {"Idempotency-Key": room})[0], status)
        self.oslo.servers[0].start()
        until("all have come", lambda: len(texts(bob)) == 4)
        bot.post(here, "lobby", "keyed", key="lobby")
        self.assertCountEqual(bot.texts(here, "lobby"), ["hello", "plain", "log.txt", "keyed"])

    def test_api(self):
        _, bob, _ = self.team()
        (writer, here), (reader, there) = ((Bot(site, name), site.servers[0]) for site, name in [(self.lyon, "ci"), (self.pune, "log")])
        events = (it for it in reader.follow(there, "lobby") if it[0] in ("message", "edit", "delete"))
        posted = writer.post(here, "lobby", "build 7", key="7")
        self.assertEqual([writer.post(here, "lobby", "build 7", key="7"), history(bob)[-1]["seq"]], [posted] * 2)
        self.assertEqual(next(events)[1]["text"], "build 7")
        for method, body, event in [("PATCH", b"build 7 passed", "edit"), ("DELETE", None, "delete")]:
            self.assertEqual(writer.ask(here, method, f"rooms/lobby/messages/{posted}", body)[0], 204)
            self.assertEqual(next(events)[0], event)
        writer.post(here, "builds", "a new room")
        until("it has come", lambda: "a new room" in str(reader.ask(there, "GET", "rooms/builds/messages")))


class Operation(MachineCase):
    def test_a_site_joins_is_restored_and_is_given_up(self):
        main, lyon, spare = self.machines(3)
        token, other = tokens_in(main.set_up("init", "--chat-url", "main.test"))
        ann = Bot(main, "ann")
        ann.post(main, "lobby", "before the link")
        self.assertIn("no other site", main.operate("site", "list").stdout)
        for _ in range(2):
            self.assertEqual(len(tokens_in(lyon.set_up("join", token, "--site", "lyon"))), 2)
        self.assertIn("a site lyon already", spare.set_up("join", other, "--site", "lyon", code=2).stderr)
        self.assertNotIn("main.test", (lyon.folder / "settings.json").read_text())
        wait_for_links([main, lyon])
        bob, backup = Bot(lyon, "bob"), self.folder() / "backup"
        bob.post(lyon, "tea", "in the backup")
        run("backup", lyon.data, backup, "--key-file", lyon.key)
        self.assertEqual(bob.ask(lyon, "POST", "rooms/tea/files?name=later.txt", b"bytes")[0], 201)
        bob.post(lyon, "lobby", "from lyon")
        ann.post(main, "tea", "from main")
        until("the file is copied", lambda: list(main.data.glob("files/[0-9]*")))
        lyon.wipe()

        spare.set_up("init", "--restore", backup, "--key-file", main.key)
        self.assertIn("site resume", spare.operate("explain", "--check", code=1).stdout)
        self.assertIn("site resume", bob.ask(spare, "POST", "rooms/tea/messages", b"too early")[1]["reason"])
        spare.operate("site", "resume")
        bob.post(spare, "tea", "restored")
        bob.post(spare, "lobby", "again")
        tea = ["in the backup", "later.txt", "from main", "restored"]
        self.assertEqual([bob.texts(spare, "tea"), bob.texts(spare, "lobby")], [tea, ["before the link", "from lyon", "again"]])
        [file] = bob.ask(spare, "GET", "rooms/tea/messages")[1]["messages"][1]["files"]
        self.assertEqual(bob.ask(spare, "GET", f"files/{file['id']}"), (200, b"bytes"))
        until("main agrees", lambda: ann.texts(main, "tea") == tea)

        main.close()
        until("the metric shows it", lambda: spare.metric(r'site_unreachable\{site="main"\}'))
        self.assertRegex(spare.operate("status").stdout, r"main +down")
        self.assertIn("add --yes", spare.operate("site", "remove", "main", "--lost", code=1).stderr)
        spare.operate("site", "remove", "main", "--lost", "--yes")
        bob.post(spare, "lobby", "alone")
        self.assertIn("#invitation=ann", spare.operate("user", "passwd", "ann", "--invite").stderr)
        self.assertIn("removed the site main", spare.operate("audit").stdout)
