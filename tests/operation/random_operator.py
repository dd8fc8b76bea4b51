"""A random operator: runs real commands on real processes, with ordinary slips, and checks what each command has announced.

    make model-operator SEEDS=100..200

After each command, whatever was lost, displaced or left without backups must have been announced. And if `explain --check` passes, the chat
must open at its address, survive the failure that it claims to survive, and still make backups if it ever did.
Between the commands, `outages.py` moves, restarts and loses machines, and changes their key. Odd seeds play the sequences of `recoveries.py` instead.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import random
import re
import sys
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.machines import Machine, run, tokens_in
from tests.harness.servers import until
from tests.operation.faults import require
from tests.operation.outages import Outages
from tests.operation.recoveries import Recoveries

STEPS, OUTAGES = 8, 2
# These found a fault each in version 0.5.0: a move that deletes messages, and a trial that displaces the chat. They have no outages.
SEEDS_OF_CI = (0, 22)
# The short retention in seconds, and the time after which the servers have acted on it.
RETAIN, EXPIRY = 1, 1.3
CONVERSATION = "ann+bob"


@dataclass
class Site:
    machines: list
    place: Path
    reader: Bot
    # Whether the site, or one that it replaces, has made backups that nobody has turned off.
    owes_backups: bool = False
    has_retained: bool = False
    # The id of the chat from which it was restored, until it has taken over.
    original: str = ""

    def operate(self, *words, code=0):
        return self.machines[0].operate(*words, code=code)

    def status(self):
        return json.loads(self.operate("status", "--format", "json").stdout)

    def backs_up(self):
        """The default folder on each machine does not count."""
        rows = self.status()["operation"]["settings"]["rows"]
        return any(row["name"] == "backup-to" and row["value"] != "none" and row["source"] != "default" for row in rows)

    def generations(self):
        """The chat and the name of each backup, the oldest first."""
        found = [(path.parts[-3], path.name.split("_")[0]) for path in self.place.glob("backups/*/done/*_*")]
        return sorted(found, key=lambda pair: pair[1])


@dataclass
class Room:
    home: str
    # The acknowledged messages that nobody has agreed to lose.
    texts: set = field(default_factory=set)
    expires: bool = False


class Operator:
    def __init__(self, seed, stack):
        self.rng, self.stack, self.story = random.Random(seed), stack, []
        self.folder, self.numbers = Path(stack.enter_context(tempfile.TemporaryDirectory())), itertools.count(1)
        self.sites, self.trials, self.last_command = {}, [], None
        self.rooms = {"contracts": Room("main"), CONVERSATION: Room("main")}
        self.outages, self.outage_count = Outages(self, random.Random(f"outages {seed}")), 0 if seed in SEEDS_OF_CI else OUTAGES

    def machine(self):
        return self.stack.enter_context(contextlib.closing(Machine(self.folder, next(self.numbers))))

    def found(self):
        machine, place = self.machine(), self.folder / "main"
        address = ["--chat-url", f"https://{machine.address}/"] * self.rng.randrange(2)
        machine.set_up("init", "--backup-to", place, *address)
        self.sites["main"] = Site([machine], place, Bot(machine, "at-main"), owes_backups=True)
        self.ann, _ = Bot(machine, "ann"), Bot(machine, "bob")
        self.write()
        # The chat's very first backup has no accounts yet.
        self.since = machine.back_up()

    def command(self, site, *words):
        """Runs a command as a script would. If it asks for consent, the operator agrees in most cases. Returns all that it has printed."""
        self.last_command, done = (site, words), site.operate(*words, code=None)
        if done.returncode != 0 and "--yes" in done.stderr and self.rng.random() < 0.8:
            done = site.operate(*words, "--yes", code=None)
        self.story.append(f"{' '.join(map(str, words))} -> {done.returncode}: {(done.stderr + done.stdout).strip()}")
        return done.returncode == 0, done.stderr + done.stdout

    def any_site(self):
        return self.rng.choice(sorted(self.sites.items()))

    def read(self, room):
        """What any site has of `room`."""
        askers = [(self.ann, self.home_of_ann())] if room == CONVERSATION else [(site.reader, site) for site in self.sites.values()]
        answers = (bot.ask(site.machines[0], "GET", f"rooms/{room}/messages?limit=1000")[1] for bot, site in askers)
        return {message["text"] for answer in answers for message in answer.get("messages", [])}

    def home_of_ann(self):
        return self.sites[self.rooms[CONVERSATION].home]

    def post(self, bot, site, room, text):
        def is_stored():
            bot.make(site.machines[0], room)
            return bot.ask(site.machines[0], "POST", f"rooms/{room}/messages", text.encode(), {"Idempotency-Key": text[:20]})[0] == 201

        until(f"{room} takes a message", is_stored)

    # The steps.

    def write(self):
        for name, room in self.rooms.items():
            text = f"text-{self.rng.getrandbits(40)}"
            self.post(self.ann, self.home_of_ann(), name, text)
            room.texts.add(text)

    def let_time_pass(self):
        """Makes all messages older than the short retention. A quiet cluster looks at their age only after a new entry."""
        retaining = [(name, site) for name, site in self.sites.items() if site.has_retained]
        for _ in range(2 if retaining else 0):
            time.sleep(EXPIRY)
            for name, site in retaining:
                self.post(site.reader, site, f"noise-{name}", f"{self.rng.getrandbits(60)}-" + "x" * 4000)
        time.sleep(EXPIRY if retaining else 0)

    def back_up(self):
        self.command(self.any_site()[1], "backups", "now")

    def change_backups(self):
        _, site = self.any_site()
        words = self.rng.choice([("set", "backup-to", site.place)] * 3 + [("set", "backup-to", "none"), ("unset", "backup-to")])
        had_backups = site.backs_up()
        is_done, said = self.command(site, "settings", *words)
        require(site.backs_up() or not had_backups or re.search("ends.* backups", said), "backups end unannounced", said)
        if is_done and (words[0] == "set" or "only to its own machine" in said):
            site.owes_backups = site.backs_up()
        if is_done and site.backs_up():
            site.operate("backups", "now")

    def shorten_retention(self):
        name, site = max(self.sites.items(), key=lambda item: (item[0] != "main", self.rng.random()))
        if len(self.sites) > 1 and self.command(site, "settings", "set", "retain", f"{RETAIN}s")[0]:
            site.has_retained = True
            for room in self.rooms.values():
                room.expires |= room.home == name

    def add_site(self):
        if len(self.sites) > 1:
            return
        [first], machine = self.sites.values(), self.machine()
        name = f"site-{machine.name}"
        machine.set_up("join", tokens_in(first.operate("invite", "--server"))[0], "--site", name)
        self.story.append(f"join --site {name}")
        self.await_links([first, site := Site([machine], self.folder / name, None)])
        site.reader, self.sites[name] = Bot(machine, f"at-{name}"), site

    def await_links(self, sites):
        def is_linked(site):
            known = site.status()["operation"].get("sites")
            return known and known["standing"] == "linked" and [link["state"] for link in known["links"]] == ["up"]

        until("the sites are linked", lambda: all(map(is_linked, sites)))

    def move(self):
        if len(self.sites) < 2:
            return self.add_site()
        (old_name, old), (name, new) = self.rng.sample(sorted(self.sites.items()), 2)
        words, moved = self.rng.choice(
            [
                (("room", "move", "contracts", "--to", name), ["contracts"]),
                (("user", "move", "ann", "bob", "--to", name), [CONVERSATION]),
                (("site", "remove", old_name), list(self.rooms)),
            ]
        )
        self.let_time_pass()
        moved = [self.rooms[room] for room in moved if self.rooms[room].home == old_name]
        ends_backups = (moved or words[0] == "site") and old.backs_up() and not new.backs_up()
        is_done, said = self.command(new, *words)
        if not is_done:
            return None
        for room in moved:
            room.home, room.texts = name, set() if re.search(r"\d+ old message", said) else room.texts
        if words[0] == "site":
            new.owes_backups |= self.sites.pop(old_name).owes_backups and bool(ends_backups)
            self.close(old)
        self.write()
        self.let_time_pass()
        self.check_messages()
        return require(not ends_backups or "backup" in said, "a move ends backups unannounced", said)

    def close(self, site):
        for machine in site.machines:
            machine.close()

    def restore(self, site):
        """A new machine with a backup of `site`, which is not always the newest. Also returns the id of the chat of that backup."""
        machine, own = self.machine(), site.status()["cluster_id"]
        generations = [name for chat, name in site.generations() if chat == own and name >= self.since]
        if not generations:
            return None, ""
        generation = self.rng.choice([generations[0], generations[-1]])
        machine.set_up("init", "--restore", site.place, "--key-file", site.machines[0].key, "--chat", own, "--generation", generation)
        self.story.append(f"init --restore of {own} on {machine.name}, {generations.index(generation) + 1} of {len(generations)}")
        return machine, own

    def leave_trial_running(self):
        """The operator tries a backup, and then follows the hints that are meant for a real restore."""
        _, site = self.any_site()
        machine, original = self.restore(site)
        if not machine:
            return
        trial = Site([machine], site.place, site.reader)
        if "sites" in trial.status()["operation"] and self.rng.random() < 0.6:
            self.command(trial, "site", "resume")
            require(trial.status()["operation"]["sites"]["standing"] == "restored", "a trial displaces a site")
        else:
            self.command(trial, "backups", "take-over", original)
            require(not list(site.place.glob(f"backups/*/replaces/{original}_*")), "a trial displaces a chat")

    def lose_site(self):
        """All machines of a site are lost, and the operator follows the manual, but may forget to take over."""
        name, site = self.any_site()
        machine, original = self.restore(site)
        if not machine:
            return
        self.close(site)
        site.machines, site.original, site.owes_backups, self.last_command = [machine], original, True, None
        others = [other for other in self.sites.values() if other is not site]
        if others or "sites" in site.status()["operation"]:
            self.resume(site, others)
        if self.rooms[CONVERSATION].home == name:
            self.ann.token = site.operate("user", "token", "ann").stdout.strip()
        for room_name, room in self.rooms.items():
            room.expires |= room.home == name and site.has_retained
            room.texts &= self.read(room_name)
        if self.rng.random() < 0.5:
            self.take_over()

    def resume(self, site, others):
        if not others:
            # The backup has a site that was removed since. A sequence has nothing to check after that.
            raise StopIteration
        done = site.operate("site", "resume", code=None)
        hint = ["--to", others[0].machines[0].address] if "--to" in done.stderr else []
        if hint or "--yes" in done.stderr:
            done = site.operate("site", "resume", *hint, "--yes", code=None)
        self.story.append(f"site resume {hint} -> {done.returncode}: {done.stderr}")
        if "no site from which this backup is" in done.stderr or len(site.status()["operation"].get("sites", {}).get("links", [0])) != 1:
            raise StopIteration
        require(done.returncode == 0, "a restored site cannot return", done.stderr)
        if site.status()["operation"]["sites"]["links"][0]["site"] not in self.sites:
            raise StopIteration
        self.await_links([site, *others])

    def take_over(self):
        for site in self.sites.values():
            if site.original and self.command(site, "backups", "take-over", site.original)[0]:
                site.original = ""

    def repeat(self):
        """A repeated command of these kinds changes nothing."""
        site, words = self.last_command or (None, ("",))
        if words[0] == "backups" or words[:2] == ("site", "resume"):
            self.command(site, *words)

    def change_voters(self):
        _, site = self.any_site()
        if len(site.machines) == 3:
            _, said = self.command(site, "member", "remove", site.machines[-1].name)
            site.machines.pop().close()
            require("survives" in said, "a spare voter goes unannounced", said)
        else:
            self.fill_up(site)

    def fill_up(self, site):
        for _ in range(3 - len(site.machines)):
            site.machines.append(self.machine())
            site.machines[-1].set_up("join", tokens_in(site.operate("invite", "--server"))[0])
            self.story.append(f"join on {site.machines[-1].name}")

    def damage_backup(self):
        """The operator deletes a file of a backup by mistake, and then puts it back."""
        _, site = self.any_site()
        for name in [name for _, name in site.generations() if name >= self.since][-1:]:
            part = next(path for path in sorted(site.place.glob(f"backups/*/data/{name}*/**/*")) if path.is_file())
            part.rename(aside := self.folder / "aside")
            listed = run("backups", "list", site.place, "--key-file", site.machines[0].key, code=None)
            aside.rename(part)
            require(listed.returncode == 1, "damage passes the list", listed.stdout)

    # The checks.

    def check_messages(self):
        for name, room in self.rooms.items():
            lost = set() if room.expires else room.texts - self.read(name)
            require(not lost, "messages are lost unannounced", f"{name}: {lost}")

    def check_claims(self, name, site):
        if site.operate("explain", "--check", code=None).returncode != 0:
            return
        status = site.status()
        address = status["operation"].get("chat_url", f"//{site.machines[0].address}").split("/")[2]
        there = run("status", "--format", "json", "--connect", address, "--key-file", site.machines[0].key, code=None)
        require(status["cluster_id"] in there.stdout, "the check passes, and the address does not open", address)
        require(not site.owes_backups or site.backs_up(), "the check passes without backups")
        if len(site.machines) == 3 and self.rng.random() < 0.5:
            site.machines[-1].close()
            self.post(site.reader, site, f"noise-{name}", f"survived-{self.rng.getrandbits(40)}")
            site.machines[-1].set_up("init")

    def play(self):
        steps = {self.write: 1, self.back_up: 1, self.change_backups: 2, self.shorten_retention: 3, self.add_site: 3, self.move: 5}
        steps |= {self.leave_trial_running: 2, self.lose_site: 2, self.take_over: 1, self.repeat: 1, self.change_voters: 0.5, self.damage_backup: 0.5}
        self.found()
        sequence = self.rng.choices(list(steps), list(steps.values()), k=STEPS)
        for outage in self.outages.draw(self.outage_count):
            sequence.insert(self.outages.rng.randint(0, len(sequence)), outage)
        for step in sequence:
            step()
            self.check_messages()
            for name, site in self.sites.items():
                self.check_claims(name, site)
        for site in self.sites.values() if self.outage_count else ():
            self.outages.follow_remedies(site)


def play(seed):
    """The kind of the first fault of this seed, or nothing, and the commands up to there."""
    with contextlib.ExitStack() as stack:
        operator = (Recoveries if seed % 2 else Operator)(seed, stack)
        try:
            with contextlib.suppress(StopIteration):
                operator.play()
        except AssertionError as fault:
            return str(fault.args[0])[:80], "\n".join([*operator.story, repr(fault)])
        return None, "\n".join(operator.story)


def main(*bounds):
    """Plays the seeds of `range(*bounds)`, three at once. Counts the steps of the recoveries, and the results."""
    seeds = range(*bounds)
    kinds, steps = collections.Counter(), collections.Counter()
    with concurrent.futures.ProcessPoolExecutor(3) as pool:
        for seed, (kind, story) in zip(seeds, pool.map(play, seeds), strict=True):
            kinds[kind or "passed"] += 1
            steps.update(re.findall(r"^# (.+)", story, re.MULTILINE))
            print(f"seed {seed}: {kind}\n{story}\n" if kind else f"seed {seed} passes", flush=True)
    print(*(f"{count:>4}  {kind}" for kind, count in steps.most_common() + kinds.most_common()), sep="\n")
    return set(kinds) != {"passed"}


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
