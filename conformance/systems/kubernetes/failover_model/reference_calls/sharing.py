"""Lets several failover models use the same memoized functions.

Most of a small search goes into running components and canonicalizing objects, and searches of one workload under different
faults meet mostly the same objects. So the objects that memoize this work are made through `share`. Models that are built while
a `Sharing` is active get the same ones. Any other model gets its own, which are freed with it.
"""

from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any


class Sharing:
    """The objects that some models have in common."""

    def __init__(self) -> None:
        self.objects: dict[Hashable, Any] = {}

    @contextmanager
    def activate(self) -> Iterator[None]:
        """Share these objects with the models that are built in the block."""
        token = _active.set(self)
        try:
            yield
        finally:
            _active.reset(token)


_active = ContextVar[Sharing | None]("sharing", default=None)


def share[Shared](make: Callable[..., Shared], *arguments: Hashable, **keywords: Hashable) -> Shared:
    """Call `make`, unless the active `Sharing` has its result for equal arguments."""
    sharing = _active.get() or Sharing()
    key = (make, arguments, *keywords.items())
    if key not in sharing.objects:
        sharing.objects[key] = make(*arguments, **keywords)
    return sharing.objects[key]  # type: ignore[no-any-return]
