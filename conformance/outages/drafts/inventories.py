"""Counts the machines in the files of installers that have no reader, such as an inventory of Kubespray.

Only the roles, the numbers, the zones and the version are taken. A file that leaves a number open, as a template does, is not
counted at all.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.parsing import parse_documents
from kubeproof.conformance.outages.inputs.readers.addresses import is_name
from kubeproof.conformance.outages.inputs.readers.facts import Value
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.outages.inputs.records import ETCD, Source
from kubeproof.conformance.outages.inputs.unsupported import PLACEHOLDER
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput

SERVER = "control-plane"
WORKER = "workers"
STACKED = frozenset({SERVER, ETCD})
ONLY_ZONE = "a"
GROUPS = {
    SERVER: re.compile(r"((kube|k8s|k3s|rke2)[-_])?(control[-_]?planes?|masters?)([-_]nodes)?"),
    ETCD: re.compile(r"etcd"),
    WORKER: re.compile(r"((kube|k8s|k3s|rke2)[-_])?(nodes?|workers?|agents?)([-_]nodes)?"),
}
"""The names of the groups of an inventory that have each role."""
SERVERS = re.compile(r"((kube|k8s|k3s|rke2)[-_])?servers?([-_]nodes)?")
"""k3s and RKE2 call their control-plane nodes so. Beside a group of masters, it means any machines."""
MAY_SERVE = re.compile(r"master|control[-_]?plane|leader|primary|first")
"""A group with such a name may have further control-plane nodes, such as the one that runs `kubeadm init`."""
RKE_ROLES = {"controlplane": SERVER, ETCD: ETCD, "worker": WORKER}
SIGN = re.compile(r"\b(hosts|nodes|roleGroups|etcdMembers|servers|controlPlane|controlPlaneConfiguration|machinePools):\s")
"""Each YAML file that lists machines has one of these keys, so the others need not be parsed."""
NAMES_ZONES = re.compile(r"\b(zones|availabilityZones?|failureDomains?):")
OTHER_STORE = re.compile(r"\b(type: *kine|externalCluster:|datastore-endpoint)")
VERSION = re.compile(
    r"^[ \t]*(?:(?:kube|kubernetes|k3s|rke2)_version|kubernetesVersion) *[:=] *[\"']?v?(1\.\d\d)\b"
    r"|^[ \t]*version: *[\"']?v?(1\.\d\d)\.\d+\+(?:k0s|k3s|rke2)"
    r"|^[^#\n]*--kubernetes-version[ =][\"']?v?(1\.\d\d)\b",
    re.MULTILINE,
)
DISTRIBUTION = re.compile(r"^(?![ \t]*//)[^#\n]{0,200}?\bv?1\.\d\d\.\d+[-+](k3s|rke2)r?\d", re.MULTILINE)


class Pool(NamedTuple):
    """Some equal machines. The size is None if the file leaves it open."""

    roles: frozenset[str]
    size: int | None = 1
    zone: str = ""


class Census(NamedTuple):
    """The values of the keys `zones` and `etcd`. The latter is None if the file does not tell where etcd runs."""

    zones: dict[str, dict[str, int]]
    etcd: str | dict[str, dict[str, int]] | None
    source: Source
    is_uneven: bool
    """Whether only some control-plane nodes run etcd, which these keys cannot express."""


def count_machines(texts: Iterable[Text], limits: Limits) -> Census | None:
    """Return the machines of a cluster, unless no file lists them or the files disagree. Raises LimitReached."""
    inventories = [inventory for text in texts if (inventory := _summarize(_list_pools(text, limits), text))]
    if not inventories:
        return None
    first = inventories[0]
    return first if all((other.zones, other.etcd) == (first.zones, first.etcd) for other in inventories) else None


def find_release(texts: Iterable[Text]) -> Value | None:
    """Return the minor version of Kubernetes that some files ask for, if they agree on one."""
    return _find_agreed(VERSION, texts)


def find_distribution(texts: Iterable[Text]) -> Value | None:
    """Return the distribution that a version such as v1.33.1+rke2r1 names, if all such versions agree."""
    return _find_agreed(DISTRIBUTION, [text for text in texts if "k3s" in text.content or "rke2" in text.content])


def _find_agreed(pattern: re.Pattern[str], texts: Iterable[Text]) -> Value | None:
    values: dict[str, Source] = {}
    for text in texts:
        for found in pattern.finditer(text.content):
            values.setdefault(next(filter(None, found.groups())), text.locate(text.content.count("\n", 0, found.start()) + 1))
    return Value(*values.popitem()) if len(values) == 1 else None


def _summarize(pools: Sequence[Pool], text: Text) -> Census | None:
    servers = [pool for pool in pools if SERVER in pool.roles and pool.size]
    if not servers or any(pool.size is None for pool in pools) or text.list_statements():
        return None
    unnamed = PLACEHOLDER if NAMES_ZONES.search(text.content) else ONLY_ZONE
    stacked = [pool for pool in servers if ETCD in pool.roles]
    is_uneven = 0 < len(stacked) < len(servers)
    zones: dict[str, Counter[str]] = {}
    external: Counter[str] = Counter()
    for roles, count, zone in pools:
        role = next((role for role in (SERVER, ETCD, WORKER) if role in roles), None)
        if not (role and count) or (role == ETCD and is_uneven):
            continue
        if role == ETCD and not stacked:
            external[zone or unnamed] += count
        else:
            zones.setdefault(zone or unnamed, Counter())[role] += count
    etcd: str | dict[str, dict[str, int]] | None = None
    if external:
        etcd = {"external": dict(external)}
    elif stacked == servers and not OTHER_STORE.search(text.content):
        etcd = "stacked"
    return Census({zone: dict(sorted(counts.items())) for zone, counts in zones.items()}, etcd, Source(text.file), is_uneven)


def _list_pools(text: Text, limits: Limits) -> list[Pool]:
    if not SIGN.search(text.content):
        return _assign_roles(_read_ini_groups(text))
    try:
        documents = [Field(*document, text) for document in parse_documents(text.mask(), limits)]
    except InvalidInput:
        return []
    for document in documents:
        kind = f"{document.get('apiVersion').text.partition('/')[0]}/{document.get('kind').text}"
        if re.fullmatch(r"kops(\.k8s\.io)?/Cluster", kind):
            return [*_read_kops(document.get("spec"), documents)]
        if pools := [*READERS.get(kind, _read_without_kind)(document)]:
            return pools
    return []


def _count(field: Field, default: int) -> int | None:
    if field.value is None:
        return default
    return int(field.text) if re.fullmatch(r"[0-9]{1,4}", field.text) else None


# ---- inventories of Ansible, and KubeKey's groups


def _read_ini_groups(text: Text) -> dict[str, list[str]]:
    """Return the hosts and the children of each group."""
    groups: dict[str, list[str]] = {}
    entries: list[str] = []
    for line in map(str.strip, text.lines):
        if header := re.fullmatch(r"\[([\w-]+)(:children|:vars)?\]", line):
            entries = [] if header[2] == ":vars" else groups.setdefault(header[1], [])
        elif line and not line.startswith(("#", ";")):
            entries.append(line.split()[0])
    return groups


def _read_yaml_groups(document: Field) -> dict[str, list[str]]:
    groups: dict[str, list[str]] = {}
    for group in document.walk():
        entries = [*group.get("hosts").list_keys(), *group.get("children").list_keys()]
        if entries and group.keys:
            groups.setdefault(str(group.keys[-1]), []).extend(map(str, entries))
    return groups


def _assign_roles(groups: Mapping[str, Sequence[str]]) -> list[Pool]:
    """Return a pool for each host, or none if a role is in doubt. A name with a variable may stand for any number of hosts."""
    patterns = GROUPS if any(map(GROUPS[SERVER].fullmatch, groups)) else GROUPS | {SERVER: SERVERS}
    roles: dict[str, set[str]] = {}
    for role, pattern in patterns.items():
        for host in _list_hosts(groups, [*filter(pattern.fullmatch, groups)]):
            roles.setdefault(host, set()).add(role)
    if any(host not in roles for host in _list_hosts(groups, [*filter(MAY_SERVE.search, groups)])):
        return []
    return [Pool(frozenset(own), 1 if is_name(host) else None) for host, own in roles.items()]


def _list_hosts(groups: Mapping[str, Sequence[str]], names: Sequence[str]) -> list[str]:
    """Return the hosts of some groups and of their descendants."""
    reached = [*names]
    unvisited = dict(groups)
    for name in reached:
        reached += unvisited.pop(name, ())
    return [host for name in reached if name not in groups for host in _expand_range(name)]


def _expand_range(name: str) -> list[str]:
    """Return the hosts for which a name such as node[01:03] stands."""
    found = re.fullmatch(r"(.*)\[([0-9]{1,3}):([0-9]{1,3})\](.*)", name)
    if not found:
        return [name]
    prefix, first, last, suffix = found.groups()
    return [f"{prefix}{number:0{len(first)}}{suffix}" for number in range(int(first), int(last) + 1)]


def _read_kubekey(document: Field) -> list[Pool]:
    groups = document.get("spec", "roleGroups")
    return _assign_roles({str(name): [host.text for host in groups.get(name).list_items()] for name in groups.list_keys()})


# ---- the other installers


def _read_without_kind(document: Field) -> Iterable[Pool]:
    """Read OpenShift's install-config.yaml, RKE's cluster.yml, or an inventory of Ansible."""
    if document.get("kind"):
        return []
    if document.get("baseDomain"):
        workers = [Pool(frozenset({WORKER}), _count(pool.get("replicas"), 3)) for pool in document.get("compute").list_items()]
        return [Pool(STACKED, _count(document.get("controlPlane", "replicas"), 3)), *workers]
    if nodes := [node for node in document.get("nodes").list_items() if node.get("address")]:
        return [Pool(_name_roles(node.get("role"))) for node in nodes]
    return _assign_roles(_read_yaml_groups(document))


def _name_roles(listed: Field) -> frozenset[str]:
    return frozenset(RKE_ROLES[word] for word in listed.text.split(",") if word in RKE_ROLES)


def _stack(nodes: Field) -> Iterator[Pool]:
    """Yield the nodes of an installer that gives each server a member of etcd. kind takes a node without a role as a server."""
    for node in nodes.list_items():
        yield Pool(frozenset({WORKER}) if node.get("role").text == "worker" else STACKED)


def _read_kops(spec: Field, documents: Sequence[Field]) -> Iterator[Pool]:
    """Each member of etcd has an instance group of its own, whose subnet tells its zone."""
    zones = {subnet.get("name").text: subnet.get("zone").text for subnet in spec.get("subnets").list_items()}
    groups = {own.get("metadata", "name").text: own.get("spec") for own in documents if own.get("kind").text == "InstanceGroup"}

    def list_zones(group: Field | None) -> list[str]:
        names = [zones.get(subnet.text, "") for subnet in group.get("subnets").list_items()] if group else []
        return [name for name in names if re.fullmatch(r"[a-z0-9][a-z0-9-]{0,30}", name)] or [PLACEHOLDER]

    for cluster in spec.get("etcdClusters").list_items()[:1]:
        for member in cluster.get("etcdMembers").list_items():
            yield Pool(STACKED, 1, list_zones(groups.get(member.get("instanceGroup").text))[0])
    for group in groups.values():
        if group.get("role").text == "Node":
            own = list_zones(group)
            size = _count(group.get("minSize"), 2)
            for turn, zone in enumerate(own):
                yield Pool(frozenset({WORKER}), size and len(range(turn, size, len(own))), zone)


def _read_k3d(document: Field) -> Iterator[Pool]:
    yield Pool(STACKED, _count(document.get("servers"), 1))
    yield Pool(frozenset({WORKER}), _count(document.get("agents"), 0))


def _read_kubeone(document: Field) -> Iterator[Pool]:
    yield Pool(STACKED, len(document.get("controlPlane", "hosts").list_items()))
    yield Pool(frozenset({WORKER}), len(document.get("staticWorkers", "hosts").list_items()))
    for pool in document.get("dynamicWorkers").list_items():
        yield Pool(frozenset({WORKER}), _count(pool.get("replicas"), 1))


def _read_eks_anywhere(document: Field) -> Iterator[Pool]:
    spec = document.get("spec")
    members = spec.get("externalEtcdConfiguration", "count")
    yield Pool(frozenset({SERVER}) if members else STACKED, _count(spec.get("controlPlaneConfiguration", "count"), 0))
    yield Pool(frozenset({ETCD}), _count(members, 0))
    for group in spec.get("workerNodeGroupConfigurations").list_items():
        yield Pool(frozenset({WORKER}), _count(group.get("count"), 1))


def _read_rancher(document: Field) -> Iterator[Pool]:
    switches = {"controlPlaneRole": SERVER, "etcdRole": ETCD, "workerRole": WORKER}
    for pool in document.get("spec", "rkeConfig", "machinePools").list_items():
        roles = frozenset(role for switch, role in switches.items() if pool.get(switch).text == "true")
        yield Pool(roles, _count(pool.get("quantity"), 1))


READERS: dict[str, Callable[[Field], Iterable[Pool]]] = {
    "k0sctl.k0sproject.io/Cluster": lambda document: _stack(document.get("spec", "hosts")),
    "kind.x-k8s.io/Cluster": lambda document: _stack(document.get("nodes")),
    "k3d.io/Simple": _read_k3d,
    "kubekey.kubesphere.io/Cluster": _read_kubekey,
    "kubeone.k8c.io/KubeOneCluster": _read_kubeone,
    "anywhere.eks.amazonaws.com/Cluster": _read_eks_anywhere,
    "provisioning.cattle.io/Cluster": _read_rancher,
}
"""The readers by the group and the kind of their documents."""
