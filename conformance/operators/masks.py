"""The state that is expected after a step, learnt from fault-free runs, and how another state differs from it.

What differs between those runs is masked, as narrowly as possible: a masked value must still be there, the rest of its text must
be the same, and its copies in other objects must agree with it.
"""

from __future__ import annotations

import hashlib
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby, permutations, takewhile
from statistics import mode
from typing import NamedTuple

from kubeproof.conformance.operators.states import CURRENT, EARLIER, OF_SETUP, ORDER, Fields, Path, State, Value, shown

Place = tuple[str, Path]
"""The name of an object, and a field of it."""

VOTERS = 3
"""The runs that decide how many objects are expected. They have the same order of the built-in controllers."""
GAPS_MAX = 4
"""The time to match a pattern grows with the length of the text to the power of its gaps."""
RANDOM_MIN = 6
"""Shorter texts are equal by chance."""
DIGESTS = ("", "sha256", "sha1", "md5")
"""How a value may be contained in another: as it is, or as the start of a checksum."""
COUNTER = re.compile(
    r"retr(y|ies)|attempt|(restart|failure|error|reconcile)[-_]?count"
    r"|^deployment\.kubernetes\.io/revision$|^pod-template-generation$|^deprecated\.daemonset\.template\.generation$",
    re.IGNORECASE,
)
_GAP = "(.+)"
_LINES = r"([\s\S]+)"
_PIECE = re.compile(r"[\w+/]+=*(?![\w+/=])|[\w+/]+|.", re.DOTALL)


class Mask(NamedTuple):
    """What a field may be: one of the values that it had (None if it was absent), any number, or a text with gaps."""

    values: frozenset[Value | None]
    pattern: re.Pattern[str] | None = None

    @classmethod
    def learnt(cls, values: Sequence[Value | None]) -> Mask:
        """Words such as Ready and Pending, which recur, are alternatives. Other texts are random."""
        texts = [each for each in values if isinstance(each, str) and each]
        distinct = sorted(set(texts))
        is_random = len(distinct) == len(texts) or len({re.sub(r"\D", "", each) for each in distinct}) > 1
        return cls(frozenset(values), re.compile(_pattern(distinct)) if len(distinct) > 1 and is_random else None)

    def admits(self, value: Value | None) -> bool:
        """Whether a fault-free run could have this value."""
        if type(value) in (int, float) and sum(type(each) in (int, float) for each in self.values) > 1:
            return True
        return value in self.values or bool(self.random_parts(value))

    def random_parts(self, value: Value | None) -> tuple[str, ...]:
        """What fills the gaps of the pattern; nothing if the value does not match."""
        found = self.pattern and isinstance(value, str) and self.pattern.fullmatch(value)
        return found.groups() if found else ()


class Difference(NamedTuple):
    """A field that has another value (None if absent), or with an empty path, another number of objects."""

    object: str
    path: Path
    expected: Value | None
    got: Value | None
    original: str = ""
    """The field of which this one should be a copy. Both are random, so the values say nothing."""

    @property
    def is_harmless(self) -> bool:
        """Whether it cannot matter: the message or time of a condition, a counter of retries, a status that is more recent."""
        if not self.path:
            return False
        key = self.path[-1]
        is_status = self.path[0] == "status"
        if is_status and "conditions" in self.path and (key == "message" or key.endswith("Time")):
            return True
        is_count = all(each is None or str(each).isdecimal() for each in (self.expected, self.got))
        is_counter = (is_status or self.path[0] == "metadata") and is_count and bool(COUNTER.search(key))
        return is_counter or (self.expected, self.got) == (EARLIER, CURRENT)


