"""The audit trail, and the links that an admin makes in the page."""

import json

from tests.harness.bots import Bot, save_authority
from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.servers import Client, until


class Admins(Case):
    def test_the_trail_says_who_did_what_without_texts(self):
        cluster = self.cluster(["127.0.0.1"] * 3, "--compact-after", "10", has_key=True)
        first, second, _ = cluster.servers
        cluster.add_user("ann", PASSWORD, "--role", "admin")
        cluster.add_user("bob", PASSWORD)
        robot = Bot(cluster, "robot")
        with Client(first, "bob", PASSWORD) as bob, Client(second, "ann", PASSWORD) as ann:
            bob.ask("ROOM", content={"title": "board", "private": True})
            bob.ask("JOIN_ROOM", room_id="board")
            bob.say("salaries", "board")
            bob.ask("MODE", room_id="board", content={"change": {"rule": {"key": "salaries"}}})
            with self.assertRaisesRegex(AssertionError, "NOT_ALLOWED"):
                bob.ask("AUDIT")
            ann.ask("ACCOUNT", content={"kind": "role", "name": "robot", "role": "admin"})
            for kind in ("JOIN_ROOM", "LEAVE_ROOM", "JOIN_ROOM"):
                ann.ask(kind, room_id="board")
            index = robot.ask(second, "GET", "rooms/board/messages")[1]["messages"][0]["id"]
            until("the visit is recorded", lambda: "read the private" in cluster.operate("audit", "robot").stdout)
            self.assertEqual(robot.ask(second, "DELETE", f"rooms/board/messages/{index}")[0], 204)
            ann.ask("ROOM", room_id="board", content={"private": False})
        self.assertEqual(cluster.run("audit", "--connect", first.address, check=False).returncode, 1)
        self.assertIn('{"audit":', cluster.run("export", cluster.folder / "n1", "bob", *cluster.key).stdout)
        page = self.browser(cluster.url(), authority=save_authority(cluster))
        page.log_in("ann", PASSWORD)
        page.click("#show-admin")
        first.kill()
        page.until("the page has moved", lambda: page.texts("#server")[0] in ("on n2", "on n3"))
        page.click("button[name=audit]")
        page.wait_for(".audit li", "ann set #board to be public")
        page.screenshot("audit")
        self.assertEqual(page.texts(".audit p")[5::-1], [
            "bob set a key in #board", "ann gave robot the role admin", "ann read the private room #board as an admin",
            "robot read the private room #board as an admin", f"robot deleted message {index} of bob in #board", "ann set #board to be public",
        ])
        page.type("form[name=audit] input", "@Bob" + ENTER)
        page.until("only bob's are left", lambda: len(page.texts(".audit li")) == 3)
        self.assertIn(f"https://{cluster.named(page.server()).address}/hooks/", self.webhook(page))

        cluster.operate("user", "remove", "bob", "--messages", "--yes")
        trail = cluster.operate("audit", "--format", "json").stdout
        self.assertNotIn("salaries", trail)
        self.assertEqual([one["act"][:7] for one in map(json.loads, trail.splitlines()) if one.get("user") == "bob"], ["removed"])
        first.start()
        self.assertEqual(cluster.wait().operate("audit", "--format", "json").stdout, trail)

    def test_the_page_uses_the_one_address(self):
        cluster = self.cluster(["127.0.0.1"], "--chat-url", "chat.test/team")
        cluster.add_user("ann", PASSWORD, "--role", "admin")
        page = self.browser(cluster.url())
        page.log_in("ann", PASSWORD)
        page.click("#show-admin")
        self.assertIn("https://chat.test/team/hooks/alerts/", self.webhook(page))

    def webhook(self, page):
        page.click("button[name=webhooks]")
        page.type("[name=sender]", "alerts")
        page.type("form[name=webhook] [name=room]", "lobby" + ENTER)
        find = "return [...document.querySelectorAll('input')].find((one) => one.value.includes('/hooks/'))?.value"
        return page.until("there is an address", lambda: page.js(find))
