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

    def test_help_leads_to_a_live_server_after_the_server_of_the_page_has_died(self):
        cluster = self.cluster(["127.0.0.1"] * 3)
        page = self.browser(cluster.url())
        page.log_in("alice")
        page.wait_until_installed()
        cluster.servers[0].kill()
        page.say("after the failover")
        self.assertIn(page.js("return document.querySelector('#server').href"), [cluster.url(index) + "cluster" for index in (1, 2)])
        page.js("window.open = (address) => { window.opened = new URL(address, location).href }")
        page.js("document.querySelector('#greeting-help').click()")
        page.go(page.until("the guide is opened", lambda: page.js("return window.opened")))
        page.wait_for("main", "forgot my password")
