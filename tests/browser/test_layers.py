"""Focus, layers, the browser's history, and the reading position. test_random_user.py tries the same in any order."""

import signal

from tests.browser.test_catching_up import post
from tests.browser.test_parts import agree
from tests.browser.test_search import IS_IN_VIEW, say_all
from tests.harness.browser import CONTROL, ENTER, ESCAPE, PASSWORD, RELEASE, Case
from tests.harness.servers import Client

# Counts the tones, and keeps the number on the app's icon.
SIGNALS = """
    window.tones = 0;
    OscillatorNode.prototype.start = () => { tones += 1 };
    navigator.setAppBadge = async (count) => { window.badge = count }"""
# How many messages with the text `arguments[0]` end above the lower edge of the timeline.
COUNT_ABOVE_EDGE = """
    const { bottom } = document.querySelector('#scroller').getBoundingClientRect();
    return [...document.querySelectorAll('#messages .body')].filter((one) => one.textContent.includes(arguments[0]) && one.getBoundingClientRect().bottom <= bottom + 1).length"""


class Layers(Case):
    def setUp(self):
        servers = self.servers = self.cluster(["127.0.0.1"])
        servers.add_user("ann", PASSWORD)
        self.bob = self.enterContext(Client(servers.servers[0], "bob", rooms=("lobby", "plans")))
        with Client(servers.servers[0], "ann", PASSWORD, ("lobby", "plans")) as ann:
            for room in ("lobby", "plans"):
                ann.ask("FOLLOW", room_id=room)
        self.page = self.browser(servers.url() + "#lobby")
        self.page.log_in("ann", PASSWORD)
        self.page.wait_for("#show-later")

    def expect_address(self, address):
        self.page.until(f"the address is {address}", lambda: self.page.js("return location.hash") == address)

    def test_back_closes_one_layer_asks_about_text_and_skips_closed_layers(self):
        page = self.page
        page.press(CONTROL + "k" + RELEASE + "pla")
        page.click("#finder-list button")
        page.press("/remind tea" + ENTER)
        page.wait_for("[name=timer]")
        page.call("/back", {})
        page.wait_for(".question", "Discard")
        page.press(ESCAPE)
        self.assertEqual(page.js("return document.querySelector('[name=timer] textarea').value"), "tea")
        page.click_at(5, 5)
        agree(page)
        page.until("the dialog is gone", lambda: not page.shows(".sheet"))
        page.press(CONTROL + "j" + RELEASE)
        self.expect_address("#/mentions")
        page.press(CONTROL + "k" + RELEASE)
        page.call("/back", {})
        page.until("only the finder is closed", lambda: not page.shows("#finder") and page.shows("#side"))
        page.call("/back", {})
        self.expect_address("#plans")
        page.click("#room-menu")
        page.wait_for(".menu[open]")
        page.press("go on")
        self.assertEqual(page.js("return document.querySelector('#field').value"), "go on")
        page.call("/back", {})
        page.wait_for("#title", "lobby")

        page.click("#members-close")
        page.reload()
        page.wait_for("#title", "lobby")
        self.assertFalse(page.shows("#members-panel"))
        page.click("#show-members")
        page.wait_for("#here", "ann")

    def draft(self):
        return self.page.js("return document.querySelector('#field').value")

    def test_words_for_a_private_room_reach_no_other_one_after_a_removal(self):
        page = self.page
        self.servers.add_user("boss", PASSWORD)
        boss = self.enterContext(Client(self.servers.servers[0], "boss", PASSWORD))
        boss.ask("CREATE", room_id="secret", content={"members": ["ann"]})
        boss.ask("JOIN_ROOM", room_id="secret")
        boss.say("the zebra", "secret")
        page.click("#rooms a[href='#secret']")
        page.wait_for("#messages", "the zebra")
        page.press(CONTROL + "f" + RELEASE + "zebra")
        page.until("it is found", lambda: page.press(ENTER) or page.shows("#results .jump"))
        page.click("#field")
        page.press("layoffs: ")
        boss.ask("INVITE", room_id="secret", content={"user": "ann", "remove": True})
        self.expect_address("#ann+ann")
        page.press("in May")
        self.assertEqual((self.draft(), page.js("return document.querySelector('#results').textContent")), ("layoffs: in May", ""))

    def test_letters_after_enter_in_the_finder_make_no_room(self):
        page, [server] = self.page, self.servers.servers
        page.press(CONTROL + "k" + RELEASE)
        server.pause()
        page.press("plans" + ENTER + "hello")
        server.process.send_signal(signal.SIGCONT)
        self.expect_address("#plans")
        page.until("the letters are in the room", lambda: self.draft() == "hello")

    def test_what_arrives_behind_a_list_is_not_skipped_and_a_mention_sounds(self):
        page = self.page
        page.js(SIGNALS)
        page.click("#show-later")
        post(self.bob, "plans", "@ann in silence")
        page.until("the icon counts it", lambda: page.js("return window.badge") == 1)
        page.wait_for("#inbox-count", "1")
        self.assertEqual(page.js("return tones"), 0)
        page.js("localStorage.roundtable = JSON.stringify({ ...JSON.parse(localStorage.roundtable), sound: true })")
        post(self.bob, "plans", "@ann aloud")
        page.until("it sounds", lambda: page.js("return tones") == 1)

        say_all(self.bob, [f"line {number}" for number in range(250)], "lobby")
        page.until("all have arrived", lambda: page.label("lobby") == "lobby, 251 unread")
        page.press(ESCAPE)
        page.wait_for("#to-end", "new messages")
        self.assertGreaterEqual(int(page.texts("#to-end")[0].split()[0]), 251 - page.js(COUNT_ABOVE_EDGE, "line "))
        self.assertTrue(page.js(IS_IN_VIEW, ".new + .message"))
        self.assertEqual(page.texts(".new + .message .body"), ["line 0"])
        page.click("#rooms a[href='#plans']")
        page.until("the icon has no number", lambda: page.js("return badge") == 0)
