"""Learns the expected cluster state after a step from fault-free runs of an operator, and diffs other states against it.

Even correct runs differ, in generated passwords, ids or counters. A field that varies between the fault-free runs therefore
gets a *mask*, which describes its allowed values. For example, `token=a81f` and `token=7c02` give the pattern `token=(.+)`.

Masks are as narrow as possible, so that they hide few bugs. A masked value must still be present, the rest of its text must
match, and its copies in other objects must agree with it, like a password in a Secret and in a URL. reference.py keeps one
`Expected` for each step.

If several objects share the same distinct values in another order in each run, as the ports of an allocator, a test must have
these values, too.

Outside a status, a masked field must change in the same steps as it does without a fault. If the number of objects depends on
the order of the controllers, there is a violation even without a fault.
"""

import hashlib
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby, permutations, takewhile
from statistics import mode
from typing import NamedTuple

from kubeproof.conformance.operators.states import (
    CURRENT,
    EARLIER,
    OF_SETUP,
    ORDER,
    Fields,
    Path,
    State,
    Value,
    format_field_path,
)

Place = tuple[str, Path]
"""The name of an object, and a field of it."""

VOTERS = 3
"""The number of runs whose majority decides how many objects are expected. They have the same order of controllers."""
GAPS_MAX = 4
"""The most wildcards in a line of a pattern. Matching time grows with the text's length to the power of their number."""
RANDOM_MIN = 6
"""The shortest value that can count as copied. Shorter texts may be equal by chance."""
DIGESTS = ("", "sha256", "sha1", "md5")
"""How a value may be contained in another: as it is, or as the start of a checksum."""
COUNTER = re.compile(
    r"retr(y|ies)|attempt|(restart|failure|error|reconcile)[-_]?count"
    r"|^deployment\.kubernetes\.io/revision$|^pod-template-generation$|^deprecated\.daemonset\.template\.generation$",
    re.IGNORECASE,
)
_GAP = "(.+)"
_LINES = r"([\s\S]+)"
_PEM = re.compile(r"(.*?-----BEGIN [A-Z ]+-----\n)([^-]+)(-----END .*)", re.DOTALL)
_PIECE = re.compile(r"[\w+/]+=*(?![\w+/=])|[\w+/]+|.", re.DOTALL)


class Mask(NamedTuple):
    """The allowed values of a field: those that it had (None for absent), any number, or texts that match a pattern."""

    values: frozenset[Value | None]
    pattern: re.Pattern[str] | None = None

    @classmethod
    def learn(cls, values: Sequence[Value | None]) -> Mask:
        """Generalize from observed values. Recurring words such as Ready and Pending are alternatives; other texts are random."""
        texts = [value for value in values if isinstance(value, str) and value]
        distinct = sorted(set(texts))
        is_random = len(distinct) == len(texts) or len({re.sub(r"\D", "", text) for text in distinct}) > 1
        return cls(frozenset(values), re.compile(_infer_pattern(distinct)) if len(distinct) > 1 and is_random else None)

    def admits(self, value: Value | None) -> bool:
        """Whether a fault-free run could have this value."""
        if type(value) in (int, float) and sum(type(known) in (int, float) for known in self.values) > 1:
            return True
        return value in self.values or bool(self.extract_random_parts(value))

    def extract_random_parts(self, value: Value | None) -> tuple[str, ...]:
        """Return the parts of a value that match the pattern's wildcards, or () if it does not match."""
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
        is_count = all(value is None or str(value).isdecimal() for value in (self.expected, self.got))
        is_counter = (is_status or self.path[0] == "metadata") and is_count and bool(COUNTER.search(key))
        return is_counter or (self.expected, self.got) == (EARLIER, CURRENT)


