"""Guests talk in each design while a server is killed, and nothing that anybody writes becomes a part of the page."""

from pathlib import Path

from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.servers import Client

HERE = Path(__file__).parent
MESSAGES = 40
# Writes a message every 50 ms. The last ones wait for `window.goesOn`.
WRITE = """(async (name, count) => {
    for (let n = 0; n < count; n += 1) {
        document.getElementById('field').value = `${name} ${n}`;
        document.getElementById('composer').requestSubmit();
        do await new Promise((resolve) => setTimeout(resolve, 50)); while (n > count - 10 && !window.goesOn);
    }
})(...arguments)"""


def count_safe(page):
    return len(page.texts("[data-state=safe]"))


def join(page, url, name):
    page.go(url + "#lobby")
    page.log_in(name)
    page.wait_for(".start, .message, #empty:not([hidden])")
    return page


class Guests(Case):
    def test_two_pages_talk_on_when_a_server_is_killed(self):
        pages = {name: self.browser("about:blank") for name in ("ann", "ben")}
        for design in ("ring", "sequencer", "raft"):
            cluster = self.cluster(["127.0.0.1"] * 3, "--rooms", "lobby", design=design)
            ann, ben = (join(page, cluster.url(at), name) for at, (name, page) in enumerate(pages.items()))
            doomed = cluster.named(ann.server())
            for name, page in pages.items():
                page.js(WRITE, name, MESSAGES)
            ann.until("both are heard", lambda: min(map(count_safe, pages.values())) > 5)
            doomed.kill()
            for page in (ann, ben):
                page.js("window.goesOn = true")
            for page in (ann, ben):
                page.until("all have arrived", lambda page=page: count_safe(page) == MESSAGES and len(page.messages()) >= 2 * MESSAGES)
                by_sender = sorted(page.messages(), key=lambda text: text[:3])
                self.assertEqual(by_sender, [f"{name} {n}" for name in pages for n in range(MESSAGES)], design)
            self.assertTrue(design == "ring" or ann.messages() == ben.messages(), design)
            cluster.close()

    def test_guests_talk_privately_delete_and_take_another_name(self):
        url = self.cluster(["127.0.0.1"]).url()
        ann, ben, eve = (join(self.browser("about:blank"), url, name) for name in ("ann", "ben", "eve"))
        ann.type("#field", ENTER.join(["/topic the release", "/me waves", "/msg ben psst", ""]))
        ben.until("he has the conversation", lambda: ben.texts("#rooms a.private > :first-child") == ["ann"])
        ben.click("#rooms a.private")
        ben.until("he reads it", lambda: ben.messages() == ["psst"])
        ben.say("what?")
        ann.until("she reads the answer", lambda: ann.messages() == ["psst", "what?"])
        eve.until("she sees what all see", lambda: [eve.texts("#topic"), eve.messages()] == [["the release"], ["waves"]])
        self.assertEqual(eve.texts("#rooms a.private"), [])

        ann.click("#rooms a[href='#lobby']")
        ann.wait_for("#title", "lobby")
        eve.say("oops")

        def ask_to_delete():
            eve.click(".message:last-child time")
            eve.click(".message:last-child .others")
            eve.click(".menu [name=delete]")

        ask_to_delete()
        eve.click(".question .plain")
        eve.type("#field", "/nick eva" + ENTER)
        eve.wait_for("#me", "eva")
        eve.say("better")
        ann.wait_for(".message:last-child b", "eva")
        ask_to_delete()
        eve.click(".question .danger")
        eve.until("it is deleted for both", lambda: ann.messages() == eve.messages() == ["waves", "oops", "This message was deleted."])

    def test_a_page_goes_on_after_a_reload_and_runs_nothing_that_others_wrote(self):
        cluster = self.cluster(["127.0.0.1"], design="ring")
        page = join(self.browser("about:blank"), cluster.url(), "ann")
        payloads = (HERE / "payloads.txt").read_text().removesuffix("\n").split("\n")
        with Client(cluster.servers[0], "mallory") as mallory:
            for payload in payloads:
                mallory.say(payload)
                page.js("location.hash = arguments[0]", payload)
        # The last one is the name of a room.
        page.wait_for("#title", "constructor")
        page.js("location.hash = 'lobby'")
        page.until("all are shown", lambda: page.js("document.getElementById('scroller').scrollTop = -1e6") or len(page.messages()) == len(payloads))
        self.assertIsNone(page.js("return window.pwned"))
        page.type("#field", "a draft")
        page.reload()
        page.until("the last ones are shown again", lambda: len(page.messages()) > 10)
        self.assertEqual(page.texts("#messages :not(li, p, b, time, div, span, a, code, pre, .copy-code, .copy-code *)"), [])
        self.assertEqual(page.js("return [window.pwned, document.getElementById('field').value]"), [None, "a draft"])

    def test_an_invitation_can_be_typed_as_a_password(self):
        cluster = self.cluster(["127.0.0.1"], "--guests", "no")
        page = self.browser(cluster.url())
        page.type("#name", "ann")
        page.type("#password", cluster.operate("user", "add", "ann", "--invite").stdout.strip() + ENTER)
        page.type("#new-password", PASSWORD)
        page.type("#new-again", PASSWORD + ENTER)
        self.assertEqual(page.server(), "n1")
