"""The words of a refusal in the page."""

from tests.harness.browser import PASSWORD, Case


class Refusals(Case):
    def test_only_an_admin_reads_the_flag_of_a_limit(self):
        chat = self.cluster(["127.0.0.1"], "--guests", "no", "--file-bytes-max", "1KiB")
        chat.add_user("ann", PASSWORD)
        file = self.folder() / "large.txt"
        file.write_text("a" * 2048)
        page = self.browser(chat.url())
        page.log_in("ann", PASSWORD)
        page.wait_for("#show-later")
        page.attach(file)
        page.wait_for("#notice", "the limit is 1 KiB")
        self.assertNotRegex(page.js("return document.body.innerText"), "--file-bytes-max|operator")

        chat.operate("user", "role", "ann", "admin")
        page.wait_for("#show-admin")
        page.attach(file)
        page.wait_for("#notice", "the limit is 1 KiB (--file-bytes-max); ask the operator")
