"""Compares a cluster's controllers with those of the reference, by their effects.

A watch shows no requests, and another implementation may split its work differently. So a write is compared only if the
reference makes one of the same sort: which pod goes, what a new object contains, and which size a ReplicaSet gets. Whether there
may be such a write at all is left to the rules. At rest, a sync of the reference must find nothing to change.

A partial implementation (completion.py) is held only to what clients rely on, and not to the pace or the tidiness of Kubernetes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import islice, product
from typing import Any

from kubeproof.conformance.systems.kubernetes.explain.accounts import Difference
from kubeproof.conformance.systems.kubernetes.explain.comparison import compare_values, matters
from kubeproof.conformance.systems.kubernetes.explain.wording import format_path, format_value
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    finalizers,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    node_of,
    parse_amount,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, UPDATES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch
from kubeproof.conformance.systems.kubernetes.whole.completion import Fields
from kubeproof.conformance.systems.kubernetes.whole.syncs import StateView, list_intended
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_set import daemon_set
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.deployment_revisions import MAXIMUM
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.job import job_controller
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.replica_set import replica_set, replication_controller
from kubeproof.impl.controllers.resource_quota import resource_quota
from kubeproof.impl.controllers.rollout import DESIRED
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.ties import Pick, first
from kubeproof.impl.release import Release

CONTROLLERS: dict[str, Callable[[Pick], Controller]] = {
    "replicasets": partial(replica_set, AS_RELEASED),
    "replicationcontrollers": partial(replication_controller, AS_RELEASED),
    "deployments": lambda _pick: DEPLOYMENT,
    "statefulsets": lambda _pick: stateful_set(AS_RELEASED),
    "daemonsets": daemon_set,
    "jobs": job_controller,
}
PUBLISHERS = {"endpointslices": endpoint_slices(DEFAULT), "endpoints": ENDPOINTS_OF_SERVICES}
QUOTAS = resource_quota(DEFAULT)
CHOOSING_VICTIMS = ("replicasets", "replicationcontrollers")
REVISION = "deployment.kubernetes.io/revision"
"""Unlike other annotations it has an effect, on `kubectl rollout undo`."""
COUNTERS = (REVISION, DESIRED, MAXIMUM)
"""These annotations are no secrets. The last two tell any later controller how to share a scaling among the ReplicaSets."""
CACHES_MAX = 500
"""A write with more possible caches is not compared, unless one of the latest explains it."""
HASHES = frozenset({"pod-template-hash", "controller-revision-hash", "pod-template-generation"})
"""Their values are up to the implementation."""
OF_IDENTITY = frozenset({"matchFields", "batch.kubernetes.io/job-completion-index", "hostname"})
"""Which node or index comes next depends on backoffs that no object shows."""


def compare_write(write: Write, history: History, release: Release, fields: Fields) -> Check:
    """Compare the latest write of a history with those of the reference, on each cache that its controller may have had."""
    kind = WORKLOADS.get(write.actor, "")
    if kind not in CONTROLLERS or not _is_compared(write, kind, fields):
        return None

    def pick(candidates: Sequence[Any], count: int) -> Sequence[Any]:
        return sorted(candidates, key=lambda value: at(value, "metadata", "uid") != uid(write.value))[:count]

    reference = CONTROLLERS[kind](pick)
    cached = (kind, write.kind)
    caches = product(*[history.iter_fresh_states(each) for each in cached])
    mismatch = None
    for states in islice(caches, CACHES_MAX):
        stale = dict(zip(cached, states, strict=True))
        owner = stale[kind].get_by_uid(kind, controller(write.value))
        if owner is None:
            continue
        if fields.is_partial:  # Without a Deployment, the reference does not spread its victims over the nodes.
            stale[kind] = stale[kind].include(kind, [owner | {"metadata": owner["metadata"] | {"ownerReferences": []}}])
        for intended in list_intended(reference, StateView(release, history.before, stale), owner, history.now):
            result = _compare_effects(write, intended, fields)
            if result:
                return True
            if mismatch is None:
                mismatch = result
    return None if next(caches, None) else mismatch


def _is_compared(write: Write, owning_kind: str, fields: Fields) -> bool:
    if write.change == DELETES:
        return owning_kind in CHOOSING_VICTIMS
    if write.change == CREATES:
        return write.kind in ("pods", "replicasets")
    return owning_kind == "deployments" and _is_resized(write) and not fields.is_partial


def _is_resized(write: Write) -> bool:
    """Whether a write sets a size. A ReplicaSet that gets no share of a scaling only notes the Deployment's new one."""
    paths = (("spec", "replicas"), ("metadata", "annotations", DESIRED))
    return write.change == UPDATES and any(at(write.old, *path) != at(write.new, *path) for path in paths)


