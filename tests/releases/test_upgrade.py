"""This program with the programs of earlier releases: `make upgrade-test`. Bots write all the time, and the servers make snapshots."""

import json
import os
import re
from unittest import mock

from tests.harness import servers
from tests.harness.bots import Bot
from tests.harness.offices import Office, SiteCase, links_of, wait_for_links
from tests.harness.servers import DEADLINE, PROGRAM, until
from tests.harness.writers import Writer

# Versions 0.9.0 and 0.8.0.
RELEASE, OLDER = os.environ["RELEASE_PROGRAM"], os.environ["OLDER_PROGRAM"]
ROOMS = ["north", "south"]
REMEDY = re.compile(r"a version before 0\.9.* stop all (its )?servers")


def attempt(site, server, *words):
    """An operator's command that may fail."""
    return site.run(*words, "--connect", server.address, *site.key, check=False)


def operation_of(site, server):
    return json.loads(attempt(site, server, "status", "--format", "json").stdout or "{}").get("operation", {})


def is_ready(site, server):
    return attempt(site, server, "status", "--check", "ready").returncode == 0


def log_of(server):
    return (server.folder / f"{server.name}.log").read_text()


def stop(*running):
    for server in running:
        server.process.terminate()
    for server in running:
        assert server.process.wait(DEADLINE) == 0, log_of(server)


def commands_of(program):
    """The harness starts servers and runs commands with this program."""
    return mock.patch.object(servers, "PROGRAM", program)


class Upgrade(SiteCase):
    def found(self, program, *sizes):
        """A chat of `program`, with a site of each size, and two busy bots at each site."""
        with commands_of(program):
            flags = ["--compact-after", "50"]
            sites = self.offices(sizes, *flags) if len(sizes) > 1 else [self.closing(Office(self.folder(), sizes[0], None, *flags)).wait()]
            bots = [(Bot(site, f"bot{number}-{turn}"), site) for number, site in enumerate(sites) for turn in range(2)]
        for room, (bot, site) in zip(ROOMS, (bots[0], bots[-1]), strict=True):
            bot.post(site.servers[0], room, "first")
        self.writers = [Writer(bot, ROOMS, site.servers, pause=0.05) for bot, site in bots]
        for writer in self.writers:
            self.addCleanup(writer.is_done.set)
        until("the servers have made snapshots", lambda: all(any(server.folder.glob(f"{server.name}/log/*.snapshot")) for site in sites for server in site.servers))
        return sites

    def await_writes(self):
        for writer in self.writers:
            writer.goes_on()

    def replace_in_turn(self, site, program, kills=False):
        for server in site.servers:
            server.kill() if kills else stop(server)
            server.start(program=program)
            with commands_of(program):
                site.wait()
            self.await_writes()

    def replace_together(self, program, *sites):
        every = [server for site in sites for server in site.servers]
        stop(*every)
        for server in every:
            server.start(program=program)

    def check(self, *sites):
        """Each acknowledged text is on each server, once and in order, and the servers of a site agree on their whole log."""
        self.await_writes()
        for writer in self.writers:
            writer.is_done.set()
            writer.join()
        for site in sites:
            for server in site.servers:
                self.check_texts(server)
                self.assertEqual(operation_of(site, server)["data_version"], "0.9")

            def heads(site=site):
                return {re.search(r"^head +(\S+)", attempt(site, server, "status").stdout, re.MULTILINE)[1] for server in site.servers}

            until("all servers have the same head", lambda heads=heads: len(heads()) == 1)
        for site in sites:
            stop(*site.servers)
            for server in site.servers:
                site.run("verify", site.folder / server.name, *site.key)

    def check_texts(self, server):
        reader = next(writer.bot for writer in self.writers if server in writer.places)
        for room in ROOMS:
            count = 1 + sum(len(writer.stored[room]) for writer in self.writers)
            until(f"{server.name} has all of {room}", lambda room=room, count=count: len(reader.texts(server, room)) >= count)
            texts = reader.texts(server, room)
            for writer in self.writers:
                self.assertEqual([text for text in texts if text.startswith(writer.bot.name + ".")], writer.stored[room])

    def test_three_servers_of_the_last_release_go_up_and_back(self):
        [chat] = self.found(RELEASE, 3)
        for kills in (False, True):
            self.replace_in_turn(chat, PROGRAM, kills)
            self.replace_in_turn(chat, RELEASE, kills)
        with commands_of(RELEASE):
            self.check(chat)

    def test_two_sites_of_the_last_release_go_up_in_turn(self):
        sites = self.found(RELEASE, 3, 1)
        for site in sites:
            self.replace_in_turn(site, PROGRAM)
        self.check(*sites)

    def test_three_stopped_servers_of_an_older_release_go_straight_up(self):
        [chat] = self.found(OLDER, 3)
        self.replace_together(PROGRAM, chat)
        self.check(chat.wait())

    def test_a_trial_keeps_its_way_back_until_the_operator_finishes_it(self):
        [chat] = self.found(OLDER, 3)

        def begin_trial():
            self.replace_in_turn(chat, RELEASE)
            for server in chat.servers:
                until("the trial has begun", lambda server=server: operation_of(chat, server).get("upgrade", {}).get("until_ms"))
            for server in chat.servers:
                (server.folder / f"{server.name}.log").write_text("")
            self.replace_together(PROGRAM, chat)
            until("a log names the remedy", lambda: any("roundtable upgrade finish" in log_of(server) for server in chat.servers))
            for server in chat.servers:
                until(f"{server.name} answers", lambda server=server: operation_of(chat, server).get("data_version") == "0.8")
                self.assertFalse(is_ready(chat, server))

        begin_trial()
        self.replace_together(OLDER, chat)
        self.await_writes()
        begin_trial()
        chat.operate("upgrade", "finish", "--yes")
        self.check(chat.wait())

    def test_a_running_peer_of_an_older_release_is_refused(self):
        [chat] = self.found(OLDER, 3)
        upgraded, *others = chat.servers
        stop(upgraded)
        upgraded.start()
        until("the log names the remedy", lambda: REMEDY.search(log_of(upgraded)))
        self.await_writes()
        self.assertFalse(is_ready(chat, upgraded))
        stop(*others)
        for server in others:
            server.start()
        self.check(chat.wait())

    def test_a_running_site_of_an_older_release_is_refused(self):
        sites = oslo, lyon = self.found(OLDER, 1, 1)
        self.replace_together(PROGRAM, oslo)
        until("the log names the remedy", lambda: REMEDY.search(log_of(oslo.servers[0])))
        self.assertNotEqual(links_of(oslo.wait())["lyon"]["state"], "up")
        self.replace_together(PROGRAM, lyon)
        wait_for_links([site.wait() for site in sites])
        self.check(*sites)
