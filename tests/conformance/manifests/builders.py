"""Small manifests for tests of the search."""

from collections.abc import Iterable
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.references import Json

HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
VERSIONS = {"Service": "v1", "ResourceQuota": "v1", "PersistentVolumeClaim": "v1", "Pod": "v1", "Job": "batch/v1"}
VERSIONS |= {"PodDisruptionBudget": "policy/v1", "HorizontalPodAutoscaler": "autoscaling/v2"}


def namespaced(kind: str, name: str, **spec: Any) -> Json:
    metadata = {"name": name, "namespace": "default"}
    return {"apiVersion": VERSIONS.get(kind, "apps/v1"), "kind": kind, "metadata": metadata, "spec": spec}


def nodes(count: int, zones: int = 3, cpu: int = 16) -> list[Json]:
    return [
        {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {"name": f"n{number}", "labels": {HOST: f"n{number}", ZONE: f"z{number % zones}"}},
            "status": {"allocatable": {"cpu": str(cpu), "memory": "64Gi", "pods": "110"}},
        }
        for number in range(count)
    ]


def selector(name: str) -> Json:
    return {"matchLabels": {"app": name}}


def workload(name: str, replicas: int, kind: str = "Deployment", cpu: int = 0, pod: Json | None = None, **spec: Any) -> Json:
    container = {"name": "main", "image": "example", "resources": {"requests": {"cpu": str(cpu)}}}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], **(pod or {})}}
    count = {} if kind == "DaemonSet" else {"replicas": replicas}
    return namespaced(kind, name, selector=selector(name), template=template, **count, **spec)


def rolling(surge: int, unavailable: int) -> Json:
    return {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}


def service(name: str) -> Json:
    return namespaced("Service", name, selector={"app": name})


def budget(name: str, **spec: Any) -> Json:
    return namespaced("PodDisruptionBudget", name, selector=selector(name), **spec)


def autoscaler(name: str, least: int, most: int) -> Json:
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    return namespaced("HorizontalPodAutoscaler", name, scaleTargetRef=target, minReplicas=least, maxReplicas=most)


def apart(name: str, key: str = HOST) -> Json:
    return {"affinity": {"podAntiAffinity": {REQUIRED: [{"topologyKey": key, "labelSelector": selector(name)}]}}}


def spread(name: str, key: str = ZONE, **more: Any) -> Json:
    constraint = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector(name)}
    return {"topologySpreadConstraints": [constraint | more]}


def priority_class(name: str, value: int) -> Json:
    return {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, "value": value}


def running(owner: Json, name: str, node: str, *, is_ready: bool = True) -> Json:
    """A pod of a workload as a dump has it."""
    template, kind, own = owner["spec"]["template"], owner["kind"], owner["metadata"]["name"]
    labels = template["metadata"]["labels"] | {"pod-template-hash" if kind == "Deployment" else "controller-revision-hash": "abc"}
    reference = {"kind": "ReplicaSet", "name": f"{own}-abc"} if kind == "Deployment" else {"kind": kind, "name": own}
    pod = namespaced("Pod", name, **template["spec"], nodeName=node)
    pod["metadata"] |= {
        "labels": labels,
        "ownerReferences": [reference | {"apiVersion": "apps/v1", "uid": own, "controller": True}],
    }
    return pod | {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(is_ready)}]}}


def dump(node_count: int, workloads: int) -> list[Json]:
    """A cluster in which each workload has three pods on consecutive nodes, a Service and a budget."""
    objects = nodes(node_count)
    for number in range(workloads):
        name = f"app-{number}"
        kind, rule = [("Deployment", {}), ("Deployment", apart(name)), ("StatefulSet", {})][number % 3]
        owner = workload(name, 3, kind, 1, rule)
        objects += [
            owner,
            namespaced("Service", name, selector={"app": name}, ports=[{"port": 80}]),
            budget(name, maxUnavailable=1),
        ]
        objects += [running(owner, f"{name}-{index}", f"n{(3 * number + index) % node_count}") for index in range(3)]
    return objects


def claim_template(storage_class: str) -> Json:
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": storage_class, "resources": {"requests": {"storage": "1Gi"}}}
    return {"metadata": {"name": "data"}, "spec": spec}


def select(names: Iterable[str]) -> Json:
    return {"matchExpressions": [{"key": "app", "operator": "In", "values": [*names]}]}


def prefer(names: Iterable[str], kind: str = "podAntiAffinity") -> Json:
    term = {"weight": 100, "podAffinityTerm": {"topologyKey": HOST, "labelSelector": select(names)}}
    return {"affinity": {kind: {"preferredDuringSchedulingIgnoredDuringExecution": [term]}}}


def make_job(pods: int, cpu: int = 0, rules: Json | None = None, **spec: Any) -> Json:
    template = workload("web", 1, cpu=cpu, pod={"restartPolicy": "Never", **(rules or {})})["spec"]["template"]
    return namespaced("Job", "web", completionMode="Indexed", parallelism=pods, template=template, **spec)
