"""Follows docs/operate/certificates.md and docs/operate/proxies.md with real programs, on loopback: `make https-test`.

Needs Debian's certbot, pebble, nginx, caddy, libnss3-tools, openssl and curl.
"""

import contextlib
import http.client
import json
import os
import re
import socket
import ssl
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.servers import PROGRAM, ROOT, Cluster, free_port, listens, until

SITE = "www.chat.test"
ENVIRONMENT = {name: value for name, value in os.environ.items() if not re.match("(?i)roundtable_|.*_proxy$", name)}
UPGRADE = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"


def run(*words, check=True):
    return subprocess.run(list(map(str, words)), check=check, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True)


def documented(language):
    return re.search(f"```{language}\n(.*?)```", (ROOT / "docs/operate/proxies.md").read_text(), re.DOTALL)[1]


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.key = self.folder / "cluster.key"
        run(PROGRAM, "key", "create", self.key)

    def spawn(self, *words, **options):
        options.setdefault("stderr", self.enterContext(open(self.folder / "log", "a")))
        environment = {**ENVIRONMENT, "HOME": str(self.folder)}
        process = self.enterContext(subprocess.Popen(list(map(str, words)), env=environment, text=True, **options))
        self.addCleanup(process.terminate)
        return process

    def start(self, count, *flags):
        """Starts a cluster. Returns the servers by their ports."""
        cluster = Cluster(Path(tempfile.mkdtemp(dir=self.folder)), ["127.0.0.1"] * count, "--key-file", self.key, *flags)
        self.addCleanup(cluster.close)
        return {server.port: server for server in cluster.wait().servers}

    def authority(self, port):
        file = self.folder / f"authority-{port}.crt"
        run("curl", "--fail", "--output", file, f"http://127.0.0.1:{port}/certificate/authority.crt")
        return file

    def connect(self, port, name, root, source="127.0.0.1"):
        context = ssl.create_default_context(cafile=root)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        plain = self.enterContext(socket.create_connection(("127.0.0.1", port), 30, (source, 0)))
        return self.enterContext(context.wrap_socket(plain, server_hostname=name))

    def ask(self, link, path, headers=""):
        """The status of the answer, and the stream that follows its head."""
        link.sendall(f"GET {path} HTTP/1.1\r\nHost: {SITE}\r\n{headers}\r\n".encode())
        answer = self.enterContext(link.makefile("rb"))
        status = int(answer.readline().split()[1])
        while answer.readline().strip():
            pass
        return status, answer


