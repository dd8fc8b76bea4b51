"""Incoming webhooks in the page."""

import json
import os
import re
import unittest

from tests.browser.test_parts import ADMIN, agree, fill, outcome
from tests.harness.browser import PASSWORD, Case
from tests.harness.hooks import Hooked

ALERT = {
    "text": "*Disk* of <https://db.example/disks|db1> is full :warning: <!here>",
    "attachments": [
        {
            "color": "danger",
            "title": "[FIRING:1] DiskFull",
            "title_link": "https://alerts.example/#/alerts",
            "text": "Largest folders:```9G /var/log\n2G /tmp```",
            "fields": [{"title": "Free", "value": "0 %"}, {"title": "Since", "value": "_5 minutes_"}],
            "footer": "monitor",
        }
    ],
}


@unittest.skipUnless(os.environ.get("LONG"), "needs a browser: make team-test")
class WebhookDialogs(Case):
    def test_an_admin_makes_and_revokes_a_webhook(self):
        team = Hooked(self, hosts=["127.0.0.1"], has_key=False)
        team.servers.add_user("anna", PASSWORD, "--role", "admin")
        page = self.browser(team.servers.url())
        page.log_in("anna", PASSWORD)
        page.click(ADMIN)
        page.click(".sheet nav [name=webhooks]")
        fill(page, "webhook", sender="anna", room="#lobby")
        outcome(page, "webhook", "another name")
        fill(page, "webhook", sender="Alerts")
        page.wait_for(".sheet [name=link]")
        page.screenshot("webhook-address")
        address = page.js("return document.querySelector('input[name=link]').value")
        self.assertRegex(address, re.escape(team.servers.url()) + "hooks/alerts/rt-[0-9a-f]{32}$")
        path = address[address.index("/hooks/") :]
        self.assertEqual(team.post(path, json.dumps(ALERT)), (200, "ok"))
        page.click(".sheet [title=Close]")
        page.wait_for(".message blockquote pre", "9G /var/log\n2G /tmp")
        self.assertEqual(page.texts(".message .body a"), ["db1", "link"])
        page.screenshot("webhook-message")

        page.click(ADMIN)
        page.click(".sheet nav [name=webhooks]")
        page.wait_for(".sheet .rows", "@alerts in #lobby")
        page.screenshot("webhooks")
        for verb, heading in (("disable", "Cannot post"), ("enable", "In use")):
            team.servers.operate("user", verb, "alerts")
            page.click(".sheet nav [name=webhooks]")
            page.wait_for(".sheet h3", heading)
        fill(page, "revoke")
        agree(page)
        outcome(page, "revoke", "Revoked")
        self.assertEqual(team.post(path, json.dumps(ALERT)), (404, "no_service"))
