"""The parts of the chat page: Markdown, emoji, the dialogs, and what the page weighs."""

import gzip
import os
import re
import unittest
import urllib.request
from pathlib import Path

from tests.harness.browser import DIRECT, ENTER, PASSWORD, Case
from tests.harness.servers import Client

ESCAPE, RIGHT, DOWN = "\ue00c", "\ue014", "\ue015"
ADMIN = "#show-admin"
NEW_PASSWORD = "another long phrase"


def fill(page, form, **values):
    """Fills in the fields of a form in a dialog, and submits it."""
    for name, value in values.items():
        field = f".sheet form[name={form}] [name={name}]"
        page.wait_for(field)
        page.js("const field = document.querySelector(arguments[0]); field.value = arguments[1]; field.dispatchEvent(new Event('input'))", field, value)
    page.click(f".sheet form[name={form}] button:not(.recognised *)")


def outcome(page, form, text):
    page.wait_for(f".sheet form[name={form}] .outcome", text)


def agree(page):
    page.click(".question .danger")


def use_menu(page, name):
    page.click("#room-menu")
    page.click(f".menu [name={name}]")


def open_row(page, text):
    page.type(".sheet .bar input", text)
    page.click(".sheet .rows:not([aria-busy]) button")


class Texts(Case):
    def test_hostile_markdown_is_drawn_in_time(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        checks = Path(__file__).with_name("hostile_markdown.js").read_text()
        self.addCleanup(page.call, "/timeouts", page.call("/timeouts"))
        page.call("/timeouts", {"script": 120_000})
        self.assertEqual(page.js(f"const check = {checks} return import('./chat/text/formatted.js').then(check)"), [])

    def test_emoji_are_completed_replaced_and_picked(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        page.log_in("alice")
        page.say("at 12:30:45 :)")
        self.assertNotIn("table.txt", page.js("return performance.getEntriesByType('resource').map(({ name }) => name).join()"))
        page.type("#field", "done :thumbs")
        page.wait_for("#suggestions [aria-selected=true]", ":thumbsup:")
        page.screenshot("suggestions")
        page.type("#field", DOWN + ENTER + ":tada::+1: `:tada:` a::b::c :nothing: https://a.example/:tada:/" + ENTER)
        page.wait_for("[data-state=safe] .body", "done 👎 🎉👍 :tada: a::b::c :nothing: https://a.example/:tada:/")

        def pick(*keys):
            page.js("document.querySelector('#field').value = ''")
            page.click("#composer [name=react]")
            page.wait_for(".picker h3", "Smileys")
            page.screenshot("picker")
            for selector, typed in keys:
                page.type(selector, typed)
            page.until("the picker is gone", lambda: not page.texts(".picker"))
            return page.js("return document.querySelector('#field').value")

        self.assertEqual(pick((".picker select", DOWN * 3), (".picker input", "thumbs" + DOWN + RIGHT + ENTER)), "👎🏽")
        self.assertEqual(pick((".picker input", ENTER)), "👎🏽")
        self.assertEqual(pick((".picker input", "cat" + ESCAPE)), "")
        self.assertTrue(page.shows("#field:focus"))

    def test_the_page_weighs_less_than_260_kb(self):
        url = self.cluster(["127.0.0.1"]).url()

        def fetched(path):
            with DIRECT.open(urllib.request.Request(url + path, headers={"Accept-Encoding": "gzip"})) as answer:
                return answer.read(), answer.headers

        def weight(path):
            body, headers = fetched(path)
            return len(body) + len("HTTP/1.1 200 OK\r\n\r\n") + sum(len(f"{name}: {value}\r\n") for name, value in headers.items())

        # The service worker fetches all files at the first visit, also those of the dialogs.
        files = re.findall(r"\w+/chat/[\w./]+", gzip.decompress(fetched("service_worker.js")[0]).decode())
        self.assertEqual(sum(file.endswith("/bundle.js") for file in files), 1)
        self.assertLess(sum(map(weight, ["", "service_worker.js", "manifest.webmanifest", *files])), 260_000)
        for path in ["", "service_worker.js", *(file for file in files if file.endswith(("worker.js", ".svg")))]:
            self.assertIn("default-src 'none'", fetched(path)[1]["Content-Security-Policy"])


@unittest.skipUnless(os.environ.get("LONG"), "takes a minute: make team-test")
class Dialogs(Case):
    def setUp(self):
        self.servers = self.cluster(["127.0.0.1"], "--guests", "no")
        self.servers.add_user("alice", PASSWORD, "--role", "admin")
        self.page = self.browser(self.servers.url())
        self.page.log_in("alice", PASSWORD)

    def client(self, name, password, rooms=()):
        return self.enterContext(Client(self.servers.servers[0], name, password, rooms))

    def link(self):
        self.page.wait_for(".sheet [name=link]")
        return self.page.js("return document.querySelector('input[name=link]').value")

    def test_an_admin_invites_a_person_and_manages_the_account(self):
        page = self.page
        self.servers.add_user("li-lei", PASSWORD)
        page.click(ADMIN)
        page.click(".sheet .bar .primary")
        fill(page, "invite", user="li-lei")
        outcome(page, "invite", "@li-lei is taken")
        page.screenshot("invite")
        fill(page, "invite", user="", full="李雷 <b>")
        outcome(page, "invite", "choose a user name")
        fill(page, "invite", user="li-lei-b")
        link = self.link()
        self.assertRegex(link, re.escape(self.servers.url()) + "#invitation=li-lei-b:rt-[0-9a-f]{32}$")
        fill(page, "copy")
        outcome(page, "copy", "is copied")
        page.screenshot("invitation")
        invited = self.browser(link)
        invited.type("#new-password", PASSWORD)
        invited.type("#new-again", PASSWORD + ENTER)
        invited.server()

        page.click(".sheet [title=Back]")
        page.wait_for(".sheet .rows bdi", "李雷 <b>")
        page.screenshot("people")
        open_row(page, "李")
        fill(page, "role", role="moderator")
        outcome(page, "role", "moderator")
        fill(page, "disable")
        page.wait_for(".question")
        page.screenshot("question")
        page.type(".question button", ESCAPE)
        self.assertRegex(self.servers.operate("user", "list").stdout, "li-lei-b +moderator +password")
        fill(page, "disable")
        agree(page)
        invited.wait_for("#password")
        outcome(page, "disable", "disabled")
        fill(page, "disable")
        outcome(page, "disable", "enabled")
        page.screenshot("person")
        self.client("li-lei-b", PASSWORD)
        fill(page, "reset")
        agree(page)
        self.assertNotEqual(self.link(), link)
        self.assertRegex(self.servers.operate("user", "list").stdout, "li-lei-b +moderator +invited")

    def test_an_admin_manages_a_room(self):
        page = self.page
        self.servers.add_user("bob", PASSWORD)
        bob = self.client("bob", PASSWORD)
        page.go(self.servers.url() + "#plans")
        page.say("a secret")
        use_menu(page, "private")
        agree(page)
        page.wait_for("#title.locked")
        self.assertRaises(AssertionError, bob.ask, "JOIN_ROOM", room_id="plans")
        page.type("#field", "/invite nobody" + ENTER)
        page.wait_for("#notice", "no account")
        page.js("document.querySelector('#field').value = ''")
        page.type("#field", "/invite bob" + ENTER)
        page.wait_for("#notice", "You invited")
        bob.ask("JOIN_ROOM", room_id="plans")
        self.assertEqual([item["reason"] for item in bob.ask("INBOX")["content"]["items"]], ["invitation"])
        use_menu(page, "archive")
        agree(page)
        page.wait_for("#no-writing", "archived")
        self.assertRaises(AssertionError, bob.say, "too late", "plans")
        page.click("#members-panel [data-name=bob] .remove")
        agree(page)
        page.until("bob is removed", lambda: not page.shows("#members-panel [data-name=bob]"))
        self.assertRaises(AssertionError, lambda: self.client("bob", PASSWORD, ["plans"]))

    def test_a_user_ends_a_login_and_changes_the_password(self):
        page, other = self.page, self.browser(self.servers.url())
        other.log_in("alice", PASSWORD)
        page.own_menu("#show-profile")
        fill(page, "profile", display="Alice Ångström")
        outcome(page, "profile", "saved")
        page.click(".sheet [title=Close]")
        page.own_menu("#show-logins")
        page.wait_for(".devices")
        self.assertEqual(self.client("alice", PASSWORD).ask("PEOPLE")["content"]["people"][0]["display_name"], "Alice Ångström")
        page.screenshot("account")
        self.assertEqual(len([name for name in page.texts(".devices bdi") if name.endswith(" on Linux")]), 2)
        fill(page, "end-login")
        agree(page)
        other.wait_for("#password")

        other.log_in("alice", PASSWORD)
        fill(page, "password", old="not the password", chosen=NEW_PASSWORD, again=NEW_PASSWORD)
        outcome(page, "password", "current password is wrong")
        fill(page, "password", old=PASSWORD)
        outcome(page, "password", "is changed")
        other.wait_for("#password")
        page.click(".sheet [title=Close]")
        page.say("still here")
        page.reload()
        page.say("and after a reload")
        self.client("alice", NEW_PASSWORD)
