"""What happens to the machines of the random operator, who then runs the remedies of `explain` as they are printed."""

import json
import re

from tests.harness.machines import run, tokens_in
from tests.harness.servers import until
from tests.operation.faults import require

# A command ends with its sentence or clause.
COMMAND = re.compile(r"roundtable (.+?)(?:[.,;] | \(|\.?$)")


def failing_findings(site):
    """The remedy of each finding that makes the check fail, by the finding's first sentence without times."""
    done = site.operate("explain", "--check", "--format", "json", code=None)
    findings = json.loads(done.stdout) if done.returncode else []
    failing = [finding for finding in findings if finding["weight"] == "trouble"] or [finding for finding in findings if finding.get("remedy")]
    return {re.sub(r"\b[\d.]+ (ms|s)\b", "", finding["what"].split(". ")[0]): finding["remedy"] for finding in failing}


class Outages:
    def __init__(self, operator, rng):
        self.operator, self.rng = operator, rng

    def draw(self, count):
        return self.rng.choices([self.change_address, self.restart_all, self.lose_one, self.lose_two, self.change_key], [3, 2, 1, 3, 3], k=count)

    def site_of_three(self):
        _, site = self.rng.choice(sorted(self.operator.sites.items()))
        self.operator.fill_up(site)
        self.rng.shuffle(site.machines)
        return site

    def await_service(self, site, what):
        until(what, lambda: all(machine.is_ready() for machine in site.machines))
        if len(self.operator.sites) > 1:
            self.operator.await_links(self.operator.sites.values())

    def change_address(self):
        site, is_by_hand = self.site_of_three(), self.rng.random() < 0.5
        machine = site.machines[0]
        self.operator.story.append(f"{machine.name} moves {'in its settings file' if is_by_hand else 'with --move'}")
        if is_by_hand:
            machine.close()
            machine.draw_address()
            machine.edit(advertise=machine.address, listen=machine.address)
            machine.boot()
        else:
            machine.draw_address()
            machine.set_up("init", "--move")
        self.await_service(site, "a moved machine is a member")
        self.follow_remedies(site)

    def restart_all(self):
        """One machine may never return."""
        site = self.site_of_three()
        self.operator.close(site)
        lost = site.machines.pop() if self.rng.random() < 0.3 else None
        self.operator.story.append(f"all machines restart; lost: {lost and lost.name}")
        for machine in site.machines:
            machine.boot()
        self.await_service(site, "restarted machines form the cluster")
        self.follow_remedies(site, lost and f"--replace {lost.name}")

    def lose_one(self):
        site = self.site_of_three()
        lost = site.machines.pop()
        lost.wipe()
        self.operator.story.append(f"{lost.name} is lost")
        self.follow_remedies(site, f"--replace {lost.name}")

    def lose_two(self):
        site = self.site_of_three()
        self.operator.write()
        # The survivor answers these reads, so it has all acknowledged messages.
        self.operator.check_messages()
        while len(site.machines) > 1:
            site.machines.pop().wipe()
        self.operator.story.append(f"only {site.machines[0].name} survives")
        self.operator.last_command = None
        self.follow_remedies(site, "disks are lost for good")
        self.await_service(site, "the recovered chat works")

    def change_key(self):
        """All sites get a new key. One machine may miss that at first, and the operator then tries to recover there."""
        operator, site = self.operator, self.site_of_three()
        machines = [machine for each in operator.sites.values() for machine in each.machines]
        missed, key = site.machines[-1] if self.rng.random() < 0.6 else None, operator.folder / f"key-{next(operator.numbers)}"
        operator.story.append(f"# change_key\nmissed: {missed and missed.name}")
        run("key", "create", key)
        for machine in machines:
            machine.close()
        # A restore with the new key reads only later backups.
        operator.since = max([operator.since] + [f"{name}~" for each in operator.sites.values() for _, name in each.generations()])
        for machine in machines:
            if machine is not missed:
                machine.change_key(key)
            machine.boot()
        if missed:
            for machine in (site.machines[0], missed):
                until("explain names the key", lambda machine=machine: "another cluster key" in machine.operate("explain", code=None).stdout)
            require("roundtable recover" not in missed.operate("explain", code=None).stdout, "another key is taken for a loss")
            require(run("recover", "--yes", "--dir", missed.folder, code=None).returncode == 1, "a machine with another key recovers")
            missed.close()
            missed.change_key(key)
            missed.boot()
        for each in operator.sites.values():
            self.await_service(each, "the chat serves with its new key")
            if each.backs_up():
                each.operate("backups", "now")
        self.follow_remedies(site)

    def follow_remedies(self, site, expected=None):
        """Runs remedies until the check passes. A finding without a command must pass by itself. The first remedy has the `expected` words."""
        if expected:
            until("explain notices a loss", lambda: any(expected in remedy for remedy in failing_findings(site).values()))
        for _ in range(8):
            try:
                [finding] = until("a finding has a command, or passes", lambda: self.next_finding(site))
                if not finding:
                    return
                what, remedy = finding
                self.run_remedy(site, remedy)
                until("a remedy ends its finding", lambda what=what: what not in failing_findings(site))
            except AssertionError:
                self.operator.story.append(site.operate("explain", code=None).stdout)
                raise
        raise AssertionError("the remedies never end")

    def next_finding(self, site):
        """A list with the first finding that has a command, or with `None` if the check passes."""
        findings = failing_findings(site)
        # The operator knows that these machines and sites are not lost.
        untrue = [f"--replace {machine.name}." for machine in site.machines] + ["--lost"] + ["roundtable recover"] * (len(site.machines) > 1)
        useful = [(what, remedy) for what, remedy in findings.items() if COMMAND.search(remedy) and not any(words in remedy for words in untrue)]
        return useful[:1] if findings else [None]

    def run_remedy(self, site, remedy):
        """The operator fills in only a token, a place for backups and the machine's folder, and agrees to each question."""
        words, *later = (command.replace("PLACE", str(site.place)).split() for command in COMMAND.findall(remedy))

        def attempt(*more):
            return run(*words, *more, "--dir", site.machines[0].folder, code=None) if words[0] == "recover" else site.operate(*words, *more, code=None)

        done = attempt()
        if done.returncode != 0 and "--yes" in done.stderr:
            done = attempt("--yes")
        self.operator.story.append(f"remedy {' '.join(words)} -> {done.returncode}: {done.stderr}")
        assert done.returncode == 0, f"a remedy fails: {' '.join(words[:2])}"
        if words[0] == "invite":
            join = later[0] if later else ["join", "TOKEN"]
            site.machines.append(self.operator.machine())
            site.machines[-1].set_up(*(tokens_in(done)[0] if word == "TOKEN" else word for word in join))
