"""An import accounts for everything in the export. Random exports vary each person's role and state, and the place of each file."""

import itertools
import json
import random
import re
import tempfile
import unittest
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from tests.harness.exports import THEN, packed
from tests.harness.servers import Client, Cluster, ask_as_operator

PASSWORD = "open sesame 12"
SEEDS = range(2)
FILE_BYTES_MAX = 1024
# How the kinds of messages begin in the report. Those of files begin with "files".
MESSAGES = ("messages", "notices", "copies")

Entries = dict[str, Any]


class Person(NamedTuple):
    name: str
    # The export does not describe a person whose role is "unlisted".
    role: str
    is_active: bool
    is_bot: bool


class File(NamedTuple):
    id: str
    name: str
    content: bytes


class Post(NamedTuple):
    second: int
    by: str
    is_notice: bool
    root: int | None
    files: list[File]


def random_team(rng: random.Random) -> tuple[list[Person], list[Post]]:
    """Each combination of role, state and kind has an account. Each of them writes."""
    facts = [*itertools.product(["member", "guest"], [True, False], [False, True]), ("unlisted", False, False)]
    rng.shuffle(facts)
    people, numbers = [Person(f"p{number}", *fact) for number, fact in enumerate(facts)], itertools.count(1)
    posts = list[Post]()
    for second in range(24):
        sizes = [rng.choice([3, 3, 4, 5, 2 * FILE_BYTES_MAX]) for _ in range(rng.choice([0, 1, 1, 2, 3, 12]))]
        files = [File(f"F{next(numbers):025}", rng.choice(["image.png", "a-b.json"]), rng.randbytes(size)) for size in sizes]
        roots = [post.second for post in posts if post.root is None and not post.is_notice]
        is_notice = second >= len(people) and rng.random() < 0.2
        root = rng.choice([None, *roots[-1:]])
        posts.append(Post(second, people[second % len(people)].name, is_notice, None if is_notice else root, files))
    return people, posts


def slack(people: list[Person], posts: list[Post], present: list[File], rng: random.Random) -> Entries:
    def message(post: Post) -> Entries:
        files = [{"id": file.id, "name": file.name, "permalink": f"https://a.example/{file.id}"} for file in post.files]
        thread = {} if post.root is None else {"thread_ts": f"{THEN + post.root}.0"}
        return {"ts": f"{THEN + post.second}.0", "user": post.by, "text": "see", "subtype": "channel_join" if post.is_notice else None, "files": files, **thread}

    users = [
        {"id": name, "name": name, "deleted": not is_active, "is_bot": is_bot, "is_restricted": role == "guest"}
        for name, role, is_active, is_bot in people
        if role != "unlisted"
    ]
    places = ["__uploads/{}/{}", "client/attachments/{}-{}", "staff/attachments/{}-{}", "attachments/{}-{}", "files/2020/{}_{}", "{}/{}"]
    return {
        "users.json": users,
        "channels.json": [{"id": "C1", "name": "client", "members": [user["id"] for user in users]}, {"id": "C2", "name": "staff"}],
        "client/2020-09-13.json": [message(post) for post in posts],
        **{rng.choice(places).format(file.id, file.name): file.content for file in present},
    }


def mattermost(people: list[Person], posts: list[Post], present: list[File], rng: random.Random) -> Entries:
    def message(post: Post) -> Entries:
        files = [{"path": f"20200913/{file.id}/{file.name}"} for file in post.files]
        kind = "system_join_channel" if post.is_notice else ""
        return {"user": post.by, "create_at": (THEN + post.second) * 1000, "message": "see", "type": kind, "attachments": files}

    lines: list[tuple[str, Entries]] = [("team", {"name": "crew", "type": "O"})]
    lines += [("channel", {"team": "crew", "name": name, "type": "O"}) for name in ("client", "staff")]
    for name, role, is_active, is_bot in (person for person in people if person.role != "unlisted"):
        teams = [{"name": "crew", "channels": [{"name": "client"}]}]
        roles = "system_guest" if role == "guest" else "system_user"
        lines.append(("bot" if is_bot else "user", {"username": name, "roles": roles, "delete_at": 0 if is_active else 1, "teams": teams}))
    for root in (post for post in posts if post.root is None):
        replies = [message(post) for post in posts if post.root == root.second]
        lines.append(("post", {"team": "crew", "channel": "client", **message(root), "replies": replies}))
    folders = ["data/20200913", "20200913", "data/moved/again"]
    return {
        "import.jsonl": "".join(json.dumps({"type": kind, kind: body}) + "\n" for kind, body in lines),
        **{f"{rng.choice(folders)}/{file.id}/{file.name}": file.content for file in present},
    }


