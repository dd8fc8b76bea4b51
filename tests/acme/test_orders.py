"""The cluster orders and renews its certificates at pebble: `make acme-test`."""

import itertools
import json
import re
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.harness.bots import Bot
from tests.harness.machines import MachineCase, run, tokens_in
from tests.harness.pebble import Pebble, enter_namespace
from tests.harness.servers import DEADLINE, ENV, until

CHAT = "chat.test"
NOBODY = "127.0.0.99"


def setUpModule():
    enter_namespace()


def set_up(machine, *words, code=0):
    """The machines share a host name and their interfaces, so each needs an id and an address to listen on."""
    return run(*words, "--dir", machine.folder, "--id", machine.name, "--listen", machine.address, code=code)


def status(machine):
    return json.loads(machine.operate("status", "--format", "json").stdout)


class Orders(MachineCase):
    def prepare(self, count, seconds=90 * 86400):
        self.pebble = self.closing(Pebble(self.folder(), seconds))
        self.pebble.wait()
        ENV["SSL_CERT_FILE"] = str(self.pebble.root)
        self.domain = ["--domain", CHAT, *self.pebble.flags]
        machines = self.machines(count)
        for machine in machines:
            machine.port, machine.address = 443, f"{machine.ip}:443"
            self.pebble.point(f"{machine.name}.{CHAT}", machine.ip)
        self.pebble.point(CHAT, machines[0].ip)
        return machines

    def shown(self, machine, name=CHAT):
        return self.pebble.certificate(machine.ip, name)

    def await_renewal(self, machines, old):
        until("all show a new certificate", lambda: all(self.shown(it) not in (old, None) for it in machines), 2 * DEADLINE)
        return self.shown(machines[0])

    def write(self, machine, bot, stop):
        """Writes on one connection until `stop`, and returns what was acknowledged."""
        with self.pebble.connect(machine.ip, CHAT) as link, link.makefile() as lines:

            def send(**message):
                link.sendall(json.dumps(message).encode() + b"\n")
                answer = next(it for it in map(json.loads, lines) if it["type"] in ("ACK", "ERROR"))
                self.assertEqual(answer["type"], "ACK", answer)

            send(type="CLIENT_JOIN", message_id="a", sender_id=bot.name, content={"password": bot.token})
            send(type="JOIN_ROOM", message_id="b", room_id="lobby")
            texts = []
            while not stop.wait(0.3):
                texts.append(f"{bot.name} {len(texts)}")
                send(type="CHAT", message_id=str(len(texts)), room_id="lobby", content=texts[-1])
            return texts

    def test_two_renewals_while_people_write_and_a_machine_dies(self):
        first, *others, new = self.prepare(4, seconds=36)
        said = set_up(first, "init", *self.domain)
        self.assertIn(f"https://{CHAT}/#invitation=", said.stdout)
        for machine, token in zip(others, tokens_in(said), strict=True):
            set_up(machine, "join", token)
            self.assertTrue(self.shown(machine) and self.shown(machine, f"{machine.name}.{CHAT}"))
        leader = status(first)["leader"]
        dead, *living = sorted([first, *others], key=lambda it: it.name != leader)
        bots, stop = [Bot(it, f"at-{it.name}") for it in living], threading.Event()
        pool = self.enterContext(ThreadPoolExecutor())
        self.addCleanup(stop.set)
        writers = [pool.submit(self.write, *both, stop) for both in zip(living, bots, strict=True)]

        # The validation is held up, so the leader dies in the middle of its order.
        with socket.create_server((NOBODY, 443)) as trap:
            trap.settimeout(DEADLINE)
            self.pebble.point(CHAT, NOBODY)
            with trap.accept()[0]:
                old = self.shown(living[0])
                dead.close()
                self.pebble.point(CHAT, living[0].ip, living[1].ip, dead.ip)
        old = self.await_renewal(living, old)

        # The name server gives the dead machine first. Then it rotates its records, and a follower answers.
        own = self.shown(living[0], f"{living[0].name}.{CHAT}")
        leader = status(living[0])["leader"]
        addresses = [it.ip for it in sorted(living, key=lambda it: it.name == leader)]
        self.pebble.point(CHAT, dead.ip, *addresses)
        until("the dead address is named", lambda: dead.address in living[0].operate("certificates", code=None).stderr)
        self.pebble.point(CHAT, *addresses, dead.ip)
        self.await_renewal(living, old)
        until("the machine's own is renewed", lambda: self.shown(living[0], f"{living[0].name}.{CHAT}") not in (own, None))

        stop.set()
        written = [it.result() for it in writers]
        self.assertTrue(all(written))
        self.assertCountEqual(bots[0].texts(living[0], "lobby"), itertools.chain(*written))
        set_up(new, "join", *tokens_in(living[0].operate("invite", "--server")), "--replace", dead.name)
        until("all is well", lambda: new.operate("explain", "--check", code=None).returncode == 0)

    def test_a_move_waits_for_the_certificate_of_the_new_name(self):
        (machine,) = self.prepare(1)
        set_up(machine, "init", *self.domain)
        self.pebble.point(f"moved.{CHAT}", machine.ip)
        set_up(machine, "init", "--move", "--advertise", f"moved.{CHAT}")
        self.assertTrue(self.shown(machine, f"moved.{CHAT}"))
        listed = [json.loads(line) for line in machine.operate("certificates", "list", "--format", "json").stdout.splitlines()]
        self.assertEqual([row["name"] for row in listed if row["until_ms"]], [CHAT, f"moved.{CHAT}"])

    def test_faults_are_named_and_restarts_stay_within_the_limit(self):
        (machine,) = self.prepare(1)
        self.assertIn("--accept-terms", set_up(machine, "init", "--domain", CHAT, *self.pebble.flags[1:], code=2).stderr)
        self.assertFalse(machine.folder.exists())
        self.assertIn("--acme-ca", set_up(machine, "init", *self.domain[:-2], code=1).stderr)
        set_up(machine, "init", *self.domain)
        old = self.shown(machine)
        self.assertTrue(old)

        # Another spelling of the directory makes a renewal due.
        self.pebble.restart()
        self.pebble.point(CHAT, NOBODY)
        before, again = self.pebble.count_orders(), [re.sub("/dir$", "/dir?", it) for it in self.domain]
        for _ in range(7):
            self.assertRegex(set_up(machine, "init", *again, code=1).stderr, f"{NOBODY}:443.*The old one stays")
            machine.close()
        set_up(machine, "init")
        self.assertEqual(self.pebble.count_orders() - before, 5 + 1, "the machine's own name needs one")
        self.assertRegex(machine.operate("explain", "--check", code=1).stdout, f"DNS record of {CHAT}.*port 443.*is in [56]. min")
        self.assertEqual(self.shown(machine), old)

        said = machine.operate("certificates", "start", "--domain", "other.test", *again[2:], code=1)
        self.assertRegex(said.stderr, "other.test got no new certificate.*resolve")
        self.pebble.point("other.test", machine.ip)
        machine.operate("certificates", "retry")
        self.assertTrue(self.shown(machine, "other.test"))
        machine.operate("certificates", "stop", "--yes")
        until("it is no longer shown", lambda: not self.shown(machine, "other.test"))
        self.assertRegex(machine.operate("audit").stdout, "(?s)accepted the terms.*stopped ordering")

    def test_a_private_chat_gets_a_name_which_is_mistyped_and_later_changed(self):
        first, second = self.prepare(2)
        run("init", "--dir", first.folder, "--id", "n1", "--advertise", "127.0.0.1")
        self.assertIn("n1.caht.test", set_up(first, "init", "--domain", "caht.test", *self.pebble.flags, code=1).stderr)
        said = set_up(first, "init", *self.domain)
        self.assertIn(f"https://{CHAT}/#invitation=", said.stdout)
        run("join", tokens_in(said)[0], "--dir", second.folder, "--id", "m2", "--listen", second.address, code=1)
        self.assertNotIn("caht", set_up(second, "join", tokens_in(said)[0]).stdout)
        self.assertNotIn("caht", (second.folder / "settings.json").read_text())
        self.pebble.point("new.test", second.ip)
        for name, code, kept in [("wrong.test", 1, CHAT), ("new.test", 0, "new.test")]:
            first.operate("certificates", "start", "--domain", name, *self.pebble.flags, code=code)
            self.assertEqual(status(first)["operation"]["chat_url"], f"https://{kept}/")
        with self.pebble.connect(first.ip, "new.test") as link:
            link.sendall(b"GET / HTTP/1.0\r\nHost: new.test\r\n\r\n")
            self.assertIn(b" 200 ", link.recv(20))

    def test_a_restored_chat_answers_at_its_name_or_says_why_not(self):
        (old, new), place = self.prepare(2), self.folder()
        set_up(old, "init", *self.domain, "--backup-to", place)
        old.back_up()
        old.close()
        restore = ["init", "--restore", place, "--key-file", old.key, "--dir"]
        run(*restore, new.folder, "--advertise", new.ip)
        self.assertIsNotNone(self.shown(new))
        new.wipe()
        self.assertIn("no server has that port", run(*restore, new.folder, "--advertise", f"{new.ip}:7001").stderr)

    def test_a_restored_chat_orders_only_after_a_take_over_and_a_new_key_gets_new_certificates(self):
        (real, trial), place = self.prepare(2), self.folder()
        set_up(real, "init", *self.domain, "--backup-to", place)
        real.back_up()
        old, orders = self.shown(real), self.pebble.count_orders()
        said = set_up(trial, "init", "--restore", place, "--key-file", real.key, *self.domain)
        self.assertIn("orders nothing", trial.operate("certificates", "retry").stdout)
        trial.close()
        set_up(trial, "init", *self.domain)
        self.assertEqual((self.shown(trial), self.pebble.count_orders()), (old, orders))
        real.close()
        self.pebble.point(CHAT, trial.ip)
        trial.operate("backups", "take-over", re.search(r"take-over (\w+)", said.stdout)[1], "--yes")
        until("its own name has a certificate", lambda: self.shown(trial, f"n2.{CHAT}"))

        trial.close()
        trial.key.unlink()
        run("key", "create", trial.key)
        run("key", "seal", trial.data, "--key-file", trial.key, "--old-key-file", real.key)
        set_up(trial, "init")
        self.await_renewal([trial], old)
