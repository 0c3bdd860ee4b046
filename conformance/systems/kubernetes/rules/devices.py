"""Rules about dynamic resource allocation: a device has one claim, claims are reserved and released, and free devices are used.

The scheduler *allocates* devices of ResourceSlices to a ResourceClaim, and *reserves* the claim for a pod before it binds that.
The controller of claims creates them from templates, and releases them when their pods have ended. The reference does neither,
so these rules check only real components.
"""

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has_ended,
    is_active,
    is_deleted,
    items,
    matches_node_terms,
    name,
    namespace,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, SCHEDULER, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.placement import fits_node, is_for_scheduler
from kubeproof.conformance.systems.kubernetes.rules.rule import CONFORM, Check, Mismatch, converged, each_of, expect, on

SOURCE = "concepts/scheduling-eviction/dynamic-resource-allocation/"
CLAIMS = "resourceclaims"
SLICES = "resourceslices"
TEMPLATES = "resourceclaimtemplates"
CONTROLLER = "resource-claim-controller"
PLAIN_REQUEST = {"deviceClassName", "allocationMode", "count", "tolerations"}
PLAIN_DEVICE = {"name", "attributes", "capacity"}
"""With only these fields, any device of a node satisfies any request for it, so counting decides whether a pod fits."""
DEVICES_MAX = 32
CONSUMERS_MAX = 256
"""The limits of a claim (AllocationResultsMaxSize and ResourceClaimReservedForMaxSize)."""


def _get_allocation(claim: Object | None) -> Object | None:
    allocation: Object | None = at(claim, "status", "allocation")
    return allocation


def _list_exclusive(claim: Object | None) -> list[str]:
    """Return the devices that a claim has for itself. Administrators and consumers of a share exclude nobody."""
    results = items(_get_allocation(claim), "devices", "results")
    exclusive = [result for result in results if not (result.get("adminAccess") or result.get("shareID"))]
    return [f"{result['driver']}/{result['pool']}/{result['device']}" for result in exclusive]


def _list_consumers(claim: Object | None) -> list[str]:
    """Return the UIDs of the pods for which a claim is reserved."""
    consumers = items(claim, "status", "reservedFor")
    return [consumer["uid"] for consumer in consumers if consumer["resource"] == "pods" and not consumer.get("apiGroup")]


def find_device_claims(pod: Object, objects: Objects) -> Iterator[Object | None]:
    """Yield the claims that a pod needs, and None for each that does not exist."""
    generated = {status["name"]: status for status in items(pod, "status", "resourceClaimStatuses")}
    for entry in items(pod, "spec", "resourceClaims"):
        if claim_name := generated.get(entry["name"], entry).get("resourceClaimName"):
            yield objects.get(CLAIMS, claim_name, namespace(pod))
        elif entry["name"] not in generated:
            yield None


@on(CLAIMS, by=SCHEDULER, when=UPDATES, needs=CONFORM, source=SOURCE)
def devices_are_allocated_once(write: Write, history: History) -> Check:
    """A device is allocated to one request of one claim, unless it is shared. Otherwise two workloads use the same hardware."""
    devices = _list_exclusive(write.new)
    if not devices or _get_allocation(write.old):
        return None
    for device in devices:
        holders = [claim for claim in history.objects.all(CLAIMS) for held in _list_exclusive(claim) if held == device]
        if len(holders) > 1:
            return Mismatch(
                f"one allocation of the device {device}", f"those of {' and '.join(map(name, holders))}", related=holders
            )
    return True


@on("pods", by=SCHEDULER, when=BINDS, reads=(CLAIMS, "nodes"), needs=CONFORM, source=SOURCE)
def bound_pods_have_their_devices(write: Write, history: History) -> Check:
    """A pod is bound only when each of its claims is reserved for it, with devices that its node reaches.
    Otherwise its kubelet cannot start it."""
    pod = write.value
    if not items(pod, "spec", "resourceClaims"):
        return None
    results = [
        each_of(_check_reservation(pod, claim, state) for claim in find_device_claims(pod, state))
        for state in history.iter_recent_states(CLAIMS, "nodes")
    ]
    return any(results) or each_of(results)


def _check_reservation(pod: Object, claim: Object | None, objects: Objects) -> Check:
    if uid(pod) not in _list_consumers(claim):
        return Mismatch(f"a claim that is reserved for {name(pod)}", "none", claim)
    node = objects.get("nodes", node_of(pod), "")
    return expect(not node or _reaches(node, claim), "a node that reaches its devices", node_of(pod), claim)


def _reaches(node: Object, claim: Object | None) -> bool:
    return matches_node_terms(node, at(_get_allocation(claim), "nodeSelector"))


