"""`roundtable recover` brings a chat back that has lost two of its three machines."""

import json
import shutil
import subprocess

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import ENV, PROGRAM, until


def recover(machine, *flags, code=0):
    return run("recover", "--dir", machine.folder, *flags, code=code)


def kill_recovery_at(machine, words):
    """Kills the command as soon as it has printed `words`."""
    command = [PROGRAM, "recover", "--dir", machine.folder, "--yes"]
    with subprocess.Popen(command, env=ENV, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        printed = ""
        for line in process.stdout:
            printed += line
            if words in line:
                process.kill()
                break
    assert words in printed, printed


class Recover(MachineCase):
    def test_the_survivor_has_all_it_acknowledged_and_old_machines_do_no_harm(self):
        place = self.folder()
        first, second, third, new = self.machines(4)
        self.found([first, second, third], "--backup-to", place)
        bot, leaver = Bot(first, "bot"), Bot(first, "leaver")
        bot.post(first, "lobby", "in the backup")
        first.back_up()
        first.operate("user", "disable", "leaver")
        bot.post(first, "lobby", "only in the folder")

        # The first machine has no peers in its settings.
        first.close()
        self.assertIn("nothing to recover", recover(first, "--yes", code=1).stderr)

        second.close()
        third.close()
        until("explain has the remedy", lambda: "roundtable recover" in first.operate("explain").stdout)
        asked = recover(first, code=1)
        self.assertRegex(asked.stdout, r"folder \S+/data .*will be used\nnewest backup in ")
        self.assertRegex(asked.stderr, r"(?s)are gone.*add --yes")
        self.assertEqual(list(first.folder.glob("data.*")), [])

        kill_recovery_at(first, "The old data folder is now")
        done = recover(first, "--yes")
        self.assertEqual(bot.texts(first, "lobby"), ["in the backup", "only in the folder"])
        self.assertEqual(leaver.refusal(first, "GET", "rooms/lobby/messages")[0], 401)
        run("verify", min(first.folder.glob("data.before-recovery-*")), "--key-file", first.key)

        self.assertIn("move its data folder away", recover(second, "--yes", code=1).stderr)
        self.assertIn("from before a recovery", third.set_up("init").stderr)
        self.assertIn("The recovered chat runs on n1", second.operate("explain", "--check", code=1).stdout)
        until("the recovered chat notices", lambda: "from before the recovery runs" in first.operate("explain").stdout)
        recovered_id = json.loads(first.operate("status", "--format", "json").stdout)["cluster_id"]
        self.assertIn("still runs", third.operate("backups", "take-over", recovered_id, "--yes", code=1).stderr)
        third.close()
        second.close()
        self.assertIn("before a restore", second.set_up("join", tokens_in(done)[0], code=1).stderr)
        shutil.rmtree(second.data)
        for machine, token in zip((second, new), tokens_in(done), strict=True):
            machine.set_up("join", token)
        bot.post(new, "lobby", "afterwards")
        first.back_up()
        until("all is well", lambda: first.operate("explain", "--check", code=None).returncode == 0)
        self.assertEqual(len(bot.texts(first, "lobby")), 3)

    def test_a_backup_that_is_newer_than_the_survivor_is_used(self):
        place = self.folder()
        first, second, third = self.found(self.machines(3))
        first.operate("settings", "set", "backup-to", place)
        bot = Bot(first, "bot")
        bot.post(third, "lobby", "early")
        third.close()
        until("a leader takes it", lambda: bot.ask(first, "POST", "rooms/lobby/messages", b"late", {"Idempotency-Key": "late"})[0] in (200, 201))
        first.back_up()
        first.wipe()
        second.wipe()
        printed = recover(third, "--yes").stdout
        self.assertRegex(printed, "newest backup in .*will be used")
        self.assertIn("NEW fingerprint", printed)
        self.assertEqual(bot.texts(third, "lobby"), ["early", "late"])
        settings = [json.loads(line) for line in third.operate("settings", "--format", "json").stdout.splitlines()]
        self.assertEqual([row["value"] for row in settings if row["name"] == "backup-to"], [str(place)])

    def test_servers_with_new_disks_are_no_majority(self):
        first, *others = self.found(self.machines(3))
        for machine in others:
            machine.close()
        for machine in others:
            shutil.rmtree(machine.data)
            server = self.enterContext(subprocess.Popen([PROGRAM, "server", "--config", machine.folder / "settings.json"], env=ENV, stderr=subprocess.DEVNULL))
            self.addCleanup(server.kill)
        until("explain knows of the disks", lambda: "only n1 still has the log" in first.operate("explain").stdout)
        refused = recover(first, "--yes", code=1)
        self.assertIn("will be used", refused.stdout)
        self.assertIn("stop its server, and repeat", refused.stderr)

    def test_a_machine_that_is_not_set_up_is_sent_to_init(self):
        (machine,) = self.machines(1)
        self.assertIn("init --restore", recover(machine, code=2).stderr)
        self.assertFalse(machine.folder.exists())
