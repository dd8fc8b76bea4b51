"""What the page tells people about an upgrade."""

import tarfile

from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.languages import preferring
from tests.harness.servers import ROOT, Client, Proxy, until

PASSWORD_OF_HANA = "made-up password of hana é"
# The page's version, how often the page has fetched itself, and whether it offers a reload.
STATE = "return [document.querySelector('[name=release]').content, window.fetched ?? 0, !document.querySelector('#upgrade').hidden]"
COUNT_FETCHES = """const text = Response.prototype.text;
  Response.prototype.text = function () { return text.call(this).finally(() => setTimeout(() => { window.fetched = (window.fetched ?? 0) + 1 })) }"""


def calendar_offers(page):
    """Whether the dialogs offer a repetition, and quiet hours by weekday."""
    page.type("#field", "/remind every Monday at 9 to report" + ENTER)
    page.wait_for("[name=timer]")
    repeats = page.shows("[name=timer] [name=period]")
    assert repeats != ("comes only once" in page.texts("[name=timer]")[0])
    page.js("document.querySelector('dialog[open]').close()")
    page.own_menu("#show-quiet")
    page.wait_for("[name=days]")
    weekdays = page.js("return document.querySelector('[name=days] [value=week]') !== null")
    page.js("document.querySelector('dialog[open]').close()")
    return repeats, weekdays


class Upgrade(Case):
    def test_an_older_page_offers_a_reload_that_brings_a_newer_one_and_keeps_the_draft(self):
        chat = self.cluster(["127.0.0.1"])
        proxy = self.closing(Proxy(chat.servers, drops=["If-None-Match", "Accept-Encoding"]))
        release = chat.run("--version").stdout.split()[1]
        older, newer = (digit + release[1:].translate(str.maketrans("123456789", digit * 9)) for digit in "09")

        def serve(version):
            proxy.replaces = tuple(f'"release" content="{one}"'.encode() for one in (release, version))

        def ask_servers():
            page.js("window.onfocus()")

        serve(older)
        page = self.browser(proxy.url)
        page.js(COUNT_FETCHES)
        page.log_in("ann")
        page.until("the page has asked what a reload would bring", lambda: page.js(STATE)[1])
        self.assertFalse(page.shows("#upgrade"), "a reload would bring the same page")

        serve(release)
        page.type("#field", "half a thought")
        page.js("IDBObjectStore.prototype.put = () => { throw new Error('no space') }")
        page.attach(__file__)
        page.until("a reload is offered", lambda: ask_servers() or page.shows("#upgrade"))
        page.screenshot("upgrade")
        page.click("#upgrade-reload")
        page.click(".question .plain")
        page.click(".uploads button")
        page.click("#upgrade-reload")
        page.until("the new page has the draft", lambda: page.js(STATE)[0] == release and page.js("return field.value") == "half a thought")

        for version in (release, newer):
            serve(version)
            page.reload()
            page.server()
            page.js(COUNT_FETCHES)
            ask_servers()
            page.say(f"after the answer, with {version}")
            self.assertEqual(page.js(STATE), [version, 0, False])

    def test_the_password_dialog_names_an_address_that_would_end(self):
        chat = self.cluster(["127.0.0.1"])
        [server] = chat.servers

        def open_dialog_with_data_of_0_5():
            server.kill()
            with tarfile.open(ROOT / "tests/releases/data/dcf98994-raft.tar.gz") as archive:
                archive.extractall(folder := self.folder(), filter="data")
            server.start(data=folder / "data")
            chat.wait()
            page = self.browser(chat.url())
            page.log_in("hana", PASSWORD_OF_HANA)
            page.own_menu("#show-logins")
            page.wait_for("[name=keep-address]", address(PASSWORD_OF_HANA)["email"])
            return page

        def address(password):
            with Client(server, "hana", password, ()) as hana:
                return hana.ask("MAIL", content={"kind": "show"})["content"]["own"]

        def change_password(page):
            for field, keys in (("old", PASSWORD_OF_HANA), ("chosen", PASSWORD), ("again", PASSWORD + ENTER)):
                page.type(f"[name=password] [name={field}]", keys)
            page.wait_for("[name=password] .outcome", "is changed")
            return page.texts("[name=password] .outcome")[0]

        page = open_dialog_with_data_of_0_5()
        page.screenshot("old-address")
        self.assertIn(f"{address(PASSWORD_OF_HANA)['email']} has stopped working", change_password(page))
        self.assertFalse(address(PASSWORD)["confirmed"] or page.shows("[name=keep-address]"))
        page.go("about:blank")

        page = open_dialog_with_data_of_0_5()
        page.click("[name=keep-address] button")
        page.type("[name=proof] [name=password]", PASSWORD_OF_HANA + ENTER)
        page.wait_for("[name=keep-address] .outcome", "keeps working")
        self.assertNotIn("address", change_password(page))
        self.assertTrue(address(PASSWORD)["confirmed"])