class Shape(NamedTuple):
    """The objects of one name: how many there may be, their fields, the masks, and the maps and lists that have random keys."""

    counts: frozenset[int]
    objects: Sequence[Fields]
    masks: Mapping[Path, Mask]
    fixed_keys: Mapping[Path, frozenset[str]]

    @classmethod
    def learnt(cls, samples: Sequence[Sequence[Fields]], timed: Sequence[Sequence[Fields]]) -> Shape:
        """Learn from the objects of this name in each fault-free run.

        Their number is never masked: if an object could be missing without a fault, its loss by a fault would pass. It is that
        of most of the first runs, or that of a `timed` one, which has ended before or after a slow timer.
        """
        counts = frozenset({mode(map(len, samples[:VOTERS])), *map(len, timed)})
        present = [each for each in (*samples, *timed) if each and len(each) in counts]
        shape = cls(counts, max(present, key=len, default=()), {}, _fixed_keys(present))
        masks = {}
        is_even = len(counts - {0}) == 1
        for path in {path for sample in present for fields in sample for path in fields if not shape._has_random_key(path)}:
            values = [[fields.get(path) for fields in sample] for sample in present]
            if len({frozenset(Counter(each).items() if is_even else each) for each in values}) > 1:
                masks[path] = Mask.learnt([value for each in values for value in dict.fromkeys(each)])
        return shape._replace(masks=masks)

    def differences(self, name: str, objects: Sequence[Fields]) -> Iterator[Difference]:
        """Compare each object with the most similar expected one."""
        if len(objects) not in self.counts:
            yield Difference(name, (), min(self.counts, key=lambda count: abs(count - len(objects))), len(objects))
            return
        pairs = [
            (one, other, [*self._of_fields(name, expected, got)])
            for one, expected in enumerate(self.objects)
            for other, got in enumerate(objects)
        ]
        pairs.sort(key=lambda pair: len(pair[2]))
        while pairs:
            one, other, found = pairs[0]
            yield from found
            pairs = [pair for pair in pairs if pair[0] != one and pair[1] != other]

    def _of_fields(self, name: str, expected: Fields, got: Fields) -> Iterator[Difference]:
        for path in sorted({path for path, _ in expected.items() ^ got.items()}):
            mask = self.masks.get(path)
            is_admitted = mask and (path[-1] == ORDER or mask.admits(got.get(path)))  # Six runs do not show all orders.
            if not is_admitted and not self._has_random_key(path):
                yield Difference(name, path, expected.get(path), got.get(path))

    def _has_random_key(self, path: Path) -> bool:
        return any(path[: len(at)] == at and path != at and path[len(at)] not in keys for at, keys in self.fixed_keys.items())


class Copy(NamedTuple):
    """A random part of one field that each fault-free run also has in another, such as a password in a URL."""

    source: Place
    part: int
    target: Place
    digest: str


class Expected(NamedTuple):
    """The state after a step."""

    shapes: Mapping[str, Shape]
    copies: Sequence[Copy] = ()

    @classmethod
    def learnt(cls, samples: Sequence[State], timed: Sequence[State] = ()) -> Expected:
        """Learn from the states of fault-free runs after the same step."""
        names = sorted({name for sample in (*samples, *timed) for name in sample})
        found = cls({name: Shape.learnt(*([_named(each, name) for each in runs] for runs in (samples, timed))) for name in names})
        # Of two fields that agree, the one with less text around the value is taken for the original.
        patterns = sorted(
            (len(mask.pattern.pattern), place, mask.pattern.groups)
            for place, mask in found.masks()
            if mask.pattern and place[1][-1] != ORDER
        )
        gaps = {place: count for _, place, count in patterns}
        candidates = (
            Copy(source, part, target, digest)
            for source, target in permutations(gaps, 2)
            for part in range(gaps[source])
            for digest in DIGESTS
        )
        return found._replace(copies=[each for each in candidates if all(found._agrees(each, run) for run in (*samples, *timed))])

    def masks(self) -> Iterator[tuple[Place, Mask]]:
        """All masks of fields."""
        for name, shape in self.shapes.items():
            yield from (((name, path), shape.masks[path]) for path in sorted(shape.masks))

    def described(self) -> Iterator[str]:
        """Everything that is masked, in words."""
        yield from (f"{name}: {shown(path)}" for (name, path), _ in self.masks())
        for name, shape in self.shapes.items():
            yield from (f"{name}: random keys of {shown(path)}" for path in shape.fixed_keys)
            if len(shape.counts) > 1:
                yield f"{name}: there are {' or '.join(map(str, sorted(shape.counts)))}, before and after a slow timer"

    def differences(self, state: State) -> list[Difference]:
        """All differences that no mask admits."""
        found: list[Difference] = []
        for name in {*self.shapes, *state}:
            shape = self.shapes.get(name) or Shape.learnt([_named({}, name)], ())
            found += shape.differences(name, _named(state, name))
        wrong = {each.object for each in found if not each.is_harmless}
        for copy in self.copies:
            (name, path) = copy.source
            (other, _) = copy.target
            if not wrong & {name, other} and not self._agrees(copy, state):
                found.append(Difference(*copy.target, "", "", f"{shown(path)} of {name}"))
                wrong.add(other)
        return sorted(found, key=lambda each: each[:2])

    def _agrees(self, copy: Copy, state: State) -> bool:
        (name, path) = copy.source
        (other, other_path) = copy.target
        parts = [self.shapes[name].masks[path].random_parts(fields.get(path)) for fields in state.get(name, ())]
        texts = [_digested(each[copy.part], copy.digest) for each in parts if each and len(each[copy.part]) >= RANDOM_MIN]
        targets = [str(fields.get(other_path)) for fields in state.get(other, ())]
        return bool(targets) and all(any(text in target for text in texts) for target in targets)


