"""Single sign-on and the second factor in a real browser."""

import contextlib

from tests.harness.bots import save_authority
from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.doors import THREE, App, irc, join, post
from tests.harness.providers import AUDIENCE, Authlib, Glewlwyd, Mock, flags_for
from tests.harness.servers import Proxy


def arrive(browser, selector):
    """Waits for `selector` while the browser goes from site to site."""

    def is_there():
        with contextlib.suppress(AssertionError):
            return browser.shows(selector)
        return False

    browser.until(f"{selector} is shown", is_there)


def make_token(browser, code=None):
    browser.type("[name=device]", "IRC on my laptop" + ENTER)
    if code:
        browser.type("[name=proof] [name=password]", PASSWORD + ENTER)
        browser.type("input[name=code]", code + ENTER)
    browser.wait_for(".devices", "IRC on my laptop")
    return browser.js("return document.querySelector('[name=token]').value")


def set_up_factor(browser):
    browser.wait_for(".factor-key")
    browser.screenshot("factor-set-up")
    app = App(browser.texts(".factor-key")[0])
    browser.type("[name=new-factor] [name=code]", app.code() + ENTER)
    browser.wait_for(".recovery")
    browser.screenshot("factor-recovery")
    app.recovery = browser.texts(".recovery li")
    browser.click("[name=saved]")
    return app


