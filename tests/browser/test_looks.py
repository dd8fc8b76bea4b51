"""Each state of the page on a desktop and a phone, light and dark: `make page-looks`."""

import os
import time
import unittest
from pathlib import Path

from tests.browser.test_parts import outcome
from tests.harness.browser import ENTER, ESCAPE, PASSWORD, Case
from tests.harness.servers import ROOT, Client

MEETING = "https://meet.example.test/"
NAMES = {"alice": "Alice", "bob": "Bob", "carol": "Carol", "dave": "Dave"}
# The clicks that lead to each state. A step that this size of the page does not need is left out.
STATES = {
    "thread": [".replies"],
    "drawer": ["#show-rooms"],
    "members": ["#show-members"],
    "actions": [".message:last-child time", ".tools .others"],
    "menu": ["#room-menu"],
    "pins": ["#room-menu", ".menu [name=pins]"],
    "files": ["#room-menu", ".menu [name=files]"],
    "viewer": [".picture"],
    "emoji": ["#composer [name=react]"],
    **{name: ["#show-rooms", f"#show-{name}"] for name in ("inbox", "later", "people", "admin")},
    **{name: ["#show-rooms", "#show-inbox", f"#side [name={name}]"] for name in ("mentions", "threads")},
    "reply": ["#show-rooms", "#show-inbox", "#side [name=threads]", "#side .jump"],
    "own": ["#show-rooms", "#me"],
    **{name: ["#show-rooms", "#me", f"#show-{name}"] for name in ("profile", "logins", "mail", "quiet", "help")},
    "search": ["#show-search"],
    "card": ["#show-members", "#members-panel [data-person=bob]"],
    "send-later": ["#send-later"],
    "groups": ["#show-rooms", "#show-admin", ".sheet nav [name=groups]"],
    "finder": ["#show-rooms", "#find"],
    "team": ["#show-rooms", "#show-admin", ".sheet nav [name=team]"],
}
FAULTS = """return axe.run({resultTypes: ['violations'], rules: {'target-size': {enabled: true}}}).then(({violations}) =>
    violations.map(({impact, id, nodes}) => [impact, id, nodes.slice(0, 3).map((node) => node.target).join()]))"""


