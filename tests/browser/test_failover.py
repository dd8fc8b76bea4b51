"""The chat page survives a dead machine, set up as the manual says: with a key, accounts, and certificates that the browser trusts."""

import contextlib
import os
import shutil
import time
import unittest
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.browser import DIRECT, ENTER, PASSWORD, Case
from tests.harness.machines import MachineCase, run
from tests.harness.servers import Client, Proxy, Server, until

# The names of the three machines, if they resolve to loopback.
HOSTS = os.environ.get("HOSTS", "127.0.0.2 127.0.0.3 127.0.0.4").split()
# A folder with public certificates for these names, as scripts/pebble-certificates.sh leaves it.
CERTIFICATES = os.environ.get("CERTIFICATES")
LOCAL = ["127.0.0.1"] * 3


def certificate_flags(host):
    return ["--tls-cert", f"{CERTIFICATES}/{host}/fullchain.pem", "--tls-key", f"{CERTIFICATES}/{host}/privkey.pem"] if CERTIFICATES else []


class TeamCase(Case):
    def team(self):
        """Three servers, and the file of the authority behind their certificates."""
        cluster = self.cluster(HOSTS, "--guests", "no", has_key=True, flags_of=certificate_flags)
        if CERTIFICATES:
            return cluster, Path(CERTIFICATES) / "root.pem"
        authority = cluster.folder / "authority.crt"
        with DIRECT.open(f"http://{cluster.servers[0].address}/certificate/authority.crt") as answer:
            authority.write_bytes(answer.read())
        return cluster, authority

    def at_home(self, cluster, page):
        """Makes the page connect to its own server. On a busy machine another one may have answered first."""

        def is_home():
            page.reload()
            return page.server() == cluster.servers[0].name

        page.until("the page is on its own server", is_home)


class Story(TeamCase):
    def test_an_invited_user_talks_on_while_her_server_is_dead(self):
        cluster, authority = self.team()
        n1, n2, n3 = cluster.servers
        cluster.add_user("bob", PASSWORD)
        page = self.browser(cluster.invite("alice"), authority=authority)
        page.type("#new-password", PASSWORD)
        page.type("#new-again", PASSWORD)
        page.screenshot("invitation")
        page.click("#join")
        page.say("hello")
        page.wait_until_installed()
        self.at_home(cluster, page)
        self.assertNotIn(PASSWORD, page.js("return JSON.stringify([localStorage, sessionStorage])"))

        n1.kill()
        page.say("still here")
        page.wait_for("#notice", "no message was lost")
        self.assertFalse(page.shows("#risk"))
        page.screenshot("moved")

        page.reload()
        page.say("after a reload")
        self.assertEqual(page.messages(), ["hello", "still here", "after a reload"])

        # The first of these may have reached a server, and the second surely has not.
        n2.pause()
        n3.pause()
        page.type("#field", "in doubt" + ENTER)
        page.wait_for("#notice.warning", "waits in this browser")
        n2.kill()
        n3.kill()
        page.wait_for("#notice.warning", "No server can be reached")
        page.wait_for("#notice.warning", "If the chat has moved, try its other addresses.")
        page.type("#field", "unsent" + ENTER + "a draft")
        page.screenshot("no-server")
        page.quit()
        n2.start()
        n3.start()
        cluster.wait(n2, n3)

        page.start().go(cluster.url())
        page.wait_for("[data-state=safe] .body", "unsent")
        self.assertEqual(page.texts("#me"), ["alice"])
        self.assertEqual(page.js("return document.querySelector('#field').value"), "a draft")
        page.reload()
        page.say(" is sent")
        said = ["hello", "still here", "after a reload", "in doubt", "unsent", "a draft is sent"]
        with Client(n2, "bob", PASSWORD) as bob:
            self.assertEqual(bob.heard(), said)
        self.assertEqual(page.messages(), said)


