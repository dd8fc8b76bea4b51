"""Single sign-on, JWTs and the second factor at real servers, without a browser."""

import os
import re
import shutil
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import patch

from tests.harness.browser import PASSWORD, Case
from tests.harness.doors import (
    THREE,
    App,
    ask,
    come_back,
    irc,
    join,
    make_token,
    post,
    sign_on,
)
from tests.harness.providers import AUDIENCE, CLIENT, Key, Mock, flags_for
from tests.harness.servers import DEADLINE, ENV, PROGRAM, Client, until
from tests.harness.stores import Relay, write_certificate


def browser_token(server, name):
    return make_token(server, name, PASSWORD, ("ACCOUNT", "remember"))


def terminal(server, name, password):
    command = [PROGRAM, "client", "--connect", server.address, "--name", name]
    return subprocess.run(command, input="hello\n", env={**ENV, "ROUNDTABLE_PASSWORD": password}, capture_output=True, text=True, timeout=DEADLINE, check=False)


class WithMock(Case):
    def start(self, *flags, hosts=THREE[:1]):
        self.mock = self.closing(Mock(self.folder()))
        self.chat = self.cluster(hosts, *self.mock.flags, *flags, has_key=True)
        return self.chat.servers[0]

    def restart(self, server, flags):
        server.kill()
        server.flags = flags
        server.start()
        self.chat.wait(server)

    def refused(self, answer, words):
        self.assertIn(words, answer.get("reason", ""), answer)


