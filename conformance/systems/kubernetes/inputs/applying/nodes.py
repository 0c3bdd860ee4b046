"""Generates a cluster's nodes for manifests that come without any, as charts do.

A violation should be caused by the manifests, not by a cluster that happens to be too small. So unless `--nodes`, `--zones` or
`--node-size` say otherwise, there are three zones, with enough nodes for all pods that must run apart and one to spare in each
zone, and each node can hold every pod. Nodes get the labels that pods and volumes select. Conflicting selectors get separate
pools of nodes. These choices are reported as assumptions.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest
from math import ceil
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import find_autoscalers
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE
from kubeproof.conformance.systems.kubernetes.objects.fields import CONTROL_PLANE_ROLES, HOSTNAME, REQUIRED, ROLE, ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.quantities import InvalidQuantity, Quantity, parse
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.requests import Amounts, allocatable, is_extended, requests

OLD_ZONE = "failure-domain.beta.kubernetes.io/zone"
VOLUME_LABELS = (ZONE, OLD_ZONE, "topology.kubernetes.io/region", "failure-domain.beta.kubernetes.io/region")
"""The labels of a volume that the scheduler compares with those of a node."""
OF_KUBELET = {"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
USUAL = OF_KUBELET | {"topology.kubernetes.io/region": "region-1"}
SIZE = {"cpu": "16", "memory": "64Gi", "ephemeral-storage": "500Gi", "pods": "110"}
ZONES = 3
CONTROL_PLANE_NODES = 3
ROLES = (*CONTROL_PLANE_ROLES, f"{ROLE}etcd")
"""Only the first nodes have these labels. A control plane has no node to spare."""
NODES_MAX = 5_000
"""Kubernetes supports no more nodes."""
GENERATIONS = 4
"""A rollout has two generations of pods. A concurrent drain or failover adds one, and a suggestion may add replicas."""

Selection = Mapping[str, Sequence[str]]
"""For each label of a node, the values that a pod accepts."""


class Nodes(NamedTuple):
    """What the user has said about the nodes. `size` is a text such as cpu=4,memory=16Gi."""

    number: int | None = None
    zones: int | None = None
    size: str | None = None


class _Demand(NamedTuple):
    """The pods of a workload. A DaemonSet has no number of replicas."""

    pod: PodInfo
    replicas: int | None


def generate_nodes(wanted: Nodes, objects: Sequence[Found]) -> tuple[list[Found], list[str], list[str]]:
    """Return nodes for some objects, the assumptions about them, and those of these about labels. Raises InvalidInput."""
    maximums = {ref: spec.get("maxReplicas", 0) for ref, spec in find_autoscalers(objects).items()}
    demands = [*_list_demands(objects, maximums)]
    of_volumes = _find_selections([*_list_volume_requirements(objects)])
    host_keys = [*dict.fromkeys([HOSTNAME, *[key for selection in of_volumes for key in selection if _is_host(key)]])]
    zones = wanted.zones or min(max(ZONES, _count_named(of_volumes, _is_zone)), wanted.number or NODES_MAX)
    size = _compute_ample_size(demands) | parse_size(wanted.size)

    def count_needed(own: Sequence[_Demand], *, has_preferences: bool = False) -> int:
        return max(_count_exclusive_pods(own, has_preferences=has_preferences), _pack(own, size) if wanted.size else 1)

    needed = count_needed(demands, has_preferences=True)
    per_zone = max(ceil(needed / zones) + 1, ceil(_count_named(of_volumes, _is_host) / zones))
    if maximums and zones > 1 and (scaled := count_needed(demands)) > count_needed([*_list_demands(objects, {})]):
        # The pods that autoscalers add must also fit after the loss of a zone.
        per_zone = max(per_zone, min(ceil(scaled / (zones - 1)), NODES_MAX // zones))
    count = wanted.number or zones * per_zone
    if count > NODES_MAX:
        raise InvalidInput("--nodes", None, f"expected at most {NODES_MAX:,} nodes, got {count:,}")
    if zones > count:
        raise InvalidInput("--zones", None, f"expected at most as many zones as nodes, got {zones} and {count}")
    selections = _find_selections([_list_requirements(demand.pod) for demand in demands])
    zone_keys = [*dict.fromkeys([ZONE, OLD_ZONE, *[key for selection in of_volumes for key in selection if _is_zone(key)]])]
    zone_names = _choose_names([*selections, *of_volumes], zone_keys, "zone", zones)
    of_daemons = [selection for selection, demand in zip(selections, demands, strict=True) if demand.replicas is None]
    of_others = [selection for selection, demand in zip(selections, demands, strict=True) if demand.replicas is not None]
    pools = _form_pools([*of_others, *of_volumes], of_daemons, (*zone_keys, *host_keys))
    # The pod of a volume may be in any pool.
    pools = [_form_pools(of_volumes, (), (*zone_keys, *host_keys))[0] | pool for pool in pools]
    labelled = [
        dict.fromkeys(zone_keys, zone_names[number % zones]) | _label_node(pool, number)
        for pool in pools
        for number in range(count)
    ]
    names = _name_nodes(labelled, [*of_volumes, *selections], host_keys)
    nodes = [_make_node(name, own | dict.fromkeys(host_keys, name), size) for name, own in zip(names, labelled, strict=True)]
    spare = "" if wanted.number else f" ({'each zone has a spare one' if zones > 1 else 'one node is spare'})"
    capacity = wanted.size or "capacity for all pods"
    assumptions = [f"the cluster has {format_count(count, 'node')} in {format_count(zones, 'zone')}{spare}, each with {capacity}"]
    about_labels = []
    for number, pool in enumerate(pools):
        if labels := ", ".join(f"{key}={value}" for key, value in pool.items() if USUAL.get(key) != value and key not in ROLES):
            noun = "more nodes" if number > 0 else "nodes"
            assumptions.append(f"{count} {noun} have the labels {labels}")
            about_labels.append(assumptions[-1])
        if roles := ", ".join(f"{key}={pool[key]}" for key in ROLES if key in pool):
            assumptions.append(f"the control plane has {format_count(min(count, CONTROL_PLANE_NODES), 'node')}, with {roles}")
            about_labels.append(assumptions[-1])
    topology_keys = {key for demand in demands for key in _list_topology_keys(demand.pod)}
    if unknown := sorted(topology_keys - nodes[0].value["metadata"]["labels"].keys()):
        assumptions.append(f"no node has the topologyKey {join_with_and(unknown)}: if yours do, add them to the input")
    return nodes, assumptions, about_labels


def complete_node(node: Found) -> Found:
    """Add to a hand-written node the labels and resources that its kubelet would add."""
    if node.is_saved:
        return node
    metadata = node.value["metadata"]
    status = node.value.get("status", {})
    labels = OF_KUBELET | {HOSTNAME: metadata["name"]} | metadata.get("labels", {})
    size = SIZE | status.get("allocatable", {})
    return node._replace(value=node.value | {"metadata": metadata | {"labels": labels}, "status": status | {"allocatable": size}})


def _make_node(name: str, labels: Mapping[str, str], size: Mapping[str, str]) -> Found:
    metadata = {"name": name, "labels": USUAL | {HOSTNAME: name, **labels}}
    status = {"capacity": size, "allocatable": size, "conditions": [{"type": "Ready", "status": "True"}]}
    return Found(BY_RESOURCE["nodes"], {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": {}, "status": status})


def _list_demands(objects: Sequence[Found], maximums: Mapping[Ref, int]) -> Iterator[_Demand]:
    for workload in objects:
        if template := find_pod_template(workload.value):
            spec = workload.value["spec"]
            replicas = max(spec.get("replicas", spec.get("parallelism", 1)), maximums.get(workload.ref, 0))
            yield _Demand(_make_pod(workload, template), None if workload.kind.name == "DaemonSet" else replicas)


def _make_pod(workload: Found, template: Object) -> PodInfo:
    """Return a pod of a workload, with the requests that the API server derives from its limits."""
    metadata = template.get("metadata", {}) | {"name": workload.ref.name, "namespace": workload.ref.namespace}
    spec = dict(template["spec"])
    for name in ("containers", "initContainers"):
        containers = []
        for container in spec.get(name, ()):
            resources = container.get("resources", {})
            requested = resources.get("limits", {}) | resources.get("requests", {})
            containers.append(container | {"resources": {"requests": requested}})
        spec[name] = containers
    return PodInfo({"metadata": metadata, "spec": spec})


# ---- how many, and how large


def parse_size(text: str | None) -> dict[str, str]:
    """Return the resources in a text such as cpu=4,memory=16Gi. Raises InvalidInput."""
    if text is None:
        return {}
    size: dict[str, str] = {}
    for part in text.split(","):
        name, _, amount = (word.strip() for word in part.partition("="))
        try:
            is_valid = parse(amount).nanos >= 0 and (name in SIZE or is_extended(name) or name.startswith("hugepages-"))
        except InvalidQuantity:
            is_valid = False
        if not is_valid:
            raise InvalidInput("--node-size", None, f"expected resources such as cpu=4,memory=16Gi, got {part!r}")
        if size.setdefault(name, amount) != amount:
            raise InvalidInput("--node-size", None, f"{name} is given twice: expected it once, got {size[name]} and {amount}")
    return size


def _convert_to_amounts(size: Mapping[str, str]) -> Amounts:
    return allocatable(ObjectInfo({"metadata": {"name": ""}, "status": {"allocatable": size}}))


def _compute_ample_size(demands: Sequence[_Demand]) -> dict[str, str]:
    """Return a size at which capacity never matters: one node fits all pods, even at the peak of a disrupted rollout."""
    total: Counter[str] = Counter()
    for pod, replicas in demands:
        total.update({name: GENERATIONS * amount * (replicas or 1) for name, amount in (requests(pod) | {"pods": 1}).items()})
    usual = _convert_to_amounts(SIZE)
    larger = {name: amount for name, amount in total.items() if amount > usual.get(name, 0)}
    return SIZE | {name: str(Quantity(amount * 10 ** (6 if name == "cpu" else 9))) for name, amount in larger.items()}


def _count_exclusive_pods(demands: Sequence[_Demand], *, has_preferences: bool) -> int:
    """Return the largest number of pods that each want their own node, because of anti-affinity or a host port."""
    most = 1
    for pod, _ in demands:
        affinity = affinity_of(pod)
        terms = [*affinity.required_anti, *[term for term, weight in affinity.preferred if has_preferences and weight < 0]]
        rivals = 0
        for other in demands:
            repels = any(term.key == HOSTNAME and term.selects(other.pod) for term in terms)
            if repels or collect_host_ports(pod) & collect_host_ports(other.pod):
                rivals += other.replicas or 0
        most = max(most, rivals)
    return most


def collect_host_ports(pod: PodInfo) -> set[int]:
    """Return the ports of its node that a pod takes."""
    field = "containerPort" if pod.spec.get("hostNetwork") else "hostPort"
    return {port[field] for container in pod.spec["containers"] for port in container.get("ports", ()) if port.get(field)}


def _pack(demands: Sequence[_Demand], size: Mapping[str, str]) -> int:
    """Return how many nodes the pods fill, by first-fit decreasing. A pod that fits on no empty node is ignored."""
    empty = Counter(_convert_to_amounts(size))
    needs = [(Counter(requests(pod) | {"pods": 1}), replicas) for pod, replicas in demands]
    for need, replicas in needs:
        if replicas is None:  # A DaemonSet takes its share of every node.
            empty.subtract(need)
    free: list[Counter[str]] = []
    for need, replicas in sorted(needs, key=lambda entry: (-entry[0]["cpu"], -entry[0]["memory"])):
        if not need <= empty:
            continue
        node = 0  # A node that is too full for one replica is too full for the next.
        for _ in range(min(replicas or 0, NODES_MAX)):
            while node < len(free) and not need <= free[node]:
                node += 1
            if node == len(free):
                free.append(empty.copy())
            free[node].subtract(need)
    return len(free)


# ---- labels


def _label_node(pool: Mapping[str, str], number: int) -> dict[str, str]:
    return {key: value for key, value in pool.items() if number < CONTROL_PLANE_NODES or key not in ROLES}


def _is_zone(key: str) -> bool:
    """Whether a label names a zone. Drivers have their own, such as topology.gke.io/zone."""
    return key.endswith("/zone")


def _is_host(key: str) -> bool:
    """Whether a label names a single node. Drivers have their own, such as topology.topolvm.io/node."""
    return key.endswith(("/hostname", "/node", "/nodename", "/nodeid"))


def _count_named(selections: Iterable[Selection], is_key: Callable[[str], bool]) -> int:
    """Return how many zones or nodes it takes to give each selection its first choice."""
    return len({values[0] for selection in selections for key, values in selection.items() if is_key(key)})


def _list_requirements(pod: PodInfo) -> list[Object]:
    """Return what a pod requires of a node's labels. Of several affinity terms any is enough, so the first is taken."""
    terms = pod.spec.get("affinity", {}).get("nodeAffinity", {}).get(REQUIRED, {}).get("nodeSelectorTerms") or [{}]
    selected = [{"key": key, "operator": "In", "values": [value]} for key, value in pod.spec.get("nodeSelector", {}).items()]
    if name := pod.spec.get("nodeName"):
        selected.append({"key": HOSTNAME, "operator": "In", "values": [name]})
    return [*terms[0].get("matchExpressions", ()), *selected]


