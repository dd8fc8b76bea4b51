"""The page takes the names that it shows, and shows what the servers know about people and rooms."""

from tests.browser.test_parts import agree, fill, use_menu
from tests.harness.bots import Bot
from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.servers import Client

SHOWN = {"anna": "Anna Kowalski", "berg": "Anna Berg", "li": "李雷", "kim-a": "Kim Lee", "kim-b": "Kim Lee", "hugo": "Hugo Roth", "eve": "Eve Adler"}


class Team(Case):
    def setUp(self):
        self.servers = self.cluster(["127.0.0.1"], "--guests", "no")
        self.servers.add_user("mika", PASSWORD, "--role", "admin")
        self.bots = {name: Bot(self.servers, name) for name in SHOWN}
        for name, shown in SHOWN.items():
            self.ask("mika", "PERSON", user=name, display_name=shown)
        self.ask("mika", "ROOM", title="Plans")
        self.page = self.browser(self.servers.url() + "#plans")
        self.page.log_in("mika", PASSWORD)

    def ask(self, name, kind, room="", /, **content):
        with Client(self.servers.servers[0], name, PASSWORD if name == "mika" else self.bots[name].token, []) as client:
            return client.ask(kind, room_id=room, content=content).get("content", {})

    def post(self, name, room, text):
        return self.bots[name].post(self.servers.servers[0], room, text)

    def warns(self, text, warning):
        self.page.type("#field", text + ENTER)
        self.is_warned(warning)

    def is_warned(self, warning):
        self.page.until(warning, lambda: warning in self.page.texts("#notice")[0].replace("\u2068", "").replace("\u2069", ""))

    def asks(self, text, users):
        """The writer chooses nobody, and discards the text."""
        self.page.type("#field", text + ENTER)
        self.page.wait_for(".who li")
        self.assertEqual(self.page.js("return [...document.querySelectorAll('.who li button')].map(({value}) => value)"), users)
        self.page.click(".who header .icon:last-child")
        self.assertEqual(self.page.js("const field = document.querySelector('#field'), {value} = field; field.value = ''; return value"), text)

    def test_an_old_mention_never_leads_to_a_newcomer(self):
        self.post("hugo", "plans", "@Eve Adler, @anna lund and @otto")
        self.servers.operate("user", "disable", "eve")
        for name, shown in (("eve-2", "Eve Adler"), ("lund", "Anna Lund"), ("otto", "Otto")):
            Bot(self.servers, name)
            self.ask("mika", "PERSON", user=name, display_name=shown)
        self.post("hugo", "plans", "@Anna Lund and @otto")
        self.page.reload()
        meant = "return [...document.querySelectorAll('#messages .at')].map(({dataset}) => dataset.person)"
        self.page.until("only the new message means the newcomers", lambda: self.page.js(meant) == ["eve", "anna", "lund", "otto"])

    def test_what_is_shown_can_be_typed(self):
        page = self.page
        self.post("hugo", "plans", "@Anna berg and @李雷请看, `@Anna Berg`, @Kim Lee, @anna, @mika")
        page.until("the names are resolved", lambda: page.texts(".body .at") == ["@Anna Berg", "@李雷", "@Anna Kowalski", "@mika"])
        page.type("#field", "@Kim L")
        page.wait_for("#suggestions", "Kim Lee @kim-aKim Lee @kim-b")
        page.type("#field", "ee look" + ENTER)
        page.click(".who .plain")
        self.is_warned("@Kim Lee notifies nobody: choose @kim-a or @kim-b")
        self.warns("@everyone look", "@channel notifies all members")
        page.screenshot("mentions")

        self.ask("hugo", "ROOM", title="Sales")
        self.ask("hugo", "ROOM", "sales", title="Sales 2026")
        page.click("#find")
        page.type("#finder-field", "Sales")
        page.wait_for("#finder-list", "#Sales 2026")
        page.click("#finder-list li:nth-child(2) button")
        page.wait_for("#title", "Sales")
        page.say("see #sales and #sales-2026")
        page.until("both are links", lambda: page.js("return [...document.querySelectorAll('.room-link')].map((one) => one.hash)") == ["#sales-2", "#sales"])

        self.warns("/invite Anna Berg ", "You invited Anna Berg")
        self.asks("/msg Anna Berg hello", ["berg", "anna"])
        page.type("#field", "/msg Hugo Roth hello" + ENTER)
        page.wait_for("#title", "Hugo Roth")
        self.warns("ask @Anna Berg first", "Anna Berg is not in this conversation")

    def test_a_chosen_name_is_exact_and_a_group_names_whom_it_misses(self):
        page = self.page
        page.type("#field", "@Anna Ko")
        page.wait_for("#suggestions", "Anna Kowalski")
        page.type("#field", ENTER + "Berg has called" + ENTER)
        page.until("anna is mentioned", lambda: page.texts(".body .at") == ["@Anna Kowalski"])
        self.assertEqual([len(self.ask(name, "INBOX")["items"]) for name in ("anna", "berg")], [1, 0])
        self.ask("mika", "TEAM", kind="group", name="oncall", members=["hugo", "eve"])
        self.ask("mika", "ROOM", "plans", private=True)
        self.warns("@oncall the database is down", "Eve Adler, Hugo Roth are not in #Plans")
        page.click("#notice button")
        page.wait_for("#notice", "You invited")

    def test_a_slip_hits_nobody_and_a_logout_leaves_no_text(self):
        page = self.page
        self.ask("mika", "ROOM", "plans", title="Merger", description="Takeover")
        self.post("anna", "plans", "last words")
        page.until("it is read out", lambda: "last words" in page.js("return document.querySelector('#read-out').textContent"))
        for slip in ["/kick anna brg", "/msg Anna Brg hello", "/op Anna Brg", "/invite Anna Brg"]:
            self.asks(slip, ["anna", "berg"])
        page.wait_for("#topic", "Takeover")
        for button, dialog in [("#find", "#finder"), ("#invite", "#chooser")]:
            page.click(button)
            page.wait_for(f"{dialog} li")
            page.js("document.querySelector(arguments[0]).close()", dialog)
        page.own_menu("#leave")
        agree(page)
        page.wait_for("#name")
        self.assertEqual(page.js("return document.body.outerHTML.match(/.{0,80}(last words|Merger|Takeover|Anna|Hugo)/g)"), None)
        page.log_in("mika", PASSWORD)
        page.click("#rooms a[href='#plans']")
        page.wait_for("#members-panel", "mika")
        page.wait_for("#field[placeholder*=Merger]")

    def test_a_customer_a_former_colleague_and_a_pinned_file_are_shown(self):
        page, server = self.page, self.servers.servers[0]
        self.servers.operate("user", "role", "Eve Adler", "restricted")
        self.warns("@eve welcome", "Eve Adler is not in #Plans")
        page.click("#notice button")
        page.wait_for("#readers", "1 restricted guest can read this room")
        self.ask("mika", "INVITE", "plans", user="hugo")
        self.post("eve", "plans", "thank you")
        index = self.bots["hugo"].ask(server, "POST", "rooms/plans/files?name=handbook.pdf&text=for+@mika", b"rules")[1]["id"]
        self.bots["hugo"].ask(server, "PUT", f"rooms/plans/messages/{index}/pin")
        self.servers.operate("user", "disable", "Hugo Roth")
        page.until("both are marked", lambda: page.texts(".standing") == ["", "restricted guest", "disabled account"])
        self.warns("@hugo goodbye", "The account of Hugo Roth is disabled")
        page.wait_for("#members-panel [data-name=hugo]", "disabled account")
        page.screenshot("customer")
        for name, steps in {"pins": ["#show-pins"], "inbox": ["#show-inbox", "#side [name=mentions]"]}.items():
            for step in steps:
                page.click(step)
            page.wait_for("#side .download", "handbook.pdf")
            page.screenshot(name)
            page.click("#side-close")
        page.click("#members-panel [data-name=hugo] button")
        page.click(".menu [name=write]")
        page.wait_for("#no-writing", "is disabled")
        self.assertFalse(page.shows("#field"))

    def test_a_read_only_room_says_so_before_one_types(self):
        page = self.page
        self.servers.add_user("reader", PASSWORD)
        reader = self.browser(self.servers.url() + "#plans")
        reader.log_in("reader", PASSWORD)
        reader.say("hello")
        use_menu(page, "writers")
        fill(page, "writers", writers="read_only")
        reader.wait_for("#no-writing", "read-only")
        self.assertFalse(reader.shows("#field"))
        reader.screenshot("read-only")
        page.click(".sheet .view > button")
        page.click("#chooser [value=reader]")
        page.click("#chooser-go")
        reader.say("news")
        page.screenshot("writers")
        page.click(".sheet .invited li:last-child button")
        reader.wait_for("#no-writing")

    def test_an_admin_reads_a_private_room_only_on_purpose(self):
        page = self.page
        self.ask("anna", "ROOM", title="Leads", private=True)
        index = self.post("anna", "leads", "the budget is small")
        self.post("anna", "plans", "the budget is ready")
        page.until("the index has both", lambda: len(self.ask("anna", "SEARCH", query="budget")["messages"]) == 2)
        page.search("budget" + ENTER)
        page.wait_for("#search-state", "1 result.")
        page.click("#search-close")
        page.js("location.hash = arguments[0]", f"leads/{index}")
        page.wait_for("#gate")
        page.reload()
        page.wait_for("#gate")
        page.screenshot("gate")
        self.assertEqual([page.messages(), page.shows("#composer[inert]")], [[], True])
        self.assertNotIn("as an admin", self.servers.operate("audit").stdout)
        page.click("#visit")
        page.wait_for(".target", "is small")
        page.wait_for("#readers", "as an admin")
        page.screenshot("visit")
        page.until("it is recorded", lambda: "as an admin" in self.servers.operate("audit", "Leads").stdout)
        page.click("#rooms a[href='#plans']")
        page.until("the visit is over", lambda: page.label("leads") is None and not self.ask("anna", "ROSTER", "leads").get("guests"))
        self.assertEqual([room["room_id"] for room in self.ask("mika", "ROOMS")["rooms"]], ["plans"])
        page.js("location.hash = 'leads'")
        page.wait_for("#gate")
        self.ask("anna", "INVITE", "leads", user="mika")
        page.wait_for(".body", "is small")
        page.say("thank you")
