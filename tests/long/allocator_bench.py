"""Compares the memory of three servers with the package's allocator variables and without them. Fails above 1.1 times.

usage: python3 -m tests.long.allocator_bench FOLDER_OF_THE_PROGRAMS [FLAGS OF `bench team`]
"""

import re
import subprocess
import sys
from pathlib import Path

from tests.harness.servers import ENV

PACKAGE = {"MALLOC_ARENA_MAX": "2", "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0"}
RATIO_MAX = 1.1


def mebibytes(variables):
    folder, flags = Path(sys.argv[1]).resolve(), sys.argv[2:] or ["--looking", "8000"]
    command = [folder / "roundtable-lab", "bench", "team", "--program", folder / "roundtable", "--events", "steady", *flags]
    env = {name: value for name, value in ENV.items() if name not in PACKAGE} | variables
    table = subprocess.run(command, env=env, stdout=subprocess.PIPE, text=True, check=True).stdout
    print(f"{variables or 'no variables'}\n{table}", flush=True)
    ((size, unit),) = re.findall(r"([\d.]+) ([MG])iB", table)
    return float(size) * (1024 if unit == "G" else 1)


ratio = mebibytes({}) / mebibytes(PACKAGE)
print(f"Without the variables, the servers need {ratio:.2f} times the memory.")
sys.exit(ratio > RATIO_MAX)
