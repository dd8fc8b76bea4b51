"""Chromium opens the playground from a file. `make playground-test` builds it first; SCREENSHOTS=FOLDER keeps pictures."""

import json
import subprocess
from pathlib import Path

from viewer import (
    DOWN,
    END,
    HOME,
    LEFT,
    LOOK,
    PAGE_DOWN,
    PAGE_UP,
    RIGHT,
    TARGET,
    Viewer,
    holds,
)

from tests.harness.browser import ENTER, SCREENSHOTS, TAB

ROOT = Path(__file__).parents[3]
STORIES = {file.stem: file.read_text(encoding="utf-8") for file in (ROOT / "course/playground/stories").iterdir()}
CUT_OFF = "return [...document.querySelectorAll('#logs .entry > *')].filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent)"
# The nodes and messages whose centres lie under something else.
COVERED = """
return [...document.querySelectorAll(".node > .body, .message:not(.lost) > rect")].filter((one) => {
  const { x, y, width, height } = one.getBoundingClientRect();
  return !one.parentNode.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}).map((one) => one.parentNode.dataset.part);
"""


def parts_of(story):
    return [part.splitlines() for part in STORIES[story].strip().split("\n\n")]


def caption_of(part):
    return ("Predict: " if part[0].startswith("?") else "") + part[0][2:]


def native(program, seed, commands):
    """The steps since the last start."""
    output = subprocess.check_output([TARGET / "debug/playground", "run", program, seed], input=commands.encode())
    steps = [json.loads(line) for line in output.splitlines()]
    return steps[max(index for index, step in enumerate(steps) if step["text"] == "All nodes start") :]


