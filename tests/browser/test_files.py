"""Shared files on real servers, with TLS and accounts, and in the commands for data folders."""

import json
import os
import re
import tempfile
import time
import unittest
import urllib.parse
from pathlib import Path

from tests.harness.servers import until
from tests.harness.sharing import Sharer, Team

PASSWORD = "a long enough phrase"
PICTURE = b"\x89PNG\r\n\x1a\n" + os.urandom(200_000)
HOSTILE = '计划 "a";\r\nSet-Cookie: x=1\r\n/../../evil.png'


def damage(path: Path) -> None:
    with path.open("r+b") as file:
        file.write(b"damage")


def files_in(backup: Path) -> set[Path]:
    return set(backup.glob("backups/*/files/*"))


class FilesCase(unittest.TestCase):
    def team(self, count: int, *flags: str) -> tuple[Team, Sharer]:
        """Servers, and the admin alice at the first one."""
        team = Team(Path(self.enterContext(tempfile.TemporaryDirectory())), count, "--guests", "no", *flags)
        self.addCleanup(team.close)
        team.wait().add_user("alice", PASSWORD, "--role", "admin")
        return team, self.enterContext(Sharer(team.servers[0], "alice", PASSWORD))

    def refused(self, reason: str):
        return self.assertRaisesRegex(AssertionError, reason)

    def command(self, team: Team, *words: str | Path, fails: bool = False) -> str:
        done = team.run(*words, *team.key, check=False)
        self.assertEqual(done.returncode, int(fails), done.stderr)
        return done.stdout + done.stderr


class Transfers(FilesCase):
    def test_limits_headers_and_rights(self) -> None:
        team, alice = self.team(1, "--file-bytes-max", "1MiB", "--file-quota", "2MiB")
        self.check_limits(alice)
        self.check_headers(team, alice)
        self.check_rights(team, alice)

    def check_limits(self, alice: Sharer) -> None:
        with self.refused("LIMIT_REACHED.* 1 MiB .--file-bytes-max"):
            alice.reserve((1 << 20) + 1)
        reserved = [alice.reserve(1 << 20)[0] for _ in range(2)]
        with self.refused("LIMIT_REACHED.* 2 MiB .--file-quota"):
            alice.reserve(1)
        with self.refused("CHANGE_REFUSED"):
            alice.attach(reserved[0])
        for file in reserved:
            alice.ask("CANCEL_UPLOAD", content={"file": file})

    def check_headers(self, team: Team, alice: Sharer) -> None:
        server, size = team.servers[0], len(PICTURE)
        path = alice.path(team.share(alice, PICTURE, HOSTILE))
        status, headers, body = team.http(server, "GET", path)
        self.assertEqual((status, headers["Content-Type"], headers["Set-Cookie"], body), (200, "image/png", None, PICTURE))
        self.assertEqual(headers["Content-Disposition"], "inline; filename*=UTF-8''" + urllib.parse.quote(re.sub("[\r\n/]", "_", HOSTILE)))
        # As nginx passes it on.
        self.assertEqual(team.http(server, "GET", urllib.parse.quote(urllib.parse.unquote(path), safe="/;:=")).status, 200)
        self.assertEqual(list(team.folder.rglob("*evil*")), [])
        for asked, wanted in [
            ("100-", (206, f"bytes 100-{size - 1}/{size}", PICTURE[100:])),
            ("2-4", (206, f"bytes 2-4/{size}", PICTURE[2:5])),
            (f"{size}-", (416, f"bytes */{size}", b"")),
        ]:
            status, headers, body = team.http(server, "GET", path, headers={"Range": f"bytes={asked}"})
            self.assertEqual((status, headers["Content-Range"], body), wanted)
        for tag, wanted in [(headers["ETag"], PICTURE[2:5]), ('"other"', PICTURE)]:
            self.assertEqual(team.http(server, "GET", path, headers={"Range": "bytes=2-4", "If-Range": tag}).body, wanted)
        self.assertEqual(team.http(server, "GET", path + "x").status, 404)
        for name, data in [("a.svg", b"<svg onload='alert(1)'/>"), ("a.html", b"<html>"), ("a.png", b"<script>"), ("empty", b"")]:
            _, headers, body = team.http(server, "GET", alice.path(team.share(alice, data, name)))
            told = [headers[it] for it in ("Content-Type", "Content-Disposition", "X-Content-Type-Options")]
            self.assertEqual([*told, body], ["application/octet-stream", f"attachment; filename*=UTF-8''{name}", "nosniff", data])
        pdf, disguised = (alice.path(team.share(alice, data, "a.pdf")) for data in (b"%PDF-1.4\n", b"<html>%PDF-1.4"))
        for asked, wanted in [
            (f"{pdf}?view=pdf", ["application/pdf", "inline"]),
            (pdf, ["application/octet-stream", "attachment"]),
            (f"{disguised}?view=pdf", ["application/octet-stream", "attachment"]),
        ]:
            headers = team.http(server, "GET", asked).headers
            self.assertEqual([headers["Content-Type"], headers["Content-Disposition"].split(";")[0]], wanted)
            self.assertRegex(headers["Content-Security-Policy"], "^default-src 'none';.* sandbox$")
            self.assertEqual(headers["X-Content-Type-Options"], "nosniff")
        # WebKit draws no PDF in a sandbox.
        safari = "Mozilla/5.0 (Macintosh) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.0 Safari/605.1.15"
        chromium = "Mozilla/5.0 (X11) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Safari/537.36"
        for path, agent, has_sandbox in [(pdf, safari, False), (pdf, chromium, True), (disguised, safari, True)]:
            policy = team.http(server, "GET", f"{path}?view=pdf", headers={"User-Agent": agent}).headers["Content-Security-Policy"]
            self.assertEqual((policy.startswith("default-src 'none';"), "sandbox" in policy), (True, has_sandbox))

    def check_rights(self, team: Team, alice: Sharer) -> None:
        def access(change: str | dict[str, str]) -> None:
            alice.ask("ACCOUNT", content={"kind": "access", "room": "board", "change": change})

        server = team.servers[0]
        team.add_user("bob", PASSWORD)
        bob = self.enterContext(Sharer(server, "bob", PASSWORD))
        alice.ask("JOIN_ROOM", room_id="board")
        access("private")
        file, upload = alice.reserve(6)
        self.assertEqual(team.http(server, "PUT", upload, b"secret").status, 204)
        with self.refused("CHANGE_REFUSED"):
            bob.attach(file)
        alice.attach(file, "board")
        with self.refused("no such file"):
            bob.path(file)
        access({"invite": "bob"})
        path = bob.path(file)
        self.assertEqual(team.http(server, "GET", path).body, b"secret")
        access({"exclude": "bob"})
        self.assertEqual(team.http(server, "GET", path).status, 404)
        self.assertEqual(team.http(server, "GET", alice.path(file)).body, b"secret")


