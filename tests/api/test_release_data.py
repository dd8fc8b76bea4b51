"""The data folders of 0.3.0 give the answers that this release gave: threads, files, groups, search, counts and webhooks.

tests/processes/old_data.rs describes the archives, and compares their plain messages.
"""

import contextlib
import hashlib
import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.bots import connect
from tests.harness.servers import ROOT, Client, Cluster, until


def covers(found, wanted):
    """Whether `found` equals `wanted`, apart from fields that a later release has added."""
    if isinstance(wanted, dict) and isinstance(found, dict):
        return all(name in found and covers(found[name], value) for name, value in wanted.items())
    if isinstance(wanted, list) and isinstance(found, list):
        return len(found) == len(wanted) and all(map(covers, found, wanted))
    return found == wanted


def answer_to(server, question, token):
    if "ask" in question:
        with Client(server, question["as"], token, rooms=()) as client:
            return client.ask(question["ask"]["type"], **question["ask"])["content"]
    with contextlib.closing(connect(server)) as connection:
        connection.request("GET", f"/api/v1/{question['get']}", headers={"Authorization": f"Bearer {token}"})
        answer = connection.getresponse()
        if answer.status != 200:
            return {"status": answer.status}
        is_json = "json" in answer.getheader("Content-Type")
        return json.load(answer) if is_json else {"sha256": hashlib.sha256(answer.read()).hexdigest()}


class Release3(unittest.TestCase):
    def check(self, kind):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-xzf", ROOT / f"tests/releases/data/db16485d-{kind}.tar.gz", "-C", folder], check=True)
        (folder / "data").rename(folder / "n1")
        expected = json.loads((folder / "expected.json").read_bytes())
        cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"], design=kind)))
        [server] = cluster.wait().servers
        tokens = {it["name"]: it["tokens"][0] for it in expected["accounts"] if it.get("tokens")}
        for question in (it for it in expected["questions"] if "events" not in it):
            # The search index is filled in the background.
            until(question["what"], lambda it=question: covers(answer_to(server, it, tokens[it["as"]]), it["answer"]))
        for hook in expected["webhooks"]:
            with contextlib.closing(connect(server)) as connection:
                connection.request("POST", hook["path"], '{"text": "new"}')
                self.assertEqual(connection.getresponse().status, hook["status"])

    def test_raft(self):
        self.check("raft")

    def test_sequencer(self):
        self.check("sequencer")
