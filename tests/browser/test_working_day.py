"""A team's working day in the page."""

import os
import unittest

from tests.browser.test_catching_up import expect_list
from tests.browser.test_failover import TeamCase
from tests.browser.test_parts import fill, open_row, outcome, use_menu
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
)
from tests.harness.servers import ROOT
from tests.mail.post import MailCase, link_in
from tests.mail.test_browser import submit

PICTURE = ROOT / "web/chat/icon.png"
MARKUP = "<img src=x onerror=window.ran=1><b>bold</b>"
PLAN = "Plan for **today**:\n- ship it :tada:\n- read [the notes](https://a.example/notes), not [this](javascript:alert(1))\n> `make` ~~later~~ *now*"
# What a list of messages shows, without what depends on the user.
SHOWN = """
    const texts = (node, selector) => [...node.querySelectorAll(selector)].map((one) => one.textContent);
    return [...document.querySelectorAll(`${arguments[0]} .message`)].map((node) => texts(node, '.head b, .body, .edited, .reactions button, .replies span'))"""
# Keeps the titles of notifications, and subscribes at no push service.
NOTIFIED = """
    window.notified = [];
    ServiceWorkerRegistration.prototype.showNotification = (title) => notified.push(title.replace(/[\\u2068\\u2069]/g, ''));
    PushManager.prototype.subscribe = () => new Promise(() => {});
    Object.defineProperty(Notification, 'permission', { value: 'granted' });
    Notification.requestPermission = async () => 'granted'"""
SOON = "return new Date(Date.now() + 3000).toLocaleString('sv').replace(' ', 'T')"


def message(page, text, within="#messages"):
    """The selector of the message that has `text`."""
    find = "return [...document.querySelectorAll(arguments[0])].find((one) => one.textContent.includes(arguments[1]))?.parentNode.dataset.key"
    key = page.until(f"{text!r} is shown", lambda: page.js(find, f"{within} .body", text))
    return f"{within} [data-key='{key}']"


def use(page, text, tool, within="#messages"):
    chosen = message(page, text, within)
    page.click(f"{chosen} time")
    page.picture("tools")
    is_in_menu = tool not in ("react", "reply", "save")
    if not page.is_phone:
        page.click(f"{chosen} .tools .{'others' if is_in_menu else tool}")
    if page.is_phone or is_in_menu:
        page.click(f".menu [name={tool}]")


def write(page, text, field="#field"):
    page.type(field, text.replace("\n", SHIFT + ENTER + RELEASE))
    page.click(f".composer:has({field}) > button:last-child")


def in_menu(page, selector):
    page.until(f"there is {selector}", lambda: page.texts(selector))
    if page.is_phone:
        page.click("#show-rooms")
    page.click(selector)


def enter(page, room):
    in_menu(page, f"#rooms a[href='#{room}']")
    page.until(f"{room} is open", lambda: page.texts(f"#rooms a[href='#{room}'][aria-current]"))


def choose(page, *names):
    for name in names:
        page.click(f"#chooser input[value='{name}']")
    page.picture("chooser")
    page.click("#chooser-go")


def open_account(admin, name):
    admin.click("#show-admin")
    open_row(admin, name)


def confirm(page, form):
    page.click(f"form[name={form}] button")
    page.click("dialog .danger")


def await_logout(page, admin):
    """On a busy machine, the admin's login may be too old by now to count as proof."""
    proof, shows = "[name=proof] [name=password]", "return document.querySelector(arguments[0])?.checkVisibility()"
    page.until("the login ends, or the admin is asked for proof", lambda: page.js(shows, "#password") or admin.js(shows, proof))
    if admin.js(shows, proof):
        admin.type(proof, PASSWORD + ENTER)
    page.wait_for("#password")


def expect_label(page, room, label):
    page.until(f"the list says {label!r}", lambda: page.label(room) == label)


