"""What the releases since 0.3.0 have stored gives the answers that they gave: threads, files, groups, search, marks and more.

tests/processes/old_data.rs describes the archives, and compares their plain messages.
"""

import contextlib
import datetime
import hashlib
import itertools
import json
import re
import shutil
import socket
import subprocess
import tempfile
import threading
import time
import unittest
import zipfile
import zoneinfo
from pathlib import Path

from tests.harness.bots import connect, events_of
from tests.harness.doors import ask, join
from tests.harness.machines import Machine, run
from tests.harness.servers import (
    DEADLINE,
    ENV,
    PROGRAM,
    ROOT,
    Client,
    Cluster,
    Server,
    until,
)


def covers(found, wanted):
    """Whether `found` equals `wanted`, apart from fields that a later release has added."""
    if isinstance(wanted, dict) and isinstance(found, dict):
        return all(name in found and covers(found[name], value) for name, value in wanted.items())
    if isinstance(wanted, list) and isinstance(found, list):
        return len(found) == len(wanted) and all(map(covers, found, wanted))
    return found == wanted


def with_targets(view, target_of):
    """`view`, with the sender and the text of the linked message in place of the number in each link such as `/#racks/484`."""
    if isinstance(view, dict):
        return {name: with_targets(inner, target_of) for name, inner in view.items()}
    if isinstance(view, list):
        return [with_targets(inner, target_of) for inner in view]
    if isinstance(view, str):
        return re.sub(r"/#([\w-]+)/(\d+)", lambda link: f"/#{link[1]}/{target_of(link[1], int(link[2]))}", view)
    return view


def status_of(server, *key):
    """The part `operation` of the status, or nothing while the server does not answer."""
    done = run("status", "--format", "json", "--connect", server.address, *key, code=None)
    return json.loads(done.stdout or "{}").get("operation", {})


def first_messages(server, question, token):
    """The first events of a stream that are messages."""
    headers = {"Authorization": f"Bearer {token}"} | ({"Last-Event-ID": question["last"]} if "last" in question else {})
    with contextlib.closing(connect(server)) as connection, contextlib.ExitStack() as stack:
        connection.request("GET", f"/api/v1/events?{question['events']}", headers=headers)
        # Heartbeats keep the stream open while a message is missing.
        watchdog = threading.Timer(DEADLINE, connection.sock.shutdown, [socket.SHUT_RDWR])
        watchdog.start()
        stack.callback(watchdog.cancel)
        messages = ({"event": name, "data": data} for name, data, _ in events_of(connection.getresponse()) if name == "message")
        return list(itertools.islice(messages, question["count"]))


def emoji_at(server, name, token):
    """The name of each of the team's emoji, and the hash of its picture."""
    with Client(server, name, token, rooms=()) as client, contextlib.closing(connect(server)) as connection:
        pictures = []
        for emoji, file in sorted(client.ask("HOME", content={"emoji": True})["content"].get("emoji", {}).items()):
            connection.request("GET", client.ask("DOWNLOAD", content={"file": file})["content"]["path"])
            pictures.append([emoji, hashlib.sha256(connection.getresponse().read()).hexdigest()])
        return pictures


def hash_at(server, path):
    with contextlib.closing(connect(server)) as connection:
        connection.request("GET", path)
        return hashlib.sha256(connection.getresponse().read()).hexdigest()


def logo_at(server, name, token):
    """The hash of the team's logo, if the team has one."""
    path = answer_to(server, {"as": name, "ask": {"type": "HOME"}}, token).get("logo")
    return path and hash_at(server, f"/{path}")


def attachments_at(server, name, token, room, **which):
    """The link card and the files of a message, with hashes in place of file ids. `which` is the content of a QUOTATION."""
    with Client(server, name, token, rooms=()) as client:

        def hash_of(file):
            return hash_at(server, client.ask("DOWNLOAD", content={"file": file})["content"]["path"])

        details = client.ask("QUOTATION", room_id=room, content=which)["content"]["quoted"][0].get("details", {})
        card, files = details.get("link_preview"), details.get("files", [])
        return {
            "card": card and card | {"picture": card.get("picture") and hash_of(card["picture"])},
            "files": [[file["name"], hash_of(file["file"])] for file in files],
        }


