"""Grades solutions that get one field of one message wrong, and the right solutions, again and again.

A table of fields.toml is one place that sends a message. Its keys are:

    at, change, type   one of these finds the message: an expression in the solution, a replacement that calls `spoil`, or a type of Raft
    rule, only, stage  as in a Variant
    wrong              for each path to a field: its wrong value, or a pair of that value and another rule

A path has dots, and `*` stands for each item. A value is an expression, in which `old` is the right value and `m` the message.
"""

import argparse
import re
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor

from verdicts import HERE, Variant, judge, stage_names, variants

SOLUTIONS = {"node": "node", "raft": "raft_complete"}
RIGHT = {"node": "right", "raft": "right-complete"}
# It becomes a part of each wrong solution.
SPOIL = """
MISSING = object()

def spoil(m):
    def spoiled(old, path):
        if not path:
            return eval(VALUE, {**globals(), "old": old, "m": m})
        if isinstance(old, str):
            return json.dumps(spoiled(json.loads(old), path))
        if isinstance(old, list):
            return [spoiled(item, path[1:]) if path[0] in ("*", str(index)) else item for index, item in enumerate(old)]
        if old is None:
            return None
        fields = old if path[0] == "*" or path[1:] else {path[0]: None, **old}
        new = {key: spoiled(item, path[1:]) if path[0] in ("*", key) else item for key, item in fields.items()}
        return {key: item for key, item in new.items() if item is not MISSING}
    return spoiled(m, PATH.split(".")) if TYPE in (None, m.get("type")) else m

"""


def wrong_solutions(project: str) -> list[Variant]:
    solutions = []
    for place, table in tomllib.loads((HERE / "fields.toml").read_text())[project].items():
        sent = table.get("at", '{"from": ME, **message}')
        change = table.get("change", [sent, f"spoil({sent})"])
        for path, wrong in table["wrong"].items():
            value, rule = wrong if isinstance(wrong, list) else (wrong, table["rule"])
            header = f"import time\nPATH, VALUE, TYPE = {path!r}, {value!r}, {table.get('type')!r}\n{SPOIL}"
            stage = table.get("stage") or stage_names(project)[table["rule"][0]]
            changes = [change, ["import time\n", header]]
            solutions.append(Variant(project, f"{place}:{path}", changes, SOLUTIONS[project], rule, stage, only=table.get("only", "")))
    return solutions


def check(pattern: str, wrong_rounds: int, right_rounds: int, jobs: int) -> bool:
    def chosen(solutions: list[Variant]) -> list[Variant]:
        return [variant for variant in solutions if re.search(pattern, f"{variant.project} {variant.name}")]

    wrong = chosen([variant for project in SOLUTIONS for variant in wrong_solutions(project)])
    right = chosen([variants(project)[name] for project, name in RIGHT.items()])
    with ThreadPoolExecutor(jobs) as pool:
        failed = list(pool.map(lambda variant: judge(variant, variant.stage), wrong * wrong_rounds))
    # A whole stage starts up to 30 servers, where one scenario mostly starts one.
    with ThreadPoolExecutor(max(jobs // 4, 1)) as pool:
        passed = list(pool.map(lambda variant: all(judge(variant, stage) for stage in variant.stages()), right * right_rounds))
    print(f"{len(wrong)} wrong fields fail {sum(failed)} of {len(failed)} times. The right solutions pass {sum(passed)} of {len(passed)} times.")
    return bool(wrong or right) and all(failed + passed)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="", help="a regular expression for 'project place:path'")
    parser.add_argument("--wrong-rounds", type=int, default=5)
    parser.add_argument("--right-rounds", type=int, default=10)
    parser.add_argument("--jobs", type=int, default=8)
    sys.exit(not check(**vars(parser.parse_args())))
