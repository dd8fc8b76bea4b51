"""A real browser, driven by WebDriver: Chromium, or what TEST_BROWSER names: firefox or webkit. It ignores no certificate, and reaches only loopback."""

import atexit
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

from tests.harness.servers import DEADLINE, ENV, Cluster, free_port, listens, until

ENGINE = os.environ.get("TEST_BROWSER") or "chromium"
IS_CHROMIUM, IS_FIREFOX = ENGINE == "chromium", ENGINE == "firefox"
DRIVER = {"chromium": "chromedriver", "firefox": "geckodriver", "webkit": "WebKitWebDriver"}[ENGINE]
# WebKit takes its settings from the environment. What is not for loopback goes to a proxy that does not exist, and no D-Bus daemon outlives a test.
WEBKIT_ENV = {
    "http_proxy": "http://127.0.0.1:9", "https_proxy": "http://127.0.0.1:9", "no_proxy": "127.0.0.1",
    "DBUS_SESSION_BUS_ADDRESS": "disabled:", "WEBKIT_DISABLE_COMPOSITING_MODE": "1",
}
# A folder for screenshots of the states that the tests pass, at the size of a desktop and of a phone.
SCREENSHOTS = os.environ.get("SCREENSHOTS")
# The size of a text depends on its font, so tests use one font on every machine. Screenshots need the machine's fonts for other scripts.
FONTS_ENV = {} if SCREENSHOTS or os.environ.get("SHOTS") else {"FONTCONFIG_FILE": str(Path(__file__).with_name("fonts.conf"))}
ENTER, TAB, ESCAPE, UP = "\ue007", "\ue004", "\ue00c", "\ue013"
# The first three stay pressed until the last.
SHIFT, CONTROL, ALT, RELEASE = "\ue008", "\ue009", "\ue00a", "\ue000"
PASSWORD = "a long enough phrase"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# Each of these looks takes one call of the driver. Calls are most of a test's time, and the page may change between two of them.
VISIBLE_ELEMENT = "const first = document.querySelector(arguments[0]); return first?.checkVisibility() ? first : null"
SHOWS_TEXT = """const all = [...document.querySelectorAll(arguments[0])];
    return all[0]?.checkVisibility() === true && all.some((one) => one.textContent.includes(arguments[1]))"""


def chromium_options(profile):
    flags = [
        "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--window-size=1280,800", "--lang=en-US",
        "--no-proxy-server", "--disable-background-networking", "--disable-component-update", f"--user-data-dir={profile}",
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.*, EXCLUDE ::1" + "".join(f", EXCLUDE {it}" for it in os.environ.get("HOSTS", "").split()),
        # Hidden tabs are slowed down as for users, but after 10 s instead of five minutes.
        "--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/10",
        # Parts of Chromium's own window, which take a third of its start.
        "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup", "--disable-extensions",
        # A test presses keys faster than a person. Chromium would ignore a page's changes of its address after 200 in 10 s.
        "--disable-ipc-flooding-protection",
        # As on a desktop with a mouse.
        "--blink-settings=primaryPointerType=4,availablePointerTypes=4,primaryHoverType=2,availableHoverTypes=2",
    ]
    of_driver = ["disable-background-timer-throttling", "disable-backgrounding-occluded-windows"]
    return {"goog:chromeOptions": {"binary": shutil.which("chromium"), "args": flags, "excludeSwitches": of_driver}}


def firefox_options(profile):
    # What is not for the servers goes to a proxy that does not exist.
    nowhere = {"type": 1, "no_proxies_on": ".test", "failover_direct": False, "allow_bypass": False}
    nowhere |= {"http": "127.0.0.1", "http_port": 9, "ssl": "127.0.0.1", "ssl_port": 9}
    prefs = {f"network.proxy.{name}": value for name, value in nowhere.items()}
    prefs |= {"network.trr.mode": 5, "network.captive-portal-service.enabled": False, "network.connectivity-service.enabled": False}
    prefs |= {"browser.download.folderList": 2, "browser.download.dir": str(profile.parent / "Downloads")}
    prefs |= {"ui.primaryPointerCapabilities": 6, "ui.allPointerCapabilities": 6}
    return {"moz:firefoxOptions": {"binary": shutil.which("firefox-esr"), "args": ["-headless", "-profile", str(profile)], "prefs": prefs}}


