"""Follows "Kubernetes" in docs/operate/containers.md in a real Kubernetes, while clients write."""

import collections
import json
import os
import re
import sys
import unittest
from pathlib import Path

from tests.harness.servers import PROGRAM, ROOT, until
from tests.kubernetes import node
from tests.kubernetes.clients import NAME, Bot, Writers
from tests.kubernetes.node import PATIENCE, attempt, eventually, get, shell

PAGE = "".join((ROOT / "docs" / name).read_text() for name in ("operate/containers.md", "reference/operation.md"))
TEAM, EARLIER = ((ROOT / name).read_text() for name in ("deploy/team/k8s.yaml", "deploy/k8s.yaml"))
# The node has no Docker, so the program makes the key outside a container.
KEY_MAKER = str(Path(PROGRAM).resolve())
PODS = FIRST, SECOND, THIRD = [f"roundtable-{number}" for number in range(3)]
# They end with the namespaces. Without a reference, Python would warn that they still run.
PROCESSES = []


def setUpModule():
    PROCESSES.extend(node.start(os.environ["IMAGE"]))


def documented(heading):
    """The first block of commands below `heading`."""
    return re.search(rf"# {heading}\n.*?```sh\n(.*?)```", PAGE, re.DOTALL)[1]


def follow(heading):
    return shell(documented(heading))


def operator(words, pod=FIRST):
    return f"kubectl exec {pod} -- roundtable {words}"


def report(words, pod=FIRST):
    return json.loads(eventually(f"({operator(words, pod)} --format json 2>/dev/null)"))


def await_log(pod, text):
    return until(f"{pod} logs: {text}", lambda: text in (log := attempt(f"kubectl logs {pod}").stdout) and log, PATIENCE)


def is_ready(pod):
    return any(container["ready"] for container in get(f"pod/{pod}")["status"].get("containerStatuses", []))


class Chat(unittest.TestCase):
    """Installs a manifest, and judges the chat."""

    def install(self, manifest):
        self.addCleanup(shell, "kubectl uncordon node; kubectl delete namespace chat")
        self.addCleanup(self.show_pods_unless_judged)
        self.is_judged = False
        node.write("k8s.yaml", re.sub(r"image: roundtable\b", f"image: {node.FIRST_IMAGE}", manifest))
        shell("rm -f cluster.key\n" + documented("Install in Kubernetes").replace("docker run --rm roundtable", KEY_MAKER))

    def show_pods_unless_judged(self):
        if not self.is_judged:
            print(attempt("kubectl get pods,pvc; kubectl logs --selector app.kubernetes.io/name --prefix --tail 40").stdout, file=sys.stderr)

    def start_writing(self):
        self.bot = Bot(get("service/roundtable-web")["spec"]["clusterIP"], shell(operator("user add ci --bot 2>/dev/null")))
        self.writers, self.forfeited = Writers(self.bot), set()
        self.addCleanup(self.writers.close)
        self.writers.await_progress()

    def texts_at(self, pod):
        return self.bot.texts((get(f"pod/{pod}")["status"]["podIP"], 7001))

    def upgrade(self):
        before = len(self.writers.acknowledged)
        shell(f"sed --in-place s,{node.FIRST_IMAGE},{node.NEXT_IMAGE}, k8s.yaml")
        follow("Upgrade the pods")
        self.assertEqual([pod["spec"]["containers"][0]["image"] for pod in get("pods")["items"]], [node.NEXT_IMAGE] * 3)
        self.assertGreater(len(self.writers.acknowledged), before)

    def lose_majority(self, lose, survivor):
        """Only what the `survivor` lacks may be lost from now on."""
        lose(*(pod for pod in PODS if pod != survivor))
        until("the survivor is not ready", lambda: not is_ready(survivor), PATIENCE)
        # Without a majority the API shows nothing, so read the survivor's data folder.
        records = map(json.loads, shell(operator(f"export {self.DATA} ci 2>/dev/null", survivor)).splitlines())
        kept = {record["message"]["content"] for record in records if "message" in record}
        self.assertTrue(kept)
        self.forfeited |= set(self.writers.acknowledged) - kept

    def judge(self, pods=PODS):
        """The `pods` vote in one healthy chat, and each has every acknowledged message once."""
        def voters():
            return [member["id"] for member in report("member list")["members"] if member["role"] == "voter" and member["connected"]]

        self.is_judged = False
        until(f"{pods} vote", lambda: voters() == pods, PATIENCE)
        until("all pods are ready", lambda: all(map(is_ready, pods)), PATIENCE)
        eventually(operator("explain --check"))
        self.writers.await_progress()
        expected = set(self.writers.acknowledged) - self.forfeited
        for pod in pods:
            until(f"{pod} has all {len(expected)} messages", lambda pod=pod: expected <= set(self.texts_at(pod)))
            self.assertEqual([text for text, count in collections.Counter(self.texts_at(pod)).items() if count > 1], [])
        self.assertEqual(len({self.chat_id(pod) for pod in pods}), 1)
        self.is_judged = True

    def chat_id(self, pod):
        return report("status --connect 127.0.0.1:7001", pod)["cluster_id"]


