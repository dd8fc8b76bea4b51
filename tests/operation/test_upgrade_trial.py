"""An upgrade is on trial until it is finished, and until then the servers can go back."""

import json
import os
import subprocess
import time
import unittest
from unittest import mock

from tests.harness import servers
from tests.harness.bots import Bot
from tests.harness.browser import Case
from tests.harness.machines import run
from tests.harness.offices import Office, SiteCase, wait_for_links
from tests.harness.servers import DEADLINE, PROGRAM, ROOT, Client, Cluster, until
from tests.harness.writers import Writer

OLD = os.environ.get("BEFORE_TRIAL")
DAY_MS = 86_400_000
FINISHED = "finished the upgrade to 0.9: the servers cannot go back to an earlier version"


def now_ms():
    return int(time.time() * 1000)


def attempt(chat, *words, server=None):
    """An operator's command that may fail."""
    return chat.run(*words, "--connect", (server or chat.servers[0]).address, *chat.key, check=False)


def operation_of(chat, server=None):
    return json.loads(attempt(chat, "status", "--format", "json", server=server).stdout or "{}").get("operation", {})


def end_of_trial(chat, server=None):
    return operation_of(chat, server).get("upgrade", {}).get("until_ms")


def await_finish(chat):
    for server in chat.servers:
        until(f"{server.name} has the new rules", lambda server=server: operation_of(chat, server).get("data_version") == "0.9")


def finishes_in_audit(chat):
    return [json.loads(line)["act"] for line in chat.operate("audit", "--format", "json").stdout.splitlines()].count(FINISHED)


