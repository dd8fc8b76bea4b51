"""A sequence of the random operator in which one chat is lost and recovered again and again. `copies.py` knows what must come back."""

import contextlib
import itertools
import json
import random
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.browser import DIRECT
from tests.harness.machines import Machine, run, tokens_in
from tests.harness.servers import DEADLINE, ENV, PROGRAM, until
from tests.operation.copies import Change, Copies, contents, latest
from tests.operation.faults import require
from tests.operation.old_machines import OldMachines
from tests.operation.rollbacks import Rollbacks

STEPS = 5
FAKETIME = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)


def is_healthy(machine):
    """Costs less than a command."""
    with contextlib.suppress(OSError), DIRECT.open(f"http://{machine.address}/health", timeout=DEADLINE):
        return True
    return False


class Recoveries:
    """Between two steps, all members of `chat` run, and all other machines are off."""

    def __init__(self, seed, stack):
        self.rng, self.stack, self.story = random.Random(seed), stack, []
        self.folder, self.numbers = Path(stack.enter_context(tempfile.TemporaryDirectory())), itertools.count(1)
        self.place = self.folder / "place" if self.rng.random() < 0.85 else None
        self.copies = Copies(self.place)
        self.old, self.rollbacks = OldMachines(self), Rollbacks(self)

    def machine(self, in_place_of=None):
        machine = self.stack.enter_context(contextlib.closing(Machine(self.folder, next(self.numbers))))
        if in_place_of:
            machine.ip, machine.port, machine.address = in_place_of.ip, in_place_of.port, in_place_of.address
        return machine

    def status(self, machine):
        """Nothing while the server does not answer."""
        return json.loads(machine.operate("status", "--format", "json", code=None).stdout or '{"operation": {}}')

    def tell(self, machine, words, done):
        self.story.append(f"{machine.name}: {' '.join(map(str, words))} -> {done.returncode}: {(done.stdout + done.stderr).strip()}")
        return done

    def operate(self, machine, *words):
        """The operator agrees to each question."""
        done = self.tell(machine, words, machine.operate(*words, code=None))
        if done.returncode != 0 and "--yes" in done.stderr:
            done = self.tell(machine, [*words, "--yes"], machine.operate(*words, "--yes", code=None))
        require(done.returncode == 0, f"a command fails: {' '.join(words[:2])}")

    def switch_off(self, machines):
        for machine in machines:
            machine.close()
        self.story.append(f"off: {[machine.name for machine in machines]}")

    def switch_on(self, machines):
        for machine in machines:
            machine.boot()
        self.story.append(f"on: {[machine.name for machine in machines]}")

    def switch_on_with_date(self, machine, offset):
        clock = {"LD_PRELOAD": str(FAKETIME), "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        with open(machine.folder / "server.log", "ab") as log:
            command = [PROGRAM, "server", "--config", machine.folder / "settings.json"]
            server = self.stack.enter_context(subprocess.Popen(command, env=ENV | clock, stdout=log, stderr=log))
        (machine.folder / "server.pid").write_text(str(server.pid))
        # The library leaves these behind when its process is killed.
        for name in ("faketime_shm", "sem.faketime_sem"):
            self.stack.callback(Path(f"/dev/shm/{name}_{server.pid}").unlink, missing_ok=True)
        self.stack.callback(machine.close)
        self.story.append(f"on at {offset}: {machine.name}")

    def await_service(self, machines):
        until("the chat serves", lambda: all(map(is_healthy, machines)))

    def found(self):
        machine = self.machine()
        machine.set_up("init", "--backup-to", self.place or "none")
        self.key = shutil.copy(machine.key, self.folder)
        self.chat = self.copies.found(self.status(machine)["cluster_id"], machine)
        with self.copies.between_backups():
            self.bot = Bot(machine, "bot")
            self.copies.record(self.chat, [machine], Change("account", "bot"))
        self.use(self.chat, [machine], backup_chance=1)

    def use(self, chat, machines, backup_chance=0.6):
        """An account comes or goes, people write, and a backup may follow."""
        message, account = Change("message", f"text-{self.rng.getrandbits(40)}"), Change("account", f"user-{self.rng.getrandbits(40)}")
        if present := contents(chat.changes)[1] - {"bot"}:
            account = Change("removal", min(present))
        with self.copies.between_backups():
            machines[0].operate("user", *(["remove", account.name, "--yes"] if present else ["add", account.name, "--bot"]))
            until("the chat takes a message", lambda: self.post(machines[0], message.name) == 201)
            self.copies.record(chat, machines, message, account)
        self.story.append(f"{chat.id} gets {message.name}, and the {account.kind} {account.name}")
        # A server that answers with the message has all earlier changes in its folder.
        for machine in machines:
            self.check_texts(machine, chat.changes, "a running chat loses messages")
        if self.rng.random() < backup_chance and self.place:
            self.operate(machines[0], "backups", "now")

    def post(self, machine, text):
        return self.bot.ask(machine, "POST", "rooms/lobby/messages", text.encode(), {"Idempotency-Key": text})[0]

    def check_texts(self, machine, changes, kind):
        page = until("the chat is readable", lambda: "messages" in (answer := self.bot.ask(machine, "GET", "rooms/lobby/messages?limit=1000")[1]) and answer)
        found, texts = {message["text"] for message in page["messages"]}, contents(changes)[0]
        require(found == texts, kind, f"{machine.name} lacks {texts - found}, and has {found - texts}")

    def check(self, machine, changes, kind):
        self.check_texts(machine, changes, kind)
        found = set(re.findall(r"\b(?:bot|user-\d+)\b", machine.operate("user", "list", "--format", "json").stdout))
        require(found == contents(changes)[1], kind, f"{machine.name} has the accounts {found}")

    def fill_up(self):
        """Joins new machines, or old ones. `join` puts the data folder of a replaced chat aside, and the operator removes any other."""
        members = self.chat.members
        while len(members) < 3:
            old = [machine for machine in self.old.machines() if machine.address not in [member.address for member in members]]
            machine = self.rng.choice(old) if old and self.rng.random() < 0.3 else self.machine()
            folder = self.copies.folders.get(machine)
            if folder and folder.chat in self.chat.replaced:
                self.copies.keep_folder(machine)
            else:
                shutil.rmtree(machine.data, ignore_errors=True)
            self.story.append(f"{machine.name} joins")
            with self.copies.between_backups():
                token = tokens_in(members[0].operate("invite", "--server"))[0]
                run("join", token, "--dir", machine.folder, "--id", machine.name, "--advertise", machine.address, "--yes")
                members.append(machine)
                self.copies.record(self.chat, members)
            self.check_texts(machine, self.chat.changes, "a new member lacks messages")
        self.rng.shuffle(members)

    # The ways back.

    def choose(self, machine, copies, words, attempt):
        """Runs a command that restores one of `copies`, with `--chat` if it stops. Returns the result, and the copy that is due."""
        done = self.tell(machine, words, attempt(*words))
        if done.returncode == 0:
            self.check(machine, latest(copies).changes, f"{words[0]} does not take the latest copy")
            self.copies.judge_choice(copies)
            return done, latest(copies)
        require(done.returncode == 1 and "--chat" in done.stderr, f"{words[0]} fails")
        self.story.append(f"# {words[0]} stops")
        self.copies.judge_stop(copies)
        listed = [chat for chat in self.copies.chats.values() if chat.id in done.stdout + done.stderr]
        require(latest(copies).chat in listed, f"{words[0]} does not offer the latest copy")
        chat = latest(copies).chat if self.rng.random() < 0.7 else self.rng.choice(listed)
        words = [*words, "--chat", chat.id]
        done = self.tell(machine, words, attempt(*words))
        require(done.returncode == 0, f"{words[0]} --chat fails")
        source = latest([copy for copy in copies + self.copies.kept[machine] if copy.chat is chat])
        self.check(machine, source.changes, f"{words[0]} --chat does not take the latest copy")
        return done, source

    def recover(self, machine):
        copies = self.copies.within_reach(machine)
        # Without any folder, the machine may not know where the backups are.
        place = [] if machine in self.copies.folders or self.copies.kept[machine] else ["--from", self.place]
        _, source = self.choose(machine, copies, ["recover", "--yes", *place], lambda *words: run(*words, "--dir", machine.folder, code=None))
        self.copies.keep_folder(machine)
        self.go_on(self.copies.found(self.status(machine)["cluster_id"], machine, source))

    def restore(self, machine):
        words = ["init", "--restore", self.place, "--key-file", self.key]
        return self.choose(machine, self.copies.list_backups(), words, lambda *words: machine.set_up(*words, code=None))

    def go_on(self, chat):
        """The restored `chat` has taken over. If an earlier chat has returned and made backups, the operator gives these up as advised."""
        self.chat = chat
        self.copies.take_over(chat, chat.parent)
        others = self.status(chat.members[0])["operation"].get("other_chats", [])
        for earlier in sorted(old.id for old in chat.replaced if old.id in others and old is not chat.parent):
            advice = chat.members[0].operate("explain").stdout
            if f"delete backups/{earlier}" in advice:
                shutil.rmtree(self.place / "backups" / earlier)
                self.copies.forget_backups(earlier)
                continue
            require(f"backups take-over {earlier}" in advice, "explain omits the backups of an earlier chat")
            self.operate(chat.members[0], "backups", "take-over", earlier)
        if self.place:
            until("the restored chat makes a backup", lambda: any(copy.chat is chat for copy in self.copies.list_backups()))
        self.use(chat, chat.members)

    # The steps.

    def lose_majority(self):
        """The survivor may have missed the last changes."""
        self.fill_up()
        survivor, *others = self.chat.members
        if self.rng.random() < 0.4:
            self.switch_off([survivor])
            self.use(self.chat, others, backup_chance=0.4)
        self.switch_off(others)
        self.recover(survivor)

    def lose_data_folder(self):
        machine = max(self.chat.members, key=lambda member: len(self.copies.kept[member]))
        self.switch_off(self.chat.members)
        shutil.rmtree(machine.data)
        del self.copies.folders[machine]
        self.recover(machine)

    def recover_on_old_machine(self):
        self.switch_off(self.chat.members)
        self.recover(self.rng.choice(self.old.stranded()))

    def lose_all(self):
        """The new machine may get the address of a lost one."""
        self.switch_off(self.chat.members)
        machine = self.machine(self.rng.choice([None, *self.chat.members]))
        done, source = self.restore(machine)
        chat = self.copies.found(self.status(machine)["cluster_id"], machine, source)
        require(f"roundtable backups take-over {source.chat.id}" in done.stdout + done.stderr, "a restore does not offer the take-over")
        self.operate(machine, "backups", "take-over", source.chat.id)
        self.go_on(chat)

    def try_restore(self):
        """The trial runs at the address of a member that is off, so the real chat meets it."""
        self.fill_up()
        absent, *others = self.chat.members
        self.switch_off([absent])
        trial = self.machine(absent)
        _, source = self.restore(trial)
        if source.chat is self.chat:
            until("the real chat meets the trial", lambda: self.status(trial)["operation"].get("returned_original"))
            words = ["backups", "take-over", self.chat.id, "--yes"]
            require(self.tell(trial, words, trial.operate(*words, code=None)).returncode == 1, "a trial displaces a chat")
        self.use(self.chat, others)
        require(not any("successor" in self.status(machine)["operation"] for machine in others), "a trial stops the real chat")
        trial.wipe()
        self.switch_on([absent])
        self.await_service(self.chat.members)
        self.use(self.chat, self.chat.members)

    def boot_with_date(self, offset):
        """One machine or all have the wrong date for a while, and name a backup after it."""
        members, known = self.chat.members, len(self.copies.list_backups())
        wrong = members[: self.rng.choice([1, 3])]
        self.switch_off(wrong)
        for machine in wrong:
            self.switch_on_with_date(machine, offset)
        self.await_service(members)
        if self.place:
            self.operate(wrong[0], "backups", "now")
            require(len(self.copies.list_backups()) > known, "no backup is made with a wrong date")
        self.use(self.chat, members, backup_chance=0.5)
        self.switch_off(wrong)
        self.switch_on(wrong)
        self.await_service(members)
        self.use(self.chat, members, backup_chance=0.7 if offset.startswith("+") else 0.3)

    def boot_ahead(self):
        self.boot_with_date(self.rng.choice(["+30d", "+400d"]))

    def boot_behind(self):
        self.boot_with_date(self.rng.choice(["-30d", "-400d"]))

    def weights(self):
        """Those of the steps that are impossible now are 0."""
        has_backups, has_kept = bool(self.place), any(self.copies.kept[machine] for machine in self.chat.members)
        return {
            self.lose_majority: 3 if self.chat.parent else 6,
            self.lose_data_folder: 3 if has_kept else has_backups,
            self.recover_on_old_machine: 2 * bool(self.old.stranded()),
            self.lose_all: 2 * has_backups,
            self.try_restore: has_backups,
            self.boot_ahead: 1.5 * bool(FAKETIME),
            self.boot_behind: bool(FAKETIME),
        } | self.old.weights() | self.rollbacks.weights()

    def play(self):
        self.found()
        for _ in range(STEPS):
            weights = self.weights()
            [step] = self.rng.choices(list(weights), list(weights.values()))
            self.story.append(f"# {step.__name__}")
            step()
