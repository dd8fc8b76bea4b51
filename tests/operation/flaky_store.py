"""Restores backups through a store that fails one request in ten, and holds each to the model: `make backup-torture`."""

import collections
import contextlib
import json
import random
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.gate import FAULTS, Gate
from tests.harness.machines import Seaweed
from tests.harness.servers import ENV, PROGRAM
from tests.harness.stores import Minio


def story(backups):
    actions = [["ann", {"MakeRoom": ["plans", False]}], ["bob", {"MakeRoom": ["board", True]}]]
    for at in range(10, 10 * backups + 1, 10):
        actions += [["ann", {"Upload": ["plans", at]}], ["bob", {"Upload": ["board", at + 1]}], ["cem", {"Post": ["plans", at + 2]}]]
        actions += [["cem", {"Edit": [at + 2, at + 3]}], *([["ann", {"Delete": at - 10}]] if at > 10 else []), {"BackUp": 0}]
    return {"stage": "Torture", "seed": 1, "actions": actions}


def main(maker, backups):
    with contextlib.ExitStack() as stack:
        folder, chance = Path(stack.enter_context(tempfile.TemporaryDirectory())), random.Random(1)
        store = stack.enter_context(contextlib.closing({"seaweed": Seaweed, "minio": Minio}[maker](folder))).wait()
        certificate = maker == "minio" and (store.certificate, store.certificate.with_name("private.key"))
        gate = stack.enter_context(contextlib.closing(Gate(store, certificate)))
        gate.fate = lambda *_: chance.choice(FAULTS) if chance.random() < 0.1 else None
        (folder / "story.json").write_text(json.dumps(story(backups)))
        command = [f"{PROGRAM}-lab", "model", "--story", folder / "story.json", *(f"--store-flag={flag}" for flag in gate.flags)]
        done = subprocess.run(command, env=ENV | (store.environment if certificate else {}), check=False)
    print(f"{len(gate.seen)} requests to {maker}, with these faults: {dict(collections.Counter(fate for *_, fate in gate.seen if fate))}")
    read = {path.partition("/data/")[2].split("/")[0] for method, path, _ in gate.seen if method == "GET" and "/data/" in path}
    print(f"{len(read)} of {backups} generations were restored")
    return done.returncode or len(read) != backups


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2])))
