"""Holds the differences that a test has found against the list in expected.toml."""

import tomllib
from pathlib import Path

LIST = Path(__file__).with_name("expected.toml")


def listed(release, kind):
    """The names of the `cases`, `tests` or `racing_tests` of `release` that are expected to differ."""
    entries = tomllib.loads(LIST.read_text())["difference"]
    assert all(entry["reason"].strip() for entry in entries), f"each entry of {LIST.name} needs a reason"
    return {name for entry in entries if release in entry["releases"] for name in entry.get(kind, [])}


def complaints(differences, expected):
    """A text for each difference that is not `expected`, and for each expected one that is gone. `differences` maps names to details."""
    new = [f"{name}\n{details}" for name, details in differences.items() if name not in expected]
    return new + [f"{name}\n  does not differ; remove it from {LIST.name}" for name in sorted(expected - differences.keys())]
