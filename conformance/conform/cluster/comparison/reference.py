"""Compares a cluster at rest with the reference: a sync of each controller must find nothing to change.

Kubernetes does not sync after every change. For example, the EndpointSlice controller reads the zone of a node, but does not
watch it. So a state is also right if it was right without the last changes that do not wake its controller.

A partial implementation (trace/completion.py) is held only to what clients rely on, and not to the pace or the tidiness of
Kubernetes.

A controller that a quota may have refused need not try again until its workload changes, because it may be backing off.
"""

from collections.abc import Hashable, Iterable, Iterator
from itertools import product

from kubeproof.conformance.conform.cluster.comparison.controllers import PUBLISHERS, Subject, may_be_refused
from kubeproof.conformance.conform.cluster.comparison.differences import HASHES, REVISION, combine_mismatches, make_mismatch
from kubeproof.conformance.conform.cluster.comparison.syncs import StateView, list_intended
from kubeproof.conformance.conform.cluster.trace.actors import OF_WORKLOAD
from kubeproof.conformance.conform.cluster.trace.completion import Fields
from kubeproof.conformance.conform.cluster.trace.trace import TEST
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    finalizers,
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
from kubeproof.conformance.systems.kubernetes.objects.quotas import may_reject_claims, may_reject_pod, may_reject_revision
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Unrecorded, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.validity import find_type, list_rejections
from kubeproof.conformance.systems.kubernetes.objects.writes import DELETES, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_values, matters
from kubeproof.impl.client.controller import Change, Controller
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.resource_quota import resource_quota
from kubeproof.impl.controllers.ties import first
from kubeproof.impl.release import Release

QUOTAS = resource_quota(DEFAULT)


def compare_converged(subject: Subject, kind: str, owner: Object, history: History, release: Release, fields: Fields) -> Check:
    """Expect that a controller of the reference has nothing to change for an object, whichever timers have just expired."""
    if fields.is_partial and (subject.actor != OF_WORKLOAD.get(kind) or kind == "cronjobs"):
        return None
    reference = subject.make(first)[0]
    key = subject.make_key(kind, key_of(owner))
    earliest = history.now - history.skew_s - (at(owner, "spec", "minReadySeconds") or 0)

    def list_omissions(view: StateView, now: float) -> list[Mismatch]:
        return [*_list_omissions(list_intended(reference, view, key, now), subject, owner, history, fields)]

    def find_omission(view: StateView) -> Check:
        early = list_omissions(view, earliest)
        late = list_omissions(view, history.now + history.skew_s) if early else []
        return combine_mismatches(mismatch for mismatch in early if mismatch in late)

    view = StateView(release, history.objects)
    try:
        result = find_omission(view)
    except Unrecorded:
        if subject.actor == OF_WORKLOAD.get(kind):
            raise
        return None  # Its objects are not served, or an owner is a custom resource. The rules name what they lack.
    if not result and any(find_omission(StateView(release, state)) for state in _iter_last_synced(reference, key, view, history)):
        return None
    return result


def _iter_last_synced(reference: Controller, key: Hashable, view: StateView, history: History) -> Iterator[Objects]:
    """Yield the earlier states on which the last sync of a key may have run, since nothing that they lack wakes it.

    The watches of different kinds are not ordered, so that sync may also have missed the other writes of its own step.
    """
    overlooked: list[Write] = []
    observed = set()
    is_woken = False
    for number, write in reversed([*enumerate(history.writes, 1)]):
        if not write.actor:  # The first lists precede the test.
            return
        identity = write.kind, make_object_key(write.value)
        after = StateView(view.release, history.get_state(number))
        watches = [watched for watched in reference.watches if watched.resource.plural == write.kind]
        if any(key in watched.keys(after, Change(watched.resource, write.old, write.new)) for watched in watches):
            is_woken = True
            observed.add(identity)
        elif write.actor == reference.name:
            observed.add(identity)
        elif identity not in observed and view.depends_on(write):
            overlooked.insert(0, write)
            yield history.objects.undo(overlooked)
        if is_woken and write.actor == TEST:
            return


