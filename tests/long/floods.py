"""Floods the leader of three servers with HTTP requests: from strangers, and then from a bot.

Meanwhile a person at each server posts ten messages a second. The exit code is 1 if there is an election, or if a person is disconnected or refused.
"""

import contextlib
import json
import multiprocessing
import selectors
import socket
import tempfile
import time
from pathlib import Path

from tests.harness.servers import Client, Cluster, Server

SECONDS, PROCESSES, CONNECTIONS, PIPELINED = 15, 2, 100, 20


def request(method: str, path: str, token: str = "", body: str = "") -> bytes:
    proof = f"Authorization: Bearer {token}\r\n" if token else ""
    return f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n{proof}Content-Length: {len(body)}\r\n\r\n{body}".encode()


def flood(server: Server, requests: list[bytes]) -> int:
    """Keeps each connection busy with one of the `requests`, and opens it again when the server closes it. Returns the number of answers."""
    ready, answers, end = selectors.DefaultSelector(), 0, time.monotonic() + SECONDS

    def connect(sent: bytes) -> None:
        link = socket.create_connection((server.ip, server.port))
        link.sendall(sent * PIPELINED)
        ready.register(link, selectors.EVENT_READ, (link, sent))

    for number in range(CONNECTIONS):
        connect(requests[number % len(requests)])
    while time.monotonic() < end:
        for key, _ in ready.select(1):
            link, sent = key.data
            with contextlib.suppress(ConnectionError):
                if received := link.recv(1 << 20):
                    answers += (count := received.count(b"HTTP/1.1 "))
                    link.sendall(sent * count)
                    continue
            ready.unregister(link)
            link.close()
            connect(sent)
    return answers


def leadership(cluster: Cluster) -> tuple[str, int]:
    status = json.loads(cluster.operate("status", "--format", "json").stdout)
    return status["leader"], status["term"]


def withstand(cluster: Cluster, people: list[Client], name: str, requests: list[bytes]) -> None:
    before, longest = leadership(cluster), 0.0
    with multiprocessing.get_context("spawn").Pool(PROCESSES) as pool:
        answers = pool.starmap_async(flood, [(Server(before[0], "127.0.0.1", Path(), cluster.named(before[0]).port), requests)] * PROCESSES)
        while not answers.ready():
            for person in people:
                begin = time.monotonic()
                person.say("still here", "people")
                longest = max(longest, time.monotonic() - begin)
            answers.wait(0.1)
        print(f"{name}: {sum(answers.get()) / SECONDS:,.0f} answers a second; a person's slowest post took {longest * 1000:.0f} ms", flush=True)
    assert leadership(cluster) == before, "there was an election"


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = stack.enter_context(contextlib.closing(Cluster(Path(folder), ["127.0.0.1"] * 3))).wait()
        token = cluster.operate("user", "add", "flooder", "--bot").stdout.strip()
        people = [stack.enter_context(Client(server, f"at-{server.name}", rooms=["people"])) for server in cluster.servers]
        path = "/api/v1/rooms/lobby/messages"
        strangers = [request("GET", path), request("POST", path, "rt-" + "0" * 32, "hello"), request("GET", "/"), request("GET", "/files/1"), request("POST", "/hooks/a/b", body="{}")]
        withstand(cluster, people, "strangers", strangers)
        withstand(cluster, people, "a bot", [request("POST", path, token, "x" * 100), request("GET", path, token), request("GET", "/api/v1/rooms", token), request("GET", "/api/v1/none", token)])


if __name__ == "__main__":
    main()
