"""How fast the page shows an account's rooms, a quiet conversation, a long room, and a long paste."""

import json
import os
import statistics
import time
import unittest
from pathlib import Path
from unittest import mock

from tests.browser.test_writing import ALL, BACKSPACE, PASTE
from tests.harness import servers
from tests.harness.bots import Bot
from tests.harness.browser import PASSWORD, Case
from tests.harness.servers import Client, until

# Notes when the list of rooms first has the names, unread counts and badges WANTED, in any language, in a frame that is drawn.
WATCH = """window.shown = new Promise(function look(resolve) {
    const labels = [...document.querySelectorAll('#rooms a')].map((link) => {
        const [name, unread = ''] = link.ariaLabel.split(', ');
        return `${name} ${unread.replace(/[^0-9]/g, '')} ${link.lastChild.textContent}`;
    });
    if (WANTED.every((label) => labels.includes(label))) setTimeout(() => resolve(performance.now()));
    else requestAnimationFrame(() => look(resolve));
})"""


def median_of_pairs(times):
    """Chromium may load the page in a new process and in a used one by turns, and the new one takes twice as long.

    A plain median would then be of whichever kind came first. So this takes the mean of each two loads first.
    """
    return statistics.median(statistics.mean(pair) for pair in zip(times[::2], times[1::2], strict=True))


@unittest.skipUnless(os.environ.get("TIMED"), "measures time: make pages")
class ManyRooms(Case):
    ROOMS = tuple(f"room-{number:02}" for number in range(50))
    BATCH = 500

    def fill(self, writer, room, count):
        """Sends `count` messages. Returns the time of the last one."""
        for first in range(0, count - 1, self.BATCH):
            ids = [os.urandom(6).hex() for _ in range(min(self.BATCH, count - 1 - first))]
            chats = ({"type": "CHAT", "message_id": one, "room_id": room, "content": f"an ordinary line of a day, number {one}"} for one in ids)
            writer.send("".join(json.dumps(chat) + "\n" for chat in chats).encode())
            waiting = len(ids)
            while waiting:
                line = writer.lines.readline()
                assert line and b'"ERROR"' not in line, line
                waiting -= b'"ACK"' in line
        writer.say("@alice that is all", room)
        return writer.ask("HISTORY", room_id=room, content={"last": 1})["content"]["messages"][0]["timestamp"]

    def prepare(self, language):
        """A browser that prefers `language` and notes when it shows the rooms, and the address of their server."""
        half = int(os.environ.get("MESSAGES", "5000")) // len(self.ROOMS) // 2
        cluster = self.cluster(["127.0.0.1"])
        [server] = cluster.servers
        cluster.add_user("alice", PASSWORD)
        with Client(server, "alice", PASSWORD, rooms=self.ROOMS) as alice:
            for room in self.ROOMS:
                alice.ask("FOLLOW", room_id=room)
        page = self.browser(cluster.url() + "#lobby")
        page.log_in("alice", PASSWORD)
        page.say("see you")
        page.wait_until_installed()
        page.devtools("Emulation.setUserAgentOverride", userAgent=page.js("return navigator.userAgent"), acceptLanguage=language)
        page.reload()
        page.wait_for(".body", "see you")
        page.go("about:blank")
        # She has read the first half of every other room.
        read = self.ROOMS[::2]
        with Client(server, "bob", rooms=self.ROOMS) as bob:
            markers = {room: self.fill(bob, room, half) for room in self.ROOMS}
            until("the clock has moved on", lambda: time.time() * 1000 > max(markers.values()) + 1)
            for room in self.ROOMS:
                self.fill(bob, room, half)
        with Client(server, "alice", PASSWORD, rooms=()) as alice:
            for room in read:
                alice.ask("JOIN_ROOM", room_id=room, content={"history": 0})
                alice.ask("READ", room_id=room, content={"until": markers[room]})
            # A team does not write a million messages in a minute, so its index is not behind.
            until("the index is built", lambda: not alice.ask("SEARCH", content={"query": "ordinary"})["content"].get("incomplete"), 300)
        wanted = [f"{room} {half} @1" if room in read else f"{room} {2 * half} @2" for room in self.ROOMS]
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=WATCH.replace("WANTED", json.dumps(wanted)))
        return page, cluster.url()

    def medians(self, language):
        """The time of this program. With OLD=PROGRAM, that program is measured in turn with this one, and its time follows."""
        programs = [servers.PROGRAM, *filter(None, [os.environ.get("OLD")])]
        runs = []
        for program in programs:
            with mock.patch.object(servers, "PROGRAM", program):
                runs.append((*self.prepare(language), []))
        for page, url, times in runs * 16:
            page.go(url)
            times.append(round(page.call("/execute/async", {"script": "window.shown.then(arguments[0])", "args": []})))
            page.wait_for(".body", "see you")
            if page is runs[0][0]:
                self.assertEqual(page.js("return document.documentElement.lang"), language)
            page.go("about:blank")
            # The browser's work of closing the page must not count for the next one.
            time.sleep(0.5)
        medians = [median_of_pairs(times) for *_, times in runs]
        for program, median, (*_, times) in zip(programs, medians, runs, strict=True):
            print(f"{program} shows the rooms to a browser in {language} after {median} ms: {times}")
        return medians

    def test_50_rooms_are_shown_with_their_counts_within_500_ms(self):
        self.assertLess(self.medians("en")[0], 500)

    @unittest.skipUnless(os.environ.get("OLD"), "compares with OLD=PROGRAM")
    def test_german_takes_at_most_a_tenth_longer_than_the_old_program(self):
        new, old = self.medians("de")
        self.assertLessEqual(new, 1.1 * old)


