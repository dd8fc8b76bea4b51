"""Grades the variants of the solutions in Python: the right ones must pass, and the report on each wrong one must name its rule."""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
TASKS = HERE.parents[1] / "handout/projects"
GRADER = Path(os.environ.get("CARGO_TARGET_DIR", HERE.parents[2] / "target")).resolve() / "debug/project-grader"


@dataclass
class Variant:
    project: str
    name: str
    changes: list  # Pairs of a text of the solution and its replacement.
    solution: str = ""  # The file that it changes, without its ending.
    rule: str = ""  # The rule of PROTOCOL.md that it breaks, and that the report must name alone. Without one it is right.
    stage: str = ""  # The stage that must fail it, if that is not the stage of its rule.
    says: str = ""  # A part of the report, where that is always the same.
    only: str = ""  # Words of the scenario that must fail it. Without them the whole stage is played.
    simulated: bool | str = False  # The simulator must fail it too. A text is the rule that the simulator names instead.

    def source(self):
        source = (HERE / f"solutions/{self.solution}.py").read_text()
        for old, new in self.changes:
            assert source.count(old) == 1, f"{self.name}: {old}"
            source = source.replace(old, new)
        return source

    def stages(self):
        names = stage_names(self.project)
        if not self.rule:
            return [name for number, name in names.items() if self.solution != "raft" or number <= "5"]
        return [self.stage or names[self.rule[0]], *["simulation"] * bool(self.simulated)]

    def arguments(self, stage):
        """The stages after Raft's fifth have seeds of their own."""
        if stage == "simulation" and self.rule >= "6":
            return [stage_names(self.project)[self.rule[0]], "--seeds", "40"]
        return [stage, "--only", self.only if stage == self.stages()[0] else ""]

    def grade(self, folder, *arguments, **options):
        """The grader's failure, or None."""
        return self.report(folder, *arguments, **options)["failure"]

    def report(self, folder, *arguments, wrapper=(), grader=GRADER):
        program = Path(folder, "solution.py")
        program.write_text(self.source())
        command = [grader, self.project, *arguments, "--json", "--program", *wrapper, sys.executable, "-S", program]
        output = subprocess.run(command, check=False, stdout=subprocess.PIPE, env={**os.environ, "CARGO_TARGET_DIR": folder})
        return json.loads(output.stdout)


def stage_names(project):
    """By their numbers."""
    return dict(re.findall(r"^## (\d)\. `(.+)`", (TASKS / project / "README.md").read_text(), re.MULTILINE))


def variants(project):
    files = sorted(HERE.glob(f"solutions/{project}*.toml"))
    tables = [(name, file.stem, table) for file in files for name, table in tomllib.loads(file.read_text()).items()]
    assert len({name for name, _, _ in tables}) == len(tables), "two variants have one name"
    return {name: Variant(project, name, solution=solution, **table) for name, solution, table in tables}


def judge(variant, stage):
    """Prints a line, and returns whether the verdict is the expected one."""
    start = time.monotonic()
    is_first = stage == variant.stages()[0]
    says = variant.says if is_first else ""
    rule = variant.rule if is_first or isinstance(variant.simulated, bool) else variant.simulated
    with tempfile.TemporaryDirectory() as folder:
        failure = variant.grade(folder, *variant.arguments(stage))
    is_right = re.findall(r"\d+\.\d+", failure["rule"]) == [rule] and says in failure["message"] if failure else not rule
    verdict = " ".join([failure["rule"], *failure["message"].split()]) if failure else "passes"
    details = f"{failure['property']}\n{failure['diagram']}" if failure and not is_right else ""
    line = f"{time.monotonic() - start:2.0f} s  {variant.project} {stage} {variant.name}: {verdict}"
    print(f"{'ok' if is_right else 'WRONG':6}{line}\n{details}", end="", flush=True)
    return is_right


def judge_all(pattern, rounds=1, jobs=4):
    """The verdicts on all whose 'project stage name' matches."""
    runs = [(it, stage) for project in ("raft", "node") for it in variants(project).values() for stage in it.stages()]
    runs = [(it, stage) for it, stage in runs if re.search(pattern, f"{it.project} {stage} {it.name}")]
    with ThreadPoolExecutor(jobs) as pool:
        return list(pool.map(lambda run: judge(*run), runs * rounds))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", help="a regular expression for 'project stage name'")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=4)
    verdicts = judge_all(**vars(parser.parse_args()))
    print(f"{sum(verdicts)} of {len(verdicts)} verdicts are right.")
    sys.exit(not (verdicts and all(verdicts)))