def _find_selections(terms: Sequence[Sequence[Object]]) -> list[Selection]:
    numbers = _list_candidate_numbers(terms)
    return [_find_accepted_values(term, numbers) for term in terms]


def _list_candidate_numbers(terms: Sequence[Sequence[Object]]) -> dict[str, list[str]]:
    """Return the numbers that pods name for each label, and their neighbours. If any number satisfies a pod, one of these
    does.
    """
    numbers: dict[str, set[int]] = {}
    for term in terms:
        for requirement in term:
            named = [int(value) for value in requirement.get("values", ()) if value.isascii() and value.isdecimal()]
            numbers.setdefault(requirement["key"], set()).update(max(0, number + step) for number in named for step in (-1, 0, 1))
    return {key: [str(number) for number in sorted(candidates)] for key, candidates in numbers.items()}


def _find_accepted_values(requirements: Sequence[Object], numbers: Mapping[str, Sequence[str]]) -> Selection:
    """Return the label values that meet some requirements. Those for Gt and Lt are chosen among the `numbers`."""
    wanted = [rule for rule in requirements if rule["operator"] in ("In", "Exists")]
    accepted = {rule["key"]: rule.get("values") or [USUAL.get(rule["key"], "true")] for rule in wanted}
    for key in [rule["key"] for rule in requirements if rule["operator"] in ("Gt", "Lt")]:
        own = [rule for rule in requirements if rule["key"] == key]
        if values := [number for number in numbers[key] if all(_admits(rule, number) for rule in own)]:
            accepted[key] = values
    return accepted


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


