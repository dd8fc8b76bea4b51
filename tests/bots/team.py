"""Three servers with TLS on port 443, under one name. That needs a network namespace, which also keeps each client on loopback."""

import os
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError

from tests.harness.bots import Bot, save_authority
from tests.harness.servers import DEADLINE, Client, Cluster

CHAT, PASSWORD = "chat.test", "a long phrase"
HOSTS = ["127.0.0.11", "127.0.0.12", "127.0.0.13"]


def enter_namespace():
    links = subprocess.check_output(["ip", "-brief", "link", "show", "up"], text=True).splitlines()
    if f" {CHAT}\n" in Path("/etc/hosts").read_text():
        return
    assert not links, "run this with: make bots-test"
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.NamedTemporaryFile("w") as file:
        Path(file.name).write_text("127.0.0.1 localhost\n" + "".join(f"{host} {CHAT}\n" for host in HOSTS))
        subprocess.run(["mount", "--bind", file.name, "/etc/hosts"], check=True)
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name.startswith("SLACK_")]:
        del os.environ[name]
    os.environ["RESOLV_MULTI"] = "on"


def error_of(call, **arguments):
    try:
        call(**arguments)
    except SlackApiError as error:
        return error.response["error"]
    return None


class TeamCase(unittest.TestCase):
    FLAGS = ()

    @classmethod
    def setUpClass(cls):
        enter_namespace()
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.cluster = Cluster(Path(folder.name), HOSTS, "--guests", "no", "--web-host", CHAT, *cls.FLAGS, has_key=True, port=443)
        cls.addClassCleanup(cls.cluster.close)
        cls.servers = cls.cluster.wait().servers
        cls.authority = save_authority(cls.cluster)
        cls.tls = ssl.create_default_context(cafile=cls.authority)
        cls.cluster.add_user("mika", PASSWORD, "--role", "admin")

    def bot(self, name):
        return Bot(self.cluster, name, self.authority)

    def slack(self, bot, host=CHAT):
        return WebClient(token=bot.token, base_url=f"https://{host}/api/", ssl=self.tls, timeout=DEADLINE)

    def mika(self, *rooms, server=None):
        return self.enterContext(Client(server or self.servers[0], "mika", PASSWORD, rooms, accepts=["COMMAND"]))

    def start(self, *command, **options):
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process