@unittest.skipUnless(os.environ.get("PEOPLE"), "for the eye: make page-looks")
class Looks(Case):
    def fill(self, cluster):
        for name in NAMES:
            cluster.add_user(name, PASSWORD, "--role", "admin" if name == "alice" else "member")
        alice, bob, carol, dave = clients = [self.enterContext(Client(cluster.servers[0], name, PASSWORD, ())) for name in NAMES]
        alice.ask("TEAM", content={"kind": "name", "name": "Example Works"})
        for title in ("General", "Release", "Design", "Support"):
            room = alice.ask("ROOM", content={"title": title, "default": True})["room_id"]
            for client in clients:
                client.ask("JOIN_ROOM", room_id=room)
                client.ask("FOLLOW", room_id=room)
        for client, shown, status in zip(clients, NAMES.values(), ("", "🎧 Deep in the build", "", "🌴 Back on Monday"), strict=True):
            client.ask("PERSON", content={"display_name": shown})
            client.ask("PROFILE", content={"status": status})

        def say(client, text):
            client.say(text, "release")
            return client.ask("HISTORY", room_id="release", content={"last": 1})["content"]["messages"][0]["seq"]

        alice.ask("TOPIC", room_id="release", content={"text": "Version 2 ships on Thursday, after the last review"})
        plan = say(carol, "The plan for **Thursday**:\n- freeze at noon\n- ship when the tests are green")
        for client, text in ((bob, "Noon works for me."), (dave, "I write the notes.")):
            say(client, f"\x01TAGS +draft/reply={plan}\x01{text}")
            client.ask("REACT", room_id="release", content={"index": plan, "emoji": "🚀"})
        carol.ask("PIN", room_id="release", content={"index": plan})
        code = say(bob, "The slow query is fixed:\n```\nSELECT count(*) FROM orders WHERE day = :today;\n```")
        say(dave, "@alice can you look at the new icon?")
        for mark in ({"mark": "favourite"}, {"mark": "saved", "index": code}):
            alice.ask("MARK", room_id="release", content=mark)
        alice.ask("MARK", room_id="release", content={"mark": "followed", "index": plan})
        alice.ask("TEAM", content={"kind": "group", "name": "reviewers", "members": ["alice", "carol"]})
        alice.ask("TEAM", content={"kind": "meeting", "url": MEETING})
        timer = {"kind": "set", "at": int(time.time() + 86_400) * 1000}
        alice.ask("TIMER", content={**timer, "id": "a", "what": "reminder", "text": "Renew the domain"})
        alice.ask("TIMER", room_id="release", content={**timer, "id": "b", "what": "message", "text": "The freeze begins **now**."})
        alice.ask("CREATE", content={"members": ["bob", "carol", "dave"]})
        carol.say("Lunch?", "alice+carol")
        bob.say("New drafts are up.", "design")
        for number in range(len(NAMES), int(os.environ["PEOPLE"])):
            login = {"invitation": {"id": f"{number:032x}", "lasts_ms": 3_600_000}}
            alice.ask("ACCOUNT", content={"kind": "add", "name": f"user-{number:04}", "role": "member", "login": login})

    def look(self, page, name):
        page.until("it has loaded", lambda: page.js("return !document.body.innerText.includes('Loading') && [...document.images].every((it) => it.src)"))
        for scheme in page.schemes(name):
            if os.environ.get("AXE"):
                if not page.js("return 'axe' in window"):
                    page.js(Path(os.environ["AXE"]).read_text())
                self.faults += [(*fault, name, scheme, page.is_phone) for fault in page.js(FAULTS)]

    def test_axe_finds_nothing_serious(self):
        cluster, self.faults = self.cluster(["127.0.0.1"], "--guests", "no"), []
        self.fill(cluster)
        for is_phone in (False, True):
            page = self.browser(cluster.url() + "#release", is_phone=is_phone)
            if not is_phone:
                page.devtools("Emulation.setDeviceMetricsOverride", width=1440, height=900, deviceScaleFactor=1, mobile=False)
            self.look(page, "login")
            page.log_in("alice", PASSWORD)
            page.wait_for(".replies")
            self.look(page, "welcome")
            page.click("#greeting-close")
            if not is_phone:
                page.say("It looks good to me.")
                for name in ("bob", "carol"):
                    self.enterContext(Client(cluster.servers[0], name, PASSWORD, ()))
                page.wait_for("#here", "Carol")
                self.look(page, "room")
                page.own_menu("#show-profile")
                page.wait_for("[name=photo]")
                page.attach(ROOT / "web/chat/icon.png", "[name=photo]")
                outcome(page, "photo", "saved")
                page.click(".sheet [title=Close]")
                for file in ("course/book/classroom.png", "README.md"):
                    page.attach(ROOT / file)
                self.look(page, "attached")
                page.say("Here are the files.")
            for name in os.environ.get("STATES", " ".join(STATES)).split():
                for step in STATES[name]:
                    if step not in ([".tools .others"] if is_phone else ["#show-rooms", "#show-members"]):
                        page.click(step)
                if name == "search":
                    page.type("#search-field", "the" + ENTER)
                    page.wait_for("#results mark")
                self.look(page, name)
                page.press(ESCAPE * 4)
            with Client(cluster.servers[0], "carol", PASSWORD, ()) as carol:
                carol.say(f"\x01TAGS +roundtable/call\x01Join the call: {MEETING}{'0' * 32}", "alice+carol")
            page.wait_for("#ringing .join")
            self.look(page, "ringing")
        print(*self.faults, sep="\n")
        self.assertEqual([fault for fault in self.faults if fault[0] in ("serious", "critical")], [])
