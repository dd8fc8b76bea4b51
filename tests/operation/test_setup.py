"""`init`, `join`, the chat's one address, what `explain` says meanwhile, and backups in a folder."""

import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import ENV, PROGRAM, Server, until


class Setup(MachineCase):
    def test_init_repeats_after_the_first_admin_has_left(self):
        (machine,) = self.machines(1)
        machine.set_up("init", "--admin", "ann")
        machine.operate("user", "add", "bob", "--role", "admin", "--bot")
        machine.operate("user", "remove", "ann")
        self.assertNotIn("#invitation", machine.set_up("init", "--admin", "ann").stdout)
        self.assertIn("only the first account", machine.set_up("init", "--admin", "cem", code=2).stderr)

    def test_one_command_on_each_machine(self):
        first, second, third = self.machines(3)
        said = first.set_up("init", "--chat-url", "chat.test:8443")
        self.assertIn("https://chat.test:8443/#invitation=admin:rt-", said.stdout)
        self.assertEqual(first.key.stat().st_mode & 0o777, 0o600)
        (used, good), (short,) = tokens_in(said), tokens_in(first.operate("invite", "--server", "--valid-for", "1s"))
        over = time.time() + 1
        self.assertIn("no failure is survived", second.set_up("join", used).stdout)
        self.assertIn("no failure is survived", first.set_up("init").stdout)
        self.assertIn("no failure is survived", first.operate("explain", "--check", code=1).stdout)
        until("the token has expired", lambda: time.time() > over)
        refusals = [(used, "used already"), (short, "has expired"), ("rt-" + "0" * 32 + good[35:], "is unknown")]
        for token, reason in [*refusals, (good[:36] + "0" * 64 + good[100:], "no server answers")]:
            self.assertIn(reason, third.set_up("join", token, code=1).stderr)
        self.assertIn("no whole token", third.set_up("join", good[:60], code=2).stderr)
        self.assertIn("another --id", run("join", good, "--dir", third.folder, "--id", "n2", "--advertise", third.address, code=2).stderr)
        self.assertEqual(list(third.folder.iterdir()), [])
        for _ in range(2):
            self.assertIn("3 servers vote", third.set_up("join", good).stdout)
        until("nothing needs attention", lambda: third.operate("explain", "--check", code=None).returncode == 0)
        self.assertTrue(third.operate("user", "add", "ci", "--webhook", "lobby").stdout.startswith("https://chat.test:8443/hooks/"))
        for act in ("give the key to the server n3", "added the server n3"):
            self.assertEqual(second.operate("audit").stdout.count(act), 1)

        # The founder loses its disk, and founds no second chat.
        bot = Bot(first, "bot")
        bot.post(first, "lobby", "before")
        first.close()
        shutil.rmtree(first.data)
        self.assertNotIn("#invitation", first.set_up("init").stdout)
        self.assertEqual(bot.texts(first, "lobby"), ["before"])

    def test_a_token_admits_one_of_two_and_no_data_is_overwritten(self):
        first, *others = self.machines(3)
        token, spare = tokens_in(first.set_up("init"))
        with ThreadPoolExecutor() as pool:
            codes = list(pool.map(lambda machine: machine.set_up("join", token, code=None).returncode, others))
        self.assertEqual(sorted(codes), [0, 1])
        refused = others[codes.index(1)]
        refused.set_up("init")
        self.assertIn("another chat", refused.set_up("join", spare, code=1).stderr)
        refused.close()
        refused.key.unlink()
        self.assertIn("has data", refused.set_up("init", code=1).stderr)
        self.assertFalse(refused.key.exists())

    def test_explain_names_a_learner_and_member_add_waits_for_a_start(self):
        cluster = self.cluster(["127.0.0.1"])
        address = cluster.servers[0].address
        with subprocess.Popen([PROGRAM, "member", "add", "n2", "--connect", address], env=ENV, stdout=subprocess.DEVNULL) as adding:
            for name in ("n3", "n2"):
                until("explain names it", lambda name=name: name == "n3" or "member add n3" in cluster.operate("explain").stdout)
                cluster.servers.append(server := Server(name, "127.0.0.1", cluster.folder))
                server.flags = [*cluster.flags, "--peers", address]
                server.start()
        self.assertEqual(adding.returncode, 0)

    def test_backups_in_a_folder_go_on_after_a_change_of_key(self):
        (first, other), folder = self.machines(2), self.folder()
        place, old_key = folder / "place", folder / "old.key"
        token, _ = tokens_in(first.set_up("init", "--backup-to", place, "--backup-every", "1s", "--backup-keep", "2"))
        bot = Bot(first, "bot")
        bot.post(first, "lobby", "kept")
        _, file = self.upload(bot, first, b"bytes")
        now = time.time()
        until("there were several backups", lambda: first.last_backup() > now + 2)
        first.close()
        first.key.rename(old_key)
        run("key", "create", first.key)
        run("key", "seal", first.data, "--key-file", first.key, "--old-key-file", old_key)
        first.restart(backup_every="1d")
        until("a backup has the new key", first.last_backup)
        self.assertEqual(len(list(place.glob("backups/*/done/*"))), 2)
        until("the metric has it", lambda: first.metric("backup_age_seconds") is not None)
        self.assertEqual([first.metric("backup_interval_seconds"), first.metric("backup_failing")], [86400, 0])
        (fresh,) = tokens_in(first.operate("invite", "--server"))
        self.assertIn("is unknown", other.set_up("join", token[:35] + fresh[35:], code=1).stderr)
        refusal = run("restore", place, folder / "old", "--key-file", old_key, code=1).stderr
        self.assertIn("needs another key", refusal)
        run("restore", place, folder / "old", "--key-file", old_key, *refusal.split()[-2:])
        first.restart(backup_to=str(old_key))
        until("explain names the fault", lambda: "The backup of n1 has a fault" in first.operate("explain").stdout)
        first.close()
        restore = ["init", "--restore", place, "--key-file", first.key]
        other.set_up(*restore)
        self.assertIn("nothing was restored", other.set_up(*restore, code=1).stderr)
        other.restart()
        self.assertEqual(bot.texts(other, "lobby"), ["kept", "a.bin"])
        self.assertEqual(bot.ask(other, "GET", f"files/{file}"), (200, b"bytes"))
