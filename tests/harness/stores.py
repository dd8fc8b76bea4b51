"""MinIO with HTTPS, and a proxy that can disturb its tunnels. All on loopback."""

import base64
import contextlib
import http.server
import re
import select
import shutil
import socket
import subprocess
import threading

from tests.harness.machines import SECRET
from tests.harness.providers import openssl
from tests.harness.servers import DEADLINE, free_port, until


def write_certificate(folder):
    """The files of a certificate for this machine that vouches for itself, and of its key."""
    certificate, key = folder / "public.crt", folder / "private.key"
    words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext basicConstraints=CA:FALSE"
    openssl(*words.split(), "-addext", "subjectAltName=IP:127.0.0.1,DNS:chat.localhost", "-out", certificate, "-keyout", key)
    return certificate, key


class Minio:
    """Has the bucket `chat`, with Object Lock. A program with `environment` trusts its certificate."""

    REGION = "eu-test-1"

    def __init__(self, folder):
        (folder / "certs").mkdir()
        (folder / "credentials").write_text(f"chat\n{SECRET}\n")
        self.certificate, self.port = write_certificate(folder / "certs")[0], free_port()
        self.url, self.environment = f"https://127.0.0.1:{self.port}", {"SSL_CERT_FILE": str(self.certificate)}
        own = {"ROOT_USER": "chat", "ROOT_PASSWORD": SECRET, "SITE_REGION": self.REGION, "DOMAIN": "localhost", "UPDATE": "off", "CALLHOME_ENABLE": "off", "BROWSER": "off"}
        command = [shutil.which("minio"), "server", "--quiet", f"--address=127.0.0.1:{self.port}", "--certs-dir", folder / "certs", folder / "data"]
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env={"HOME": str(folder)} | {f"MINIO_{name}": value for name, value in own.items()})
        self.settings = {"s3_endpoint": self.url, "s3_credentials": str(folder / "credentials"), "s3_region": self.REGION}
        self.flags = [f"--{name.replace('_', '-')}={value}" for name, value in self.settings.items()]

    def ask(self, service, path, *words):
        signed = ["--aws-sigv4", f"aws:amz:{self.REGION}:{service}", "--user", f"chat:{SECRET}"]
        return subprocess.run(["curl", "-sf", "--noproxy", "*", "--cacert", self.certificate, *signed, *words, self.url + path], capture_output=True, text=True, check=False)

    def wait(self):
        until("the store has a bucket", lambda: self.ask("s3", "/chat", "-XPUT", "-Hx-amz-bucket-object-lock-enabled: true").returncode == 0, 120)
        return self

    def session(self):
        """A temporary access key, its secret key and its token."""
        answer = self.ask("sts", "/", "-dAction=AssumeRole&Version=2011-06-15").stdout
        return [re.search(f"<{name}>(.*?)<", answer)[1] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")]

    def close(self):
        self.process.kill()
        self.process.wait()


class Relay(http.server.ThreadingHTTPServer):
    """A proxy with a password. Every tunnel leads to `port` on loopback, and `asked` has the hosts that were wanted.

    `meddle` gets each piece of bytes, and whether that is the client's. It returns the bytes to pass on, "cut", or "stall".
    """

    def __init__(self, folder, port):
        super().__init__(("127.0.0.1", 0), Tunnel)
        self.port, self.asked, self.meddle = port, [], lambda piece, _: piece
        (folder / "proxy").write_text("me\np@ss: word\n")
        self.flags = [f"--http-proxy=http://127.0.0.1:{self.server_port}", f"--http-proxy-credentials={folder}/proxy"]
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class Tunnel(http.server.BaseHTTPRequestHandler):
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def do_CONNECT(self):
        if self.headers["Proxy-Authorization"] != "Basic " + base64.b64encode(b"me:p@ss: word").decode():
            self.send_error(407)
            return
        self.server.asked.append(self.path.rpartition(":")[0])
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.port), DEADLINE) as far:
            far.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            while True:
                source = select.select([self.connection, far], [], [])[0][0]
                piece = source.recv(1 << 16)
                piece = piece and self.server.meddle(piece, source is not far)
                if piece == "stall":
                    threading.Event().wait(10 * DEADLINE)
                if piece in (b"", "cut", "stall"):
                    return
                (self.connection if source is far else far).sendall(piece)