def webkit_options(_profile):
    """It has no headless mode, so it needs a display, such as that of xvfb-run."""
    return {"webkitgtk:browserOptions": {"binary": str(next(Path("/usr/lib").glob("*/webkit2gtk-4.*/MiniBrowser"))), "args": ["--automation", "--geometry=1280x900"]}}


class Browser:
    """Its profile is in `home`, and outlives `restart`. It trusts the `authority`, a PEM file. A phone is small, and has only touch."""

    def __init__(self, home, authority=None, prefs=None, is_phone=False):
        self.profile, self.prefs, self.is_phone, self.session = home / "profile", prefs, is_phone, ""
        self.origins, self.downloads = set(), home / "Downloads"
        self.downloads.mkdir(parents=True)
        self.profile.mkdir(parents=True)
        if authority:
            store = self.profile if IS_FIREFOX else home / ".pki/nssdb"
            store.mkdir(parents=True, exist_ok=True)
            for words in (["-N", "--empty-password"], ["-A", "-t", "C,,", "-n", "authority", "-i", authority]):
                subprocess.run(["certutil", "-d", f"sql:{store}", *words], check=True)
        self.port = free_port()
        quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        env = {**FONTS_ENV, **ENV, "HOME": str(home), **(WEBKIT_ENV if ENGINE == "webkit" else {})}
        self.driver = subprocess.Popen([DRIVER, f"--port={self.port}"], env=env, start_new_session=True, **quiet)
        until("the driver listens", lambda: listens("127.0.0.1", self.port))

    def start(self):
        options = {"chromium": chromium_options, "firefox": firefox_options, "webkit": webkit_options}[ENGINE](self.profile)
        if self.prefs:
            options["goog:chromeOptions"]["prefs"] = self.prefs
        if self.is_phone:
            options["goog:chromeOptions"]["args"].append("--blink-settings=primaryPointerType=2,primaryHoverType=1")
            options["goog:chromeOptions"]["mobileEmulation"] = {"deviceMetrics": {"width": 390, "height": 780, "pixelRatio": 1}}
        self.session = "/" + self.call("", {"capabilities": {"alwaysMatch": options}})["sessionId"]
        self.detach_service_workers()
        return self

    def detach_service_workers(self):
        """Keeps chromedriver's debugger off the service workers of the current tab, as in a user's browser.

        Chromium can lose a navigation that reaches a debugged worker while a new worker replaces it, as after a change of the language.
        The tab then loads for ever, and the driver answers no further call.
        """
        if IS_CHROMIUM:
            targets = [{"type": "iframe"}, {"type": "worker"}]
            self.devtools("Target.setAutoAttach", autoAttach=True, flatten=True, waitForDebuggerOnStart=False, filter=targets)

    def quit(self):
        self.call("", method="DELETE")
        self.session = ""

    def reset(self):
        """Leaves one empty tab, and nothing that a page has stored or was allowed."""
        former_tabs = self.call("/window/handles")
        self.switch(former_tabs[0])
        empty = self.call("/window/new", {"type": "tab"})["handle"]
        for tab in former_tabs:
            self.switch(tab)
            self.call("/window", method="DELETE")
        self.switch(empty)
        while self.origins:
            self.devtools("Storage.clearDataForOrigin", origin=self.origins.pop(), storageTypes="all")
        for command in ("Network.clearBrowserCookies", "Network.clearBrowserCache", "Browser.resetPermissions"):
            self.devtools(command)

    def close(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.driver.pid, signal.SIGKILL)
        self.driver.wait()

    def call(self, path, body=None, method=None):
        data = None if body is None else json.dumps(body).encode()
        url = f"http://127.0.0.1:{self.port}/session{self.session}{path}"
        try:
            with DIRECT.open(urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method), timeout=2 * DEADLINE) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{path}: {error.read().decode()[:500]}") from None

    def go(self, url):
        if (parts := urllib.parse.urlsplit(url)).netloc:
            self.origins.add(f"{parts.scheme}://{parts.netloc}")
        self.call("/url", {"url": url})

    def reload(self):
        """As the user's button does. WebDriver's own command makes Firefox bypass the service worker."""
        self.js("window.isOld = true; location.reload()")

        def is_new():
            with contextlib.suppress(AssertionError):
                return self.js("return !window.isOld && document.readyState === 'complete'")
            return False

        until("the page is loaded again", is_new)

    def js(self, script, *arguments):
        return self.call("/execute/sync", {"script": script, "args": arguments})

    def devtools(self, command, **parameters):
        return self.call("/goog/cdp/execute", {"cmd": command, "params": parameters})

    def element(self, selector):
        found = self.until(f"{selector} shows", lambda: self.js(VISIBLE_ELEMENT, selector))
        return "/element/" + next(iter(found.values()))

    def tries(self, path, body, harmless_error):
        """Whether the driver has done the action. `harmless_error` is a refusal after which nothing has happened."""
        try:
            self.call(path, body)
        except AssertionError as error:
            if harmless_error in str(error):
                return False
            raise
        return True

    def type(self, selector, keys):
        """Waits until the field takes keys. For example, a dialog may still cover the field while the page already shows the dialog's change."""
        until(f"{selector} takes keys", lambda: self.tries(self.element(selector) + "/value", {"text": keys}, "element not interactable"))

    def press(self, keys):
        """Presses `keys` wherever the focus is. Unlike `type`, it does not move the focus first."""
        steps, held = [], []
        for key in keys:
            if key in (SHIFT, CONTROL, ALT):
                held.append(key)
                steps.append(("keyDown", key))
            elif key == RELEASE:
                steps += [("keyUp", held.pop()) for _ in range(len(held))]
            else:
                steps += [("keyDown", key), ("keyUp", key)]
        self.call("/actions", {"actions": [{"type": "key", "id": "keys", "actions": [{"type": kind, "value": key} for kind, key in steps]}]})

    def click_at(self, x, y):
        """With the mouse, or on a phone with a finger."""
        kind = "touch" if self.is_phone else "mouse"
        steps = [{"type": "pointerMove", "x": x, "y": y, "duration": 0}, {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}]
        self.call("/actions", {"actions": [{"type": "pointer", "id": kind, "parameters": {"pointerType": kind}, "actions": steps}]})

    def click(self, selector):
        def is_clicked():
            element = self.element(selector)
            self.settle()
            # The page may have drawn the element anew.
            return self.tries(element + "/click", {}, "stale element")

        until(f"{selector} is clicked", is_clicked)

    def settle(self):
        """Waits until nothing slides any more."""
        self.js("return Promise.all(document.getAnimations().map((one) => one.finished)).then(() => 0, () => 0)")

    def shows(self, selector):
        return self.js("return document.querySelector(arguments[0])?.checkVisibility() === true", selector)

    def texts(self, selector):
        return self.js("return [...document.querySelectorAll(arguments[0])].map((one) => one.textContent)", selector)

    def until(self, what, look):
        try:
            return until(what, look)
        except AssertionError as error:
            raise AssertionError(f"{error}; the page shows {self.js('return document.body.innerText')!r}") from None

    def wait_for(self, selector, text=""):
        self.until(f"{selector} shows {text!r}", lambda: self.js(SHOWS_TEXT, selector, text))

    def new_tab(self, url):
        """Opens `url` in a new tab, and returns the former one."""
        former = self.call("/window")
        self.switch(self.call("/window/new", {"type": "tab"})["handle"])
        self.go(url)
        return former

    def switch(self, tab):
        self.call("/window", {"handle": tab})
        self.detach_service_workers()

    def screenshot(self, name):
        if not SCREENSHOTS or not IS_CHROMIUM:
            return
        for size, width, height in (("desktop", 1280, 720), ("phone", 390, 780)):
            self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=size == "phone")
            self.settle()
            (Path(SCREENSHOTS) / f"{name}-{size}.png").write_bytes(base64.b64decode(self.call("/screenshot")))
        self.devtools("Emulation.clearDeviceMetricsOverride")

    def picture(self, name):
        """Screenshots at the browser's own size, light and dark."""
        list(self.schemes(name))

    def schemes(self, name):
        """The same, and yields after each."""
        for scheme in ("dark", "light") if SCREENSHOTS else ():
            self.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            self.settle()
            file = f"{name}-{'phone' if self.is_phone else 'desktop'}-{scheme}.png"
            (Path(SCREENSHOTS) / file).write_bytes(base64.b64decode(self.call("/screenshot")))
            yield scheme

    # What a user of the chat does and sees.

    def log_in(self, name, password=None):
        self.wait_for("#name")
        self.js("document.querySelector('#name').value = ''")
        self.type("#name", name)
        if password:
            if not self.shows("#password"):
                self.click("#use-password")
            self.type("#password", password)
        self.click("#join")
        return self.server()

    def server(self):
        """The name of the server that the page is connected to."""
        # The second form is the made-up language's.
        found = self.until("the page is connected", lambda: self.shows("#chat") and re.match(r"on (.*)|⟦óñ ([\w-]*)", self.texts("#server")[0]))
        return found[found.lastindex]

    def own_menu(self, item):
        """Clicks `item` in the menu behind the user's name. The menu stays open after a switch."""
        if self.is_phone and not self.js("return document.body.dataset.panel"):
            self.click("#show-rooms")
        self.click("#me")
        self.click(item)

    def search(self, keys):
        self.press(CONTROL + "f" + RELEASE)
        self.type("#search-field", keys)

    def say(self, text):
        self.type("#field", text + ENTER)
        self.wait_for("[data-state=safe] .body", text)

    def attach(self, file, form="#composer"):
        found = self.call("/element", {"using": "css selector", "value": f"{form} [type=file]"})
        self.call(f"/element/{next(iter(found.values()))}/value", {"text": str(file)})

    def messages(self):
        return self.texts(".scroller .message .body")

    def label(self, room):
        return self.js("return document.querySelector(arguments[0])?.ariaLabel", f"#rooms a[href='#{room}']")

    def wait_until_installed(self):
        self.until("the service worker runs", lambda: self.js("return navigator.serviceWorker.controller?.state === 'activated'"))


