"""What a scenario is about: a small cluster, what may happen to it, and what it promises."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, replace
from typing import Any, NamedTuple, TypeVar

from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.systems.kubernetes.model.api import Answers, Sent, View
from kubeproof.conformance.systems.kubernetes.model.programs import Program
from kubeproof.impl.controllers.fixes import KNOWN_FIXES, Fixes

Switches = TypeVar("Switches")

Requests = tuple[Sent | Callable[[Answers], Sent], ...]
"""Requests in their order. One that depends on the answers before is a function of them."""


class Promise(NamedTuple):
    """`holds` is given the stored objects, and the state of each program by its name.

    It holds always; or, if it is a `goal`, it can be reached from every state in which `begins` holds, without further faults.
    """

    id: str
    sentence: str
    holds: Callable[[View, Mapping[str, Any]], bool]
    is_goal: bool = False
    begins: Callable[[Mapping[str, Any]], bool] = lambda _: True


class Cluster(NamedTuple):
    """Programs beside the API servers, the first objects, and how often each fault may happen (`budgets`).

    For the last four see api.py.
    """

    promise: Promise
    programs: Mapping[str, Program]
    setup: Requests = ()
    budgets: Mapping[str, int] = {}
    lagging: int = 0
    history: int = 100
    cancels_watches: bool = True
    is_normalized: bool = False


class Bugs:
    """The names of the bugs that are on, and the fixes, which are separated by commas."""

    def __init__(self, names: Iterable[str] = (), fixes: str = "") -> None:
        self._names = frozenset(names)
        fixed = fixes.split(",") if fixes else []
        require_known("options.fixes", fixed, KNOWN_FIXES)
        self.fixes = Fixes(**dict.fromkeys(fixed, True))

    def of(self, none: Switches) -> Switches:
        """Switch on those that belong to a part; `none` has its switches, all off."""
        own: Any = none
        return replace(own, **{each.name: True for each in fields(own) if each.name in self._names})  # type: ignore[no-any-return]


Clusters = Mapping[str, Callable[[Bugs], Cluster]]
