"""A client for each interface that keeps its connection. Each notes in `chat.used` what it has asked for."""

import json
import os
import re
from collections.abc import Iterable
from typing import TYPE_CHECKING

from tests.long.interfaces.cast import BOT, IRC, ROOM, Json

if TYPE_CHECKING:
    from tests.long.interfaces.chat import Chat


class Wire:
    """A connection that counts the bytes that it receives."""

    def __init__(self, chat: "Chat") -> None:
        self.chat, self.rest = chat, bytearray()
        self.socket = chat.connect()

    def receive(self) -> None:
        more = self.socket.recv(1 << 18)
        if not more:
            raise ConnectionError(f"the server has closed the connection: {bytes(self.rest[-300:])!r}")
        self.chat.received += len(more)
        self.rest += more

    def take(self, count: int) -> bytes:
        while len(self.rest) < count:
            self.receive()
        taken = bytes(self.rest[:count])
        del self.rest[:count]
        return taken

    def line(self) -> bytes:
        while (end := self.rest.find(b"\n")) < 0:
            self.receive()
        return self.take(end + 1).rstrip(b"\r\n")


class WebSocket(Wire):
    def __init__(self, chat: "Chat", path: str) -> None:
        super().__init__(chat)
        head = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="
        self.socket.sendall(f"GET {path} HTTP/1.1\r\nHost: {chat.server.address}\r\n{head}\r\n\r\n".encode())
        while self.line():
            pass

    def put(self, body: bytes, opcode: int = 1) -> None:
        length = bytes([0x80 | len(body)]) if len(body) < 126 else b"\xfe" + len(body).to_bytes(2, "big")
        self.socket.sendall(bytes([0x80 | opcode]) + length + bytes(4) + body)  # A mask of zeros changes nothing.

    def frame(self) -> bytes:
        """The next text. It answers pings."""
        while True:
            opcode, length = self.take(2)
            if length >= 126:
                length = int.from_bytes(self.take(2 if length == 126 else 8), "big")
            body = self.take(length)
            if opcode != 0x89:
                return body
            self.put(body, 0xA)


class Page(WebSocket):
    """The JSON protocol, with the login of the chat page."""

    ACCEPTS = ("UPDATE", "TYPING", "ROOMS", "PEOPLE", "PRESENCE", "HOME", "COMMAND", "STATUS")

    def __init__(self, chat: "Chat", name: str = "", rooms: Iterable[str] = ()) -> None:
        super().__init__(chat, "/ws")
        self.last_seq, self.last_id = 0, ""
        if name:
            self.ask("CLIENT_JOIN", {"password": chat.tokens[name], "accepts": self.ACCEPTS, "changed_people": True, "short_updates": True}, sender_id=name)
        for room in rooms:
            self.ask("JOIN_ROOM", {"history": 0}, room)

    def send(self, kind: str, content: object = None, room: str = "", **more: str) -> str:
        """Returns the request's id."""
        mine = self.last_id = os.urandom(6).hex()
        fields = {"message_id": mine, "type": kind, "room_id": room, "content": content, **more}
        self.chat.used.add(kind)
        self.put(json.dumps({name: value for name, value in fields.items() if value}).encode())
        return mine

    def answer(self, mine: str) -> Json:
        while True:
            if mine.encode() not in (frame := self.frame())[:40]:
                continue
            found: Json = json.loads(frame)
            if found["type"] == "ERROR":
                raise RuntimeError(found["content"])
            if found["type"] == "CHAT":
                self.last_seq = found["seq"]
            elif found["type"] != "UPDATE":
                return found

    def ask(self, kind: str, content: object = None, room: str = "", **more: str) -> Json:
        """Returns the content of the answer."""
        return self.answer(self.send(kind, content, room, **more)).get("content") or {}

    def say(self, text: str, room: str = ROOM) -> int:
        self.ask("CHAT", text, room)
        return self.last_seq

    def all_pages(self, kind: str, content: Json | None = None, room: str = "") -> None:
        page = self.ask(kind, content, room)
        while "next" in page:
            page = self.ask(kind, {**(content or {}), "after": page["next"]}, room)

    def catch_up(self) -> None:
        self.ask("HEARTBEAT", {"latest": True})


class Irc(Wire):
    def __init__(self, chat: "Chat", rooms: Iterable[str] = ()) -> None:
        super().__init__(chat)
        wanted = "batch echo-message message-tags setname draft/chathistory draft/message-redaction draft/read-marker"
        self.ask(f"CAP REQ :{wanted}", f"PASS {chat.tokens[IRC]}", f"NICK {IRC}", f"USER {IRC} 0 * :{IRC}", "CAP END", until=b" 001 ")
        self.ask(*(f"JOIN #{room}" for room in rooms))

    def ask(self, *lines: str, until: bytes = b"", expects_errors: bool = False) -> bytes:
        """Sends `lines`, and returns the first line with `until`. Without that, it waits until the server has handled them."""
        self.chat.used.update("IRC " + re.sub(r"^@\S+ ", "", line).split()[0] for line in lines)
        self.socket.sendall("".join(f"{line}\r\n" for line in [*lines, *([] if until else ["PING :done"])]).encode())
        while (until or b" PONG ") not in (line := self.line()):
            if ping := re.match(rb"(?:[@:]\S+ )*PING (.*)", line):
                self.socket.sendall(b"PONG " + ping[1] + b"\r\n")
            elif not expects_errors and re.match(rb"(?:[@:]\S+ )*(FAIL|ERROR|4(?!22)\d\d) ", line):
                raise RuntimeError(line)
        return line

    def say(self, text: str, tags: str = "") -> int:
        echo = self.ask(f"{tags} PRIVMSG #{ROOM} :{text}".lstrip(), until=f" PRIVMSG #{ROOM} ".encode())
        return int(re.findall(rb"msgid=(\d+)", echo)[0])


class Stream(Wire):
    """The events of the HTTP API."""

    def __init__(self, chat: "Chat") -> None:
        super().__init__(chat)
        chat.used.add("GET /events")
        self.socket.sendall(f"GET /api/v1/events HTTP/1.0\r\nAuthorization: Bearer {chat.tokens[BOT]}\r\n\r\n".encode())
        self.next("ready")

    def next(self, name: str) -> Json:
        while self.line() != f"event: {name}".encode():
            pass
        return json.loads(self.line().removeprefix(b"data: "))


class SocketMode(WebSocket):
    def __init__(self, chat: "Chat") -> None:
        super().__init__(chat, chat.slack("apps.connections.open")["url"].split(chat.server.address)[1])
        self.frame()

    def next(self, text: str) -> None:
        """Acknowledges the envelopes up to one with `text`."""
        while True:
            frame = self.frame()
            self.put(json.dumps({"envelope_id": json.loads(frame).get("envelope_id")}).encode())
            if text.encode() in frame:
                return
