"""Sign-ons and JWTs in the shapes that providers send. The tokens are made up after each provider's documentation or source."""

import json
import re
import shlex
import urllib.parse
from pathlib import Path

from tests.harness.browser import PASSWORD, Case
from tests.harness.doors import THREE, ask, come_back, post, sign_on
from tests.harness.providers import CLIENT, Mock, flags_for
from tests.harness.servers import Client

MANUAL = Path(__file__).parents[2] / "docs/admin/sign-on.md"
UUID = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
# Takes away what the mock would add.
BARE = {"preferred_username": None, "groups": None}
NAME = {"name": "Ann Lee", "preferred_username": "ann"}
MAIL = {"email": "ann@example.org", "email_verified": True}
STAFF = {"groups": ["staff"]}
# The subject, the ID token and the user info. The provider sends `scoped` only if the chat asks for the scope `groups`.
PROVIDERS = {
    "Keycloak": (UUID, {"typ": "ID", "azp": CLIENT, "acr": "1", "at_hash": "x", **NAME, **MAIL, "groups": ["/staff"]}, {**NAME, **MAIL}),
    "Authentik": ("5f" * 32, {"amr": ["pwd"], "nickname": "ann", **NAME, **MAIL, "email_verified": False, **STAFF}, {**NAME, **STAFF}),
    "Authelia": (UUID, {"aud": [CLIENT], "azp": CLIENT, "amr": ["pwd"], "at_hash": "x"}, {**NAME, **MAIL, "scoped": STAFF}),
    "Dex": ("CgNhbm4SBGxkYXA", {"at_hash": "x", "c_hash": "y", "name": "Ann Lee", **MAIL, "scoped": STAFF}, {"name": "Ann Lee", **MAIL, "scoped": STAFF}),
    "Okta": ("00u1ab2cd3EF4gh5i6j7", {"ver": 1, "at_hash": "x", **NAME, "preferred_username": MAIL["email"], "email": MAIL["email"]}, {**MAIL, "scoped": STAFF}),
    "Microsoft Entra": ("Ab3dE" * 8, {"ver": "2.0", "oid": UUID, **NAME, "preferred_username": "Ann@example.org", "roles": ["chat"]}, {"name": "Ann Lee"}),
    # The issuer here is the mock's. A unit test has the rule that only `hd` counts at Google's own.
    "Google": ("107691503500061507151", {"azp": CLIENT, "at_hash": "x", "hd": "example.org", "name": "Ann Lee", **MAIL}, {"hd": "example.org", **MAIL}),
}


