"""Uploads and downloads as a program does them, for the tests of files. They need no browser."""

import http.client
import json
import shutil
import ssl
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from tests.harness.servers import DEADLINE, Client, Cluster, Server, until


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes


class Team(Cluster):
    """Servers with a key. Their files travel with TLS."""

    def __init__(self, folder: Path, count: int, *flags: str) -> None:
        super().__init__(folder, ["127.0.0.1"] * count, *flags, has_key=True)
        self.tls: ssl.SSLContext | None = None

    def wait(self, *servers: Server) -> "Team":
        super().wait(*servers)
        if not self.tls:
            authority = self.http(self.servers[0], "GET", "/certificate/authority.crt").body
            self.tls = ssl.create_default_context(cadata=authority.decode())
        return self

    def connect(self, server: Server) -> http.client.HTTPConnection:
        if self.tls:
            return http.client.HTTPSConnection(server.ip, server.port, timeout=DEADLINE, context=self.tls)
        return http.client.HTTPConnection(server.ip, server.port, timeout=DEADLINE)

    def http(
        self, server: Server, method: str, path: str, body: bytes | Iterable[bytes] | None = None, headers: Mapping[str, str] | None = None
    ) -> Answer:
        connection = self.connect(server)
        try:
            connection.request(method, path, body, headers or {})
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read())
        finally:
            connection.close()

    def share(self, client: "Sharer", data: bytes, name: str = "notes.txt", room: str = "lobby") -> int:
        """Uploads `data` at the server of `client`, and sends it in a message. Returns the number of the file."""
        file, path = client.reserve(len(data), name)
        answer = self.http(client.server, "PUT", path, data)
        assert answer.status == 204, answer
        client.attach(file, room)
        return file

    def copies(self, file: int, *servers: Server) -> list[Path]:
        return [path for server in servers or self.servers for path in (self.folder / server.name).glob(f"files/{file}-*")]

    def wipe(self, server: Server) -> None:
        server.kill()
        shutil.rmtree(self.folder / server.name)

    def status(self, server: Server) -> dict[str, Any]:
        """Empty if the server does not answer."""
        return json.loads(self.run("status", "--format", "json", "--connect", server.address, *self.key, check=False).stdout or "{}")

    def wait_until_whole(self, seconds: float = DEADLINE) -> None:
        """Waits until each server votes, and has all present entries and files."""
        self.wait()
        committed = max(until("it answers", lambda it=it: self.status(it))["order"]["committed"] for it in self.servers)

        def is_whole(server: Server) -> bool:
            status = self.status(server)
            has_entries = status and status["storage"]["applied"] >= committed and not status["order"].get("wiped")
            return has_entries and "missing_files" not in status["limits"]

        for server in self.servers:
            until(f"{server.name} lacks nothing", lambda server=server: is_whole(server), seconds)


class Sharer(Client):
    """A failed request raises an AssertionError with the server's answer."""

    def __init__(self, server: Server, name: str, password: str | None = None, rooms: tuple[str, ...] = ("lobby",)) -> None:
        self.server = server
        # By file: the id of its message.
        self.messages: dict[int, str] = {}
        super().__init__(server, name, password, rooms)

    def reserve(self, size: int, name: str = "notes.txt") -> tuple[int, str]:
        content = self.ask("UPLOAD", content={"name": name, "size": size})["content"]
        return content["file"], content["path"]

    def attach(self, file: int, room: str = "lobby") -> None:
        self.messages[file] = self.ask("CHAT", room_id=room, content=f"\x01TAGS +roundtable/files={file}\x01look")["message_id"]

    def delete(self, file: int, room: str = "lobby") -> None:
        self.ask("DELETE", room_id=room, content={"target": self.messages[file]})

    def path(self, file: int) -> str:
        return self.ask("DOWNLOAD", content={"file": file})["content"]["path"]
