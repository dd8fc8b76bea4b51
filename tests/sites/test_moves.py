"""People and rooms move to another office while they write."""

import os
import shutil
import time
import unittest
from unittest import mock

from tests.harness.bots import Bot, save_authority
from tests.harness.doors import ask, join, make_token, new_token
from tests.harness.exports import generate
from tests.harness.offices import PASSWORD, Office, SiteCase, start, wait_for_links
from tests.harness.servers import Client, until
from tests.harness.writers import Writer


class Offices(SiteCase):
    def writer(self, *arguments):
        writer = Writer(*arguments)
        self.addCleanup(writer.is_done.set)
        return writer

    def check(self, writers, server):
        """Each acknowledged text is there once, and in order."""
        for writer in writers:
            writer.goes_on()
            writer.is_done.set()
            writer.join()
            for room, texts in writer.stored.items():
                self.assertEqual([it for it in writer.bot.texts(server, room) if it.startswith(writer.bot.name + ".")], texts)

    def colleague(self, site, name):
        bot = Bot(site, name)
        (site.folder / "password").touch(0o600)
        (site.folder / "password").write_text(PASSWORD)
        site.operate("user", "passwd", name, "--new-password-file", site.folder / "password")
        return bot

    def open_and_close(self, size, people, messages):
        """A third of the team moves to a new office with its rooms. Then that office closes."""
        oslo = self.closing(Office(self.folder(), size, None)).wait()
        lyon = self.closing(Office(self.folder(), size, oslo)).wait()
        here, there, counts = oslo.servers[0], lyon.servers[0], generate(oslo.folder / "slack.zip", messages)
        oslo.operate("import", "slack", oslo.folder / "slack.zip")
        team = [self.colleague(oslo, f"p{number:02}") for number in range(people)]
        movers, data = team[: people // 3], os.urandom(300_000)
        names = [it.name for it in movers]
        with Client(here, names[0], PASSWORD) as client:
            client.ask("CREATE", room_id="sales", content={"members": names[1:]})
        self.assertEqual(movers[0].ask(here, "POST", "rooms/sales/files?name=plan.bin", data)[0], 201)
        places = oslo.servers + lyon.servers
        writers = [self.writer(it, ["sales", "room-0", f"@{other}"], places) for it, other in zip(movers, [*names[1:], team[-1].name], strict=True)]
        writers.append(self.writer(team[-1], ["room-0", f"@{names[0]}"], places))

        def is_at_home(server):
            for name in names:
                with Client(server, name, PASSWORD, ["sales"]):
                    pass
            [file] = movers[0].ask(server, "GET", "rooms/sales/messages?after=0")[1]["messages"][0]["files"]
            self.assertEqual(movers[0].ask(server, "GET", f"files/{file['id']}"), (200, data))
            for room in ["room-0", "room-1"]:
                self.assertEqual(sum(".room-0." not in it for it in movers[0].texts(server, room)), counts[room])

        lyon.operate("site", "link", "lyon", "--to", here.address, "--first-site", "oslo")
        wait_for_links([oslo, lyon])
        begin = time.monotonic()
        self.assertIn("The home of the account p00 is lyon.", oslo.operate("user", "move", *names, "--to", "lyon").stdout)
        self.assertIn("The home of the room sales is lyon.", oslo.operate("room", "move", "sales", "room-0", "room-1", "--to", "lyon").stdout)
        moved = time.monotonic() - begin
        is_at_home(there)
        self.assertRegex(oslo.operate("user", "list").stdout, r"p00 +member +site:lyon")
        self.assertIn("belongs to the site lyon", movers[0].ask(here, "GET", "rooms")[1]["reason"])
        self.assertIn("the site lyon", oslo.run("export", oslo.folder / "n1", "p00", *oslo.key).stderr)
        for writer in writers:
            writer.goes_on()
        begin = time.monotonic()
        self.assertIn("is removed", oslo.operate("site", "remove", "lyon").stdout)
        closed = time.monotonic() - begin
        lyon.close()
        self.check(writers, here)
        is_at_home(here)
        return moved, closed, sum(len(texts) for it in writers for texts in it.stored.values())


class Moves(Offices):
    def test_an_office_opens_and_closes(self):
        self.open_and_close(size=1, people=6, messages=1000)

    def test_a_room_that_an_older_folder_lacks_holds_up_no_removal(self):
        oslo, lyon = self.offices([1, 1])
        server, copy = lyon.servers[0], lyon.folder / "copy"
        lyon.add_user("bob", PASSWORD, "--role", "admin")
        lyon.close()
        shutil.copytree(lyon.folder / "n1", copy)
        server.start()
        with Client(lyon.wait().servers[0], "bob", PASSWORD) as bob:
            bob.ask("CREATE", room_id="later", content={})
        lyon.add_user("cem", PASSWORD)
        until("oslo knows both", lambda: "cem" in oslo.operate("user", "list").stdout)
        lyon.close()
        server.start(data=copy)
        wait_for_links([lyon.wait(), oslo])
        removal = start(oslo.operate, "site", "remove", "lyon")
        until("it is removed", lambda: not removal.is_alive())
        with Client(oslo.servers[0], "bob", PASSWORD, ["later"]) as bob:
            bob.say("usable again", "later")
        until("lyon says so", lambda: "Nobody can write" in lyon.run("explain", "--connect", server.address, *lyon.key, check=False).stdout)

    def test_the_page_follows_its_account(self):
        # The certificate authority of a site vouches only for its own hosts.
        with mock.patch("tests.harness.offices.HOSTS", iter(["127.0.0.99"] * 2)):
            oslo, lyon = self.offices([1, 1])
        self.person(oslo, "ann")
        page = self.browser(oslo.url() + "#lobby", authority=save_authority(oslo))
        page.log_in("ann", PASSWORD)
        page.say("before the move")
        page.type("#field", "a draft")
        page.new_tab(oslo.url() + "#lobby")
        page.server()
        oslo.operate("user", "move", "ann", "--to", "lyon")
        for tab in page.call("/window/handles"):
            page.switch(tab)
            page.until("it is at the new home", lambda: page.js("return location.href") == lyon.url() + "#lobby")
            page.wait_for(".message .body", "before the move")
            page.until("it has the draft", lambda: page.js("return document.querySelector('#field').value") == "a draft")
        page.screenshot("sites-moved")

    def test_the_code_of_a_move_logs_in_once_and_only_at_the_new_site(self):
        oslo, lyon = self.offices([1, 1])
        self.person(oslo, "ann")
        [old_site], [new_site] = oslo.servers, lyon.servers
        former = make_token(old_site, "ann", PASSWORD, ("ACCOUNT", "remember"))
        depart = {"kind": "depart", "name": "ann", "token": former}
        self.assertEqual(ask(old_site, "LOGIN", depart)["code"], "NOT_ALLOWED")
        oslo.operate("user", "move", "ann", "--to", "lyon")
        departed = ask(old_site, "LOGIN", depart)
        (first, first_id), (second, second_id) = new_token(), new_token()
        arrive = {"kind": "arrive", "code": departed["code"]}
        self.assertEqual(ask(new_site, "LOGIN", {**arrive, "token": first_id}), {"kind": "arrived", "key": departed["key"], "logged_in": True})
        self.assertEqual([ask(site, "LOGIN", {**arrive, "token": second_id}).get("key") for site in (new_site, old_site)], [None] * 2)
        self.assertEqual([join(new_site, "ann", token) for token in (first, second, former)], ["in", "WRONG_PASSWORD", "WRONG_PASSWORD"])


@unittest.skipUnless(os.environ.get("TIMED"), "make sites-bench")
class Bench(Offices):
    def test_a_team_of_thirty(self):
        moved, closed, written = self.open_and_close(size=3, people=30, messages=50_000)
        print(f"\nten people and three rooms move in {moved:.0f} s, and their office closes in {closed:.0f} s; {written} messages meanwhile")
