"""A seeded user clicks what is visible, presses real keys, pastes, attaches files, goes back, hides the tab, reloads, logs out and meets long inboxes.

It never sets the focus. observer.js has most checks. SEEDS=1-200 chooses the seeds; the odd ones use a desktop, and the even ones a phone.
"""

import json
import os
import random
from pathlib import Path

from tests.harness.browser import (
    ALT,
    CONTROL,
    ENTER,
    ESCAPE,
    PASSWORD,
    RELEASE,
    SHIFT,
    TAB,
    UP,
    Case,
)
from tests.harness.servers import Client, until

STEPS = 24
# More than fit on a screen.
BURST = 36
SHORTCUTS = {
    **{f"Ctrl+{letter}": CONTROL + letter + RELEASE for letter in "kfujb"},
    "Alt+Up": ALT + UP + RELEASE, "Up": UP, "Tab": TAB, "Shift+Tab": SHIFT + TAB + RELEASE,
}
WORDS = ("go on", "ok so", "hi @b", "a b c")
COPY = """const parts = {'text/plain': 'the notes', 'text/html': '<a href="https://a.example/">the notes</a>'};
    return navigator.clipboard.write([new ClipboardItem(Object.fromEntries(Object.entries(parts).map(([type, text]) => [type, new Blob([text], {type})])))])"""


class User:
    """Takes the steps of one seed in `page`. `colleague` writes in `rooms` while the browser shows `other_tab`."""

    def __init__(self, seed, page, other_tab, colleague, rooms):
        self.random, self.page, self.other_tab, self.colleague, self.rooms = random.Random(seed), page, other_tab, colleague, rooms
        self.steps, self.seen = [], {}

    def run(self):
        """The faults of the first step that has any."""
        weights = {self.click: 20, self.write: 9, self.shortcut: 5, self.escape: 3, self.back: 4, self.enter: 2, self.paste: 1, self.scroll: 1, self.hide: 1}
        weights |= {self.attach: 3, self.reload: 2, self.log_out: 1, self.open_long_inbox: 1}
        for step in [*self.random.choices(list(weights), list(weights.values()), k=STEPS), None]:
            self.seen = self.page.js("return observer.look()")
            if self.seen["faults"] or not step:
                break
            self.steps.append(f"{step.__name__} {step() or ''}")
        return self.seen["faults"]

    def click(self):
        if not self.seen["targets"]:
            return None
        name, x, y = self.random.choice(self.random.choice(self.seen["targets"]))
        self.page.click_at(x, y)
        return name

    def write(self):
        words = self.random.choice(WORDS)
        self.page.press(words)
        return words

    def shortcut(self):
        name = self.random.choice(list(SHORTCUTS))
        self.page.press(SHORTCUTS[name])
        return name

    def escape(self):
        self.page.press(ESCAPE)

    def enter(self):
        self.page.press(ENTER)

    def back(self):
        if self.seen["mayGoBack"]:
            self.page.js("return observer.back()")

    def paste(self):
        self.page.js(COPY)
        self.page.press(CONTROL + "v" + RELEASE)

    def scroll(self):
        self.page.devtools("Input.dispatchMouseEvent", type="mouseWheel", x=300, y=300, deltaX=0, deltaY=self.random.choice((-400, 400)))

    def attach(self):
        forms = [form for form in ("#thread-composer", "#composer") if self.page.shows(f"{form} .attach")]
        if forms and not self.page.shows("dialog[open]"):
            self.page.attach(__file__, forms[0])

    def reload(self):
        page = self.page
        page.until("the browser has stored the files", lambda: page.js("return observer.hasStoredFiles()"))
        page.reload()
        self.settle_in()
        page.until("the draft is the same", lambda: page.js("return observer.hasFormerDraft()"))

    def log_out(self):
        """It clicks by script, because a dialog that an earlier step has requested may yet cover the buttons."""
        if self.page.shows("dialog[open]"):
            return
        page = self.page
        text, files = page.js("const draft = observer.draft(); document.querySelector('#leave').click(); return draft") or ("", [])
        if page.shows(".question"):
            page.js("document.querySelector('.question .danger').click()")
        else:
            assert not (text.strip() or files), f"the logout has discarded {text!r} and {files} without a question"
        page.log_in("ann", PASSWORD)
        self.settle_in()

    def settle_in(self):
        self.page.until("the account's settings have arrived", lambda: self.page.js("return !document.querySelector('#chat').hidden && !document.querySelector('#show-later').hidden"))

    def send_burst(self, room, burst, mention=""):
        chats = ({"type": "CHAT", "message_id": f"{burst}-{number}", "room_id": room, "content": f"{number} of {burst}"} for number in range(BURST))
        self.colleague.send("".join(json.dumps(chat) + "\n" for chat in chats).encode())
        self.colleague.say(f"{mention}last of {burst}", room)

    def hide(self):
        room, tab, burst = self.seen.get("room"), self.page.call("/window"), os.urandom(4).hex()
        if room not in self.rooms:
            return
        self.page.switch(self.other_tab)
        try:
            self.send_burst(room, burst)
            until(f"the hidden tab has the messages, after {self.steps}", lambda: self.page.js("return localStorage[arguments[0]]", f"last of {burst}"))
        finally:
            self.page.switch(tab)
        self.page.js("return observer.expectUnread(...arguments)", room, f"0 of {burst}")

    def open_long_inbox(self):
        room, burst = next(room for room in self.rooms if room != self.seen.get("room")), os.urandom(4).hex()
        # The inbox also lists a mention from a room that the user has muted.
        self.send_burst(room, burst, "@ann ")
        [last] = self.colleague.ask("HISTORY", room_id=room, content={"last": 1})["content"]["messages"]
        self.page.js("observer.expectUndrawn(...arguments)", room, f"last of {burst}", last["timestamp"])
        self.page.press(SHORTCUTS["Ctrl+u"])


