"""People write with the names that they see. A chosen name means its account, whatever happens to the text."""

import contextlib
import tempfile
import unittest
from pathlib import Path

from tests.browser.test_details import NOTIFICATIONS
from tests.browser.test_links import use
from tests.browser.test_parts import fill, outcome
from tests.browser.test_reading import HOLD
from tests.browser.test_writing import ALL, BACKSPACE, NEW_LINE, UNDO
from tests.harness.bots import Bot
from tests.harness.browser import (
    CONTROL,
    ENTER,
    ESCAPE,
    IS_CHROMIUM,
    PASSWORD,
    RELEASE,
    SHIFT,
    UP,
    Case,
)
from tests.harness.servers import Client, Cluster

SHOWN = {"anna": "Anna Kowalski", "berg": "Anna Berg", "kim-a": "Kim Lee", "kim-b": "Kim Lee", "jg": "Jürgen Groß", "omar": "عمر حداد"}
TAB, END, LEFT, RIGHT, DOWN, DELETE = "\ue004", "\ue010", "\ue012", "\ue014", "\ue015", "\ue017"
CUT, PASTE, REDO = CONTROL + "x" + RELEASE, CONTROL + "v" + RELEASE, CONTROL + SHIFT + "z" + RELEASE
KIM = "@Kim Lee (@kim-b)"
LAST = "#messages .message:last-child"
OFFLINE = """const [{send}, Socket] = [WebSocket.prototype, WebSocket];
    window.WebSocket = class extends Socket { constructor(url) { super(window.isBack ? url : `${url}-offline`) } };
    Socket.prototype.send = function (data) { window.isBack ? send.call(this, data) : this.close() }"""
# Shows either the letters of the field, or those of the copy that carries the highlights.
SHOW_LETTERS = """const [field, copy] = document.querySelector('#composer .named').children;
    Object.assign(field.style, {color: arguments[0] ? 'transparent' : 'black', caretColor: 'transparent'});
    Object.assign(copy.style, {color: 'black', visibility: arguments[0] ? 'visible' : '', scrollbarColor: 'transparent transparent'});
    field.style.scrollbarColor = 'transparent transparent';
    field.spellcheck = false;
    for (const mark of copy.children) Object.assign(mark.style, {color: arguments[0] ? 'black' : '', background: 'none'});
    return new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))"""
# The share of the inked pixels of two pictures that the other picture lacks.
DIFFERENCE = """return Promise.all([...arguments].slice(0, 2).map(async (png) => {
      const picture = await createImageBitmap(new Blob([Uint8Array.from(atob(png), (byte) => byte.charCodeAt(0))]));
      const context = new OffscreenCanvas(picture.width, picture.height).getContext('2d');
      context.drawImage(picture, 0, 0);
      return context.getImageData(0, 0, picture.width, picture.height).data.filter((_, at) => at % 4 === 1);
    })).then(([one, other]) => one.filter((green, at) => Math.abs(green - other[at]) > 128).length / one.filter((green) => green < 128).length)"""


def visible(text):
    return "".join(letter for letter in text if letter not in "\u2068\u2069" and not "\U000e0000" <= letter <= "\U000e007f")


