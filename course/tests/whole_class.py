"""`make grade-class` on made-up submissions. `Quick` is a part of `make course-test`, and `Twenty` of `make class-test`."""

import csv
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).parents[2]
CLOCK, RAFT = "textbook/src/domain/vector_clock.rs", "projects/raft/raft.py"
HINT = "// LAB vector-clock:"
RIGHT_CLOCK = (ROOT / CLOCK).read_text(encoding="utf-8")
RIGHT_RAFT = (ROOT / "course/projects/tests/solutions/raft.py").read_text(encoding="utf-8")
SKELETON = (ROOT / "course/handout" / RAFT).read_text(encoding="utf-8")
NOT_STARTED = "framing: the program starts, and listens on its port"


def clock(statement, function=0):
    """The lab's file with a statement at the start of its first function, or of a later one."""
    parts = RIGHT_CLOCK.split(HINT)
    parts[function] += statement + "\n"
    return {CLOCK: HINT.join(parts)}


def rust(main, **more):
    """A project in Rust beside the untouched skeleton in Python."""
    package = '[package]\nname = "raft"\nversion = "0.1.0"\nedition = "2024"\n'
    files = {"Cargo.toml": package, "src/main.rs": main, "raft.py": SKELETON} | {f"{name}.rs": text for name, text in more.items()}
    return {"Cargo.toml": '[workspace]\nmembers = ["projects/raft"]\nresolver = "3"\n'} | {f"projects/raft/{name}": text for name, text in files.items()}


# Each is some files, and the start of their three cells.
PASSES = clock(""), ["passed", "4", ""]
WRONG = clock("if true { return; }", 1), ["failed", "1", "merge: a merged clock"]
UNFINISHED = clock("if true { todo!() }"), ["failed", "0", "increment: no part is missing"]
BROKEN = clock('let _: u8 = "";'), ["does not build", "0", "error[E0308]: mismatched types"]
HANGS = clock("while true { std::thread::park(); }"), ["failed", "0", "increment: every call returns"]
PRINTS = clock('while true { println!("{:60000}", 1); }'), ["failed", "0", "increment: every call returns"]
EXITS = clock("if true { std::process::exit(0); }"), ["failed", "0", "increment: the grader runs to its end"]
FORGES = clock('if true { println!(r#"{{"passed":true,"runs":1}}"#); std::process::exit(0); }'), ["failed", "0", "increment: the grader runs to its end"]
NOT_UTF8 = {CLOCK: b"// Zo\xeb"}, ["unreadable", "0", ""]
NO_LAB = {}, ["missing", "0", f"There is no file {CLOCK}"]

SERVES = {RAFT: RIGHT_RAFT}, ["passed", "1", ""]
BY_SCRIPT = {"projects/raft/run.sh": 'exec python3 projects/raft/mine.py "$@"', "projects/raft/mine.py": RIGHT_RAFT}, ["passed", "1", ""]
UNTOUCHED = {RAFT: SKELETON}, ["missing", "0", "projects/raft is as it was handed out"]
NO_PYTHON = {RAFT: "def (:"}, ["failed", "0", f"{NOT_STARTED}: SyntaxError"]
MISSPELT = {RAFT: "import treading"}, ["failed", "0", f"{NOT_STARTED}: ModuleNotFoundError: No module named 'treading'"]
SLEEPS = {RAFT: "import time; time.sleep(999)"}, ["failed", "0", NOT_STARTED]
CHATTERS = {RAFT: "while True: print('\\x1b[2J' * 9999)"}, ["failed", "0", NOT_STARTED]
NO_RUST = rust("fn main() { 1 }"), ["does not build", "0", "error[E0308]"]
RUST_ENDS = rust("fn main() { /* nothing */ }"), ["failed", "0", NOT_STARTED]
# It differs from the one before only in its text, so a stale build would show.
RUST_SERVES = rust("""use std::os::unix::process::CommandExt;
fn main() { let _ = std::process::Command::new("python3").arg("projects/raft/inner.py").args(std::env::args().skip(1)).exec(); }""")
RUST_SERVES = RUST_SERVES | {"projects/raft/inner.py": RIGHT_RAFT}, ["passed", "1", ""]
BUILD_HANGS = rust("fn main() { /* later */ }", build="fn main() { loop { std::thread::park(); } }"), ["stopped", "0", "It has not ended within"]
NO_PROJECT = {}, ["missing", "0", "There is no folder projects/raft"]


class Class(unittest.TestCase):
    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.submissions, self.grades = folder / "O'Brien's cla$s", folder / "the grades"
        self.command = ["make", "--silent", "grade-class", f"FROM={self.submissions}", f"TO={self.grades}", "TASKS=vector-clock raft:framing"]

    def submit(self, students):
        for name, parts in students.items():
            shutil.rmtree(self.submissions / name, ignore_errors=True)
            (self.submissions / name).mkdir(parents=True)
            for path, text in (parts[0][0] | parts[1][0]).items():
                file = self.submissions / name / path
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_bytes(text if isinstance(text, bytes) else text.encode())

    def grade(self, *more):
        """The lines of progress about the grades that are new."""
        output = subprocess.check_output([*self.command, *more], cwd=ROOT, text=True)
        return [line.split("] ")[1] for line in output.splitlines() if line.startswith("[") and not line.endswith(("(unchanged)", "missing", "unreadable"))]

    def table(self):
        with (self.grades / "grades.csv").open(encoding="utf-8-sig", newline="") as file:
            head, *rows = csv.reader(file)
        self.assertEqual(head[:5], ["student", "vector-clock", "vector-clock stages passed", "vector-clock problem", "raft:framing"])
        return {row[0]: row[1:] for row in rows}

    def check(self, students):
        table = self.table()
        self.assertEqual(len(table), len(students))
        for name, (lab, project) in students.items():
            with self.subTest(name):
                row, expected = table[name if name[0].isalpha() else f"'{name}"], lab[1] + project[1]
                row = [cell[: len(start)] if column % 3 == 2 else cell for column, (cell, start) in enumerate(zip(row, expected, strict=True))]
                self.assertEqual(row, expected)
                report = (self.grades / "reports" / name / "report.txt").read_text(encoding="utf-8")
                self.assertRegex(report, f"(?s)== vector-clock: {expected[0]} ==.*== raft:framing: {expected[3]} ==")
                self.assertNotIn("\x1b", report)