# Opens a room by its link, and returns the time until a frame with its last message is drawn.
OPEN = """const [room, text, done] = arguments;
const began = performance.now();
document.querySelector(`#rooms a[href='#${room}']`).click();
(function look() {
    const isShown = [...document.querySelectorAll('.scroller .message .body')].some((body) => body.textContent === text);
    requestAnimationFrame(() => (isShown ? setTimeout(() => done(performance.now() - began)) : look()));
})()"""


@unittest.skipUnless(os.environ.get("TIMED") and os.environ.get("OLD"), "measures time: make pages OLD=PROGRAM")
class QuietConversations(Case):
    """Alice has 200 conversations of 50 messages. Later messages of others have pushed these out of the server's memory."""

    PARTNERS = tuple(f"p{number:03}" for number in range(200))

    def prepare(self):
        cluster = self.cluster(["127.0.0.1"])
        [server] = cluster.servers
        cluster.add_user("alice", PASSWORD)
        tokens = {name: Bot(cluster, name).token for name in self.PARTNERS}
        with Client(server, "alice", PASSWORD) as alice:
            alice.say("see you")
        for name in self.PARTNERS:
            with Client(server, name, tokens[name], rooms=()) as partner:
                for number in range(50):
                    partner.say(f"an ordinary line of {name}, number {number}", f"alice+{name}")
        # 24 MiB, in tails that are shorter than a block.
        for at, name in enumerate(self.PARTNERS):
            with Client(server, name, tokens[name], rooms=()) as partner:
                for other in (self.PARTNERS[at - distance] for distance in range(1, 6)):
                    for _ in range(8):
                        partner.say(os.urandom(1570).hex(), "+".join(sorted([name, other])))
        # A restart empties the cache of blocks.
        server.kill()
        server.start()
        page = self.browser(cluster.wait().url() + "#lobby")
        page.log_in("alice", PASSWORD)
        page.wait_until_installed()
        wanted = [f"{name} 50 50" for name in self.PARTNERS[-3:]]
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=WATCH.replace("WANTED", json.dumps(wanted)))
        page.go("about:blank")
        return page, cluster.url()

    def test_the_first_view_and_a_conversation_open_as_fast_as_with_the_old_program(self):
        runs = []
        for program in (servers.PROGRAM, os.environ["OLD"]):
            with mock.patch.object(servers, "PROGRAM", program):
                runs.append((*self.prepare(), [], []))
        for name in self.PARTNERS[100:132]:
            for page, url, views, openings in runs:
                page.go(url + "#lobby")
                views.append(page.call("/execute/async", {"script": "window.shown.then(arguments[0])", "args": []}))
                page.wait_for(".body", "see you")
                openings.append(page.call("/execute/async", {"script": OPEN, "args": [f"alice+{name}", f"an ordinary line of {name}, number 49"]}))
                page.go("about:blank")
                # The browser's work of closing the page must not count for the next one.
                time.sleep(0.5)
        (view, opening), (old_view, old_opening) = ([median_of_pairs(times) for times in measured] for _, _, *measured in runs)
        print(f"the first view takes {view:.0f} ms, and {old_view:.0f} ms before; a conversation {opening:.0f} ms, and {old_opening:.0f} ms before")
        self.assertLessEqual(view, 1.1 * old_view)
        self.assertLessEqual(opening, old_opening + 20)


