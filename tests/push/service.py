"""A push service on loopback, and the browsers behind it. It checks and decrypts with libraries that the server does not use."""

import base64
import datetime
import ipaddress
import json
import os
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import http_ece
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

ORIGIN = "https://chat.test"


def encoded(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def decoded(text):
    return base64.urlsafe_b64decode(text + "==")


def write_certificate(file):
    """Writes a certificate for 127.0.0.1 that vouches for itself, and its key."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=push")
    now, day = datetime.datetime.now(datetime.UTC), datetime.timedelta(1)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - day, now + day)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1")), x509.DNSName("localhost")]), critical=False)
    pem = serialization.Encoding.PEM
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    file.write_bytes(builder.sign(key, hashes.SHA256()).public_bytes(pem) + secret)


class Device:
    """Its service answers with `answers`, and then with 201. Each is a status with headers and perhaps a body, or an event to wait for before a 201."""

    def __init__(self, service, answers):
        self.service, self.answers, self.received = service, list(answers), []
        self.key, self.auth, self.path = ec.generate_private_key(ec.SECP256R1()), os.urandom(16), "/" + os.urandom(8).hex()
        self.server_key, self.contact = None, ORIGIN

    def subscribe(self, client):
        self.server_key = client.ask("PUSH", content={"kind": "key"})["content"]["key"]
        public = self.key.public_key().public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        keys = {"p256dh": encoded(public), "auth": encoded(self.auth)}
        client.ask("PUSH", content={"kind": "subscribe", "endpoint": self.service.url + self.path, "origin": ORIGIN, **keys})
        return self

    def pushes(self):
        return [self.opened(*push) for push in list(self.received)]

    def texts(self):
        return [push.text for push in self.pushes()]

    def opened(self, at, headers, body):
        token, key = headers["Authorization"].removeprefix("vapid t=").split(", k=")
        assert key == self.server_key
        head, claims, signature = token.split(".")
        numbers = (int.from_bytes(half) for half in (decoded(signature)[:32], decoded(signature)[32:]))
        signer = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), decoded(key))
        signer.verify(utils.encode_dss_signature(*numbers), f"{head}.{claims}".encode(), ec.ECDSA(hashes.SHA256()))
        claims = json.loads(decoded(claims))
        assert (claims["aud"], claims["sub"], json.loads(decoded(head))["alg"]) == (self.service.url, self.contact, "ES256")
        assert 0 < claims["exp"] - time.time() <= 24 * 3600
        assert len(body) <= 4096
        plain = http_ece.decrypt(body, private_key=self.key, auth_secret=self.auth, version=headers["Content-Encoding"])
        return SimpleNamespace(at=at, headers=headers, **json.loads(plain))


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        device = self.server.devices[self.path]
        answer = device.answers.pop(0) if device.answers else (201, {})
        device.received.append((time.monotonic(), self.headers, self.rfile.read(int(self.headers["Content-Length"]))))
        if isinstance(answer, threading.Event):
            answer.wait()
            answer = (201, {})
        status, headers, body = (*answer, b"")[:3]
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Service(ThreadingHTTPServer):
    def __init__(self, certificate):
        super().__init__(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.url, self.devices = f"https://127.0.0.1:{self.server_port}", {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def device(self, *answers):
        device = Device(self, answers)
        self.devices[device.path] = device
        return device

    def handle_error(self, *_):
        """Servers are killed in the middle of a request."""

    def close(self):
        self.shutdown()
        self.server_close()
