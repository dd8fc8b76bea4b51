"""A bot's buttons at another site than the bot's."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from tests.harness.bots import Bot, click
from tests.harness.offices import PASSWORD, SiteCase, history
from tests.harness.servers import Client, until


class Controls(SiteCase):
    def test_buttons_clicks_and_replies_cross_sites(self):
        oslo, lyon = self.offices([2, 1])
        self.person(oslo, "ann").say("hello")
        follower = next(server for server in oslo.servers if server is not oslo.leader())
        ann = self.enterContext(Client(follower, "ann", PASSWORD, accepts=["COMMAND"]))
        bot, server = Bot(lyon, "ci"), lyon.servers[0]
        until("the room has come", lambda: bot.ask(server, "GET", "rooms/lobby/messages")[1].get("messages"))
        index = bot.offer(server, "lobby", "Ship?", [{"id": "ship", "label": "Yes", "value": "4.2"}])
        there = history(ann)[-1]["seq"]
        self.assertRaisesRegex(AssertionError, "ci is not connected", click, ann, "lobby", there, "ship", "4.2")
        bot.offer(server, "lobby", "Ship?", [{"id": "ship", "label": "Yes", "value": "4.3"}], index)
        self.assertEqual(bot.ask(server, "GET", f"rooms/lobby/messages/{index}")[1]["controls"][0]["value"], "4.3")
        self.assertRaisesRegex(AssertionError, "NOT_FOUND", click, ann, "lobby", there, "ship", "4.2")

        events = self.enterContext(closing(bot.follow(server, None)))
        sent = self.enterContext(ThreadPoolExecutor()).submit(click, ann, "lobby", there, "ship", "4.3")
        got = bot.answer_click(server, events, "shipping")
        sent.result()
        self.assertEqual((got["sender"], got["message"], got["value"]), ("ann", index, "4.3"))
        until("the reply has come", lambda: ann.heard() and ann.command_replies == ["shipping"])
