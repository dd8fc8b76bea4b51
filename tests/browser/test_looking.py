"""What a page gets while it is hidden or shows another room, and when it moves."""

import json
import time
import unittest

from tests.harness.browser import IS_FIREFOX, Case
from tests.harness.servers import Client

PASSWORD = "correct horse battery"
# A hidden page gets one batch in this time.
BATCH_SECONDS = 9.6
WATCH = """
  [window.sent, window.got, window.notified] = [[], [], []];
  const [send, sockets] = [WebSocket.prototype.send, new WeakSet()];
  WebSocket.prototype.send = function (text) {
    if (!sockets.has(this)) this.addEventListener("message", ({ data }) => got.push(JSON.parse(data)));
    sockets.add(this);
    sent.push(JSON.parse(text));
    send.call(this, text);
  };
  ServiceWorkerRegistration.prototype.showNotification = async (title, { body }) => notified.push(body);
  PushManager.prototype.subscribe = () => new Promise(() => {});
  window.hide = (value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  };
"""
IS_TOLD = """const last = sent.findLast((it) => it.content?.shows);
  return last?.content.shows === arguments[0] && last.content.hidden === arguments[1] && got.some((it) => it.message_id === last.message_id)"""
CROWD = """const {parse} = JSON;
    JSON.parse = (text) => {
      const frame = parse(text);
      if (frame?.type === 'STATUS' && frame.content.limits?.clients) [frame.content.limits.clients.now, window.isCrowded] = [5000, true];
      return frame;
    }"""


@unittest.skipIf(IS_FIREFOX, "needs DevTools")
class Looking(Case):
    def setUp(self):
        self.team = self.cluster(["127.0.0.1"] * 3)
        for name in ("ann", "bob"):
            self.team.add_user(name, PASSWORD)
        page = self.page = self.browser("about:blank")
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=WATCH)
        page.devtools("Browser.grantPermissions", permissions=["notifications"])
        page.go(self.team.url())
        self.server = self.team.named(page.log_in("ann", PASSWORD))
        self.other = next(it for it in self.team.servers if it is not self.server)
        self.show("lobby")

    def show(self, room, is_hidden=False):
        self.page.js("location.hash = arguments[0]; hide(arguments[1])", room, is_hidden)
        self.page.until("the server knows what is shown", lambda: self.page.js(IS_TOLD, room, is_hidden))

    def write(self, text):
        with Client(self.other, "bob", PASSWORD) as bob:
            bob.send(json.dumps({"type": "TYPING", "room_id": "lobby"}).encode() + b"\n")
            bob.say(text)

    def test_typing_goes_only_to_who_shows_the_room_and_messages_to_all(self):
        self.other = self.server
        for room, is_hidden, notices in (("lobby", True, 0), ("ann+bob", False, 0), ("lobby", False, 1)):
            self.show(room, is_hidden)
            self.page.js("got.length = 0")
            self.write("news")
            self.page.until("it has arrived", lambda: self.page.js("return got.some((it) => it.content === 'news')"))
            self.assertEqual(self.page.js("return got.filter((it) => it.type === 'TYPING').length"), notices)

    def has_got(self, text):
        return self.page.js("return got.some((frame) => frame.content === arguments[0])", text)

    def assert_notifies_without_waiting_for_batches(self, words):
        """Each message follows the notification of the last one, so in batches five of them would take four periods."""
        with Client(self.other, "bob", PASSWORD) as bob:
            start = time.monotonic()
            for text in (f"{words} {number}" for number in range(5)):
                bob.say(text)
                self.page.until("it has notified", lambda text=text: text in self.page.js("return notified"))
            self.assertLess(time.monotonic() - start, 3.5 * BATCH_SECONDS)

    def test_a_hidden_page_gets_at_once_whatever_notifies(self):
        page = self.page
        page.wait_until_installed()
        page.js("document.querySelector('#notifications').click()")
        self.show("lobby", is_hidden=True)
        awaited = "return sent.findLast((frame) => frame.content?.shows).content.awaits"
        self.assertEqual(page.js(awaited), [])
        self.assert_notifies_without_waiting_for_batches("look, @ann")
        with Client(self.other, "ann", PASSWORD) as ann:
            ann.ask("FOLLOW", room_id="lobby", content={"notify": "all"})
        page.until("it awaits the room", lambda: page.js(awaited) == ["lobby"])
        self.assert_notifies_without_waiting_for_batches("news")

    def test_a_removed_member_gets_the_earlier_messages_of_a_batch_and_no_later_ones(self):
        with Client(self.other, "bob", PASSWORD) as bob:
            bob.ask("CREATE", room_id="plans", content={"members": ["ann"]})
            bob.ask("JOIN_ROOM", room_id="plans")
            self.show("plans")
            bob.say("welcome", "plans")
            self.page.until("it is in the room", lambda: self.has_got("welcome"))
            self.show("lobby", is_hidden=True)
            bob.say("before", "plans")
            bob.ask("INVITE", room_id="plans", content={"user": "ann", "remove": True})
            bob.say("after", "plans")
            bob.say("last")
        self.show("lobby")
        self.page.until("it has the last message", lambda: self.has_got("last"))
        self.assertEqual([self.has_got("before"), self.has_got("after")], [True, False])

    def test_an_idle_page_gets_pulses(self):
        self.page.js("got.length = 0")
        self.page.until("it has two", lambda: self.page.js("return got.filter((frame) => frame.type === 'ACK' && !frame.message_id).length") >= 2)

    def test_a_silent_hidden_client_is_asked_for_a_sign_of_life_before_it_is_dropped(self):
        with Client(self.other, "bob", PASSWORD, rooms=()) as bob:
            bob.is_silent.set()
            bob.ask("HEARTBEAT", content={"shows": "lobby", "hidden": True})
            self.assertIn("HEARTBEAT", (json.loads(line)["type"] for line in bob.lines))
            self.assertEqual(bob.ask("HEARTBEAT")["type"], "ACK")

    def seem_crowded(self):
        """The page learns of 5,000 clients when it is next shown."""
        self.page.js(CROWD)
        self.page.js("hide(false)")
        self.page.until("the page has the status", lambda: self.page.js("return window.isCrowded"))

    def test_a_hidden_page_of_a_small_team_moves_at_once(self):
        # In a crowd it would wait for longer than this test.
        self.show("lobby", is_hidden=True)
        self.page.js("Math.random = () => 10")
        self.server.kill()
        self.page.until("it has moved", lambda: self.page.js("return /^on /.test(server.textContent) && server.textContent") not in (False, f"on {self.server.name}"))

    def test_a_hidden_page_in_a_crowd_moves_later_and_loses_no_notification(self):
        page = self.page
        page.wait_until_installed()
        self.seem_crowded()
        page.js("document.querySelector('#notifications').click(); Math.random = () => 0.3")
        self.show("lobby", is_hidden=True)
        page.js("sent.length = 0; window.killed = Date.now()")
        self.server.kill()
        self.team.wait(self.other)
        self.write("look, @ann")
        page.until("it has notified", lambda: "look, @ann" in page.js("return notified"))
        self.assertGreaterEqual(page.js("return Date.now() - killed"), 0.3 * 30_000)

    def test_a_page_that_is_shown_stops_waiting(self):
        # It would wait for longer than this test.
        self.seem_crowded()
        self.show("lobby", is_hidden=True)
        self.page.js("Math.random = () => 10")
        self.server.kill()
        self.page.until("it has noticed", lambda: not self.page.texts("#server")[0].startswith("on "))
        self.page.js("hide(false)")
        self.assertNotEqual(self.page.server(), self.server.name)
