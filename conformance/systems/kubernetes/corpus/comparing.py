"""Finds the differences between two runs of a case, and between a recording and the reference."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from hashlib import sha256
from typing import Any, NamedTuple

from msgspec import structs

from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.systems.kubernetes.corpus.case import COLD_STEPS, Case, Object, Observation, Recording, Refuse
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import encode
from kubeproof.conformance.systems.kubernetes.corpus.reference import Chance, TooManyWrites, play
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal_both, split_path
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Described
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.release import Release

EARLY_S, LATE_S = 2.5, 6
"""By so much may the last write of a step precede or follow the reference's. Times in objects are rounded to seconds, and a busy
machine delays a program, but never hurries it."""
NEAR_END_S = 2.5
"""A timer that is due so shortly before the end of a step may fire after it."""
LAST_WRITE = "(second of the last write)"
WORK = "the work of the components"
"""The subject of the last difference of a run that the reference cannot follow to its end."""
_NAME = re.compile(r"/.*")
_POSITION = re.compile(r" ?\b\d+\]")


class Difference(NamedTuple):
    """A value that differs after a step. The subject is an object, such as `Pod/web-0`, or a kind, or an action."""

    step: int
    subject: str
    field: str
    expected: Any
    seen: Any

    @property
    def target(self) -> str:
        """The subject and the field, such as `Job/a status.ready`."""
        return f"{self.subject} {self.field}".strip()

    @property
    def place(self) -> str:
        """The kind and the field, which are the same for differences with one cause, such as `Job status.ready`."""
        return f"{_NAME.sub('', self.subject)} {_POSITION.sub(']', self.field)}".strip()

    @property
    def variant(self) -> str:
        """What tells it from other differences in its place, such as `missing` or `7 for 1`. It does not depend on the clock."""
        if self.seen is None:
            return "missing"
        if self.field == LAST_WRITE:
            return "early" if self.seen < self.expected else "late"
        if self.expected is None and (not self.field or isinstance(self.seen, Described)):
            return "surplus"
        return f"{_abbreviate(self.seen)} for {_abbreviate(self.expected)}"

    @property
    def fingerprint(self) -> str:
        """The variant, and for a surplus object a digest of its content, which is compared with nothing else."""
        if self.expected is None and not self.field:
            return f"{self.variant} {_abbreviate(self.seen)}"
        return self.variant

    @property
    def has_value(self) -> bool:
        """Whether it is a value in a field of an object, and not an object, an Event, a count or a time."""
        return "/" in self.subject and bool(self.field) and self.seen is not None

    def conceal(self) -> Difference:
        """Return it without confidential values. An output may not even have their digests, which betray a short password."""
        kind, _, name = self.subject.partition("/")
        if not name:
            return self
        expected, seen = conceal_both(self.expected, self.seen, split_path(self.field), kind)
        return self._replace(expected=expected, seen=seen)


def _abbreviate(value: Any) -> str:
    """Return a description, a number or a Boolean as it is. Other values may be long, and get a digest."""
    if value is None:
        return "nothing"
    if isinstance(value, Described):
        return value
    text = encode(value)
    return text if isinstance(value, int | float) else sha256(text.encode()).hexdigest()[:8]


def compare(case: Case, expected: Iterable[Observation], seen: Iterable[Observation]) -> Iterator[Difference]:
    """Yield the differences of as many steps as both runs have. An object differs anew after each step until it agrees."""
    ours: dict[str, Object | None] = {}
    theirs: dict[str, Object | None] = {}
    differing: set[str] = set()
    for step, (one, other) in enumerate(zip(expected, seen, strict=False)):
        ours |= one.changes
        theirs |= other.changes
        changed = one.changes.keys() | other.changes.keys() | differing
        differing = {key for key in changed if not _are_equal(ours.get(key), theirs.get(key))}
        pairs: list[tuple[str, str, Any, Any]] = [
            *(
                (f"action {number}", "answer", *pair)
                for number, pair in enumerate(zip(one.answers, other.answers, strict=True), 1)
            ),
            *((key, "", ours.get(key), theirs.get(key)) for key in sorted(differing)),
            *(
                (kind, "(new objects)", one.created.get(kind, 0), other.created.get(kind, 0))
                for kind in one.created | other.created
            ),
            *(
                ("Event", event, _count_event(one, event), _count_event(other, event))
                for event in sorted({*one.events, *other.events})
            ),
            *(_pair_times(one, other) if _is_punctual(case, step) else ()),
        ]
        for subject, name, first, second in pairs:
            for field, *values in _iter_differences(first, second, name):
                yield Difference(step, subject, field, *values)


def compare_with_reference(recording: Recording, release: Release) -> list[Difference]:
    """Return how a recording differs from the reference, unless another tie or a timer at the end of a step explains it.

    Raises LimitReached if the case is too large to tell.
    """
    earlier_ends = [structs.replace(moments, end=moments.end - NEAR_END_S) for moments in recording.clock]
    found = []
    limit = None
    for chance, clock in ((Chance(), recording.clock), (Chance(1), recording.clock), (Chance(), earlier_ends)):
        try:
            differences = _compare_once(recording, play(recording, release, chance, clock, recording.namespace))
        except LimitReached as reached:
            limit = reached
            continue
        if not differences:
            return []
        found.append(differences)
    if limit:
        raise limit
    # The nearest run of the reference may differ as early as the others, if the program has a difference in all of them.
    return min(found, key=lambda differences: _count_by_step(differences, len(recording.steps)))


def _count_by_step(differences: list[Difference], steps: int) -> list[int]:
    counts = Counter(difference.step for difference in differences)
    return [counts[step] for step in range(steps)]


def _compare_once(recording: Recording, reference: Iterator[Observation]) -> list[Difference]:
    expected: list[Observation] = []
    unrest: Unrest | None = None
    try:
        for observation in reference:
            expected.append(observation)  # noqa: PERF402  The steps before an exception are compared, too.
    except Unrest as error:
        unrest = error
    differences = [*compare(recording, expected, recording.observations)]
    if unrest is None:
        return differences
    if isinstance(unrest, TooManyWrites) and not differences:
        raise LimitReached(f"step {len(expected)} is too large to compare: {unrest}")
    return [*differences, Difference(len(expected), WORK, "", Described("no end"), Described("an end"))]


def _is_punctual(case: Case, step: int) -> bool:
    """Whether the times of a step are determined. After a refusal, they depend on how often a component has tried."""
    since = max(cold for cold in COLD_STEPS if cold <= step)
    return not any(isinstance(action, Refuse) for actions in case.steps[since : step + 1] for action in actions)


def _count_event(observation: Observation, event: str) -> Described | None:
    return Described("one") if event in observation.events else None


def _pair_times(expected: Observation, seen: Observation) -> Iterator[tuple[str, str, float, float | None]]:
    """Yield the kinds whose last write has come too early or too late. A write that leaves no trace may be missing."""
    written = seen.last_writes.keys() | {_NAME.sub("", key) for key in seen.changes}
    for kind in sorted(expected.last_writes.keys() & written):
        ours, theirs = expected.last_writes[kind], seen.last_writes.get(kind)
        if theirs is None or not ours - EARLY_S <= theirs <= ours + LATE_S:
            yield kind, LAST_WRITE, ours, theirs


def _are_equal(one: Any, other: Any) -> bool:
    """Whether two values are the same in JSON. In Python, True equals 1."""
    if isinstance(one, dict | list):
        return bool(one == other) and encode(one) == encode(other)
    return bool(one == other) and isinstance(one, bool) == isinstance(other, bool)


def _iter_differences(expected: Any, seen: Any, field: str) -> Iterator[tuple[str, Any, Any]]:
    """Yield the innermost fields in which two values differ. An item of a list is named by its type or its position."""
    if _are_equal(expected, seen):
        return
    if isinstance(expected, dict) and isinstance(seen, dict):
        for name in sorted(expected.keys() | seen.keys()):
            yield from _iter_differences(expected.get(name), seen.get(name), f"{field}.{name}" if field else name)
    elif field and isinstance(expected, list) and isinstance(seen, list) and len(expected) == len(seen):
        types = [item.get("type", "") if isinstance(item, dict) else "" for item in expected]
        for position, (kind, ours, theirs) in enumerate(zip(types, expected, seen, strict=True)):
            label = kind if kind and types.count(kind) == 1 else f"{kind} {position}".strip()
            yield from _iter_differences(ours, theirs, f"{field}[{label}]")
    else:
        yield field, expected, seen
