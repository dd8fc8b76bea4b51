"""Visits the dialogs, menus, lists and notices that a member, an admin or a guest can reach, in any language.

It clicks and fills by script, which is quick, and works behind a closed drawer. Other tests check that a person can reach these controls.
"""

import contextlib
import re
import time

from tests.harness.bots import Bot
from tests.harness.browser import PASSWORD
from tests.harness.doors import App
from tests.harness.providers import Mock
from tests.harness.servers import ROOT, Client, free_port

# What people have written is Latin, so that it cannot be taken for a text of the page.
PEOPLE = {"anna": "Anna Livia", "bruno": "Bruno Felix", "clara": "Clara Nova", "dario": "Dario Felix", "elena": "Elena Vera"}
TEAM, SHORT, LONG = "Officina", "Lorem ipsum", "Dolor sit amet, consectetur adipiscing elit."
OTHER_NAMES = "orion vega lyra draco lobby servus nuntius socii signum fabia elena-vera hospes icon png license"
USERS_WORDS = re.findall(r"[\w-]+", " ".join([*PEOPLE.values(), TEAM, SHORT, LONG, OTHER_NAMES]).lower())
MEETING = "https://meet.example.test/"
PICTURE = ROOT / "web/chat/icon.png"

# Takes a step if its element is there: a click, or with a value, typing.
STEP = """const [selector, value] = arguments;
    const node = [...document.querySelectorAll(selector)].findLast((one) => one.checkVisibility() && !one.disabled && !one.ariaDisabled);
    if (value === null) node?.click();
    else if (node) {
      node.value = value;
      node.dispatchEvent(new Event('input', {bubbles: true}));
    }
    return node !== undefined"""
IS_READY = """const [selector, loading] = arguments;
    for (const animation of document.getAnimations()) animation.finish();
    return [...document.querySelectorAll(selector)].some((one) => one.checkVisibility({visibilityProperty: true})) && !document.body.innerText.includes(loading)"""
CLOSE_ALL = """for (const dialog of [...document.querySelectorAll('dialog[open]')].reverse()) dialog.close();
    for (const close of document.querySelectorAll('#thread-close, #side-close, #search-close, #shade')) if (close.checkVisibility()) close.click();
    document.querySelector('#notice').replaceChildren();
    return new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))"""
PROOF, NOTICE, QUESTION = "[name=proof] [name=password]", "#notice", ".question"


def submit(form):
    return f"form[name={form}] > button:last-of-type"


def outcome(form):
    return f"form[name={form}] .outcome:not(:empty)"


def room_link(room):
    return f"#rooms a[href='#{room}']"


def room_menu(item):
    return "#room-menu", f".menu [name={item}]"


def own_menu(item):
    return "#me", item


def admin_tab(name):
    return "#show-admin", f".sheet nav [name={name}]"


def account_of(name):
    return *admin_tab("people"), f".sheet .rows [data-of={name}]"


