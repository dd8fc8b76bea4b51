#!/usr/bin/env python3
"""Runs a target of make, and prints its result with its elapsed and processor time.

usage: scripts/stage.py TARGET [VARIABLE=VALUE ...]

The line with the result is also appended to the file $STAGES. If $PASSED_STAGES names a folder, a stage that lists its inputs
(`make stage-inputs STAGE=TARGET`) records their hash there when it passes, and is skipped while the hash stays the same.
"""

import ctypes
import hashlib
import os
import resource
import subprocess
import sys
import time
from pathlib import Path

MAKE = ["make", "--no-print-directory"]
# Prints the version of each tool that a stage with inputs uses. The error of a missing tool counts as its version.
TOOLCHAIN = (
    'rustc -Vv; cargo -V; "${WASM_RUSTC:-rustc}" -Vv; cc --version; make --version; python3 -VV; '
    'chromium --version 2>/dev/null; chromedriver --version; echo "${RUSTFLAGS:-} ${TEST_BROWSER:-}"'
)
PR_SET_CHILD_SUBREAPER = 36


def record_of(stage: str, variables: list[str]) -> Path | None:
    """The file that exists if `stage` has passed with today's inputs. None if the stage always runs."""
    folder = os.environ.get("PASSED_STAGES")
    if not folder:
        return None
    inputs = subprocess.check_output([*MAKE, "stage-inputs", f"STAGE={stage}"], text=True).split()
    if not inputs:
        return None
    versions = subprocess.run(["sh", "-c", TOOLCHAIN], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout
    digest = hashlib.sha256(repr((variables, versions)).encode())
    listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *inputs])
    for name in sorted(listing.split(b"\0")):
        if os.path.isfile(name):
            digest.update(repr((name, os.access(name, os.X_OK), Path(os.fsdecode(name)).read_bytes())).encode())
    return Path(folder) / f"{stage}-{digest.hexdigest()}"


def passes(command: list[str]) -> bool:
    """Runs `command`. Linux makes this process the parent of orphaned servers and browsers, so that their processor time counts."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    child = subprocess.Popen(command)
    while True:
        pid, status = os.wait()
        if pid == child.pid:
            return status == 0


def report(stage: str, result: str) -> None:
    line = f"stage {stage:<19} {result}"
    print(line, flush=True)
    with open(os.environ.get("STAGES") or os.devnull, "a") as stages:
        print(line, file=stages)


def main(stage: str, *variables: str) -> int:
    record = record_of(stage, list(variables))
    if record and record.exists():
        report(stage, f"skipped: it has passed with the same inputs, as recorded in {record.parent}")
        return 0
    began = time.monotonic()
    has_passed = passes([*MAKE, stage, *variables])
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    times = f"{time.monotonic() - began:5.0f} s, {usage.ru_utime + usage.ru_stime:5.0f} s of processor time"
    report(stage, f"{'ok' if has_passed else 'FAILED':<6} {times}")
    # An input that was edited during the stage may not have been tested.
    if has_passed and record and record == record_of(stage, list(variables)):
        record.parent.mkdir(parents=True, exist_ok=True)
        record.touch()
    return 0 if has_passed else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if sys.argv[1:] else __doc__)
