"""Real servers, a client of the JSON protocol, and a reverse proxy. All on loopback."""

import contextlib
import json
import os
import select
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = os.environ.get("PROGRAM") or str(Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")) / "debug/roundtable")
ENV = {name: value for name, value in os.environ.items() if not name.startswith("ROUNDTABLE_") or name == "ROUNDTABLE_PAGE_FOLDER"}
DEADLINE = 60


def until(what, look, seconds=DEADLINE):
    """The first true result of `look`. A costly `look`, such as a command, is repeated less often, so that it leaves the processor to the servers."""
    end = time.monotonic() + seconds
    while True:
        began = time.monotonic()
        if found := look():
            return found
        assert began < end, f"after {seconds} s it is not so: {what}"
        time.sleep(min(0.3, 0.05 + 2 * (time.monotonic() - began)))


def free_port(host="127.0.0.1"):
    """A closed connection keeps the port in TIME_WAIT. So for a minute the system offers it to no other test, but a server can bind it."""
    with socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
        port = probe.getsockname()[1]
        with socket.create_connection((host, port)):
            probe.accept()[0].close()
        return port


def listens(host, port):
    with contextlib.suppress(OSError), socket.create_connection((host, port), 5):
        return True
    return False


class Server:
    # Most tests need no account. False leaves the choice to the program.
    takes_guests = True

    def __init__(self, name, host, folder, port=None):
        self.name, self.ip = name, socket.getaddrinfo(host, 0)[0][4][0]
        self.port = port or free_port(self.ip)
        self.address, self.listen = (f"[{it}]:{self.port}" if ":" in it else f"{it}:{self.port}" for it in (host, self.ip))
        self.folder, self.flags, self.process = folder, [], None

    def start(self, env=ENV, program=None, data=None, **options):
        own = ["--id", self.name, "--listen", self.listen, "--advertise", self.address, "--data", data or self.folder / self.name]
        with open(self.folder / f"{self.name}.log", "ab") as log:
            says_who_chats = any(str(flag).startswith(("--guests", "--config")) for flag in self.flags)
            guests = [] if says_who_chats or not self.takes_guests else ["--guests", "yes"]
            command = [program or PROGRAM, "server", "--no-discovery", *own, *guests, *self.flags]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env, **options)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)