class Quick(Class):
    def test_each_gets_a_row_and_a_second_run_grades_only_what_has_changed(self):
        students = {"Zoë O'Brien": (PASSES, SERVES), "=1+1": (BROKEN, MISSPELT), 'Li, "Lei"': (PRINTS, NO_PROJECT), "007": (NO_LAB, NO_RUST)}
        self.submit(students)
        self.assertEqual(len(self.grade()), 6)
        self.check(students)
        self.assertTrue((self.grades / "reports/=1+1/raft-framing.html").exists())

        students["007"] = (NO_LAB, BY_SCRIPT)
        self.submit(students)
        self.assertEqual(self.grade(), ["raft:framing, 007: passed"])
        self.check(students)

    def test_a_run_with_other_tasks_shows_no_grade_of_changed_work(self):
        before = {"same": PASSES, "changes": PASSES, "removes": PASSES, "adds": NO_LAB, "never": NO_LAB}
        self.submit({name: (lab, NO_PROJECT) for name, lab in before.items()})
        self.grade("TASKS=vector-clock")
        after = before | {"changes": WRONG, "removes": NO_LAB, "adds": PASSES}
        students = {name: (lab, UNTOUCHED) for name, lab in after.items()}
        self.submit(students)
        for name in ["changes", "removes", "adds"]:
            students[name] = (({}, ["not yet graded", "", f"The work has changed since the result `{before[name][1][0]}`."]), UNTOUCHED)
        self.assertEqual(self.grade("TASKS=raft:framing"), [])
        self.check(students)

        # A download without the student does not bring the grade back, but the graded work does.
        shutil.rmtree(self.submissions)
        students["removes"] = (PASSES, UNTOUCHED)
        self.submit({"removes": students["removes"]})
        self.assertEqual(self.grade("TASKS=raft:framing"), [])
        self.check(students)

        students["changes"] = (WRONG, UNTOUCHED)
        self.submit({"changes": students["changes"]})
        self.assertEqual(self.grade("TASKS=vector-clock"), ["vector-clock, changes: failed"])
        self.check(students)

    def test_a_wrong_command_is_explained(self):
        self.submit({"alice": (PASSES, SERVES)})
        for word, reason in [
            ("TASKS=paxos", "paxos is no task"),
            ("TASKS=raft:paxos", "the stages of raft are framing"),
            ("FROM=nowhere", "FROM must name a folder"),
            (f"TO={self.submissions}/grades", "TO must not lie in"),
            ("LIMIT=soon", "a number of seconds"),
        ]:
            result = subprocess.run([*self.command, word], cwd=ROOT, check=False, capture_output=True, text=True)
            self.assertIn(reason, result.stderr)
            self.assertEqual((result.returncode, os.listdir(self.submissions), self.grades.exists()), (2, ["alice"], False))


class Twenty(Class):
    def test_a_class_that_is_interrupted_gets_the_right_table(self):
        students = {
            "+49 170": (PASSES, SERVES),
            "0012345": (WRONG, UNTOUCHED),
            "=SUM(A1;A2)": (BROKEN, NO_PYTHON),
            "@home": (NO_LAB, NO_PROJECT),
            "alice": (PASSES, NO_RUST),
            "Ángel Núñez": (HANGS, SERVES),
            "bob": (PRINTS, RUST_ENDS),
            "carol": (PASSES, RUST_SERVES),
            "dave": (UNFINISHED, BUILD_HANGS),
            "Émile": (EXITS, NO_PROJECT),
            "erin": (NOT_UTF8, RUST_SERVES),
            "frank": (WRONG, SLEEPS),
            "grace": (PASSES, CHATTERS),
            "heidi": (NO_LAB, BY_SCRIPT),
            "Ke$ha": (BROKEN, SERVES),
            'Li, "Lei"': (PASSES, NO_PROJECT),
            "O'Brien": (WRONG, SERVES),
            "Zoë Müller_4711_file": (PASSES, SERVES),
            "Иван": (UNFINISHED, UNTOUCHED),
            "李雷": (PASSES, SERVES),
        }
        self.submit(students)
        with subprocess.Popen(self.command, cwd=ROOT, stdout=subprocess.PIPE, text=True, start_new_session=True) as first:
            next(line for line in first.stdout if line.startswith("[3/40]"))
            os.killpg(first.pid, signal.SIGTERM)
        self.assertEqual(self.table()["李雷"][0], "not yet graded")
        self.assertNotIn("vector-clock, 0012345: failed", self.grade("LIMIT=90"))
        self.check(students)
        self.assertEqual(self.grade("LIMIT=90"), [])
