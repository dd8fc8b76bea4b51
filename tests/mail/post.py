"""An SMTP server on loopback that demands TLS and a password, and relays nothing; and a chat that sends to it."""

import asyncio
import email
import email.policy
import json
import logging
import re
import ssl
import threading
from unittest import mock

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from tests.harness.browser import PASSWORD
from tests.harness.doors import ask
from tests.harness.offices import SiteCase
from tests.harness.servers import ENV, Client, free_port, until
from tests.push.service import write_certificate

SECRET = "the phrase of the mail server"
URL = "https://chat.example.org/"
logging.getLogger("mail.log").disabled = True


class Post:
    """`fates` has the next answers to each address. While `is_held` is set, a mail arrives and gets no answer. A `refusal` meets all mails."""

    def __init__(self, certificate, scheme="smtp"):
        self.mails, self.fates, self.is_held, self.refusal = [], {}, threading.Event(), None
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        tls.load_cert_chain(certificate)
        ways = {"smtp": {"tls_context": tls, "require_starttls": True, "auth_required": True}, "smtps": {"ssl_context": tls}, "plain": {}}
        options = {"authenticator": self.check, "auth_require_tls": scheme == "smtp", **ways[scheme]}
        self.server = Controller(self, "127.0.0.1", free_port(), server_hostname="localhost", ready_timeout=60, **options)
        self.server.start()
        self.url = f"{scheme}://127.0.0.1:{self.server.port}"

    def close(self):
        self.server.stop()

    def check(self, *given):
        return AuthResult(success=tuple(given[-1]) == (b"chat", SECRET.encode()), handled=False)

    async def handle_DATA(self, _server, session, envelope):
        if self.refusal:
            return self.refusal
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        [mail.recipient], mail.text = envelope.rcpt_tos, mail.get_content().replace("\r\n", "\n")
        mail.peer = session.peer
        fate = (self.fates.get(mail.recipient) or ["250 OK"]).pop(0)
        self.mails.append(mail)
        while self.is_held.is_set():
            await asyncio.sleep(0.05)
        return fate

    def to(self, name, subject=""):
        return [it for it in self.mails if it.recipient == f"{name}@example.org" and subject in it["Subject"]]

    def wait(self, name, subject, count=1):
        return until(f"{name} has {count} of {subject!r}", lambda: self.to(name, subject)[count - 1 :])[0]


def link_in(mail):
    return re.search(r"http\S+rt-\w+", mail.text)[0]


def secret_in(mail):
    return re.search(r"rt-\w+$", link_in(mail))[0]


def living(chat):
    return [it for it in chat.servers if it.process.poll() is None]


class MailCase(SiteCase):
    def setUp(self):
        self.files = self.folder()
        write_certificate(self.files / "mail.pem")
        (self.files / "secret").write_text(SECRET + "\n")
        self.enterContext(mock.patch.dict(ENV, SSL_CERT_FILE=str(self.files / "mail.pem")))
        self.post = self.closing(Post(self.files / "mail.pem"))

    def start(self, count=1, *flags, **options):
        self.chat = self.cluster(["127.0.0.1"] * count, *flags, **options)
        self.chat.add_user("alice", PASSWORD, "--role", "admin")
        self.chat.add_user("bob", PASSWORD)
        self.turn_on()

    def turn_on(self, url=URL):
        login = ["smtp-user=chat", f"smtp-password-file={self.files / 'secret'}"]
        self.set(f"smtp-server={self.post.url}", *login, "mail-from=chat@example.org", "mail-after=1s", f"chat-url={url}")

    def set(self, *values):
        self.chat.operate("settings", "set", *values)

    def does(self, name, kind, room="", text=None, /, **content):
        with Client(living(self.chat)[0], name, PASSWORD, rooms=[room] if room and "+" not in room and kind != "ROOM" else []) as client:
            return client.ask(kind, room_id=room, content=text or content)

    def stranger(self, **content):
        return ask(living(self.chat)[0], "MAIL", content)

    def confirm(self, name):
        self.does(name, "MAIL", kind="set", email=f"{name}@example.org")
        self.assertEqual(self.stranger(kind="confirm", name=name, secret=secret_in(self.post.wait(name, "Confirm"))), {"offered": True})

    def leader(self):
        def leads(server):
            status = self.chat.run("status", "--format", "json", "--connect", server.address, *self.chat.key, check=False).stdout
            return json.loads(status or "{}").get("leader") == server.name

        return until("a server leads", lambda: next(filter(leads, living(self.chat)), None))

    def explain(self):
        return " ".join(self.chat.run("explain", "--connect", living(self.chat)[0].address, *self.chat.key, check=False).stdout.split())

    def explains(self, words):
        until(f"explain says {words!r}", lambda: words in self.explain())