def contents_of(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class OldData(Case):
    def unpack(self, archive):
        folder = self.folder()
        subprocess.run(["tar", "--no-same-owner", "-xzf", ROOT / archive, "-C", folder], check=True)
        return folder

    def on_trial(self):
        """A chat of 0.8.0, which was switched off since it was recorded."""
        chat = self.closing(Cluster(self.unpack("tests/replay/recordings/0.8.0.tar.gz"), ["127.0.0.1"])).wait()
        chat.operate("confirm-time", "--yes")
        until("the trial has begun", lambda: end_of_trial(chat))
        return chat

    def test_status_and_explain_show_the_trial(self):
        began_ms, chat = now_ms(), self.on_trial()
        until("the trial lasts a week", lambda: began_ms <= end_of_trial(chat) - 7 * DAY_MS <= now_ms())
        day = time.strftime("%Y-%m-%d", time.gmtime(end_of_trial(chat) / 1000))
        status, explained = chat.operate("status").stdout, chat.operate("explain", "--check").stdout
        for said in status, explained:
            self.assertRegex(" ".join(said.split()), f"The upgrade to 0.9 is on trial until {day} .* It holds back: rooms that keep their messages longer")
        self.assertIn("the servers can still go back to 0.8", status)
        self.assertIn("roundtable upgrade finish", explained)

    def test_the_upgrade_is_finished_once_and_only_with_consent(self):
        chat, keep = self.on_trial(), ["settings", "set", "retain-room", "lobby=forever", "--yes"]
        for flags, code, words in [([], 1, "add --yes"), (["--dry-run"], 0, "Nothing was changed"), (["--dry-run", "--yes"], 0, "Nothing was changed")]:
            done = attempt(chat, "upgrade", "finish", *flags)
            self.assertEqual(done.returncode, code, flags)
            self.assertIn("This ends the way back", done.stderr)
            self.assertIn(words, done.stderr)
        self.assertIn("upgrade", attempt(chat, *keep).stderr)
        tokens = json.loads((chat.folder / "names.json").read_bytes())
        with Client(chat.servers[0], "bob", tokens["bob"]) as member, self.assertRaisesRegex(AssertionError, "only an admin"):
            member.ask("FINISH_UPGRADE")
        self.assertEqual([operation_of(chat)["data_version"], finishes_in_audit(chat)], ["0.8", 0])

        self.assertIn("The upgrade to 0.9 is finished.", chat.operate("upgrade", "finish", "--yes").stdout)
        self.assertEqual([operation_of(chat)["data_version"], operation_of(chat).get("upgrade")], ["0.9", None])
        self.assertIn("the servers cannot go back to an earlier version", chat.operate("status").stdout)
        self.assertNotIn("on trial", chat.operate("explain").stdout)
        chat.operate(*keep)

        self.assertIn("There is no upgrade to finish", chat.operate("upgrade", "finish", "--yes").stdout)
        with Client(chat.servers[0], "ann", tokens["ann"]) as admin:
            self.assertEqual(admin.ask("FINISH_UPGRADE")["type"], "FINISH_UPGRADE")
        self.assertEqual(finishes_in_audit(chat), 1)

    def test_repeats_and_quiet_days_wait_for_the_end_of_the_trial(self):
        chat = self.on_trial()
        timer = {"kind": "set", "id": "t", "what": "reminder", "at": 4 * 10**12, "text": "tea", "repeat": {"weekdays": [1], "zone": "UTC"}}
        requests = {"TIMER": timer, "PROFILE": {"quiet_week": {"days": [[0, 1440]] * 7, "zone": "UTC"}}}
        with Client(chat.servers[0], "bob", json.loads((chat.folder / "names.json").read_bytes())["bob"]) as bob:
            for kind, content in requests.items():
                self.assertRaisesRegex(AssertionError, "until the upgrade to 0.9 is finished", bob.ask, kind, content=content)
            self.assertEqual(operation_of(chat)["data_version"], "0.8")
            chat.operate("upgrade", "finish", "--yes")
            for kind, content in requests.items():
                bob.ask(kind, content=content)

    def test_snapshot_version_12_has_the_rules_of_0_9(self):
        """The sample keeps messages for 30 days, and those of `legal` for ever. Only its snapshots have the end of its upgrade."""
        folder = self.unpack("tests/releases/data/snapshot-12-raft.tar.gz")
        (folder / "data").rename(folder / "n1")
        expected = json.loads((folder / "expected.json").read_bytes())
        chat = self.closing(Cluster(folder, ["127.0.0.1"], f"--clock-error-ms={expected['made_ms'] + 365 * DAY_MS - now_ms()}")).wait()

        def texts(room):
            with Client(chat.servers[0], "bob", expected["token"], [room]) as bob:
                return [message["content"] for message in bob.ask("HISTORY", room_id=room, content={"since": 0})["content"]["messages"]]

        self.assertEqual([operation_of(chat)["data_version"], finishes_in_audit(chat)], ["0.9", 1])
        self.assertEqual([texts("legal"), texts("lobby")], [["contract"], ["small talk"]])
        chat.operate("confirm-time", "--yes")
        until("retention has emptied the lobby", lambda: not texts("lobby"))
        self.assertEqual(texts("legal"), ["contract"])


@unittest.skipUnless(OLD, "BEFORE_TRIAL names the program of version 0.8.0")
class UnderLoad(SiteCase):
    """Bots write all the time, and the servers make snapshots."""

    def found(self, *sizes):
        """A chat of the old program, with a site of each size."""
        with mock.patch.object(servers, "PROGRAM", OLD):
            flags = ["--compact-after", "50"]
            sites = self.offices(sizes, *flags) if len(sizes) > 1 else [self.closing(Office(self.folder(), sizes[0], None, *flags)).wait()]
            bots = [(Bot(site, f"bot{number}-{turn}"), site) for number, site in enumerate(sites) for turn in range(2)]
        bots[0][0].post(sites[0].servers[0], "north", "first")
        bots[-1][0].post(sites[-1].servers[0], "south", "first")
        self.writers = [Writer(bot, ["north", "south"], site.servers, pause=0.05) for bot, site in bots]
        for writer in self.writers:
            self.addCleanup(writer.is_done.set)
        return sites

    def install(self, program, site, *chosen):
        """Restarts the `chosen` servers, or all, one after the other."""
        for server in chosen or site.servers:
            server.kill()
            server.start(program=program)
            site.wait()
            for writer in self.writers:
                writer.goes_on()

    def upgrade(self, site, *chosen, first=None):
        """Upgrades the last old servers. The trial must begin now, and not at an earlier upgrade."""
        *others, last = chosen or site.servers
        for server in others:
            self.install(PROGRAM, site, server)
        began_ms = now_ms()
        self.install(PROGRAM, site, last)
        for chat in {site, first or site}:
            for server in chat.servers:
                until("a new trial has begun", lambda chat=chat, server=server: began_ms <= (end_of_trial(chat, server) or 0) - 7 * DAY_MS <= now_ms())
            self.assertIn("the servers can still go back to", chat.operate("status").stdout)
            until("explain finds no fault", lambda chat=chat: attempt(chat, "explain", "--check").returncode == 0)
            self.assertIn("is on trial until", chat.operate("explain").stdout)

    def assert_refused(self, site, words, server=None):
        until(f"finishing is refused: {words}", lambda: words in attempt(site, "upgrade", "finish", "--dry-run", server=server).stderr)
        done = attempt(site, "upgrade", "finish", "--yes", server=server)
        self.assertEqual([done.returncode, "nothing was changed" in done.stderr], [1, True], done.stderr)

    def finish(self, first, *others):
        """Afterwards each acknowledged text is on each server, once and in order, and the old program refuses each folder."""
        first.operate("upgrade", "finish", "--yes")
        for site in first, *others:
            await_finish(site)
            self.assertEqual(finishes_in_audit(site), 1)
        for writer in self.writers:
            writer.goes_on()
            writer.is_done.set()
            writer.join()
        for site in first, *others:
            for server in site.servers:
                self.check_texts(server)
        for site in first, *others:
            site.close()
            for server in site.servers:
                self.check_refusal(server, site)

    def check_texts(self, server):
        reader = next(writer.bot for writer in self.writers if server in writer.places)
        for room in "north", "south":
            count = 1 + sum(len(writer.stored[room]) for writer in self.writers)
            until(f"{server.name} has all of {room}", lambda room=room, count=count: len(reader.texts(server, room)) >= count)
            texts = reader.texts(server, room)
            for writer in self.writers:
                self.assertEqual([text for text in texts if text.startswith(writer.bot.name + ".")], writer.stored[room])

    def check_refusal(self, server, site):
        data = site.folder / server.name
        before = contents_of(data)
        self.assertIn("version", run("verify", data, *site.key, program=OLD, code=1).stderr)
        server.start(program=OLD)
        self.assertEqual(server.process.wait(DEADLINE), 1)
        self.assertEqual([path for path, _ in before.items() ^ contents_of(data).items()], [])

    def test_one_server(self):
        [chat] = self.found(1)
        self.upgrade(chat)
        self.install(OLD, chat)
        self.assert_refused(chat, "does not run version 0.9")
        self.upgrade(chat)
        self.finish(chat)

    def test_three_servers(self):
        [chat] = self.found(3)
        one, two, three = chat.servers
        self.install(PROGRAM, chat, one, two)
        self.assert_refused(chat, "the server n3 does not run version 0.9")
        self.assertIsNone(end_of_trial(chat))
        self.upgrade(chat, three)

        # One old server is enough to end the trial.
        self.install(OLD, chat, three)
        until("the trial has ended", lambda: not end_of_trial(chat))
        self.upgrade(chat, three)

        self.install(OLD, chat)
        self.upgrade(chat)
        self.finish(chat)

    def test_two_sites(self):
        sites = oslo, lyon = self.found(3, 1)
        self.install(PROGRAM, oslo)
        self.assert_refused(oslo, "a server of the site lyon does not run version 0.9")
        self.assertIsNone(end_of_trial(oslo))
        self.upgrade(lyon, first=oslo)
        self.assert_refused(lyon, "only the first site, oslo, can finish")

        self.install(OLD, lyon)
        until("the trial has ended", lambda: not end_of_trial(oslo))
        self.install(OLD, oslo)
        self.install(PROGRAM, lyon)
        self.assert_refused(lyon, "only the first site, oslo, can finish")
        self.upgrade(oslo)
        wait_for_links(sites)
        self.finish(oslo, lyon)
