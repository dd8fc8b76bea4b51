"""What looks like a command is run or refused, in each field of the page."""

import json
from pathlib import Path

from tests.browser.test_parts import fill, outcome
from tests.harness.bots import Bot
from tests.harness.browser import PASSWORD, Case

CASES = json.loads((Path(__file__).parents[1] / "typed_lines.json").read_text())
COMMANDS = [line for line, *_ in CASES["commands"]]
UP = "\ue013"


def submit(page, line, field="#field"):
    """Sends `line` with the button, and returns what stays in the field."""
    script = """const field = document.querySelector(arguments[0]);
        field.value = arguments[1];
        field.form.requestSubmit();
        return field.value"""
    return page.js(script, field, line)


class TypedLines(Case):
    def setUp(self):
        super().setUp()
        cluster = self.cluster(["127.0.0.1"])
        cluster.add_user("anna", PASSWORD)
        self.bob, self.server, self.page = Bot(cluster, "bob"), cluster.servers[0], self.browser(cluster.url())
        self.root = self.bob.post(self.server, "lobby", "hello")
        self.file = self.folder() / "offer.txt"
        self.file.write_text("100")
        self.page.log_in("anna", PASSWORD)
        self.page.wait_for(".message", "hello")

    def expect(self, room, texts):
        self.page.until(f"{room} has {texts}", lambda: self.bob.texts(self.server, room) == texts)

    def expect_draft(self, text, field="#field"):
        self.page.until(f"the field has {text}", lambda: self.page.js("return document.querySelector(arguments[0]).value", field) == text)

    def assert_refused(self, lines, field="#field"):
        self.assertEqual([submit(self.page, line, field) for line in lines], lines)

    def test_a_room_gets_only_the_texts_of_the_table(self):
        page, texts = self.page, [text for _, text in CASES["texts"]]
        self.assert_refused([line for line, word, _ in CASES["commands"] if word not in ("msg", "?")] + ["/call", "/mute bob"])
        for refused_by_server in ["/kick @nobody", "/invite nobody"]:
            submit(page, refused_by_server)
            self.expect_draft(refused_by_server)
        for line, _ in CASES["texts"]:
            submit(page, line)
        self.expect("lobby", ["hello", *texts])

    def test_files_go_with_a_command_or_stay(self):
        page = self.page
        page.attach(self.file)
        page.wait_for("#composer .uploads", "offer.txt")
        self.assert_refused(["/mgs bob secret", "/remind secret", "/topic secret"])
        page.wait_for("#notice", "/topic takes no files")
        submit(page, " /Msg bob your contract")
        page.wait_for("[data-state=safe]", "offer.txt")
        for line, texts in [("/me signs", ["signs"]), ("/msg bob", ["signs", "offer.txt"])]:
            page.attach(self.file)
            page.wait_for("#composer .uploads", "offer.txt")
            submit(page, line)
            self.expect("@anna", ["your contract", *texts])
        messages = self.bob.ask(self.server, "GET", "rooms/@anna/messages")[1]["messages"]
        self.assertEqual([(message["kind"], len(message["files"])) for message in messages], [("text", 1), ("action", 1), ("text", 1)])
        self.expect("lobby", ["hello"])

    def test_an_edit_a_timer_and_a_thread_refuse_commands(self):
        page = self.page
        submit(page, "//msg is privat")
        page.wait_for("[data-state=safe] .body", "/msg is privat")
        page.type("#field", UP)
        self.expect_draft("//msg is privat")
        self.assert_refused(COMMANDS)
        submit(page, "//msg is private")
        self.expect("lobby", ["hello", "/msg is private"])

        page.type("#field", " /Msg bob secret")
        page.click("#send-later")
        fill(page, "timer")
        outcome(page, "timer", "A command cannot be sent later")
        fill(page, "timer", text="//msg later")
        page.wait_for("#notice", "will be sent")

        self.bob.ask(self.server, "POST", "rooms/lobby/messages", json.dumps({"text": "reply", "thread": self.root}), {"Content-Type": "application/json"})
        page.click(".replies")
        page.wait_for("#thread .message", "reply")
        page.attach(self.file, "#thread-composer")
        page.wait_for("#thread-composer .uploads", "offer.txt")
        self.assert_refused(COMMANDS, "#thread-field")
        submit(page, "", "#thread-field")
        self.expect("lobby", ["hello", "/msg is private", "reply", "offer.txt"])

        page.click("#show-later")
        page.wait_for("#side-list .body", "/msg later")
        page.click("#side-list button")
        page.wait_for("[name=timer]")
        self.expect_draft("//msg later", "[name=timer] textarea")