@unittest.skipUnless(os.environ.get("LONG"), "takes two minutes: make team-test")
class WorkingDay(MailCase, TeamCase):
    """Anna is the admin, and José her colleague. Li has a phone. Each begins on another server."""

    def test_three_people_work_through_the_death_of_a_server(self):
        self.servers, authority = self.team()
        self.servers.add_user("anna", PASSWORD, "--role", "admin")
        self.servers.add_user("li", PASSWORD)
        self.anna = self.browser(self.servers.url(0), authority=authority)
        self.jose = self.browser("about:blank", authority=authority)
        self.li = self.browser(self.servers.url(2), authority=authority, is_phone=True)
        self.pages = [self.anna, self.jose, self.li]
        steps = [self.arrive, self.talk, self.discuss, self.settle_in, self.plan_ahead, self.lose_a_server, self.keep_private, self.mute]
        steps += [self.administer, self.compare, self.find_again, self.catch_up, self.call, self.be_reminded, self.be_mailed, self.start_offline]
        steps += [self.part, self.join_by_link]
        for step in steps:
            step()

    def arrive(self):
        anna, jose, li = self.pages
        anna.log_in("anna", PASSWORD)
        anna.click("#show-admin")
        anna.click("dialog .bar button")
        anna.type("[name=full]", "José Müller" + ENTER)
        anna.wait_for("input[name=link]")
        link = anna.js("return document.querySelector('input[name=link]').value")
        self.assertIn("#invitation=jose-muller:", link)
        anna.click(".sheet [title=Close]")
        jose.go(link.replace(self.servers.url(0), self.servers.url(1)))
        jose.type("#new-password", PASSWORD)
        jose.type("#new-again", PASSWORD + ENTER)
        jose.wait_for("#me", "José Müller")
        li.log_in("li", PASSWORD)
        self.rename(li, "José Müller")
        anna.wait_for("#here", "José Müller (@li)")
        anna.wait_for("#here", "José Müller (@jose-muller)")
        self.rename(li, "李雷")
        self.rename(anna, MARKUP)
        anna.say(MARKUP)
        for selector in ("#here", ".message .body", ".message .head b"):
            jose.wait_for(selector, MARKUP)
        jose.type("#field", CONTROL + "k" + RELEASE)
        jose.type("#finder-field", "<img")
        jose.wait_for("#finder-list", MARKUP)
        jose.type("#finder-field", CONTROL + "a" + RELEASE + "<b>room</b>")
        jose.wait_for("#finder-list", "Make #<b>room</b>")
        jose.type("#finder-field", ESCAPE)
        self.assertFalse(jose.js("return window.ran ?? document.querySelector('img')"))
        self.rename(anna, "Anna Schmidt")

    def rename(self, page, name):
        page.own_menu("#show-profile")
        page.type("[name=display]", CONTROL + "a" + RELEASE + name + ENTER)
        page.wait_for("[name=profile] .outcome", "saved")
        page.click("dialog.sheet [title=Close]")
        page.type("#field", ESCAPE)

    def talk(self):
        anna, jose, li = self.pages
        write(anna, PLAN)
        plan = message(li, "Plan for")
        shown = [li.texts(f"{plan} .body {tag}") for tag in ("strong", "em", "a", "blockquote code")]
        self.assertEqual(shown, [["today"], ["now"], ["the notes"], ["make"]])
        self.assertEqual(li.texts(f"{plan} .body li")[0], "ship it 🎉")
        jose.type("#field", "I take the relaese")
        anna.wait_for("#typing", "José Müller")
        jose.type("#field", ENTER)
        jose.wait_for("[data-state=safe]", "relaese")
        jose.type("#field", UP + CONTROL + "a" + RELEASE + "I take the release")
        jose.picture("editing")
        jose.type("#field", ENTER)
        li.wait_for(message(li, "I take the release") + " .edited")
        use(li, "Plan for", "react")
        li.type(".picker input", "rocket")
        li.click(".picker [data-code=rocket]")
        jose.click(message(jose, "Plan for") + " .reactions button")
        anna.wait_for(".reactions", "🚀 2")

    def discuss(self):
        anna, jose, li = self.pages
        anna.type("#field", CONTROL + "k" + RELEASE)
        anna.type("#finder-field", "design" + ENTER)
        anna.wait_for("#title", "design")
        anna.wait_for("#empty")
        anna.type("#field", f"/topic {MARKUP}{ENTER}")
        anna.type("#field", "@李")
        anna.wait_for("#suggestions", "李雷")
        anna.picture("mention")
        anna.type("#field", TAB + "please look, and tell @nobody at li@example.org" + ENTER)
        li.until("she is told of a room that she is not in", lambda: "1 mention" in (li.label("design") or ""))
        use(jose, "Plan for", "reply")
        write(jose, "Which version?", "#thread-field")
        expect_label(anna, "lobby", "lobby, 1 new reply")
        anna.click("#show-inbox")
        anna.click("#side [name=mentions]")
        anna.wait_for("#side-list", "Which version?")
        anna.picture("inbox")
        anna.click("#side-list button")
        anna.wait_for("#thread .target", "Which version?")
        expect_label(anna, "lobby", "lobby")
        anna.click("#thread-close")
        anna.click("#side-close")
        anna.wait_for("#title", "design")
        anna.click("#rooms a[href='#lobby']")
        anna.click(".replies")
        anna.type("#thread-field", "The third")
        jose.wait_for("#thread-typing", "Anna Schmidt")
        anna.type("#thread-field", ENTER)
        li.wait_for(".replies", "2 replies")
        self.assertNotIn("The third", li.messages())
        li.click(".replies")
        write(li, "I test it", "#thread-field")
        for page in self.pages:
            page.wait_for("#thread .body", "I test it")
            page.picture("thread")
        li.click("#thread-close")
        in_menu(li, "#show-inbox")
        li.click("#side [name=mentions]")
        li.click("#side-list button")
        li.wait_for(".target", "@李雷 please look")
        self.assertEqual(li.texts(".target .at"), ["@李雷"])
        li.wait_for("#topic", MARKUP)
        expect_label(li, "design", "design")

    def settle_in(self):
        anna, jose, li = self.pages
        anna.click("#show-admin")
        anna.click(".sheet nav [name=team]")
        fill(anna, "team", team=MARKUP)
        anna.wait_for("#admin nav h1", MARKUP)
        fill(anna, "invite-many", uses="1")
        anna.wait_for("input[name=link]")
        self.link = anna.js("return new URL(document.querySelector('input[name=link]').value).hash")
        anna.click(".sheet [title=Close]")
        jose.wait_for("#cluster", MARKUP)
        li.own_menu("#show-profile")
        fill(li, "profile", status=MARKUP)
        li.attach(PICTURE, "[name=photo]")
        outcome(li, "photo", "saved")
        li.click(".sheet [title=Close]")
        li.own_menu("#show-quiet")
        fill(li, "hours", zone="Asia/Shanghai", to="06:30")
        fill(li, "pause")
        outcome(li, "pause", "Paused until")
        li.click(".sheet [title=Close]")
        li.type("#field", ESCAPE)
        jose.until("he sees her status", lambda: f"Do not disturb · {MARKUP}" in jose.texts("#here")[0])
        self.assertFalse(jose.js("return window.ran ?? document.querySelector('img')"))
        use(li, "please look", "save")
        li.wait_for(".notes", "Saved")
        use_menu(li, "favourite")

    def plan_ahead(self):
        """All of this has to outlast the server that takes it."""
        anna, jose, _ = self.pages
        anna.click("#show-admin")
        anna.click(".sheet nav [name=team]")
        fill(anna, "meeting", url="https://meet.example.test")
        outcome(anna, "meeting", "button for calls")
        anna.click(".sheet nav [name=groups]")
        fill(anna, "group", group="@Support")
        choose(anna, "anna", "li")
        anna.wait_for(".sheet .rows", "@support")
        anna.click(".sheet [title=Close]")
        use(jose, "Plan for", "later")
        fill(jose, "timer")
        jose.wait_for("#notice", "You will be reminded")
        jose.type("#field", "Good morning")
        jose.click("#send-later")
        fill(jose, "timer", at="2020-01-01T09:00")
        outcome(jose, "timer", "has passed")
        fill(jose, "timer", when="Monday morning")
        jose.wait_for("#notice", "will be sent")
        jose.wait_for("#field:placeholder-shown")

    def lose_a_server(self):
        """The changes go to a server that has stopped, so each of them has to be repeated."""
        anna, jose, _ = self.pages
        doomed = self.servers.named(jose.server())
        jose.type("#thread-field", UP + CONTROL + "a" + RELEASE + "Which build?")
        for part in ("time", ".others"):
            jose.click(f"{message(jose, 'Plan for')} {part}")
        doomed.pause()
        jose.click(".menu [name=pin]")
        jose.type("#thread-field", ENTER + "Still here" + ENTER)
        jose.type(message(jose, "Plan for") + " .reactions button", ENTER)
        doomed.kill()
        anna.wait_for("#messages .notes", "Pinned")
        anna.wait_for("#thread .body", "Which build?")
        anna.wait_for("#messages .reactions", "🚀 1")
        anna.wait_for("#messages .replies", "4 replies")
        for page in (anna, jose):
            page.type("#thread-field", ESCAPE)

    def keep_private(self):
        anna, jose, li = self.pages
        jose.click("#find")
        jose.type("#finder-field", "salaries")
        jose.click("#finder-list li:last-child button")
        choose(jose, "anna")
        jose.wait_for("#title.locked", "salaries")
        anna.wait_for("#notice", "invited you to")
        jose.say("only for us")
        self.assertIsNone(li.label("salaries"))
        jose.type("#field", "@li should know" + ENTER)
        jose.wait_for("#notice", "will not be notified. Invite")
        jose.click("#invite")
        choose(jose, "li")
        enter(li, "salaries")
        li.wait_for(".body", "only for us")
        jose.wait_for("#here", "李雷")
        jose.picture("private")
        jose.click("#members-panel [aria-label='Remove 李雷']")
        jose.click("dialog .danger")
        li.wait_for("#notice", "You are no longer in #salaries")
        expect_label(li, "salaries", None)
        in_menu(li, "#show-people")
        choose(li, "anna", "jose-muller")
        li.wait_for("#title.group", "Anna Schmidt, José Müller")
        write(li, "Lunch?")
        self.group = li.js("return location.hash.slice(1)")
        expect_label(jose, self.group, "Anna Schmidt, 李雷, 1 unread, 1 mention")
        anna.click("#show-people")
        choose(anna, "li")
        anna.say("Thank you")
        expect_label(li, "anna+li", "Anna Schmidt, 1 unread, 1 mention")

    def mute(self):
        anna, jose, li = self.pages
        enter(li, "lobby")
        li.click("#show-members")
        li.picture("members")
        li.press(ESCAPE)
        li.click("#room-menu")
        li.wait_for(".menu[open] select")
        li.js("const choice = document.querySelector('.menu[open] select'); choice.value = 'nothing'; choice.dispatchEvent(new Event('change'))")
        li.press(ESCAPE)
        enter(li, "design")
        expect_label(li, "lobby", "lobby, muted")
        enter(anna, "lobby")
        anna.say("@channel we are done")
        anna.say("@here good night")
        expect_label(jose, "lobby", "lobby, 2 unread, 2 mentions")
        anna.type("#field", "/help" + ENTER)
        anna.wait_for("#help", "/mute")
        anna.picture("help")
        anna.click("#help .close")

    def administer(self):
        anna, jose, _ = self.pages
        open_account(anna, "@jose")
        anna.type("select[name=role]", "Moderator")
        anna.click("form[name=role] button")
        anna.wait_for("form[name=role] .outcome", "moderator")
        anna.click("dialog.sheet [title=Close]")
        jose.own_menu("#show-logins")
        jose.wait_for(".devices", "This device")
        jose.type("[name=old]", PASSWORD)
        jose.type("[name=chosen]", PASSWORD + "!")
        jose.type("[name=again]", PASSWORD + "!" + ENTER)
        jose.wait_for("[name=password] .outcome", "is changed")
        jose.click("dialog.sheet [title=Close]")
        jose.click("#room-menu")
        jose.type(".menu [name=writers]", ESCAPE)

    def compare(self):
        anna, jose, li = self.pages
        labels = "return [...document.querySelectorAll('#rooms a')].map((link) => link.ariaLabel)"
        expected = ["design", "lobby, muted", "Anna Schmidt, 1 unread, 1 mention", "Anna Schmidt, José Müller"]
        li.until("she has her rooms", lambda: li.js(labels) == expected)
        li.click("#show-rooms")
        li.picture("rooms")
        # Another address has none of the browser's memory, like another device.
        other = next(at for at, server in enumerate(self.servers.servers[:2]) if server.process.poll() is None)
        li.go(self.servers.url(other) + "#design")
        li.log_in("li", PASSWORD)
        li.until("the other device has the same", lambda: li.js(labels) == expected)

        anna.search("which")
        anna.until("only the new text is found", lambda: anna.texts("#results .body") == ["Which build?"] or anna.type("#search-field", ENTER))
        anna.click("#results a")
        anna.wait_for("#thread .target", "Which build?")
        for page in (jose, li):
            enter(page, "lobby")
            page.wait_for(".body", "good night")
            page.picture("room")
            page.click(".replies")
        plan = ["Anna Schmidt", anna.texts(message(anna, "Plan for") + " .body")[0], "🚀 1"]
        room = [["Anna Schmidt", MARKUP], [*plan, "4 replies"], ["José Müller", "I take the release", "(edited)"]]
        room += [["Anna Schmidt", "@channel we are done"], ["Anna Schmidt", "@here good night"]]
        thread = [plan, ["José Müller", "Which build?", "(edited)"], ["Anna Schmidt", "The third"], ["李雷", "I test it"], ["José Müller", "Still here"]]
        for page in self.pages:
            page.until("all see the same", lambda page=page: [page.js(SHOWN, "#messages"), page.js(SHOWN, "#thread")] == [room, thread])
        expect_label(jose, "lobby", "lobby")

    def find_again(self):
        """Li is on her other device. All have the thread open."""
        anna, jose, li = self.pages
        li.reload()
        li.wait_for(message(li, "I test it", "#thread") + "[style*='blob']")
        li.call("/back", {})
        use_menu(li, "pins")
        li.wait_for("#side", "Plan for")
        li.click("#side-close")
        self.assertEqual(li.texts("#rooms li")[:3], ["Favourites", "design", "Rooms"])
        li.own_menu("#show-quiet.on")
        self.assertEqual(li.js("return [...new FormData(document.forms.hours).values()]"), ["all", "Asia/Shanghai", "22:00", "06:30"])
        li.click(".sheet [title=Close]")
        li.click("#show-later")
        li.click("#side .jump")
        use(li, "please look", "unread")
        expect_label(li, "design", "design, 1 unread")
        enter(li, "lobby")
        li.reload()
        expect_label(li, "design", "design, 1 unread")
        enter(li, "design")
        expect_label(li, "design", "design")
        enter(li, "lobby")

        anna.wait_for("#thread-follow", "Unfollow")
        anna.click("#thread-follow")
        anna.wait_for("#thread-follow", "Follow")
        enter(anna, "design")
        write(jose, "A detail", "#thread-field")
        jose.click("#also")
        jose.attach(PICTURE, "#thread-composer")
        jose.wait_for(".uploads canvas")
        write(jose, "Shipped", "#thread-field")
        li.click(message(li, "Shipped") + " .picture")
        li.until("the viewer has it", lambda: li.js("return document.querySelector('.viewer img')?.naturalWidth") == 512)
        li.click(".viewer [title=Close]")
        self.assertNotIn("A detail", li.messages())
        expect_label(anna, "lobby", "lobby, 1 unread")
        self.assertNotRegex(jose.js("return document.body.innerText"), r"\bn[123]\b")

    def catch_up(self):
        anna, jose, li = self.pages
        li.type("#field", "half a thought")
        enter(li, "design")
        expect_label(li, "lobby", "lobby, muted, draft")
        write(jose, "One more detail", "#thread-field")
        enter(jose, self.group)
        jose.type("#field", "@sup")
        jose.wait_for("#suggestions", "2 members")
        jose.type("#field", TAB + "who pays?" + ENTER)
        in_menu(li, "#show-inbox")
        expect_list(li, "Thank you", "@support who pays?")
        li.wait_for("#side .at.me", "@support")
        li.click("#side-action")
        li.wait_for("#side-state", "read everything")
        li.click("#side-close")
        expect_label(li, "anna+li", "Anna Schmidt")
        anna.press(CONTROL + "j" + RELEASE)
        anna.wait_for("#side", "@support who pays?")
        anna.press(ALT + SHIFT + UP + RELEASE)
        anna.click(message(anna, "Lunch?") + " b")
        anna.wait_for(".card", f"in @supportDo not disturb · {MARKUP}")
        anna.click(".menu [name=write]")
        anna.wait_for("#messages", "Thank you")
        jose.click("#show-inbox")
        jose.click("#side [name=threads]")
        jose.wait_for("#side .replies", "7 replies")
        jose.click("#side .jump")
        jose.wait_for("#thread", "One more detail")

    def call(self):
        """Li does not want to be disturbed. Nobody opens the link."""
        anna, jose, li = self.pages
        jose.js(NOTIFIED)
        jose.own_menu("#notifications")
        jose.js("document.querySelector('#own-menu').close()")
        for page in (anna, li):
            enter(page, self.group)
        anna.js("document.addEventListener('click', (click) => click.target.closest('.join') && click.preventDefault())")
        anna.click("#start-call")
        anna.click(".question .join")
        jose.wait_for("#ringing", "is calling")
        self.assertRegex(jose.js("return document.querySelector('#ringing a').href"), r"^https://meet\.example\.test/[0-9a-f]{32}$")
        jose.until("he is notified", lambda: jose.js("return notified") == ["Anna Schmidt is calling the group"])
        jose.click("#ringing button")
        anna.js("document.querySelector('#field').value = arguments[0]", f"\x01TAGS +roundtable/call\x01Join the call: https://other.test/{'0' * 32}")
        anna.type("#field", ENTER)
        enter(jose, self.group)
        for page in self.pages:
            page.wait_for("#messages", "other.test")
            self.assertEqual(page.texts(".join"), ["Join the call"])
            page.picture("call")

    def be_reminded(self):
        anna, jose, _ = self.pages
        jose.click("#show-later")
        jose.click("#side-action")
        fill(jose, "timer", text=MARKUP, when="In 20 minutes")
        jose.wait_for("#side .entry:first-child", MARKUP)
        jose.click("#side [title=Delete]")
        for left in (2, 1):
            jose.until("the others wait", lambda left=left: len(jose.texts("#side .entry")) == left)
            jose.click("#side .jump")
            fill(jose, "timer", at=jose.js(SOON))
        expect_list(jose)
        jose.until("he is notified once", lambda: jose.js("return notified").count("Reminder") == 1)
        enter(jose, "jose-muller+jose-muller")
        jose.wait_for("#messages .notes", "Reminder")
        expect_label(jose, "jose-muller+jose-muller", "Reminders and notes")
        jose.picture("reminder")
        jose.wait_for("#messages .linked", "Plan for")
        jose.click("#messages .linked a")
        jose.wait_for(".target", "Plan for")
        enter(anna, "lobby")
        anna.until("it is sent once", lambda: anna.texts("#messages .body").count("Good morning") == 1)

    def be_mailed(self):
        jose, self.chat = self.jose, self.servers
        self.turn_on(jose.js("return location.origin + '/'"))
        jose.own_menu("#show-mail")
        jose.type("[name=address] input", "jose@example.org" + ENTER)
        jose.type("[name=proof] [name=password]", PASSWORD + "!" + ENTER)
        jose.wait_for("[name=address] .outcome", "saved")
        jose.go(link_in(self.post.wait("jose", "Confirm")))
        submit(jose, "confirm", "is confirmed")
        jose.js("for (const one of document.querySelectorAll('dialog[open]')) one.close()")
        jose.click("#show-later")
        jose.click("#side-action")
        fill(jose, "timer", text="Water the plants", at=jose.js(SOON))
        jose.until("the unread reminder is mailed", lambda: any("Water the plants" in it.text for it in self.post.to("jose", "unread")))

    def start_offline(self):
        li = self.li
        li.wait_until_installed()
        li.until("she has a copy", lambda: "who pays?" in li.js("return JSON.stringify(localStorage)"))
        living = [server for server in self.servers.servers if server.process.poll() is None]
        for server in living:
            server.kill()
        li.reload()
        li.wait_for("#messages", "who pays?")
        li.wait_for("#title", "Anna Schmidt, José Müller")
        li.picture("offline")
        for server in living:
            server.start()
        for page in self.pages:
            page.server()
        li.wait_for("#start-call")

    def join_by_link(self):
        _, jose, li = self.pages
        link = li.js("return location.origin") + "/" + self.link
        li.go("about:blank")
        li.go(link)
        li.type("#name", "anna")
        li.type("#new-password", PASSWORD)
        li.type("#new-again", PASSWORD + ENTER)
        li.wait_for("#welcome-error", "is taken")
        li.type("#name", "bel" + ENTER)
        li.wait_for("#greeting", "annabel")
        jose.go(link)
        jose.wait_for("#welcome-error", "was used")

    def part(self):
        anna, jose, li = self.pages
        li.own_menu("#show-logins")
        confirm(li, "end-login")
        li.wait_for("form[name=end-login] .outcome", "Logged out")
        enter(anna, "design")
        use_menu(anna, "archive")
        anna.click(".question .danger")
        anna.wait_for("#no-writing", "archived")
        for page, name, action in ((li, "@li", "disable"), (jose, "@jose", "reset")):
            open_account(anna, name)
            confirm(anna, action)
            await_logout(page, anna)
            anna.click("dialog.sheet [title=Close]")