DRAWN = """(function look() {
    requestAnimationFrame(() => (document.querySelector('.message') ? setTimeout(() => { window.drawn = performance.now() }) : look()));
})()"""


@unittest.skipUnless(os.environ.get("TIMED"), "measures time: make pages")
class LongRoom(Case):
    def test_it_is_shown_within_300_ms_and_scrolls_without_stutter(self):
        """The limit for frames is one of work, not of time, which also depends on what else the machine does."""
        cluster = self.cluster(["127.0.0.1"] * 3)
        with Client(cluster.servers[0], "ben") as ben:
            for number in range(10_000):
                ben.say(f"{number}: " + ("yes" if number % 5 else "A longer message with `code`. " * 6))
        page = self.browser(cluster.url(1))
        page.log_in("ann")
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=DRAWN)
        drawn = [page.reload() or round(page.until("messages are drawn", lambda: page.js("return window.drawn"))) for _ in range(20)]
        page.devtools("Performance.enable", timeDomain="threadTicks")
        page.call("/timeouts", {"script": 100_000})

        def busy_ms():
            return next(1000 * one["value"] for one in page.devtools("Performance.getMetrics")["metrics"] if one["name"] == "TaskDuration")

        before, scrolled = busy_ms(), page.js(f"return ({Path(__file__).with_name('scroll.js').read_text()})()")
        frames = scrolled["frames"]
        work, late = (busy_ms() - before) / len(frames), sum(ms > 50 for ms in frames)
        print(f"drawn after {drawn} ms; {len(frames)} frames with {work:.1f} ms of work, the longest {max(frames):.0f} ms, {late} over 50 ms")
        self.assertRegex(scrolled["oldest"], "^0: ")
        self.assertLess(work, 1000 / 60)
        self.assertLess(min(drawn), 300)


@unittest.skipUnless(os.environ.get("TIMED"), "measures time: make pages")
class LongPaste(Case):
    # What is repeated: the element around all, and the HTML and the plain text of one.
    KINDS = (
        ("lines of code", '<div style="font-family: monospace; white-space: pre">', "<div>let a = b(c);</div>", "let a = b(c);\n"),
        ("items", "<ul>", "<li>an <b>item</b>", "an item\n"),
        ("rows", "<table>", "<tr><td>North<td>10<td>20", "North\t10\t20\n"),
        ("marks", "<p>", "un<b>paid</b> ", "unpaid "),
    )

    def test_ten_times_the_content_takes_at_most_15_times_as_long(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        page.log_in("ann")
        page.devtools("Performance.enable", timeDomain="threadTicks")

        def busy_ms():
            page.settle()
            return next(1000 * one["value"] for one in page.devtools("Performance.getMetrics")["metrics"] if one["name"] == "TaskDuration")

        def paste_ms(plain, html):
            page.type("#field", ALL + BACKSPACE)
            before = busy_ms()
            self.assertTrue(page.js(PASTE, plain, html), "the HTML is converted")
            return busy_ms() - before

        for name, around, html, plain in self.KINDS:
            few, many = (statistics.median(paste_ms(plain * count, around + html * count) for _ in range(7)) for count in (100, 1000))
            print(f"pasting 100 {name} takes {few:.0f} ms, and 1,000 take {many:.0f} ms: {many / few:.1f} times as long")
            with self.subTest(name):
                self.assertLessEqual(many, 15 * few)
