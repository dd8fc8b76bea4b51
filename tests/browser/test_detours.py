"""After a detour, the user is back where the next words belong, and they are sent as they were meant."""

from tests.browser.test_catching_up import expect_list, post
from tests.browser.test_reading import TwoRooms
from tests.browser.test_writing import ALL, BACKSPACE, NEW_LINE
from tests.harness.browser import ENTER, ESCAPE
from tests.harness.servers import Client


class Detours(TwoRooms):
    def test_the_inbox_closes_into_the_room_from_which_it_was_opened(self):
        post(self.bob, "plans", "who can help?")
        page = self.log_in()
        page.click("#show-inbox")
        expect_list(page, "who can help?")
        page.click("#side [name=reply]")
        page.wait_for("#thread .body", "who can help?")
        page.press("I can" + ENTER)
        page.wait_for("#thread [data-state=safe]", "I can")
        page.press(ESCAPE + ESCAPE + "back again" + ENTER)
        page.wait_for("#messages [data-state=safe]", "back again")
        self.assertEqual([page.texts("#room-name"), page.js("return location.hash")], [["lobby"], "#lobby"])

    def test_back_leads_from_a_result_to_the_results_on_a_phone(self):
        for room in ("lobby", "plans"):
            post(self.bob, room, f"a zebra in {room}")
        page = self.log_in(is_phone=True)
        page.search("zebra")
        page.until("both are found", lambda: page.js("document.querySelector('#search-form').requestSubmit()") or len(page.texts("#results .jump")) == 2)
        for room in ("lobby", "plans"):
            page.click(f"#results .jump[href^='#{room}']")
            page.until("the result is shown", lambda room=room: page.texts(".target .body") == [f"a zebra in {room}"] and not page.shows("#results"))
            page.call("/back", {})
            page.wait_for("#results", "zebra")
        page.call("/back", {})
        page.until("the search is closed", lambda: not page.shows("#results"))

    def test_the_field_keeps_what_is_not_ready_to_be_sent(self):
        page = self.log_in()
        page.type("#field", "/msg bbo the contract" + ENTER)
        page.wait_for("#notice", "there is no user @bbo")
        self.assertEqual([self.draft(), page.texts("#room-name"), page.label("ann+bbo")], ["/msg bbo the contract", ["lobby"], None])

        page.press(ALL + BACKSPACE)
        page.click("#composer [name=list]")
        page.press(f"{ENTER}tea{NEW_LINE}{ENTER}2. {ENTER}")
        page.until("no empty item was sent", lambda: len(page.texts("[data-state=safe]")) == 2)
        said = self.bob.ask("HISTORY", room_id="lobby", content={"last": 5})["content"]["messages"]
        self.assertEqual([message["content"] for message in said], ["- tea", "2."])

        page.press("see you ")
        page.click("#send-later")
        page.wait_for("[name=timer]")
        page.press("at noon")
        self.assertEqual(self.draft("[name=timer] textarea"), "see you at noon")
        page.click("[name=timer] .primary")
        page.until("the draft has become a timer", lambda: self.draft() == "")

        with Client(self.servers.servers[0], "visitor", rooms=()):
            page.type("#field", "/msg visitor welcome" + ENTER)
            page.wait_for("[data-state=safe]", "welcome")
