"""The page with another keyboard layout, with a screen reader, and on a small screen."""

from tests.browser.test_catching_up import post
from tests.browser.test_reading import TwoRooms
from tests.harness.browser import ESCAPE, RELEASE, SHIFT, TAB, UP

ALT_BIT, CONTROL_BIT = 1, 2
BUTTON_WIDTHS = "return [...document.querySelectorAll('#composer button')].filter((one) => one.checkVisibility()).map((one) => one.offsetWidth)"


class Access(TwoRooms):
    def shortcut(self, key, code, modifiers=CONTROL_BIT):
        for kind in ("rawKeyDown", "keyUp"):
            self.page.devtools("Input.dispatchKeyEvent", type=kind, key=key, code=code, modifiers=modifiers)

    def test_shortcuts_follow_latin_letters_and_else_the_places_of_keys(self):
        page = self.log_in()
        page.click("#field")
        self.shortcut("\u0438", "KeyB")
        self.assertEqual(self.draft(), "****")
        layouts = {"Russian": ("\u043b", "KeyK"), "Greek": ("\u03ba", "KeyK"), "Dvorak": ("k", "KeyV"), "Caps Lock": ("K", "KeyK")}
        for layout, key in layouts.items():
            self.shortcut(*key)
            self.assertTrue(page.shows("#finder"), layout)
            page.press(ESCAPE)
            page.until("the finder is closed", lambda: not page.shows("#finder"))
        for layout, key in {"Dvorak": ("t", "KeyK"), "AltGr": ("\u0142", "KeyK", ALT_BIT | CONTROL_BIT)}.items():
            self.shortcut(*key)
            self.assertFalse(page.shows("#finder"), layout)

    def test_a_screen_reader_gets_words_and_the_bounds_of_a_quotation(self):
        page = self.log_in()
        page.wait_for("#empty")
        first = post(self.bob, "lobby", "**Plan**\n- read [the notes](https://a.example/notes)\n- see https://b.example/a/long?path=1")
        page.until("it is read out", lambda: page.texts("#read-out p") == ["bob: Plan read the notes see b.example"])
        reference = self.bob.ask("QUOTATION", room_id="lobby", content={"message": first})["content"]["reference"]
        post(self.bob, "lobby", f"\x01TAGS +roundtable/quote={reference}\x01agreed")
        page.until("it is read out", lambda: page.texts("#read-out p") == ["bob: (with a quotation) agreed"])
        page.wait_for(".linked .source")
        card = page.element(".linked")
        self.assertEqual([page.call(f"{card}/computedrole"), page.call(f"{card}/computedlabel")], ["blockquote", "Quotation of bob"])

        page.click("#field")
        page.until("the focus is on a link", lambda: page.press(SHIFT + TAB + RELEASE) or page.js("return document.activeElement.matches('.linked a')"))
        page.press(UP)
        self.assertEqual(page.js("return document.activeElement === document.querySelector('#messages .message')"), True)

    def test_a_phone_folds_the_formatting_away_and_the_inbox_has_the_question_of_a_reply(self):
        root = post(self.ann, "plans", "Shall we meet on **Friday**?")
        for text in ("Fine with me", "At noon"):
            post(self.bob, "plans", text, root)
        page = self.log_in(is_phone=True)
        page.type("#field", "a ")
        for name, count in (("folded", 5), ("unfolded", 12)):
            widths = page.js(BUTTON_WIDTHS)
            self.assertEqual((len(widths), min(widths) >= 36), (count, True), widths)
            page.picture(f"formatting-{name}")
            page.click("#composer [name=fold]" if name == "folded" else "#composer [name=bold]")
        page.press("b")
        self.assertEqual(self.draft(), "a **b**")

        page.js("location.hash = '/unread'")
        page.until("the thread has its question once", lambda: page.texts("#side .answered") == ["In reply to ann: Shall we meet on Friday?"])
        page.picture("question-of-a-reply")
        page.click("#side [name=mentions]")
        self.ann.ask("EDIT", room_id="plans", content={"index": root, "text": "Monday?"})
        page.until("the row of the thread has the edited question", lambda: page.texts("#side .answered") == ["In reply to ann: Monday?"])
