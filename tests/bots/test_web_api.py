"""slack_sdk's WebClient, and a client that is generated from our OpenAPI description."""

import importlib
import io
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from slack_sdk.errors import SlackApiError

from tests.bots.team import CHAT, PASSWORD, TeamCase, error_of
from tests.harness import exports
from tests.harness.servers import ROOT, Client, until


def texts(pages):
    return [message["text"] for page in pages for message in page["messages"]]


class WebApi(TeamCase):
    FLAGS = ("--bytes-per-day", "1MiB")

    def test_a_ts_names_one_message_at_each_server_and_after_a_restart(self):
        bot, mika = self.bot("stamper"), self.mika("burst")
        # One write, so that several messages get the same millisecond.
        mika.send("".join(json.dumps({"type": "CHAT", "message_id": f"m{n}", "room_id": "burst", "content": str(n)}) + "\n" for n in range(150)).encode())
        mika.say("end", "burst")

        def stamps(server):
            pages = self.slack(bot, server.ip).conversations_history(channel="#burst", limit=70)
            return [(message["ts"], message["text"]) for page in pages for message in page["messages"]][::-1]

        first, slack = stamps(self.servers[0]), self.slack(bot)
        self.assertEqual(first, sorted(dict(first).items()))
        self.assertEqual([text for _, text in first], [*map(str, range(150)), "end"])
        self.assertLess(len({ts[:-3] for ts, _ in first}), len(first))
        for inclusive, expected in [(False, ["11"]), (True, ["12", "11", "10"])]:
            self.assertEqual(texts(slack.conversations_history(channel="burst", oldest=first[10][0], latest=first[12][0], inclusive=inclusive)), expected)
        index = bot.ask(self.servers[0], "GET", "rooms/burst/messages?after=0&limit=1")[1]["messages"][0]["id"]
        mika.ask("DELETE", room_id="burst", content={"target": "m0", "index": index})
        self.servers[2].kill()
        self.servers[2].start()
        self.cluster.wait()
        self.assertEqual([stamps(server) for server in self.servers], [first[1:]] * 3)
        for number in range(3):
            slack.chat_postMessage(channel="burst", text=f"r{number}", thread_ts=first[5][0])
        self.assertEqual(texts(slack.conversations_replies(channel="burst", ts=first[5][0], limit=2)), ["5", "r0", "r1", "r2"])

    def test_imported_ids_stay_valid(self):
        self.cluster.operate("import", "slack", exports.slack(self.cluster.folder))
        slack, mika = self.slack(self.bot("keeper")), self.mika()
        self.assertEqual(error_of(slack.conversations_history, channel="G1"), "channel_not_found")
        mika.ask("INVITE", room_id="plans", content={"user": "keeper"})
        sent = slack.chat_postMessage(channel="G1", text="<@U2>, see <#C1>")
        self.assertEqual((sent["channel"], sent["message"]["text"]), ("G1", "<@U2>, see <#C1|general>"))
        lunch = slack.conversations_history(channel="C1")["messages"][-1]
        self.assertEqual((lunch["user"], lunch["text"], lunch["reactions"][0]["users"]), ("U2", "*Lunch* at noon, <@U1>?", ["U1"]))
        self.assertEqual(slack.users_info(user="U2")["user"]["name"], "bob")
        self.assertEqual(slack.conversations_info(channel="C1")["channel"]["topic"]["value"], "all of us")
        group = slack.conversations_open(users=["U1", "U2"])["channel"]["id"]
        direct = slack.chat_postMessage(channel="U2", text="hello")["channel"]
        listed = [channel["id"] for page in slack.conversations_list(types="private_channel,mpim,im", limit=1) for channel in page["channels"]]
        self.assertCountEqual(listed, ["G1", group, direct])

    def test_errors_have_the_words_of_slack(self):
        bot, mika = self.bot("clumsy"), self.mika("yard")
        mika.say("hers", "yard")
        mika.ask("CREATE", room_id="board")
        mika.ask("ROOM", content={"title": "Attic"})
        mika.ask("ROOM", room_id="attic", content={"archived": True})
        slack = self.slack(bot)
        ts = slack.conversations_history(channel="yard")["messages"][0]["ts"]
        slack.reactions_add(channel="yard", timestamp=ts, name="+1::skin-tone-3")
        self.assertEqual(slack.conversations_history(channel="yard")["messages"][0]["reactions"][0]["name"], "+1::skin-tone-3")
        for word, call, arguments in [
            ("channel_not_found", slack.chat_postMessage, {"channel": "#yrad", "text": "a"}),
            ("channel_not_found", slack.conversations_info, {"channel": "#board"}),
            ("channel_not_found", slack.conversations_replies, {"channel": "#board", "ts": ts}),
            ("thread_not_found", slack.chat_postMessage, {"channel": "yard", "text": "a", "thread_ts": "1.000001"}),
            ("is_archived", slack.chat_postMessage, {"channel": "attic", "text": "a"}),
            ("no_text", slack.chat_postMessage, {"channel": "yard", "text": " "}),
            ("message_not_found", slack.chat_delete, {"channel": "yard", "ts": "soon"}),
            ("cant_delete_message", slack.chat_delete, {"channel": "yard", "ts": ts}),
            ("cant_update_message", slack.chat_update, {"channel": "yard", "ts": ts, "text": "mine"}),
            ("already_reacted", slack.reactions_add, {"channel": "yard", "timestamp": ts, "name": "+1::skin-tone-3"}),
            ("no_reaction", slack.reactions_remove, {"channel": "yard", "timestamp": ts, "name": "tada"}),
            ("invalid_name", slack.reactions_add, {"channel": "yard", "timestamp": ts, "name": "no_such"}),
            ("user_not_found", slack.users_info, {"user": "U0NOBODY"}),
            ("unknown_method", slack.api_call, {"api_method": "views.open"}),
        ]:
            self.assertEqual(error_of(call, **arguments), word, arguments)
        for arguments, shown in [({"text": "*a* `b`", "mrkdwn": False}, "\\*a* \\`b`"), ({"markdown_text": "*a* <@URT0MIKAZ0>"}, "*a* @mika")]:
            slack.chat_postMessage(channel="yard", **arguments)
            self.assertEqual(mika.heard()[-1], shown)
        curl = ["curl", "-sS", "--cacert", self.authority, f"https://{CHAT}/api/auth.test"]
        for words, error in [(["-F", f"token={bot.token}"], None), (["-G", "-d", f"token={bot.token}"], "not_authed")]:
            self.assertEqual(json.loads(subprocess.check_output([*curl, *words])).get("error"), error)
        with self.assertRaises(SlackApiError) as raised, ThreadPoolExecutor(1) as pool:
            list(pool.map(lambda _: slack.chat_postMessage(channel="yard", text="x" * 400_000), range(4)))
        refusal = raised.exception.response
        self.assertEqual((refusal.status_code, refusal["error"], "Retry-After" in refusal.headers), (429, "ratelimited", True))

    def test_the_small_methods(self):
        slack, mika, other = self.slack(self.bot("host")), self.mika("porch"), self.slack(self.bot("visitor")).auth_test()
        mika.ask("CREATE", room_id="cellar")
        mika.say("🌮 in #porch, not #cellar", "porch")
        channel = slack.conversations_join(channel="#porch")["channel"]["id"]
        [said] = slack.conversations_history(channel=f"#{channel}")["messages"]
        self.assertEqual(said["text"], f":taco: in <#{channel}|porch>, not #cellar")
        self.assertRegex(slack.chat_getPermalink(channel=channel, message_ts=said["ts"])["permalink"], rf"^https://{CHAT}/#porch/\d+$")
        mika.ask("INVITE", room_id="porch", content={"user": slack.bots_info(bot=other["bot_id"])["bot"]["name"]})
        self.assertEqual(slack.conversations_setTopic(channel=channel, topic="tea")["channel"]["topic"]["value"], "tea")
        slack.conversations_leave(channel=channel)
        members = {member for page in slack.conversations_members(channel=channel, limit=1) for member in page["members"]}
        self.assertEqual(members - {said["user"]}, {other["user_id"]})
        for method in [slack.conversations_members, slack.conversations_join]:
            self.assertEqual(error_of(method, channel="cellar"), "channel_not_found")

        self.assertEqual(error_of(slack.chat_postEphemeral, channel="cellar", user=said["user"], text="a"), "channel_not_found")
        mika.ask("INVITE", room_id="cellar", content={"user": "host"})
        self.assertEqual(error_of(slack.chat_postEphemeral, channel="cellar", user=other["user_id"], text="a"), "user_not_in_channel")
        blocks = [{"type": "actions", "elements": [{"type": "button", "text": {"type": "plain_text", "text": "Go"}}]}]
        self.assertEqual(slack.chat_postEphemeral(channel=channel, user=said["user"], text="psst", blocks=blocks)["warning"], "unavailable_button")
        until("it has come", lambda: mika.heard() and mika.command_replies == ["psst\n[Go: button not available]"])

    def test_a_bot_creates_a_room_invites_pins_and_lists(self):
        slack, other, mika = self.slack(self.bot("founder")), self.slack(self.bot("partner")), self.mika()
        own, partner = slack.auth_test()["user_id"], other.auth_test()["user_id"]
        public, private = (slack.conversations_create(name=name, is_private=is_private)["channel"] for name, is_private in [("inc-1", False), ("inc-2", True)])
        self.assertEqual([(room["name"], room["is_private"], room["is_member"]) for room in (public, private)], [("inc-1", False, True), ("inc-2", True, True)])
        other.conversations_join(channel=public["id"])
        other.conversations_invite(channel=public["id"], users="URT0MIKAZ0")
        slack.conversations_invite(channel=private["id"], users=["URT0MIKAZ0"])
        direct = slack.chat_postMessage(channel="URT0MIKAZ0", text="hello")["channel"]

        def rooms(client, **arguments):
            pages = client.users_conversations(types="public_channel,private_channel,im", limit=1, **arguments)
            return {room["id"] for page in pages for room in page["channels"]}

        ours = {public["id"], private["id"], direct}
        self.assertEqual([rooms(slack), rooms(slack, user=partner), rooms(other, user=own)], [ours, {public["id"]}, {public["id"]}])
        self.assertLessEqual(ours, rooms(slack, user="URT0MIKAZ0"))

        message = {"channel": private["id"], "timestamp": slack.chat_postMessage(channel=private["id"], text="status")["ts"]}
        slack.pins_add(**message)
        mika.ask("JOIN_ROOM", room_id="inc-2")
        self.assertEqual(len(mika.ask("MARKED", room_id="inc-2")["content"]["messages"]), 1)
        slack.reactions_add(name="eyes", **message)
        self.assertEqual(slack.reactions_get(**message)["message"]["reactions"], [{"name": "eyes", "count": 1, "users": [own]}])
        for word, call, arguments in [
            ("name_taken", slack.conversations_create, {"name": "inc-1"}),
            ("already_in_channel", slack.conversations_invite, {"channel": public["id"], "users": partner}),
            ("cant_invite_self", slack.conversations_invite, {"channel": public["id"], "users": own}),
            ("user_not_found", slack.conversations_invite, {"channel": private["id"], "users": [partner, "U0NOBODY"]}),
            ("channel_not_found", other.conversations_invite, {"channel": private["id"], "users": own}),
            ("channel_not_found", other.reactions_get, message),
            ("channel_not_found", other.pins_remove, message),
            ("already_pinned", slack.pins_add, message),
            (None, slack.pins_remove, message),
            ("no_pin", slack.pins_remove, message),
        ]:
            self.assertEqual(error_of(call, **arguments), word, arguments)

        mika.ask("TEAM", content={"kind": "group", "name": "oncall", "members": ["mika", "founder"]})
        [group] = slack.usergroups_list(include_users=True)["usergroups"]
        self.assertEqual((group["handle"], group["users"]), ("oncall", [own, "URT0MIKAZ0"]))
        self.assertEqual(slack.chat_postMessage(channel=public["id"], text=f"<!subteam^{group['id']}>")["message"]["text"], f"<!subteam^{group['id']}|@oncall>")

    def test_an_uploaded_picture_is_copied_for_the_readers_of_its_block(self):
        slack, reader = self.slack(self.bot("painter")), self.bot("viewer")
        other, channel = self.slack(reader), slack.conversations_create(name="charts")["channel"]["id"]
        file = slack.files_upload_v2(filename="load.svg", content="<svg/>")["file"]
        self.assertEqual(slack.files_info(file=file["id"])["file"], file)
        for unknown in (file["id"], "F99999999", "load.svg"):
            self.assertEqual(error_of(other.files_info, file=unknown), "file_not_found")
        for source in ({"id": file["id"]}, {"url": file["url_private"]}):
            post = {"channel": channel, "text": "report", "blocks": [{"type": "image", "slack_file": source, "alt_text": "load"}]}
            sent = slack.chat_postMessage(**post)
            [copy] = sent["message"]["files"]
            self.assertEqual((sent["warning"], other.files_info(file=copy["id"])["file"]["name"]), (None, "load.svg"))
            self.assertEqual(reader.ask(self.servers[0], "GET", f"files/{int(copy['id'][1:])}")[1], b"<svg/>")
            for refused in (other.chat_postMessage(**post), slack.chat_update(ts=sent["ts"], **post)):
                self.assertEqual(refused["warning"], "ignored_image_slack_file")
            self.assertNotIn("files", other.conversations_history(channel=channel)["messages"][0])

    def test_an_update_of_attachments_keeps_the_rest(self):
        bot = self.bot("reviser")
        slack = self.slack(bot)
        channel = slack.conversations_create(name="drafts")["channel"]["id"]
        button = {"type": "button", "text": {"type": "plain_text", "text": "Stop"}}
        blocks = [{"type": "section", "text": {"type": "mrkdwn", "text": "@here"}, "accessory": button}]
        for first, warning, shown in [
            ({"text": "a", "blocks": blocks, "link_names": False}, None, "\\@here\n[Stop]\n> done"),
            ({"text": "Deploy"}, None, "Deploy\n> done"),
            ({}, None, "> done"),
        ]:
            ts = slack.chat_postMessage(channel=channel, attachments=[{"text": "running", "fallback": "f"}], **first)["ts"]
            answer = slack.chat_update(channel=channel, ts=ts, attachments=[{"text": "done", "fallback": "f"}])
            self.assertEqual((answer["warning"], bot.texts(self.servers[0], "drafts")[-1]), (warning, shown))
        self.mika("drafts")
        self.assertIn("ignored_thread_ts", slack.chat_postEphemeral(channel=channel, user="URT0MIKAZ0", text="a", thread_ts=ts)["warning"])

    def test_an_ephemeral_message_is_only_for_a_member(self):
        slack, mika = self.slack(self.bot("whisperer")), self.mika("nook")
        self.cluster.add_user("absent", PASSWORD)
        self.enterContext(Client(self.servers[0], "online", self.bot("online").token, ()))
        for user in ["URT0ABSENT", "URT0ONLINE"]:
            self.assertRaisesRegex(SlackApiError, "user_not_in_channel.*not a member of this room", slack.chat_postEphemeral, channel="nook", user=user, text="a")
        mika.ask("INVITE", room_id="nook", content={"user": "absent"})
        self.assertEqual(slack.chat_postEphemeral(channel="nook", user="URT0ABSENT", text="a")["warning"], "user_not_connected")

    def test_a_bot_can_be_the_first_in_the_lobby(self):
        slack = self.slack(self.bot("pioneer"))
        self.assertTrue(slack.conversations_join(channel="#lobby")["channel"]["is_member"])
        slack.conversations_leave(channel="#lobby")
        until("the lobby is gone", lambda: error_of(slack.conversations_info, channel="#lobby") == "channel_not_found")
        slack.chat_postMessage(channel="#lobby", text="first")
        self.assertEqual(texts(slack.conversations_history(channel="#lobby")), ["first"])

    def test_a_quotation_is_a_shared_message_within_the_rights_of_the_bot(self):
        slack, mika = self.slack(self.bot("reader")), self.mika("desk")
        mika.ask("CREATE", room_id="safe")
        mika.ask("JOIN_ROOM", room_id="safe")
        for room, shown in [("desk", "mika: a &lt; b"), ("safe", "a message that you cannot read")]:
            mika.say("a < b", room)
            index = mika.ask("HISTORY", room_id=room, content={"since": 0})["content"]["messages"][-1]["seq"]
            reference = mika.ask("QUOTATION", room_id=room, content={"message": index})["content"]["reference"]
            mika.say(f"\x01TAGS +roundtable/quote={reference}\x01look", "desk")
            self.assertEqual(slack.conversations_history(channel="desk")["messages"][0]["attachments"][0]["text"], shown)

    def test_a_form_is_uploaded_and_shared_to_any_number_of_channels(self):
        bot, mika, file = self.bot("courier"), self.mika("left", "right"), self.cluster.folder / "report.bin"
        slack, size = self.slack(bot), file.write_bytes(bytes(range(256)) * 300)

        def upload(length, *flags):
            reserved = slack.files_getUploadURLExternal(filename=file.name, length=length)
            curl = ["curl", "-sS", "--cacert", self.authority, "-F", "title=a", "-F", f"filename=@{file}", *flags, reserved["upload_url"]]
            return subprocess.check_output(curl, text=True), [{"id": reserved["file_id"]}]

        for length in [size - 1, size + 1]:
            self.assertIn("length that was reserved", upload(length)[0])
        for room in ["left", "right"]:
            mika.say("made", room)
        slack.files_completeUploadExternal(files=upload(size)[1])
        slack.files_completeUploadExternal(files=upload(size, "-H", "Transfer-Encoding: chunked")[1], channels=["left", "right"])
        for room in ["@courier", "left", "right"]:
            [shared] = bot.ask(self.servers[1], "GET", f"rooms/{room}/messages")[1]["messages"][-1]["files"]
            self.assertEqual(bot.ask(self.servers[1], "GET", f"files/{shared['id']}")[1], file.read_bytes())

    def test_a_generated_client_has_each_operation(self):
        description, folder = ROOT / "src/gateway/api/openapi.json", self.cluster.folder
        generate = ["openapi-python-client", "generate", "--meta=none", f"--path={description}", f"--output-path={folder}/generated"]
        subprocess.run(generate, check=True, capture_output=True)
        operations = [operation for path in json.loads(description.read_text())["paths"].values() for operation in path.values() if "operationId" in operation]
        self.assertEqual(len(list(folder.glob("generated/api/default/[a-z]*.py"))), len(operations))
        sys.path.append(str(folder))
        generated, models, types = (importlib.import_module(f"generated{part}") for part in ["", ".models", ".types"])
        bot = self.bot("generated")
        bot.make(self.servers[0], "builds")
        client = self.enterContext(generated.AuthenticatedClient(f"https://{CHAT}/api/v1", token=bot.token, verify_ssl=self.tls))

        def call(operation, *path, **arguments):
            answer = importlib.import_module(f"generated.api.default.{operation}").sync_detailed(*path, client=client, **arguments)
            self.assertLess(answer.status_code, 300, answer.content)
            return answer.parsed

        posted = call("post_file", "builds", name="build.log", body=types.File(io.BytesIO(b"all is well")))
        call("set_status", body=models.SetStatusBody(text="building"))
        call("join_room", "builds")
        self.assertEqual((call("get_me").status, call("get_room", "builds").is_member), ("building", True))
        self.assertEqual(call("get_message", "builds", posted.id).files[0].size, 11)