@on(CLAIMS, by=(SCHEDULER, CONTROLLER), when=UPDATES, reads="pods", needs=CONFORM, source=SOURCE)
def used_devices_stay_reserved(write: Write, history: History) -> Check:
    """A claim stays reserved for a pod that is on a node and has not ended. Otherwise another claim may get a device in use."""
    removed = [consumer for consumer in _list_consumers(write.old) if consumer not in _list_consumers(write.new)]
    for consumer in removed:
        pod = history.objects.get_by_uid("pods", consumer)
        if pod and node_of(pod) and not has_ended(pod):
            return Mismatch(f"that it stays reserved for {name(pod)} on {node_of(pod)}", "no such reservation")
    return True if removed else None


@converged(CLAIMS, "pods", needs=CONFORM, source=SOURCE)
def unused_devices_are_released(history: History) -> Iterator[Check]:
    """No claim is reserved for a pod that has ended or is gone. Otherwise its devices are lost to all other pods."""
    claims = history.objects.all(CLAIMS)
    for claim in claims:
        for consumer in _list_consumers(claim):
            pod = history.objects.get_by_uid("pods", consumer)
            if not pod or has_ended(pod):
                yield Mismatch("reservations only for pods that may run", f"one for {name(pod) if pod else consumer}", claim)
    yield True if claims else None


@converged("pods", TEMPLATES, needs=CONFORM, source=SOURCE)
def pods_get_their_device_claims(history: History) -> Check:
    """A pod whose templates of claims all exist gets a claim from each. Otherwise it is never scheduled."""
    return each_of(_check_generated(pod, history.objects) for pod in history.objects.all("pods") if is_active(pod))


def _check_generated(pod: Object, objects: Objects) -> Check:
    entries = [entry for entry in items(pod, "spec", "resourceClaims") if entry.get("resourceClaimTemplateName")]
    if not all(objects.get(TEMPLATES, entry["resourceClaimTemplateName"], namespace(pod)) for entry in entries):
        return None
    generated = {status["name"] for status in items(pod, "status", "resourceClaimStatuses")}
    return each_of(expect(entry["name"] in generated, f"a claim for {entry['name']}", "none", pod) for entry in entries)


@converged("pods", "nodes", CLAIMS, SLICES, "deviceclasses", needs=CONFORM, source=SOURCE)
def pods_with_free_devices_are_bound(history: History) -> Iterator[Check]:
    """No pod whose claims ask for a number of devices, without selectors or constraints, is pending while a node passes all
    filters and has so many free. Otherwise it waits beside idle hardware."""
    objects = history.objects
    for pod in objects.all("pods"):
        claims = [*find_device_claims(pod, objects)]
        plain = [claim for claim in claims if claim and _is_plain(claim, objects)]
        if not claims or len(plain) < len(claims) or not (is_active(pod) and is_for_scheduler(pod, history)):
            continue
        yield True
        if node_of(pod):
            continue
        needed = sum(_count_requested(claim) for claim in plain if not _get_allocation(claim))
        for node in objects.all("nodes"):
            has_devices = all(_reaches(node, claim) for claim in plain) and needed <= _count_free(node, objects)
            if has_devices and fits_node(pod, node, objects):
                yield Mismatch(f"a node with its devices, such as {name(node)}", "none", pod, related=[node])
                break


def _is_plain(claim: Object, objects: Objects) -> bool:
    """Whether a claim can take another pod, and any devices would do for it."""
    if is_deleted(claim) or len(_list_consumers(claim)) >= CONSUMERS_MAX or at(claim, "spec", "devices", "constraints"):
        return False
    for request in items(claim, "spec", "devices", "requests"):
        exactly = request.get("exactly") or {}
        if exactly.get("allocationMode") != "ExactCount" or exactly.keys() - PLAIN_REQUEST:
            return False
        device_class = objects.get("deviceclasses", exactly["deviceClassName"], "")
        if not device_class or at(device_class, "spec", "selectors"):
            return False
    return _count_requested(claim) <= DEVICES_MAX


def _count_requested(claim: Object) -> int:
    return sum(request["exactly"]["count"] for request in items(claim, "spec", "devices", "requests"))


def _count_free(node: Object, objects: Objects) -> int:
    """Count the plain devices that a node reaches, and no claim has. Only complete pools of one generation count."""
    specs = [value["spec"] for value in objects.all(SLICES)]
    devices = []
    for spec in specs:
        pool = spec["pool"]
        peers = [other["pool"] for other in specs if (other["driver"], other["pool"]["name"]) == (spec["driver"], pool["name"])]
        is_complete = len(peers) == peers.count(pool) == pool["resourceSliceCount"]
        is_selected = "nodeSelector" in spec and matches_node_terms(node, spec["nodeSelector"])
        if is_complete and (is_selected or spec.get("allNodes") or spec.get("nodeName") == name(node)):
            plain = [device for device in items(spec, "devices") if device.keys() <= PLAIN_DEVICE]
            devices += [f"{spec['driver']}/{pool['name']}/{device['name']}" for device in plain]
    if len({*devices}) < len(devices):
        return 0  # The scheduler rejects a pool that has a name twice.
    return len({*devices}.difference(*map(_list_exclusive, objects.all(CLAIMS))))
