"""Follows docs/operate/containers.md with Docker. A machine is a Compose project, and all share one network without a way out.

Docker publishes no port of such a network, so an idle container holds each machine's address, and forwards the ports that
compose.yaml publishes. That needs root and iptables.
"""

import itertools
import json
import os
import re
import shutil
import subprocess

from tests.harness.browser import DIRECT, PASSWORD, Browser, Case, chromium_options
from tests.harness.servers import ENV, ROOT, until

IMAGE = os.environ["IMAGE"]
PAGE = (ROOT / "docs/operate/containers.md").read_text()
NETWORK = f"roundtable-team-{os.getpid()}"
PATIENCE = 240


def shell(script, folder=None, check=True):
    done = subprocess.run(["bash", "-ec", script], cwd=folder, env=ENV | {"ROUNDTABLE_IMAGE": IMAGE}, check=False, timeout=600,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == 0 or not check, f"{script}\n{done.stdout}"
    return done.stdout.strip()


def documented(heading, language="sh"):
    """The first block in `language` below `heading`."""
    return re.search(rf"# {heading}\n.*?```{language}\n(.*?)```", PAGE, re.DOTALL)[1]


class Host:
    def __init__(self, folder, name, settings, volumes):
        self.name, self.folder = name, folder / f"{NETWORK}-{name}"
        self.folder.mkdir()
        shutil.copy(ROOT / "deploy/team/compose.yaml", self.folder)
        aliases = " ".join(f"--network-alias {alias}" for alias in [name, f"{name}.chat.example.org", *["chat.example.org"] * (name == "host1")])
        machine, (chat,) = self.folder.name, json.loads(shell("docker compose config --format json", self.folder))["services"].values()
        shell(f"docker run --detach --name {machine} --hostname {chat['hostname']} --network {NETWORK} {aliases} --dns 127.0.0.1 --no-healthcheck --entrypoint sleep {IMAGE} infinity")
        (found,) = json.loads(shell(f"docker inspect {machine}"))
        self.ip = found["NetworkSettings"]["Networks"][NETWORK]["IPAddress"]
        for port, chain in itertools.product(chat["ports"], ["PREROUTING", "OUTPUT"]):
            rule = f"-A {chain} -p tcp -d {self.ip} --dport {port['published']} -j DNAT --to {self.ip}:{port['target']}"
            shell(f"nsenter --net --target {found['State']['Pid']} iptables -t nat {rule}")
        service = f"network_mode: 'container:{machine}', hostname: !reset null, ports: !reset [], volumes: {json.dumps(volumes)}"
        (self.folder / "compose.override.yaml").write_text(f"services: {{chat: {{{service}}}}}")
        if settings:
            self.set(settings)

    def set(self, lines):
        with (self.folder / ".env").open("a") as file:
            file.write(lines)

    def run(self, script, check=True):
        return shell(script, self.folder, check)

    def follow(self, heading):
        return self.run(documented(heading))

    def start(self):
        """Returns the log of the setup."""
        self.follow("Start the chat")
        log = until("the setup ends", lambda: re.search(r"(?s)\A.*he setup is .*", self.run("docker compose logs chat")), PATIENCE)[0]
        assert "The setup is complete." in log, log
        assert not re.search(r"export |roundtable (join|init)|--authority-for|a published port", log), log
        return log

    def join_despite_data(self):
        advice = until("the log has the remedy", lambda: re.search(r"docker compose run .* mv .*", self.run("docker compose logs chat")), PATIENCE)[0]
        assert advice in PAGE, advice
        self.follow("Join with a machine that has data")
        until("it has joined", lambda: "The setup is complete." in self.run("docker compose logs chat"), PATIENCE)
        self.run(re.search(r"`(docker [^`]* rm -r .*?)`", PAGE)[1])

    def await_take_over_of_kept_backups(self):
        until("the kept backups belong to this chat", lambda: "taken over by" in self.operate("backups list /backups"), PATIENCE)
        until("explain has no remedy for them", lambda: "backups take-over" not in self.operate("explain"), PATIENCE)

    def operate(self, words, check=True):
        return self.run(f"docker compose exec chat roundtable {words}", check)

    def texts(self):
        read = f"docker compose exec --env ROUNDTABLE_PASSWORD='{PASSWORD}' chat roundtable client --name admin --history 99 --linger-ms 3000"
        return re.findall(r"\[lobby\] admin: (.*)", self.run(read))

    def close(self):
        self.run(f"docker compose down --volumes --remove-orphans --timeout 0; docker rm --force --volumes {self.folder.name}")


class Team(Case):
    def setUp(self):
        shell(f"docker network create --internal {NETWORK}")
        self.addCleanup(shell, f"docker network rm {NETWORK}")

    def host(self, name, settings="", volumes=()):
        return self.closing(Host(self.folder(), name, settings, volumes))

    def joining(self, name, output, has_address=True):
        token = re.search(r"ROUNDTABLE_JOIN_TOKEN=(\S+)", output)[1]
        lines = documented("Add two machines", "ini").replace("=TOKEN", f"={token}").replace("=host2", f"={name}")
        return self.host(name, lines if has_address else re.sub(r".*\n\Z", "", lines))

    def authority_of(self, host):
        with DIRECT.open(f"http://{host.ip}:7001/certificate/authority.crt") as answer:
            return answer.read()

    def log_in(self, log, authority, hosts):
        """Opens the link in `log`. The browser trusts `authority`, and knows only the names in `hosts`."""
        home = self.folder()
        (home / "authority.crt").write_bytes(authority)
        page = self.closing(Browser(home, home / "authority.crt"))
        options = chromium_options(page.profile)
        rules = "".join(f"MAP {name} {host.ip}, " for name, host in hosts.items())
        options["goog:chromeOptions"]["args"].append(f"--host-resolver-rules={rules}MAP * ~NOTFOUND")
        page.session = "/" + page.call("", {"capabilities": {"alwaysMatch": options}})["sessionId"]
        page.go(re.search(r"https://\S+#invitation\S+", log)[0])
        page.type("#new-password", PASSWORD)
        page.type("#new-again", PASSWORD)
        page.click("#join")
        return page

    def test_three_machines_lose_nothing(self):
        first = self.host("host1")
        trial = first.start()
        self.assertIn("ROUNDTABLE_ADVERTISE", trial)
        self.assertNotIn("JOIN_TOKEN", trial)
        first.set(documented("On a private network", "ini"))
        log, hosts = first.start(), [first]
        self.assertIn("NEW fingerprint", log)
        first.follow("Keep the key")
        for name in ("host2", "host3"):
            hosts.append(self.joining(name, first.follow("Add two machines")))
            joined = hosts[-1].start()
        self.assertIn("3 servers vote", joined)
        self.assertIn("NEW fingerprint", joined)
        self.assertIn("password", first.operate("client --name stranger", check=False))
        page, said = self.log_in(log, self.authority_of(first), {host.name: host for host in hosts}), ["before", "after the kill"]
        page.say(said[0])
        first.run("docker compose kill")
        page.say(said[1])
        page.close()
        first.follow("Upgrade")
        self.assertIn("messages: 2", first.follow("Try a backup"))
        first.follow("Copy the backups")
        first.run("mv backups-*.tar backups.tar")

        for host in hosts:
            host.run("docker compose down")
        for host in reversed(hosts):
            host.run("docker compose up --detach")
        for host in hosts:
            self.assertNotIn("JOIN_TOKEN", host.follow("Start the chat"))
            self.assertEqual(host.texts(), said)

        # No backup has this message.
        survivor = hosts[2]
        survivor.run(f"echo latest | docker compose exec -T --env ROUNDTABLE_PASSWORD='{PASSWORD}' chat roundtable client --name admin")
        first.run("docker compose down --timeout 0 --volumes")
        hosts[1].run("docker compose kill")
        self.assertIn("stop its container", survivor.run("docker compose run --rm chat recover --yes", check=False))
        output = survivor.run(documented("Recover from lost machines").replace("recover", "recover --yes"))
        newcomer = self.joining("host4", output)
        newcomer.start()
        self.assertEqual([survivor.texts(), newcomer.texts()], [[*said, "latest"]] * 2)
        self.assertIn("messages: 3", survivor.follow("Try a backup"))
        survivor.run(re.search(r"docker .*before-recovery.*", PAGE)[0])
        hosts[1].set(re.findall(r"ROUNDTABLE_JOIN_TOKEN=\S+", output)[1] + "\n")
        hosts[1].run("docker compose up --detach")
        hosts[1].join_despite_data()
        self.assertEqual(hosts[1].texts(), [*said, "latest"])
        hosts[1].await_take_over_of_kept_backups()

        hosts[1].close()
        survivor.close()
        newcomer.close()
        first.follow("Restore from the backups")
        self.assertEqual(first.texts(), said)

    def test_the_only_machine_loses_its_data_volume(self):
        host = self.host("host1")
        page = self.log_in(host.start(), self.authority_of(host), {"localhost": host})
        page.say("before the loss")
        page.close()
        for heading in ("Try a backup", "Keep the key", "Copy the backups"):
            host.follow(heading)
        copies = host.run("sha256sum cluster.key backups-*.tar")
        host.run(f"docker compose down && docker volume rm {host.folder.name}_data")
        host.run(documented("Copy the backups"), check=False)
        host.follow("Start the chat")
        until("the log warns", lambda: re.search(r"(?s)NEW and empty.*The setup is complete", host.run("docker compose logs chat")), PATIENCE)
        host.run(documented("Keep the key"), check=False)
        self.assertEqual(host.run("sha256sum cluster.key backups-*.tar"), copies)

        host.follow("Upgrade")
        until("explain names the lost chat", lambda: "backups of an earlier chat" in host.operate("explain"), PATIENCE)
        host.operate("backups now")
        host.run("\n".join(documented("Join with a machine that has data").splitlines()[:2]))
        restored = host.run(documented("Restore from the backups").split("\n", 1)[1])
        self.assertIn("may have been founded after the loss", restored)
        self.assertIn("its original from before a restore", restored)
        self.assertEqual(host.texts(), ["before the loss"])

    def pebble(self):
        """Starts a certificate authority at https://pebble:14000. Returns the folder with its files, and its root certificate."""
        folder = self.folder()
        folder.chmod(0o755)
        settings = {"listenAddress": ":14000", "managementListenAddress": ":15000", "httpPort": 80, "tlsPort": 443}
        (folder / "pebble.json").write_text(json.dumps({"pebble": settings | {"certificate": "/ca/pebble.crt", "privateKey": "/ca/pebble.key"}}))
        self.addCleanup(shell, f"docker rm --force --volumes {NETWORK}-pebble")
        ip = shell(f"""cp {shutil.which("pebble")} .
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -addext subjectAltName=DNS:pebble \
                -addext basicConstraints=CA:FALSE -keyout pebble.key -out pebble.crt
            docker run --detach --name {NETWORK}-pebble --network {NETWORK} --network-alias pebble --dns 127.0.0.1 --user 0 --no-healthcheck \
                --volume {folder}:/ca:ro --env PEBBLE_VA_NOSLEEP=1 --entrypoint /ca/pebble {IMAGE} -config /ca/pebble.json
            docker exec {NETWORK}-pebble hostname -i""", folder).split()[-1]
        fetch = f"curl -sS --noproxy '*' --retry 9 --retry-connrefused --cacert pebble.crt --resolve pebble:15000:{ip} -o root.pem https://pebble:15000/roots/0"
        shell(fetch, folder)
        return folder, (folder / "root.pem").read_bytes()

    def test_a_trial_without_settings_gets_a_domain(self):
        folder, root = self.pebble()
        first = self.host("host1", volumes=[f"{folder}:/ca:ro"])
        page = self.log_in(first.start(), self.authority_of(first), {"localhost": first})
        page.say("in the trial")
        page.close()
        first.set(documented("With a domain", "ini") + "ROUNDTABLE_ACME_DIRECTORY=https://pebble:14000/dir\nROUNDTABLE_ACME_CA=/ca/pebble.crt\n")
        first.start()
        second = self.joining("host2", first.follow("Add two machines"), has_address=False)
        second.start()
        page = self.log_in(second.operate("user add bob --invite"), root, {"chat.example.org": second})
        page.say("with a certificate")
        self.assertEqual(first.texts(), ["in the trial"])
