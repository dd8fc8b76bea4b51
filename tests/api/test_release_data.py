"""What the releases since 0.3.0 have stored gives the answers that they gave: threads, files, groups, search, marks and more.

tests/processes/old_data.rs describes the archives, and compares their plain messages.
"""

import contextlib
import hashlib
import json
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from tests.harness.bots import connect
from tests.harness.doors import join
from tests.harness.machines import Machine, run
from tests.harness.servers import ROOT, Client, Cluster, Server, until


def covers(found, wanted):
    """Whether `found` equals `wanted`, apart from fields that a later release has added."""
    if isinstance(wanted, dict) and isinstance(found, dict):
        return all(name in found and covers(found[name], value) for name, value in wanted.items())
    if isinstance(wanted, list) and isinstance(found, list):
        return len(found) == len(wanted) and all(map(covers, found, wanted))
    return found == wanted


def expect_new_numbers(found, wanted):
    """The archive of 0.6.0 has two links. After an import, each must have the new number of its message."""
    ids = {message["text"]: message["id"] for message in found}
    for old, when in (484, "early"), (1625, "late"):
        new = ids[f"@max\u200a power is out {when}"]
        for message in wanted:
            message["text"] = message["text"].replace(f"#racks/{old}", f"#racks/{new}")


def emoji_at(server, name, token):
    """The name of each of the team's emoji, and the hash of its picture."""
    with Client(server, name, token, rooms=()) as client, contextlib.closing(connect(server)) as connection:
        pictures = []
        for emoji, file in sorted(client.ask("HOME", content={"emoji": True})["content"].get("emoji", {}).items()):
            connection.request("GET", client.ask("DOWNLOAD", content={"file": file})["content"]["path"])
            pictures.append([emoji, hashlib.sha256(connection.getresponse().read()).hexdigest()])
        return pictures


def answer_to(server, question, token):
    if "emoji" in question:
        return emoji_at(server, question["as"], token)
    if "ask" in question:
        with Client(server, question["as"], token, rooms=()) as client:
            return client.ask(question["ask"]["type"], **question["ask"])["content"]
    with contextlib.closing(connect(server)) as connection:
        path = f"/api/{question['slack']}" if "slack" in question else f"/api/v1/{question['get']}"
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        answer = connection.getresponse()
        if answer.status != 200:
            return {"status": answer.status}
        is_json = "json" in answer.getheader("Content-Type")
        body = answer.read()
        return json.loads(body.replace(server.address.encode(), b"SERVER")) if is_json else {"sha256": hashlib.sha256(body).hexdigest()}


def rights_in(client, room):
    [about], roster = client.ask("ROOMS", room_id=room)["content"]["rooms"], client.ask("ROSTER", room_id=room)["content"]
    rights = {"writers": about.get("writers"), "writing": about.get("writing"), "may write": "no_writing" not in about}
    return rights | {"moderators": roster.get("moderators"), "members": [person["name"] for person in roster["people"]]}


def view_of(server, name, token, room):
    """What the reader `name` finds in a room, in "the team" or in "own timers".

    An import changes numbers, so a thread is named by its first text, and a file by its hash.
    """

    def get(path):
        return answer_to(server, {"get": path}, token)

    if room == "own timers":
        return [[timer["at"], timer["room"], timer["text"]] for timer in get("me/timers")["timers"]]
    if room == "the team":
        home = answer_to(server, {"as": name, "ask": {"type": "HOME"}}, token)
        groups = sorted(map(list, home.get("groups", {}).items()))
        return {"name": home["team"], "meeting": home.get("meeting"), "groups": groups, "emoji": emoji_at(server, name, token)}
    messages = get(f"rooms/{room}/messages?limit=1000").get("messages")
    if messages is None:
        return "closed"
    for message in messages:
        message["thread"] = next((it["text"] for it in messages if it["id"] == message["thread"]), None)
        message["files"] = [[it["name"], get(f"files/{it['id']}")["sha256"]] for it in message["files"]]
    about = next((it for it in get("rooms")["rooms"] if it["name"] == room), {})
    with Client(server, name, token, rooms=()) as client:
        rights = {} if room.startswith("@") else rights_in(client, room)
    return about | {"rights": rights, "messages": [it for it in messages if it["kind"] == "text"]}


