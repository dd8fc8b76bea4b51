"""The page in other languages. With LANGUAGE=de SIZE=phone SHOTS=folder, `Screenshots` saves each stop of the tour."""

import base64
import html
import json
import os
import re
import unittest
from pathlib import Path

from tests.browser.tour import USERS_WORDS, Tour
from tests.harness.browser import IS_CHROMIUM, PASSWORD, Case
from tests.harness.languages import (
    MADE_UP,
    MADE_UP_RIGHT_TO_LEFT,
    Language,
    preferring,
    serve_made_up_languages,
)
from tests.harness.servers import ROOT, Client

SIZES = {"desktop": (1440, 900), "phone": (390, 844)}
# Of a contact sheet: its columns, its rows, and the width of each picture.
SHEETS = {"desktop": (2, 2, 760), "phone": (4, 1, 390)}
# The names of products, servers and settings.
NAMES = ["roundtable", "chrome", "linux", "windows", "macos", "android", "n1", "n2", "n3", "smtp-server", "mail-from", "chat-url"]
PROOFREAD = Path(__file__).with_name("proofreader.js").read_text() + "return proofread(new Set(arguments[0]))"
SCROLL_ON = """const part = [document.scrollingElement, ...document.querySelectorAll('#welcome, dialog[open]:last-of-type :is(.view, dl), #help[open] dl')]
      .findLast((one) => one.scrollHeight - one.clientHeight - one.scrollTop > 30);
    part?.scrollBy(0, part.clientHeight - 60);
    return part !== undefined && !part.matches('.view:has(.audit)')"""
# The title or the question with which a script opens a dialog.
OPENS_DIALOG = re.compile(r'(?:new Sheet|[sS]heet\.show|confirmed|openMenu|openDialog|choosePeople)\((?:"\w+", |\{\s*title: )?t\(("(?:[^"\\]|\\.)*")')
# The dialogs that the tour cannot reach, and what each needs.
UNVISITED = {
    "Language": "a browser that stores nothing",
    "This change needs a recent sign-on. Sign on again, and then repeat the change.": "a sign-on that is many minutes old",
}


def dialogs_in_scripts():
    return {json.loads(literal) for script in (ROOT / "web/chat").rglob("*.js") for literal in OPENS_DIALOG.findall(script.read_text())}


@unittest.skipUnless(IS_CHROMIUM, "sets the language and the size as Chromium does")
class LanguageCase(Case):
    def open(self, tag, size):
        self.language = Language(serve_made_up_languages(self), tag)
        self.page = self.browser("about:blank", prefs=preferring(tag), is_phone=size == "phone")
        self.resize(*SIZES[size], is_mobile=size == "phone")
        return self.page

    def resize(self, width, height, is_mobile=False):
        self.page.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=is_mobile)

    def proofread(self):
        return self.page.js(PROOFREAD, USERS_WORDS + NAMES)


class MadeUpLanguage(LanguageCase):
    def test_no_stop_of_the_tour_has_english_or_a_text_that_is_cut_off(self):
        page, dialogs, faults = self.open(MADE_UP, "phone"), set(), {}

        def look(stop):
            seen = self.proofread()
            dialogs.update(seen["dialogs"])
            for fault in seen["english"] + seen["cut"]:
                faults.setdefault(fault, stop)

        Tour(self, page, self.language, look).run()
        unvisited = {title for title in dialogs_in_scripts() if not any(re.fullmatch(self.language.pattern(title), name) for name in dialogs)}
        unvisited |= set(re.findall(r'<dialog id="([\w-]+)"', (ROOT / "web/chat/index.html").read_text())) - dialogs
        lines = [f"{stop}: {fault}" for fault, stop in faults.items()] + [f"tour.py has no stop at: {title}" for title in unvisited - set(UNVISITED)]
        self.assertEqual(len(lines), 0, "\n" + "\n".join(lines))


