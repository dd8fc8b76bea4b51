"""The servers of one shape and size, and the requests to them."""

import contextlib
import http.client
import itertools
import json
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, TypeVar

from tests.harness.bots import save_authority
from tests.harness.servers import ENV, PROGRAM, Cluster, until
from tests.long.interfaces.cast import (
    BOT,
    CAST,
    HOOK,
    PAGE,
    ROOM,
    TERMINAL,
    Export,
    Json,
)
from tests.long.interfaces.clients import Irc, Page

T = TypeVar("T")

WAIT_SECONDS = 120
# The limits on clients are out of the way, so that the work is timed and not the throttle.
FLAGS = ["--guests", "no", "--request-share", "100", "--rooms-per-user", "5000", "--rooms-max", "20000", "--bytes-per-day", "100GiB"]


class Chat:
    """One server, or three with TLS. Connections last for one row, and `call` counts the row's requests."""

    def __init__(self, size: int, is_cluster: bool) -> None:
        self.size, self.folder = size, Path(tempfile.mkdtemp(prefix="roundtable-"))
        self.cluster = Cluster(self.folder, ["127.0.0.1"] * (3 if is_cluster else 1), *FLAGS, has_key=is_cluster)
        self.server, self.tls = self.cluster.servers[0], None
        self.open = contextlib.ExitStack()
        self.of_row: dict[str, Any] = {}
        self.call = self.received = 0
        # How many requests the present row may make.
        self.fresh_count = 0
        self.numbers = itertools.count()
        # The message that the shape is about: its index, and its ts in Slack's API.
        self.index, self.ts = 0, ""
        self.hook = ""
        self.tokens: dict[str, str] = {}
        self.used: set[str] = set()

    def close(self) -> None:
        self.end_row()
        self.cluster.close()
        shutil.rmtree(self.folder)

    @property
    def data(self) -> Path:
        return self.folder / self.server.name

    def fill(self, export: Export, logins: Iterable[str] = ()) -> None:
        self.cluster.wait()
        if self.cluster.key:
            self.tls = ssl.create_default_context(cafile=save_authority(self.cluster))
            leader = json.loads(self.command("status", "--format", "json"))["leader"]
            self.server = next(server for server in self.cluster.servers if server.name != leader)
        self.command("import", "slack", export.write(self.folder / "export.zip"))
        self.tokens = {name: self.command("user", "token", name).strip() for name in [*CAST, *logins]}
        self.command("user", "role", PAGE, "admin")
        address = self.command("user", "add", HOOK, "--webhook", ROOM, "--page-url", self.cluster.url())
        self.hook = address[address.index("/hooks/") :].strip()
        self.index = self.http("GET", f"rooms/{ROOM}/messages?after=0&limit=1")["messages"][0]["id"]
        self.ts = self.ts_of(self.index)
        self.end_row()
        self.used.clear()

    def connect(self) -> socket.socket:
        """A connection for the rest of the row."""
        plain = socket.create_connection((self.server.ip, self.server.port), WAIT_SECONDS)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return self.open.enter_context(self.tls.wrap_socket(plain, server_hostname=self.server.ip) if self.tls else plain)

    def bearer(self, name: str = BOT) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.tokens[name]}"}

    def ts_of(self, index: int) -> str:
        session = Page(self)
        session.ask("CLIENT_JOIN", {"password": self.tokens[BOT], "accepts": ["EVENTS"], "visits": True}, sender_id=BOT)
        event = session.ask("EVENTS", {"after": index - 1, "rooms": {ROOM: index - 1}})["events"][0]
        ms, count = event["what"]["posted"][1]["context"]["moment"]
        return f"{ms // 1000}.{ms % 1000:03}{count:03}"

    def once(self, name: str, make: Callable[[], T]) -> T:
        """Makes something in the row's first request, which is not timed, and keeps it for the others."""
        if name not in self.of_row:
            self.of_row[name] = make()
        found: T = self.of_row[name]
        return found

    def fresh(self, make: Callable[[], T]) -> T:
        """One of the things that the row's first request makes, for a request that uses one up."""
        return self.once("fresh", lambda: [make() for _ in range(self.fresh_count)]).pop()

    def end_row(self) -> None:
        self.open.close()
        self.of_row, self.call = {}, 0

    @property
    def is_odd(self) -> bool:
        return self.call % 2 == 1

    def new_name(self) -> str:
        return f"new{next(self.numbers)}"

    @property
    def page(self) -> Page:
        return self.page_of(PAGE)

    def page_of(self, name: str) -> Page:
        return self.once(name, lambda: Page(self, name, [ROOM]))

    @property
    def irc(self) -> Irc:
        return self.once("IRC", lambda: Irc(self, [ROOM]))

    def web(self, method: str, path: str, body: bytes | None = None, headers: Json | None = None, is_kept: bool = True) -> bytes:
        def connect() -> http.client.HTTPConnection:
            link = http.client.HTTPConnection(self.server.address)
            link.sock = self.connect()
            return link

        self.used.add(f"{method} {path.removeprefix('/api/v1').split('?')[0]}" if path.startswith("/api/v1/") else path.removeprefix("/api/"))
        link = self.once("HTTP", connect) if is_kept else connect()
        link.request(method, path, body, headers or {})
        answer = link.getresponse()
        content = answer.read()
        if not is_kept:
            link.close()
        self.received += len(content)
        if answer.status >= 300:
            raise RuntimeError(f"{method} {path}: {answer.status} {content[:300]!r}")
        return content

    def http(self, method: str, path: str, body: Json | None = None, is_kept: bool = True) -> Json:
        headers = {**self.bearer(), "Content-Type": "application/json"}
        return json.loads(self.web(method, f"/api/v1/{path}", None if body is None else json.dumps(body).encode(), headers, is_kept) or "{}")

    def http_pages(self, path: str) -> None:
        after = self.http("GET", path)["next"]
        while after:
            after = self.http("GET", f"{path}?after={after}")["next"]

    def slack(self, method: str, **arguments: object) -> Json:
        headers = {**self.bearer(), "Content-Type": "application/json"}
        body = json.dumps({"channel": f"#{ROOM}", **arguments}).encode()
        answer: Json = json.loads(self.web("POST", f"/api/{method}", body, headers))
        if not answer["ok"]:
            raise RuntimeError(f"{method}: {answer}")
        return answer

    def slack_pages(self, method: str, **arguments: object) -> None:
        cursor = self.slack(method, **arguments)["response_metadata"]["next_cursor"]
        while cursor:
            cursor = self.slack(method, cursor=cursor, **arguments)["response_metadata"]["next_cursor"]

    def offline(self, *arguments: object, lines: str = "") -> str:
        """Runs a command of the program, and returns its output."""
        env = {**ENV, "ROUNDTABLE_PASSWORD": self.tokens[TERMINAL]} if arguments[0] == "client" else ENV
        self.used.update(f"roundtable {' '.join(map(str, arguments[:count]))}" for count in (1, 2))
        done = subprocess.run([PROGRAM, *map(str, arguments), *self.cluster.key], input=lines, capture_output=True, text=True, env=env, timeout=WAIT_SECONDS, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{arguments}: {done.stdout[-500:]}{done.stderr[-500:]}")
        self.received += len(done.stdout)
        return done.stdout

    def command(self, *arguments: object, lines: str = "") -> str:
        return self.offline(*arguments, "--connect", self.server.address, lines=lines)

    def scratch(self) -> Path:
        """A path that does not exist yet, and is removed after the row."""
        folder = self.folder / self.new_name()
        folder.mkdir()
        self.open.callback(shutil.rmtree, folder)
        return folder / "out"

    def seconds(self) -> float:
        """The servers' processor time, also of threads that have ended. This is the clock of clock_getcpuclockid(3)."""
        return sum(time.clock_gettime(~server.process.pid << 3 | 2) for server in self.cluster.servers)

    def rate(self, seconds: float = 0.3) -> float:
        before = self.seconds()
        time.sleep(seconds)
        return (self.seconds() - before) / seconds

    def settle(self, rate_max: float = 0.02) -> None:
        """Waits until the server has finished its background work, such as the index."""
        until("the servers are idle", lambda: self.rate() < rate_max * len(self.cluster.servers), WAIT_SECONDS)
