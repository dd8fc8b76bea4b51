"""`roundtable settings`, and the flags of a repeated `init`, at real servers."""

import json
import re
import socket
import ssl
import time
import urllib.request

from tests.harness.bots import Bot
from tests.harness.browser import DIRECT, PASSWORD
from tests.harness.doors import ask, join, sign_on
from tests.harness.machines import SECRET, MachineCase, Seaweed, run, tokens_in
from tests.harness.providers import Mock
from tests.harness.servers import Client, until


def shown(machine, name):
    lines = machine.operate("settings", "show", name, "--format", "json").stdout.splitlines()
    return [(line["value"], line["source"]) for line in map(json.loads, lines)]


def change(machine, *words, code=0):
    done = machine.operate("settings", "set", *words, code=code)
    return done.stdout + done.stderr


def without_dashes(flags):
    return [str(flag).removeprefix("--") for flag in flags]


def let_pass(seconds):
    end = time.time() + seconds
    until("the messages are old enough", lambda: time.time() > end)


class Settings(MachineCase):
    def test_one_command_changes_all_servers_and_deletes_only_what_was_confirmed(self):
        first, second, third = machines = self.found(self.machines(3))
        bot = Bot(first, "bot")
        for room in ("lobby", "lobby", "tea"):
            bot.post(first, room, "old")
        third.close()
        self.assertRegex(change(second, "FILE_BYTES_MAX", "1 KiB"), r"(?s)file-bytes-max +1KiB +chat.*is left out")
        third.restart(file_bytes_max="1MiB", retain_room="tea=1s")
        until("it has the change", lambda: shown(first, "file-bytes-max") == [("1KiB", "chat")])
        self.assertEqual([bot.ask(it, "POST", "rooms/lobby/files?name=a", bytes(2000))[0] for it in machines], [413] * 3)
        self.assertIn("overrides 1MiB on n3", first.operate("settings").stdout)
        self.assertIn("--retain-room: tea=1s on n3; the default on n1 and n2", first.operate("explain", "--check", code=1).stdout)
        self.assertNotIn("tea=", run("status", "--format", "json", "--connect", third.address).stdout)
        self.assertIn("key", run("settings", "--connect", third.address, code=1).stderr)

        let_pass(2)
        self.assertIn("deletes 3 messages", change(first, "retain=1s", "--dry-run"))
        self.assertIn("deletes 2 messages", change(first, "retain-room", "#Lobby=1s", code=1))
        self.assertEqual(bot.texts(first, "lobby"), ["old", "old"])
        change(first, "retain-room", "#Lobby=1s", "--yes")
        until("they are gone", lambda: not bot.texts(third, "lobby"))
        self.assertEqual(bot.texts(third, "tea"), ["old"])
        self.assertNotIn("differ", first.operate("explain").stdout)
        self.assertRegex(first.operate("settings", "unset", "file-bytes-max").stdout, "1MiB +machine n3")
        self.upload(bot, first, bytes(2000))
        self.assertRegex(third.operate("audit").stdout, "(?s)file-bytes-max to 1KiB.*retain-room to lobby=1s.*unset the setting file-bytes-max")

    def test_any_leader_deletes_only_what_all_machines_would(self):
        limits = {"127.0.0.1": ["--retain=1s"], "127.0.0.2": ["--retain-room=a=1s,c=1s"], "127.0.0.3": ["--retain-room=a=1d,b=1s,c=2s"]}
        cluster = self.cluster(list(limits), flags_of=limits.get)
        bot, server = Bot(cluster, "bot"), cluster.servers[0]
        for room in "abc":
            bot.post(server, room, "old")
        until("the last one is gone", lambda: not bot.texts(server, "c"))
        self.assertEqual([bot.texts(server, room) for room in "ab"], [["old"], ["old"]])

    def test_a_slip_changes_nothing(self):
        (only,) = self.found(self.machines(1))
        for words, code, reason in [
            (["retian", "1d"], 2, "did you mean retain?"),
            (["listen", "127.0.0.1:1"], 2, "belongs to each machine"),
            (["retain"], 2, "needs a value"),
            (["retain=1d", "retain=2d"], 2, "twice"),
            (["s3-credentials", SECRET], 2, "takes a file"),
            (["rooms-max=9", "retain=6m"], 1, "ambiguous"),
            (["retain-room=lobyb=1d"], 1, "no room"),
            (["chat-url="], 1, "needs a value"),
            (["oidc-groups", "a" * 5000], 1, "4096 bytes"),
            (["backup-keep=0"], 1, "not in 1"),
            (["backup-every=none"], 1, "cannot be turned off"),
            (["backup-to=~/saved"], 1, "full path"),
            (["backup-to", only.key], 1, "Not a directory"),
            (["backup-to", only.data / "saved"], 1, "data folder"),
            (["files-at=s3://chat"], 1, "s3-endpoint"),
            (["oidc-client-id=chat"], 1, "needs both"),
            (["passwords=no"], 1, "only tokens"),
        ]:
            with self.subTest(reason):
                said = change(only, *words, code=code)
                self.assertEqual([reason in said, SECRET in said], [True, False], said)
        self.assertNotIn("setting", only.operate("audit").stdout)

    def test_off_and_no_turn_a_setting_off(self):
        (only,) = self.found(self.machines(1))
        for word in ("off", " No "):
            for name, value in [("smtp-server", "none"), ("smtp-password-file", "none"), ("chat-url", "none"), ("backup-to", "none"), ("retain", "everything")]:
                said = only.operate("settings", "set", f"{name}={word}", "--yes", "--format", "json").stdout
                self.assertEqual(json.loads(said)["value"], value, name)

    def test_logins_and_the_name_change_without_a_restart(self):
        cluster, mock = self.cluster(["127.0.0.1"], has_key=True), self.closing(Mock(self.folder()))
        (server,) = cluster.servers
        cluster.add_user("bob", PASSWORD)
        with Client(server, "guest") as guest, Client(server, "bob", PASSWORD) as bob:
            cluster.operate("settings", "set", "guests=no", "chat-url=chat.test")
            self.assertRaisesRegex((AssertionError, OSError), "closed|reset|pipe", guest.say, "still here?")
            bob.say("still here")
            cluster.operate("settings", "set", *without_dashes([it for it in mock.flags if it not in ("--guests", "no")]), "passwords=no")
            self.assertRaisesRegex((AssertionError, OSError), "closed|reset|pipe", bob.say, "and now?")
        self.assertEqual([join(server, "bob"), sign_on(server, mock, "ann")["name"]], ["PASSWORDS_OFF", "ann"])
        cluster.operate("settings", "set", "oidc-groups=others,Our staff:remove")
        self.assertIn("reason", sign_on(server, mock, "ann"))
        cluster.operate("settings", "set", "oidc-issuer=none", "passwords=yes")
        self.assertIn("no identity provider", ask(server, "LOGIN", {"kind": "jwt", "jwt": "a.b.c"})["reason"])

        request = urllib.request.Request(f"http://{server.address}/certificate/authority.crt", headers={"Host": "chat.test"})
        with DIRECT.open(request) as answer, socket.create_connection((server.ip, server.port)) as plain:
            ssl.create_default_context(cadata=answer.read().decode()).wrap_socket(plain, server_hostname="chat.test").close()

    def test_the_rules_for_logins_hold_at_all_sites(self):
        main, lyon = self.machines(2)
        token, _ = tokens_in(main.set_up("init"))
        main.restart(retain="1d")
        change(main, "passwords=with-code", "retain=9d")
        lyon.set_up("join", token, "--site", "lyon")
        until("the new site has it", lambda: shown(lyon, "passwords") == [("with-code", "chat")])
        self.assertEqual(shown(lyon, "retain"), [("everything", "default")])
        change(lyon, "passwords=no", "--yes")
        until("the first site follows", lambda: join(main, "admin") == "PASSWORDS_OFF")
        self.assertIn("no guests", change(main, "guests=yes", code=1))

    def test_files_move_to_a_bucket_and_back_and_a_restore_waits_for_its_places(self):
        store, (old, new) = self.closing(Seaweed(self.folder())).wait(), self.machines(2)
        old.set_up("init")
        bot = Bot(old, "bot")
        _, file = self.upload(bot, old, b"bytes")
        said = change(old, "files-at=s3://chat/a", "backup-to=s3://chat/a", "file-cache=0", "rooms-max=77", *without_dashes(store.flags))
        until("the file has moved", lambda: store.names("a/files/") and old.cached_bytes() == 0)
        old.restart()
        old.back_up()
        said += "".join(old.operate(command, "--format", "json").stdout for command in ("settings", "status", "audit", "explain"))
        self.assertNotIn(SECRET, said + (old.folder / "server.log").read_text())
        self.assertIn("1 of the shared files would stay behind", change(old, "files-at=none", code=1))

        said = new.set_up("init", "--restore", "s3://chat/a", "--key-file", old.key, *store.flags).stdout
        self.assertEqual([shown(new, name) for name in ("rooms-max", "files-at")], [[("77", "chat")], [("none", "default")]])
        self.assertIn(f'complete in {new.folder / "backups"}', new.operate("backups", "now").stdout)
        old.close()
        self.assertRegex(new.operate(*re.search(r"backups take-over \w+", said)[0].split(), "--yes").stdout, "owns the files .* and the backups")
        new.back_up()
        until("the disk is a cache again", lambda: new.cached_bytes() == 0)
        change(new, "file-cache=all")
        until("the file is back", lambda: new.operate("settings", "unset", "files-at", code=None).returncode == 0)
        store.close()
        self.assertEqual(bot.ask(new, "GET", f"files/{file}"), (200, b"bytes"))
        self.upload(bot, new, b"more")

    def test_a_backup_has_the_flags_of_its_machine(self):
        (old, new), place = self.machines(2), self.folder()
        old.set_up("init", "--backup-to", place, "--backup-keep=3")
        old.restart(passwords="with-code", retain="9d")
        old.back_up()
        self.assertIn(f"retain 9d, backup-to {place}.", new.set_up("init", "--restore", place, "--key-file", old.key, "--backup-keep=4").stdout)
        self.assertEqual([shown(new, name)[0][0] for name in ("passwords", "backup-keep", "retain", "backup-to")], ["with-code", "4", "everything", str(new.folder / "backups")])

    def test_a_shared_place_keeps_the_backups_that_any_machine_would(self):
        place = self.folder()
        first, second = self.found(self.machines(2), "--backup-to", place, "--backup-keep=1")
        second.restart(backup_keep=9)
        made = [first.back_up() for _ in range(2)]
        self.assertIn(made[0], run("backups", "list", place, "--key-file", first.key).stdout)
        self.assertIn("all backups but the newest 1", change(first, "backup-keep=1", "--yes"))
        until("one is left", lambda: len(list(place.glob("backups/*/done/*"))) == 1)
        first.back_up()
        self.assertNotIn("vanished", first.operate("explain").stdout)

    def test_a_repeated_init_applies_or_refuses_and_reads_what_the_server_reads(self):
        (only,), place = self.found(self.machines(1)), self.folder()
        pid, file = only.pid(), only.folder / "settings.json"
        for _ in range(2):
            self.assertIn("has written there", only.set_up("init", "--backup-to", place).stdout)
        only.back_up()
        self.assertEqual([only.pid(), only.operate("audit").stdout.count("backup-to")], [pid, 1])
        for flag in ("--id=other", "--advertise=127.0.0.1:1", "--listen=127.0.0.1:1", "--admin=other", "--authority-for=?"):
            self.assertIn(flag.split("=")[0], run("init", "--dir", only.folder, flag, code=2).stderr)
        only.set_up("init", "--authority-for=chat.test")
        self.assertEqual([only.pid() == pid, "chat.test" in file.read_text()], [False, True])
        only.close()
        file.write_text(file.read_text().replace("key_file", "Key-File"), "utf-16")
        only.set_up("init")
        only.close()
        file.write_text(file.read_text("utf-16").replace("{", '{"backup_dir": "a",'))
        self.assertIn("backup-dir", only.set_up("init", code=1).stderr)
