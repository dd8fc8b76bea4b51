"""Automatic backups in SeaweedFS: owners, kills, refusals and secrets. LONG=1 kills at each request, and not only at those that write."""

import contextlib
import itertools
import os
import re
import tempfile
import threading
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.doors import PASSWORD, App, join
from tests.harness.gate import Gate
from tests.harness.machines import SECRET, MachineCase, Seaweed, run
from tests.harness.servers import until


def changes(gate):
    return [path.partition("?")[0] for method, path, _ in gate.seen if method not in ("GET", "HEAD")]


class InBucket(MachineCase):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.store = cls.enterClassContext(contextlib.closing(Seaweed(folder))).wait()

    def begin(self, prefix, *flags):
        (self.chat, self.spare), self.gate = self.machines(2), self.closing(Gate(self.store))
        self.flags = [f"--backup-to=s3://chat/{prefix}", "--backup-keep=1", *flags]
        self.chat.set_up("init", *self.flags, *self.gate.flags)
        self.bot, self.source = Bot(self.chat, "bot"), [f"s3://chat/{prefix}", "--key-file", self.chat.key, *self.store.flags]

    def test_a_restored_chat_changes_nothing_of_the_old_one_until_it_takes_over(self):
        self.begin("own", "--files-at=s3://chat/own", "--file-cache=0")
        old, new, bot, gate = self.chat, self.spare, self.bot, self.closing(Gate(self.store))
        old.restart(erase_within="2s")
        shared = {old: self.upload(bot, old, b"n1"), new: self.upload(bot, old, b"n2")}
        old.back_up()
        old_id, source = self.store.ask("GET", "own/owner").decode().strip(), [*self.source[:3], *gate.flags]
        run("backups", "try", *source, "--files-at=s3://chat/own")
        self.assertEqual(changes(gate), [])

        # Without its owner the bucket is as version 0.4 has left it. The restored chat comes first, and does not get it.
        old.close()
        self.store.ask("DELETE", "own/owner")
        self.assertIn("It owns the bucket", new.set_up("init", "--restore", *source, *self.flags).stdout)
        old.restart()
        self.assertEqual(self.store.ask("GET", "own/owner").decode().strip(), old_id)
        new.restart(erase_within="2s")
        self.assertIn(f"backups take-over {old_id}", new.operate("explain").stdout)
        for one, other in ((old, new), (new, old)):
            bot.ask(one, "DELETE", f"rooms/lobby/messages/{shared[other][0]}")
        until("both have erased a file", lambda: len(self.store.names("own/files/")) == 1 and new.cached_bytes() == 2)
        _, later = self.upload(bot, new, b"later")
        new.back_up()
        for one, (_, file) in shared.items():
            self.assertEqual(bot.ask(one, "GET", f"files/{file}"), (200, one.name.encode()))
        self.assertEqual([path for path in changes(gate) if re.search(f"own/(files|owner|backups/{old_id})", path)], [])
        self.assertRegex(run("restore", *source, self.folder(), code=1).stderr, f"(?s)several chats.*{old_id}.*--chat")
        self.assertIn(old_id, run("backups", "try", *source, "--chat", old_id).stdout)

        old.close()
        self.assertIn("nothing of that chat", new.operate("backups", "take-over", "0" * 16, code=1).stderr)
        self.assertRegex(new.operate("backups", "take-over", old_id, "--yes").stdout, "owns the files .* and the backups")
        self.assertNotIn("another chat", new.operate("explain").stdout)
        self.assertNotIn(old_id, run("backups", "try", *source).stdout)
        until("the bucket has its files", lambda: {int(name.split("-")[0]) for name in self.store.names("own/files/")} == {shared[new][1], later})
        new.back_up()
        self.assertIn(old_id, run("backups", "list", *source).stdout)
        new.restart(backup_every="2s")
        until("the old backups have aged out", lambda: old_id not in run("backups", "list", *source).stdout)

        # A machine that is set up knows its store.
        new.close()
        new.data.rename(new.folder / "data.old")
        self.assertIn("settings.json first", new.set_up("init", "--restore", *source, "--files-at=s3://chat/other", code=2).stderr)
        new.set_up("init", "--restore", *source[:3])
        self.assertEqual(bot.ask(new, "GET", f"files/{later}"), (200, b"later"))

    def test_a_take_over_erases_the_files_that_were_deleted_before_the_backup(self):
        self.begin("erase", "--files-at=s3://chat/erase")
        old, new, bot = self.chat, self.spare, self.bot
        (deleted, _), (_, kept) = self.upload(bot, old, b"deleted"), self.upload(bot, old, b"kept")
        bot.ask(old, "DELETE", f"rooms/lobby/messages/{deleted}")
        old.back_up()
        _, later = self.upload(bot, old, b"the only copy")
        old.close()
        new.set_up("init", "--restore", *self.source, *self.flags)
        new.operate("settings", "set", "erase-within", "2s")
        self.assertEqual(len(self.store.names("erase/files/")), 3)
        new.operate("backups", "take-over", self.store.ask("GET", "erase/owner").decode().strip(), "--yes")
        until("the deleted file is gone", lambda: {int(name.split("-")[0]) for name in self.store.names("erase/files/")} == {kept, later})

    def test_a_refusal_is_reported_until_it_ends(self):
        self.begin("deny")
        self.chat.back_up()
        for denied in ("GET", "PUT", "DELETE"):
            before = self.chat.last_backup()
            self.gate.fate = lambda method, _, denied=denied: method == denied and "deny"
            self.assertIn("AccessDenied", self.chat.operate("backups", "now", code=1).stderr)
            self.chat.restart()
            self.assertIn("AccessDenied", self.chat.operate("explain", "--check", code=1).stdout)
            if denied == "PUT":
                self.assertIn("AccessDenied", self.spare.set_up("init", *self.flags, *self.gate.flags, code=1).stderr)
            self.gate.fate = lambda *_: None
            until("it is mended", lambda: self.chat.metric("backup_failing") == 0)
            self.assertGreater(self.chat.last_backup(), before)
        self.assertEqual(run("backups", "list", *self.source).stdout.count("complete"), 1)

    def back_up_and_kill(self, number):
        """Kills the server when the store has done the request with this number. Returns whether there was one."""
        numbers, killed = itertools.count(1), threading.Event()

        def kill():
            self.chat.close()
            killed.set()

        self.gate.seen.clear()
        self.gate.fate = lambda method, _: (os.environ.get("LONG") or method in ("PUT", "DELETE")) and next(numbers) == number and kill
        with self.chat.begin("backups", "now") as command:
            until("the server or the backup has ended", lambda: killed.is_set() or command.poll() == 0)
            command.kill()
        self.gate.fate = lambda *_: None
        return killed.is_set()

    def test_the_newest_generation_restores_after_a_kill_at_each_request(self):
        self.begin("kill")
        for number in itertools.count(1):
            self.chat.back_up()
            self.upload(self.bot, self.chat, str(number).encode())
            is_killed = self.back_up_and_kill(number)
            is_written = any(method == "PUT" and "/done/" in path for method, path, _ in self.gate.seen)
            folder = self.folder()
            self.assertEqual(run("restore", *self.source, folder / "data").stderr, "")
            run("export", folder / "data", "bot", "--files-to", folder / "files", "--key-file", self.chat.key)
            self.assertEqual(sorted(int(file.read_text()) for file in folder.glob("files/*")), list(range(1, number + is_written)))
            if not is_killed:
                break
            self.chat.restart()
        print(f"{number - 1} kills")
        self.assertGreater(number, 6)
        self.assertEqual(self.chat.metric("backup_failing"), 0)

    def test_no_object_has_a_text_or_a_secret(self):
        self.begin("secret")
        self.bot.post(self.chat, "payroll", "a raise for everybody")
        self.upload(self.bot, self.chat, b"the signed contract")
        app, password = App(), self.folder() / "password"
        password.write_text(PASSWORD)
        self.chat.operate("user", "add", "bob", "--new-password-file", password)
        self.assertEqual(join(self.chat, "bob", new_factor=app.offer()), "in")
        self.chat.back_up()
        plain = b"\n".join(path.read_bytes() for part in ("log", "files") for path in (self.chat.data / part).iterdir())
        known = [b"a raise for everybody", b"payroll", b"the signed contract", b"$argon2", app.secret.encode()]
        self.assertEqual([text for text in known if text not in plain], [])
        # Each hash, key and id of the log.
        known += [*re.findall(rb"[0-9A-Za-z+/]{22,}", plain), self.chat.key.read_bytes().strip(), self.bot.token.encode(), SECRET.encode()]
        objects = {path: self.store.ask("GET", path.removeprefix("/chat/")) or b"" for path in changes(self.gate)}
        stored = b"".join(path.encode() + data for path, data in objects.items())
        self.assertGreater(len(stored), len(plain.replace(b"\0", b"")) // 2)
        self.assertEqual([text for text in known if text in stored], [])
