"""Writes the input of a case of against_baseline.py into the working directory.

python -m benchmarks.inputs INPUT [NUMBER...]
"""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from random import Random

import yaml

from kubeproof.conformance.systems.kubernetes.objects.references import Json
from tests.conformance.manifests import builders as b
from tests.conformance.systems.etcd.histories.long_reports import write_report

SERVICE = b.namespaced("Service", "web", selector={"app": "web"}, ports=[{"port": 80}])
BUDGET = b.budget("web", maxUnavailable="25%")
HOSTS = 'objects("nodes").filter(n, readyPods.exists(p, p.spec.nodeName == n.metadata.name))'
APPLICATION_SET = """\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: all}
spec:
  generators: [{git: {repoURL: team/deploy, directories: [{path: "apps/*"}]}}]
  template:
    metadata: {name: "{{path.basename}}"}
    spec: {source: {repoURL: team/deploy, path: "{{path}}"}, destination: {namespace: shop}}
"""


def write_application(objects: Sequence[Json], rule: str = "", events: Sequence[str] = ()) -> None:
    """Write all.yaml, and a configuration with an invariant of its Deployments. Without `events`, the default ones apply."""
    Path("all.yaml").write_text(yaml.safe_dump_all(objects))
    configuration = f'manifests = [{{ files = ["all.yaml"], events = {json.dumps(events)} }}]\n'
    if rule:
        configuration += f'[invariants.rule]\nresources = "deployments"\nalways = {json.dumps(rule)}\n'
    Path("kubeproof.toml").write_text(configuration)


def write_scaled_rollout(most: int) -> None:
    """Write a rule about ready pods in a rollout during which an autoscaler acts."""
    write_application([b.workload("web", 2), SERVICE, b.autoscaler("web", 2, most)], "readyPods.size() >= 1", ["rollout+scale"])


def write_share(most: int) -> None:
    """Write the usual objects of a chart, with a rule that has to be decided at each size."""
    objects = [b.workload("web", 2), SERVICE, BUDGET, b.autoscaler("web", 2, most)]
    write_application(objects, "readyPods.size() * 2 >= object.spec.replicas")


def write_counter(replicas: int) -> None:
    """Write a rule about a status in a rollout."""
    write_application([b.workload("web", replicas)], f"object.status.availableReplicas >= {replicas * 3 // 4}", ["rollout"])


def write_floor(replicas: int) -> None:
    """Write a rule that keeps three quarters of the pods ready."""
    rule = "readyPods.size() * 4 >= object.spec.replicas * 3"
    write_application([b.workload("web", replicas), BUDGET], rule, ["rollout", "drain", "upgrade"])


def write_zones(replicas: int) -> None:
    """Write a rule about the zones of the ready pods."""
    web = b.workload("web", replicas, pod=b.spread("web", matchLabelKeys=["pod-template-hash"], nodeTaintsPolicy="Honor"))
    rule = f'{HOSTS}.map(n, n.metadata.labels["{b.ZONE}"]).distinct().size() >= 2'
    write_application([web, BUDGET], rule, ["rollout", "drain", "zone_loss"])


def write_linked(most: int) -> None:
    """Write two autoscaled workloads that prefer to avoid each other."""
    objects = []
    for name in "ab":
        objects += [b.workload(name, 2, pod=b.prefer("ab")), b.budget(name, maxUnavailable="25%"), b.autoscaler(name, 2, most)]
    write_application(objects)


def write_job(pods: int) -> None:
    """Write an Indexed Job."""
    write_application([b.make_job(pods, completions=pods)])


def write_stateful_set(replicas: int) -> None:
    """Write a StatefulSet that is spread over the zones, with a zonal volume for each pod."""
    web = b.workload("web", replicas, "StatefulSet", pod=b.spread("web"), volumeClaimTemplates=[b.claim_template("zonal")])
    write_application([*b.nodes(6), web, SERVICE, b.budget("web", maxUnavailable=1)])


