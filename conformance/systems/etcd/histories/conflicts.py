"""Finds the independent conflicts in a Run of etcd that is not linearizable, so that one bug hides no other.

The search for an order (linearizable.py) ends at one conflict. Here the history is divided at each response that contradicts
those since the last conflict (stretches.py). Each of these conflicts is certain, but a lasting cause has many. So two kinds count
as repetitions, and are not reported:

- a conflict with the same member, key and preceding fault as an earlier one;
- conflicts between members that follow each other closely, as they do once a member has diverged.

While a member has diverged, a second search omits its responses, so that it hides no conflict among the others.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence, Set
from functools import partial
from itertools import groupby
from operator import attrgetter
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.etcd.histories.faults import Fault, find_last_fault
from kubeproof.conformance.systems.etcd.histories.linearizable import check_linearizability
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Answer
from kubeproof.conformance.systems.etcd.histories.order import Conflict, Evidence
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.stretches import Contradiction, Stretches

AGREEING_RESPONSES = 20
"""The members agree again when each has given this many responses without a conflict."""
CHANCE_CONFLICTS = 3
"""More conflicts between members than this, without an agreement in between, are taken for one divergence."""
CONFLICTS_PER_FAULT = 100
"""After this many conflicts, the search resumes at the next fault."""
DISAGREEMENTS_PER_FAULT = 10
"""It does so after this many between members, too, since the second search covers the rest."""


class Conflicts(NamedTuple):
    """The independent conflicts in the order of time, and the limit that has ended the search for more, if any."""

    found: Sequence[Conflict]
    limit: LimitReached | None = None


class _Occurrence(NamedTuple):
    """A conflict, with what tells its cause from others."""

    conflict: Conflict
    time: int
    member: str
    key: str
    fault: Fault | None
    period: int
    """Counts how often the members have agreed before."""
    is_between_members: bool
    """It is false if the member contradicts itself."""


def find_conflicts(recording: Recording, ignored: Set[int], known: Conflict, evidence: Evidence, limits: Limits) -> Conflicts:
    """Return the conflicts of a history in which the search for an order has ended at the `known` one.

    `ignored` has the ids of the operations whose responses do not count.
    """
    stretches = Stretches(recording.operations, recording.begin, limits, ignored)
    members = {recording.members[op.call] for op in recording.operations if op.end != NEVER and id(op) not in ignored}
    occurrences: list[_Occurrence] = []
    among_others: list[_Occurrence] = []
    limit = None
    try:
        if first := stretches.find_shortest(0):
            first = _find_earlier(recording, ignored, first, evidence, limits) or first
        # This keeps the occurrences before a limit.
        occurrences.extend(_iter_occurrences(recording, stretches, members, first, stretches.find_shortest))
        for period in _list_divergences(occurrences):
            start = next(each.time for each in occurrences if each.period == period and each.is_between_members)
            end = next((each.time for each in occurrences if each.period > period), NEVER)
            among_others += _omit_divergences([*_iter_among_others(recording, stretches, members, start, end)])
    except LimitReached as reached:
        limit = reached
    independent = _omit_repetitions(sorted([*_omit_divergences(occurrences), *among_others], key=attrgetter("time")))
    found = [known if conflict.operation is known.operation else conflict for conflict in independent]
    # Only the search for an order compares compactions, and all that a response contains.
    fault = find_last_fault(recording.faults, known.operation.end)
    is_later = bool(found) and known.operation.call > found[0].operation.end
    if not found or (is_later and all(each.fault != fault for each in (*occurrences, *among_others))):
        found.append(known)
    return Conflicts(sorted(found, key=lambda conflict: conflict.operation.end), limit)


def _iter_occurrences(
    recording: Recording,
    stretches: Stretches,
    members: Collection[str],
    found: Contradiction | None,
    find_next: Callable[[int], Contradiction | None],
) -> Iterator[_Occurrence]:
    """Yield the conflict that was `found`, and that of each stretch after it. Raises LimitReached."""
    counts: Counter[tuple[Fault | None, bool]] = Counter()
    period = 0
    while found is not None:
        time = found.responses[-1].end
        member = recording.members[found.responses[-1].call]
        responses = Counter(recording.members[op.call] for op in found.responses)
        if all(responses[name] >= AGREEING_RESPONSES for name in members):
            period += 1
        own = [op for op in found.responses if recording.members[op.call] == member]
        is_between_members = len(responses) > 1 and stretches.check(own) is None
        fault = find_last_fault(recording.faults, time)
        yield _Occurrence(found.conflict, time, member, found.key, fault, period, is_between_members)
        counts[fault, is_between_members] += 1
        if counts[fault, False] >= CONFLICTS_PER_FAULT or counts[fault, True] >= DISAGREEMENTS_PER_FAULT:
            time = next((later.line for later in recording.faults if later.line > time), NEVER)
        found = find_next(time)


def _iter_among_others(
    recording: Recording, stretches: Stretches, members: Set[str], start: int, end: int
) -> Iterator[_Occurrence]:
    """Yield the conflicts between two times without the member that has diverged. Without it, the others agree longest."""

    def find_without(member: str, after: int) -> Contradiction | None:
        return stretches.find_nearby(after, end, lambda op: recording.members[op.call] != member)

    firsts: dict[str, Contradiction] = {}
    for member in sorted(members):
        if (first := find_without(member, start)) is None:
            return
        firsts[member] = first
    diverged = max(firsts, key=lambda member: firsts[member].responses[-1].end)
    yield from _iter_occurrences(recording, stretches, members - {diverged}, firsts[diverged], partial(find_without, diverged))


def _find_earlier(
    recording: Recording, ignored: Set[int], first: Contradiction, evidence: Evidence, limits: Limits
) -> Contradiction | None:
    """Return a conflict before that of the `first` stretch, which only the search for an order finds."""
    time = first.responses[-1].end
    earlier = [
        op if (op.end < time and id(op) not in ignored) or op.end == NEVER else replace(op, answer=Answer(), end=NEVER)
        for op in recording.operations
        if op.call < time
    ]
    conflict = check_linearizability(earlier, evidence, recording.begin, limits).conflict
    if conflict is None:
        return None
    involved = [op for op in (conflict.operation, conflict.other, *conflict.core) if op is not None]
    if any(op.end == NEVER for op in involved):  # It may be a copy, which has no place in the recording.
        return None
    conflict.prefix = [op for op in conflict.prefix if op.end != NEVER]
    last = max(involved, key=lambda op: op.end)
    return Contradiction(conflict, "", [*(op for op in first.responses if op.end < last.end), last])


def _list_divergences(occurrences: Sequence[_Occurrence]) -> list[int]:
    """Return the periods in which a member has diverged."""
    disagreements = Counter(occurrence.period for occurrence in occurrences if occurrence.is_between_members)
    return [period for period, count in disagreements.items() if count > CHANCE_CONFLICTS]


def _omit_divergences(occurrences: Sequence[_Occurrence]) -> Iterator[_Occurrence]:
    """Omit the conflicts between members that follow the start of a divergence."""
    divergences = _list_divergences(occurrences)
    for period, (first, *later) in groupby(occurrences, attrgetter("period")):
        yield first
        yield from (occurrence for occurrence in later if not (occurrence.is_between_members and period in divergences))


def _omit_repetitions(occurrences: Sequence[_Occurrence]) -> Iterator[Conflict]:
    """Yield the first conflict of each member, key and fault. Both searches may have blamed the same operation."""
    causes: set[tuple[str, str, Fault | None]] = set()
    blamed: set[int] = set()
    for occurrence in occurrences:
        cause = occurrence.member, occurrence.key, occurrence.fault
        if cause not in causes and id(occurrence.conflict.operation) not in blamed:
            yield occurrence.conflict
        causes.add(cause)
        blamed.add(id(occurrence.conflict.operation))