def _compare_effects(write: Write, intended: Write, fields: Fields) -> Check:
    """Compare a write with one of the reference, if they are of the same sort."""
    if (write.kind, write.change) != (intended.kind, intended.change):
        return None
    is_same = uid(write.value) == uid(intended.value)
    if write.change == DELETES:
        expected = f"that {_describe_victim(intended.value)} goes first, as in the reference"
        return is_same or Mismatch(expected, _describe_victim(write.value), code="victim")
    if write.change == UPDATES:
        if not is_same or not _is_resized(intended):
            return None
        return _compare_sizes(write.value, intended.value)
    differences = [*compare_values(_select_content(write.value), _select_content(intended.value))]
    if any(OF_IDENTITY.intersection(each.path) and each.logged is not None for each in differences):
        return None
    for difference in differences:
        path = difference.path
        is_free = fields.is_partial and path in (("spec", "replicas"), ("metadata", "generateName"))
        if fields.is_set_by_admission(write.kind, *path):
            continue
        # Admission adds to a new object.
        if difference.reference is not None and HASHES.isdisjoint(path) and not is_free and not fields.lacks(write.kind, *path):
            return _make_mismatch(difference, write.kind)
    return True


def _compare_sizes(written: Object, intended: Object) -> Check:
    """Compare the size of a ReplicaSet, and those annotations about its Deployment's size that it has."""
    for path in (("spec", "replicas"), *(("metadata", "annotations", key) for key in (DESIRED, MAXIMUM))):
        got = at(written, *path)
        wanted = at(intended, *path)
        if got not in (None, wanted):
            return _make_mismatch(Difference(path, got, wanted), "replicasets")
    return True


def _describe_victim(pod: Object) -> str:
    return f"the {'ready' if has(pod, 'Ready') else 'unready'} pod {name(pod)}"


def _select_content(value: Object) -> Object:
    """Return what a controller takes from a template. The annotations of a ReplicaSet count its revisions instead.

    Service meshes and collectors of telemetry derive the name of a pod's workload from its generateName.
    """
    names = ("labels", "finalizers", "annotations", "generateName") if value["kind"] == "Pod" else ("labels",)
    return {"metadata": {field: value["metadata"].get(field) for field in names}, "spec": value["spec"]}


def _make_mismatch(difference: Difference, kind: str, about: Object | None = None) -> Mismatch:
    concealer = Concealer()
    got, wanted = [format_value(concealer.conceal(value, difference.path)) for value in difference[1:]]
    if difference.path[-1] in COUNTERS:
        got, wanted = map(format_value, difference[1:])
    path = format_path(difference.path)
    return Mismatch(f"{path} {wanted}, as in the reference", got, about, code=f"{kind} {path}")


def compare_workload(kind: str, owner: Object, history: History, release: Release, fields: Fields) -> Check:
    """Expect that the reference has nothing to change for a workload at rest, whichever timers have just expired."""
    if kind == "daemonsets" and _has_later_node(owner, history):
        return None
    view = StateView(release, history.objects)
    earliest = history.now - history.skew_s - owner["spec"].get("minReadySeconds", 0)
    early, late = [
        [*_list_omissions(list_intended(CONTROLLERS[kind](first), view, owner, now), owner, fields)]
        for now in (earliest, history.now + history.skew_s)
    ]
    return next((mismatch for mismatch in early if mismatch in late), True)


def _has_later_node(owner: Object, history: History) -> bool:
    """Whether a node has changed since the last write of a DaemonSet. Kubernetes does not count again after each such change."""
    written = history.store.latest["daemonsets"][namespace(owner), name(owner)].number
    return any(version.number > written for version in history.store.latest["nodes"].values())


def _list_omissions(intended: Iterable[Write], owner: Object, fields: Fields) -> Iterator[Mismatch]:
    for write in intended:
        # Admission or a backoff may prevent these, which the rules know. What follows in the sync depends on them.
        if write.old is None or (write.new is None and (fields.is_partial or has_ended(write.old) or is_deleted(write.old))):
            return
        if write.new is None:
            yield Mismatch("its deletion, as in the reference", "none", write.old, f"{write.kind} deletion", [owner])
            return
        for difference in compare_values(write.old, write.new):
            if _is_omission(difference, write.kind, fields):
                yield _make_mismatch(difference, write.kind, write.old)._replace(related=[owner])