class Faults(FilesCase):
    def test_files_survive_a_dead_server_damage_and_a_wiped_disk(self) -> None:
        team, _ = self.team(3)
        n1, n2, n3 = team.servers
        alice = self.enterContext(Sharer(n2, "alice", PASSWORD))
        file, upload = alice.reserve(len(PICTURE))
        broken = team.connect(n1)
        self.addCleanup(broken.close)
        broken.request("PUT", upload, PICTURE[:1000], {"Content-Length": str(len(PICTURE))})
        until("n1 takes the upload", lambda: list(team.folder.glob("n1/files/part-*")))
        n1.kill()
        self.assertEqual(team.http(n3, "PUT", upload, PICTURE).status, 204)
        team.wait(n2, n3)
        alice.attach(file)
        self.assertEqual(len(team.copies(file)), 2)
        n1.start()
        team.wait_until_whole()
        self.assertEqual(list(team.folder.glob("n1/files/*")), team.copies(file, n1))

        path, [copy] = alice.path(file), team.copies(file, n1)
        damage(copy)
        self.assertEqual([team.http(n1, "GET", path).body, copy.read_bytes()], [PICTURE] * 2)

        team.wipe(n3)
        n3.start()
        team.wait_until_whole()
        self.assertEqual([it.read_bytes() for it in team.copies(file)], [PICTURE] * 3)
        self.assertEqual(team.http(n3, "GET", path).body, PICTURE)

    def test_retention_erases_files(self) -> None:
        team, alice = self.team(1, "--erase-within", "1s", "--retain", "1s")
        file = team.share(alice, PICTURE)
        until("it is erased", lambda: not team.copies(file))

    def test_deleted_old_and_cancelled_files_are_erased_also_in_the_backup(self) -> None:
        team, alice = self.team(1, "--erase-within", "4s", "--retain-room", "brief=1s")
        server = team.servers[0]
        alice.ask("JOIN_ROOM", room_id="brief")
        kept, deleted = (team.share(alice, PICTURE) for _ in range(2))
        cancelled, upload = alice.reserve(1)
        self.assertEqual(team.http(server, "PUT", upload, b"x").status, 204)
        backup = team.folder / "backup"
        self.command(team, "backup", team.folder / "n1", backup)
        self.assertEqual(len(files_in(backup)), 3)
        old, path = team.share(alice, PICTURE, room="brief"), alice.path(deleted)
        alice.ask("CANCEL_UPLOAD", content={"file": cancelled})
        alice.delete(deleted)
        self.assertEqual(team.http(server, "GET", path).status, 404)

        # A server that restarts often must not begin the time anew.
        def is_erased() -> bool:
            time.sleep(0.5)
            server.kill()
            server.start()
            team.wait()
            return not team.copies(deleted) + team.copies(cancelled)

        until("both are erased", is_erased)
        until("the old one is erased", lambda: list(team.folder.glob("n1/files/*")) == team.copies(kept))
        self.assertEqual(team.copies(old), [])
        self.command(team, "backup", team.folder / "n1", backup)
        self.assertEqual(len(files_in(backup)), 1)
        self.assertIn("intact: 1", self.command(team, "verify", backup))


