"""Automatic backups in a folder: `roundtable backups`, the choice of a generation, damage, and what `explain` says."""

import datetime
import subprocess
import time

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import ROOT, listens, until


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class Folder(MachineCase):
    def begin(self, *flags):
        (self.chat, self.spare), self.place = self.machines(2), self.folder() / "place"
        said = self.chat.set_up("init", "--backup-to", self.place, *flags).stdout
        self.assertIn(f"folder {self.place}. The server has written there.", said)
        self.bot, self.key = Bot(self.chat, "bot"), ["--key-file", self.chat.key]
        self.bot.post(self.chat, "lobby", "first")

    def listed(self, code=0):
        return run("backups", "list", self.place, *self.key, code=code).stdout

    def assert_fault_outlasts_a_restart(self, words):
        for _ in range(2):
            self.assertIn(words, self.chat.operate("explain", "--check", code=1).stdout)
            self.assertEqual(self.chat.metric("backup_failing"), 1)
            self.chat.restart()

    def test_each_command_reads_the_chosen_generation_also_after_a_change_of_key(self):
        self.begin()
        earlier = self.chat.back_up()
        message, file = self.upload(self.bot, self.chat, b"signed")
        moment = time.time() + 0.1
        until("that moment is over", lambda: time.time() > moment + 0.1)
        self.bot.ask(self.chat, "DELETE", f"rooms/lobby/messages/{message}")
        self.bot.post(self.chat, "tea", "later")
        self.chat.back_up()
        self.chat.close()
        before, old = contents(self.place), [*self.key, "--generation", earlier]
        self.assertRegex(self.listed(), f"{earlier} .* 0 +complete")
        self.assertIn("accounts: 2\nrooms and conversations with messages: 2\nmessages: 2\n", run("backups", "try", self.place, *self.key).stdout)
        self.assertIn("\nmessages: 1\n", run("backups", "try", self.place, *old).stdout)
        self.assertIn("hash chain is intact", run("verify", self.place, *old).stdout)
        self.assertEqual(["later" in run("export", self.place, "bot", *flags).stdout for flags in (old, self.key)], [False, True])
        self.assertIn("no such backup", run("verify", self.place, *self.key, "--generation=monday", code=1).stderr)
        self.assertIn("before --until", run("backups", "try", self.place, *self.key, "--until=2999-01-01").stderr)
        self.assertIn("did not exist yet", run("backups", "try", self.place, *self.key, "--until=1999-01-01", code=1).stderr)
        for slip, words in [("absent", "does not exist"), ("backups", f"name {self.place}\n")]:
            self.assertIn(words, run("backups", "try", self.place / slip, *self.key, code=1).stderr)
        self.assertEqual(contents(self.place), before)

        # The deleted file outlasts a restore, and the old data is not started again.
        far_east = datetime.datetime.fromtimestamp(moment, datetime.timezone(datetime.timedelta(hours=14)))
        token, _ = tokens_in(self.spare.set_up("init", "--restore", self.place, *self.key))
        self.assertIn("intact: 1", run("backups", "try", self.spare.data, *self.key, "--until", far_east.isoformat()).stdout)
        self.assertIn("from before a restore", self.chat.set_up("join", token, code=1).stderr)
        self.assertFalse(listens(self.chat.ip, self.chat.port))

        old_key = self.chat.key.rename(self.folder() / "old.key")
        run("key", "create", self.chat.key)
        self.chat.data.rename(self.chat.folder / "data.old")
        self.chat.set_up("init", "--restore", self.place, "--key-file", old_key, "--until", far_east.isoformat())
        self.assertEqual(self.bot.texts(self.chat, "lobby"), ["first", "a.bin"])
        self.assertEqual(self.bot.ask(self.chat, "GET", f"files/{file}"), (200, b"signed"))

    def test_a_changed_byte_or_a_wrong_key_is_named_and_changes_nothing(self):
        self.begin("--backup-keep=1")
        self.upload(self.bot, self.chat, b"signed")
        self.chat.back_up()
        self.chat.close()
        out, wrong, sound = self.folder(), self.folder() / "wrong.key", contents(self.place / "backups")
        run("key", "create", wrong)
        commands = [["restore", self.place, out / "data"], ["verify", self.place], ["backups", "try", self.place], ["export", self.place, "--all", "--to", out / "a.zip"]]
        for words in commands:
            for key in ([], ["--key-file", wrong]):
                self.assertIn("need another --key-file", run(*words, *key, code=1).stderr)
            for path, data in sound.items():
                path.write_bytes(data[:25] + bytes([data[25] ^ 1]) + data[26:])
                self.assertIn(f"{path.name} is damaged or was changed", run(*words, *self.key, code=1).stderr)
                path.write_bytes(data)
        self.assertEqual([list(out.iterdir()), contents(self.place / "backups")], [[], sound])
        (file,) = self.place.glob("backups/*/files/*")
        file.write_bytes(b"cut")
        self.assertIn("missing or incomplete", self.listed(code=1))
        self.assertIn("all else is restored", run(*commands[0], *self.key, "--skip-damaged-files").stderr)
        self.chat.restart()
        until("the server has mended it", lambda: run(*commands[2], *self.key, code=None).returncode == 0)

    def test_a_generation_without_a_file_is_a_fault_and_pushes_out_no_whole_one(self):
        self.begin("--backup-keep=1")
        whole = self.chat.back_up()
        self.upload(self.bot, self.chat, b"signed")
        (file,) = self.chat.data.glob("files/*")
        file.unlink()
        self.assertIn("lacks 1 of the shared files", self.chat.operate("backups", "now", code=1).stderr)
        self.assertRegex(self.listed(), f"{whole} .* complete\n.* lacks 1")
        self.assertIn("in lobby is missing", run("backups", "try", self.place, *self.key, code=1).stderr)
        self.assert_fault_outlasts_a_restart("lacks 1")
        file.write_bytes(b"signed")
        until("it is made up for", lambda: self.chat.metric("backup_failing") == 0)
        self.assertRegex(self.listed(), "STATE\n.* 1 +complete\n$")

    def test_vanished_generations_are_reported_until_they_return_or_are_given_up(self):
        self.begin("--backup-keep=1")
        self.chat.back_up()
        for number in range(2):
            unmounted = self.place.rename(self.place.with_name("unmounted"))
            self.chat.back_up()
            self.assert_fault_outlasts_a_restart("vanished")
            if number == 0:
                self.chat.close()
                self.place.rename(self.place.with_name("below"))
                unmounted.rename(self.place)
                self.chat.restart()
            self.chat.back_up(*["--accept-loss"][:number])
            self.assertEqual(self.chat.metric("backup_failing"), 0)

    def test_init_refuses_a_doubtful_place_and_orders_need_the_key(self):
        self.begin()
        for place, words in [("nas:/chat", "another machine"), ("~/chat", "full path"), (self.spare.data / "old", "in the data folder")]:
            self.assertIn(words, self.spare.set_up("init", "--backup-to", place, code=2).stderr)
        self.assertIn("key", run("backups", "now", "--connect", self.chat.address, code=1).stderr)
        self.spare.set_up("init", "--backup-to", "none")
        self.assertIn("no --backup-to", self.spare.operate("backups", "now", code=1).stderr)

    def test_each_format_opens(self):
        for sample, place, state in [("f02c3316-raft-generation", "backups", "of version 0.4"), ("generation-2", "place", "complete")]:
            folder = self.folder()
            subprocess.run(["tar", "-xzf", ROOT / f"tests/releases/data/{sample}.tar.gz", "-C", folder], check=True)
            source = [folder / place, "--key-file", folder / "cluster.key"]
            self.assertIn(state, run("backups", "list", *source).stdout)
            self.assertIn("the files of all messages are intact", run("backups", "try", *source).stdout)
        self.assertIn("in format 2", run("export", *source, "bot", "--files-to", folder / "files").stdout)
        self.assertEqual(list(contents(folder / "files").values()), [b"a" * 65_537])
