"""The types that define an example cluster for `kubeproof explore`.

A `Cluster` lists the components, the initial objects, the allowed faults and one property to check (`ClusterProperty`). Each
example in `clusters/` is a function that builds one for the selected `Bugs`, and `model.py` turns it into a system for the
explorer.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, replace
from typing import Any, NamedTuple

from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.kubernetes.model.api import Answers, Sent, View
from kubeproof.conformance.systems.kubernetes.model.programs import Program
from kubeproof.impl.controllers.fixes import KNOWN_FIXES, Fixes
from kubeproof.impl.release import DEFAULT_RELEASE, Release

Requests = tuple[Sent | Callable[[Answers], Sent], ...]
"""A sequence of requests. A request that depends on earlier responses is given as a function of them."""


class ClusterProperty(NamedTuple):
    """The property of a cluster. `holds` gets the stored objects, and the state of each component by name.

    By default it is an invariant. With `is_goal`, it must instead be reachable, without further faults, from every state that
    satisfies `begins`.
    """

    id: str
    sentence: str
    holds: Callable[[View, Mapping[str, Any]], bool]
    is_goal: bool = False
    begins: Callable[[Mapping[str, Any]], bool] = lambda _: True


class Cluster(NamedTuple):
    """The components other than the API servers, the initial objects, and how often each fault may happen (`budgets`).

    The last four fields are options of `api.Api`.
    """

    promise: ClusterProperty
    programs: Mapping[str, Program]
    setup: Requests = ()
    budgets: Mapping[str, int] = {}
    lagging: int = 0
    history: int = 100
    cancels_watches: bool = True
    is_normalized: bool = False


class Bugs:
    """The injected bugs and the enabled fixes of an exploration. `fixes` is a comma-separated list."""

    def __init__(self, names: Iterable[str] = (), fixes: str = "", release: Release = DEFAULT_RELEASE) -> None:
        self.release = release
        """The release into which they are injected."""
        self._names = frozenset(names)
        fixed = fixes.split(",") if fixes else []
        require_known("options.fixes", fixed, KNOWN_FIXES)
        self.fixes = Fixes(**dict.fromkeys(fixed, True))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Bugs) and vars(self) == vars(other)

    def __hash__(self) -> int:
        return hash((self.release, self._names))

    def apply_to[Switches](self, all_off: Switches) -> Switches:
        """Return the bug switches of one package with the injected bugs on. `all_off` has its switches, all off."""
        switches: Any = all_off
        return replace(switches, **{field.name: True for field in fields(switches) if field.name in self._names})  # type: ignore[no-any-return]


Clusters = Mapping[str, Callable[[Bugs], Cluster]]
