"""Invents nodes for manifests that come without them: enough for their pods, with the labels that they select."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import ceil
from typing import NamedTuple

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found, template_of
from kubeproof.conformance.systems.kubernetes.inputs.files import BY_RESOURCE
from kubeproof.conformance.systems.kubernetes.inputs.replicas import autoscalers
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE
from kubeproof.conformance.systems.kubernetes.objects.sentences import counted, listed
from kubeproof.impl.apiserver.quantities import InvalidQuantity, Quantity, parse
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.requests import Amounts, allocatable, is_extended, requests

OLD_ZONE = "failure-domain.beta.kubernetes.io/zone"
OF_KUBELET = {"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
USUAL = OF_KUBELET | {"topology.kubernetes.io/region": "region-1"}
SIZE = {"cpu": "16", "memory": "64Gi", "ephemeral-storage": "500Gi", "pods": "110"}
ZONES, NODES_MAX = 3, 5_000
"""Kubernetes supports no more nodes."""
GENERATIONS = 4
"""A rollout has two generations of pods. A concurrent drain or failover adds one, and a suggestion may add replicas."""

Selection = Mapping[str, Sequence[str]]
"""The values of each label with which a pod is content."""


class Nodes(NamedTuple):
    """What the user has said about the nodes. `size` is a text such as cpu=4,memory=16Gi."""

    number: int | None = None
    zones: int | None = None
    size: str | None = None


class _Demand(NamedTuple):
    """The pods of a workload. A DaemonSet has no number of replicas."""

    pod: PodInfo
    replicas: int | None


def invented(wanted: Nodes, objects: Sequence[Found]) -> tuple[list[Found], list[str]]:
    """Nodes for some objects, and what is assumed with them. Raises InvalidInput."""
    demands = [*_demands(objects)]
    zones = wanted.zones or min(ZONES, wanted.number or ZONES)
    size = _roomy(demands) | _size(wanted.size)
    needed = max(_apart(demands), _packed(demands, size) if wanted.size else 1)
    count = wanted.number or zones * (ceil(needed / zones) + 1)
    if count > NODES_MAX:
        raise InvalidInput("--nodes", None, f"expected at most {NODES_MAX:,} nodes, got {count:,}")
    if zones > count:
        raise InvalidInput("--zones", None, f"expected at most as many zones as nodes, got {zones} and {count}")
    numbers = _numbers(demands)
    selections = [_selection(each.pod, numbers) for each in demands]
    of_volumes = [*_zones_of_volumes(objects)]
    zone_keys = [*dict.fromkeys([ZONE, OLD_ZONE, *[key for each in of_volumes for key in each]])]
    zone_names = _names([*selections, *of_volumes], zone_keys, "zone", zones)
    pools = _pools(selections, demands)
    names = iter(_names(selections, (HOSTNAME,), "node", count * len(pools)))
    in_zones = [dict.fromkeys(zone_keys, zone) for zone in zone_names]
    nodes = [_node(next(names), in_zones[number % zones] | pool, size) for pool in pools for number in range(count)]
    spare = "" if wanted.number else ", one to spare in each zone"
    capacity = wanted.size or "capacity for all pods"
    said = [f"the cluster has {counted(count, 'node')} in {counted(zones, 'zone')}{spare}, each with {capacity}"]
    if labels := [", ".join(f"{key}={value}" for key, value in pool.items() if USUAL.get(key) != value) for pool in pools]:
        said += [f"{count} {'more ' * (number > 0)}nodes have the labels {each}" for number, each in enumerate(labels) if each]
    if unknown := sorted(
        {key for each in demands for key in _topology_keys(each.pod)} - nodes[0].value["metadata"]["labels"].keys()
    ):
        said.append(f"no node has the topologyKey {listed(unknown)}: if yours do, add them to the input")
    return nodes, said


def completed(node: Found) -> Found:
    """A node that is written by hand, with what its kubelet would add."""
    if node.is_saved:
        return node
    metadata = node.value["metadata"]
    status = node.value.get("status", {})
    labels = OF_KUBELET | {HOSTNAME: metadata["name"]} | metadata.get("labels", {})
    size = SIZE | status.get("allocatable", {})
    return node._replace(value=node.value | {"metadata": metadata | {"labels": labels}, "status": status | {"allocatable": size}})


def _node(name: str, labels: Mapping[str, str], size: Mapping[str, str]) -> Found:
    metadata = {"name": name, "labels": USUAL | {HOSTNAME: name, **labels}}
    status = {"capacity": size, "allocatable": size, "conditions": [{"type": "Ready", "status": "True"}]}
    return Found(BY_RESOURCE["nodes"], {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": {}, "status": status})


def _demands(objects: Sequence[Found]) -> Iterator[_Demand]:
    most = {ref: spec.get("maxReplicas", 0) for ref, spec in autoscalers(objects).items()}
    for each in objects:
        if template := template_of(each.value):
            spec = each.value["spec"]
            replicas = max(spec.get("replicas", spec.get("parallelism", 1)), most.get(each.ref, 0))
            yield _Demand(_pod_of(each, template), None if each.kind.name == "DaemonSet" else replicas)


def _pod_of(workload: Found, template: Object) -> PodInfo:
    """A pod of a workload, with the requests that the API server derives from its limits."""
    metadata = template.get("metadata", {}) | {"name": workload.ref.name, "namespace": workload.ref.namespace}
    spec = dict(template["spec"])
    for name in ("containers", "initContainers"):
        given = [(each, each.get("resources", {})) for each in spec.get(name, ())]
        spec[name] = [each | {"resources": {"requests": of.get("limits", {}) | of.get("requests", {})}} for each, of in given]
    return PodInfo({"metadata": metadata, "spec": spec})


# ---- how many, and how large


def _size(text: str | None) -> dict[str, str]:
    found = {}
    for part in text.split(",") if text is not None else ():
        name, _, amount = (each.strip() for each in part.partition("="))
        try:
            is_valid = parse(amount).nanos >= 0 and (name in SIZE or is_extended(name) or name.startswith("hugepages-"))
        except InvalidQuantity:
            is_valid = False
        if not is_valid:
            raise InvalidInput("--node-size", None, f"expected resources such as cpu=4,memory=16Gi, got {part!r}")
        found[name] = amount
    return found


def _amounts(size: Mapping[str, str]) -> Amounts:
    return allocatable(ObjectInfo({"metadata": {"name": ""}, "status": {"allocatable": size}}))


def _roomy(demands: Sequence[_Demand]) -> dict[str, str]:
    """A size at which capacity decides nothing: one node can take all pods, also at the height of a disturbed rollout."""
    total: Counter[str] = Counter()
    for pod, replicas in demands:
        total.update({name: GENERATIONS * amount * (replicas or 1) for name, amount in (requests(pod) | {"pods": 1}).items()})
    usual = _amounts(SIZE)
    larger = {name: amount for name, amount in total.items() if amount > usual.get(name, 0)}
    return SIZE | {name: str(Quantity(amount * 10 ** (6 if name == "cpu" else 9))) for name, amount in larger.items()}


def _apart(demands: Sequence[_Demand]) -> int:
    """The most pods that want a node each, by anti-affinity or by a port of the host."""
    most = 1
    for pod, _ in demands:
        affinity = affinity_of(pod)
        terms = [*affinity.required_anti, *[term for term, weight in affinity.preferred if weight < 0]]
        rivals = [
            each.replicas or 0
            for each in demands
            if any(term.key == HOSTNAME and term.selects(each.pod) for term in terms) or _host_ports(pod) & _host_ports(each.pod)
        ]
        most = max(most, sum(rivals))
    return most


def _host_ports(pod: PodInfo) -> set[int]:
    field = "containerPort" if pod.spec.get("hostNetwork") else "hostPort"
    return {port[field] for each in pod.spec["containers"] for port in each.get("ports", ()) if port.get(field)}


def _packed(demands: Sequence[_Demand], size: Mapping[str, str]) -> int:
    """How many nodes the pods fill, the largest first. A pod that no empty node can take needs none."""
    empty = Counter(_amounts(size))
    needs = [(Counter(requests(pod) | {"pods": 1}), replicas) for pod, replicas in demands]
    for need, replicas in needs:
        empty.subtract(need if replicas is None else {})
    free: list[Counter[str]] = []
    for need, replicas in sorted(needs, key=lambda each: (-each[0]["cpu"], -each[0]["memory"])):
        place = 0  # A node that is too full for one replica is too full for the next.
        for _ in range(min(replicas or 0, NODES_MAX) if need <= empty else 0):
            while place < len(free) and not need <= free[place]:
                place += 1
            if place == len(free):
                free.append(empty.copy())
            free[place].subtract(need)
    return len(free)


# ---- labels


def _requirements(pod: PodInfo) -> list[Object]:
    """What a pod requires of a node. Of several terms, any one is enough."""
    terms = pod.spec.get("affinity", {}).get("nodeAffinity", {}).get(REQUIRED, {}).get("nodeSelectorTerms") or [{}]
    selected = [{"key": key, "operator": "In", "values": [value]} for key, value in pod.spec.get("nodeSelector", {}).items()]
    return [*terms[0].get("matchExpressions", ()), *selected]


def _numbers(demands: Sequence[_Demand]) -> dict[str, list[str]]:
    """The numbers that pods name for each label, with their neighbours. If any number satisfies a pod, one of these does."""
    numbers: dict[str, set[int]] = {}
    for demand in demands:
        for each in _requirements(demand.pod):
            named = [int(value) for value in each.get("values", ()) if value.isascii() and value.isdecimal()]
            numbers.setdefault(each["key"], set()).update(max(0, number + step) for number in named for step in (-1, 0, 1))
    return {key: [str(number) for number in sorted(some)] for key, some in numbers.items()}


def _selection(pod: PodInfo, numbers: Mapping[str, Sequence[str]]) -> Selection:
    """The values with which a pod is content. Those for Gt and Lt are among the `numbers`."""
    requirements = _requirements(pod)
    wanted = [each for each in requirements if each["operator"] in ("In", "Exists")]
    found = {each["key"]: each.get("values") or [USUAL.get(each["key"], "true")] for each in wanted}
    for key in [each["key"] for each in requirements if each["operator"] in ("Gt", "Lt")]:
        own = [each for each in requirements if each["key"] == key]
        if values := [number for number in numbers[key] if all(_admits(each, number) for each in own)]:
            found[key] = values
    return found


def _admits(requirement: Object, number: str) -> bool:
    values = requirement.get("values", ())
    bounds = [int(value) for value in values if value.isascii() and value.isdecimal()]
    return {
        "In": number in values,
        "NotIn": number not in values,
        "Exists": True,
        "Gt": any(int(number) > bound for bound in bounds),
        "Lt": any(int(number) < bound for bound in bounds),
    }.get(requirement["operator"], False)


def _zones_of_volumes(objects: Sequence[Found]) -> Iterator[Selection]:
    """The zones that volumes and storage classes name. Drivers have labels of their own, such as topology.gke.io/zone."""
    for each in objects:
        expressions = [one for term in each.value.get("allowedTopologies", ()) for one in term.get("matchLabelExpressions", ())]
        if each.kind.name == "PersistentVolume":
            terms = each.value["spec"].get("nodeAffinity", {}).get("required", {}).get("nodeSelectorTerms", ())
            expressions += [one for term in terms for one in term.get("matchExpressions", ()) if one["operator"] == "In"]
            labels = each.value["metadata"].get("labels", {})
            expressions += [{"key": key, "values": labels[key].split("__")} for key in (ZONE, OLD_ZONE) if key in labels]
        for one in expressions:
            if one["key"].endswith("/zone"):
                yield {one["key"]: [zone for zone in one["values"] if zone]}


def _names(selections: Iterable[Selection], keys: Sequence[str], prefix: str, count: int) -> list[str]:
    """Names of zones or nodes: those that pods select, and then numbered ones."""
    selected = [name for each in selections for key in keys for name in each.get(key, ())]
    return [*dict.fromkeys([*selected, *[f"{prefix}-{number + 1}" for number in range(count)]])][:count]


def _pools(selections: Sequence[Selection], demands: Sequence[_Demand]) -> list[dict[str, str]]:
    """The labels of each pool of nodes. Workloads share a pool unless they want different values of a label."""
    pools: list[dict[str, str]] = [{}]
    for selection, demand in sorted(zip(selections, demands, strict=True), key=lambda each: each[1].replicas is None):
        wanted = {key: values for key, values in selection.items() if key not in (HOSTNAME, ZONE, OLD_ZONE)}
        is_daemon = demand.replicas is None  # It runs on the nodes that there are, such as those with Windows, or on none.
        fitting = [
            pool
            for pool in pools
            if all(((USUAL if is_daemon else {}) | pool).get(key, values[0]) in values for key, values in wanted.items())
        ]
        if not fitting and not is_daemon:
            pools.append({})
            fitting = pools[-1:]
        for key, values in wanted.items() if fitting else ():
            fitting[0].setdefault(key, USUAL[key] if USUAL.get(key) in values else values[0])
    return pools


def _topology_keys(pod: PodInfo) -> Iterator[str]:
    affinity = affinity_of(pod)
    yield from (term.key for term in (*affinity.required, *affinity.required_anti, *[term for term, _ in affinity.preferred]))
    yield from (each["topologyKey"] for each in pod.spec.get("topologySpreadConstraints", ()))
