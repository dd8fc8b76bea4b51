"""Replays the recording of the last release against PROGRAM, or records the release that PROGRAM is.

usage: python3 -m tests.replay [--record]

The scenarios send only requests that the release's manual or OpenAPI description shows.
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


def play(scenario, archive):
    """The outcomes of a scenario on a copy of the seed in `archive`."""
    name = scenario.__name__.rpartition(".")[2]
    with tempfile.TemporaryDirectory() as folder, seed.unpack(archive, Path(folder)) as chat:
        try:
            chat.start()
            scenario.play(chat)
        except Exception as error:
            error.add_note(f"in the scenario {name}, after the case {next(reversed(chat.outcomes), None)}")
            raise
    return {f"{name}: {case}": outcome for case, outcome in chat.outcomes.items()}


def play_all(archive):
    with ThreadPoolExecutor(SCENARIOS_AT_ONCE) as pool:
        runs = [pool.submit(play, scenario, archive) for scenario in SCENARIOS]
    return {case: outcome for run in runs for case, outcome in run.result().items()}


def record():
    """Replaces the files of any other release."""
    release = subprocess.check_output([PROGRAM, "--version"], text=True).split()[1]
    archive = recording.FOLDER / f"{release}.tar.gz"
    if not archive.exists():
        with tempfile.TemporaryDirectory() as folder:
            seed.write(archive, Path(folder))
    outcomes = play_all(archive)
    unsteady = recording.differences(play_all(archive), outcomes)
    assert not unsteady, "two runs differ:\n" + "\n".join(expected.complaints(unsteady, set()))
    for file in set(recording.FOLDER.iterdir()) - {archive}:
        file.unlink()
    recording.write(release, outcomes)
    print(f"{release}: {len(outcomes)} cases recorded")


def replay():
    """Whether the outcomes are the recorded ones, apart from the expected differences."""
    release, excused = recording.release(), expected.cases()
    recorded = recording.read(release)
    complaints = expected.complaints(recording.differences(play_all(recording.FOLDER / f"{release}.tar.gz"), recorded), excused)
    print(*complaints, f"{release}: {len(recorded)} cases, {len(excused)} expected differences, {len(complaints)} unexpected results", sep="\n")
    return not complaints


if sys.argv[1:] == ["--record"]:
    record()
elif sys.argv[1:]:
    sys.exit(__doc__)
elif not replay():
    sys.exit(1)
