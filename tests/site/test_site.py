"""The site builds, its links lead somewhere, and its search finds the answers to common questions."""

import html
import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from urllib.parse import unquote

ROOT = Path(__file__).parents[2]
ANSWERS = {
    "docs": {
        "I lost my authenticator": "use/account.html",
        "Mute a room": "use/notifications.html",
        "I forgot my password": "use/account.html",
        "Can an admin read my direct messages?": "use/rooms.html",
        "Replace a dead machine": "operate/servers.html",
        "Ports and machine size": "operate/install.html",
        "Which metrics exist?": "reference/metrics.html",
        "Upgrade from an older release": "operate/upgrade.html",
        "Follow one message": "internals/architecture.html",
        "Add a flag": "internals/develop.html",
    },
    "course/book": {
        "Where do I start?": "index.html",
        "Why Figure 8?": "raft-replication.html",
    },
}
# Two phrases for each of a reader's questions, and the section that answers both.
SECTIONS = {
    ("no notifications at night", "quiet hours"): "use/notifications.html#do-not-disturb-pause-notifications-or-set-quiet-hours",
    ("I wrote in the wrong room", "edit message"): "use/chat.html#edit-or-delete-a-message",
    ("get the chat on my phone", "mobile app"): "use/notifications.html#install-the-app-on-a-phone",
    ("an employee leaves", "remove user"): "admin/accounts.html#deactivate-a-user-who-leaves",
    ("let a contractor into one room", "guest access"): "use/rooms.html#restricted-guests",
    ("a room for announcements", "read-only channel"): "use/rooms.html#make-a-read-only-room-for-announcements",
    ("the disk is filling up", "disk space"): "operate/servers.html#free-disk-space",
    ("run behind nginx", "nginx"): "operate/proxies.html#nginx",
    ("does my backup restore?", "test backup"): "operate/backups.html#test-a-backup-does-it-restore",
    ("post with curl", "curl"): "integrate/http-api.html#post-your-first-message-with-curl",
    ("rate limits", "API rate limit"): "integrate/http-api.html#errors-and-rate-limits",
    ("upload a file", "upload file API"): "integrate/http-api.html#upload-a-file",
    ("delete a room", "delete channel"): "use/rooms.html#archive-or-delete-a-room",
    ("SAML", "SCIM"): "admin/sign-on.html#saml-scim-and-ldap",
}


def first_hits(folder, questions):
    return json.loads(subprocess.check_output(["node", Path(__file__).with_name("search.js"), folder, *questions]))


def attributes(names, page):
    return [html.unescape(value) for value in re.findall(rf'<[a-z][^<>]*?\s(?:{names})="([^"]*)"', page)]


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        built = subprocess.run([ROOT / "scripts/build-site.py", cls.site], capture_output=True, text=True, check=False)
        assert built.returncode == 0, built.stderr
        cls.log = built.stderr

    def test_mdbook_warns_of_nothing(self):
        self.assertNotRegex(self.log, "WARN|ERROR")

    def test_each_link_leads_to_a_file_and_a_heading_of_the_site(self):
        pages = {str(path): path.read_text() for path in self.site.rglob("*.html")}
        files = {str(path) for path in self.site.rglob("*") if path.is_file()}
        broken, count = [], 0
        for page, text in pages.items():
            # The page for a wrong address has absolute links.
            for link in [] if page.endswith("/404.html") else attributes("href|src", text):
                name, _, anchor = unquote(link).partition("#")
                if ":" in name:
                    continue
                count += 1
                target = os.path.normpath(os.path.join(os.path.dirname(page), name)) if name else page
                needs_heading = anchor and target != str(self.site / "playground.html")
                if target not in files or needs_heading and f'id="{anchor}"' not in pages[target]:
                    broken.append(f"{os.path.relpath(page, self.site)}: {link}")
        self.assertEqual(broken, [])
        self.assertGreater(count, 1000)

    def test_each_page_of_a_book_is_in_its_contents(self):
        for book in ANSWERS:
            for page in (ROOT / book).rglob("*.md"):
                if page.name not in ("README.md", "SUMMARY.md"):
                    self.assertTrue((self.site / page.relative_to(ROOT)).with_suffix(".html").exists(), f"SUMMARY.md lacks {page}")

    def test_a_link_to_the_source_shows_the_file_and_a_link_to_a_story_plays_it(self):
        self.assertIn("../../src/server/step.rs.html", attributes("href", (self.site / "docs/internals/architecture.html").read_text()))
        self.assertIn("pub struct Step", (self.site / "src/server/step.rs.html").read_text())
        lesson = (self.site / "course/book/raft-replication.html").read_text()
        self.assertIn("../../playground.html#story=raft", attributes("href", lesson))

    def test_the_search_has_the_answer_among_its_first_three_hits(self):
        for book, answers in ANSWERS.items():
            found = first_hits(self.site / book, answers)
            for (question, page), hits in zip(answers.items(), found, strict=True):
                with self.subTest(question):
                    self.assertIn(page, [hit.partition("#")[0] for hit in hits], hits)

    def test_the_front_page_and_the_manual_find_the_section_for_each_phrase(self):
        sections = {phrase: section for phrases, section in SECTIONS.items() for phrase in phrases}
        for folder, prefix in ((self.site, "docs/"), (self.site / "docs", "")):
            self.assertIn("mdbook-searchbar", attributes("id", (folder / "index.html").read_text()))
            for (phrase, section), hits in zip(sections.items(), first_hits(folder, sections), strict=True):
                with self.subTest(phrase, folder=folder.name):
                    self.assertIn(prefix + section, hits)

    def test_the_search_ranks_guides_before_internals(self):
        for hits in first_hits(self.site / "docs", ["test backup", "edit message", "sites", "clock"]):
            self.assertRegex(hits[0], "^(use|admin|operate|integrate)/")

    def test_the_sidebar_lists_no_source_files(self):
        pages = ["index.html", "docs/index.html", "course/book/index.html", "playground.html"]
        [script] = self.site.glob("toc-*.js")
        for contents in (script.read_text(), (self.site / "toc.html").read_text()):
            self.assertEqual(attributes("href", re.search('<ol class="chapter">.*</ol>', contents)[0]), pages)

    def test_the_class_diagram_is_drawn(self):
        self.assertIn("textbook/class-diagram.svg", attributes("src", (self.site / "index.html").read_text()))
        self.assertIn("class-diagram.svg", attributes("src", (self.site / "textbook/class-diagram.html").read_text()))

    def test_a_folder_with_other_files_is_not_replaced(self):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "notes.txt").write_text("mine")
            refused = subprocess.run([ROOT / "scripts/build-site.py", folder], capture_output=True, text=True, check=False)
            self.assertIn("holds other files", refused.stderr)
            self.assertEqual(os.listdir(folder), ["notes.txt"])
