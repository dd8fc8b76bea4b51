"""Quote and Forward post a reference to a message. It is a part of the draft, and tells a reader without access nothing."""

import unittest

from tests.browser.test_chosen_names import visible
from tests.browser.test_links import LinksCase, post, use
from tests.browser.test_parts import agree, fill, outcome
from tests.browser.test_pictures import opened
from tests.browser.test_writing import ALL, BACKSPACE, PASTE
from tests.harness.browser import ENTER, IS_CHROMIUM, PASSWORD
from tests.harness.servers import Client

TAG = "\x01TAGS +roundtable/quote\x01"
LAST = "#messages .message:last-child"
HIDDEN = "You do not have access to the quoted message."
# Holds back the requests for quotations, until `release()`.
HOLD = """
    const [{send}, held] = [WebSocket.prototype, []];
    WebSocket.prototype.send = function (text) { text.includes('"QUOTATION"') ? held.push(() => send.call(this, text)) : send.call(this, text) };
    window.release = () => { WebSocket.prototype.send = send; held.forEach((go) => go()) }"""


class Quotations(LinksCase):
    def enter(self, room):
        # The dialog closes only when its message is acknowledged, and then rewrites the address.
        self.page.until("no forward is under way", lambda: not self.page.shows("form[name=forward]"))
        self.page.js("location.hash = arguments[0]", room)
        self.page.wait_for("#title", room)

    def typed(self):
        return visible(self.page.js("return document.querySelector('#field').value"))

    def arrives(self, room, content):
        def stored():
            return [said["content"] for said in self.bob.ask("HISTORY", room_id=room, content={"last": 1})["content"].get("messages", [])]

        self.page.until(f"{room} has {content!r}", lambda: stored() == [content])

    def choose(self, query, room):
        use(self.page, LAST, "forward")
        self.page.type(".sheet [name=query]", query)
        self.page.click(f".recipients [value='{room}']")

    def quote_as_bob(self, said, text):
        reference = self.bob.ask("QUOTATION", room_id=said["room_id"], content={"message": said["seq"]})["content"]["reference"]
        return post(self.bob, "lobby", f"\x01TAGS +roundtable/quote={reference}\x01{text}")

    def test_a_quotation_is_part_of_the_draft(self):
        page, file = self.page, self.folder() / "menu.txt"
        post(self.bob, "lobby", "lunch at noon?")
        page.log_in("ann", PASSWORD)
        page.wait_for("#send-later")
        use(page, LAST, "quote")
        page.wait_for("#composer .linked", "lunch")
        page.click("#composer [name=unquote]")
        self.assertEqual([self.typed(), page.texts("#composer .linked")], ["", []])

        use(page, LAST, "quote")
        page.wait_for("#composer .linked", "lunch")
        page.screenshot("quoting")
        for keys, kept in (("", "@bob /msg root psst"), (ALL, "/msg root psst")):
            page.type("#field", keys + "/msg root psst" + ENTER)
            page.wait_for("#notice", "cannot be sent with a quotation")
            self.assertEqual(self.typed(), kept)
        page.type("#field", ALL + BACKSPACE)
        self.enter("design")
        self.assertFalse(page.shows("#composer .linked"))
        self.enter("lobby")
        page.reload()
        page.wait_for("#composer .linked", "lunch")
        file.write_text("soup")
        page.attach(file)
        page.type("#field", ENTER)
        page.wait_for("[data-state=safe]:has(.download) .linked", "lunch")
        self.assertNotIn("menu.txt", page.messages()[-1])

        use(page, LAST, "quote")
        page.click("#send-later")
        page.wait_for(".sheet .linked .linked", "lunch")
        page.screenshot("quoting-later")
        fill(page, "timer")
        page.until("the timer has taken the draft", lambda: not page.shows("#composer .linked"))

        page.click(f"{LAST} time")
        page.click(f"{LAST} .tools .reply")
        page.wait_for("#thread .linked .words", "lunch")
        page.js(HOLD)
        use(page, "#thread .message", "quote")
        page.wait_for("#thread-composer .linked.loading")
        page.type("#thread-composer textarea", "typed at once" + ENTER)
        page.js("release()")
        page.wait_for("#thread [data-state=safe]:has(.linked .linked)", "typed at once")
        page.click("#show-later")
        page.wait_for("#side .linked", "lunch")
        self.assertNotIn("forwarded", page.texts("#side")[0])

    def test_a_command_stays_one_after_a_removed_quotation_and_in_a_rich_paste(self):
        page = self.page
        post(self.bob, "lobby", "lunch at noon?")
        page.log_in("ann", PASSWORD)
        page.wait_for("#send-later")
        use(page, LAST, "quote")
        page.wait_for("#composer .linked", "lunch")
        self.assertFalse(page.js(PASTE, "/msg bob", "<code>/msg bob</code>"), "the browser pastes the plain text")
        page.type("#field", "/msg bob psst" + ENTER)
        page.wait_for("#notice", "cannot be sent with a quotation")
        page.click("#composer [name=unquote]")
        page.type("#field", ENTER)
        self.arrives("ann+bob", "psst")
        self.assertNotIn("cannot be sent", "".join(page.texts("#notice")))
        self.assertFalse(page.js(PASTE, "/msg bob", "<b>/msg</b> bob"), "the browser pastes the plain text")

    def test_a_copy_has_shown_names_and_its_comment_suggests_names(self):
        page, bob = self.page, self.bob
        bob.ask("PERSON", content={"display_name": "Root Beer"})
        post(bob, "ann+bob", "ask @bob\n```\nrm old.log")
        page.log_in("ann", PASSWORD)
        page.click("#rooms a[href='#ann+bob']")
        page.wait_for("#messages .at", "Root Beer")
        page.type("#field", "@root")
        page.wait_for("#suggestions", "Root Beer")
        page.type("#field", ENTER + ", hi")
        self.assertEqual(self.typed(), "@root, hi")
        self.choose("lobby", "lobby")
        page.click(".sheet [name=copy]")
        page.type(".sheet [name=comment]", "@bo")
        page.wait_for("#suggestions", "Root Beer")
        page.screenshot("forward-suggestions")
        page.click("#suggestions li")
        fill(page, "forward")
        self.arrives("lobby", "@bob\n> Root Beer wrote:\n> ask \\@Root Beer\n> ```\n> rm old.log\n> ```")

        bob.ask("CREATE", room_id="board", content={"members": ["ann"]})
        page.click("#show-inbox")
        page.wait_for("#side .entry", "Root Beer invited you")

    @unittest.skipUnless(IS_CHROMIUM, "sets the language through DevTools")
    def test_a_german_page_translates_the_author_line_of_a_copy(self):
        page = self.page = self.browser(self.servers.url(), is_new=True)
        page.log_in("ann", PASSWORD)
        page.devtools("Emulation.setUserAgentOverride", userAgent="", acceptLanguage="de")
        root = self.enterContext(Client(self.servers.servers[0], "root", PASSWORD, []))
        root.ask("PERSON", content={"display_name": "Anna Berg"})
        for name, shown in (("", "bob"), ("Jürgen Groß", "Jürgen Groß"), ("Anna Berg", "Anna Berg (@bob)")):
            if name:
                self.bob.ask("PERSON", content={"display_name": name})
            post(self.bob, "ann+bob", "the plan, @root")
            page.reload()
            page.click("#rooms a[href='#ann+bob']")
            page.wait_for(f"{LAST} .head", shown)
            self.choose("lobby", "lobby")
            page.click(".sheet [name=copy]")
            fill(page, "forward")
            self.enter("lobby")
            page.wait_for(f"{LAST} blockquote", f"{shown} schrieb:")

    def test_a_private_message_keeps_its_readers_unless_it_is_copied(self):
        page, bob = self.page, self.bob
        bob.ask("CREATE", room_id="board", content={"members": ["ann"]})
        bob.ask("JOIN_ROOM", room_id="board")
        post(bob, "board", "@root goes\n```\n@a\nb\n```")
        page.log_in("ann", PASSWORD)
        self.enter("board")
        self.choose("lob", "lobby")
        page.wait_for(".sheet .offer")
        page.screenshot("forward-private")
        fill(page, "forward", comment="/msg bob psst")
        outcome(page, "forward", "A command cannot")
        fill(page, "forward", comment="")
        self.arrives("lobby", TAG + "(forwarded message)")

        self.enter("lobby")
        page.wait_for("[data-state=safe] .linked .lock")
        self.assertNotIn("forwarded", page.messages()[-1])
        page.wait_for(f"{LAST}.first .forwarded", "Forwarded")
        self.choose("roo", "ann+root")
        page.click(".sheet [name=copy]")
        fill(page, "forward", comment="For you, @root")
        root = self.enterContext(Client(self.servers.servers[0], "root", PASSWORD, ()))
        [copy] = page.until("the copy arrives", lambda: root.ask("HISTORY", room_id="ann+root", content={"last": 1})["content"].get("messages"))
        self.assertEqual(copy["content"], "For you, @root\n> bob wrote:\n> \\@root goes\n> ```\n> @a\n> b\n> ```")

        use(page, LAST, "quote")
        page.wait_for("#composer .outsiders", "Some recipients")
        page.screenshot("quoting-private")
        bob.ask("INVITE", room_id="board", content={"user": "ann", "remove": True})
        self.expect([HIDDEN], 0)
        page.screenshot("quotation-hidden")
        self.assertNotIn("board", page.js("return document.querySelector('#messages').innerHTML"))

    def test_a_copy_has_its_own_files_and_marks_nothing_as_read(self):
        page, file = self.page, self.folder() / "contract.txt"
        root = self.enterContext(Client(self.servers.servers[0], "root", PASSWORD, ()))
        root.say("can you sign?", "ann+root")
        self.bob.say("send it to root", "ann+bob")
        page.log_in("ann", PASSWORD)
        page.click("#rooms a[href='#ann+bob']")
        file.write_text("the terms")
        page.attach(file)
        page.type("#field", ENTER)
        page.wait_for("[data-state=safe] .download")
        self.choose("roo", "ann+root")
        page.click(".sheet [name=copy]")
        page.screenshot("forward-files")
        fill(page, "forward")
        page.until("the copy arrives", lambda: len(root.ask("HISTORY", room_id="ann+root", content={"last": 2})["content"]["messages"]) == 2)
        ann = self.enterContext(Client(self.servers.servers[0], "ann", PASSWORD, ()))
        self.assertEqual(ann.ask("ROOMS", room_id="ann+root")["content"]["rooms"][0]["unread"], 1)
        use(page, LAST, "delete")
        agree(page)
        page.until("the original is gone", lambda: not page.shows(".download"))

        other = self.browser(self.servers.url() + "#ann+root")
        other.log_in("root", PASSWORD)
        other.wait_for(f"{LAST}:has(.download)", "ann wrote:")
        other.screenshot("forwarded-files")
        self.assertEqual(opened(other, ".download", "(bytes) => new TextDecoder().decode(bytes)"), "the terms")

    def test_lists_and_links(self):
        page, bob = self.page, self.bob
        for room in ("lobby", "design"):
            bob.ask("FOLLOW", room_id=room)
        said = post(bob, "design", "the plan")
        quoting = self.quote_as_bob(said, "so " * 150 + "agreed")
        bob.ask("PIN", room_id="lobby", content={"index": quoting["seq"]})
        bob.say(self.link(said))
        page.log_in("ann", PASSWORD)
        self.expect(["the plan"] * 2, 0)

        # The forward of a bare link takes its original, and reaches a room that the user has not joined.
        self.choose("des", "design")
        self.assertEqual(page.until("the card is loaded", lambda: page.texts(".sheet .linked .words")), ["the plan"])
        fill(page, "forward", comment="again")
        self.arrives("design", TAG + "again")

        page.click("#show-pins")
        page.wait_for("#side .linked", "the plan")
        page.search("agreed" + ENTER)
        page.wait_for("#results .linked", "the plan")
