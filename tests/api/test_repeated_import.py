"""A later export of the same chat, and an export of another one."""

import contextlib
import json
import tempfile
import unittest
from pathlib import Path

from tests.api.ways import User
from tests.harness.exports import THEN, packed
from tests.harness.servers import Cluster


def said(second, text, user="U1", **fields):
    return {"type": "message", "ts": f"{THEN + second}.000100", "user": user, "text": text, **fields}


def edited(second, text, at, **fields):
    return said(second, text, edited={"ts": f"{THEN + at}.000000"}, **fields)


class RepeatedImport(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(contextlib.closing(Cluster(self.folder, ["127.0.0.1"] * 3))).wait()
        self.reader = User(self.cluster, "reader")

    def take(self, kind, entries, *flags):
        export = packed(self.folder / "export.zip", entries)
        return self.cluster.run("import", kind, export, "--connect", self.cluster.servers[0].address, *flags, check=False)

    def slack(self, messages, *flags):
        people = [{"id": "U1", "name": "anna"}, {"id": "U2", "name": "gone", "deleted": True}]
        entries = {"users.json": people, "channels.json": [{"id": "C1", "name": "ops", "members": ["U1"]}], "ops/2020-09-13.json": messages}
        return self.take("slack", entries, *flags)

    def mattermost(self, second, *flags, scope=None, user="lena", **membership):
        teams = [{"name": "crew", "channels": [{"name": "board", "roles": "channel_user", **membership}]}]
        lines = [
            {"type": "version", "version": 1, "info": {"additional": scope}},
            {"type": "channel", "channel": {"team": "crew", "name": "board", "type": "P"}},
            {"type": "user", "user": {"username": user, "teams": teams}},
            {"type": "post", "post": {"team": "crew", "channel": "board", "user": user, "message": "hi", "create_at": (THEN + second) * 1000}},
        ]
        return self.take("mattermost", {"import.jsonl": "\n".join(map(json.dumps, lines))}, *flags)

    def texts(self):
        return self.reader.texts(self.reader.server, "ops")

    def test_edits_are_applied_and_deletions_after_consent(self):
        first = [said(0, "before the next export"), said(1, "plum-kettle"), said(2, "a slip"), said(3, "a root"), said(4, "stays")]
        later = [edited(1, "in the vault", 9), said(3, "This message was deleted.", "USLACKBOT", subtype="tombstone"), said(4, "stays"), said(10, "new")]
        self.assertEqual(self.slack(first).returncode, 0)
        self.assertRegex(self.slack(later, "--dry-run").stdout, r"2  messages that were deleted.*\n +1  messages that were edited")
        self.assertRegex(self.slack(later).stderr, r"(?s)lacks: 2.*nothing was changed.*--yes")
        self.assertEqual(self.texts(), [it["text"] for it in first])
        self.assertEqual(self.slack(later, "--keep-deleted").returncode, 0)
        self.assertEqual(self.texts(), ["before the next export", "in the vault", "a slip", "a root", "stays", "new"])
        for export, flags in ((later, ["--yes"]), (later, []), (first, [])):
            self.assertEqual(self.slack(export, *flags).returncode, 0)
            self.assertEqual(self.texts(), ["before the next export", "in the vault", "stays", "new"])

    def test_an_edit_that_cannot_be_applied_fails_the_import_and_is_named(self):
        self.slack([said(0, "plum-kettle", "U2")])
        done = self.slack([edited(0, "in the vault", 9, user="U2")])
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"could not be applied.*#ops/\d+")

    def test_an_export_without_a_common_message_is_not_merged_by_names(self):
        self.assertEqual([self.mattermost(0).returncode for _ in range(2)], [0, 0])
        self.assertIn("may be other people", self.mattermost(1).stderr)
        self.assertIn("may be other people and rooms", self.mattermost(1, user="jo").stderr)
        self.assertIn("people 0", self.mattermost(1, "--same-chat").stdout)
        self.assertIn("lena is lena-2", self.mattermost(2, "--source", "other").stdout)

    def test_a_made_up_membership_opens_no_room(self):
        scope = {"team_name": "crew", "channel_name": "board"}
        self.assertRegex(self.mattermost(0, scope=scope).stdout, "authors who have left.*: lena")
        self.assertNotIn("authors who have left", self.mattermost(0, "--source", "real", scope=scope, notify_props={}).stdout)
        self.cluster.operate("user", "enable", "lena")
        self.cluster.operate("user", "role", "lena", "member")
        for name, room, may_read in (("lena", "board", False), ("lena-2", "board-2", True)):
            self.reader.token = self.cluster.operate("user", "token", name).stdout.strip()
            self.assertEqual(self.reader.http("GET", f"rooms/{room}/messages")[0] == 200, may_read, name)
