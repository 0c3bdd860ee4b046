"""What a controller of pods expects of its own creations (pkg/controller, ControllerExpectations).

Its informer lags, so it adds the pods that it expects to those in its cache. But it only keeps their number. Any new pod of the
workload lowers that, whoever has created it, and so do a failure, a timeout and an expiry.
"""

from collections.abc import Callable
from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.logic import Action, Formula, Hypothesis, ite

LASTING = Hypothesis(
    "expectations_last",
    "the controller's expectation of a pod's creation or deletion expires only after its informer has caught up with the"
    " request; Kubernetes waits five minutes at most",
    unmet=True,
)
OWN_CREATIONS = Hypothesis(
    "own_creations_observed",
    "before it syncs again, a controller waits for the very pods that it has created, and not only for as many new ones",
    unmet=True,
    fixed_in="1.36",  # A sync begins with ConsistencyStore.EnsureReady.
)


class Expectations:
    """The number of new pods for which each process waits. It never falls below zero."""

    def __init__(self, environment: Environment) -> None:
        self.expected = environment.integer("expected", says="the number of new pods for which it waits")

    def add(self, do: Action, process: Any) -> None:
        """Let a process expect one more pod (ExpectCreations)."""
        do.assign(self.expected, (process,), self.expected(process) + 1)

    def lower(self, do: Action, is_concerned: Callable[[Any], Formula]) -> None:
        """Let the processes that satisfy a condition expect one pod less (CreationObserved)."""
        expected = self.expected
        do.set(expected, lambda c: ite(is_concerned(c) & (expected(c) > 0), expected(c) - 1, expected(c)))