class RightToLeft(LanguageCase):
    def box(self, selector):
        """Of the text, if the element has one."""
        script = """const [node, range] = [document.querySelector(arguments[0]), new Range()];
            range.selectNodeContents(node);
            return (node.matches('.body, b') ? range : node).getBoundingClientRect().toJSON()"""
        self.page.wait_for(selector)
        self.page.settle()
        return self.page.js(script, selector)

    def direction(self, selector):
        return self.page.js("return getComputedStyle(document.querySelector(arguments[0])).direction", selector)

    def test_the_layout_mirrors_and_messages_keep_their_direction(self):
        page = self.open(MADE_UP_RIGHT_TO_LEFT, "desktop")
        chat = self.cluster(["127.0.0.1"])
        chat.add_user("anna", PASSWORD)
        bruno = self.enterContext(Client(chat.servers[0], "bruno"))
        page.go(chat.url() + "#lobby")
        Tour(self, page, self.language, None).log_in("anna")
        page.wait_for("#here", "bruno")
        for text in ("Good morning!", "صباح الخير `f(x);` https://example.test/a/\n```\nsum(x);\n```"):
            bruno.say(text)
        english, arabic = ".message:has(+ .message) .body", ".message + .message .body"
        page.wait_for(f"{arabic} pre")

        self.assertEqual([self.direction(part) for part in ("#talk", "#field", english, arabic)], ["rtl", "rtl", "ltr", "rtl"])
        self.assertEqual({self.direction(f"{arabic} {part}") for part in ("code", "a", "pre")}, {"ltr"})
        self.assertGreaterEqual(self.box("#rooms-panel")["left"], self.box("#talk")["right"])
        self.assertLessEqual(self.box("#members-panel")["left"], self.box("#talk")["left"])
        name = self.box(".message .head b")["right"]
        self.assertTrue(40 < self.box(".message")["right"] - name < 80, "the avatar has its room on the right of the name")
        for body in (english, arabic):
            self.assertAlmostEqual(self.box(body)["right"], name, delta=2)
        page.click("#room-menu")
        self.assertAlmostEqual(self.box(".menu[open]")["right"], self.box("#title")["right"], delta=10)
        page.js("document.querySelector('.menu[open]').close()")

        bruno.say("Roundtable هو برنامج جيد، انظر C++ في /etc/hosts من فضلك")
        page.wait_for(".body bdi", "/etc/hosts")
        self.assertEqual([self.direction(part) for part in (".body:has(bdi)", ".body bdi", "#title")], ["rtl", "ltr", "ltr"])
        self.assertEqual(page.js("return [...document.querySelectorAll('.body bdi')].map((word) => word.textContent)"), ["C++", "/etc/hosts"])

        self.resize(*SIZES["phone"])
        self.assertGreaterEqual(self.box("#rooms-panel")["left"], 390)
        page.click("#show-rooms")
        self.assertEqual(self.box("#rooms-panel")["right"], 390)


@unittest.skipUnless(os.environ.get("SHOTS"), "for the eye: make language-looks")
class Screenshots(LanguageCase):
    def save(self, name):
        (self.shots / f"{name}.png").write_bytes(base64.b64decode(self.page.call("/screenshot")))

    def test_each_stop_is_saved(self):
        self.shots, size = Path(os.environ["SHOTS"]).resolve(), os.environ.get("SIZE") or "desktop"
        self.shots.mkdir(parents=True, exist_ok=True)
        page, names, cut = self.open(os.environ.get("LANGUAGE") or MADE_UP, size), [], {}

        def look(stop):
            # The driver gives a phone its own size back with each new page.
            self.resize(*SIZES[size], is_mobile=size == "phone")
            for fault in self.proofread()["cut"]:
                cut.setdefault(fault, f"{len(names) + 1:03}-{stop}")
            while True:
                names.append(f"{len(names) + 1:03}-{stop}")
                self.save(names[-1])
                if not page.js(SCROLL_ON):
                    return

        Tour(self, page, self.language, look).run()
        (self.shots / "cut-off.txt").write_text("".join(f"{name}: {fault}\n" for fault, name in cut.items()))
        self.save_contact_sheets(names, size)

    def save_contact_sheets(self, names, size):
        columns, rows, width = SHEETS[size]
        height = width * SIZES[size][1] // SIZES[size][0]
        self.page = self.browser("about:blank", is_new=True)
        self.resize(columns * (width + 8), rows * (height + 26))
        sheet = self.folder() / "sheet.html"
        for number, first in enumerate(range(0, len(names), columns * rows), 1):
            cells = "".join(f'<div>{name}<br><img src="{html.escape((self.shots / name).as_uri())}.png" width={width}></div>' for name in names[first:first + columns * rows])
            sheet.write_text(f'<!doctype html><body style="margin: 0; overflow: hidden; display: grid; grid-template: repeat({rows}, 1fr) / repeat({columns}, 1fr); font: 16px/20px sans-serif; background: #bbb">{cells}')
            self.page.go(f"{sheet.as_uri()}?{number}")
            self.save(f"sheet-{number:02}")
