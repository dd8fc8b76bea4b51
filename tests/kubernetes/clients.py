"""A bot that uses the chat as a program outside Kubernetes does: by the chat's name, with the cluster's certificate authority."""

import contextlib
import http.client
import itertools
import json
import socket
import ssl
import threading

from tests.harness.servers import until
from tests.kubernetes.node import PATIENCE

NAME = "chat.example.org"
MESSAGES = "/api/v1/rooms/lobby/messages"
TIMEOUT, PAUSE = 10, 0.5


class Bot:
    def __init__(self, service, token):
        self.service, self.token = (service, 443), token
        self.installed = until("the service offers the certificate authority", self.authority, PATIENCE)
        self.tls = ssl.create_default_context(cadata=self.installed)

    def authority(self):
        with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(*self.service, TIMEOUT)) as connection:
            connection.request("GET", "/certificate/authority.crt")
            return connection.getresponse().read().decode()

    def request(self, method, path, text=None, address=None):
        """The status and the body. A lost connection counts as 503, because the remedy is the same."""
        headers = {"Authorization": f"Bearer {self.token}"} | ({"Idempotency-Key": text} if text else {})
        try:
            with contextlib.closing(http.client.HTTPSConnection(NAME, context=self.tls)) as connection:
                connection.sock = self.tls.wrap_socket(socket.create_connection(address or self.service, TIMEOUT), server_hostname=NAME)
                connection.request(method, path, text, headers)
                answer = connection.getresponse()
                return answer.status, answer.read()
        except ssl.SSLCertVerificationError:
            raise
        except (OSError, http.client.HTTPException):
            return 503, b""

    def texts(self, address):
        """All messages of the lobby, as the server at `address` has them."""
        def page():
            status, body = self.request("GET", f"{MESSAGES}?limit=1000{before}", address=address)
            assert status in (200, 503), (status, body)
            return status == 200 and json.loads(body)

        texts, before = [], ""
        while True:
            found = until(f"{address} shows its messages", page, PATIENCE)
            texts[:0] = [message["text"] for message in found["messages"] if message["kind"] == "text"]
            if found["next"] is None:
                return texts
            before = f"&before={found['next']}"


class Writers:
    """Two clients that post through the service. Each repeats a message, with the same idempotency key, until it is acknowledged."""

    def __init__(self, bot):
        self.bot, self.acknowledged, self.faults, self.is_closed = bot, [], [], threading.Event()
        self.threads = [threading.Thread(target=self.write, args=[name]) for name in ("left", "right")]
        for thread in self.threads:
            thread.start()

    def write(self, name):
        try:
            for text in (f"{name}-{number}" for number in itertools.count()):
                status = 503
                while status in (429, 503):
                    if self.is_closed.wait(PAUSE):
                        return
                    status, body = self.bot.request("POST", MESSAGES, text)
                assert status in (200, 201), (text, status, body)
                self.acknowledged.append(text)
        except (AssertionError, ssl.SSLError) as fault:
            self.faults.append(fault)

    def await_progress(self):
        goal = len(self.acknowledged) + 6
        until("the chat acknowledges messages", lambda: self.faults or len(self.acknowledged) >= goal, PATIENCE)
        assert not self.faults, self.faults

    def close(self):
        self.is_closed.set()
        for thread in self.threads:
            thread.join()
