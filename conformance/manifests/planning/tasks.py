"""The unit of work of `kubeproof manifests`: some workloads under one event. `plan` makes tasks, and workers run them."""

from functools import cached_property
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.api import Admissions
from kubeproof.conformance.manifests.model.properties import PROPERTIES
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.deciding import decide_invariants
from kubeproof.conformance.manifests.search.examination import Examination, examine, merge_examinations
from kubeproof.conformance.manifests.search.orders import Orders
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap


class Task(NamedTuple):
    """Workloads, by their numbers in the inventory, that are to be examined together."""

    event: str
    workloads: tuple[int, ...]
    services: tuple[Ref, ...] = ()
    """If there are any, the workloads are several groups, and only the availability of these Services is examined."""
    invariants: tuple[str, ...] = ()
    has_built_ins: bool = True
    """Whether the built-in properties are examined."""
    endangered: tuple[str, ...] = ()
    """Invariants about other workloads. If there are any, the task only finds out whether its pods may preempt others."""


class Examiner:
    """Runs tasks, possibly in a worker. A forked worker inherits `cluster`; one on another machine derives it again."""

    def __init__(self, problem: Problem, limits: Limits, reductions: Reductions, admissions: Admissions | None = None) -> None:
        self._arguments = problem, limits, reductions
        self._admissions = admissions

    def __reduce__(self) -> tuple[type[Examiner], tuple[Problem, Limits, Reductions]]:
        return Examiner, self._arguments

    @cached_property
    def cluster(self) -> Cluster:
        """The analysis of the problem, which all tasks share."""
        return Cluster(*self._arguments[:2], self._admissions)

    def __call__(self, order: tuple[Task, int]) -> tuple[Task, Examination]:
        task, units = order
        try:
            return task, self._examine(task, units)
        except INTERRUPTIONS as interruption:
            return task, abandon(task, interruption)

    def _examine(self, task: Task, units: int) -> Examination:
        _, limits, reductions = self._arguments
        limits.check()
        workloads = [self.cluster.inventory.workloads[number] for number in task.workloads]
        scope = Scope(self.cluster, workloads, task.event)
        if task.endangered:
            return _reduce_to_preemption(examine(scope, units, limits, reductions), frozenset(task.endangered))
        parts = []
        if task.has_built_ins:
            found = examine(scope, units, limits, reductions, task.services)
            orders = Orders(scope, units, limits, reductions)
            parts.append(orders.prefer_ordinary(orders.add_races(found, task.services)))
        parts += decide_invariants(scope, task.invariants, units, limits, reductions)
        return merge_examinations(parts) if parts else Examination(frozenset())


def abandon(task: Task, interruption: Exception) -> Examination:
    """Return the examination of a task that was not done."""
    checked = unfinished = frozenset([*task.invariants, *task.endangered])
    if task.has_built_ins:
        # Even to find out which properties apply would take too long for thousands of tasks.
        checked |= {"pods_placed"}
        unfinished = unfinished.union(PROPERTIES)
    return Examination(checked, unfinished=unfinished, interruption=make_gap(interruption))


def _reduce_to_preemption(found: Examination, invariants: frozenset[str]) -> Examination:
    """Return what the examination of a group's built-in properties means for invariants about other groups."""
    return Examination(
        invariants,
        unfinished=invariants if found.unfinished else frozenset(),
        crowded=invariants if found.is_entangled else frozenset(),
        is_entangled=found.is_entangled,
        limit=found.limit,
        interruption=found.interruption,
        states=found.states,
        seconds=found.seconds,
    )