class Providers(Case):
    def start(self, *flags):
        self.mock = self.closing(Mock(self.folder()))
        own = flags_for(self.mock.issuer, self.folder())[: -2 if {"--oidc-groups", "--oidc-domains"} & {*flags} else None]
        self.chat = self.cluster(THREE[:1], *own, *flags, has_key=True)
        return self.chat.servers[0]

    def explained(self):
        return " ".join(self.chat.run("explain", "--connect", self.chat.servers[0].address, *self.chat.key, check=False).stdout.split())

    def test_each_logs_a_person_in_with_the_settings_of_the_manual(self):
        for provider, (subject, token, info) in PROVIDERS.items():
            with self.subTest(provider):
                flags = re.search(rf"^\| {provider} \| `.*?` \| `(.*?)`", MANUAL.read_text(), re.MULTILINE)[1]
                server = self.start(*shlex.split(flags))
                is_asked = "%20groups" in ask(server, "LOGIN", {"kind": "begin", "secret": "00" * 16, "redirect": ""})["url"]
                sent, told = ({**BARE, "sub": subject, **it, **(it.get("scoped", {}) if is_asked else {}), "scoped": None} for it in (token, info))
                answer = sign_on(server, self.mock, "", info=told, **sent)
                self.assertEqual(answer.get("name"), "ann", answer)
                outsider = {"sub": "other", "groups": ["other"], "roles": None, "hd": None, "email": "eve@example.com"}
                self.assertIn("not open to you", sign_on(server, self.mock, "", info=told | outsider, **sent | outsider)["reason"])
                server.kill()

    def test_user_info_counts_only_for_its_subject(self):
        server = self.start("--oidc-groups-claim", "realm_access.roles", "--oidc-groups", "cn=a,dc=example,cn=staff, ou=groups, dc=example")
        mock, roles = self.mock, {"realm_access": {"roles": ["CN=Staff,OU=Groups,DC=example"]}}
        for info in ({"sub": "other", **roles}, roles):
            self.assertIn("another subject", sign_on(server, mock, "ann", info=info)["reason"])
        self.assertEqual(sign_on(server, mock, "ann", info={"sub": "id of ann", **roles})["name"], "ann")
        self.assertEqual(sign_on(server, mock, "bob", info=mock.jwt("bob", aud=CLIENT, exp=None, **roles))["name"], "bob")
        self.assertIn("no user info", sign_on(server, mock, "eve", info=mock.jwt("eve", aud="other", **roles))["reason"])
        mock.refusals["/userinfo_endpoint"] = [403, 403]
        self.assertIn("status 403", sign_on(server, mock, "ann")["reason"])
        self.assertEqual(sign_on(server, mock, "ann", **roles)["name"], "ann")

    def test_the_way_of_the_secret_is_found_once_and_no_code_is_invented(self):
        server = self.start()
        for wants_form, requests in ((True, 2), (True, 3), (False, 5), (False, 6)):
            self.mock.wants_form = wants_form
            self.assertEqual((sign_on(server, self.mock, "ann")["name"], self.mock.redeemed), ("ann", requests))

    def test_a_newcomer_chooses_a_name_only_if_the_provider_has_no_usable_one(self):
        server = self.start()
        for name in ("bob", "cem"):
            self.chat.add_user(name, PASSWORD)
        self.chat.operate("user", "remove", "bob")
        self.chat.operate("user", "disable", sign_on(server, self.mock, "dan")["name"])
        for chosen, given in (("one", None), ("two", UUID), ("three", "bob"), ("four", "dan")):
            finish = come_back(server, self.mock, chosen, preferred_username=given)
            for name in (None, "bob", "Cem", "a b"):
                self.assertEqual(ask(server, "LOGIN", {**finish, "name": name})["code"], "NAME_NEEDED")
            self.assertEqual(ask(server, "LOGIN", {**finish, "name": f" {chosen.title()}"})["name"], chosen)
            self.assertEqual(sign_on(server, self.mock, chosen, preferred_username=given)["name"], chosen)
        self.assertEqual(ask(server, "LOGIN", {**come_back(server, self.mock, "eve"), "name": "boss"})["name"], "eve")

    def test_programs_of_a_further_issuer_and_people_with_a_tool(self):
        other = self.closing(Mock(self.folder()))
        server = self.start("--oidc-audience", "chat-api", "--oidc-program-issuer", other.issuer, "--oidc-program-audience", "tools")
        mock, nameless = self.mock, {"preferred_username": None, "client_id": "tool"}

        def exchange(jwt):
            answer = ask(server, "LOGIN", {"kind": "jwt", "jwt": jwt})
            return answer.get("name") or answer["reason"]

        self.assertIn("sign on in a browser", exchange(mock.jwt("ann", **nameless)))
        sign_on(server, mock, "ann")
        self.assertEqual([exchange(mock.jwt("ann", **nameless, **it)) for it in ({}, {"sub": "tool"})], ["ann", "tool"])
        # As Dex builds it. Its subject is that of ann only at the first issuer.
        self.assertEqual(exchange(other.jwt("ci", aud="tools", at_hash="x", sub="id of ann")), "ci")
        self.assertEqual(post(server, other.jwt("", aud="tools", sub=UUID, oid=UUID, appid="app", ver="1.0"))[0], 201)
        for words, jwt in [
            ("audience", other.jwt("eve")),
            ("audience", mock.jwt("eve", aud="tools")),
            ("signature", other.jwt("eve", iss=mock.issuer)),
            ("signature", mock.jwt("eve", iss=other.issuer, aud="tools")),
            ("ID token", other.jwt("eve", aud=["tools", CLIENT])),
            ("not open", other.jwt("eve", aud="tools", groups=[])),
        ]:
            self.assertIn(words, exchange(jwt))

    def test_only_an_operator_sees_the_last_refusals(self):
        server = self.start("--oidc-audience", "chat-api")
        finish, jwt = come_back(server, self.mock, "eve", groups=None, roles=["x"]), self.mock.jwt("ci", aud="account")
        ask(server, "LOGIN", finish)
        for bearer in [*(self.mock.jwt(f"p{number}", groups=["Sales"]) for number in range(11)), jwt, jwt]:
            post(server, bearer)
        told = self.explained()
        for words in ('no group in the claim "groups"', 'Who: "eve"', '"roles"', '"p10". Groups: "Sales"', "2 JWTs", 'Audience: "account"'):
            self.assertIn(words, told)
        for words in (finish["code"], "eyJ", '"p1"'):
            self.assertNotIn(words, told)
        with Client(server, "ann", sign_on(server, self.mock, "ann")["token"]) as ann:
            self.assertNotIn("Who", json.dumps([ann.ask("STATUS"), ask(server, "STATUS", {})]))

    def test_an_authenticator_tells_chats_apart(self):
        def entry(server):
            url = urllib.parse.urlsplit(ask(server, "LOGIN", {"kind": "qr", "name": "ann", "secret": "31" * 20})["url"])
            return urllib.parse.unquote(url.path), urllib.parse.parse_qs(url.query)["issuer"]

        self.assertNotEqual(entry(self.start()), entry(self.start()))
        server = self.start("--chat-url", "https://chat.test")
        self.chat.add_user("ann", PASSWORD, "--role", "admin")
        with Client(server, "ann", PASSWORD) as ann:
            ann.ask("TEAM", content={"kind": "name", "name": "R&D:Köln?"})
        self.assertEqual(entry(server), ("/R&D Köln? (chat.test):ann", ["R&D Köln? (chat.test)"]))
