"""Search, the jump to an old message, and links to messages."""

import json
from datetime import UTC, datetime

from tests.harness.browser import CONTROL, ENTER, PASSWORD, RELEASE, Case
from tests.harness.servers import Client

IS_IN_VIEW = """
    const [one, frame] = [arguments[0], '#scroller'].map((it) => document.querySelector(it).getBoundingClientRect());
    return one.top >= frame.top && one.bottom <= frame.bottom"""


def say_all(client, texts, room):
    """Sends `texts` without waiting for each acknowledgement."""
    chats = [{"type": "CHAT", "message_id": f"{room}-{number}", "room_id": room, "content": text} for number, text in enumerate(texts)]
    client.send("".join(json.dumps(chat) + "\n" for chat in chats).encode())
    client.say("that is all", room)


class Search(Case):
    def test_an_old_message_is_found_shown_in_its_context_and_linked(self):
        cluster = self.cluster(["127.0.0.1"])
        cluster.add_user("alice", PASSWORD)
        lines = [f"line {number}" for number in range(700)]
        lines[300] = "🍵 <b>Café</b> at five"
        bob = self.enterContext(Client(cluster.servers[0], "bob", rooms=["plans"]))
        say_all(bob, lines, "plans")
        page = self.browser(cluster.url())
        page.log_in("carol")
        page.type("#field", CONTROL + "f" + RELEASE)
        self.assertTrue(page.shows("#search-field:focus"))
        self.search(page, "line", "20 results")
        page.click("#search-more")
        page.wait_for("#search-state", "40 results")
        self.search(page, "cafe", "1 result")
        self.assertEqual([page.texts("#results mark"), page.texts("#results .body")], [["Café"], [lines[300]]])

        page.click("#results a")
        self.check_context(page, lines)
        page.screenshot("search")
        bob.say("news", "plans")
        page.until("it is unread", lambda: page.label("plans") == "plans, 1 unread")
        page.js("navigator.clipboard.writeText = async (text) => { window.copied = text }")
        page.click(".target time")
        page.type(".target .others", ENTER)
        page.type(".menu [name=copy]", ENTER)
        link = page.until("the link is copied", lambda: page.js("return window.copied"))
        scroll = "document.querySelector('#scroller').scrollTop += 2000"
        page.until("scrolling leads to the end", lambda: page.js(scroll) or page.label("plans") == "plans")
        self.assertEqual(page.messages()[-150:], [*lines, "that is all", "news"][-150:])

        page.own_menu("#leave")
        page.go(link)
        page.log_in("alice", PASSWORD)
        self.check_context(page, lines)
        self.search(page, "cafe", "1 result")
        bob.ask("DELETE", room_id="plans", content={"target": "plans-300"})
        page.wait_for("#search-state", "Nothing")
        page.reload()
        page.wait_for("#missing", "was deleted")
        page.click("#to-end")
        page.wait_for(".message:last-child .body", "news")
        page.go(link.replace("plans", "bob+carol"))
        page.wait_for("#missing", "other people")

    def test_similar_words_are_marked_and_follow_the_exact_ones(self):
        cluster = self.cluster(["127.0.0.1"])
        bob = self.enterContext(Client(cluster.servers[0], "bob", rooms=["plans"]))
        say_all(bob, ["zwei Verträge", "der Mietvertrag", "ein Vertrag", "verboten: **Ver**\u200btrag"], "plans")
        page = self.browser(cluster.url())
        page.log_in("carol")
        self.search(page, "Verträge", "4 results, exact words first")
        self.assertEqual(page.texts("#results mark"), ["Verträge", "Ver", "trag", "Vertrag", "Mietvertrag"])
        self.assertEqual(page.texts("#results .badge"), ["similar word"] * 3)
        bob.ask("DELETE", room_id="plans", content={"target": "plans-1"})
        page.click("#search-close")
        page.type("#field", CONTROL + "f" + RELEASE)
        page.wait_for("#search-state", "3 results")
        self.search(page, "Vertrag -ein", "minus sign does not exclude")

    def test_a_day_of_summer_has_its_own_offset_in_winter(self):
        after_midnight_in_berlin = datetime(2026, 7, 14, 22, 25, tzinfo=UTC)
        error_ms = int((after_midnight_in_berlin - datetime.now(UTC)).total_seconds() * 1000)
        page = self.browser(self.cluster(["127.0.0.1"], f"--clock-error-ms={error_ms}").url(), is_new=True)
        page.devtools("Emulation.setTimezoneOverride", timezoneId="Europe/Berlin")
        page.log_in("carol")
        page.js("Date.prototype.getTimezoneOffset = () => -60")
        page.say("tea")
        self.search(page, "tea after:2026-07-15", "1 ")

    def search(self, page, query, state):
        """Asks again while the server is still indexing."""
        page.search(CONTROL + "a" + RELEASE + query + ENTER)

        def is_found():
            [said] = page.texts("#search-state")
            if state not in said and "Searching" not in said:
                page.type("#search-field", ENTER)
            return state in said

        page.until(f"the search for {query} has {state}", is_found)

    def check_context(self, page, lines):
        page.wait_for(".target .body", lines[300])
        self.assertTrue(page.js(IS_IN_VIEW, ".target"))
        shown = page.messages()
        first = lines.index(shown[0])
        self.assertEqual(shown, lines[first : first + len(shown)])
