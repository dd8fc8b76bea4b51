"""Your server, if you write it in Python 3.9 or later. README.md has the tasks, and PROTOCOL.md the rules."""

from __future__ import annotations

import argparse
import json
import os
import socket
import sys
import threading
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO

Message = dict[str, Any]


@dataclass
class Config:
    id: str
    port: int  # Listen for TCP connections on this port of 127.0.0.1.
    peers: dict[str, tuple[str, int]]  # The other servers, without this one.
    data: Path  # This server's folder. It may not exist yet.
    keep: int | None  # Only stage 7 sets it.


def read_frame(stream: BinaryIO) -> Message | None:
    """The next message, or None if the connection has ended. `stream.read(n)` returns fewer bytes only at the end."""
    raise NotImplementedError("stage 0: read a frame")


def encode_frame(message: Message) -> bytes:
    raise NotImplementedError("stage 0: make a frame")


class Server:
    """What all threads share. From stage 1 on it has your Raft, a lock, and the threads that tick and send."""

    def __init__(self, config: Config) -> None:
        self.config = config

    def handle(self, message: Message) -> Message | None:
        """Runs on the reader thread of a connection. Returns the answer for a client, and None for a peer."""
        raise NotImplementedError("stage 0: answer GET_STATUS")

    def read(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as stream:
            try:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while (message := read_frame(stream)) is not None:
                    if (answer := self.handle(message)) is not None:
                        connection.sendall(encode_frame({"from": self.config.id, **answer}))
            except ConnectionError:
                pass  # That is a normal end of a connection.


class Core:
    """Your Raft for the simulator, from stage 5 on. Section 5 of the protocol describes its lines."""

    def __init__(self, start: Message) -> None:
        raise NotImplementedError("stage 5: make the core from `id`, `peers`, `seed` and `saved`")

    def step(self, line: Message) -> Message:
        """Handles any line, also the `start` from which this core was just made. Returns `send`, `save` and `commit`."""
        raise NotImplementedError("stage 5: handle an event")


def simulate() -> None:
    for line in map(json.loads, sys.stdin.buffer):
        if line["event"] == "start":
            core = Core(line)
        print(json.dumps(core.step(line)), flush=True)


def serve(config: Config) -> None:
    server = Server(config)
    with socket.create_server(("127.0.0.1", config.port)) as listener:
        while True:
            threading.Thread(target=server.read, args=[listener.accept()[0]], daemon=True).start()


def parse() -> Config:
    parser = argparse.ArgumentParser(epilog="The simulator starts this program with the one argument `simulate`.")
    parser.add_argument("role", choices=["server"])
    parser.add_argument("id")
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--cluster", required=True, metavar="ID=IP:PORT,...")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--keep", type=int)
    options, peers = parser.parse_args(), {}
    for server in options.cluster.split(","):
        name, address = server.split("=")
        host, port = address.split(":")
        if name != options.id:
            peers[name] = (host, int(port))
    return Config(options.id, options.port, peers, options.data, options.keep)


def crash(failure: threading.ExceptHookArgs) -> None:
    """An exception would otherwise end only its own thread, and leave a server that is half alive."""
    sys.excepthook(failure.exc_type, failure.exc_value or failure.exc_type(), failure.exc_traceback)
    os._exit(101)


if __name__ == "__main__":
    threading.excepthook = crash
    if sys.argv[1:] == ["simulate"]:
        simulate()
    else:
        serve(parse())
