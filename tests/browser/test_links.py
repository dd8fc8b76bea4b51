"""A link to a message is drawn as that message, for those who may read it. So is a quotation."""

from tests.browser.test_parts import agree, fill
from tests.browser.test_writing import ALL, BACKSPACE
from tests.harness.browser import ENTER, PASSWORD, UP, Case
from tests.harness.servers import Client

# Lets the page draw one frame at a time that is a minute later than the last such frame.
LATER = """
    const now = Date.now, skew = window.skew = (window.skew ?? 0) + 60_000;
    requestAnimationFrame(() => { Date.now = () => now() + skew });
    dispatchEvent(new Event('focus'));
    return new Promise((resolve) => requestAnimationFrame(() => { Date.now = now; resolve(false) }))"""


def post(client, room, text):
    client.say(text, room)
    return client.ask("HISTORY", room_id=room, content={"last": 1})["content"]["messages"][0]


def use(page, selector, name):
    page.click(f"{selector} time")
    # The menu lacks some items until the page knows what the servers support.
    page.wait_for(f"{selector} .tools .react")
    page.click(f"{selector} .tools .others")
    page.click(f".menu [name={name}]")


class LinksCase(Case):
    def setUp(self):
        self.servers = self.cluster(["127.0.0.1"], "--guests", "no")
        for name, role in (("ann", "member"), ("bob", "member"), ("root", "admin")):
            self.servers.add_user(name, PASSWORD, "--role", role)
        self.bob = self.enterContext(Client(self.servers.servers[0], "bob", PASSWORD, ["lobby", "design"]))
        self.page = self.browser(self.servers.url())

    def link(self, said):
        return f"{self.servers.url()}#{said['room_id']}/{said['seq']}"

    def expect(self, cards, links):
        """The cards and the plain links in the room. A later time makes the page ask again about the rooms that it has not joined."""
        page = self.page

        def is_shown():
            shown = [page.texts("#messages .linked .words, #messages .absent"), len(page.texts("#messages .body > a"))]
            return shown == [cards, links] or page.js(LATER)

        page.until(f"the cards are {cards}", is_shown)


class Links(LinksCase):
    def test_only_readers_see_a_linked_message(self):
        page, bob = self.page, self.bob
        bob.ask("CREATE", room_id="board", content={"members": ["ann"]})
        bob.ask("JOIN_ROOM", room_id="board")
        said = [post(bob, room, f"in **{room}**") for room in ("design", "board", "bob+root")]
        for one in said:
            bob.say(self.link(one))
        bob.say(f"https://other.example/#design/{said[0]['seq']}")
        page.log_in("ann", PASSWORD)
        self.expect(["in design", "in board"], 2)
        self.assertIsNone(page.label("design"), "a link does not make her join")
        bob.ask("EDIT", room_id="design", content={"index": said[0]["seq"], "text": "edited"})
        bob.ask("INVITE", room_id="board", content={"user": "ann", "remove": True})
        self.expect(["edited"], 3)

        # An admin could read the private room, but is asked first, and the audit trail records that.
        page.own_menu("#leave")
        page.log_in("root", PASSWORD)
        self.expect(["edited", "in bob+root"], 2)
        self.assertNotIn("as an admin", self.servers.operate("audit").stdout)
        ann = self.enterContext(Client(self.servers.servers[0], "ann", PASSWORD))
        for room, after, before in (("design", 0, said[0]["seq"] + 1), ("board", said[1]["seq"] - 1, said[1]["seq"] + 1)):
            self.assertRaises(AssertionError, ann.ask, "HISTORY", room_id=room, content={"after": after, "before": before})

    def test_a_quotation_follows_its_message(self):
        page, bob = self.page, self.bob
        said = post(bob, "lobby", "lunch at noon?")
        page.log_in("ann", PASSWORD)
        page.wait_for("#messages .body", "lunch")
        use(page, "#messages .message", "quote")
        page.wait_for("#composer .linked", "lunch at noon?")
        page.type("#field", "yes" + ENTER)
        page.wait_for("[data-state=safe] .linked", "lunch at noon?")
        page.picture("quotation")
        bob.ask("EDIT", room_id="lobby", content={"index": said["seq"], "text": "lunch at one?"})
        page.wait_for(".linked .words", "lunch at one?")

        page.js("location.hash = 'design'")
        page.wait_for("#title", "design")
        page.say("hello")
        page.js("location.hash = 'lobby'")
        page.wait_for("#messages .body", "lunch")
        use(page, "#messages .message", "forward")
        page.wait_for(".sheet .linked", "lunch at one?")
        page.picture("forward")
        page.click(".recipients [value=design]")
        fill(page, "forward", comment="Who else?")
        page.click("#rooms a[href='#design']")
        page.wait_for("[data-state=safe] .body", "Who else?")
        page.click(".linked .source")
        page.wait_for(".target .body", "lunch at one?")
        bob.ask("DELETE", room_id="lobby", content={"target": said["message_id"], "index": said["seq"]})
        page.wait_for(".linked.gone")
        self.assertNotIn("lunch", page.texts("#messages")[0])

        page.type("#field", UP + ALL + BACKSPACE + ENTER)
        agree(page)
        page.until("an emptied edit deletes", lambda: page.messages() == ["This message was deleted."] * 2)