class SignOn(WithMock):
    def test_a_busy_provider_with_only_p384_is_reached_through_a_proxy(self):
        tls, files = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), write_certificate(self.folder())
        tls.load_cert_chain(*files)
        tls.set_ecdh_curve("secp384r1")
        self.enterContext(patch.dict(ENV, SSL_CERT_FILE=str(files[0])))
        mock = self.closing(Mock(self.folder(), tls))
        mock.refusals["/jwks_uri"], relay = [502], self.closing(Relay(self.folder(), mock.server_port))
        (server,) = self.cluster(THREE[:1], *mock.flags, *relay.flags, has_key=True).servers
        busy, broken = come_back(server, mock, "ann"), come_back(server, mock, "ann")
        mock.refusals |= {busy["code"]: [503], broken["code"]: [500]}
        self.assertEqual(ask(server, "LOGIN", busy)["name"], "ann")
        # This code may be used up, so it is not sent again.
        self.refused(ask(server, "LOGIN", broken), "500")
        self.assertTrue(relay.asked)

    def test_what_is_wrong_is_refused_in_each_door(self):
        server, mock = self.start(), self.mock
        self.chat.add_user("bob", PASSWORD)
        self.assertEqual(sign_on(server, mock, "ann")["name"], "ann")
        for words, claims in [
            ("issuer", {"iss": "https://other.example.org"}),
            ("audience", {"aud": "other"}),
            ("claim aud", {"aud": None}),
            ("signature", {"key": Key(self.folder()), "header": {"kid": mock.key.id}}),
            ("expired", {"exp": int(time.time()) - 120}),
            ("claim exp", {"exp": None}),
            ("not valid yet", {"nbf": int(time.time()) + 500}),
            ("algorithm", {"header": {"alg": "none"}}),
            ("algorithm", {"header": {"alg": "HS256"}}),
            ("signature", {"header": {"alg": "ES256"}}),
            ("signature", {"header": {"alg": "EdDSA"}}),
            ("--oidc-groups)", {"groups": ["staff"]}),
            ("--oidc-groups)", {"groups": ["staff"], "sub": "new", "preferred_username": "eve"}),
            ("--oidc-groups-claim", {"groups": None}),
            ("another account has your name", {"sub": "new"}),
            ("another account has your name", {"sub": "new", "preferred_username": "Bob"}),
        ]:
            with self.subTest(claims):
                self.refused(sign_on(server, mock, "ann", **claims), words)
                jwt = mock.jwt("ann", **claims)
                self.refused(ask(server, "LOGIN", {"kind": "jwt", "jwt": jwt}), words)
                status, error = post(server, jwt)
                self.assertEqual(status, 401)
                self.refused(error, words)
        for words, claims in [("nonce", {"nonce": "other"}), ("nonce", {"nonce": None}), ("another client", {"azp": "other"})]:
            self.refused(sign_on(server, mock, "ann", **claims), words)
        own, other = come_back(server, mock, "ann"), come_back(server, mock, "ann")
        self.refused(ask(server, "LOGIN", {**own, "state": other["state"]}), "state")
        self.refused(ask(server, "LOGIN", {**own, "code": other["code"]}), "refuses the code")
        for words, claims in [
            ("audience", {"aud": CLIENT, "nonce": "1"}),
            ("ID token", {"aud": [CLIENT, AUDIENCE]}),
            ("ID token", {"nonce": "1"}),
            ("expired", {"exp": int(time.time()) - 1}),
            ("limit", {"padding": "x" * 8000}),
        ]:
            self.refused(post(server, mock.jwt("ann", **claims))[1], words)
        self.assertEqual(re.findall(r"(\w+) +member +(\S+)", self.chat.operate("user", "list").stdout), [("ann", "sign-on"), ("bob", "password")])
        self.chat.operate("user", "disable", "ann")
        self.refused(sign_on(server, mock, "ann"), "disabled")

    def test_an_account_is_its_subject_and_is_linked_only_by_its_owner(self):
        server, mock = self.start(), self.mock
        self.chat.add_user("bob", PASSWORD, "--role", "admin")
        with Client(server, "bob", PASSWORD, rooms=()) as bob:
            bob.ask("ROOM", content={"title": "News", "default": True})
        with Client(server, "ann", sign_on(server, mock, "ann")["token"], rooms=()) as ann:
            self.assertIn("news", [room["room_id"] for room in ann.ask("ROOMS")["content"]["rooms"]])
        self.assertEqual(sign_on(server, mock, "ann", preferred_username="bob")["name"], "ann")
        of_bot, of_browser = self.chat.operate("user", "token", "bob").stdout.strip(), browser_token(server, "bob")
        for token in ("rt-" + "0" * 32, of_bot, of_browser, make_token(server, "bob", PASSWORD)):
            self.refused(sign_on(server, mock, "robert", ["bob", token]), "has ended")
        of_link = make_token(server, "bob", PASSWORD, ("ACCOUNT", "link"))
        self.assertEqual(join(server, "bob", of_link), "WRONG_PASSWORD")
        self.refused(sign_on(server, mock, "ann", ["bob", of_link]), "another account")
        self.assertEqual(sign_on(server, mock, "robert", ["bob", of_link])["name"], "bob")
        self.assertEqual([join(server, "bob", it) for it in (PASSWORD, of_browser, of_bot)], ["WRONG_PASSWORD"] * 3)
        invitation = ["cem", self.chat.invite("cem").rpartition(":")[2]]
        self.assertEqual(sign_on(server, mock, "ann", invitation, sub="new")["name"], "cem")
        self.refused(sign_on(server, mock, "eve", invitation), "has ended")
        self.chat.operate("user", "passwd", "ann", "--invite")
        self.refused(sign_on(server, mock, "ann"), "another account has your name")

    def test_a_removed_person_returns_only_by_invitation(self):
        server, mock = self.start(), self.mock
        sign_on(server, mock, "eve")
        self.chat.operate("user", "remove", "eve")
        self.restart(server, server.flags)
        self.refused(sign_on(server, mock, "eve", preferred_username="other"), "your account was removed")
        invitation = ["eva", self.chat.invite("eva").rpartition(":")[2]]
        self.assertEqual([sign_on(server, mock, "eve", link)["name"] for link in (invitation, None)], ["eva"] * 2)

    def test_any_server_finishes_a_login_and_takes_jwts_also_with_a_new_key(self):
        self.start(hosts=THREE)
        mock, servers = self.mock, self.chat.servers
        finish = come_back(servers[0], mock, "ann")
        self.assertEqual(ask(servers[1], "LOGIN", finish)["token"], ask(servers[2], "LOGIN", finish)["token"])
        own = make_token(servers[0], "ann", ask(servers[0], "LOGIN", finish)["token"])
        self.assertEqual(terminal(servers[1], "ann", own).returncode, 0)
        first = mock.jwt("ci")
        granted = ask(servers[0], "LOGIN", {"kind": "jwt", "jwt": first})
        self.assertEqual(join(servers[1], granted["name"], granted["token"]), "in")
        with self.assertRaisesRegex(AssertionError, "NOT_ALLOWED"):
            make_token(servers[0], "ci", granted["token"])
        # More JWTs than an account keeps.
        answers = [post(servers[number % 3], mock.jwt("ci"), "one key") for number in range(27)] + [post(servers[0], first, "one key")]
        self.assertEqual(answers, [(201, answers[0][1])] * 28)
        former, mock.key = mock.key, Key(self.folder())
        self.assertEqual(sign_on(servers[0], mock, "ann")["name"], "ann")
        self.refused(post(servers[0], mock.jwt("ci", key=former))[1], "signature")
        jwt = mock.jwt("ci")
        until("a JWT brings the new key", lambda: post(servers[1], jwt)[0] == 201)

    def test_a_login_ends_although_it_is_used(self):
        server = self.start("--oidc-login-for", "6s")
        token = sign_on(server, self.mock, "ann")["token"]
        own = make_token(server, "ann", token)
        of_jwt = ask(server, "LOGIN", {"kind": "jwt", "jwt": self.mock.jwt("ann", exp=int(time.time()) + 6)})["token"]
        clients = [self.enterContext(Client(server, "ann", it, rooms=())) for it in (token, own, of_jwt)]
        for client in clients[:2]:
            client.ask("ACCOUNT", content={"kind": "remember"})
        for client in clients:
            self.assertIn(b"PASSWORD_NEEDED", client.lines.read())
        self.assertEqual({join(server, "ann", it) for it in (token, own, of_jwt)}, {"WRONG_PASSWORD"})
        sign_on(server, self.mock, "ann")
        self.assertEqual([irc(server, "ann", it) for it in (own, token)], ["001", "464"])

    def test_a_provider_that_hangs_delays_nothing_else(self):
        server, mock = self.start(), self.mock
        self.chat.add_user("bob", PASSWORD)
        token, jwt = sign_on(server, mock, "ann")["token"], mock.jwt("ci")
        finishes = [come_back(server, mock, f"user{number}") for number in range(8)]
        arrived, released = threading.Semaphore(0), threading.Event()
        mock.on_redeem = lambda: (arrived.release(), released.wait(DEADLINE))
        with ThreadPoolExecutor(8) as pool:
            waiting = [pool.submit(ask, server, "LOGIN", it) for it in finishes]
            self.assertTrue(all(arrived.acquire(timeout=DEADLINE) for _ in waiting))
            with Client(server, "ann", token) as ann:
                for number in range(20):
                    ann.say(str(number))
            self.assertEqual((join(server, "bob"), post(server, jwt)[0]), ("in", 201))
            self.assertFalse(any(it.done() for it in waiting))
            released.set()
        self.assertEqual(len({it.result()["name"] for it in waiting}), 8)

    def test_a_wrong_setting_is_named(self):
        server, folder, issuer = self.start(), self.folder(), self.mock.issuer
        right = flags_for(issuer, folder)
        for words, flags in [
            ("--oidc-client-id", right[:4]),
            ("--oidc-groups", right[:-2]),
            ("--oidc-secret-file", right[:6] + right[8:]),
            ("https", flags_for("127.0.0.1", folder)),
            ("must differ", [*right, "--oidc-audience", CLIENT]),
            ("must differ", [*right, "--oidc-program-audience", CLIENT]),
            ("needs --oidc-program-audience", [*right, "--oidc-program-issuer", issuer]),
        ]:
            common = ["--id", "n9", "--design", "raft", "--no-discovery", "--listen", server.listen, "--data", folder]
            self.assertIn(words, self.chat.run("server", *common, *flags, check=False).stderr)
        for words, flags in [("calls itself", flags_for(f"{issuer}/", folder)), ("client's secret", flags_for(issuer, folder, "wrong"))]:
            self.restart(server, ["--design", "raft", *self.chat.key, *flags])
            if words == "client's secret":
                self.refused(sign_on(server, self.mock, "ann"), words)
            until("the log names it", lambda words=words: words in (self.chat.folder / "n1.log").read_text())
            self.assertIn(words, " ".join(self.chat.run("explain", "--connect", server.address, *self.chat.key, check=False).stdout.split()))


