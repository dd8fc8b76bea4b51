"""A node of the textbook in a shell's terminal. `make textbook-copy-test` runs this."""

import os
import re
import select
import shlex
import signal
import subprocess
import unittest
from pathlib import Path

from tests.harness.servers import free_port, until

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / "textbook"
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
ENV = {**os.environ, "CARGO_TARGET_DIR": str(TARGET), "MAKEFLAGS": "", "RUST_LOG": "info", "TERM": "dumb", "HISTFILE": ""}


class Input(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(["cargo", "build", "--quiet", "--locked"], cwd=FOLDER, env=ENV, check=True)

    def setUp(self):
        options = f"--discovery-port {min(free_port(), 65000)}"
        self.program = f"{shlex.quote(str(TARGET / 'debug/textbook'))} server n1 {options}"
        self.make = f"make node1 PORT1=0 OPTIONS='{options}'"
        self.unread = ""
        self.terminal, theirs = os.openpty()
        # In a new session, bash takes control of the terminal that is its input.
        shell = subprocess.Popen(["bash", "--norc", "-i"], cwd=FOLDER, env=ENV, stdin=theirs, stdout=theirs, stderr=theirs, start_new_session=True)
        os.close(theirs)
        self.addCleanup(shell.wait)
        # This ends a shell that has missed the signal, and waits for input.
        self.addCleanup(os.close, self.terminal)
        # The shell passes this signal on to its jobs.
        self.addCleanup(shell.send_signal, signal.SIGHUP)

    def type(self, keys):
        os.write(self.terminal, keys.encode())

    def sees(self, pattern):
        """Waits for `pattern` behind the previous match."""

        def has_appeared():
            while select.select([self.terminal], [], [], 0)[0]:
                self.unread += os.read(self.terminal, 4096).decode(errors="replace")
            return re.search(pattern, self.unread)

        until(f"the terminal shows {pattern}", has_appeared)
        self.unread = re.split(pattern, self.unread, maxsplit=1)[1]

    def shell_answers(self):
        self.type("echo shell $((6 * 7))\n")
        self.sees("shell 42")

    def test_quit_and_ctrl_d_stop_a_node_in_the_foreground(self):
        for command in (self.program, self.make):
            for keys in ("quit\n", "\x04"):
                self.type(f"{command}\n")
                self.sees("n1 listens")
                self.type(keys)
                self.sees("n1 has stopped")
                self.shell_answers()

    def test_a_node_without_input_runs_and_leaves_the_terminal_to_the_shell(self):
        for command in (self.program, self.make):
            self.type(f"{command} </dev/null &\n")
            self.sees("n1 leads n1")
            self.shell_answers()
            self.type("kill %%; wait\n")

    def test_a_launcher_stops_a_node_through_the_nodes_own_pipe(self):
        for command in (self.program, self.make):
            done = subprocess.run(shlex.split(command), cwd=FOLDER, env=ENV, input="quit\n", capture_output=True, text=True, timeout=60, check=True)
            self.assertIn("n1 has stopped", done.stderr)

    def test_a_paused_node_quits_after_fg(self):
        self.type(f"{self.make}\n")
        self.sees("n1 leads n1")
        self.type("\x1a")
        self.sees("Stopped")
        self.type("fg\n")
        self.sees("make node1")
        self.type("quit\n")
        self.sees("n1 has stopped")
