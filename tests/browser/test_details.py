"""What the page proposes, labels and announces beside the messages themselves."""

from tests.browser.test_catching_up import post
from tests.browser.test_reading import TwoRooms
from tests.harness.browser import ENTER, TAB

# Collects the texts of notifications, whether the page or its service worker shows them.
NOTIFICATIONS = """
    localStorage.roundtable = JSON.stringify({ ...JSON.parse(localStorage.roundtable), notify: true });
    window.told = [];
    ServiceWorkerRegistration.prototype.showNotification = (_, { body }) => told.push(body);
    window.Notification = class { static permission = 'granted'; constructor(_, { body }) { told.push(body) } }"""
FRAME = "return document.activeElement.id === 'scroller' && getComputedStyle(document.activeElement).outlineStyle"


class Details(TwoRooms):
    def test_remind_proposes_the_typed_time(self):
        page = self.log_in()
        page.type("#field", "/remind me tomorrow at 9 to call Bob" + ENTER)
        page.wait_for("[name=timer]")
        page.screenshot("remind")
        self.assertEqual(self.draft("[name=timer] textarea"), "call Bob")
        self.assertRegex(self.draft("[name=timer] [name=at]"), "T09:00$")

    def test_an_invitation_stays_above_the_next_heading_of_the_inbox(self):
        self.bob.ask("CREATE", room_id="board", content={"members": ["ann"]})
        post(self.bob, "plans", "news")
        page = self.log_in()
        page.click("#show-inbox")
        page.wait_for("#side .entry", "invited you")
        page.wait_for("#side .entry", "news")
        page.screenshot("inbox-invitation")
        line, heading = page.js("return ['.entry > p', '.entry + .part-head'].map((part) => document.querySelector(`#side ${part}`).getBoundingClientRect().toJSON())")
        self.assertLessEqual(line["bottom"], heading["top"])

    def test_a_forward_notifies_with_its_original_and_has_its_own_head(self):
        reference = self.bob.ask("QUOTATION", room_id="plans", content={"message": post(self.bob, "plans", "the plan")})["content"]["reference"]
        post(self.bob, "ann+bob", "hello")
        page = self.log_in()
        page.wait_for("#rooms a[href='#ann+bob']")
        page.js(NOTIFICATIONS)
        post(self.bob, "ann+bob", f"\x01TAGS +roundtable/quote={reference}\x01(forwarded message)")
        self.assertEqual(page.until("it notifies", lambda: page.js("return told")), ["Forwarded: bob: the plan"])
        page.click("#rooms a[href='#ann+bob']")
        page.wait_for("#messages .message + .first:has(.linked .source) .forwarded", "Forwarded")
        page.screenshot("forwarded")

    def test_on_a_phone_only_the_keyboard_frames_the_messages(self):
        page = self.log_in(is_phone=True)
        page.reload()
        self.assertEqual(page.until("the messages have the focus", lambda: page.js(FRAME)), "none")
        page.picture("after-load")
        page.press(TAB)
        page.js("document.querySelector('#scroller').focus()")
        self.assertEqual(page.js(FRAME), "solid")