class Shape(NamedTuple):
    """The expectation for the objects with one normalized name, such as the pods of a ReplicaSet.

    It has their allowed numbers, their fields and the masks. `fixed_keys` has the stable keys of each map or list that also has
    random ones.
    """

    counts: frozenset[int]
    objects: Sequence[Fields]
    masks: Mapping[Path, Mask]
    fixed_keys: Mapping[Path, frozenset[str]]

    @classmethod
    def learn(cls, samples: Sequence[Sequence[Fields]], timed: Sequence[Sequence[Fields]]) -> Shape:
        """Learn from the objects of this name in each fault-free run.

        Their number is never masked: if an object could be missing without a fault, its loss by a fault would pass. It is that
        of most of the first runs, or that of a `timed` one, which has ended before or after a slow timer.
        """
        counts = frozenset({mode(map(len, samples[:VOTERS])), *map(len, timed)})
        present = [run for run in (*samples, *timed) if run and len(run) in counts]
        shape = cls(counts, max(present, key=len, default=()), {}, _find_fixed_keys(present))
        masks = {}
        has_fixed_count = len(counts - {0}) == 1
        for path in {path for sample in present for fields in sample for path in fields if not shape._has_random_key(path)}:
            values = [[fields.get(path) for fields in sample] for sample in present]
            # Runs are compared as multisets of values, or as sets if their numbers of objects may differ.
            if len({frozenset(Counter(run).items() if has_fixed_count else run) for run in values}) > 1:
                masks[path] = Mask.learn([value for run in values for value in dict.fromkeys(run)])
        return shape._replace(masks=masks)

    def find_differences(self, name: str, objects: Sequence[Fields]) -> Iterator[Difference]:
        """Yield the differences, after pairing each object greedily with the most similar expected one."""
        if len(objects) not in self.counts:
            yield Difference(name, (), min(self.counts, key=lambda count: abs(count - len(objects))), len(objects))
            return
        pairs = [
            (expected_index, actual_index, [*self._compare_fields(name, expected, got)])
            for expected_index, expected in enumerate(self.objects)
            for actual_index, got in enumerate(objects)
        ]
        pairs.sort(key=lambda pair: len(pair[2]))
        while pairs:
            expected_index, actual_index, found = pairs[0]
            yield from found
            pairs = [pair for pair in pairs if pair[0] != expected_index and pair[1] != actual_index]

    def _compare_fields(self, name: str, expected: Fields, got: Fields) -> Iterator[Difference]:
        for path in sorted({path for path, _ in expected.items() ^ got.items()}):
            mask = self.masks.get(path)
            is_admitted = mask and (path[-1] == ORDER or mask.admits(got.get(path)))  # Six runs do not show all orders.
            if not is_admitted and not self._has_random_key(path):
                yield Difference(name, path, expected.get(path), got.get(path))

    def _has_random_key(self, path: Path) -> bool:
        return any(
            path[: len(parent)] == parent and path != parent and path[len(parent)] not in keys
            for parent, keys in self.fixed_keys.items()
        )


class Copy(NamedTuple):
    """A random part of one field that each fault-free run also has in another, such as a password in a URL."""

    source: Place
    part: int
    target: Place
    digest: str


class Expected(NamedTuple):
    """The expected state after one step. The masked fields of each of the `pools` share a fixed set of values."""

    shapes: Mapping[str, Shape]
    copies: Sequence[Copy] = ()
    pools: Sequence[Mapping[Place, Value | None]] = ()

    @classmethod
    def learn(cls, samples: Sequence[State], timed: Sequence[State] = ()) -> Expected:
        """Learn from the states of fault-free runs after the same step."""
        names = sorted({name for sample in (*samples, *timed) for name in sample})
        shapes = {}
        for name in names:
            shapes[name] = Shape.learn([_get_objects(run, name) for run in samples], [_get_objects(run, name) for run in timed])
        expected = cls(shapes)
        expected = expected._replace(pools=[*expected._find_pools([*samples, *timed])])
        # Of two fields that agree, the one with less text around the value is taken for the original.
        patterns = sorted(
            (len(mask.pattern.pattern), place, mask.pattern.groups)
            for place, mask in expected.list_masks()
            if mask.pattern and place[1][-1] != ORDER
        )
        gaps = {place: count for _, place, count in patterns}
        candidates = (
            Copy(source, part, target, digest)
            for source, target in permutations(gaps, 2)
            for part in range(gaps[source])
            for digest in DIGESTS
        )
        return expected._replace(
            copies=[copy for copy in candidates if all(expected._is_copy_consistent(copy, run) for run in (*samples, *timed))]
        )

    def _find_pools(self, samples: Sequence[State]) -> Iterator[dict[Place, Value | None]]:
        """Yield the fields that have the same distinct values in each run, each with its value in the first."""
        columns: dict[tuple[str, Path], list[Place]] = {}
        for (name, path), _ in self.list_masks():
            columns.setdefault((name.partition(" ")[0], path), []).append((name, path))
        for places in columns.values():
            values, *others = {frozenset(get_value(run, place) for place in places) for run in samples}
            if not others and None not in values and len(values) == len(places) > 1:
                yield {place: get_value(samples[0], place) for place in places}

    def list_masks(self) -> Iterator[tuple[Place, Mask]]:
        """Yield each masked field with its mask."""
        for name, shape in self.shapes.items():
            yield from (((name, path), shape.masks[path]) for path in sorted(shape.masks))

    def describe_masks(self) -> Iterator[str]:
        """Yield a line of text for everything that is masked."""
        yield from (f"{name}: {format_field_path(path)}" for (name, path), _ in self.list_masks())
        for name, shape in self.shapes.items():
            yield from (f"{name}: random keys of {format_field_path(path)}" for path in shape.fixed_keys)
            if len(shape.counts) > 1:
                yield f"{name}: there are {' or '.join(map(str, sorted(shape.counts)))}, before and after a slow timer"

    def find_differences(self, state: State) -> list[Difference]:
        """Return the differences of a state that no mask admits."""
        found: list[Difference] = []
        for name in {*self.shapes, *state}:
            shape = self.shapes.get(name) or Shape.learn([_get_objects({}, name)], ())
            found += shape.find_differences(name, _get_objects(state, name))
        wrong = {difference.object for difference in found if not difference.is_harmless}
        for pool in self.pools:
            got = {place: get_value(state, place) for place in pool}
            if wrong.isdisjoint(name for name, _ in pool) and {*got.values()} != {*pool.values()}:
                found += [Difference(*place, value, got[place]) for place, value in pool.items() if value != got[place]]
        for copy in self.copies:
            (name, path) = copy.source
            (other, _) = copy.target
            if not wrong & {name, other} and not self._is_copy_consistent(copy, state):
                found.append(Difference(*copy.target, "", "", f"{format_field_path(path)} of {name}"))
                wrong.add(other)
        return sorted(found, key=lambda difference: difference[:2])

    def _is_copy_consistent(self, copy: Copy, state: State) -> bool:
        (name, path) = copy.source
        (other, other_path) = copy.target
        parts = [self.shapes[name].masks[path].extract_random_parts(fields.get(path)) for fields in state.get(name, ())]
        texts = [
            _apply_digest(groups[copy.part], copy.digest) for groups in parts if groups and len(groups[copy.part]) >= RANDOM_MIN
        ]
        targets = [str(fields.get(other_path)) for fields in state.get(other, ())]
        return bool(targets) and all(any(text in target for text in texts) for target in targets)


