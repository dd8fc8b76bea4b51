"""`roundtable import` into real servers, and what the imported people then see."""

import csv
import json
import tempfile
import unittest
from pathlib import Path

from tests.harness.browser import PASSWORD, Case
from tests.harness.exports import THEN, packed, slack
from tests.harness.servers import ROOT, Client, Cluster, until
from tests.harness.sharing import Team


def history(client, room):
    return client.ask("HISTORY", room_id=room, content={"since": 0})["content"]["messages"]


class Command(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_a_namesake_gets_nothing_and_a_second_run_adds_only_what_is_new(self):
        cluster = Cluster(self.folder, ["127.0.0.1"], "--registration", "open")
        self.addCleanup(cluster.close)
        [server] = cluster.wait().servers
        cluster.add_user("bob", PASSWORD)
        counts = "people 3, rooms 2, conversations 2, messages 6, files 0, moderators 1"
        self.assertIn(f"Would import: {counts}", cluster.operate("import", "slack", slack(self.folder), "--dry-run").stdout)
        report = cluster.operate("import", "slack", slack(self.folder)).stdout
        for words in (f"Imported: {counts}", "bob is bob-2", "anna.berg is anna-berg", ":our-logo:", "wait for an invitation: 3"):
            self.assertIn(words, report)
        self.assertIn(report, (ROOT / "docs/admin/import.md").read_text())

        server.kill()
        server.start()
        long = "word " * 15_000
        report = cluster.wait().operate("import", "slack", slack(self.folder, [long])).stdout
        self.assertIn(f"Imported: people 0, rooms 0, conversations 0, messages 1, files 0\nImported before: {counts}", report)
        bob = self.enterContext(Client(server, "bob", PASSWORD, rooms=["general"]))
        first = history(bob, "general")[0]
        self.assertEqual([first[it] for it in ("sender_id", "content", "timestamp")], ["bob-2", "**Lunch** at noon, @anna-berg?", THEN * 1000])
        self.assertEqual(history(bob, "anna-berg+bob"), [])
        self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", bob.ask, "JOIN_ROOM", room_id="plans")

        def found(query):
            return bob.ask("HISTORY", content={"query": query})["content"].get("messages", [])

        parts = until("the index has them", lambda: len(parts := found("word")) == 2 and found("lunch before:2020-09-14") and parts or None)
        self.assertEqual("".join(it["content"] for it in reversed(parts)).strip(), long.strip())
        self.assertEqual([found("lunch before:2020-09-13"), found("lunch after:2020-09-14"), found("secret")], [[], [], []])

    def test_nobody_reads_more_than_in_the_export_also_after_a_second_run(self):
        cluster = Cluster(self.folder, ["127.0.0.1"], "--guests", "no")
        self.addCleanup(cluster.close)
        [server] = cluster.wait().servers
        for name, role in (("root", "admin"), ("bob", "member")):
            cluster.add_user(name, PASSWORD, "--role", role)
        users = [{"id": name, "name": name} for name in ("anna", "bob", "cleo")] + [{"id": "U4", "name": "customer", "is_restricted": True}]
        channels = [{"id": name, "name": name, "members": ["anna", "bob"], "is_private": name == "board"} for name in ("hiring", "board")]

        def run(count, *flags):
            day = [{"ts": f"{THEN + at}.0", "user": "anna", "text": f"text {at}"} for at in range(count)]
            entries = {"users.json": users, "channels.json": channels, "hiring/day.json": day, "board/day.json": day}
            return cluster.run("import", "slack", packed(self.folder / "slack.zip", entries), "--connect", server.address, *flags, check=False)

        links = self.folder / "links.csv"
        self.assertRegex(run(1, "--same", "bob", "--invitations", links).stdout, "guests, who see only their own rooms.*customer")
        self.assertIn("customer", links.read_text())

        def assert_kept_out(name):
            with Client(server, name, cluster.operate("user", "token", name).stdout.strip(), rooms=[]) as client:
                for room in ("hiring", "board"):
                    self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", client.ask, "JOIN_ROOM", room_id=room)

        assert_kept_out("customer")
        for channel in channels:
            channel.update(is_private=True, members=["anna"])
        users[2]["deleted"] = users[0]["is_restricted"] = True
        for done in (run(2, "--dry-run"), run(2)):
            for words in ("#hiring is private", "#board has members .*: bob", "cleo is deactivated", "anna is a guest", "messages 2,"):
                self.assertRegex(done.stdout, words)
        self.assertRegex(cluster.operate("user", "list").stdout, "cleo.*disabled")
        assert_kept_out("bob")
        channels[1]["members"] = ["anna", "bob"]
        self.assertEqual(run(1).returncode, 0, "an older export gives no right back")
        assert_kept_out("bob")

        channels[1]["members"] = ["anna"]
        cluster.operate("user", "enable", "cleo")
        with Client(server, "root", PASSWORD, rooms=["hiring", "board"]) as root:
            root.ask("ACCOUNT", content={"kind": "access", "room": "board", "change": {"invite": "bob"}})
            self.assertEqual(run(2).returncode, 0, "nothing is new")
            self.assertRegex(run(3).stderr, "cleo is deactivated.*\n.*#board has members .*: bob")
            self.assertEqual([len(history(root, room)) for room in ("hiring", "board")], [2, 2])
        self.assertEqual([run(3).returncode, run(3, "--allow-more-readers").returncode], [1, 0])

    def test_files_reach_a_cluster_that_lacks_a_server_but_only_with_the_key(self):
        team = Team(self.folder, 3, "--file-bytes-max", "1KiB")
        self.addCleanup(team.close)
        team.wait().add_user("ann", PASSWORD)
        files = [{"path": "notes.txt"}, {"path": "film.mp4"}]
        post = {"team": "t", "channel": "lab", "user": "anna", "message": "", "create_at": THEN * 1000, "attachments": files}
        lines = {
            "version": 1,
            "team": {"name": "t", "type": "O"},
            "channel": {"team": "t", "name": "lab", "type": "P"},
            "user": {"username": "anna", "teams": [{"name": "t", "channels": [{"name": "lab"}]}]},
            "post": post,
        }
        text = "".join(json.dumps({"type": kind, kind: content}) + "\n" for kind, content in lines.items())
        export = packed(self.folder / "export.zip", {"import.jsonl": text, "data/notes.txt": b"tea", "data/film.mp4": bytes(2000)})
        command = ["import", "mattermost", export, "--same", "anna=ann", "--connect", ",".join(it.address for it in team.servers)]
        self.assertIn("key", team.run(*command, check=False).stderr)
        team.servers[0].kill()
        self.assertIn("(--file-bytes-max), such as film.mp4", team.run(*command, *team.key).stdout)
        self.assertIn("messages 0, files 0\n", team.run(*command, *team.key).stdout)
        ann = self.enterContext(Client(team.servers[2], "ann", PASSWORD, rooms=["lab"]))
        [message] = history(ann, "lab")
        file = int(message["content"].split("=")[1].split("\x01")[0])
        path = ann.ask("DOWNLOAD", content={"file": file})["content"]["path"]
        self.assertEqual(team.http(team.servers[2], "GET", path).body, b"tea")


class Page(Case):
    def test_an_invited_person_finds_the_history_and_nothing_unread(self):
        cluster, links = self.cluster(["127.0.0.1"]), self.folder() / "links.csv"
        cluster.operate("import", "slack", slack(self.folder()), "--invitations", links)
        anna = next(csv.DictReader(links.read_text().splitlines()))
        self.assertEqual([anna["user"], anna["email"], links.stat().st_mode & 0o777], ["anna-berg", "anna.berg@example.org", 0o600])
        page = self.browser(anna["link"])
        page.type("#new-password", PASSWORD)
        page.type("#new-again", PASSWORD)
        page.click("#join")
        for room, text in (("plans", "the secret plan"), ("general", "see you")):
            self.assertNotIn("unread", page.until(f"{room} is listed", lambda room=room: page.label(room)))
            page.click(f"#rooms a[href='#{room}']")
            page.wait_for(".message .body", text)
        self.assertEqual(page.messages(), ["Lunch at noon, @anna-berg?", "see you"])
        for words in ("2020", "1 reply", "🎉"):
            page.wait_for("#scroller", words)
        self.assertEqual(page.js("return document.title"), "#general · Roundtable")
        page.screenshot("import")
