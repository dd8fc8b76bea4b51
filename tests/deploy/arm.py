"""The program for arm64 in ARM_PROGRAM, under qemu-user, among servers of this machine's processor."""

import os
import shutil
import subprocess

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase
from tests.harness.servers import ENV, until

EMULATED = ["qemu-aarch64", "-L", "/usr/aarch64-linux-gnu", os.environ["ARM_PROGRAM"]]
# An emulated debug build is very slow.
PATIENT = {"server_timeout_ms": 20000, "heartbeat_interval_ms": 1000, "health_check_timeout_ms": 5000, "health_check_interval_ms": 10000}


class Arm(MachineCase):
    def emulate(self, machine):
        server = self.enterContext(subprocess.Popen([*EMULATED, "server", "--config", machine.folder / "settings.json"], env=ENV))
        self.addCleanup(server.kill)
        until("the emulated server takes clients", machine.is_ready, 300)
        return server

    def test_it_opens_a_data_folder(self):
        (machine,) = self.found(self.machines(1))
        bot = Bot(machine, "bot")
        bot.post(machine, "lobby", "native")
        _, file = self.upload(bot, machine, b"bytes")
        machine.close()
        server = self.emulate(machine)
        self.assertEqual(bot.texts(machine, "lobby"), ["native", "a.bin"])
        self.assertEqual(bot.ask(machine, "GET", f"files/{file}"), (200, b"bytes"))
        bot.post(machine, "lobby", "emulated")
        server.terminate()
        self.assertEqual(server.wait(), 0)
        machine.restart()
        self.assertEqual(bot.texts(machine, "lobby"), ["native", "a.bin", "emulated"])

    def test_it_joins_a_cluster_and_votes(self):
        first, second, third = self.machines(3)
        for machine in self.found([first, second]):
            machine.restart(**PATIENT)
        bot = Bot(first, "bot")
        bot.post(first, "lobby", "native")
        # `join` would start its server without the emulator.
        shutil.copytree(second.folder, third.folder, ignore=shutil.ignore_patterns("data", "server.*"))
        third.edit(id=third.name, listen=third.address, advertise=third.address, data=str(third.data), key_file=str(third.key))
        self.emulate(third)
        first.operate("member", "add", third.name)
        second.close()
        until("the other two commit", lambda: bot.ask(third, "POST", "rooms/lobby/messages", b"emulated", {"Idempotency-Key": "once"})[0] < 300, 300)
        for machine in (first, third):
            self.assertEqual(bot.texts(machine, "lobby"), ["native", "emulated"])
