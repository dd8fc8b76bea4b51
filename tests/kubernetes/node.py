"""A real Kubernetes of one node, in the namespaces that `make kubernetes-test` has made. It ends with them.

The node has no route to any other machine. Its files are in memory, and its image comes from Docker instead of a registry.
"""

import json
import os
import secrets
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.harness.servers import ENV, until

PATIENCE = 300
ADDRESS, PODS, SERVICES = "10.213.0.1", "10.214.0.0/24", "10.215.0.0/24"
STATE = Path("/var/lib/node")
KUBECONFIG = STATE / "kubeconfig"
# Two names of the same image, so that an update has something to change.
FIRST_IMAGE, NEXT_IMAGE = "docker.io/library/roundtable:first", "docker.io/library/roundtable:next"
PAUSE_IMAGE = "docker.io/library/roundtable-pause:1"
PROGRAMS = ["docker", "containerd", "ctr", "etcd", "conntrack", "iptables", "openssl", "/usr/lib/cni/bridge", "coredns",
            "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet", "kubectl"]
# The kubelet insists on these values. They apply to the whole kernel, so it gets plain files in their place.
KERNEL = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
          "kernel/keys/root_maxkeys": 1_000_000, "kernel/keys/root_maxbytes": 25_000_000}
VOLUMES = 40
ENVIRONMENT = {name: value for name, value in ENV.items() if not name.lower().endswith("_proxy")}
ENVIRONMENT |= {"KUBECONFIG": str(KUBECONFIG), "KUBECACHEDIR": str(STATE / "cache")}


def attempt(script, stdin=""):
    folder = STATE if STATE.exists() else None
    return subprocess.run(["bash", "-eo", "pipefail", "-c", script], cwd=folder, env=ENVIRONMENT, check=False, timeout=2 * PATIENCE,
                          input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def shell(script, stdin=""):
    done = attempt(script, stdin)
    assert done.returncode == 0, f"{script}\n{done.stdout}"
    return done.stdout.strip()


def eventually(script):
    """Repeats `script` until it succeeds. The last attempt's output explains a failure."""
    return shell(f"until output=$({script} 2>&1); do [ $SECONDS -lt {PATIENCE} ] || {{ echo \"$output\"; exit 1; }}; sleep 1; done; echo \"$output\"")


def get(name):
    return json.loads(shell(f"kubectl get {name} --output json"))


def write(name, content):
    file = STATE / name
    file.parent.mkdir(exist_ok=True)
    file.write_text(content if isinstance(content, str) else json.dumps(content))
    return file


def launch(program, flags):
    with (STATE / f"{program}.log").open("w") as log:
        return subprocess.Popen([program, *flags.split()], env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def save_images(image, archive):
    """Each pod needs a container that only waits, which here is `image` with another command."""
    shell(f"""docker build --quiet --network none --tag {PAUSE_IMAGE} -
        docker save --output {archive} {image} {PAUSE_IMAGE}
        docker rmi {PAUSE_IMAGE}""", f'FROM {image}\nENTRYPOINT ["sleep", "infinity"]')


def isolate():
    shell(f"""hostname node
        for folder in /run /var/lib /var/log; do mount --types tmpfs tmpfs $folder; done
        mount --make-rshared /
        mkdir {STATE}
        ip link set lo up
        ip link add dead-end up type bridge
        ip address add {ADDRESS}/24 dev dead-end
        ip route add default dev dead-end
        echo 1 >/proc/sys/net/ipv4/ip_forward""")
    for name, value in KERNEL.items():
        shell(f"mount --bind {write(Path(name).name, value)} /proc/sys/{name}")


def start_control_plane():
    token = secrets.token_hex()
    write(KUBECONFIG.name, {
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": f"https://{ADDRESS}:6443", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
    })
    tokens, key = write("tokens.csv", f"{token},test,test,system:masters"), STATE / "accounts.key"
    shell(f"openssl genrsa -out {key}")
    yield launch("etcd", f"--data-dir {STATE}/etcd")
    yield launch("kube-apiserver", f"""--etcd-servers http://127.0.0.1:2379 --advertise-address {ADDRESS} --token-auth-file {tokens}
        --service-cluster-ip-range {SERVICES} --kubelet-preferred-address-types InternalIP --service-account-issuer https://node
        --service-account-key-file {key} --service-account-signing-key-file {key}""")
    eventually("kubectl get --raw /readyz")
    common = f"--kubeconfig {KUBECONFIG} --leader-elect=false --secure-port 0"
    yield launch("kube-controller-manager", f"{common} --flex-volume-plugin-dir {STATE}/plugins")
    yield launch("kube-scheduler", common)


def start_containerd(image, archive):
    addresses = {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}
    bridge = {"type": "bridge", "bridge": "pods", "isGateway": True, "hairpinMode": True, "ipam": addresses}
    network = write("cni/pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]})
    settings = write("containerd.toml", f"""version = 2
        disabled_plugins = ["io.containerd.internal.v1.opt"]
        [plugins."io.containerd.grpc.v1.cri"]
        cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "{network.parent}" }}
        sandbox_image = "{PAUSE_IMAGE}"
        disable_apparmor = true
        restrict_oom_score_adj = true""")
    yield launch("containerd", f"--config {settings}")
    eventually("ctr version")
    shell(f"""ctr --namespace k8s.io images import {archive}
        ctr --namespace k8s.io images tag docker.io/library/{image}:latest {FIRST_IMAGE} {NEXT_IMAGE}""")


def start_node():
    settings = write("kubelet.json", {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
        "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "", "volumePluginDir": f"{STATE}/plugins",
        # The machine has other work, so the kubelet must not manage its resources.
        "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "failSwapOn": False, "oomScoreAdj": 0,
        "evictionHard": {"memory.available": "1Mi"}, "imageGCHighThresholdPercent": 100,
    })
    names = write("Corefile", f"cluster.local {{\nbind {ADDRESS}\nkubernetes {{\nkubeconfig {KUBECONFIG} test\n}}\n}}\n")
    yield launch("kubelet", f"--kubeconfig {KUBECONFIG} --config {settings} --node-ip {ADDRESS}")
    yield launch("kube-proxy", f"""--kubeconfig {KUBECONFIG} --masquerade-all --oom-score-adj 0 --conntrack-max-per-core 0
        --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0""")
    yield launch("coredns", f"-conf {names}")
    eventually("kubectl wait --for condition=Ready node/node")


def offer_volumes():
    """Kubernetes does not reuse a released volume, so each new claim gets an empty one."""
    anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}
    volumes = []
    for name in (f"volume{number}" for number in range(VOLUMES)):
        (STATE / name).mkdir()
        spec = {"capacity": {"storage": "2Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": str(STATE / name)}, "nodeAffinity": anywhere}
        volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec})
    shell("kubectl create --filename -", json.dumps({"apiVersion": "v1", "kind": "List", "items": volumes}))


