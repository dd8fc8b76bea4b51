"""Provokes every alert of alerts.yml by a real fault, and repairs the fault.

usage: python3 -m tests.deploy.alerts PROGRAM [ALERT ...]

Three raft servers run, and a Prometheus with prometheus.yml and alerts.yml. The expressions and thresholds are the real ones.
Only the durations are shorter: every `for`, range and offset is divided by 30, and Prometheus asks every second.

The test needs root, and Debian's packages prometheus, nftables, iproute2 and openssl. It has its own namespaces for the network
and for mounts. So all loopback ports are free, and its firewall and its small disks end with it.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

from tests.harness.servers import ROOT, Server

DEPLOY = ROOT / "deploy"
FASTER = 30
DEADLINE_SECONDS = 180
PORTS = {"n1": 7001, "n2": 7002, "n3": 7003}
ADDRESSES = {node: f"127.0.0.1:{port}" for node, port in PORTS.items()}
EVERYONE = ",".join(ADDRESSES.values())
PROMETHEUS = "127.0.0.1:9090"
# The firewall recognises a server by its group, which has the number of its port.
CUT_OFF_N3 = """table ip cut { chain out { type filter hook output priority 0;
    meta skgid 7003 tcp dport { 7001, 7002 } drop; meta skgid { 7001, 7002 } tcp dport 7003 drop; }; }"""
# The servers of this test have tiny disks and room for two rooms, so these findings are always true.
OF_SMALL_SERVERS = ("disk_fills", "room_limit")
processes, faults = {}, {}


def run(*command, stdin="", check=True):
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
    if check and done.returncode:
        sys.exit(f"FAILED: {' '.join(command)}\n{done.stdout}{done.stderr}")
    return done.stdout


def get(address, path):
    with urllib.request.urlopen(f"http://{address}{path}", timeout=10) as answer:
        return answer.read().decode()


def wait_for(what, condition, meanwhile=lambda: None):
    """Returns the first true result of `condition`. A failed request counts as false."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if result := condition():
                return result
        meanwhile()
        time.sleep(0.5)
    sys.exit(f"FAILED: waited {DEADLINE_SECONDS} s for {what}. Alerts: {alerts('pending', 'firing')}")


def spawn(name, *command):
    with open(f"{name}.log", "a") as log:
        processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def kill(name):
    processes[name].kill()
    processes.pop(name).wait()


def wipe(node):
    kill(node)
    shutil.rmtree(f"{node}/data")


def start(node, *flags, peers=EVERYONE):
    server = Server(node, "127.0.0.1", Path(), PORTS[node])
    server.flags = ["--design", "raft", *(["--peers", peers] if peers else []), "--key-file", "key", "--rooms-max", "2",
                    "--tls-cert", f"{node}.crt", "--tls-key", "tls.key", *flags]
    server.start(program="./roundtable", data=f"{node}/data", group=PORTS[node])
    processes[node] = server.process


def certify(node, days):
    run("openssl", "req", "-x509", "-key", "tls.key", "-subj", f"/CN={node}", "-days", str(days), "-out", "new.crt")
    os.replace("new.crt", f"{node}.crt")


def write(room="lobby", at="n1", check=True):
    """A new user writes one message. If it need not be acknowledged, the user gives up soon."""
    run("timeout", "60" if check else "2", "roundtable", "client", "--name", f"user-{time.monotonic_ns()}", "--room", room,
        "--key-file", "key", "--connect", ADDRESSES[at], stdin="hello " * 200, check=check)


def leader():
    """The leader, if all servers are ready and exactly one leads."""
    pages = {node: get(address, "/metrics") for node, address in ADDRESSES.items()}
    leaders = [node for node, page in pages.items() if "\nroundtable_leader 1\n" in page]
    return all("\nroundtable_ready 1\n" in page for page in pages.values()) and len(leaders) == 1 and leaders[0]


def alerts(*states):
    """The name and the instance of each alert in one of these states."""
    found = json.loads(get(PROMETHEUS, "/api/v1/alerts"))["data"]["alerts"]
    found = [alert for alert in found if alert["labels"].get("name") not in OF_SMALL_SERVERS]
    return {(it["labels"]["alertname"], it["labels"].get("instance")) for it in found if it["state"] in states}


def all_scraped():
    targets = json.loads(get(PROMETHEUS, "/api/v1/targets"))["data"]["activeTargets"]
    return [target["health"] for target in targets] == ["up"] * len(PORTS)


def wait_until_healthy():
    wait_for("three ready servers with one leader", leader)
    write()
    wait_for("Prometheus to reach all servers", all_scraped)
    wait_for("the end of all alerts", lambda: not alerts("pending", "firing"))


def fault(*names):
    """Registers the fault for these alerts. It breaks something, calls `fires`, and repairs it."""
    return lambda function: faults.update({f"Roundtable{name}": function for name in names})


