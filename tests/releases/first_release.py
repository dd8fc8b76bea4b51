"""This version with the program of the first release, on loopback: `make first-release-test`.

usage: python3 -m tests.releases.first_release OLD_PROGRAM NEW_PROGRAM
"""

import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests.harness.servers import ENV, Server, until

OLD, NEW = (str(Path(program).resolve()) for program in sys.argv[1:3])
DESIGNS = ("ring", "sequencer", "raft")
DEADLINE = 120


def run(program, *words, text=""):
    command = [program, *words]
    return subprocess.run(
        command,
        input=text,
        capture_output=True,
        text=True,
        env=ENV,
        timeout=DEADLINE,
        check=False,
    )


def wait_until(what, probe):
    return until(what, probe, DEADLINE)


def chats(output):
    return [line for line in map(json.loads, output.splitlines()) if "content" in line]


class Cluster:
    def __init__(self, design, *flags, ids=("n1", "n2", "n3")):
        self.folder = Path(tempfile.mkdtemp())
        self.servers = {n: Server(n, "127.0.0.1", self.folder) for n in ids}
        self.addresses = {n: it.address for n, it in self.servers.items()}
        self.all = ",".join(self.addresses.values())
        self.flags = ["--design", design, "--peers", self.all, *flags]
        self.running = {}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.kill(*self.running)
        if failure:
            print(f"the folders and logs are in {self.folder}")
        else:
            shutil.rmtree(self.folder)

    def launch(self, program, node):
        server = self.running[node] = self.servers[node]
        server.flags = self.flags
        server.start(program=program)

    def start(self, program, *nodes):
        for node in nodes or self.addresses:
            self.launch(program, node)
        self.wait_ready(program)

    def wait_ready(self, program):
        def is_ready(node):
            assert self.running[node].process.poll() is None, (
                self.folder / f"{node}.log"
            ).read_text()
            ready = ["status", "--check", "ready", "--connect", self.addresses[node]]
            return run(program, *ready).returncode == 0

        wait_until("all are ready", lambda: all(map(is_ready, self.running)))

    def kill(self, *nodes):
        for node in nodes:
            self.running.pop(node).kill()

    def status(self, node):
        return json.loads(
            run(
                OLD, "status", "--format", "json", "--connect", self.addresses[node]
            ).stdout
        )

    def write(self, texts, name="Bob Smith"):
        words = ["client", "--connect", self.all, "--name", name, "--room", "Team Room"]
        done = run(OLD, *words, text="".join(f"{text}\n" for text in texts))
        assert done.returncode == 0, done.stderr

    def read(self, node):
        """The texts of the room, as the old client reads them at `node`."""
        words = [
            "client",
            "--connect",
            self.addresses[node],
            "--name",
            f"reader at {node}",
        ]
        # Its own message comes after the history, and the client waits for it.
        words += ["--room", "Team Room", "--history", "100000", "--format", "json"]
        done = run(OLD, *words, text="read\n")
        assert done.returncode == 0, done.stderr
        return [
            chat["content"] for chat in chats(done.stdout) if chat["content"] != "read"
        ]


