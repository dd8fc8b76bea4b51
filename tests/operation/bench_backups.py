"""The time and memory of a backup to SeaweedFS and of its restore, for one and ten units of data: `make backup-bench`."""

import contextlib
import os
import random
import re
import subprocess
import tempfile
import time
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.machines import Machine, Seaweed
from tests.harness.servers import ENV, PROGRAM, until

MIB = 1 << 20
MESSAGES, FILE_SIZES = 20_000, [64 * MIB, *[MIB] * 32, *[MIB // 16] * 64]


def memory(pid, field):
    return int(re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


def fill(machine, units, messages):
    bot, chance = Bot(machine, "bot"), random.Random(1)
    lines = "".join(chance.randbytes(50).hex() + "\n" for _ in range(units * messages))
    command = [PROGRAM, "client", "--name=bot", "--connect", machine.address, "--key-file", machine.key]
    subprocess.run(command, input=lines, text=True, env=ENV | {"ROUNDTABLE_PASSWORD": bot.token}, capture_output=True, check=True)
    with contextlib.closing(bot.connect(machine)) as connection:
        for size in FILE_SIZES * units:
            status, answer = bot.ask(connection, "POST", "rooms/lobby/files?name=a", os.urandom(size))
            assert status == 201, answer


def measure(store, machine, units, messages):
    place = f"s3://chat/{units}-{messages}"
    machine.set_up("init", "--backup-to", place, *store.flags)
    machine.restart(file_quota="10GiB", bytes_per_day="10GiB")
    machine.back_up()
    fill(machine, units, messages)
    # A new process has no freed memory that the backup could use unseen.
    machine.restart()
    until("it has looked at the place", machine.last_backup)
    pid = machine.pid()
    Path(f"/proc/{pid}/clear_refs").write_text("5")
    before = memory(pid, "VmRSS")
    with machine.begin("backups", "now") as command:
        until("the copy has begun", (machine.data / "backup.part").exists)
        begin = time.monotonic()
    middle, growth = time.monotonic(), memory(pid, "VmHWM") - before
    assert command.returncode == 0
    subprocess.run([PROGRAM, "restore", place, machine.folder / "new", "--key-file", machine.key, *store.flags], env=ENV, capture_output=True, check=True)
    print(f"| {units * messages:,} | {units * sum(FILE_SIZES) // MIB:,} MiB | {middle - begin:.1f} s | {growth:.0f} MiB | {time.monotonic() - middle:.1f} s |", flush=True)


def main():
    print("| messages | files | backup | added memory | restore |\n|---|---|---|---|---|")
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(Seaweed(Path(folder))) as store:
        for units, messages in [(1, 0), (10, 0), (1, MESSAGES), (10, MESSAGES)]:
            with contextlib.closing(Machine(Path(folder), 1)) as machine:
                measure(store.wait(), machine, units, messages)
                machine.wipe()


if __name__ == "__main__":
    main()
