"""Pictures, files, addresses and lists take no more space than they need."""

import unittest

from tests.browser.test_catching_up import post
from tests.browser.test_parts import fill, use_menu
from tests.browser.test_reading import HOLD, TwoRooms
from tests.harness.browser import ENGINE, ENTER
from tests.harness.servers import ROOT, until

PICTURE = ROOT / "docs/use/chat.png"
ONE_PAGE = b"""%PDF-1.4
1 0 obj <</Type /Catalog /Pages 2 0 R>> endobj
2 0 obj <</Type /Pages /Kids [3 0 R] /Count 1>> endobj
3 0 obj <</Type /Page /Parent 2 0 R /MediaBox [0 0 200 100] /Contents 4 0 R /Resources <</Font <</F <</Subtype /Type1 /BaseFont /Helvetica>>>>>>>> endobj
4 0 obj <</Length 39>> stream
BT /F 20 Tf 20 50 Td (Our terms) Tj ET
endstream endobj
trailer <</Root 1 0 R>>
%%EOF
"""
BOXES = "return [...document.querySelectorAll(arguments[0])].map((one) => one.getBoundingClientRect().toJSON())"
ARE_LOADED = "return [...document.querySelectorAll('#messages .picture img')].every((one) => one.naturalWidth > 0)"
SWIPE = """const target = document.querySelector('.stage');
    for (const [type, clientX] of [['touchstart', 300], ['touchend', 100]]) {
        const touches = [new Touch({ identifier: 1, target, clientX })];
        target.dispatchEvent(new TouchEvent(type, { touches, changedTouches: touches }));
    }"""
NOTE_SEARCHES = """const {send} = WebSocket.prototype;
    window.searches = [];
    WebSocket.prototype.send = function (data) { if (data.includes('"SEARCH"')) searches.push(JSON.parse(data).content); send.call(this, data) }"""
HOST = "https://accounts.example.org.a-host-whose-end-must-be-seen.example.test"
ADDRESS = f"{HOST}/culture/2027/01/a-small-publisher-with-big-plans?utm_source=newsletter"


