"""Holds the differences that the replay has found against the list in expected.toml."""

import tomllib
from pathlib import Path

from tests.harness.servers import ROOT

LIST = Path(__file__).with_name("expected.toml")


def cases():
    """The names of the cases that are expected to differ."""
    entries = tomllib.loads(LIST.read_text()).get("difference", [])
    changelog = " ".join((ROOT / "CHANGELOG.md").read_text(encoding="utf-8").split())
    for step in (entry["upgrade_step"].strip() for entry in entries):
        assert step and step in changelog, f"CHANGELOG.md lacks this upgrade step of {LIST.name}: {step}"
    return {name for entry in entries for name in entry["cases"]}


def complaints(differences, expected):
    """A text for each difference that is not `expected`, and for each expected one that is gone. `differences` maps names to details."""
    new = [f"{name}\n{details}" for name, details in differences.items() if name not in expected]
    return new + [f"{name}\n  does not differ; remove it from {LIST.name}" for name in sorted(expected - differences.keys())]
