"""slack_sdk's calls for files, pins, groups and rooms, and Slack's ids at the other entrances."""

import json

from tests.bots.team import TeamCase, error_of
from tests.harness.servers import until

MIKA = "URT0MIKAZ0"


class FilesAndRooms(TeamCase):
    def assert_errors(self, *cases):
        for word, call, arguments in cases:
            self.assertEqual(error_of(call, **arguments), word, arguments)

    def test_a_room_is_renamed_and_archived(self):
        slack, other, mika = self.slack(self.bot("keeper")), self.slack(self.bot("visitor")), self.mika()
        channel, taken = (slack.conversations_create(name=name)["channel"]["id"] for name in ("inc-7", "inc-8"))
        direct = slack.conversations_open(users=MIKA)["channel"]["id"]
        mika.ask("ROOM", room_id="inc-8", content={"default": True})
        renamed = slack.conversations_rename(channel=channel, name="büro_7")["channel"]
        self.assertEqual((renamed["id"], renamed["name"]), (channel, "büro_7"))
        rename, archive = slack.conversations_rename, slack.conversations_archive
        self.assert_errors(
            ("name_taken", rename, {"channel": channel, "name": "inc-8"}),
            ("invalid_name_required", rename, {"channel": channel, "name": ""}),
            ("invalid_name_specials", rename, {"channel": channel, "name": "Inc 7"}),
            ("invalid_name_punctuation", rename, {"channel": channel, "name": "-_"}),
            ("invalid_name_maxlength", rename, {"channel": channel, "name": "a" * 81}),
            ("channel_not_found", rename, {"channel": "CRT0NONEZ0", "name": "a"}),
            ("method_not_supported_for_channel_type", archive, {"channel": direct}),
            ("not_in_channel", other.conversations_rename, {"channel": channel, "name": "a"}),
            (None, other.conversations_join, {"channel": channel}),
            ("not_authorized", other.conversations_rename, {"channel": channel, "name": "a"}),
            ("restricted_action", other.conversations_archive, {"channel": channel}),
            ("cant_archive_general", archive, {"channel": taken}),
            (None, archive, {"channel": channel}),
            ("already_archived", archive, {"channel": channel}),
            ("is_archived", rename, {"channel": channel, "name": "a"}),
        )
        mika.ask("ROOM", room_id="inc-8", content={"default": False})
        self.assertTrue(slack.conversations_info(channel=channel)["channel"]["is_archived"])
        self.assertEqual(slack.conversations_invite(channel=taken, users=[MIKA, "U0NOBODY"], force=True)["warning"], "user_not_found")
        self.assertIn(MIKA, slack.conversations_members(channel=taken)["members"])

    def test_pins_and_the_members_of_a_group_are_listed(self):
        slack, other = self.slack(self.bot("pinner")), self.slack(self.bot("outsider"))
        channel = slack.conversations_create(name="board", is_private=True)["channel"]["id"]
        pinned, _ = (slack.chat_postMessage(channel=channel, text=text)["ts"] for text in ("status", "chatter"))
        slack.pins_add(channel=channel, timestamp=pinned)
        [item] = slack.pins_list(channel=channel)["items"]
        self.assertEqual((item["type"], item["channel"], item["message"]["ts"], item["message"]["pinned_to"]), ("message", channel, pinned, [channel]))
        self.mika().ask("TEAM", content={"kind": "group", "name": "on-call", "members": ["mika"]})
        self.assertEqual(slack.usergroups_users_list(usergroup="SRT0ONZ1CALL")["users"], [MIKA])
        self.assert_errors(
            ("channel_not_found", other.pins_list, {"channel": channel}),
            ("no_such_subteam", slack.usergroups_users_list, {"usergroup": "SRT0NONEZ0"}),
            ("bad_timestamp", slack.pins_add, {"channel": channel, "timestamp": "soon"}),
            ("no_item_specified", slack.reactions_get, {"channel": channel}),
        )

    def test_files_have_a_type_and_a_place_and_are_listed_and_deleted(self):
        slack, other = self.slack(self.bot("filer")), self.slack(self.bot("reader"))
        public, private, closed = (slack.conversations_create(name=name, is_private=name == "safe")["channel"]["id"] for name in ("shelf", "safe", "attic"))
        report = slack.files_upload_v2(channel=public, filename="report.pdf", content=b"%PDF-1.4")["file"]
        [said] = slack.conversations_history(channel=public)["messages"]
        self.assertEqual((said["files"], report["mimetype"], report["channels"]), ([report], "application/pdf", [public]))
        self.assertEqual([(share["ts"], share["channel_name"]) for share in report["shares"]["public"][public]], [(said["ts"], "shelf")])
        pair = slack.files_upload_v2(channel=private, file_uploads=[{"filename": name, "content": "a"} for name in ("a.txt", "b.csv")])["files"]
        self.assertEqual([(file["filetype"], file["groups"], list(file["shares"])) for file in pair], [(kind, [private], ["private"]) for kind in ("txt", "csv")])
        slack.reactions_add(channel=public, timestamp=said["ts"], name="eyes")
        self.assertEqual(slack.reactions_get(file=report["id"])["file"]["reactions"][0]["name"], "eyes")

        def names(client, **arguments):
            return [file["name"] for file in client.files_list(**arguments)["files"]]

        until("all files are listed", lambda: names(slack) == ["a.txt", "b.csv", "report.pdf"])
        self.assertEqual([names(other), names(slack, channel=public), names(slack, types="pdfs"), names(slack, count=2, page=2)], [["report.pdf"]] * 4)
        self.assertEqual([names(slack, user=MIKA), names(slack, ts_to=str(report["created"] - 1)), names(slack, types="images")], [[]] * 3)
        self.assertEqual(slack.files_list(count=2)["paging"], {"count": 2, "total": 3, "page": 1, "pages": 2})
        slack.conversations_archive(channel=closed)
        self.assert_errors(
            ("is_archived", slack.files_upload_v2, {"channels": [public, closed], "filename": "half.txt", "content": "a"}),
            ("unknown_type", slack.files_list, {"types": "films"}),
            ("channel_not_found", other.files_list, {"channel": private}),
            ("cant_delete_file", other.files_delete, {"file": report["id"]}),
            ("file_not_found", other.files_delete, {"file": pair[0]["id"]}),
            ("cant_delete_file", slack.files_delete, {"file": pair[0]["id"]}),
        )
        commented = slack.files_upload_v2(channel=private, filename="c.txt", content="a", initial_comment="keep this")["file"]
        self.assertEqual(error_of(slack.files_delete, file=commented["id"]), "cant_delete_file")
        slack.files_delete(file=slack.files_upload_v2(channel=private, filename="d.txt", content="a", title="A title")["file"]["id"])
        slack.files_delete(file=report["id"])
        self.assertEqual((error_of(slack.files_info, file=report["id"]), slack.conversations_history(channel=public)["messages"]), ("file_not_found", []))

    def test_a_webhook_and_the_http_api_read_the_same_ids(self):
        bot, [server, *_] = self.bot("alarm"), self.servers
        self.mika("ops").ask("TEAM", content={"kind": "group", "name": "sre", "members": ["mika"]})
        path = "/hooks/" + self.cluster.operate("user", "add", "grafana", "--webhook", "ops", "--page-url", "https://chat.test").stdout.strip().split("/hooks/")[1]
        connection = bot.connect(server)
        self.addCleanup(connection.close)
        connection.request("POST", path, json.dumps({"text": f"<@{MIKA}> <!subteam^SRT0SREZ0> in <#CRT0OPSZ0>"}))
        self.assertEqual(connection.getresponse().read(), b"ok")
        [said] = bot.ask(server, "GET", "rooms/CRT0OPSZ0/messages")[1]["messages"]
        self.assertEqual((said["room"], said["mentions"], said["text"].replace("\u2063", "")), ("ops", ["mika", "sre"], "@mika @sre in #ops"))
        bot.post(server, f"@{MIKA}", "hello")
        self.assertEqual(bot.texts(server, "@mika"), ["hello"])

    def test_a_refused_change_of_a_room_stores_no_part_of_it(self):
        bot, [server, *_] = self.bot("janitor"), self.servers

        def patch(room, **fields):
            status = bot.ask(server, "PATCH", f"rooms/{room}", json.dumps(fields))[0]
            shown = bot.ask(server, "GET", f"rooms/{room}")[1]
            return status, shown["description"], shown["topic"]

        bot.ask(server, "POST", "rooms", json.dumps({"title": "cellar", "archived": True}))
        self.assertEqual(patch("cellar", description="d", topic="t"), (403, "", None))
        self.assertEqual(patch("cellar", description="d", topic="t", archived=False), (204, "d", "t"))
        # Only an admin archives a room that all join.
        mika = self.mika()
        mika.ask("ROOM", room_id="cellar", content={"default": True})
        self.assertEqual(patch("cellar", description="e", topic="u", archived=True), (403, "d", "t"))
        mika.ask("ROOM", room_id="cellar", content={"default": False})
