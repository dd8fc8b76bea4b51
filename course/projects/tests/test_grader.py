"""The graders as a student meets them. `make projects-verdicts` grades all variants; these are the quick ones."""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path

import fields
import rules
from verdicts import GRADER, TASKS, judge_all, variants

RAFT = variants("raft")


class Grader(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def test_each_numbered_rule_has_a_wrong_solution(self):
        for project in ("node", "raft"):
            sections = re.split(r"(?m)^## (?=\d)", (TASKS / project / "PROTOCOL.md").read_text())[1:]
            rules = {f"{section[0]}.{number}" for section in sections for number in re.findall(r"(?m)^(\d+)\. ", section[1:])}
            self.assertEqual({it.rule for it in variants(project).values()}, {"", *rules})
            for variant in variants(project).values():
                compile(variant.source(), variant.name, "exec")

    def test_each_field_that_a_server_sends_has_a_wrong_solution(self):
        # Keys of maps, and the fields that only the grader sends.
        others = {"n1", "alice", "bob", "Probe", "Reply", "Leader", "after", "event", "now", "peers", "seed", "saved", "keep", "message"}
        for project in ("node", "raft"):
            examples = re.findall(r"(?s)```json(.*?)```", (TASKS / project / "PROTOCOL.md").read_text())
            shown = set(re.findall(r'"(\w+)":', "".join(examples))) - others - ({"id"} if project == "raft" else set())
            solutions = fields.wrong_solutions(project)
            self.assertEqual(shown - {key for variant in solutions for key in variant.name.split(":")[1].split(".")}, set())
            for variant in solutions:
                variant.source()  # It fails if its replacement no longer applies.

    def test_the_book_names_the_scenarios_of_each_rule(self):
        self.assertEqual(rules.PAGE.read_text(), rules.page(), "run: python3 course/projects/tests/rules.py --write")

    def test_unsafe_rafts_fail_with_processes_and_in_the_simulator(self):
        verdicts = judge_all("commits-with-one|half-is|heartbeat-clears|leader-does-not-save|replication counts-old|prints-between")
        self.assertEqual(verdicts, [True] * 10)

    def test_the_later_stages_and_framing_name_the_rule(self):
        pattern = "simulation (reads-at-once|installs-an-old|commits-its-log)|snapshots install-never|framing reads-a-frame"
        self.assertEqual(judge_all(pattern), [True] * 5)

    def test_a_late_snapshot_and_a_second_no_op_name_their_rules(self):
        self.assertEqual(judge_all("simulation (compares-a-snapshot|wins-again)|replication wins-again"), [True] * 3)

    def test_half_a_record_fails_a_raft_that_reads_it_or_appends_to_it(self):
        self.assertEqual(judge_all("half-a-record"), [True] * 2)

    def test_the_traffic_of_our_raft_is_the_measured_one_and_more_traffic_passes(self):
        command = [GRADER, "raft", "simulation", "--seeds", "1", "--json", "--program", GRADER.with_name("textbook-raft")]
        traffic = json.loads(subprocess.check_output(command, cwd=self.folder))["traffic"]
        self.assertEqual(traffic["yours"], traffic["ours"], "OURS in traffic.rs is out of date")
        resends = replace(RAFT["right-complete"], changes=[("previous = self.next[peer] - 1", "previous = max(self.next[peer] - 17, 0)")])
        report = resends.report(self.folder, "simulation", "--seeds", "1")
        self.assertTrue(report["passed"])
        self.assertGreater(report["traffic"]["yours"]["bytes"], 2 * traffic["ours"]["bytes"])

    def test_a_short_read_fails_as_framing_in_a_later_stage(self):
        failure = RAFT["reads-a-frame-once"].grade(self.folder, "persistence")
        self.assertEqual((failure["stage"], failure["rule"]), ("framing", "Rule 0.1."))

    def test_the_report_shows_the_wrong_answer_and_no_forgotten_term(self):
        diagram = RAFT["refuses-a-repeated-request"].grade(self.folder, "simulation")["diagram"]
        self.assertRegex(diagram.rsplit("REQUEST_VOTE", 1)[1], r"VOTE term \d+, granted false")
        diagram = RAFT["keeps-no-term"].grade(self.folder, "persistence", "--only", "the vote survive")["diagram"]
        self.assertRegex(diagram, r"n1: \w+, term \d\d?,")

    def test_a_few_lines_take_each_skeleton_through_its_first_stage(self):
        frames = [
            ('size = int.from_bytes(head := stream.read(4), "big")\n    body = stream.read(size) if size <= 1 << 20 else b""\n'
             "    return json.loads(body) if len(head) == 4 and len(body) == size else None"),
            'body = json.dumps(message).encode()\n    return len(body).to_bytes(4, "big") + body',
        ]
        confirm = 'if message["message_type"] == "JOIN_ROOM": connection.sendall(encode_frame(self.message("JOIN_ROOM", message["room_id"])))'
        for project, stage, answer in [("node", "connections", confirm), ("raft", "framing", 'return {"type": "STATUS", "term": 0, "leader": None}')]:
            source, program = (TASKS / project / f"{project}.py").read_text(), Path(self.folder, "skeleton.py")
            for lines in [*frames, answer]:
                source = source.replace(re.search("raise NotImplementedError.*", source)[0], lines)
            program.write_text(source)
            result = subprocess.run([GRADER, project, stage, "--program", sys.executable, program], cwd=self.folder, check=False, capture_output=True, text=True)
            self.assertEqual(result.returncode, 0, result.stdout)

    def test_a_right_core_passes(self):
        self.assertIsNone(RAFT["right-pipelines"].grade(self.folder, "simulation", "--seeds", "12"))

    def test_a_commit_without_a_majority_shrinks_and_its_seed_repeats_it(self):
        wrong = RAFT["commits-with-one-follower"]
        failure = wrong.grade(self.folder, "simulation")
        seed, steps, before = re.search(r"Seed (\d+) fails in (\d+) steps, shrunk from (\d+)", failure["message"]).groups()
        self.assertIn("Rule 2.7", failure["rule"])
        self.assertLess(int(steps), min(int(before), 31))
        again = wrong.grade(self.folder, "simulation", "--seed", seed)
        self.assertEqual(Path(again["replay"]).read_bytes(), Path(failure["replay"]).read_bytes())

    def test_a_kill_reaches_the_program_behind_a_script(self):
        script = ["sh", "-c", '"$@"; exit', "sh"]
        self.assertIsNone(RAFT["right"].grade(self.folder, "persistence", "--only", "the log survives", wrapper=script))

    def test_a_program_that_is_no_core_is_told_why(self):
        for script, words in [("echo usage >&2", "last printed:\nusage"), ("read x; echo {}", "missing field `commit`"), ("cat /dev/zero", "1 MiB")]:
            self.assertIn(words, RAFT["right"].grade(self.folder, "simulation", wrapper=["sh", "-c", script])["message"])

    def test_words_that_select_no_scenario_are_no_pass(self):
        result = subprocess.run([GRADER, "raft", "election", "--only", "nonsense", "--program", "true"], check=False, capture_output=True, text=True)
        self.assertEqual((result.returncode, result.stdout), (2, ""))

    def test_a_program_that_does_not_start_is_told_why_and_breaks_no_rule_of_raft(self):
        for program, words in [(["python3", "rafy.py"], "can't open file"), (["raft.py"], "with its interpreter")]:
            failure = RAFT["right"].grade(self.folder, "election", "--only", "votes once", wrapper=program)
            self.assertIn(words, failure["message"])
            self.assertEqual((failure["property"], failure["rule"]), ("the program starts, and listens on its port", "The command line."))
        self.assertIn("fails in its first step.", RAFT["right"].grade(self.folder, "simulation", wrapper=["false"])["message"])

    def test_the_report_quotes_a_server_that_ends_during_a_run(self):
        wrong = replace(RAFT["right"], name="ends", changes=[("self.append(None)", "os.write(2, b'no such entry'); os._exit(1)")])
        failure = wrong.grade(self.folder, "replication", "--only", RAFT["counts-old-answers"].only)
        self.assertIn("last printed:\nno such entry", failure["message"])
        self.assertIn("Rule", failure["rule"])
