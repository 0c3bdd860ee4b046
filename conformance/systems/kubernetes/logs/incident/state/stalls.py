"""Finds the periods in which members wait for their disks so long that no write succeeds.

A member that waits for a sync does not count its election timeout. So a store whose disks all stall keeps its leader, and only
the durations of its syncs show the outage.
"""

from collections.abc import Iterator
from itertools import pairwise

from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LASTING_S,
    Period,
    Status,
    Subject,
    get_start,
    merge,
    open_period,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import find_known_end
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Member, Store
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import SYNCS_SLOWLY

TIMEOUT_S = 7.0
"""With its default timers, etcd gives a request up after this time."""


def list_stalls(member: Member, store: Store) -> Iterator[Period]:
    """Yield the series of long syncs. A single one may be a pause of the process, which has ended when it is logged."""
    syncs = []
    for line in member.lines:
        if line.hint == SYNCS_SLOWLY and line.duration_s >= TIMEOUT_S:
            period = open_period(Subject.MEMBER, member.name, Status.STALLED, line)
            syncs.append(period._replace(start=line.time - line.duration_s).last_until(line.last_time))
    singles = set(syncs)
    longest_s = max((sync.duration_s for sync in syncs), default=0.0)
    end = find_known_end(member.lines[-1:], store.end)
    yield from (
        stall._replace(is_open=end - stall.end < longest_s) for stall in merge(syncs, SIMULTANEOUS_S) if stall not in singles
    )


def find_stalled_quorum(store: Store) -> list[Period]:
    """Return the periods in which too few members have a working disk."""
    stalls = [stall for member in store.members for stall in list_stalls(member, store)]
    losses = []
    current: list[Period] = []
    stalls.sort(key=get_start, reverse=True)
    for start, end in pairwise(sorted({edge for stall in stalls for edge in stall.span})):
        while stalls and stalls[-1].start <= start:
            current.append(stalls.pop())
        current = [stall for stall in current if start < stall.span[1]]
        voters = store.count_voters(store.members[0], start)
        if voters - len(current) <= voters // 2:
            losses.append(current[0]._replace(subject=Subject.QUORUM, name=store.name, start=start).last_until(end))
    return [loss for loss in merge(losses) if loss.duration_s >= LASTING_S]
