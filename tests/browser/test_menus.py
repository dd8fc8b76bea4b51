"""A menu stays within the window when answers of the servers make it grow."""

from tests.harness.browser import PASSWORD, Case

# Holds back the questions about the account until `release()`, like a busy server.
HOLD = """
    const { send } = WebSocket.prototype;
    const held = [];
    WebSocket.prototype.send = function (frame) {
        if (["ROOMS", "HOME"].includes(JSON.parse(frame).type)) held.push([this, frame]);
        else send.call(this, frame);
    };
    window.release = () => {
        WebSocket.prototype.send = send;
        for (const [socket, frame] of held) send.call(socket, frame);
    }"""
BOX = "return document.querySelector(arguments[0]).getBoundingClientRect().toJSON()"


class Menus(Case):
    def assert_within_window(self, page, selector):
        page.settle()
        box = page.js(BOX, selector)
        self.assertGreaterEqual(box["top"], 0)
        self.assertLessEqual(box["bottom"], page.js("return innerHeight"))

    def test_the_own_menu_that_opens_before_the_account_is_known_keeps_its_last_item_in_place(self):
        chat = self.cluster(["127.0.0.1"], "--guests", "no")
        chat.add_user("ann", PASSWORD)
        page = self.browser(chat.url())
        page.js(HOLD)
        page.type("#name", "ann")
        page.type("#password", PASSWORD)
        page.click("#join")
        page.click("#me")
        page.wait_for("#leave")
        page.settle()
        self.assertFalse(page.shows("#show-profile"))
        before = page.js(BOX, "#leave")

        page.js("release()")
        page.wait_for("#show-mail")
        self.assert_within_window(page, "#own-menu")
        self.assertAlmostEqual(page.js(BOX, "#leave")["top"], before["top"], delta=1)
        page.click("#leave")
        page.wait_for("#password")

    def test_a_menu_below_or_above_its_button_scrolls_when_it_outgrows_the_window(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        page.log_in("ann")
        page.say("hello")
        for button in ("#room-menu", ".message [data-person]", "#me"):
            page.click(button)
            page.wait_for(".menu[open]")
            page.js("document.querySelector('.menu[open] > :last-child').style.height = '200vh'")
            self.assert_within_window(page, ".menu[open]")
            page.js("document.querySelector('.menu[open]').close()")