def start(image):
    """Returns the node's processes."""
    assert os.getpid() == 1 and not shell("ip route"), "this test changes mounts and routes, so run it only with: make kubernetes-test"
    missing = [program for program in PROGRAMS if not shutil.which(program)]
    assert not missing, f"docs/internals/develop.md says where to get {missing}"
    with tempfile.NamedTemporaryFile() as archive:
        save_images(image, archive.name)
        isolate()
        processes = [*start_containerd(image, archive.name), *start_control_plane(), *start_node()]
    offer_volumes()
    return processes


def volume_of(pod):
    return STATE / get(f"persistentvolumeclaim/data-{pod}")["spec"]["volumeName"]


def cut_off(*pods):
    """Ends the `pods` as a power cut does: a frozen server hands nothing over. No pod starts until `resume`."""
    containers = [get(f"pod/{pod}")["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://") for pod in pods]
    shell("kubectl cordon node")
    shell("".join(f"ctr --namespace k8s.io tasks kill --all --signal STOP {container}\n" for container in containers))
    # kubectl can wait forever for the deletion of a pod whose name a new pod has taken at once.
    old = {get(f"pod/{pod}")["metadata"]["uid"] for pod in pods}
    shell(f"kubectl delete pod --now --wait=false {' '.join(pods)}")
    until("the pods are gone", lambda: old.isdisjoint(pod["metadata"]["uid"] for pod in get("pods")["items"]), PATIENCE)


def resume():
    shell("kubectl uncordon node")


def destroy_volumes(*pods):
    """Afterwards the `pods` cannot start, because their claims lead to nothing."""
    cut_off(*pods)
    for pod in pods:
        shutil.rmtree(volume_of(pod))
    resume()