class Passwords(WithMock):
    def test_a_code_admits_one_login_and_the_password_alone_none(self):
        server, app, servers = self.start(hosts=THREE), App(), self.chat.servers
        self.chat.add_user("bob", PASSWORD)
        earlier = browser_token(server, "bob")
        self.assertEqual(join(server, "bob", new_factor={**App().offer(), "code": "wrong"}), "WRONG_CODE")
        self.assertEqual(join(server, "bob", new_factor=app.offer()), "in")
        for code in (app.code(), app.recovery[0]):
            with ThreadPoolExecutor(3) as pool:
                self.assertEqual(sorted(pool.map(lambda it, code=code: join(it, "bob", code=code), servers)), ["WRONG_CODE", "WRONG_CODE", "in"])
        for more in ({}, {"new_password": "another phrase"}, {"drop_factor": True}, {"new_factor": App().offer()}):
            self.assertEqual(join(server, "bob", **more), "CODE_NEEDED")
        self.assertEqual((irc(server, "bob", PASSWORD), irc(server, "bob", PASSWORD, sasl=True), post(server, PASSWORD)[0]), ("464", "904", 401))
        self.assertIn("make a token", terminal(server, "bob", PASSWORD).stderr)
        self.assertEqual(join(server, "bob", earlier), "WRONG_PASSWORD")
        self.assertEqual([join(server, "bob", it, code=app.recovery[1]) for it in ("wrong", PASSWORD)], ["WRONG_PASSWORD", "in"])
        self.assertEqual([join(it, "bob", code="wrong") for it in servers * 2], ["WRONG_CODE"] * 5 + ["TOO_MANY_LOGINS"])
        invitation = self.chat.operate("user", "passwd", "bob", "--invite").stdout.strip()
        self.refused(sign_on(server, self.mock, "eve", ["bob", invitation]), "second factor")
        self.assertEqual([join(server, "bob", invitation, new_password=PASSWORD, code=it) for it in (None, app.recovery[2])], ["CODE_NEEDED", "in"])

    def test_only_an_admin_requires_and_resets(self):
        server, app = self.start(), App()
        for name in ("bob", "eve"):
            self.chat.add_user(name, PASSWORD)
        for content in ({"kind": "reset", "name": "bob"}, {"kind": "require", "name": "eve", "required": False}, {"kind": "show", "name": "bob"}):
            self.assertEqual(ask(server, "LOGIN", content)["code"], "KEY_NEEDED")
            with Client(server, "eve", PASSWORD) as eve, self.assertRaisesRegex(AssertionError, "NOT_ALLOWED"):
                eve.ask("LOGIN", content=content)
        with Client(server, "bob", PASSWORD) as bob:
            self.chat.operate("factor", "require", "bob")
            self.assertIn(b"PASSWORD_NEEDED", bob.lines.read())
        self.assertEqual((join(server, "bob"), irc(server, "bob", PASSWORD)), ("FACTOR_NEEDED", "464"))
        self.assertEqual(join(server, "bob", new_factor=app.offer()), "in")
        self.assertEqual(join(server, "bob", code=app.recovery[0], drop_factor=True), "FACTOR_NEEDED")
        self.chat.operate("factor", "reset", "bob")
        self.assertEqual(join(server, "bob", code=app.code()), "FACTOR_NEEDED")
        self.chat.operate("factor", "optional", "bob")
        trail = self.chat.operate("audit").stdout
        self.assertEqual([trail.count("second factor of"), trail.count("set a second factor for")], [3, 1], trail)
        self.assertEqual(join(server, "bob"), "in")

    def test_the_setting_also_ends_earlier_logins_and_the_key_lets_an_operator_in(self):
        server, secret = self.start(), os.urandom(16).hex()
        self.chat.add_user("bob", PASSWORD)
        earlier = browser_token(server, "bob")
        self.assertEqual(join(server, "bob", secret=secret), "in")
        for value, code in (("with-code", "FACTOR_NEEDED"), ("no", "PASSWORDS_OFF")):
            self.restart(server, [*self.chat.flags, "--passwords", value])
            self.assertEqual([join(server, "bob", it, secret=secret) for it in (PASSWORD, earlier, None)], [code, "WRONG_PASSWORD", "PASSWORD_NEEDED"])
            self.assertEqual(irc(server, "bob", PASSWORD), "464")
            self.assertEqual(join(server, "bob", self.chat.operate("user", "token", "bob", "--for", "1h").stdout.strip()), "in")
            self.assertEqual(join(server, "ann", sign_on(server, self.mock, "ann")["token"]), "in")

    def test_links_and_factors_outlast_a_restore_and_a_new_key(self):
        server, app, chat = self.start("--compact-after", "2"), App(), self.chat
        data, backup, key = (chat.folder / name for name in ("n1", "backup", "cluster.key"))
        chat.add_user("bob", PASSWORD)
        token = sign_on(server, self.mock, "ann")["token"]
        self.assertEqual((join(server, "bob", new_factor=app.offer()), join(server, "bob", code=app.recovery[0])), ("in", "in"))
        chat.run("backup", data, backup, *chat.key)
        exported = "".join(chat.run("export", backup, name, *chat.key).stdout for name in ("ann", "bob"))
        self.assertEqual([it in exported for it in ("id of ann", "second_factor", app.secret)], [True, True, False])
        server.kill()
        shutil.rmtree(data)
        told = chat.run("restore", backup, data, *chat.key)
        self.restart(server, [*chat.flags, "--recover", re.search(r"--recover ([\w-]+)", told.stdout + told.stderr)[1]])
        server.kill()
        old = key.rename(chat.folder / "old.key")
        chat.run("key", "create", key)
        chat.run("key", "seal", data, *chat.key, "--old-key-file", old)
        self.restart(server, chat.flags)
        self.assertEqual((join(server, "ann", token), sign_on(server, self.mock, "ann", preferred_username="other")["name"]), ("in", "ann"))
        codes = (None, app.recovery[0], app.recovery[1], app.code())
        self.assertEqual([join(server, "bob", code=it) for it in codes], ["CODE_NEEDED", "WRONG_CODE", "in", "in"])