class Layout(TwoRooms):
    def share(self, text, *files):
        for file in files:
            self.page.attach(file)
        self.page.until("all are attached", lambda: len(self.page.texts("#composer .uploads li")) == len(files))
        self.page.say(text)

    def pdf(self):
        file = self.folder() / "terms.pdf"
        file.write_bytes(b"%PDF-1.4\n%%EOF\n")
        return file

    def disposition(self, selector):
        """How the server tells the browser to treat the file that a click opens."""
        self.page.js("window.link = null; HTMLAnchorElement.prototype.click = function () { window.link = this.href }")
        self.page.click(selector)
        link = self.page.until("the file opens", lambda: self.page.js("return window.link"))
        return self.page.js("return fetch(arguments[0]).then((answer) => answer.headers.get('Content-Disposition').split(';')[0])", link)

    def test_pictures_form_a_grid_that_does_not_move_while_they_load(self):
        page = self.log_in()
        page.js(HOLD, "DOWNLOAD")
        self.share("three", PICTURE, ROOT / "web/chat/icon.png", PICTURE)
        self.share("one", PICTURE)
        page.until("all have their places", lambda: len(page.texts("#messages .picture")) == 4)
        *tiles, single = before = page.js(BOXES, "#messages .picture")
        self.assertEqual(len({(tile["top"], round(tile["height"])) for tile in tiles}), 1)
        self.assertLess(tiles[0]["height"] + single["height"], 400)
        page.js("release()")
        page.until("they are loaded", lambda: page.js(ARE_LOADED))
        self.assertEqual(page.js(BOXES, "#messages .picture"), before)

        page.click("#messages .picture")
        page.wait_for(".viewer p", "1 of 4")
        page.js(SWIPE)
        page.wait_for(".viewer p", "2 of 4")

    def test_more_files_continue_the_search(self):
        page, names = self.log_in(), [f"{number}.txt" for number in range(21)]
        for name in names:
            (file := self.folder() / name).write_text(name)
            self.share(f"file {name}", file)
        until("all are indexed", lambda: self.ann.ask("SEARCH", content={"query": "has:file"})["content"].get("next"))
        page.js(NOTE_SEARCHES)
        page.click("#show-files")
        page.until("a page is listed", lambda: page.texts(".file-row bdi") == names[:0:-1])
        page.until("the list has looked again for late files", lambda: page.js("return searches.length > 1 && searches.splice(0)"))
        page.click("#side-more")
        page.until("all are listed", lambda: page.texts(".file-row bdi") == names[::-1])
        self.assertEqual(["before" in search for search in page.js("return searches")], [True])

    def test_a_room_lists_the_files_of_a_forwarded_message_once(self):
        page = self.log_in()
        self.share("the terms", self.pdf())
        [terms] = self.bob.ask("HISTORY", room_id="lobby", content={"last": 1})["content"]["messages"]
        reference = self.bob.ask("QUOTATION", room_id="lobby", content={"message": terms["seq"]})["content"]["reference"]
        for room in ("lobby", "plans"):
            post(self.bob, room, f"\x01TAGS +roundtable/quote={reference}\x01see")
        until("all are indexed", lambda: len(self.ann.ask("SEARCH", content={"query": "has:file-or-quote"})["content"]["messages"]) == 3)
        for room, author in (("plans", "bob"), ("lobby", "ann")):
            page.click(f"#rooms a[href='#{room}']")
            page.click("#show-files")
            page.until(f"{room} lists the file", lambda author=author: [("terms.pdf" in row, author in row) for row in page.texts(".file-row")] == [(True, True)])

    @unittest.skipUnless(ENGINE == "webkit", "only WebKit shows its viewer to the driver: make browser-test")
    def test_webkit_draws_a_pdf(self):
        page, file = self.log_in(), self.folder() / "terms.pdf"
        file.write_bytes(ONE_PAGE)
        self.share("the terms", file)
        page.js("window.link = null; HTMLAnchorElement.prototype.click = function () { window.link = this.href }")
        page.click("#messages .download")
        page.go(page.until("the file opens", lambda: page.js("return window.link")))
        page.call("/frame", {"id": 0})
        page.wait_for(".textLayer", "Our terms")

    def test_a_room_lists_its_files_and_a_pdf_opens_or_is_downloaded(self):
        page = self.log_in()
        page.click("#show-files")
        page.wait_for("#side-state", "appear in this list")
        self.share("the terms", self.pdf())
        self.share("the picture", PICTURE)
        page.until("the newest is first", lambda: page.texts(".file-row bdi") == [PICTURE.name, "terms.pdf"])
        for part in ("#messages", "#side"):
            self.assertEqual([self.disposition(f"{part} {button}") for button in (".download", "[name=download]")], ["inline", "attachment"])
        page.click(".file-row .picture")
        page.click(".viewer [title=Close]")
        page.click(".file-row:last-child [name=bubble]")
        page.wait_for(".message.target", "the terms")

        terms = next(one for one in self.ann.ask("HISTORY", room_id="lobby", content={"last": 5})["content"]["messages"] if "the terms" in one["content"])
        self.ann.ask("DELETE", room_id="lobby", content={"target": terms["message_id"]})
        page.until("the deleted file is gone", lambda: page.texts(".file-row bdi") == [PICTURE.name])
        page.type("#field", "/msg bob hello" + ENTER)
        page.wait_for("#title.private")
        self.share("for you", self.pdf())
        use_menu(page, "files")
        page.until("a conversation has its own", lambda: page.texts(".file-row bdi") == ["terms.pdf"])

    def test_on_a_phone_the_inbox_has_the_full_width_and_a_long_address_keeps_its_host(self):
        post(self.bob, "plans", f"Read {ADDRESS} today")
        page = self.log_in(is_phone=True)
        page.click("#show-rooms")
        page.click("#show-inbox")
        page.wait_for("#side .body a", ADDRESS)
        self.assertEqual(page.js("return document.querySelector('#side .body a').firstChild.data"), HOST)
        self.assertLess(page.js(BOXES, "#side .path")[0]["width"], 100)
        self.assertEqual(page.js("getSelection().selectAllChildren(document.querySelector('#side .body')); return String(getSelection())"), f"Read {ADDRESS} today")
        self.assertGreater(page.js(BOXES, "#side .message")[0]["width"], 340)
        self.assertFalse(page.shows("#side [name=reply]"))
        page.click("#side [name=others]")
        page.click(".menu [name=reply]")
        page.wait_for("#thread .body", "Read")

    def test_only_a_message_of_emoji_is_large(self):
        texts = {"🚀": True, "ℹ️ 1️⃣ 👍🏽": True, "go 🚀": False, "はい 🚀": False, "1 🚀": False, ":unknown:": False}
        for text in texts:
            post(self.bob, "lobby", text)
        page = self.log_in()
        page.wait_for(".body", ":unknown:")
        sizes = page.js("return [...document.querySelectorAll('#messages .body')].map((body) => body.classList.contains('large'))")
        self.assertEqual(sizes[-len(texts) :], list(texts.values()))

    def test_only_mentions_have_an_at_sign(self):
        self.bob.ask("CREATE", room_id="board", content={"members": ["ann"]})
        post(self.bob, "plans", "@ann look")
        post(self.bob, "ann+bob", "hello")
        page = self.log_in()
        counts = [f"#rooms a[href='#{room}'].mentioned .count" for room in ("board", "plans", "ann+bob")]
        page.until("each has its count", lambda: [page.texts(count) for count in counts] == [["1"], ["@1"], ["1"]])

    def test_one_field_sets_topic_and_description_unless_they_differ(self):
        def stored():
            return next(room for room in self.ann.ask("ROOMS")["content"]["rooms"] if room["room_id"] == "sales").get("description")

        self.ann.ask("ROOM", content={"title": "Sales", "description": "What we sell"})
        page = self.log_in()
        page.click("#rooms a[href='#sales']")
        use_menu(page, "edit")
        page.wait_for("[name=topic]")
        self.assertEqual([self.draft("[name=topic]"), page.shows(".sheet [name=description]")], ["What we sell", False])
        fill(page, "room", topic="Orders")
        until("the directory has it", lambda: stored() == "Orders")
        page.until("the dialog is closed", lambda: not page.shows(".sheet"))
        page.type("#field", "/topic The fair" + ENTER)
        page.wait_for("#topic", "The fair")
        use_menu(page, "edit")
        page.wait_for(".sheet [name=description]")
        self.assertEqual([self.draft("[name=topic]"), self.draft(".sheet [name=description]")], ["The fair", "Orders"])
