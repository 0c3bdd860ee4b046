"""Finds the writes that never came: the reference acts on an object, and the controller stays silent although the log goes on.

An object is examined whenever its controller has written nothing for it for PATIENCE_S. The reference must then send the same
write at both ends of that time, from objects that have not changed, and the last change must be one that wakes the controller.
A deviation is never a violation, since a recording cannot show that the write would not have come later.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import lru_cache, partial
from itertools import pairwise

from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, WORKLOADS
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation, Difference, Status, name_created
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import ALL, Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_write, decode_body, matters
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import parse_path, run_sync
from kubeproof.conformance.systems.kubernetes.write_validation.versions import Version
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.controller import Change, Controller
from kubeproof.impl.client.requests import NAMESPACES, RESOURCE_QUOTAS, SERVICE_ACCOUNTS
from kubeproof.impl.client.view import Key
from kubeproof.impl.release import Release

PATIENCE_S = 60
PRECONDITIONS = frozenset({"uid", "resourceVersion"})
"""An unconditional update omits these, and so does not change them."""


class Roster:
    """The controllers that owe writes, with their releases. One that has stopped has no write in the later segments.

    Administrators disable some controllers, so one counts from its first write. Those of workloads run in every manager.
    """

    def __init__(self, subjects: Sequence[Subject], settings: Settings, check: Callable[[], None]) -> None:
        self._check = check
        self._subjects = [subject for subject in subjects if {ALL, subject.name, subject.sender}.isdisjoint(settings.custom)]
        self._running = settings.running
        self._releases: dict[str, Release | None] = {}

    def find_omissions(
        self, store: Store, writes: Sequence[tuple[Subject, Sequence[Call]]], since: float, until: float
    ) -> Iterator[Deviation]:
        """Yield the missing writes of the next segment, given those of each controller in it."""
        for subject, calls in writes:
            companions = () if subject.name == SCHEDULER else WORKLOADS
            self._releases |= dict.fromkeys([subject.name, *companions], calls[-1].release)
            for name in self._running:
                self._releases.setdefault(name, calls[-1].release)
        until = min(until, max(store.calls[-1].ended, store.settings.active_until))
        for subject in self._subjects:
            if release := self._releases.get(subject.name):
                self._check()
                own = next((calls for sender, calls in writes if sender is subject), ())
                yield from find_omissions(subject, release, store, own, since, until)


def find_omissions(
    subject: Subject, release: Release, store: Store, calls: Sequence[Call], since: float, until: float
) -> Iterator[Deviation]:
    """Yield the first missing write of each object that was overdue between two times. `calls` are the controller's writes."""
    if subject.watcher is None:
        return
    writes: dict[Hashable, list[Call]] = defaultdict(list)
    for call in calls:
        for key in subject.find_keys(call, store):
            writes[key].append(call)
    list_woken = lru_cache(partial(_list_woken, subject, subject.watcher, release, store))
    for resource in subject.synced or [subject.watcher.watches[0].resource]:
        for name in store.list_keys(resource):
            key = subject.make_key(resource, name)
            versions = store.list_versions(resource, name)
            if not versions[-1].call.is_logged and key not in list_woken():
                continue
            for start, silent_until in _list_silences(versions, writes[key], until):
                if not since < silent_until <= until or store.find_value(resource, name, silent_until) is None:
                    continue
                end = _find_calm(store, start + PATIENCE_S, silent_until)
                view = Cache(store, release, name.namespace, start, end, subject.digests)
                if deviation := _examine(subject, subject.watcher, view, key):
                    yield deviation
                    break


def _list_woken(subject: Subject, watcher: Controller, release: Release, store: Store) -> set[Hashable]:
    """Return the keys that some logged change wakes. A snapshot has many more objects, which need not be examined."""
    keys: set[Hashable] = set()
    for watched in watcher.watches:
        resource = watched.resource
        for name in store.list_keys(resource):
            if not store.list_versions(resource, name)[-1].call.is_logged:
                continue
            old = None
            for version in store.list_versions(resource, name, subject.digests.get(resource)):
                if version.call.is_logged and not version.lack and (old or version.value):
                    view = Cache(store, release, name.namespace, version.ended, version.ended, {})
                    keys.update(watched.keys(view, Change(resource, old, version.value)))
                old = version.value
    return keys


