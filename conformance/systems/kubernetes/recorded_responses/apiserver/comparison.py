"""Compares a recorded API response with the reference's, up to a consistent renaming of nondeterministic values.

Two correct servers choose different UIDs, name suffixes, cluster IPs and node ports. A recording has placeholders for them:
`<uid 2>`, `<suffix 1>`, `<ip 1>`, `<port 1>`. `Comparison` binds each placeholder to the reference's value on first use, and
requires that the mapping stays one-to-one.

Resource versions need only be in the same order on both sides. A recording has `v5` for the fifth version of any object, and
`v5+` for the version of a list that includes v5 but not v6.
"""

import json
import re
from bisect import bisect_left
from collections.abc import Iterator
from itertools import zip_longest
from random import Random
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.metadata import GENERATED

CHOICE_PLACEHOLDER = re.compile(r"<(uid|suffix|ip|port) (\d+)>")
PATTERNS = {
    "uid": r"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})",
    "suffix": f"([{GENERATED}]{{5}})",
    "ip": r"(10\.96\.[1-9]\d*\.\d+)",
    "port": r"(3\d{4})",
}
VERSION = re.compile(r"v(\d+)(\+?)")


class Difference(NamedTuple):
    """A mismatch between the reference (`expected`) and the recording (`seen`), at a path such as items[0].metadata.name."""

    field: str
    expected: Any
    seen: Any


class Described(str):
    """A description that stands in for a value in a message, and is printed without quotes."""

    __slots__ = ()


MISSING = Described("nothing")


def format_compared_value(value: Any) -> str:
    """Format one side of a difference for a message."""
    return str(value) if isinstance(value, Described) else json.dumps(value)


def name_item(item: Any) -> str:
    """Return the name that a client has given to an object, or to that of an event or a row; or "" for anything else."""
    metadata = at(item, "metadata") or at(item, "object", "metadata")
    return str(at(metadata, "generateName") or at(metadata, "name") or "")


class VersionBetween(str):
    """The range of resource versions that a list may carry: from `least` up to the value of the string."""

    __slots__ = ("least",)
    least: int

    @classmethod
    def of(cls, least: int, most: int) -> VersionBetween:
        """Return the range from `least` to `most`, inclusive."""
        version = cls(most)
        version.least = least
        return version