class Trial(Case):
    def test_only_an_admin_finishes_the_upgrade_from_0_8(self):
        chat = self.cluster(["127.0.0.1"])
        [server] = chat.servers
        server.kill()
        with tarfile.open(ROOT / "tests/releases/data/6d22a646-raft.tar.gz") as archive:
            archive.extractall(folder := self.folder(), filter="data")
        server.start(data=folder / "data")
        chat.wait()
        chat.add_user("ada", PASSWORD, "--role", "admin")
        chat.add_user("ben", PASSWORD)
        ada, ben = (self.enterContext(Client(server, name, PASSWORD, ())) for name in ("ada", "ben"))

        def newest_record():
            return ada.ask("AUDIT", content={})["content"]["records"][0]

        def open_team(tag):
            page = self.browser(chat.url() + "#/admin/team", prefs=preferring(tag))
            # `log_in` waits for an English text.
            page.wait_for("#name")
            page.type("#name", "ada")
            if not page.shows("#password"):
                page.click("#use-password")
            page.type("#password", PASSWORD + ENTER)
            page.wait_for("form[name=upgrade]", "0.9")
            return page

        with self.assertRaisesRegex(AssertionError, "NOT_ALLOWED"):
            ben.ask("FINISH_UPGRADE")
        self.assertNotIn("upgrade", ben.ask("HOME")["content"])
        self.assertNotIn("keys", newest_record())
        until("the trial has an end", lambda: "until_ms" in ada.ask("HOME")["content"]["upgrade"])

        german = open_team("de")
        german.wait_for("form[name=upgrade] li", "Räume")
        german.screenshot("trial-de")

        page = open_team("en")
        page.wait_for("form[name=upgrade]", "finishes by itself")
        page.screenshot("trial")
        page.click("form[name=upgrade] button")
        page.wait_for(".question", "cannot go back")
        page.click(".question .plain")
        self.assertFalse(ben.ask("HOME")["content"].get("has_rules_0_9"))
        member = self.browser(chat.url())
        member.log_in("ben", PASSWORD)
        self.assertEqual(calendar_offers(member), (False, False))
        page.click("form[name=upgrade] button")
        page.click(".question .danger")
        page.wait_for("#admin:not(:has(form[name=upgrade])) form[name=team]")
        self.assertTrue(ben.ask("HOME")["content"]["has_rules_0_9"])
        member.until("the open page offers what needs the new rules", lambda: calendar_offers(member) == (True, True))
        self.assertEqual([newest_record()[field] for field in ("by", "keys", "values")], ["ada", ["finished_upgrade"], {"version": "0.9"}])
        german.wait_for("#admin:not(:has(form[name=upgrade])) form[name=team]")
        german.click("#admin nav [name=audit]")
        german.wait_for(".audit li", "das Upgrade auf 0.9 abgeschlossen")
