"""Uploads files to three servers while they are killed and their disks are wiped. Then reads each acknowledged file from each server.

The seed decides the faults and the files, but not their timing.
"""

import argparse
import collections
import contextlib
import hashlib
import http.client
import itertools
import random
import shutil
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness import servers
from tests.harness.sharing import Sharer, Team

# What a client sees of a server that dies, or has no majority.
FAILURES = (OSError, AssertionError, ValueError, http.client.HTTPException)
# How long a server may take to fetch everything, in seconds.
CATCH_UP = 300


def slowly(data: bytes) -> Iterator[bytes]:
    """With a pause, so that faults hit uploads in their middle."""
    yield data[: len(data) // 2]
    time.sleep(0.7)
    yield data[len(data) // 2 :]


class Torture:
    def __init__(self, team: Team, seed: int) -> None:
        self.team, self.seed = team, seed
        # By file: the hash of its bytes.
        self.acknowledged: dict[int, bytes] = {}
        self.counts: collections.Counter[str] = collections.Counter()
        self.has_acknowledged, self.is_over = threading.Event(), threading.Event()
        self.names = (f"user{number}" for number in itertools.count())

    def upload_all(self, name: str) -> None:
        rng = random.Random(f"{self.seed} {name}")
        for number in itertools.count():
            if self.is_over.wait(rng.uniform(0, 1.5)):
                return
            data = rng.randbytes(int(2 ** rng.uniform(0, 22)))
            try:
                with Sharer(rng.choice(self.team.servers), f"{name}{number}") as client:
                    self.upload(client, data, rng.sample(self.team.servers, 3))
            except FAILURES:
                self.counts["uploads that a fault ended"] += 1

    def upload(self, client: Sharer, data: bytes, in_turn: list[servers.Server]) -> None:
        file, path = client.reserve(len(data))
        for server in in_turn:
            with contextlib.suppress(*FAILURES):
                if self.team.http(server, "PUT", path, slowly(data), {"Content-Length": str(len(data))}).status == 204:
                    break
            self.counts["attempts that went on at another server"] += 1
        # Also without a 204: then the servers must refuse it, or have the file.
        client.attach(file)
        self.acknowledged[file] = hashlib.sha256(data).digest()
        self.has_acknowledged.set()

    def break_something(self, rng: random.Random) -> None:
        fault = rng.choice(["wipes", "wipes", "kills of one", "kills of one", "kills of two", "kills of all"])
        victims = rng.sample(self.team.servers, {"kills of two": 2, "kills of all": 3}.get(fault, 1))
        if fault == "wipes":
            self.team.wait_until_whole(CATCH_UP)
            self.has_acknowledged.clear()
            assert self.has_acknowledged.wait(servers.DEADLINE), "a sound cluster acknowledges no file"
        for server in victims:
            assert server.process.poll() is None, f"{server.name} has ended by itself"
            self.team.wipe(server) if fault == "wipes" else server.kill()
        self.counts[fault] += 1
        if fault == "wipes":
            self.read(list(self.acknowledged)[-3:], [it for it in self.team.servers if it not in victims])
        time.sleep(rng.uniform(0, 4))
        for server in victims:
            server.start()
        time.sleep(rng.uniform(1, 10))

    def read(self, files: list[int], at: list[servers.Server]) -> None:
        self.team.wait(*at)
        for server in at:
            with Sharer(server, next(self.names)) as client:
                for file in files:
                    status, _, body = self.team.http(server, "GET", client.path(file))
                    assert (status, hashlib.sha256(body).digest()) == (200, self.acknowledged[file]), (server.name, file, status, body[:99])
                    self.counts["downloads with the right bytes"] += 1

    def run(self, seconds: float) -> None:
        rng, end = random.Random(self.seed), time.monotonic() + seconds
        with ThreadPoolExecutor() as pool:
            uploaders = [pool.submit(self.upload_all, name) for name in ("alice", "bob")]
            try:
                while time.monotonic() < end:
                    self.break_something(rng)
            finally:
                self.is_over.set()
        for uploader in uploaders:
            uploader.result()
        assert self.acknowledged, "no file was acknowledged"
        self.team.wait_until_whole(CATCH_UP)
        # First, because a download would fetch what is missing.
        for server in self.team.servers:
            self.team.run("verify", self.team.folder / server.name, *self.team.key)
        self.read(list(self.acknowledged), self.team.servers)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    args = parser.parse_args()
    servers.PROGRAM, folder = args.program, Path(tempfile.mkdtemp(prefix="files-torture-"))
    print(f"seed {args.seed}; after a failure the logs stay in {folder}", flush=True)
    with contextlib.closing(Team(folder, 3, "--compact-after", "500")) as team:
        torture = Torture(team.wait(), args.seed)
        torture.run(args.seconds)
    shutil.rmtree(folder)
    for what, count in sorted(torture.counts.items()):
        print(f"{count:6} {what}")
    print(f"each server has all {len(torture.acknowledged)} acknowledged files")


if __name__ == "__main__":
    main()