class Cluster:
    """One server on each of `hosts`. `flags_of(host)` gives a server flags of its own."""

    def __init__(self, folder, hosts, *flags, design="raft", has_key=False, flags_of=lambda host: [], port=None):
        self.folder, self.key = folder, []
        self.scheme = "https" if has_key else "http"
        self.servers = [Server(f"n{number}", host, folder, port) for number, host in enumerate(hosts, 1)]
        if has_key:
            self.run("key", "create", folder / "cluster.key")
            self.key = ["--key-file", folder / "cluster.key"]
        peers = ["--peers", ",".join(server.address for server in self.servers)] if len(hosts) > 1 else []
        self.flags = ["--design", design, *self.key, *flags]
        for server, host in zip(self.servers, hosts, strict=True):
            server.flags = [*self.flags, *peers, *flags_of(host)]
            server.start()

    def close(self):
        for server in self.servers:
            server.kill()

    def run(self, *words, check=True):
        done = subprocess.run([PROGRAM, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, env=ENV, check=False)
        assert done.returncode == 0 or not check, done.stderr
        return done

    def operate(self, *words):
        living = ",".join(server.address for server in self.servers if server.process.poll() is None)
        return self.run(*words, "--connect", living, *self.key)

    def wait(self, *servers):
        for server in servers or self.servers:
            check = ["status", "--check", "ready", "--connect", server.address, *self.key]
            until(f"{server.name} is ready", lambda check=check: self.run(*check, check=False).returncode == 0)
        return self

    def url(self, index=0):
        return f"{self.scheme}://{self.servers[index].address}/"

    def named(self, name):
        return next(server for server in self.servers if server.name == name)

    def invite(self, name, *flags):
        """The link with which the new user `name` gets in."""
        told = self.operate("user", "add", name, "--invite", *flags).stderr
        return next(word for word in told.split() if word.startswith("http"))

    def add_user(self, name, password, *flags):
        file = self.folder / "password"
        file.touch(0o600)
        file.write_text(password)
        self.operate("user", "add", name, "--new-password-file", file, *flags)


def ask_as_operator(cluster, kind, content=None):
    """The content of the answer or the error, from the first server of a cluster without a key."""
    server = cluster.servers[0]
    with socket.create_connection((server.ip, server.port), DEADLINE) as connection, connection.makefile("rb") as lines:
        connection.sendall(json.dumps({"message_id": "1", "type": kind, "content": content or {}}).encode() + b"\n")
        return next(answer for answer in map(json.loads, lines) if answer["type"] != "HEARTBEAT")["content"]


class Client:
    """Speaks the JSON protocol without TLS, which servers allow from their own machine.

    It sends heartbeats until `is_silent` is set, so that it keeps its connection however long the test takes.
    """

    def __init__(self, server, name, password=None, rooms=("lobby",), accepts=()):
        self.socket = socket.create_connection((server.ip, server.port), DEADLINE)
        self.lines = self.socket.makefile("rb")
        self.command_replies = []
        self.texts, self.sending, self.is_silent = [], threading.Lock(), threading.Event()
        threading.Thread(target=self.send_heartbeats, daemon=True).start()
        self.ask("CLIENT_JOIN", sender_id=name, content=({"password": password} if password else {}) | ({"accepts": accepts} if accepts else {}))
        for room in rooms:
            self.ask("JOIN_ROOM", room_id=room)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.is_silent.set()
        self.lines.close()
        self.socket.close()

    def send(self, data):
        with self.sending:
            self.socket.sendall(data)

    def send_heartbeats(self):
        with contextlib.suppress(OSError):
            while not self.is_silent.wait(10):
                self.send(b'{"type":"HEARTBEAT"}\n')

    def ask(self, kind, **fields):
        mine = os.urandom(6).hex()
        self.send(json.dumps({"message_id": mine, "type": kind, **fields}).encode() + b"\n")
        for answer in map(json.loads, self.lines):
            if answer["type"] == "CHAT":
                self.texts.append(answer["content"])
            elif answer.get("message_id") == mine:
                assert answer["type"] != "ERROR", answer
                return answer
            elif answer["type"] == "COMMAND":
                self.command_replies.append(answer["content"]["text"])
        raise AssertionError("the server has closed the connection")

    def say(self, text, room="lobby"):
        self.ask("CHAT", room_id=room, content=text)

    def heard(self):
        self.ask("HEARTBEAT", content={"latest": True})
        return self.texts


class Proxy:
    """Serves the first of `servers` that listens under the path /team/. It drops the request headers in `drops`."""

    def __init__(self, servers, drops=()):
        self.servers, self.drops = servers, drops
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}/team/"
        # Replaces bytes in answers, and the other way round in requests.
        self.replaces = (b"", b"")
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(OSError), client.makefile("rb", 0) as reader:
            first = reader.readline().replace(*reversed(self.replaces))
            headers = list(iter(lambda: reader.readline().strip(), b""))
            server = next((server for server in self.servers if listens(server.ip, server.port)), None)
            if b" /team/" not in first or not server:
                client.sendall(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                return
            headers = [line for line in headers if line.split(b":")[0].decode() not in ["Connection", *self.drops]]
            is_upgrade = b"Upgrade: websocket" in headers
            headers += [b"X-Forwarded-For: 127.0.0.1", b"Connection: " + (b"upgrade" if is_upgrade else b"close")]
            with socket.create_connection((server.ip, server.port)) as upstream:
                upstream.sendall(first.replace(b" /team/", b" /") + b"\r\n".join(headers) + b"\r\n\r\n")
                if not is_upgrade:
                    client.sendall(b"".join(iter(lambda: upstream.recv(65536), b"")).replace(*self.replaces))
                    return
                while data := (ready := select.select([client, upstream], [], [])[0][0]).recv(65536):
                    (upstream if ready is client else client).sendall(data)