def _is_omission(difference: Difference, kind: str, fields: Fields) -> bool:
    if not (matters(difference) or difference.path[-1] == REVISION) or not HASHES.isdisjoint(difference.path):
        return False
    if difference.path[:2] == ("metadata", "ownerReferences"):
        return True
    if fields.is_partial and (difference.path[0] != "status" or "conditions" in difference.path):
        return False
    return not fields.lacks(kind, *difference.path)


def compare_quota(quota: Object, history: History, release: Release, fields: Fields) -> Check:
    """Expect that the reference has nothing to change in the status of a quota at rest, whichever pods have just expired."""
    # Kubernetes does not count again if a pod gets a deadline, and thereby leaves the scope NotTerminating.
    pods = history.objects.all("pods", namespace(quota))
    if any(pod["spec"].get("activeDeadlineSeconds") and pod["metadata"].get("generation") != 1 for pod in pods):
        return None
    # Nor does it at the end of a grace period, from which on a deleted pod no longer counts.
    view = StateView(release, history.objects)
    counts = [list_intended(QUOTAS, view, quota, now) for now in (0, history.now + history.skew_s)]
    early, late = [{each.code: each for each in _list_wrong_amounts(intended, fields)} for intended in counts]
    return next((mismatch for code, mismatch in late.items() if code in early), True)


def _list_wrong_amounts(intended: Iterable[Write], fields: Fields) -> Iterator[Mismatch]:
    for write, field in product(intended, ("hard", "used")):
        got, wanted = [at(quota, "status", field) or {} for quota in (write.old, write.new)]
        for resource, amount in wanted.items():
            if parse_amount(amount) != parse_amount(got.get(resource)) and not fields.lacks(write.kind, "status", field):
                yield _make_mismatch(Difference(("status", field, resource), got.get(resource), amount), write.kind, write.old)


def compare_unbound(pod: Object) -> Check:
    """Expect that a deleted pod does not wait for a kubelet that it does not have."""
    if not is_deleted(pod) or node_of(pod) or finalizers(pod):
        return None
    return Mismatch("its removal, as in the reference", "a deleted pod without a node that stays", pod, "pods removal")


def compare_ports(kind: str, service: Object, history: History, release: Release, _fields: Fields) -> Check:
    """Expect that each published address of a Service has the ports that the reference gives it, in whichever slices."""
    published = [value for value in history.objects.all(kind, namespace(service)) if _publishes(kind, value, service)]
    view = StateView(release, history.objects.exclude(kind, published))
    intended = list_intended(PUBLISHERS[kind], view, service, history.now)
    created = [write.value for write in intended if write.creates]
    # The rules accept any omission from Endpoints with a named port, since a pod may lack that port.
    if published and (missing := sorted(_collect_ready(created) - _collect_ready(published))):
        return Mismatch(f"{kind} with the ready address {missing[0]}, as in the reference", "none", service, f"{kind} addresses")
    wanted = collect_ports(created)
    got = collect_ports(published)
    shared = sorted(wanted.keys() & got.keys())
    for address in shared:
        if wanted[address] != got[address]:
            ours, theirs = [", ".join(sorted(ports[address])) or "no port" for ports in (wanted, got)]
            return Mismatch(f"{kind} with {ours} for {address}, as in the reference", theirs, service, f"{kind} ports")
    return True if shared else None


def _collect_ready(published: Iterable[Object]) -> set[str]:
    """Return the ready addresses in some Endpoints. EndpointSlices have no subsets."""
    return {each["ip"] for value in published for subset in items(value, "subsets") for each in items(subset, "addresses")}


def _publishes(kind: str, value: Object, service: Object) -> bool:
    if kind == "endpoints":
        return name(value) == name(service)
    return controller(value) == uid(service) and labels(value).get("kubernetes.io/service-name") == name(service)


def collect_ports(published: Iterable[Object]) -> dict[str, set[str]]:
    """Return the ports of each address in some EndpointSlices or Endpoints."""
    found: dict[str, set[str]] = {}
    for value in published:
        for group in value.get("subsets", [value]):
            ports = {
                f"{port.get('name', '')}:{port.get('port')}/{port.get('protocol')}".lstrip(":") for port in items(group, "ports")
            }
            addresses = [address for endpoint in items(group, "endpoints") for address in items(endpoint, "addresses")]
            addresses += [each["ip"] for each in (*items(group, "addresses"), *items(group, "notReadyAddresses"))]
            for address in addresses:
                found.setdefault(address, set()).update(ports)
    return found
