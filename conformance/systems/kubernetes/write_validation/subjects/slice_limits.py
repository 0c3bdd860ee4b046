"""Reads --max-endpoints-per-slice and --mirroring-max-endpoints-per-subset from the writes, since no log shows flags.

A limit is at least the size to which its controller has filled any slice. That size explains each write that a higher limit does:
what has fitted still fits, and what has not still does not. So a controller is wrong if it treats a smaller slice as full.
"""

from collections import Counter
from collections.abc import Iterator
from weakref import WeakKeyDictionary

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt
from kubeproof.impl.client.requests import ENDPOINT_SLICES, Object
from kubeproof.impl.client.view import by_label
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING, MOST, NAME
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.slices import MANAGED_BY, SERVICE_NAME, identify_endpoint, ports_key

LISTS = ("addresses", "notReadyAddresses")
_FULLEST: WeakKeyDictionary[Store, Counter[str]] = WeakKeyDictionary()


def read_slice_limit(attempt: Attempt) -> int:
    """Return the limit for the sync of a Service. It is the default, unless the slices of that Service suggest another."""
    store = attempt.view.store
    default = DEFAULT.max_endpoints_per_slice
    if store.settings.is_complete or not attempt.calls:
        return default
    if _is_split(attempt) or any(_count_endpoints(call) > default for call in attempt.calls):
        return _measure_fullest(store)[attempt.calls[0].sender] or default
    return default


def read_mirroring_limit(store: Store, endpoints: Object | None) -> int:
    """Return how many addresses of a subset are mirrored."""
    if store.settings.is_complete:
        return MOST
    # The families share the limit, but not their slices.
    addresses = [address for subset in items(endpoints, "subsets") for name in LISTS for address in items(subset, name)]
    if len({":" in address["ip"] for address in addresses}) > 1:
        return MOST
    return _measure_fullest(store)[ENDPOINT_SLICE_MIRRORING.name] or MOST


def _is_split(attempt: Attempt) -> bool:
    """Whether a Service has or gets several slices with the same family and ports."""
    view = attempt.view
    label = attempt.key.namespace, SERVICE_NAME, attempt.key.name
    keys = view.store.select_keys(ENDPOINT_SLICES, by_label, label, view.since, view.until)
    slices = {call.key: call.body for call in attempt.calls if call.method == "POST"}
    if len(keys) + len(slices) < 2:
        return False
    for key in keys:
        recent = view.store.list_recent(ENDPOINT_SLICES, key, view.since, view.until)
        if latest := next((version.value for version in recent if version.value), None):
            slices[key] = latest
    # A placeholder without ports may become a slice of any group.
    groups = {(at(value, "addressType"), ports_key(at(value, "ports"))) for value in slices.values() if at(value, "endpoints")}
    return len(groups) < len(slices)


def _measure_fullest(store: Store) -> Counter[str]:
    """Return for each controller the size of the largest slice to which it may have added an endpoint."""
    if store not in _FULLEST:
        fullest: Counter[str] = Counter()
        for call in store.calls:
            if call.resource == ENDPOINT_SLICES and _count_endpoints(call) > fullest[call.sender] and _may_fill(call, store):
                fullest[call.sender] = _count_endpoints(call)
        # A copy is built anew in each sync, so even one that is not written is within the limit.
        mirroring = ENDPOINT_SLICE_MIRRORING.name
        fullest[mirroring] = max([fullest[mirroring], *_list_mirrored_sizes(store)])
        _FULLEST[store] = fullest
    return _FULLEST[store]


def _list_mirrored_sizes(store: Store) -> Iterator[int]:
    for key in store.list_keys(ENDPOINT_SLICES):
        for version in store.list_versions(ENDPOINT_SLICES, key):
            if at(version.value, "metadata", "labels", MANAGED_BY) == NAME:
                yield len(at(version.value, "endpoints") or ())


def _may_fill(call: Call, store: Store) -> bool:
    """Whether a write may add an endpoint. A slice that only keeps them may be from the time of a higher limit."""
    for version in store.list_versions(call.resource, call.key):
        if 0 < call.base == version.low and not version.lack:
            kept = {*map(identify_endpoint, items(version.value, "endpoints"))}
            return not kept.issuperset(map(identify_endpoint, items(call.body, "endpoints")))
    return True


def _count_endpoints(call: Call) -> int:
    return len(at(call.body, "endpoints") or ())
