"""A poll is a message whose votes are reactions."""

from tests.browser.test_parts import fill, outcome, use_menu
from tests.harness.browser import ENTER, PASSWORD, TAB, Case
from tests.harness.servers import Client

ONE, TWO = "1\ufe0f\u20e3", "2\ufe0f\u20e3"
MARKUP = "<b>**Friday**</b> @channel"


class Polls(Case):
    def setUp(self):
        super().setUp()
        cluster = self.cluster(["127.0.0.1"])
        cluster.add_user("anna", PASSWORD)
        cluster.add_user("bob", PASSWORD, "--role", "admin")
        self.bob, self.page = self.enterContext(Client(cluster.servers[0], "bob", PASSWORD)), self.browser(cluster.url())
        self.page.log_in("anna", PASSWORD)
        self.page.say("hello")

    def last_message(self):
        self.page.wait_for("[data-state=safe] .poll")
        return self.bob.ask("HISTORY", room_id="lobby", content={"last": 1})["content"]["messages"][0]

    def expect_voters(self, *names, within="#messages"):
        def shown():
            return tuple(text.strip("\u2068\u2069") for text in self.page.texts(f"{within} .poll button small"))

        self.page.until(f"the voters are {names}", lambda: shown() == names)

    def test_a_question_is_shown_as_typed(self):
        questions = ["> 50 guests?", "# of chairs?", "1. May or June?", "- or +?"]
        for question in questions:
            self.bob.say(f"\x01TAGS +roundtable/poll\x01📊 {question}\n{ONE} a\n{TWO} b\nTo vote, react to this poll with one number.")
        self.page.until("all are shown", lambda: self.page.texts(".message:has(.poll) .body") == questions)

    def test_a_person_has_one_vote(self):
        page = self.page
        page.type("#field", f"/poll Which day?{ENTER}")
        fill(page, "poll", options="Monday\n Monday")
        outcome(page, "poll", "different options")
        fill(page, "poll", options=f"Monday\n\n{MARKUP}")
        poll = self.last_message()
        self.assertIn(f"Which day?\n{ONE} Monday\n{TWO} ", poll["content"])
        self.assertEqual(page.texts(".poll bdi"), ["Monday", MARKUP])

        page.type(".poll button", ENTER)
        self.expect_voters("anna", "")
        page.press(TAB + ENTER)
        self.expect_voters("", "anna")
        page.press(ENTER)
        self.expect_voters("", "")
        # The second click comes before the answer to the first.
        page.js("for (const option of document.querySelectorAll('.poll button')) option.click()")
        self.expect_voters("", "anna")

        for emoji in (ONE, TWO, "🎉"):
            self.bob.ask("REACT", room_id="lobby", content={"index": poll["seq"], "emoji": emoji})
        page.wait_for(".reactions", "🎉")
        self.assertEqual(page.texts(".reactions button"), ["🎉 1"])
        page.until("bob's second vote has replaced the first", lambda: page.texts(".poll button b") == ["0", "2"])

        def open_menu():
            page.click("[data-state=safe]:has(.poll) .body")
            page.click(".tools .others")

        open_menu()
        page.click(".menu [name=close-poll]")
        page.click(".question .danger")
        page.wait_for(".poll", "This poll is closed. 2 people have voted.")
        self.assertEqual(len(page.texts(".poll button:disabled")), 2)
        page.screenshot("closed-poll")

        open_menu()
        page.wait_for(".menu [name=delete]")
        self.assertFalse(page.shows(".menu [name=edit]"))
        page.click(".menu [name=delete]")
        page.click(".question .danger")
        page.until("the poll is gone", lambda: not page.shows(".poll"))

    def test_several_votes_are_allowed_until_the_room_is_archived(self):
        page = self.page
        use_menu(page, "poll")
        fill(page, "poll", question="Which days?", options="Monday\nFriday", choices="several")
        self.bob.say(f"\x01TAGS +draft/reply={self.last_message()['seq']}\x01any day")
        page.click(".poll button")
        page.click(".replies")
        page.click("#thread .poll button + button")
        self.expect_voters("anna", "anna", within="#thread")
        self.bob.ask("ROOM", room_id="lobby", content={"archived": True})
        page.until("nobody can vote", lambda: len(page.texts(".poll button:disabled")) == 4)
