"""Constraints that leave only the runs of one process with one worker, as ../processes.py defines them."""

from collections.abc import Iterator

import z3

from kubeproof.models.logic.z3_terms import Made, equality, implication
from kubeproof.models.typed_store.decisions import Actor, Freshness, Miss, Read, Step
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.search.bits import POSITION
from kubeproof.models.typed_store.search.frames import Attempt, Frame
from kubeproof.models.typed_store.translation import all_of, any_of


class OneProcess:
    """The constraints for the frames of one search."""

    def __init__(self) -> None:
        self._caches: dict[Kind, Made] = {}
        """For each kind, how many writes its cache has received."""
        self._answered = z3.BitVecVal(0, POSITION)
        """The number of writes up to the controller's last one."""

    def add_frame(self, frame: Frame) -> Iterator[Made]:
        """Yield the constraints that a further frame brings."""
        before = self._caches
        self._caches = {kind: z3.FreshConst(POSITION) for kind in frame.slots}
        yield from (z3.ULE(received, self._caches[kind]) for kind, received in before.items())
        steps = [step for step in frame.attempts if step.decision.actor is Actor.CONTROLLER]
        for step in steps:
            yield implication(frame.taken[step], all_of(self._list_conditions(step, frame.attempts[step])))
        self._answered = z3.If(any_of(frame.taken[step] for step in steps), frame.position + 1, self._answered)

    def _list_conditions(self, step: Step, attempt: Attempt) -> Iterator[Made]:
        if step.previous is not None:
            yield equality(attempt.bindings[step.previous.write.new].position + 1, self._answered)
        for read in (each for each in step.recent if isinstance(each, Read | Miss)):
            received = self._caches[read.version.kind]
            if isinstance(read, Read) and read.is_removed:
                yield z3.ULT(attempt.finals[read].position, received)
            elif read.freshness is Freshness.CACHED:
                yield attempt.read_at(read, received)
            elif read.freshness is Freshness.LIVE:
                time = z3.FreshConst(POSITION)
                yield z3.ULE(self._answered, time)
                yield attempt.read_at(read, time)