def _list_volume_requirements(objects: Sequence[Found]) -> Iterator[list[Object]]:
    """Yield what each term of a volume or a storage class requires of a node's labels."""
    for found in objects:
        terms = [term.get("matchLabelExpressions", []) for term in found.value.get("allowedTopologies", ())]
        if found.kind.name == "PersistentVolume":
            labels = found.value["metadata"].get("labels", {})
            own = [{"key": key, "values": labels[key].split("__")} for key in VOLUME_LABELS if key in labels]
            affinity = found.value["spec"].get("nodeAffinity", {}).get("required", {}).get("nodeSelectorTerms") or [{}]
            terms = [[*own, *term.get("matchExpressions", ())] for term in affinity]
        for term in terms:
            yield [{"operator": "In"} | rule for rule in term if not (_is_zone(rule["key"]) and rule.get("values") == [""])]


def _choose_names(selections: Iterable[Selection], keys: Sequence[str], prefix: str, count: int) -> list[str]:
    """Return names for zones or nodes: the first choice of each selection, then their others, then numbered ones."""
    choices = [selection[key] for selection in selections for key in keys if key in selection]
    selected = [name for names in zip_longest(*choices) for name in names if name]
    return [*dict.fromkeys([*selected, *[f"{prefix}-{number + 1}" for number in range(count)]])][:count]


