"""Pins, saved messages, the status and photos."""

import json
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.bots import Bot, connect
from tests.harness.servers import Client, Cluster, until

PICTURE = b"GIF89a" + bytes(100)


def transfer(server, method, path, body=None):
    with closing(connect(server)) as connection:
        connection.request(method, path, body)
        answer = connection.getresponse()
        return answer.status, answer.read()


class Marks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = cls.enterClassContext(closing(Cluster(folder, ["127.0.0.1"] * 3)))
        cls.servers = cls.cluster.wait().servers

    def client(self, name, role="member"):
        token = Bot(self.cluster, name).token
        self.cluster.operate("user", "role", name, role)
        return self.enterContext(Client(self.servers[0], name, token, rooms=()))

    def test_a_bot_pins_saves_and_has_a_status(self):
        one, other, _ = self.servers
        bot = Bot(self.cluster, "ci")
        root = bot.post(one, "builds", "green")
        events = self.enterContext(closing(bot.follow(other, "builds")))
        self.assertEqual(next(events)[0], "ready")
        for what, listing in (("pin", "rooms/builds/pins"), ("saved", "me/saved")):
            for method, expected in (("PUT", [("green", what == "pin")]), ("DELETE", [])):
                for _ in range(2):
                    self.assertEqual(bot.ask(one, method, f"rooms/builds/messages/{root}/{what}")[0], 204)
                self.assertEqual([(it["text"], it["pinned"]) for it in bot.ask(other, "GET", listing)[1]["messages"]], expected)
            self.assertEqual(bot.refusal(one, "PUT", f"rooms/builds/messages/999999/{what}"), (404, "NOT_FOUND"))
        bot.ask(one, "POST", "rooms/builds/messages", json.dumps({"text": "red", "thread": root, "in_room": True}), {"Content-Type": "application/json"})
        self.assertEqual([next(events)[:2] for _ in range(2)], [("pin", {"id": root, "room": "builds", "removed": it}) for it in (False, True)])
        self.assertTrue(next(events)[1]["in_room"])
        ann = self.client("ann")
        for method, status in (("PUT", "building"), ("DELETE", None)):
            self.assertEqual(bot.ask(one, method, "me/status", status)[0], 204)
            self.assertEqual(ann.ask("PEOPLE", content={"names": ["ci"]})["content"]["people"][0].get("status"), status)

    def test_a_photo_is_for_colleagues_and_goes_with_its_account(self):
        bob, eve, outsider = self.client("bob"), self.client("eve"), self.client("outsider", "restricted")

        def set_photo(data):
            upload = bob.ask("UPLOAD", content={"name": "photo", "size": len(data)})["content"]
            self.assertEqual(transfer(self.servers[0], "PUT", upload["path"], data)[0], 204)
            self.assertRaisesRegex(AssertionError, "no such file", eve.ask, "PROFILE", content={"photo": upload["file"]})
            bob.ask("PROFILE", content={"photo": upload["file"]})
            return {"file": upload["file"]}

        for wrong in (b"<svg/>", PICTURE + bytes(200_000)):
            self.assertRaisesRegex(AssertionError, "a photo is a picture", set_photo, wrong)
        former, photo = set_photo(PICTURE + b"1"), set_photo(PICTURE)
        guest = self.enterContext(Client(self.servers[0], "guest"))
        for client, file in ((eve, former), (outsider, photo), (guest, photo)):
            self.assertRaisesRegex(AssertionError, "no such file", client.ask, "DOWNLOAD", content=file)
        path = eve.ask("DOWNLOAD", content=photo)["content"]["path"]
        self.assertEqual(transfer(self.servers[2], "GET", path), (200, PICTURE))
        self.cluster.operate("user", "remove", "bob")
        until("the photo is gone", lambda: transfer(self.servers[2], "GET", path)[0] == 404)