class RandomUser(Case):
    def setUp(self):
        self.servers = self.cluster(["127.0.0.1"], "--guests", "no")
        self.servers.add_user("ann", PASSWORD)
        self.servers.add_user("bob", PASSWORD, "--role", "admin")
        self.ann, self.bob = (self.enterContext(Client(self.servers.servers[0], name, PASSWORD, ())) for name in ("ann", "bob"))
        self.bob.ask("TEAM", content={"kind": "meeting", "url": "https://meet.example.test/"})

    def test_on_a_desktop(self):
        self.run_seeds(is_phone=False)

    def test_on_a_phone(self):
        self.run_seeds(is_phone=True)

    def run_seeds(self, is_phone):
        first, _, last = os.environ.get("SEEDS", "1-4").partition("-")
        page = self.browser(self.servers.url() + "chat/icon.svg", is_phone=is_phone)
        other_tab = page.new_tab(self.servers.url())
        page.log_in("ann", PASSWORD)
        page.devtools("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=Path(__file__).with_name("observer.js").read_text())
        for seed in range(int(first), int(last or first) + 1):
            if seed % 2 != is_phone:
                with self.subTest(seed=seed):
                    user = User(seed, page, other_tab, self.bob, self.begin(page, seed))
                    self.assertEqual(user.run(), [], "after these steps:\n" + "\n".join(user.steps))

    def begin(self, page, seed):
        """Gives the user two new rooms in place of the former ones, and loads the page."""
        ann, bob, rooms = self.ann, self.bob, [f"plans-{seed}", f"sales-{seed}"]
        for listing in ann.ask("ROOMS")["content"].get("rooms", []):
            if listing.get("followed") and "+" not in listing["room_id"]:
                ann.ask("FOLLOW", room_id=listing["room_id"], content={"remove": True})
        for room in rooms:
            for client in (bob, ann):
                client.ask("JOIN_ROOM", room_id=room)
            ann.ask("FOLLOW", room_id=room)
            ann.say("a question", room)
            root = ann.ask("HISTORY", room_id=room, content={"last": 1})["content"]["messages"][0]["seq"]
            bob.say(f"\x01TAGS +draft/reply={root}\x01an answer", room)
            bob.say("@ann please look", room)
        page.js("history.replaceState(null, '', arguments[0])", f"#{rooms[0]}")
        page.devtools("Page.resetNavigationHistory")
        page.reload()
        page.wait_for("#messages .replies")
        page.until("the account's settings have arrived", lambda: page.shows("#start-call"))
        return rooms
