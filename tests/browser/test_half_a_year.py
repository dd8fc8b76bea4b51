"""What a chat meets with time: a very long thread, a room that becomes public, and a room that is deleted."""

from tests.browser.test_parts import use_menu
from tests.harness.browser import PASSWORD, Case
from tests.harness.servers import Client


class HalfAYear(Case):
    def setUp(self):
        super().setUp()
        self.chat = self.cluster(["127.0.0.1"], "--guests", "no")
        self.chat.add_user("anna", PASSWORD, "--role", "admin")
        self.chat.add_user("bob", PASSWORD)
        self.bob = self.enterContext(Client(self.chat.servers[0], "bob", PASSWORD))

    def enter(self, name):
        page = self.browser(self.chat.url())
        page.log_in(name, PASSWORD)
        return page

    def test_a_long_thread_hides_nothing_and_opens_at_its_first_unread_reply(self):
        with Client(self.chat.servers[0], "anna", PASSWORD) as anna:
            anna.ask("FOLLOW", room_id="lobby")
            anna.say("the outage")
            root = anna.ask("HISTORY", room_id="lobby", content={"last": 1})["content"]["messages"][0]["seq"]
            for number in range(220):
                self.bob.say(f"\x01TAGS +draft/reply={root}\x01reply {number}.")
            read = anna.ask("HISTORY", room_id="lobby", content={"last": 21})["content"]["messages"][0]["seq"]
            anna.ask("READ_THREAD", room_id="lobby", content={"index": root, "up_to": read})
        page = self.enter("anna")
        page.wait_for("#messages .replies", "20 new")
        page.click("#messages .replies")
        page.wait_for("#thread-messages", "reply 200.")
        self.assertNotIn("reply 100.", page.texts("#thread-messages .body"))
        page.screenshot("long-thread")

        def has_scrolled_to_the_root():
            page.js("document.querySelector('#thread-scroller').scrollTop = -1e6")
            return page.texts("#thread-messages .body")[:2] == ["the outage", "reply 0."]

        page.until("the earlier replies are loaded", has_scrolled_to_the_root)

    def test_an_admin_opens_a_room_to_all_and_deletes_it(self):
        self.bob.ask("ROOM", content={"title": "plans", "private": True})
        self.bob.ask("INVITE", room_id="plans", content={"user": "anna"})
        self.bob.ask("JOIN_ROOM", room_id="plans")
        self.bob.say("the budget", "plans")
        page, member = self.enter("anna"), self.enter("bob")
        for window in (page, member):
            window.js("location.hash = 'plans'")
            window.wait_for("#messages", "the budget")
        use_menu(page, "private")
        page.wait_for(".question", "all people and bots in this chat except restricted guests.")
        page.click(".question .danger")
        member.wait_for(".message.readers", "This room is public now.")
        member.screenshot("readers-line")
        page.js("location.hash = '#/admin/rooms'")
        page.wait_for("#admin form", "plans")
        page.screenshot("admin-rooms")
        page.js("location.hash = 'plans'")

        use_menu(page, "delete")
        page.wait_for(".question", "Messages: 2")
        page.screenshot("delete-room")
        page.click(".question .danger")
        page.wait_for("#notice", "is deleted")
        member.wait_for("#notice", "this room was deleted")
        for window in (page, member):
            window.until("the room has left the list", lambda window=window: not any("plans" in name for name in window.texts("#rooms li")))
