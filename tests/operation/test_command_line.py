"""`run`, how commands find the chat, the allocator's tunables, and what the program says about itself."""

import json
import os
import re
import shutil
import socket
import subprocess
from pathlib import Path
from unittest import mock

from tests.harness.bots import Bot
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
        self.assertNotIn(" INFO ", log[log.index("The first admin"):log.rindex("roundtable join")])
        self.assertRegex(first.operate("settings").stdout, r"rooms-max +77")
        first.operate("settings", "set", "backup-keep=9")
        self.assertIn("stop its container", first.set_up("init", code=1).stderr)
        self.assertIn("nothing to recover", run("recover", "--dir", first.folder, code=1).stderr)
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

    def test_run_warns_of_a_port_that_compose_does_not_publish(self):
        (machine,) = self.machines(1)
        with mock.patch.dict(ENV, PUBLIC_PORT="127.0.0.1:443", PRIVATE_PORT="444"):
            self.supervise(machine, f"port {machine.port}, put a published port into ROUNDTABLE_ADVERTISE", compose="yes")

    def test_run_reports_a_token_of_another_chat(self):
        first, second = self.machines(2)
        token, _ = tokens_in(first.set_up("init"))
        self.stop(self.supervise(second, "setup is complete")[0])
        _, log = self.supervise(second, "setup is not complete", join_token=token, compose="yes")
        self.assertRegex(log, r"join token does not fit.*\nWith Compose, .* mv ")
        until("its own chat runs", second.is_ready)

    def test_run_reports_a_token_of_the_recovered_chat(self):
        old, survivor = self.machines(2)
        backups = {"backup_to": str(self.folder()), "backup_keep": "3", "backup_every": "2d"}
        founder, _ = self.supervise(old, "setup is complete", **backups)
        survivor.set_up("join", *tokens_in(old.operate("invite", "--server")))
        survivor.back_up()
        self.stop(founder)
        recovered = run("recover", "--dir", survivor.folder, "--yes")
        self.assertIn("deletes after 6d", recovered.stdout)
        self.supervise(old, "join token is NOT used", join_token=tokens_in(recovered)[0], **backups)

    def test_founders_need_no_token_and_recover_beside_run(self):
        self.lose_all_founders_but(lambda machines: "n3")

    def test_a_founder_that_followed_a_leader_without_majority_joins_the_recovered_chat(self):
        self.lose_all_founders_but(lambda machines: json.loads(machines[0].operate("status", "--format", "json").stdout)["leader"])

    def lose_all_founders_but(self, choose_survivor):
        machines, key = self.machines(3), self.folder() / "key"
        run("key", "create", key)
        settings = {"founders": ",".join(machine.address for machine in machines), "key_file": str(key)}
        supervisors = {machine: self.supervise(machine, "Waiting for the other founders", **settings)[0] for machine in machines}

        def is_complete():
            return all((machine.folder / "run-flags.json").exists() for machine in machines)

        until("all are set up", is_complete, 3 * DEADLINE)
        name = until("the survivor is chosen", lambda: choose_survivor(machines))
        *lost, survivor = sorted(machines, key=lambda machine: machine.name == name)
        bot = Bot(survivor, "bot")
        bot.post(survivor, "lobby", "kept")
        for machine in lost:
            self.stop(supervisors[machine])
            shutil.rmtree(machine.folder)
        for machine in lost:
            self.supervise(machine, "Waiting for the other founders", **settings)
        until("explain knows of the disks", lambda: f"only {name} still has the log" in survivor.operate("explain").stdout)
        self.assertIn("joins by itself", run("recover", "--dir", survivor.folder, "--yes").stdout)
        survivor.operate("status", "--check", "alive")
        until("all have joined", lambda: is_complete() and survivor.operate("explain", "--check", code=None).returncode == 0, 3 * DEADLINE)
        self.assertEqual(bot.texts(lost[0], "lobby"), ["kept"])
        self.assertIsNone(supervisors[survivor].poll())

    def test_recover_works_while_run_waits_for_a_chat(self):
        (machine,) = self.machines(1)
        machine.set_up("init", "--backup-to", self.folder())
        machine.back_up()
        machine.close()
        shutil.rmtree(machine.data)
        supervisor, _ = self.supervise(machine, "roundtable recover")
        until("explain has the remedy", lambda: "knows no other server" in run("explain", "--dir", machine.folder, code=None).stdout)
        run("recover", "--dir", machine.folder, "--yes")
        self.assertIn("admin", machine.operate("user", "list").stdout)
        self.assertIsNone(supervisor.poll())

    def test_a_move_takes_the_address_to_listen_on_along(self):
        machine, moved = self.machines(2)
        run("init", "--dir", machine.folder, "--advertise", f"localhost:{machine.port}", "--listen", machine.address)
        machine.close()
        machine.edit(listen=f"192.0.2.1:{machine.port}")
        machine.ip, machine.port, machine.address = moved.ip, moved.port, moved.address
        run("init", "--dir", machine.folder, "--move", "--advertise", moved.address)
        self.assertTrue(machine.is_ready())

    def test_roles_are_completed(self):
        self.assertIn("restricted guest member moderator admin", run("completions", "bash").stdout)

    def test_init_advises_on_its_address(self):
        machine, other = self.machines(2)
        init = ["init", "--dir", machine.folder]
        # In this namespace, the machine's name leads to loopback.
        named = ["--map-root-user", "--uts", "sh", "-c", 'hostname localhost && exec "$@"', "sh", PROGRAM]
        done = run(*named, *init, "--listen", machine.address, program="unshare")
        self.assertIn(f"--move --advertise localhost:{machine.port}", done.stderr)
        moved = run(*init, "--move", "--advertise", f"localhost:{machine.port}").stdout
        self.assertRegex(moved, rf"(?s)localhost:{machine.port}/#invitation.*cannot join.*its own --dir")
        self.assertNotIn("each further machine", moved)
        other.address = machine.address
        self.assertIn("another port with --advertise", other.set_up("init", code=1).stderr)

    def test_advice_for_a_running_and_a_stopped_server(self):
        (machine,), place = self.machines(1), self.folder()
        machine.set_up("init", "--backup-to", place)
        self.assertRegex(machine.set_up("run", code=1).stderr, r"\A.*runs already.*\n\Z")
        machine.back_up()
        for action in ("list", "try"):
            run(f"ROUNDTABLE_BACKUP_TO={place}", PROGRAM, "backups", action, "--key-file", machine.key, program="env")
        machine.close()
        explained = machine.operate(f"ROUNDTABLE_DIR={machine.folder}", PROGRAM, "explain", program="env", code=1)
        self.assertIn(f"roundtable init --dir {machine.folder}", explained.stdout)
        shutil.rmtree(machine.data)
        self.assertIn("roundtable recover", run("explain", "--dir", machine.folder, code=1).stdout)
        machine.boot()
        until("the empty server has the remedy", lambda: "roundtable recover" in machine.operate("explain", code=None).stdout)
        machine.wipe()
        self.assertRegex(machine.set_up("init", "--backup-to", place).stderr, "NEW and empty, but .* backups? of an earlier chat")
        until("explain repeats the warning", lambda: "backups of an earlier chat" in machine.operate("explain").stdout)

    def test_an_installation_wins_over_discovery(self):
        (machine,) = self.machines(1)
        machine.set_up("init")
        script = """ip link set lo up; "$0" server --id other --data "$1/data" --log off & trap "kill $!; wait" EXIT
            until "$0" status --check ready; do kill -0 $! || exit; done >/dev/null 2>&1
            ! ROUNDTABLE_DIR="$2" "$0" status && ! "$0" status --dir "$2" && ! "$0" status --dir "$1" && cd "$2" && ! "$0" user remove tomo --messages"""
        done = run("--map-root-user", "--net", "sh", "-c", script, Path(PROGRAM).resolve(), self.folder(), machine.folder, program="unshare")
        # The machine's server is outside this network namespace.
        self.assertEqual(done.stderr.count(f"no server answers ({machine.address}"), 3, done.stderr)
        self.assertIn("which has no chat", done.stderr)

    def test_commands_take_the_key_the_backups_and_the_members_from_the_installation(self):
        (first, second, _), place = self.found(self.machines(3)), self.folder()
        named = ["--dir", first.folder]
        self.assertIn("does not survive", run("explain", "--check", *named).stdout)
        until("the machine's folder has a backup", lambda: "complete" in run("backups", "list", *named, code=None).stdout)
        run("ROUNDTABLE_CONNECT=127.0.0.1:1", "ROUNDTABLE_KEY_FILE=absent", PROGRAM, "settings", "set", "backup-to", place, *named, program="env")
        generation = second.back_up()
        self.assertNotIn("does not survive", run("explain", *named).stdout)
        listed = [json.loads(line) for line in run("backups", "list", "--format", "json", *named).stdout.splitlines()]
        self.assertIn((generation, "complete", 0), [(row["generation"], row["state"], row["recoveries"]) for row in listed])
        first.close()
        first.edit(peers=None)
        run("backups", "try", *named)
        run("verify", place, *named)
        run("export", first.data, "admin")
        run("backup", first.data, self.folder() / "copy")
        self.assertIn("admin", until("the others answer", lambda: run("user", "list", *named, code=None).stdout))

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
        home = self.folder().resolve()
        listing = ["--chdir", home, *command, "user", "list"]
        self.assertIn(f"no chat in {home}, {home}/chat or /etc/roundtable", run(*listing, program="env", code=1).stderr)
        (home / "chat").symlink_to(machine.folder)
        self.assertIn("admin", run(*listing, program="env").stdout)

    def test_init_nests_no_chat_unnoticed(self):
        outer, inner = self.machines(2)
        outer.set_up("init")
        init = [Path(PROGRAM).resolve(), "init", "--advertise", outer.address, "--dir"]
        _, terminal = (self.enterContext(os.fdopen(end)) for end in os.openpty())
        for current, typed in (outer.folder, "n1"), (outer.data, "./n1/"):
            refusal = run("--chdir", current, *init, typed, program="env", code=2, stdin=terminal)
            self.assertIn(f"give --dir {outer.folder.resolve()}", refusal.stderr)
            self.assertFalse((current / typed).exists())
        self.assertIn("existing chat", run("--chdir", outer.folder, *init, ".", program="env").stdout)
        inner.folder = outer.folder / "trial"
        self.assertIn("inside the folder of another server", inner.set_up("init").stderr)

    def test_a_changed_certificate_authority_is_reported(self):
        first, covered, other = self.machines(3)
        token, _ = tokens_in(first.set_up("init", "--authority-for", "127.0.0.2/32"))
        self.assertNotIn("NEW fingerprint", covered.set_up("join", token).stdout)
        first.ip, first.port, first.address = other.ip, other.port, other.address
        self.assertIn("NEW fingerprint", first.set_up("init", "--move").stdout)

    def test_with_compose_the_advice_is_about_its_settings_file(self):
        (machine,) = self.machines(1)
        refused, _ = self.supervise(machine, "add ROUNDTABLE_ACCEPT_TERMS=yes", compose="yes", domain="chat.test")
        self.assertEqual(refused.wait(DEADLINE), 2)
        _, log = self.supervise(machine, "setup is complete", compose="yes")
        self.assertRegex(log, r"cannot join .* ROUNDTABLE_ADVERTISE=NAME .* \.env")
        self.assertNotRegex(log, r"export |roundtable join|JOIN_TOKEN|--authority-for|unknown")

    def test_a_slip_gets_its_remedy_first(self):
        self.assertRegex(run("backup", "now", code=2).stderr, r"\Aroundtable: did you mean: roundtable backups now\n")
        self.assertRegex(run("completions", code=2).stderr, r"bash, .*zsh")
        for typed, tip in [
            ("help usr", "'user'"), ("help user ad", "'add'"), ("user delete bob", "'remove'"), ("init --dri x", "'--dir'"),
            ("start", "init --dir"), ("stop", "server.pid"), ("restart", "systemctl restart"),
        ]:
            said = run(*typed.split(), code=2).stderr
            self.assertIn(tip, said)
            self.assertNotRegex(said, "discovery-port|'restore'|'status'")

    def test_the_headings_exist_that_the_tests_of_a_release_follow(self):
        named = re.findall(r"documented (\w+) (?:'(.+?)'|(\w+))(?: (\d))?", (ROOT / "deploy/test-package.sh").read_text())
        team = re.findall(r'(?:follow|documented)\("(.+?)"', (ROOT / "tests/containers/test_team.py").read_text())
        self.assertTrue(named and team)
        for page, heading, word, block in named + [("containers", heading, "", "") for heading in team]:
            below = (ROOT / f"docs/operate/{page}.md").read_text().partition(f"## {heading or word}\n")[2].partition("\n##")[0]
            self.assertGreaterEqual(len(re.findall(r"```(?:sh|ini)\n", below)), int(block or 1), f"{page}: {heading or word}")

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

    def test_the_loader_can_start_a_server(self):
        loader = re.search(r"/\S*/ld-linux\S+", run(PROGRAM, program="ldd").stdout)[0]
        words = ["-u", "MALLOC_ARENA_MAX", "-u", "GLIBC_TUNABLES", loader, PROGRAM, "server", "--id", "n1", "--listen", "127.0.0.1:0", "--data", "/dev/null/data"]
        self.assertRegex(run(*words, program="env", code=1).stderr, "^roundtable: .*/dev/null/data")

    def test_version_completions_and_manual_pages(self):
        self.assertEqual(run("version").stdout, run("--version").stdout)
        script = 'source <("$0" completions bash); COMP_WORDS=(roundtable backups n); COMP_CWORD=2; _roundtable roundtable n backups; echo "$COMPREPLY"'
        self.assertEqual(run("-c", script, PROGRAM, program="bash").stdout, "now\n")
        script = 'source <("$0" completions bash); COMP_WORDS=(roundtable settings set ""); COMP_CWORD=3; _roundtable roundtable "" set; echo "${COMPREPLY[@]}"'
        self.assertLess({"retain", "backup-to", "smtp-server"}, set(run("-c", script, PROGRAM, program="bash").stdout.split()))
        run("manpages", folder := self.folder())
        self.assertIn("invitation", (folder / "roundtable-user-add.1").read_text())

    def test_the_demonstration_passes_on_every_setting(self):
        flags = set(re.findall(r"^ {6}--([\w-]+)", run("server", "--help").stdout, re.MULTILINE))
        passed = {name.lower().replace("_", "-") for name in re.findall(r"ROUNDTABLE_(\w+):", (ROOT / "deploy/compose.yaml").read_text())}
        self.assertEqual(flags - passed, {"id", "listen", "advertise", "data", "local-backups", "key-file", "recover", "repair"})