def answer_to(server, question, token):
    if "logo" in question:
        return logo_at(server, question["as"], token)
    if "attachments" in question:
        return attachments_at(server, question["as"], token, **question["attachments"])
    if "emoji" in question:
        return emoji_at(server, question["as"], token)
    if "events" in question:
        return first_messages(server, question, question.get("token", token))
    if "ask" in question:
        with Client(server, question["as"], token, rooms=()) as client:
            content = client.ask(question["ask"]["type"], **question["ask"])["content"]
        if "first_events" in question:
            del content["events"][question["first_events"] :]
        return content
    with contextlib.closing(connect(server)) as connection:
        path = f"/api/{question['slack']}" if "slack" in question else f"/api/v1/{question['get']}"
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        answer = connection.getresponse()
        if answer.status != 200:
            return {"status": answer.status}
        is_json = "json" in answer.getheader("Content-Type")
        body = answer.read()
        return json.loads(body.replace(server.address.encode(), b"SERVER")) if is_json else {"sha256": hashlib.sha256(body).hexdigest()}


def fits(rule, time_ms):
    """Whether a timer that repeats by `rule` is due at this time."""
    due = datetime.datetime.fromtimestamp(time_ms / 1000, zoneinfo.ZoneInfo(rule["zone"]))
    return due.hour * 60 + due.minute == rule["minute"] and (due.isoweekday() in rule.get("weekdays", []) or due.day == rule.get("day_of_month"))


def rights_in(client, room):
    [about], roster = client.ask("ROOMS", room_id=room)["content"]["rooms"], client.ask("ROSTER", room_id=room)["content"]
    rights = {"writers": about.get("writers"), "writing": about.get("writing"), "may write": "no_writing" not in about}
    rules = [rule for status in client.ask("STATUS", room_id=room)["content"]["rooms"] for rule in status.get("rules", [])]
    rights |= {"unread": about.get("unread"), "bans": [rule["ban"] for rule in rules if isinstance(rule, dict) and "ban" in rule]}
    return rights | {"moderators": roster.get("moderators"), "members": [person["name"] for person in roster["people"]]}


def view_of(server, name, token, room):
    """What the reader `name` finds in a room, in "the team", in "own choices", in "own timers" or in their "repeats".

    An import changes numbers, so a thread is named by its first text, and a file by its hash.
    """

    def get(path):
        return answer_to(server, {"get": path}, token)

    if room == "own timers":
        return [[timer["at"], timer["room"], timer["text"]] for timer in get("me/timers")["timers"]]
    if room == "repeats":
        return [timer.get("repeat") for timer in get("me/timers")["timers"]]
    if room == "own choices":
        home = answer_to(server, {"as": name, "ask": {"type": "HOME"}}, token)
        status = None if "status_until" in home["card"] else home["card"].get("status")
        return {"language": home.get("language"), "sections": home.get("sections"), "status": status, "quiet_week": home["card"].get("quiet_week")}
    if room == "the team":
        home = answer_to(server, {"as": name, "ask": {"type": "HOME"}}, token)
        groups = sorted(map(list, home.get("groups", {}).items()))
        team = {"name": home["team"], "meeting": home.get("meeting"), "groups": groups, "language": home.get("team_language")}
        return team | {"emoji": emoji_at(server, name, token), "logo": logo_at(server, name, token)}
    messages = get(f"rooms/{room}/messages?limit=1000").get("messages")
    if messages is None:
        return "closed"
    for message in messages:
        message["thread"] = next((it["text"] for it in messages if it["id"] == message["thread"]), None)
        message["files"] = [[it["name"], get(f"files/{it['id']}")["sha256"]] for it in message["files"]]
        if "https://links.example.org/" in message["text"]:
            message["card"] = attachments_at(server, name, token, room, message=message["id"])["card"]
        if message["text"].startswith("📊"):
            history = {"type": "HISTORY", "room_id": room, "content": {"after": message["id"] - 1, "before": message["id"] + 1}}
            message["poll"] = answer_to(server, {"as": name, "ask": history}, token)["messages"][0]["content"]
    about = next((it for it in get("rooms")["rooms"] if it["name"] == room), {})
    with Client(server, name, token, rooms=()) as client:
        rights = {} if room.startswith("@") else rights_in(client, room)
    return about | {"rights": rights, "messages": [it for it in messages if it["kind"] == "text"]}


