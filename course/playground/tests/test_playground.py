"""Chromium opens the playground from a file. `make playground-test` builds it first; SCREENSHOTS=FOLDER keeps pictures."""

import json
import os
import subprocess
from pathlib import Path

from tests.harness.browser import ENTER, Case

TARGET = Path(os.environ.get("CARGO_TARGET_DIR", "target")).resolve()
STORIES = Path(__file__).parents[1] / "stories"


def native(program, seed, commands):
    output = subprocess.check_output([TARGET / "debug/playground", "run", program, seed], input=commands.encode())
    return [json.loads(line) for line in output.splitlines()]


def choose(page, select, value):
    [option] = page.call("/element", {"using": "css selector", "value": f"#{select} option[value='{value}']"}).values()
    page.call(f"/element/{option}/click", {})


def card(page, node):
    return page.texts(f".server[data-name={node}]")[0]


class Playground(Case):
    def open(self, program, **options):
        page = self.browser(f"{(TARGET / 'playground.html').as_uri()}#{program}", **options)
        page.wait_for("#story", "Start")
        return page

    def test_each_story_and_what_follows_it_is_the_native_run_of_its_seed(self):
        page = self.open("")
        page.type("#seed", "2345678901" + ENTER)
        stories = {file.stem: file.read_text(encoding="utf-8") for file in STORIES.iterdir()}
        self.assertEqual(len(page.texts("#program option")), len(stories))
        for program, story in stories.items():
            choose(page, "program", program)
            for number, part in enumerate(story.split("\n\n"), 1):
                page.click("#story")
                self.assertEqual(page.texts("#note, #problem"), [part.splitlines()[0][2:], ""])
                page.screenshot(f"{program}-{number}")
            self.assertIn("fn ", page.texts("#source pre")[0])
            # In Raft this kills the leader, so that the random timeouts count too.
            last = page.texts("#node option")[-1]
            choose(page, "node", last)
            commands = f"{story}{page.texts('#kill')[0].lower()} {last}\n" + "wait 1000\n" * 3
            for button in ["#kill"] + ["#wait"] * 3:
                page.click(button)
            steps = json.loads(page.js("return JSON.stringify(replay.run.steps)"))
            self.assertEqual(steps, native(program, "12345678901", commands))
            self.assertNotEqual(steps, native(program, "2", commands))

    def test_on_a_phone_one_writes_holds_back_cuts_and_kills_and_text_stays_text(self):
        page = self.open("causal", is_phone=True)
        text = "</script><img src=x onerror='window.ran=1'> &amp; \"Zoë\" \\n"
        page.click("#more")
        page.type("#text", text + ENTER)
        self.assertIn(text, page.texts("#flight option")[0])
        self.assertIn("fn handle_chat_message", page.texts("#source pre")[0])
        page.click("#hold")
        page.click("#advance")
        self.assertEqual([text in card(page, node) for node in ("n1", "n2", "n3")], [True, False, True])
        self.assertTrue(page.js("return !window.ran && !document.querySelector('img')"))
        self.assertLessEqual(page.js("return document.documentElement.scrollWidth"), 390)

        page.click("#cut")
        page.click("#deliver")
        page.wait_for("#step", "n1 → n2 (lost)")
        page.click("#kill")
        page.click("#send")
        page.wait_for("#problem", "n1 is down")
        page.click("#play")
        page.wait_for("#problem", "Only routine")
        self.assertIn(text, card(page, "n2"))
        page.click("#first")
        self.assertNotIn(text, card(page, "n2"))

    def test_a_new_address_opens_its_program_and_a_story_goes_on_after_a_detour(self):
        page = self.open("causal")
        page.js("location.hash = 'raft'")
        page.wait_for("#title", "Raft")
        for button in ("#story", "#story", "#advance", "#kill"):
            page.click(button)
        page.wait_for("#story", "Return to part 2")
        parts = (STORIES / "raft.txt").read_text(encoding="utf-8").split("\n\n")
        for told in (2, 3):
            page.click("#story")
            self.assertEqual(page.texts("#note"), [parts[told - 1].splitlines()[0][2:]])
            steps = json.loads(page.js("return JSON.stringify(replay.run.steps)"))
            self.assertEqual(steps, native("raft", "1", "\n".join(parts[:told])))
