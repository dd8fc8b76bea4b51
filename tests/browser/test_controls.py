"""The buttons and menus of bots in the page."""

from contextlib import closing

from tests.harness.bots import Bot
from tests.harness.browser import ENTER, ESCAPE, PASSWORD, TAB, Case

DOWN = "\ue015"
COUNT_CLICKS = """
const { send } = WebSocket.prototype;
window.clicks = 0;
WebSocket.prototype.send = function (text) { window.clicks += text.includes('"click"'); send.call(this, text); };
"""
CONTROLS = [
    {"id": "ship", "label": "<b>Ship</b>", "value": "4.2", "style": "primary"},
    {"id": "drop", "label": "Drop", "style": "danger", "confirm": {"title": "Drop 4.2?", "text": "This is final.", "yes": "Drop it", "no": "Keep"}},
    {"id": "delay", "label": "Later", "options": [{"label": "An hour", "value": "1h"}, {"label": "A day", "value": "1d"}]},
]


class Controls(Case):
    def test_the_mouse_and_the_keyboard_send_each_click_once(self):
        cluster = self.cluster(["127.0.0.1"] * 3)
        cluster.add_user("anna", PASSWORD)
        bot, page = Bot(cluster, "butler"), self.browser(cluster.url())
        page.log_in("anna", PASSWORD)
        own = cluster.named(page.server())
        server = next(other for other in cluster.servers if other is not own)
        index = bot.offer(server, "lobby", "Ship **4.2**?", CONTROLS)
        page.wait_for(".controls .primary", "<b>Ship</b>")
        self.assertNotIn("[", page.texts(".message .body")[-1])
        page.click(".controls .primary")
        page.wait_for(".controls small", "butler is not connected")
        page.screenshot("controls")

        events = self.enterContext(closing(bot.follow(server, None)))
        page.press(TAB + ENTER)
        page.wait_for(".question", "This is final.")
        page.screenshot("controls-question")
        page.press(ESCAPE)
        page.until("the question is closed", lambda: not page.shows(".controls [aria-busy]"))
        page.press(TAB + DOWN + DOWN + ENTER)
        self.assertEqual(bot.answer_click(server, events, "noted")["value"], "1d")
        page.wait_for("#bot-replies", "noted")
        page.until("the menu is ready", lambda: not page.shows(".controls [aria-busy]"))
        [option] = page.call("/element", {"using": "css selector", "value": ".controls option:nth-child(2)"}).values()
        page.call(f"/element/{option}/click", {})
        self.assertEqual(bot.answer_click(server, events)["value"], "1h")

        page.js(COUNT_CLICKS)
        page.click(".controls .primary")
        self.assertEqual(next(data["value"] for name, data, _ in events if name == "click"), "4.2")
        own.kill()
        page.wait_for(".controls small", "No answer")
        page.say("still here")
        page.until("the page has failed over", lambda: "still here" in str(bot.ask(server, "GET", "rooms/lobby/messages")))
        self.assertEqual(page.js("return window.clicks"), 1)
        # The first stream has ended if the cluster has lost its leader.
        events = self.enterContext(closing(bot.follow(server, None)))
        page.click(".controls .danger")
        page.click(".question .primary")
        self.assertEqual(bot.answer_click(server, events)["control"], "drop")
        page.screenshot("controls-reply")
        bot.offer(server, "lobby", "Dropped", [], index)
        page.until("the controls are gone", lambda: not page.shows(".controls"))
