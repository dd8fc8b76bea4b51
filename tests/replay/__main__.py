"""Replays the recordings of earlier releases against PROGRAM, or records the release that PROGRAM is.

usage: python3 -m tests.replay [RELEASE ...]
       python3 -m tests.replay --record
"""

import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.servers import PROGRAM
from tests.replay import expected, recording, seed
from tests.replay.scenarios import (
    commands,
    events,
    messages,
    rooms,
    secret_files,
    settings,
    slack,
    webhooks,
    wire,
)

# Each scenario gets a server of its own. The long ones come first.
SCENARIOS = [settings, secret_files, commands, messages, webhooks, slack, events, rooms, wire]
# Scenarios mostly wait, so two cores take more than two.
SCENARIOS_AT_ONCE = 8
# A chat of 0.6.0 in which the operator has set all passwords. It has no RULES_0_6 entry, so its tokens look like those of 0.5.0.
WITHOUT_RULES = "0.6.0-without-rules"


def version(release):
    """A further seed of a release has a suffix, as in `0.6.0-without-rules`."""
    return [int(number) for number in release.partition("-")[0].split(".")]


def seed_of(release):
    return recording.FOLDER / f"{release}.tar.gz"


def play(scenario, release, settles=False):
    """The outcomes of a scenario on the seed of `release`. The scenario leaves out the requests that came with later releases."""
    name = scenario.__name__.rpartition(".")[2]
    with tempfile.TemporaryDirectory() as folder, seed.unpack(seed_of(release), Path(folder)) as chat:
        try:
            chat.start()
            if settles:
                chat.output("user", "settle", "--as", "0.6")
            scenario.play(chat, lambda first: version(release) >= version(first))
        except Exception as error:
            error.add_note(f"in the scenario {name} of {release}, after the case {next(reversed(chat.outcomes), None)}")
            raise
    return {f"{name}: {case}": outcome for case, outcome in chat.outcomes.items()}


def outcomes_of(*releases):
    """The outcomes of all scenarios, for each of `releases`."""
    with ThreadPoolExecutor(SCENARIOS_AT_ONCE) as pool:
        runs = [[pool.submit(play, scenario, release) for release in releases] for scenario in SCENARIOS]
    return [{case: outcome for run in of_release for case, outcome in run.result().items()} for of_release in zip(*runs, strict=True)]


def record(release):
    if not seed_of(release).exists():
        with tempfile.TemporaryDirectory() as folder:
            seed.write(seed_of(release), Path(folder), has_rules=release != WITHOUT_RULES)
    outcomes, again = outcomes_of(release, release)
    unsteady = recording.differences(again, outcomes)
    assert not unsteady, "two runs differ:\n" + "\n".join(expected.complaints(unsteady, set()))
    recording.write(release, outcomes)
    print(f"{release}: {len(outcomes)} cases recorded")


def check(release, outcomes):
    """Whether the outcomes are the recorded ones, apart from the expected differences."""
    recorded = recording.read(release)
    excused = expected.listed(release, "cases")
    complaints = expected.complaints(recording.differences(outcomes, recorded), excused)
    print(*complaints, f"{release}: {len(recorded)} cases, {len(excused)} expected differences, {len(complaints)} unexpected results", sep="\n")
    return not complaints


def check_settled():
    """Whether one command gives the seed without rules all its recorded outcomes back. Only these scenarios depend on the age of a token."""
    outcomes = play(events, WITHOUT_RULES, settles=True) | play(webhooks, WITHOUT_RULES, settles=True)
    recorded = {case: outcome for case, outcome in recording.read(WITHOUT_RULES).items() if case.startswith(("events:", "webhooks:"))}
    complaints = expected.complaints(recording.differences(outcomes, recorded), set())
    print(*complaints, f"{WITHOUT_RULES}, settled: {len(recorded)} cases, {len(complaints)} unexpected results", sep="\n")
    return not complaints


def replay(releases):
    assert releases, f"{recording.FOLDER} has no recording"
    passed = list(map(check, releases, outcomes_of(*releases)))
    return (WITHOUT_RULES not in releases or check_settled()) and all(passed)


if sys.argv[1:] == ["--record"]:
    own = subprocess.check_output([PROGRAM, "--version"], text=True).split()[1]
    for name in [own, WITHOUT_RULES] if version(own) == version(WITHOUT_RULES) else [own]:
        record(name)
elif not replay(sys.argv[1:] or recording.releases()):
    sys.exit(1)
