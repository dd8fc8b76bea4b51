"""The chat page on a second day: logins, tabs, what was missed, and text as people write it."""

from tests.harness.browser import ENTER, ESCAPE, PASSWORD, RELEASE, SHIFT, TAB, UP, Case
from tests.harness.servers import Client

# Texts, and the address of their first link.
LINKS = {
    "see https://w.example/Otter_(animal).": "https://w.example/Otter_(animal)",
    "(see https://w.example/Otter_(animal))": "https://w.example/Otter_(animal)",
    "[https://a.example/x](https://a.example/x)": "https://a.example/x",
    "https://s.example/list?size[]=4&colour[red]": "https://s.example/list?size[]=4&colour[red]",
    "请看https://a.example/plan，谢谢。": "https://a.example/plan",
    "请看https://a.example/plan然后回复": "https://a.example/plan",
    "https://a.example然后回复": "https://a.example",
    "「https://ja.example/wiki/東京」を見て": "https://ja.example/wiki/東京",
    "https://ja.example/wiki/JR東日本 です": "https://ja.example/wiki/JR東日本",
    "https://a.example/planを見て": "https://a.example/plan",
    "https://a.example/plan에서 보세요": "https://a.example/plan",
    "هل رأيت https://a.example/plan؟": "https://a.example/plan",
    "«https://fr.example/l’été»": "https://fr.example/l’été",
    "„https://de.example/Größe“…": "https://de.example/Größe",
    "यह देखें https://a.example/plan।": "https://a.example/plan",
    "https://a.example/plan🎉": "https://a.example/plan",
    "\x0312https://ci.example/run/5\x0f passed": "https://ci.example/run/5",
}

COUNT_RECEIVED = """window.received = 0;
window.WebSocket = class extends WebSocket {
  constructor(...given) {
    super(...given);
    this.addEventListener("message", ({ data }) => (received += data.length));
  }
};"""


