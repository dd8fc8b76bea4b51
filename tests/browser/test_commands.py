"""The slash commands of bots in the page."""

from contextlib import closing

from tests.browser.test_parts import ADMIN, fill
from tests.harness.bots import Bot
from tests.harness.browser import ENTER, PASSWORD, Case


class Commands(Case):
    def test_an_admin_gives_a_command_and_uses_it(self):
        cluster = self.cluster(["127.0.0.1"])
        cluster.add_user("anna", PASSWORD, "--role", "admin")
        bot, server, page = Bot(cluster, "butler"), cluster.servers[0], self.browser(cluster.url())
        page.log_in("anna", PASSWORD)
        page.click(ADMIN)
        page.click(".sheet nav [name=commands]")
        fill(page, "command", command="/deploy-2", bot="@butler", hint="deploy a version")
        page.wait_for(".sheet .rows", "/deploy-2 of @butler")
        page.screenshot("commands")
        page.click(".sheet [title=Close]")

        page.type("#field", "/dep")
        page.wait_for("[role=option]", "deploy a version")
        page.press(f"{ENTER}v1{ENTER}")
        page.wait_for("#bot-replies", "butler is not connected")
        self.assertEqual(page.js("return document.querySelector('#field').value"), "/deploy-2 v1")

        events = self.enterContext(closing(bot.follow(server, None)))
        self.assertEqual(next(events)[0], "ready")
        page.press(ENTER)
        command = next(data for name, data, _ in events if name == "command")
        self.assertEqual(bot.ask(server, "POST", f"commands/{command['id']}", f"**{command['text']}** is <b>out</b>")[0], 204)
        page.wait_for("#bot-replies .body", "v1 is <b>out</b>")
        page.screenshot("command-reply")
        page.click("#bot-replies .close")
        page.until("the reply is closed", lambda: not page.shows("#bot-replies"))
        for slip in ["/Deploy-2 capital", " /deploy-2 space"]:
            page.type("#field", slip + ENTER)
            command = next(data for name, data, _ in events if name == "command")
            self.assertEqual(command["text"], slip.split()[1])
            bot.ask(server, "POST", f"commands/{command['id']}")
        page.type("#field", f"/deploy-2 @anna\u2005now{ENTER}")
        self.assertEqual(next(data["text"] for name, data, _ in events if name == "command"), "@anna now")
        self.assertEqual(page.messages(), [])
