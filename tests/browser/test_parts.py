"""The parts of the chat page: Markdown, emoji, the dialogs, and what the page weighs."""

from pathlib import Path

from browser import Case


class Texts(Case):
    def test_markdown(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        checks = Path(__file__).with_name("markdown.js").read_text()
        wrong = page.js(f"const check = {checks} return import('./chat/text.js').then(check)")
        self.assertEqual(wrong, {"table": [], "property": [], "hostile": []})
