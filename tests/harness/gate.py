"""A relay in front of an object store that decides the fate of each request. All on loopback."""

import contextlib
import http.client
import http.server
import ssl
import threading

from tests.harness.servers import DEADLINE

FAULTS = ("refuse", "cut", "stall", "cut the answer", "stall the answer")
REFUSALS = {"refuse": (503, "SlowDown"), "deny": (403, "AccessDenied")}


class Gate(http.server.ThreadingHTTPServer):
    """`fate` gets the method and the path. It returns nothing, "deny", one of FAULTS, or a function to call in place of the answer.

    `seen` has the method, the path and the fate of each request. With the store's `certificate` and its key, both sides speak HTTPS.
    """

    def __init__(self, store, certificate=None):
        super().__init__(("127.0.0.1", 0), Passage)
        scheme, self.far = store.settings["s3_endpoint"].split("://")
        self.fate, self.seen, self.trust = lambda *_: None, [], None
        if certificate:
            tls, self.trust = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cafile=certificate[0])
            tls.load_cert_chain(*certificate)
            self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.settings = store.settings | {"s3_endpoint": f"{scheme}://127.0.0.1:{self.server_port}"}
        self.flags = [f"--{name.replace('_', '-')}={value}" for name, value in self.settings.items()]
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class Passage(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def handle(self):
        far, trust = self.server.far, self.server.trust
        self.store = http.client.HTTPSConnection(far, timeout=DEADLINE, context=trust) if trust else http.client.HTTPConnection(far, timeout=DEADLINE)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(self.store):
            super().handle()

    def answer(self, fate, body):
        if fate in REFUSALS:
            status, code = REFUSALS[fate]
            headers, body = {}, b"" if self.command == "HEAD" else f"<Error><Code>{code}</Code></Error>".encode()
        else:
            self.store.request(self.command, self.path, body or None, dict(self.headers))
            answer = self.store.getresponse()
            status, body = answer.status, answer.read()
            headers = {name.lower(): value for name, value in answer.getheaders() if name.lower() != "transfer-encoding"}
        lines = "".join(f"{name}: {value}\r\n" for name, value in ({"content-length": len(body)} | headers).items())
        return f"HTTP/1.1 {status} -\r\n{lines}\r\n".encode(), body

    def serve(self):
        body, fate = self.rfile.read(int(self.headers["Content-Length"] or 0)), self.server.fate(self.command, self.path)
        self.server.seen.append((self.command, self.path, fate))
        head, body = (b"", b"") if fate in ("cut", "stall") else self.answer(fate, body)
        if not fate or fate in REFUSALS:
            self.wfile.write(head + body)
            return
        self.close_connection = True
        if callable(fate):
            fate()
            return
        self.wfile.write(body and head + body[: len(body) // 2])
        if fate.startswith("stall"):
            self.rfile.read(1)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve
