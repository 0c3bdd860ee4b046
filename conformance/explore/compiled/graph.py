"""Compiled graph algorithms for liveness checks: reachability, strongly connected components, and shortest paths.

liveness.py and fair_graph.py run them on state graphs that may have millions of edges. States are numbers, sets of states are
arrays of bools, and a graph is the pair `first`, `targets` in compressed sparse row form, as `index_by_source` builds it.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import allocating, loop
from kubeproof.conformance.explore.compiled.tables import Ints, Numbers


@loop(over="source")
@allocating
def index_by_source(source: Any, target: Any, states: int) -> tuple[Numbers, Ints]:
    """Sort edges by source. The successors of state n are then `targets[first[n] : first[n + 1]]`."""
    first = np.zeros(states + 1, np.int64)
    for edge in range(len(source)):
        first[source[edge] + 1] += 1
    for state in range(states):
        first[state + 1] += first[state]
    next_slot = first[:-1].copy()
    targets = np.empty(len(source), np.int32)
    for edge in range(len(source)):
        targets[next_slot[source[edge]]] = target[edge]
        next_slot[source[edge]] += 1
    return first, targets


@loop(over="targets")
@allocating
def find_reachable(first: Any, targets: Any, starts: Any) -> Any:
    """Return for each state whether it is marked in `starts`, or reachable from such a state."""
    reached = starts.copy()
    stack = np.empty(len(starts), np.int32)
    height = 0
    for state in range(len(starts)):
        if starts[state]:
            stack[height] = state
            height += 1
    while height:
        height -= 1
        state = stack[height]
        for edge in range(first[state], first[state + 1]):
            if not reached[targets[edge]]:
                reached[targets[edge]] = True
                stack[height] = targets[edge]
                height += 1
    return reached


@loop(over="targets")
@allocating
def find_strong_components(first: Any, targets: Any, inside: Any) -> Any:
    """Number the strongly connected components among the states `inside` (Tarjan 1972). All other states get -1."""
    states = len(inside)
    order = np.full(states, -1, np.int32)
    low = np.empty(states, np.int32)
    component = np.full(states, -1, np.int32)
    stack = np.empty(states, np.int32)
    path = np.empty(states, np.int32)
    edge = np.empty(states, np.int64)
    height = visited = found = 0
    for root in range(states):
        if not inside[root] or order[root] >= 0:
            continue
        path[0] = root
        depth = 1
        order[root] = low[root] = visited
        visited += 1
        edge[root] = first[root]
        stack[height] = root
        height += 1
        while depth:
            state = path[depth - 1]
            if edge[state] < first[state + 1]:
                reached = targets[edge[state]]
                edge[state] += 1
                if not inside[reached]:
                    continue
                if order[reached] < 0:
                    order[reached] = low[reached] = visited
                    visited += 1
                    edge[reached] = first[reached]
                    path[depth] = reached
                    depth += 1
                    stack[height] = reached
                    height += 1
                elif component[reached] < 0:
                    low[state] = min(low[state], order[reached])
                continue
            depth -= 1
            if depth:
                low[path[depth - 1]] = min(low[path[depth - 1]], low[state])
            if low[state] == order[state]:
                while True:
                    height -= 1
                    component[stack[height]] = found
                    if stack[height] == state:
                        break
                found += 1
    return component


@loop(over="targets")
@allocating
def find_shortest_path(first: Any, targets: Any, inside: Any, start: int, wanted: Any) -> Any:
    """Return a shortest path of at least one edge to a `wanted` state, through states `inside`. It is empty if there is none."""
    came_from = np.full(len(inside), -1, np.int32)
    queue = np.empty(len(inside) + 1, np.int32)
    queue[0] = start
    head = 0
    tail = 1
    while head < tail:
        state = queue[head]
        head += 1
        for edge in range(first[state], first[state + 1]):
            reached = targets[edge]
            if not inside[reached]:
                continue
            if wanted[reached]:
                path = [reached, state]
                while path[-1] != start or (len(path) == 1):
                    path.append(came_from[path[-1]])
                return np.array(path[::-1], np.int32)
            if came_from[reached] < 0 and reached != start:
                came_from[reached] = state
                queue[tail] = reached
                tail += 1
    return np.empty(0, np.int32)
