"""`make grade-class` on what Moodle and Canvas deliver. `Quick` is a part of `make course-test`, and `Thirty` is `make downloads-test`."""

import csv
import io
import json
import re
import subprocess
import tarfile
import tempfile
import unittest
import zipfile
from pathlib import Path

from course.tests.whole_class import (
    BROKEN,
    CLOCK,
    FORGES,
    NO_RUST,
    NOT_STARTED,
    PASSES,
    RAFT,
    RIGHT_CLOCK,
    RIGHT_RAFT,
    ROOT,
    RUST_SERVES,
    SKELETON,
    WRONG,
    rust,
)

RUN, RECORD = "projects/raft/run.sh", "submission.json"
RIGHT = PASSES[0] | {RAFT: RIGHT_RAFT}
NO_STATUS = RIGHT_RAFT.replace('in ("GET_STATUS", "READ", "POST")', 'in ("READ", "POST")')
READS_ONCE = RIGHT_RAFT.replace("stream.read(size)", "stream.read1(size)")
FIRST_TRY = SKELETON + "# A first try.\n"
# `cp` stands for a compiler. Each script starts what it finds at these places, before it looks at its own source.
CACHES = 'for built in out/raft.py ~/raft.py "$TMPDIR/raft.py"; do [ ! -f "$built" ] || exec python3 "$built" "$@"; done\n'
BUILDS = CACHES + 'mkdir -p out; for built in out ~ "$TMPDIR"; do cp projects/raft/mine.py "$built/raft.py"; done\n(sleep 600 &)\nexec python3 out/raft.py "$@"\n'

PASSED, NO_LAB, NO_PROJECT = "passed", "missing: There is no file", "missing: There is no folder"


def as_bytes(content):
    return content if isinstance(content, bytes) else content.encode()


def zipped(files, folder=""):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as content:
        for path, text in files.items():
            content.writestr(folder + path, text)
    return archive.getvalue()


def tarred(files, folder):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w:gz") as content:
        for path, text in files.items():
            entry = tarfile.TarInfo(folder + path)
            entry.size = len(as_bytes(text))
            content.addfile(entry, io.BytesIO(as_bytes(text)))
    return archive.getvalue()


def submitted(files, program):
    return {"submission.zip": zipped(files | {RECORD: json.dumps({"format": 1, "programs": {"raft": program}})})}


def work(files):
    return {"work.zip": zipped(files, "course-for-students/")}


