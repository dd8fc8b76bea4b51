"""The page of a failed run, opened from its file in a browser."""

import os
import subprocess
import sys
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path

from verdicts import GRADER, variants

from tests.harness.browser import Browser

LEFT, HOME = "\ue012", "\ue011"


class Replay(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.page = Browser(Path(cls.folder))
        cls.addClassCleanup(cls.page.close)
        cls.page.start()

    def open(self, variant, rule, *arguments):
        failure = variant.grade(self.folder, *(arguments or [variant.stages()[0], "--only", variant.only]))
        self.page.go(Path(failure["replay"]).as_uri())
        self.page.wait_for("#rule", rule)
        self.assertEqual(self.page.js("return performance.getEntriesByType('resource').length"), 0)
        self.page.screenshot(f"replay-{variant.name}")

    def test_a_simulation_opens_at_the_commit_and_steps_back_and_forth(self):
        self.open(variants("raft")["commits-with-one-follower"], "Rule 2.7", "simulation")
        self.page.wait_for("#step", "APPENDED")
        committed = self.page.texts("[data-role=leader] .committed")
        self.assertTrue(committed)
        self.page.type("body", LEFT)
        self.assertEqual(self.page.texts(".committed"), [])
        self.page.click("#next")
        self.assertEqual(self.page.texts(".committed"), committed)
        self.page.type("body", HOME)
        self.assertEqual((set(self.page.texts(".role")), self.page.texts(".log li")), ({"follower"}, []))
        self.page.click("#cause")
        self.assertEqual(self.page.texts(".committed"), committed)

    def test_a_run_of_processes_shows_role_term_and_log(self):
        self.open(variants("raft")["counts-old-answers"], "Rule 2.7")
        self.page.wait_for("[data-name=n1][data-role=leader]", "term 1")
        self.assertRegex(" ".join(self.page.texts(".log li")), r"^1@\d+other 2@\d+no-op$")

    def test_a_node_shows_its_clock_and_hold_back_queue(self):
        self.open(variants("node")["keeps-only-each-authors-order"], "Rule 6.3")
        self.page.wait_for("#step", "n2 → dave: CHAT 'Yes'")
        self.page.wait_for("[data-name=n2]", "bob: 1")
        self.page.wait_for("[data-name=n2]", "held back 'Good' {alice: 2, bob: 1}")

    def watch(self, variant):
        program = Path(self.folder, "watched.py")
        program.write_text(variant.source())
        command = [GRADER, "raft", "watch", "--program", sys.executable, "-S", program]
        return subprocess.run(command, env={**os.environ, "CARGO_TARGET_DIR": self.folder}, check=False, capture_output=True, text=True).stdout

    def test_a_students_raft_plays_the_stories_and_a_difference_is_said(self):
        output = self.watch(variants("raft")["commits-with-one-follower"])
        self.assertRegex(output, r"(?s)raft-split-vote: as the captions say.*raft-read: ends after")
        self.assertRegex(output, r"raft-election: breaks a rule\n  Step 9 breaks rule 2.7 .*\nraft-replication: differs")
        page = Path(self.folder, "runs/watch.html").as_uri()
        self.page.go(f"{page}#story=raft-replication&step=5")
        self.page.wait_for("#finding", "For the log of n1, the caption expects “2 Pizza uncommitted”")
        self.page.wait_for("#finding", "Broken: a commit needs a majority (rule 2.7 of")
        self.page.screenshot("watch-differs")
        self.assertEqual(self.watch(variants("raft")["right-complete"]).count("as the captions say"), 7)
        self.page.go(f"{page}?again#story=raft-snapshot&step=10")
        self.page.wait_for("[data-part='n5 log']", "snap")
        self.page.wait_for("[data-part=n1]", "leader")
        self.page.screenshot("watch")

    def test_watch_verifies_a_caption_about_a_message_and_names_the_rule(self):
        any_log = replace(variants("raft")["right-complete"], changes=[("self.vote in (None, peer) and fresh", "self.vote in (None, peer)")])
        self.assertRegex(self.watch(any_log), r"\nraft: differs from the captions of steps \[5.*\n  Step 5 breaks rule 2.1 ")

    def test_a_students_text_stays_text(self):
        text = "</script><img src=x>"
        changes = [("self.append(None)", f"self.append(dict(client='x', seq=1, text={text!r})); self.send({text!r}, 'VOTE', granted=False)")]
        self.open(replace(variants("raft")["right"], name="markup", changes=changes), "Rule 5.1", "simulation")
        for place in ("#complaint", ".log li", ".facts"):
            self.page.wait_for(place, text)
        self.assertEqual(self.page.texts("img"), [])
