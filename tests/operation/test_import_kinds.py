"""Random exports with each documented kind of file and field. Each is imported or named, the counts add up, and the import succeeds."""

import json
import random
import re
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.exports import THEN, packed
from tests.harness.servers import Client, Cluster

SEEDS = range(8)
CANVAS = {"id": "F0000000001", "title": "Notes", "filetype": "quip"}
LINK = "https://a.example/?a=1&amp;b=2"


def day(text, **fields):
    return [{"type": "message", "user": "U1", "text": text, "ts": f"{THEN}.000100", **fields}]


# The words of the report, and the entries that cause them.
OF_SLACK = [
    ("canvases, such as Notes", {"canvases.json": [CANVAS]}),
    ("places of canvases", {"general/canvas_in_the_conversation.json": [CANVAS]}),
    ("comment on a canvas", {"FC:F0000000001:Notes/2023-11-14.json": day("a comment", files=[CANVAS])}),
    ("comment on a canvas", {"file_conversations.json": [{"id": "C9", "name": "notes"}], "notes/2023-11-14.json": day("a comment")}),
    ("lists, such as Tasks", {"lists.json": [{"id": "F0000000002", "title": "Tasks"}]}),
    ("transcripts of huddles", {"huddle_transcripts.json": [{"id": "F0000000003", "title": "Huddle transcript"}]}),
    ("notices of huddles", {"general/2023-11-15.json": day("", subtype="huddle_thread", room={"participants": []})}),
    ("changes to apps", {"integration_logs.json": [{"user_id": "U1", "change_type": "added"}]}),
    ("flags on messages", {"content_flags.json": {"flags": [{"id": "1"}]}}),
    ("general/bookmarks.json", {"general/bookmarks.json": [{"id": "B1", "link": LINK}]}),
    ("general/workflow.json", {"general/workflow.json": {"steps": []}}),
]
# The words of the report, the type of a line, and its further fields.
OF_MATTERMOST = [
    ("descriptions of teams", "team", {"description": "all of us"}),
    ("other fields of teams, such as scheme", "team", {"scheme": "strict"}),
    ("other fields of channels", "channel", {"banner_info": {"text": "secret"}}),
    ("nicknames", "user", {"first_name": "Mika", "nickname": "M"}),
    ("job titles", "user", {"position": "cook"}),
    ("military_time", "user", {"military_time": "true"}),
    ("theme", "user", {"theme": "{}"}),
    ("settings for notifications", "user", {"notify_props": {"email": "true"}}),
    ("other fields of members", "user", {"teams": [{"name": "a", "channels": [{"name": "general", "last_viewed_at": 1}]}]}),
    ("marks of saved messages", "post", {"flagged_by": ["mika"]}),
    ("other fields of messages", "post", {"remote_id": "far"}),
    ("buttons, menus and other parts of messages, such as Ship", "post", {"props": {"attachments": [{"text": "a", "actions": [{"name": "Ship"}]}]}}),
]


def slack(*parts, messages=None):
    export = {"users.json": [{"id": "U1", "name": "mika"}], "channels.json": [{"id": "C1", "name": "general", "members": ["U1"]}]}
    export["general/2023-11-14.json"] = messages or day("hello")
    return export | {name: content for part in parts for name, content in part.items()}


def mattermost(*parts):
    lines = {
        "team": {"name": "a", "type": "O"},
        "channel": {"team": "a", "name": "town", "type": "O"},
        "user": {"username": "noor", "teams": [{"name": "a", "channels": [{"name": "town"}]}]},
        "post": {"team": "a", "channel": "town", "user": "noor", "message": "hello", "create_at": THEN * 1000},
    }
    for kind, fields in parts:
        lines[kind] |= fields
    return {"import.jsonl": "".join(json.dumps({"type": kind, kind: line}) + "\n" for kind, line in lines.items()).encode()}


class Kinds(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(closing(Cluster(self.folder, ["127.0.0.1"]))).wait()

    def report(self, source, entries, *flags):
        """`operate` fails unless the exit code is 0."""
        return self.cluster.operate("import", source, packed(self.folder / "export.zip", entries), *flags).stdout

    def assert_adds_up(self, report, words):
        def counts(title):
            found = re.search(rf"^{title}: .*?messages (\d+), files (\d+)", report, re.MULTILINE)
            return [int(count) for count in found.groups()] if found else [0, 0]

        left_out = report.partition("Left out:")[2]
        named = [sum(map(int, re.findall(rf"(\d+)  (?:{kinds})", left_out))) for kinds in ("messages|notices", "files")]
        self.assertEqual((counts("Would import"), counts("Not imported")), ([1, 0], named), report)
        self.assertEqual(counts("In the export"), [1 + named[0], named[1]], report)
        self.assertEqual([missing for missing in words if missing not in left_out], [], report)

    def test_each_kind_is_named(self):
        for seed in SEEDS:
            with self.subTest(seed):
                # The first seed takes all kinds.
                rng = random.Random(seed)
                of_slack, of_mattermost = (rng.sample(table, rng.randrange(len(table)) if seed else len(table)) for table in (OF_SLACK, OF_MATTERMOST))
                self.assert_adds_up(self.report("slack", slack(*(part for _, part in of_slack)), "--dry-run"), [words for words, _ in of_slack])
                self.assert_adds_up(self.report("mattermost", mattermost(*(row[1:] for row in of_mattermost)), "--dry-run"), [row[0] for row in of_mattermost])

    def test_links_cards_and_languages_arrive(self):
        runs = [{"type": "link", "url": LINK}, {"type": "text", "text": " &amp; "}, {"type": "link", "url": LINK, "text": LINK}]
        blocks = [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": runs}]}]
        self.report("slack", slack(*(part for _, part in OF_SLACK), messages=day("", blocks=blocks, attachments=[{"title": "T", "title_link": LINK}])))
        self.report("mattermost", mattermost(("user", {"locale": "pt-BR"}), ("post", {"props": {"card": "the **details**"}})))
        plain = LINK.replace("&amp;", "&")
        with Client(self.cluster.servers[0], "noor", self.cluster.operate("user", "token", "noor").stdout.strip(), rooms=("general", "town")) as noor:
            texts = [noor.ask("HISTORY", room_id=room, content={"since": 0})["content"]["messages"][0]["content"] for room in ("general", "town")]
            self.assertEqual(texts, [f"{plain} &amp; {plain}\n> **[T]({plain})**", "hello\nthe **details**"])
            self.assertEqual(noor.ask("HOME")["content"]["language"], "pt-BR")
