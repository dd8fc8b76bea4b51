"""The page's parts for mail."""

from unittest import mock

from tests.harness.bots import save_authority
from tests.harness.browser import ENTER, PASSWORD
from tests.mail.post import MailCase, link_in


def submit(page, form, outcome, address=None):
    if address:
        page.wait_for(f"[name={form}] input")
        page.js("document.querySelector(arguments[0]).value = arguments[1]", f"[name={form}] input", address)
    page.click(f"[name={form}] button")
    page.wait_for(f"[name={form}] .outcome", outcome)


def visit(page, link):
    page.go("about:blank")
    page.go(link)


def choose(page, link, password):
    visit(page, link)
    page.type("#new-password", password)
    page.type("#new-again", password + ENTER)
    page.server()


class Page(MailCase):
    def test_links_follow_an_account_to_its_new_site(self):
        # The certificate authority of a site vouches only for its own hosts.
        with mock.patch("tests.harness.offices.HOSTS", iter(["127.0.0.98"] * 2)):
            self.chat, lyon = self.offices([1, 1])
        self.turn_on(self.chat.url())
        self.chat.add_user("bob", PASSWORD)
        self.does("bob", "MAIL", kind="set", email="bob@example.org")
        self.chat.operate("user", "add", "cleo", "--mail", "cleo@example.org")
        confirmation, invitation = link_in(self.post.wait("bob", "Confirm")), link_in(self.post.wait("cleo", "invited"))
        for name in ("bob", "cleo"):
            self.chat.operate("user", "move", name, "--to", "lyon")
        page = self.browser(confirmation, authority=save_authority(self.chat))
        page.click("[name=confirm] button")
        page.until("it is at the new site", lambda: page.js("return location.href").startswith(lyon.url()))
        submit(page, "confirm", "is confirmed")
        visit(page, invitation)
        page.wait_for("#welcome-error a", lyon.url())
        choose(page, page.js("return document.querySelector('#welcome-error a').href"), PASSWORD)

    def test_from_the_invitation_to_a_forgotten_password(self):
        self.chat = self.cluster(["127.0.0.1"], "--guests", "no")
        self.chat.add_user("alice", PASSWORD, "--role", "admin")
        url = self.chat.url()
        page = self.browser(url)
        page.click("#forgot")
        page.wait_for("dialog.sheet", "Ask an admin")
        self.turn_on(url)
        page.reload()
        page.log_in("alice", PASSWORD)
        page.click("#show-admin")
        page.click("dialog.sheet .primary")
        page.type("[name=invite] [name=full]", "Bob" + ENTER)
        submit(page, "mail-invitation", "on its way", "bob@example.org")
        page.picture("mail-invitation")

        page = self.browser("about:blank")
        choose(page, link_in(self.post.wait("bob", "invited")), PASSWORD)
        page.own_menu("#show-mail")
        submit(page, "test-push", "turn on Notifications")
        submit(page, "test-mail", "on its way")
        page.picture("mail-account")
        page.screenshot("mail-account")
        self.post.wait("bob", "Test")
        page.js("document.querySelector('[name=address] input').value = 'Robert Lee <robert@example.org>'")
        page.click("[name=address] button")
        page.type("[name=proof] [name=password]", "a wrong phrase" + ENTER)
        page.wait_for("[name=proof] .error", "The password is wrong")
        page.screenshot("mail-proof")
        page.type("[name=proof] [name=password]", PASSWORD + ENTER)
        page.wait_for("[name=address] .outcome", "saved")
        self.post.wait("bob", "was changed")
        self.assertFalse(page.shows("[name=test-mail]"))
        page.go(link_in(self.post.wait("robert", "Confirm")))
        submit(page, "confirm", "is confirmed")

        self.does("alice", "CHAT", "alice+bob", "are you there?")
        mail = self.post.wait("robert", "unread")
        visit(page, link_in(mail))
        page.wait_for("[name=stop] button")
        self.assertTrue(self.does("bob", "MAIL", kind="show")["content"]["own"]["collects"])
        submit(page, "stop", "no more mails")
        page.reload()
        page.server()
        page.own_menu("#show-mail")
        submit(page, "collect", "are on")
        visit(page, next(it for it in mail.text.split() if "#alice+bob/" in it))
        page.until("the link shows its message", lambda: "are you there?" in page.js("return document.body.innerText"))
        self.assertNotRegex(page.js("return document.body.innerText"), r"bob/\d")

        page = self.browser(url)
        page.click("#forgot")
        submit(page, "forgot", "If an account", "robert@example.org")
        page.picture("mail-forgot")
        choose(page, link_in(self.post.wait("robert", "password")), "another phrase")

        page = self.browser(url)
        page.log_in("robert@example.org", "another phrase")
        page.wait_for("#me", "Bob")

    def test_the_open_dialog_shows_that_an_address_was_refused(self):
        self.start(1, "--guests", "no")
        self.post.fates = {f"{name}@example.org": ["550 5.1.1 No such user"] for name in ("ana", "alcie")}
        page = self.browser(self.chat.url())
        page.log_in("alice", PASSWORD)
        page.click("#show-admin")
        page.click("dialog.sheet .primary")
        page.type("[name=invite] [name=full]", "Anna" + ENTER)
        page.type("[name=mail-invitation] input", "ana@example.org" + ENTER)
        page.wait_for(".delivery.error", "No such user")
        page.screenshot("mail-refused")
        self.assertEqual(page.js("return document.querySelector('[name=mail-invitation] .outcome').textContent"), "")
        self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", self.does, "bob", "MAIL", kind="delivery", name="anna")

        page.reload()
        page.server()
        page.click("#admin [title=Close]")
        page.own_menu("#show-mail")
        page.type("[name=address] input", "alcie@example.org" + ENTER)
        page.type("[name=proof] [name=password]", PASSWORD + ENTER)
        page.wait_for("[name=address] + .error", "No such user")
