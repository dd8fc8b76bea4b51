"""A data folder knows its cluster: the members' addresses, and the chat-wide flags of `init`."""

import contextlib
import json
import re

from tests.harness.bots import Bot
from tests.harness.browser import DIRECT
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import free_port, until


def has_link(machine):
    sites = json.loads(machine.operate("status", "--format", "json").stdout)["operation"].get("sites", {})
    return [link["state"] for link in sites.get("links", [])] == ["up"]


def passes_check(machine):
    return machine.operate("explain", "--check", code=None).returncode == 0


def settings_of(machine):
    rows = map(json.loads, machine.operate("settings", "--format", "json").stdout.splitlines())
    return {row["name"]: row["value"] for row in rows}


def authority_of(machine):
    with DIRECT.open(f"http://{machine.address}/certificate/authority.crt") as answer:
        return answer.read()


class Addresses(MachineCase):
    def test_after_a_power_cut_a_dead_machine_keeps_its_pages_and_its_place_in_the_authority(self):
        first, second, third = self.found(self.machines(3))
        bot, authority = Bot(first, "bot"), authority_of(third)
        for machine in (first, second, third):
            machine.close()
        first.boot()
        second.boot()
        for machine in (first, second):
            until("the majority is back", machine.is_ready)
            self.assertEqual(authority_of(machine), authority)
            for address, status in ((third.address, 426), ("stranger.test", 403)):
                with contextlib.closing(bot.connect(machine)) as connection:
                    connection.request("GET", "/ws", headers={"Origin": f"https://{address}"})
                    self.assertEqual(connection.getresponse().status, status)
        self.assertIn(third.address, first.operate("invite").stdout)
        self.assertIn(f"{third.address} does not answer", first.operate("invite", "--authority").stderr)
        invitation = first.operate("invite", "--server")
        self.assertIn(third.address, tokens_in(invitation)[0])
        self.assertIn(f"{third.address} is down", invitation.stderr)
        first.restart(peers=None)
        self.assertIn(third.address, (first.folder / "settings.json").read_text())

    def test_a_majority_of_folders_needs_no_peers_also_after_snapshots(self):
        *old, new = self.machines(4)
        first, second, third = self.found(old)
        for machine in (second, third):
            machine.restart(compact_after=10)
        bot = Bot(first, "bot")
        for number in range(40):
            bot.post(second, "lobby", str(number))
        until("a snapshot has replaced the log", lambda: "is saved and replaces" in (second.folder / "server.log").read_text())
        for machine in old:
            machine.close()
            machine.edit(peers=None)
        second.draw_address()
        second.edit(advertise=second.address, listen=second.address)
        for machine in (second, third):
            machine.boot()
        until("the two form the cluster", lambda: second.is_ready() and third.is_ready())
        self.assertEqual(len(bot.texts(third, "lobby")), 40)

        # Neither server has met the third voter since its start.
        until("explain has the remedy", lambda: "--replace n1" in third.operate("explain", "--check", code=1).stdout)
        new.set_up("join", tokens_in(third.operate("invite", "--server"))[0], "--replace", "n1")
        until("all is well", lambda: passes_check(third))

    def test_the_first_machine_moves_only_to_an_address_that_the_others_reach(self):
        first, second, third = self.machines(3)
        self.found([first, second, third], "--chat-url", f"https://{first.address}/")
        refused = run("init", "--dir", first.folder, "--move", "--advertise", f"127.0.0.1:{free_port()}", "--listen", first.address, code=1)
        self.assertIn("keeps its former address", refused.stderr)
        until("it is back", first.is_ready)

        first.draw_address()
        self.assertIn("--move", first.set_up("init", code=2).stderr)
        moved = run("init", "--dir", first.folder, "--move", "--advertise", first.address)
        self.assertIn(f"roundtable settings set chat-url https://{first.address}/", moved.stderr)
        first.operate("settings", "set", "chat-url", f"https://{first.address}/")
        until("all is well", lambda: passes_check(second))
        self.assertRegex(third.operate("member", "list").stdout, f"n1 .*{first.address}")

    def test_a_restore_names_the_take_over_although_nothing_is_shared(self):
        old, new = self.machines(2)
        old.set_up("init")
        original = json.loads(old.operate("status", "--format", "json").stdout)["cluster_id"]
        old.close()
        printed = new.set_up("init", "--restore", old.data, "--key-file", old.key).stdout
        self.assertEqual(re.findall(r"roundtable backups take-over (\w+)", printed), [original])
        new.operate("backups", "take-over", original, "--yes")

    def test_a_surviving_folder_has_the_flags_that_the_chat_does_not_override(self):
        (old, new), place = self.machines(2), self.folder()
        old.set_up("init", "--backup-to", place, "--backup-keep", "3", "--chat-url", "https://chat.test/")
        old.operate("settings", "set", "backup-keep", "9")
        original = json.loads(old.operate("status", "--format", "json").stdout)["cluster_id"]
        old.close()
        self.assertIn(f"name {old.data}", new.set_up("init", "--restore", old.folder, "--key-file", old.key, code=1).stderr)
        new.set_up("init", "--restore", old.data, "--key-file", old.key)
        self.assertIn("writes no backups there now", new.operate("explain", "--check", code=1).stdout)
        self.assertIn("nothing to take over", new.operate("backups", "take-over", original[::-1], code=1).stderr)
        new.operate("backups", "take-over", original, "--yes")
        values = settings_of(new)
        self.assertEqual([values[name] for name in ("backup-to", "backup-keep", "chat-url")], [str(place), "9", "https://chat.test/"])
        self.assertNotIn("backup_keep", (new.folder / "settings.json").read_text())

    def test_sites_that_have_both_moved_are_linked_again(self):
        main, lyon, second = self.machines(3)
        lyon.set_up("join", tokens_in(main.set_up("init"))[0], "--site", "lyon")
        main.close()
        lyon.draw_address()
        lyon.set_up("init", "--move")
        second.set_up("join", tokens_in(lyon.operate("invite", "--server"))[0])
        main.draw_address()
        main.set_up("init", "--move")
        until("explain has the remedy", lambda: "roundtable site resume --to" in main.operate("explain").stdout)
        self.assertIn("is not used", main.operate("site", "resume", "--to", main.address).stderr)
        # This server does not lead.
        main.operate("site", "resume", "--to", second.address)
        until("all is well", lambda: passes_check(main))

    def test_a_restored_site_finds_a_leader_that_is_newer_than_the_backup(self):
        (main, lyon, second, third, spare), place = self.machines(5), self.folder()
        lyon.set_up("join", tokens_in(main.set_up("init", "--backup-to", place))[0], "--site", "lyon")
        until("the sites are linked", lambda: has_link(main))
        main.back_up()
        main.close()
        for machine in (second, third):
            machine.set_up("join", tokens_in(lyon.operate("invite", "--server"))[0])
        until("three servers vote", lambda: "all 3 voters are up" in lyon.operate("explain").stdout)
        lyon.close()
        until("another server leads", lambda: "You can write" in second.operate("explain", code=None).stdout)
        lyon.boot()
        until("the only server in the backup follows", lyon.is_ready)
        spare.set_up("init", "--restore", place, "--key-file", main.key)
        spare.operate("site", "resume")
        until("the sites are linked again", lambda: has_link(spare))

    def test_a_trial_does_not_displace_a_site_that_resumed_after_the_backup(self):
        (lost, lyon, real, trial), place, later_place = self.machines(4), self.folder(), self.folder()
        lyon.set_up("join", tokens_in(lost.set_up("init", "--backup-to", place))[0], "--site", "lyon")
        lost.back_up()
        lost.close()
        lyon.close()
        real.set_up("init", "--restore", place, "--key-file", lost.key, "--backup-to", later_place)
        generation = real.back_up()
        real.operate("site", "resume", "--yes")
        trial.set_up("init", "--restore", later_place, "--key-file", lost.key, "--generation", generation)
        self.assertIn(f"still runs, and answers at {real.address}", trial.operate("site", "resume", "--yes", code=1).stderr)

    def test_each_word_for_off_works_in_init_and_in_the_settings(self):
        (chat,) = self.machines(1)

        def assert_all_are_off():
            values = settings_of(chat)
            self.assertEqual([values["backup-to"], values["chat-url"], values["guests"]], ["none", "none", "no"])

        chat.set_up("init", "--backup-to", "off", "--chat-url", "no")
        assert_all_are_off()
        chat.operate("settings", "set", f"backup-to={self.folder()}", "guests=none")
        self.assertRegex(chat.set_up("init", "--backup-to", "None", code=1).stderr, "(?s)ends the automatic backups.*--yes to roundtable settings")
        chat.operate("settings", "set", "backup-to=None", "--yes")
        assert_all_are_off()
        self.assertIn("cannot be turned off", chat.operate("settings", "set", "backup-every=off", code=1).stderr)
