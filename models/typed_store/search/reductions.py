"""Constraints that spare the solver runs of which another one, no longer, has the same outcome.

Most of a search goes into showing that there is no shorter run. Without these, that takes minutes for ten writes.
"""

from collections.abc import Iterator, Sequence

import z3

from kubeproof.models.logic.z3_terms import Made, equality, implication, negation
from kubeproof.models.typed_store.decisions import Freshness, Miss, Read, Verb
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.search.bits import Codes, Register
from kubeproof.models.typed_store.search.frames import Frame
from kubeproof.models.typed_store.terms import FLAG, Exists, ValueType, walk
from kubeproof.models.typed_store.translation import NO, all_of, any_of


class Reductions:
    """The constraints for the frames of one search."""

    def __init__(self, outline: Outline, codes: Codes, *, has_one_process: bool, keeps_order: bool = False) -> None:
        self._outline = outline
        self._codes = codes
        self._highest: dict[ValueType, Made] = {}
        self._needed: list[Made] = []
        """For each frame, the formula that a later one needs its write."""
        # The order of all writes matters to one process, and so does what its cache lacks.
        timed = set(outline.kinds if has_one_process or keeps_order else _list_timed_kinds(outline))
        self._movable = [kind for kind in outline.kinds if kind not in timed]
        self._noticed_if_absent = set(_list_kinds_noticed_if_absent(outline, has_one_process=has_one_process))

    def add_frame(self, frame: Frame) -> Iterator[Made]:
        """Yield the constraints that a further frame brings. The last write of a run may be the goal, so it is exempt."""
        yield from self._order_values(frame)
        for number, earlier in enumerate(frame.earlier):
            self._needed[number] = any_of([self._needed[number], _reads(frame, earlier), _reuses_name(frame, earlier)])
        self._needed.append(NO)
        if frame.earlier:
            yield from self._require_change(frame.earlier[-1])
        if len(frame.earlier) > 1:
            yield from self._order_writes(*frame.earlier[-2:])

    def require_use(self, frames: Sequence[Frame], parameters: Sequence[Register]) -> Iterator[Made]:
        """Yield the formulas that each write but the last is needed by a later one, or by the parameters of the goal."""
        for frame, needed in zip(frames[:-1], self._needed, strict=False):
            is_parameter = [all_of([frame.writes[each.kind], equality(each.position, frame.position)]) for each in parameters]
            yield any_of(
                [needed, *is_parameter, *(frame.writes[kind] for kind in frame.writes if kind in self._noticed_if_absent)]
            )

    def _order_values(self, frame: Frame) -> Iterator[Made]:
        """Invented values are interchangeable, so they are taken in order."""
        for (value_type, number), value in frame.values.items():
            users = [frame.taken[step] for step, attempt in frame.attempts.items() if attempt.counts[value_type] >= number]
            yield any_of([*users, equality(value, self._codes.encode(value_type, None))])
            if value_type is FLAG:
                continue
            constants = self._codes.list_constants(value_type)
            highest: Made = self._highest.get(value_type, constants[len(self._outline.list_texts(value_type))])
            yield z3.ULE(value, constants[-1])
            is_new = z3.UGT(value, highest)
            yield implication(is_new, equality(value, highest + 1))
            self._highest[value_type] = z3.If(is_new, value, highest)

    def _require_change(self, frame: Frame) -> Iterator[Made]:
        """A write that changes nothing is useless, unless its decision continues."""
        for step, attempt in frame.attempts.items():
            write = step.write
            if write.old is not None and write is step.decision.operations[-1]:
                is_unchanged = equality(attempt.bindings[write.old].contents, attempt.bindings[write.new].contents)
                yield implication(frame.taken[step], negation(is_unchanged))

    def _order_writes(self, first: Frame, second: Frame) -> Iterator[Made]:
        """Writes to different objects can be swapped unless the second one reads the first, so they are taken in order."""
        cases = []
        for number, kind in enumerate(self._movable):
            is_younger = all_of([first.writes[kind], z3.UGT(first.slots[kind].uid, second.slots[kind].uid)])
            is_after = any_of([is_younger, *(first.writes[other] for other in self._movable[number + 1 :])])
            cases.append(all_of([second.writes[kind], is_after]))
        yield implication(any_of(cases), _reads(second, first))


def _reads(frame: Frame, earlier: Frame) -> Made:
    """Return the formula that the step of a frame has the version of an earlier one among its inputs."""
    return any_of(all_of([is_used, equality(each.position, earlier.position)]) for each, is_used in frame.inputs.items())


def _reuses_name(frame: Frame, earlier: Frame) -> Made:
    """Return the formula that a frame creates an object under a name that an earlier one has freed."""
    cases = []
    for kind, new in frame.slots.items():
        old = earlier.slots[kind]
        creations = [taken for step, taken in frame.taken.items() if step.write.kind is kind and step.write.verb is Verb.CREATE]
        same_name = [equality(new.get(field), old.get(field)) for field in kind.identity]
        cases.append(all_of([earlier.writes[kind], old.is_removed, any_of(creations), *same_name]))
    return any_of(cases)


def _list_timed_kinds(outline: Outline) -> Iterator[Kind]:
    """Yield the kinds of which a read can tell whether a write came before or after that of another object."""
    for step in outline.steps:
        write = step.write
        for operation in step.recent:
            if isinstance(operation, Read | Miss) and operation.freshness is not Freshness.CACHED:
                if operation.freshness is Freshness.LIVE or operation.version is not write.target:
                    yield operation.version.kind


def _list_kinds_noticed_if_absent(outline: Outline, *, has_one_process: bool) -> Iterator[Kind]:
    """Yield the kinds of which a write can matter although nothing reads its version."""
    for step in outline.steps:
        misses = [each for each in step.recent if isinstance(each, Miss)]
        yield from (each.version.kind for each in misses if has_one_process or each.freshness is not Freshness.CACHED)
    for claim in outline.properties:
        yield from (part.version.kind for part in walk(claim.condition) if isinstance(part, Exists))
