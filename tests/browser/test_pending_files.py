"""A message that is sent while its file is uploading waits in the timeline, and goes out by itself."""

from tests.browser.test_failover import TeamCase
from tests.browser.test_pictures import opened
from tests.harness.browser import ENTER, PASSWORD
from tests.harness.servers import Client

# Holds back the bytes of uploads, until `release()` or a reload. From `release(true)` until `release()`, the server refuses them:
# the page repeats an attempt that gets no answer, so each attempt has to be cut.
HOLD = """
    const [{send}, held] = [XMLHttpRequest.prototype, []];
    XMLHttpRequest.prototype.send = function (blob) { held.push(() => this.send(blob)) };
    window.held = held;
    window.release = (isCut) => {
        XMLHttpRequest.prototype.send = isCut ? function (blob) { send.call(this, blob.slice(1)) } : send;
        held.splice(0).forEach((go) => go()) }"""
KEPT = """
    const request = indexedDB.open('roundtable.files');
    request.onupgradeneeded = () => request.result.createObjectStore('files');
    return new Promise((resolve) => { request.onsuccess = ({target}) => {
        target.result.transaction('files').objectStore('files').count().onsuccess = ({target}) => resolve(target.result) } })"""


class PendingFiles(TeamCase):
    def send(self, text, form="#composer"):
        page, file = self.page, self.folder() / "offer.txt"
        file.write_text(f"bytes of {text}")
        page.js(HOLD)
        page.attach(file, form)
        page.type(f"{form} textarea", text + ENTER)
        page.wait_for("[data-state=sending]:has(progress) .body", text)
        page.until("the browser has the file", lambda: page.js(KEPT) == 1 and page.js("return held.length"))
        self.assertEqual(page.texts(".composer .uploads li"), [])
        return file

    def stored(self):
        with Client(self.reader, "li", PASSWORD, ["plans"]) as li:
            return [it["content"] for it in li.ask("HISTORY", room_id="plans", content={"since": 0})["content"].get("messages", [])]

    def arrives(self, text):
        self.page.until("the browser has dropped its copy", lambda: self.page.js(KEPT) == 0)
        [content] = self.page.until(f"{text} arrives", lambda: [it for it in self.stored() if it.endswith(text)])
        self.assertRegex(content, r"files=\d+\x01")
        return content

    def test_it_survives_another_room_a_reload_a_closed_tab_a_refusal_and_a_failover(self):
        servers, authority = self.team()
        for name in ("anna", "li"):
            servers.add_user(name, PASSWORD)
        page = self.page = self.browser(servers.url() + "#plans", authority=authority)
        page.log_in("anna", PASSWORD)
        self.reader = servers.servers[0]

        self.send("another room")
        page.say("a later text")
        page.screenshot("pending-file")
        page.js("location.hash = 'lobby'")
        page.wait_for("#rooms [aria-current]", "lobby")
        page.js("release()")
        self.arrives("another room")
        page.click("#rooms a[href='#plans']")
        page.wait_for(".files .download")

        self.send("a reload").unlink()
        page.reload()
        self.arrives("a reload")
        page.wait_for(".message:last-child:has(.download)", "a reload")
        self.assertEqual(opened(page, ".message:last-child .download", "(bytes) => new TextDecoder().decode(bytes)"), "bytes of a reload")

        page.click(".message:last-child .body")
        page.click(".tools [aria-label*=Reply]")
        page.wait_for("#thread .body", "a reload")
        self.send("a closed thread", "#thread-composer")
        page.click("#thread-close")
        page.js("release()")
        self.assertIn("+draft/reply=", self.arrives("a closed thread"))

        self.send("cancelled")
        page.click(".message .cancel button")
        page.until("the browser has dropped its copy", lambda: page.js(KEPT) == 0)
        page.js("release()")

        first = page.new_tab(servers.url() + "#plans")
        page.server()
        self.send("a closed tab")
        page.call("/window", method="DELETE")
        page.switch(first)
        page.until("the tab has freed its session", lambda: page.js("return navigator.locks.query().then(({held}) => held.length == 1)"))
        page.reload()
        self.arrives("a closed tab")

        self.send("a refusal")
        page.js("release(true)")
        page.wait_for("[data-state=failed]", "was not uploaded")
        page.screenshot("refused-file")
        page.js("release()")
        page.click("[data-state=failed] .state button")
        self.arrives("a refusal")

        self.send("a failover")
        dead = servers.named(page.server())
        dead.kill()
        self.reader = next(it for it in servers.servers if it is not dead)
        page.js("release()")
        self.arrives("a failover")
        texts = ["a later text", "another room", "a reload", "a closed thread", "a closed tab", "a refusal", "a failover"]
        self.assertEqual([it.split("\x01")[-1] for it in self.stored()], texts)
