"""A filter in RUST_LOG names a module. The filter that deploy/compose.yaml sets keeps its effect, wherever the code moves."""

import contextlib
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.servers import ENV, PROGRAM, ROOT, Cluster, until


class LogFilters(unittest.TestCase):
    def test_the_files_in_deploy_and_docs_name_no_untested_module(self):
        files = (file for folder in ("deploy", "docs") for file in (ROOT / folder).rglob("*") if file.is_file())
        filters = re.compile(rb"\broundtable::([\w:]+)=(?:off|error|warn|info|debug|trace)")
        self.assertLessEqual({module for file in files for module in filters.findall(file.read_bytes())}, {b"client"})

    def start_client(self, cluster, log_filter):
        """A client that has joined a room. Returns the function that reads its output."""
        output = cluster.folder / f"client-{len(list(cluster.folder.glob('client-*')))}"
        command = [PROGRAM, "client", "--name", output.name, "--room", "lobby", "--connect", cluster.servers[0].address]
        with output.open("wb") as file:
            client = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=file, stderr=file, env=ENV | {"RUST_LOG": log_filter})
        self.addCleanup(self.enterContext(client).kill)
        until("the client has joined", lambda: "you joined" in output.read_text())
        return output.read_text

    def test_roundtable_client_selects_the_lines_of_the_client_library(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"]))).wait()
        selected, silenced = (self.start_client(cluster, text) for text in ("roundtable::client=debug", "debug,roundtable::client=off"))
        cluster.close()
        until("the failed attempts to reconnect are logged", lambda: re.search("DEBUG.*Connection refused", selected()))
        until("the other client has noticed the loss", lambda: "disconnected" in silenced() and "DEBUG" in silenced())
        self.assertNotRegex(silenced(), "DEBUG.*Connection refused")
