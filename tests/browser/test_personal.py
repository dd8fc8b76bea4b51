"""The user's own sections in the sidebar, a status that ends, and the team's logo."""

import base64
import random
import struct
import unittest

from tests.harness.browser import ENTER, IS_CHROMIUM, PASSWORD, Case
from tests.harness.servers import ROOT, Client

DOWN = "\ue015"
ROWS = "return [...document.querySelectorAll('#rooms li:not([hidden])')].map((row) => row.querySelector('h3, span').textContent)"
CENTRE = "const {x, y, width, height} = document.querySelector(arguments[0]).getBoundingClientRect(); return [x + width / 2, y + height / 2].map(Math.round)"
# The device's clock is a year behind.
WRONG_CLOCK = "{ const real = Date.now; Date.now = () => real() - 365 * 86400000 }"


def row(room):
    return f"#rooms a[href='#{room}']"


def expect_rows(page, *rows):
    page.until(f"the sidebar has {rows}", lambda: page.js(ROWS) == list(rows))


def drag(page, source, target):
    (x, y), (to_x, to_y) = page.js(CENTRE, source), page.js(CENTRE, target)
    moves = [{"type": "pointerMove", "x": x, "y": y, "duration": 0} for x, y in ((x, y), (x + 9, y), (to_x + 9, to_y), (to_x, to_y))]
    steps = [moves[0], {"type": "pointerDown", "button": 0}, *moves[1:], {"type": "pointerUp", "button": 0}]
    page.call("/actions", {"actions": [{"type": "pointer", "id": "mouse", "parameters": {"pointerType": "mouse"}, "actions": steps}]})


def move_to_new_section(page, name):
    """Moves the open room."""
    for selector in ("#room-menu", ".menu [name=move]", ".menu [name=new-section]"):
        page.click(selector)
    page.type("form[name=section] input", name + ENTER)
    page.until("the dialog has closed", lambda: not page.shows("form[name=section]"))


def set_status(page, text, ends):
    """`ends` is a value of the select, such as m30."""
    page.own_menu("#show-profile")
    page.wait_for("[name=status]")
    page.js("document.querySelector('[name=status]').value = arguments[0]", text)
    page.js("const select = document.querySelector('[name=ends]'); select.value = arguments[0]; select.dispatchEvent(new Event('input'))", ends)
    page.click("form[name=profile] .primary")
    page.wait_for("form[name=profile] .outcome", "saved")


