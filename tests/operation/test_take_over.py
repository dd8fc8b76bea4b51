"""What a chat does when it meets a trial, or a chat that has taken over from it, and how its machines return."""

import shutil

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, rehearse, run, tokens_in
from tests.harness.servers import until
from tests.operation.test_recover import id_of, recover, status_of, successor_of


def findings_at(machine):
    return machine.operate("explain").stdout


class TakeOver(MachineCase):
    def test_a_healthy_chat_outlives_a_rehearsal_and_a_power_cut_until_the_operator_decides(self):
        (*real, spare), place = self.machines(4), self.folder()
        self.found(real, "--backup-to", place)
        bot, real_id = Bot(real[0], "bot"), id_of(real[0])
        real[0].back_up()
        # The period of service survives a rolling restart.
        for machine in real:
            machine.restart()
        rehearse(spare, shutil.copytree(place, self.folder() / "copy"), real[0].key, real_id)
        spare.boot()
        until("each server has the alarm", lambda: all("rival" in status_of(machine)["operation"] for machine in real))
        for machine in real:
            machine.close()
        for machine in real:
            machine.boot()
        until("the chat serves again", lambda: all(machine.is_ready() for machine in real))
        bot.post(real[1], "lobby", "still served")
        rehearsal = id_of(spare)
        for machine in (real[2], spare):
            until("the alarm names the remedy", lambda machine=machine: f"backups take-over {rehearsal}" in findings_at(machine))
            self.assertNotIn("Keep ", machine.operate("explain", "--check", code=1).stdout)
        self.assertIn("still runs", real[0].operate("backups", "take-over", rehearsal, "--yes", code=1).stderr)

        spare.close()
        real[0].operate("backups", "take-over", rehearsal, "--yes")
        self.assertNotIn("rehearsal", findings_at(real[2]))
        spare.boot()
        until("the rehearsal has stopped", lambda: successor_of(spare) == real_id)
        self.assertEqual([successor_of(machine) for machine in real], [None] * 3)

    def test_a_trial_finds_a_chat_that_has_moved_since_its_backup(self):
        (real, trial), place = self.machines(2), self.folder()
        self.found([real], "--backup-to", place)
        Bot(real, "bot").post(real, "lobby", "hello")
        real.back_up()
        [note] = place.glob("backups/*/addresses_*")
        former = note.read_bytes()
        real.draw_address()
        real.set_up("init", "--move")
        until("the place has the new address", lambda: note.read_bytes() != former)
        trial.set_up("init", "--restore", place, "--key-file", real.key)
        self.assertIn(f"still runs, and answers at {real.address}", trial.operate("backups", "take-over", id_of(real), "--yes", code=1).stderr)

    def test_a_successor_at_a_new_address_stops_the_old_machines_and_each_returns_with_one_command(self):
        *old, new = self.machines(3)
        # Each machine has a backup folder of its own.
        places = [self.folder(), self.folder()]
        self.found(old, "--backup-to", places[0])
        old[1].restart(backup_to=str(places[1]))
        bot, old_id = Bot(old[0], "bot"), id_of(old[0])
        bot.post(old[0], "lobby", "shared")
        old[0].back_up()
        for machine in old:
            machine.close()
        tokens = tokens_in(new.set_up("init", "--restore", places[0], "--key-file", old[0].key, "--backup-to", places[0]))
        self.assertIn(f"This chat is a rehearsal: it was restored from the chat {old_id}", findings_at(new))
        self.assertIn("the token is from a rehearsal", old[1].set_up("join", tokens[0], code=1).stderr)
        new.operate("backups", "take-over", old_id, "--yes")
        for machine in old:
            machine.boot()
        until("both have stopped", lambda: all(successor_of(machine) == id_of(new) for machine in old))

        self.assertIn("nothing was changed", run("join", tokens[0], "--dir", old[1].folder, code=1).stderr)
        for machine, token in zip(reversed(old), tokens, strict=True):
            run("join", token, "--dir", machine.folder, "--yes")
            [kept] = machine.folder.glob("data.before-recovery-*")
            run("verify", kept, "--key-file", machine.key)
        self.assertEqual(bot.texts(old[1], "lobby"), ["shared"])
        self.assertIn(f"taken over by {id_of(new)}", run("backups", "list", places[1], "--key-file", new.key).stdout)
        self.assertIn(str(old[1].data), run("verify", "--dir", old[1].folder).stderr)

    def test_no_advice_keeps_a_trial(self):
        (*real, trial), place = self.machines(4), self.folder()
        self.found(real, "--backup-to", place)
        real[0].back_up()
        real[2].close()
        trial.ip, trial.port, trial.address = real[2].ip, real[2].port, real[2].address
        trial.set_up("init", "--restore", place, "--key-file", real[0].key, "--backup-to", place)
        trial.back_up()
        for machine in (trial, real[0]):
            until("the chats have met", lambda machine=machine: "Stop the rehearsal when you have checked it" in findings_at(machine))
            self.assertNotIn("Keep ", machine.operate("explain", "--check", code=1).stdout)
        trial_id = id_of(trial)
        trial.close()
        real[2].restart()
        until("the real chat names the trial's backups", lambda: f"{trial_id}, which is a rehearsal of this chat" in findings_at(real[0]))

    def test_a_chat_that_has_lost_a_voter_to_its_successor_stops(self):
        *old, survivor = self.found(self.machines(3))
        survivor.close()
        # The survivor finds no other server, as behind a broken cable.
        run("recover", "--dir", survivor.folder, "--yes", is_unplugged=True)
        survivor.close()
        survivor.boot()
        until("the two have stopped", lambda: all(successor_of(machine) for machine in old))
        self.assertIn("nothing to recover", recover(survivor, "--yes", code=1).stderr)
