"""The addresses of incoming webhooks, at three servers with TLS."""

import json
import os
import unittest

from tests.harness.browser import PASSWORD
from tests.harness.hooks import Hooked
from tests.harness.servers import Client


class Addresses(unittest.TestCase):
    def test_an_address_posts_into_its_room_at_any_server_until_it_is_revoked(self):
        team = Hooked(self, "--frame-bytes-max", "65536")
        servers, first = team.servers, team.servers.servers[0]
        servers.add_user("anna", PASSWORD, "--role", "admin")
        anna = self.enterContext(Client(first, "anna", PASSWORD, ["ops", "lobby"]))
        path, other = team.add("alerts", "ops"), team.add("alerts", "lobby")
        self.assertRegex(servers.operate("user", "list").stdout, r"alerts +ops +[0-9a-f]{8}")
        self.assertRaisesRegex(AssertionError, "choose another name", team.add, "anna", "ops")

        anna.ask("ACCOUNT", content={"kind": "access", "room": "ops", "change": "private"})
        for channel in ("#lobby", "anna", "@anna", "#opz"):
            self.assertEqual(team.post(path, json.dumps({"text": "astray", "channel": channel})), (404, "channel_not_found"))
        for number, channel in enumerate(["#ops", "CRT0OPSZ0", ""]):
            self.assertEqual(team.post(path, json.dumps({"text": f"*{number}*", "channel": channel}), number), (200, "ok"))
        self.assertEqual(team.post(path, "payload=%7B%22text%22%3A%22a+form%22%7D"), (200, "ok"))
        parts = '--b\r\nContent-Disposition: form-data; name="payload"\r\n\r\n{"text":"a part"}\r\n--b--\r\n'
        self.assertEqual(team.post(path, parts, **{"Content-Type": "multipart/form-data; boundary=b"}), (200, "ok"))
        self.assertEqual(anna.heard(), ["**0**", "**1**", "**2**", "a form", "a part"])
        self.assertEqual(len(anna.ask("HISTORY", room_id="lobby")["content"].get("messages", [])), 0)

        self.assertEqual(team.post(path, "{"), (400, "invalid_payload"))
        self.assertEqual(team.post(path, "{}"), (400, "no_text"))
        self.assertEqual(team.post(path, json.dumps({"text": "a" * 70_000})), (413, "msg_too_long"))
        self.assertEqual(team.post(path.replace("alerts", "anna"), '{"text":"x"}'), (404, "no_service"))
        secret = path.rsplit("/", 1)[1]
        self.assertEqual(team.post("/api/v1/rooms/ops/messages", "x", Authorization=f"Bearer {secret}")[0], 401)
        self.assertRaisesRegex(AssertionError, "WRONG_PASSWORD", Client, first, "alerts", secret)
        anna.ask("ACCOUNT", content={"kind": "access", "room": "ops", "change": "archived"})
        self.assertEqual(team.post(path, '{"text":"x"}'), (403, "action_prohibited"))

        [revoked] = [it["id"] for it in anna.ask("ACCOUNT", content={"kind": "list"})["content"]["webhooks"] if it["room"] == "ops"]
        servers.operate("user", "revoke", "alerts", revoked[:8])
        for number in range(3):
            self.assertEqual(team.post(path, '{"text":"x"}', number), (404, "no_service"))
        self.assertEqual(anna.ask("ROOMS", room_id="ops")["content"]["rooms"][0]["invited"], ["anna"])

        first.kill()
        servers.wait(*servers.servers[1:])
        self.assertEqual(team.post(other, '{"text":"still here"}', 1), (200, "ok"))
        for file in filter(os.path.isfile, servers.folder.rglob("*")):
            self.assertNotIn(secret[3:].encode(), file.read_bytes(), file)
