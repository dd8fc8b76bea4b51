"""What `explain --check` and the metric of findings say about running machines."""

import re
import socket

from tests.harness.browser import DIRECT
from tests.harness.machines import Machine, MachineCase, tokens_in
from tests.harness.servers import free_port, until


def needing_action(machine: Machine) -> set[str]:
    """The findings in the metrics of `machine` that need action."""
    with DIRECT.open(f"http://{machine.address}/metrics") as answer:
        return set(re.findall(r'^roundtable_finding\{name="(\w+)",needs_action="true"\} 1$', answer.read().decode(), re.MULTILINE))


class Findings(MachineCase):
    def test_the_metric_has_what_makes_the_check_fail(self) -> None:
        machines = first, second, third = self.machines(3)
        tokens = tokens_in(first.set_up("init", "--backup-to", self.folder()))
        second.set_up("join", tokens[0])
        first.operate("explain", "--check", code=1)
        until("both name the risk", lambda: needing_action(first) == needing_action(second) == {"two_voters"})
        third.set_up("join", tokens[1])
        until("nothing needs action", lambda: not any(map(needing_action, machines)))

        # This finding follows from the settings, which the metrics do not show.
        for machine in machines:
            machine.restart(backup_to=None)
        until("the backups are missed", lambda: needing_action(third) == {"backups_ended"})
        first.operate("explain", "--check", code=1)

    def test_the_check_fails_if_the_address_is_known_to_miss_the_chat(self) -> None:
        chat, spare = self.machines(2)
        chat.set_up("init")
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))

        def explain(address: str, code: int) -> str:
            chat.operate("settings", "set", "chat-url", f"https://{address}/", "--yes")
            return chat.operate("explain", "--check", code=code).stdout

        self.assertIn(f"leads to {spare.address}", explain(spare.address, code=1))
        self.assertIn("where this chat does not answer", explain(f"localhost:{free_port()}", code=1))
        self.assertNotIn("chat-url", explain(f"localhost:{chat.port}", code=0))
        self.assertIn("a program answers there", explain(f"127.0.0.1:{silent.getsockname()[1]}", code=0))
        self.assertIn("the name is reserved", explain("chat.example.org", code=0))

        # A restored copy has the same key, but is another chat.
        place = self.folder()
        chat.operate("settings", "set", "backup-to", place)
        chat.back_up()
        spare.set_up("init", "--restore", place, "--key-file", chat.key)
        self.assertIn(f"leads to {spare.address}", explain(spare.address, code=1))

    def test_no_alarm_follows_a_join(self) -> None:
        first, *others = self.machines(3)
        for machine, token in zip(others, tokens_in(first.set_up("init")), strict=True):
            machine.set_up("join", token)
            self.assertNotIn("accepts no new connections", first.operate("explain").stdout)