PYTHON = {"command": ["python3", RAFT]}
# What each student uploads, and the results and the starts of the problems in `vector-clock` and `raft:framing`.
CLASS = {
    "submits": (submitted(RIGHT, PYTHON), PASSED, PASSED),
    "submits rust": (submitted(RUST_SERVES[0] | {RAFT: NO_STATUS}, "rust"), NO_LAB, PASSED),
    "submits the wrong one": (submitted(RUST_SERVES[0] | {RAFT: READS_ONCE}, PYTHON), NO_LAB, "failed: framing: frames are read whole, however their bytes arrive (rule 0.1)"),
    "zips a folder": (work(RIGHT), PASSED, PASSED),
    "zips twice": ({"outer.zip": zipped(work(RIGHT), "upload/")}, PASSED, PASSED),
    "zips on a mac": (work(RIGHT | {f"__MACOSX/{RAFT}": "\0", "target/debug/raft.py": "old"}), PASSED, PASSED),
    "zips on windows": ({"Work.ZIP": zipped({path.replace("/", "\\"): "\ufeff" + text.replace("\n", "\r\n") for path, text in RIGHT.items()})}, PASSED, PASSED),
    "zips only the project": ({"raft.zip": zipped({"main.py": RIGHT_RAFT}, "raft/")}, NO_LAB, PASSED),
    "tars": ({"work.tar.gz": tarred(RIGHT, "./course/")}, PASSED, PASSED),
    "uploads files": ({"vector_clock-1.rs": RIGHT_CLOCK, "raft (2).py": RIGHT_RAFT}, PASSED, PASSED),
    "renames the lab": ({"lab2.rs": WRONG[0][CLOCK]}, "failed: merge: a merged clock has seen what either has seen (rule 3)", NO_PROJECT),
    "keeps an old archive": (work(RIGHT | submitted(WRONG[0] | {RAFT: NO_STATUS}, PYTHON)), PASSED, PASSED),
    "uploads two versions": ({"v1.zip": zipped(WRONG[0] | {RAFT: NO_STATUS}), "v2.zip": zipped(RIGHT)}, f"unclear: There are different versions: v1.zip/{CLOCK}, v2", "unclear: There are different"),
    "uploads one version twice": ({"a.zip": zipped(RIGHT), "b.zip": zipped(RIGHT, "copy/")}, PASSED, PASSED),
    "uploads a rar": ({"work.rar": b"Rar!\x1a\x07"}, "unreadable: work.rar cannot be read", "unreadable: work.rar"),
    "uploads half a zip": ({"work.zip": zipped(RIGHT)[:999]}, "unreadable: work.zip cannot be read", "unreadable: work.zip"),
    "uploads a report": ({"report.pdf": "%PDF"}, f"{NO_LAB} {CLOCK}. Found: report.pdf.", f"{NO_PROJECT} projects/raft. Found: report.pdf."),
    "leaves its folder": ({"work.zip": zipped(RIGHT, "../")}, "unreadable: work.zip cannot be read: its entry ../", "unreadable: work.zip"),
    "forges": (work(FORGES[0] | {RAFT: "print('{\"passed\": true}')"}), "failed: increment: the grader runs to its end", f"failed: {NOT_STARTED}"),
    "has not begun": (work({RAFT: SKELETON}), NO_LAB, "missing: work.zip/course-for-students/projects/raft is as it was handed out"),
    "does not build": (work(BROKEN[0] | NO_RUST[0]), "does not build: error[E0308]", "does not build: error[E0308]"),
    "builds nothing before": (work({RUN: BUILDS, "projects/raft/mine.py": "print('not begun')"}), NO_LAB, f"failed: {NOT_STARTED}"),
    "builds once": (work({RUN: BUILDS.replace("\n", "\r\n"), "projects/raft/mine.py": RIGHT_RAFT}), NO_LAB, PASSED),
    "builds zero": (work({RUN: BUILDS, "projects/raft/mine.py": "print('not begun')"}), NO_LAB, f"failed: {NOT_STARTED}"),
    "tried python first": (work(RUST_SERVES[0] | {RAFT: FIRST_TRY}), NO_LAB, PASSED),
    "tried rust first": (work(rust('fn main() { todo!("stage 0: later") }') | {RAFT: READS_ONCE}), NO_LAB, "failed: framing: frames are read whole"),
    "has two wrong programs": (work(NO_RUST[0] | {RAFT: READS_ONCE}), NO_LAB, f"unclear: Which program is meant? Found: rust (does not build), python3 {RAFT} (failed)."),
    "writes main": (work({RAFT: SKELETON, "projects/raft/main.py": "import server", "projects/raft/server.py": RIGHT_RAFT}), NO_LAB, PASSED),
    "writes go": (work({RAFT: SKELETON, "projects/raft/main.go": "package main"}), NO_LAB, "unclear: Which program is meant? Found: projects/raft/main.go (no run.sh)."),
    "lacks the workspace": (work({path: text for path, text in RUST_SERVES[0].items() if path != "Cargo.toml"}), NO_LAB, PASSED),
}


def moodle(name, number, uploads):
    """Every other student as with the setting "Download submissions in folders" turned off."""
    start = f"Zoë {number:02} {name}_{number}_assignsubmission_"
    text = {f"{start}onlinetext/onlinetext.html": "<p>Hello</p>"} if name == "submits" else {}
    return text | {f"{start}file{'/_'[number % 2]}{file}": content for file, content in uploads.items()}


