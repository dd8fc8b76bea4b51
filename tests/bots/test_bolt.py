"""Bots of slack_bolt, and Alertmanager."""

import json
import os
import re
import sys
import textwrap
import urllib.request

from slack_bolt import App
from slack_bolt.adapter.socket_mode import SocketModeHandler

from tests.bots.team import CHAT, TeamCase, error_of
from tests.harness.bots import click
from tests.harness.browser import DIRECT
from tests.harness.servers import ROOT, listens, until

MENTIONS = 200


def servers_of(client, name):
    return {user["node"] for user in client.ask("USERS", content={"names": [name]})["content"]["users"]}


class Bolt(TeamCase):
    def connect(self, app, bot):
        handler = SocketModeHandler(app, f"xapp-{bot.token}", ping_interval=2)
        self.addCleanup(handler.close)
        handler.connect()

    def test_the_bot_of_the_manual(self):
        bot, mika = self.bot("manual"), self.mika("hall")
        [program] = re.findall(r"```python\n(.*?) *```", (ROOT / "docs/integrate/bots.md").read_text(), re.DOTALL)
        env = {**os.environ, "SLACK_API_URL": f"https://{CHAT}/api/", "SLACK_BOT_TOKEN": bot.token, "SSL_CERT_FILE": str(self.authority)}
        self.start(sys.executable, "-c", textwrap.dedent(program), env=env)
        mika.ask("TEAM", content={"kind": "command", "name": "deploy", "bot": "manual"})
        mika.ask("INVITE", room_id="hall", content={"user": "manual"})

        def is_served():
            try:
                return mika.ask("COMMAND", room_id="hall", content={"kind": "run", "name": "deploy", "text": "<v1>"})
            except AssertionError as refusal:
                self.assertRegex(str(refusal), "is not connected|has not answered")
                return False

        until("the bot has started", is_served)
        self.assertEqual(mika.command_replies[-1], "Deploying <v1>")
        mika.say("@manual hello", "hall")
        until("the bot has answered", lambda: any(text.endswith("\x01At your service, @mika") for text in mika.heard()))

    def test_a_bot_answers_reacts_uploads_and_replies_in_public(self):
        bot, mika = self.bot("helper"), self.mika("ops", server=self.servers[2])
        app = App(client=self.slack(bot))

        @app.event("app_mention")
        def mentioned(event, say, client):
            client.reactions_add(channel=event["channel"], timestamp=event["ts"], name="thinking_face")
            say(f"<@{event['user']}> said: {event['text']}", thread_ts=event["ts"])
            client.files_upload_v2(channel=event["channel"], thread_ts=event["ts"], filename="build.log", content="all is well")

        @app.command("/build")
        def build(ack, respond, command):
            ack(text="building", response_type="in_channel")
            respond(f"*{command['text']}* is built")

        self.connect(app, bot)
        mika.ask("INVITE", room_id="ops", content={"user": "helper"})
        mika.say("@helper **a** < b", "ops")
        until("the file is there", lambda: any(text.endswith("build.log") for text in mika.heard()))
        root, answer, upload = bot.ask(self.servers[1], "GET", "rooms/ops/messages")[1]["messages"]
        self.assertEqual((root["reactions"], root["replies"]), ([{"emoji": "🤔", "by": ["helper"]}], 2))
        self.assertEqual(answer["text"], "@mika said: @helper **a** < b")
        self.assertEqual(bot.ask(self.servers[1], "GET", f"files/{upload['files'][0]['id']}")[1], b"all is well")

        mika.ask("TEAM", content={"kind": "command", "name": "build", "bot": "helper"})
        mika.ask("COMMAND", room_id="ops", content={"kind": "run", "name": "build", "text": "main"})
        until("both replies have come", lambda: "building" in mika.heard() and mika.command_replies == ["**main** is built"])

    def test_a_bot_greets_with_a_button_and_changes_its_message(self):
        bot, mika = self.bot("greeter"), self.mika("door", server=self.servers[2])
        app, label = App(client=self.slack(bot)), {"type": "plain_text", "text": "Tea :tea:"}
        button = {"type": "button", "action_id": "order", "text": label, "value": "green"}
        menu = {"type": "static_select", "action_id": "size", "options": [{"text": label, "value": "pot"}]}

        @app.event("member_joined_channel")
        def greet(event, say):
            say(text="Tea?", blocks=[{"type": "section", "block_id": "b", "text": {"type": "mrkdwn", "text": f"<@{event['user']}>"}, "accessory": button}])

        @app.action("order")
        def order(ack, body, action, client, respond):
            ack()
            respond(f"{action['value']} {action['text']['text']}", replace_original=False)
            client.chat_update(channel=body["channel"]["id"], ts=body["message"]["ts"], text="Size?", blocks=[body["message"]["blocks"][0] | {"accessory": menu}])

        @app.action("size")
        def size(ack, action, respond):
            ack()
            blocks = [{"type": "actions", "block_id": "b", "elements": [button | {"action_id": "close"}]}]
            respond(action["selected_option"]["value"], blocks=blocks, replace_original=True)

        @app.action("close")
        def close(ack, respond):
            ack()
            respond(delete_original=True)

        app.event("message")(lambda: None)
        self.connect(app, bot)
        mika.ask("INVITE", room_id="door", content={"user": "greeter"})
        for text, control, value in [("@greeter\n[Tea 🍵]", "order", "green"), ("@greeter\n[Choose: Tea 🍵]", "size", "pot"), ("pot\n[Tea 🍵]", "close", "green")]:
            until(f"the message is {text}", lambda text=text: bot.texts(self.servers[0], "door") == [text])
            click(mika, "door", bot.ask(self.servers[0], "GET", "rooms/door/messages")[1]["messages"][0]["id"], control, value, "b")
        until("the message is deleted", lambda: not bot.texts(self.servers[0], "door"))
        self.assertEqual(mika.command_replies, ["green Tea 🍵"])

    def test_a_bot_learns_who_has_invited_and_what_the_menus_show(self):
        bot, mika, inviters, states = self.bot("waiter"), self.mika("cafe", server=self.servers[2]), {}, []
        app, label = App(client=self.slack(bot)), {"type": "plain_text", "text": "Tea", "emoji": True}
        app.event("member_joined_channel")(lambda event: inviters.update({event["user"]: event.get("inviter")}))
        app.action("order")(lambda ack, body: states.append(body["state"]["values"]) or ack())
        app.event("message")(lambda: None)
        self.connect(app, bot)
        mika.ask("INVITE", room_id="cafe", content={"user": "waiter"})
        self.slack(self.bot("walker")).conversations_join(channel="cafe")
        until("both have joined", lambda: len(inviters) == 2)
        self.assertEqual(inviters, {"URT0WAITER": "URT0MIKAZ0", "URT0WALKER": None})

        option = {"text": label, "value": "pot"}
        menus = [{"type": "static_select", "action_id": name, "options": [option]} for name in ["size", "refill"]]
        app.client.chat_postMessage(channel="cafe", text="Tea?", blocks=[{"type": "actions", "block_id": "b", "elements": [*menus, {"type": "button", "action_id": "order", "text": label}]}])
        mika.heard()
        index = bot.ask(self.servers[2], "GET", "rooms/cafe/messages")[1]["messages"][-1]["id"]
        click(mika, "cafe", index, "order", "", "b", [{"id": "size", "group": "b", "value": "pot"}])
        wanted = {name: {"type": "static_select", "selected_option": chosen} for name, chosen in [("size", option), ("refill", None)]}
        self.assertEqual(until("the click has come", lambda: states), [{"b": wanted}])

    def test_a_grouped_option_returns_as_it_was_sent_and_a_modal_is_refused_aloud(self):
        bot, mika, seen = self.bot("restarter"), self.mika("racks"), []
        app, label = App(client=self.slack(bot)), {"type": "plain_text", "text": "api", "emoji": True}

        @app.action("restart")
        def restart(ack, action, body, client):
            ack()
            seen.append((action["selected_option"], error_of(client.views_open, trigger_id=body["trigger_id"], view={"type": "modal"})))

        app.event("member_joined_channel")(lambda: None)
        self.connect(app, bot)
        mika.ask("INVITE", room_id="racks", content={"user": "restarter"})
        option = {"text": label, "value": "s1"}
        group = {"label": label | {"text": "staging"}, "options": [option | {"description": label | {"text": "idle"}}]}
        app.client.chat_postMessage(channel="racks", text="Which?", blocks=[{"type": "actions", "block_id": "b", "elements": [{"type": "static_select", "action_id": "restart", "option_groups": [group]}]}])
        [message] = bot.ask(self.servers[0], "GET", "rooms/racks/messages")[1]["messages"]
        self.assertEqual(message["controls"][0]["options"][0]["label"].split(), ["staging", "›", "api", "—", "idle"])
        click(mika, "racks", message["id"], "restart", "s1", "b")
        self.assertEqual(until("the click is handled", lambda: seen), [(option, "unknown_method")])
        mika.heard()
        self.assertEqual(mika.command_replies, ["This bot tried to open a form, but this chat cannot show the forms of bots."])

    def test_no_mention_is_missed_when_the_server_of_the_bot_is_killed(self):
        bot, seen = self.bot("listener"), {}
        app = App(client=self.slack(bot))
        app.event("app_mention")(lambda event, body: seen.setdefault(event["text"].split()[-1], set()).add(body["event_id"]))
        app.event("message")(lambda: None)
        self.connect(app, bot)
        watcher = self.mika("alarms")
        watcher.ask("INVITE", room_id="alarms", content={"user": "listener"})
        [victim] = until("only the socket is connected", lambda: len(nodes := servers_of(watcher, "listener")) == 1 and nodes)
        victim = self.cluster.named(victim)
        writer, other = self.bot("writer"), next(server for server in self.servers if server is not victim)

        def is_posted(number):
            return writer.ask(other, "POST", "rooms/alarms/messages", f"@listener {number}", {"Idempotency-Key": str(number)})[0] == 201

        for number in range(MENTIONS):
            if number == MENTIONS // 2:
                until("the bot hears", lambda: seen)
                victim.kill()
                self.addCleanup(self.cluster.wait)
                self.addCleanup(victim.start)
            until("the mention is stored", lambda number=number: is_posted(number))
        until("each mention has arrived", lambda: len(seen) == MENTIONS)
        self.assertEqual({len(ids) for ids in seen.values()}, {1}, "a repeated event keeps its id")

    def test_alertmanager_posts_to_the_channel_of_each_receiver(self):
        bot, mika, folder = self.bot("alerts"), self.mika("disks", "nets"), self.cluster.folder
        for room in ["disks", "nets"]:
            mika.say("made", room)
        http = {"tls_config": {"ca_file": str(self.authority)}, "authorization": {"credentials": bot.token}}
        receiver = {"api_url": f"https://{CHAT}/api/chat.postMessage", "channel": "#{{ .GroupLabels.room }}", "http_config": http}
        route = {"receiver": "chat", "group_by": ["room"], "group_wait": "0s"}
        # JSON is YAML.
        (folder / "config.yml").write_text(json.dumps({"route": route, "receivers": [{"name": "chat", "slack_configs": [receiver]}]}))
        flags = [f"--config.file={folder}/config.yml", f"--storage.path={folder}", "--web.listen-address=127.0.0.1:9093"]
        self.start("prometheus-alertmanager", *flags, "--cluster.listen-address=", "--log.level=warn")
        until("Alertmanager listens", lambda: listens("127.0.0.1", 9093))
        alerts = [{"labels": {"alertname": "Down", "room": room}} for room in ["disks", "nets"]]
        DIRECT.open(urllib.request.Request("http://127.0.0.1:9093/api/v2/alerts", json.dumps(alerts).encode(), {"Content-Type": "application/json"})).close()
        until("both alerts have arrived", lambda: len(mika.heard()) == 4)
        for room in ["disks", "nets"]:
            self.assertIn(f"[FIRING:1] {room}", bot.texts(self.servers[0], room)[1])