class OldClient(unittest.TestCase):
    def fail_over(self, design, kills_leader):
        texts = [f"message {number}" for number in range(1000)]
        with Cluster(design, "--registration", "open") as cluster:
            cluster.start(NEW)
            leader = cluster.status("n1")["leader"]
            victim = (
                leader
                if kills_leader
                else next(n for n in cluster.running if n != leader)
            )
            words = [
                "client",
                "--connect",
                f"{cluster.addresses[victim]},{cluster.all}",
            ]
            words += ["--name", "Bob Smith", "--room", "Team Room", "--format", "json"]
            if design != "ring":
                (cluster.folder / "password").write_text("made up")
                words += ["--password-file", cluster.folder / "password"]
            pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
            with subprocess.Popen(
                [OLD, *words], text=True, env=ENV, **pipes
            ) as client:
                client.stdin.write("".join(f"{text}\n" for text in texts))
                client.stdin.close()
                shown = "".join(client.stdout.readline() for _ in range(100))
                cluster.kill(victim)
                shown += client.stdout.read()
                notices = client.stderr.read()
            self.assertEqual(client.returncode, 0, notices)
            self.assertIn(cluster.addresses[victim], notices, "the kill came too late")
            self.assertEqual(
                [(it["content"], it["own"]) for it in chats(shown)],
                [(t, True) for t in texts],
            )
            for node in cluster.running:
                self.assertEqual(cluster.read(node), texts)
            print(
                f"\n{design}, {victim} killed: 1000 sent, 0 lost, 0 twice; {notices.splitlines()[-1]}"
            )

    def test_1000_messages_survive_the_death_of_their_server(self):
        for design in DESIGNS:
            for kills_leader in (False, True):
                with self.subTest(design=design, kills_leader=kills_leader):
                    self.fail_over(design, kills_leader)


class OldData(unittest.TestCase):
    def upgrade(self, design, *flags):
        texts = [f"message {number} {'x' * 200}" for number in range(600)]
        with Cluster(design, "--segment-bytes", "8192", *flags) as cluster:
            cluster.start(OLD)
            cluster.write(texts[:200])
            # One server loses its disk, and later one lags behind in an earlier term.
            if design != "ring":
                cluster.kill("n1")
                shutil.rmtree(cluster.folder / "n1")
                cluster.start(OLD, "n1")
                wait_until(
                    "n1 votes again",
                    lambda: not cluster.status("n2")["order"].get("wiped"),
                )
            cluster.write(texts[200:400])
            cluster.kill(cluster.status("n2")["leader"])
            cluster.write(texts[400:])
            if "--retain" in flags:
                node = next(iter(cluster.running))
                wait_until(
                    "the log has a base",
                    lambda: cluster.status(node)["order"]["starts_after"],
                )
            kept = min((cluster.read(node) for node in cluster.running), key=len)
            cluster.kill(*cluster.running)
            if "--retain" in flags:
                del cluster.flags[-2:]
                # The old servers may have dropped more since then. About 150 fit.
                kept = texts[-100:]
            else:
                self.assertEqual(kept, texts)
            cluster.start(NEW)
            cluster.write(["afterwards"])
            for node in cluster.running:
                wait_until(
                    f"{node} has all",
                    lambda n=node: (
                        cluster.read(n)[-len(kept) - 1 :] == [*kept, "afterwards"]
                    ),
                )
                *read, _ = cluster.read(node)
                self.assertEqual(read, texts[-len(read) :])
                self.assertEqual(
                    run(NEW, "verify", cluster.folder / node).returncode, 0
                )
                self.assertEqual(
                    list((cluster.folder / node).glob("log.*")),
                    [],
                    "a log was set aside",
                )

    def test_a_cluster_with_a_past_is_upgraded(self):
        for design, *flags in [
            ["ring"],
            ["sequencer"],
            ["sequencer", "--retain", "64KiB"],
            ["raft", "--compact-after", "100"],
        ]:
            with self.subTest(design=design, flags=flags):
                self.upgrade(design, *flags)

    def test_the_old_program_opens_a_folder_whose_conversion_was_killed(self):
        texts = [f"message {number}" for number in range(5000)]
        for design in DESIGNS:
            with self.subTest(design=design), Cluster(design, ids=["büro1"]) as cluster:
                cluster.start(OLD)
                cluster.write(texts)
                cluster.kill("büro1")
                cluster.launch(NEW, "büro1")
                wait_until(
                    "it converts", (cluster.folder / "büro1/log.converted").exists
                )
                cluster.kill("büro1")
                for program in (OLD, NEW):
                    cluster.start(program)
                    self.assertEqual(cluster.read("büro1"), texts)
                    cluster.kill("büro1")


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "--verbose", *sys.argv[3:]])