def _find_calm(store: Store, since: float, until: float) -> float:
    """Return the last time of a period at which the control plane has worked undisturbed, or else its end.

    A silence often ends with a new leader, whose start does not excuse the minutes before it.
    """
    time = until
    while store.is_disturbed(time):
        index = bisect_left(store.calls, time - 1, key=lambda call: call.ended) - 1
        if index < 0 or store.calls[index].ended <= since:
            return until
        time = store.calls[index].ended
    return time


def _list_silences(versions: Sequence[Version], calls: Sequence[Call], until: float) -> Iterator[tuple[float, float]]:
    """Yield the long periods in which an object has not changed, and its controller has written nothing for it."""
    times = {*[call.began for call in calls], *[version.began for version in versions], until}
    for start, end in pairwise(sorted(times)):
        if end - start > PATIENCE_S and not _is_backing_off(calls, end):
            yield max(start, 0), end


def _is_backing_off(calls: Sequence[Call], time: float) -> bool:
    """Whether one of the last writes has failed. The next attempt may then take many minutes.

    A conflict ends when the cache catches up, but a name may stay taken.
    """
    count = bisect_left(calls, time, key=lambda call: call.began)
    return any(call.code >= 400 and (call.code != 409 or call.method == "POST") for call in calls[max(0, count - 5) : count])


def _examine(subject: Subject, watcher: Controller, cache: Cache, key: Hashable) -> Deviation | None:
    """Return the write that is overdue at the end of a silence. The cache spans all of it, so it shows removed objects, too."""
    store = cache.store
    end = cache.until
    request = run_sync(subject, Attempt(cache, key, end, subject.variants[0], (), ()), frozenset()).extra
    lack = cache.lack or cache.partial_lack or store.settings.unordered or store.find_lack(end, cache.namespace)
    if request is None or lack or store.is_disturbed(end):
        return None
    read = [(version, name) for versions in cache.read.values() for name, version in versions.items()]
    last, name = max(read, key=lambda pair: pair[0].ended)
    if last.ended >= end - PATIENCE_S or not last.call.is_logged:
        return None
    due = max(last.ended, end - PATIENCE_S - subject.get_poll_s(cache, key))
    earlier = run_sync(subject, Attempt(cache, key, due, subject.variants[0], (), ()), frozenset()).extra
    if earlier is None or earlier.path != request.path:
        return None
    change = Change(last.call.resource, store.find_value(last.call.resource, name, last.began), last.value)
    if not any(key in watched.keys(cache, change) for watched in watcher.watches if watched.resource == change.resource):
        return None
    if last.ended + watcher.batching_s(change, key, last.ended) >= end - PATIENCE_S:
        return None  # A CronJob with a new schedule is not synced before its next time.
    differences = _predict_changes(subject, store, earlier, end)
    if differences is None:
        return None
    gap = Gap(GapKind.UNSETTLED, f"it did not come within {end - last.ended:,.0f} s, but may have come later")
    reference = f"{request.method} {request.path}"
    created = name_created(decode_body(request)) if request.method == "POST" else ""
    return Deviation(Status.MISSING, subject.name, last.call.place, last.ended, "", reference, differences, gap, created=created)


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
    if (resource.plural, key.namespace) in store.settings.filter.unlogged_updates:
        return None
    subresource = "status" if request.path.endswith("/status") else ""
    unchanged = Call(0, "", "PUT", resource, key, subresource, stored, 200, None, time, time)
    differences = (*compare_write(unchanged, decode_body(request), store, subject.ignored | PRECONDITIONS),)
    return differences if any(map(matters, differences)) else None
