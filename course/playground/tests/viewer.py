"""A browser that opens the playground from a file, and sees what a spectator sees."""

import contextlib
import itertools
import os
import tempfile
from pathlib import Path

from tests.harness.browser import Browser, Case

TARGET = Path(os.environ.get("CARGO_TARGET_DIR", "target")).resolve()
VISITS = itertools.count()
PAGE_UP, PAGE_DOWN, END, HOME, LEFT, RIGHT, DOWN = "\ue00e", "\ue00f", "\ue010", "\ue011", "\ue012", "\ue014", "\ue015"

# What a spectator sees: the texts of each part that is wholly on the screen, and the sizes that they are drawn in.
LOOK = """
const isSeen = (one) => {
  const { left, top, right, bottom, width, height } = one.getBoundingClientRect();
  return one.checkVisibility() && width + height > 0 && left >= 0 && top >= 0 && right <= innerWidth && bottom <= innerHeight;
};
const [parts, caption] = [{}, document.querySelector("#caption")];
for (const part of [...document.querySelectorAll("#stage [data-part]")].filter(isSeen)) {
  const titles = [...part.querySelectorAll("[title]")].map((one) => one.title);
  const texts = [...part.querySelectorAll("title, text")].map((one) => one.textContent);
  parts[part.dataset.part] = [parts[part.dataset.part], ...titles, ...texts, part.textContent].join(" | ");
}
const texts = [...document.querySelectorAll("#network text")];
return {
  parts,
  caption: caption.textContent,
  address: location.hash,
  picture: document.querySelector("#stage").innerHTML,
  problem: document.querySelector("#problem").textContent,
  clipped: [...texts.filter((one) => one.textContent && !isSeen(one)), ...[caption].filter((one) => one.scrollHeight > one.clientHeight)].map((one) => one.textContent),
  smallest: Math.min(...texts.map((one) => Number.parseFloat(getComputedStyle(one).fontSize) * one.getScreenCTM().a)),
};
"""


def holds(claim, look):
    """A claim is `= PART: TEXT`, or `= PART: no TEXT`."""
    part, text = claim[2:].split(": ", 1)
    return (text.removeprefix("no ") in look["parts"].get(part, "")) != text.startswith("no ")


class Viewer(Case):
    @classmethod
    def setUpClass(cls):
        home = Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        cls.page = cls.enterClassContext(contextlib.closing(Browser(home))).start()

    def open(self, address, is_phone=False, motion="reduce", file=TARGET / "playground.html"):
        width, height = (390, 780) if is_phone else (1280, 720)
        self.page.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=is_phone)
        self.page.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-reduced-motion", "value": motion}])
        # With only a new fragment, the browser would keep the old page.
        self.page.go(f"{file.as_uri()}?{next(VISITS)}#{address}")
        self.page.wait_for("#network text" if address else "#front a")
        return self.page

    def press(self, *keys):
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.page.call("/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})
        return self.look()

    def point(self, selector, pointer="mouse"):
        x, y = self.page.js("const box = document.querySelector(arguments[0]).getBoundingClientRect(); return [box.x + box.width / 2, box.y + box.height / 2]", selector)
        actions = [{"type": "pointerMove", "x": round(x), "y": round(y)}, {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}]
        self.page.call("/actions", {"actions": [{"type": "pointer", "id": pointer, "parameters": {"pointerType": pointer}, "actions": actions}]})

    def look(self):
        return self.page.js(LOOK)

    def sees(self, *claims):
        self.page.until(f"{claims}", lambda: all(holds(f"= {claim}", self.look()) for claim in claims))

    def choose(self, select, value):
        self.page.js("const list = document.getElementById(arguments[0]); list.value = arguments[1]; list.dispatchEvent(new Event('change'))", select, value)

    def pick(self, part, verb, pointer="mouse"):
        """Clicks a node or a message, and then an item of its menu."""
        self.point(f"[data-part='{part}']:not(.lost) > :is(.body, rect)", pointer)
        self.point(f"#menu:popover-open [data-verb={verb}]", pointer)
