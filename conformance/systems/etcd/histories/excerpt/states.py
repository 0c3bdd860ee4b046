"""Extracts a window of revisions from a long history of etcd: the watch responses in it, and the states of the store.

When the compiled pass has doubts about watch events or reads of past revisions, excerpt.py gives only this window to the Python
checks. That is valid only if the replayed states do not rest on a guess about a request without a response (`has_guesses`).
"""

from collections import defaultdict
from collections.abc import Iterator

import numpy as np

from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined
from kubeproof.conformance.systems.etcd.histories.compiled.records import EVENT, OPERATION, REQUEST
from kubeproof.conformance.systems.etcd.histories.compiled.store import KEY, REVISION
from kubeproof.conformance.systems.etcd.histories.excerpt.objects import ObjectLoader
from kubeproof.conformance.systems.etcd.histories.store import Changes
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watching import Watch


def extract_watches(examined: Examined, objects: ObjectLoader, low: int, high: int) -> list[Watch]:
    """Return all watches, each reduced to its responses for the revisions from `low` to `high`."""
    watches = []
    record = examined.watches
    while record:
        watches.append(objects.load_watch(record, low, high))
        record = int(examined.records.slots[record])
    return watches


def extract_timeline(examined: Examined, objects: ObjectLoader, low: int, high: int) -> Timeline:
    """Return the changes of the revisions from `low` to `high`, preceded by the last earlier change of each key."""
    store = examined.store
    latest = np.zeros(len(store.latest), np.int64)
    latest[store.changes[: store.first[low], KEY]] = np.arange(store.first[low])
    changes: defaultdict[int, Changes] = defaultdict(dict)
    for change in (*np.sort(latest[latest > 0]), *range(store.first[low], store.first[high + 1])):
        key, revision = map(int, store.changes[change, [KEY, REVISION]])
        changes[revision][objects.load_string(key)] = objects.load_pair(int(change))
    return Timeline(changes.items(), ordered=examined.counts.last_answered)


def has_guesses(examined: Examined) -> bool:
    """Return whether a request without a response has created a revision that watches have not delivered completely."""
    store = examined.store
    # Revision 1 is the empty store, which has no writer.
    without_writer = np.flatnonzero(examined.order.writers[2 : examined.counts.last_answered + 1] == 0) + 2
    for revision in without_writer.tolist():
        changed = store.changes[store.first[revision] : store.first[revision + 1], KEY].tolist()
        if not {*changed} <= {*_list_delivered_keys(examined, revision)} and not _has_revocation(examined, revision):
            return True
    return False


def _list_delivered_keys(examined: Examined, revision: int) -> Iterator[int]:
    """Yield the keys for which watches have delivered an event at a revision."""
    order = examined.order
    link = int(examined.order.shown[revision])
    while link:
        event, link = map(int, order.events[link])
        yield int(examined.records.slots[event + EVENT.key])


def _has_revocation(examined: Examined, revision: int) -> bool:
    """Return whether the revocation of a lease has returned this revision."""
    if not examined.counts.leases:
        return False
    order = examined.order
    slots = examined.records.slots
    operations = order.others[order.first[revision] : order.first[revision + 1]]
    return any(slots[slots[operation + OPERATION.request] + REQUEST.lease_revoke] for operation in operations)
