"""A team's first minutes, without the manual: real names, the first admin's steps, and advice for a guest and for a phone."""

import json
import subprocess

from tests.harness.browser import ENTER, ESCAPE, IS_FIREFOX, PASSWORD, TAB, Case
from tests.harness.doors import ask
from tests.harness.exports import packed
from tests.harness.servers import ENV, PROGRAM


def value(page, selector):
    page.wait_for(selector)
    return page.js("return document.querySelector(arguments[0]).value", selector)


def expect_value(page, selector, wanted):
    page.until(f"{selector} has {wanted!r}", lambda: value(page, selector) == wanted)


def choose_password(page):
    page.type("#new-password", PASSWORD)
    page.type("#new-again", PASSWORD + ENTER)


def expect_done(page, *steps):
    page.until(f"{steps} are done", lambda: page.texts("#first-steps .done b") == list(steps))


class NewTeam(Case):
    def test_the_first_admin_brings_a_team_in_and_they_talk_on_without_the_leader(self):
        chat = self.cluster(["127.0.0.1"] * 3, "--guests", "no")
        link = chat.invite("admin", "--role", "admin")
        for name, token in (("admin", "rt-" + "0" * 32), ("nobody", link.rpartition(":")[2])):
            self.assertEqual(ask(chat.servers[0], "LOGIN", {"kind": "invited", "name": name, "token": token})["code"], "WRONG_PASSWORD")
        admin = self.browser(link)
        admin.type("#name", "Anna Berg")
        self.assertEqual(value(admin, "#user-name"), "admin")
        admin.picture("first-admin")
        choose_password(admin)
        admin.wait_for("#greeting-title", "Anna Berg")
        admin.wait_for("#first-steps")
        expect_done(admin)
        admin.click("#step-name")
        admin.type("[name=team] input", "Tea Works" + ENTER)
        expect_done(admin, "Name your team")
        admin.screenshot("first-steps")

        admin.click("#invite")
        admin.type("#chooser-field", "Jürgen Groß")
        admin.picture("invite-new")
        admin.press(ENTER)
        expect_value(admin, "[name=invite] [name=user]", "jurgen-gross")
        admin.screenshot("invite-form")
        admin.press(ENTER)
        other = self.browser(value(admin, "input[name=link]"))
        admin.screenshot("invite-link")
        admin.press(ESCAPE)
        expect_done(admin, "Name your team", "Invite people")
        admin.picture("first-steps")
        expect_value(other, "#name", "Jürgen Groß")
        other.screenshot("invited")
        choose_password(other)
        other.say("Guten Tag")
        admin.wait_for(".message .head b", "Jürgen Groß")
        self.assertFalse(other.shows("#first-steps"))

        leader = chat.named(json.loads(chat.operate("status", "--format", "json").stdout)["leader"])
        leader.kill()
        admin.say("still here?")
        other.say("ja")
        admin.until("both have all", lambda: admin.messages() == other.messages() == ["Guten Tag", "still here?", "ja"])
        leader.start()
        chat.wait(leader)

        other.own_menu("#leave")
        other.js("document.querySelector('#name').value = ''")
        other.type("#name", "Jürgen Groß")
        other.press(TAB)
        self.assertEqual(other.js("return document.activeElement.id"), "password")
        other.type("#password", PASSWORD + ENTER)
        other.own_menu("#leave")
        other.js("document.querySelector('#name').value = ''")
        other.type("#name", "Anna Berg")
        other.type("#password", PASSWORD + ENTER)
        other.wait_for("#welcome-error", "your user name always works")
        in_terminal = [PROGRAM, "client", "--connect", chat.servers[0].address, "--name", "Jürgen Groß"]
        subprocess.run(in_terminal, input="vom Terminal", text=True, env=ENV | {"ROUNDTABLE_PASSWORD": PASSWORD}, check=True, capture_output=True)
        admin.wait_for(".message", "vom Terminal")

        admin.click("#step-invite")
        admin.type("[name=invite] [name=full]", "Jürgen Groß" + ENTER)
        admin.wait_for("dialog.question", "already has the account @jurgen-gross")
        admin.press(ESCAPE)
        admin.press(ESCAPE)
        admin.click("#step-invite")
        admin.click(".sheet .quiet")
        admin.click("[name=invite-many] button")
        other.go("about:blank")
        other.go(value(admin, "input[name=link]"))
        admin.press(ESCAPE)
        other.type("#name", "Jürgen Groß")
        choose_password(other)
        other.wait_for("#welcome-error", "is taken")
        self.assertEqual(value(other, "#name"), "Jürgen Groß")
        other.type("#user-name", "2" + ENTER)
        other.wait_for("#me", "Jürgen Groß")

        admin.click("#step-import")
        admin.wait_for(".stages", "Export your history")
        self.assertNotIn("--", admin.js("return document.querySelector('.sheet').innerText"))
        admin.click(".sheet summary")
        admin.wait_for(".sheet .command", "roundtable import slack")
        admin.screenshot("import-step")
        admin.press(ESCAPE)
        chat.operate("import", "slack", packed(self.folder() / "export.zip", {"users.json": [{"id": "U1", "name": "ann"}], "channels.json": []}))
        expect_done(admin, "Name your team", "Invite people", "Import history")
        admin.click("#greeting-close")
        admin.reload()
        admin.wait_for("#show-admin")
        self.assertFalse(admin.shows("#greeting"))

    def test_a_guest_gives_a_real_name_and_gets_an_account(self):
        chat = self.cluster(["127.0.0.1"])
        page = self.browser(chat.url())
        page.type("#name", "Мария")
        expect_value(page, "#user-name", "mariia")
        page.screenshot("guest-name")
        page.press(ENTER)
        page.wait_for("#me", "mariia")
        page.type("#field", "/nick José" + ENTER)
        page.wait_for("#me", "jose")
        page.click("#get-account")
        page.wait_for(".sheet p", "Ask an admin")
        page.wait_for(".sheet .command", chat.servers[0].address)
        page.screenshot("get-account")
        page.press(ESCAPE)

        chat.operate("settings", "set", "registration", "open")
        page.own_menu("#leave")
        page.click("#no-account")
        page.wait_for(".sheet p", "type your name and a new password")
        page.press(ESCAPE)
        page.js("document.querySelector('#name').value = ''")
        page.type("#name", "李明")
        page.click("#use-password")
        page.type("#password", PASSWORD + ENTER)
        page.wait_for("#welcome-error", "type your user name")
        page.press("li-ming" + ENTER)
        page.wait_for("#me", "李明")
        self.assertIn("li-ming", chat.operate("user", "list").stdout)
        self.assertFalse(page.shows("#get-account"))

        if IS_FIREFOX:
            return
        # A tab of an iPhone has no notifications.
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source="delete window.Notification")
        page.devtools("Emulation.setTouchEmulationEnabled", enabled=True)
        page.reload()
        page.click("#greeting-notify")
        page.wait_for(".sheet .steps", "Add to Home Screen")
        page.screenshot("install")
