"""Rooms with members in the page: the directory, the menu, newcomers, restricted guests, and what a login and a move ask for."""

from tests.browser.test_parts import agree, fill, open_row, outcome, use_menu
from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.servers import Client

TITLE = "Планы <img src=x>"
# Records the requests of the last connection. While `isCut`, no connection opens.
RECORD = """
    window.WebSocket = class extends WebSocket {
        constructor(url) { super(window.isCut ? "ftp://127.0.0.1" : url) }
        send(text) {
            const request = JSON.parse(text);
            if (request.type === "CLIENT_JOIN") window.sent = [];
            window.sent?.push(request);
            super.send(text);
        }
    }"""


class Rooms(Case):
    def test_a_team_of_63_makes_finds_and_keeps_its_rooms(self):
        self.servers = self.cluster(["127.0.0.1"] * 3, "--guests", "no")
        self.servers.add_user("anna", PASSWORD, "--role", "admin")
        self.page = self.browser("about:blank")
        self.page.devtools("Page.addScriptToEvaluateOnNewDocument", source=RECORD)
        self.page.go(self.servers.url())
        for step in (self.found, self.arrive, self.move, self.archive, self.visit):
            step()

    def admin(self, server, *rooms):
        return self.enterContext(Client(server, "anna", PASSWORD, rooms))

    def become(self, name):
        self.page.own_menu("#leave")
        self.page.log_in(name, PASSWORD)

    def make(self, title):
        self.page.click("#find")
        self.page.type("#finder-field", title + ENTER)
        self.page.wait_for("#title", title)
        return self.page.js("return location.hash.slice(1)")

    def found(self):
        page = self.page
        page.log_in("anna", PASSWORD)
        page.click("#greeting-close")
        self.plans = self.make("Планы")
        use_menu(page, "edit")
        page.screenshot("room-editor")
        fill(page, "room", heading=TITLE, topic="What we build <b>next</b>")
        page.wait_for("#rooms a", TITLE)
        page.say("the plan")
        self.assertEqual(self.make("General"), "general")
        page.click("#room-menu")
        page.screenshot("room-menu")
        page.click(".menu [name=default]")
        page.wait_for("#notice", "New colleagues")
        anna = self.admin(self.servers.servers[0])
        for number in range(60):
            login = {"invitation": {"id": f"{number:032x}", "lasts_ms": 60_000}}
            anna.ask("ACCOUNT", content={"kind": "add", "name": f"user-{number:02}", "role": "member", "login": login})
        anna.ask("PERSON", content={"user": "user-59", "display_name": "Zoë"})
        for name in ("bob", "eve"):
            self.servers.add_user(name, PASSWORD)
        page.click("#show-admin")
        page.until("one page is shown", lambda: len(page.texts(".sheet .rows li")) == 50)
        page.click(".sheet .view > button")
        page.wait_for(".sheet .rows li", "Zoë@user-59 · member · ")
        open_row(page, "@eve")
        fill(page, "role", role="restricted")
        agree(page)
        outcome(page, "role", "restricted guest")
        page.click(".sheet [title=Close]")

    def arrive(self):
        page = self.page
        self.become("bob")
        page.wait_for("#more-members")
        self.assertEqual([page.texts("#rooms a"), len(page.texts("#members-panel li"))], [["General"], 50])
        page.wait_for("#greeting li", TITLE)
        page.screenshot("newcomer")
        asked = [one for one in page.js("return sent") if one["type"] in ("PEOPLE", "PRESENCE")]
        self.assertLessEqual(max(len(one["content"]["names"]) for one in asked), 50)
        page.type("#field", "@Zo")
        page.wait_for("#suggestions", "Zoë")
        page.type("#field", ENTER + ENTER)
        page.click("#more-members")
        page.wait_for("#away", "Zoë")
        page.click("#room-menu")
        self.assertEqual(page.texts(".menu[open] button"), ["Members (62)", "Invite people", "Start a poll", "Pinned messages", "Files", "Set the topic", "Add to favourites", "Move to a section", "Leave this room"])
        page.click(".menu [name=members]")
        page.type("#members-field", "zo")
        page.until("one member is found", lambda: page.texts("#members-panel [data-person]") == ["Zoë"])
        page.click("#greeting-all")
        page.wait_for("#finder-list li", f"#{TITLE} 1 memberWhat we build <b>next</b>")
        page.screenshot("directory")
        page.type("#finder-field", "палны" + ENTER)
        page.wait_for(".body", "the plan")
        page.say("I am in")
        self.assertEqual(page.texts("img"), [])

    def move(self):
        """The page misses a message, an edit and a topic."""
        page = self.page
        doomed = self.servers.named(page.server())
        page.js("window.isCut = true")
        doomed.kill()
        page.type("#field", "meanwhile" + ENTER)
        self.living = next(server for server in self.servers.servers if server is not doomed)
        self.servers.wait(self.living)
        anna = self.anna = self.admin(self.living, "general", self.plans)
        [first, _] = anna.ask("HISTORY", room_id=self.plans, content={"last": 2})["content"]["messages"]
        anna.ask("EDIT", room_id=self.plans, content={"index": first["seq"], "text": "the new plan"})
        anna.ask("TOPIC", room_id=self.plans, content={"text": "spring"})
        anna.say("missed", "general")
        page.js("window.isCut = false")
        page.wait_for("[data-state=safe] .body", "meanwhile")
        kinds = [one["type"] for one in page.js("return sent") if one["type"] != "HEARTBEAT"]
        self.assertEqual([kinds[:2], kinds.count("JOIN_ROOM")], [["CLIENT_JOIN", "RESUME"], 0])
        self.assertEqual(page.messages(), ["set the topic: What we build <b>next</b>", "the new plan", "I am in", "set the topic: spring", "meanwhile"])
        self.assertEqual([page.texts("#topic"), page.label("general")], [["spring"], "General, 1 unread"])
        anna.ask("AWAY", content={"text": "lunch"})
        page.wait_for("#here", "lunch")

    def archive(self):
        page = self.page
        room = self.make("Old ideas")
        use_menu(page, "private")
        page.wait_for(".question", "Admins can read")
        agree(page)
        page.wait_for("#title.locked")
        use_menu(page, "archive")
        agree(page)
        page.wait_for("#no-writing", "archived")
        self.assertFalse(page.shows("#field"))
        page.screenshot("archived")
        page.click("#rooms a[href='#general']")
        page.until("it is put away", lambda: page.label(room) is None)
        self.assertEqual(self.make("Old ideas"), room)
        use_menu(page, "leave")
        agree(page)
        page.wait_for("#title", "General")
        page.until("it has no member", lambda: not self.anna.ask("ROSTER", room_id=room).get("content", {}).get("people"))

    def visit(self):
        page = self.page
        self.become("eve")
        page.wait_for("#greeting", "to which you are invited")
        page.wait_for("#title", "Reminders and notes")
        page.screenshot("restricted")
        self.assertEqual([page.texts("#rooms a"), page.texts("#notice")], [["Reminders and notes"], [""]])
        self.admin(self.living).ask("INVITE", room_id=self.plans, content={"user": "eve"})
        page.click(f"#rooms a[href='#{self.plans}']")
        page.say("thank you")
        page.wait_for("#members-panel", "bob")
        page.click("#find")
        page.type("#finder-field", "general")
        page.wait_for("#finder-note", "Nothing")
