"""Timers, named groups and calls, through the API and the terminal."""

import os
import pty
import select
import subprocess
import tempfile
import unittest
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import DEADLINE, ENV, PROGRAM, Client, Cluster, until

FAR = "2090-03-29T09:00:00+02:00"
# The rule's next time is two weeks away, so that it never fires during a test.
REPEAT = {"day_of_month": (datetime.now(UTC) + timedelta(days=14)).day, "minute": 540, "zone": "Europe/Berlin"}
WEEK = {"days": [[1320, 420]] * 5 + [[0, 1440]] * 2, "zone": "Europe/Berlin"}


class Later(unittest.TestCase):
    def start(self, size):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        return self.enterContext(closing(Cluster(folder, ["127.0.0.1"] * size))).wait()

    def team(self, size=1):
        self.cluster = self.start(size)
        self.server = self.cluster.servers[0]
        self.ann, self.bob = Bot(self.cluster, "ann"), Bot(self.cluster, "bob")
        self.cluster.operate("user", "role", "ann", "admin")
        self.ann.post(self.server, "lobby", "hello")
        self.bob.ask(self.server, "PUT", "rooms/lobby/membership")

    def set(self, name, at=FAR, room=None):
        path = f"me/timers/{name}?at={at}" + (f"&room={room}" if room else "")
        self.assertEqual(self.bob.ask(self.server, "PUT", path, name), (204, b""))

    def timers(self):
        return self.bob.ask(self.server, "GET", "me/timers")[1]["timers"]

    def test_each_timer_fires_once_while_each_server_is_killed(self):
        self.team(3)
        names = [f"t{number}" for number in range(30)]
        for number, name in enumerate(names):
            self.set(name, (datetime.now(UTC) + timedelta(seconds=8 + number / 5)).isoformat(), "lobby")
        until("the first has fired", lambda: len(self.timers()) < len(names))
        for server in self.cluster.servers:
            server.kill()
            server.start()
            self.cluster.wait()
        until("all have fired", lambda: not self.timers())
        self.assertEqual(self.ann.texts(self.server, "lobby"), ["hello", *names])

    def test_bad_input_and_too_many_timers_are_refused(self):
        self.team()
        for path in ("a", "a?at=2090-01-01T09:00", "a?at=2020-01-01T09:00Z", "a?at=2900-01-01T09:00Z", f"a.b?at={FAR}"):
            self.assertEqual(self.bob.refusal(self.server, "PUT", f"me/timers/{path}", "x")[0], 400, path)
        self.assertEqual(self.bob.refusal(self.server, "PUT", f"me/timers/a?at={FAR}&room=lobyb", "x")[0], 404)
        for number in range(100):
            self.set(f"t{number}")
        self.set("t0", room="@ann")
        self.assertEqual(self.bob.refusal(self.server, "PUT", f"me/timers/more?at={FAR}", "x")[0], 409)
        self.assertEqual([it.ask(self.server, "DELETE", "me/timers/t0")[0] for it in (self.ann, self.bob, self.bob)], [404, 204, 404])

    def test_a_later_message_leaves_unread_what_was_and_is_no_news_itself(self):
        self.team()
        with Client(self.server, "bob", self.bob.token) as bob:
            bob.ask("FOLLOW", room_id="lobby")
            for writer, is_unread in ((self.bob, False), (self.ann, True)):
                writer.post(self.server, "lobby", "before")
                bob.ask("TIMER", room_id="lobby", content={"kind": "set", "id": "a", "what": "message", "at": 10**12, "text": "later"})
                until("it has fired", lambda: not self.timers())
                self.assertEqual([bool(it.get("unread")) for it in bob.ask("ROOMS")["content"]["rooms"]], [is_unread])

    def test_a_repeating_message_fires_once_for_all_missed_times_and_ends_with_its_room(self):
        self.team()
        with Client(self.server, "bob", self.bob.token) as bob, Client(self.server, "ann", self.ann.token) as ann:
            timer = {"kind": "set", "id": "rent", "what": "message", "at": 10**12, "text": "pay", "repeat": REPEAT}
            for wrong in ({"zone": "Mars"}, {"minute": 1440}, {"day_of_month": 32}, {"weekdays": [1]}, {"day_of_month": 0, "weekdays": [0]}):
                self.assertRaisesRegex(AssertionError, "a repetition needs", bob.ask, "TIMER", room_id="lobby", content={**timer, "repeat": REPEAT | wrong})
            [first, *_] = bob.ask("TIMER", content={"kind": "times", "repeat": REPEAT})["content"]["times"]
            bob.ask("TIMER", room_id="lobby", content=timer)
            until("it has its next time", lambda: datetime.fromisoformat(self.timers()[0]["at"]).timestamp() * 1000 == first)
            self.assertEqual((self.ann.texts(self.server, "lobby"), self.timers()[0]["repeat"]), (["hello", "pay"], REPEAT))
            ann.ask("ROOM", room_id="lobby", content={"archived": True})
            bob.ask("TIMER", content={"kind": "change", "id": "rent", "at": 10**12 + 1})
            until("it has ended", lambda: not self.timers())
        [told] = until("its owner is told", lambda: self.bob.texts(self.server, "@bob"))
        self.assertRegex(told, r"^Not sent to #lobby: .*archived.*\. The message will not be repeated\.\n\npay$")

    def test_a_mentioned_group_follows_the_thread(self):
        self.team()
        with Client(self.server, "ann", self.ann.token) as ann, Client(self.server, "bob", self.bob.token) as bob:
            ann.ask("TEAM", content={"kind": "group", "name": "support", "members": ["bob"]})
            ann.say("look, @support")
            [root] = bob.ask("INBOX", content={})["content"]["items"]
            ann.say(f"\x01TAGS +draft/reply={root['index']}\x01solved")
            self.assertCountEqual([it["reason"] for it in bob.ask("INBOX", content={})["content"]["items"]], ["mention", "reply"])

    def test_export_import_and_erasure_cover_timers_and_groups(self):
        self.team()
        for name, room in (("tea", None), ("news", "lobby"), ("private", "@ann")):
            self.set(name, room=room)
        with Client(self.server, "ann", self.ann.token) as admin:
            admin.ask("TEAM", content={"kind": "group", "name": "@Support", "members": ["ann", "bob"]})
            admin.ask("PROFILE", content={"quiet_week": WEEK})
        with Client(self.server, "bob", self.bob.token) as bob:
            bob.ask("TIMER", content={"kind": "change", "id": "news", "repeat": REPEAT})
        timers, folder, archive = self.timers(), self.cluster.folder / "n1", self.cluster.folder / "all.zip"
        self.assertRegex(self.cluster.run("export", folder, "bob").stdout, r'(?s)"group":"support".*"text":"tea"')
        self.cluster.run("export", folder, "--all", "--to", archive)
        other = self.start(1)
        for flags in (["--dry-run"], []):
            self.assertIn("named groups 1, timers 3", other.operate("import", "roundtable", archive, *flags).stdout)
        self.server = other.servers[0]
        for bot in (self.ann, self.bob):
            bot.token = other.operate("user", "token", bot.name).stdout.strip()
        self.assertEqual((self.timers(), timers[1]["repeat"]), (timers, REPEAT))
        with Client(self.server, "ann", self.ann.token) as ann:
            self.assertEqual(ann.ask("HOME")["content"]["card"]["quiet_week"], WEEK)
        self.bob.ask(self.server, "DELETE", "me/timers/tea")
        other.operate("import", "roundtable", archive)
        self.assertEqual(self.timers(), timers[1:])
        other.operate("user", "remove", "bob")
        self.assertRaisesRegex(AssertionError, "bob-2 is free", Bot, other, "bob")
        self.assertEqual(self.ann.ask(self.server, "GET", "groups")[1], {"groups": {"support": ["ann"]}})

    def test_a_poll_takes_votes_and_no_edits_in_the_terminal_and_survives_an_export(self):
        self.team()
        poll = "\x01TAGS +roundtable/poll\x01Tea?\n1\ufe0f\u20e3 yes\n2\ufe0f\u20e3 no"
        with Client(self.server, "ann", self.ann.token) as ann:
            ann.say(poll)
        enter = self.terminal()
        enter("/edit #2 Coffee?", "a poll cannot be edited")
        enter("/react #2 2", "reacted 2\ufe0f\u20e3")
        archive, other = self.cluster.folder / "all.zip", self.start(1)
        self.cluster.run("export", self.cluster.folder / "n1", "--all", "--to", archive)
        other.operate("import", "roundtable", archive)
        with Client(other.servers[0], "ann", other.operate("user", "token", "ann").stdout.strip()) as ann:
            self.assertEqual(ann.ask("HISTORY", room_id="lobby", content={"last": 1})["content"]["messages"][0]["content"], poll)

    def terminal(self):
        """Starts ann's terminal client. Returns a function that types a line, and waits for a text."""
        keys, screen = pty.openpty()
        command = [PROGRAM, "client", "--connect", self.server.address, "--name", "ann", "--room", "lobby"]
        env = ENV | {"ROUNDTABLE_PASSWORD": self.ann.token, "TERM": "dumb", "TZ": "UTC", "HOME": str(self.cluster.folder)}
        client = self.enterContext(subprocess.Popen(command, stdin=screen, stdout=screen, stderr=screen, env=env))
        self.addCleanup(client.kill)
        self.addCleanup(os.close, keys)
        os.close(screen)

        def enter(line, expected):
            os.write(keys, f"{line}\n".encode())
            shown = b""
            while expected.encode() not in shown:
                self.assertTrue(select.select([keys], [], [], DEADLINE)[0], shown)
                shown += os.read(keys, 4096)

        enter("", "hello")
        return enter

    def test_the_terminal_reads_no_mention_or_reply_that_it_has_not_shown(self):
        self.team()
        root = self.ann.post(self.server, "dev", "the plan")
        self.ann.ask(self.server, "PUT", "rooms/dev/membership")
        with closing(self.bob.connect(self.server)) as link:
            self.bob.post(link, "dev", "@ann the early question")
            self.bob.ask(link, "POST", f"rooms/dev/messages?thread={root}", "an early reply")
            for number in range(210):
                self.bob.post(link, "dev", f"chatter {number}")
            self.bob.ask(link, "POST", f"rooms/dev/messages?thread={root}", "a late reply")
        enter = self.terminal()
        enter("/rooms", "REPLIES")
        enter("/join dev", "the early question")
        enter("/rooms", "REPLIES")
        with Client(self.server, "ann", self.ann.token) as ann:
            [room] = until("the room is read", lambda: [room for room in ann.ask("ROOMS", room_id="dev")["content"]["rooms"] if not room.get("mentions")])
        self.assertEqual([thread["unread"] for thread in room["threads"]], [2])

    def test_the_terminal_measures_an_hour_by_the_servers_clock(self):
        self.team()
        self.server.kill()
        self.server.flags.append("--clock-error-ms=7200000")
        self.server.start()
        self.cluster.wait()
        self.terminal()("/later 1h tea", "(to lobby: tea)")
        with Client(self.server, "ann", self.ann.token) as ann:
            [timer] = ann.ask("TIMER", content={"kind": "list"})["content"]["timers"]
        self.assertAlmostEqual(timer["at"] - timer["set_ms"], 3_600_000, delta=300_000)

    def test_the_terminal_has_them_all(self):
        self.team()
        with Client(self.server, "ann", self.ann.token) as admin:
            admin.ask("TEAM", content={"kind": "meeting", "url": "meet.test"})
        enter = self.terminal()
        enter("/groups remove support", "there is no group")
        enter("/later 1h /msg bob secret", "cannot be sent later")
        for command in ["/reply", "/also", "/edit"]:
            enter(f"{command} #1 /Msg bob secret", "a command cannot be")
        enter("/groups set desk bob", "@desk: bob")
        enter("/user add desk", "a group is called desk")
        self.cluster.operate("user", "add", "carl", "--invite")
        self.cluster.operate("user", "remove", "carl")
        enter("/user add carl", "carl-2 is free")
        enter("/user add bob", "bob-2 is free")
        enter("/groups set carl bob", "carl-2 is free")
        enter('/groups set support "Bob", @ann', "@support: ann, bob")
        enter("/later 2090-03-29 draft", "2090-03-29 09:00 UTC (to lobby: draft)")
        [timer] = self.ann.ask(self.server, "GET", "me/timers")[1]["timers"]
        with Client(self.server, "ann", self.ann.token) as ann:
            for repeat, listed in (({**REPEAT, "day_of_month": 0, "weekdays": [1, 5]}, "to lobby, each Mon, Fri at 09:00 Europe/Berlin: draft"), ({}, "to lobby: draft")):
                ann.ask("TIMER", content={"kind": "change", "id": timer["id"], "repeat": repeat})
                enter("/timers", listed)
        enter(f"/timers edit {timer['id']} /msg bob secret", "cannot be sent later")
        enter(f"/timers edit {timer['id']} //msg @bob\u2005hello", "to lobby: /msg @bob hello")
        enter(f"/timers edit {timer['id']} look, @support", "to lobby: look, @support")
        enter(f"/timers move {timer['id']} 1s", "* ")
        enter("/remind me in 2 seconds tea", "* reminder: ")
        enter("/call", "Join the call: https://meet.test/")
        with Client(self.server, "bob", self.bob.token) as bob:
            self.assertEqual([it["message"]["content"] for it in bob.ask("INBOX", content={})["content"]["items"]], ["look, @support"])
