"""What an admin does in the page without a terminal: removing accounts, bots and their tokens, archiving rooms, and bans."""

from tests.browser.test_parts import agree, fill, outcome
from tests.harness.browser import PASSWORD, Case
from tests.harness.servers import Client


class DailyWork(Case):
    def setUp(self):
        super().setUp()
        self.servers = self.cluster(["127.0.0.1"])
        self.servers.add_user("ann", PASSWORD, "--role", "admin")
        self.servers.add_user("bob", PASSWORD)

    def client(self, name, password=PASSWORD, rooms=("lobby",)):
        return self.enterContext(Client(self.servers.servers[0], name, password, rooms))

    def log_in(self, address):
        page = self.browser(self.servers.url() + address)
        page.log_in("ann", PASSWORD)
        return page

    def test_erasing_counts_what_the_admin_may_read_and_removing_keeps_the_messages(self):
        self.servers.add_user("eve", PASSWORD)
        bob, eve = self.client("bob"), self.client("eve")
        bob.say("stays")
        self.servers.add_user("cem", PASSWORD)
        group = eve.ask("CREATE", content={"members": ["bob", "cem"]})["room_id"]
        eve.ask("JOIN_ROOM", room_id=group)
        for text, room in (("one", "lobby"), ("two", "lobby"), ("hidden from admins", "bob+eve"), ("hidden, too", group)):
            eve.say(text, room)
        with self.assertRaisesRegex(AssertionError, "NOT_ALLOWED"):
            bob.ask("RESOLVE", content={"messages_of": "eve"})

        page = self.log_in("#/admin/people/eve")
        page.click("form[name=erase] button")
        page.wait_for(".question", "up to 2 messages")
        agree(page)
        page.wait_for("#notice", "@eve is removed")
        page.click("#admin [data-of=bob]")
        page.wait_for("form[name=remove]")
        self.assertEqual(page.js("return notice.textContent"), "")
        page.click("form[name=remove] button")
        agree(page)
        page.wait_for("#notice", "@bob is removed")
        ann = self.client("ann")
        self.assertEqual([account["name"] for account in ann.ask("ACCOUNT", content={"kind": "list"})["content"]["accounts"]], ["ann", "cem"])

        def kept():
            return [message["content"] for message in ann.ask("HISTORY", room_id="lobby", content={"since": 0})["content"]["messages"] if message["type"] == "CHAT" and message.get("content")]

        page.until("only the messages of eve are gone", lambda: kept() == ["stays"])
        page.click("#admin .bar > :last-child")
        fill(page, "bot", full="Bob")
        page.wait_for("form[name=bot]", "bob-2 is free")

    def test_a_bot_gets_a_token_and_a_new_one_after_the_last_is_revoked(self):
        def shown_token():
            page.wait_for("form[name=copy]")
            return page.js("return document.querySelector('form[name=copy] input').value")

        def open_bot():
            page.click("#admin nav [name=people]")
            page.click("#admin [data-of=build-bot]")

        self.client("ci", self.servers.operate("user", "add", "ci", "--bot").stdout.strip())
        page = self.log_in("#/admin/people")
        page.click("#admin .bar .plain")
        fill(page, "bot", full="Build Bot")
        first = shown_token()
        self.client("build-bot", first).say("built")
        self.assertNotIn("revoked", self.servers.operate("audit").stdout)
        people = self.client("bob").ask("PEOPLE")["content"]["people"]
        self.assertEqual([person["name"] for person in people if person.get("bot")], ["build-bot", "ci"])

        open_bot()
        page.click("form[name=revoke] button")
        agree(page)
        outcome(page, "revoke", "Revoked")
        accounts = self.client("ann").ask("ACCOUNT", content={"kind": "list"})["content"]["accounts"]
        self.assertEqual([account.get("tokens") for account in accounts if account["name"] == "build-bot"], [None])
        open_bot()
        page.click("form[name=token] button")
        self.client("build-bot", shown_token())

    def test_a_private_room_of_others_is_archived_and_opened_again(self):
        bob = self.client("bob")
        bob.ask("ROOM", content={"title": "Board <b>", "private": True})
        bob.ask("JOIN_ROOM", room_id="board-b")
        page = self.log_in("#/admin/rooms")
        row = "form[name=archive]:has([href='#board-b'])"
        page.wait_for(row, "Board <b>")
        page.click(f"{row} button")
        page.wait_for(".question", "The room has 1 member.")
        agree(page)
        page.wait_for(row, "archived")
        with self.assertRaisesRegex(AssertionError, "archived"):
            bob.say("too late", "board-b")
        page.click(f"{row} button")
        page.wait_for(row, "Archive it")
        bob.say("again", "board-b")

    def test_a_ban_removes_an_account_or_a_guest_until_it_is_lifted(self):
        # The first user of a room moderates it.
        bob, guest = self.client("bob"), self.client("visitor", None)
        bob.ask("PERSON", content={"display_name": "Bob Stone"})
        page = self.log_in("#lobby")
        page.click("#show-bans")
        for name, refusal in (("nobody", "No account"), ("ann", "do not apply")):
            fill(page, "ban", person=name)
            outcome(page, "ban", refusal)
        for client, typed, user in ((bob, "Bob Stone", "@bob"), (guest, "@visitor", "@visitor")):
            fill(page, "ban", person=typed)
            agree(page)
            page.wait_for(".sheet .rows", user)
            with self.assertRaisesRegex(AssertionError, "BANNED"):
                client.ask("JOIN_ROOM", room_id="lobby")
        page.click("form[name=lift] button")
        page.until("one ban is left", lambda: page.texts("form[name=lift] small") == ["@visitor"])
        bob.ask("JOIN_ROOM", room_id="lobby")

    def test_a_removed_member_learns_the_moderators_display_name(self):
        bob = self.client("bob")
        bob.ask("PERSON", content={"display_name": "Bob Stone"})
        self.servers.add_user("eve", PASSWORD)
        bob.say("hello")
        page = self.browser(self.servers.url() + "#lobby")
        page.log_in("eve", PASSWORD)
        page.wait_for("#talk", "Bob Stone")
        bob.ask("KICK", room_id="lobby", content={"user": "eve", "reason": "<b>noise</b>"})
        page.wait_for("#notice", "Bob Stone\u2069 removed you. \u2068<b>noise</b>")

    def test_the_command_refuses_a_removed_accounts_name(self):
        self.servers.operate("user", "remove", "bob", "--yes")
        self.assertRaisesRegex(AssertionError, "bob-2 is free", self.servers.operate, "user", "add", "bob", "--invite")
        self.assertRaisesRegex(AssertionError, "--user-name bob-2", self.servers.operate, "user", "add", "Bob Stone", "--user-name", "bob", "--invite")
        self.assertNotIn("removed", self.servers.operate("user", "add", "eve", "--invite").stderr)
