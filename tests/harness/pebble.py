"""Debian's pebble, an ACME server for tests, with its name server. They run only in a network namespace that has nothing but loopback."""

import contextlib
import json
import os
import socket
import ssl
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from tests.harness.servers import DEADLINE, listens, until

DIRECTORY = "https://127.0.0.1:14000/dir"
NAME_SERVER = "pebble-challtestsrv -dns01 127.0.0.1:53 -management 127.0.0.1:8055 -defaultIPv4= -defaultIPv6= -http01= -https01= -tlsalpn01="
ACME_SERVER = "pebble -strict -config config -dnsserver 127.0.0.1:53"


def enter_namespace() -> None:
    """Makes pebble's name server that of this process and its children. The namespace has all ports free."""
    for kind in ("net", "mnt"):
        # That of a parent in another user namespace cannot be read.
        with contextlib.suppress(PermissionError):
            assert os.readlink(f"/proc/self/ns/{kind}") != os.readlink(f"/proc/{os.getppid()}/ns/{kind}"), "run this with: make acme-test"
    assert not subprocess.check_output(["ip", "link", "show", "up"]), "run this with: make acme-test"
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for path, text in [("/etc/resolv.conf", "nameserver 127.0.0.1\n"), ("/etc/nsswitch.conf", "hosts: files dns\n")]:
        with tempfile.NamedTemporaryFile("w") as file:
            Path(file.name).write_text(text)
            subprocess.run(["mount", "--bind", file.name, path], check=True)


class Pebble:
    """Its certificates last for `seconds`. It validates almost each order anew, at the name's first address, and refuses some good nonces."""

    def __init__(self, folder: Path, seconds: int) -> None:
        self.log, self.root, self.own = folder / "log", folder / "root.pem", folder / "own.pem"
        self.flags = ["--accept-terms", "--acme-directory", DIRECTORY, "--acme-ca", str(self.own)]
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -keyout own.key -out own.pem"
        request += " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
        subprocess.run(request.split(), cwd=folder, check=True, capture_output=True)
        ports = {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "httpPort": 80, "tlsPort": 443}
        config = {**ports, "certificate": "own.pem", "privateKey": "own.key", "certificateValidityPeriod": seconds}
        (folder / "config").write_text(json.dumps({"pebble": config}))
        self.processes = [self.start(NAME_SERVER), self.start(ACME_SERVER)]

    def start(self, command: str) -> subprocess.Popen[bytes]:
        env = {"PATH": os.environ["PATH"], "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0", "PEBBLE_WFE_NONCEREJECT": "5"}
        with self.log.open("ab") as log:
            return subprocess.Popen(command.split(), cwd=self.log.parent, env=env, stdout=log, stderr=log)

    def restart(self) -> None:
        """Forgets all accounts and validations. Despite PEBBLE_AUTHZREUSE=0, pebble reuses a validation for one order in 100."""
        with self.processes.pop() as server:
            server.kill()
        self.processes.append(self.start(ACME_SERVER))
        self.wait()

    def wait(self) -> None:
        until("pebble runs", lambda: all(listens("127.0.0.1", port) for port in (53, 8055, 14000, 15000)))
        with self.root.open("ab") as roots:
            roots.write(self.ask("https://127.0.0.1:15000/roots/0"))

    def ask(self, url: str, body: object = None) -> bytes:
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.own))
        with urllib.request.build_opener(urllib.request.ProxyHandler({}), tls).open(url, json.dumps(body).encode() if body else None) as answer:
            return bytes(answer.read())

    def point(self, name: str, *addresses: str) -> None:
        """Replaces the A records of `name`."""
        self.ask("http://127.0.0.1:8055/clear-a", {"host": name})
        self.ask("http://127.0.0.1:8055/add-a", {"host": name, "addresses": addresses})

    def count_orders(self) -> int:
        return self.log.read_text().count("Added order")

    def connect(self, ip: str, name: str) -> ssl.SSLSocket:
        """A connection of a client that trusts only pebble."""
        return ssl.create_default_context(cafile=self.root).wrap_socket(socket.create_connection((ip, 443), DEADLINE), server_hostname=name)

    def certificate(self, ip: str, name: str) -> bytes | None:
        """What the server shows, if that client accepts it."""
        with contextlib.suppress(ssl.SSLCertVerificationError), self.connect(ip, name) as link:
            return link.getpeercert(binary_form=True)
        return None

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