def _list_omissions(
    intended: Iterable[Write], subject: Subject, owner: Object, history: History, fields: Fields
) -> Iterator[Mismatch]:
    for write in intended:
        if write.old and write.new:
            for difference in compare_values(write.old, write.new):
                if subject.ignored.isdisjoint(difference.path) and _is_omission(difference, write.kind, fields):
                    yield make_mismatch(difference, write.kind, write.old)._replace(related=[owner])
            continue
        # What follows in the sync depends on a creation or a deletion.
        if fields.is_partial or _may_be_prevented(write, owner, history):
            return
        if write.old:
            yield Mismatch("its deletion, as in the reference", "none", write.old, f"{write.kind} deletion", [owner])
        else:
            yield Mismatch(f"a new {write.value['kind']}, as in the reference", "none", owner, f"{write.kind} creation")
        return


def _may_back_off(write: Write, owner: Object, history: History) -> bool:
    """Whether a quota that is gone may have refused a revision or a claim. Its removal ends no backoff, but a new spec does."""
    headroom = history.get_headroom(owner)
    is_claim = write.kind == "persistentvolumeclaims"
    if not (may_reject_claims(headroom, [write.value]) if is_claim else may_reject_revision(headroom, write.kind)):
        return False
    for each in reversed(history.writes):
        if each.kind == "resourcequotas" and namespace(each.value) == namespace(owner):
            return True
        if uid(each.value) == uid(owner) and at(each.old, "spec") != at(each.new, "spec"):
            break
    return False


def _may_be_prevented(write: Write, owner: Object, history: History) -> bool:
    """Whether admission or a backoff may prevent a creation or a deletion.

    The rules know when they do that to a pod. But they expect none of a StatefulSet while it has an unavailable one.
    """
    if write.old:
        return has_ended(write.old) or is_deleted(write.old)
    if may_be_refused(write.value, history) or _may_back_off(write, owner, history):
        return True
    is_parallel = at(owner, "spec", "podManagementPolicy") == "Parallel"
    if write.kind == "pods" and (not is_parallel or may_reject_pod(history.get_headroom(owner), owner)):
        return True
    # Kubernetes may overlook the deletion of a slice. Only one with endpoints is missed by any client.
    is_placeholder = write.kind == "endpointslices" and not items(write.value, "endpoints")
    if is_placeholder and any((each.actor, each.kind, each.change) == (TEST, write.kind, DELETES) for each in history.writes):
        return True
    named = write.value | {"metadata": write.value["metadata"] | {"name": name(write.value).replace("*", "x")}}
    return bool(list_rejections(named, *find_type(write.kind, named)))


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
    counts = [list_intended(QUOTAS, view, key_of(quota), now) for now in (0, history.now + history.skew_s)]
    early, late = [{each.code: each for each in _list_wrong_amounts(intended, fields)} for intended in counts]
    return combine_mismatches(mismatch for code, mismatch in late.items() if code in early)


def _list_wrong_amounts(intended: Iterable[Write], fields: Fields) -> Iterator[Mismatch]:
    for write, field in product(intended, ("hard", "used")):
        got, wanted = [at(quota, "status", field) or {} for quota in (write.old, write.new)]
        for resource, amount in wanted.items():
            if parse_amount(amount) != parse_amount(got.get(resource)) and not fields.lacks(write.kind, "status", field):
                yield make_mismatch(Difference(("status", field, resource), got.get(resource), amount), write.kind, write.old)


def compare_unbound(pod: Object) -> Check:
    """Expect that a deleted pod does not wait for a kubelet that it does not have."""
    if not is_deleted(pod) or node_of(pod) or finalizers(pod):
        return None
    return Mismatch("its removal, as in the reference", "a deleted pod without a node that stays", pod, "pods removal")


def compare_ports(kind: str, service: Object, history: History, release: Release, _fields: Fields) -> Check:
    """Expect that each published address of a Service has the ports that the reference gives it, in whichever slices."""
    published = [value for value in history.objects.all(kind, namespace(service)) if _publishes(kind, value, service)]
    view = StateView(release, history.objects.exclude(kind, published))
    intended = list_intended(PUBLISHERS[kind], view, key_of(service), history.now)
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