class TeamManifest(Chat):
    DATA = "/data/chat/data"

    def setUp(self):
        self.install(TEAM)
        self.first_log = await_log(FIRST, "The setup is complete.")
        self.start_writing()

    def assert_closed(self):
        for pod in PODS:
            self.assertIn("needs a password", attempt(operator("client --name stranger --connect 127.0.0.1:7001", pod)).stdout)

    def test_planned_work_loses_nothing(self):
        self.assertRegex(self.first_log, rf"https://{NAME}/#invitation\S+")
        self.assert_closed()
        for command in re.findall(r"\| `(kubectl .*)` \|", PAGE):
            shell(command)
        self.upgrade()
        self.judge()
        shell("kubectl delete pod --all")
        self.judge()
        self.assertRegex(follow("Back up the pods"), r"messages: [1-9]")
        follow("Add a pod")
        self.judge([*PODS, "roundtable-3"])
        self.assertEqual(self.bot.authority(), self.bot.installed)
        follow("Remove a pod")
        self.judge()
        self.assertIn("LoadBalancer", follow("Let browsers in"))

    def test_the_first_pod_never_makes_a_second_chat(self):
        chat = self.chat_id(FIRST)
        shell(operator("settings set backup-to=/data/other-backups"))
        node.destroy_volumes(FIRST)
        follow("One volume is lost")
        await_log(FIRST, "The setup is complete.")
        self.judge()

        # All pods restart, and the empty one runs alone at first.
        node.cut_off(*PODS)
        shell("kubectl scale statefulset/roundtable --replicas=1")
        node.resume()
        follow("One volume is lost")
        await_log(FIRST, "the cluster is not founded")
        self.assertFalse(is_ready(FIRST))
        shell("kubectl scale statefulset/roundtable --replicas=3")
        await_log(FIRST, "The setup is complete.")
        self.judge()
        self.assertEqual(self.chat_id(FIRST), chat)
        self.assert_closed()
        self.assertRegex(shell(operator("settings")), "backup-to +/data/other-backups")

    def test_a_recovery_keeps_what_the_survivor_had(self):
        recover, *replace = documented("Two volumes are lost").splitlines()
        self.assertLessEqual(len(replace), 2)
        self.lose_majority(node.destroy_volumes, THIRD)
        shell("\n".join([f"{recover} --yes", *replace]))
        self.judge()
        self.assert_closed()
        self.assertEqual(self.bot.authority(), self.bot.installed)
        shell(re.search(r"kubectl .*before-recovery.*", PAGE)[0])

        # This time, the two pods run with empty volumes before the recovery.
        self.lose_majority(node.destroy_volumes, THIRD)
        shell("\n".join(replace))
        for pod in (FIRST, SECOND):
            await_log(pod, f"connected to {THIRD}")
        shell(f"{recover} --yes")
        self.judge()

    def test_pods_that_return_after_a_recovery_stop_serving(self):
        recover, *replace = documented("Two volumes are lost").splitlines()
        self.lose_majority(node.cut_off, THIRD)
        shell(f"{recover} --yes")
        self.writers.await_progress()
        node.resume()
        for pod in (FIRST, SECOND):
            until(f"{pod} knows of the recovery", lambda pod=pod: report("status --connect 127.0.0.1:7001", pod)["operation"].get("successor"), PATIENCE)
            until(f"{pod} is not ready", lambda pod=pod: not is_ready(pod), PATIENCE)
        shell("\n".join(replace))
        self.judge()

    def test_the_loss_of_all_volumes_keeps_what_the_backup_had(self):
        chat, saved = self.chat_id(FIRST), set(self.writers.acknowledged)
        follow("Back up the pods")
        # Any volume may become the first pod's.
        shell(f"for volume in volume*; do cp --archive {node.volume_of(FIRST)}/backups $volume/saved; done")
        node.destroy_volumes(*PODS)
        self.forfeited = set(self.writers.acknowledged) - saved
        shell(documented("All volumes are lost").replace("PLACE", "/data/saved"))
        self.assertIn(f"take-over {chat}", await_log(FIRST, "The setup is complete."))
        shell(re.sub(r"\bID\b", chat, documented("Return to three pods")))
        self.judge()
        self.assert_closed()


class EarlierManifest(Chat):
    DATA = f"/data/{FIRST}"

    def test_the_chat_survives_an_upgrade_and_a_recovery(self):
        self.install(EARLIER)
        self.assertIn(f"https://{NAME}/#invitation", follow("The earlier manifest"))
        self.start_writing()
        self.upgrade()
        self.judge()
        chat = self.chat_id(FIRST)
        self.lose_majority(node.destroy_volumes, FIRST)
        self.assertIn(chat, attempt(operator("explain")).stdout)
        shell(re.sub(r"\bID\b", chat, documented("Recover with the earlier manifest")))
        self.judge()