class Commands(FilesCase):
    def test_backup_verify_and_restore(self) -> None:
        team, alice = self.team(1)
        server, data, backup = team.servers[0], team.folder / "n1", team.folder / "backup"
        first = team.share(alice, PICTURE)
        self.command(team, "backup", data, backup)
        [saved] = files_in(backup)
        moment, inode = int(time.time()) + 1, saved.stat().st_ino
        until("that second has passed", lambda: time.time() > moment + 0.1)
        alice.delete(first)
        second = team.share(alice, b"later")
        self.command(team, "backup", data, backup)
        self.assertEqual(saved.stat().st_ino, inode)

        [own], [saved] = team.copies(second), files_in(backup) - {saved}
        damage(saved)
        self.assertRegex(self.command(team, "verify", backup, fails=True), rf"files/{second}-\w+ is damaged")
        self.command(team, "backup", data, backup)
        for spoil, fault in [(damage, "damaged"), (Path.unlink, "missing")]:
            spoil(own)
            self.assertRegex(self.command(team, "verify", data, fails=True), f"the file {second} .* is {fault}")
            self.command(team, "backup", data, backup)
            self.assertIn("intact: 1", self.command(team, "verify", backup))
        self.assertRegex(self.command(team, "backup", data, team.folder / "other", fails=True), "is missing; all else was copied")
        self.assertRegex(self.command(team, "restore", data, team.folder / "partly"), f"warning: .* the file {second} .* is missing")
        self.check_reports_one_missing(team)

        flags = server.flags
        local = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(moment))
        for words, file, content in [([], second, b"later"), (["--until", local], first, PICTURE)]:
            team.wipe(server)
            server.flags = [*flags, "--recover", self.command(team, "restore", backup, data, *words).split("--recover ")[1].strip()]
            server.start()
            team.wait()
            with Sharer(server, "alice", PASSWORD) as again:
                self.assertEqual(team.http(server, "GET", again.path(file)).body, content)
        self.assertEqual(team.copies(second), [])

    def check_reports_one_missing(self, team: Team) -> None:
        def metrics() -> bytes:
            return team.http(team.servers[0], "GET", "/metrics").body

        until("it notices", lambda: b"\nroundtable_missing_files 1\n" in metrics())
        self.assertNotIn(b"missing_files_", metrics())
        told = [line for line in team.operate("status").stdout.splitlines() if "missing" in line]
        self.assertEqual(told, ["files    1 missing here"])
        self.assertIn("n1 lacks 1 shared file.", team.operate("explain").stdout)

    def test_export_has_the_files_of_its_account_only(self) -> None:
        team, alice = self.team(1)
        team.add_user("bob", PASSWORD)
        team.share(self.enterContext(Sharer(team.servers[0], "bob", PASSWORD)), b"of bob")
        file = team.share(alice, PICTURE, HOSTILE)
        out = team.folder / "out"
        lines = self.command(team, "export", team.folder / "n1", "alice", "--files-to", out).splitlines()
        [listed] = [it["file"] for it in map(json.loads, lines) if "file" in it]
        self.assertEqual([listed[it] for it in ("file", "name", "size", "room_id")], [file, HOSTILE, len(PICTURE), "lobby"])
        self.assertEqual({it.name: it.read_bytes() for it in out.iterdir()}, {listed["stored_as"]: PICTURE})
