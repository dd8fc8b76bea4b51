"""Each command that can lose data or end a protection changes nothing without a terminal and without `--yes`."""

import re
import subprocess
import sys

from tests.harness.bots import Bot
from tests.harness.exports import slack
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.pebble import Pebble, enter_namespace
from tests.harness.servers import ENV, PROGRAM, ROOT, Cluster, until
from tests.operation.test_clocks import DAY_MS, restart
from tests.operation.test_recover import id_of, status_of
from tests.operation.test_settings import let_pass

# The commands that can lose something, by the test that runs them.
LOSING = {
    "test_one_machine": ["init", "run", "settings set", "settings unset", "user remove", "room delete", "key seal", "import"],
    "test_a_lost_majority": ["recover", "join"],
    "test_sites": ["room move", "user move", "site remove", "site resume", "backups take-over"],
    "test_time": ["confirm-time", "upgrade finish"],
    "test_certificates": ["certificates stop"],
}
# All other commands, by the reason.
HARMLESS = {
    "only reads": "status, explain, top, audit, export, verify, version, completions, member list, settings show, user list, site list, backups list, backups try, certificates list",
    "only adds": "server, client, invite, member add, user add, user enable, user token, site link, site address, site keep, backups now",
    "keeps the present certificates": "certificates start, certificates retry, certificates renew",
    "replaces nothing that its result lacks": "backup, restore, key create",
    "names the one right or login that it ends": "factor, user passwd, user role, user disable, user revoke",
    "waits until the other members have everything": "member remove",
}


def all_commands():
    """A unit test compares this page with the program."""
    named = re.findall(r"^##+ roundtable (.+)", (ROOT / "docs/reference/commands.md").read_text(), re.MULTILINE)
    return sorted(name for name in named if not any(other.startswith(f"{name} ") for other in named))


class Consent(MachineCase):
    def setUp(self):
        self.unrun = set(LOSING.get(self._testMethodName, []))

    def tearDown(self):
        self.assertEqual(self.unrun, set())

    def asks(self, attempt, command, *words):
        done = attempt(*command.split(), *words, code=1)
        self.assertRegex(done.stderr, r"nothing was changed.*--yes", command)
        self.unrun.discard(command)

    def run_in_foreground(self, *words, code):
        """A failed setup does not end `run`, because the chat may need its vote."""
        log = self.folder() / "log"
        with log.open("wb") as output:
            process = self.enterContext(subprocess.Popen([PROGRAM, *words], stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=ENV))
        self.addCleanup(process.terminate)
        until("the setup has ended", lambda: "the setup is not complete" in log.read_text())
        return subprocess.CompletedProcess(words, code, "", log.read_text())

    def test_each_command_has_a_row(self):
        rows = [name for names in LOSING.values() for name in names] + ", ".join(HARMLESS.values()).split(", ")
        self.assertEqual(sorted(rows), all_commands())
        self.assertLessEqual(set(LOSING), set(dir(self)))

    def test_one_machine(self):
        [chat] = self.machines(1)
        chat.set_up("init")
        chat.operate("settings", "set", "backup-to", self.folder())
        bot = Bot(chat, "bot")
        bot.post(chat, "lobby", "the contract")
        let_pass(2)
        before = chat.operate("settings").stdout
        self.asks(chat.operate, "settings set", "retain", "1s")
        self.asks(chat.operate, "settings unset", "backup-to")
        self.asks(chat.operate, "user remove", "bot", "--messages")
        chat.operate("import", "slack", slack(self.folder(), ["a slip", "the end"]))
        self.asks(chat.operate, "room delete", "plans")
        self.asks(chat.operate, "import", "slack", slack(self.folder(), [None, "the end"]))
        self.asks(chat.set_up, "init", "--backup-to", "none")
        chat.close()
        self.asks(run, "key seal", chat.data, "--old-key-file", chat.key)
        self.asks(self.run_in_foreground, "run", "--backup-to", "none", "--dir", chat.folder)
        until("run serves all the same", chat.is_ready)
        self.assertEqual([chat.operate("settings").stdout, bot.texts(chat, "lobby")], [before, ["the contract"]])

    def test_a_lost_majority(self):
        survivor, other = self.found(self.machines(2))
        other.close()
        self.asks(run, "recover", "--dir", survivor.folder)
        self.assertEqual(list(survivor.folder.glob("data.*")), [])
        self.asks(other.set_up, "join", tokens_in(run("recover", "--dir", survivor.folder, "--yes"))[0])
        self.assertEqual(list(other.folder.glob("data.*")), [])

    def test_sites(self):
        (main, lyon, spare), place = self.machines(3), self.folder()
        token, _ = tokens_in(main.set_up("init", "--backup-to", place))
        Bot(main, "bot").post(main, "legal", "the contract")
        lyon.set_up("join", token, "--site", "lyon")
        until("the sites are linked", lambda: [link["state"] for link in status_of(main)["operation"]["sites"]["links"]] == ["up"])
        # The new site backs up only to its own machine.
        self.asks(lyon.operate, "room move", "legal", "--to", "lyon")
        self.asks(lyon.operate, "user move", "bot", "--to", "lyon")
        self.asks(lyon.operate, "site remove", "main")
        main_id, _ = id_of(main), main.back_up()
        main.close()
        self.asks(lyon.operate, "site remove", "main", "--lost")
        self.assertIn("main", lyon.operate("site", "list").stdout)
        lyon.close()
        spare.set_up("init", "--restore", place, "--key-file", main.key)
        self.asks(spare.operate, "site resume")
        self.asks(spare.operate, "backups take-over", main_id)
        self.assertEqual([status_of(spare)["operation"]["sites"]["standing"], list(place.glob("backups/*/replaces"))], ["restored", []])

    def test_time(self):
        def operate(*words, code):
            return run(*words, "--connect", chat.servers[0].address, code=code)

        chat = self.cluster(["127.0.0.1"], "--retain", "90d")
        Bot(chat, "bot").post(chat.servers[0], "lobby", "the contract")
        restart(chat, 365 * DAY_MS)
        self.asks(operate, "confirm-time")
        self.assertIn("keeps old messages: up to 1", chat.operate("explain").stdout)

        folder = self.folder()
        subprocess.run(["tar", "--no-same-owner", "-xzf", ROOT / "tests/releases/data/b1966bda-raft-trial.tar.gz", "-C", folder], check=True)
        (folder / "data").rename(folder / "n1")
        chat = self.closing(Cluster(folder, ["127.0.0.1"]))
        until("the server waits", lambda: "roundtable upgrade finish" in (folder / "n1.log").read_text())
        self.asks(operate, "upgrade finish")

    def test_certificates(self):
        """The certificate authority needs namespaces of its own."""
        inner = "tests.operation.test_consent.Consent.stop_certificates"
        done = subprocess.run(["unshare", "--map-root-user", "--net", "--mount", sys.executable, "-Bm", "unittest", inner], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.unrun.discard("certificates stop")

    def stop_certificates(self):
        enter_namespace()
        pebble, [chat] = self.closing(Pebble(self.folder(), 86_400)), self.machines(1)
        pebble.wait()
        ENV["SSL_CERT_FILE"] = str(pebble.root)
        chat.port, chat.address = 443, f"{chat.ip}:443"
        for name in ("chat.test", "n1.chat.test"):
            pebble.point(name, chat.ip)
        run("init", "--domain", "chat.test", *pebble.flags, "--dir", chat.folder, "--id", chat.name, "--listen", chat.address)
        self.asks(chat.operate, "certificates stop")
        self.assertTrue(pebble.certificate(chat.ip, "chat.test"))
