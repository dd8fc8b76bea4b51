"""Times the solution in Python with processes and in the simulator, in one run."""

import tempfile
import time

from verdicts import variants


def seconds(*stage):
    start = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        failure = variants("raft")["right"].grade(folder, *stage)
    assert failure is None, failure
    return time.monotonic() - start


processes, simulation = seconds(), seconds("simulation")
print(f"stages 1 to 4: {processes:.1f} s; 200 seeds: {simulation:.1f} s; ratio: {simulation / processes:.2f}")
