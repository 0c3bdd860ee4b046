"""Records every way to lose a pod on the real Kubernetes: `python -m tools.audit_logs.deletions FILE`.

Each case has its own namespace. The user `builder` creates the objects, `alice` causes the loss, and `bob` does something
harmless at about the same time. So the tests of `check --object` know whom to expect without reading the log.
"""

import json
import secrets
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

from kubeproof.impl.client.requests import Object
from tools.real_cluster.cluster import NODE_NAMES, RealCluster

POLICY = """\
apiVersion: audit.k8s.io/v1
kind: Policy
omitManagedFields: true
omitStages: [RequestReceived]
rules:
  - level: RequestResponse
    verbs: [create, update, patch, delete, deletecollection]
    resources:
      - {group: "", resources: [pods, pods/*, nodes, namespaces, namespaces/*, secrets]}
      - {group: apps}
      - {group: batch}
      - {group: autoscaling}
"""
DEPLOYMENTS = ("scaled", "rolled", "collected", "foreground", "autoscaled", "replaced")
PODS = {
    "direct": "node-1",
    "collection": "node-1",
    "doomed": "node-1",
    "finalized": "node-1",
    "drained": "node-2",
    "tainted": "node-3",
    "stranded": "node-4",
}
"""The namespaces that have a pod `web`, each with the node of that pod."""
STEPS = """\
bob direct delete pod web --dry-run=server
bob direct label pod web tried=yes --dry-run=server
bob direct delete pod web --as=intern
alice direct delete pod web --wait=false --as=deployer --as-group=system:masters
alice scaled scale deployment web --replicas=1
bob scaled label deployment web team=shop
alice rolled set env deployment web PASSWORD=second-hunter2
bob rolled label deployment web team=shop
alice collected delete deployment web
alice foreground delete deployment web --cascade=foreground --wait=false
alice autoscaled autoscale deployment web --max=1
alice replaced delete pods --all --wait=false
bob collection delete --raw /api/v1/namespaces/collection/pods?labelSelector=app%3Dother
alice collection delete --raw /api/v1/namespaces/collection/pods?labelSelector=app%3Dweb
alice doomed delete namespace doomed --wait=false
builder finalized patch pod web -p {"metadata":{"finalizers":["example.com/hold"]}}
alice finalized delete pod web --wait=false
builder drained create pdb web --selector=app=web --min-available=1
alice drained drain node-2 --force --timeout=2s
builder drained delete pdb web
alice drained drain node-2 --force --timeout=30s
alice tainted taint node node-3 repair=yes:NoExecute
bob tainted label node node-3 rack=7
alice reused delete pod web-0 --wait=false
builder direct create secret generic login --from-literal=password=first-hunter2
alice direct patch secret login -p {"stringData":{"password":"second-hunter2"}}
bob finalized patch pod web -p {"metadata":{"finalizers":null}}
alice daemons delete daemonset web
"""
"""The user, the namespace and the arguments of each call of kubectl."""


class SharedCluster(RealCluster):
    """A cluster with several administrators."""

    def _choose_server_flags(self, _store_port: int) -> dict[str, object]:
        people = {user: secrets.token_hex() for user in ("builder", "alice", "bob")}
        self._tokens |= people
        with self._key.with_name("tokens").open("a") as file:
            file.writelines(f"{token},{user},{user},system:masters\n" for user, token in people.items())
        return {}

    def run_kubectl(self, user: str, namespace: str, *arguments: str) -> None:
        """Run kubectl while the kubelets work. Some calls are meant to fail."""
        flags = [f"--kubeconfig={self.kubeconfig}", f"--token={self._tokens[user]}", f"--cache-dir={self._guard.folder}"]
        with subprocess.Popen(["kubectl", *flags, "-n", namespace, *arguments]) as kubectl:
            while kubectl.poll() is None:
                self.run_for(0.1)

    def create(self, user: str, objects: list[Object]) -> None:
        """Create some objects, and give the controllers time to react."""
        path = self._guard.folder / "objects.json"
        path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        self.run_kubectl(user, "", "create", "--validate=false", "-f", str(path))
        self.run_for(10)


def make_pod(namespace: str, node: str, name: str = "web") -> Object:
    """Return a pod that only fits one node."""
    container = {"name": "web", "image": "web", "env": [{"name": "PASSWORD", "value": "first-hunter2"}]}
    spec = {"automountServiceAccountToken": False, "nodeSelector": {"kubernetes.io/hostname": node}, "containers": [container]}
    metadata = {"name": name, "namespace": namespace, "labels": {"app": name}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def make_workload(kind: str, namespace: str, **fields: object) -> Object:
    """Return a workload with the name `web`."""
    template = {"metadata": {"labels": {"app": "web"}}, "spec": make_pod(namespace, "node-1")["spec"]}
    spec = {"selector": {"matchLabels": {"app": "web"}}, "template": template, **fields}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web", "namespace": namespace}, "spec": spec}


def make_rival(name: str, priority_class: str) -> Object:
    """Return a pod that needs a host port, so that only one such pod fits."""
    pod = make_pod("preempted", "node-5", name)
    pod["spec"]["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 80}]
    pod["spec"]["priorityClassName"] = priority_class
    return pod


def run_cases(cluster: SharedCluster) -> None:
    """Create all objects, and then lose the pods."""
    for node in NODE_NAMES[:5]:
        cluster.add_machine(node, {})
    namespaces = [*DEPLOYMENTS, *PODS, "reused", "daemons", "preempted"]
    cluster.create("builder", [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}} for name in namespaces])
    objects = [make_workload("Deployment", namespace, replicas=2) for namespace in DEPLOYMENTS]
    objects += [make_pod(namespace, node) for namespace, node in PODS.items()]
    objects += [make_workload("StatefulSet", "reused", replicas=2), make_workload("DaemonSet", "daemons")]
    cluster.create("builder", [*objects, make_pod("collection", "node-1", "spared"), make_rival("web", "")])
    cluster.machines[NODE_NAMES.index(PODS["stranded"])].is_cut_off = True
    cluster.run_kubectl("alice", "stranded", "delete", "node", PODS["stranded"])
    for step in STEPS.splitlines():
        cluster.run_kubectl(*step.split())
    cluster.create("alice", [make_rival("urgent", "system-cluster-critical")])
    cluster.run_kubectl("alice", "reused", "scale", "statefulset", "web", "--replicas=0")
    cluster.run_for(50)  # The pod garbage collector waits 40 s for a missing node, and runs every 20 s.


def main(path: str) -> None:
    """Write the audit log of all cases."""
    with ExitStack() as stack:
        log = Path(stack.enter_context(TemporaryDirectory())) / "audit.log"
        run_cases(SharedCluster(stack, log, POLICY))
        Path(path).write_bytes(log.read_bytes())


if __name__ == "__main__":
    main(*sys.argv[1:])