class Playground(Viewer):
    def card(self, node):
        return self.page.texts(f".server[data-name={node}]")[0]

    def steps(self):
        return json.loads(self.page.js("return JSON.stringify(replay.run.steps)"))

    def check_step(self, story, number, part, look, before):
        self.assertEqual([look[key] for key in ("caption", "address", "problem", "clipped")], [caption_of(part), f"#story={story}&step={number}", "", []])
        self.assertGreaterEqual(look["smallest"], 17)
        claims = [line for line in part if line.startswith("= ")]
        self.assertEqual([claim for claim in claims if not holds(claim, look)], [], look["parts"])
        if part[0].startswith("?"):
            self.assertEqual(look["picture"], before["picture"], "a question gives nothing away")
        else:
            self.assertTrue(any(not holds(claim, before) for claim in claims), "the event happens at this step, and not earlier")

    def test_the_keyboard_plays_every_story_and_each_caption_names_what_happens(self):
        page = self.open("story=threads")
        names = page.js("return [...document.querySelectorAll('#story [label=Stories] option')].map((option) => option.value)")
        self.assertCountEqual(names, STORIES)
        # The first Tab reaches the button for the front page, and the second the list of stories.
        self.press(TAB)
        # The page looks after each key, which costs far less than a question from here after each.
        page.js(f"window.looks = []; addEventListener('keyup', () => looks.push((() => {{ {LOOK} }})()))")
        for story in names:
            parts = parts_of(story)
            forwards = [[RIGHT, PAGE_DOWN][number % 2] for number in range(len(parts))]
            backwards = [[LEFT, PAGE_UP][number % 2] for number in range(1, len(parts))]
            self.press(TAB if story == names[0] else DOWN, *forwards, *backwards)
            looks = page.js("return looks.splice(0)")
            for number, (part, look, before) in enumerate(zip(parts, looks, [{"parts": {}}, *looks], strict=False), 1):
                with self.subTest(story=story, step=number):
                    self.check_step(story, number, part, look, before)
            # The last key forwards changes nothing, and the way back passes the same steps.
            self.assertEqual(looks[len(parts) :], looks[: len(parts)][::-1])
        for story in names if SCREENSHOTS else ():
            self.open(f"story={story}")
            for number in range(1, len(parts_of(story)) + 1):
                page.screenshot(f"{story}-{number:02}")
                self.press(RIGHT)

    def test_the_first_view_has_few_controls_and_a_large_caption(self):
        page = self.open("raft-election")
        self.assertLessEqual(page.js("return [...document.querySelectorAll('a, button, input, select')].filter((one) => one.checkVisibility()).length"), 8)
        self.assertGreaterEqual(page.js("return Number.parseFloat(getComputedStyle(document.querySelector('#caption')).fontSize)"), 30)

    def test_messages_travel_and_end_in_the_picture_of_reduced_motion(self):
        self.open("story=raft-election&step=4")
        still = self.press(RIGHT)
        self.assertEqual(self.page.js("return document.querySelector('#stage').ariaBusy"), "false")
        page = self.open("story=raft-election&step=4", motion="no-preference")
        # The test owns the clock, so a slow machine misses no part of the film.
        page.js("window.now = 0; performance.now = () => now")
        pictures = [self.press(RIGHT)["picture"]]
        for now in (200, 700, 60_000):
            page.js("now = arguments[0]", now)
            page.until("the picture moves", lambda: self.look()["picture"] not in pictures)
            pictures.append(self.look()["picture"])
        self.assertEqual(self.look(), still)

    def test_clicks_kill_cut_delay_and_drop_and_going_back_returns_to_the_story(self):
        page = self.open("story=causal&step=2")
        told = self.look()
        self.point("[data-part='n1>n2'] rect")
        page.click("[data-verb=hold]")
        self.sees("n1>n2: delayed")
        self.point("[data-part='n1>n3'] rect")
        page.click("[data-verb=lose]")
        self.sees("n1>n3: lost")
        for claim in ("n2-n3: cut", "n2-n3: no cut"):
            self.point("[data-part=n2-n3] .target")
            self.sees(claim)
        for verb, claim in [("kill", "n3: down"), ("restart", "n3: carol#2")]:
            self.pick("n3", verb)
            self.sees(claim)
        page.click("#write")
        self.press(RIGHT, RIGHT)
        self.sees("n1 log: 2 Tea", "n2: holds back: Tea")
        page.click("#return")
        self.assertEqual(self.look(), told)
        self.assertEqual(self.press(RIGHT)["caption"], caption_of(parts_of("causal")[2]))

    def test_space_advances_after_a_click_and_an_own_run_can_be_watched_again(self):
        page = self.open("raft-election&step=11")
        self.point("#previous")
        self.assertEqual(self.press(" ")["address"], "#story=raft-election&step=11")
        self.pick("n3", "kill")
        own = self.press(RIGHT)
        self.assertIn("is now a candidate", own["caption"])
        self.assertEqual(self.press(LEFT, LEFT, RIGHT, RIGHT), own)
        self.press(LEFT, LEFT, LEFT)
        self.assertFalse(page.shows("#return"))

    def test_play_stops_at_a_question_and_back_returns_to_the_former_story(self):
        page = self.open("story=raft-election&step=2")
        page.click("#play")
        page.wait_for("#caption", "Predict")
        self.assertEqual(page.texts("#play"), ["Play"])
        self.choose("story", "gossip")
        page.js("history.back()")
        page.wait_for("#caption", caption_of(parts_of("raft-election")[2]))

    def test_an_address_opens_its_step_and_a_wrong_one_is_named(self):
        page = self.open("story=gossip&step=8")
        self.sees("n3-n4: lazy at n3")
        for address, problem in [
            ("story=<b>paxos", "There is no story “<b>paxos”. The stories are threads, causal"),
            ("story=causal&step=0", "This story has no step “0”. Its steps are 1 to"),
            ("story=causal&step=99", "no step “99”"),
            ("story=causal&step=two", "no step “two”"),
            ("%", "There is no story “%”"),
        ]:
            page.js("location.hash = arguments[0]", address)
            page.wait_for("#problem", problem)
        for program in ("causal", "election", "total-order", "raft", "gossip"):
            page.js("location.hash = arguments[0]", program)
            page.wait_for("#caption", caption_of(parts_of(program)[0]))

    def test_the_diagram_opens_at_the_same_step_and_its_caption_follows_it(self):
        page = self.open("story=causal&step=8")
        page.click("#details")
        self.assertIn("n2 → n3: CHAT “Yes!”", page.texts("#step")[0])
        self.assertIn("fn handle_chat_message", page.texts("#source pre")[0])
        self.assertEqual(self.press(LEFT)["caption"], caption_of(parts_of("causal")[5]))
        self.assertEqual(self.press("d")["address"], "#story=causal&step=6")
        self.sees("n1 log: 2 Yes!", "n3: no Yes!")

    def test_the_threads_show_the_lines_of_the_textbook(self):
        page = self.open("story=threads")
        for _ in parts_of("threads"):
            place, _, marked = page.texts("#excerpt figcaption span, #excerpt mark")
            file, number = place.split(":")
            line = (ROOT / file).read_text(encoding="utf-8").splitlines()[int(number) - 1]
            self.assertEqual(marked.strip(), line.strip())
            self.press(RIGHT)
        self.press("d")
        page.wait_for("#source pre", "set_leader")

    def test_each_story_and_what_follows_it_is_the_native_run_of_its_seed(self):
        page = self.open("raft-election")
        page.click("#details")
        page.type("#seed", "2345678901" + ENTER)
        for name in sorted(set(STORIES) - {"threads"}):
            story, program = STORIES[name], "raft" if name.startswith("raft") else name
            self.choose("story", name)
            page.js("document.activeElement.blur()")
            self.press("d", END, "d")
            self.assertEqual(page.texts("#caption, #problem"), [caption_of(parts_of(name)[-1]), ""])
            self.assertIn("fn ", page.texts("#source pre")[0])
            # In Figure 8 this kills the leader, so that the random timeouts count too.
            last = page.texts("#node option")[-1]
            self.choose("node", last)
            commands = f"{story}{page.texts('#kill')[0].lower()} {last}\n" + "wait 1000\n" * 3
            page.js("for (const id of ['kill', 'wait', 'wait', 'wait']) document.getElementById(id).click()")
            self.assertEqual(self.steps(), native(program, "12345678901", commands))
            if "\nstart " not in story:
                self.assertNotEqual(self.steps(), native(program, "2", commands))

    def test_on_a_phone_every_story_fits_and_a_tap_kills(self):
        page = self.open("raft-election", is_phone=True)
        for story in STORIES:
            self.choose("story", story)
            for key, part in ((HOME, 0), (END, -1)):
                look = self.press(key)
                claims = [line for line in parts_of(story)[part] if line.startswith("= ")]
                self.assertEqual([claim for claim in claims if not holds(claim, look)] + look["clipped"], [], story)
                self.assertLessEqual(page.js("return document.documentElement.scrollWidth"), 390)
        self.choose("story", "raft")
        self.pick("n1", "kill", "touch")
        self.sees("n1: down")

    def test_on_a_phone_one_writes_delays_cuts_and_kills_and_text_stays_text(self):
        page = self.open("causal", is_phone=True)
        text = "</script><img src=x onerror='window.ran=1'> &amp; \"Zoë\" \\n"
        page.click("#details")
        page.click("#more")
        page.type("#text", text + ENTER)
        self.assertIn(text, page.texts("#flight option")[0])
        self.assertIn(text, page.texts("#caption")[0])
        self.assertIn("fn handle_chat_message", page.texts("#source pre")[0])
        page.click("#hold")
        page.click("#advance")
        self.assertEqual([text in self.card(node) for node in ("n1", "n2", "n3")], [True, False, True])
        self.assertIn(text, page.texts("#logs")[0])
        self.assertTrue(page.js("return !window.ran && !document.querySelector('img')"))
        self.assertLessEqual(page.js("return document.documentElement.scrollWidth"), 390)

        page.click("#cut")
        page.click("#deliver")
        page.wait_for("#step", "n1 → n2 (lost)")
        page.click("#kill")
        page.click("#send")
        page.wait_for("#problem", "n1 is down")
        page.click("#play")
        page.wait_for("#caption", "Only routine")
        self.assertIn(text, self.card("n2"))
        page.click("#first")
        self.assertNotIn(text, self.card("n2"))

    def test_a_new_address_opens_its_program_and_a_story_goes_on_after_a_detour(self):
        page = self.open("causal")
        page.js("location.hash = 'raft'")
        page.wait_for("#caption", "Figure 8")
        for button in ("#details", "#following", "#advance", "#kill"):
            page.click(button)
        self.assertEqual(self.steps(), native("raft", "1", "\n".join(STORIES["raft"].split("\n\n")[:2]) + "\nstep\nkill n1"))
        for button, part in (("#return", 1), ("#following", 2)):
            page.click(button)
            self.assertEqual(page.texts("#caption"), [caption_of(parts_of("raft")[part])])
            self.assertEqual(self.steps(), native("raft", "1", STORIES["raft"]))

    def test_the_page_of_a_handout_has_no_line_of_a_solution(self):
        file = self.folder() / "handout.html"
        module = TARGET / "wasm/wasm32-unknown-unknown/release/playground.wasm"
        subprocess.run([TARGET / "debug/playground", "page", module, file, "--without-code"], check=True, stdout=subprocess.DEVNULL)
        page = self.open("story=raft&step=2", file=file)
        self.press("d")
        self.assertEqual(page.texts("#source > *"), ["replication.rs: propose", ""])
        self.assertNotIn("fn handle_", file.read_text(encoding="utf-8"))
        for line in ("is_up_to_date", "is_causally_ready(", "self.durable"):
            self.assertNotIn(line, file.read_text(encoding="utf-8"))
        page = self.open("challenge=hold-back", file=file)
        page.click("#solution")
        self.press(END)
        page.click("#repeat")
        self.press(END)
        page.wait_for("#advice", "No harm")
        self.assertFalse(page.shows("#guard"))

    def test_free_play_stays_readable_with_ten_entries_and_many_messages(self):
        for is_phone in (False, True):
            page = self.open("story=raft-cut-off-leader&step=8", is_phone)
            self.pick("n1", "say")
            self.sees("n1 log: 3 Tea uncommitted", "n4 log: next 4")
            page.js("for (let count = 0; count < 7; count++) document.getElementById('write').click()")
            self.sees("n3 log: 1 no-op", "n3 log: 10 Jam", "n3>n4: ×7")
            self.assertEqual([self.look()["clipped"], page.js(CUT_OFF), page.js(COVERED)], [[], [], []])
            page.js("for (let count = 0; count < 3; count++) document.getElementById('write').click()")
            self.sees("n3 log: 3 Soup committed", "n3 log: 13 Tea2")
            page.click("#second")
            self.sees("n3 log: 13 Tea2 committed", "n1 log: ends at index 3")

    def test_an_append_shows_its_previous_entry_and_a_refusal_its_reason(self):
        for address, claim in [
            ("raft-replication&step=2", "n1>n2: prev #1 t1"),
            ("raft&step=5", "n2>n5: Nolog too old"),
            ("raft&step=10", "n3>n1: lacks #2 t1"),
            ("raft-cut-off-leader&step=11", "n4>n1: Refusedold term 1"),
        ]:
            self.open(address)
            self.sees(claim)

    def test_an_own_run_has_an_address_and_a_damaged_or_overlong_one_is_named(self):
        page = self.open("story=raft-replication&step=2")
        self.pick("n1>n2", "hold")
        self.pick("n5", "kill")
        self.pick("n1", "say")
        own = self.press(RIGHT, RIGHT)
        self.open(own["address"][1:])
        self.assertEqual(self.look(), own)
        self.assertEqual(self.press(*[LEFT] * 5)["address"], "#story=raft-replication&step=2")
        for address, problem in [(own["address"][:-4], "damaged"), ("run=", "damaged"), ("run=" + "A" * 8001, "too long")]:
            page.js("document.getElementById('problem').textContent = ''; location.hash = arguments[0]", address)
            page.wait_for("#problem", problem)
        page.click("#details")
        page.type("#seed", "7" + ENTER)
        page.js("document.activeElement.blur()")
        seeded = self.press("d", RIGHT)
        self.open(seeded["address"][1:])
        self.assertEqual(self.look(), seeded)
        self.assertEqual(self.press(RIGHT)["caption"], caption_of(parts_of("raft-replication")[2]))
        self.open("causal")
        page.js("for (const _ of 'ab') { document.getElementById('text').value = 'x'.repeat(4000); document.getElementById('send').click(); }")
        page.wait_for("#problem", "too long for an address")
