"""Commands that delete, displace or end a protection: their plans, the operator's consent, and the way back."""

import json
import re

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run
from tests.harness.servers import until
from tests.operation import random_operator


def id_of(machine):
    return json.loads(machine.operate("status", "--format", "json").stdout)["cluster_id"]


class Consequences(MachineCase):
    def test_a_random_operator_meets_no_surprise(self):
        for seed in random_operator.SEEDS_OF_CI:
            kind, story = random_operator.play(seed)
            self.assertIsNone(kind, f"seed {seed}\n{story}")

    def test_a_take_over_needs_evidence_and_can_be_undone(self):
        (real, trial), place = self.machines(2), self.folder()
        real.set_up("init", "--backup-to", place)
        Bot(real, "bot").post(real, "lobby", "the contract")
        real.back_up()
        trial.set_up("init", "--restore", place, "--key-file", real.key)
        real_id, trial_id, source = id_of(real), id_of(trial), [place, "--key-file", real.key]
        self.assertIn("writes no backups there now", trial.operate("explain", "--check", code=1).stdout)
        self.assertIn(f"answers at {real.address}", trial.operate("backups", "take-over", real_id, "--yes", code=1).stderr)

        restored_ms = json.loads((trial.data / "original.json").read_text())["restored_ms"]
        until("the real chat has a later backup", lambda: real.back_up() and real.last_backup() * 1000 > restored_ms)
        real.close()
        self.assertRegex(trial.operate("backups", "take-over", real_id, code=1).stderr, r"(?s)has made \d+ backup.*--yes")
        self.assertIn("Nothing was changed", trial.operate("backups", "take-over", real_id, "--yes", "--dry-run").stderr)
        self.assertNotIn("taken over", run("backups", "list", *source).stdout)
        trial.operate("backups", "take-over", real_id, "--yes")
        trial.back_up()
        self.assertIn(f"accepted: This chat replaces the chat {real_id}", trial.operate("audit").stdout)
        self.assertIn(trial_id, run("backups", "try", *source).stdout)

        real.set_up("init", code=None)  # Fails if the trial, which looks for this machine, is the first to meet it.
        until("the real chat notices", lambda: "has taken over" in real.operate("explain").stdout)
        real.operate("explain", "--check", code=1)
        trial.close()
        real.operate("backups", "take-over", trial_id, "--yes")
        self.assertIn(real_id, run("backups", "try", *source).stdout)
        self.assertNotIn("another chat", real.operate("explain").stdout)

    def test_a_backup_location_that_leaves_the_settings_file_is_reported(self):
        [chat] = self.machines(1)
        chat.set_up("init", "--backup-to", self.folder())
        chat.back_up()
        for _ in range(2):
            chat.restart(backup_to=None)
            self.assertIn("writes no backups there now", chat.operate("explain", "--check", code=1).stdout)
        chat.operate("settings", "set", "backup-to", "none", "--yes")
        self.assertNotIn("writes no backups there now", chat.operate("explain").stdout)

    def test_the_end_of_backups_is_announced_and_reported_until_it_is_chosen(self):
        [chat], place = self.machines(1), self.folder()
        chat.set_up("init")
        chat.restart(local_backups=None)  # As on a machine that version 0.9 has set up.
        chat.operate("settings", "set", "backup-to", place)
        chat.back_up()
        for manifest in list(place.glob("backups/*/done/*"))[:1]:
            manifest.with_name("2020" + manifest.name[4:]).write_bytes(manifest.read_bytes())
        self.assertIn("soon deletes 1 of them", chat.operate("settings", "set", "backup-every", "1h", code=1).stderr)
        next(place.glob("backups/*/done/2020*")).unlink()
        self.assertIn("ends the automatic backups", chat.operate("settings", "unset", "backup-to", code=1).stderr)
        chat.operate("settings", "unset", "backup-to", "--yes")
        self.assertIn("writes no backups there now", chat.operate("explain", "--check", code=1).stdout)
        chat.operate("settings", "set", "backup-to", "none")
        self.assertNotIn("writes no backups there now", chat.operate("explain").stdout)

        next(path for path in place.glob("backups/*/data/**/*") if path.is_file()).unlink()
        self.assertIn("1 backup cannot be restored", run("backups", "list", place, "--key-file", chat.key, code=1).stderr)

    def test_an_erasure_needs_consent_and_a_dry_run_changes_nothing(self):
        [chat] = self.machines(1)
        chat.set_up("init")
        bot, reader = Bot(chat, "bot"), Bot(chat, "reader")
        for text in ("one", "two"):
            bot.post(chat, "lobby", text)
        for flags in ([], ["--messages"]):
            said = chat.operate("user", "remove", "bot", *flags, "--dry-run").stderr
            self.assertEqual(re.findall(r"\d+ messages", said), ["2 messages"] * len(flags))
        self.assertIn("add --yes", chat.operate("user", "remove", "bot", "--messages", code=1).stderr)
        self.assertEqual(bot.texts(chat, "lobby"), ["one", "two"])
        self.assertNotIn("warning", chat.operate("user", "remove", "bot", "--messages", "--yes").stderr)
        until("the messages are gone", lambda: not any(reader.texts(chat, "lobby")))
        self.assertIn("accepted: This deletes up to 2 messages", chat.operate("audit").stdout)

    def test_a_folder_loses_its_key_only_with_consent(self):
        [chat] = self.machines(1)
        chat.set_up("init")
        chat.close()
        seal = ["key", "seal", chat.data, "--old-key-file", chat.key]
        self.assertIn("add --yes", run(*seal, code=1).stderr)
        run("verify", chat.data, "--key-file", chat.key)
        run(*seal, "--yes")
        run("verify", chat.data)

    def test_a_restored_chat_notices_that_its_address_is_that_of_a_lost_server(self):
        (old, new), place = self.machines(2), self.folder()
        old.set_up("init", "--backup-to", place, "--chat-url", f"https://{old.address}/")
        old_id = id_of(old)
        old.back_up()
        old.close()
        self.assertIn("does not answer", new.set_up("init", "--restore", place, "--key-file", old.key).stderr)
        self.assertIn("add --yes", new.operate("backups", "take-over", old_id, code=1).stderr)
        new.operate("backups", "take-over", old_id, "--yes")
        self.assertIn(f"leads to {old.address}", new.operate("explain", "--check", code=1).stdout)
        new.operate("settings", "set", "chat-url", f"https://{new.address}/")
        self.assertNotIn("leads to", new.operate("explain").stdout)
