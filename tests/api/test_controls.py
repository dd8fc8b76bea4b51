"""Buttons and menus on our own API: who may click, and where they are kept."""

import json
import re
import shutil
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.harness.bots import Bot, click
from tests.harness.servers import Client, Cluster, until

PASSWORD = "a long phrase"
JSON = {"Content-Type": "application/json"}
SHIP = {"id": "ship", "label": "Ship; @here", "value": "4.2"}
DELAY = {"id": "delay", "label": "Later", "options": [{"label": "Hour", "value": "1h"}, {"label": "Day", "value": "1d"}]}


class Controls(unittest.TestCase):
    def cluster(self, count):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        return self.enterContext(closing(Cluster(folder, ["127.0.0.1"] * count))).wait()

    def person(self, cluster, name):
        cluster.add_user(name, PASSWORD)
        return self.enterContext(Client(cluster.servers[0], name, PASSWORD, accepts=["COMMAND"]))

    def test_only_a_reader_clicks_and_only_what_the_message_has_now(self):
        cluster = self.cluster(3)
        bot, server, ann, bob = Bot(cluster, "ci"), cluster.servers[1], self.person(cluster, "ann"), self.person(cluster, "bob")
        ann.ask("CREATE", room_id="plans")
        ann.ask("JOIN_ROOM", room_id="plans")
        for user in ["ci", "bob"]:
            ann.ask("INVITE", room_id="plans", content={"user": user})
        index = bot.offer(server, "plans", "Ship?", [SHIP, DELAY])
        self.assertEqual(ann.heard()[-1], "Ship?\n[Ship; \\@here] · [Later: Hour / Day]")
        self.assertRaisesRegex(AssertionError, "ci is not connected", click, bob, "plans", index, "ship", "4.2")

        events, pool = self.enterContext(closing(bot.follow(server, None))), self.enterContext(ThreadPoolExecutor())
        for control, value in [("ship", "4.2"), ("delay", "1d")]:
            sent = pool.submit(click, bob, "plans", index, control, value)
            got = bot.answer_click(server, events, value)
            sent.result()
            self.assertEqual([got[field] for field in ["sender", "room", "message", "control", "value"]], ["bob", "plans", index, control, value])
        until("the replies have come", lambda: bob.heard() is not None and bob.command_replies == ["4.2", "1d"])

        def assert_refused(person, control, value):
            self.assertRaisesRegex(AssertionError, "NOT_FOUND", click, person, "plans", index, control, value)

        for control, value in [("ship", "6.6"), ("delay", "1y"), ("delay", ""), ("other", "4.2")]:
            assert_refused(bob, control, value)
        ann.ask("INVITE", room_id="plans", content={"user": "bob", "remove": True})
        assert_refused(bob, "ship", "4.2")
        self.assertEqual(bot.refusal(server, "POST", f"commands/{got['id']}", "too late"), (404, "NOT_FOUND"))
        bot.offer(server, "plans", "Ship?", [SHIP | {"value": "4.3"}, DELAY], index)
        assert_refused(ann, "ship", "4.2")
        bot.ask(server, "DELETE", f"rooms/plans/messages/{index}")
        assert_refused(ann, "ship", "4.3")
        for controls in [[SHIP] * 101, [SHIP | {"label": "x" * 151}], [SHIP | {"label": "a\nb"}], [SHIP | {"value": "x" * 2000}] * 17, "yes"]:
            self.assertEqual(bot.refusal(server, "POST", "rooms/plans/messages", json.dumps({"text": "a", "controls": controls}), JSON)[0], 400)

    def test_a_click_has_the_choices_of_the_menus_and_a_refusal_says_why(self):
        cluster = self.cluster(1)
        [server], bot, ann = cluster.servers, Bot(cluster, "ci"), self.person(cluster, "ann")
        ann.ask("CREATE", room_id="plans")
        ann.ask("INVITE", room_id="plans", content={"user": "ci"})
        link = {"id": "log", "label": "Log", "url": "https://ci.example/7"}
        index = bot.offer(server, "plans", "Ship?", [SHIP, link, *(DELAY | {"id": name, "value": "1h"} for name in ["chosen", "initial", "unknown"])])
        self.assertIn("· [Log](https://ci.example/7) ·", bot.texts(server, "plans")[-1])
        self.assertRaisesRegex(AssertionError, "NOT_FOUND", click, ann, "plans", index, "log", "")
        self.assertRaisesRegex(AssertionError, "begins with https", bot.offer, server, "plans", "a", [link | {"url": "javascript:a"}])

        events = self.enterContext(closing(bot.follow(server, None)))
        content = {"kind": "click", "index": index, "id": "ship", "value": "4.2", "menus": [{"id": "chosen", "value": "1d"}, {"id": "unknown", "value": "1y"}]}
        self.assertRaisesRegex(AssertionError, "may still act on your choice", ann.ask, "COMMAND", room_id="plans", content=content)
        self.assertEqual({menu["control"]: menu["value"] for menu in bot.answer_click(server, events)["menus"]}, {"chosen": "1d", "initial": "1h", "unknown": None})
        ann.ask("INVITE", room_id="plans", content={"user": "ci", "remove": True})
        self.assertRaisesRegex(AssertionError, "the bot ci is no longer in this room", click, ann, "plans", index, "ship", "4.2")
        ann.ask("ROOM", room_id="plans", content={"archived": True})
        self.assertRaisesRegex(AssertionError, "NOT_ALLOWED.*archived", click, ann, "plans", index, "ship", "4.2")

    def test_controls_survive_a_restart_a_backup_and_an_export(self):
        cluster = self.cluster(1)
        [server], bot = cluster.servers, Bot(cluster, "ci")
        data, backup, archive = (cluster.folder / name for name in ["n1", "backup", "all.zip"])
        index = bot.offer(server, "lobby", "Ship?", [SHIP, DELAY])

        def stored(reader=bot, at=server):
            [message] = reader.ask(at, "GET", "rooms/lobby/messages")[1]["messages"]
            return message["text"], message["controls"]

        first = stored()
        self.assertEqual(first[1], [SHIP | {"line": 1}, DELAY | {"line": 1}])
        bot.offer(server, "lobby", *first, index)
        cluster.run("backup", data, backup)
        for is_restored in [False, True]:
            server.kill()
            if is_restored:
                shutil.rmtree(data)
                server.flags += re.search(r"--recover \w+", cluster.run("restore", backup, data).stdout)[0].split()
            server.start()
            cluster.wait()
            self.assertEqual(stored(), first)
        self.assertIn('"1d"', cluster.run("export", backup, "ci").stdout)
        cluster.run("export", backup, "--all", "--to", archive)
        other = self.cluster(1)
        other.operate("import", "roundtable", archive)
        self.assertEqual(stored(Bot(other, "reader"), other.servers[0]), first)