class ChosenNames(Case):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        cls.servers = cls.enterClassContext(contextlib.closing(Cluster(folder, ["127.0.0.1"]))).wait()
        cls.servers.add_user("mika", PASSWORD, "--role", "admin")
        cls.bots = {name: Bot(cls.servers, name) for name in SHOWN}
        cls.mika = cls.enterClassContext(Client(cls.servers.servers[0], "mika", PASSWORD, ()))
        for name, shown in SHOWN.items():
            cls.mika.ask("PERSON", content={"user": name, "display_name": shown})
        cls.mika.ask("TEAM", content={"kind": "group", "name": "crew", "members": ["jg"]})

    def setUp(self):
        self.room = self.mika.ask("ROOM", content={"title": self._testMethodName[5:30]})["room_id"]
        self.mika.ask("JOIN_ROOM", room_id=self.room)
        self.page = self.browser(f"{self.servers.url()}#{self.room}")
        self.page.log_in("mika", PASSWORD)
        self.page.wait_for("#send-later")

    def choose(self, typed, user, field="#field"):
        self.page.type(field, typed)
        self.page.wait_for("#suggestions", f"@{user}")
        self.page.js("[...document.querySelectorAll('#suggestions li')].find((one) => one.textContent.includes(arguments[0])).click()", f"@{user}")

    def expect_field(self, text, *marked, field="#field"):
        def shown():
            value, marks = self.page.js("const field = document.querySelector(arguments[0]); return [field.value, [...field.nextSibling.children].map((mark) => mark.textContent)]", field)
            return visible(value), [visible(mark) for mark in marks]

        with contextlib.suppress(AssertionError):
            self.page.until("the field is as expected", lambda: shown() == (text, list(marked)))
        self.assertEqual(shown(), (text, list(marked)))

    def arrives(self, text, room=None):
        def last():
            said = self.mika.ask("HISTORY", room_id=room or self.room, content={"last": 1})["content"].get("messages", [])
            return [one["content"].rpartition("\x01")[2] for one in said]

        with contextlib.suppress(AssertionError):
            self.page.until("it arrives", lambda: last() == [text])
        self.assertEqual(last(), [text])

    def test_keys_treat_a_name_as_a_whole(self):
        page = self.page
        self.choose("ask @Ki", "kim-b")
        page.press(", now")
        self.expect_field(f"ask {KIM}, now", KIM)
        page.press(LEFT * 6 + "(" + RIGHT + ")")
        self.expect_field(f"ask ({KIM}), now", KIM)
        for keys in (BACKSPACE, LEFT + DELETE, SHIFT + LEFT + RELEASE + BACKSPACE, CONTROL + BACKSPACE + RELEASE):
            page.press(END + LEFT * 6 + keys)
            self.expect_field("ask (), now")
            page.press(UNDO)
            self.expect_field(f"ask ({KIM}), now", KIM)
            page.press(REDO)
            self.expect_field("ask (), now")
            page.press(UNDO)
        page.press(END + LEFT * 6 + BACKSPACE + UNDO + "!")
        self.expect_field(f"ask ({KIM}!), now", KIM)
        page.press(BACKSPACE)
        page.press(END + LEFT * 8 + DELETE)
        self.expect_field(f"ask {KIM}), now", KIM)
        page.press("(")
        # As the keyboard of a phone does, this deletes without a key.
        page.press(END + LEFT * 6)
        page.js("document.execCommand('delete')")
        self.expect_field("ask (), now")

        page.press(ALL + BACKSPACE)
        self.choose("@Anna K", "anna")
        self.choose("Berg and @Ki", "kim-b")
        self.choose("of @cr", "crew")
        page.js("addEventListener('cut', ({clipboardData}) => { window.copied = clipboardData.getData('text/plain') })")
        page.press(ALL + CUT)
        self.expect_field("")
        self.assertEqual(page.js("return copied"), f"@Anna Kowalski Berg and {KIM} of @crew ")
        page.press(PASTE)
        self.expect_field(f"@Anna Kowalski Berg and {KIM} of @crew ", "@Anna Kowalski", KIM, "@crew")
        page.screenshot("chosen-names")
        page.press(ENTER)
        self.arrives("@anna\u2005Berg and @kim-b\u2005of @crew")

        self.choose("@Ki", "kim-b")
        page.press(BACKSPACE + "`" + LEFT * 2 + "`")
        self.expect_field(f"`{KIM}`")
        page.press(ENTER)
        self.arrives(f"`{KIM}`")
        # A pasted text shows the account that it means.
        page.js("document.execCommand('insertText', false, '\u2068@Anna Berg' + String.fromCodePoint(0xe006a, 0xe0067) + '\u2069')")
        self.expect_field("@Jürgen Groß", "@Jürgen Groß")

    def test_drafts_edits_and_dialogs_keep_the_account(self):
        page = self.page
        self.choose("@Ki", "kim-b")
        first = page.new_tab(f"{self.servers.url()}#{self.room}")
        page.wait_for("#send-later")
        self.expect_field(f"{KIM} ", KIM)
        page.switch(first)
        page.reload()
        page.wait_for("#send-later")
        self.expect_field(f"{KIM} ", KIM)
        page.type("#field", "one" + ENTER)
        self.arrives("@kim-b one")

        page.wait_for("[data-state=safe] .at", "Kim Lee")
        page.type("#field", UP)
        page.wait_for("#composer mark", "Kim Lee")
        page.press(ENTER + UP + " for @Jürgen.")
        page.wait_for("#composer mark", "@Jürgen")
        page.press(ENTER)
        self.arrives("@kim-b one for @jg.")

        use(page, LAST, "forward")
        page.type(".sheet [name=query]", "Jürg")
        page.wait_for(".recipients label:has(:checked):has(.face)", "Jürgen Groß")
        self.choose("@Ki", "kim-a", ".sheet [name=comment]")
        page.press("and @Kim.")
        page.screenshot("forward-names")
        fill(page, "forward")
        page.wait_for(".who", "@kim-a")
        page.press(ESCAPE)
        outcome(page, "forward", "a name is unclear")
        fill(page, "forward")
        page.click(".who [value=kim-b]")
        self.arrives("@kim-a and @kim-b.", "jg+mika")

        self.choose("@Ki", "kim-b")
        page.click("#send-later")
        page.type("[name=timer] textarea", "and @Groß.")
        page.wait_for("[name=timer] mark", "@Groß")
        fill(page, "timer")
        self.expect_field("")
        [timer] = self.mika.ask("TIMER", content={"kind": "list"})["content"]["timers"]
        self.assertEqual(timer["text"].replace("\u2005", " ").replace("\u200a", ""), "@kim-b and @jg.")
        page.click("#show-later")
        page.click("#side .entry .jump")
        page.wait_for("[name=timer] mark", "Jürgen Groß")

        page.press(ESCAPE)
        page.click("#side-close")
        page.click(f"{LAST} time")
        page.click(f"{LAST} .tools .reply")
        self.choose("@Ki", "kim-a", "#thread-field")
        page.press("in a thread" + ENTER)
        page.wait_for("#thread [data-state=safe] .at[data-person=kim-a]")

    def test_a_typed_name_is_resolved_or_chosen(self):
        page = self.page
        page.type("#field", "@Jürgen and @Kim look, not `@Jürgen`")
        self.expect_field("@Jürgen and @Kim look, not `@Jürgen`", "@Jürgen")
        page.press(ENTER)
        page.wait_for(".who", "Kim Lee@kim-a")
        page.screenshot("who")
        page.press(" " + DOWN + DOWN + ENTER)
        self.arrives("@jg and @kim-b look, not `@Jürgen`")
        page.wait_for("[data-state=safe] .at", KIM)
        page.js("navigator.clipboard.writeText = async (text) => { window.copied = text }")
        use(page, LAST, "text")
        self.assertEqual(page.js("return copied"), f"@Jürgen Groß and {KIM} look, not `@Jürgen`")
        # "anna" is a user name, but two people have this first name.
        page.type("#field", "@Anna, look" + ENTER)
        page.click(".who [value=berg]")
        self.arrives("@berg, look")

        page.type("#field", "/msg Jürgen hi" + ENTER)
        page.click(".who [value=jg]")
        self.arrives("hi", "jg+mika")
        page.wait_for("#messages .start", "your conversation with \u2068Jürgen Groß\u2069 begins")
        page.type("#field", "/msg Anna Berg hello" + ENTER)
        page.click(".who li:first-child [value=berg]")
        self.arrives("hello", "berg+mika")
        self.choose("/msg Anna K", "anna")
        page.press("Berg has called" + ENTER)
        self.arrives("Berg has called", "anna+mika")
        # A guest's name is a user name, and so it wins.
        with Client(self.servers.servers[0], "kowalski", rooms=["elsewhere"]):
            page.type("#field", "/msg kowalski psst" + ENTER)
            self.arrives("psst", "kowalski+mika")

        # Offline, the page cannot know that nobody else is called so.
        page.js("location.hash = arguments[0]", self.room)
        page.wait_for("#messages .at")
        page.js(OFFLINE)
        self.choose("@Kim L", "kim-a")
        page.press("and @Gross." + ENTER)
        page.click(".who [value=jg]")
        self.expect_field("")
        page.js("window.isBack = true")
        self.arrives("@kim-a and @jg.")

    def paste(self, text):
        self.page.js("addEventListener('copy', (event) => { event.clipboardData.setData('text/plain', arguments[0]); event.preventDefault() }, {once: true})", text)
        self.page.click("#field")
        self.page.press(CONTROL + "c" + RELEASE + PASTE)

    def test_a_guess_is_highlighted_before_it_is_sent_and_escape_undoes_it(self):
        page, line = self.page, "npm install @berg-x @Groß/core; ask @Jürgen or @omar now"
        page.type("#field", line)
        self.expect_field(line, "@Jürgen", "@omar")
        page.press(ESCAPE)
        line = line.replace("@omar", "\\@omar")
        self.expect_field(line, "@Jürgen")
        page.wait_for("#composer .recognised", "means \u2068Jürgen Groß")
        page.screenshot("recognised")
        page.reload()
        page.wait_for("#send-later")
        self.expect_field(line, "@Jürgen")
        page.type("#field", "!")
        page.click("#composer .recognised button")
        self.expect_field(f"{line}!")
        page.press(ENTER)
        self.arrives(f"{line}!")

        # An edit leaves the old words alone.
        page.wait_for("[data-state=safe]", "npm install")
        page.press(UP + " Or @Kowalski?")
        self.expect_field(f"{line}! Or @Kowalski?", "@Kowalski")
        page.press(ENTER)
        self.arrives(f"{line}! Or @anna?")

    def test_one_escape_undoes_the_name_that_is_being_suggested_and_no_warning_follows(self):
        page = self.page
        for typed, sent in (("@kowalski", "@kowalski"), ("@jg", "\\@jg")):
            page.type("#field", f"@nobody use {typed}")
            page.wait_for("#suggestions")
            self.expect_field(f"@nobody use {typed}", typed)
            page.press(ESCAPE + ENTER)
            self.arrives(f"@nobody use {sent}")
            page.wait_for("#notice", "@nobody")
            self.assertNotIn(typed, page.texts("#notice")[0])
        page.type("#field", "@jg see :smi")
        page.wait_for("#suggestions", ":smile")
        self.assertFalse(page.shows("#composer .recognised kbd"))
        page.press(ESCAPE + ENTER)
        self.arrives("@jg see :smi")

    def test_a_user_name_that_is_also_a_first_name_mentions_nobody_if_it_is_kept(self):
        page = self.page
        page.type("#field", "@Anna ok" + ENTER)
        page.wait_for(".who", "Anna Berg")
        self.expect_field("@Anna ok")
        page.click(".who .plain")
        page.wait_for("[data-state=safe] .body", "@Anna ok")
        self.assertEqual(page.texts("#messages .at"), [])

    def test_the_writer_chooses_whether_a_word_belongs_to_the_name_or_to_a_private_message(self):
        page = self.page
        for name, row, sent in (("anna", "last", "kowalski is late"), ("Anna", "first", "is late")):
            page.type("#field", f"/msg {name} kowalski is late" + ENTER)
            page.wait_for(".who", "Which text")
            self.assertEqual(page.texts(".who q"), ["is late", "kowalski is late"])
            page.screenshot("which-text")
            page.click(f".who li:{row}-child button")
            self.arrives(sent, "anna+mika")

    def test_in_pasted_text_only_whole_names_count(self):
        line = "@Jürgen, @Kim, @jg and @Anna Berg"
        self.paste(line)
        self.expect_field(line, "@jg", "@Anna Berg")
        self.page.press("." + ENTER)
        self.arrives("@Jürgen, @Kim, @jg and @berg.")

    def test_a_guess_that_comes_after_enter_is_not_sent_unseen(self):
        page = self.page
        page.js(HOLD, '"ROSTER"')
        page.type("#field", "@Groß, look" + ENTER)
        page.js("release()")
        page.wait_for("#notice", "recognised only now")
        self.expect_field("@Groß, look", "@Groß")
        page.press(ENTER)
        self.arrives("@jg, look")

    def test_tab_takes_a_whole_user_name_and_punctuation_follows_a_name(self):
        page = self.page
        page.type("#field", "@jg")
        page.wait_for("#suggestions", "Jürgen Groß")
        page.press(TAB + ". ")
        self.choose("@om", "omar")
        page.press("!deploy")
        self.expect_field("@Jürgen Groß. @عمر حداد !deploy", "@Jürgen Groß", "@عمر حداد")
        page.press(ALL + BACKSPACE)
        self.choose("/topic ask @Jü", "jg")
        self.expect_field("/topic ask @Jürgen Groß ")
        page.press(ENTER)
        page.wait_for("#topic", "ask @Jürgen Groß")

    def test_notifications_show_names_and_no_markdown(self):
        page = self.page
        page.js(NOTIFICATIONS)
        page.js("location.hash = 'lobby'")
        self.bots["anna"].post(self.servers.servers[0], self.room, "@mika **ask** @omar:\n- `make` [the list](https://a.example/)")
        self.assertEqual(page.until("it notifies", lambda: page.js("return told")), ["@mika ask @عمر حداد: make the list"])

    @unittest.skipUnless(IS_CHROMIUM, "needs DevTools")
    def test_an_input_method_writes_beside_a_name(self):
        page = self.page
        self.choose("@Ki", "kim-b")
        for keys, word in ((BACKSPACE, "請看"), (LEFT * 3, "你好")):
            page.press(keys)
            for typed in ("n", "ni"):
                page.devtools("Input.imeSetComposition", text=typed, selectionStart=len(typed), selectionEnd=len(typed))
            page.devtools("Input.insertText", text=word)
        self.expect_field(f"你好{KIM}請看", KIM)
        page.press(ENTER)
        self.arrives("你好@kim-b請看")

    @unittest.skipUnless(IS_CHROMIUM, "needs DevTools")
    def test_a_composition_before_the_selection_event_spares_a_name(self):
        page = self.page
        self.choose("@Ki", "kim-b")
        page.js("addEventListener('selectionchange', (event) => event.stopPropagation(), true)")
        page.press(LEFT * 2)
        page.devtools("Input.imeSetComposition", text="ni", selectionStart=2, selectionEnd=2)
        page.devtools("Input.insertText", text="你好")
        self.expect_field(f"你好{KIM} ", KIM)

    @unittest.skipUnless(IS_CHROMIUM, "needs DevTools")
    def test_the_highlights_lie_on_the_names(self):
        page = self.page
        self.choose("مرحبا @Jü", "jg")
        self.choose(f"كيف الحال{NEW_LINE}a 👍🏽 wide\u3000word @om", "omar")
        self.choose("12 and @Ki", "kim-b")
        page.js("const {value} = document.querySelector('#field'); document.execCommand('insertText', false, `${value.split('\\n')[1].repeat(4)}\\n${value}\\n`.repeat(7))")
        for width, scale, top, side in ((1280, 1, 0, "ltr"), (853, 1.5, 70, "rtl"), (390, 3, 9999, "ltr")):
            page.js("document.dir = arguments[0]", side)
            page.devtools("Emulation.setDeviceMetricsOverride", width=width, height=700, deviceScaleFactor=scale, mobile=width < 400)
            page.settle()
            page.js("document.querySelector('#field').scrollTop = arguments[0]", top)
            pictures = []
            for is_copy in (False, True):
                page.js(SHOW_LETTERS, is_copy)
                box = page.js("const {x, y, width, height} = document.querySelector('#field').getBoundingClientRect(); return {x, y, width, height, scale: 1}")
                pictures.append(page.devtools("Page.captureScreenshot", clip=box)["data"])
            self.assertLess(page.js(DIFFERENCE, *pictures), 0.02, f"at a width of {width}")
