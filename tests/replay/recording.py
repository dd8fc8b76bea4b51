"""The outcomes of cases: how they are normalised, stored and compared.

A recording has one line for each case, `scenario: request => outcome`. The outcome is JSON. It has the status or the exit code
in `ok` or in `refused`, and may have an `answer` and an `effect`.
"""

import json
import re
from pathlib import Path

FOLDER = Path(__file__).with_name("recordings")
ARROW = " => "
# Fields with the index of a log entry. An index that the scenario has named is shown as `$name`.
INDEXES = {"id", "thread", "next", "seq", "index", "file", "position", "until", "read_index", "saved", "after"}
# Fields that differ from run to run. Only their types are compared.
VARYING = re.compile(r"(.*_)?(ms|time|timestamp|ts|url|cursor)|url_private.*|edited|created|updated|read_until|session|message_id|path|token|address|team_id|event_id|envelope_id|permalink|reference")


def shape(value):
    """`value` with the name of a type in place of each string and number."""
    if isinstance(value, dict):
        return {field: shape(inner) for field, inner in value.items()}
    if isinstance(value, list):
        return [shape(inner) for inner in value]
    if value is None or value == "" or isinstance(value, bool):
        return value
    return "<text>" if isinstance(value, str) else "<number>"


def normalised(value, names, field=""):
    """`value` without what differs from run to run. `names` maps indexes and Slack's timestamps to their names."""
    if isinstance(value, dict):
        return {inner: normalised(value[inner], names, inner) for inner in value}
    if isinstance(value, list | tuple):
        return [normalised(inner, names, field) for inner in value]
    if (field in INDEXES and (type(value) is int or value in names)) or VARYING.fullmatch(field):
        return f"${names[value]}" if value in names else shape(value)
    return value


def mismatches(found, recorded, path=""):
    """A text for each place in which `found` differs from `recorded`. New fields are allowed."""
    if isinstance(recorded, dict) and isinstance(found, dict):
        for field, value in recorded.items():
            yield from mismatches(found[field], value, f"{path}.{field}") if field in found else [f"{path}.{field} is missing"]
    elif isinstance(recorded, list) and isinstance(found, list) and len(found) == len(recorded):
        for number, pair in enumerate(zip(found, recorded, strict=True)):
            yield from mismatches(*pair, f"{path}[{number}]")
    elif to_json(found) != to_json(recorded):
        yield f"{path} was {to_json(recorded)}, and is {to_json(found)}"


def differences(found, recorded):
    """The details for each case whose outcome has changed. A request that the release refused may succeed now."""
    details = {case: "  is not recorded; record the release again" for case in found.keys() - recorded.keys()}
    for case, old in recorded.items():
        new = found.get(case)
        if new is None:
            details[case] = "  has not run"
        elif "ok" in old and "ok" not in new:
            details[case] = f"  was {to_json(old)}\n  is  {to_json(new)}"
        elif ("ok" in old or "ok" not in new) and (lines := list(mismatches(new, old))):
            details[case] = "\n".join(f"  {line}" for line in lines)
    return details


def to_json(value):
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def release():
    """The version of the only recording."""
    [file] = FOLDER.glob("*.txt")
    return file.stem


def read(release):
    lines = (FOLDER / f"{release}.txt").read_text(encoding="utf-8").rstrip("\n").split("\n")
    return {case: json.loads(outcome) for case, outcome in (line.split(ARROW, 1) for line in lines)}


def write(release, outcomes):
    (FOLDER / f"{release}.txt").write_text("".join(f"{case}{ARROW}{to_json(outcome)}\n" for case, outcome in outcomes.items()), encoding="utf-8")