def as_of_today(expected):
    """The expectations of a release, with the upgrade steps applied that a program of that time has to follow."""
    for site in expected.get("sites", {}).values():
        as_of_today(site)
    for question in expected.get("questions", []):
        if question.get("get", "").startswith("search?") and "similar=" not in question["get"]:
            question["get"] += "&similar=false"
        # Tokens from before 0.6 got only direct messages, of which this is the first.
        if question["what"] == "the first event is 'an order'":
            question["events"] += "&memberships=false"
        # An event's id in the form of 0.3.0.
        if position := re.fullmatch(r"\d+,lobby:(\d+)", question.get("last", "")):
            question["events"] += f"&after={position[1]}"
            del question["last"]
        if question.get("ask", {}).get("type") == "ROOMS":
            question["answer"].pop("only_describes", None)
        if question.get("ask", {}).get("type") == "INBOX":
            items = question["answer"]["items"]
            last_in_thread = {item.get("thread"): item for item in reversed(items)}
            items[:] = [item for item in items if item["reason"] != "reply" or "thread" not in item or last_in_thread[item["thread"]] is item]
    expected.get("operation", {}).pop("unsettled_tokens", None)
    return expected


class Sample(unittest.TestCase):
    def unpack(self, kind):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-xzf", ROOT / f"tests/releases/data/{self.commit}-{kind}.tar.gz", "-C", folder], check=True)
        return folder, as_of_today(json.loads((folder / "expected.json").read_bytes()))

    def unpack_machine(self, kind):
        """A machine whose folder is the sample's `chat`, with its own path and port in the settings."""
        folder, expected = self.unpack(kind)
        machine = Machine(folder, 1)
        (folder / "chat").rename(machine.folder)
        # The id of a process on the computer that wrote the sample.
        (machine.folder / "server.pid").unlink(missing_ok=True)
        for settings in machine.folder.glob("*.json"):
            for mark, value in [("$FOLDER/chat", machine.folder), ("$FOLDER", folder), ("$PORT", machine.port)]:
                settings.write_text(settings.read_text().replace(mark, str(value)))
        return self.enterContext(contextlib.closing(machine)), expected

    def check_init(self, kind):
        machine, expected = self.unpack_machine(kind)
        run("init", "--dir", machine.folder)
        self.compare(machine, expected, "--key-file", machine.key)

    def open(self, kind):
        """A cluster of one server on the sample's folder `data`."""
        folder, expected = self.unpack(kind)
        (folder / "data").rename(folder / "n1")
        return self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"], design=expected["design"]))), expected

    def check(self, kind):
        cluster, expected = self.open(kind)
        self.compare(cluster.servers[0], expected)
        self.assertEqual(status_of(cluster.servers[0])["data_version"], "0.9")

    def compare(self, server, expected, *key):
        at = ["--connect", server.address, *key]
        until("it is ready", lambda: run("status", "--check", "ready", *at, code=None).returncode == 0)
        tokens = {it["name"]: it["tokens"][0] for it in expected["accounts"] if it.get("tokens")}
        for question in expected["questions"]:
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
        for timer in expected.get("repeats", []):
            self.await_repeat(server, timer, tokens[timer["as"]], 0)
        for command in expected.get("commands", []):
            with Client(server, command["bot"], tokens[command["bot"]], rooms=(), accepts=["COMMAND"]) as bot:
                self.run_command(server, command, tokens[command["as"]], bot)
        for status in expected.get("statuses", []):
            self.compare_status(server, status, tokens[status["as"]], time.time() * 1000)
        self.compare_bots(server, expected, tokens)
        self.compare_addresses(server, expected)
        if "operation" in expected:
            until("the status is the stored one", lambda: covers(status_of(server, *key), expected["operation"]))

    def compare_status(self, server, status, token, now_ms):
        """A status shows until its end, and not afterwards."""
        card = answer_to(server, {"as": status["as"], "ask": {"type": "HOME"}}, token)["card"]
        wanted = [status["text"], status["until"]] if now_ms < status["until"] else [None, None]
        self.assertEqual([card.get("status"), card.get("status_until")], wanted)

    def compare_bots(self, server, expected, tokens):
        for click in expected.get("clicks", []):
            with Client(server, click["bot"], tokens[click["bot"]], rooms=(), accepts=["COMMAND"]) as bot:
                self.click(server, click, tokens[click["as"]], bot)
        for hook in expected.get("hook_mentions", []):
            with contextlib.closing(connect(server)) as connection:
                connection.request("POST", hook["path"], json.dumps({"text": f"@{hook['bare']} look", "link_names": 0}))
                self.assertEqual(connection.getresponse().status, 200)
            last = answer_to(server, {"get": f"rooms/{hook['room']}/messages"}, tokens[hook["as"]])["messages"][-1]
            self.assertEqual([last["text"].split()[-1], last["mentions"]], ["look", []])

    def compare_addresses(self, server, expected):
        """A confirmed address logs in, also while its replacement is not confirmed."""
        passwords = {account["name"]: account.get("password") for account in expected["accounts"]}
        for account in expected.get("proven", []) + expected.get("replaced", []):
            login = {"password": passwords[account["name"]]}
            welcome = ask(server, "CLIENT_JOIN", login, account["email"])
            self.assertTrue(covers(welcome, {"authenticated": True, "user": account["name"]}), welcome)
            if "new" in account:
                self.assertNotEqual(join(server, account["new"], **login), "in")

    def click(self, server, click, token, bot):
        """A stored control must reach its bot with its value, unless an edit has removed the control."""
        with Client(server, click["as"], token, rooms=[click["room"]], accepts=["COMMAND"]) as person:
            content = {"kind": "click", **click["control"]}
            person.send(json.dumps({"type": "COMMAND", "message_id": "click", "room_id": click["room"], "content": content}).encode() + b"\n")
            if click.get("is_removed"):
                self.assertEqual(next(answer for answer in map(json.loads, person.lines) if answer.get("message_id") == "click")["type"], "ERROR")
                return
            invoked = next(notice for notice in map(json.loads, bot.lines) if notice["type"] == "COMMAND")["content"]
            self.assertEqual([invoked["control"]["id"], invoked["text"]], [content["id"], content["value"]])
            bot.ask("COMMAND", content={"kind": "reply", "id": invoked["id"], "text": "done"})

    def run_command(self, server, command, token, bot):
        """Uses a stored slash command, which must reach its bot."""
        with Client(server, command["as"], token, rooms=[command["room"]], accepts=["COMMAND"]) as person:
            content = {"kind": "run", "name": command["name"], "text": "v1"}
            person.send(json.dumps({"type": "COMMAND", "message_id": "run", "room_id": command["room"], "content": content}).encode() + b"\n")
            self.assertEqual(next(notice for notice in map(json.loads, bot.lines) if notice["type"] == "COMMAND")["content"]["text"], "v1")

    def fire(self, server, timer, token):
        """Brings a stored timer forward."""

        def fired():
            messages = answer_to(server, {"get": f"rooms/{timer['room']}/messages"}, token).get("messages", [])
            return [message for message in messages if message["text"] == timer["text"]]

        self.assertEqual(fired(), [])
        with Client(server, timer["as"], token, rooms=()) as client:
            client.ask("TIMER", content={"kind": "change", "id": timer["id"], "at": time.time_ns() // 10**6})
        [message] = until(f"{timer['id']} has fired", fired)
        if "quotes" in timer:
            self.assertIn(timer["quotes"], message["quotation"])
        if "card" in timer:
            card = attachments_at(server, timer["as"], token, timer["room"], message=message["id"])["card"]
            self.assertTrue(covers(card, timer["card"]), card)
        if "repeat" in timer:
            self.await_repeat(server, timer, token, time.time() * 1000)

    def await_repeat(self, server, timer, token, after_ms):
        """A repeating timer that has fired keeps its rule, and is due at one of the rule's times."""

        def is_due_again():
            timers = answer_to(server, {"as": timer["as"], "ask": {"type": "TIMER", "content": {"kind": "list"}}}, token)["timers"]
            times = [one["at"] for one in timers if one["id"] == timer["id"] and one.get("repeat") == timer["repeat"]]
            return any(time_ms > after_ms and fits(timer["repeat"], time_ms) for time_ms in times)

        until(f"{timer['id']} repeats by its rule", is_due_again)


class Snapshot10(Sample):
    """The sample has a token and a webhook from before 0.6, newer ones, and a `chat-url` with a password."""

    commit = "snapshot-10"

    def setUp(self):
        self.cluster, self.expected = self.open("raft")
        [self.server] = self.cluster.wait().servers

    def test_tokens_and_webhooks_of_any_age_have_the_same_meaning(self):
        tokens = {account["name"]: account["tokens"][0] for account in self.expected["accounts"] if account.get("tokens")}
        carol = self.enterContext(Client(self.server, "carol", tokens["carol"], ["plans-early"]))
        carol.ask("INVITE", room_id="plans-early", content={"user": "ci"})
        carol.say("talk", "plans-early")
        carol.say("order", "carol+ci")
        before = answer_to(self.server, {"get": "rooms/plans-early/messages"}, tokens["ci"])["messages"][-1]["id"] - 1
        for token in tokens["ci"], self.expected["new_token"]:
            for query, texts in {"": ["order", "talk"], "&memberships=false": ["order"]}.items():
                events = first_messages(self.server, {"events": f"after={before}{query}", "count": len(texts)}, token)
                self.assertEqual(sorted(event["data"]["text"] for event in events), texts)
        for query in ("memberships=maybe", "memberships=true&rooms=lobby"):
            self.assertEqual(answer_to(self.server, {"get": f"events?{query}"}, tokens["ci"]), {"status": 400})
        for path in self.expected["old_webhook"], self.expected["new_webhook"]:
            with contextlib.closing(connect(self.server)) as connection:
                connection.request("POST", path, '{"text": "@carol", "link_names": 0}')
                self.assertEqual(connection.getresponse().status, 200)
        self.assertEqual(carol.heard()[-2:], ["\\@carol"] * 2)
        for text in ("quokkas", "quokka"):
            carol.say(text, "plans-early")

        def hits():
            return [message["text"] for message in answer_to(self.server, {"get": "search?q=quokkas"}, tokens["ci"])["messages"]]

        until("the search has the similar hit", lambda: hits() == ["quokkas", "quokka"])

    def test_explain_names_a_stored_setting_that_is_ignored(self):
        check = ("explain", "--check", "--connect", self.server.address)
        said = run(*check, code=1).stdout
        self.assertIn("stored chat-url is not valid", " ".join(said.split()))
        self.assertNotIn("hunter2", said)
        self.cluster.operate("settings", "unset", "chat-url")
        self.assertNotIn("chat-url", run(*check, code=None).stdout)


class Release3(Sample):
    commit = "db16485d"

    def test_raft(self):
        self.check("raft")

    def test_sequencer(self):
        self.check("sequencer")


class Release4(Release3):
    commit = "f02c3316"

    def test_init_starts_its_folder(self):
        self.check_init("raft-init")

    def test_an_automatic_backup_is_restored(self):
        folder, expected = self.unpack("raft-generation")
        machine = self.enterContext(contextlib.closing(Machine(folder, 1)))
        if "oldest_reader" in expected:
            self.assertIn(expected["oldest_reader"], run("backups", "list", folder / "backups", "--key-file", folder / "cluster.key").stdout.split())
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
        with zipfile.ZipFile(folder / "chat.zip") as archive:
            messages = map(json.loads, archive.read("messages.jsonl").splitlines())
            archived = {(message["room"], message["id"]): [message["by"], message.get("text")] for message in messages}
        tokens = {name: cluster.operate("user", "token", name).stdout.strip() for name in {*expected["readers"], "bob"}}

        def imported(room, number):
            message = answer_to(cluster.servers[0], {"get": f"rooms/{room}/messages/{number}"}, tokens["bob"])
            return [message.get("sender"), message.get("text")]

        for reader in expected["readers"]:
            for room, stored in expected["view"][reader].items():
                found = with_targets(view_of(cluster.servers[0], reader, tokens[reader], room), imported)
                wanted = with_targets(stored, lambda *link: archived[link])
                self.assertTrue(covers(found, wanted), (reader, room, found, wanted))


class Release5(Release4):
    commit = "dcf98994"


class Release6(Release5):
    commit = "23a963bd"

    def test_a_restored_folder_knows_its_original(self):
        cluster, expected = self.open("raft-restored")
        operation = json.loads(cluster.wait().operate("status", "--format", "json").stdout)["operation"]
        self.assertTrue(covers(operation, expected["operation"]), operation)


class Release7(Release6):
    commit = "2de7ab6d"

    def test_a_folder_that_several_releases_have_written(self):
        self.check("raft-upgraded")

    def test_a_recovered_machine_knows_its_original(self):
        self.check_init("raft-recovered")

    def test_run_starts_its_folder_and_undoes_no_setting(self):
        machine, expected = self.unpack_machine("raft-run")
        command = [PROGRAM, "run", "--dir", machine.folder, "--advertise", machine.address, *expected["flags"]]
        quiet = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.DEVNULL)
        self.addCleanup(self.enterContext(subprocess.Popen(command, env=ENV, **quiet)).kill)
        self.compare(machine, expected, "--key-file", machine.key)

    def test_a_survivors_data_folder_names_the_other_members(self):
        machine, expected = self.unpack_machine("raft-survivor")
        server = Server(expected["id"], "127.0.0.1", machine.folder)
        server.flags = ["--design", "raft", "--key-file", machine.key]
        server.start(data=machine.data)
        self.addCleanup(server.kill)
        unmet = until("it looks for members", lambda: status_of(server, "--key-file", machine.key).get("unmet_members"))
        self.assertEqual(sorted(unmet), expected["others"])

    def test_a_survivor_is_restored_or_recovered(self):
        survivor, expected = self.unpack_machine("raft-survivor")
        key = ["--key-file", survivor.key]
        restored = self.enterContext(contextlib.closing(Machine(survivor.folder.parent, 2)))
        restored.set_up("init", "--restore", survivor.data, *key)
        self.compare(restored, expected, *key)
        rows = map(json.loads, restored.operate("settings", "--format", "json").stdout.splitlines())
        settings = {row["name"]: row["value"] for row in rows}
        self.assertTrue(covers(settings, expected["flags_in_log"]), settings)
        run("recover", "--dir", survivor.folder, "--yes")
        self.compare(survivor, expected, *key)


class Release8(Release7):
    commit = "6d22a646"

    def start(self, name, data, *flags):
        server = Server(name, "127.0.0.1", data.parent)
        server.flags = ["--design", "raft", *flags]
        server.start(data=data)
        self.addCleanup(server.kill)
        return server

    def restore(self, folder, expected, *key):
        """Compares the list of the sample's backups, and the chat that `init --restore` chooses among them."""
        rows = map(json.loads, run("backups", "list", folder / "backups", "--format", "json", *key).stdout.splitlines())
        listed = sorted(rows, key=lambda row: row["generation"])
        self.assertTrue(covers(listed, expected["generations"]), listed)
        restored = self.enterContext(contextlib.closing(Machine(folder, 2)))
        restored.set_up("init", "--restore", folder / "backups", *key)
        self.compare(restored, expected | {"operation": {}}, *key)
        return restored

    def test_a_recovered_chat_and_its_backups_keep_their_ancestry(self):
        machine, expected = self.unpack_machine("raft-ancestry")
        folder = machine.folder.parent
        key = ["--key-file", machine.key]
        old = self.start(expected["old"]["id"], folder / "old", *key)
        until("the old machine names its successor", lambda: covers(status_of(old, *key).get("successor"), expected["old"]["successor"]))
        old.kill()
        restored = self.restore(folder, expected, *key)
        self.assertEqual(status_of(restored, *key)["ancestry"]["ancestors"][:-1], expected["operation"]["ancestry"]["ancestors"])
        restored.close()
        run("init", "--dir", machine.folder)
        self.compare(machine, expected, *key)

    def test_unconfirmed_jumps_of_the_clock_still_hold_back_retention_and_timers(self):
        folder, expected = self.unpack("raft-clock")
        stored = {"accounts": [{"name": "ci", "tokens": [expected["token"]]}], "questions": expected["questions"]}

        def start_at(time_ms):
            return self.start("n1", folder / "data", f"--clock-error-ms={time_ms - time.time_ns() // 10**6}")

        server = start_at(expected["wrong_ms"])
        self.compare(server, stored)
        self.assertTrue(covers(status_of(server)["clock_jump"], expected.get("clock_jump", {})))
        # A new token makes the leader remove the expired tokens of its account.
        run("user", "token", expected["status"]["as"], "--connect", server.address)
        server.kill()
        server = start_at(expected["right_ms"])
        self.compare(server, stored)
        self.compare_status(server, expected["status"], expected["expiring"], expected["right_ms"])
        run("confirm-time", "--yes", "--connect", server.address)
        self.compare(server, stored)
        trail = map(json.loads, run("audit", "--format", "json", "--connect", server.address).stdout.splitlines())
        self.assertEqual([record["deleted"] for record in trail if "deleted" in record], expected["deleted_by_retention"])


class Release9(Release8):
    commit = "b1966bda"

    def test_quiet_rooms_whose_latest_messages_are_in_the_store(self):
        self.check("raft-parked")

    def test_abandoned_backups_stay_abandoned(self):
        folder, expected = self.unpack("raft-rollback")
        self.restore(folder, expected, "--key-file", folder / "cluster.key")

    def test_retention_spares_the_rooms_that_keep_their_messages_longer(self):
        cluster, expected = self.open("raft-spared")
        server, room, token = cluster.servers[0], expected["forgets"]["room"], expected["accounts"][0]["tokens"][0]

        def messages():
            return answer_to(server, {"get": f"rooms/{room}/messages"}, token)["messages"]

        cluster.wait()
        self.assertEqual(messages(), [])
        cluster.operate("confirm-time", "--yes")
        with Client(server, expected["forgets"]["as"], token, [room]) as client:
            client.say("brief", room)
        until("retention has deleted the new message", lambda: not messages(), 180)
        self.compare(server, expected)

    def test_a_chat_on_trial_is_whole_after_the_upgrade_is_finished(self):
        cluster, expected = self.open("raft-trial")
        until("the command works", lambda: run("upgrade", "finish", "--yes", "--connect", cluster.servers[0].address, code=None).returncode == 0)
        self.compare(cluster.servers[0], expected)

    def test_three_logs_that_end_at_different_entries(self):
        """The server with the shortest log starts with either other server. Only the former leader has an uncommitted message."""
        folder, expected = self.unpack("raft-cluster")
        key, doubt = ["--key-file", folder / "cluster.key"], expected["doubt"]
        token = next(account["tokens"][0] for account in expected["accounts"] if account["name"] == doubt["as"])

        def head_of(server):
            return re.search(r"^head +(\S+)", run("status", "--connect", server.address, *key).stdout, re.MULTILINE)[1]

        def texts_of(server):
            return [message["text"] for message in answer_to(server, {"get": f"rooms/{doubt['room']}/messages"}, token)["messages"]]

        for early, late in [("killed", "leader"), ("leader", "killed")]:
            with self.subTest(late=late), contextlib.ExitStack() as running:
                servers = [Server(expected[role], "127.0.0.1", folder / early) for role in ("stopped", early, late)]
                for server in servers:
                    shutil.copytree(folder / server.name, server.folder / server.name)
                    server.flags = ["--design", "raft", "--peers", ",".join(peer.address for peer in servers), *key]
                    server.start()
                    running.callback(server.kill)
                    if server is servers[1]:
                        self.compare(servers[0], expected, *key)
                until("the last server is ready", lambda last=server: run("status", "--check", "ready", "--connect", last.address, *key, code=None).returncode == 0)
                until("all have the same head", lambda servers=servers: len(set(map(head_of, servers))) == 1)
                outcomes = [doubt["certain"], [*doubt["certain"], doubt["possible"]]] if early == "leader" else [doubt["certain"]]
                self.assertIn(list(map(texts_of, servers)), [[texts] * 3 for texts in outcomes])
