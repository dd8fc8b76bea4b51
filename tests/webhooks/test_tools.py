"""Tools for Slack post to a webhook without a change: Prometheus Alertmanager, and slack_sdk. Everything stays on loopback."""

import json
import os
import ssl
import subprocess
import unittest
import urllib.request

from slack_sdk.models.blocks import HeaderBlock, SectionBlock
from slack_sdk.webhook import WebhookClient

from tests.harness.browser import DIRECT, PASSWORD
from tests.harness.hooks import Hooked
from tests.harness.servers import Client, free_port, listens, until


class Tools(unittest.TestCase):
    def setUp(self):
        for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
            del os.environ[name]
        self.team = Hooked(self)
        self.team.servers.add_user("anna", PASSWORD)
        self.anna = self.enterContext(Client(self.team.servers.servers[0], "anna", PASSWORD, ["ops"]))
        self.url = self.team.servers.url(1).rstrip("/") + self.team.add("alerts", "ops")

    def test_slack_sdk(self):
        client = WebhookClient(self.url, ssl=ssl.create_default_context(cafile=self.team.authority))
        blocks = [HeaderBlock(text="Build 42"), SectionBlock(text="*passed* on <https://ci.example/42|main>", fields=["12 s"])]
        answers = [client.send(text="grüß dich :wave:"), client.send(text="unused", blocks=blocks), client.send(text="")]
        self.assertEqual([(it.status_code, it.body) for it in answers], [(200, "ok"), (200, "ok"), (400, "no_text")])
        self.assertEqual(self.anna.heard(), ["grüß dich 👋", "**Build 42**\n**passed** on [main](https://ci.example/42)\n12 s"])

    def test_alertmanager(self):
        folder, port = self.team.servers.folder, free_port()
        receiver = {"api_url": self.url, "send_resolved": True, "http_config": {"tls_config": {"ca_file": str(self.team.authority)}}}
        route = {"receiver": "chat", "group_by": ["alertname"], "group_wait": "0s", "group_interval": "1s"}
        # JSON is YAML.
        (folder / "config.yml").write_text(json.dumps({"route": route, "receivers": [{"name": "chat", "slack_configs": [receiver]}]}))
        flags = [f"--config.file={folder}/config.yml", f"--storage.path={folder}", f"--web.listen-address=127.0.0.1:{port}"]
        # Without a cluster it sends no gossip.
        manager = subprocess.Popen(["prometheus-alertmanager", *flags, "--cluster.listen-address=", "--web.external-url=http://alerts.example", "--log.level=warn"])
        self.addCleanup(manager.wait)
        self.addCleanup(manager.kill)
        until("Alertmanager listens", lambda: listens("127.0.0.1", port))

        alert = {"labels": {"alertname": "DiskFull", "instance": "db1"}, "startsAt": "2020-01-01T00:00:00Z"}
        for count, end in enumerate(["2100-01-01T00:00:00Z", "2020-01-01T00:01:00Z"], 1):
            body = json.dumps([{**alert, "endsAt": end}]).encode()
            DIRECT.open(urllib.request.Request(f"http://127.0.0.1:{port}/api/v2/alerts", body, {"Content-Type": "application/json"})).close()
            until("the alert is in the room", lambda count=count: len(self.anna.heard()) >= count)
        link = "([link](http://alerts.example/#/alerts?receiver=chat))"
        self.assertEqual(self.anna.heard(), [f"> 🔴 **[FIRING:1] DiskFull (db1) {link}**", f"> 🟢 **[RESOLVED] DiskFull (db1) {link}**"])
        with DIRECT.open(f"http://127.0.0.1:{port}/metrics") as metrics:
            self.assertIn('alertmanager_notification_requests_failed_total{integration="slack"} 0\n', metrics.read().decode())