@fault("NobodyCanWrite")
def two_servers_die(fires):
    kill("n2")
    kill("n3")
    fires()
    start("n2")
    start("n3")


@fault("ServerDown")
def one_server_loses_its_disk(fires):
    wipe("n3")
    fires(on="n3")
    start("n3")


@fault("ServerNotReady", "ServerLags")
def a_firewall_cuts_a_server_off(fires):
    run("nft", CUT_OFF_N3)
    fires(on="n3", meanwhile=write)
    run("nft", "delete table ip cut")


@fault("DiskFills", "DiskFull", "WritesStall")
def the_disks_of_both_followers_fill_up(fires):
    node = wait_for("a leader", leader)
    followers = set(PORTS) - {node}
    for follower in followers:
        run("cp", "/dev/zero", f"{follower}/filler", check=False)
    fires(meanwhile=lambda: write(at=node, check=False))
    for follower in followers:
        os.remove(f"{follower}/filler")


@fault("TwoLeaders")
def a_server_founds_its_own_cluster(fires):
    # If the others reached the empty server, it would join them.
    run("nft", CUT_OFF_N3)
    wipe("n3")
    start("n3", peers=None)
    wait_for("n3 to lead", lambda: "\nroundtable_leader 1\n" in get(ADDRESSES["n3"], "/metrics"))
    run("nft", "delete table ip cut")
    fires()
    wipe("n3")
    start("n3")


@fault("LeaderChangesOften")
def every_leader_crashes(fires):
    def crash():
        node = wait_for("a leader", leader)
        kill(node)
        start(node)

    fires(meanwhile=crash)


@fault("ServerSlow")
def a_server_gets_no_processor_time(fires):
    def stall():
        processes["n3"].send_signal(signal.SIGSTOP)
        time.sleep(0.6)  # This is the fault, not a wait.
        processes["n3"].send_signal(signal.SIGCONT)

    fires(on="n3", meanwhile=stall)


@fault("LimitReached")
def users_create_too_many_rooms(fires):
    fires(on="n3", meanwhile=lambda: write(f"room-{time.monotonic_ns()}", at="n3", check=False))


@fault("CertificateExpires")
def a_certificate_has_one_day_left(fires):
    certify("n3", days=1)
    fires(on="n3")
    certify("n3", days=90)


@fault("BucketUnusable", "BackupOld")
def the_object_store_is_down(fires):
    Path("s3").write_text("access\nsecret\n")
    kill("n3")
    start("n3", "--files-at=s3://chat", "--backup-to=s3://chat", "--s3-endpoint=http://127.0.0.1:8333", "--s3-credentials=s3")
    fires(on="n3")
    kill("n3")
    start("n3")


@fault("FilesMissing")
def one_disk_has_no_room_for_a_file(fires):
    def resize(size, *nodes):
        for node in nodes:
            run("mount", "-o", f"remount,size={size}", node)

    resize("1g", "n1", "n2")
    token = run("roundtable", "user", "add", "bot", "--bot", "--key-file", "key", "--connect", EVERYONE).strip()
    upload = urllib.request.Request(f"http://{ADDRESSES['n1']}/api/v1/rooms/lobby/files?name=a", b"bytes", {"Authorization": f"Bearer {token}"})
    wait_for("an upload", lambda: urllib.request.urlopen(upload, timeout=60).read())
    fires(on="n3")
    resize("1g", "n3")
    wait_for("n3 to have the file", lambda: "\nroundtable_missing_files 0\n" in get(ADDRESSES["n3"], "/metrics"))
    resize("16m", *PORTS)


@fault("MailFailing")
def the_mail_server_is_down(fires):
    operator = ["--key-file", "key", "--connect", EVERYONE]
    run("roundtable", "settings", "set", "smtp-server=plain://127.0.0.1:25", "mail-from=chat@chat.test", "chat-url=https://chat.test", *operator)
    run("roundtable", "user", "add", "anna", "--mail", "anna@chat.test", *operator)
    fires()
    run("roundtable", "settings", "set", "smtp-server=none", *operator)


@fault("ClockWrong", "ClockJumped")
def all_servers_start_with_last_years_date(fires):
    def restart_all(*flags):
        for node in PORTS:
            kill(node)
        for node in PORTS:
            start(node, *flags)

    restart_all(f"--clock-error-ms={-365 * 86_400_000}")
    fires()
    restart_all()


@fault("NeedsAction")
def the_backups_lose_their_place(fires):
    operator = ["--key-file", "key", "--connect", EVERYONE]
    run("roundtable", "settings", "set", f"backup-to={os.path.abspath('backups')}", *operator)
    run("roundtable", "settings", "unset", "backup-to", "--yes", *operator)
    fires()
    run("roundtable", "settings", "set", "backup-to=none", "--yes", *operator)


