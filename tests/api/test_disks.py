"""Only a wrong checksum is damage. The server here is alone, so it has the only copy of everything."""

import contextlib
import http.client
import itertools
import os
import re
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import DEADLINE, ENV, PROGRAM, Cluster, Server, until

# Long enough for two blocks.
TEXTS = [f"tea {number}" + " leaf" * 7000 for number in range(2)]
FILE = b"the only copy"
QUICK = ["--server-timeout-ms", "300"]
AT_ONCE = 6


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@unittest.skipUnless(sys.platform == "linux", "it needs /proc and LD_PRELOAD")
class Disks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        cls.library, cls.data = cls.folder / "failing_reads.so", cls.folder / "n1"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", cls.library, Path(__file__).with_name("failing_reads.c"), "-ldl"], check=True)
        with contextlib.closing(Cluster(cls.folder, ["127.0.0.1"], *QUICK, "--erase-within", "4s")) as cls.cluster:
            [server] = cls.cluster.wait().servers
            cls.bot = Bot(cls.cluster, "ci")
            for text in TEXTS:
                cls.bot.post(server, "lobby", text)
            cls.bot.make(server, "files")
            cls.file = cls.upload(server, FILE)

            def names_blocks():
                with contextlib.suppress(FileNotFoundError):
                    return [path.read_bytes().count(b'"block":') for path in cls.data.glob("log/*.snapshot")] == [2, 2]

            until("both snapshots name the blocks", names_blocks)
            server.kill()
            server.flags = ["--design", "raft", *QUICK]
            server.start()
            until("it serves all", lambda: cls.serves_all(server))
            server.process.terminate()
            server.process.wait()

    @classmethod
    def upload(cls, server, data):
        _, posted = cls.bot.ask(server, "POST", "rooms/files/files?name=a", data)
        return "files/{id}".format(**cls.bot.ask(server, "GET", f"rooms/files/messages/{posted['id']}")[1]["files"][0])

    @classmethod
    def serves_all(cls, server):
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(cls.bot.connect(server)) as link:
            texts = [it["text"] for it in cls.bot.ask(link, "GET", "rooms/lobby/messages")[1].get("messages", [])]
            return texts == TEXTS and cls.bot.ask(link, "GET", cls.file) == (200, FILE) and cls.bot.ask(link, "GET", "search?q=tea")[1].get("messages")

    @contextlib.contextmanager
    def copy(self):
        """A server that is not started yet, and its copy of the data folder."""
        with tempfile.TemporaryDirectory(dir=self.folder) as folder:
            server = Server("n1", "127.0.0.1", Path(folder))
            server.flags = ["--design", "raft", *QUICK]
            try:
                yield server, shutil.copytree(self.data, server.folder / "n1")
            finally:
                if server.process:
                    server.kill()

    def failing(self, below, notes, at, count):
        notes.touch()
        return {**ENV, "LD_PRELOAD": self.library, "FAIL_BELOW": below, "FAIL_NOTES": notes, "FAIL_AT": str(at), "FAIL_COUNT": str(count)}

    def in_turn(self, attempt):
        """Calls `attempt` with 1, 2, 3 and so on, until no read fails any more. Returns the reads that have failed."""
        failed = []
        with ThreadPoolExecutor(AT_ONCE) as pool:
            for first in itertools.count(1, AT_ONCE):
                failed += pool.map(attempt, range(first, first + AT_ONCE))
                if not any(failed[-AT_ONCE:]):
                    return "".join(failed)

    def serve_with_errors(self, at, count, only="*"):
        with self.copy() as (server, data), open(data / "search/index.sqlite", "rb") as index:
            kept = {path: content for path, content in contents(data).items() if path.parent.name in ("log", "history", "files")}
            notes, disk = server.folder / "notes", re.search('"disk_id".*', (data / "node.json").read_text())[0]
            # With it, a server gives up what it takes for lost.
            server.flags.append("--repair")
            server.start({**self.failing(data, notes, at, count), "FAIL_ONLY": only})
            until(f"it recovers from error {at}, or stops", lambda: server.process.poll() is not None or self.serves_all(server))
            failed = notes.read_text()
            if server.process.poll() is not None:
                server.start()
                until(f"it starts after {failed}", lambda: self.serves_all(server))
            server.kill()
            about, now = failed + (server.folder / "n1.log").read_text(), contents(data)
            self.assertEqual([path for path in kept if path not in now or not now[path].startswith(kept[path])], [], about)
            self.assertEqual([*data.rglob("*damaged*"), *data.glob("log.*")], [], about)
            self.assertIn(disk, (data / "node.json").read_text(), about)
            self.assertEqual(os.fstat(index.fileno()).st_nlink, 1, about)
            return failed

    def test_each_read_of_a_server_fails_in_turn(self):
        count = int(os.environ.get("FAIL_COUNT", "1"))
        self.in_turn(lambda at: self.serve_with_errors(at, count))
        # Threads read side by side, so a call can have another number in each run, and be missed.
        for call, file in itertools.product(["open", "read"], ["files/[0-9]*-", "history/blocks", "search/index", "log/*.snapshot", "log/*.jsonl"]):
            self.assertTrue(self.serve_with_errors(1, count, f"{call} /{file}*"), f"no {call} of {file} has failed")

    def test_each_read_of_a_backup_fails_in_turn(self):
        earlier = self.folder / "backup"
        self.cluster.run("backup", self.data, earlier)

        def attempt(at):
            with self.copy() as (server, data):
                backup, notes = shutil.copytree(earlier, server.folder / "n1-backup"), server.folder / "notes"
                kept = contents(data)
                done = subprocess.run([PROGRAM, "backup", data, backup], env=self.failing(data, notes, at, 1), capture_output=True, text=True, check=False)
                self.assertEqual(contents(data), kept, notes.read_text())
                self.assertNotRegex(done.stderr, "damaged|--repair", notes.read_text())
                self.assertIn("intact: 1", self.cluster.run("verify", backup).stdout, notes.read_text())
                return notes.read_text()

        self.assertRegex(self.in_turn(attempt), "(?s)read /history/blocks.sqlite.*read -backup/backups/")

    def test_a_lasting_error_is_reported_and_the_server_recovers_when_it_ends(self):
        for part, warning in [("history/blocks.sqlite", "cannot use the store"), ("search/", "is opened again"), ("files/", "cannot read")]:
            with self.subTest(part), self.copy() as (server, data):
                notes, log = server.folder / "notes", server.folder / "n1.log"
                server.flags.append("--repair")
                server.start(self.failing(f"{data}/{part}", notes, 2, 10**9))
                self.cluster.wait(server)
                self.assertEqual(self.bot.ask(server, "GET", self.file)[0], 503 if part == "files/" else 200)
                until("it warns", lambda log=log, warning=warning: warning in log.read_text())
                notes.unlink()
                until("it recovers", lambda server=server: self.serves_all(server))
                self.assertNotRegex(log.read_text(), "damaged|built again")

    def test_a_second_name_of_the_store_stops_the_start_and_changes_nothing(self):
        with self.copy() as (server, data):
            os.link(data / "history/blocks.sqlite", server.folder / "yesterday")
            kept = contents(data)
            server.start()
            self.assertNotEqual(server.process.wait(DEADLINE), 0)
            self.assertIn("hard links", (server.folder / "n1.log").read_text())
            self.assertEqual(contents(data), kept)

    def test_a_search_has_a_damaged_index_built_again(self):
        with self.copy() as (server, data):
            with contextlib.closing(sqlite3.connect(data / "search/index.sqlite")) as index, index:
                index.execute("UPDATE words_config SET k = 'wersion' WHERE k = 'version'")
            server.start()
            until("it finds the messages", lambda: self.serves_all(server))
            self.assertIn("is built again", (server.folder / "n1.log").read_text())

    def test_a_file_is_checked_again_when_it_changes_and_a_damaged_one_stays(self):
        with self.copy() as (server, data):
            server.start()
            self.cluster.wait(server)
            film = bytes(2**20)
            file = self.upload(server, film)
            self.assertEqual(self.bot.ask(server, "GET", file), (200, film))
            [path], counters = data.glob(f"{file}-*"), Path(f"/proc/{server.process.pid}/io")
            before, tag = int(counters.read_text().split()[1]), path.name.partition("-")[2]
            for method, headers, status in [("GET", {"Range": "bytes=0-0"}, 206), ("HEAD", {}, 200), ("GET", {"If-None-Match": f'"{tag}"'}, 304)]:
                self.assertEqual(self.bot.ask(server, method, file, None, headers)[0], status)
            self.assertLess(int(counters.read_text().split()[1]) - before, len(film))

            path.write_bytes(b"x" + film[1:])
            self.assertEqual((self.bot.ask(server, "GET", file)[0], path.stat().st_size), (503, len(film)))
            path.write_bytes(film)
            self.assertEqual(self.bot.ask(server, "GET", file), (200, film))

    def test_offline_commands_keep_owner_and_mode(self):
        with self.copy() as (server, data):
            backup, restored, key = (server.folder / name for name in ["backup", "restored", "key"])
            self.cluster.run("key", "create", key)
            self.cluster.run("backup", data, backup)
            restored.mkdir()
            # Only root can work on the files of another user.
            owner = (os.geteuid(), os.getegid()) if os.geteuid() else (65534, 65534)
            modes = {path: 0o750 if path.is_dir() else 0o640 for folder in [data, backup] for path in [folder, *folder.rglob("*")]}
            for path, mode in {**modes, restored: 0o700}.items():
                os.chown(path, *owner)
                path.chmod(mode)
            self.cluster.run("backup", data, backup)
            self.cluster.run("restore", backup, restored)
            self.cluster.run("key", "seal", data, "--key-file", key)
            # The second backup has replaced the first one.
            modes = {path: mode for path, mode in modes.items() if backup not in path.parents or path.exists()}
            self.assertEqual({path: path.stat().st_mode & 0o777 for path in modes}, modes)
            self.assertEqual([path for path in server.folder.glob("*/**/*") if (path.stat().st_uid, path.stat().st_gid) != owner], [])
