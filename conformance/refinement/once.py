"""Two small caches for refinement mappings: memoization by identity (`IdentityCache`), and interning by content
(`ContentInterner`).

The same local state occurs in many steps of an exploration, and many local states map to the same state of the specification.
Together the two translate each state once, and return one object for equal results, so that later caches can compare by
identity.
"""

from collections.abc import Callable, Hashable
from typing import Protocol

from kubeproof.conformance.explore.interning import Interned


class IdentityCache[Value, Made]:
    """Calls a function once for each object.

    Objects are distinguished by identity: a local state is one object in all steps of an exploration, and hashing it takes
    longer than most functions of it. Objects are kept alive, so that their identity is not reused.
    """

    def __init__(self, make: Callable[[Value], Made]) -> None:
        self._make = make
        self._made: dict[int, tuple[Value, Made]] = {}

    def __call__(self, value: Value) -> Made:
        known = self._made.get(id(value))
        if known is None:
            known = self._made[id(value)] = value, self._make(value)
        return known[1]


class HasContent(Protocol):
    """An object that is interned by its content."""

    def content(self) -> Hashable: ...


class ContentInterner[Content: HasContent]:
    """Returns one object for all with the same content."""

    def __init__(self) -> None:
        self._contents = Interned[Hashable]()
        self._first: list[Content] = []

    def __call__(self, value: Content) -> Content:
        number = self._contents.number(value.content())
        if number == len(self._first):
            self._first.append(value)
        return self._first[number]

    def memoize[Value](self, make: Callable[[Value], Content]) -> IdentityCache[Value, Content]:
        """Memoize a function whose results are interned."""
        return IdentityCache(lambda value: self(make(value)))
