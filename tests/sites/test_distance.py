"""Browsers on both sides of a cut, and what distance costs."""

import os
import statistics
import time
import unittest

from tests.harness.bots import save_authority
from tests.harness.browser import ENTER
from tests.harness.exports import generate
from tests.harness.offices import PASSWORD, Office, SiteCase, start, texts
from tests.harness.servers import Client, until

ROUND_TRIP = 0.1


class Cut(SiteCase):
    def cut(self, sites, seconds):
        """ann's site is the home of lobby, and bob's that of tea. Returns how long all need to agree after the cut, in seconds."""
        rooms, names = ("lobby", "tea"), ["ann", "bob", "cem"]
        for site, name, room in zip(sites, names, [*rooms, "tea"], strict=False):
            self.person(site, name, rooms).say(f"welcome to {room}", room)
        ann, bob = (self.browser(site.url() + "#lobby", authority=save_authority(site)) for site in sites[:2])
        self.meet(ann, bob, sites)

        self.is_up.clear()
        end = time.monotonic() + seconds
        bob.type("#field", "sent as the line broke" + ENTER)
        bob.wait_for("#waits", "waits for the site oslo")
        self.assertEqual(["waits" in bob.label(room) for room in rooms], [True, False])
        bob.type("#field", "sent in the cut" + ENTER)
        bob.wait_for("[data-state=sending]", "sent in the cut")
        bob.screenshot("sites-cut")
        bob.reload()
        bob.server()
        bob.wait_for(".message .body", "sent as the line broke")
        self.assertFalse([it for it in bob.texts("[data-state=safe] .body") if "sent " in it])
        with Client(sites[1].servers[0], "bob", PASSWORD) as again:
            self.assertEqual(len(again.ask("SEARCH", content={"query": "welcome in:lobby"})["content"]["messages"]), 1)
        bob.go(sites[1].url() + "#tea")
        said = 0
        while not said or time.monotonic() < end:
            said += 1
            ann.say(f"oslo goes on {said}.")
            bob.say(f"lyon goes on {said}.")
            time.sleep(max(0, min(3, end - time.monotonic())))
        bob.go(sites[1].url() + "#lobby")
        ann.go(sites[0].url() + "cluster")
        ann.wait_for("#sites .down", "lyon: down")
        ann.wait_for("#heads [data-role=leader]")
        ann.screenshot("sites-cluster")
        ann.go(sites[0].url() + "#tea")
        readers = [self.enterContext(Client(it, name, PASSWORD, rooms)) for site, name in zip(sites, names, strict=False) for it in site.servers]

        self.is_up.set()
        healed = time.monotonic()
        bob.wait_for("[data-state=safe] .body", "sent in the cut")
        bob.wait_for(".message .body", f"oslo goes on {said}.")
        ann.wait_for(".message .body", f"lyon goes on {said}.")
        until("no room waits", lambda: not ann.shows("#waits") and not bob.shows("#waits"))
        until("all servers agree", lambda: len({str([texts(it, room) for room in rooms]) for it in readers}) == 1)
        agreed = time.monotonic() - healed
        self.assertEqual([it for it in texts(readers[0]) if it.startswith("sent ")], ["sent as the line broke", "sent in the cut"])
        return agreed

    def meet(self, ann, bob, sites):
        """Both log in, at first at the wrong site, and bob follows a link that ann has copied."""
        bob.wait_for("#password")
        bob.type("#name", "ann")
        bob.type("#password", PASSWORD + ENTER)
        bob.wait_for("#welcome-error a", sites[0].url())
        bob.screenshot("sites-login")
        bob.reload()
        ann.log_in("ann", PASSWORD)
        bob.log_in("bob", PASSWORD)
        bob.say("the plan")
        ann.wait_for(".message .body", "the plan")
        ann.js("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
        ann.click(".message:last-child .body")
        ann.click(".tools .others")
        ann.click(".menu [name=copy]")
        ann.type("#field", ann.until("it is copied", lambda: ann.js("return window.copied")) + ENTER)
        bob.wait_for(".linked .words", "the plan")
        bob.click(".message .body a")
        bob.wait_for(".message.target .body", "the plan")
        bob.go(sites[1].url() + "#lobby")


class Page(Cut):
    def test_browsers_go_on_through_a_cut(self):
        self.cut(self.offices([1, 1], delay=0), seconds=0)


@unittest.skipUnless(os.environ.get("TIMED"), "make sites-bench")
class Bench(Cut):
    def test_a_cut_of_a_minute(self):
        print(f"\nall agree {self.cut(self.offices([3, 3, 3], delay=ROUND_TRIP / 2), seconds=60):.1f} s after the cut")

    def test_a_text_beside_a_file(self):
        oslo, lyon = self.offices([3, 3], delay=0.01)
        self.person(oslo, "ann").say("hello")
        bob, cem = (self.person(lyon, name) for name in ("bob", "cem"))
        for wire in self.wires:
            wire.rate = 125_000

        def times():
            for _ in range(100):
                time.sleep(0.13)
                begin = time.monotonic()
                cem.say("x" * 100)
                yield (time.monotonic() - begin) * 1000

        idle, before, begin = list(times()), self.wires[0].carried, time.monotonic()
        bob.socket.settimeout(300)
        file = start(lyon.share, bob, os.urandom(5_000_000))
        until("the file travels", lambda: self.wires[0].carried > before + 100_000)
        beside = list(times())
        self.assertTrue(file.is_alive())
        until("the file has come", lambda: time.sleep(0.5) or "files" in texts(cem)[-1], 300)
        for label, at in [("median", 49), ("95th percentile", 94)]:
            alone, shared = (statistics.quantiles(it, n=100)[at] for it in (idle, beside))
            print(f"\n{label}: {alone:.0f} ms on the idle line, {shared:.0f} ms beside the file, {shared / alone:.2f} times that", end="")
        print(f"\nthe file takes {time.monotonic() - begin:.0f} s, and the line carries {(self.wires[0].carried - before) / 1e6:.1f} MB")

    def test_acknowledgements(self):
        """Each client is at a follower, and writes in a public room. They take turns, so the machine's noise meets all alike."""
        oslo, lyon, _ = self.offices([3, 3, 3], delay=ROUND_TRIP / 2)
        alone = self.closing(Office(self.folder(), 3, None)).wait()
        sites = {"unlinked": alone, "local": oslo, "remote": lyon}
        clients = {name: self.person(it, name, server=next(one for one in it.servers if one is not it.leader())) for name, it in sites.items()}
        times = {name: [] for name in clients}
        for _ in range(200):
            for name, client in clients.items():
                # The mirrors share the two cores, so they finish the previous message first.
                time.sleep(ROUND_TRIP * 0.7)
                begin = time.monotonic()
                client.say("x" * 100)
                times[name].append(time.monotonic() - begin)
        for label, at in [("median", 49), ("95th percentile", 94)]:
            unlinked, local, remote = (statistics.quantiles(it, n=100)[at] * 1000 for it in times.values())
            print(f"\n{label}: unlinked {unlinked:.2f} ms; local {local:.2f} ms, {local / unlinked:.2f} times that;", end=" ")
            print(f"remote {remote:.0f} ms, {remote / 1000 / ROUND_TRIP:.2f} round trips")

    def test_a_first_copy_through_the_death_of_both_leaders(self):
        oslo = self.closing(Office(self.folder(), 3, None)).wait()
        lyon = self.closing(Office(self.folder(), 3, oslo)).wait()
        total = generate(oslo.folder / "slack.zip", 200_000).total()
        times = [time.monotonic()]
        oslo.operate("import", "slack", oslo.folder / "slack.zip")
        times.append(time.monotonic())
        lyon.operate("site", "link", "lyon", "--to", oslo.servers[0].address)

        def count():
            time.sleep(0.5)
            return sum(room["messages"] for room in lyon.status(lyon.servers[0])["rooms"])

        for site, share in [(oslo, 0.3), (lyon, 0.6)]:
            until("a part is copied", lambda share=share: count() >= share * total, 200)
            leader = site.leader()
            leader.kill()
            leader.start()
            site.wait()
        until("all is copied", lambda: count() == total, 200)
        print(f"\n{total} messages: imported in {times[1] - times[0]:.0f} s, and copied in {time.monotonic() - times[1]:.0f} s")
