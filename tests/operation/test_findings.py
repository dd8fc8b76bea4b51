"""What `explain --check` and the metric of findings say about running machines."""

import re

from tests.harness.browser import DIRECT
from tests.harness.machines import Machine, MachineCase, tokens_in
from tests.harness.servers import until


def needing_action(machine: Machine) -> set[str]:
    """The findings in the metrics of `machine` that need action."""
    with DIRECT.open(f"http://{machine.address}/metrics") as answer:
        return set(re.findall(r'^roundtable_finding\{name="(\w+)",needs_action="true"\} 1$', answer.read().decode(), re.MULTILINE))


class Findings(MachineCase):
    def test_the_metric_has_what_makes_the_check_fail(self) -> None:
        machines = first, second, third = self.machines(3)
        tokens = tokens_in(first.set_up("init"))
        second.set_up("join", tokens[0])
        first.operate("explain", "--check", code=1)
        until("both name the risk", lambda: needing_action(first) == needing_action(second) == {"two_voters"})
        third.set_up("join", tokens[1])
        until("nothing needs action", lambda: not any(map(needing_action, machines)))

        # This finding follows from the settings, which the metrics do not show.
        first.operate("settings", "set", "backup-to", self.folder())
        first.operate("settings", "unset", "backup-to", "--yes")
        until("the backups are missed", lambda: needing_action(third) == {"backups_ended"})
        first.operate("explain", "--check", code=1)
