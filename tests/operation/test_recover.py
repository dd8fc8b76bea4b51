"""`roundtable recover` brings a chat back that has lost two of its three machines."""

import http.client
import json
import shutil
import subprocess
import tempfile
from unittest import mock

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.servers import ENV, PROGRAM, ROOT, until


def recover(machine, *flags, code=0):
    return run("recover", "--dir", machine.folder, *flags, code=code)


def status_of(machine):
    return json.loads(machine.operate("status", "--format", "json", code=None).stdout or '{"operation": {}}')


def id_of(machine):
    return status_of(machine)["cluster_id"]


def successor_of(machine):
    return status_of(machine)["operation"].get("successor", {}).get("cluster")


def kill_recovery_at(machine, words):
    """Kills the command as soon as it has printed `words`."""
    command = [PROGRAM, "recover", "--dir", machine.folder, "--yes"]
    with subprocess.Popen(command, env=ENV, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        printed = ""
        for line in process.stdout:
            printed += line
            if words in line:
                process.kill()
                break
    assert words in printed, printed


class Recover(MachineCase):
    def test_the_survivor_has_all_it_acknowledged_and_old_machines_do_no_harm(self):
        place = self.folder()
        first, second, third, new = self.machines(4)
        self.found([first, second, third], "--backup-to", place)
        bot, leaver = Bot(first, "bot"), Bot(first, "leaver")
        bot.post(first, "lobby", "in the backup")
        first.back_up()
        first.operate("user", "disable", "leaver")
        bot.post(first, "lobby", "only in the folder")

        # The first machine has no peers in its settings.
        first.close()
        self.assertIn("nothing to recover", recover(first, "--yes", code=1).stderr)

        second.close()
        third.close()
        until("explain has the remedy", lambda: "roundtable recover" in first.operate("explain").stdout)
        asked = recover(first, code=1)
        self.assertRegex(asked.stdout, r"folder \S+/data .*will be used\nnewest backup in ")
        self.assertRegex(asked.stderr, r"(?s)are gone.*add --yes")
        self.assertEqual(list(first.folder.glob("data.*")), [])

        kill_recovery_at(first, "The old data folder is now")
        done = recover(first, "--yes")
        self.assertEqual(bot.texts(first, "lobby"), ["in the backup", "only in the folder"])
        self.assertEqual(leaver.refusal(first, "GET", "rooms/lobby/messages")[0], 401)
        run("verify", min(first.folder.glob("data.before-recovery-*")), "--key-file", first.key)

        self.assertIn("move its data folder away", recover(second, "--yes", code=1).stderr)
        self.assertIn("from before a recovery", third.set_up("init", code=1).stderr)
        until("the old server has stopped serving", lambda: successor_of(second) == id_of(first))
        self.assertIn(f"has taken over, and was last seen at {first.address}", second.operate("explain", "--check", code=1).stdout)
        until("the recovered chat notices", lambda: "from before the recovery runs" in first.operate("explain").stdout)
        self.assertIn("still runs", third.operate("backups", "take-over", id_of(first), "--yes", code=1).stderr)
        third.close()
        second.close()
        self.assertRegex(second.set_up("join", tokens_in(done)[0], code=1).stderr, "(?s)has taken over.*add --yes")
        shutil.rmtree(second.data)
        for machine, token in zip((second, new), tokens_in(done), strict=True):
            machine.set_up("join", token)
        bot.post(new, "lobby", "afterwards")
        first.back_up()
        until("all is well", lambda: first.operate("explain", "--check", code=None).returncode == 0)
        self.assertEqual(len(bot.texts(first, "lobby")), 3)

    def test_an_empty_server_joins_the_recovered_chat_although_an_old_server_dials_it_first(self):
        old, emptied, survivor = self.found(self.machines(3))
        old.close()
        emptied.close()
        recover(survivor, "--yes")
        new_id = id_of(survivor)
        # Founders name each other as peers.
        old.edit(peers=f"{emptied.address},{survivor.address}")
        old.boot()
        until("the old server has stopped serving", lambda: successor_of(old) == new_id)
        survivor.close()
        shutil.rmtree(emptied.data)
        emptied.edit(peers=f"{old.address},{survivor.address}")
        with mock.patch.dict(ENV, RUST_LOG="debug"):
            emptied.boot()
        log = emptied.folder / "server.log"
        until("the empty server has turned the old one away", lambda: "does not know its cluster yet" in log.read_text())
        survivor.boot()
        self.assertEqual(until("the empty server knows a chat", lambda: status_of(emptied).get("cluster_id")), new_id)

    def test_old_machines_stop_send_their_clients_on_and_serve_again_after_an_undo(self):
        *old, survivor = self.found(self.machines(3))
        bot = Bot(survivor, "bot")
        bot.post(survivor, "lobby", "shared")
        for machine in old:
            machine.close()
        recover(survivor, "--yes")
        new_id = id_of(survivor)
        for machine in old:
            machine.boot()
        until("both have stopped", lambda: all(successor_of(machine) == new_id for machine in old))
        self.assertEqual(bot.ask(old[0], "POST", "rooms/lobby/messages", b"lost")[0], 503)
        page = self.closing(http.client.HTTPConnection(old[0].address))
        page.request("GET", "/")
        self.assertEqual(page.getresponse().getheader("Location"), f"https://{survivor.address}/#from=old-server")
        survivor.operate("settings", "set", "guests", "yes")
        with tempfile.TemporaryFile() as line:
            line.write(b"sent on\n")
            line.seek(0)
            run("client", "--name", "guest", "--connect", old[0].address, "--key-file", survivor.key, stdin=line)
        self.assertEqual(bot.texts(survivor, "lobby"), ["shared", "sent on"])
        for machine in (old[0], survivor):
            self.assertRegex(machine.operate("explain", "--check", code=1).stdout, "Keep (this|the recovered) chat.* roundtable export")
        self.assertIn("outdated copy", run("user", "add", "dave", "--invite", "--dir", old[0].folder, code=1).stderr)

        survivor.close()
        for machine in old:
            machine.close()
            machine.boot()
        until("both remember", lambda: all(successor_of(machine) == new_id for machine in old))
        self.assertFalse(old[0].is_ready())
        self.assertIn("finds no copy of that chat", recover(old[0], "--yes", code=1).stderr)
        self.assertIn("--yes", old[0].operate("backups", "take-over", new_id, code=1).stderr)
        old[0].operate("backups", "take-over", new_id, "--yes")
        until("both serve", lambda: all(machine.is_ready() for machine in old))
        self.assertEqual(bot.texts(old[1], "lobby"), ["shared"])
        survivor.boot()
        until("the former successor has stopped", lambda: successor_of(survivor) == id_of(old[0]))
        run("settings", "set", "rooms-max=77", "--dir", old[0].folder)
        self.assertRegex(run("explain", "--dir", old[0].folder).stdout, "Keep (this chat|the chat on n[12])")

    def test_a_second_recovery_takes_the_successor_and_stops_at_diverged_copies(self):
        (old, survivor), place = self.machines(2), self.folder()
        self.found([old, survivor], "--backup-to", place)
        bot = Bot(old, "bot")
        bot.post(survivor, "lobby", "shared")
        old_id, lagging = id_of(old), self.folder() / "lagging"
        run("backup", survivor.data, lagging)
        bot.post(old, "lobby", "only in the old chat")
        old.close()
        survivor.close()
        shutil.rmtree(survivor.data)
        for generation in place.glob("backups/*/done/*"):
            generation.unlink()
        recover(survivor, "--yes", "--from", lagging)
        bot.post(survivor, "lobby", "recovered")
        survivor.back_up()
        survivor.close()
        shutil.rmtree(survivor.data)
        recover(survivor, "--yes")
        self.assertEqual(bot.texts(survivor, "lobby"), ["shared", "recovered"])
        survivor.back_up()
        new_id = id_of(survivor)
        survivor.wipe()

        refused = recover(old, "--yes", code=1)
        self.assertRegex(refused.stdout, rf"{old_id} +0 .*\n.*{new_id} +2 ")
        self.assertIn("have diverged", refused.stderr)
        recover(old, "--yes", "--chat", new_id)
        self.assertEqual(bot.texts(old, "lobby"), ["shared", "recovered"])

    def test_a_kept_folder_does_not_hide_the_backups_of_its_successor(self):
        (old, survivor), place = self.machines(2), self.folder()
        self.found([old, survivor], "--backup-to", place)
        bot = Bot(survivor, "bot")
        old.close()
        recover(survivor, "--yes")
        bot.post(survivor, "lobby", "in the backup")
        survivor.back_up()
        survivor.close()
        shutil.rmtree(survivor.data)
        unmounted = place.rename(self.folder() / "unmounted")
        self.assertIn("finds no copy of that chat", recover(survivor, "--yes", code=1).stderr)
        unmounted.rename(place)
        survivor.edit(backup_to=None)
        recover(survivor, "--yes", "--from", place)
        self.assertEqual(bot.texts(survivor, "lobby"), ["in the backup"])
        # The backup has brought the flag of its machine.
        survivor.back_up()

    def test_a_kept_folder_does_not_hide_that_two_chats_have_diverged(self):
        (old, survivor), place = self.machines(2), self.folder()
        self.found([old], "--backup-to", place)
        bot, old_id = Bot(old, "bot"), id_of(old)
        old.back_up()
        old.close()
        survivor.set_up("init", "--restore", place, "--key-file", old.key)
        survivor.operate("backups", "take-over", old_id, "--yes")
        bot.post(survivor, "lobby", "only in the successor")
        survivor.back_up()
        survivor.close()
        old.set_up("init")
        bot.post(old, "lobby", "only in the old chat")
        old.back_up()
        old.close()
        old.data.rename(old.folder / "data.before-recovery-2027-01-01T00-00-00Z")
        self.assertIn("have diverged", recover(old, "--yes", code=1).stderr)

    def test_the_remedy_for_a_trial_without_a_majority_names_both_chats(self):
        (original, trial, lost), place = self.machines(3), self.folder()
        self.found([original], "--backup-to", place)
        bot = Bot(original, "bot")
        bot.post(original, "lobby", "shared")
        original.back_up()
        trial.set_up("init", "--restore", place, "--key-file", original.key)
        bot.post(original, "lobby", "only in the original")
        original.back_up()
        original_id, trial_id = id_of(original), id_of(trial)
        original.close()
        trial.operate("settings", "set", "backup-to", place)
        lost.set_up("join", tokens_in(trial.operate("invite", "--server"))[0])
        bot.post(trial, "lobby", "only in the trial")
        lost.wipe()
        until("explain names the trial", lambda: f"recover --chat {trial_id}" in " ".join(trial.operate("explain", code=None).stdout.split()))
        self.assertIn(f"use --chat {original_id}", " ".join(trial.operate("explain", code=None).stdout.split()))
        self.assertIn("have diverged", recover(trial, "--yes", code=1).stderr)
        self.assertRegex(recover(trial, "--dry-run", "--chat", original_id).stdout, rf"{original_id} .*will be used")
        recover(trial, "--yes", "--chat", trial_id)
        self.assertEqual(bot.texts(trial, "lobby"), ["shared", "only in the trial"])

    def test_the_recorded_ancestry_of_version_0_8_is_read(self):
        """The sample has the folder of an old server that has met its successor, and the backups of both chats."""
        sample = self.folder()
        subprocess.run(["tar", "-xzf", ROOT / "tests/releases/data/ancestry-raft.tar.gz", "-C", sample], check=True)
        expected, source = json.loads((sample / "expected.json").read_text()), [sample / "backups", "--key-file", sample / "cluster.key"]
        listed = [json.loads(line) for line in run("backups", "list", *source, "--format", "json").stdout.splitlines()]
        chats = {(row["chat"], row["recoveries"], row["taken_over_by"]) for row in listed}
        self.assertEqual(chats, {(expected["old"], 0, expected["new"]), (expected["new"], 1, None)})
        self.assertRegex(run("backups", "try", *source).stdout, f"(?s){expected['new']}.*messages: 2")
        (machine,) = self.machines(1)
        machine.set_up("init", "--restore", *source)
        self.assertEqual([old["cluster"] for old in status_of(machine)["operation"]["ancestry"]["ancestors"]], [expected["old"], expected["new"]])
        machine.close()
        machine.edit(data=str(sample / "data"))
        machine.boot()
        until("the old server remembers", lambda: successor_of(machine) == expected["new"])

    def test_a_backup_that_is_newer_than_the_survivor_is_used(self):
        place = self.folder()
        first, second, third = self.found(self.machines(3))
        first.operate("settings", "set", "backup-to", place)
        bot = Bot(first, "bot")
        bot.post(third, "lobby", "early")
        third.close()
        until("a leader takes it", lambda: bot.ask(first, "POST", "rooms/lobby/messages", b"late", {"Idempotency-Key": "late"})[0] in (200, 201))
        first.back_up()
        first.wipe()
        second.wipe()
        printed = recover(third, "--yes").stdout
        self.assertRegex(printed, "newest backup in .*will be used")
        self.assertIn("NEW fingerprint", printed)
        self.assertEqual(bot.texts(third, "lobby"), ["early", "late"])
        settings = [json.loads(line) for line in third.operate("settings", "--format", "json").stdout.splitlines()]
        self.assertEqual([row["value"] for row in settings if row["name"] == "backup-to"], [str(place)])

    def test_servers_with_new_disks_are_no_majority(self):
        first, *others = self.found(self.machines(3))
        for machine in others:
            machine.close()
        for machine in others:
            shutil.rmtree(machine.data)
            server = self.enterContext(subprocess.Popen([PROGRAM, "server", "--config", machine.folder / "settings.json"], env=ENV, stderr=subprocess.DEVNULL))
            self.addCleanup(server.kill)
        until("explain knows of the disks", lambda: "only n1 still has the log" in first.operate("explain").stdout)
        self.assertIn("will be used", recover(first, "--yes").stdout)
        until("the empty servers have stopped", lambda: all(successor_of(machine) == id_of(first) for machine in others))

    def test_a_second_survivor_must_be_stopped_first(self):
        first, second, *lost = self.machines(4)
        self.found([first, second, lost[0]])
        lost[1].set_up("join", *tokens_in(first.operate("invite", "--server")))
        for machine in lost:
            machine.close()
        refusals = [recover(machine, "--yes", code=1).stderr for machine in (first, second)]
        self.assertIn("stop its server, and repeat", "".join(refusals))

    def test_a_machine_that_is_not_set_up_is_sent_to_init(self):
        (machine,) = self.machines(1)
        self.assertIn("init --restore", recover(machine, code=2).stderr)
        self.assertFalse(machine.folder.exists())
