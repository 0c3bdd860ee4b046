"""What was computed from the nodes of a cache, and stays true for most of them, as a placement changes only one node."""

from collections import deque
from collections.abc import Iterable, Mapping
from itertools import islice
from typing import Any, NamedTuple

from kubeproof.impl.scheduler.framework.infos import NodeInfo, PerNode

CHANGES_MAX, SUMS_MAX, RESULTS_MAX = 1000, 200, 500
"""What is further behind, or was dropped because there was too much, is computed again."""
Nodes = Mapping[str, NodeInfo]
Numbers = PerNode[Mapping[Any, int]]
"""Numbers of a node by any key, such as the pods in its zone that a selector matches."""


class Sum(NamedTuple):
    """`holders` says how many nodes have each key. A key stays as long as there are any, also if its total is 0.

    `version` is the number of changes that are contained.
    """

    totals: dict[Any, int]
    holders: dict[Any, int]
    version: int = 0

    def add(self, numbers: Mapping[Any, int], sign: int = 1) -> None:
        """Add the numbers of a node, or subtract them."""
        totals, holders = self.totals, self.holders
        for key, number in numbers.items():
            totals[key] = totals.get(key, 0) + sign * number
            holders[key] = holders.get(key, 0) + sign
            if not holders[key]:
                del totals[key], holders[key]


class Results[Fact](dict[str, Fact]):
    """The results of a function by the names of nodes. Each is computed when it is looked up for the first time."""

    def __init__(self, of_node: PerNode[Fact], nodes: Nodes, version: int = 0) -> None:
        self._of_node, self.nodes, self.version = of_node, nodes, version

    def __missing__(self, name: str) -> Fact:
        result = self[name] = self._of_node.compute(self.nodes[name])
        return result


class Derived:
    """What is derived from the nodes of one cache, which notes each node that it replaces."""

    def __init__(self) -> None:
        self.version = 0
        """The number of changes so far."""
        self._changes: deque[tuple[NodeInfo | None, NodeInfo | None]] = deque(maxlen=CHANGES_MAX)
        self._sums: dict[Numbers, Sum] = {}
        self._results: dict[PerNode[Any], Results[Any]] = {}

    def note(self, old: NodeInfo | None, new: NodeInfo | None) -> None:
        """Note that a node was replaced. None stands for a node that is not there."""
        self._changes.append((old, new))
        self.version += 1

    def total(self, numbers: Numbers, nodes: Nodes) -> Mapping[Any, int]:
        """The totals of the present nodes. They are a new object whenever something has changed."""
        known = self._sums.get(numbers)
        if known is None or not self._has_changes_since(known.version):
            if len(self._sums) >= SUMS_MAX:
                self._sums.clear()
            known = self._sums[numbers] = summed(numbers, nodes.values())._replace(version=self.version)
        elif known.version < self.version:
            changes = self._changes_since(known.version)
            known = self._sums[numbers] = Sum(dict(known.totals), known.holders, self.version)
            for old, new in changes:
                if old is not None:
                    known.add(numbers(old), -1)
                if new is not None:
                    known.add(numbers(new))
        return known.totals

    def results[Fact](self, of_node: PerNode[Fact], nodes: Nodes) -> Results[Fact]:
        """The results for the present nodes. They hold until the next change."""
        known = self._results.get(of_node)
        if known is None or not self._has_changes_since(known.version):
            if len(self._results) >= RESULTS_MAX:
                self._results.clear()
            known = self._results[of_node] = Results(of_node, nodes, self.version)
        elif known.version < self.version:
            for old, _ in self._changes_since(known.version):
                if old is not None:
                    known.pop(old.name, None)
            known.nodes, known.version = nodes, self.version
        return known

    def _has_changes_since(self, version: int) -> bool:
        return self.version - version <= len(self._changes)

    def _changes_since(self, version: int) -> Iterable[tuple[NodeInfo | None, NodeInfo | None]]:
        return islice(self._changes, len(self._changes) - self.version + version, None)


def summed(numbers: Numbers, nodes: Iterable[NodeInfo]) -> Sum:
    """The sum over these nodes."""
    total = Sum({}, {})
    for node in nodes:
        total.add(numbers(node))
    return total
