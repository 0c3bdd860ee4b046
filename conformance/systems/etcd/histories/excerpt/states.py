"""Compares watches and reads of the past with the states of a long history around the revisions that are in doubt."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

import numpy as np

from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined
from kubeproof.conformance.systems.etcd.histories.compiled.records import EVENT, OPERATION, REQUEST
from kubeproof.conformance.systems.etcd.histories.compiled.store import KEY, REVISION
from kubeproof.conformance.systems.etcd.histories.excerpt.objects import Objects
from kubeproof.conformance.systems.etcd.histories.store import Changes
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watching import Watch


def watches_about(found: Examined, objects: Objects, low: int, high: int) -> list[Watch]:
    """All watches, as far as they are about some revisions."""
    watches = []
    record = found.watches
    while record:
        watches.append(objects.watch(record, low, high))
        record = int(found.records.slots[record])
    return watches


def timeline(found: Examined, objects: Objects, low: int, high: int) -> Timeline:
    """The changes from one revision to another, and the state before them."""
    store = found.store
    latest = np.zeros(len(store.latest), np.int64)
    latest[store.changes[: store.first[low], KEY]] = np.arange(store.first[low])
    changes: defaultdict[int, Changes] = defaultdict(dict)
    for change in (*np.sort(latest[latest > 0]), *range(store.first[low], store.first[high + 1])):
        key, revision = (int(each) for each in store.changes[change, [KEY, REVISION]])
        changes[revision][objects.text(key)] = objects.pair(int(change))
    return Timeline(changes.items(), ordered=found.counts.last_answered)


def has_guesses(found: Examined) -> bool:
    """Whether a request without an answer has made a revision of which watches do not show all."""
    store = found.store
    for revision in (np.flatnonzero(found.order.writers[2 : found.counts.last_answered + 1] == 0) + 2).tolist():
        changed = store.changes[store.first[revision] : store.first[revision + 1], KEY].tolist()
        if not {*changed} <= {*_seen(found, revision)} and not _has_ended_lease(found, revision):
            return True
    return False


def _seen(found: Examined, revision: int) -> Iterator[int]:
    """The keys that watches show at a revision."""
    order = found.order
    link = int(found.order.shown[revision])
    while link:
        event, link = (int(each) for each in order.events[link])
        yield int(found.records.slots[event + EVENT.key])


def _has_ended_lease(found: Examined, revision: int) -> bool:
    """Whether an answered request that has ended a lease shows the revision."""
    order = found.order
    slots = found.records.slots
    operations = order.others[order.first[revision] : order.first[revision + 1]] if found.counts.leases else ()
    return any(slots[slots[each + OPERATION.request] + REQUEST.lease_revoke] for each in operations)