def write_objects(items: list[Json]) -> None:
    """Write dump.json, as kubectl would."""
    for number, value in enumerate(items):
        value["metadata"] |= {"uid": str(number), "resourceVersion": "1"}
    Path("dump.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}, indent=1))


def write_dump(nodes: int) -> None:
    """Write a dump with ten pods on each node."""
    write_objects(b.dump(nodes, 2 * nodes))


def write_blocked_dump(nodes: int) -> None:
    """Write such a dump in which every fourth budget blocks a drain."""
    items = b.dump(nodes, 2 * nodes)
    for budget in [value for value in items if value["kind"] == "PodDisruptionBudget"][::4]:
        budget["spec"]["maxUnavailable"] = 0
    write_objects(items)


def write_mixed_dump(nodes: int, workloads: int) -> None:
    """Write a dump whose workloads differ in kind, size and placement. The pods of each are on different nodes."""
    write_objects([*b.nodes(nodes, cpu=32), *_draw_workloads(nodes, workloads)])


def _draw_workloads(nodes: int, count: int) -> Iterator[Json]:
    random = Random(0)
    agent = b.workload("agent", 1, "DaemonSet", cpu=1)
    yield from [agent, *[b.running(agent, f"agent-{node}", f"n{node}") for node in range(nodes)]]
    for number in range(count - 1):
        name, replicas, first = f"app-{number}", random.choice([1, 2, 3, 3, 5]), random.randrange(nodes - 5)
        rule = random.choice([{}, {}, b.apart(name), b.spread(name, nodeTaintsPolicy="Honor")])
        owner = b.workload(name, replicas, random.choice(["Deployment"] * 4 + ["StatefulSet"]), 1, rule)
        yield from [owner, b.service(name), *[b.budget(name, maxUnavailable=1)] * (number % 2)]
        yield from [b.running(owner, f"{name}-{index}", f"n{first + index}") for index in range(replicas)]


def write_pull_request(charts: int) -> None:
    """Commit charts under Argo CD. Then let one budget block drains, so that all default events and the search for a fix run."""
    Path("all.yaml").write_text(APPLICATION_SET)
    Path("kubeproof.toml").write_text('manifests = "."\n')
    for number in range(charts):
        _write_chart(f"app-{number}", unavailable=1)
    for command in "init -q", "add .", "-c user.name=Test -c user.email=test@example.invalid commit --no-gpg-sign -qm Deploy":
        subprocess.run(["git", *command.split()], check=True)
    _write_chart("app-0", unavailable=0)


def _write_chart(name: str, unavailable: int) -> None:
    container = {"name": "main", "image": name, "ports": [{"containerPort": 80}], "readinessProbe": {"tcpSocket": {"port": 80}}}
    objects = [
        b.workload(name, 3, pod={"containers": [container]}),
        b.namespaced("Service", name, selector={"app": name}, ports=[{"port": 80}]),
        b.budget(name, maxUnavailable=unavailable),
    ]
    templates = Path("apps", name, "templates")
    templates.mkdir(parents=True, exist_ok=True)
    (templates / "all.yaml").write_text(yaml.safe_dump_all(objects))
    (templates.parent / "Chart.yaml").write_text(f"{{apiVersion: v2, name: {name}, version: 1.0.0}}")


def write_history(operations: int) -> None:
    """Write a report of etcd's robustness tests, with a watch on all keys. One write in a hundred has no response."""
    write_report(Path("report"), operations)


INPUTS: dict[str, Callable[..., None]] = {
    "scaled-rollout": write_scaled_rollout,
    "share": write_share,
    "counter": write_counter,
    "floor": write_floor,
    "zones": write_zones,
    "linked": write_linked,
    "job": write_job,
    "stateful-set": write_stateful_set,
    "dump": write_dump,
    "blocked-dump": write_blocked_dump,
    "mixed-dump": write_mixed_dump,
    "pull-request": write_pull_request,
    "history": write_history,
}

if __name__ == "__main__":
    INPUTS[sys.argv[1]](*map(int, sys.argv[2:]))
