"""The chat page leads to the user's guide, which the server itself shows."""

from tests.harness.browser import Case


class Guide(Case):
    def test_the_own_menu_opens_the_guide_with_its_styles_and_pictures(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        page.log_in("alice")
        page.js("window.open = (address) => { window.opened = new URL(address, location).href }")
        page.own_menu("#show-guide")
        page.go(page.until("the guide is opened", lambda: page.js("return window.opened")))
        page.wait_for("main", "forgot my password")
        self.assertEqual(len(page.texts("nav a")), len(page.texts("h1")))
        self.assertNotEqual(page.js("return getComputedStyle(document.body).maxWidth"), "none")
        self.assertEqual(page.js("return [...new Set([...document.images].map((image) => image.naturalWidth > 0))]"), [True])
