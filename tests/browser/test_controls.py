"""The buttons and menus of bots in the page."""

import json
import urllib.request
from contextlib import closing

from tests.browser.test_catching_up import post
from tests.browser.test_reading import TwoRooms
from tests.harness.bots import Bot
from tests.harness.browser import DIRECT, ENTER, ESCAPE, PASSWORD, TAB, Case

DOWN = "\ue015"
COUNT_CLICKS = """
const { send } = WebSocket.prototype;
window.clicks = 0;
WebSocket.prototype.send = function (text) { window.clicks += text.includes('"click"'); send.call(this, text); };
"""
CONTROLS = [
    {"id": "ship", "label": "<b>Ship</b>", "value": "4.2", "style": "primary"},
    {"id": "drop", "label": "Drop", "style": "danger", "confirm": {"title": "Drop 4.2?", "text": "This is **final**.", "yes": "Drop it", "no": "Keep"}},
    {"id": "delay", "label": "Later", "options": [{"label": "An hour", "value": "1h"}, {"label": "A day", "value": "1d"}]},
]
LINK = {"id": "log", "label": "Log", "url": "https://ci.example/7"}
CENTRE = "const box = document.querySelector(arguments[0]).getBoundingClientRect(); return [box.x + box.width / 2, box.y + box.height / 2].map(Math.round)"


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


class WithButler(TwoRooms):
    def setUp(self):
        super().setUp()
        self.bot, self.server = Bot(self.servers, "butler"), self.servers.servers[0]
        self.index = self.bot.offer(self.server, "lobby", "Ship?", [CONTROLS[0], LINK, *CONTROLS[1:]])

    def slack(self, method, **arguments):
        headers = {"Authorization": f"Bearer {self.bot.token}", "Content-Type": "application/json"}
        with DIRECT.open(urllib.request.Request(f"{self.servers.url()}api/{method}", json.dumps(arguments).encode(), headers)) as answer:
            return json.load(answer)

    def expect_replies(self, *texts):
        self.page.until(f"the replies are {texts}", lambda: self.page.texts("#bot-replies .body") == list(texts))

    def test_controls_follow_edits_and_the_archiving_of_their_room(self):
        page, bot, server = self.log_in(), self.bot, self.server
        page.wait_for(".controls button + a[href='https://ci.example/7'] + button")
        page.type(".controls select", DOWN + DOWN + ENTER)
        page.wait_for(".controls small", "not connected")
        page.screenshot("controls-row")
        bot.offer(server, "lobby", "Ship\nsoon?", CONTROLS, self.index)
        page.wait_for(".message", "soon?")
        self.assertEqual(page.texts(".controls :checked"), ["A day"])

        events = self.enterContext(closing(bot.follow(server, None)))
        page.click(".controls .danger")
        self.assertEqual(page.texts(".question :is(h2, strong)"), ["Drop 4.2?", "final"])
        page.click(".question .primary")
        self.assertEqual(bot.answer_click(server, events)["menus"], [{"control": "delay", "group": "", "value": "1d"}])
        page.wait_for(".controls .danger:focus:not([aria-busy])")
        page.js(COUNT_CLICKS)
        for text, controls in [("Changed", [CONTROLS[1] | {"value": "5.0"}]), ("Removed", [])]:
            page.js("document.querySelector('#notice').replaceChildren()")
            page.click(".controls .danger")
            bot.offer(server, "lobby", text, controls, self.index)
            page.wait_for(".message", text)
            page.click(".question .primary")
            page.wait_for("#notice", "Nothing was sent")
        page.screenshot("controls-changed")
        self.assertEqual(page.js("return window.clicks"), 0)

        self.ann.ask("ROOM", content={"title": "Attic"})
        bot.offer(server, "attic", "Old?", [*CONTROLS, LINK])
        page.click("#rooms a[href='#attic']")
        page.wait_for(".controls select:enabled")
        self.ann.ask("ROOM", room_id="attic", content={"archived": True})
        page.until("the controls are disabled", lambda: len(page.texts(".controls > :disabled")) == 3)
        page.screenshot("controls-archived")

    def test_private_replies_stay_in_their_room_and_give_way_to_later_answers(self):
        page, events = self.log_in(), self.enterContext(closing(self.bot.follow(self.server, None)))
        for text in ["first", "second"]:
            page.click(".controls .primary:not([aria-busy])")
            clicked = self.bot.answer_click(self.server, events, text)
            self.expect_replies(text)
        self.bot.ask(self.server, "POST", f"commands/{clicked['id']}", "and more")
        self.slack("chat.postEphemeral", channel="plans", user="URT0ANNZ0", text="elsewhere")
        page.wait_for("#notice", "#plans")
        for room, texts in [("plans", ["elsewhere"]), ("lobby", ["second", "and more"])]:
            page.click(f"#rooms a[href='#{room}']")
            self.expect_replies(*texts)

    def test_a_phone_shows_a_reply_in_the_thread_and_lets_a_finger_use_a_menu(self):
        post(self.bob, "lobby", "why not", self.index)
        page, events = self.log_in(is_phone=True), self.enterContext(closing(self.bot.follow(self.server, None)))
        page.devtools("Emulation.setDeviceMetricsOverride", width=360, height=640, deviceScaleFactor=1, mobile=True)
        page.click(".replies")
        page.click("#thread .controls .primary")
        self.bot.answer_click(self.server, events, "shipped")
        page.wait_for("#thread #bot-replies", "shipped")
        page.picture("reply-in-thread")
        page.click("#thread-close")
        page.wait_for("#talk #bot-replies", "shipped")
        page.js("addEventListener('click', ({ target }) => { window.tapped = target.localName })")
        page.click_at(*page.js(CENTRE, ".controls select"))
        page.until("the menu is tapped", lambda: page.js("return window.tapped") == "select")
        self.assertFalse(page.shows(".message-actions"))

    def test_an_upload_without_a_comment_shows_only_the_file(self):
        reserved = self.slack("files.getUploadURLExternal", filename="build.log", length=2)
        DIRECT.open(reserved["upload_url"], b"ok").close()
        self.slack("files.completeUploadExternal", files=[{"id": reserved["file_id"]}], channel_id="lobby")
        self.log_in().wait_for(".message:has(> .body[hidden])", "build.log")
