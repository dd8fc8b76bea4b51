"""What an operator means to keep stays: protected rooms, and the files of a removed server. Seconds stand for days."""

import os

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, tokens_in
from tests.harness.servers import until
from tests.operation.test_settings import change, let_pass, shown


class Retention(MachineCase):
    def assert_only_legal_is_kept(self, bot, machine):
        bot.post(machine, "lobby", "lunch?")
        until("retain has deleted a later message", lambda: not bot.texts(machine, "lobby"))
        self.assertEqual(bot.texts(machine, "legal"), ["the contract"])

    def chat_with_contract(self, *flags):
        [chat] = self.machines(1)
        chat.set_up("init", *flags)
        bot = Bot(chat, "bot")
        bot.post(chat, "legal", "the contract")
        bot.post(chat, "standup", "done")
        return chat, bot

    def test_the_list_changes_by_item_and_a_protection_ends_only_with_consent(self):
        chat, _ = self.chat_with_contract()
        chat.restart(retain_room="legal=forever")
        change(chat, "retain=90d", "retain-room=standup=7d")
        self.assertEqual(shown(chat, "retain-room"), [("legal=forever,standup=7d", "chat")])
        for value, reason in [
            ("legal=30d,legal=forever", "twice"),
            ("lobby=default", "has no room"),
            ("legal=default", "shortens the retention of 1 room"),
            ("legal=10y", "shortens the retention of 1 room"),
            ("none", "shortens the retention of 1 room"),
        ]:
            self.assertIn(reason, change(chat, "retain-room", value, code=1))
        change(chat, "retain-room", "standup=default")
        self.assertEqual(shown(chat, "retain-room"), [("legal=forever", "chat")])

    def test_retain_deletes_nothing_while_a_protected_room_is_unknown(self):
        chat, bot = self.chat_with_contract()
        chat.restart(retain="1s", retain_room="legl=10y")
        self.assertIn("retain-room protects legl", chat.operate("explain", "--check", code=1).stdout)
        let_pass(3)
        self.assertEqual(bot.texts(chat, "legal"), ["the contract"])
        change(chat, "retain-room", "legl=default,legal=10y", "--yes")
        self.assert_only_legal_is_kept(bot, chat)
        self.assertNotIn("retain-room protects", chat.operate("explain").stdout)

    def test_a_restored_chat_spares_the_rooms_of_the_lost_machines_flag(self):
        (old, new), place = self.machines(2), self.folder()
        old.set_up("init", "--backup-to", place)
        bot = Bot(old, "bot")
        bot.post(old, "legal", "the contract")
        old.restart(retain_room="legal=10y")
        change(old, "retain=1s", "--yes")
        old.back_up()
        old.close()
        new.set_up("init", "--restore", place, "--key-file", old.key)
        self.assert_only_legal_is_kept(bot, new)

    def test_a_server_is_removed_only_when_the_others_have_its_files(self):
        old, new = self.machines(2)
        old.set_up("init")
        bot = Bot(old, "bot")
        for _ in range(20):
            self.upload(bot, old, os.urandom(500_000))
        new.set_up("join", *tokens_in(old.operate("invite", "--server")))
        old.operate("member", "remove", old.name, "--wait-ms", "120000")
        old.close()
        self.assertEqual(sum(path.name[0].isdigit() for path in (new.data / "files").iterdir()), 20)
