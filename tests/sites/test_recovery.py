"""Sites that are restored, replaced by mistake, or removed with their backups."""

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.offices import wait_for_links
from tests.harness.servers import Client, until

JSON = {"Content-Type": "application/json"}


class Recovery(MachineCase):
    def link(self, main, lyon):
        said = lyon.set_up("join", tokens_in(main.operate("invite", "--server"))[0], "--site", "lyon").stdout
        wait_for_links([main, lyon])
        return said

    def test_a_trial_does_not_displace_a_site_and_a_mistake_can_be_undone(self):
        (main, lyon, trial), backup = self.machines(3), self.folder() / "backup"
        main.set_up("init")
        self.link(main, lyon)
        ann, bob = Bot(main, "ann"), Bot(lyon, "bob")
        bob.post(lyon, "shop", "before")
        run("backup", lyon.data, backup, "--key-file", lyon.key)
        trial.set_up("init", "--restore", backup, "--key-file", main.key)
        self.assertIn("lyon still runs", trial.operate("site", "resume", "--yes", code=1).stderr)
        self.assertIn("linked already", lyon.operate("site", "resume").stdout)

        # The real site is only switched off.
        bob.post(lyon, "shop", "real")
        lyon.close()
        trial.operate("site", "resume")
        bob.post(trial, "shop", "trial")
        until("the first site has it", lambda: "trial" in ann.texts(main, "shop"))
        lyon.set_up("init")
        until("the real site notices", lambda: "replaced by a restored copy" in lyon.operate("explain").stdout)
        self.assertEqual(bob.ask(lyon, "POST", "rooms/shop/messages", b"lost")[0], 409)

        self.assertIn("lyon still runs", lyon.operate("site", "resume", code=1).stderr)
        trial.close()
        lyon.operate("site", "resume")
        bob.post(lyon, "shop", "again")
        until("both agree", lambda: sorted(ann.texts(main, "shop")) == sorted(bob.texts(lyon, "shop")) == ["again", "before", "real", "trial"])

    def test_a_first_site_returns_from_a_backup_that_is_older_than_the_link(self):
        (main, lyon, spare), backup = self.machines(3), self.folder() / "backup"
        main.set_up("init")
        ann = Bot(main, "ann")
        ann.ask(main, "POST", "rooms", '{"title": "board", "private": true}', JSON)
        for room in ("plans", "board"):
            ann.post(main, room, "in the backup")
        run("backup", main.data, backup, "--key-file", main.key)
        ann.post(main, "plans", "before the link")
        self.link(main, lyon)
        bob = Bot(lyon, "bob")
        bob.post(lyon, "plans", "from lyon")
        bob.post(lyon, "shop", "at lyon")
        main.close()

        spare.set_up("init", "--restore", backup, "--key-file", main.key)
        ann.post(spare, "plans", "while alone")
        self.assertIn("--to HOST:PORT", spare.operate("site", "resume", code=1).stderr)
        spare.operate("site", "resume", "--to", lyon.address)
        wait_for_links([spare, lyon])
        plans = sorted(["in the backup", "before the link", "from lyon", "while alone"])
        until("both have all", lambda: sorted(ann.texts(spare, "plans")) == sorted(bob.texts(lyon, "plans")) == plans)
        ann.post(spare, "shop", "from main")
        self.assertEqual([ann.texts(spare, "board"), bob.texts(lyon, "shop")], [["in the backup"], ["at lyon", "from main"]])
        self.assertGreaterEqual(bob.ask(lyon, "GET", "rooms/board/messages")[0], 403)

    def test_a_restored_first_site_makes_no_account_before_it_has_met_another_site(self):
        (main, lyon, spare), backup = self.machines(3), self.folder() / "backup"
        main.set_up("init")
        self.link(main, lyon)
        run("backup", main.data, backup, "--key-file", main.key)
        kim = Bot(lyon, "kim")
        main.close()
        lyon.close()
        spare.set_up("init", "--restore", backup, "--key-file", main.key)
        spare.operate("site", "resume", "--yes")
        until("it goes on alone", lambda: "this site is linked" in spare.operate("site", "list").stdout)
        self.assertIn("another site may have an account", spare.operate("user", "add", "kim", "--bot", code=1).stderr)
        lyon.boot()
        until("it makes accounts again", lambda: spare.operate("user", "add", "lee", "--bot", code=None).returncode == 0)
        spare.operate("user", "add", "kim", "--bot", code=1)
        kim.post(lyon, "shop", "still mine")

    def test_removing_the_site_with_the_backups_needs_consent_and_is_reported(self):
        main, lyon = self.machines(2)
        main.set_up("init", "--backup-to", self.folder())
        self.assertIn("makes a backup now", self.link(main, lyon))
        self.assertRegex(lyon.operate("site", "remove", "main", code=1).stderr, "(?s)main makes backups, and lyon makes them only on its own machines.*--yes")
        until("the sites can hand over", lambda: lyon.operate("site", "remove", "main", "--yes", code=None).returncode == 0)
        self.assertIn("writes no backups there now", lyon.operate("explain", "--check", code=1).stdout)
        lyon.operate("settings", "set", "backup-to", self.folder())
        self.assertNotIn("backup-to", lyon.operate("explain").stdout)

    def test_the_last_whole_copy_of_a_private_room_is_not_dropped_silently(self):
        main, lyon = self.machines(2)
        main.set_up("init")
        self.link(main, lyon)
        ann, bob = Bot(main, "ann"), Bot(lyon, "bob")
        ann.ask(main, "POST", "rooms", '{"title": "board", "private": true}', JSON)
        with Client(main, "ann", ann.token, ["board"]) as member:
            until("bob is known", lambda: "bob" in main.operate("user", "list").stdout)
            member.ask("INVITE", room_id="board", content={"user": "bob"})
        ann.post(main, "board", "the contract")
        until("lyon has a copy", lambda: bob.ask(lyon, "GET", "rooms/board/messages")[1].get("messages"))
        # Releases before 0.10 did that.
        lyon.restart(plant="MirrorRetains")
        lyon.operate("settings", "set", "retain", "1s", "--yes")
        # These messages expire too. In a private room of lyon, main has no copy of them that could be counted.
        bob.ask(lyon, "POST", "rooms", '{"title": "shop", "private": true}', JSON)
        until("lyon has dropped it", lambda: bob.post(lyon, "shop", "time passes") and not bob.texts(lyon, "board"))

        for words in (["room", "move", "bord", "--to", "lyon"], ["room", "move", "board", "--to", "lion"], ["site", "remove", "mian"]):
            lyon.operate(*words, "--dry-run", code=1)
        self.assertIn("1 old message in 1 room", lyon.operate("room", "move", "board", "--to", "lyon", "--yes").stderr)
        for words in (["user", "move", "ann", "--to", "lyon"], ["site", "remove", "main"]):
            self.assertIn("1 old message in 1 room", lyon.operate(*words, code=1).stderr)
        self.assertEqual(ann.texts(main, "board"), ["the contract"])