def get_value(state: State, place: Place) -> Value | None:
    """Return the value of a field, if exactly one object has that name."""
    objects = state.get(place[0], ())
    return objects[0].get(place[1]) if len(objects) == 1 else None


def _named(state: State, name: str) -> Sequence[Fields]:
    return state.get(name) or ([{}] if name.endswith(OF_SETUP) else [])


def _digested(text: str, digest: str) -> str:
    return hashlib.new(digest, text.encode(errors="replace"), usedforsecurity=False).hexdigest()[:8] if digest else text


def _fixed_keys(samples: Sequence[Sequence[Fields]]) -> dict[Path, frozenset[str]]:
    """The maps and lists in which each run has keys of its own, each with its other keys."""
    runs = [{path[:end] for fields in sample for path in fields for end in range(1, len(path) + 1)} for sample in samples]
    counts = Counter(path for run in runs for path in run)
    parents = Counter(parent for run in runs for parent in {path[:-1] for path in run if counts[path] == 1})
    return {
        parent: frozenset(path[-1] for path, count in counts.items() if path[:-1] == parent and count > 1)
        for parent, count in sorted(parents.items())
        if count == len(runs) > 1
    }


def _pattern(texts: Sequence[str]) -> str:
    """A regular expression for what the texts have in common, with a gap for the words in which they differ."""
    lines = [text.split("\n") for text in texts]
    if len(set(map(len, lines))) == 1 and len(lines[0]) > 1:
        patterns = [_pattern(each) if len(set(each)) > 1 else re.escape(each[0]) for each in zip(*lines, strict=True)]
        # Random lines in a row are one value, such as a certificate, whose next one may have a line more.
        runs = ((pattern, [*run]) for pattern, run in groupby(patterns))
        return "\n".join(each for pattern, run in runs for each in ([_LINES] if pattern == _GAP and run[1:] else run))
    pieces = [_PIECE.findall(text) for text in texts]
    if len(set(map(len, pieces))) == 1:
        columns = [*zip(*pieces, strict=True)]
        is_gap = [len(set(column)) > 1 for column in columns]
        # A gap includes the punctuation between two random words: those of a uuid or a certificate are one value.
        joined = [gap or (0 < at < len(is_gap) - 1 and is_gap[at - 1] and is_gap[at + 1]) for at, gap in enumerate(is_gap)]
        parts = [
            (gap, [column for _, column in run]) for gap, run in groupby(zip(joined, columns, strict=True), lambda it: it[0])
        ]
        if sum(gap for gap, _ in parts) <= GAPS_MAX:
            spelled = [(gap, ["".join(each) for each in zip(*run, strict=True)]) for gap, run in parts]
            return "".join(_gap(each) if gap else re.escape(each[0]) for gap, each in spelled)
    start = _common(pieces)
    end = _common([each[len(start) :][::-1] for each in pieces])[::-1]
    middles = ["".join(each[len(start) : len(each) - len(end)]) for each in pieces]
    return re.escape("".join(start)) + _gap(middles) + re.escape("".join(end))


def _common(pieces: Iterable[Sequence[str]]) -> list[str]:
    return [column[0] for column in takewhile(lambda column: len(set(column)) == 1, zip(*pieces, strict=False))]


def _gap(texts: Sequence[str]) -> str:
    is_text = all(each.isprintable() for each in texts)
    return _GAP if is_text else _LINES
