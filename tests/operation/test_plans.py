"""The servers compute and enforce consequences, for requests that no command has checked."""

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run
from tests.harness.offices import wait_for_links
from tests.harness.servers import Cluster, ask_as_operator, until


class Plans(MachineCase):
    def start(self, folder, *flags):
        """A server without a key takes an operator's requests from its own machine."""
        return self.closing(Cluster(folder, ["127.0.0.1"], "--guests", "no", *flags)).wait()

    def restore(self, backup, real):
        folder, real_id = self.folder(), ask_as_operator(real, "STATUS")["cluster_id"]
        run("restore", backup, folder / "n1")
        return self.start(folder, "--recover", real_id), real_id

    def test_no_step_of_a_take_over_displaces_a_running_chat(self):
        real, place = self.start(self.folder()), self.folder()
        real.operate("settings", "set", "backup-to", place)
        Bot(real, "bot").post(real.servers[0], "lobby", "the contract")
        real.operate("backups", "now")
        trial, real_id = self.restore(place, real)
        question = {"intent": {"kind": "take_over", "from": real_id}}
        self.assertIn(real.servers[0].address, ask_as_operator(trial, "STATUS", question)["plan"]["veto"])
        # The requests of the command of 0.5.0.
        steps = {"SETTINGS": {"values": {"backup-to": str(place)}, "attempt": 7}, "STATUS": {"id": 7, "task": {"take_over": {"from": real_id}}}}
        for kind, content in steps.items():
            until(f"{kind} is refused", lambda kind=kind, content=content: ask_as_operator(trial, kind, content).get("cause") == "still_runs")
        # A trial may choose the same place for backups of its own.
        trial.operate("settings", "set", "backup-to", place)

        real.close()
        self.assertIn("takes over", ask_as_operator(trial, "STATUS", question)["plan"]["losses"][0])
        until("it has taken over", lambda: "done" in ask_as_operator(trial, "STATUS", steps["STATUS"])["progress"])

    def test_a_server_compares_sites_and_lets_no_copy_displace_a_running_one(self):
        main, lyon = self.start(self.folder(), "--backup-to", self.folder()), self.start(self.folder())
        lyon.operate("site", "link", "lyon", "--to", main.servers[0].address)
        wait_for_links([main, lyon])
        for site, other, losses in [(main, "lyon", 0), (lyon, "main", 1)]:
            plan = ask_as_operator(site, "STATUS", {"intent": {"kind": "remove_site", "name": other, "lost": False}})["plan"]
            self.assertEqual([len(plan["losses"]), plan["is_partial"], plan["obstacle"]], [losses, False, None])

        run("backup", lyon.folder / "n1", backup := self.folder() / "backup")
        trial, _ = self.restore(backup, lyon)
        self.assertEqual(ask_as_operator(trial, "SITE", {"kind": "resume"}).get("cause"), "still_runs")