def _name_nodes(labelled: Sequence[Mapping[str, str]], selections: Sequence[Selection], keys: Sequence[str]) -> list[str]:
    """Return a name for each node. A selected name goes to a node that has the labels which are selected with it."""
    free = dict(enumerate(labelled))
    names = [""] * len(labelled)
    for name in _choose_names(selections, keys, "node", len(labelled)):
        naming = [selection for selection in selections if any(name in selection.get(key, ()) for key in keys)]
        wanted = [(key, values) for selection in naming for key, values in selection.items() if key not in keys]
        fitting = (number for number, labels in free.items() if all(labels.get(key) in values for key, values in wanted))
        number = next(fitting, next(iter(free)))
        names[number] = name
        del free[number]
    return names


def _form_pools(selections: Sequence[Selection], of_daemons: Sequence[Selection], keys: Sequence[str]) -> list[dict[str, str]]:
    """Return the labels of each pool of nodes, apart from `keys`. Selections share a pool unless they need different values."""
    pools: list[dict[str, str]] = [{}]
    for number, selection in enumerate([*selections, *of_daemons]):
        wanted = {key: values for key, values in selection.items() if key not in keys}
        # A DaemonSet gets no pool of its own. One for Windows, for example, runs on no node unless a workload needs such nodes.
        is_daemon = number >= len(selections)
        fixed = USUAL if is_daemon else {}
        fitting = [pool for pool in pools if all((fixed | pool).get(key, values[0]) in values for key, values in wanted.items())]
        if not fitting:
            if is_daemon:
                continue
            pools.append({})
            fitting = pools[-1:]
        for key, values in wanted.items():
            fitting[0].setdefault(key, USUAL[key] if USUAL.get(key) in values else values[0])
    return pools


def _list_topology_keys(pod: PodInfo) -> Iterator[str]:
    affinity = affinity_of(pod)
    yield from (term.key for term in (*affinity.required, *affinity.required_anti, *[term for term, _ in affinity.preferred]))
    yield from (constraint["topologyKey"] for constraint in pod.spec.get("topologySpreadConstraints", ()))
