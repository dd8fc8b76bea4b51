"""Files and backups in SeaweedFS, whose program `weed` must be on the PATH. LONG=1 adds a run with 1 GiB."""

import contextlib
import http.client
import itertools
import os
import random
import re
import shutil
import signal
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.machines import SECRET, MachineCase, Seaweed, file_of, run
from tests.harness.servers import until

KIB, MIB = 1 << 10, 1 << 20


def content(seed, size=100 * KIB):
    return random.Random(seed).randbytes(size)


def memory(machine, field):
    return int(re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{machine.pid()}/status").read_text())[1]) * KIB


class Bucket(MachineCase):
    @classmethod
    def setUpClass(cls):
        assert shutil.which("weed"), "needs SeaweedFS"
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.store = cls.enterClassContext(contextlib.closing(Seaweed(folder))).wait()

    def bot(self, machine):
        bot = Bot(machine, "bot")
        bot.post(machine, "lobby", "first")
        return bot

    def assert_files(self, bot, machines, files):
        for machine, (seed, (_, file)) in itertools.product(machines, enumerate(files)):
            status, body = bot.ask(machine, "GET", f"files/{file}")
            self.assertTrue(body == content(seed), (machine.name, seed, status, str(body)[:200]))

    def test_all_disks_are_wiped_and_the_chat_comes_back(self):
        flags = [*self.store.flags, "--files-at=s3://chat/wipe", "--file-cache=250KiB", "--backup-to=s3://chat/wipe", "--backup-every=2s"]
        machines = self.found(self.machines(3), *flags)
        # A snapshot, and old messages in blocks.
        for machine in machines:
            machine.restart(compact_after=20)
        bot = self.bot(machines[0])
        for seed in range(30):
            bot.post(machines[0], "lobby", content(seed, 2000).hex())
        files = [self.upload(bot, machines[seed % 3], content(seed)) for seed in range(6)]
        texts, trail, now = bot.texts(machines[0], "lobby"), machines[0].operate("audit", "bot").stdout, time.time()
        until("there is a backup", lambda: machines[2].last_backup() > now)
        key = shutil.copy(machines[0].key, self.folder())
        self.assertTrue((machines[0].data / "history").exists())
        for machine in machines:
            self.assertNotIn(SECRET, (machine.folder / "server.log").read_text())
            machine.wipe()
        # As if it had been erased after the backup.
        self.store.ask("DELETE", "wipe/files/" + self.store.names("wipe/files/")[0])
        self.found(machines[::-1], "--restore=s3://chat/wipe", "--key-file", key, *flags)
        self.assertEqual(bot.texts(machines[0], "lobby"), texts)
        self.assertEqual(machines[0].operate("audit", "bot").stdout, trail)
        self.assert_files(bot, machines, files)
        until("backups go on", machines[0].last_backup)
        said = machines[0].operate("explain", "--check", code=1).stdout
        machines[0].operate(*re.search(r"backups take-over \w+", said)[0].split(), "--yes")
        until("nothing needs attention", lambda: machines[0].operate("explain", "--check", code=None).returncode == 0)

    def test_a_running_cluster_moves_its_files_there_and_back(self):
        first, *_ = machines = self.found(self.machines(3))
        bot = self.bot(first)
        files = [self.upload(bot, first, content(seed)) for seed in range(3)]
        for machine in machines:
            machine.restart(files_at="s3://chat/move", file_cache="150KiB", erase_within="4s", **self.store.settings)
            files += [self.upload(bot, one, content(len(files) + at)) for at, one in enumerate(machines[::2])]
            self.assert_files(bot, machines[::2], files)
        until("the disks are caches", lambda: all(one.cached_bytes() <= 150 * KIB for one in machines))
        until("all files have moved", lambda: len(self.store.names("move/files/")) == len(files))
        bot.ask(first, "DELETE", f"rooms/lobby/messages/{files.pop()[0]}")
        until("its object is deleted", lambda: len(self.store.names("move/files/")) == len(files))
        folder, key = self.folder(), ["--key-file", first.key]
        run("backup", first.data, folder / "copy", *key)
        self.assertIn(f"intact: {len(files)}", run("verify", folder / "copy", *key).stdout)
        self.assertIn("not checked", run("verify", first.data, *key).stdout)
        run("export", first.data, "bot", "--files-to", folder / "files", "--files-at=s3://chat/move", *self.store.flags, *key)
        self.assertEqual(len(list((folder / "files").iterdir())), len(files))
        run("export", folder / "copy", "--all", "--to", folder / "all.zip", *key)
        self.assertGreater((folder / "all.zip").stat().st_size, len(files) * 100 * KIB)
        for settings, machine in itertools.product([{"file_cache": "all"}, {"files_at": None}], machines):
            machine.restart(**settings)
            until("it has all files", lambda one=machine: one.metric("missing_files") == 0 and one.cached_bytes() >= len(files) * 100 * KIB)
        self.assert_files(bot, machines, files)

    def test_a_store_that_hangs_delays_no_text_and_a_changed_object_is_not_served(self):
        (only,), wrong = self.machines(1), self.folder() / "wrong"
        wrong.write_text("chat\nwrong\n")
        flags = ["--files-at=s3://chat/hang", "--file-cache=0"]
        self.assertIn("403", only.set_up("init", *flags, self.store.flags[0], "--s3-credentials", wrong, code=1).stderr)
        only.set_up("init", *flags, *self.store.flags)
        bot = self.bot(only)
        self.store.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.store.process.send_signal, signal.SIGCONT)
        os.waitid(os.P_PID, self.store.process.pid, os.WSTOPPED | os.WNOWAIT)
        with ThreadPoolExecutor() as pool:
            upload = pool.submit(bot.ask, only, "POST", "rooms/lobby/files?name=a", b"bytes")
            for number in range(5):
                bot.post(only, "lobby", f"text {number}")
            self.assertFalse(upload.done())
        status, error = upload.result()
        self.assertEqual(status, 503)
        self.assertIn("the object store does not answer", error["reason"])
        until("explain says so", lambda: "cannot use the bucket" in only.operate("explain").stdout)
        self.store.process.send_signal(signal.SIGCONT)
        until("it works again", lambda: only.metric("bucket_usable"))
        _, file = self.upload(bot, only, b"right")
        until("it is evicted", lambda: only.cached_bytes() == 0)
        self.store.ask("PUT", "hang/files/" + self.store.names("hang/files/")[0], b"wrong")
        self.assertEqual(bot.ask(only, "GET", f"files/{file}")[0], 503)
        until("it counts as missing", lambda: only.metric("missing_files") == 1)

    @unittest.skipUnless(os.environ.get("LONG"), "make bucket-torture")
    def test_a_gib_passes_through_small_caches_while_servers_are_killed(self):
        machines = self.found(self.machines(3), *self.store.flags, "--files-at=s3://chat/long", "--file-cache=100MiB")
        bot, chance, sizes = self.bot(machines[0]), random.Random(1), [size * MIB for size in (1, 3, 4, 8, 16, 32, 64)] * 8
        at_start, seen = {one: memory(one, "VmRSS") for one in machines}, {"growth": 0, "cache": 0, "kills": 0, "repeats": 0}

        def measure():
            seen["growth"] = max(seen["growth"], *(memory(one, "VmHWM") - at_start[one] for one in machines))
            seen["cache"] = max(seen["cache"], *(one.cached_bytes() for one in machines))

        def upload(seed):
            for attempt in range(100):
                with contextlib.suppress(OSError, http.client.HTTPException):
                    status, answer = bot.ask(machines[(seed + attempt) % 3], "POST", "rooms/lobby/files?name=a", content(seed, sizes[seed]))
                    if status == 201:
                        return answer["id"]
                seen["repeats"] += 1
            raise AssertionError("no server takes it")

        with ThreadPoolExecutor(2) as pool:
            uploads = [pool.submit(upload, seed) for seed in range(len(sizes))]
            for done in uploads[::4]:
                done.result()
                measure()
                chance.choice(machines).restart()
                seen["kills"] += 1
        for seed, done in enumerate(uploads):
            machine = machines[(seed + 1) % 3]
            self.assertTrue(bot.ask(machine, "GET", f"files/{file_of(bot, machine, done.result())}") == (200, content(seed, sizes[seed])), seed)
            measure()
        print(f"{sum(sizes) // MIB} MiB were read back; kills: {seen['kills']}, repeated uploads: {seen['repeats']}")
        print(f"the largest cache had {seen['cache'] / MIB:.0f} MiB, and memory grew by at most {seen['growth'] / MIB:.1f} MiB")
        self.assertLess(seen["growth"], 30 * MIB)
        until("the caches have their size", lambda: all(one.cached_bytes() <= 100 * MIB for one in machines))