class FreshDraws(Random):
    """The randomness of a reference that does not draw a freed address or port again, since each draw has its own placeholder."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self._drawn: dict[range, set[int]] = {}

    def randrange(self, start: int, stop: int | None = None, step: int = 1) -> int:
        """Return a number that has not been drawn from this range, unless all have."""
        numbers = range(start) if stop is None else range(start, stop, step)
        drawn = self._drawn.setdefault(numbers, set())
        number = self.choice(numbers)
        while number in drawn and len(drawn) < len(numbers):
            number = self.choice(numbers)
        drawn.add(number)
        return number


class Comparison:
    """Remembers which choices of the reference correspond to which of the recording."""

    def __init__(self) -> None:
        self._numbers: dict[tuple[str, str], str] = {}
        self._choices: dict[tuple[str, str], str] = {}
        self._versions: list[tuple[int, int]] = []
        """Sorted pairs of corresponding positions: (in the recording, in the reference).

        Version n has position 2n as the version of an object, and 2n + 1 as that of a list, which lies between two objects.
        """

    def find_difference(self, expected: Any, recorded: Any, field: str = "") -> Difference | None:
        """Return the first difference between a response of the reference and the recorded one, both in normal form."""
        if isinstance(expected, dict) and isinstance(recorded, dict):
            for name in sorted(expected.keys() | recorded.keys()):
                inner = f"{field}.{name}" if field else name
                if found := self.find_difference(expected.get(name, MISSING), recorded.get(name, MISSING), inner):
                    return found
            return None
        if isinstance(expected, list) and isinstance(recorded, list):
            for number, pair in enumerate(zip_longest(expected, recorded, fillvalue=MISSING)):
                if found := self.find_difference(*pair, f"{field}[{number}]"):
                    return found
            return None
        if type(expected) is type(recorded) and expected == recorded:
            return None
        if isinstance(recorded, str) and isinstance(expected, str | int):
            version = VERSION.fullmatch(recorded) if field.endswith("resourceVersion") else None
            if version is None:
                is_match = self._is_same_choice(str(expected), recorded)
            elif isinstance(expected, VersionBetween):
                is_match = self._may_be_same_version(expected, version)
            else:
                is_match = self._is_same_version(str(expected), version)
            if is_match:
                return None
        return Difference(field, expected, recorded)

    def iter_differences(self, expected: Any, recorded: Any, field: str) -> Iterator[Difference]:
        """Yield each field that differs. After a missing or misplaced item of a list, the others are paired by their names."""
        if isinstance(expected, dict) and isinstance(recorded, dict):
            for name in sorted(expected.keys() | recorded.keys()):
                yield from self.iter_differences(expected.get(name, MISSING), recorded.get(name, MISSING), f"{field}.{name}")
        elif isinstance(expected, list) and isinstance(recorded, list):
            for number, (ours, theirs) in enumerate(zip_longest(expected, recorded, fillvalue=MISSING)):
                if ours is MISSING or theirs is MISSING or name_item(ours) != name_item(theirs):
                    yield Difference(f"{field}[{number}]", ours, theirs)
                    yield from self._compare_by_name(expected, recorded, number, field)
                    return
                yield from self.iter_differences(ours, theirs, f"{field}[{number}]")
        elif difference := self.find_difference(expected, recorded, field):
            yield difference

    def _compare_by_name(self, expected: list[Any], recorded: list[Any], start: int, field: str) -> Iterator[Difference]:
        """Yield the differences of the items from `start` on whose names are unique on both sides."""
        ours = [*map(name_item, expected)]
        theirs = [*map(name_item, recorded)]
        for number, name in enumerate(ours[start:], start):
            if name and ours.count(name) == theirs.count(name) == 1:
                yield from self.iter_differences(expected[number], recorded[theirs.index(name)], f"{field}[{number}]")

    def find_latest_version(self, recorded: str) -> int:
        """Return the latest version of the reference that may correspond to that of a recorded list, or 0 if unknown."""
        version = VERSION.fullmatch(recorded)
        if version is None:
            return 0
        end = bisect_left(self._versions, (2 * int(version[1]) + 2,))
        return (self._versions[end][1] - 2) // 2 if end < len(self._versions) else 0

    def _is_same_choice(self, expected: str, recorded: str) -> bool:
        """Whether the reference's text matches the recorded one, whose placeholders act as variables of a pattern."""
        placeholders = CHOICE_PLACEHOLDER.findall(recorded)
        if not placeholders:
            return False
        literals = CHOICE_PLACEHOLDER.split(recorded)[::3]
        pattern = re.escape(literals[0])
        for (sort, _), literal in zip(placeholders, literals[1:], strict=True):
            pattern += PATTERNS[sort] + re.escape(literal)
        found = re.fullmatch(pattern, expected)
        if found is None:
            return False
        return all(
            self._bind_placeholder(sort, choice, number)
            for (sort, number), choice in zip(placeholders, found.groups(), strict=True)
        )

    def _bind_placeholder(self, sort: str, choice: str, number: str) -> bool:
        """Bind a placeholder to a value of the reference. Return False if either is already bound otherwise."""
        return (
            self._numbers.setdefault((sort, choice), number) == number
            and self._choices.setdefault((sort, number), choice) == choice
        )

    def _may_be_same_version(self, expected: VersionBetween, recorded: re.Match[str]) -> bool:
        """Whether some version in the range is ordered among the known versions as the recorded one is."""
        position = 2 * int(recorded[1]) + 1
        latest = 2 * int(expected) + 1
        start = bisect_left(self._versions, (position,))
        end = bisect_left(self._versions, (position + 1,))
        before = self._versions[start - 1][1] if start else 0
        after = self._versions[end][1] if end < len(self._versions) else latest
        return bool(recorded[2]) and max(2 * expected.least + 1, before) <= min(latest, after)

    def _is_same_version(self, expected: str, recorded: re.Match[str]) -> bool:
        """Whether both versions are ordered alike among the known versions. If so, remember that they correspond."""
        if not expected.isdigit():
            return False
        is_of_list = bool(recorded[2])
        offset = 1 if is_of_list else 0
        pair = (2 * int(recorded[1]) + offset, 2 * int(expected) + offset)
        index = bisect_left(self._versions, pair)
        if index < len(self._versions) and self._versions[index] == pair:
            return True
        for other in self._versions[max(index - 1, 0) : index + 1]:
            if is_of_list and other[0] == pair[0]:
                continue  # Lists with different versions may lie between the same two objects.
            recorded_order = (other[0] < pair[0], other[0] > pair[0])
            reference_order = (other[1] < pair[1], other[1] > pair[1])
            if recorded_order != reference_order:
                return False
        self._versions.insert(index, pair)
        return True
