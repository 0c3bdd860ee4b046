"""What `kubeproof conform store` compares of reads and watches, and how two sequences of that differ.

A user may accept a difference, so each one gets a name that is the same in every run, and that fits no other mistake.
"""

import re
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

ADDED = "ADDED"
MODIFIED = "MODIFIED"
DELETED = "DELETED"
SHOWN_BYTES = 24


class Entry(NamedTuple):
    """A stored object. The name is its key without the prefix, and the revision is its resourceVersion."""

    name: str
    value: bytes
    revision: int

    def __str__(self) -> str:
        return f"{self.name}={show_value(self.value)} at revision {self.revision}"


class Change(NamedTuple):
    """A write, or its event. A deletion has no value."""

    type: str
    name: str
    value: bytes
    revision: int

    def __str__(self) -> str:
        value = "" if self.type == DELETED else f"={show_value(self.value)}"
        return f"{self.type} {self.name}{value} at revision {self.revision}"


_LIKENESSES: tuple[Callable[[Change], object], ...] = (
    lambda change: change,
    lambda change: (change.name, change.revision),
    lambda change: (change.name, change.value),
    lambda change: change if change.type else change.name,  # A read has each name only once.
)


def find_originals(expected: Sequence[Change], got: Sequence[Change]) -> dict[Change, Change]:
    """Return the expected item that each received one stands for, also if some of its fields are wrong."""
    originals: dict[Change, Change] = {}
    for likeness in _LIKENESSES:
        taken = {*originals.values()}
        free = defaultdict[object, deque[Change]](deque)
        for item in expected:
            if item not in taken:
                free[likeness(item)].append(item)
        for item in got:
            if item not in originals and (alike := free[likeness(item)]):
                originals[item] = alike.popleft()
    return originals


def list_differences(
    expected: Sequence[object], got: Sequence[object], names: Collection[str], *, is_race: bool = False
) -> Iterator[tuple[str, str]]:
    """Yield a name and a description of each difference. `names` are those of the keys that the check has written.

    Chance decides which event a race hits, so the name then says only what has happened to it.
    """

    def label(change: Change) -> str:
        if not change.type:
            return show_name(change.name)
        return "an event" if is_race else change.type

    wanted = {_as_change(item): item for item in expected}
    places = {change: place for place, change in enumerate(wanted)}
    originals = find_originals([*wanted], [*map(_as_change, got)])
    arrived: dict[Change, int] = {}
    for item in got:
        change = _as_change(item)
        if (original := originals.get(change)) is None:
            subject = label(change) if change.name in names else "a foreign key"
            if change.type and change.name in names and not is_race:
                subject += f" {show_name(change.name)}"
            yield f"{subject} is surplus", f"got {item}, which was not expected"
        elif original in arrived:
            yield f"{label(original)} is repeated", f"got {item} again"
        else:
            arrived[original] = places[original]
            if change != original:
                yield f"{label(original)} has {_describe_fields(original, change)}", f"expected {wanted[original]}, got {item}"
    for earlier, later in pairwise(arrived):
        if places[later] < places[earlier]:
            yield f"{label(later)} is out of order", f"got {wanted[later]} after {wanted[earlier]}"
    first, last = min(arrived.values(), default=0), max(arrived.values(), default=0)
    for change, place in places.items():
        if change not in arrived:
            where = " at the start" if place < first else " at the end" if place > last else " in between"
            where = "" if is_race or not change.type else where if arrived else ", like all others"
            yield f"{label(change)} is missing{where}", f"expected {wanted[change]}, which is missing"


def _as_change(item: object) -> Change:
    if isinstance(item, Change):
        return item
    return Change("", *item) if isinstance(item, Entry) else Change("", str(item), b"", 0)


def _describe_fields(expected: Change, got: Change) -> str:
    fields = []
    if got.type != expected.type:
        fields.append(f"the type {got.type}")
    if got.value != expected.value:
        fields.append("another value" if got.value else "no value")
    if got.revision != expected.revision:
        fields.append("a later revision" if got.revision > expected.revision else "an earlier revision")
    return " and ".join(fields)


def generalize(text: str) -> str:
    """Return a text without what differs between runs: numbers, the names and values of keys, and the names of collections."""
    text = re.sub(r"\w+/\S*[^\s/,:]", "KEY", text)
    text = re.sub(r"\w+/", "COLLECTION", text)
    return re.sub(r"\d+([.,]\d+)*", "N", text)


def show_name(name: str) -> str:
    """Return the name of a key without the numbers of rounds and clients."""
    return repr(re.sub(r"\d+", "N", name)[:SHOWN_BYTES])


def show_value(value: bytes) -> str:
    """Return a value for a message."""
    shown = repr(value[:SHOWN_BYTES])[1:]
    return shown if len(value) <= SHOWN_BYTES else f"{shown}... ({len(value):,} bytes)"
