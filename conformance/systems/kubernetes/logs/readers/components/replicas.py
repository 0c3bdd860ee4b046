"""Joins the logs of the successive processes of one replica, whatever their files are called.

A later log may continue an earlier one if both have the same role, and do not overlap. It does so if it has the same member of
etcd or the same process, or if one name only adds words or a container's id to the other. It does not if the names differ just
as those of two concurrent logs do, since such words name machines. All else is left open, in `Log.possible_successors`.

Logs that have the same lines, down to the microsecond, are copies of one.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from itertools import combinations, groupby
from operator import attrgetter
from os.path import dirname

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import ETCD, FAILS_TO_START, FAILURES, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import find_roles

Difference = tuple[tuple[str, ...], tuple[str, ...]]
"""The words that only the first of two names has, and those that only the second has."""

_HOST_PID = re.compile(r"\d{3,}")
"""A process in a container gets a lower pid, and the same one on each machine."""
_CONTAINER_ID = re.compile(r" ?\[[0-9a-f]{6,64}\]|[-_. ](?:[0-9a-f]{64}|[0-9a-f]{12,13})(?![^\W_])")
_WORD = re.compile(r"[^\W_]+")
_EXITS = (*FAILURES, Kind.EXITS, Kind.STOPS, Kind.DRAINS)
_STARTS = (Kind.BEGINS, Kind.NAME, Kind.START, Kind.SERVES, Kind.ATTEMPTS)


class _Replica:
    """Logs that are known to be of one replica. It `ends` when it starts to exit, since its next process need not wait."""

    def __init__(self, name: str, logs: list[Log]) -> None:
        lines = sorted((line for log in logs for line in log.lines), key=attrgetter("time"))
        self.name = name
        self.logs = logs
        self.folder = dirname(logs[0].path)
        self.roles = find_roles(name, lines)
        self.members = {line.member for line in lines if line.member}
        self.first = lines[0]
        self.last = lines[-1]
        self.exit = find_exit(self.last.log)
        self.ends = (self.exit or self.last).time

    def precedes(self, other: _Replica) -> bool:
        return self.first.time < other.first.time and self.ends <= other.first.time

    def prepend(self, earlier: _Replica) -> None:
        self.name = min(self.name, earlier.name, key=len)
        self.logs += earlier.logs
        self.roles |= earlier.roles
        self.members |= earlier.members
        self.first = earlier.first


def find_exit(log: Log) -> Entry | None:
    """Return the line with which the last process of a log exits, if it does."""
    last = next((line for line in reversed(log.lines) if line.kind in _EXITS or line.kind in _STARTS), None)
    return last if last and last.kind in _EXITS else None


def compare_names(first: str, second: str) -> Difference:
    """Return what remains of two names without the ids of containers, and without the words with which both start and end."""
    one, other = (_WORD.findall(_CONTAINER_ID.sub("", name)) for name in (first, second))
    for edge in 0, -1:
        while one and other and one[edge] == other[edge]:
            del one[edge], other[edge]
    return tuple(one), tuple(other)


def join_replicas(logs: Sequence[Log]) -> None:
    """Give the logs of each replica one name, and note the logs that may continue them."""
    _join_copies(logs)
    by_name: dict[str, list[Log]] = defaultdict(list)
    for log in logs:
        by_name[log.name].append(log)
    if len(by_name) == 1:
        return
    parts = sorted((_Replica(*item) for item in by_name.items()), key=lambda part: -part.first.time)
    of_machines = {*_compare_concurrent([part for part in parts if part.roles])}
    folders = groupby(sorted((part for part in parts if part.roles), key=attrgetter("folder")), attrgetter("folder"))
    in_one_folder = {difference for _, group in folders for difference in _compare_concurrent([*group])}
    replicas: list[_Replica] = []
    for part in parts:
        possible = [later for later in replicas if _may_continue(part, later, of_machines)] if part.roles else []
        certain = [later for later in possible if _has_same_writer(part, later)]
        certain = certain or [later for later in possible if _has_same_name(part, later, of_machines)]
        if not certain:  # Each machine may have a folder, with the same names in it.
            neighbours = [later for later in possible if later.folder == part.folder]
            certain = [later for later in neighbours if _has_same_name(part, later, in_one_folder)]
        if len(certain) == 1:
            certain[0].prepend(part)
            continue
        replicas.append(part)
        for log in part.logs:
            log.possible_successors = [later.first.log for later in possible]
    short_names = [_CONTAINER_ID.sub("", replica.name) for replica in replicas]
    for replica, short in zip(replicas, short_names, strict=True):
        if len({log.name for log in replica.logs}) > 1:
            for log in replica.logs:
                log.name = short if short and short_names.count(short) == 1 else replica.name


def _join_copies(logs: Sequence[Log]) -> None:
    """Give each copy of a log, such as an earlier download, the name of the latest one. Members of etcd have their ids."""
    writers: dict[tuple[float, Kind, str, str, str], Log] = {}
    for log in sorted(logs, key=lambda log: (-log.lines[-1].last_time, len(log.name))):
        # Two processes may well log the same within one second.
        exact = [line for line in log.lines if line.time % 1 and not line.member]
        owners = [writers.setdefault((line.time, line.kind, line.pid, line.other, line.error), log) for line in exact]
        for original, shared in Counter(owner for owner in owners if owner.path != log.path).most_common(1):
            if shared >= min(2, len(log.lines)) and ETCD not in find_roles(log.name, log.lines):
                log.name = original.name


def _compare_concurrent(parts: Sequence[_Replica]) -> Iterator[Difference]:
    """Yield how the names of replicas differ that run at the same time."""
    for one, other in combinations(parts, 2):
        if one.roles & other.roles and not one.precedes(other) and not other.precedes(one):
            own, others = compare_names(one.name, other.name)
            # While a container waits for its restart, `kubectl logs` prints the same with and without --previous.
            if (own and others) or one.last.time != other.last.time:
                yield from ((own, others), (others, own))


def _may_continue(earlier: _Replica, later: _Replica, of_machines: Collection[Difference]) -> bool:
    if not earlier.precedes(later) or (later.roles and not earlier.roles & later.roles):
        return False
    if earlier.members and later.members:
        return earlier.members == later.members
    dropped, added = difference = compare_names(earlier.name, later.name)
    is_labelled = earlier.last.log.origin.name and later.first.log.origin.name
    if (dropped or added) and (is_labelled or difference in of_machines):
        return False
    return bool(later.roles) or not added or _has_same_writer(earlier, later)


def _has_same_writer(earlier: _Replica, later: _Replica) -> bool:
    """Whether two logs have the same member of etcd, or are parts of the log of one process."""
    pid = earlier.last.pid
    is_same_pid = pid == later.first.pid and _HOST_PID.fullmatch(pid) is not None
    return bool(earlier.members & later.members) or (is_same_pid and later.first.kind not in _STARTS)


def _has_same_name(earlier: _Replica, later: _Replica, of_machines: Collection[Difference]) -> bool:
    """Whether one name only adds to the other. A replica that joins a silent one may be named so, as minikube-m02 is."""
    dropped, added = difference = compare_names(earlier.name, later.name)
    if difference in of_machines or (dropped and not later.roles and later.last.hint != FAILS_TO_START):
        return False
    return not added or (not dropped and earlier.exit is not None)
