"""The controllers that publish the pods of a Service, as subjects. Which slice gets a new endpoint is read from the writes."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import takewhile

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_stored, matters
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.owners import list_metadata
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.slice_limits import read_mirroring_limit, read_slice_limit
from kubeproof.impl.client.requests import ENDPOINT_SLICES, ENDPOINTS, NODES, PODS, SERVICES, Object, Resource
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING, reconcile
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES, OVER_CAPACITY
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.pods import has_ended, is_deleted, is_ready
from kubeproof.impl.controllers.slices import SERVICE_NAME, ports_key
from kubeproof.impl.controllers.topology_hints import ZONE, is_topology_aware, list_hinted_zones, read_capacity


def _pick_listed(attempt: Attempt, pods: Sequence[Object], count: int) -> Sequence[Object]:
    """Order pods as the next write of each slice lists them. Existing slices are filled before new ones."""
    next_writes: dict[Key, Call] = {}
    for call in attempt.calls:
        next_writes.setdefault(call.key, call)
    ranks: dict[str, int] = {}
    for call in sorted(next_writes.values(), key=lambda call: call.method == "POST"):
        for endpoint in items(call.body, "endpoints"):
            ranks.setdefault(at(endpoint, "targetRef", "name"), len(ranks))
    return sorted(pods, key=lambda pod: ranks.get(pod["metadata"]["name"], len(ranks)))[:count]


def _is_write_of(value: Object, body: Object) -> bool:
    """Whether a logged body is that of a slice. A new one has no name yet, so its family and ports tell."""
    if name := value["metadata"].get("name"):
        return bool(name == at(body, "metadata", "name"))
    return value["addressType"] == at(body, "addressType") and ports_key(value["ports"]) == ports_key(body.get("ports"))


def _pick_updated(attempt: Attempt, slices: Sequence[Object], count: int) -> Sequence[Object]:
    """Order slices as they are updated, then as they are created."""
    calls = [call for call in attempt.calls if call.resource == ENDPOINT_SLICES]
    failure = next((index for index, call in enumerate(calls) if not call.is_accepted), len(calls))
    del calls[failure + 1 :]  # The retry has another order.
    # Fewer than all are picked to replace old slices. One that is created is not among them, even if its failure ends the sync.
    turns = {"PUT": 0, "POST": 3 if count < len(slices) else 1}
    unwritten = 2, 0

    def rank(value: Object) -> tuple[int, int]:
        writes = (index for index, call in enumerate(calls) if call.method in turns and _is_write_of(value, call.body))
        return min(((turns[calls[index].method], index) for index in writes), default=unwritten)

    return sorted(slices, key=rank)[:count]


def _pick_family(attempt: Attempt, families: Sequence[str], count: int) -> Sequence[str]:
    """Start with the family of the next write. The release takes them in the order of a map, and each fails by itself."""
    if not attempt.calls:
        return families[:count]
    call = attempt.calls[0]
    value = attempt.view.store.find_value(call.resource, call.key, call.began) or call.body
    return sorted(families, key=lambda family: family != at(value, "addressType"))[:count]


def _read_preferred_zone(attempt: Attempt, endpoint: Object) -> str:
    """Return the zone that an endpoint serves in the next write which lists it, or else its own."""
    for call in attempt.calls:
        for logged in items(call.body, "endpoints"):
            if logged.get("targetRef") == endpoint["targetRef"]:
                return next(iter(list_hinted_zones(logged)), "")
    return str(endpoint["zone"])


def _start_slices(attempt: Attempt) -> Steps:
    controller = endpoint_slices(
        DEFAULT._replace(max_endpoints_per_slice=read_slice_limit(attempt)),
        partial(_pick_listed, attempt),
        partial(_read_preferred_zone, attempt),
        partial(_pick_updated, attempt),
        partial(_pick_family, attempt),
    )
    service = attempt.view.get(SERVICES, attempt.key)
    if service and is_topology_aware(service) and any(_depends_on_hints(call, attempt.view.store) for call in attempt.calls):
        # The release adds up the processors in a worker of its own, and not again when only their number changes.
        attempt.view.note_lack("the logs do not show when the controller has last counted the processors of zones")
    return attempt.reconcile(controller)


def _depends_on_hints(call: Call, store: Store) -> bool:
    """Whether other hints could decide if a write is the next one: it changes nothing else, or comes after all updates."""
    if call.method == "DELETE":
        return True
    differences = compare_stored(call, store) if call.method == "PUT" else None
    return differences is not None and not any(map(matters, differences))


def _read_wrong_name(attempt: Attempt, new: Object) -> str:
    """Return the name with which the creation of a slice has failed, if that is the first failure of the sync."""
    creations = takewhile(lambda call: call.method == "POST", attempt.calls)
    failed = next((call.body for call in creations if not call.is_accepted), None)
    if failed and _is_write_of(new, failed):
        return at(failed, "metadata", "name") or ""
    return ""


def _start_mirroring(attempt: Attempt) -> Steps:
    limit = read_mirroring_limit(attempt.view.store, attempt.view.get(ENDPOINTS, attempt.key))
    steered = partial(reconcile, pick=partial(_pick_updated, attempt), misname=partial(_read_wrong_name, attempt), limit=limit)
    return attempt.reconcile(ENDPOINT_SLICE_MIRRORING._replace(reconcile=steered))


def _find_service_keys(call: Call, store: Store) -> list[Key]:
    names = [(metadata.get("labels") or {}).get(SERVICE_NAME) for metadata in list_metadata(call, store)]
    return [Key(call.key.namespace, name) for name in dict.fromkeys(names) if name]


def _find_endpoints_key(call: Call, _store: Store) -> Iterator[Key]:
    """A rejected creation may have its name only in its body."""
    yield Key(call.key.namespace, call.key.name or at(call.body, "metadata", "name") or "")


def _list_pods(call: Call, _store: Store) -> Iterator[tuple[Resource, Key]]:
    """Yield the pods that written Endpoints or a written slice list."""
    subsets = items(call.body, "subsets")
    addresses = [address for subset in subsets for name in ("addresses", "notReadyAddresses") for address in items(subset, name)]
    for endpoint in (*items(call.body, "endpoints"), *addresses):
        if name := at(endpoint, "targetRef", "name"):
            yield PODS, Key(call.key.namespace, str(name))


def _list_pods_and_nodes(call: Call, store: Store) -> Iterator[tuple[Resource, Key]]:
    """Yield the pods of a slice and their nodes. Only a Service that publishes unready pods also lists those of unknown nodes."""
    yield from _list_pods(call, store)
    versions = (version for key in _find_service_keys(call, store) for version in store.list_versions(SERVICES, key))
    may_publish_unready = any(at(version.value, "spec", "publishNotReadyAddresses") for version in versions)
    for endpoint in items(call.body, "endpoints"):
        if (name := at(endpoint, "nodeName")) and (at(endpoint, "zone") or not may_publish_unready):
            yield NODES, Key("", str(name))


def _digest_endpoint(pod: Object) -> object:
    """Return what makes the endpoint of a pod, or None if it has none."""
    status = pod["status"]
    if not status.get("podIP") or has_ended(pod):
        return None
    return pod["metadata"]["uid"], labels_of(pod), status["podIP"], status.get("podIPs"), is_ready(pod), is_deleted(pod)


def _doubt_size(call: Call) -> str:
    endpoints = call.body.get("endpoints") if isinstance(call.body, dict) else None
    is_large = isinstance(endpoints, list) and len(endpoints) > DEFAULT.max_endpoints_per_slice
    return "the controller may have another --max-endpoints-per-slice" if is_large else ""


def _doubt_truncation(call: Call) -> str:
    is_shared = at(call.body, "metadata", "annotations", OVER_CAPACITY) and len(at(call.body, "subsets") or ()) > 1
    return "the reference lacks the hash that decides which subset loses most addresses" if is_shared else ""


OF_SERVICES = (
    Subject(
        "endpointslice-controller",
        _start_slices,
        _find_service_keys,
        digests={PODS: _digest_endpoint, NODES: lambda node: [labels_of(node).get(ZONE), read_capacity(node)]},
        list_needed=_list_pods_and_nodes,
        doubt=_doubt_size,
        watcher=endpoint_slices(DEFAULT),
    ),
    Subject(
        ENDPOINTS_OF_SERVICES.name,
        lambda attempt: attempt.reconcile(ENDPOINTS_OF_SERVICES),
        _find_endpoints_key,
        digests={PODS: _digest_endpoint},
        list_needed=_list_pods,
        doubt=_doubt_truncation,
        watcher=ENDPOINTS_OF_SERVICES,
    ),
    Subject(
        ENDPOINT_SLICE_MIRRORING.name,
        _start_mirroring,
        _find_service_keys,
        watcher=ENDPOINT_SLICE_MIRRORING,
    ),
)
