"""Finds the writes that never came: the reference acts on an object, and the controller stays silent although the log goes on.

An object is examined whenever its controller has written nothing for it for PATIENCE_S. The reference must then send the same
write at both ends of that time, from objects that have not changed, and the last change must be one that wakes the controller.
A deviation is never a violation, since a recording cannot show that the write would not have come later.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from itertools import pairwise

from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.explain.accounts import Deviation, Difference, Status
from kubeproof.conformance.systems.kubernetes.explain.caches import Cache
from kubeproof.conformance.systems.kubernetes.explain.calls import Call
from kubeproof.conformance.systems.kubernetes.explain.comparison import compare_write, decode_body, matters
from kubeproof.conformance.systems.kubernetes.explain.store import Store
from kubeproof.conformance.systems.kubernetes.explain.subject import Attempt, Subject
from kubeproof.conformance.systems.kubernetes.explain.syncs import parse_path, run_sync
from kubeproof.conformance.systems.kubernetes.explain.versions import Version
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.controller import Change, Controller
from kubeproof.impl.client.requests import NAMESPACES, RESOURCE_QUOTAS, SERVICE_ACCOUNTS
from kubeproof.impl.client.view import Key

PATIENCE_S = 60
PRECONDITIONS = frozenset({"uid", "resourceVersion"})
"""An unconditional update omits these, and so does not change them."""


def find_omissions(subject: Subject, store: Store, calls: Sequence[Call], since: float, until: float) -> Iterator[Deviation]:
    """Yield the first missing write of each object that was overdue between two times. `calls` are the controller's writes."""
    release = calls[-1].release
    if subject.watcher is None or release is None:
        return
    writes: dict[Hashable, list[Call]] = defaultdict(list)
    for call in calls:
        for key in subject.find_keys(call, store):
            writes[key].append(call)
    for resource in subject.synced or [subject.watcher.watches[0].resource]:
        for name in store.list_keys(resource):
            key = subject.make_key(resource, name)
            for start, end in _list_silences(store.list_versions(resource, name), writes[key], until):
                if not since < end <= until or store.find_value(resource, name, end) is None:
                    continue
                cache = Cache(store, release, name.namespace, start, end, subject.digests)
                if deviation := _examine(subject, subject.watcher, cache, key):
                    yield deviation
                    break


def _list_silences(versions: Sequence[Version], calls: Sequence[Call], until: float) -> Iterator[tuple[float, float]]:
    """Yield the long periods in which an object has not changed, and its controller has written nothing for it."""
    times = {*[call.began for call in calls], *[version.began for version in versions], until}
    for start, end in pairwise(sorted(times)):
        if end - start > PATIENCE_S and not _is_backing_off(calls, end):
            yield max(start, 0), end


def _is_backing_off(calls: Sequence[Call], time: float) -> bool:
    """Whether one of the last writes has failed. The next attempt may then take many minutes."""
    count = bisect_left(calls, time, key=lambda call: call.began)
    return any(call.code >= 400 and call.code != 409 for call in calls[max(0, count - 5) : count])


def _examine(subject: Subject, watcher: Controller, cache: Cache, key: Hashable) -> Deviation | None:
    """Return the write that is overdue at the end of a silence. The cache spans all of it, so it shows removed objects, too."""
    store = cache.store
    end = cache.until
    request = run_sync(subject, Attempt(cache, key, end, subject.variants[0], (), ()), frozenset()).extra
    if request is None or cache.lack or store.find_lack(end, cache.namespace) or store.is_disturbed(end):
        return None
    read = [(version, name) for versions in cache.read.values() for name, version in versions.items()]
    last, name = max(read, key=lambda pair: pair[0].ended)
    if last.ended >= end - PATIENCE_S:
        return None
    earlier = run_sync(subject, Attempt(cache, key, end - PATIENCE_S, subject.variants[0], (), ()), frozenset()).extra
    if earlier is None or earlier.path != request.path:
        return None
    change = Change(last.call.resource, store.find_value(last.call.resource, name, last.began), last.value)
    if not any(key in watched.keys(cache, change) for watched in watcher.watches if watched.resource == change.resource):
        return None
    differences = _predict_changes(subject, store, earlier, end)
    if differences is None:
        return None
    gap = Gap(GapKind.UNSETTLED, f"it did not come within {end - last.ended:,.0f} s, but may have come later")
    return Deviation(
        Status.MISSING, subject.name, last.call.place, last.ended, "", f"{request.method} {request.path}", differences, gap
    )


def _predict_changes(subject: Subject, store: Store, request: Request, time: float) -> tuple[Difference, ...] | None:
    """Return the fields that a write would change, if it is an update. Return None if it would have no effect that matters."""
    resource, key = parse_path(request.path)
    if request.method == "POST":
        if resource == SERVICE_ACCOUNTS and not store.settings.is_complete:
            return None  # A filtered log may have a namespace without any of its contents.
        recent = store.list_recent(NAMESPACES, Key("", key.namespace), time, time)
        is_closed = any(not version.value or "deletionTimestamp" in version.value["metadata"] for version in recent)
        # A log without rejected requests hides those that a quota has denied.
        may_be_denied = not store.has_conflicts and any(store.list_keys(RESOURCE_QUOTAS, key.namespace))
        return None if is_closed or may_be_denied or not store.has_any(resource) else ()
    if not key.name:
        return ()
    stored = store.find_value(resource, key, time)
    if stored is None:
        return None
    if request.method != "PUT":
        return ()
    subresource = "status" if request.path.endswith("/status") else ""
    unchanged = Call(0, "", "PUT", resource, key, subresource, stored, 200, None, time, time)
    differences = (*compare_write(unchanged, decode_body(request), store, subject.ignored | PRECONDITIONS),)
    return differences if any(map(matters, differences)) else None
