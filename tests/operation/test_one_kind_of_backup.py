"""Each chat has backups, one by hand is like an automatic one, and going back revives no login."""

import json
import shutil

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.operation.test_recover import id_of, recover
from tests.operation.test_settings import let_pass, shown


def finding_names(machine):
    return [finding["name"] for finding in json.loads(machine.operate("explain", "--format", "json").stdout)]


class Backups(MachineCase):
    def test_a_new_chat_backs_up_to_each_machine_unless_the_operator_says_none(self):
        first, second, other = self.machines(3)
        done = first.set_up("init")
        self.assertIn("does not survive the loss of all these machines", done.stdout)
        second.set_up("join", tokens_in(done)[0])
        bot = Bot(first, "bot")
        bot.post(first, "lobby", "the contract")
        first.back_up()
        self.assertIn("backups_local", finding_names(first))
        for machine in (first, second):
            machine.close()
            self.assertIn("messages: 1\n", run("backups", "try", machine.folder / "backups", "--key-file", machine.key).stdout)
        shutil.rmtree(second.data)
        recover(second, "--yes")
        self.assertEqual(bot.texts(second, "lobby"), ["the contract"])

        self.assertIn("has no backups", other.set_up("init", "--backup-to", "none").stdout)
        self.assertEqual([shown(other, "backup-to")[0][0], (other.folder / "backups").exists()], ["none", False])

    def test_a_backup_by_hand_is_encrypted_and_displaces_no_automatic_one(self):
        (chat, new), copy = self.machines(2), self.folder() / "copy"
        chat.set_up("init")
        bot = Bot(chat, "bot")
        bot.post(chat, "lobby", "the secret contract")
        _, file = self.upload(bot, chat, b"the secret plan")
        chat.back_up()
        run("backup", chat.data, copy, "--key-file", chat.key)
        self.assertEqual([path for path in copy.rglob("*") if path.is_file() and b"the secret" in path.read_bytes()], [])
        self.assertIn("has automatic backups", run("backup", chat.data, chat.folder / "backups", "--key-file", chat.key, code=1).stderr)
        chat.close()
        new.set_up("init", "--restore", copy, "--key-file", chat.key)
        self.assertEqual([bot.texts(new, "lobby")[0], bot.ask(new, "GET", f"files/{file}")[1]], ["the secret contract", b"the secret plan"])

    def test_going_back_keeps_what_was_withdrawn_since(self):
        (chat, new), place = self.machines(2), self.folder()
        chat.set_up("init", "--backup-to", place)
        bots = {name: Bot(chat, name) for name in ("stays", "revoked", "disabled", "removed")}
        index = bots["stays"].post(chat, "lobby", "before")
        let_pass(0.01)
        moment = bots["stays"].ask(chat, "GET", f"rooms/lobby/messages/{index}")[1]["time"]
        bots["stays"].post(chat, "lobby", "the accident")
        for words in (["revoke", "revoked"], ["disable", "disabled"], ["remove", "removed"]):
            chat.operate("user", *words)
        chat.back_up()
        chat.close()
        self.assertIn("keeping 3 later withdrawals", new.set_up("init", "--restore", place, "--key-file", chat.key, "--until", moment).stdout)
        for _ in range(2):
            answers = {name: bot.ask(new, "GET", "me")[0] for name, bot in bots.items()}
            self.assertEqual([name for name, status in answers.items() if status == 200], ["stays"])
            new.restart()
        new.operate("user", "enable", "removed")
        self.assertEqual(bots["removed"].texts(new, "lobby"), ["before"])

    def test_an_earlier_generation_keeps_later_revocations_and_safer_settings(self):
        (chat, new), place = self.machines(2), self.folder()
        chat.set_up("init", "--backup-to", place)
        bot, revoked = Bot(chat, "bot"), Bot(chat, "revoked")
        for room in ("legal", "lobby"):
            bot.post(chat, room, "the contract")
        chat.operate("settings", "set", "retain=1h", "guests=yes", "rooms-max=77")
        first = chat.back_up()
        chat.operate("settings", "set", "retain=2h", "retain-room=legal=forever", "guests=no", "rooms-max=88")
        chat.operate("user", "revoke", "revoked")
        chat.back_up()
        chat.close()
        new.set_up("init", "--restore", place, "--key-file", chat.key, "--generation", first)
        values = [shown(new, name)[0][0] for name in ("retain", "retain-room", "guests", "rooms-max")]
        self.assertEqual([values, revoked.ask(new, "GET", "me")[0]], [["2h", "legal=forever", "no", "77"], 401])

    def test_a_take_over_gives_up_no_backup_and_no_location_that_the_restore_has_not_read(self):
        (chat, new), place = self.machines(2), self.folder()
        chat.set_up("init", "--backup-to", place)
        bot, chat_id = Bot(chat, "bot"), id_of(chat)
        chat.back_up()
        copy = shutil.copytree(place, self.folder() / "copy")
        bot.post(chat, "lobby", "only in the last backup")
        last = chat.back_up()
        chat.close()
        new.set_up("init", "--restore", copy, "--key-file", chat.key)
        self.assertIn(f"leaves {place} and the bucket for files alone", new.operate("backups", "take-over", chat_id, "--yes").stderr)
        self.assertEqual([path.name for path in place.glob("backups/*")], [chat_id])

        new.operate("settings", "set", "backup-to", place)
        new.back_up()
        self.assertIn(f"--chat {chat_id} --all", new.operate("explain").stdout)
        self.assertEqual([path for path in place.glob("backups/*/replaces/*") if last in path.read_text()], [])
