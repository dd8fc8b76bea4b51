"""A site on loopback that people link to, with pages that behave well and badly. Also what a client does with the card of a link."""

import base64
import contextlib
import functools
import gzip
import json
import struct
import threading
import zlib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from unittest import mock

from tests.harness.servers import ENV
from tests.harness.sharing import Sharer, Team

TITLE, DESCRIPTION = "How the lighthouse was built", "Four summers on a rock; 1,493 blocks of granite, and a lamp that has not gone out since."
MARKUP = "<img src=x onerror=alert(1)><b>bold</b>"
GIB = 1 << 30


def fetching_from_loopback() -> Any:
    """Servers that start in this context fetch from 127.0.0.1, and from nowhere else."""
    return mock.patch.dict(ENV, ROUNDTABLE_PREVIEWS_FROM_LOOPBACK="1")


def png(width: int, height: int) -> bytes:
    """A sky above a sea. It is not compressed, so it travels in several pieces."""

    def chunk(kind: bytes, data: bytes) -> bytes:
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    shades = [160 * row // height for row in range(height)]
    rows = b"".join(b"\0" + bytes((90 + shade, 150 + shade // 3, 220 - shade // 2) if shade < 110 else (20, 200 - shade, 130)) * width for shade in shades)
    head = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", zlib.compress(rows, 0)) + chunk(b"IEND", b"")


def article(picture: str) -> bytes:
    return f'<title>{TITLE}</title><meta name="description" content="{DESCRIPTION}"><meta property="og:image" content="{picture}">'.encode()


PICTURE = png(240, 126)
PAGES = {
    "/article": ("text/html", article("/picture")),
    "/picture": ("image/png", PICTURE),
    "/with-drawing": ("text/html", article("/drawing")),
    "/drawing": ("image/png", b'<svg xmlns="http://www.w3.org/2000/svg" width="99" height="99"/>'),
    "/with-huge-picture": ("text/html", article("/huge-picture")),
    "/markup": ("text/html", f"<title>{MARKUP}</title>".encode()),
    "/shift-jis": ("text/html", '<meta charset="Shift_JIS"><title>灯台の歴史</title>'.encode("shift_jis")),
    "/latin-1": ("text/html; charset=ISO-8859-1", "<title>Grüße vom Leuchtturm</title>".encode("latin-1")),
    "/refresh": ("text/html", b'<title>Redirecting</title><meta http-equiv="refresh" content="0; url=/article">'),
    "/sign-in": ("text/html", b"<title>Sign in</title><input type=password>"),
    "/text": ("text/plain", b"<title>No page</title>"),
}
# The beginnings of the bodies that have 1 GiB.
HUGE = {"/huge": b"<title>Huge</title>", "/huge-picture": PICTURE}


@functools.cache
def bomb() -> bytes:
    """1 MiB of gzip that decodes to a title and 1 GiB of spaces."""
    return gzip.compress(b"<title>Bomb</title>") + gzip.compress(b" " * (GIB >> 7)) * 128


class Handler(BaseHTTPRequestHandler):
    """`/to/URL` redirects to URL, and `/with/URL` has its picture there. `/gzip/PATH` is compressed. `/stall` trickles until the site closes.

    `/cut` ends before its announced length.
    """

    server: "LinkedSite"

    def do_GET(self) -> None:
        self.server.requests.append((self.path, {name.lower() for name in self.headers}))
        with contextlib.suppress(OSError):
            self.answer(self.path)

    def answer(self, path: str) -> None:
        if path == "/circle" or path.startswith("/to/"):
            self.begin(302, {"Location": path.removeprefix("/to/")})
        elif path == "/stall":
            self.begin(200, {"Content-Type": "text/html"})
            while not self.server.is_closed.wait(0.5):
                self.wfile.write(b" ")
        elif path == "/cut":
            self.begin(200, {"Content-Type": "text/html", "Content-Length": "9999"})
            self.wfile.write(b"<title>Cut</title>")
        elif path.startswith("/gzip/"):
            media_type, body = PAGES.get(path.removeprefix("/gzip"), ("text/html", None))
            self.begin(200, {"Content-Type": media_type, "Content-Encoding": "gzip"})
            self.wfile.write(gzip.compress(body) if body else bomb())
        elif path in HUGE:
            self.begin(200, {"Content-Type": "text/html"})
            self.wfile.write(HUGE[path])
            for _ in range(GIB >> 16):
                self.server.huge_bytes += self.wfile.write(b"x" * (1 << 16))
        elif page := ("text/html", article(path.removeprefix("/with/"))) if path.startswith("/with/") else PAGES.get(path):
            self.begin(200, {"Content-Type": page[0]})
            self.wfile.write(page[1])
        else:
            self.send_error(404)

    def begin(self, status: int, headers: dict[str, str]) -> None:
        self.send_response(status)
        for name, value in (headers | {"Set-Cookie": "visitor=1"}).items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *_: Any, **__: Any) -> None:
        pass


class LinkedSite(ThreadingHTTPServer):
    def __init__(self, host: str = "127.0.0.1") -> None:
        super().__init__((host, 0), Handler)
        self.url = f"http://{host}:{self.server_port}"
        # The path of each request, and the names of its headers.
        self.requests: list[tuple[str, set[str]]] = []
        self.huge_bytes, self.is_closed = 0, threading.Event()
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def close(self) -> None:
        self.is_closed.set()
        self.shutdown()
        self.server_close()


def fetch(client: Sharer, url: str) -> tuple[dict[str, Any] | None, bytes]:
    """The card of `url`, and its picture."""
    answer = client.ask("LINK_PREVIEW", content={"url": url}).get("content") or {}
    pieces = (client.ask("LINK_PREVIEW", content={"url": url, "piece": number})["content"]["piece"] for number in range(answer.get("pieces", 0)))
    return answer.get("preview"), b"".join(map(base64.b64decode, pieces))


def with_card(card: dict[str, Any], text: str) -> str:
    return "\x01TAGS +roundtable/preview=" + json.dumps(card).replace(";", "\\u003b") + "\x01" + text


def post_card(team: Team, client: Sharer, url: str, room: str = "lobby", picture: bytes = PICTURE) -> int:
    """Sends "see URL" with a card. Returns the number of its picture."""
    file, path = client.reserve(len(picture), "link-preview")
    assert team.http(client.server, "PUT", path, picture).status == 204
    client.say(with_card({"url": url, "title": TITLE, "description": DESCRIPTION, "picture": file}, f"see {url}"), room)
    return file


def add_card(team: Team, client: Sharer, said: dict[str, Any], url: str) -> int:
    """Gives the sent message `said` a card. Returns the number of its picture."""
    file, path = client.reserve(len(PICTURE), "link-preview")
    assert team.http(client.server, "PUT", path, PICTURE).status == 204
    card = {"url": url, "title": TITLE, "picture": file}
    client.ask("EDIT", room_id=said["room_id"], content={"index": said["seq"], "text": said["content"], "link_preview": card})
    return file


def stored(client: Sharer, room: str = "lobby") -> list[tuple[dict[str, Any], dict[str, Any]]]:
    """Each message of `room`, with its details."""
    messages = client.ask("HISTORY", room_id=room, content={"since": 0})["content"].get("messages", [])
    quoted = (client.ask("QUOTATION", room_id=room, content={"message": said["seq"]})["content"]["quoted"][0] for said in messages)
    return [(said, answer.get("details", {})) for said, answer in zip(messages, quoted, strict=True)]


def cards(team: Team, client: Sharer, room: str = "lobby") -> list[tuple[str, str | None, bytes | None]]:
    """What a reader gets of each message: its text, and the title and the picture of its card."""

    def picture_of(card: dict[str, Any]) -> bytes | None:
        return team.http(client.server, "GET", client.path(card["picture"])).body if "picture" in card else None

    found = [(said["content"], details.get("link_preview", {})) for said, details in stored(client, room)]
    return [(text, card.get("title"), picture_of(card)) for text, card in found]