class Logins(Case):
    def setUp(self):
        self.servers = self.cluster(["127.0.0.1"], "--guests", "no")
        self.servers.add_user("alice", PASSWORD)
        self.page = self.browser(self.servers.url())
        self.page.log_in("alice", PASSWORD)

    def browsers(self):
        return self.servers.operate("user", "list").stdout.count("browser")

    def test_a_login_counts_in_all_tabs_until_a_logout_a_reset_or_a_revocation(self):
        page = self.page
        first = page.new_tab(self.servers.url())
        page.say("from the second tab")
        self.assertEqual(self.browsers(), 1)
        page.own_menu("#leave")
        page.until("the servers have forgotten the login", lambda: self.browsers() == 0)
        page.switch(first)
        page.wait_for("#password")
        self.assertNotIn("lobby", page.js("return JSON.stringify(localStorage)"))

        page.log_in("alice", PASSWORD)
        self.servers.operate("user", "revoke", "alice")
        page.wait_for("#password")
        page.log_in("alice", PASSWORD)
        self.servers.operate("user", "passwd", "alice", "--invite")
        page.wait_for("#password")
        page.screenshot("login-ended")
        page.reload()
        page.wait_for("#password")
        self.assertEqual(self.browsers(), 0)

    def test_the_unsent_messages_of_all_tabs_arrive_once_after_a_restart(self):
        page, [server] = self.page, self.servers.servers
        first = page.new_tab(self.servers.url())
        page.server()
        server.kill()
        page.type("#field", "of the second tab" + ENTER)
        page.switch(first)
        page.type("#field", "of the first tab" + ENTER)
        page.quit()
        server.start()
        self.servers.wait()
        page.start().go(self.servers.url())
        page.until("both have arrived", lambda: len(page.texts("[data-state=safe]")) == 2)
        page.reload()
        page.say("done")
        self.assertEqual(sorted(page.messages()), ["done", "of the first tab", "of the second tab"])

    def test_the_rooms_that_a_browser_remembers_move_to_the_servers_once(self):
        page, url = self.page, self.servers.url()
        page.go(url + "health")
        page.js("""
            const key = 'roundtable.user.alice';
            localStorage[key] = JSON.stringify({ ...JSON.parse(localStorage[key]), rooms: ['lobby', 'ops', 'plans'], isMoved: undefined })""")
        page.go(url)
        with Client(self.servers.servers[0], "alice", PASSWORD, rooms=()) as phone:
            page.until("the servers have them", lambda: len(phone.ask("ROOMS")["content"]["rooms"]) == 3)
            page.say("moved")
            page.go("about:blank")
            phone.ask("FOLLOW", room_id="ops", content={"remove": True})
            page.go(url)
            page.wait_for(".body", "moved")
            self.assertEqual(page.texts("#rooms a"), ["lobby", "plans"])
            phone.ask("FOLLOW", room_id="lobby", content={"remove": True})
            page.wait_for("#title", "plans")

    def test_a_thread_outlives_many_replies_and_its_root(self):
        page = self.page
        page.say("before")
        page.say("the root")
        with Client(self.servers.servers[0], "alice", PASSWORD) as phone:
            root = phone.ask("HISTORY", room_id="lobby", content={"last": 1})["content"]["messages"][0]
            for number in range(70):
                phone.say(f"\x01TAGS +draft/reply={root['seq']}\x01reply {number}")
            phone.ask("DELETE", room_id="lobby", content={"target": root["message_id"], "index": root["seq"]})
        page.reload()
        page.wait_for(".deleted .replies", "70 replies")
        self.assertEqual(page.messages(), ["before", "This message was deleted."])
        page.click(".replies")
        page.wait_for("#thread .message:last-child", "reply 69")

    def test_a_room_opens_without_its_replies_and_a_link_still_finds_one(self):
        page = self.page
        page.say("the root")
        with Client(self.servers.servers[0], "alice", PASSWORD) as phone:
            root = phone.ask("HISTORY", room_id="lobby", content={"last": 1})["content"]["messages"][0]["seq"]
            for number in range(100):
                phone.say(f"\x01TAGS +draft/reply={root}\x01reply {number} " + "long " * (5000 if number < 30 else 0))
            reply = phone.ask("THREAD", room_id="lobby", content={"index": root})["content"]["messages"][1]["seq"]
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=COUNT_RECEIVED)
        page.reload()
        page.wait_for(".replies", "100 replies")
        self.assertLess(page.js("return received"), 100_000, "the first replies have 750 kB")
        page.js("location.hash = arguments[0]", f"#lobby/{reply}")
        page.wait_for("#thread .target", "reply 0")

    def test_nothing_that_was_missed_looks_read(self):
        page, url = self.page, self.servers.url()
        self.servers.add_user("bob", PASSWORD)
        page.go(url + "#plans")
        page.wait_for("#empty")
        page.go(url + "#lobby")
        page.say("see you on Monday")
        page.go("about:blank")
        with Client(self.servers.servers[0], "bob", PASSWORD, rooms=["plans"]) as bob:
            for text in ["@alice please sign", *(f"line {number}" for number in range(299))]:
                bob.say(text, "plans")
            bob.say("the first private message", "alice+bob")
        page.go(url + "#lobby")
        labels = ["plans, 300 unread, 1 mention", "bob, 1 unread, 1 mention"]
        page.until("all is counted", lambda: [page.label("plans"), page.label("alice+bob")] == labels)
        page.click("#rooms a[href='#plans']")
        page.wait_for("li.new + li .body", "@alice please sign")
        page.screenshot("missed")