class Tour:
    """Calls `look(name)` at each stop. `case` starts the servers, and `page` is a browser that prefers `language`."""

    def __init__(self, case, page, language, look):
        self.case, self.page, self.language, self.look = case, page, language, look

    def run(self):
        self.start_team()
        for chapter in (self.login, self.messages, self.writing, self.lists, self.rooms, self.own_account, self.people, self.daily_work, self.team, self.second_factor):
            chapter()
        for chapter in (self.newcomer, self.guest, self.outage, self.sign_on):
            chapter()

    def do(self, *steps):
        """A step is a selector to click, a selector with a value to type, or a function."""
        for step in steps:
            if callable(step):
                step()
            else:
                selector, value = step if isinstance(step, tuple) else (step, None)
                self.page.until(f"{selector} is there", lambda selector=selector, value=value: self.page.js(STEP, selector, value))

    def wait(self, selector):
        def is_ready():
            # The browser may be between two pages.
            with contextlib.suppress(AssertionError):
                return self.page.js(IS_READY, selector, self.language["Loading…"])
            return False

        self.page.until(f"{selector} shows", is_ready)

    def then(self, name, *steps, shows):
        """A stop that goes on from the former one."""
        self.do(*steps)
        self.wait(f"{shows}, {PROOF}")
        if shows != PROOF and self.page.shows(PROOF):
            self.do((PROOF, PASSWORD), submit("proof"))
            self.wait(shows)
        self.look(name)

    def stop(self, name, *steps, shows):
        """A stop that begins in the room."""
        self.page.js(CLOSE_ALL)
        self.then(name, *steps, shows=shows)

    def load(self, url):
        self.page.go("about:blank")
        self.page.go(url)

    def enter(self, room):
        self.page.js(CLOSE_ALL)
        self.do(room_link(room))
        self.wait(f"body:has({room_link(room)}[aria-current])")

    def log_in(self, name, password=PASSWORD):
        self.wait("#name")
        self.page.js("document.querySelector('#use-password').click()")
        self.do(("#name", name), ("#password", password), "#join")

    def log_out(self):
        self.page.js(CLOSE_ALL)
        self.do(*own_menu("#leave"))
        self.wait("#name")

    def start_team(self):
        self.chat = self.case.cluster(["127.0.0.1"] * 3)
        for name in ("anna", "bruno", "clara"):
            self.chat.add_user(name, PASSWORD, "--role", "admin" if name == "anna" else "member")
        self.anna, self.bruno, self.clara = (self.case.enterContext(Client(self.chat.servers[0], name, PASSWORD, ())) for name in ("anna", "bruno", "clara"))
        self.invitation = self.chat.invite("dario")
        self.bot = Bot(self.chat, "servus")
        for name in ("anna", "bruno", "clara", "dario"):
            self.anna.ask("PERSON", content={"user": name, "display_name": PEOPLE[name]})
        self.bruno.ask("PROFILE", content={"status": SHORT})
        for change in ({"kind": "name", "name": TEAM}, {"kind": "meeting", "url": MEETING}, {"kind": "group", "name": "socii", "members": ["anna", "clara"]}):
            self.anna.ask("TEAM", content=change)
        self.anna.ask("TEAM", content={"kind": "command", "name": "signum", "bot": "servus", "hint": SHORT})
        for maker, room in ((self.anna, {"title": "Orion", "default": True}), (self.anna, {"title": "Vega", "private": True}), (self.anna, {"title": "Lyra"})):
            maker.ask("ROOM", content=room)
        self.bruno.ask("ROOM", content={"title": "Draco", "private": True})
        for client, rooms in ((self.anna, ("orion", "vega", "lyra")), (self.bruno, ("orion", "lyra")), (self.clara, ("orion",))):
            for room in rooms:
                client.ask("JOIN_ROOM", room_id=room)
                client.ask("FOLLOW", room_id=room)
        self.anna.ask("INVITE", room_id="vega", content={"user": "clara"})
        # No mail server listens there.
        self.chat.operate("settings", "set", f"smtp-server=smtp://127.0.0.1:{free_port()}", "mail-from=chat@example.test", f"chat-url={self.chat.url()}")
        self.fill_room()

    def fill_room(self):
        def say(client, text):
            client.say(text, "orion")
            return client.ask("HISTORY", room_id="orion", content={"last": 1})["content"]["messages"][0]["seq"]

        anna, bruno, clara = self.anna, self.bruno, self.clara
        anna.ask("TOPIC", room_id="orion", content={"text": LONG})
        root = say(clara, f"@anna {LONG}")
        for client in (anna, bruno):
            say(client, f"\x01TAGS +draft/reply={root}\x01{SHORT}")
            client.ask("REACT", room_id="orion", content={"index": root, "emoji": "🚀"})
        clara.ask("PIN", room_id="orion", content={"index": root})
        code = say(bruno, f"{SHORT}:\n```\nsum(x) / 2;\n```")
        anna.ask("MARK", room_id="orion", content={"mark": "saved", "index": code})
        say(bruno, f"{SHORT} {self.chat.url()}#orion/{root}")
        say(clara, f"\x01TAGS +roundtable/call\x01Join the call: {MEETING}{'0' * 32}")
        timer = {"kind": "set", "at": int(time.time() + 86_400) * 1000, "text": SHORT}
        anna.ask("TIMER", content={**timer, "id": "a", "what": "reminder"})
        anna.ask("TIMER", room_id="orion", content={**timer, "id": "b", "what": "message"})
        clara.say(SHORT, "anna+clara")
        # More than the inbox lists.
        for number in range(22):
            bruno.say(SHORT if number else f"@anna {SHORT}", "lyra")

    def login(self):
        # As in a browser that has no notifications, for which the page has advice.
        self.page.devtools("Page.addScriptToEvaluateOnNewDocument", source="delete window.Notification")
        self.load(self.chat.url() + "#orion")
        self.then("login-as-guest", shows="#use-password")
        self.stop("get-an-account", "#no-account", shows=".sheet .command")
        self.stop("login", "#use-password", shows="#password")
        self.stop("forgotten-password", "#forgot", shows="[name=forgot]")
        self.then("forgotten-password-sent", ("[name=forgot] input", "fabia@example.test"), submit("forgot"), shows=outcome("forgot"))
        self.stop("wrong-password", lambda: self.log_in("anna", LONG), shows="#welcome-error")
        self.stop("first-steps", lambda: self.log_in("anna"), shows="#first-steps")
        self.stop("name-the-team", "#step-name", shows="form[name=team]")
        self.stop("link-previews", "#step-previews", shows="form[name=link-previews]")
        self.stop("import", "#step-import", ".sheet summary", shows=".sheet .command")
        self.stop("room", "#greeting-close", shows="#talk:has(#greeting[hidden]) .linked .source")

    def actions(self):
        """The steps that open the menu of the last own message."""
        last = "#messages > :nth-last-child(1 of [data-state=safe]) time"
        # Only a real mouse brings up the tools.
        return (last,) if self.page.is_phone else (lambda: self.page.click(last), ".tools .others")

    def say(self, text):
        return ("#field", text), "#composer > button:last-child"

    def messages(self):
        self.stop("thread", "#messages .replies", shows="#thread .message ~ .message")
        self.stop("typing", lambda: self.bruno.send(b'{"type": "TYPING", "room_id": "orion"}\n'), shows="#typing:not(:empty)")
        self.stop("card", "#messages [data-person=bruno]", shows=".card")
        self.stop("actions", *self.say(SHORT), lambda: self.page.wait_for("#messages [data-state=safe] > .body", SHORT), *self.actions(), shows=".message-actions")
        self.then("delete-message", ".menu [name=delete]", shows=QUESTION)
        self.stop("forward", *self.actions(), ".menu [name=forward]", shows=".recipients .face")
        self.then("forwarded", ".recipients [value=orion]", submit("forward"), shows=f"#chat:has(.forwarded) {NOTICE}")
        self.stop("remind-of-message", *self.say(LONG), lambda: self.page.wait_for("[data-state=safe] > .body", LONG), *self.actions(), ".menu [name=later]", shows="[name=timer]")
        self.then("reminder-set", submit("timer"), shows=NOTICE)
        self.stop("editing", *self.actions(), ".menu [name=edit]", shows="#composer .editing")
        self.then("discard-edit", ("#field", SHORT), lambda: self.page.type("#field", "\ue00c"), shows=QUESTION)
        self.then("edited", ".question .plain", "#composer > button:last-child", shows=".edited")
        self.stop("deleted", *self.actions(), ".menu [name=delete]", ".question .danger", shows=".deleted")
        self.stop("start-call", "#start-call", shows=QUESTION)
        self.stop("ringing", lambda: self.clara.say(f"\x01TAGS +roundtable/call\x01Join the call: {MEETING}{'1' * 32}", "anna+clara"), shows="#ringing .join")
        self.do("#ringing button")
        self.bot.offer(self.chat.servers[0], "orion", SHORT, [{"id": "a", "label": SHORT, "confirm": {"text": LONG}}])
        self.stop("question-of-bot", ".controls button", shows=QUESTION)
        self.then("bot-is-away", ".question .primary", shows=".controls small:not(:empty)")

    def writing(self):
        self.enter("vega")
        self.then("empty-room", shows="#empty")
        self.stop("emoji", "#composer [name=react]", shows=".picker .grid h3 ~ h3")
        self.stop("add-link", *(["#composer [name=fold]"] if self.page.is_phone else []), "#composer [name=link]", shows="[name=add-link]")
        self.then("discard-text", ("[name=add-link] [name=label]", SHORT), ".sheet header .icon:last-child", shows=QUESTION)
        self.stop("suggested-people", lambda: self.page.type("#field", "@"), shows="#suggestions")
        self.stop("suggested-commands", ("#field", ""), lambda: self.page.type("#field", "/"), shows="#suggestions")
        self.stop("who-is-meant", ("#field", ""), lambda: self.page.type("#field", f"@Felix {SHORT}"), "#composer > button:last-child", shows=".who li")
        self.stop("recognised-name", ("#field", ""), lambda: self.page.type("#field", f"@bruno {SHORT}"), shows="#composer .recognised")
        self.stop("send-later", ("#field", SHORT), "#send-later", shows="[name=timer]")
        self.stop("repeat", ("#field", SHORT), "#send-later", ("[name=period]", "weekly"), shows=".next-times li")
        self.stop("not-notified", *self.say(f"@bruno {SHORT}"), shows=f"{NOTICE} button")
        self.stop("command-without-bot", *self.say("/signum"), shows="#bot-replies .failed")
        self.do("#bot-replies .close", ("#field", ""))
        self.stop("attached", *(lambda file=file: self.page.attach(file) for file in (PICTURE, PICTURE, ROOT / "LICENSE")), shows=".uploads li + li + li")
        self.then("files", *self.say(SHORT), shows=".files .download")
        self.stop("files-of-room", *room_menu("files"), shows=".file-row")
        self.stop("viewer", ".picture", shows=".viewer img[src]")
        self.stop("forward-to-outsiders", *self.actions(), ".menu [name=forward]", ".recipients [value=orion]", shows=".offer")

    def lists(self):
        self.enter("orion")
        if self.page.is_phone:
            self.stop("rooms", "#show-rooms", shows="#rooms-panel")
            self.stop("members", "#show-members", shows="#members-panel li")
            self.stop("actions-in-inbox", "#show-inbox", "#side [name=others]", shows=".menu [name=reply]")
        self.stop("inbox", "#show-inbox", shows=".part-rest")
        self.then("mark-all-read", "#side-action", shows=QUESTION)
        self.then("mentions", ".question .plain", "#side [name=mentions]", shows="#side:has([name=mentions][aria-current]) .entry")
        self.then("threads", "#side [name=threads]", shows="#side:has([name=threads][aria-current]) .entry")
        self.stop("later", "#show-later", shows="#side .entry")
        self.then("delete-timer", "#side .entry:nth-child(-n+3) [name=delete]", shows=QUESTION)
        self.stop("pins", *room_menu("pins"), shows="#side .entry")
        self.stop("search", "#show-search", shows="#search-hint")
        self.then("search-results", ("#search-field", "ipsum"), shows="#results mark")
        self.then("search-without-results", ("#search-field", "fabia"), shows="#search:has(#results:empty[aria-busy=false])")
        self.stop("finder", "#find", shows="#finder-list li")
        self.then("new-room", ("#finder-field", "Fabia"), shows="#finder-list li + li")
        self.then("new-private-room", "#finder-list li:last-child button", shows="#chooser-list li")
        self.stop("people", "#show-people", "#chooser-list input", shows="#chooser-list :checked")

    def rooms(self):
        self.stop("menu-of-default-room", "#room-menu", shows=".menu [name=everybody]")
        self.then("add-all-colleagues", ".menu [name=everybody]", shows=f"{QUESTION}, {NOTICE}")
        self.stop("edit-room", *room_menu("edit"), shows="form[name=room]")
        self.stop("invite-to-room", *room_menu("invite"), shows="#chooser-new")
        self.enter("lyra")
        self.stop("make-private", *room_menu("private"), shows=QUESTION)
        self.stop("make-default", *room_menu("default"), shows=QUESTION)
        self.enter("vega")
        self.stop("menu-of-private-room", "#room-menu", shows=".menu [name=private]")
        self.then("make-public", ".menu [name=private]", shows=QUESTION)
        self.stop("leave-private-room", *room_menu("leave"), shows=QUESTION)
        self.stop("remove-member", "#members-panel .remove", shows=QUESTION)
        self.stop("writers", *room_menu("writers"), ("select[name=writers]", "read_only"), submit("writers"), shows=".sheet .view > .plain")
        self.then("add-writers", ".sheet .view > .plain", shows="#chooser-list li")
        self.then("remove-writer", "#chooser-list [value=bruno]", "#chooser-go", submit("exclude"), shows=QUESTION)
        self.stop("delete-room", *room_menu("delete"), shows=".question .losses")
        self.stop("archive", *room_menu("archive"), shows=QUESTION)
        self.then("archived", ".question .danger", shows="#no-writing")
        self.stop("foreign-private-room", lambda: self.page.js("location.hash = 'draco'"), shows="#gate")
        self.then("reading-as-admin", "#visit", shows="#readers")
        self.enter("lyra")
        self.stop("new-section", *room_menu("move"), ".menu [name=new-section]", shows="form[name=section]")
        self.then("section", ("form[name=section] input", SHORT), submit("section"), shows="body:has(.section.own + li[data-room=lyra])")
        self.stop("move-to-section", *room_menu("move"), shows=".menu [name=no-section]")
        self.stop("menu-of-section", "[name=section-menu]", shows=".menu [name=rename]")
        self.then("delete-section", ".menu [name=delete]", shows=QUESTION)
        self.enter("anna+clara")
        self.then("menu-of-conversation", "#room-menu", shows=".menu [name=leave]")
        self.then("add-to-conversation", ".menu [name=add]", "#chooser-list [value=bruno]", shows="#chooser-list :checked")
        self.stop("new-poll", *room_menu("poll"), ("[name=question]", SHORT), ("[name=options]", SHORT), submit("poll"), shows=outcome("poll"))
        self.then("poll", ("[name=options]", f"{SHORT}\n{LONG}"), submit("poll"), ".poll button", shows=".poll [aria-pressed=true]")
        self.stop("close-poll", *self.actions(), ".menu [name=close-poll]", shows=QUESTION)
        self.then("closed-poll", ".question .danger", shows=".poll button:disabled")
        self.enter("orion")

    def own_account(self):
        self.stop("own-menu", "#me", shows="#own-menu")
        self.then("notifications", "#notifications", shows=".sheet .view > *")
        self.stop("help", *own_menu("#show-help"), shows="#help")
        self.stop("profile", *own_menu("#show-profile"), submit("profile"), shows=outcome("profile"))
        self.then("end-of-status", ("select[name=ends]", "chosen"), shows="[name=until]")
        self.stop("quiet-days", *own_menu("#show-quiet"), ("[name=days]", "week"), shows=".quiet-day")
        self.stop("do-not-disturb", *own_menu("#show-quiet"), submit("hours"), shows=outcome("hours"))
        self.stop("mail-and-push", *own_menu("#show-mail"), submit("test-push"), shows=outcome("test-push"))
        self.stop("confirm-address", lambda: self.page.js("location.hash = arguments[0]", f"mail=confirm:anna:rt-{'0' * 32}"), submit("confirm"), shows=outcome("confirm"))
        self.stop("password-and-devices", *own_menu("#show-logins"), shows=".devices li")
        self.then("proof", ("[name=device]", SHORT), submit("own-token"), shows=PROOF)
        self.then("token", shows="[name=token]")
        self.then("end-login", submit("end-login"), shows=QUESTION)
        self.stop("log-out-with-draft", ("#field", SHORT), *own_menu("#leave"), shows=QUESTION)
        self.do(".question .plain", ("#field", ""))

    def people(self):
        invite = (*admin_tab("people"), ".sheet .bar .primary")
        self.stop("admin-menu", "#show-admin", shows="#admin nav")
        self.stop("admin-people", *admin_tab("people"), shows=".sheet .rows li")
        self.stop("admin-invite", *invite, shows="form[name=invite]")
        self.then("admin-same-name", ("[name=full]", PEOPLE["bruno"]), submit("invite"), shows=QUESTION)
        self.stop("admin-name-of-group", *invite, ("[name=full]", "Socii"), submit("invite"), shows=QUESTION)
        self.stop("admin-invitation", *invite, ("[name=full]", PEOPLE["elena"]), submit("invite"), shows="[name=mail-invitation]")
        self.stop("admin-link-for-many", *invite, ".sheet .quiet", shows="[name=invite-many]")
        self.then("admin-link-for-many-made", submit("invite-many"), shows="form[name=copy]")
        self.stop("admin-person", *account_of("bruno"), shows="[name=disable]")
        self.then("admin-change-role", ("select[name=role]", "admin"), submit("role"), shows=QUESTION)
        self.then("admin-require-factor", ".question .plain", ("[name=rule]", "required"), submit("require-factor"), shows=QUESTION)
        self.then("admin-reset-password", ".question .plain", submit("reset"), shows=QUESTION)
        self.then("admin-disable", ".question .plain", submit("disable"), shows=QUESTION)

    def daily_work(self):
        self.stop("admin-remove", *account_of("bruno"), submit("remove"), shows=QUESTION)
        self.then("admin-erase", ".question .plain", submit("erase"), shows=QUESTION)
        self.stop("admin-make-bot", *admin_tab("people"), ".sheet .bar .plain", shows="form[name=bot]")
        self.stop("admin-bot", *account_of("servus"), shows="form[name=token]")
        self.then("admin-revoke-token", submit("revoke"), shows=QUESTION)
        self.then("admin-token", ".question .plain", submit("token"), shows="form[name=copy]")
        self.stop("admin-rooms", *admin_tab("rooms"), shows="form[name=archive]")
        self.stop("ban", "#show-bans", ("[name=ban] input", "dario"), submit("ban"), shows=QUESTION)
        self.then("bans", ".question .danger", shows="form[name=lift]")
        self.then("no-bans", submit("lift"), shows="form[name=ban] + .hint")

    def team(self):
        def add_emoji():
            self.wait("[name=add-emoji]")
            self.page.attach(PICTURE, "[name=add-emoji]")
            self.do(submit("add-emoji"))

        self.stop("admin-team", *admin_tab("team"), shows="[name=revoke]")
        self.then("admin-revoke-link", submit("revoke"), shows=QUESTION)
        self.stop("admin-groups", *admin_tab("groups"), shows="form[name=group]")
        self.then("admin-group", ".sheet .rows button", shows="#chooser-list li")
        self.stop("admin-emoji", *admin_tab("emoji"), add_emoji, shows="[name=remove-emoji]")
        self.then("admin-replace-emoji", add_emoji, shows=QUESTION)
        self.then("admin-remove-emoji", ".question .plain", submit("remove-emoji"), shows=QUESTION)
        self.stop("admin-webhooks", *admin_tab("webhooks"), shows="[name=webhook]")
        self.then("admin-new-webhook", ("[name=sender]", "nuntius"), ("[name=webhook] [name=room]", "orion"), submit("webhook"), shows="form[name=copy]")
        self.stop("admin-revoke-webhook", *admin_tab("webhooks"), submit("revoke"), shows=QUESTION)
        self.stop("admin-commands", *admin_tab("commands"), shows="form[name=command]")
        self.then("admin-take-command", ("input[name=command]", "signum"), ("[name=bot]", "nuntius"), submit("command"), shows=QUESTION)
        self.stop("admin-import", *admin_tab("import"), shows=".stages")
        self.stop("admin-audit", *admin_tab("audit"), shows=".audit li")

    def second_factor(self):
        self.log_out()
        self.log_in("clara")
        self.stop("greeting-of-member", shows="#greeting-rooms li")
        self.stop("set-up-factor", *own_menu("#show-logins"), "[name=set-up]", ("[name=factor] input", PASSWORD), submit("factor"), shows=".factor-key")
        app = App(self.page.texts(".factor-key")[0])
        self.then("recovery-codes", ("[name=new-factor] [name=code]", app.code()), submit("new-factor"), shows=".recovery")
        self.do("[name=saved]")
        self.wait("[name=drop]")
        self.log_out()
        self.then("wrong-code", lambda: self.log_in("clara"), ("input[name=code]", "0"), submit("code"), shows=outcome("code"))

    def newcomer(self):
        self.load(self.invitation)
        self.then("invitation", shows="#new-password")
        self.then("passwords-differ", ("#new-password", PASSWORD), ("#new-again", LONG), "#join", shows="#welcome-error")
        self.then("first-login", ("#new-again", PASSWORD), "#join", shows="#greeting")
        self.log_out()
        self.load(self.invitation)
        self.then("used-invitation", shows="#welcome-error")

    def guest(self):
        self.load(self.chat.url())
        self.then("guest", ("#name", "hospes"), "#join", shows="#chat:has(#get-account:not([hidden]))")
        self.stop("help-of-guest", *own_menu("#show-help"), shows="#help")
        self.stop("refused-room", lambda: self.page.js("location.hash = 'draco'"), shows=NOTICE)
        self.log_out()

    def outage(self):
        self.log_in("anna")
        self.stop("admin-reset-factor", *account_of("clara"), submit("reset-factor"), shows=QUESTION)
        self.enter("orion")
        own = self.page.until("the page is connected", lambda: next((one for one in self.chat.servers if one.name in self.page.texts("#server")[0]), None))
        self.stop("failover", own.kill, shows=f"{NOTICE}:not(.warning)")
        self.stop("outage", self.chat.close, *self.say(SHORT), shows=f"#talk:has([data-state=sending]) {NOTICE} a")

    def sign_on(self):
        """At a server whose certificate the browser does not trust."""
        provider = self.case.closing(Mock(self.case.folder()))
        chat = self.case.cluster(["127.0.0.1"], *provider.flags, has_key=True)
        chat.add_user("anna", PASSWORD)
        self.load(f"http://{chat.servers[0].address}/certificate")
        self.then("certificate", lambda: self.page.js("for (const part of document.querySelectorAll('details')) Object.assign(part, {name: '', open: true})"), shows="#fingerprint")
        with contextlib.suppress(AssertionError):
            self.page.go(chat.url())
        self.then("sign-on", "#details-button", "#proceed-link", shows="#sign-on")
        self.then("untrusted-certificate", lambda: self.log_in("anna"), shows="#risk")
        self.stop("link-account", *own_menu("#show-logins"), submit("link"), shows=QUESTION)
        self.log_out()
        provider.person = None
        self.then("choose-user-name", "#sign-on", shows="[name=choose-name]")