def counts_in(report: str, title: str) -> list[int]:
    """The messages and the files in one line of the report."""
    line = re.search(rf"^{title}: .*?messages (\d+), files (\d+)", report, re.MULTILINE)
    return [int(count) for count in line.groups()] if line else [0, 0]


class Import(unittest.TestCase):
    maxDiff = None

    def cluster(self, *flags: str) -> Cluster:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = Cluster(folder, ["127.0.0.1"], "--guests", "no", f"--file-bytes-max={FILE_BYTES_MAX}", *flags)
        self.addCleanup(cluster.close)
        return cluster.wait()

    def take(self, cluster: Cluster, kind: str, entries: Entries, *flags: str) -> str:
        return str(cluster.operate("import", kind, packed(cluster.folder / "export.zip", entries), *flags).stdout)

    def export(self, cluster: Cluster) -> Path:
        path = Path(self.enterContext(tempfile.TemporaryDirectory())) / "archive.zip"
        cluster.run("export", cluster.folder / "n1", "--all", "--to", path)
        return path

    def stored_files(self, cluster: Cluster) -> list[bytes]:
        with zipfile.ZipFile(self.export(cluster)) as archive:
            messages = map(json.loads, archive.read("messages.jsonl").splitlines())
            return sorted(archive.read(file["path"]) for message in messages for file in message.get("files", []))

    def assert_adds_up(self, report: str, total: list[int], added: list[int], known: list[int]) -> None:
        lacking = [whole - new - old for whole, new, old in zip(total, added, known, strict=True)]
        titles = ["In the export", "(?:Imported|Would import)", "Imported before", "Not imported"]
        self.assertEqual([counts_in(report, title) for title in titles], [total, added, known, lacking], report)
        kinds = re.findall(r"^ +(\d+)  (.*)", report.partition("\nLeft out:\n")[2], re.MULTILINE)
        self.assertEqual([sum(int(count) for count, what in kinds if what.startswith(start)) for start in (MESSAGES, "files")], lacking, report)

    def assert_rights(self, cluster: Cluster, people: list[Person]) -> None:
        """Each account has its state. Once it is enabled, only a member reads the room in which it never was."""
        with zipfile.ZipFile(self.export(cluster)) as archive:
            accounts = [json.loads(line) for line in archive.read("people.jsonl").splitlines()]
        found = {account["id"]: (not account["disabled"], account["bot"]) for account in accounts}
        self.assertEqual(found, {person.name: (person.is_active, person.is_bot) for person in people})
        for person in people:
            self.assertEqual(ask_as_operator(cluster, "ACCOUNT", {"kind": "disable", "name": person.name, "disabled": False}), {"kind": "done"})
            with Client(cluster.servers[0], person.name, cluster.operate("user", "token", person.name).stdout.strip(), rooms=[]) as client:
                for room, may_read in (("client", person.role != "unlisted"), ("staff", person.role == "member")):
                    if may_read:
                        client.ask("JOIN_ROOM", room_id=room)
                    else:
                        self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", client.ask, "JOIN_ROOM", room_id=room)

    def check(self, kind: str, write: Callable[[list[Person], list[Post], list[File], random.Random], Entries], seed: int) -> None:
        rng, cluster = random.Random(seed), self.cluster()
        people, posts = random_team(rng)
        named = [file for post in posts for file in post.files]
        wanted = [file for post in posts if not post.is_notice for file in post.files if len(file.content) <= FILE_BYTES_MAX]
        count, stray = sum(not post.is_notice for post in posts), File("F" + "9" * 25, "stray.txt", b"stray")
        total, present, known = [len(posts), len(named) + 1], [stray], [0, 0]
        # Each export has more of the files than the one before.
        for share in (0.4, 0.7, 1, 1):
            present += [file for file in named if file not in present and rng.random() < share]
            stored = sorted(file.content for file in wanted if file in present)
            entries, added = write(people, posts, present, rng), [count - known[0], len(stored) - known[1]]
            for flags in (["--dry-run"], []):
                self.assert_adds_up(self.take(cluster, kind, entries, *flags), total, added, known)
            self.assertEqual(self.stored_files(cluster), stored)
            known = [count, len(stored)]
        moved = self.cluster()
        moved.operate("import", "roundtable", self.export(cluster))
        for chat in (cluster, moved):
            self.assert_rights(chat, people)

    def test_nobody_gets_more_rights_and_each_file_arrives_once(self) -> None:
        for seed, (kind, write) in zip(SEEDS, itertools.cycle([("slack", slack), ("mattermost", mattermost)])):
            with self.subTest(kind=kind, seed=seed):
                self.check(kind, write, seed)

    def test_a_late_file_respects_deletions_and_new_readers(self) -> None:
        cluster, rng = self.cluster(), random.Random(0)
        people = [Person("ann", "member", is_active=True, is_bot=False)]
        files = [File(f"F{number}", f"{number}.txt", bytes([number])) for number in range(3)]
        posts = [Post(number, "ann", is_notice=False, root=None, files=[file]) for number, file in enumerate(files)]

        def export(present: list[File]) -> Entries:
            entries = slack(people, posts, present, rng)
            entries["channels.json"][0]["is_private"] = True
            return entries

        self.take(cluster, "slack", export([]))
        self.assertIn("as replies to their messages", self.take(cluster, "slack", export(files[:1])))
        cluster.add_user("root", PASSWORD, "--role", "admin")
        cluster.add_user("kim", PASSWORD)
        with Client(cluster.servers[0], "root", PASSWORD, rooms=["client"]) as root:
            first, second, _, reply = root.ask("HISTORY", room_id="client", content={"since": 0})["content"]["messages"]
            self.assertIn(f"+draft/reply={first['seq']};", reply["content"])
            for message in (reply, second):
                root.ask("DELETE", room_id="client", content={"target": message["message_id"], "index": message["seq"]})
            root.ask("ACCOUNT", content={"kind": "access", "room": "client", "change": {"invite": "kim"}})
        self.assertRaisesRegex(AssertionError, "#client has members .*: kim", self.take, cluster, "slack", export(files))
        cluster.servers[0].kill()
        cluster.servers[0].start()
        self.assertIn("2  files of messages that were deleted here", self.take(cluster.wait(), "slack", export(files), "--allow-more-readers"))
        self.assertEqual(self.stored_files(cluster), [files[2].content])

    def test_the_retention_of_imported_messages_is_announced(self) -> None:
        cluster, people = self.cluster(), [Person("ann", "member", is_active=True, is_bot=False)]
        posts = [Post(second, "ann", is_notice=False, root=None, files=[]) for second in range(3)]
        exports = [slack(people, posts[:count], [], random.Random(0)) for count in (1, 2, 3)]
        self.assertNotIn("retain", self.take(cluster, "slack", exports[0]))
        done = cluster.operate("settings", "set", "retain", "30d")
        self.assertIn("their age counts from their import", done.stdout + done.stderr)
        self.assertIn("1  messages that `retain` deletes when this import has reached that age", self.take(cluster, "slack", exports[1]))
        cluster.operate("settings", "set", "retain-room", "client=7d", "--yes")
        self.assertIn("1  messages that `retain-room` deletes when this import has reached that age", self.take(cluster, "slack", exports[2], "--dry-run"))
