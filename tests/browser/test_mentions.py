"""Exact mentions and the names of groups in the page."""

from tests.browser.test_parts import ADMIN, agree, fill
from tests.harness.browser import PASSWORD, Case
from tests.harness.servers import Client


class Mentions(Case):
    def test_a_mention_is_shown_and_found_by_name_and_a_group_is_not_lost_silently(self):
        cluster = self.cluster(["127.0.0.1"])
        cluster.add_user("anna", PASSWORD, "--role", "admin", "--display-name", "Max Power")
        cluster.add_user("max", PASSWORD, "--display-name", "Chloé Martin")
        with Client(cluster.servers[0], "anna", PASSWORD) as admin:
            admin.ask("TEAM", content={"kind": "group", "name": "crew", "members": ["max"]})
            admin.say("@max\u2005power is off, @crew\u200a, see `@max\u2005log` at 5\u2005kW")
        page = self.browser(cluster.url())
        page.log_in("anna", PASSWORD)
        page.wait_for(".message .body", "@Chloé Martin power is off, @crew, see @max log at 5\u2005kW")
        page.search("Martin")
        page.wait_for("#search mark", "Chloé Martin")

        page.click(ADMIN)
        page.click(".sheet nav [name=webhooks]")
        fill(page, "webhook", sender="crew", room="#lobby")
        page.wait_for(".question", "A group is called crew")
        agree(page)
        page.wait_for(".sheet [name=link]")
