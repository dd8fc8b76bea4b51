"""`run`, how commands find the chat, the allocator's tunables, and what the program says about itself."""

import re
import socket
import subprocess
from pathlib import Path

from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import DEADLINE, ENV, PROGRAM, ROOT, listens, until


def run_with_mount(source, target, *words):
    """Only this command sees `source` at `target`."""
    script = 'mount --bind "$1" "$2" && shift 2 && exec env "$@"'
    return run("--map-root-user", "--mount", "sh", "-c", script, "sh", source, target, *words, program="unshare", code=None)


class CommandLine(MachineCase):
    def supervise(self, machine, awaited, **settings):
        """Starts `run`, and returns it with its output, once that has `awaited`."""
        settings |= {"dir": str(machine.folder), "id": machine.name, "advertise": machine.address}
        env, log = ENV | {f"ROUNDTABLE_{name.upper()}": value for name, value in settings.items()}, self.folder() / "log"
        with log.open("w") as file:
            process = self.enterContext(subprocess.Popen([PROGRAM, "run"], env=env, stdin=subprocess.DEVNULL, stdout=file, stderr=file))
        self.addCleanup(process.terminate)
        until(awaited, lambda: awaited in log.read_text() or process.poll() is not None, 3 * DEADLINE)
        self.assertIn(awaited, log.read_text())
        return process, log.read_text()

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(2 * DEADLINE), 0)

    def test_run_sets_up_once_and_then_applies_only_changes(self):
        first, second = self.machines(2)
        founder, log = self.supervise(first, "setup is complete", backup_keep="3", rooms_max="77")
        self.assertIn("#invitation=admin:", log)
        self.assertRegex(first.operate("settings").stdout, r"rooms-max +77")
        first.operate("settings", "set", "backup-keep=9")
        self.assertIn("stop its container", run("recover", "--dir", first.folder, code=1).stderr)
        self.stop(founder)
        first.draw_address()
        founder, _ = self.supervise(first, "setup is complete", backup_keep="3", backup_every="2d")
        for row in (r"backup-keep +9", r"backup-every +2d", r"guests +no"):
            self.assertRegex(first.operate("settings").stdout, row)

        (token,) = tokens_in(first.operate("invite", "--server"))
        self.stop(self.supervise(second, "setup is complete", join_token=token)[0])
        self.stop(founder)
        joiner, _ = self.supervise(second, "existing chat", join_token=token)
        until("it starts without the other server", lambda: listens(second.ip, second.port))
        second.close()
        self.assertEqual(joiner.wait(DEADLINE), 1)

    def test_run_makes_no_chat_of_a_bad_token_and_keeps_one_despite_a_bad_flag(self):
        (machine,) = self.machines(1)
        self.assertIn("no whole token", machine.set_up("run", "--join-token", "", code=2).stderr)
        self.assertFalse(machine.data.exists())
        machine.set_up("init")
        machine.close()
        self.supervise(machine, "setup is not complete", backup_to="nas:/chat")
        until("the server runs", machine.is_ready)

    def test_run_reports_a_token_of_another_chat(self):
        first, second = self.machines(2)
        token, _ = tokens_in(first.set_up("init"))
        self.stop(self.supervise(second, "setup is complete")[0])
        self.supervise(second, "join token does not fit", join_token=token)

    def test_commands_use_the_installation(self):
        (machine,) = self.machines(1)
        self.assertIn("NEW, empty chat", machine.set_up("init").stdout)
        self.assertIn("existing chat", machine.set_up("init").stdout)
        silent = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        silent.bind(("127.0.0.1", 0))
        machine.edit(discovery_port=silent.getsockname()[1])
        command = [f"ROUNDTABLE_DISCOVERY_PORT={silent.getsockname()[1]}", Path(PROGRAM).resolve()]
        named = [f"ROUNDTABLE_DIR={machine.folder}", *command]
        self.assertIn("admin", run(*named, "user", "list", program="env").stdout)
        self.assertTrue(tokens_in(run("--chdir", machine.folder, *command, "invite", "--server", program="env")))
        self.assertIn("answers on UDP", run(*named, "user", "list", "--cluster", "other", program="env", code=1).stderr)

    def test_a_name_leads_past_a_server_that_is_cut_off(self):
        _, working, lone = self.machines(3)
        lone.port, lone.address = working.port, f"{lone.ip}:{working.port}"
        self.found([working])
        flags = ["--id", "lone", "--design", "raft", "--bootstrap-expect", "3", "--no-discovery", "--log", "off"]
        server = self.enterContext(subprocess.Popen([PROGRAM, "server", *flags, "--listen", lone.address, "--data", lone.data, "--key-file", working.key], env=ENV))
        self.addCleanup(server.kill)
        until("it listens", lambda: listens(lone.ip, lone.port))
        hosts, password = self.folder() / "hosts", self.folder() / "password"
        hosts.write_text(f"{lone.ip} chat.test\n{working.ip} chat.test\n")

        def operate(*words):
            done = run_with_mount(hosts, "/etc/hosts", "RESOLV_MULTI=on", PROGRAM, *words, "--connect", f"chat.test:{working.port}", "--key-file", working.key)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout

        self.assertEqual(operate("status", "--check", "alive"), "lone answers\n")
        password.write_text(operate("user", "add", "bob", "--bot"))
        self.assertIn("bob", operate("user", "list"))
        operate("client", "--name", "bob", "--password-file", password)

    def test_recover_refuses_a_mount_point_with_a_remedy_that_works(self):
        first, second = self.found(self.machines(2))
        second.close()
        recover = [first.data, first.data, PROGRAM, "recover", "--dir", first.folder, "--yes"]
        self.assertIn("is a mount point", run_with_mount(*recover).stderr)
        first.close()
        contents, inner = list(first.data.iterdir()), first.data / "data"
        inner.mkdir()
        for path in contents:
            path.rename(inner / path.name)
        first.edit(data=str(inner))
        self.assertEqual(len(tokens_in(run_with_mount(*recover))), 2)

    def test_a_server_gets_the_tunables_that_the_operator_has_not_set(self):
        (machine,) = self.machines(1)
        for given, expected in [
            ("TZ=UTC", ["arena_max=2", "tcache_count=0"]),
            ("MALLOC_ARENA_MAX=5", ["tcache_count=0"]),
            ("GLIBC_TUNABLES=glibc.malloc.tcache_count=3", ["arena_max=2", "tcache_count=3"]),
        ]:
            machine.set_up("-u", "MALLOC_ARENA_MAX", "-u", "GLIBC_TUNABLES", given, PROGRAM, "init", program="env")
            self.assertEqual(re.findall(r"glibc\.malloc\.(\w+=\d+)", Path(f"/proc/{machine.pid()}/environ").read_text()), expected)
            machine.close()

    def test_version_completions_and_manual_pages(self):
        self.assertEqual(run("version").stdout, run("--version").stdout)
        script = 'source <("$0" completions bash); COMP_WORDS=(roundtable backups n); COMP_CWORD=2; _roundtable roundtable n backups; echo "$COMPREPLY"'
        self.assertEqual(run("-c", script, PROGRAM, program="bash").stdout, "now\n")
        run("manpages", folder := self.folder())
        self.assertIn("invitation", (folder / "roundtable-user-add.1").read_text())

    def test_the_demonstration_passes_on_every_setting(self):
        flags = set(re.findall(r"^ {6}--([\w-]+)", run("server", "--help").stdout, re.MULTILINE))
        passed = {name.lower().replace("_", "-") for name in re.findall(r"ROUNDTABLE_(\w+):", (ROOT / "deploy/compose.yaml").read_text())}
        self.assertEqual(flags - passed, {"id", "listen", "advertise", "data", "key-file", "recover", "repair"})
