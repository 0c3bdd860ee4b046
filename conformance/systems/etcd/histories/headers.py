"""Checks the revisions in the headers of responses to reads and writes (`header_revision` and `revision_monotone`).

Replacements for etcd often return the right keys with the wrong revision. Each violation has a kind, so that a user can accept
one that is known. A revision that only another member had exceeded is a kind of its own: a single server may lag for a moment
of a race, but a member that lags behind another one does so for every client that changes between them.
"""

from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.describe import describe_operation
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import WRITES, rank
from kubeproof.conformance.systems.etcd.histories.placements import Move
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.watches import Broken

BEHIND = "behind"
BEHIND_ANOTHER_MEMBER = "behind_another_member"


class _Fall(NamedTuple):
    """An operation with a lower revision than `highest`, which only the `other` member had returned, if that is given."""

    operation: Operation
    highest: int
    other: str | None


def compare_with_earlier(recording: Recording) -> Iterator[Broken]:
    """Yield the responses with a lower revision than one that had returned before the call."""
    for operation, highest, other in _find_falls(recording):
        response = f"client {operation.client} gets a response with revision {operation.answer.revision}"
        earlier = f"member {other} had returned {highest}" if other else f"{highest} had been returned"
        yield Broken(operation, f"{response}, although {earlier} before its request", BEHIND_ANOTHER_MEMBER if other else BEHIND)


def describe_moves(recording: Recording, moves: Sequence[Move]) -> Iterator[Broken]:
    """Yield a violation for each operation that has taken effect at another revision than its header says."""
    falls = {id(fall.operation): fall for fall in _find_falls(recording)}
    for operation, revision, lowest, highest, _ in sorted(moves, key=lambda move: move.operation.end):
        header = operation.answer.revision
        fall = falls.get(id(operation))
        if rank(operation) == WRITES:
            kind, cause = "ahead" if header > revision else BEHIND, f"its keys show that it has made revision {revision}"
        elif header < lowest and fall and fall.other:
            kind, cause = BEHIND_ANOTHER_MEMBER, f"member {fall.other} had returned revision {fall.highest} before its request"
        elif header < lowest:
            kind, cause = BEHIND, f"the store had reached revision {lowest} before its request"
        elif header > highest:
            kind, cause = "ahead", f"the store had reached at most revision {highest} when it returned"
        else:
            kind, cause = "other_state", f"its result is that of revision {revision}"
        yield Broken(operation, f"{describe_operation(operation)} has the wrong revision in its header: {cause}", kind)


def _find_falls(recording: Recording) -> Iterator[_Fall]:
    answered = [op for op in recording.operations if op.end != NEVER and op.answer.revision > 0]
    returned = sorted(answered, key=attrgetter("end"), reverse=True)
    of_members: dict[str, int] = {}
    highest = 0
    first_member = ""
    for operation in sorted(answered, key=attrgetter("call")):
        while returned and returned[-1].end < operation.call:
            earlier = returned.pop()
            if earlier.answer.revision >= highest:
                member = recording.members.get(earlier.call, "")
                if earlier.answer.revision > highest:
                    first_member = member
                highest = of_members[member] = earlier.answer.revision
        if operation.answer.revision < highest:
            is_own = of_members.get(recording.members.get(operation.call, "")) == highest
            yield _Fall(operation, highest, None if is_own else first_member)
