"""Times the solution in Python with processes and in the simulator, and then all stages of the complete one.

With the path of another grader as its argument, it compares the two graders instead.
"""

import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from verdicts import GRADER, variants


def seconds(name, *stage, grader=GRADER):
    start = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        failure = variants("raft")[name].grade(folder, *stage, grader=grader)
    assert failure is None, failure
    return time.monotonic() - start


def compare(baseline):
    """Both graders run at the same time, so that both meet the same load."""
    with ThreadPoolExecutor(2) as pool:
        for stage in ("simulation", "all"):
            runs = [pool.submit(seconds, "right-complete", stage, grader=grader) for grader in (GRADER, baseline)]
            own, other = (run.result() for run in runs)
            print(f"{stage}: {own:.1f} s; baseline: {other:.1f} s; ratio: {own / other:.2f}")


if sys.argv[1:]:
    sys.exit(compare(sys.argv[1]))
processes, simulation = seconds("right"), seconds("right", "simulation")
print(f"stages 1 to 4: {processes:.1f} s; 200 seeds: {simulation:.1f} s; ratio: {simulation / processes:.2f}")
complete = seconds("right-complete", "all")
print(f"all eight stages: {complete:.1f} s; ratio to stages 1 to 5: {complete / (processes + simulation):.2f}")
