"""The ways in which a client can try to log in."""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import socket
import subprocess
import time

from tests.harness.browser import PASSWORD
from tests.harness.servers import DEADLINE, Client

THREE = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]


def ask(server, kind, content, name=""):
    """The content of the answer on a new connection. That of a refusal has a `code`."""
    with socket.create_connection((server.ip, server.port), DEADLINE) as link, link.makefile("rb") as lines:
        link.sendall(json.dumps({"message_id": "1", "type": kind, "sender_id": name, "content": content}).encode() + b"\n")
        return next(answer for answer in map(json.loads, lines) if answer["type"] != "HEARTBEAT")["content"]


def join(server, name, password=PASSWORD, **more):
    """The code of the refusal, or "in"."""
    answer = ask(server, "CLIENT_JOIN", {"password": password, **more}, name)
    return "in" if answer.get("authenticated") else answer["code"]


def new_token():
    """A token, and the id under which the servers know it."""
    bits = os.urandom(16)
    return f"rt-{bits.hex()}", hashlib.sha256(b"roundtable session secret, token\0" + bits).hexdigest()[:32]


def make_token(server, name, password, request=("LOGIN", "token")):
    token, known = new_token()
    with Client(server, name, password, rooms=()) as client:
        client.ask(request[0], content={"kind": request[1], "token": known, "device": "IRC"})
    return token


def come_back(server, mock, person, **claims):
    """The request with which a browser would finish a sign-on."""
    own = {"secret": os.urandom(16).hex(), "redirect": "https://chat.example.org/"}
    return {"kind": "finish", **own, **mock.authorize(ask(server, "LOGIN", {"kind": "begin", **own})["url"], person, **claims)}


def sign_on(server, mock, person, link=None, **claims):
    return ask(server, "LOGIN", {**come_back(server, mock, person, **claims), "link": link})


def post(server, bearer, key=None):
    with contextlib.closing(http.client.HTTPConnection(server.address, timeout=DEADLINE)) as link:
        link.request("POST", "/api/v1/rooms/lobby/messages", "from a program", {"Authorization": f"Bearer {bearer}", "Idempotency-Key": key or os.urandom(8).hex()})
        answer = link.getresponse()
        return answer.status, json.load(answer)


def irc(server, name, password, sasl=False):
    """The number of the reply that decides the login."""
    plain = base64.b64encode(f"\0{name}\0{password}".encode()).decode()
    hello = f"NICK {name}\r\nUSER {name} 0 * :{name}\r\n"
    text = f"CAP REQ sasl\r\n{hello}AUTHENTICATE PLAIN\r\nAUTHENTICATE {plain}\r\n" if sasl else f"PASS :{password}\r\n{hello}"
    with socket.create_connection((server.ip, server.port), DEADLINE) as link, link.makefile() as lines:
        link.sendall(text.encode())
        return next(number for line in lines if (number := line.split()[1]) in ("001", "464", "903", "904"))


class App:
    """An authenticator. Servers take the code of the next step too, so two codes need no wait."""

    def __init__(self, key=None):
        self.secret, self.step = base64.b32decode(key.replace(" ", "")).hex() if key else os.urandom(20).hex(), 0
        self.recovery = [os.urandom(10).hex() for _ in range(10)]

    def code(self):
        self.step = max(self.step + 1, int(time.time() / 30))
        command = ["oathtool", "--totp", "--now", f"@{self.step * 30}", self.secret]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()

    def offer(self):
        return {"secret": self.secret, "code": self.code(), "recovery": self.recovery}
