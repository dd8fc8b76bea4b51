"""A flag, a variable, the settings file and `settings set` give each setting the same value, or the same refusal."""

import contextlib
import json
import random
import re
import subprocess

from tests.harness.bots import Bot
from tests.harness.browser import Case
from tests.harness.machines import run
from tests.harness.providers import Mock
from tests.harness.servers import ENV, PROGRAM, Server, until

COUNTS = ["1", "77", " 12 ", "1_000", "0", "-1", "1.5", "many", "99999999999999999999"]
SIZES = ["1KiB", "1 mib", "1.5GB", "2048", "0", "all", "1ZB", "-1"]
AGES = ["90d", "2 Weeks", "36h", "1y", "6m", "0s", "30", "forever"]
SWITCHES = ["yes", "No", "true", "off", "maybe"]
URLS = ["https://chat.test/", "chat.test", "HTTPS://Chat.Test:8443/team", "ftp://chat.test", "https://"]
WORDS = ["", " of Staff", ",b"]
# Each setting that has a flag.
VALUES = {
    "chat-url": URLS,
    "push-contact": ["ops@chat.test", "mailto:ops@chat.test", "https://chat.test/ops", "nobody"],
    "guests": SWITCHES,
    "registration": ["open", "Closed", "yes", "off"],
    "passwords": [*SWITCHES, "with-code", "WITH-CODE"],
    "retain": [*AGES, "1GiB", "everything", "off"],
    "retain-room": ["legal=forever", "#Legal=10y", "legal=for ever,tea=7d", "tea=1h,tea=1h", "legal=30d,legal=forever", "legal", "legal=6m", "off"],
    "erase-within": AGES,
    **dict.fromkeys(["accounts-max", "rooms-max", "rooms-per-user", "backup-keep"], COUNTS),
    "request-share": [*COUNTS, "20%"],
    **dict.fromkeys(["bytes-per-day", "file-bytes-max", "file-quota", "file-cache"], SIZES),
    "files-at": ["s3://", "/srv/files", "off"],
    "s3-endpoint": ["http://127.0.0.1:9", "ftp://127.0.0.1", "off"],
    "s3-region": ["eu-west-1", " fra1 "],
    "s3-addressing": ["path", "HOST", "both"],
    "s3-credentials": ["{folder}/credentials"],
    "backup-to": ["{folder}/saved", "{folder}/saved/", "s3://", "off"],
    "backup-every": AGES,
    "oidc-issuer": ["ftp://127.0.0.1", "off"],
    "oidc-secret-file": [],
    **{f"oidc-{name}": [f"{name}{word}" for word in WORDS] for name in ("client-id", "groups", "groups-claim", "audience", "program-audience")},
    "oidc-domains": ["chat.test", "@Chat.Test,other.test"],
    "oidc-scopes": ["profile,email,groups", "openid"],
    "oidc-login-for": AGES,
    "oidc-program-issuer": ["ftp://127.0.0.1", "off"],
}
# These have no flag.
OF_CHAT_ONLY = ["push", "previews-except", "smtp-server", "smtp-user", "smtp-password-file", "mail-from", "mail-after"]


def pairs(values):
    return [f"{name}={value}" for name, value in values.items()]


def as_flags(_, values):
    return [f"--{pair}" for pair in pairs(values)], {}


def as_variables(_, values):
    return [], {"ROUNDTABLE_" + name.upper().replace("-", "_"): value for name, value in values.items()}


def as_file(folder, values):
    (folder / "settings.json").write_text(json.dumps({name.replace("-", "_"): value for name, value in values.items()}))
    return ["--config", folder / "settings.json"], {}


def reason_in(name, output):
    """The last line without the words that say who refuses, and without the name of the setting and its value."""
    found = re.search(rf'{name} ".*?": (.*)', output)
    return found[1] if found else re.sub(r"^roundtable: (nothing was changed; n1 refuses: )?", "", output.splitlines()[-1])