@unittest.skipUnless(IS_CHROMIUM, "drags with the mouse, and sets the clock through DevTools")
class Personal(Case):
    def setUp(self):
        self.chat = self.cluster(["127.0.0.1"])
        self.chat.add_user("ann", PASSWORD, "--role", "admin")
        self.chat.add_user("bob", PASSWORD)
        self.ann, self.bob = (self.enterContext(Client(self.chat.servers[0], name, PASSWORD, ("lobby", "plans"))) for name in ("ann", "bob"))
        for room in ("lobby", "plans"):
            self.ann.ask("FOLLOW", room_id=room, content={})
        self.bob.say("hello", "ann+bob")
        self.bob.say("good morning")

    def page(self, script=""):
        page = self.browser("about:blank")
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=script)
        page.go(self.chat.url() + "#lobby")
        page.log_in("ann", PASSWORD)
        page.wait_for("#show-later")
        return page

    def test_sections_follow_the_mouse_the_keyboard_and_another_device(self):
        page = self.page()
        move_to_new_section(page, "<b>Work</b>")
        expect_rows(page, "<b>Work</b>", "lobby", "Rooms", "plans", "Conversations", "bob")
        self.ann.ask("PROFILE", content={"section": {"kind": "add", "id": "b", "name": "People"}})
        page.wait_for("#rooms", "People")
        drag(page, row("ann+bob"), "[data-key='own:b']")
        expect_rows(page, "<b>Work</b>", "lobby", "People", "bob", "Rooms", "plans", "Conversations")
        drag(page, "[data-key='own:b']", row("lobby"))
        expect_rows(page, "People", "bob", "<b>Work</b>", "lobby", "Rooms", "plans", "Conversations")

        page.type("[data-key='own:b'] [name=section-menu]", ENTER)
        page.wait_for(".menu [name=down]")
        page.press(DOWN + ENTER)
        expect_rows(page, "<b>Work</b>", "lobby", "People", "bob", "Rooms", "plans", "Conversations")
        page.type("[name=section-menu]", ENTER)
        page.click(".menu [name=rename]")
        page.js("document.querySelector('form[name=section] input').value = ''")
        page.type("form[name=section] input", "Work" + ENTER)
        page.wait_for("#rooms", "Work")
        expect_rows(page, "Work", "lobby", "People", "bob", "Rooms", "plans", "Conversations")
        drag(page, row("plans"), "[data-key='own:b']")
        expect_rows(page, "Work", "lobby", "People", "plans", "bob", "Rooms", "Conversations")
        page.picture("sections")

        # A collapsed section still shows what is unread.
        page.click("[data-key='own:b'] h3 button")
        page.until("the servers know", lambda: self.ann.ask("HOME")["content"]["sections"][1].get("collapsed"))
        page.reload()
        expect_rows(page, "Work", "lobby", "People", "bob", "Rooms", "Conversations")
        page.wait_for("#show-later")
        drag(page, row("lobby"), "[data-key=Rooms]")
        expect_rows(page, "Work", "People", "bob", "Rooms", "lobby", "Conversations")
        page.type("[data-key='own:b'] [name=section-menu]", ENTER)
        page.click(".menu [name=delete]")
        page.click(".question .danger")
        expect_rows(page, "Work", "Rooms", "lobby", "plans", "Conversations", "bob")

    def test_a_status_shows_beside_the_name_until_its_end_whatever_the_device_clock_says(self):
        page = self.page(WRONG_CLOCK)
        self.bob.ask("PROFILE", content={"status": "🥪 At lunch", "status_lasts_ms": 3_600_000})
        places = (".message .head .status", f"{row('ann+bob')} .status")
        for place in places:
            page.wait_for(place, "🥪 At lunch")
        page.click(".message [data-person=bob]")
        page.wait_for(".menu .card", "Until")
        page.picture("status")
        self.bob.ask("PROFILE", content={"status": "🥪 At lunch", "status_lasts_ms": 1500})
        page.until("the status has ended", lambda: "lunch" not in "".join(page.texts(", ".join((*places, ".menu .card")))))
        page.js("document.querySelector('dialog[open]').close()")

        set_status(page, "In a meeting", "chosen")
        page.picture("status-end")
        self.bob.say("what is the time?")
        now_ms = self.bob.ask("HISTORY", room_id="lobby", content={"since": 0})["content"]["messages"][-1]["timestamp"]
        self.assertAlmostEqual(self.ann.ask("HOME")["content"]["card"]["status_until"], now_ms + 3_600_000, delta=300_000)

    def test_the_logo_is_above_the_sidebar_and_on_the_login_page(self):
        def expect_logo(where):
            page.until("the logo is drawn", lambda: page.js("return document.querySelector(arguments[0])?.naturalWidth", f"{where} .team-logo") == 512)
            self.assertFalse(page.shows(f"{where} .logo, {where} .wide"))

        page = self.page()
        page.click("#show-admin")
        page.click("#admin nav [name=team]")
        page.wait_for("form[name=logo]")
        page.attach(ROOT / "web/chat/icon.svg", "form[name=logo]")
        page.wait_for("form[name=logo] .outcome", "saved")
        expect_logo("#rooms-panel")
        page.picture("logo")
        page.js("localStorage.clear(); sessionStorage.clear()")
        page.go("about:blank")
        page.go(self.chat.url())
        expect_logo("#welcome")
        self.assertIn("/files/logo/", page.js("return document.querySelector('[rel=apple-touch-icon]').href"))
        page.picture("logo-login")

    def test_a_wide_logo_is_large_enough_to_read(self):
        def expect_wide(where):
            size = "const {width, height} = document.querySelector(arguments[0])?.getBoundingClientRect() ?? {}; return width > 120 && height > 20 && width > 3 * height"
            page.until("the logo is wide", lambda: page.js(size, f"{where} .team-logo"))

        page, file = self.page(), self.folder() / "wide.svg"
        file.write_text('<svg xmlns="http://www.w3.org/2000/svg" width="600" height="100"><text y="85" font-size="95" font-family="sans-serif" textLength="600" fill="navy">NORDLICHT</text></svg>')
        page.click("#show-admin")
        page.click("#admin nav [name=team]")
        page.wait_for("form[name=logo]")
        page.attach(file, "form[name=logo]")
        page.wait_for("form[name=logo] .outcome", "saved")
        page.go(self.chat.url() + "#lobby")
        expect_wide("#rooms-panel")
        page.picture("wide-logo")
        page.js("localStorage.clear(); sessionStorage.clear()")
        page.go("about:blank")
        page.go(self.chat.url())
        expect_wide("#welcome")
        page.picture("wide-logo-login")

    def test_the_sidebar_shows_a_whole_status_below_the_name(self):
        page, status = self.page(), f"{row('ann+bob')} .status"
        self.bob.ask("PERSON", content={"display_name": "Omar Haddad"})
        self.bob.ask("PROFILE", content={"status": "🌴 On holiday this week"})
        page.wait_for(row("ann+bob"), "Omar Haddad")
        page.wait_for(status, "holiday")
        page.picture("sidebar-status")
        cut = "return [...document.querySelectorAll(arguments[0])].filter((part) => part.scrollWidth > part.clientWidth).map((part) => part.textContent)"
        self.assertEqual(page.js(cut, f"{row('ann+bob')} > :is(span, small)"), [])

    def test_the_app_stays_installable_with_any_logo(self):
        def objections():
            return [error["errorId"] for error in page.devtools("Page.getInstallabilityErrors")["installabilityErrors"]]

        # Noise stands for a photo, whose PNG is too large.
        bitmap = b"BM" + struct.pack("<IIIIiiHH24x", 54 + 3 * 512 * 512, 0, 54, 40, 512, 512, 1, 24) + random.Random(1).randbytes(3 * 512 * 512)
        photo = f'<image href="data:image/bmp;base64,{base64.b64encode(bitmap).decode()}"'
        page, file, types = self.page(), self.folder() / "logo.svg", []
        for width, height, shape in [(600, 40, '<rect fill="navy"'), (9, 9, '<rect fill="white"'), (6000, 4000, '<rect fill="red"'), (512, 512, photo)]:
            file.write_text(f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}">{shape} width="100%" height="100%"/></svg>')
            page.click("#show-admin")
            page.click("#admin nav [name=team]")
            page.wait_for("form[name=logo]")
            page.attach(file, "form[name=logo]")
            page.wait_for("form[name=logo] .outcome", "saved")
            logo = self.ann.ask("HOME")["content"]["logo"]
            types.append(page.js("return fetch(arguments[0]).then((answer) => answer.headers.get('Content-Type'))", logo))
            page.go("about:blank")
            page.go(self.chat.url() + "#lobby")
            page.server()
            self.assertIn(logo, page.devtools("Page.getAppManifest")["data"])
            page.until("Chromium has no objection", lambda: not objections())
        self.assertEqual(types, ["image/png"] * 3 + ["image/jpeg"])

    def test_a_white_logo_gets_a_dark_ground(self):
        page, file = self.page(), self.folder() / "white.svg"
        file.write_text('<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"><circle cx="4" cy="4" r="3" fill="white"/></svg>')
        page.click("#show-admin")
        page.click("#admin nav [name=team]")
        page.wait_for("form[name=logo]")
        page.attach(file, "form[name=logo]")
        page.wait_for("form[name=logo] .outcome", "saved")
        corner, middle = page.js("""const logo = document.querySelector('form[name=logo] img');
            return logo.decode().then(() => {
              const pen = new OffscreenCanvas(512, 512).getContext('2d');
              pen.drawImage(logo, 0, 0);
              return [0, 256].map((at) => pen.getImageData(at, at, 1, 1).data[1]);
            })""")
        self.assertTrue(corner < 64 and middle == 255, (corner, middle))

    def test_a_status_that_is_too_long_in_bytes_says_where_it_has_to_end(self):
        page, field = self.page(), "form[name=profile] [name=status]"
        page.js("document.querySelector('#show-profile').click()")
        page.type(field, "م" * 99 + "نه")
        self.assertIn("من”", page.js("return document.querySelector(arguments[0]).validationMessage", field))
        page.press("\ue003" + ENTER)
        page.until("the status is stored", lambda: self.ann.ask("HOME")["content"]["card"].get("status") == "م" * 99 + "ن")