class Certificates(Case):
    def test_openssl_and_nss_accept_the_servers_and_no_other_site(self):
        [port] = self.start(1, "--web-host", f"{SITE},chat")
        root = self.authority(port)
        shown = run("openssl", "x509", "-in", root, "-noout", "-fingerprint", "-sha256").stdout.strip().split("=")[1]
        self.assertIn(shown, run(PROGRAM, "invite", "--authority", "--key-file", self.key, "--connect", f"127.0.0.1:{port}").stdout)
        database = f"sql:{self.folder}"
        run("certutil", "-d", database, "-N", "--empty-password")
        run("certutil", "-d", database, "-A", "-t", "C,,", "-n", "roundtable", "-i", root)
        # Somebody with the same key, and other names.
        others = ["bank.test", f"a.{SITE}", "bank.chat"]
        [impostor] = self.start(1, "--web-host", ",".join([*others, "127.0.0.9"]))
        cases = [(port, name, True) for name in [SITE, "chat", "127.0.0.1"]] + [(impostor, name, False) for name in [*others, "127.0.0.9"]]
        for at, name, is_valid in cases:
            with self.subTest(name):
                leaf = self.folder / "leaf.pem"
                asked = ["-noservername"] if name[0].isdigit() else ["-servername", name]
                leaf.write_text(run("openssl", "s_client", "-connect", f"127.0.0.1:{at}", *asked).stdout)
                run("openssl", "x509", "-in", leaf, "-out", leaf.with_suffix(".der"), "-outform", "DER")
                openssl = run("openssl", "verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", root, leaf, check=False)
                nss = run("vfychain", "-d", database, "-pp", "-u", "1", leaf.with_suffix(".der"), check=False)
                self.assertEqual([openssl.returncode == 0, nss.returncode == 0], [is_valid] * 2, (openssl, nss))
                self.assertTrue(is_valid or "subtree violation" in openssl.stderr, openssl)

    def test_a_renewed_certificate_is_used_and_connections_stay(self):
        certbot = self.spawn(ROOT / "scripts/pebble-certificates.sh", "--stay", self.folder, SITE, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None)
        self.assertEqual(certbot.stdout.readline(), "issued\n")
        files, root = self.folder / SITE, self.folder / "root.pem"
        [port] = self.start(1, "--web-host", SITE, "--tls-cert", files / "fullchain.pem", "--tls-key", files / "privkey.pem")
        old = self.connect(port, SITE, root)
        status, frames = self.ask(old, "/ws", UPGRADE)
        self.assertEqual((status, join(old, frames, "alice")["type"]), (101, "ACK"))
        print(file=certbot.stdin, flush=True)
        self.assertEqual(certbot.stdout.readline(), "renewed\n")

        def is_renewed():
            self.assertEqual(send(old, frames, type="HEARTBEAT", content={"latest": True})["message_id"], "1")
            with self.connect(port, SITE, root) as new:
                return new.getpeercert()["serialNumber"] != old.getpeercert()["serialNumber"]

        until("the server shows the new certificate", is_renewed)
        self.assertTrue(is_renewed())


def send(link, frames, **message):
    """Sends a message over a WebSocket, and returns its answer."""
    text = json.dumps({"message_id": "1", **message}).encode()
    link.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
    while True:
        length = frames.read(2)[1]
        answer = json.loads(frames.read(int.from_bytes(frames.read(2)) if length == 126 else length))
        if answer.get("message_id") == "1":
            return answer


def join(link, frames, name):
    return send(link, frames, type="CLIENT_JOIN", sender_id=name, content={})


