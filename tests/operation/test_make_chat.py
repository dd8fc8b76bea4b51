"""`make chat`: three servers on this machine, and a way in for the first admin."""

import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.servers import (
    ENV,
    PROGRAM,
    ROOT,
    Client,
    Server,
    free_port,
    listens,
    until,
)


class MakeChat(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ports = [free_port() for _ in range(3)]

    def start(self):
        """The script of `make chat`, and a function that returns what it has printed."""
        with tempfile.NamedTemporaryFile(dir=self.folder, delete=False) as screen:
            command = ["sh", ROOT / "scripts/chat.sh", Path(PROGRAM).resolve(), "our chat", *map(str, self.ports)]
            env = ENV | {"RESTART_AFTER_S": "0"}
            script = subprocess.Popen(command, cwd=self.folder, env=env, stdin=subprocess.DEVNULL, stdout=screen, stderr=screen)
        self.addCleanup(script.wait)
        self.addCleanup(script.terminate)
        return script, Path(screen.name).read_text

    def run_until_ready(self):
        script, screen = self.start()
        until("the last hint", lambda: "kill -9" in screen() or script.poll() is not None)
        self.assertIsNone(script.poll(), screen())
        return script, screen

    def stop(self, script):
        script.terminate()
        self.assertEqual(script.wait(), 0)
        self.assertFalse(any(listens("127.0.0.1", port) for port in self.ports))

    def test_the_link_makes_an_admin_and_later_runs_keep_the_data(self):
        self.stop(self.run_until_ready()[0])
        script, screen = self.run_until_ready()
        [code] = re.findall(rf"http://127.0.0.1:{self.ports[0]}/#invitation=admin:(\S+)", screen())
        self.assertLess(len(screen().splitlines()), 11, screen())
        self.assertIn("admin", subprocess.check_output(re.search("like this: (.*)", screen())[1].rsplit(" ", 4), env=ENV, text=True))
        server = Server("n1", "127.0.0.1", self.folder, self.ports[0])
        self.assertRaises(AssertionError, Client, server, "stranger")
        with socket.create_connection((server.ip, server.port)) as connection:
            login = f'{{"password": "{code}", "new_password": "a long enough phrase"}}'
            connection.sendall(f'{{"type": "CLIENT_JOIN", "message_id": "1", "sender_id": "admin", "content": {login}}}\n'.encode())
            # Heartbeats may precede the answer.
            answer = next(line for line in map(json.loads, connection.makefile("rb")) if line.get("message_id") == "1")
            self.assertEqual(answer["type"], "ACK", answer)
        with Client(server, "admin", "a long enough phrase") as admin:
            admin.say("kept")

        os.kill(int(re.search(r"kill -9 (\d+)", screen())[1]), signal.SIGKILL)
        until("the killed server is back", lambda: "is back" in screen())
        self.stop(script)

        _, screen = self.run_until_ready()
        self.assertIn("Log in as admin", screen())
        self.assertNotIn("#invitation", screen())
        with Client(server, "admin", "a long enough phrase") as admin:
            self.assertEqual(admin.heard(), ["kept"])
        second, said = self.start()
        self.assertEqual(second.wait(), 1)
        self.assertIn("Roundtable already runs", said())

    def test_a_port_in_use_is_named_and_no_server_stays(self):
        self.enterContext(socket.create_server(("127.0.0.1", self.ports[1])))
        script, screen = self.start()
        self.assertEqual(script.wait(), 1)
        self.assertRegex(screen(), rf"(?s)n2 did not start: cannot listen on 127.0.0.1:{self.ports[1]}.*PORT1=")
        self.assertFalse(listens("127.0.0.1", self.ports[0]) or listens("127.0.0.1", self.ports[2]))