IDLE_BROWSERS = []


@contextlib.contextmanager
def borrowed_browser():
    """Starting Chromium takes longer than most tests, so they pass it on. One that cannot be reset is not used again."""
    if IDLE_BROWSERS:
        browser = IDLE_BROWSERS.pop()
    else:
        home = tempfile.mkdtemp()
        atexit.register(shutil.rmtree, home, ignore_errors=True)
        browser = Browser(Path(home))
        atexit.register(browser.close)
        browser.start()
    yield browser
    with contextlib.suppress(AssertionError, OSError):
        browser.reset()
        IDLE_BROWSERS.append(browser)


@unittest.skipUnless(shutil.which(DRIVER) and shutil.which("certutil"), f"needs {DRIVER} and certutil")
class Case(unittest.TestCase):
    """Ends what it has started."""

    def folder(self):
        return Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))

    def closing(self, thing):
        return self.enterContext(contextlib.closing(thing))

    def cluster(self, hosts, *flags, **options):
        return self.closing(Cluster(self.folder(), hosts, *flags, **options)).wait()

    def browser(self, url, is_new=False, **options):
        """With `is_new` or `options`, the test gets a browser that no other test has used."""
        if is_new or options or not IS_CHROMIUM:
            browser = self.closing(Browser(self.folder(), **options)).start()
        else:
            browser = self.enterContext(borrowed_browser())
        browser.go(url)
        return browser
