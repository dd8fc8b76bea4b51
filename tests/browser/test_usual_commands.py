"""The commands that people know from Slack, and adding a person to a conversation."""

from tests.browser.test_parts import use_menu
from tests.browser.test_typed_lines import submit
from tests.harness.browser import ESCAPE, PASSWORD, Case
from tests.harness.servers import Client


class UsualCommands(Case):
    def setUp(self):
        super().setUp()
        cluster = self.cluster(["127.0.0.1"])
        for name in ("anna", "bob", "carol"):
            cluster.add_user(name, PASSWORD)
        self.carol, self.page = self.enterContext(Client(cluster.servers[0], "carol", PASSWORD)), self.browser(cluster.url())
        self.carol.ask("PERSON", content={"user": "carol", "display_name": "Carol King"})
        self.page.log_in("anna", PASSWORD)
        self.page.say("hello")

    def test_each_command_acts_or_opens_its_dialog(self):
        page = self.page
        for line, status in (("/status At lunch :pizza:", "At lunch 🍕"), ("/status clear", "Online")):
            submit(page, line)
            page.wait_for("#my-status", status)
        submit(page, too_long := "/status " + "x" * 300)
        page.until("the refused line is back", lambda: page.js("return field.value") == too_long)
        self.assertEqual(submit(page, "/leave now"), "/leave now")
        for line, status in (("/dnd for 5 minutes", "Do not disturb"), ("/dnd off", "Online")):
            submit(page, line)
            page.wait_for("#my-status", status)
        for line, shown in (("/status", "[name=profile]"), ("/dnd", "[name=pause]"), ("/dnd a while", "[name=pause]"), ("/dm", "#chooser-list li")):
            submit(page, line)
            page.wait_for(shown)
            page.press(ESCAPE)
            page.until("the dialog is closed", lambda: not page.shows("dialog[open]"))
        submit(page, "/leave")
        page.until("the room is left", lambda: page.label("lobby") is None)

        submit(page, "/dm King a secret")
        page.click(".who [value=carol]")
        page.wait_for("#title", "Carol King")
        page.wait_for("[data-state=safe] .body", "a secret")

    def test_an_added_person_gets_a_new_conversation(self):
        page = self.page
        submit(page, "/dm @bob a secret")
        page.wait_for("[data-state=safe] .body", "a secret")
        use_menu(page, "add")
        page.wait_for("#chooser-note", "see nothing of the old conversation")
        page.click("#chooser-list [value=carol]")
        self.assertEqual(page.texts("#chooser-list b"), ["Carol King"])
        page.click("#chooser-go")
        page.wait_for("#title", "bob, Carol King")
        page.say("welcome")
        group = page.js("return location.hash.slice(1)")
        self.carol.ask("JOIN_ROOM", room_id=group)
        self.assertEqual([one["content"] for one in self.carol.ask("HISTORY", room_id=group, content={"last": 9})["content"]["messages"]], ["welcome"])
