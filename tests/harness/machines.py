"""Machines that `roundtable init` and `roundtable join` set up in plain folders, and SeaweedFS. All on loopback."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import urllib.request
from pathlib import Path

from tests.harness.browser import DIRECT, Case
from tests.harness.servers import ENV, PROGRAM, free_port, listens, until

SECRET = "secret-of-the-test-store"

# Runs a command in a network namespace that has only loopback.
UNPLUGGED = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


def run(*words, code=0, program=None, stdin=subprocess.DEVNULL, is_unplugged=False):
    command = [*(UNPLUGGED if is_unplugged else []), program or PROGRAM, *words]
    done = subprocess.run(command, stdin=stdin, capture_output=True, text=True, env=ENV, check=False, timeout=600)
    assert code in (None, done.returncode), f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done


def rehearse(spare, place, key, chat):
    """On the unplugged machine `spare`, restores `chat`, takes over, and switches the machine off."""
    steps = """set -e; "$0" init --dir "$1" --id "$2" --advertise "$3" --restore "$4" --backup-to "$4" --key-file "$5" --chat "$6" &&
        "$0" backups take-over "$6" --dir "$1" --yes && "$0" backups now --dir "$1" """
    run("-c", steps, PROGRAM, spare.folder, spare.name, spare.address, place, key, chat, program="sh", is_unplugged=True)
    spare.close()


def tokens_in(done):
    return re.findall(r"roundtable join (\S+)", done.stdout)


class Machine:
    def __init__(self, folder, number):
        self.name, self.ip = f"n{number}", f"127.0.0.{number}"
        self.port, self.folder = free_port(self.ip), folder / self.name
        self.address, self.key, self.data = f"{self.ip}:{self.port}", self.folder / "cluster.key", self.folder / "data"

    def set_up(self, *words, code=0, program=None):
        return run(*words, "--dir", self.folder, "--id", self.name, "--advertise", self.address, code=code, program=program)

    def operate(self, *words, code=0, program=None):
        return run(*words, "--connect", self.address, "--key-file", self.key, code=code, program=program)

    def begin(self, *words):
        """Starts an operator's command, and does not wait for it."""
        return subprocess.Popen([PROGRAM, *words, "--connect", self.address, "--key-file", self.key], env=ENV, stdout=subprocess.DEVNULL)

    def back_up(self, *flags):
        """The name of the new generation."""
        return re.search(r"the backup (\S+) is complete", self.operate("backups", "now", *flags).stdout)[1]

    def pid(self):
        return int((self.folder / "server.pid").read_text())

    def close(self):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            pid = self.pid()
            (self.folder / "server.pid").unlink()
            os.kill(pid, signal.SIGKILL)
            until("it has ended", lambda: len(list(Path(f"/proc/{pid}/task").iterdir())) == 1 and not listens(self.ip, self.port))

    def edit(self, **settings):
        """Changes the settings file. `None` removes a setting."""
        file = self.folder / "settings.json"
        file.write_text(json.dumps({name: value for name, value in (json.loads(file.read_text()) | settings).items() if value is not None}))

    def restart(self, **settings):
        self.close()
        self.edit(**settings)
        self.set_up("init")

    def boot(self):
        """Starts the server as a supervisor does: without `init`, and without waiting."""
        script = '"$0" server --config "$1/settings.json" >>"$1/server.log" 2>&1 & echo $! >"$1/server.pid"'
        subprocess.run(["sh", "-c", script, PROGRAM, self.folder], env=ENV, check=True)

    def change_key(self, key):
        """Gives the stopped server this key."""
        run("key", "seal", self.data, "--key-file", key, "--old-key-file", self.key)
        shutil.copy(key, self.key)

    def is_ready(self):
        return self.operate("status", "--check", "ready", code=None).returncode == 0

    def draw_address(self):
        """Another port stands for another address."""
        self.port = free_port(self.ip)
        self.address = f"{self.ip}:{self.port}"

    def wipe(self):
        self.close()
        shutil.rmtree(self.folder)

    def metric(self, name):
        with DIRECT.open(f"http://{self.address}/metrics") as answer:
            found = re.search(rf"^roundtable_{name} (\S+)", answer.read().decode(), re.MULTILINE)
        return found and float(found[1])

    def last_backup(self):
        """In seconds since 1970."""
        operation = json.loads(self.operate("status", "--format", "json").stdout)["operation"]
        return (operation.get("backup", {}).get("last_ms") or 0) / 1000

    def cached_bytes(self):
        total = 0
        for file in self.data.glob("files/*"):
            with contextlib.suppress(FileNotFoundError):
                total += file.stat().st_size
        return total


class Seaweed:
    """Has the bucket `chat`, and refuses requests without the right signature."""

    def __init__(self, folder):
        identity = {"name": "chat", "credentials": [{"accessKey": "chat", "secretKey": SECRET}], "actions": ["Admin", "Read", "Write", "List"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        (folder / "credentials").write_text(f"chat\n{SECRET}\n")
        free = set()
        while len(free) < 8:
            free.add(free_port())
        self.ports = {f"{part}.port{kind}": free.pop() for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
        flags = ["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3.ip.bind=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0"]
        flags += [f"-dir={folder}", "-s3", f"-s3.config={folder}/s3.json", "-master.volumeSizeLimitMB=1024", "-volume.max=30"]
        flags += [f"-{part}.localSocket={folder}/{part}.sock" for part in ("filer", "s3")] + [f"-{name}={port}" for name, port in self.ports.items()]
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen([shutil.which("weed"), "server", *flags], cwd=folder, stdout=log, stderr=log, env={"HOME": str(folder)})
        self.settings = {"s3_endpoint": f"http://127.0.0.1:{self.ports['s3.port']}", "s3_credentials": str(folder / "credentials")}
        self.flags = [f"--{name.replace('_', '-')}={value}" for name, value in self.settings.items()]

    def wait(self):
        until("the store takes a file", lambda: listens("127.0.0.1", self.ports["s3.port"]) and self.ask("PUT", "first", b"x"), 120)
        return self

    def ask(self, method, path, body=None):
        """Reaches the objects through the store's own interface."""
        url = f"http://127.0.0.1:{self.ports['filer.port']}/buckets/chat/{path}"
        with contextlib.suppress(OSError), DIRECT.open(urllib.request.Request(url, body, {"Accept": "application/json"}, method=method)) as answer:
            return answer.read()
        return None

    def names(self, folder):
        return [entry["FullPath"].rsplit("/", 1)[1] for entry in json.loads(self.ask("GET", folder) or "{}").get("Entries") or []]

    def close(self):
        self.process.kill()
        self.process.wait()


class MachineCase(Case):
    def machines(self, count):
        folder = self.folder()
        return [self.closing(Machine(folder, number)) for number in range(1, count + 1)]

    def found(self, machines, *flags):
        for machine, token in zip(machines[1:], tokens_in(machines[0].set_up("init", *flags)), strict=False):
            machine.set_up("join", token)
        return machines

    def upload(self, bot, machine, content):
        """The numbers of the message and of its file."""
        status, answer = bot.ask(machine, "POST", "rooms/lobby/files?name=a.bin", content)
        self.assertEqual(status, 201, answer)
        return answer["id"], file_of(bot, machine, answer["id"])


def file_of(bot, machine, message):
    return bot.ask(machine, "GET", f"rooms/lobby/messages?limit=1&after={message - 1}")[1]["messages"][0]["files"][0]["id"]
