"""Shortest routes over some of the edges that a search of whole states has recorded (whole.py). No step is taken again."""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

from kubeproof.conformance.explore.expansion import SOURCE_SHIFT

Numbers = NDArray[np.intc]
Mask = NDArray[np.bool_]
UNREACHED = -1


class Routes(NamedTuple):
    """For each state, its distance from the nearest root, and its neighbour on the way to that root."""

    distances: Numbers
    neighbours: Numbers

    def follow(self, number: int) -> list[int]:
        """Return the states from a reached one to its root."""
        chain = [number]
        while self.distances[chain[-1]]:
            chain.append(int(self.neighbours[chain[-1]]))
        return chain


def split_edges(groups: Iterable[ArrayLike]) -> tuple[Numbers, Numbers]:
    """Return the sources and the targets of groups of recorded edges."""
    edges = np.concatenate([np.empty(0, np.int64), *groups])
    return (edges >> SOURCE_SHIFT).astype(np.intc), edges.astype(np.intc)


class Adjacency:
    """Edges among so many states, indexed by their sources. To go backwards, swap the sources and the targets."""

    def __init__(self, sources: Numbers, targets: Numbers, states: int) -> None:
        self._degrees = np.bincount(sources, minlength=states)
        self._ends = np.cumsum(self._degrees)
        self._targets = targets[np.argsort(sources, kind="stable")]

    def find_routes(self, roots: ArrayLike, within: Mask | None = None) -> Routes:
        """Search breadth-first from the states with these numbers. With `within`, go on only to those states."""
        distances = np.full(len(self._degrees), UNREACHED, np.intc)
        neighbours = distances.copy()
        level = np.asarray(roots)
        depth = 0
        while len(level):
            distances[level] = depth
            degrees = self._degrees[level]
            positions = np.repeat(self._ends[level] - np.cumsum(degrees), degrees) + np.arange(degrees.sum())
            targets = self._targets[positions]
            is_new = distances[targets] == UNREACHED
            if within is not None:
                is_new &= within[targets]
            sources = np.repeat(level, degrees)[is_new]
            level, first = np.unique(targets[is_new], return_index=True)
            neighbours[level] = sources[first]
            depth += 1
        return Routes(distances, neighbours)
