"""`join` and `explain` check what they report, and a folder can move."""

import json
import shutil
import socket
import subprocess
from unittest import mock

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import ENV, PROGRAM, free_port, until


def token_of(machine):
    return tokens_in(machine.operate("invite", "--server"))[0]


class Machines(MachineCase):
    def test_a_wrong_address_joins_nothing_and_is_corrected_with_the_same_token(self):
        first, second = self.machines(2)
        token, _ = tokens_in(first.set_up("init"))
        stranger = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        for port, reason in [(free_port(), "refused"), (stranger, "another program")]:
            said = run("join", token, "--dir", second.folder, "--listen", second.address, "--advertise", f"127.0.0.1:{port}", code=1)
            self.assertRegex(said.stderr, f"not reached at 127.0.0.1:{port} .n1: .*{reason}")
        self.assertFalse(second.data.exists())
        run("join", token, "--dir", second.folder, "--advertise", second.address)
        members = first.operate("member", "list").stdout
        self.assertRegex(members, "ip-127-0-0-2 .*voter")
        self.assertNotIn("ip-127-0-0-1", members)

    def test_a_new_site_is_warned_of_an_address_that_is_not_reached(self):
        first, near, far = self.machines(3)
        one, other = tokens_in(first.set_up("init"))
        self.assertNotIn("do not all reach", near.set_up("join", one, "--site", "lyon").stderr)
        said = run("join", other, "--site", "pune", "--dir", far.folder, "--listen", far.address, "--advertise", f"127.0.0.1:{free_port()}")
        self.assertIn("do not all reach", said.stderr)

    def test_a_dead_machine_is_not_counted_and_is_replaced(self):
        *old, new = self.machines(4)
        first, second, dead = self.found(old)
        token = token_of(first)
        for name, reason in [("n3", "still runs"), ("n9", "has n1, n2, n3")]:
            self.assertIn(reason, new.set_up("join", token, "--replace", name, code=2).stderr)
        dead.close()
        until("explain has the remedy", lambda: "roundtable join TOKEN --replace n3" in first.operate("explain").stdout)
        self.assertRegex(first.set_up("init").stdout, "2 of 3 voters are up: the chat survives no further failure.\nn3 is down")
        self.assertIn("--replace n3", first.operate("invite", "--server").stderr)
        for _ in range(2):
            self.assertIn("3 servers vote: the chat survives the failure of 1", new.set_up("join", token, "--replace", "n3").stdout)
        second.close()
        until("the chat works", lambda: new.operate("invite", "--server", code=None).returncode == 0)

    def test_a_replaced_machine_that_returns_is_told_so_and_raises_no_alarm(self):
        *old, new = self.machines(4)
        first, _, dead = self.found(old)
        dead.close()
        until("it is missed", lambda: "--replace n3" in first.operate("explain").stdout)
        new.ip, new.port, new.address = dead.ip, dead.port, dead.address
        new.set_up("join", token_of(first), "--replace", "n3")
        dead.port, file = free_port(dead.ip), dead.folder / "settings.json"
        file.write_text(json.dumps(json.loads(file.read_text()) | {"listen": f"{dead.ip}:{dead.port}"}))
        self.assertIn("was removed", dead.set_up("init", code=1).stderr)
        until("its successor has heard of it", lambda: '"n3"' in new.operate("status", "--format", "json").stdout)
        dead.close()
        until("all is well", lambda: new.operate("explain", "--check", code=None).returncode == 0)

    def test_the_only_server_moves_without_a_warning_about_other_servers(self):
        (machine,) = self.machines(1)
        machine.set_up("init")
        for _ in range(2):
            address = f"127.0.0.1:{free_port()}"
            said = run("init", "--move", "--dir", machine.folder, "--listen", address, "--advertise", address)
            self.assertNotIn("no other server", said.stderr)
            self.assertIn(address, run("member", "list", "--dir", machine.folder).stdout + run("status", "--dir", machine.folder).stdout)

    def test_a_moved_or_copied_folder_starts(self):
        (machine,) = self.machines(1)
        machine.set_up("init")
        bot = Bot(machine, "bot")
        bot.post(machine, "lobby", "kept")
        machine.close()
        moved = machine.folder = machine.folder.rename(self.folder() / "moved here")
        with subprocess.Popen([PROGRAM, "server", "--config", moved / "settings.json"], env=ENV, stderr=subprocess.DEVNULL) as server:
            try:
                until("it runs", lambda: run("status", "--check", "ready", "--connect", machine.address, code=None).returncode == 0)
                bot.post(machine, "lobby", "supervised")
            finally:
                server.kill()
        machine.set_up("init")
        early = shutil.copytree(moved, self.folder() / "early", ignore=shutil.ignore_patterns("data"))
        self.assertIn("whose server runs", run("init", "--dir", early, code=1).stderr)
        machine.close()
        machine.folder = shutil.copytree(moved, self.folder() / "copy")
        machine.set_up("init")
        bot.post(machine, "lobby", "copied")
        machine.close()
        shutil.rmtree(moved)
        machine.set_up("init")
        self.assertEqual(bot.texts(machine, "lobby"), ["kept", "supervised", "copied"])

    def test_certificates_in_files_are_seen_as_a_browser_sees_them(self):
        (first, second, third), folder = self.machines(3), self.folder()

        def certificate(name, days):
            request = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days {days} -subj /CN=Office -keyout {name}.key"
            request += f" -out {name} -addext subjectAltName=DNS:{name} -addext basicConstraints=CA:FALSE"
            subprocess.run(request.split(), cwd=folder, check=True, capture_output=True)
            return ["--tls-cert", folder / name, "--tls-key", folder / f"{name}.key"]

        first.set_up("init", "--chat-url", "chat.test", *certificate("chat.test", 4))
        self.assertIn("is from Office, which this machine does not trust", first.operate("explain").stdout)
        self.enterContext(mock.patch.dict(ENV, SSL_CERT_FILE=str(folder / "chat.test")))
        said = first.operate("explain", "--check", code=1).stdout
        self.assertRegex(said, "chat.test on n1 expires in [34] days")
        self.assertNotIn("trust", said)
        self.assertIn("this machine has none", second.set_up("join", token_of(first)).stderr)
        self.assertIn("only valid for other.test", third.set_up("join", token_of(first), *certificate("other.test", 90)).stderr)
        self.assertRegex(first.operate("explain").stdout, "chat.test on n2 is not public.*\n.*certificates start --domain NAME --accept-terms")