class Guests(Case):
    def test_ring_counts_all_that_was_missed(self):
        cluster = self.cluster(["127.0.0.1"], design="ring")
        page = self.browser(cluster.url() + "#plans")
        page.log_in("alice")
        page.say("bye")
        page.go(cluster.url() + "#lobby")
        page.wait_for("#empty")
        page.go("about:blank")
        with Client(cluster.servers[0], "bob", rooms=["plans"]) as bob:
            for number in range(150):
                bob.say(f"line {number}", "plans")
        page.go(cluster.url() + "#lobby")
        page.until("all is counted", lambda: page.label("plans") == "plans, 150 unread")

    def test_the_page_works_where_site_data_is_blocked(self):
        cluster = self.cluster(["127.0.0.1"])
        page = self.browser(cluster.url(), prefs={"profile.default_content_setting_values.cookies": 2})
        self.assertTrue(page.js("try { return !sessionStorage } catch { return true }"))
        page.log_in("alice")
        page.say("hello")
        self.check_keyboard(page)
        page.click("#find")
        page.type("#finder-field", "<b>room</b>")
        page.wait_for("#finder-note", "A name has")

    def check_keyboard(self, page):
        """A guest replies to the last message but one, without a mouse."""
        page.say("again")
        page.until("the servers have threads", lambda: page.texts(".tools .reply"))
        for keys in (SHIFT + TAB + RELEASE, UP, TAB, TAB, ENTER, "a reply" + ENTER):
            page.type(":focus", keys)
        page.wait_for("#thread [data-state=safe]", "a reply")
        page.type(":focus", ESCAPE)
        page.wait_for(".message:focus .replies", "1 reply")
        self.assertEqual([page.texts(":focus .body"), page.messages()], [["hello"], ["hello", "again"]])

    def test_text_is_shown_as_people_write_it(self):
        cluster = self.cluster(["127.0.0.1"])
        page = self.browser(cluster.url())
        page.log_in("alice")
        with Client(cluster.servers[0], "bob") as bob:
            self.check_links(page, bob)
            self.check_markup(page, bob)
            self.check_input_method(page, bob)
        page.screenshot("texts")
        # The labels follow the clock and the time zone without a reload.
        page.devtools("Emulation.setTimezoneOverride", timezoneId="Asia/Kathmandu")
        page.js("const now = Date.now; Date.now = () => now() + 86_400_000; dispatchEvent(new Event('focus'))")
        page.wait_for(".day", "Yesterday")
        expected = "const time = document.querySelector('time'); return new Date(time.dateTime).toLocaleTimeString([], { timeStyle: 'short' })"
        self.assertEqual(page.texts("time")[0], page.js(expected))

    def check_links(self, page, bob):
        for text in LINKS:
            bob.say(text)
        page.until("all are shown", lambda: len(page.messages()) == len(LINKS))
        found = page.js("return [...document.querySelectorAll('.message .body')].map((body) => body.querySelector('a')?.textContent)")
        self.assertEqual(dict(zip(LINKS, found, strict=True)), LINKS)

    def check_markup(self, page, bob):
        bob.say("```\n" + "a long line of a log, which is repeated\n" * 200 + "```")
        page.wait_for(".message:last-child pre + .more")
        bob.say("\x0303build\x0f \x02passed\x02: \x0304,017\x03 warnings, mail anna@example.org")
        page.wait_for(".message:last-child .body", "build passed: 7 warnings, mail anna@example.org")
        self.assertEqual([page.texts(f".irc-{style}") for style in ("green", "bold", "red")], [["build"], ["passed"], ["7"]])
        self.assertEqual(page.texts(".message:last-child .at"), [])
        bob.say("שלום @alice, ראי https://a.example/x/\nשורה שנייה!")
        page.wait_for(".mention .body:dir(rtl) a:dir(ltr)")

    def check_input_method(self, page, bob):
        page.click("#field")
        page.devtools("Input.insertText", text="مرحبا 明日")
        self.assertTrue(page.shows("#field:dir(rtl)"))
        # Safari reports the Enter that confirms a word after the composition, with this code.
        page.devtools("Input.dispatchKeyEvent", type="rawKeyDown", key="Enter", code="Enter", windowsVirtualKeyCode=229)
        page.say("!")
        self.assertEqual(bob.heard()[-1], "مرحبا 明日!")
