"""Files with a secret. The effect is the secret that the server then sends to its identity provider."""

import base64
import contextlib
import urllib.parse

from tests.harness.doors import sign_on
from tests.harness.providers import CLIENT, Mock, MockHandler

TEXTS = ["s3cr3t", "c2VjcmV0==\n", "XK_QZ=9fj2\n", "back\\slash\n", "two words\n", 'CLIENT_SECRET="9fj2"\n']


class NotingHandler(MockHandler):
    def do_POST(self):
        if login := self.headers.get("Authorization"):
            self.server.secret = urllib.parse.unquote(base64.b64decode(login.removeprefix("Basic ")).decode().partition(":")[2])
        super().do_POST()


def play(chat):
    provider = chat.enter_context(contextlib.closing(Mock(chat.folder)))
    provider.RequestHandlerClass, file = NotingHandler, chat.folder / "secret"
    file.touch(0o600)

    def secret_in_use():
        provider.secret = None
        sign_on(chat.server, provider, "eve")
        return provider.secret

    for text in TEXTS:
        file.write_text("the former secret")
        chat.output("settings", "set", f"oidc-issuer={provider.issuer}", f"oidc-client-id={CLIENT}", "oidc-groups=staff", "oidc-secret-file=secret")
        file.write_text(text)
        chat.command("settings set oidc-secret-file=secret", secret_in_use, label=text)
