"""Times the solution in Python with processes and in the simulator, and then all stages of the complete one."""

import tempfile
import time

from verdicts import variants


def seconds(name, *stage):
    start = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        failure = variants("raft")[name].grade(folder, *stage)
    assert failure is None, failure
    return time.monotonic() - start


processes, simulation = seconds("right"), seconds("right", "simulation")
print(f"stages 1 to 4: {processes:.1f} s; 200 seeds: {simulation:.1f} s; ratio: {simulation / processes:.2f}")
complete = seconds("right-complete", "all")
print(f"all eight stages: {complete:.1f} s; ratio to stages 1 to 5: {complete / (processes + simulation):.2f}")
