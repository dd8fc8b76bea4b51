"""Follows "Run a program with a fixed address" of docs/integrate/bots.md with real programs: `make fixed-address-test`.

The network namespace has no way out, and `slack.com` leads to its own loopback.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

from tests.bots.team import CHAT, TeamCase
from tests.harness.servers import until

MANUAL = Path("docs/integrate/bots.md").read_text().split("### Run a program with a fixed address")[1]
SKILL = """
from opsdroid.events import RoomName
from opsdroid.matchers import match_regex

@match_regex("ping")
async def answer(opsdroid, config, message):
    await message.respond(RoomName(name="renamed"))
    await message.respond("pong")
"""
# `opsdroid start` loads its connectors in one event loop and runs them in another, which breaks Socket Mode with any server.
LAUNCHER = """
from opsdroid.cli.start import load_config_file
from opsdroid.core import OpsDroid

async def run(opsdroid):
    await opsdroid.load()
    await opsdroid.start()

with OpsDroid(config=load_config_file(["configuration.yaml"])) as opsdroid:
    opsdroid.eventloop.run_until_complete(run(opsdroid))
"""


def block(language):
    return textwrap.dedent(re.search(f"```{language}\\n(.*?) *```", MANUAL, re.DOTALL)[1]).replace("chat.example.org", CHAT)


class FixedAddress(TeamCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {**os.environ, "SSL_CERT_FILE": str(self.folder / "trusted.crt"), "HOME": str(self.folder)}
        subprocess.run(["sh", "-ec", f"{block('sh')}cat {self.authority} >> trusted.crt"], cwd=self.folder, check=True, capture_output=True)
        (self.folder / "Caddyfile").write_text(block("caddyfile"))
        self.start("caddy", "run", cwd=self.folder, env=self.env, stderr=subprocess.DEVNULL)
        probe = ["curl", "-sf", "--cacert", "trusted.crt", "https://slack.com/api/auth.test"]
        until("the proxy answers", lambda: subprocess.run(probe, cwd=self.folder, capture_output=True, check=False).returncode == 0)

    def test_ansible_posts_and_edits(self):
        bot, _ = self.bot("ansible"), self.mika("deploys")
        channel = self.slack(bot).conversations_join(channel="#deploys")["channel"]["id"]

        def run(**arguments):
            given = json.dumps({"token": f"xoxb-{bot.token}", "channel": channel, **arguments})
            command = ["ansible", "localhost", "-m", "community.general.slack", "-a", given]
            return json.loads(subprocess.check_output(command, env=self.env, stdin=subprocess.DEVNULL, text=True).split("=>", 1)[1])

        run(msg="deployed", message_id=run(msg="deploying")["ts"], attachments=[{"text": "v2"}])
        self.assertEqual(bot.texts(self.servers[0], "deploys"), ["deployed\n> v2"])

    def test_opsdroid_answers_and_renames_its_room(self):
        bot = self.bot("droid")
        slack, mika = self.slack(bot), self.slack(self.bot("caller"))
        channel = slack.conversations_create(name="droids")["channel"]["id"]
        (self.folder / "ping.py").write_text(SKILL)
        # A copy of the package takes the certificates, so that the installed one stays as it is.
        bundle = Path(subprocess.check_output([sys.executable, "-m", "certifi"], text=True).strip())
        shutil.copytree(bundle.parent, self.folder / "certifi")
        shutil.copy(self.folder / "trusted.crt", self.folder / "certifi" / bundle.name)
        connector = {"bot-token": f"xoxb-{bot.token}", "app-token": f"xapp-{bot.token}", "socket-mode": True, "default-room": "#droids"}
        config = {"connectors": {"slack": connector}, "skills": {"ping": {"path": str(self.folder / "ping.py")}}, "web": {"host": "127.0.0.1"}}
        (self.folder / "configuration.yaml").write_text(json.dumps(config))
        self.start(sys.executable, "-c", LAUNCHER, cwd=self.folder, env={**self.env, "PYTHONPATH": str(self.folder)})
        self.mika("droids").ask("CHAT", room_id="droids", content="hello")

        def has_answered():
            mika.chat_postMessage(channel=channel, text="ping")
            return "pong" in bot.texts(self.servers[0], "droids")

        until("opsdroid answers", has_answered)
        self.assertEqual(slack.conversations_info(channel=channel)["channel"]["name"], "renamed")

    def test_apprise_posts_to_a_webhook(self):
        self.mika("alarms")
        address = self.cluster.operate("user", "add", "alerts", "--webhook", "alarms", "--page-url", f"https://{CHAT}").stdout.strip()
        target = f"mmosts://{CHAT}/" + address.split("/hooks/")[1].replace("/", "%2F")
        subprocess.run(["apprise", "-b", "disk full", target], env={**self.env, "REQUESTS_CA_BUNDLE": self.env["SSL_CERT_FILE"]}, check=True)
        self.assertEqual(self.bot("reader").texts(self.servers[0], "alarms"), ["disk full"])