class Proxies(Case):
    def setUp(self):
        super().setUp()
        self.servers = self.start(3, "--web-host", SITE, "--trusted-proxy", "127.0.0.1", "--connections-per-address", "1", "--file-bytes-max", "5MiB")
        self.port = free_port()
        self.chain, self.private_key = self.folder / "fullchain.pem", self.folder / "privkey.pem"
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=proxy", "-addext", f"subjectAltName=DNS:{SITE}",
            "-keyout", self.private_key, "-out", self.chain)

    def adapted(self, language):
        """The configuration of the manual, with the addresses and files of this test."""
        text = documented(language).replace("/etc/letsencrypt/live/www.example.org", str(self.folder)).replace("www.example.org", SITE)
        for number, port in enumerate(self.servers, 1):
            text = text.replace(f"host{number}:7001", f"127.0.0.1:{port}")
        return text.replace("/etc/ssl/roundtable.crt", str(self.authority(port)))

    def start_nginx(self):
        site = self.adapted("nginx").replace("listen 443", f"listen 127.0.0.1:{self.port}")
        paths = "".join(f"{kind}_temp_path {kind};" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
        file = self.folder / "nginx.conf"
        file.write_text(f"daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {paths} {site} }}")
        self.spawn("nginx", "-p", self.folder, "-e", "stderr", "-c", file)

    def start_caddy(self):
        own = f"https://{SITE}:{self.port} {{\nbind 127.0.0.1\ntls {self.chain} {self.private_key}"
        file = self.folder / "Caddyfile"
        file.write_text("{\nadmin off\nauto_https off\nocsp_stapling off\n}\n" + self.adapted("caddyfile").replace(f"{SITE} {{", own))
        self.spawn("caddy", "run", "--config", file)

    def check(self):
        until("the proxy listens", lambda: listens("127.0.0.1", self.port))

        def status(path, headers=""):
            return self.ask(self.connect(self.port, SITE, self.chain), path, headers)[0]

        def enters(name):
            link = self.connect(self.port, SITE, self.chain, "127.0.0.2")
            # An address that the client has made up must not count. If it did, the limit of one client would refuse the fourth.
            headers = f"{UPGRADE}Origin: https://{SITE}:{self.port}\r\nX-Forwarded-For: 192.0.2.1\r\n"
            code, frames = self.ask(link, "/team/ws", headers)
            return code == 101 and join(link, frames, name)["type"] == "ACK"

        self.assertIn(status("/team"), [301, 302])
        self.assertEqual([status(path) for path in ["/team/", "/team/certificate", "/team/health"]], [200] * 3)
        self.assertEqual(status("/team/ws", f"{UPGRADE}Origin: https://other.test\r\n"), 403)
        self.assertTrue(all(enters(f"before{number}") for number in range(4)))
        self.assertNotIn("--trusted-proxy", (self.folder / "log").read_text())
        next(iter(self.servers.values())).kill()
        self.assertEqual([status("/team/") for _ in range(6)], [200] * 6)
        names = (f"after{number}" for number in range(1000))
        until("a client enters again", lambda: enters(next(names)))

    def bot(self, name):
        return run(PROGRAM, "user", "add", name, "--bot", "--key-file", self.key, "--connect", f"127.0.0.1:{min(self.servers)}").stdout.strip()

    def request(self, token, path, body=None, length=None):
        """The status and the body of the answer. With a `length` beyond that of `body`, the client breaks off instead."""
        with self.connect(self.port, SITE, self.chain) as link:
            method, body = "POST" if body else "GET", body or b""
            head = f"{method} /team/{path} HTTP/1.1\r\nHost: {SITE}\r\nAuthorization: Bearer {token}\r\nContent-Length: {length or len(body)}\r\n\r\n"
            # Caddy itself stops reading a body once it has passed on the answer.
            with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
                link.sendall(head.encode() + body)
            if length:
                return None
            with http.client.HTTPResponse(link) as answer:
                answer.begin()
                return answer.status, answer.read()

    def check_uploads(self):
        """While one user breaks off 100 uploads, and sends 100 that are too large, each request of another one succeeds."""
        until("the proxy listens", lambda: listens("127.0.0.1", self.port))
        careless, other, upload = self.bot("careless"), self.bot("other"), "api/v1/rooms/ci/files?name=a.bin"
        self.assertEqual(self.request(other, upload, b"notes")[0], 201)
        file = json.loads(self.request(other, "api/v1/rooms/ci/messages")[1])["messages"][0]["files"][0]["id"]

        def break_off_and_send_too_much():
            self.request(careless, upload, bytes(1 << 20), 5 << 20)
            return self.request(careless, upload, bytes(20 << 20))[0]

        with ThreadPoolExecutor(4) as pool:
            uploads, is_over = [pool.submit(break_off_and_send_too_much) for _ in range(100)], False
            while not is_over:
                is_over = all(one.done() for one in uploads)
                self.assertEqual(self.request(other, "")[0], 200)
                self.assertEqual(self.request(other, f"api/v1/files/{file}"), (200, b"notes"))
                self.assertEqual(self.request(other, "api/v1/rooms/ci/messages", b"hello")[0], 201)
        self.assertEqual([one.result() for one in uploads], [413] * 100)

    def test_uploads_behind_nginx(self):
        self.start_nginx()
        self.check_uploads()

    def test_uploads_behind_caddy(self):
        self.start_caddy()
        self.check_uploads()

    def test_nginx(self):
        self.start_nginx()
        self.check()

    def test_caddy(self):
        self.start_caddy()
        self.check()