class FourWays(Case):
    def start(self, stack, way=as_flags, values=None):
        server = Server("n1", "127.0.0.1", self.folder())
        server.flags, variables = way(server.folder, values or {})
        server.flags += ["--design", "raft"]
        server.takes_guests = False
        server.start(ENV | variables)
        stack.callback(server.kill)
        server.operate = lambda *words, code=0: run(*words, "--connect", server.address, code=code)
        until("it serves or ends", lambda: server.process.poll() is not None or server.operate("status", "--check", "ready", code=None).returncode == 0)
        self.assertIsNone(server.process.poll(), (server.folder / "n1.log").read_text())
        return server

    def chat_with_rooms(self, stack):
        chat = self.start(stack)
        bot = Bot(chat, "bot")
        for room in ("legal", "tea"):
            bot.post(chat, room, "hello")
        return chat

    def values_at(self, server):
        rows = map(json.loads, server.operate("settings", "--format", "json").stdout.splitlines())
        return {row["name"]: row["value"] for row in rows}

    def refusal_at_start(self, way, name, values):
        flags, variables = way(folder := self.folder(), values)
        command = [PROGRAM, "server", "--id", "n1", "--no-discovery", "--design", "raft", "--listen", "127.0.0.1:0", "--data", folder / "data", *flags]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=ENV | variables, check=False, timeout=60)
        self.assertNotEqual(done.returncode, 0)
        return reason_in(name, done.stderr)

    def test_a_higher_source_of_a_machine_leaves_the_other_rooms_alone(self):
        for flags, variable, wanted in [(["--retain-room=c=3d,b=9d"], "b=2d,d=4d", "a=1d,b=9d,c=3d,d=4d"), ([], "a=2d", "a=2d,c=1d"), ([], "", "a=1d,c=1d"), ([], "none", "none")]:

            def way(folder, values, flags=flags, variable=variable):
                return as_file(folder, values)[0] + flags, {"ROUNDTABLE_RETAIN_ROOM": variable}

            with contextlib.ExitStack() as stack:
                self.assertEqual(self.values_at(self.start(stack, way, {"retain-room": "a=1d,c=1d"}))["retain-room"], wanted)

    def test_all_ways_agree_on_each_value_and_each_refusal(self):
        stack, place, accepted = self.enterContext(contextlib.ExitStack()), self.folder(), {}
        chat, flags = self.chat_with_rooms(stack), self.closing(Mock(self.folder())).flags
        provider = {flag.removeprefix("--"): str(value) for flag, value in zip(flags[2::2], flags[3::2], strict=True)} | {"oidc-domains": "chat.test"}
        (place / "credentials").write_text("key\nsecret\n")
        self.assertEqual(sorted(self.values_at(chat)), sorted([*VALUES, *OF_CHAT_ONLY]))
        for name, values in VALUES.items():
            for value in [text.format(folder=place) for text in values] + ["NONE"]:
                given = (provider if name.startswith("oidc-") else {}) | {name: value}
                done = chat.operate("settings", "set", *pairs(given), "--dry-run", code=None)
                if done.returncode == 0:
                    accepted.setdefault(name, []).append(value)
                    continue
                with self.subTest(name=name, value=value):
                    reasons = [self.refusal_at_start(way, name, given) for way in (as_flags, as_variables, as_file)]
                    self.assertEqual(reasons, [reason_in(name, done.stderr)] * 3)

        # These are valid only together with some values of the others.
        accepted |= {name: [provider[name]] for name in ("oidc-issuer", "oidc-secret-file")} | {"oidc-domains": VALUES["oidc-domains"]}
        self.assertEqual(sorted(accepted), sorted(VALUES))
        rng = random.Random(0)
        for values in accepted.values():
            rng.shuffle(values)
        for number in range(max(map(len, accepted.values()))):
            values = {name: values[number % len(values)] for name, values in accepted.items()}
            with self.subTest(values=values), contextlib.ExitStack() as servers:
                chat = self.chat_with_rooms(servers)
                chat.operate("settings", "set", *pairs(values), "--yes")
                for way in (as_flags, as_variables, as_file):
                    self.assertEqual(self.values_at(self.start(servers, way, values)), self.values_at(chat), way.__name__)
