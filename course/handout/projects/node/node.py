"""Your server, if you write it in Python 3.9 or later. README.md has the tasks, and PROTOCOL.md the rules."""

from __future__ import annotations

import argparse
import json
import os
import socket
import sys
import threading
from dataclasses import dataclass
from typing import Any, BinaryIO

Message = dict[str, Any]


@dataclass
class Config:
    id: str
    port: int  # Listen for TCP connections on this port of 127.0.0.1.
    public_port: int  # Announce this port to other servers.
    discovery_port: int  # The first of the eight UDP ports.


def read_frame(stream: BinaryIO) -> Message | None:
    """The next message, or None if the connection must end. `stream.read(n)` returns fewer bytes only at the end."""
    raise NotImplementedError("stage 1: read a frame")


def encode_frame(message: Message) -> bytes:
    raise NotImplementedError("stage 1: make a frame")


class Node:
    """What all threads share. From stage 2 on it has the rooms, the connections and a lock."""

    def __init__(self, config: Config) -> None:
        self.config = config

    def message(self, message_type: str, room_id: str = "", body: object = None) -> Message:
        """A new message of this server."""
        content = "" if body is None else json.dumps(body)
        sender = {"message_id": os.urandom(8).hex(), "sender_id": self.config.id}
        return {**sender, "message_type": message_type, "room_id": room_id, "content": content}

    def handle(self, message: Message, connection: socket.socket) -> None:
        """Runs on the reader thread of the connection."""
        raise NotImplementedError("stage 1: confirm JOIN_ROOM")

    def read(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as stream:
            try:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while (message := read_frame(stream)) is not None:
                    self.handle(message, connection)
            except (OSError, UnicodeDecodeError, json.JSONDecodeError):
                pass  # A connection that breaks, or sends no JSON, ends alone.


def serve(config: Config) -> None:
    node = Node(config)
    with socket.create_server(("127.0.0.1", config.port)) as listener:
        while True:
            threading.Thread(target=node.read, args=[listener.accept()[0]], daemon=True).start()


def parse() -> Config:
    parser = argparse.ArgumentParser()
    parser.add_argument("role", choices=["server"])
    parser.add_argument("id")
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--public-port", type=int)
    parser.add_argument("--discovery-port", type=int, default=5100)
    options = parser.parse_args()
    return Config(options.id, options.port, options.public_port or options.port, options.discovery_port)


def crash(failure: threading.ExceptHookArgs) -> None:
    """An exception would otherwise end only its own thread, and leave a server that is half alive."""
    sys.excepthook(failure.exc_type, failure.exc_value or failure.exc_type(), failure.exc_traceback)
    os._exit(101)


if __name__ == "__main__":
    threading.excepthook = crash
    serve(parse())
