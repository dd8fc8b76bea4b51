"""Rooms, their members and restricted guests, through the HTTP API."""

import json
import tempfile
import unittest
from contextlib import closing
from itertools import islice
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import Client, Cluster, until


class Rooms(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.cluster = Cluster(Path(folder.name), ["127.0.0.1"] * 3)
        cls.addClassCleanup(cls.cluster.close)
        cls.servers = cls.cluster.wait().servers

    def bot(self, name, role):
        bot = Bot(self.cluster, name)
        self.cluster.operate("user", "role", name, role)
        return bot

    def rooms(self, bot):
        return {room["name"]: room for room in bot.ask(self.servers[2], "GET", "rooms")[1]["rooms"]}

    def test_a_program_does_not_reach_a_new_room_with_the_title_of_a_deleted_one(self):
        bot, server = self.bot("clerk", "admin"), self.servers[0]
        self.assertEqual(bot.ask(server, "POST", "rooms", '{"title": "Pay Roll", "private": true}')[0], 201)
        self.cluster.operate("room", "delete", "pay-roll", "--yes")
        _, room = bot.ask(server, "POST", "rooms", '{"title": "Pay Roll"}')
        for name in ("pay-roll", "Pay%20Roll"):
            self.assertGreaterEqual(bot.ask(server, "POST", f"rooms/{name}/messages", "secret")[0], 400)
        with closing(bot.connect(server)) as link:
            link.request("POST", "/api/chat.postMessage", '{"channel": "#pay-roll", "text": "secret"}', {"Authorization": f"Bearer {bot.token}", "Content-Type": "application/json"})
            self.assertFalse(json.load(link.getresponse())["ok"])
        self.assertEqual(bot.texts(server, room["name"]), [])

    def test_a_changed_topic_is_set_and_a_fetched_one_changes_nothing(self):
        owner, member, server = self.bot("decorator", "member"), self.bot("lodger", "member"), self.servers[1]

        def patch(bot, key=None, **fields):
            status = bot.ask(server, "PATCH", "rooms/salon", json.dumps(fields), key and {"Idempotency-Key": key})[0]
            room = self.rooms(owner)["salon"]
            return status, room["topic"], room["archived"]

        self.assertEqual(owner.ask(server, "POST", "rooms", '{"title": "Salon", "topic": "tea"}')[0], 201)
        self.assertEqual(patch(owner, topic=None), (204, "tea", False))
        self.assertEqual(patch(member, "once", topic="coffee"), (204, "coffee", False))
        self.assertEqual(patch(owner, topic=""), (204, None, False))
        self.assertEqual(patch(member, "once", topic="coffee"), (204, None, False))
        self.assertEqual(patch(member, topic="mine", archived=True), (403, None, False))
        for wrong in (7, "x" * 1001):
            self.assertEqual(patch(owner, topic=wrong, archived=True), (400, None, False))
        self.assertEqual(patch(owner, topic="closed", archived=True), (204, "closed", True))
        self.assertEqual(patch(owner, **self.rooms(owner)["salon"]), (204, "closed", True))
        self.assertEqual(patch(owner, topic="still closed"), (403, "closed", True))
        self.assertEqual(patch(owner, topic="open", archived=False), (204, "open", False))
        self.assertEqual(owner.refusal(server, "PATCH", "rooms/no-salon", '{"topic": "tea"}'), (404, "NOT_FOUND"))

    def test_a_room_is_made_changed_listed_and_left(self):
        (one, two, _), admin, other = self.servers, self.bot("admin", "admin"), Bot(self.cluster, "other")
        new, key = json.dumps({"title": "Планы", "default": True}), {"Idempotency-Key": "a"}
        for server in [one, two]:
            self.assertEqual(admin.ask(server, "POST", "rooms", new, key), (201, {"name": "plany"}))
        self.assertEqual(admin.refusal(two, "POST", "rooms", new), (409, "CHANGE_REFUSED"))
        for wrong in ["{}", "[]", '{"title": 1}', '{"leave": true}']:
            self.assertEqual(admin.refusal(one, "POST", "rooms", wrong)[0], 400, wrong)
        names = [f"m{number:02}" for number in range(50)]
        with Client(one, "admin", admin.token, []) as client:
            for number, name in enumerate(names):
                login = {"invitation": {"id": f"{number:032}", "lasts_ms": 600_000}}
                client.ask("ACCOUNT", content={"kind": "add", "name": name, "role": "member", "login": login})
        _, first = other.ask(two, "GET", "rooms/plany/members")
        _, last = other.ask(one, "GET", f"rooms/plany/members?after={first['next']}")
        self.assertEqual(([it["name"] for it in first["members"] + last["members"]], last["next"]), (["admin", *names], None))
        self.assertTrue(self.rooms(other)["plany"]["default"])

        change = {"title": "Plans", "description": "What comes next", "archived": True}
        self.assertEqual(other.refusal(two, "PATCH", "rooms/plany", json.dumps(change)), (403, "NOT_ALLOWED"))
        self.assertEqual(admin.ask(two, "PATCH", "rooms/plany", json.dumps(change))[0], 204)
        self.assertEqual(admin.ask(one, "DELETE", "rooms/plany/membership")[0], 204)
        rest = {"name": "plany", "members": 50, "is_member": False, "default": False, "private": False, "messages": 0, "topic": None}
        self.assertEqual(self.rooms(other)["plany"], change | rest)

    def test_a_restricted_guest_gets_nothing_of_another_public_room(self):
        one, host, eve = self.servers[0], Bot(self.cluster, "host"), self.bot("eve", "restricted")
        with Client(one, "host", host.token, ["shared", "staff"]) as client:
            client.ask("INVITE", room_id="shared", content={"user": "eve"})
        host.make(one, "staff")
        events, paths = eve.follow(one, "shared"), {}
        for room in ["staff", "shared"]:
            number = host.ask(one, "POST", f"rooms/{room}/files?name=a&text=rumour+@eve", b"plans")[1]["id"]
            [file] = host.ask(one, "GET", f"rooms/{room}/messages/{number}")[1]["files"]
            paths[room] = [f"files/{file['id']}", *(f"rooms/{room}/{it}" for it in ["messages", f"messages/{number}", f"threads/{number}", "members"])]
        self.assertEqual([eve.ask(one, "GET", path)[0] for path in paths["shared"]], [200] * 5)
        self.assertEqual([eve.ask(one, "GET", path)[0] for path in paths["staff"]], [404] * 4 + [403])
        self.assertEqual([data.get("room") for _, data, _ in islice(events, 2)], [None, "shared"])
        events.close()
        self.assertEqual(eve.refusal(one, "GET", "events?rooms=staff"), (403, "NOT_ALLOWED"))
        until("the index has both", lambda: len(host.ask(one, "GET", "search?q=rumour")[1]["messages"]) == 2)
        self.assertEqual([it["room"] for it in eve.ask(one, "GET", "search?q=rumour")[1]["messages"]], ["shared"])
        hidden, unknown = (eve.ask(one, "GET", f"search?q=rumour+in:{room}") for room in ["staff", "nowhere"])
        self.assertEqual((hidden[0], hidden), (400, unknown))
        with Client(one, "eve", eve.token, []) as client:
            self.assertEqual({it["room_id"] for it in client.ask("INBOX")["content"]["items"]}, {"shared"})
        self.assertEqual(list(self.rooms(eve)), ["shared"])
        for path in ["rooms", "rooms/staff/messages"]:
            self.assertEqual(eve.refusal(one, "POST", path, '{"title": "Mine"}'), (403, "NOT_ALLOWED"))
