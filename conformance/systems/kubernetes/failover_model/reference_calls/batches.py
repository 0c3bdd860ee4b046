"""Groups the requests of a sync into the batches that a controller sends concurrently.

The controllers of `impl/` send one request after another, but those of Kubernetes create pods in batches of 1, 2, 4 and so on,
and delete them all at once. So the requests of a batch can arrive in any order, and one fault can make all of them late.

A delayed request is marked if the next one is in the same batch.
"""

from functools import cache
from itertools import groupby

from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item, Items
from kubeproof.impl.controllers.batches import in_batches

WITH_NEXT = "is_sent_with_next"
_WITH_SLOW_START = {
    *[(kind, "POST") for kind in ("replicasets", "daemonsets", "jobs", "statefulsets")],
    ("statefulsets", "DELETE"),
}
_ALL_AT_ONCE = {("replicasets", "DELETE"), ("daemonsets", "DELETE"), ("jobs", "PATCH")}


@cache
def mark_batches(kind: str, requests: Items) -> Items:
    """Return the requests of a sync by a task of this kind, with the marks of their batches."""
    batches: list[list[Item]] = []
    for method, run in groupby(requests, _find_method_for_pod):
        if (kind, method) in _WITH_SLOW_START:
            batches += in_batches(run)
        elif (kind, method) in _ALL_AT_ONCE:
            batches.append([*run])
        else:
            batches += [[request] for request in run]
    return tuple([request for batch in batches for request in _join(batch)])


@cache
def split_batches(requests: Items) -> tuple[Items, ...]:
    """Return the batches of some marked requests."""
    ends = [number for number, request in enumerate(requests, 1) if WITH_NEXT not in request.value or number == len(requests)]
    return tuple([requests[start:end] for start, end in zip([0, *ends], ends, strict=False)])


@cache
def list_next_requests(requests: Items) -> Items:
    """Return the distinct requests that can arrive first, without their marks."""
    return tuple(dict.fromkeys(list_unmarked(split_batches(requests)[0])))


def list_unmarked(batch: Items) -> Items:
    """Return the requests of one batch without their marks."""
    return tuple(map(_unmark, batch))


def remove_request(requests: Items, arrived: Item, *, has_failed: bool) -> Items:
    """Return what remains once one of the `list_next_requests` has arrived. A failure stops the later batches."""
    first = [*map(_unmark, split_batches(requests)[0])]
    later = () if has_failed else requests[len(first) :]
    first.remove(arrived)
    return *_join(first), *later


def _find_method_for_pod(request: Item) -> str:
    return str(request.value["method"]) if request.key.startswith("pods/") else ""


def _join(batch: list[Item]) -> Items:
    return *[Item.intern(request.value | {WITH_NEXT: True}) for request in batch[:-1]], *batch[-1:]


@cache
def _unmark(request: Item) -> Item:
    if WITH_NEXT not in request.value:
        return request
    return Item.intern({name: value for name, value in request.value.items() if name != WITH_NEXT})