class Sample(unittest.TestCase):
    def unpack(self, kind):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-xzf", ROOT / f"tests/releases/data/{self.commit}-{kind}.tar.gz", "-C", folder], check=True)
        return folder, json.loads((folder / "expected.json").read_bytes())

    def check(self, design):
        folder, expected = self.unpack(design)
        (folder / "data").rename(folder / "n1")
        cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"], design=design)))
        self.compare(cluster.servers[0], expected)

    def compare(self, server, expected, *key):
        at = ["--connect", server.address, *key]
        until("it is ready", lambda: run("status", "--check", "ready", *at, code=None).returncode == 0)
        tokens = {it["name"]: it["tokens"][0] for it in expected["accounts"] if it.get("tokens")}
        for question in (it for it in expected["questions"] if "events" not in it):
            # The search index is filled in the background.
            until(question["what"], lambda it=question: covers(answer_to(server, it, tokens[it["as"]]), it["answer"]))
        for hook in expected.get("webhooks", []):
            with contextlib.closing(connect(server)) as connection:
                connection.request("POST", hook["path"], '{"text": "new"}')
                self.assertEqual(connection.getresponse().status, hook["status"])
        if "audit" in expected:
            trail = [json.loads(line) for line in run("audit", "--format", "json", *at).stdout.splitlines()]
            self.assertEqual([record for record in expected["audit"] if not any(covers(it, record) for it in trail)], [])
        for factor in expected.get("factors", []):
            codes = {None: False} | ({factor["used"]: False, factor["recovery"][0]: True} if "used" in factor else {})
            self.assertEqual({code: join(server, factor["name"], factor["password"], code=code) == "in" for code in codes}, codes)
        if "settings" in expected:
            rows = map(json.loads, run("settings", "--format", "json", *at).stdout.splitlines())
            settings = {row["name"]: row["value"] for row in rows if row["source"] == "chat"}
            self.assertTrue(covers(settings, expected["settings"]), settings)
            self.assertEqual(settings.keys() & expected.get("unset", []), set())
        for post in expected.get("posts", []):
            with contextlib.closing(connect(server)) as connection:
                connection.request("POST", f"/api/v1/rooms/{post['room']}/messages", "may I?", {"Authorization": f"Bearer {tokens[post['as']]}"})
                self.assertEqual(connection.getresponse().status, post["status"], post)
        for timer in expected.get("timers", []):
            self.fire(server, timer, tokens[timer["as"]])
        for command in expected.get("commands", []):
            with Client(server, command["bot"], tokens[command["bot"]], rooms=(), accepts=["COMMAND"]) as bot:
                self.run_command(server, command, tokens[command["as"]], bot)
        for proven in expected.get("proven", []):
            [password] = [account["password"] for account in expected["accounts"] if account["name"] == proven["name"]]
            self.assertEqual(join(server, proven["email"], password), "in")

    def run_command(self, server, command, token, bot):
        """Uses a stored slash command, which must reach its bot."""
        with Client(server, command["as"], token, rooms=[command["room"]], accepts=["COMMAND"]) as person:
            content = {"kind": "run", "name": command["name"], "text": "v1"}
            person.send(json.dumps({"type": "COMMAND", "message_id": "run", "room_id": command["room"], "content": content}).encode() + b"\n")
            self.assertEqual(next(notice for notice in map(json.loads, bot.lines) if notice["type"] == "COMMAND")["content"]["text"], "v1")

    def fire(self, server, timer, token):
        """Brings a stored timer forward."""

        def count():
            messages = answer_to(server, {"get": f"rooms/{timer['room']}/messages"}, token).get("messages", [])
            return [message["text"] for message in messages].count(timer["text"])

        self.assertEqual(count(), 0)
        with Client(server, timer["as"], token, rooms=()) as client:
            client.ask("TIMER", content={"kind": "change", "id": timer["id"], "at": time.time_ns() // 10**6})
        self.assertEqual(until(f"{timer['id']} has fired", count), 1)


class Release3(Sample):
    commit = "db16485d"

    def test_raft(self):
        self.check("raft")

    def test_sequencer(self):
        self.check("sequencer")


class Release4(Release3):
    commit = "f02c3316"

    def test_init_starts_its_folder(self):
        folder, expected = self.unpack("raft-init")
        machine = self.enterContext(contextlib.closing(Machine(folder, 1)))
        settings = (folder / "chat").rename(machine.folder) / "settings.json"
        for mark, value in [("$FOLDER/chat", machine.folder), ("$FOLDER", folder), ("$PORT", machine.port)]:
            settings.write_text(settings.read_text().replace(mark, str(value)))
        run("init", "--dir", machine.folder)
        self.compare(machine, expected, "--key-file", machine.key)

    def test_an_automatic_backup_is_restored(self):
        folder, expected = self.unpack("raft-generation")
        machine = self.enterContext(contextlib.closing(Machine(folder, 1)))
        machine.set_up("init", "--restore", folder / "backups", "--key-file", folder / "cluster.key")
        self.compare(machine, expected, "--key-file", machine.key)

    def test_each_site_is_whole(self):
        folder, expected = self.unpack("raft-sites")
        key = ["--key-file", folder / "cluster.key"]
        for name, site in expected["sites"].items():
            server = Server(f"{name}1", "127.0.0.1", folder)
            server.flags = ["--design", "raft", "--guests", "no", *key]
            server.start(data=folder / name)
            self.addCleanup(server.kill)
            self.compare(server, site, *key)

    def test_an_export_is_imported(self):
        folder, expected = self.unpack("raft-export")
        cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"]))).wait()
        cluster.operate("import", "roundtable", folder / "chat.zip")
        for reader in expected["readers"]:
            token = cluster.operate("user", "token", reader).stdout.strip()
            for room, wanted in expected["view"][reader].items():
                found = view_of(cluster.servers[0], reader, token, room)
                if room == "racks" and isinstance(wanted, dict):
                    expect_new_numbers(found["messages"], wanted["messages"])
                self.assertTrue(covers(found, wanted), (reader, room, found, wanted))


class Release5(Release4):
    commit = "dcf98994"


class Release6(Release5):
    commit = "23a963bd"

    def test_a_restored_folder_knows_its_original(self):
        folder, expected = self.unpack("raft-restored")
        (folder / "data").rename(folder / "n1")
        cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"]))).wait()
        operation = json.loads(cluster.operate("status", "--format", "json").stdout)["operation"]
        self.assertTrue(covers(operation, expected["operation"]), operation)