class Moves(TeamCase):
    def test_a_browser_that_only_accepted_one_warning_is_told_so(self):
        cluster, _ = self.team()
        cluster.add_user("alice", PASSWORD)
        page = self.browser("about:blank")
        with contextlib.suppress(AssertionError):
            page.go(cluster.url())
        page.click("#details-button")
        page.click("#proceed-link")
        page.wait_for("#password")
        page.screenshot("login")
        page.log_in("alice", PASSWORD)
        page.wait_for("#risk", "If a server stops, this browser cannot move to the others.")
        links = page.js("return [...document.querySelectorAll('#risk a')].map((link) => link.href)")
        self.assertEqual(links, [cluster.url() + "certificate", cluster.url(1), cluster.url(2)])
        page.screenshot("cannot-move")

    def test_the_page_of_a_server_that_has_moved_names_a_new_address(self):
        cluster = self.cluster(LOCAL)
        page = self.browser(cluster.url())
        page.log_in("alice")
        page.wait_until_installed()
        self.at_home(cluster, page)
        home = cluster.servers[0]
        home.kill()
        moved = cluster.servers[0] = Server("n1", "127.0.0.5", cluster.folder)
        moved.flags = home.flags
        moved.start()
        cluster.wait(moved)
        page.reload()
        page.wait_for("#risk", "The chat has left this address.")
        page.screenshot("address-gone")
        page.go(page.js("return document.querySelector('#risk a').href"))
        page.log_in("bob")
        page.say("at the new address")
        self.assertFalse(page.shows("#risk"))

    def test_a_server_that_was_added_later_is_found_at_its_ipv6_address(self):
        cluster = self.cluster(["127.0.0.1"])
        page = self.browser(cluster.url())
        page.log_in("alice")
        n1, n2 = cluster.servers[0], Server("n2", "::1", cluster.folder)
        n2.flags = [*cluster.flags, "--peers", n1.address]
        n2.start()
        cluster.servers.append(n2)
        cluster.wait(n2).operate("member", "add", "n2")
        page.until("the page knows n2", lambda: page.js("dispatchEvent(new Event('focus')); return localStorage.roundtable.includes('n2')"))
        page.until("n2 votes", lambda: cluster.operate("member", "list").stdout.count("voter") >= 2)
        cluster.operate("member", "remove", "n1")
        n1.kill()
        page.say("from IPv6")
        page.wait_for("#server", "on n2")

    def test_behind_a_proxy_the_page_moves_and_gets_a_new_version(self):
        cluster = self.cluster(LOCAL)
        proxy = self.closing(Proxy(cluster.servers, drops=["If-None-Match", "Accept-Encoding"]))
        page = self.browser(proxy.url)
        cluster.named(page.log_in("alice")).kill()
        page.say("through the proxy")
        page.wait_until_installed()
        self.assertFalse(page.shows("#risk"))
        version = "return document.querySelector('script').getAttribute('src').split('/')[0]"
        proxy.replaces = (page.js(version).encode(), b"0123abcd")
        page.reload()
        page.until("only the new version is kept", lambda: page.js("return caches.keys()") == [f"{proxy.url} 0123abcd"])
        cluster.close()
        page.reload()
        page.wait_for("#notice.warning", "No server can be reached")
        self.assertEqual(page.js(version), "0123abcd")

    def test_a_proxy_that_drops_the_upgrade_is_named(self):
        proxy = self.closing(Proxy(self.cluster(["127.0.0.1"]).servers, drops=["Upgrade"]))
        page = self.browser(proxy.url)
        page.type("#name", "alice" + ENTER)
        page.wait_for("#welcome-error", "Upgrade")
        page.screenshot("wrong-proxy")


@unittest.skipUnless(os.environ.get("TIMED"), "measures time: make browser-test")
class Silence(TeamCase):
    """How soon the page fails over. Unlike a killed server, a stopped one keeps its connections open, and says nothing."""

    def setUp(self):
        self.servers, authority = self.team()
        self.servers.add_user("alice", PASSWORD)
        self.page = self.browser(self.servers.url(), authority=authority)
        self.page.log_in("alice", PASSWORD)
        self.page.say("hello")
        self.at_home(self.servers, self.page)

    def seconds_until(self, what, look):
        self.servers.servers[0].pause()
        stopped = time.monotonic()
        self.page.until(what, look)
        took = time.monotonic() - stopped
        print(f"{what} {took:.1f} s after the stop")
        return took

    def test_a_message_is_safe_within_2_s_after_a_kill(self):
        self.servers.servers[0].kill()
        killed = time.monotonic()
        self.page.say("still here")
        took = time.monotonic() - killed
        print(f"the next message was safe {took:.2f} s after the kill")
        self.assertLess(took, 2)

    def test_a_visible_page_moves_within_5_s(self):
        self.assertLess(self.seconds_until("the visible page moved", lambda: self.page.texts("#server")[0] in ("on n2", "on n3")), 5)

    def test_a_hidden_page_moves_within_60_s(self):
        # The hidden tab reports each connection, and each tick of a timer, to the visible one.
        self.page.js("""
            const channel = new BroadcastChannel('test');
            new MutationObserver(() => document.hidden && channel.postMessage({ notice: notice.textContent })).observe(notice, { childList: true });
            let last = Date.now();
            setInterval(() => { channel.postMessage({ gap: Date.now() - last }); last = Date.now(); }, 100);
        """)
        self.page.new_tab(self.servers.url() + "health")
        self.page.js("window.told = {}; (window.channel = new BroadcastChannel('test')).onmessage = ({ data }) => Object.assign(told, data)")
        hidden = time.monotonic()
        self.page.until("the tab was hidden for long", lambda: time.monotonic() - hidden > 30)
        self.page.until("its timers are slow", lambda: self.page.js("return told.gap") >= 900)
        print(f"timers of the hidden tab tick every {self.page.js('return told.gap')} ms")
        has_moved = "return told.notice?.includes('no message was lost')"
        self.assertLess(self.seconds_until("the hidden page moved", lambda: self.page.js(has_moved)), 60)


class Recovery(MachineCase):
    def test_an_open_page_shows_the_recovered_chat_and_says_that_messages_may_be_missing(self):
        (machine,), password = self.machines(1), self.folder() / "password"
        machine.set_up("init", "--backup-to", self.folder())
        password.touch(0o600)
        password.write_text(PASSWORD)
        machine.operate("user", "add", "ann", "--new-password-file", password)
        bot = Bot(machine, "bot")
        page = self.browser(f"http://{machine.address}/")
        page.log_in("ann", PASSWORD)
        page.say("kept")
        until("the chat has it", lambda: bot.texts(machine, "lobby") == ["kept"])
        machine.back_up()
        page.say("lost")
        until("the chat has both", lambda: len(bot.texts(machine, "lobby")) == 2)
        machine.close()
        shutil.rmtree(machine.data)
        page.type("#field", "written meanwhile" + ENTER)
        run("recover", "--dir", machine.folder, "--yes")
        page.wait_for("#notice", "recovered from an earlier copy")
        page.until("it shows what the chat has", lambda: page.messages() == bot.texts(machine, "lobby") == ["kept", "written meanwhile"])
