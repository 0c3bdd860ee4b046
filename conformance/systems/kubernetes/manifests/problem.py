"""What is explored: the objects of a user, and what they are expected to guarantee. All of it can be sent to another process."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal

from kubeproof.conformance.systems.kubernetes.objects.references import Json

Scores = Literal["even", "any"]


@dataclass(frozen=True, slots=True)
class Invariant:
    """A property of the user. `eventually` is judged in the states at rest, `always` in all states of an event."""

    name: str
    when: Literal["always", "eventually"]
    holds: Callable[[Callable[[str], Sequence[Json]]], bool]
    """Is called with a function that lists the objects of a resource, such as `pods`."""
    text: str = ""
    """The expression. If it is given and does not speak of nodes, equal nodes need not be told apart."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A cluster with its workloads."""

    objects: tuple[Json, ...]
    """Nodes and all other objects, with their kinds and namespaces. Pods on nodes are where the search starts."""
    old: tuple[Json, ...] | None = None
    """The version that is deployed. If it is given, it is what gets installed, and a rollout applies `objects`."""
    invariants: tuple[Invariant, ...] = ()
    single_replicas: bool = False
    """Whether a workload with one replica and no budget has to be available, too."""
    scores: Scores = "even"
    """`even`: the scheduler's scores count, with all nodes equally loaded. `any`: a pod may go to any node that fits."""
    seed: int = 0
    """Decides the random walks that follow an unfinished search."""