def get_value(state: State, place: Place) -> Value | None:
    """Return the value of a field, if exactly one object has that name."""
    objects = state.get(place[0], ())
    return objects[0].get(place[1]) if len(objects) == 1 else None


def _get_objects(state: State, name: str) -> Sequence[Fields]:
    return state.get(name) or ([{}] if name.endswith(OF_SETUP) else [])


def _apply_digest(text: str, digest: str) -> str:
    return hashlib.new(digest, text.encode(errors="replace"), usedforsecurity=False).hexdigest()[:8] if digest else text


def _find_fixed_keys(samples: Sequence[Sequence[Fields]]) -> dict[Path, frozenset[str]]:
    """Find the maps and lists in which every run has a key that no other has. Return the remaining keys of each."""
    runs = [{path[:end] for fields in sample for path in fields for end in range(1, len(path) + 1)} for sample in samples]
    counts = Counter(path for run in runs for path in run)
    parents = Counter(parent for run in runs for parent in {path[:-1] for path in run if counts[path] == 1})
    return {
        parent: frozenset(path[-1] for path, count in counts.items() if path[:-1] == parent and count > 1)
        for parent, count in sorted(parents.items())
        if count == len(runs) > 1
    }


def _infer_pattern(texts: Sequence[str]) -> str:
    """Return a regular expression for what the texts have in common, with a wildcard (gap) where they differ.

    Texts are aligned by lines if they have equally many, else by words. Failing that, only a common prefix and suffix are kept.
    """
    if len(set(texts)) == 1:
        return re.escape(texts[0])
    blocks = [_PEM.fullmatch(text) for text in texts]
    if all(blocks):
        # The line with a certificate's dates is equal in runs that start together, so the whole body is one value.
        befores, bodies, afters = ([block[part] for block in blocks if block] for part in (1, 2, 3))
        body = "([^-]+)" if len(set(bodies)) > 1 else re.escape(bodies[0])
        return _infer_pattern(befores) + body + _infer_pattern(afters)
    lines = [text.split("\n") for text in texts]
    if len(set(map(len, lines))) == 1 and len(lines[0]) > 1:
        patterns = [_infer_pattern(variants) for variants in zip(*lines, strict=True)]
        # Random lines in a row are one value, such as a certificate, whose next one may have a line more.
        merged: list[str] = []
        for pattern, group in groupby(patterns):
            repeats = [*group]
            if pattern == _GAP and len(repeats) > 1:
                merged.append(_LINES)
            else:
                merged += repeats
        return "\n".join(merged)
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
            spelled = [(gap, ["".join(words) for words in zip(*run, strict=True)]) for gap, run in parts]
            return "".join(_choose_wildcard(variants) if gap else re.escape(variants[0]) for gap, variants in spelled)
    start = _find_common_prefix(pieces)
    end = _find_common_prefix([words[len(start) :][::-1] for words in pieces])[::-1]
    middles = ["".join(words[len(start) : len(words) - len(end)]) for words in pieces]
    return re.escape("".join(start)) + _choose_wildcard(middles) + re.escape("".join(end))


def _find_common_prefix(pieces: Iterable[Sequence[str]]) -> list[str]:
    return [column[0] for column in takewhile(lambda column: len(set(column)) == 1, zip(*pieces, strict=False))]


def _choose_wildcard(texts: Sequence[str]) -> str:
    is_text = all(text.isprintable() for text in texts)
    return _GAP if is_text else _LINES
