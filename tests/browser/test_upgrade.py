"""What the page tells people about an upgrade."""

import tarfile

from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.servers import ROOT, Client, Proxy

PASSWORD_OF_HANA = "made-up password of hana é"
# The page's version, how often the page has fetched itself, and whether it offers a reload.
STATE = "return [document.querySelector('[name=release]').content, window.fetched ?? 0, !document.querySelector('#upgrade').hidden]"
COUNT_FETCHES = """const text = Response.prototype.text;
  Response.prototype.text = function () { return text.call(this).finally(() => setTimeout(() => { window.fetched = (window.fetched ?? 0) + 1 })) }"""
# A new chat has no trial, so the page is told of one.
ON_TRIAL = """const {parse} = JSON;
  JSON.parse = (text) => {
    const frame = parse(text);
    if (frame?.type === 'HOME' && !window.isFinished) frame.content.upgrade = {version: '9.9', until_ms: 4e12};
    if (frame?.type === 'FINISH_UPGRADE') window.isFinished = true;
    return frame;
  }"""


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

    def test_an_admin_finishes_a_trial_after_a_question(self):
        chat = self.cluster(["127.0.0.1"])
        chat.add_user("ada", PASSWORD, "--role", "admin")
        page = self.browser(chat.url())
        page.log_in("ada", PASSWORD)
        page.js(ON_TRIAL)
        page.js("location.hash = '#/admin/team'")
        page.wait_for("form[name=upgrade]", "finishes by itself")
        page.screenshot("trial")
        page.click("form[name=upgrade] button")
        page.wait_for(".question", "cannot go back")
        page.click(".question .plain")
        page.click("form[name=upgrade] button")
        page.wait_for(".question", "9.9")
        self.assertFalse(page.js("return window.isFinished"))
        page.click(".question .danger")
        page.wait_for("#admin:not(:has(form[name=upgrade])) form[name=team]")