@fault("SiteUnreachable")
def another_site_is_down(fires):
    for node in PORTS:
        kill(node)
        start(node, "--guests", "no")
    address = "127.0.0.1:7004"
    lyon = ["roundtable", "server", "--design", "raft", "--guests", "no", "--key-file", "key", "--no-discovery", "--id", "l1", "--listen", address, "--data", "lyon"]
    spawn("lyon", *lyon)
    wait_for("the link", lambda: run("roundtable", "site", "link", "lyon", "--to", EVERYONE, "--key-file", "key", "--connect", address, check=False))
    kill("lyon")
    fires()
    # A site never takes guests again, so the cluster begins anew.
    for node in PORTS:
        wipe(node)
    for node in PORTS:
        start(node)


def provoke(name):
    def fires(on=None, meanwhile=lambda: None):
        wait_for(name, lambda: any(it == name and (not on or at == ADDRESSES[on]) for it, at in alerts("firing")), meanwhile)
        others = sorted({other for other, _ in alerts("firing")} - {name})
        print(f"  fires after {time.monotonic() - began:.0f} s" + "".join(f", with {other}" for other in others))
        for line in filter(None, run("roundtable", "explain", "--key-file", "key", "--connect", EVERYONE).splitlines()):
            print(f"  explain: {line}")

    print(f"{name}: {faults[name].__name__.replace('_', ' ')}")
    began = time.monotonic()
    faults[name](fires)
    wait_until_healthy()
    print(f"  repaired, and no alert is left after {time.monotonic() - began:.0f} s")


def start_everything(rules):
    run("ip", "link", "set", "lo", "up")
    run("roundtable", "key", "create", "key")
    run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", "tls.key")
    for node in PORTS:
        os.mkdir(node)
        run("mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", node)
        certify(node, days=90)
        start(node)
    Path("alerts.yml").write_text(re.sub(r"(for: |offset |\[)(\d+)m\b", lambda it: f"{it[1]}{int(it[2]) * 60 // FASTER}s", rules))
    config = (DEPLOY / "prometheus.yml").read_text()
    config = re.sub(r"scrape_interval: \w+", "scrape_interval: 1s\n  evaluation_interval: 1s", config)
    Path("prometheus.yml").write_text(re.sub(r"targets: .*", f"targets: {list(ADDRESSES.values())}", config))
    spawn("prometheus", "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={PROMETHEUS}")


def test(rules, names):
    print(f"The durations in the rules are divided by {FASTER}.")
    start_everything(rules)
    wait_until_healthy()
    for address in ADDRESSES.values():
        run("promtool", "check", "metrics", stdin=get(address, "/metrics"))
    print("promtool check metrics: passes on all servers")
    # No rule looks further back than its longest range.
    seconds = max(map(int, re.findall(r"\[(\d+)m\]", rules))) * 60 // FASTER
    end = time.monotonic() + seconds
    wait_for("the end of the healthy time", lambda: alerts("firing") or time.monotonic() > end, write)
    if firing := alerts("firing"):
        sys.exit(f"FAILED: alerts fire on a healthy cluster: {firing}")
    print(f"healthy cluster: no alert fires during {seconds} s of chat")
    for name in names:
        provoke(name)
    print(f"alerts: {len(names)} of {len(faults)} fired after a real fault, and ended after its repair")


def main():
    if len(sys.argv) < 2 or os.geteuid() != 0 or not set(sys.argv[2:]) <= set(faults):
        sys.exit(__doc__)
    rules = (DEPLOY / "alerts.yml").read_text()
    names = re.findall(r"\balert: *(\S+)", rules)
    if unmatched := set(names) ^ set(faults):
        sys.exit(f"FAILED: every alert needs a fault, and every fault an alert: {', '.join(sorted(unmatched))}")
    if missing := [tool for tool in (sys.argv[1], "prometheus", "promtool", "nft", "ip", "openssl") if not shutil.which(tool)]:
        sys.exit(f"FAILED: not found: {', '.join(missing)}")
    if "ALERTS_TEST_IN_NAMESPACE" not in os.environ:
        # The new environment also keeps proxies and ROUNDTABLE_ settings out.
        environment = {"ALERTS_TEST_IN_NAMESPACE": "1", "PATH": os.environ["PATH"]}
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, "-uBm", __spec__.name, *sys.argv[1:]], environment)
    program = os.path.abspath(shutil.which(sys.argv[1]))
    folder = tempfile.mkdtemp(prefix="roundtable-alerts-")
    os.chdir(folder)
    os.symlink(program, "roundtable")
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("FAILED: stopped"))
    try:
        test(rules, sys.argv[2:] or names)
    except BaseException:
        print(f"The logs are in {folder}.")
        raise
    finally:
        for name in list(processes):
            kill(name)
    run("umount", *PORTS)
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
