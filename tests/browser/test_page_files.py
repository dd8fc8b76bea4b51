"""Which files of web/ a server sends, and from where."""

import json
import shutil
import unittest
import urllib.error
from unittest import mock

from tests.harness.browser import DIRECT, IS_CHROMIUM, Case
from tests.harness.servers import ENV, ROOT

KEPT_LANGUAGES = """return caches.keys().then((names) => Promise.all(names.map(async (name) => (await caches.open(name)).keys())))
    .then((kept) => kept.flat().map(({ url }) => url).filter((url) => url.includes('/languages/')))"""


def append(file, text):
    file.write_text(file.read_text() + text)


def fetched(url):
    try:
        with DIRECT.open(url) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code


class PageFiles(Case):
    def serve(self, name):
        """A copy of web/, and the address of a server whose ROUNDTABLE_PAGE_FOLDER is the folder `name` in that copy."""
        web = shutil.copytree(ROOT / "web", self.folder() / "web")
        with mock.patch.dict(ENV, ROUNDTABLE_PAGE_FOLDER=str(web / name)):
            self.servers = self.cluster(["127.0.0.1"])
        return web, self.servers.url()

    @unittest.skipUnless(IS_CHROMIUM, "asks Chromium's DevTools")
    def test_the_driver_debugs_no_service_worker(self):
        """With a debugger on the service worker, a reload hangs now and then."""
        url = self.cluster(["127.0.0.1"]).url()
        page = self.browser(url)
        page.wait_until_installed()
        page.new_tab(url)
        page.wait_until_installed()
        targets = page.devtools("Target.getTargets")["targetInfos"]
        self.assertEqual([target["attached"] for target in targets if target["url"] == url + "service_worker.js"], [False])

    def test_a_reload_shows_an_edit_and_a_new_script(self):
        web, url = self.serve(".")
        page = self.browser(url)
        page.wait_until_installed()
        (web / "chat/shell/added.js").write_text('export const added = "new";\n')
        append(web / "chat/main.js", 'import { added } from "./shell/added.js";\nwindow.added = added;\n')
        # The service worker answers from its copy if the server is slow.
        page.until("the edit runs", lambda: page.reload() or page.js("return window.added") == "new")

        append(web / "cluster/main.js", "window.edited = true;\n")
        page.go(url + "cluster")
        page.until("the edit runs", lambda: page.js("return window.edited"))
        for path in ("README.md", "jsconfig.json", "package.json", "tests/session.test.js", "certificate/index.html"):
            self.assertEqual(fetched(url + path), 404, path)

    @unittest.skipUnless(IS_CHROMIUM, "needs DevTools")
    def test_the_page_opens_in_its_language_without_a_server_also_after_an_upgrade(self):
        web, url = self.serve(".")
        page = self.browser("about:blank")
        page.devtools("Emulation.setUserAgentOverride", userAgent=page.js("return navigator.userAgent"), acceptLanguage="de-AT")
        (web / "languages/fr.json").write_text("{}")

        def keeps_only_the_current_german():
            script = page.js("return document.scripts[0].src")
            return page.js(KEPT_LANGUAGES) == [script.replace("chat/bundle.js", "languages/de.json")]

        for label in ("Konto anlegen", "Zugang erhalten"):
            (web / "languages/de.json").write_text(json.dumps({"How do I get an account?": label}))
            # The server reads the files, which makes a new version.
            fetched(url)
            page.go(url)
            page.wait_for("#no-account", label)
            page.until("the worker keeps the language", keeps_only_the_current_german)
            page.wait_until_installed()
        self.servers.servers[0].kill()
        page.devtools("Network.clearBrowserCache")
        page.reload()
        page.wait_for("#no-account", "Zugang erhalten")

    def test_the_variable_may_name_the_chat_alone(self):
        web, url = self.serve("chat")
        append(web / "chat/index.html", "<!-- edited -->")
        self.assertIn("<!-- edited -->", fetched(url))
        self.assertIn("cluster/servers", fetched(url + "cluster/main.js"))

    def test_the_compiled_files_stand_in_for_a_folder_that_is_gone(self):
        _, url = self.serve("gone")
        self.assertIn('id="welcome"', fetched(url))
        self.assertIn("entrance.open()", fetched(url + "chat/bundle.js"))
