"""The field and its buttons, and what the page offers to the first user of a room."""

from tests.browser.test_parts import fill
from tests.harness.browser import CONTROL, ENTER, ESCAPE, PASSWORD, RELEASE, UP, Case
from tests.harness.servers import Client


class Writing(Case):
    def test_nothing_that_is_typed_is_lost_or_changed(self):
        cluster = self.cluster(["127.0.0.1"])
        cluster.add_user("ann", PASSWORD)
        for name in ("jo", "joanna"):
            cluster.invite(name)
        page = self.browser(cluster.url(), prefs={"profile.default_content_setting_values.notifications": 2})
        page.log_in("ann", PASSWORD)
        page.say("// TODO")
        page.type("#field", UP + " later")
        for room in ("other", "lobby"):
            page.js("location.hash = arguments[0]", room)
            page.wait_for("#title", room)
        page.type("#field", ENTER)
        page.until("the edit was kept", lambda: page.messages() == ["// TODO later"])
        page.type("#field", "ask:\uff20jo")
        page.until("both are offered", lambda: page.texts("#suggestions bdi") == ["jo", "joanna"])
        everything = CONTROL + "a" + RELEASE
        page.type("#field", ESCAPE + everything + "tea " + everything)
        for tool, text in (("bold", "**tea** "), ("italic", "***tea*** "), ("bold", "*tea* "), ("list", "- *tea* ")):
            page.click(f"#composer [name={tool}]")
            self.assertEqual(page.js("return document.querySelector('#field').value"), text)
        page.click(".message time")
        page.click(".tools .quick")
        page.wait_for(".reactions", "👍 1")

        code = "\n".join(["a = b * c"] * 400)
        with Client(cluster.servers[0], "bob") as bob:
            bob.say(f"```\n{code}\n```")
        page.js("navigator.clipboard.writeText = async (text) => { window.copied = text }")
        page.click(".copy-code")
        self.assertEqual(page.js("return window.copied"), code)
        page.own_menu("#notifications")
        page.js("document.querySelector('#own-menu').close()")
        page.wait_for("#notice", "allow them")

        page.click("#room-menu")
        self.assertEqual([page.shows(f".menu [name={name}]") for name in ("edit", "private", "archive")], [True, False, False])
        page.click(".menu [name=edit]")
        page.wait_for("[name=heading]")
        fill(page, "room", topic="green tea")
        page.wait_for("#topic", "green tea")

    def test_keys_and_suggestions_help_to_write(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        page.log_in("ann")
        page.type("#field", f"```{ENTER}make{ENTER}```{ENTER}")
        page.wait_for(".body pre", "make")
        page.type("#field", CONTROL + "b" + RELEASE + "loud" + ENTER)
        page.wait_for(".body strong", "loud")
        for typed, offered in (("/to", "/topic"), ("see #lo", "#lobby")):
            page.type("#field", typed)
            page.wait_for("#suggestions", offered)
            page.type("#field", ENTER)
        self.assertEqual(page.js("return document.querySelector('#field').value"), "/topic see #lobby ")
