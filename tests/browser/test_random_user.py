"""A seeded user clicks what is visible, presses real keys, pastes, attaches files, goes back, hides the tab, reloads, logs out and meets long inboxes.
It has two tabs, forwards messages, and goes offline.

It never sets the focus. observer.js has most checks, and `Judge` checks the read markers. SEEDS=1-200 chooses the seeds; the odd ones use a desktop, and the even ones a phone.
The desktop has the made-up language.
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
from tests.harness.languages import (
    MADE_UP,
    Language,
    preferring,
    serve_made_up_languages,
)
from tests.harness.servers import Client, until

STEPS = 24
# More than fit on a screen.
BURST = 36
TALK = "ann+bob"
MARK_UNLISTED = "Some unread messages are not in this list. Mark them as read, too?"
SHORTCUTS = {
    **{f"Ctrl+{letter}": CONTROL + letter + RELEASE for letter in "kfujb"},
    "Alt+Up": ALT + UP + RELEASE, "Up": UP, "Tab": TAB, "Shift+Tab": SHIFT + TAB + RELEASE,
}
WORDS = ("go on", "ok so", "hi @b", "a b c")
COPY = """const parts = {'text/plain': 'the notes', 'text/html': '<a href="https://a.example/">the notes</a>'};
    return navigator.clipboard.write([new ClipboardItem(Object.fromEntries(Object.entries(parts).map(([type, text]) => [type, new Blob([text], {type})])))])"""


class Judge:
    """A message of the colleague counts as read only if a tab has shown it, or the user has skipped it on purpose. `device` asks as the user."""

    def __init__(self, device):
        self.device, self.sent, self.shown, self.skipped = device, [], {}, set()

    def note_sent(self, room, burst):
        self.sent += [said for said in self.device.ask("HISTORY", room_id=room, content={"last": BURST + 9})["content"]["messages"] if said["content"].endswith(f" of {burst}")]

    def look(self, page):
        """The servers are asked first, so the tab has had the time to show whatever they count as read."""
        listings = {listing["room_id"]: listing for listing in self.device.ask("ROOMS")["content"]["rooms"] if listing.get("followed")}
        seen = page.js("return observer.look()")
        self.shown[seen["tab"]] = set(seen["shown"])
        for said in self.sent:
            text, listing = said["content"], listings.get(said["room_id"], {})
            if {"*", said["room_id"], "muted" if listing.get("notify") == "nothing" else "*"} & set(seen["skipped"]):
                self.skipped.add(text)
            is_read = listing and (not listing.get("unread") or said["seq"] <= listing["read_index"])
            if is_read and text not in self.skipped and not any(text in texts for texts in self.shown.values()):
                seen["faults"].append(f"read: no tab has shown {text!r} of the time {said['timestamp']}, although the servers say {listing}")
                break
        return seen


class User:
    """Takes the steps of one seed in `page`, whose first two `tabs` have the chat, and the third has not. `colleague` writes in `rooms`."""

    def __init__(self, seed, page, tabs, colleague, rooms, judge):
        self.random, self.page, self.tabs, self.colleague, self.rooms, self.judge = random.Random(seed), page, tabs, colleague, rooms, judge
        self.steps, self.seen = [], {}

    def run(self):
        """The faults of the first step that has any."""
        weights = {self.click: 20, self.write: 9, self.shortcut: 5, self.escape: 3, self.back: 4, self.enter: 2, self.paste: 1, self.scroll: 1, self.hide: 1}
        weights |= {self.attach: 3, self.reload: 2, self.log_out: 1, self.open_long_inbox: 1}
        weights |= {self.change_tab: 5, self.forward: 2, self.write_offline: 2}
        for step in [*self.random.choices(list(weights), list(weights.values()), k=STEPS), None]:
            self.seen = self.judge.look(self.page)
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
        # Tab may have taken the focus out of the page, and then the page cannot use the clipboard.
        if not self.page.js("return document.hasFocus()"):
            return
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
        text, files, quotes = page.js("const draft = observer.draft(); document.querySelector('#leave').click(); return draft") or ("", [], 0)
        if page.shows(".question"):
            page.js("document.querySelector('.question .danger').click()")
        else:
            assert not (text.strip() or files or quotes), f"the logout has discarded {text!r} and {files} without a question"
        page.log_in("ann", PASSWORD)
        self.settle_in()

    def settle_in(self):
        self.page.until("the account's settings have arrived", lambda: self.page.js("return !document.querySelector('#chat').hidden && !document.querySelector('#show-later').hidden"))

    def send_burst(self, room, mention="", count=BURST):
        """Returns the last text."""
        burst = os.urandom(4).hex()
        chats = ({"type": "CHAT", "message_id": f"{burst}-{number}", "room_id": room, "content": f"{number} of {burst}"} for number in range(count))
        self.colleague.send("".join(json.dumps(chat) + "\n" for chat in chats).encode())
        self.colleague.say(f"{mention}last of {burst}", room)
        self.judge.note_sent(room, burst)
        return f"last of {burst}"

    def hide(self):
        room = self.seen.get("room")
        if room not in self.rooms:
            return
        self.page.switch(self.tabs[2])
        try:
            heard = f"{self.seen['tab']} {self.send_burst(room)}"
            until(f"the hidden tab has the messages, after {self.steps}", lambda: self.page.js("return localStorage[arguments[0]]", heard))
        finally:
            self.page.switch(self.tabs[0])

    def open_long_inbox(self):
        # The inbox also lists a mention from a room that the user has muted.
        self.send_burst(next(room for room in self.rooms if room != self.seen.get("room")), "@ann ")
        self.page.press(SHORTCUTS["Ctrl+u"])

    def change_tab(self):
        """In the same room, the other tab has to show the same draft."""
        page, is_following = self.page, self.random.random() < 0.5
        page.until("the draft is stored", lambda: page.js("return !document.querySelector('#composer .quoting > .loading')"))
        room, draft = page.js("return [observer.room(), observer.draft()]")
        self.tabs[:2] = self.tabs[1::-1]
        page.switch(self.tabs[0])
        self.settle_in()
        if is_following and room and not page.shows("dialog[open]"):
            page.js("location.hash = arguments[0]", room)

        def is_same():
            here, own = page.js("return [observer.room(), observer.draft()]")
            return here != room or None in (draft, own) or own == draft

        page.js("return observer.frame()")
        page.until(f"the other tab shows the draft {draft}, after {self.steps}", is_same)
        return room

    def forward(self):
        """To a place with a question that the user has not seen."""
        page, (query, target) = self.page, self.random.choice([("bob", TALK), *((room, room) for room in self.rooms)])
        if page.shows("dialog[open]") or not page.js("return observer.forward()"):
            return None
        self.send_burst(target, count=0)
        page.wait_for(".sheet [name=query]")
        page.type(".sheet [name=query]", query)
        page.click(f".recipients [value='{target}']")
        if self.random.random() < 0.5:
            page.js("document.querySelector('.sheet [name=copy]').checked = true")
        page.click(".sheet [name=forward] .primary")
        # A warning about readers without access needs a second click.
        page.until("it is forwarded", lambda: page.js("const [send] = document.querySelectorAll('.sheet[open] [name=forward] .primary'); send?.click(); return !send"))
        return target

    def write_offline(self):
        """Meanwhile the colleague writes more than fits on the screen."""
        page, room, is_reloading = self.page, self.seen.get("room"), self.random.random() < 0.3
        if room not in self.rooms or page.shows("dialog[open]"):
            return
        page.js("observer.setOffline(true)")
        self.send_burst(room)
        if is_reloading:
            page.until("the browser has stored the files", lambda: page.js("return observer.hasStoredFiles()"))
            page.reload()
            page.wait_for("#chat")
        page.press("on the train" + ENTER)
        if page.is_phone:
            page.js("document.activeElement.closest('.composer')?.requestSubmit()")
        page.js("observer.setOffline(false)")
        page.until(f"the page is back, after {self.steps}", lambda: page.js("return observer.isBack()"))
        self.settle_in()


class RandomUser(Case):
    def setUp(self):
        self.languages = serve_made_up_languages(self)
        self.servers = self.cluster(["127.0.0.1"], "--guests", "no")
        self.servers.add_user("ann", PASSWORD)
        self.servers.add_user("bob", PASSWORD, "--role", "admin")
        self.ann, self.bob = (self.enterContext(Client(self.servers.servers[0], name, PASSWORD, ())) for name in ("ann", "bob"))
        self.bob.ask("TEAM", content={"kind": "meeting", "url": "https://meet.example.test/"})

    def test_on_a_desktop(self):
        self.run_seeds(is_phone=False, tag=MADE_UP)

    def test_on_a_phone(self):
        self.run_seeds(is_phone=True, tag="en")

    def run_seeds(self, is_phone, tag):
        first, _, last = os.environ.get("SEEDS", "1-4").partition("-")
        page = self.browser(self.servers.url() + "chat/icon.svg", prefs=preferring(tag), is_phone=is_phone)
        question = json.dumps(Language(self.languages, tag)[MARK_UNLISTED])
        observer = f"window.MARK_UNLISTED = {question};" + Path(__file__).with_name("observer.js").read_text()
        tabs = [page.call("/window")]
        for _ in range(2):
            page.new_tab(self.servers.url())
            page.devtools("Page.addScriptToEvaluateOnNewDocument", source=observer)
            tabs.insert(0, page.call("/window"))
            if len(tabs) == 2:
                page.log_in("ann", PASSWORD)
        page.devtools("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
        for seed in range(int(first), int(last or first) + 1):
            if seed % 2 != is_phone:
                with self.subTest(seed=seed):
                    user = User(seed, page, tabs, self.bob, self.begin(page, tabs, seed), Judge(self.ann))
                    self.assertEqual(user.run(), [], "after these steps:\n" + "\n".join(user.steps))

    def begin(self, page, tabs, seed):
        """Gives the user two new rooms in place of the former ones, and loads the page in both tabs."""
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
        for tab in tabs[1::-1]:
            page.switch(tab)
            # A new tab has the focus in its address bar.
            page.devtools("Page.bringToFront")
            page.js("window.observer?.setOffline(false); history.replaceState(null, '', arguments[0])", f"#{rooms[0]}")
            page.devtools("Page.resetNavigationHistory")
            page.reload()
            page.wait_for("#messages .replies")
            page.until("the account's settings have arrived", lambda: page.shows("#start-call"))
        return rooms
