"""A team moves in with its files, leaves with an archive, and moves in again."""

import csv
import json
import random
import threading
import zipfile
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest import mock

from tests.browser.test_import import history
from tests.harness import servers
from tests.harness.browser import PASSWORD, Case
from tests.harness.exports import THEN, packed
from tests.harness.servers import Client
from tests.harness.stores import Relay

EVIL = '</title><img src=x onerror="document.title=1"> ../../=1+1'


def random_slack(seed):
    """The lists and files of an export, and the entries of each of its two days."""
    rng = random.Random(seed)
    ids = [f"U{at}" for at in range(7)]
    flags = [{}, {}, {}, {"deleted": True}, {"is_restricted": True}, {"is_bot": True}, {"name": "=cmd|x"}]
    users = [{"id": it, "name": it.lower(), "real_name": rng.choice(["", "李雷", EVIL]), "profile": {"email": "=1+1"}, **more} for it, more in zip(ids, flags, strict=True)]

    def room(name, count, **more):
        return {"id": f"C-{name}", "name": name, "members": rng.sample(ids, count), **more}

    about = {"purpose": {"value": EVIL}, "topic": {"value": "tea"}}
    channels = [room(it, rng.randint(1, 7), is_private=rng.random() < 0.4, is_archived=rng.random() < 0.2, **about) for it in ("продажи", "2026-plans", "ops")]
    rooms = {"channels.json": [room("general", 7, is_general=True), *channels], "dms.json": [room("d", 2)], "mpims.json": [room("g", 3)]}
    lists, days, roots = {"users.json": users, **rooms}, [{}, {}], {}
    for second in range(80):
        one = rng.choice([it for some in rooms.values() for it in some])
        message = {"ts": f"{THEN + second}.0", "user": rng.choice(one["members"]), "text": rng.choice(["*a* <@U1>", "b\nc", EVIL])}
        earlier = roots.setdefault(one["id"], [])
        if earlier and rng.random() < 0.4:
            message.update(thread_ts=rng.choice(earlier), subtype=rng.choice([None, "thread_broadcast"]))
        else:
            earlier.append(message["ts"])
        extras = {"pinned_to": [one["id"]], "reactions": [{"name": "tada", "users": rng.sample(ids, 2)}], "edited": {"ts": f"{THEN + 99}.0"}}
        extras["files"] = [{"id": f"F{second}", "name": rng.choice(["../../a.html", "b.txt", EVIL])}]
        message.update((key, value) for key, value in extras.items() if rng.random() < 0.1)
        if "files" in message:
            lists[f"__uploads/F{second}/a"] = rng.randbytes(50)
        days[second // 40].setdefault(f"{one['name']}/{second // 40}.json", []).append(message)
    return lists, days


def contents(path):
    """An archive without the numbers that differ between clusters."""
    with zipfile.ZipFile(path) as archive:
        people, rooms, messages = ([json.loads(it) for it in archive.open(f"{name}.jsonl")] for name in ("people", "rooms", "messages"))
        messages.sort(key=lambda it: it["room"])
        numbers = {it.pop("id"): at for at, it in enumerate(messages)}
        for message in messages:
            message["thread"] = numbers.get(message.get("thread"))
            for file in message.get("files", []):
                file["path"] = archive.read(file["path"])
    return {"people": people, "rooms": rooms, "messages": messages}


class Moving(Case):
    maxDiff = None

    def take(self, cluster, entries, *flags, kind="slack"):
        path = packed(self.folder() / "export.zip", entries)
        return cluster.run("import", kind, path, "--connect", cluster.servers[0].address, *flags, check=False)

    def imported(self, *exports):
        cluster = self.cluster(["127.0.0.1"])
        for entries in exports:
            done = self.take(cluster, entries)
            self.assertEqual(done.returncode, 0, done.stderr)
        return cluster

    def export(self, cluster, *flags):
        path = self.folder() / "archive.zip"
        cluster.run("export", cluster.folder / "n1", "--to", path, *(flags or ["--all"]))
        return path

    def use(self, cluster):
        """What no export of Slack has: roles, a key, a room that is read-only, and a deleted root."""
        for name, role in (("root", "admin"), ("kim", "member"), ("visitor", "guest")):
            cluster.add_user(name, PASSWORD, "--role", role)
        with Client(cluster.servers[0], "root", PASSWORD) as root:
            root.say("only for the first kim", "kim+root")
            root.say("withdrawn")
            [first] = history(root, "lobby")
            root.say(f"\x01TAGS +draft/reply={first['seq']}\x01\x01ACTION \x0304agrees\x01")
            root.ask("DELETE", room_id="lobby", content={"target": first["message_id"]})
            for change in ("read_only", {"invite": "u1"}):
                root.ask("ACCOUNT", content={"kind": "access", "room": "lobby", "change": change})
            root.ask("MODE", room_id="lobby", content={"change": {"rule": {"key": "sesame"}}})

    def test_halves_equal_the_whole_and_an_archive_brings_all_of_it_back(self):
        for seed in range(3):
            lists, (first, second) = random_slack(seed)
            cluster = self.imported(lists | first | second)
            whole = contents(self.export(cluster))
            self.assertEqual(len(whole["messages"]), 80)
            for field in ("thread", "in_room", "pinned", "reactions", "edited_ms", "files"):
                self.assertTrue(any(it.get(field) for it in whole["messages"]), field)
            self.assertEqual(contents(self.export(self.imported(lists | first, lists | second))), whole, seed)
            self.use(cluster)
            archive, again = self.export(cluster), self.imported()
            again.operate("import", "roundtable", archive)
            self.assertEqual(contents(self.export(again)), contents(archive), seed)
            self.assertNotRegex(str(contents(archive)), "argon|sesame|withdrawn")
        cluster.operate("user", "remove", "kim")
        again = self.imported()
        again.operate("import", "roundtable", self.export(cluster))
        self.assertEqual([it["id"] for it in contents(self.export(again))["rooms"] if "kim" in it["id"]], ["kim+root"])

    def test_a_renamed_room_is_followed_and_skipped_messages_are_no_success(self):
        def export(name, second):
            channel = {"id": "C1", "name": name, "members": ["U1"]}
            day = [{"ts": f"{THEN + second}.0", "user": "U1", "text": name}]
            return {"users.json": [{"id": "U1", "name": "ann"}], "channels.json": [channel], f"{name}/1.json": day}

        cluster = self.imported(export("plans", 0), export("планы", 1))
        found = contents(self.export(cluster, "--room", "#Планы"))
        self.assertEqual([(it["id"], it["title"], len(found["messages"])) for it in found["rooms"]], [("plans", "планы", 2)])
        done = self.take(cluster, export("планы", 2) | {"unlisted/1.json": [{}]})
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, "Skipped messages:\n.*unlisted")
        with Client(cluster.servers[0], "guest", rooms=["plans"]) as guest:
            guest.say("new", "plans")
        with Client(cluster.servers[0], "ann", cluster.operate("user", "token", "ann").stdout.strip(), rooms=["plans"]) as ann:
            [listed] = ann.ask("ROOMS", room_id="plans")["content"]["rooms"]
            self.assertEqual([it["content"] for it in history(ann, "plans") if it["seq"] > listed["read_index"]], ["new"])

    def test_text_stays_text_in_pages_paths_and_invitations(self):
        lists, (first, _) = random_slack(1)
        cluster, folder = self.imported(), self.folder()
        self.take(cluster, lists | first, "--invitations", folder / "links.csv")
        cells = [cell for row in csv.reader((folder / "links.csv").read_text().splitlines()) for cell in row]
        self.assertEqual([it for it in cells if "cmd" in it[:5] or it.startswith("=")], ["cmd-x"])
        with zipfile.ZipFile(self.export(cluster, "--all", "--html")) as archive:
            for name in archive.namelist():
                self.assertRegex(name, r"^(\w+\.\w+|rooms/\d+-\d+\.html|files/\d+/[^/\\<>]+\.(txt|bin))$")
            archive.extractall(folder)
        page = self.browser((folder / "index.html").as_uri())
        page.wait_for("article a", "#продажи")
        page.click("article a")
        page.wait_for("article[id] .text", EVIL)
        self.assertEqual(page.js("return [document.title, document.images.length]"), ["#general", 0])
        self.assertFalse([it for it in folder.rglob("*.html") if "<img src=x" in it.read_text()])
        page.screenshot("archive")

    def test_a_damaged_archive_is_refused_and_a_repeat_mends_it(self):
        lists, (first, second) = random_slack(2)
        path, cluster = self.export(self.imported(lists | first | second)), self.imported()
        with zipfile.ZipFile(path) as archive:
            entries = {name: archive.read(name) for name in archive.namelist()}
        file = max(name for name in entries if name.startswith("files/"))
        table = [
            ({"messages.jsonl": entries["messages.jsonl"].split(b"\n", 1)[1]}, "79 lines instead of 80"),
            ({"rooms.jsonl": b"{"}, "line 1 of rooms.jsonl"),
            ({file: b""}, "missing or incomplete"),
            ({"roundtable.json": entries["roundtable.json"].replace(b":1,", b":9,", 1)}, "newer Roundtable"),
        ]
        for damage, words in table:
            self.assertIn(words, self.take(cluster, entries | damage, kind="roundtable").stderr)
        self.assertEqual(contents(self.export(cluster))["people"], [])
        flipped = path.with_name("flipped.zip")
        flipped.write_bytes(path.read_bytes().replace(entries[file], bytes(50)))
        self.assertRaisesRegex(AssertionError, "is damaged", cluster.operate, "import", "roundtable", flipped)
        cluster.operate("import", "roundtable", path)
        self.assertEqual(contents(self.export(cluster)), contents(path))

    def mock(self, answer):
        """The port of a server on loopback, and the paths that it was asked for."""
        asked = []

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                asked.append(self.path.split("?")[0][1:])
                status, headers, body = answer(asked[-1], asked.count(asked[-1]), self.headers["Authorization"])
                self.send_response_only(status)
                for header in ({"Content-Length": len(body), "Connection": "close"} | headers).items():
                    self.send_header(*header)
                self.end_headers()
                self.wfile.write(body)

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        return server.server_port, asked

    def test_files_are_fetched_from_a_mock_of_slack_and_from_nobody_else(self):
        other, asked_other = self.mock(lambda *_: (200, {}, b"foreign"))

        def slack(name, times, token):
            always = {"gone": (404, {}, b""), "moved": (302, {"Location": "/here"}, b""), "away": (302, {"Location": f"http://127.0.0.1:{other}/"}, b"")}
            once = {"busy": (429, {"Retry-After": 1}, b""), "cut": (200, {"Content-Length": 3}, b"c")} if times == 1 else {}
            return (always | once).get(name, (200, {}, name.encode())) if token == "Bearer right" else (200, {"Content-Type": "text/html"}, b"Sign in")

        port, asked = self.mock(slack)
        names = ["plain", "gone", "moved", "away", "foreign", "busy", "cut"]
        files = [{"name": it, "size": 4, "url_private": f"http://127.0.0.1:{other if it == 'foreign' else port}/{it}?t=secret"} for it in names]
        day = [{"ts": f"{THEN + at}.0", "user": "U1", "text": "see", "files": [it]} for at, it in enumerate(files)]
        cluster = self.imported()

        def run(token, *flags):
            asked.clear()
            with mock.patch.dict(servers.ENV, SLACK_TOKEN=token):
                done = self.take(cluster, {"channels.json": [{"id": "C1", "name": "a"}], "a/1.json": day}, "--fetch-files", "--mock-port", str(port), *flags)
            self.assertNotIn("secret", done.stdout + done.stderr)
            return done

        self.assertEqual([run("right", "--dry-run").returncode, asked], [0, []])
        self.assertIn("Slack asks for a login", run("wrong").stderr)
        self.assertIn("Slack redirects to an unknown host, such as away", run("right").stdout)
        self.assertEqual([asked.count("busy"), asked.count("cut")], [2, 2])
        self.assertEqual(asked_other, [])
        found = [it["files"][0]["path"] if "files" in it else it["text"] for it in contents(self.export(cluster))["messages"]]
        self.assertEqual(found, [b"plain", "see\n📎 gone", b"here", "see", "📎 away", "see\n📎 foreign", b"busy", b"cut"])

    def test_a_bad_file_stops_nothing_and_a_later_run_adds_it_once(self):
        bad = dict.fromkeys("abcdef", (503, {}, b""))
        port, asked = self.mock(lambda name, *_: bad.get(name, (200, {}, name.encode())))
        cluster, posts, relay = self.imported(), ["a", "bcd", "e", "f"], self.closing(Relay(self.folder(), port))

        def run():
            asked.clear()
            files = [[{"name": it, "size": 1, "url_private": f"http://127.0.0.1:{port}/{it}?t={len(bad)}"} for it in names] for names in posts]
            day = [{"ts": f"{THEN + at}.0", "user": "U1", "text": f"post {at}", "files": some} for at, some in enumerate(files)]
            day[2]["thread_ts"] = day[1]["ts"]
            flags = ["--fetch-files", f"--mock-port={port}", "--http-timeout-ms=1000", *relay.flags]
            return self.take(cluster, {"channels.json": [{"id": "C1", "name": "a"}], "a/1.json": day}, *flags)

        def messages():
            return [(it["text"], it["thread"], *(file["path"] for file in it.get("files", []))) for it in contents(self.export(cluster))["messages"]]

        self.assertIn("or another file: Slack answers 503", run().stderr)
        bad = {"b": (500, {}, b""), "d": (403, {}, b""), "e": (200, {"Content-Length": 9}, b"e"), "f": (400, {}, b"")}
        self.assertIn("Files for a later run", run().stderr)
        first = [("post 0", None, b"a"), ("post 1", None, b"c"), ("📎 b", None), ("📎 d", None), ("post 2", 1), ("📎 e", 1), ("post 3", None), ("📎 f", None)]
        self.assertEqual(messages(), first)
        # A newer export, while two files still fail.
        del bad["b"], bad["e"]
        posts.append("g")
        self.assertEqual(run().returncode, 1)
        bad.clear()
        self.assertEqual([run().returncode, set(asked)], [0, {"d", "f"}])
        self.assertEqual([run().returncode, asked], [0, []])
        self.assertEqual(messages(), [*first, ("b", 2, b"b"), ("e", 1, b"e"), ("post 4", None, b"g"), ("d", 3, b"d"), ("f", 7, b"f")])
        self.assertTrue(relay.asked)

    def test_a_later_run_leaves_out_the_file_of_a_deleted_message(self):
        bad = dict.fromkeys("abc", (400, {}, b""))
        port, asked = self.mock(lambda name, *_: bad.get(name, (200, {}, name.encode())))
        files = [{"name": name, "size": 1, "url_private": f"http://127.0.0.1:{port}/{name}"} for name in bad]
        day = [{"ts": f"{THEN + at}.0", "user": "U1", "text": f"see {file['name']}", "files": [file]} for at, file in enumerate(files)]
        cluster = self.imported()
        command = [cluster, {"channels.json": [{"id": "C1", "name": "a"}], "a/1.json": day}, "--fetch-files", f"--mock-port={port}"]
        self.assertEqual(self.take(*command).returncode, 1)
        cluster.add_user("root", PASSWORD, "--role", "admin")
        with Client(cluster.servers[0], "root", PASSWORD, rooms=["a"]) as root:
            for message in history(root, "a"):
                if message["content"] in ("see a", "📎 b"):
                    root.ask("DELETE", room_id="a", content={"target": message["message_id"], "index": message["seq"]})
        bad.clear()
        asked.clear()
        done = self.take(*command)
        self.assertEqual([done.returncode, asked], [0, ["c"]])
        self.assertIn("files of messages that were deleted here", done.stdout)
