"""The make targets that a student types, in the repository and in the handout that HANDOUT names."""

import os
import re
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.servers import free_port, until

HANDOUT = Path(os.environ["HANDOUT"])
ROOT = Path(__file__).parents[2]
TYPED = ("O'Brien", 'a"b', "Ke$ha", "a,b;`c`\\n")


class Arguments(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.printer = self.folder / "cargo"
        self.printer.write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
        self.printer.chmod(0o755)

    def make(self, folder, *words):
        """The arguments that the target gives to cargo or the program. Both only print them here."""
        env = {**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}", "MAKEFLAGS": ""}
        command = ["make", "--silent", "MINE=1", "BUILD=true", f"PROGRAM={self.printer}", *words]
        return subprocess.check_output(command, cwd=folder, env=env, text=True).splitlines()

    def test_a_name_and_a_room_arrive_as_typed(self):
        one_room = ["total-order-client", "textbook-raft-client", "gossip-client"]
        for folder, many_rooms in ((ROOT, ["textbook-client", "client"]), (HANDOUT, ["textbook-client", "node-client"])):
            for target in many_rooms + one_room:
                for text in TYPED:
                    with self.subTest(folder=folder, target=target, text=text):
                        arguments = self.make(folder, target, f"NAME={text}", f"ROOM=#{text}")
                        self.assertIn(text, arguments)
                        self.assertEqual(f"#{text}" in arguments, target in many_rooms)

    def test_folders_labs_and_the_help_take_an_apostrophe(self):
        self.assertIn("--from=O'Brien", self.make(ROOT, "grade", "LAB=framing", "FROM=O'Brien"))
        self.assertIn("O'Brien/n1", self.make(ROOT, "node1", "DATA=O'Brien"))
        self.assertIn("O'Brien", self.make(HANDOUT, "grade", "LAB=O'Brien"))
        for target in ("help", "help-all"):
            self.assertIn("NAME=O'Brien", " ".join(self.make(ROOT, target, "NAME=O'Brien")))

    def test_the_textbooks_tests_run_alone_or_with_those_of_the_other_small_programs(self):
        self.assertEqual(self.make(ROOT, "textbook-test"), ["test", "--locked", "--package", "textbook"])
        self.assertEqual(self.make(ROOT, "textbooks-test"), ["test", "--locked", "--package", "textbook*"])


class ThreeNodes(unittest.TestCase):
    def start(self, *ports):
        """Runs the script of `make textbook`. With port 0, a node takes any free port."""
        self.screen = Path(self.enterContext(tempfile.TemporaryDirectory()), "screen")
        program = next(HANDOUT.glob("bin/*/textbook"))
        command = ["sh", "textbook/cluster.sh", program, *ports, "--discovery-port", str(min(free_port(), 65000))]
        with self.screen.open("w") as screen:
            script = subprocess.Popen(command, cwd=ROOT, env={**os.environ, "RUST_LOG": "info"}, stdin=subprocess.DEVNULL, stdout=screen, stderr=screen)
        self.addCleanup(script.wait)
        self.addCleanup(script.terminate)
        return script

    def test_the_hints_follow_the_start_of_all_nodes(self):
        self.start("0", "0", "0")
        until("the hints", lambda: "ctrl-c stops" in self.screen.read_text())
        log, hints = self.screen.read_text().split("n1 is process")
        self.assertEqual(log.count("listens on"), 3, log)
        self.assertEqual(re.findall(r"kill -9 (\d+)", hints), re.findall(r"n3 is process (\d+)", hints))

    def test_a_port_in_use_stops_all_nodes_and_no_process_is_offered(self):
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        script = self.start("0", str(taken.getsockname()[1]), "0")
        until("the script ends", lambda: script.poll() is not None)
        screen = self.screen.read_text()
        self.assertEqual((script.returncode, screen.count("(ended)")), (1, 3), screen)
        self.assertRegex(screen, r"(?s)cannot listen on.*n2 did not start")
        self.assertNotRegex(screen, "n2 listens|kill -9|is process")
