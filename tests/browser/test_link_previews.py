"""A writer sees the card of a link before or after sending, and readers get it from the chat's own server."""

from tests.browser.test_links import use
from tests.browser.test_writing import ALL
from tests.harness.browser import ENTER, PASSWORD, UP, Case
from tests.harness.linked_site import MARKUP, TITLE, LinkedSite, fetching_from_loopback
from tests.harness.servers import Client

LAST = "#messages .message:last-child"


class LinkPreviews(Case):
    def shows_picture(self, within):
        self.page.until(f"{within} shows a picture", lambda: self.page.js("return document.querySelector(arguments[0])?.naturalWidth === 240", f"{within} .link-card img"))

    def lacks(self, selector):
        self.page.until(f"{selector} is gone", lambda: not self.page.shows(selector))

    def test_a_card_from_the_first_steps_to_its_removal(self):
        with fetching_from_loopback():
            servers = self.cluster(["127.0.0.1"], "--guests", "no")
        servers.add_user("ann", PASSWORD, "--role", "admin")
        site = self.closing(LinkedSite())
        page = self.page = self.browser(servers.url())
        page.log_in("ann", PASSWORD)
        page.click("#step-previews")
        page.wait_for("form[name=link-previews]")
        page.screenshot("link-previews-offer")
        page.click("form[name=link-previews] button")
        page.wait_for("#step-previews.done")

        page.type("#field", f"`{site.url}/latin-1` {servers.url()}#lobby and {site.url}/article.")
        self.shows_picture("#composer")
        page.screenshot("link-preview-draft")
        page.reload()
        self.shows_picture("#composer")
        page.type("#field", ENTER)
        self.shows_picture(LAST)
        self.assertEqual((page.texts(f"{LAST} .link-card b"), page.shows("#composer .link-card")), ([TITLE], False))
        self.assertEqual([path for path, _ in site.requests], ["/article", "/picture"])

        use(page, LAST, "quote")
        self.shows_picture("#composer .linked")
        page.click("#composer [name=unquote]")
        page.click(f"{LAST} time")
        page.click(f"{LAST} .tools .reply")
        page.type("#thread-composer textarea", f"[a page]({site.url}/markup)")
        page.wait_for("#thread-composer .link-card b", MARKUP)
        page.type("#thread-composer textarea", ENTER)
        page.wait_for("#thread .message ~ .message .link-card b", MARKUP)
        page.picture("link-preview")
        page.screenshot("link-preview-thread")
        page.type("#thread-composer textarea", UP + ALL + "no link" + ENTER)
        self.lacks("#thread .message ~ .message .link-card")

        page.click(f"{LAST} [name=unpreview]")
        self.lacks(".link-card")
        self.assertFalse(page.shows(f"{LAST} .edited"))

        page.type("#field", f"{site.url}/shift-jis")
        page.click("#composer [name=unpreview]")
        page.type("#field", " without a card" + ENTER)
        page.wait_for(f"{LAST}[data-state=safe]", "without a card")
        page.type("#field", f"{site.url}/stall")
        page.until("the site is asked", lambda: site.requests[-1][0] == "/stall")
        page.type("#field", ENTER)
        page.wait_for(f"{LAST}[data-state=safe]", "/stall")
        self.assertFalse(page.shows(".link-card"))

    def test_a_card_follows_a_link_that_was_sent_at_once_or_corrected(self):
        with fetching_from_loopback():
            servers = self.cluster(["127.0.0.1"], "--guests", "no")
        for name in ("ann", "bob"):
            servers.add_user(name, PASSWORD, "--role", "admin")
        with Client(servers.servers[0], "ann", PASSWORD) as ann:
            ann.ask("TEAM", content={"kind": "link_previews", "enabled": True})
        site, writer = self.closing(LinkedSite()), self.browser(servers.url())
        reader = self.page = self.browser(servers.url())
        writer.log_in("ann", PASSWORD)
        reader.log_in("bob", PASSWORD)
        writer.wait_for("#step-previews.done")

        writer.type("#field", f"{site.url}/article" + ENTER)
        self.shows_picture(LAST)
        self.assertEqual((reader.texts(f"{LAST} .link-card b"), reader.shows(f"{LAST} .edited")), ([TITLE], False))
        writer.type("#field", f"{site.url}/pitcure" + ENTER)
        writer.wait_for(f"{LAST}[data-state=safe]", "/pitcure")
        writer.type("#field", UP + ALL + f"{site.url}/picture" + ENTER)
        reader.wait_for(f"{LAST} .of-picture b", "picture")
        self.shows_picture(LAST)
        reader.screenshot("link-preview-late")
        writer.click(f"{LAST} [name=unpreview]")
        self.lacks(f"{LAST} .link-card")
