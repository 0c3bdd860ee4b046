"""Compares recorded answers with those of the reference. What a server chooses freely corresponds one to one.

Recordings show the choices as numbers: `<uid 2>`, `<suffix 1>`, `<ip 1>`, `<port 1>`; a version as `v5`, and the version of a
list, which has seen v5 and not v6, as `v5+`.
"""

from __future__ import annotations

import json
import re
from bisect import bisect_left
from itertools import zip_longest
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.metadata import GENERATED

CHOSEN = re.compile(r"<(uid|suffix|ip|port) (\d+)>")
PATTERNS = {
    "uid": r"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})",
    "suffix": f"([{GENERATED}]{{5}})",
    "ip": r"(10\.96\.[1-9]\d*\.\d+)",
    "port": r"(3\d{4})",
}
VERSION = re.compile(r"v(\d+)(\+?)")


class Difference(NamedTuple):
    """`field` is a path such as items[0].metadata.name."""

    field: str
    expected: Any
    seen: Any


class Described(str):
    """Words for people in the place of a value."""

    __slots__ = ()


MISSING = Described("nothing")


def shown(value: Any) -> str:
    """One side of a difference, for people."""
    return str(value) if isinstance(value, Described) else json.dumps(value)


class VersionBetween(str):
    """A version of a list that may be any from `least` on. The text is the greatest one."""

    __slots__ = ("least",)
    least: int

    @classmethod
    def of(cls, least: int, most: int) -> VersionBetween:
        """Any version from one to the other."""
        version = cls(most)
        version.least = least
        return version


class Comparison:
    """Remembers which choices of the reference correspond to which of the recording."""

    def __init__(self) -> None:
        self._numbers: dict[tuple[str, str], str] = {}
        self._choices: dict[tuple[str, str], str] = {}
        self._versions: list[tuple[int, int]] = []

    def difference(self, expected: Any, seen: Any, field: str = "") -> Difference | None:
        """The first difference between an answer of the reference and the recorded one, both in normal form."""
        if isinstance(expected, dict) and isinstance(seen, dict):
            for name in sorted(expected.keys() | seen.keys()):
                inner = f"{field}.{name}" if field else name
                if found := self.difference(expected.get(name, MISSING), seen.get(name, MISSING), inner):
                    return found
            return None
        if isinstance(expected, list) and isinstance(seen, list):
            for number, pair in enumerate(zip_longest(expected, seen, fillvalue=MISSING)):
                if found := self.difference(*pair, f"{field}[{number}]"):
                    return found
            return None
        if type(expected) is type(seen) and expected == seen:
            return None
        if isinstance(seen, str) and isinstance(expected, str | int):
            version = VERSION.fullmatch(seen) if field.endswith("resourceVersion") else None
            if isinstance(expected, VersionBetween) and version:
                if self._may_be_same_version(expected, version):
                    return None
            elif self._is_same_version(str(expected), version) if version else self._is_same_choice(str(expected), seen):
                return None
        return Difference(field, expected, seen)

    def newest(self, seen: str) -> int:
        """The newest version of the reference that may be the recorded one of a list; 0 if that is not known."""
        version = VERSION.fullmatch(seen)
        if version is None:
            return 0
        end = bisect_left(self._versions, (2 * int(version[1]) + 2,))
        return (self._versions[end][1] - 2) // 2 if end < len(self._versions) else 0

    def _is_same_choice(self, expected: str, seen: str) -> bool:
        """The recorded text is a pattern, in which numbers stand for choices. Ports are numbers themselves."""
        chosen = CHOSEN.findall(seen)
        if not chosen:
            return False
        literals = CHOSEN.split(seen)[::3]
        pattern = re.escape(literals[0])
        for (sort, _), literal in zip(chosen, literals[1:], strict=True):
            pattern += PATTERNS[sort] + re.escape(literal)
        found = re.fullmatch(pattern, expected)
        if found is None:
            return False
        return all(self._corresponds(sort, choice, number) for (sort, number), choice in zip(chosen, found.groups(), strict=True))

    def _corresponds(self, sort: str, choice: str, number: str) -> bool:
        return (
            self._numbers.setdefault((sort, choice), number) == number
            and self._choices.setdefault((sort, number), choice) == choice
        )

    def _may_be_same_version(self, expected: VersionBetween, seen: re.Match[str]) -> bool:
        """Whether one of the versions has the same place among all others."""
        place = 2 * int(seen[1]) + 1
        newest = 2 * int(expected) + 1
        begin = bisect_left(self._versions, (place,))
        end = bisect_left(self._versions, (place + 1,))
        before = self._versions[begin - 1][1] if begin else 0
        after = self._versions[end][1] if end < len(self._versions) else newest
        return bool(seen[2]) and max(2 * expected.least + 1, before) <= min(newest, after)

    def _is_same_version(self, expected: str, seen: re.Match[str]) -> bool:
        """Whether the version has the same place among all others. That of a list lies between two versions of objects."""
        if not expected.isdigit():
            return False
        is_of_list = bool(seen[2])
        pair = (2 * int(seen[1]) + is_of_list, 2 * int(expected) + is_of_list)
        at = bisect_left(self._versions, pair)
        if at < len(self._versions) and self._versions[at] == pair:
            return True
        for other in self._versions[max(at - 1, 0) : at + 1]:
            is_same_place = other[0] == pair[0] and is_of_list
            if not is_same_place and (other[0] < pair[0], other[0] > pair[0]) != (other[1] < pair[1], other[1] > pair[1]):
                return False
        self._versions.insert(at, pair)
        return True