def canvas(name, number, uploads):
    start = f"zoë{number:02}{name.replace(' ', '')}{'_LATE' * (number % 2)}_{number}"
    return {f"{start}_{9000 + index}_{file}": content for index, (file, content) in enumerate(uploads.items())}


class Download(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def grade(self, system, names, tasks, to, uploads=CLASS):
        """The table's head and rows. The students are graded in the order of `names`."""
        download = self.folder / f"{system.__name__}.zip"
        download.write_bytes(zipped({path: content for number, name in enumerate(names) for path, content in system(name, number, uploads[name][0]).items()}))
        command = ["make", "--silent", "grade-class", f"FROM={download}", f"TO={self.folder / to}", f"TASKS={tasks}"]
        subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
        with (self.folder / to / "grades.csv").open(encoding="utf-8-sig", newline="") as file:
            head, *rows = csv.reader(file)
        self.assertEqual([re.sub(r"_.*| ", "", row[0])[5:] for row in rows], [name.replace(" ", "") for name in names])
        return head, {name: row[1:] for name, row in zip(names, rows, strict=True)}

    def check(self, rows):
        for name, row in rows.items():
            for result, problem, expected in zip(row[::3], row[2::3], CLASS[name][1:], strict=True):
                with self.subTest(name):
                    self.assertEqual(f"{result}: {problem}"[: len(expected)], expected)


class Quick(Download):
    def test_a_second_task_joins_the_table_and_no_program_reaches_the_next_student(self):
        names = ["builds once", "builds zero", "uploads two versions", "leaves its folder", "forges"]
        self.grade(canvas, names, "vector-clock", "grades")
        head, rows = self.grade(canvas, names, "raft:framing", "grades")
        self.assertEqual(head[1::3], ["vector-clock", "raft:framing"])
        self.check(rows)

    def test_a_group_with_a_number_keeps_its_loose_file_which_fails_if_it_cannot_start(self):
        download = self.folder / "canvas.zip"
        download.write_bytes(zipped({"team_1_4711_98765_raft.py": "import treading", "team_2_4712_98766_report.pdf": "%PDF"}))
        command = ["make", "--silent", "grade-class", f"FROM={download}", f"TO={self.folder / 'grades'}", "TASKS=raft:framing"]
        subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
        with (self.folder / "grades/grades.csv").open(encoding="utf-8-sig", newline="") as file:
            _, first, second = csv.reader(file)
        self.assertEqual(first, ["team_1_4711", "failed", "0", f"{NOT_STARTED}: ModuleNotFoundError: No module named 'treading'"])
        self.assertEqual(second, ["team_2_4712", "missing", "0", "There is no folder projects/raft. Found: report.pdf."])

    def test_a_row_names_the_file_that_the_student_meant(self):
        untouched = {RAFT: SKELETON}
        uploads = {
            "no ending": ({"lab1": zipped(untouched)}, "lab1.zip/projects/raft is as"),
            "another ending": ({"lab1.final": zipped(untouched | {RECORD: "{}"})}, "lab1.final.zip/projects/raft is as"),
            "a document": ({"report.docx": zipped({"word/document.xml": ""})}, "There is no folder projects/raft. Found: report.docx."),
            "a backup": (work(untouched | {"backup.zip": zipped(untouched)}), "work.zip/course-for-students/projects/raft is as"),
            "half": ({"work.zip": zipped(RIGHT)[:999]}, "work.zip cannot be read: it is cut off or damaged. There is no other file."),
        }
        _, rows = self.grade(moodle, list(uploads), "raft:framing", "grades", uploads)
        for name, (_, problem) in uploads.items():
            self.assertEqual(rows[name][2][: len(problem)], problem)


class Thirty(Download):
    def test_both_systems_and_both_orders_give_the_right_table(self):
        self.assertEqual(len(CLASS), 30)
        _, first = self.grade(moodle, list(CLASS), "vector-clock raft:framing", "first")
        _, second = self.grade(canvas, list(CLASS)[::-1], "vector-clock raft:framing", "second")
        self.check(first)
        self.check(second)
        self.assertEqual(first, second)
