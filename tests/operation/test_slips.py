"""A missed change of the key, a rolled-back founder, and a full disk lose nothing."""

import contextlib
import os
import shutil
import subprocess
import sys

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import until
from tests.operation.test_recover import recover


class Slips(MachineCase):
    def test_a_machine_that_has_missed_a_change_of_the_key_is_not_lost(self):
        machines, key = self.found(self.machines(3)), self.folder() / "new.key"
        run("key", "create", key)
        for machine in machines:
            machine.close()
        for machine in machines[:2]:
            machine.change_key(key)
        for machine in machines:
            machine.boot()
        for machine in (machines[0], machines[2]):
            until("explain names the key", lambda machine=machine: "another cluster key" in machine.operate("explain", code=None).stdout)
            self.assertNotRegex(machine.operate("explain", "--check", code=1).stdout, "roundtable recover|--replace")
        self.assertIn("with another key", recover(machines[2], "--yes", code=1).stderr)

    def test_a_log_that_a_rolled_back_founder_discards_can_be_exported(self):
        first, *others = self.machines(3)
        tokens = tokens_in(first.set_up("init"))
        bot = Bot(first, "bot")
        first.close()
        snapshot = shutil.copytree(first.data, self.folder() / "snapshot")
        first.restart()
        for machine, token in zip(others, tokens, strict=True):
            machine.set_up("join", token)
        bot.post(others[0], "lobby", "with three machines")
        for machine in (first, *others):
            machine.close()
        shutil.rmtree(first.data)
        shutil.copytree(snapshot, first.data)
        first.restart()
        bot.post(first, "lobby", "acknowledged alone")
        for machine in others:
            machine.boot()

        until("explain names the log", lambda: "DATA/discarded-1" in others[0].operate("explain", code=None).stdout)
        others[0].operate("explain", "--check", code=1)
        self.assertIn("acknowledged alone", run("export", first.data / "discarded-1", "bot", "--key-file", first.key).stdout)
        shutil.rmtree(first.data / "discarded-1")
        until("the finding ends", lambda: "discarded" not in others[0].operate("explain").stdout)
        self.assertEqual(bot.texts(others[0], "lobby"), ["with three machines"])

    def test_a_full_disk_accepts_its_remedy(self):
        """A small disk needs a namespace for mounts."""
        inner = "tests.operation.test_slips.Slips.fill_disk"
        done = subprocess.run(["unshare", "--map-root-user", "--mount", sys.executable, "-Bm", "unittest", inner], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def fill_disk(self):
        [chat] = self.machines(1)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "tmpfs", chat.folder.parent], check=True)
        chat.set_up("init")
        bot = Bot(chat, "bot")
        for _ in range(40):
            bot.post(chat, "lobby", os.urandom(50_000).hex())

        def post():
            return bot.ask(chat, "POST", "rooms/lobby/messages", b"x" * 9000)[0]

        def is_full():
            with contextlib.suppress(OSError), open(chat.folder.parent / "other", "ab", buffering=0) as file:
                while True:
                    file.write(bytes(4096))
            return post() == 507

        until("the server has a reserve", (chat.data / "reserve").exists)
        until("the disk is full", is_full)
        self.assertIn("settings set retain", chat.operate("explain").stdout)
        chat.operate("settings", "set", "retain", "100KiB", "--yes")
        until("the chat takes messages again", lambda: post() == 201)
        until("old messages are gone", lambda: len(bot.texts(chat, "lobby")) < 20)