class InBrowser(Case):
    def test_glewlwyd_at_three_servers(self):
        provider = self.closing(Glewlwyd(self.folder())).set_up()
        flags = [*flags_for(provider.issuer, self.folder()), "--oidc-scopes", "openid", "--oidc-audience", AUDIENCE, "--passwords", "no"]
        chat = self.cluster(THREE, *flags, has_key=True)
        provider.allow([chat.url(index) for index in range(3)])
        provider.add_user("ann", "Ann Lee", "Our staff")
        browser = self.browser("about:blank", authority=save_authority(chat))
        for index, server in enumerate(chat.servers):
            browser.go(chat.url(index))
            browser.wait_for("#sign-on")
            self.assertEqual((browser.shows("#password"), browser.texts("#sign-on-problem")), (False, [""]))
            browser.screenshot("sign-on-only")
            browser.click("#sign-on")
            if index == 0:
                arrive(browser, "#username")
                browser.type("#username", "ann")
                browser.type("#password", PASSWORD + ENTER)
            arrive(browser, ".btn-success")
            if index == 2:
                server.kill()
            browser.click(".btn-success")
            arrive(browser, "#chat")
            self.assertEqual(browser.server() == server.name, index < 2)
            browser.say(f"through {server.name}")
        browser.wait_for(".message", "Ann Lee")
        self.assertEqual(post(chat.servers[0], provider.access_token("ann"))[0], 201)
        provider.close()
        chat.servers[2].start()
        chat.wait().named(browser.server()).kill()
        browser.say("without the provider")
        browser.reload()
        browser.say("after a reload")
        browser.own_menu("#show-logins")
        self.assertEqual(irc(chat.servers[2], "ann", make_token(browser), sasl=True), "903")
        browser.screenshot("sign-on-account")
        browser.click(".sheet [title=Close]")
        browser.own_menu("#leave")
        browser.wait_for("#sign-on-problem", "does not answer")
        browser.screenshot("sign-on-problem")
        browser.click("#use-token")
        browser.log_in("ann", chat.operate("user", "token", "ann").stdout.strip())

    def test_authlib_with_the_secret_in_the_form_and_a_person_without_a_name(self):
        provider, chat = self.closing(Authlib()), self.cluster(THREE[:1], has_key=True)
        client = provider.call("POST", "/oauth2/clients", {"redirect_uris": [chat.url()], "token_endpoint_auth_method": "client_secret_post"})
        provider.call("PUT", "/users/1", {"preferred_username": "ann", "name": "Ann Lee", "groups": ["Our staff"]})
        provider.call("PUT", "/users/2", {"groups": ["Our staff"]})
        (server,) = chat.servers
        server.kill()
        server.flags = [*chat.flags, *flags_for(provider.issuer, self.folder(), client["client_secret"], client["client_id"])]
        server.start()
        browser = self.browser(chat.wait().url(), authority=save_authority(chat))

        def sign_on(subject, then):
            browser.click("#sign-on")
            arrive(browser, "input[name=sub]")
            browser.type("input[name=sub]", subject + ENTER)
            arrive(browser, then)

        sign_on("1", "#chat")
        browser.say("with a name")
        browser.wait_for(".message", "Ann Lee")
        browser.own_menu("#leave")
        sign_on("2", "[name=chosen]")
        browser.type("[name=chosen]", "Ann" + ENTER)
        browser.wait_for("[name=choose-name] .error", "taken")
        browser.screenshot("sign-on-name")
        browser.type("[name=chosen]", "ika" + ENTER)
        browser.say("with a chosen name")
        self.assertRegex(chat.operate("user", "list").stdout, r"annika +member +sign-on")

    def test_links_behind_a_proxy_and_a_server_that_dies_with_the_code(self):
        mock = self.closing(Mock(self.folder()))
        chat = self.cluster(THREE, *mock.flags, "--web-host", "127.0.0.1")
        page = self.closing(Proxy(chat.servers)).url
        chat.add_user("ann", PASSWORD)
        browser = self.browser(f"{page}?code=1&state=of-somebody-else")
        browser.wait_for("#welcome-error", "not begun in this tab")
        browser.click("#sign-on")
        arrive(browser, "#welcome-error")
        browser.wait_for("#welcome-error", "another account has your name")
        browser.screenshot("sign-on-refused")
        browser.log_in("ann", PASSWORD)
        browser.own_menu("#show-logins")
        browser.click("[name=link] button")
        browser.click(".question .danger")
        browser.type("[name=proof] [name=password]", PASSWORD + ENTER)
        arrive(browser, "body:not(:has(.sheet)) #chat")
        browser.say("linked")
        self.assertEqual(join(chat.servers[0], "ann"), "WRONG_PASSWORD")
        browser.own_menu("#leave")
        browser.new_tab(chat.invite("bob", "--page-url", page))
        mock.person, mock.on_redeem = "robert", chat.servers[0].kill
        browser.click("#sign-on")
        arrive(browser, "#chat")
        browser.say("invited")
        self.assertRegex(chat.operate("user", "list").stdout, r"ann +member +sign-on.*\nbob +member +sign-on.*\n$")

    def test_an_old_sign_on_is_repeated_before_a_token_is_made(self):
        mock = self.closing(Mock(self.folder()))
        chat = self.cluster(THREE[:1], *mock.flags, has_key=True)
        chat.operate("settings", "set", "oidc-login-for=1d")
        browser = self.browser(chat.url(), authority=save_authority(chat))
        browser.click("#sign-on")
        arrive(browser, "#chat")
        browser.server()
        # The servers compute the time of a sign-on from its end, so this makes it a day old.
        chat.operate("settings", "set", "oidc-login-for=2d")
        browser.own_menu("#show-logins")
        browser.type("[name=device]", "IRC" + ENTER)
        browser.wait_for(".question", "needs a recent sign-on")
        browser.click(".question .danger")
        arrive(browser, "body:not(:has(.sheet)) #chat")
        browser.server()
        browser.own_menu("#show-logins")
        self.assertEqual(irc(chat.servers[0], "ann", make_token(browser)), "001")

    def test_second_factor(self):
        chat = self.cluster(THREE[:1], "--guests", "no", has_key=True)
        server = chat.servers[0]
        chat.add_user("ann", PASSWORD, "--role", "admin")
        chat.add_user("bob", PASSWORD)
        self.assertEqual(join(server, "bob", new_factor=App().offer()), "in")
        browser = self.browser(chat.url(), authority=save_authority(chat))
        browser.log_in("ann", PASSWORD)
        browser.own_menu("#show-logins")
        browser.click("[name=set-up]")
        browser.type("[name=factor] input", PASSWORD + ENTER)
        app = set_up_factor(browser)
        browser.server()
        self.assertEqual([irc(server, "ann", it) for it in (PASSWORD, make_token(browser, app.recovery[1]))], ["464", "001"])
        browser.screenshot("factor-account")
        browser.click(".sheet [title=Close]")
        browser.own_menu("#leave")
        browser.type("#password", PASSWORD + ENTER)
        browser.type("input[name=code]", "12345" + ENTER)
        browser.wait_for("[name=code] .error", "wrong")
        browser.screenshot("factor-code")
        browser.type("input[name=code]", app.code() + ENTER)
        browser.say("with a code")
        browser.own_menu("#show-logins")
        browser.click("[name=drop]")
        browser.type("[name=factor] input", PASSWORD + ENTER)
        browser.type("input[name=code]", app.recovery[0] + ENTER)
        browser.wait_for(".sheet", "Let each login")
        self.assertEqual(join(server, "ann"), "in")
        browser.click(".sheet [title=Close]")
        browser.click("#show-admin")
        browser.wait_for(".rows li", "second factor")
        browser.click(".rows li:last-child button")
        browser.type("[name=rule]", "Required")
        browser.click("[name=require-factor] button")
        browser.wait_for("[name=require-factor] .outcome", "required")
        browser.click("[name=reset-factor] button")
        browser.click(".question .danger")
        browser.wait_for("[name=reset-factor] .outcome", "removed")
        browser.screenshot("factor-admin")
        browser.click(".sheet [title=Close]")
        browser.own_menu("#leave")
        browser.js("document.querySelector('#name').value = 'bob'")
        browser.type("#password", PASSWORD + ENTER)
        set_up_factor(browser)
        browser.say("as required")
